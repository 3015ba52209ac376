"""Runs each test class, or each simulated day, in a process with its own network and mount namespaces."""

import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from testnet.android.robolectric import build, day
from testnet.android.runner import find_tests
from testnet.android.support import ROOT, TARGET


def run_isolated(out: Path, commands: list[list[str]], jobs: int) -> list[bool]:
    """Runs Python with each list of arguments, prints its output, and returns whether it succeeded."""
    unshare = ["unshare", "--net", "--mount", *([] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"])]

    def run(arguments: list[str]) -> bool:
        command = ["setpriv", "--pdeathsig", "KILL", *unshare, sys.executable, "-B", "-m", *arguments]
        environment = os.environ | {"ROBOLECTRIC_BUILD": str(out)}
        done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
        print(done.stdout + done.stderr, flush=True)
        return done.returncode == 0

    with ThreadPoolExecutor(jobs) as pool:
        return list(pool.map(run, commands))


def run_tests(names: list[str], jobs: int) -> bool:
    """Coverage is required only of the whole suite."""
    groups = find_tests(names, "robolectric")
    with tempfile.TemporaryDirectory(prefix="hundi-robolectric-") as folder:
        build.build(out := Path(folder))
        results = run_isolated(out, [["unittest", "--verbose", *ids] for ids in groups], jobs)
        print(f"{sum(map(len, groups))} tests in {len(groups)} classes; {results.count(False)} classes failed")
        is_covered = bool(results) and (build.report_coverage(out, TARGET / "java-coverage") or bool(names))
    return is_covered and all(results)


def run_days(networks: list[str]) -> bool:
    with tempfile.TemporaryDirectory(prefix="hundi-robolectric-") as folder:
        build.build(out := Path(folder))
        return all(run_isolated(out, [[day.__name__, it] for it in networks], len(networks)))

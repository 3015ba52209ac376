"""Runs test classes in parallel, because the scenarios mostly wait for the radio's timers."""

import io
import multiprocessing
import signal
import unittest

from testnet.android.support import HERE, java_classes


def find_tests(names: list[str], folder: str = "") -> list[list[str]]:
    """Returns the ids of the selected tests, grouped by class."""
    modules = sorted(path.stem for path in (HERE / folder).glob("test_*.py"))
    if names and set(names) <= set(modules):
        modules = names  # The others may need a browser even to be imported.
    groups = []
    for module in modules:
        for suite in unittest.defaultTestLoader.loadTestsFromName(".".join(filter(None, ["testnet.android", folder, module]))):
            assert isinstance(suite, unittest.TestSuite), "\n".join(map(str, unittest.defaultTestLoader.errors))
            ids = [test.id() for test in suite if isinstance(test, unittest.TestCase)]
            groups.append([test for test in ids if not names or any(name in test for name in names)])
    return [group for group in groups if group]


def run_class(ids: list[str]) -> bool:
    report = io.StringIO()
    result = unittest.TextTestRunner(report, verbosity=2).run(unittest.defaultTestLoader.loadTestsFromNames(ids))
    print(report.getvalue(), flush=True)
    return result.wasSuccessful()


def run_tests(names: list[str], jobs: int, folder: str = "") -> bool:
    groups = find_tests(names, folder)
    java_classes()  # Compiled once, before the workers fork.
    with multiprocessing.get_context("fork").Pool(jobs, signal.signal, (signal.SIGTERM, signal.SIG_DFL)) as pool:
        results = pool.map(run_class, groups, chunksize=1)
    print(f"{sum(map(len, groups))} tests in {len(groups)} classes; {results.count(False)} classes failed")
    return bool(results) and all(results)

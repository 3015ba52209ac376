"""Runs the Android app on a desktop. `bash testnet/test.sh --strict android
robolectric` installs what it needs.

environment:
  PROGRAMS     folder with hundi, hundi-gateway and libhundi_android.so
               (default: target/debug)
  TOOLS        folder of the installed tools (default: target/tools)
  GROUPS_WASM  the wallet's groups module
               (default: page/groups/groups.wasm in PROGRAMS)
  LOGS         folder in which to keep the logs
  TIMEOUT_S    how long to wait for any one step (default: 240)
"""

import argparse
import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from testnet.android import bench, bluez
from testnet.android.harness import World
from testnet.android.robolectric import day, runner
from testnet.android.runner import run_tests
from testnet.android.support import PROGRAMS, TOOLS


def try_out() -> None:
    with World() as world:
        print(f"bank: {world.bank.origin}\ngateway directory: {world.bank.dir}")
        for name in ("Asha", "Ravi"):
            phone, invitation = world.phone(name), world.bank.invite(name)
            print(f"{name}'s wallet: {phone.url}#{invitation.partition('#')[2]}\n{name}'s invitation: {invitation}")
        print(f"Confirm a phone: {PROGRAMS / 'hundi-gateway'} --dir {world.bank.dir} confirm DIGITS")
        print("Press Ctrl-C to stop.", flush=True)
        signal.pause()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("try", help="start a bank and two phones whose wallets open in a browser")
    for name, purpose in ("test", "test the radio, library and page"), ("app", "test the whole app under Robolectric"):
        test = commands.add_parser(name, help=purpose)
        test.add_argument("names", nargs="*", metavar="NAME", help="a file such as test_faults, or part of a test's name")
        test.add_argument("--jobs", type=int, default=min(2 * (os.cpu_count() or 1), 6), help="test classes run at once")
    commands.add_parser("checklist", help="test checklist.py against a stand-in for adb")
    days = commands.add_parser("day", help="measure the wake locks and wake-ups of a simulated day, in about 20 minutes")
    days.add_argument("--network", action="append", choices=list(day.NETWORKS), help="default: all")
    commands.add_parser("bluez", help="the app and hundi on BlueZ, in an emulated machine, pay each other")
    benchmark = commands.add_parser("bench", help="time 50 payments from confirmation to acceptance")
    benchmark.add_argument("--gatt", action="store_true", help="without L2CAP")
    arguments = parser.parse_args()

    tools = ["bumble", *(["android", "robolectric"] if arguments.command in ("app", "day") else [])]
    for needed in (PROGRAMS / "hundi-gateway", PROGRAMS / "libhundi_android.so", *(TOOLS / it for it in tools)):
        if not needed.exists():
            parser.error(f"{needed} is missing; see --help")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if arguments.command == "test":
            return 0 if run_tests(arguments.names, arguments.jobs) else 1
        if arguments.command == "checklist":
            return 0 if run_tests([], 3, "checklist_lib") else 1
        if arguments.command == "app":
            return 0 if runner.run_tests(arguments.names, arguments.jobs) else 1
        if arguments.command == "day":
            return 0 if runner.run_days(arguments.network or list(day.NETWORKS)) else 1
        if arguments.command == "bluez":
            bluez.run()
        elif arguments.command == "bench":
            bench.run(arguments.gatt)
        else:
            try_out()
    except KeyboardInterrupt:
        return 0 if arguments.command == "try" else 130
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""The whole app against a bank that is restored, one with two gateways, and a few hours of each simulated day."""

import copy
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from testnet.android.robolectric import day
from testnet.android.robolectric.cases import AppCase
from testnet.android.robolectric.phone import AppWorld
from testnet.android.support import Process, wait_for


class Restore(AppCase):
    sdk = 36

    def test_a_sleeping_phone_settles_across_a_lost_disk(self) -> None:
        bank = self.world.bank
        (mirror := self.world.dir / "mirror").mkdir(mode=0o700)
        bank.configure(f'mirror = "{mirror}/mirror.sqlite"')
        ravi, asha = self.customer(), self.offline("Asha")
        link = day.poster(ravi, 700)
        ravi.await_state(self.pay(asha, ravi, 500), "settled")
        ravi.command("switchOff")

        bank.process.kill()
        for lost in set(bank.dir.iterdir()) - {bank.dir / it for it in ("certificates", "gateway.toml", "genesis", "keys")}:
            shutil.rmtree(lost) if lost.is_dir() else lost.unlink()
        asha.pay(link)
        ravi.await_text("notifications", "₹7 has arrived")
        ravi.sleep(600)
        bank.command("restore")
        bank.start()
        wait_for("settlement", lambda: ravi.sleep(900) or bank.gains() == {"Asha": -1_200, "Ravi": 1_200})
        self.assertEqual(sum("₹7" in it for it in ravi.see("notifications")), 1)
        self.pay(ravi.launch(), asha, 200)
        self.settle({asha: -1_000, ravi: 1_000})


class TwoGateways(AppCase):
    sdk = 29

    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        programs = Path(os.environ.get("HUNDI_POSTGRES_BIN") or max(Path("/usr/lib/postgresql").glob("*/bin")))
        user = ["setpriv", "--reuid", "postgres", "--regid", "postgres", "--clear-groups"] if os.geteuid() == 0 else []
        if user:
            shutil.chown(folder, "postgres")
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        initdb = [*user, programs / "initdb", "--username", "hundi", "--auth", "trust", "--no-sync", "--encoding", "UTF8", "data"]
        subprocess.run(initdb, cwd=folder, check=True, stdout=subprocess.DEVNULL)
        server = Process(folder / "log", *user, programs / "postgres", "-D", "data", "-k", folder)
        self.addCleanup(server.kill)
        server.expect("ready to accept connections")
        self.world = self.enterContext(AppWorld("two-gateways", "postgres://hundi@127.0.0.1/postgres?sslmode=disable"))

    def test_a_sleeping_phone_changes_gateway(self) -> None:
        first = self.world.bank
        second = copy.copy(first)
        second.dir, second.port = self.world.dir / "second", 8081
        shutil.copytree(first.dir, second.dir, ignore=shutil.ignore_patterns("api.*", "store", "*lock*"))
        second.start()
        ravi, asha = self.customer(), self.world.customer("Asha", room="town")
        links = [day.poster(ravi, amount_minor) for amount_minor in (500, 700)]
        ravi.command("switchOff")

        def is_announced(text: str) -> bool:
            ravi.sleep(300)
            return any(text in it for it in ravi.see("notifications"))

        # The payer stays with the first gateway, which then dies.
        self.world.front.target_port = second.port
        self.world.front.set_enabled(False)
        self.world.front.set_enabled(True)
        asha.pay(links[0])
        wait_for("the first notification", lambda: is_announced("₹5 has arrived"))
        first.process.kill()
        self.world.bank, asha.proxy.target_port = second, second.port
        asha.pay(links[1])
        wait_for("the second notification", lambda: is_announced("₹7 has arrived"))
        self.settle({asha: -1_200, ravi.launch(): 1_200})


class MobileData(AppCase):
    sdk = 36

    def test_a_distant_payment_is_announced_within_35_minutes_without_carrying(self) -> None:
        ravi, asha = self.customer(wifi="none", cellular=True), self.world.customer("Asha", room="town")
        ravi.call("/app/preferences", {"notify": True, "carry": "never"})
        link = day.poster(ravi, 500)
        ravi.command("switchOff")
        ravi.sleep(1_200)
        asha.await_state(asha.pay(link), "settled")
        ravi.sleep(900)
        self.assertIn("₹5 has arrived", str(ravi.see("notifications")))


class OfflineHours(unittest.TestCase):
    """`run.py day` measures whole days. This checks only what does not depend on the machine's speed."""

    network = "offline"

    def test_payments_are_announced_and_carried_and_rounds_back_off(self) -> None:
        self.assertLessEqual(day.simulate(self.network, 3, {1: False, 2: True})["alarm"], 25)


class WifiHours(OfflineHours):
    network = "wifi"


class MobileHours(OfflineHours):
    network = "mobile"

"""Joining, paying online and offline, carrying other people's payments, and double spending."""

import json
import shutil

from testnet.android.harness import FUNDS_MINOR, LIMIT_MINOR, Phone, Refused
from testnet.android.scenario import Scenario
from testnet.android.support import wait_for


class Joining(Scenario):
    def test_join_by_invitation_and_digits(self) -> None:
        asha = self.world.phone("Asha")
        invitation = {"invitation": self.world.bank.invite("Asha").partition("#join=")[2]}
        asha.set_online(False)
        with self.assertRaises(Refused) as unreachable:
            asha.call("/v1/join", invitation)
        self.assertEqual(unreachable.exception.status, 0)
        self.assertFalse(asha.call("/v1/phone")["joined"])

        asha.set_online(True)
        self.assertFalse(asha.call("/v1/join", invitation)["confirmed"])
        digits = asha.call("/v1/phone")["digits"]
        asha.kill()
        asha.start()
        self.assertEqual(asha.call("/v1/phone")["digits"], digits)
        self.assertEqual(asha.call("/v1/balance")["left_minor"], 0)

        self.world.bank.command("confirm", digits)
        wait_for("the limit", lambda: asha.call("/v1/balance")["left_minor"] == LIMIT_MINOR)
        self.assertEqual(asha.call("/v1/account", {})["balance_minor"], FUNDS_MINOR - LIMIT_MINOR)
        self.settle({asha: 0})


class Connectivity(Scenario):
    def test_both_online(self) -> None:
        asha, ravi = self.world.customer("Asha"), self.world.customer("Ravi")
        self.pay(asha, ravi, 1_000)
        self.settle({asha: -1_000, ravi: 1_000})

        # More than the offline limit is paid from the account, once however often it is sent.
        order = {"to": ravi.request(150_000), "amount_minor": 150_000}
        token = asha.call("/v1/logins/device", {})["token"]
        for _ in range(2):
            asha.call("/v1/counter", {"path": "/v1/payments", "token": token, "key": "rent-for-march", "order": order})
        self.assertEqual(self.world.bank.gains(), {"Asha": -151_000, "Ravi": 151_000})

    def test_one_side_offline(self) -> None:
        asha, ravi = self.offline("Asha"), self.world.customer("Ravi")
        ravi.await_state(self.pay(asha, ravi, 1_000), "settled")
        ravi.await_state(self.pay(ravi, asha, 300), "settled")
        self.assertEqual(self.world.bank.gains(), {"Asha": -700, "Ravi": 700})
        self.settle({asha: -700, ravi: 700})

    def test_both_offline(self) -> None:
        asha, ravi = self.offline("Asha"), self.offline("Ravi")
        for _ in range(7):  # More searches than Android allows scans in 30 seconds.
            self.pay(asha, ravi, 100)
        self.assertGreater(asha.count("unit"), 0)
        self.assertEqual(asha.call("/v1/balance")["left_minor"], LIMIT_MINOR - 700)
        self.assertEqual(ravi.call("/v1/balance")["received_verified_minor"], 700)
        self.assertEqual(self.world.bank.gains(), {"Asha": 0, "Ravi": 0})
        self.settle({asha: -700, ravi: 700})


class Preparation(Scenario):
    def test_the_payer_connects_while_reading_the_confirmation(self) -> None:
        # The shop cannot scan, so every connection is the payer's.
        asha, ravi = self.offline("Asha"), self.offline("Ravi", scan_failures=1_000_000)
        uri, dials = ravi.request(1_000), asha.count("dial")
        asha.call("/app/approach", {"uri": uri})
        wait_for("a connection", lambda: asha.count("dial") > dials)
        self.assertEqual(ravi.payments(), {})
        self.await_accepted(asha.pay(uri), asha, ravi)
        self.settle({asha: -1_000, ravi: 1_000})


class ClosedWallet(Scenario):
    def test_the_bank_signals_a_payment_from_an_account(self) -> None:
        asha, ravi = self.world.customer("Asha"), self.world.customer("Ravi")
        order = {"to": ravi.request(150_000), "amount_minor": 150_000}
        ravi.call("/app/preferences", {"language": "en", "notify": True})
        ravi.set(foreground=False)
        token = asha.call("/v1/logins/device", {})["token"]
        asha.call("/v1/counter", {"path": "/v1/payments", "token": token, "key": "rent-for-march", "order": order})
        # Only a signal asks for this wake lock; a poll would find the payment too, but later.
        wait_for("the signal", lambda: {"awake": True} in ravi.events())
        wait_for("the notification", lambda: "₹1500 has arrived" in json.dumps(ravi.events(), ensure_ascii=False))

    def test_a_newer_app_is_announced(self) -> None:
        release = self.world.dir / "release"
        release.mkdir()
        target = {"namespace": "android_app", "package_name": "org.hundi.wallet", "sha256_cert_fingerprints": ["00"]}
        (release / "assetlinks.json").write_text(json.dumps([{"target": target}]))
        (release / "hundi.apk").write_bytes(b"PK\x03\x04PK\x05\x06" + bytes(18))
        (release / "version-code").write_text("1001\n")
        self.world.bank.configure(f'android_app = "{release}"')
        asha = self.world.customer("Asha")
        wait_for("the notice", lambda: "update" in asha.call("/v1/phone")["mesh"]["problems"])
        asha.set(version_code=1_001)
        self.assertNotIn("update", asha.call("/v1/phone")["mesh"]["problems"])


class Carrying(Scenario):
    def test_a_third_phone_carries_the_payment_and_its_outcome(self) -> None:
        meena = self.offline("Meena", room="town", foreground=False)
        asha, ravi = self.offline("Asha"), self.offline("Ravi")
        payment = self.pay(asha, ravi, 2_500)

        meena.set(room="market")
        meena.call("/app/wake", {})
        wait_for("Meena to carry the payment", lambda: meena.call("/v1/phone")["carried"] == 1)
        meena.set(room="town")
        meena.set_online(True)
        wait_for("Meena to get the outcome", lambda: meena.call("/v1/phone")["carried"] == 0)
        self.assertEqual(self.world.bank.gains(), {"Asha": -2_500, "Ravi": 2_500, "Meena": 0})
        self.assertEqual((asha.state(payment), ravi.state(payment)), ("received", "received"))

        meena.set_online(False)
        meena.set(room="market")
        meena.call("/app/wake", {})
        asha.await_state(payment, "settled")
        ravi.await_state(payment, "settled")
        self.settle({asha: -2_500, ravi: 2_500, meena: 0})


class Cloning(Scenario):
    def test_a_cloned_phone_is_caught(self) -> None:
        asha, ravi, meena = self.offline("Asha"), self.offline("Ravi"), self.offline("Meena", room="town")
        asha.kill()
        clone = Phone(self.world, "Clone", room="town", default_network=0)
        clone.proxy.set_enabled(False)
        shutil.copytree(asha.dir, clone.dir, dirs_exist_ok=True, ignore=shutil.ignore_patterns("original"))
        with self.assertRaises(Refused) as without_key:
            clone.start().call("/v1/balance")
        self.assertEqual(without_key.exception.code, "keystore")
        clone.kill()

        clone.data_key = asha.data_key
        first = self.pay(asha.start(), ravi, 20_000)
        second = self.pay(clone.start(), meena, 15_000)
        ravi.set_online(True)
        ravi.await_state(first, "settled")
        meena.set_online(True)
        cases = wait_for("a case", lambda: self.world.bank.command("case", "list")["cases"])
        self.assertEqual([case["name"] for case in cases], ["Asha"])
        for phone in (asha, clone):
            phone.set_online(True)
        wait_for("both copies to freeze", lambda: all(phone.call("/v1/phone")["frozen"] for phone in (asha, clone)))
        meena.await_state(second, "settled", "contested")
        self.assertEqual(self.world.bank.gains(), {"Asha": -35_000, "Ravi": 20_000, "Meena": 15_000})

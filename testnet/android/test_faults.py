"""Crashes and faults of Android's Bluetooth stack: no payment is lost or made twice."""

from testnet.android.harness import LIMIT_MINOR, Phone
from testnet.android.scenario import Scenario
from testnet.android.support import wait_for


class Interrupted(Scenario):
    def pay_without_receipt(self, payer: Phone, payee: Phone, uri: str) -> str:
        """Stops a payment at its worst moment: the payee has accepted it, and the payer does not know."""
        payee.set(mute=True)
        payment = payer.pay(uri)
        payee.await_state(payment, "received")
        self.assertIn(payer.state(payment), ("signed", "delivered"))
        return payment


class KilledPayer(Interrupted):
    def test_payer_is_killed_before_the_receipt(self) -> None:
        asha, ravi = self.offline("Asha"), self.offline("Ravi")
        uri = ravi.request(1_000)
        payment = self.pay_without_receipt(asha, ravi, uri)
        asha.kill()
        ravi.set(mute=False)
        asha.start().await_bluetooth()
        self.assertEqual(asha.call("/v1/balance")["left_minor"], LIMIT_MINOR - 1_000)
        self.assertEqual(asha.pay(uri), payment)
        self.await_accepted(payment, asha, ravi)
        self.settle({asha: -1_000, ravi: 1_000})


class KilledPayee(Interrupted):
    def test_payee_is_killed_before_the_receipt(self) -> None:
        asha, ravi = self.offline("Asha"), self.offline("Ravi")
        payment = self.pay_without_receipt(asha, ravi, ravi.request(1_000))
        ravi.kill()
        self.assertEqual(ravi.start().state(payment), "received")
        ravi.set(mute=False)
        self.await_accepted(payment, asha)
        self.settle({asha: -1_000, ravi: 1_000})


class Switches(Interrupted):
    def test_bluetooth_goes_off_during_a_payment(self) -> None:
        asha, ravi = self.offline("Asha"), self.offline("Ravi")
        payment = self.pay_without_receipt(asha, ravi, ravi.request(1_000))
        for phone in (asha, ravi):
            phone.set(bluetooth_on=False)
            self.await_problem(phone, "bluetooth-off")
        for phone in (asha, ravi):
            phone.set(bluetooth_on=True, mute=False)
        self.await_accepted(payment, asha, ravi)
        self.pay(ravi, asha, 300)
        self.settle({asha: -700, ravi: 700})

    def test_permission_is_denied_and_granted(self) -> None:
        asha, ravi = self.offline("Asha", nearby_permission=False), self.offline("Ravi")
        self.await_problem(asha, "nearby-permission")
        self.assertFalse(asha.call("/v1/requests", {"amount_minor": 1})["ble"])
        payment = asha.pay(ravi.request(1_000))
        self.assertEqual((asha.state(payment), ravi.state(payment)), ("signed", None))
        asha.set(nearby_permission=True)
        self.await_accepted(payment, asha, ravi)
        self.settle({asha: -1_000, ravi: 1_000})


class Recovery(Scenario):
    def test_security_exception_without_warning(self) -> None:
        asha, ravi = self.offline("Asha", l2cap="none"), self.offline("Ravi")
        asha.await_bluetooth()
        asha.set(broadcasts=False, nearby_permission=False)
        payment = asha.pay(ravi.request(1_000))
        asha.await_bluetooth(False)
        self.assertGreater(asha.count("security_exception"), 0)
        asha.set(broadcasts=True, nearby_permission=True)
        self.await_accepted(payment, asha, ravi)
        self.settle({asha: -1_000, ravi: 1_000})

    def test_no_adapter_and_a_stopped_service(self) -> None:
        asha = self.offline("Asha")
        ravi = self.offline("Ravi", sdk=29, bluetooth_supported=False, l2cap="none")
        self.await_problem(ravi, "bluetooth-unsupported")
        ravi.set(bluetooth_supported=True)
        ravi.await_bluetooth()
        ravi.set(service=False)
        ravi.await_bluetooth(False)
        ravi.set(service=True)
        self.pay(asha, ravi, 1_000)
        self.settle({asha: -1_000, ravi: 1_000})

    def test_server_advertiser_and_scanner_fail_at_first(self) -> None:
        asha, ravi = self.offline("Asha"), self.offline("Ravi", server_failures=1)
        asha.set(scan_failures=1)
        ravi.set(advertiser_failures=2)
        self.pay(asha, ravi, 1_000)
        wait_for("all failures", lambda: (asha.count("scan_failures"), ravi.count("advertiser_failures")) == (1, 2))
        self.assertEqual(ravi.count("server_failures"), 1)
        self.settle({asha: -1_000, ravi: 1_000})


class BrokenRadio(Scenario):
    def problems(self, phone: Phone) -> list[str]:
        return list(phone.call("/v1/phone")["mesh"]["problems"])

    def test_android_10_receives_while_location_is_off(self) -> None:
        asha, ravi = self.offline("Asha"), self.offline("Ravi", sdk=29, location_on=False)
        self.pay(asha, ravi, 1_000)
        self.assertEqual(self.problems(ravi), ["location-off"])
        self.assertFalse(ravi.call("/v1/phone")["mesh"]["can_scan"])
        self.settle({asha: -1_000, ravi: 1_000})

    def test_failed_advertising_and_scanning_are_shown_and_reported(self) -> None:
        ravi = self.world.customer("Ravi", model="vivo Y12", advertiser_failures=1_000, scan_failures=1_000)
        wait_for("both problems", lambda: self.problems(ravi) == ["advertising-failed", "scanning-failed"])
        self.assertFalse(ravi.call("/v1/requests", {"amount_minor": 1})["ble"])
        places = {"advertising-failed/vivo": 1, "scanning-failed/vivo": 1}
        wait_for("the report", lambda: self.world.bank.get("/v1/crashes/android")["places"] == places)
        ravi.set(advertiser_failures=0, scan_failures=0)
        wait_for("recovery", lambda: not self.problems(ravi))
        ravi.request(1)


class BrokenFilter(Scenario):
    def test_an_open_wallet_finds_neighbours_and_the_self_test_names_the_fault(self) -> None:
        asha, ravi = self.offline("Asha", broken_filter=True), self.offline("Ravi", scan_failures=1_000_000)
        payment = asha.pay(ravi.call("/v1/requests", {"amount_minor": 1_000, "standing": True})["uri"])
        self.await_accepted(payment, asha, ravi)
        report = asha.call("/app/self-test", {})["report"]
        self.assertRegex(report, r"FAIL bluetooth-filter: sightings: 0 with the filter, [1-9]\d* without")
        asha.set(broken_filter=False)
        self.assertIn("ok   bluetooth-filter", asha.call("/app/self-test", {})["report"])
        self.settle({asha: -1_000, ravi: 1_000})


class Bearers(Scenario):
    def peripheral(self, name: str, l2cap: str) -> Phone:
        """Returns a phone that cannot scan, so that it never bypasses a slow payer's fault by connecting first."""
        return self.offline(name, l2cap=l2cap, scan_failures=1_000_000)

    def test_mtu_23_without_l2cap(self) -> None:
        asha, ravi = self.offline("Asha", mtu=23, l2cap="none"), self.offline("Ravi", mtu=23)
        self.pay(asha, ravi, 1_000)  # The payer cannot open a channel.
        self.pay(ravi, asha, 300)  # The payee cannot listen for one.
        self.assertGreater(asha.count("mtu_23") + ravi.count("mtu_23"), 0)
        self.assertEqual(asha.count("unit") + ravi.count("unit"), 0)
        self.settle({asha: -700, ravi: 700})

    def test_android_10_opens_its_channel_beside_a_gatt_client(self) -> None:
        asha, ravi = self.offline("Asha", sdk=29), self.peripheral("Ravi", l2cap="ok")
        self.pay(asha, ravi, 1_000)
        self.assertGreater(asha.count("unit"), 0)
        self.settle({asha: -1_000, ravi: 1_000})

    def test_unanswered_mtu_request_is_left_out(self) -> None:
        asha, ravi = self.offline("Asha", mtu=0), self.peripheral("Ravi", l2cap="none")
        self.pay(asha, ravi, 1_000)
        self.assertGreater(asha.count("mtu_unanswered"), 0)
        self.settle({asha: -1_000, ravi: 1_000})

    def test_status_133(self) -> None:
        asha, ravi = self.offline("Asha", room="home"), self.peripheral("Ravi", l2cap="none")
        uri = ravi.request(1_000)
        asha.set(status_133=4, room="market")  # One more than a single attempt absorbs.
        self.await_accepted(asha.pay(uri), asha, ravi)
        self.assertEqual(asha.count("status_133"), 4)
        self.settle({asha: -1_000, ravi: 1_000})

    def test_silent_l2cap_falls_back_to_gatt(self) -> None:
        asha, ravi = self.offline("Asha", room="home"), self.peripheral("Ravi", l2cap="silent")
        payment = asha.pay(ravi.request(1_000))
        asha.set(room="market")
        self.await_accepted(payment, asha, ravi)
        self.assertGreater(asha.count("unit"), 0)
        self.assertGreater(asha.count("write"), 0)
        self.settle({asha: -1_000, ravi: 1_000})

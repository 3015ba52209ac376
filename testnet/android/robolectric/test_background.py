"""The closed app: alarms, networks, restarts and failures."""

import contextlib
import http.client
import json
import socket
import subprocess

from testnet.android.robolectric import day
from testnet.android.robolectric.cases import AppCase, on_both_versions
from testnet.android.robolectric.phone import AppPhone
from testnet.android.support import TIMEOUT_S, wait_for

BOOT, UPDATE = "android.intent.action.BOOT_COMPLETED", "android.intent.action.MY_PACKAGE_REPLACED"
LOW_MEMORY, NOT_RESPONDING = 3, 6


class Restarts(AppCase):
    def test_boot_update_and_a_busy_keystore(self) -> None:
        ravi, asha = self.customer(battery_exempt=False, strongbox="ok"), self.offline("Asha")
        self.assertIn("keystore: strongbox", ravi.call("/app/self-test", {})["report"])
        links = [day.poster(ravi, amount_minor) for amount_minor in (100, 200)]
        ravi.set(wifi="none", just_booted=True)
        for rupees, action in (1, BOOT), (2, UPDATE):
            if action == BOOT:
                ravi.reboot().sleep(8 * 3_600)  # Until the first unlock.
            else:
                ravi.kill()
                ravi.settings["keystore_busy"] = True
                ravi.start()
            ravi.command("broadcast", action)
            ravi.await_text("notifications", "The wallet is running")
            if action == UPDATE:
                self.assert_refused("keystore", lambda: ravi.launch().call("/v1/phone"))
                ravi.command("switchOff")
                ravi.set(keystore_busy=False)
            asha.pay(links[rupees - 1])
            ravi.await_text("notifications", f"₹{rupees} has arrived")
        ravi.launch().await_problems("battery", "wifi-off")
        self.settle({asha: -300, ravi: 300})


class Failures(AppCase):
    def test_a_crash_and_a_killed_process_are_shown_and_reported(self) -> None:
        ravi = self.customer(maker="Xiaomi", battery_exempt=False)
        with contextlib.suppress(OSError, http.client.HTTPException):  # It may crash before it answers.
            ravi.set(crashes=True, wifi="none")
        ravi.process.child.wait(TIMEOUT_S)
        log = ravi.process.log
        self.assertIn("injected", log.read_text())
        log.write_text("")  # This violation was expected.
        ravi.settings["crashes"] = False
        ravi.start().launch().await_problems("crashed", "battery", "wifi-off")
        ravi.call("/app/dismiss", {"problem": "crashed"})

        ravi.command("switchOff")
        ravi.await_seen("awake", False)
        ravi.kill()
        self.world.skip(3 * 3_600)
        ravi.start()
        expected = {"stopped/xiaomi": 1}
        if self.sdk == 36:
            ravi.command("addExit", LOW_MEMORY, 1)
            ravi.command("addExit", NOT_RESPONDING, 2)
            expected |= {"killed/xiaomi": 1, "not-responding/xiaomi": 1}
        ravi.launch().await_problems("stopped", *(["crashed"] if self.sdk == 36 else []), "battery", "wifi-off")
        self.assertEqual(ravi.call("/v1/phone")["mesh"]["maker"], "xiaomi")
        self.assertIn("FAIL background: an alarm was missed", ravi.call("/app/self-test", {})["report"])
        self.assertEqual(ravi.opens(lambda: ravi.host("fix", problem="stopped"))["action"], "APPLICATION_DETAILS_SETTINGS")

        ravi.set_online(True)
        places = wait_for("the report", lambda: self.world.bank.get("/v1/crashes/android")["places"])
        (crash,) = places.keys() - expected.keys()
        self.assertRegex(crash, r"^Networks\.java:\d+$")
        self.assertEqual(places, expected | {crash: 1})

        # Without the exemption, Android 12 and later refuse the service until the wallet is opened.
        for problem in "stopped", "crashed":
            ravi.call("/app/dismiss", {"problem": problem})
        ravi.command("switchOff")
        ravi.command("stopService")
        ravi.sleep(1_000)
        self.assertEqual(ravi.see("service"), self.sdk == 29)
        ravi.launch().await_seen("service", True)
        ravi.await_problems(*(["stopped"] if self.sdk == 36 else []), "battery")


class FullDisk(AppCase):
    def test_a_signed_payment_reaches_the_bank_and_nobody_blames_the_phones_maker(self) -> None:
        ravi, asha = AppPhone(self.world, "Ravi", self.sdk), self.world.customer("Asha", room="town")
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m,mode=700", "tmpfs", ravi.dir], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", ravi.dir], check=True)
        self.addCleanup(ravi.start().kill)
        ravi.launch().join().set_online(False)
        ravi.pay(day.poster(asha, 500))
        # A wrong offset must be corrected, and so stored, before the link opens.
        ravi.kill()
        file = ravi.dir / "no_backup/node/wallet/bank.json"
        enrolment = {"origin": "", "joined": True}
        file.write_text(json.dumps({"enrolment": enrolment, "clock_ahead_ms": 3_600_000, "boxes": [], "vouchers": {}}))
        ravi.start().launch().await_problems("wifi-off")
        with contextlib.suppress(OSError):
            (ravi.dir / "videos").write_bytes(bytes(64 << 20))
        ravi.await_problems("storage-full", "wifi-off")
        ravi.set(battery_saver=True, cellular=True)
        wait_for("settlement", lambda: self.world.bank.gains() == {"Asha": 500, "Ravi": -500})
        ravi.command("switchOff")
        ravi.sleep(2 * 3_600)
        ravi.kill()
        (ravi.dir / "videos").unlink()
        ravi.start().launch().await_problems("battery-saver", "wifi-off")


class Networks(AppCase):
    def test_own_hotspot_counts_as_wifi_but_usb_tethering_does_not(self) -> None:
        ravi = self.customer()
        ravi.set(wifi="none", cellular=True)
        for interface, is_wifi in ("swlan0", True), ("rndis0", False), ("ap_br_wlan2", True), ("", False):
            ravi.set(tethered=interface)
            ravi.await_seen("multicast", is_wifi)
            ravi.await_problems(*([] if is_wifi else ["wifi-off"]))

    def test_the_bank_is_reached_beside_a_wifi_without_internet(self) -> None:
        ravi = self.customer()
        ravi.set(wifi="offline", cellular=True)
        ravi.await_seen("bound", "wifi")
        ravi.command("follow", "http://localhost:8080/counter", True)
        ravi.await_seen("bound", "default")
        ravi.launch("http://localhost:8080/")

        ravi.set(wifi="kept")
        ravi.await_seen("cellular_requested", True)
        wait_for("the mobile data budget", lambda: ravi.call("/v1/data-plan")["is_metered"])
        self.assertRegex(ravi.call("/app/self-test", {})["report"], r"ok   bank: \d+ ms by mobile data")
        ravi.command("follow", "http://localhost:8080/counter", True)
        ravi.await_seen("bound", "cellular")
        ravi.launch("http://localhost:8080/").await_seen("bound", "default")
        ravi.set(wifi="online")
        ravi.await_seen("cellular_requested", False)
        wait_for("the free network", lambda: not ravi.call("/v1/data-plan")["is_metered"])

        self.assertTrue(ravi.see("multicast"))
        ravi.command("switchOff")
        ravi.await_seen("multicast", False)
        ravi.set(charging=True)
        ravi.await_seen("multicast", True)

        # A closed wallet asks for its neighbours in each round, because its own timers hardly run.
        self.world.add_wifi()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind(("", 5353))
            listener.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, bytes([224, 0, 0, 251, 10, 7, 0, 1]))
            listener.settimeout(TIMEOUT_S)
            ravi.sleep(1_000)
            while not listener.recv(9_000).startswith(bytes([0, 0, 0x84])):  # An answer to the query with id 0.
                pass

    def test_payments_over_both_bearers_and_the_warning_before_clearing_storage(self) -> None:
        ravi, asha = self.customer(), self.offline("Asha")
        ravi.set_online(False)
        for l2cap in "ok", "none":
            asha.set(l2cap=l2cap, bluetooth_on=False)
            ravi.set(bluetooth_on=False)
            for phone in asha, ravi:
                phone.await_bluetooth(False)
                phone.set(bluetooth_on=True)
            self.pay(asha, ravi, 500)
            self.pay(ravi, asha, 200)
        claims = [{"id": "taken", "is_own": True}, {"id": "paid", "is_own": True, "outcome": "paid"}, {"id": "carried"}]
        ravi.call("/app/store", {"table": "claims", "put": claims})
        ravi.command("openStorageSettings")
        ravi.await_text("texts", "Payments and vouchers that the bank has not settled: 5.")
        ravi.screenshot("clear-storage")
        self.assertEqual(ravi.opens(lambda: ravi.command("press", "Open the wallet"))["action"], "MAIN")
        self.assertFalse(ravi.see("cleared"))
        self.settle({asha: -600, ravi: 600})
        ravi.call("/app/store", {"table": "claims", "delete": ["taken"]})
        ravi.command("openStorageSettings")
        ravi.await_text("texts", "The bank has settled all payments")
        ravi.command("press", "Delete")
        ravi.await_seen("cleared", True)


class Battery(AppCase):
    def scans_in_two_hours(self, ravi: AppPhone) -> int:
        ravi.command("switchOff")
        ravi.sleep(1)
        before = ravi.see("counts")["scan"]
        ravi.sleep(2 * 3_600 - 60)
        return int(ravi.see("counts")["scan"] - before)

    def test_the_owner_and_battery_saver_decide_when_it_wakes_for_others(self) -> None:
        ravi = self.customer()
        ravi.set_online(False)
        ravi.await_seen("counts", lambda counts: counts.get("scan"))
        self.assertIn(self.scans_in_two_hours(ravi), range(1, 9))
        ravi.set(battery_saver=True)
        self.assertEqual(self.scans_in_two_hours(ravi.launch()), 0)
        ravi.set(battery_saver=False)
        ravi.launch().call("/app/preferences", {"carry": "charging"})
        self.assertEqual(self.scans_in_two_hours(ravi), 0)
        ravi.set(charging=True)
        self.assertIn(self.scans_in_two_hours(ravi.launch()), range(1, 9))
        ravi.launch().await_problems("wifi-off")


on_both_versions(globals())

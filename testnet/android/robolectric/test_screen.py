"""The open app: first launch, permissions, links, host actions and the WebView."""

import base64
import functools
import json
import urllib.parse

from testnet.android.robolectric.cases import AppCase, on_both_versions
from testnet.android.robolectric.phone import NEARBY, AppPhone
from testnet.android.support import wait_for

BANK = "http://localhost:8080"
BIOMETRIC_BROKEN, BIOMETRIC_CANCELLED = 1, 10
TRIM_UI_HIDDEN, TRIM_RUNNING_CRITICAL = 20, 15


def scanned(phone: AppPhone) -> list[str]:
    return [it["scanned"] for it in phone.messages() if "scanned" in it]


class FirstLaunch(AppCase):
    def test_join_then_refuse_and_grant_each_permission(self) -> None:
        ravi = self.phone(permissions={}, notifications_on=False, strongbox="broken", webview=104)
        invitation = self.world.bank.invite("Nobody")
        ravi.command("launch", invitation, None)
        ravi.await_text("texts", "needs Android System WebView 105")
        self.assertIn("play.google.com", ravi.opens(lambda: ravi.command("press", "Update"))["data"])
        ravi.set(webview=105)
        self.assertEqual(ravi.launch(invitation).see("url"), invitation)
        ravi.await_text("notifications", "The wallet is running")
        self.assertTrue(ravi.see("secure"))
        ravi.join().await_problems("nearby-permission", "notifications", "camera")
        self.assertIn("ok   keystore: tee", ravi.call("/app/self-test", {})["report"])

        def fix(problem: str, answer: str) -> list[str]:
            replies = []
            dialog = ravi.opens(lambda: replies.append(ravi.host("fix", problem=problem)))
            ravi.answer_permissions(dialog, answer)
            replies[0]()
            return [it.rpartition(".")[2] for it in dialog["permissions"]]

        self.assertEqual(fix("nearby-permission", "refused"), NEARBY[self.sdk])
        self.assertEqual(ravi.problems()[0], "nearby-permission")
        fix("nearby-permission", "never")
        fix("nearby-permission", "never")
        ravi.await_seen("opened", lambda opened: opened[-1]["action"] == "APPLICATION_DETAILS_SETTINGS")
        fix("nearby-permission", "granted")
        ravi.await_bluetooth()
        if self.sdk == 29:
            ravi.await_problems("background-location", "notifications", "camera")
            self.assertEqual(fix("background-location", "granted"), ["ACCESS_BACKGROUND_LOCATION"])
            self.assertEqual(ravi.opens(lambda: ravi.host("fix", problem="notifications")())["action"], "APP_NOTIFICATION_SETTINGS")
        else:
            self.assertEqual(fix("notifications", "granted"), ["POST_NOTIFICATIONS"])
        ravi.set(notifications_on=True)
        fix("camera", "granted")
        ravi.await_problems()

        for change, problem, screen in [
            ({"bluetooth_on": False}, "bluetooth-off", "REQUEST_ENABLE"),
            ({"battery_exempt": False}, "battery", "REQUEST_IGNORE_BATTERY_OPTIMIZATIONS"),
            ({"restricted": True}, "battery", "APPLICATION_DETAILS_SETTINGS"),
            ({"battery_saver": True}, "battery-saver", "BATTERY_SAVER_SETTINGS"),
            ({"screen_lock": False}, "screen-lock", "SET_NEW_PASSWORD"),
            ({"wifi": "none"}, "wifi-off", "WIFI_SETTINGS"),
            ({"nfc_on": False}, "nfc-off", "NFC_SETTINGS"),
            *([({"location_on": False}, "location-off", "LOCATION_SOURCE_SETTINGS")] if self.sdk == 29 else []),
        ]:
            before = {name: ravi.settings[name] for name in change}
            ravi.set(**change)
            ravi.launch().await_problems(problem)
            self.assertEqual(ravi.opens(functools.partial(ravi.host, "fix", problem=problem))["action"], screen)
            ravi.set(**before)
        self.assert_refused("unsupported", ravi.host("fix", problem="weather"))
        ravi.set(no_other_apps=True)
        self.assert_refused("failed", ravi.host("fix", problem="wifi-off"))


class OpenWallet(AppCase):
    """One phone for several checks, because a process takes seconds to start."""

    def test_links_host_actions_and_the_webview(self) -> None:
        ravi = self.customer(permissions=dict.fromkeys(NEARBY[self.sdk], "granted"))
        for check in (
            self.check_links,
            self.check_unlock,
            self.check_host_actions,
            self.check_nfc,
            self.check_overlays,
            self.check_requests_of_the_page,
            self.check_portal,
            self.check_recovery,
        ):
            check(ravi.launch(f"{BANK}/"))
        self.assertEqual(ravi.see("toasts"), 0)

    def check_links(self, ravi: AppPhone) -> None:
        link = f"{BANK}/?ble=a#pay=b"
        self.assertEqual(ravi.launch(link).see("url"), link)
        self.assertEqual(ravi.launch("hundi:Ab").see("url"), f"{BANK}/#HUNDI:Ab")
        self.assertEqual(ravi.launch(f"hundi-app://open?url={urllib.parse.quote(link, safe='')}").see("url"), link)
        ravi.launch("https://example.net/#pay=b").await_text("shown", "This is not a wallet link of your bank.")
        self.assertEqual(ravi.see("url"), link)
        ravi.launch(shared="चाय के पैसे HUNDI*1").launch(shared="x" * 70_000)
        wait_for("the shared text", lambda: scanned(ravi) == ["चाय के पैसे HUNDI*1"])

        ravi.command("follow", "https://example.net/tracker", False)
        self.assertEqual(ravi.opens(lambda: ravi.command("follow", "tel:123", True))["data"], "tel:123")
        self.assertNotIn("tracker", str(ravi.see("opened")))
        self.assertEqual(ravi.command("fetch", f"{BANK}/page/app.js", False)[:2], [200, "text/javascript"])
        self.assertEqual(ravi.command("fetch", f"{BANK}/page/groups/groups.wasm", False)[:2], [200, "application/wasm"])
        self.assertIsNone(ravi.command("fetch", f"{BANK}/v1/bank", False))
        for url, by_worker in (f"{BANK}/page/none.js", False), ("https://example.net/a.js", False), (f"{BANK}/", True):
            self.assertEqual(ravi.command("fetch", url, by_worker)[0], 404)

        ravi.command("expectScript", "history.back", "true")
        ravi.command("back")
        self.assertFalse(ravi.see("left"))
        ravi.command("back")
        ravi.await_seen("left", True)

    def check_unlock(self, ravi: AppPhone) -> None:
        for is_owner in True, False:
            known, result = len(ravi.see("opened")), ravi.host("unlock", title="Pay ₹500")
            if self.sdk == 36:  # A broken sensor falls back to the PIN, which Android 10 always uses.
                ravi.command("finishBiometrics", BIOMETRIC_BROKEN)
            screen = ravi.see("opened")[known]
            self.assertEqual(screen["action"], "CONFIRM_DEVICE_CREDENTIAL")
            ravi.command("finishActivity", screen["request"], is_owner, None)
            result() if is_owner else self.assert_refused("cancelled", result)
        if self.sdk == 36:
            replaced, cancelled = ravi.host("unlock"), ravi.host("unlock")
            ravi.command("finishBiometrics", BIOMETRIC_CANCELLED)
            self.assert_refused("cancelled", replaced)
            self.assert_refused("cancelled", cancelled)
            confirmed = ravi.host("unlock")
            ravi.command("finishBiometrics", 0)
            self.assertEqual(confirmed(), {})
        ravi.set(screen_lock=False)
        self.assert_refused("no-lock", ravi.host("unlock"))
        ravi.set(screen_lock=True)

    def check_host_actions(self, ravi: AppPhone) -> None:
        ravi.host("copy", text="VOUCHER:1")()
        self.assertEqual(ravi.see("clipboard"), "VOUCHER:1")
        ravi.host("speak", text="Five rupees", language="en")()
        ravi.await_seen("spoken", ["Five rupees"])
        self.assert_refused("no-voice", ravi.host("speak", text="पाँच रुपये", language="hi"))  # It needs a server.
        self.assertEqual(ravi.opens(lambda: ravi.host("share", text="A link")())["text"], "A link")
        file = {"name": "../रसीद.txt", "type": "text/plain", "base64": base64.b64encode(b"paid").decode()}
        uri = ravi.opens(lambda: ravi.host("share", **file)())["data"]
        self.assertEqual(ravi.command("readShared", uri)[::2], ["_रसीद.txt", "paid"])
        self.assert_refused("failed", ravi.host("share", name="a", base64="%"))
        ravi.host("print")()
        ravi.host("leave")()
        self.assertEqual(ravi.see("counts")["print"], 1)
        self.assert_refused("unsupported", ravi.host("dance"))
        ravi.host("secure", on=False)()
        ravi.host("awake", on=True)()
        self.assertEqual((ravi.see("secure"), ravi.see("screen_kept_on")), (False, True))
        ravi.launch(f"{BANK}/")
        self.assertEqual((ravi.see("secure"), ravi.see("screen_kept_on")), (True, False))

    def check_nfc(self, ravi: AppPhone) -> None:
        select = "00a4040007d276000085010100"
        self.assertEqual(ravi.see("nfc"), "reader")
        ravi.command("tap", f"{BANK}/#pay=a")
        wait_for("the link", lambda: scanned(ravi) == [f"{BANK}/#pay=a"])
        ravi.call("/app/nfc", {"text": "VOUCHER:1"})
        ravi.host("offer", on=True)()
        self.assertEqual((ravi.see("nfc"), ravi.command("apdu", select)), ("card" if self.sdk == 36 else "both", "9000"))
        if self.sdk == 29:
            ravi.command("tap", "VOUCHER:2")
            wait_for("the voucher", lambda: scanned(ravi)[-1] == "VOUCHER:2")
        ravi.command("switchOff")
        self.assertEqual(ravi.command("apdu", select), "6a82")
        self.assertEqual(ravi.launch(f"{BANK}/").see("nfc"), "reader")

    def check_overlays(self, ravi: AppPhone) -> None:
        self.assertEqual(ravi.see("hides_overlays"), self.sdk == 36)
        self.assertEqual((ravi.command("touch", False), ravi.command("touch", True)), (True, False))
        ravi.await_text("shown", "Another app is drawing over the wallet")
        ravi.screenshot("obscured")
        ravi.await_seen("texts", [])

    def check_requests_of_the_page(self, ravi: AppPhone) -> None:
        def ask(what: str, origin: str = BANK) -> None:
            ravi.command("ask", what, origin, "Forget Asha?")

        ravi.answer_permissions(ravi.opens(lambda: ask("microphone")), "granted")
        ask("camera", "https://example.net")
        ask("location", "https://example.net")
        ravi.answer_permissions(ravi.opens(lambda: ask("camera")), "refused")
        ravi.answer_permissions(ravi.opens(lambda: ask("camera")), "granted")
        ravi.answer_permissions(ravi.opens(lambda: ask("location")), "granted")
        self.assertEqual(ravi.see("answers"), [True, False, False, False, True, True])
        for uri in "content://photos/1", "file:///data/key", "content://org.hundi.wallet.share/1":
            ravi.command("finishActivity", ravi.opens(lambda: ask("file"))["request"], True, uri)
        for button in "OK", "Cancel":
            ask("confirm")
            ravi.await_text("texts", "Forget Asha?")
            ravi.command("press", button)
        ravi.await_seen("answers", lambda answers: answers[6:] == [True, False, False, True, False])

    def check_portal(self, ravi: AppPhone) -> None:
        ravi.command("follow", f"{BANK}/counter", True)
        ravi.await_seen("url", f"{BANK}/counter")
        self.assertFalse(ravi.see("connected"))
        ravi.command("ask", "prompt", f"{BANK}/counter", "hundi:print")
        self.assertEqual(ravi.see("counts")["print"], 2)
        saved = {"name": "upi-code.svg", "data": "data:;base64," + base64.b64encode(b"<svg/>").decode()}
        for result in {"pending": True}, saved, saved:
            ravi.command("expectScript", "hundiDownload", json.dumps(result))
        ravi.command("download", "blob:1")
        ravi.await_text("shown", "Saved in Downloads: upi-code.svg")
        self.assertEqual(ravi.see("downloads"), {"upi-code.svg": "<svg/>"})
        ravi.set(storage_full=True)
        ravi.command("download", "blob:1")
        ravi.await_text("shown", "could not be saved")
        ravi.command("back")
        ravi.await_seen("connected", True)
        ravi.set(portal_down=True)
        ravi.command("follow", f"{BANK}/counter", True)
        ravi.await_text("shown", "The bank could not be reached")
        ravi.await_seen("connected", True)

    def check_recovery(self, ravi: AppPhone) -> None:
        ravi.command("switchOff")
        ravi.command("trimMemory", TRIM_UI_HIDDEN)
        self.assertTrue(ravi.see("connected"))
        ravi.command("trimMemory", TRIM_RUNNING_CRITICAL)
        self.assertIsNone(ravi.see("url"))
        ravi.launch().command("switchOff")
        ravi.sleep(1_000)
        self.assertIsNone(ravi.see("url"))

        def is_given_up() -> bool:
            if ravi.see("connected"):
                ravi.command("crashRenderer")
            return any("could not be shown" in it for it in ravi.see("texts"))

        ravi.launch()
        wait_for("the end of the crash loop", is_given_up, interval_s=0.01)
        ravi.screenshot("page-failed")
        ravi.command("press", "Try again")
        ravi.await_seen("connected", True)
        self.assertEqual(ravi.call("/v1/balance")["name"], "Ravi")


on_both_versions(globals())

"""The app's wallet in Chromium, through the real bridge, library and radio classes. Needs chromedriver."""

import base64
import functools
import json
import re
import unittest
import urllib.parse
import zipfile
from typing import Any

from testnet.android.browser import Browser
from testnet.android.harness import Phone, World, run_json
from testnet.android.support import PROGRAMS, ROOT, Process, wait_for

# Keeps every text that the page has shown, so that tests can check screens that pass quickly.
RECORD_SCREENS = """
    window.screens = new Set();
    new MutationObserver(() => screens.add(document.body.textContent))
        .observe(document.body, { subtree: true, childList: true, characterData: true });
"""
SET_HIDDEN = """
    Object.defineProperty(document, "hidden", { value: arguments[0], configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
"""
# Requests for the given paths are executed, but their answers never reach the page.
LOSE_ANSWERS = """
    const port = await hundiPort;
    const post = port.postMessage.bind(port);
    port.postMessage = (text) => post([...arguments].some((it) => text.includes(it)) ? text.replace(/[0-9]+/, "0") : text);
"""
# Makes the node refuse writes, by an invalid table name, until the next document loads.
FAIL_WRITES = """
    const port = await hundiPort;
    const post = port.postMessage.bind(port);
    port.postMessage = (text) => post(text.replace('"table":"', '"table":"-'));
"""
# Like the portal's poster, it makes both files first. One link is in the document, and the other is not.
CLICK_DOWNLOADS = """
    const urls = ["png", "svg"].map((text) => URL.createObjectURL(new Blob([text])));
    const [png, svg] = urls.map((href) => Object.assign(document.createElement("a"), { href, onclick: () => false }));
    [png.download, svg.download] = ["code.png", "code.svg"];
    document.body.append(png);
    png.dispatchEvent(new MouseEvent("click", { cancelable: true }));
    svg.click();
    URL.revokeObjectURL(svg.href);
    return urls;
"""
FAIL_IN_HOME = """
    const error = Object.assign(new Error("Asha"), { stack: "at /page/vendor/preact.js:1:1 at /page/home.js:12:3" });
    dispatchEvent(new ErrorEvent("error", { error }));
"""


class App(Browser):
    """A phone with its wallet open."""

    def __init__(self, phone: Phone) -> None:
        super().__init__(phone.world, phone.name)
        self.phone = phone
        self.open(phone.url)

    def actions(self, name: str) -> list[dict[str, Any]]:
        return [action for action in self.phone.actions() if action["action"] == name]

    def press_for(self, label: str, action: str) -> dict[str, Any]:
        """Presses a button and returns the host action that it causes."""
        known = len(self.actions(action))
        self.press(label)
        return wait_for(action, lambda: self.actions(action)[known:])[0]

    def await_flag(self, name: str, on: bool) -> None:
        wait_for(f"{name}={on}", lambda: [action["on"] for action in self.actions(name)][-1:] == [on])

    def has_shown(self, text: str) -> bool:
        return any(text in screen for screen in self.run("return [...screens]"))

    def tag(self) -> str:
        """Reads the emulated NFC tag as another phone would. The text is empty if nothing is offered."""
        for select in ("00a4040007d276000085010100", "00a4000c02e104"):
            if self.phone.apdu(bytes.fromhex(select)) != b"\x90\x00":
                return ""
        length = int.from_bytes(self.phone.apdu(bytes.fromhex("00b0000002"))[:-2])
        reads = (b"\x00\xb0" + (2 + at).to_bytes(2) + bytes([min(50, length - at)]) for at in range(0, length, 50))
        record = b"".join(self.phone.apdu(read)[:-2] for read in reads)
        return record[8 if record[6:7] == b"U" else 10 :].decode()

    def restart_wiped(self) -> None:
        """Kills the phone and starts it with an empty WebView."""
        self.phone.kill()
        self.open("about:blank")
        self.devtools("Storage.clearDataForOrigin", origin=self.phone.url.rstrip("/"), storageTypes="all")
        self.open(self.phone.start().url)

    def sell(self, amount: str) -> None:
        self.sees("Pay somebody")
        if not self.text(".keys"):
            self.press("Get paid")
        self.press(*amount, "Get paid")
        self.sees("Hold this to their phone")


class WalletTest(unittest.TestCase):
    def setUp(self) -> None:
        self.world = self.enterContext(World(self.id()))
        self.picture = self.world.dir / "code.png"
        self.browsers: list[Browser] = []

    def tearDown(self) -> None:
        self.assertEqual([error for browser in self.browsers for error in browser.errors()], [])
        self.world.audit()

    def app(self, phone: Phone) -> App:
        self.browsers.append(app := App(phone))
        return app

    def browser(self, name: str, *flags: str) -> Browser:
        self.browsers.append(browser := Browser(self.world, name, *flags))
        return browser


class Setup(WalletTest):
    def test_join_fix_problems_and_run_the_self_test(self) -> None:
        asha = self.app(self.world.phone("Asha", nearby_permission=False, battery_exempt=False))
        asha.paste("textarea", "hello")
        asha.sees("This is not an invitation")
        asha.check_layout("welcome")
        asha.paste("textarea", self.world.bank.invite("Asha"))
        asha.sees("Saraswati Bank invites you")
        asha.press("Join to pay")
        asha.sees("Read this to your bank")
        self.assertTrue(all(action["on"] for action in asha.actions("secure")))
        self.world.bank.command("confirm", asha.text(".digits"))

        asha.sees("Android will ask about nearby devices")
        asha.check_layout("setup")
        self.assertEqual(asha.actions("fix"), [])
        self.assertEqual(asha.press_for("Continue", "fix")["problem"], "nearby-permission")
        asha.sees("Bluetooth is not allowed")
        asha.check_layout("nearby")
        asha.phone.set(nearby_permission=True, bluetooth_on=False)
        asha.press("Back")
        asha.sees("Bluetooth is off")
        asha.await_flag("secure", False)
        asha.check_layout("home-problem")
        asha.press("Bluetooth is off")
        self.assertEqual(asha.press_for("Switch on", "fix")["problem"], "bluetooth-off")
        asha.phone.set(bluetooth_on=True, battery_exempt=True, speak="no-voice")
        asha.sees("Everything is switched on")

        asha.press("Self-test", "Run the test")
        asha.sees("of 15 checks passed")
        asha.check_layout("self-test")
        self.assertNotIn("check-", asha.text())
        report = asha.press_for("Share the report", "share")["text"]
        for line in ("storage", "ok +camera", "FAIL speech", "ok +lock"):
            self.assertRegex(report, line)
        self.assertEqual(asha.run("return navigator.serviceWorker.getRegistrations()"), [])

        asha.phone.kill()
        asha.phone.data_key = b""
        asha.open(asha.phone.start().url)
        asha.sees("Android cannot unlock this wallet's keys")
        asha.check_layout("keystore")

    def test_integrity_and_notification_settings_in_hindi(self) -> None:
        self.world.bank.configure('integrity_warn = "root"')
        asha = self.app(self.world.customer("Asha", signals=["root"]))
        ravi = self.world.customer("Ravi")
        asha.sees("This phone may be unsafe")
        asha.phone.set(notifications=False, nfc="off")
        asha.press("हिन्दी")
        asha.sees("सूचनाओं की अनुमति नहीं है")
        asha.check_layout("home-hi")
        asha.press("सूचनाओं की अनुमति नहीं है")
        asha.sees("सीमा कम रखें")
        asha.check_layout("nearby-hi")
        asha.press("फ़ोन की जाँच", "जाँच करें")
        asha.sees("जाँचें सफल")
        asha.check_layout("self-test-hi")
        asha.command("/back", {})
        asha.press("वापस", "₹", "सूचनाएँ")
        self.assertEqual(asha.press_for("रकम बोलकर बताएँ", "speak")["language"], "hi")
        asha.check_layout("notify-hi")

        asha.open("about:blank")
        asha.phone.set(foreground=False, notifications=True)
        ravi.pay(asha.phone.request(700))
        notes = wait_for("a notification", lambda: [it for it in asha.phone.events() if "₹7" in str(it)])
        self.assertEqual([notes[0]["notify"][name] for name in ("language", "show", "speak")], ["hi", True, True])

    def test_mobile_data_settings_are_saved_and_a_custom_budget_stays_on_offer(self) -> None:
        phone = self.world.customer("Asha", metered=True)
        phone.call("/v1/data-plan", {"budget_bytes_per_day": 1_500_000})
        asha = self.app(phone)

        def plan() -> tuple[int, bool]:
            data = phone.call("/v1/data-plan")
            return data["budget_bytes_per_day"], data["stay_connected"]

        asha.press("Nobody nearby", "Mobile data")
        asha.sees("up to 45\u00a0MB a month")
        asha.check_layout("mobile-data")
        asha.press("On Wi-Fi only", "Stay connected")
        wait_for("both settings", lambda: plan() == (0, True))
        asha.sees("up to 45\u00a0MB a month")
        asha.press("Back")
        asha.sees("Devices by Bluetooth")
        asha.sees("On Wi-Fi only")

    def test_a_stopped_app_shows_the_makers_steps_and_the_owner_limits_carrying(self) -> None:
        phone = self.world.customer("Asha", model="Redmi 9A")
        for uptime_s in 1, 7_200:  # The alarm that the first report sets is missed by the second.
            phone.set(uptime_s=uptime_s)
        asha = self.app(phone)
        asha.press("Your phone stopped the app")
        asha.sees("switch on Autostart")
        asha.check_layout("stopped")
        self.assertEqual(asha.press_for("Open settings", "fix")["problem"], "stopped")
        asha.press("Battery", "Only while charging")
        wait_for("the choice", lambda: json.loads((phone.dir / "preferences.json").read_text())["carry"] == "charging")
        asha.check_layout("battery")
        asha.press("Back", "Back", "हिन्दी", "आपके फ़ोन ने ऐप रोक दिया था")
        asha.sees("चार्ज होते समय")
        asha.check_layout("stopped-hi")
        asha.press("बैटरी")
        asha.check_layout("battery-hi")
        asha.press("वापस", "हटाएँ")
        wait_for("the dismissal", lambda: not phone.call("/v1/phone")["mesh"]["problems"])

    def test_several_downloads_keep_their_names_and_a_page_error_reaches_the_bank(self) -> None:
        asha = self.app(self.world.customer("Asha"))
        asha.run((ROOT / "node/android/page/webview-patches.js").read_text())
        urls = asha.run(CLICK_DOWNLOADS)
        for url, name, data in zip(urls, ("code.png", "code.svg"), ("cG5n", "c3Zn"), strict=True):
            wait_for(name, functools.partial(asha.run, "return hundiDownload(arguments[0]).data", url))
            file = asha.run("return hundiDownload(arguments[0])", url)
            self.assertEqual((file["name"], file["data"].rpartition(",")[2]), (name, data))
        self.assertEqual(asha.run("let asked; prompt = (it) => { asked = it; }; print(); return asked"), "hundi:print")

        asha.run(FAIL_IN_HOME)
        asha.phone.set_online(False)
        asha.phone.set_online(True)
        wait_for("the report", lambda: self.world.bank.get("/v1/crashes/android")["places"] == {"home.js:12": 1})

    def test_an_open_wallet_reopens_a_resting_link(self) -> None:
        asha = self.app(self.world.customer("Asha", metered=True))
        asha.press("Nobody nearby")
        asha.sees("connected")
        asha.run(SET_HIDDEN, True)
        asha.phone.set(foreground=False)
        wait_for("the link to rest", lambda: not asha.phone.call("/v1/phone")["online"])
        asha.run(RECORD_SCREENS)
        asha.phone.set(foreground=True)
        asha.run(SET_HIDDEN, False)
        wait_for("the link to reopen", lambda: asha.phone.call("/v1/phone")["online"])
        asha.sees("connected")
        self.assertFalse(asha.has_shown("not reached"))

    def test_a_restricted_phone_says_why_it_has_no_limit(self) -> None:
        self.world.bank.configure('integrity_restrict = "root"')
        asha = self.app(self.world.phone("Asha", signals=["root"]))
        asha.open(f"{asha.phone.url}#{self.world.bank.invite('Asha').partition('#')[2]}")
        asha.press("Join to sell")
        self.world.bank.command("confirm", wait_for("the digits", lambda: asha.text(".digits")))
        asha.press("No offline limit on this phone")
        asha.sees("You can still get paid")
        asha.check_layout("restricted")

    def test_a_frozen_phone_joins_again(self) -> None:
        asha = self.app(self.world.customer("Asha"))
        self.world.bank.command("freeze", asha.phone.call("/v1/question", {"about": "groups"})["author"])
        asha.sees("This phone is stopped")
        asha.press("Pay somebody")
        asha.paste("textarea", self.world.bank.invite("Asha Devi"))
        asha.press("Begin again", "Join to sell")
        asha.sees("Read this to your bank")

    def test_the_web_page_offers_the_app_on_android(self) -> None:
        release = self.world.dir / "release"
        release.mkdir()
        with zipfile.ZipFile(release / "hundi.apk", "w") as apk:
            apk.writestr("AndroidManifest.xml", "")
        target = {
            "namespace": "android_app",
            "package_name": "org.example.pay",
            "sha256_cert_fingerprints": [":".join(["AB"] * 32)],
        }
        links = [{"relation": ["delegate_permission/common.handle_all_urls"], "target": target}]
        (release / "assetlinks.json").write_text(json.dumps(links))
        self.world.bank.configure(f'public = "127.0.0.1:{self.world.bank.port}"\nandroid_app = "{release}"')
        page = self.browser("page", "--user-agent=Mozilla/5.0 (Linux; Android 14) Chrome/140.0 Mobile")
        page.open(invitation := self.world.bank.invite("Asha"))
        page.sees("Get the app")
        page.check_layout("web-invitation")
        intent = page.run("return arguments[0].href", page.find("a[href^=intent]"))
        url = urllib.parse.quote(invitation, safe="")
        self.assertIn(f"intent://open?url={url}#Intent;scheme=hundi-app;package=org.example.pay;", intent)
        page.press(page.text(".dock button"))
        self.world.bank.command("confirm", wait_for("the digits", lambda: page.text(".digits")))
        page.press("You have", "Move to the app")
        page.sees("the app is a new phone")
        wait_for("the limit", lambda: page.text(".body button"))
        page.check_layout("web-move")
        account = "return import('/page/device.js').then(({ ask }) => ask('/v1/account', {}))"
        self.assertGreater(page.run(account)["devices"][0]["reserved_minor"], 0)
        page.press(page.text(".body button"))
        wait_for("the limit's return", lambda: page.run(account)["devices"][0]["reserved_minor"] == 0)


class Payments(WalletTest):
    def test_one_scan_pays_by_bluetooth_and_qr_is_the_fallback(self) -> None:
        asha, ravi = (self.app(self.world.customer(name)) for name in ("Asha", "Ravi"))
        for app in (asha, ravi):
            app.phone.set_online(False)
            app.phone.await_bluetooth()
        ravi.sell("12")
        ravi.sees("The payment comes by Bluetooth")
        ravi.await_flag("awake", True)
        ravi.check_layout("request")
        asha.press("Pay somebody")
        asha.scan(ravi, self.picture)
        asha.press("Pay ₹12")
        asha.sees("You can go")
        ravi.sees("from Asha")
        self.assertIn("₹12 received", wait_for("speech", lambda: ravi.actions("speak"))[0]["text"])
        ravi.await_flag("awake", False)
        asha.await_flag("secure", False)
        self.assertEqual(base64.b64decode(asha.press_for("Share a receipt", "share")["base64"])[:4], b"\x89PNG")
        asha.press("Done")
        ravi.press("Next customer")
        ravi.sees("1 nearby")
        ravi.check_layout("home-shop")
        ravi.press("1 nearby")
        ravi.sees("Devices by Bluetooth\n1")
        ravi.check_layout("nearby-shop")
        ravi.press("Back")

        # First the payee's radio goes away after the request was made; then a request has no Bluetooth session.
        for amount, searches in (("13", True), ("14", False)):
            ravi.sell(amount)
            link = urllib.parse.urlsplit(wait_for("the request on the tag", ravi.tag))
            ravi.phone.set(bluetooth_on=False)
            ravi.phone.await_bluetooth(False)
            asha.open(f"{asha.phone.url}?{link.query}#{link.fragment}")
            asha.run(RECORD_SCREENS)
            asha.press(f"Pay ₹{amount}")
            wait_for("the signature", lambda: "Not now" not in asha.text())
            asha.check_layout(f"sending-{amount}")
            asha.sees("Do not pay again")
            self.assertEqual(asha.has_shown("Sending by Bluetooth"), searches)
            asha.phone.scan(link.geturl())  # The phones touch while the payer holds up the code.
            wait_for("the tap to be ignored", lambda: asha.has_shown("Another code was not opened"))
            ravi.press("Scan their screen")
            ravi.paste("textarea", asha.press_for("Copy it as text", "copy")["text"])
            asha.check_layout(f"fallback-{amount}")
            ravi.press("Show them a receipt")
            asha.press("Scan their receipt")
            asha.paste("textarea", ravi.press_for("Copy it as text", "copy")["text"])
            asha.sees("You can go")
            ravi.press("Done")
        ravi.phone.set_online(True)
        wait_for("settlement", lambda: self.world.bank.gains() == {"Asha": -3900, "Ravi": 3900})

    def test_the_lock_guards_an_online_payment_and_a_tap_cannot_change_it(self) -> None:
        asha, ravi = self.app(self.world.customer("Asha", unlock="no-lock")), self.world.customer("Ravi")
        asha.press("You have", "Lock")
        asha.paste("input", "100")
        asha.press("Set the lock")
        asha.sees("The lock was not set")
        asha.phone.set(unlock="ok")
        asha.press("Set the lock")
        asha.sees("Your money")

        asha.phone.scan("HUNDI-LOGIN:ABCDEFGH")
        asha.sees("This would log somebody in")
        asha.phone.scan(ravi.request(200_000))
        asha.sees(pay := "Pay ₹2,000 from your account")
        asha.run(RECORD_SCREENS)
        asha.phone.scan(ravi.request(300_000))
        wait_for("the notice", lambda: asha.has_shown("Another code was not opened"))
        asha.check_layout("tap-ignored")
        for outcome, message in (("cancelled", "The lock did not open"), ("no-lock", "no longer has a screen lock")):
            asha.phone.set(unlock=outcome)
            asha.press(pay)
            asha.sees(message)
        self.assertEqual(self.world.bank.gains(), {"Asha": 0, "Ravi": 0})
        asha.phone.set(unlock="ok")
        asha.press(pay)
        asha.sees("They have it now")
        self.assertEqual(self.world.bank.gains(), {"Asha": -200_000, "Ravi": 200_000})

        asha.phone.set(unlock="cancelled")
        asha.press("Done", "You have", "Lock", "Take the lock off")
        asha.sees("The lock did not open")
        asha.phone.set(unlock="no-lock")
        asha.press("Take the lock off")
        asha.sees("Lock\noff")

    def test_a_voucher_goes_by_nfc_and_is_protected_while_shown(self) -> None:
        asha, ravi = (self.app(self.world.customer(name)) for name in ("Asha", "Ravi"))
        asha.press("You have", "Vouchers", "Make a voucher")
        asha.paste("input.large", "50")
        asha.press("Make it")
        voucher = wait_for("the voucher on the tag", asha.tag)
        asha.await_flag("secure", True)
        asha.press_for("Print", "print")
        asha.run(SET_HIDDEN, True)
        wait_for("an empty tag", lambda: not asha.tag())
        asha.run(SET_HIDDEN, False)
        wait_for("the voucher on the tag", asha.tag)
        asha.press("Done")
        wait_for("an empty tag", lambda: not asha.tag())
        asha.await_flag("secure", False)

        ravi.phone.set_online(False)
        ravi.sell("50")
        ravi.phone.scan(voucher)
        ravi.sees("Signature, amount and date are right")
        ravi.phone.set_online(True)
        ravi.sees("The money is on your account")
        self.assertEqual(self.world.bank.gains()["Ravi"], 5000)

    def test_aliases_family_and_statements_open_in_the_app(self) -> None:
        asha = self.app(self.world.customer("Asha"))
        asha.press("You have", "Aliases", "New alias")
        asha.paste("[name=handle]", "asha.tea")
        asha.press("Make the alias")
        self.assertIn("asha.tea", asha.press_for("Copy link", "copy")["text"])
        asha.press("Done", "Back", "Family")
        asha.sees("Let family pay")
        asha.press("Back", "Statements", "Download")
        asha.sees("Excel")
        # Only delegates and minors have a screen that loads this feature.
        asha.run("return import('/page/lazy.js').then((it) => it.loadFeature('offline-key')).then(() => null)")

    def test_the_app_and_a_joined_laptop_share_a_bill(self) -> None:
        directory = self.world.dir / "laptop"
        self.world.bank.command("confirm", run_json("hundi", directory, "join", self.world.bank.invite("Meera"))["digits"])
        meera = self.browser("Meera")

        def start_laptop() -> Process:
            flags = ("--no-mdns", "--listen", "127.0.0.1:0")
            daemon = self.world.spawn("laptop", PROGRAMS / "hundi", "--dir", directory, "run", *flags, RUST_LOG="info")
            daemon.expect("the local API is ready")
            meera.open(run_json("hundi", directory, "page", "--no-browser")["url"])
            return daemon

        daemon = start_laptop()
        asha = self.app(self.world.customer("Asha"))
        meera.press("You have")
        meera.sees("Vouchers")
        self.assertNotRegex(meera.text(), "Lock|Notifications")
        meera.press("Your account")
        self.assertEqual(meera.run("return arguments[0].href", meera.find("a")), f"{self.world.bank.origin}/counter")
        meera.check_layout("laptop-account")

        asha.press("You have", "Groups", "New group")
        asha.paste("[name=group]", "Friday")
        asha.press("Start the group")
        invitation = asha.press_for("Send it", "share")["text"]
        self.assertIn(f"{self.world.bank.origin}/#group=", invitation)
        asha.await_flag("secure", True)
        self.assertEqual(asha.tag(), "")
        meera.press("Back", "Back", "Pay somebody")
        meera.paste("textarea", invitation)
        meera.press("Join")
        asha.sees("Meera")
        asha.press("To the bills", "New bill")
        asha.paste("[name=title]", "Dinner")
        asha.paste("[name=sum]", "600")
        asha.press("Split it", "Collect ₹600", "Ask everybody to pay")
        meera.press("Dinner", "Pay my ₹300", "Pay ₹300")
        asha.sees("Paid to Asha")
        self.assertEqual(self.world.bank.gains(), {"Asha": 30_000, "Meera": -30_000})

        # Groups are in the browser's storage, so the laptop's origin must survive a restart.
        daemon.kill()
        meera.sees("Your device is not running")
        start_laptop()
        meera.press("You have", "Groups")
        meera.sees("Friday")

        self.world.bank.process.kill()
        meera.press("Back", "Back", "All payments", "Your account")
        meera.sees("Your bank cannot be reached now")
        self.world.bank.configure("")


class Interruptions(WalletTest):
    def test_everything_survives_a_kill_and_an_empty_webview(self) -> None:
        asha, ravi = (self.app(self.world.customer(name)) for name in ("Asha", "Ravi"))
        ravi.press("You have", "Vouchers", "Make a voucher")
        ravi.paste("input.large", "50")
        ravi.press("Make it")
        voucher = wait_for("the voucher on the tag", ravi.tag)
        ravi.open("about:blank")

        asha.press("You have", "Groups", "New group")
        asha.paste("[name=group]", "Friday")
        asha.press("Start the group", "To the bills", "New bill")
        asha.paste("[name=title]", "Dinner")
        asha.paste("[name=sum]", "600")
        asha.press("Split it")
        asha.sees("Collect ₹600")
        asha.open(asha.phone.url)
        asha.press("You have", "Lock")
        asha.paste("input", "100")
        asha.press("Set the lock")
        asha.sees("Your money")
        # The node has the bank's response, even though the page never gets it.
        asha.run(LOSE_ANSWERS, '"order"')
        asha.phone.scan(ravi.phone.call("/v1/requests", {"amount_minor": 150_000, "standing": True})["uri"])
        asha.press("Pay ₹1,500 from your account")
        wait_for("the payment", lambda: self.world.bank.gains()["Asha"] == -150_000)
        asha.sees("They have it now")
        asha.phone.set_online(False)
        asha.press("Done")
        asha.sees("Pay somebody")
        asha.phone.scan(voucher)
        asha.sees("Signature, amount and date are right")

        asha.restart_wiped()
        # The keypad shows only the latest payment, which may be the voucher.
        asha.press("All payments")
        asha.sees("− ₹1,500")
        asha.press("Back", "₹1,000", "Lock")
        asha.sees("Take the lock off")
        asha.press("Back", "Groups", "Friday", "Dinner")
        asha.sees("₹600")
        for screen in ("New bill", "New group", "Your money", "Pay somebody"):
            asha.command("/back", {})
            asha.sees(screen)
        asha.phone.set_online(True)
        wait_for("the voucher's money", lambda: self.world.bank.gains()["Asha"] == -145_000)

    def test_failing_storage_loses_nothing(self) -> None:
        asha, ravi = self.app(self.world.customer("Asha")), self.world.customer("Ravi")
        asha.press("You have", "Lock")
        asha.run(FAIL_WRITES)
        asha.paste("input", "100")
        asha.press("Set the lock")
        asha.sees("could not be saved")
        asha.press("Back")
        asha.sees("Lock\noff")
        # A payment is stored by the node, not with the page's records.
        asha.phone.scan(ravi.request(200_000))
        asha.press("Pay ₹2,000 from your account")
        asha.sees("They have it now")
        self.assertEqual(self.world.bank.gains(), {"Asha": -200_000, "Ravi": 200_000})

        asha.devtools("Page.addScriptToEvaluateOnNewDocument", source="window.portalStorage = window.origin === 'null' || localStorage")
        asha.open(asha.phone.url)
        asha.run("portalStorage.setItem('counter.token', 'secret')")
        asha.press("You have", "Lock")
        asha.paste("input", "100")
        asha.press("Set the lock")
        asha.sees("Your money")
        self.assertEqual(asha.run("return Object.keys(portalStorage)"), [])

        # The wallet must not open without its lock, and opens by itself once the storage is readable.
        unreadable = asha.phone.dir / "page-local" / "unreadable"
        unreadable.mkdir()
        asha.restart_wiped()
        asha.sees("Is a directory")
        unreadable.rmdir()
        asha.press("You have", "Lock")
        asha.sees("Take the lock off")

    def test_the_camera_reopens_after_the_screen_was_off(self) -> None:
        asha = self.app(self.world.phone("Asha"))
        asha.press("Scan the invitation")
        video = asha.find("video")
        is_live = "return arguments[0].srcObject?.active && arguments[0].currentTime > 0"
        wait_for("the camera", lambda: asha.run(is_live, video))
        asha.run(SET_HIDDEN, True)
        asha.run("arguments[0].srcObject.getTracks()[0].stop()", video)
        wait_for("the camera to end", lambda: not asha.run(is_live, video))
        asha.run(SET_HIDDEN, False)
        wait_for("the camera to reopen", lambda: asha.run(is_live, video))


class Words(unittest.TestCase):
    def test_every_language_has_the_same_texts_and_placeholders(self) -> None:
        def placeholders(file: str) -> dict[str, set[str]]:
            words = json.loads((ROOT / "node/android/page/app-words" / file).read_bytes())
            return {name: set(re.findall(r"\{\w+\}", text)) for name, text in words.items()}

        for language in (ROOT / "node/page/words").iterdir():
            self.assertEqual(placeholders(language.name), placeholders("en.json"))

// The Android app's platform. node/page/platform.js describes the members.

import { html, useEffect, useLayoutEffect } from "/page/vendor/preact.js";
import { Battery } from "/page/battery.js";
import { callHost, callNode } from "/page/bridge.js";
import { hold, showCode } from "/page/display.js";
import { share, speak, verify } from "/page/host.js";
import { MobileData } from "/page/mobile-data.js";
import { Nearby, Setup, Status } from "/page/nearby.js";
import { bankNow } from "/page/payment.js";
import { savePreferences } from "/page/preferences.js";
import { SelfTest } from "/page/self-test.js";
import { setItem } from "/page/storage.js";
import { attachScanner, useTaps } from "/page/taps.js";
import { language, say, wordFolders } from "/page/words.js";

/** Screens that block screenshots. So do joining, scanners and secret codes. */
const SECRET_SCREENS = ["Again", "Digits", "Laptop", "NewVoucher", "Recovery", "ShortCode", "Voucher"];
/** Delay before the QR code appears: while Bluetooth looks for the payee, and otherwise (the seal's animation). */
const [BLUETOOTH_WAIT_MS, SEAL_MS] = [5000, 400];
const SETUP_SHOWN = "app-setup-shown";

wordFolders.push("/page/app-words");

/** @param {import("/page/nearby.js").ScreenProps} props */
function Overlay({ own, screen, go }) {
  // The home screen shows the digits until the bank has compared them.
  const isSecret = SECRET_SCREENS.includes(screen) || (screen === "Home" && Boolean(own.digits));
  useLayoutEffect(() => (isSecret ? undefined : hold("shareable")), [isSecret]);
  useEffect(() => { savePreferences().catch(() => {}); }, [language]);
  const needsSetup = screen === "Home" && !own.digits && own.mesh.problems.includes("nearby-permission");
  useEffect(() => {
    if (!needsSetup || localStorage.getItem(SETUP_SHOWN)) return;
    localStorage.setItem(SETUP_SHOWN, "yes");
    go("Setup");
  }, [needsSetup]);
  return useTaps(screen, go) && html`<p class="note problem notice" role="alert">${say("tap-ignored")}</p>`;
}

/** @type {import("../../page/platform.js").Platform} */
export const platform = {
  isMeshNode: true,
  screens: { Battery, MobileData, Nearby, SelfTest, Setup },
  Overlay,
  Status,
  Menu: ({ leads }) => leads("Nearby", say("nearby")),
  requestHint: (request, own) => (request.ble && own.mesh.bluetooth && !own.mesh.problems.includes("advertising-failed") ? say("ble-request") : undefined),
  approach(uri) {
    const begun = callNode("/app/approach", { uri });
    begun.catch(() => {});
    return () => void begun.then(() => callNode("/app/approach", { uri, leave: true })).catch(() => {});
  },
  delivery(payment, own, searchSeconds) {
    if (!searchSeconds || !own.mesh.bluetooth || !own.mesh.can_scan) return { waitMs: SEAL_MS };
    const fallback = bankNow(own) < payment.time + searchSeconds ? say("ble-fallback") : undefined;
    return { waitMs: BLUETOOTH_WAIT_MS, sending: say("ble-sending"), skip: say("ble-skip"), fallback };
  },
  showCode,
  attachScanner,
  keepAwake: () => hold("awake"),
  storage: { setItem },
  lock: { verify },
  speak,
  share,
  copy: (text) => callHost("copy", { text }),
  leave: () => callHost("leave"),
  print: () => callHost("print"),
};

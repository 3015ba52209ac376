"""A phone that runs the whole app under Robolectric, in a world whose clocks can jump.

    with AppWorld() as world:
        ravi = AppPhone(world, "Ravi", sdk=36).start().launch().join()
        ravi.command("switchOff")   # see java/harness/AppProcess.java
        ravi.sleep(3600)            # alarms wake it meanwhile
        ravi.see("notifications")   # see java/harness/Observations.java
"""

import itertools
import json
import math
import os
import signal
import struct
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

from testnet.android.harness import Refused, Wallet, World
from testnet.android.robolectric import build
from testnet.android.support import Proxy, wait_for

# The step is no longer than the shortest keep-alive. A phone stays up for a moment after its last wake lock, and the
# gateway needs a moment to notice that its clock has jumped.
STEP_S, LINGER_S, GATEWAY_TICK_S = 25, 0.2, 0.1
NEARBY = {29: ["ACCESS_FINE_LOCATION"], 36: ["BLUETOOTH_SCAN", "BLUETOOTH_ADVERTISE", "BLUETOOTH_CONNECT"]}
OTHER_PERMISSIONS = ["ACCESS_BACKGROUND_LOCATION", "CAMERA", "POST_NOTIFICATIONS"]
SETTINGS: dict[str, Any] = {
    "maker": "Google",
    "build_tags": "release-keys",
    "strongbox": "none",  # Or "ok", or "broken".
    "keystore_busy": False,
    "webview": 140,
    "boot": 1,
    "just_booted": False,  # Whether Android permits a foreground service because of a boot or an update.
    "wifi": "online",  # See Connectivity.java.
    "cellular": False,
    "tethered": "",  # The interface on which the phone shares its connection.
    "portal_down": False,
    "bluetooth_on": True,
    "location_on": True,
    "nfc_on": True,
    "room": "market",
    "l2cap": "ok",
    "screen_lock": True,
    "notifications_on": True,
    "battery_exempt": True,
    "battery_saver": False,
    "restricted": False,
    "charging": False,
    "storage_full": False,
    "no_other_apps": False,
    "crashes": False,  # Whether the app's next use of the network throws.
}


def built() -> Path:
    """The folder of build.build, which run.py names."""
    return Path(os.environ["ROBOLECTRIC_BUILD"])


class AppWorld(World):
    """Needs its own network namespace. The app reaches the bank through `front`, a proxy at the bank's origin."""

    def prepare(self) -> str:
        self.sleep_file = self.dir / "slept"
        self.sleep_file.write_bytes(bytes(8))
        self.environment = {"LD_PRELOAD": str(built() / "sleep.so"), "SLEEP_FILE": str(self.sleep_file)}
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        self.front = Proxy(0, build.PORT)
        self.cleanup.callback(self.front.close)
        return f"http://localhost:{build.PORT}"

    def __init__(self, name: str = "world", store: str = "directory") -> None:
        super().__init__(name, store)
        self.front.target_port = self.bank.port

    def slept_ms(self) -> int:
        return int(struct.unpack("q", self.sleep_file.read_bytes())[0])

    def now_s(self) -> float:
        return time.monotonic() + self.slept_ms() / 1000

    def skip(self, seconds: int) -> None:
        """Lets time pass while the app is not running."""
        total = struct.pack("q", self.slept_ms() + seconds * 1000)
        with self.sleep_file.open("r+b") as file:
            file.write(total)

    def add_wifi(self) -> None:
        """Adds an interface on which the nodes of this namespace find each other by mDNS."""
        commands = "link add wifi type veth peer name air\naddress add 10.7.0.1/24 dev wifi\nlink set wifi up\nlink set air up\n"
        commands += "route add 224.0.0.0/4 dev wifi\n"
        subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
        self.cleanup.callback(subprocess.run, ["ip", "link", "delete", "wifi"], check=True)


class AppPhone(Wallet):
    """Has all permissions unless `permissions` says otherwise. Settings survive a restart."""

    world: AppWorld

    def __init__(self, world: AppWorld, name: str, sdk: int, **settings: object) -> None:
        super().__init__(world, name)
        self.sdk = sdk
        permissions = dict.fromkeys(NEARBY[sdk] + OTHER_PERMISSIONS, "granted")
        self.settings: dict[str, Any] = SETTINGS | {"permissions": permissions} | settings
        self.booted_at_s = world.now_s()
        self.ids = itertools.count(1)
        self.packet_wakeups = 0

    def start(self) -> Self:
        """Starts a process, in which nothing happens until the app is launched or gets a broadcast."""
        properties = f"-Dharness.dir={self.dir}", f"-Dharness.air={self.world.air_port}"
        self.process = self.world.spawn(self.name, *build.java_command(built(), self.sdk), *properties, "harness.AppProcess")
        self.port = int(self.process.expect(r"LISTENING (\d+)\n")[1])
        self.command("setUptime", round((self.world.now_s() - self.booted_at_s) * 1000))
        self.set()
        self.command("switchOff")
        return self

    def kill(self) -> None:
        if self.process.child.poll() is None:
            self.command("saveCoverage")
        self.process.kill()

    def reboot(self) -> Self:
        self.kill()
        self.settings["boot"] += 1
        self.booted_at_s = self.world.now_s()
        return self.start()

    def command(self, name: str, *arguments: object) -> Any:
        return self.http(f"/{name}", json.dumps(arguments))[0]

    def set(self, **settings: object) -> None:
        assert settings.keys() <= self.settings.keys(), settings
        self.settings |= settings
        self.world.front.set_enabled(self.settings["wifi"] == "online" or self.settings["cellular"])
        self.command("set", self.settings)

    def set_online(self, online: bool) -> None:
        self.set(wifi="online" if online else "none", cellular=False)
        wait_for(f"{self.name}: online={online}", lambda: self.call("/v1/phone")["online"] == online)

    def see(self, name: str) -> Any:
        return self.command("observe")[name]

    def await_seen(self, name: str, expected: object | Callable[[Any], object]) -> Any:
        """Waits until an observation equals a value or passes a test, and returns it."""
        seen: list[Any] = []

        def probe() -> object:
            seen[:] = [self.see(name)]
            return expected(seen[0]) if callable(expected) else seen[0] == expected

        try:
            wait_for(f"{self.name}'s {name}", probe, interval_s=0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}: expected {expected}, saw {seen}") from None
        return seen[0]

    def await_text(self, name: str, text: str) -> None:
        self.await_seen(name, lambda lines: any(text in line for line in lines))

    def launch(self, link: str | None = None, shared: str | None = None) -> Self:
        self.command("launch", link, shared)
        self.await_seen("connected", True)
        return self

    def send(self, prefix: str, request: dict[str, object]) -> Callable[[], Any]:
        """Posts a message as the page does. The returned function waits for the reply."""
        number, known = next(self.ids), len(self.messages())
        self.command("post", prefix + json.dumps({"id": number} | request))

        def result() -> Any:
            (reply,) = wait_for(str(request), lambda: [it for it in self.messages(known) if it.get("id") == number], interval_s=0.02)
            if "refused" in reply:
                raise Refused(str(request), reply["refused"])
            return reply["answer"]

        return result

    def messages(self, known: int = 0) -> list[dict[str, Any]]:
        return [json.loads(text) for text in self.command("messages", known)]

    def call(self, path: str, body: object = None) -> Any:
        return self.send("", {"path": path, "body": body})()

    def host(self, action: str, **fields: object) -> Callable[[], Any]:
        return self.send("host:", {"action": action} | fields)

    def problems(self) -> list[str]:
        return list(self.call("/v1/phone")["mesh"]["problems"])

    def await_problems(self, *problems: str) -> None:
        try:
            wait_for(f"the problems {problems}", lambda: self.problems() == list(problems))
        except AssertionError as error:
            raise AssertionError(f"{error}; saw {self.problems()}") from None

    def opens(self, act: Callable[[], object]) -> dict[str, Any]:
        """Returns the screen of Android or of another app that an action opens."""
        known = len(self.see("opened"))
        act()
        return dict(self.await_seen("opened", lambda opened: opened[known:])[known])

    def answer_permissions(self, dialog: dict[str, Any], answer: str) -> None:
        """See Device.setPermissions for the answers."""
        names = [it.rpartition(".")[2] for it in dialog["permissions"]]
        self.set(permissions=self.settings["permissions"] | dict.fromkeys(names, answer))
        self.command("closePermissionDialog")

    def sleep(self, seconds: float) -> None:
        """Lets time pass with the screen off. It passes in real time while a wake lock is held."""
        until_s = self.world.now_s() + seconds
        while (left_s := until_s - self.world.now_s()) > 0:
            if self.command("sleep", round(left_s * 1000)) < 0:
                time.sleep(0.05)

    def sleep_lightly(self, seconds: float) -> None:
        """Sleeps with the process stopped, until an alarm or a packet from the bank wakes it. Counts the packets."""
        until_s, front = self.world.now_s() + seconds, self.world.front
        if not front.enabled:
            return self.sleep(seconds)
        while (left_s := until_s - self.world.now_s()) > 0:
            self.await_seen("awake", False)
            time.sleep(LINGER_S)
            seen = self.command("observe")
            if seen["awake"]:
                continue
            due_s, slept_s, packets = math.ceil(min(left_s, seen["alarm_in_s"])), 0, front.packets
            self.process.child.send_signal(signal.SIGSTOP)
            while slept_s < due_s and front.packets == packets:
                step_s = min(STEP_S, due_s - slept_s)
                self.world.skip(step_s)
                slept_s += step_s
                time.sleep(GATEWAY_TICK_S)
            self.packet_wakeups += front.packets > packets
            self.process.child.send_signal(signal.SIGCONT)
            self.command("setUptime", slept_s * 1000)

    def screenshot(self, name: str) -> None:
        if "PICTURES" in os.environ:
            self.command("screenshot", str(Path(os.environ["PICTURES"], f"{name}-{self.sdk}.png")))

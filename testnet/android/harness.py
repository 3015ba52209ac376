"""A bank, virtual Bluetooth, and phones that run the app's radio, bridge and library in desktop JVMs.

    with World() as world:
        asha = world.customer("Asha")   # joined; world.phone("Asha") has not
        asha.set_online(False)
        asha.set(bluetooth_on=False, unlock="cancelled")   # see java/harness/Settings.java
        asha.call("/v1/balance")        # or open asha.url in a browser
"""

import abc
import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Self

from testnet.android.support import (
    GROUPS_WASM,
    HERE,
    PROGRAMS,
    ROOT,
    TIMEOUT_S,
    TOOLS,
    Process,
    Proxy,
    java_classes,
    wait_for,
)

FUNDS_MINOR = 500_000
LIMIT_MINOR = 100_000


class Refused(Exception):
    """The node refused a request."""

    def __init__(self, path: str, refusal: dict[str, Any]) -> None:
        super().__init__(f"{path}: {refusal}")
        self.status: int = refusal["status"]
        self.code: str | None = refusal.get("code")


def run_json(program: str, directory: Path, *arguments: object) -> Any:
    command = [str(word) for word in (PROGRAMS / program, "--dir", directory, "--json", *arguments)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return json.loads(done.stdout)


def setting_lines(settings: dict[str, object]) -> list[str]:
    return [f"{name}={value if isinstance(value, str) else json.dumps(value)}" for name, value in settings.items()]


class Bank:
    """`origin` is that of a proxy, if there is one."""

    def __init__(self, world: World, origin: str | None, store: str) -> None:
        self.world = world
        self.dir = world.dir / "bank"
        self.store = store
        self.command("init", "--network", "village", "--bank", 1, "--name", "Saraswati Bank")
        if store != "directory":
            self.command("migrate", "--store", store)
        # The origin must name the port. A bound socket that does not listen reserves it for the gateway.
        with socket.socket() as reserved:
            reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reserved.bind(("127.0.0.1", 0))
            self.port: int = reserved.getsockname()[1]
            self.origin = origin or f"http://localhost:{self.port}"
            self.start()

    def start(self) -> None:
        flags = f"--no-mdns --listen 127.0.0.1:0 --public 127.0.0.1:{self.port} --public-url {self.origin}"
        command = PROGRAMS / "hundi-gateway", "--dir", self.dir, "run", "--store", self.store, *flags.split()
        self.process = self.world.spawn(self.dir.name, *command, STAYS_AWAKE="yes")  # See robolectric/sleep.c.
        self.process.expect("the public URL is")

    def configure(self, settings: str) -> None:
        """Restarts the gateway with more lines in its settings file."""
        self.process.kill()
        with (self.dir / "gateway.toml").open("a") as file:
            file.write(f"\n{settings}\n")
        self.start()

    def get(self, path: str) -> Any:
        """Reads from the admin API."""
        address = json.loads((self.dir / "api.json").read_text())["address"]
        token = (self.dir / "api.token").read_text().strip()
        with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT_S)) as connection:
            connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
            return json.load(connection.getresponse())

    def command(self, *arguments: object) -> Any:
        """Runs a `hundi-gateway` command, which must succeed."""
        return run_json("hundi-gateway", self.dir, *arguments)

    def invite(self, name: str) -> str:
        """Returns the link of an invitation to a funded account with an offline limit."""
        return str(self.command("invite", name, "--fund", FUNDS_MINOR // 100, "--limit", LIMIT_MINOR // 100)["url"])

    def gains(self) -> dict[str, int]:
        """Returns each customer's money, with what is reserved for offline use, less the opening deposit."""
        return {
            account["name"]: account["balance_minor"] + account["reserved_minor"] - FUNDS_MINOR
            for account in self.command("account", "list")["accounts"]
        }


class Wallet(abc.ABC):
    """A phone as its page uses it."""

    port: int

    def __init__(self, world: World, name: str) -> None:
        self.world = world
        self.name = name
        self.dir = world.dir / name
        self.dir.mkdir(mode=0o700)

    @abc.abstractmethod
    def call(self, path: str, body: object = None) -> Any: ...

    @abc.abstractmethod
    def set_online(self, online: bool) -> None: ...

    def http(self, path: str, body: str | None = None) -> Any:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_S)) as connection:
            connection.request("GET" if body is None else "POST", path, None if body is None else body.encode())
            response = connection.getresponse()
            text = response.read().decode()
        assert response.status == 200, f"{path}: {text}"
        return json.loads(text)

    def join(self) -> Self:
        self.call("/v1/join", {"invitation": self.world.bank.invite(self.name).partition("#join=")[2]})
        self.world.bank.command("confirm", self.call("/v1/phone")["digits"])
        wait_for(f"{self.name}'s confirmation", lambda: not self.call("/v1/phone")["digits"])
        wait_for(f"{self.name}'s limit", lambda: self.call("/v1/balance")["left_minor"] == LIMIT_MINOR)
        wait_for(f"{self.name}'s name card", lambda: self.call("/v1/balance")["name"])
        return self

    def await_bluetooth(self, on: bool = True) -> None:
        wait_for(f"{self.name}: bluetooth={on}", lambda: self.call("/v1/phone")["mesh"]["bluetooth"] == on)

    def request(self, amount_minor: int) -> str:
        """Returns the link of a payment request with a Bluetooth session."""
        self.await_bluetooth()
        request = self.call("/v1/requests", {"amount_minor": amount_minor})
        assert request["ble"], request
        return str(request["uri"])

    def pay(self, uri: str) -> str:
        """Returns the payment's id without waiting for the payee."""
        return str(self.call("/v1/payments", {"uri": uri})["id"])

    def payments(self) -> dict[str, Any]:
        return {entry["id"]: entry for entry in self.call("/v1/history")["payments"] if entry["kind"] == "payment"}

    def state(self, payment: str) -> str | None:
        entry = self.payments().get(payment)
        return str(entry["state"]) if entry else None

    def await_state(self, payment: str, *states: str) -> None:
        wait_for(f"{self.name}'s payment to be {' or '.join(states)}", lambda: self.state(payment) in states)


class Phone(Wallet):
    """`config` and `data_key` may be changed while it is not running. Settings survive a restart; `url` does not."""

    def __init__(self, world: World, name: str, **settings: object) -> None:
        super().__init__(world, name)
        self.settings = settings
        self.data_key = os.urandom(32)
        self.network = 1
        self.proxy = Proxy(world.bank.port)
        world.cleanup.callback(self.proxy.close)
        self.config: dict[str, object] = {
            "dir": str(self.dir),
            "origin": world.bank.origin,
            "bank_address": f"127.0.0.1:{self.proxy.port}",
            "listen": [],
            "mdns": False,
        }

    def start(self) -> Self:
        self.process = self.world.spawn(
            self.name,
            *("java", "-Xcheck:jni", "-Xmx64m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"),
            f"-Djava.library.path={PROGRAMS}",
            f"-Dharness.air={self.world.air_port}",
            f"-Dharness.script={HERE / 'webview.js'}",
            f"-Dharness.groups={GROUPS_WASM}",
            *(f"-Dphone.{line}" for line in setting_lines(self.settings)),
            *("-cp", java_classes(), "harness.Main", json.dumps(self.config), self.data_key.hex()),
        )
        self.port = int(self.process.expect(r"LISTENING (\d+)\n")[1])
        self.url = f"http://127.0.0.1:{self.port}/"
        return self

    def kill(self) -> None:
        """Sends SIGKILL, as Android does."""
        self.process.kill()

    def call(self, path: str, body: object = None) -> Any:
        """Sends a request through the bridge, as the wallet does."""
        reply = self.http("/bridge", json.dumps({"id": 1, "path": path} | ({} if body is None else {"body": body})))
        if reply.get("refused"):
            raise Refused(path, reply["refused"])
        return reply["answer"]

    def set(self, **settings: object) -> None:
        reply = self.http("/settings", "\n".join(setting_lines(settings)))
        self.settings |= settings
        if reply.get("refused"):
            raise Refused("/app/platform", reply["refused"])

    def set_online(self, online: bool) -> None:
        self.proxy.set_enabled(online)
        self.network += 1
        self.set(default_network=self.network if online else 0)
        if self.call("/v1/phone")["joined"]:
            wait_for(f"{self.name}: online={online}", lambda: self.call("/v1/phone")["online"] == online)

    def events(self) -> list[dict[str, Any]]:
        return list(self.http("/events"))

    def actions(self) -> list[dict[str, Any]]:
        return list(self.http("/actions"))

    def count(self, operation: str) -> int:
        """Returns how often this process has used a command of stack.py or met an injected failure."""
        return int(self.http("/counts").get(operation, 0))

    def apdu(self, command: bytes) -> bytes:
        return bytes.fromhex(self.http("/apdu", command.hex()))

    def scan(self, text: str) -> None:
        """Hands text to the open wallet, as after an NFC tap."""
        self.http("/event", json.dumps({"scanned": text}))


class World:
    """Owns all processes and files. If LOGS names a folder, the logs are copied there at the end."""

    def __init__(self, name: str = "world", store: str = "directory") -> None:
        self.environment: dict[str, str] = {}
        with contextlib.ExitStack() as self.cleanup:
            self.dir = Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="hundi-android-")))
            if "LOGS" in os.environ:
                self.cleanup.callback(self.copy_logs, Path(os.environ["LOGS"], name))
            modules = f"{ROOT}:{TOOLS / 'bumble'}"
            air = self.spawn("air", sys.executable, "-B", "-m", "testnet.android.air", PYTHONPATH=modules)
            self.bank = Bank(self, self.prepare(), store)
            self.air_port, self.controller_port = map(int, air.expect(r"LISTENING (\d+) (\d+)\n").groups())
            self.cleanup = self.cleanup.pop_all()

    def prepare(self) -> str | None:
        """Runs before the bank starts. Returns the origin of a proxy in front of it, if any."""
        return None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup.close()

    def spawn(self, name: str, *command: object, **environment: str) -> Process:
        process = Process(self.dir / f"{name}.log", *command, **(self.environment | environment))
        self.cleanup.callback(process.kill)
        return process

    def phone(self, name: str, **settings: object) -> Phone:
        return Phone(self, name, **settings).start()

    def customer(self, name: str, **settings: object) -> Phone:
        return self.phone(name, **settings).join()

    def violations(self) -> list[str]:
        """Returns broken Android rules, JNI misuse and panics, also those of processes that have been killed."""
        return [
            f"{log.stem}: {line}"
            for log in self.dir.glob("*.log")
            for line in log.read_text(errors="replace").splitlines()
            if re.search("VIOLATION|in native method|WARNING: JNI|panicked at", line)
        ]

    def audit(self) -> None:
        assert self.bank.command("audit")["ok"]
        assert not self.violations(), self.violations()

    def copy_logs(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        for log in self.dir.glob("*.log"):
            shutil.copy(log, folder)

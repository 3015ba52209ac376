"""The throwaway bank, and the laptop wallet that stands in for a second phone."""

import contextlib
import http.client
import json
import subprocess
from pathlib import Path
from typing import Any

from testnet.android.adb import Failure, poll
from testnet.android.support import PROGRAMS, Process

FUNDS = 5000
LIMIT = 1000


class Program:
    """`hundi` or `hundi-gateway`, with its folder."""

    def __init__(self, program: str, folder: Path) -> None:
        self.program, self.folder = program, folder

    def command(self, *arguments: object) -> Any:
        command = [str(it) for it in (PROGRAMS / self.program, "--dir", self.folder, "--json", *arguments)]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failure(f"`{self.program} {arguments[0]}` failed: {done.stdout}{done.stderr}")
        return json.loads(done.stdout)

    def start(self, cleanup: contextlib.ExitStack, ready: str, *flags: str) -> None:
        command = (PROGRAMS / self.program, "--dir", self.folder, "run", "--no-mdns", "--listen", "127.0.0.1:0", *flags)
        process = Process(self.folder.with_suffix(".log"), *command, RUST_LOG="info")
        cleanup.callback(process.kill)
        try:
            process.expect(ready)
        except AssertionError as error:
            raise Failure(str(error)) from None


class Bank(Program):
    def __init__(self, folder: Path, origin: str, cleanup: contextlib.ExitStack) -> None:
        super().__init__("hundi-gateway", folder / "bank")
        self.origin = origin
        self.port = int(origin.rpartition(":")[2])
        self.command("init", "--network", "checklist", "--bank", 1, "--name", "Checklist Bank")
        self.start(cleanup, "the public URL is", "--public", f"127.0.0.1:{self.port}", "--public-url", origin)

    def invite(self, name: str) -> str:
        return str(self.command("invite", name, "--fund", FUNDS, "--limit", LIMIT)["url"])


class Laptop(Program):
    """Has those methods of `Wallet` that the other party of a payment needs. It is always online."""

    name = "Meera"

    def __init__(self, bank: Bank, cleanup: contextlib.ExitStack) -> None:
        super().__init__("hundi", bank.folder.with_name("laptop"))
        bank.command("confirm", self.command("join", bank.invite(self.name))["digits"])
        self.start(cleanup, "the local API is ready")
        poll("the laptop's limit", lambda: self.command("balance")["left_minor"], 120)

    def request(self, amount: int) -> str:
        return str(self.command("request", amount, "--no-qr")["uri"])

    def pay(self, link: str, amount: int) -> None:
        self.command("pay", link, "--wait", 0)

    def take_codes(self, codes: list[str]) -> None:
        address = json.loads((self.folder / "api.json").read_bytes())["address"]
        token = (self.folder / "api.token").read_text().strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        for code in codes:
            with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
                connection.request("POST", "/v1/codes", json.dumps({"text": code}), headers)
                if (response := connection.getresponse()).status != 200:
                    raise Failure(f"the laptop refused the code: {response.read().decode()}")

    def await_state(self, amount: int, states: tuple[str, ...], timeout_s: float) -> None:
        def probe() -> bool:
            payments = self.command("history")["payments"]
            return any(it["amount_minor"] == amount * 100 and it["state"] in states for it in payments)

        poll(f"the laptop's payment of ₹{amount} to be {states[0]}", probe, timeout_s)

    def await_received(self, amount: int) -> None:
        self.await_state(amount, ("received", "settled"), 120)

    await_paid = await_received

    def await_settled(self, amount: int, timeout_s: float) -> None:
        self.await_state(amount, ("settled",), timeout_s)

"""The app and an unchanged `hundi` on BlueZ, in the emulated guest, pay each other over L2CAP and over GATT."""

import json
import shutil
import subprocess
from pathlib import Path

from testnet.android.harness import FUNDS_MINOR, LIMIT_MINOR, World, run_json
from testnet.android.support import HERE, PROGRAMS, ROOT

GUEST = ROOT / "testnet/ble/guest.sh"
GUEST_TIMEOUT_S = 600


def pack_till(world: World) -> Path:
    """Enrols a Linux device, and returns the guest's payload."""
    bank, payload = world.bank, world.dir / "payload"
    payload.mkdir()
    till = run_json("hundi", payload / "till", "init", "--genesis", bank.dir / "genesis", "--bank", 1)
    account = bank.command("account", "open", "Till", "--currency", "INR")["account"]
    bank.command("account", "fund", account, FUNDS_MINOR // 100)
    bank.command("limit", till["author"], LIMIT_MINOR // 100, "--account", account, "--sealing", till["sealing_key"])
    subprocess.run(["strip", "-o", payload / "hundi", PROGRAMS / "hundi"], check=True)
    subprocess.run(["cc", "-Wall", "-o", payload / "serial_hci", HERE / "guest/serial_hci.c"], check=True)
    shutil.copy(HERE / "guest/till.sh", payload / "run")
    return payload


def exchange(bearer: str) -> None:
    with World(f"bluez-{bearer}") as world:
        payload = pack_till(world)
        asha = world.customer("Asha", l2cap="ok" if bearer == "L2CAP" else "none")
        asha.set_online(False)
        world.bank.command("records", "--all", payload / "records")
        (payload / "request").write_text(asha.request(500))
        guest = world.spawn(
            "guest", "bash", GUEST, "run", payload, GUEST_TIMEOUT_S, HUNDI_GUEST_SERIAL=str(world.controller_port)
        )
        incoming = json.loads(guest.expect(r"PAID (.*)\n", GUEST_TIMEOUT_S)[1])
        assert incoming["state"] == "received", incoming
        print(f"ok: BlueZ pays the app over {bearer}", flush=True)

        outgoing = asha.pay(json.loads(guest.expect(r"REQUEST (.*)\n")[1])["uri"])
        asha.await_state(outgoing, "received")
        assert (asha.count("unit") > 0) == (bearer == "L2CAP")
        print(f"ok: the app pays BlueZ over {bearer}", flush=True)

        asha.set_online(True)
        for payment in asha.payments():
            asha.await_state(payment, "settled")
        assert world.bank.gains() == {"Asha": -100, "Till": 100}, world.bank.gains()
        assert guest.child.wait() == 0, guest.log.read_text()
        world.audit()
        print("ok: the app brings both payments to the bank, and their outcomes to BlueZ", flush=True)


def run() -> None:
    subprocess.run(["bash", GUEST, "prepare"], check=True)
    exchange("L2CAP")
    exchange("GATT")

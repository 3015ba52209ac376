import json
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path


def call(node, path, body=None, key=None):
    headers = {"Authorization": f"Bearer {node['token']}", "Content-Type": "application/json"}
    headers |= {"Idempotency-Key": key} if key else {}
    data = None if body is None else json.dumps(body).encode()
    return json.load(urllib.request.urlopen(urllib.request.Request(f"{node['url']}/v1/{path}", data, headers)))


def until(look):
    for _ in range(6000):
        try:
            if found := look():
                return found
        except OSError:  # The device is starting.
            pass
        time.sleep(0.1)
    raise TimeoutError


def start(home):
    """Runs the device, and returns it with the address and token of its API."""
    process = subprocess.Popen(["hundi", "--dir", home, "run", "--no-mdns"], stderr=subprocess.DEVNULL)

    def connect():
        address = json.loads(Path(home, "api.json").read_text())["address"]
        device = {"url": f"http://{address}", "token": Path(home, "api.token").read_text().strip()}
        return call(device, "phone") and device

    return process, until(connect)


def test_own_app():
    up = ["hundi-testnet", "up", "--phones", "1", "--json", "--exit-with-parent"]
    with subprocess.Popen(up, stdout=subprocess.PIPE) as testnet, tempfile.TemporaryDirectory() as home:
        network = json.loads(testnet.stdout.readline())
        bank, shop = network["banks"][0], network["phones"][0]

        # The bank's backend invites its customer, and confirms the digits that her app reports.
        invitation = call(bank, "invitations", {"name": "Zoya", "fund_minor": 500_000, "limit_minor": 100_000})
        subprocess.run(["hundi", "--dir", home, "join", invitation["url"]], check=True)
        process, app = start(home)
        try:
            call(bank, "invitations/confirm", {"digits": call(app, "phone")["digits"]})
            until(lambda: call(app, "wallet/balance")["offline"]["left_minor"] == 100_000)
            cursor = call(app, "wallet/payments")["cursor"]

            # Without her bank, she pays a printed code. The app dies before it has read the response.
            call(network, "stop", {"names": [bank["name"]]})
            order = {"uri": call(shop, "requests", {"standing": True})["uri"], "amount_minor": 1_250}
            call(app, "wallet/payments", order, key="tea-1")
            process.kill()
            process.wait()
            process, app = start(home)
            retry = call(app, "wallet/payments", order, key="tea-1")
            assert retry["resumed"]

            # The shop scans her screen, and she scans the shop's.
            for screen, camera in ((app, shop), (shop, app)):
                for text in call(screen, f"payments/{retry['payment']['id']}/codes")["codes"]:
                    call(camera, "codes", {"text": text})

            # The cursor from before the crash still holds. It tells of one payment, which settles.
            call(network, "start", {"names": [bank["name"]]})

            def statuses():
                events = call(app, f"wallet/events?after={cursor}&source=device")["events"]
                return [it["payment"]["payment_status"] for it in events]

            until(lambda: statuses() == ["succeeded"])
            until(lambda: call(app, "wallet/refresh", {}))
            assert call(app, "wallet/balance")["online"]["spendable_minor"] == 500_000 - 1_250
        finally:
            process.kill()
            process.wait()
            call(network, "down", {})


if __name__ == "__main__":
    test_own_app()

import json
import subprocess
import urllib.request


def test_double_spend():
    up = ["hundi-testnet", "up", "--phones", "3", "--json", "--exit-with-parent"]
    with subprocess.Popen(up, stdout=subprocess.PIPE) as process:
        network = json.loads(process.stdout.readline())

        def call(action, **fields):
            url, body = f"{network['url']}/v1/{action}", json.dumps(fields).encode()
            headers = {"Authorization": f"Bearer {network['token']}"}
            return json.load(urllib.request.urlopen(urllib.request.Request(url, body, headers)))

        try:
            call("partition", groups=[["meena"]])
            call("clone", phone="asha", name="copy")
            call("pay", **{"from": "asha", "to": "ravi", "amount": "1000"})
            call("wait", timeout_s=600)
            call("pay", **{"from": "copy", "to": "meena", "amount": "1000"})
            call("heal")
            states = {it["to"]: it["state"] for it in call("wait", timeout_s=600)["payments"]}
            assert states == {"ravi": "settled", "meena": "contested"}
        finally:
            call("down")


if __name__ == "__main__":
    test_double_spend()

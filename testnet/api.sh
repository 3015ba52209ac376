#!/usr/bin/env bash
# api.sh PROGRAMS SCHEMATHESIS: starts a bank and a device of its own on 127.0.0.1, and has schemathesis ask both, and the
# customer API and the compatibility APIs, for whatever their descriptions (OpenAPI) allow and forbid. It fails if one breaks, answers otherwise than described, or
# takes what it should refuse. PROGRAMS is the folder with `hundi` and `hundi-gateway`. `test.sh --strict` runs it.
set -euo pipefail

programs=$(cd "$1" && pwd)
schemathesis=$2
# The same requests on every machine, however fast. SEED draws others.
SEED=${SEED:-1}
EXAMPLES=${EXAMPLES:-15}
CHECKS=not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance
CHECKS=$CHECKS,ignored_auth,negative_data_rejection

work=$(mktemp -d)
started=()
trap 'kill "${started[@]}" 2>/dev/null; wait; rm -rf "$work"' EXIT
cd "$work"

# They are in contact with nobody.
alone=(run --listen 127.0.0.1:0 --no-mdns --reach none)
bank() { "$programs/hundi-gateway" --dir bank "$@"; }
device() { "$programs/hundi" --dir device "$@"; }
bank init --network api --bank 1 --name Bank >/dev/null
# Where customers come. Nobody opens the page.
mkdir page
touch page/index.html page/hundi.wasm
echo '"THE SET"' >page/keeper.js
free() { python3 -c 'import socket; it = socket.socket(); it.bind(("127.0.0.1", 0)); print("%s:%d" % it.getsockname())'; }
people=$(free)
payapp=$(free)
printf 'people = "%s"\npeople_page = "%s"\nearlier = ["payapp=%s"]\n' "$people" "$PWD/page" "$payapp" >>bank/gateway.toml
device init --genesis bank/genesis --bank 1 >/dev/null
"$programs/hundi-gateway" --dir bank "${alone[@]}" 2>bank.log &
started+=($!)
"$programs/hundi" --dir device "${alone[@]}" 2>device.log &
started+=($!)

# A customer with money and a device with a limit, so that there is something to ask for.
author=$(device id | sed -n 's/^author *//p')
account=$(bank account open asha --currency INR)
bank account fund "$account" 5000 >/dev/null
bank limit "$author" 1000 --account "$account" --sealing "$(device id | sed -n 's/^sealing key *//p')" >/dev/null
bank records --all records >/dev/null
device import records >/dev/null
cat >schemathesis.toml <<END
[[operations]]
include-path-regex = "^/v1/accounts/"
parameters = { id = "$account" }

[[operations]]
include-path = "/v1/grants/{author}"
parameters = { author = "$author" }

# A wrong item fails by itself, and does not refuse its batch.
[[operations]]
include-path = "/api/sync/transactions"
checks.negative_data_rejection.enabled = false

# A blank body is none there, as in earlier releases; OpenAPI has no words for that.
[[operations]]
include-path-regex = "^/v1/(resume|requests/.*/accept)$"
checks.negative_data_rejection.enabled = false
END

# A customer who has logged in: the last line is the token.
customer=$(python3 - "$people" bank "$account" <<'END'
import json, pathlib, sys, urllib.request
people, home, account = sys.argv[1], pathlib.Path(sys.argv[2]), sys.argv[3]
def post(address, path, body, token=""):
    headers = {"content-type": "application/json", "authorization": f"Bearer {token}"}
    request = urllib.request.Request(f"http://{address}{path}", json.dumps(body).encode(), headers)
    return json.load(urllib.request.urlopen(request))
bank, token = json.load(open(home / "api.json"))["address"], (home / "api.token").read_text().strip()
holder = {"account": account, "phone": "+91 98765 43210", "email": "asha@example.org", "tier": 1}
secret = post(bank, "/v1/holders", holder, token)["url"].split("#set=")[1]
print(post(people, "/v1/passwords", {"secret": secret, "password": "correct horse battery"})["token"])
END
)
user=$(python3 - "$payapp" <<'END'
import json, sys, urllib.request
login = json.dumps({"email": "asha@example.org", "password": "correct horse battery"}).encode()
print(json.load(urllib.request.urlopen(f"http://{sys.argv[1]}/api/auth/login", login))["access_token"])
END
)

# Not asked: what looks for nodes, which would be at any address that chance makes up.
# Nor what logs out whoever asks.
ask() {
    "$schemathesis" run "${@:2}" --header "Authorization: Bearer $1" --exclude-path /v1/logins/end \
        --exclude-path /v1/dial --exclude-path /v1/reach --phases coverage,fuzzing --seed "$SEED" --max-examples "$EXAMPLES" \
        --generation-database none --checks "$CHECKS" --continue-on-failure --warnings off
}
for home in bank device; do
    url=http://$(sed 's/.*"address":"\([^"]*\)".*/\1/' $home/api.json)
    # No idempotency keys here: a repeated one would keep later requests from reaching their handler.
    python3 - "$url" >$home.json <<'END'
import json, sys, urllib.request
api = json.load(urllib.request.urlopen(f"{sys.argv[1]}/v1/openapi.json"))
for post in (path["post"] for path in api["paths"].values() if "post" in path):
    post["parameters"] = [it for it in post.get("parameters", []) if it["name"].lower() != "idempotency-key"]
json.dump(api, sys.stdout)
END
    ask "$(cat $home/api.token)" $home.json --url "$url"
done
ask "$customer" "http://$people/v1/openapi.json" --header "Idempotency-Key: once"
ask "$user" "http://$payapp/openapi.json" --header "Idempotency-Key: once"

# The other compatibility APIs, in a sandbox, where providers are simulated and unknown IDs get accounts.
switch=$(free) wallet=$(free) vendor=$(free)
TMPDIR=$work "$programs/hundi-gateway" sandbox --public 127.0.0.1:0 --page page \
    --compat "switch=$switch" --compat "wallet=$wallet" --compat "vendor=$vendor" 2>sandbox.log &
started+=($!)
amina=$(python3 - "$wallet" <<'END'
import json, sys, time, urllib.error, urllib.request
for _ in range(600):
    try:
        login = urllib.request.urlopen(f"http://{sys.argv[1]}/auth/login", b"email=amina@demo.com&password=password123")
        break
    except urllib.error.URLError:
        time.sleep(0.5)
print(json.load(login)["access_token"])
END
)
# These accept numbers as strings, as their originals do, and the sandbox needs no key.
CHECKS=not_a_server_error
ask sandbox "http://$switch/openapi.json"
ask "$amina" "http://$wallet/openapi.json"
ask sandbox "http://$vendor/openapi.json"

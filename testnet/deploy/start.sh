#!/usr/bin/env bash
# Follows docs/operating/start.md from the package to a first payment, in private mount, network and process namespaces.
# The HSM (SoftHSM) and both proxies are real. Functions stand in for apt, systemd and the service's user.
# shellcheck disable=SC2317,SC2329 # The guide's commands call those functions.
set -euo pipefail
if [ $$ != 1 ]; then
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    user=(--map-root-user)
    [ "$(id -u)" != 0 ] || user=()
    HOME=$work unshare "${user[@]}" --mount --net --pid --kill-child bash "$0"
    exit
fi
docs=$(realpath "$(dirname "$0")/../../docs")
export PATH=${PROGRAMS:?the folder of the built programs}:$PATH:/usr/sbin:/sbin no_proxy='*'
export SOFTHSM2_CONF=$HOME/softhsm.conf SSL_CERT_FILE=$HOME/authorities.pem CURL_CA_BUNDLE=$HOME/authorities.pem
STATE_DIRECTORY=/var/lib/hundi-gateway
cd "$HOME"
trap 'echo "start.sh: line $LINENO failed" >&2; tail ./*.log; hundi-bank doctor' ERR

hundi-bank() { hundi-gateway --dir $STATE_DIRECTORY "$@"; }
apt() { mkdir -m 700 $STATE_DIRECTORY; }
install() { command install "${@/#hundi-gateway/root}"; }
systemctl() {
    case "$*" in
    "reload caddy")
        printf '{\nlocal_certs\nskip_install_trust\n}\nimport /etc/caddy/Caddyfile\n' >Caddyfile
        XDG_DATA_HOME=$HOME caddy start >caddy.log 2>&1
        cp caddy/pki/authorities/local/root.crt authorities.pem
        ;;
    "enable --now hundi-gateway")
        eval "exec $(sed -n 's,^ExecStart=/usr/local/bin/,,p' "$docs/deploy/hundi-gateway.service")" >gateway.log 2>&1 &
        gateway=$!
        eventually hundi-bank status
        ;;
    *) return 1 ;;
    esac
}
eventually() {
    local until=$((SECONDS + 120))
    until "$@" >attempt.log 2>&1; do
        [ $SECONDS -lt $until ] || return 1
        sleep 0.3
    done
}
# says PATTERN COMMAND...: whatever the command's exit status.
says() { grep -E "$1" <<<"$("${@:2}" 2>&1 || true)" >/dev/null; }
# block PAGE HEADING: the first shell block under that heading.
block() { awk -v heading="# $2\$" '$0 ~ heading { found = 1 } inside && /^```/ { exit } inside; found && /^```sh/ { inside = 1 }' "$docs/operating/$1"; }

upgrades() {
    curl -si --http1.1 -m 2 -H 'Connection: Upgrade' -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' \
        -H 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==' -H "Authorization: Bearer $(cat $STATE_DIRECTORY/api.token)" "$1" | head -1
}
check_proxy() {
    eventually curl -f https://pay.example.org/v1/bank &&
        eventually curl -f https://desk.example.org:8443/ready &&
        says 403 curl -fsS --interface 192.0.2.1 https://desk.example.org:8443/ready &&
        eventually says ' 101' upgrades https://pay.example.org/v1/link &&
        eventually says ' 101' upgrades https://desk.example.org:8443/v1/events/socket
}

# The machine: four disks, two host names, an outside address and a token.
cp /etc/ssl/openssl.cnf .
for disk in /var/lib /var/log /run /etc/caddy /etc/ssl /mnt /mnt/second /mnt/keys /mnt/far; do
    mkdir -p $disk && mount -t tmpfs disk $disk
done
mkdir -p tokens /var/{lib,log}/nginx /etc/ssl/bank && cp openssl.cnf /etc/ssl
ip link set lo up && ip address add 192.0.2.1 dev lo
echo '127.0.0.1 localhost pay.example.org desk.example.org' >hosts && mount --bind hosts /etc/hosts
echo "directories.tokendir = $HOME/tokens" >softhsm.conf
softhsm2-util --init-token --free --label bank --pin 1234 --so-pin 5678 >/dev/null

steps=$(block start.md 'Eight commands')
[ "$(grep -c '^[a-z]' <<<"$steps")" = 8 ]
eval "$steps" <<<1234
check_proxy
says 'expires within a week' hundi-bank --json doctor # Caddy's local certificates last twelve hours.
caddy stop 2>/dev/null
eventually says 'nothing answers' hundi-bank --json doctor

openssl req -x509 -newkey ed25519 -nodes -subj /CN=bank -addext basicConstraints=CA:FALSE -keyout /etc/ssl/bank/key.pem \
    -addext subjectAltName=DNS:pay.example.org,DNS:desk.example.org -out /etc/ssl/bank/chain.pem 2>/dev/null
cp /etc/ssl/bank/chain.pem authorities.pem
sed 's/^user .*/user root;/' $STATE_DIRECTORY/nginx.conf >nginx.conf
nginx -c "$HOME/nginx.conf" -g 'master_process off;'
check_proxy

# The first payment.
for name in shop payer; do
    link=$(hundi-bank --json invite $name --limit 500 --fund 1000 | jq -r .url)
    hundi --dir $name init --genesis $STATE_DIRECTORY/genesis --bank 1 >/dev/null
    hundi-bank confirm "$(hundi --dir $name --json join "$link" | jq -r .digits)"
    hundi --dir $name run --no-mdns >$name.log 2>&1 &
    eventually says 'can pay now +[1-9]' hundi --dir $name balance
done
hundi --dir payer pay "$(hundi --dir shop --json request 20 INR | jq -r .uri)" || true
eventually says settled hundi --dir shop --json history

eval "$(block risk.md 'Recommended rules' | sed 's/^hundi-gateway/hundi-bank/')" >/dev/null
eventually hundi-bank doctor
age --decrypt -i /mnt/keys/hundi/backup-key.txt -o backup /mnt/second/hundi/backups/*.age

# Each kind of key is rotated. Then the first disk is lost, and only a read-only copy of the mirror is left.
cp -a $STATE_DIRECTORY/{hsm.json,pin} .
hundi-bank key rotate sealing >/dev/null
for role in issue settle; do
    hundi-bank key rotate $role
    hundi-gateway --dir /mnt/keys/hundi/root key certify $STATE_DIRECTORY/request signed
    hundi-bank key install signed
done >/dev/null
kill "$gateway" && wait "$gateway"
systemctl enable --now hundi-gateway
before=$(hundi-bank --json status | jq -c '[.sealing_key, .settled]')
kill -KILL "$gateway" && ! wait "$gateway" 2>/dev/null
rm -r "${STATE_DIRECTORY:?}"/* && cp -a hsm.json pin $STATE_DIRECTORY
mv /mnt/second/hundi/mirror.* /mnt/keys && mount -o remount,bind,ro /mnt/keys
hundi-bank restore /mnt/keys/mirror.sqlite
systemctl enable --now hundi-gateway
[ "$(hundi-bank --json status | jq -c '[.sealing_key, .settled]')" = "$before" ]
eventually hundi-bank doctor --identity /mnt/keys/hundi/backup-key.txt

# The building is lost, and only the HSM, the removable drive and the off-site copy are left.
kill "$gateway" && wait "$gateway"
cp -a $STATE_DIRECTORY/pin . && rm -r "${STATE_DIRECTORY:?}"/* /mnt/second/hundi && cp -a pin $STATE_DIRECTORY
lost=$(hundi-bank --json restore /mnt/far/hundi --identity /mnt/keys/hundi/backup-key.txt | jq -er .lost) || [ -n "$lost" ]
eval "exec $(sed -n 's,^ExecStart=/usr/local/bin/,,p' "$docs/deploy/hundi-gateway.service")" >gateway.log 2>&1 &
eventually hundi-bank resume --lost "$lost"
[ "$(hundi-bank --json status | jq -c '[.sealing_key, .settled]')" = "$before" ]

#!/usr/bin/env bash
# Follows docs/operating/recovery.md to back up and restore a Patroni cluster with the shipped files. Each of the three hosts has
# its own network and mounts. etcd, Patroni, PostgreSQL and pgBackRest are real. Functions stand in for sudo and systemd.
# shellcheck disable=SC2317,SC2329 # The manual's commands call those functions.
set -Eeuo pipefail
if [ $$ != 1 ]; then
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    user=(--map-root-user)
    [ "$(id -u)" != 0 ] || user=()
    HOME=$work unshare "${user[@]}" --mount --net --ipc --pid --kill-child --mount-proc bash "$0"
    exit
fi
docs=$(realpath "$(dirname "$0")/../../docs")
export PATH=${PROGRAMS:?the folder of the built programs}:$PATH:/usr/sbin:/sbin no_proxy='*' LC_ALL=C.UTF-8
export PATRONI_SUPERUSER_PASSWORD=super PATRONI_REPLICATION_PASSWORD=replica
cd "$HOME"
exec 3>&2
trap '{ echo "patroni.sh: failed at line $LINENO ${BASH_LINENO[*]}"; tail -n 20 ./*.log; } >&3' ERR

# A user namespace makes root, and so every file, appear as postgres.
sudo() {
    if [ "$1" = -u ]; then HOME=/var/lib/postgresql unshare --map-user="$2" --map-group="$2" "${@:3}"; else "$@"; fi
}
systemctl() {
    case "$*" in
    "start patroni")
        unshare --map-user=postgres --map-group=postgres patroni /etc/patroni/config.yml >>"$HOME/$host.log" 2>&1 &
        echo $! >/run/patroni.pid
        ;;
    "stop patroni") kill "$(cat /run/patroni.pid)" && tail --pid "$(cat /run/patroni.pid)" -f /dev/null ;;
    *) return 1 ;;
    esac
}
export -f sudo systemctl
declare -A holders
# on HOST SCRIPT
on() { host=$1 nsenter --target "${holders[$1]}" --mount --net bash -euo pipefail -c "$2"; }
eventually() {
    local until=$((SECONDS + 300))
    until "$@" >attempt.log 2>&1; do
        [ $SECONDS -lt $until ] || return 1
        sleep 1
    done
}
# block HEADING NUMBER: that shell block under the heading.
block() {
    awk -v heading="# $1\$" -v number="$2" '$0 ~ heading { found = 1 } inside && /^```/ { exit } inside
        found && /^```sh/ && ++seen == number { inside = 1 }' "$docs/operating/recovery.md"
}
members() { on db1 'patronictl -c /etc/patroni/config.yml list --format json'; }
with_role() { members | jq -er --arg role "$1" '.[] | select(.Role == $role and .State == "running").Member'; }
is_healthy() { members | jq -e 'map(select(.State == "running").Role) | sort == ["Leader", "Replica", "Sync Standby"]'; }
bank() { hundi-gateway --dir "$1" --json "${@:2}"; }
start_gateways() {
    gateways=()
    for dir in a b; do
        hundi-gateway --dir $dir run --no-mdns >>$dir.log 2>&1 &
        gateways+=($!)
        eventually bank $dir status
    done
}

# The hosts share their names, certificates and repository.
mkdir -p etc/{upper,work} && mount -t overlay -o "lowerdir=/etc,upperdir=$HOME/etc/upper,workdir=$HOME/etc/work" etc /etc
mount -t tmpfs disk /mnt && mount -t tmpfs disk /dev/shm && mkdir -p /mnt/backup /etc/bank/tls
printf '127.0.0.1 localhost\n' >hosts && printf '10.0.0.%s db%s.bank.example\n' 1 1 2 2 3 3 >>hosts && mount --bind hosts /etc/hosts
sed "s,^pg1-path=.*,pg1-path=/var/lib/postgresql/hundi\nlock-path=/run/pgbackrest," "$docs/deploy/pgbackrest.conf" >pgbackrest.conf
mv pgbackrest.conf /etc
(
    cd /etc/bank/tls
    new=(openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256)
    "${new[@]}" -subj /CN=bank -keyout ca.key -out ca.pem
    "${new[@]}" -subj /CN=database -keyout host.key -out host.pem -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE \
        -addext "subjectAltName=$(printf 'DNS:db%s.bank.example,IP:10.0.0.%s,' 1 1 2 2 3 3)IP:127.0.0.1"
    cp host.key etcd.key
) 2>openssl.log
ip link set lo up && ip link add switch up type bridge && ip address add 10.0.0.9/24 dev switch
for host in db1 db2 db3; do
    unshare --mount --net sleep infinity &
    holders[$host]=$!
    eventually grep -q ^sleep /proc/$!/comm
    ip link add $host up master switch type veth peer name eth0 netns $!
    # No watchdog may reset this machine.
    sed "s/THIS_HOST/$host/; s/mode: automatic/mode: 'off'/" "$docs/deploy/patroni.yml" >$host.yml
    sed "s/THIS_HOST/$host/" "$docs/deploy/etcd.env" >$host.env
    on $host "ip link set lo up; ip link set eth0 up; ip address add 10.0.0.${host#db}/24 dev eth0
        for disk in /var/lib /var/log /var/spool /run /etc/patroni; do mount -t tmpfs disk \$disk; done
        mkdir /var/lib/postgresql /var/log/pgbackrest /run/postgresql
        cp '$HOME/$host.yml' /etc/patroni/config.yml
        install -m 600 <(echo 'localhost:*:*:postgres:super') /var/lib/postgresql/.pgpass
        (set -a; . '$HOME/$host.env'; exec etcd >'$HOME/etcd-$host.log' 2>&1) &
        systemctl start patroni"
done
eventually is_healthy
leader=$(with_role Leader)
on "$leader" "sudo -u postgres psql -q -c \"CREATE ROLE hundi LOGIN PASSWORD 'bank'\" -c 'CREATE DATABASE hundi OWNER hundi'"

bank a init --network test --bank 1 --name Sahakari >/dev/null
grep '^store = ' "$docs/operating/high-availability.md" | sed 's/hundi@/hundi:bank@/' >>a/gateway.toml
cp -a a b && bank a migrate >/dev/null
on "$leader" "$(block 'Set up pgBackRest' 2)" >backup.log 2>&1
eventually is_healthy

# These changes are only in the archive, and follow a change of leader.
on db1 "patronictl -c /etc/patroni/config.yml switchover --force --master $leader --candidate $(with_role 'Sync Standby')" >/dev/null
eventually is_healthy
start_gateways
account=$(bank a account open Asha --currency INR | jq -r .account)
bank b account fund "$account" 70 >/dev/null
kill "${gateways[@]}" && wait "${gateways[@]}"
leader=$(with_role Leader) first=$(with_role Replica) second=$(with_role 'Sync Standby')
on "$leader" 'sudo -u postgres pgbackrest --stanza=hundi check' # Archives at once, as archive_timeout would.

page='Restore a Patroni cluster'
for host in "$first" "$second" "$leader"; do on "$host" "$(block "$page" 1); rm -r /var/lib/postgresql/before-restore"; done
on "$first" "$(block "$page" 2)" <<<$'hundi\nYes I am aware' >restore.log 2>&1
eventually with_role Leader
for host in "$second" "$leader"; do on "$host" "$(block "$page" 3)"; done
eventually is_healthy
bank a restore | jq -e .complete >/dev/null

# The bank is whole, and protected as before.
start_gateways
bank a account fund "$account" 5 >/dev/null
bank b account show "$account" | jq -e '.balance_minor == 7500' >/dev/null
bank a status | jq -e '(.stopped | not) and .protection.loss_window_s == 0 and .protection.warnings == []' >/dev/null
on "$first" 'sudo -u postgres pgbackrest --stanza=hundi --type=full backup'

#!/usr/bin/env bash
# `bash testnet/test.sh`, the test command of the README, builds everything, runs the tests and the demo, and installs
# nothing. It needs Rust and a C compiler. Tests that need more than the machine has (PostgreSQL, dbus-daemon, a browser) are left
# out, and the last line says so.
#
# With --strict it is all that a change must pass: also lints, documentation, licences, no_std and traces, the tests
# that are long (`#[ignore = "long: …"]`), power cuts, keys in an HSM, simulations that nobody has seen, and devices
# that pay each other by Bluetooth in an emulated machine. It installs what that needs, where it is root, and fails
# where something is missing.
#
# Either runs its stages in order, says how long each took, and stops at the first that fails.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

strict=no
case "${1:-}" in
"") ;;
--strict) strict=yes ;;
*)
    echo "usage: bash testnet/test.sh [--strict]" >&2
    exit 2
    ;;
esac

DENY_VERSION=0.19.0
BARE_TARGET=x86_64-unknown-none
# What browsers run: the page for phones.
PAGE_TARGET=wasm32-unknown-unknown
AXE_VERSION=4.14.1
SCHEMATHESIS_VERSION=4.32.5
BROKER_CLIENTS=(pika==1.5.2 nats-py==2.17.0)
# What all tests together may take, several times what they need.
TESTS_MINUTES=55
# Simulated mornings that --strict draws.
SEEDS=60
DECIDING=(-p hundi-ledger -p hundi-engine -p hundi-journal)

# The long tests are simulations and models: --strict optimises what they run through.
profile=dev
[ $strict = no ] || profile=strict

target="${CARGO_TARGET_DIR:-$PWD/target}"
programs="$target/${profile/dev/debug}"
tools="$target/tools/cargo-deny-$DENY_VERSION"
schemathesis="$target/tools/schemathesis-$SCHEMATHESIS_VERSION"
logs="$target/test-logs"
mkdir -p "$logs"

# What a build from nothing takes.
ROOM_GB=8
free_gb=$(df -Pk "$target" | awk 'END { print int($4 / 1048576) }')
[ "$free_gb" -ge $ROOM_GB ] || [ -d "$target/$profile" ] ||
    echo "the disk has $free_gb GB free, and a first run takes about $ROOM_GB: CARGO_TARGET_DIR names another place" >&2

started=$SECONDS
done_stages=()

# stage NAME COMMAND...: runs it, keeps what it printed, and remembers how long it took.
stage() {
    local name=$1 from=$SECONDS
    shift
    echo "== $name: $*"
    if ! "$@" 2>&1 | tee "$logs/$name.log"; then
        echo "== $name: FAILED after $((SECONDS - from)) s"
        echo "hundi: FAILED at $name after $((SECONDS - started)) s (log: $logs/$name.log)"
        exit 1
    fi
    done_stages+=("$(printf '%-8s %5d s' "$name" "$((SECONDS - from))")")
    echo "== $name: ok in $((SECONDS - from)) s"
}

# What the compiler's own installer brings: lints, formatting, and a target without std.
rust_parts() {
    if command -v rustup >/dev/null; then
        local part
        for part in clippy rustfmt; do
            cargo "${part/rustfmt/fmt}" --version >/dev/null 2>&1 ||
                rustup component add "$part" || return 1
        done
        has_target "$BARE_TARGET" && has_target "$PAGE_TARGET" ||
            rustup target add "$BARE_TARGET" "$PAGE_TARGET"
    elif ! has_target "$BARE_TARGET" || ! has_target "$PAGE_TARGET"; then
        echo "this Rust lacks the target $BARE_TARGET or $PAGE_TARGET, and there is no rustup to add it" >&2
        return 1
    fi
}

has_target() {
    [ -d "$(rustc --print target-libdir --target "$1")" ]
}

# What the power-cut and mDNS tests run as root: ext4 tools, mount, network namespaces; and a bus
# for the Bluetooth driver.
system_parts() {
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return 0
    local missing=()
    command -v mkfs.ext4 >/dev/null || missing+=(e2fsprogs)
    command -v mount >/dev/null || missing+=(mount)
    command -v ip >/dev/null || missing+=(iproute2)
    command -v dbus-daemon >/dev/null || missing+=(dbus-daemon)
    command -v python3 >/dev/null || missing+=(python3)
    command -v cc >/dev/null || missing+=(build-essential)
    python3 -m pip --version >/dev/null 2>&1 || missing+=(python3-pip)
    command -v strip >/dev/null || missing+=(binutils)
    command -v xz >/dev/null || missing+=(xz-utils)
    command -v npm >/dev/null || missing+=(npm)
    command -v chromedriver >/dev/null || missing+=(chromium chromium-driver)
    [ -d /usr/share/fonts/truetype/noto ] || missing+=(fonts-noto-core)
    has_softhsm || missing+=(softhsm2)
    has_postgres || missing+=(postgresql-common)
    [ ${#missing[@]} = 0 ] && return 0
    apt-get update -q && apt_install "${missing[@]}" || return 1
    has_postgres || {
        # The tests make clusters of their own: the package is to make none and start nothing.
        echo "create_main_cluster = false" >>/etc/postgresql-common/createcluster.conf
        apt_install postgresql
    }
}

apt_install() {
    DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "$@"
}

# Whether there is an HSM made of software, where settlement-gateway/tests/it/softhsm.rs looks for it.
has_softhsm() {
    command -v softhsm2-util >/dev/null && [ -e /usr/lib/softhsm/libsofthsm2.so ]
}

# Whether there is a PostgreSQL server, where testnet/town/src/town/postgres.rs looks for one.
has_postgres() {
    local bin dirs=("$(pg_config --bindir 2>/dev/null)" /usr/lib/postgresql/*/bin)
    [ -z "${HUNDI_POSTGRES_BIN:-}" ] || dirs=("$HUNDI_POSTGRES_BIN")
    for bin in "${dirs[@]}"; do
        [ -x "$bin/initdb" ] && [ -x "$bin/postgres" ] && return 0
    done
    return 1
}

# cargo-deny: conda-forge's build where micromamba can fetch it; else compiled unoptimised, which takes a third of the time.
deny_part() {
    [ -x "$tools/bin/cargo-deny" ] && return 0
    if command -v micromamba >/dev/null &&
        micromamba create -y -q -p "$tools" -c conda-forge "cargo-deny=$DENY_VERSION"; then
        return 0
    fi
    rm -rf "$tools"
    CARGO_PROFILE_DEV_DEBUG=0 CARGO_TARGET_DIR="$target/tools/build" cargo install --locked --debug \
        --no-default-features --root "$tools" --version "$DENY_VERSION" cargo-deny
    rm -rf "$target/tools/build"
}

# axe-core, which looks at pages as people with weak eyes, a keyboard or a screen reader do.
axe_part() {
    [ -s "$target/tools/axe-core/axe.min.js" ] && return 0
    mkdir -p "$target/tools/axe-core" && (
        cd "$target/tools" && npm pack --silent "axe-core@$AXE_VERSION" &&
            tar xzf "axe-core-$AXE_VERSION.tgz" -C axe-core --strip-components=1 package/axe.min.js &&
            rm "axe-core-$AXE_VERSION.tgz"
    )
}

# pip_part FOLDER PACKAGE...: packages for Python, in a folder of their own.
pip_part() {
    local into=$1
    shift
    [ -d "$into" ] && return 0
    rm -rf "$into.part"
    python3 -m pip install -q --disable-pip-version-check --root-user-action=ignore --target "$into.part" "$@" &&
        mv "$into.part" "$into"
}

# Whether there are the brokers of settlement-gateway/tests/it/brokers.rs.
has_brokers() {
    [ -x /usr/sbin/nats-server ] && [ -x /usr/lib/rabbitmq/bin/rabbitmq-server ]
}

# Those, and their clients. The tests start servers of their own: the packages are to start none, now or with the machine.
broker_parts() {
    if ! has_brokers && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
        local service new=()
        [ -x /usr/sbin/nats-server ] || new+=(nats-server)
        [ -x /usr/lib/rabbitmq/bin/rabbitmq-server ] || new+=(rabbitmq-server)
        command -v epmd >/dev/null || new+=(epmd.socket epmd)
        apt-get update -q && SYSTEMD_OFFLINE=1 apt_install nats-server rabbitmq-server || return 1
        for service in "${new[@]}"; do
            systemctl disable "$service" >/dev/null 2>&1 || true
        done
    fi
    pip_part "$target/tools/broker-clients" "${BROKER_CLIENTS[@]}"
}

install_parts() {
    system_parts && broker_parts && rust_parts && deny_part && axe_part || return 1
    # It asks an API for whatever its description allows and forbids.
    pip_part "$schemathesis" "schemathesis==$SCHEMATHESIS_VERSION"
}

# Whether a file system of our own can be mounted here, as the power-cut tests do.
can_mount() {
    local probe status=1
    [ "$(id -u)" = 0 ] || return 1
    probe=$(mktemp -d)
    if truncate -s 4M "$probe/image" && mkfs.ext4 -q -F "$probe/image" &&
        mkdir "$probe/mounted" && mount -o loop "$probe/image" "$probe/mounted"; then
        umount "$probe/mounted" && status=0
    fi
    rm -rf "$probe"
    return $status
}

# Whether two hosts of our own can be made here, as the mDNS tests do.
can_make_hosts() {
    [ "$(id -u)" = 0 ] || return 1
    local name="hundi-probe-$$"
    ip netns add "$name" && ip netns delete "$name"
}

# Which tests cannot run here, as arguments for the test binaries.
left_out=()
# Whether there are no phones in a browser here.
no_phones=no

# lacks MODULE WHAT: leaves out the tests of that module, which need what is missing.
lacks() {
    [ $strict = no ] || {
        echo "missing here: $2" >&2
        return 1
    }
    left_out+=(--skip "$1::")
    echo "leaving out the tests of $1: they need $2"
}

probe_machine() {
    has_postgres || lacks postgres "a PostgreSQL server (package postgresql)"
    if ! command -v chromedriver >/dev/null; then
        no_phones=yes
        lacks page "a browser (packages chromium and chromium-driver)"
        lacks clerks "the same"
    fi
    has_target "$PAGE_TARGET" || no_phones=yes
    if [ $no_phones = yes ]; then
        lacks phones "a browser, and for their page what \`rustup target add $PAGE_TARGET\` brings"
        lacks unusual "the same"
        lacks logins "the same"
        lacks customers "the same"
        lacks from_account "the same"
    fi
    if [ $no_phones = yes ] || ! [ -s "$target/tools/axe-core/axe.min.js" ]; then
        lacks accessible "a browser, the page for phones, and axe-core (--strict fetches it)"
        lacks till "the same"
    fi
    command -v dbus-daemon >/dev/null || lacks stand_in "dbus-daemon (package dbus-daemon)"
    can_make_hosts >/dev/null 2>&1 || lacks mdns "network namespaces (root)"
    # Those of what follows are long.
    [ $strict = yes ] || return 0
    can_mount >/dev/null 2>&1 || lacks power_cut "a file system of their own (root and loop devices)"
    has_softhsm || lacks softhsm "SoftHSM (package softhsm2)"
    has_brokers || lacks brokers "RabbitMQ and NATS (packages rabbitmq-server and nats-server)"
}

# What the gateway has only with its feature `otel`, which no other stage compiles. Features are those of the
# whole workspace, so that nothing but the gateway is compiled again. It is the last stage, because the program
# that it leaves behind has the feature.
traces() {
    local only=(--workspace --features hundi-gateway/otel --profile "$profile" --test traces)
    cargo clippy "${only[@]}" -- -D warnings && cargo test "${only[@]}"
}

# The page that phones load, for the tests with browsers.
page() {
    [ $no_phones = yes ] || "$programs/hundi-testnet" page
}

demo() {
    "$programs/hundi-testnet" demo --json
}

# Every route of a gateway once more, with its journal and its register in PostgreSQL. Some tests are about a gateway's own
# directory.
routes() {
    "$programs/hundi-testnet" postgres cargo test --workspace --profile "$profile" --no-fail-fast --test it -- \
        "$threads" --skip an_old_copy_of_the_books --skip two_gateways_do_not_share_a_directory \
        --skip clerks::risk --skip phones::vouchers --skip risk::models --skip a_shop_has_a_week --skip a_claim_and_a_login_end \
        --skip a_thousand_tokens \
        api:: cheats:: counter:: desk:: events:: limits:: own:: passkeys:: payapp:: programs:: push:: risk:: roles:: stuck:: villages:: vouchers::
}

# What both programs answer to whatever their descriptions allow and forbid.
api() {
    PYTHONPATH="$schemathesis" bash testnet/api.sh "$programs" "$schemathesis/bin/schemathesis"
}

# Simulated mornings that nobody has seen: they follow from the commit, or from the source where there is no git.
seeds() {
    local of
    of=$(git rev-parse HEAD 2>/dev/null || cat Cargo.lock testnet/src/sim/*.rs | sha256sum | cut -c1-40)
    "$programs/hundi-testnet" sim --seed-of "$of" --runs "$SEEDS" --jobs "$(nproc)" --json
}

# By Bluetooth, with a real daemon; all scenarios: `hundi-testnet ble`. Before it what of the foreign
# central needs no radio: that it reads and writes the vectors.
ble() {
    export HUNDI_GUEST_PROFILE="$profile"
    bash testnet/ble/guest.sh foreign-test &&
        "$programs/hundi-testnet" ble --json --payments 2 \
            pay-gatt pay-l2cap refusal strangers-sync foreign-gatt bank-settles
}

# Runs all tests. What waits for ever is stopped in the end, and named; at a terminal people do that.
run_tests() {
    local status=0 log="$logs/test.log" limit=(timeout --kill-after=10 "$((TESTS_MINUTES * 60))")
    [ ! -t 0 ] || limit=()
    "${limit[@]}" cargo test "$@" || status=$?
    [ $status -lt 124 ] || {
        echo "stopped after $TESTS_MINUTES minutes. Tests that had not ended:"
        awk '/has been running for over/ { runs[$2] } /^test .* \.\.\. / { delete runs[$2] } END { for (name in runs) print "  " name }' "$log"
    }
    return $status
}

# Two tests for each core: many wait for programs, databases and disks.
tests=(--profile "$profile" --no-fail-fast --lib --bins --tests)
threads=--test-threads=$((2 * $(nproc)))

if [ $strict = yes ]; then
    stage install install_parts
    probe_machine
    stage fmt cargo fmt --all --check
    stage deny "$tools/bin/cargo-deny" --log-level error check bans licenses sources
    # All by one profile: macros and build scripts are compiled once.
    stage no_std cargo check --profile "$profile" "${DECIDING[@]}" --target "$BARE_TARGET"
    stage clippy cargo clippy --profile "$profile" --workspace --all-targets -- -D warnings
    RUSTDOCFLAGS="-D warnings" stage doc cargo doc --profile "$profile" --workspace --no-deps
    stage build cargo test --workspace "${tests[@]}" --no-run
    stage page page
    stage test run_tests --workspace "${tests[@]}" -- --include-ignored "$threads" "${left_out[@]}"
    stage routes routes
    stage api api
    stage demo demo
    stage seeds seeds
    stage ble ble
    stage traces traces
else
    probe_machine
    stage build cargo test "${tests[@]}" --no-run
    stage page page
    stage test run_tests "${tests[@]}" -- "$threads" "${left_out[@]}"
    stage demo demo
fi

# Of all test programs: how many tests have passed, and how many were left out because they are long.
read -r passed long < <(awk '/^test result: ok/ { passed += $4; long += $8 } END { print passed + 0, long + 0 }' "$logs/test.log")
echo
printf '%s\n' "${done_stages[@]}"
[ $strict = yes ] ||
    echo "left out: $long long tests, lints, documentation, licences, no_std, traces, made-up requests, Bluetooth. With --strict they run."
echo "hundi: all ${#done_stages[@]} stages ok, $passed tests passed${left_out:+ (without ${left_out[*]//--skip/})}, in $((SECONDS - started)) s"

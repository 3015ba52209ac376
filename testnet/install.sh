#!/usr/bin/env bash
# install.sh NEED...: installs what tests need, by the names in testnet/suites/src/need.rs. Debian packages are installed only as root.
# Test-only tools go into $TOOLS (target/tools). `test.sh --strict` runs this itself.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

tools=${TOOLS:-${CARGO_TARGET_DIR:-$PWD/target}/tools}
# shellcheck source=/dev/null
. testnet/compatibility/previous.sh

DENY_VERSION=0.19.0
CDK_VERSION=0.18.3
AXE_VERSION=4.14.2
GECKODRIVER_VERSION=0.37.1
SEAWEEDFS_VERSION=4.18
SCHEMATHESIS=schemathesis==4.32.5
KUBERNETES_VALIDATE=kubernetes-validate==1.37.0
BROKER_CLIENTS=(pika==1.5.2 nats-py==2.17.0)
PYTHON_CLIENT=(openapi-python-client==0.29.1 ruff==0.17.9 standardwebhooks==1.4.2)
# Hey API needs the compiler's JavaScript API, which TypeScript 7 lacks.
TYPESCRIPT_CLIENT=(@hey-api/openapi-ts@0.99.0 typescript@6.0.3 @types/node@26.6.13 standardwebhooks@1.4.2)
PYTHON_LINTERS=(ruff==0.17.9 mypy==2.5.0)
JS_LINTERS=(eslint@10.17.0 @eslint/js@10.0.1 globals@17.16.0 typescript@7.1.2 @types/node@26.6.13)

can_apt() {
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null
}

has_package() {
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

# packages NAME...: without root it does nothing, and the runner names what is missing.
packages() {
    can_apt || return 0
    local name missing=()
    for name; do
        has_package "$name" || missing+=("$name")
    done
    [ ${#missing[@]} != 0 ] || return 0
    [ -n "${is_updated:-}" ] || apt-get update -q
    is_updated=yes
    # Tests start their own servers, so the packages are to start none.
    SYSTEMD_OFFLINE=1 DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${missing[@]}"
}

rust_target() {
    [ -d "$(rustc --print target-libdir --target "$1")" ] || rustup target add "$1"
}

# tool NAME VERSIONS COMMAND...: runs the command with a new folder as its last argument, unless these versions are installed.
tool() {
    local into=$tools/$1 versions=$2
    shift 2
    [ "$(cat "$into/.versions" 2>/dev/null)" != "$versions" ] || return 0
    rm -rf "$into"
    mkdir -p "$tools"
    "$@" "$into"
    echo "$versions" >"$into/.versions"
}

python_tool() {
    local name=$1
    shift
    python3 -m pip --version >/dev/null 2>&1 || packages python3-pip
    tool "$name" "$*" python3 -m pip install -q --disable-pip-version-check --root-user-action=ignore "$@" --target
}

npm_tool() {
    local name=$1
    shift
    command -v npm >/dev/null || packages npm
    tool "$name" "$*" npm install --silent --no-audit --no-fund --ignore-scripts "$@" --prefix
}

# conda-forge's build where micromamba can fetch it; else an unoptimised build, which takes a third of the time.
fetch_deny() {
    if command -v micromamba >/dev/null && micromamba create -y -q -p "$1" -c conda-forge "cargo-deny=$DENY_VERSION"; then
        return 0
    fi
    rm -rf "$1"
    CARGO_PROFILE_DEV_DEBUG=0 CARGO_TARGET_DIR="$tools/build" cargo install --locked --debug \
        --no-default-features --root "$1" --version "$DENY_VERSION" cargo-deny
    rm -rf "$tools/build"
}

fetch_geckodriver() {
    if command -v micromamba >/dev/null && micromamba create -y -q -p "$1" -c conda-forge --no-deps "geckodriver=$GECKODRIVER_VERSION"; then
        return 0
    fi
    rm -rf "$1"
    cargo install --locked --debug --root "$1" --version "$GECKODRIVER_VERSION" geckodriver
}

# With the features of the whole workspace, so that it reuses the dependencies of the current build.
build_previous_release() {
    previous_cargo "$1/source" build --locked --workspace --bin hundi --bin hundi-gateway --bin hundi-town
    "$1/source/target/debug/hundi-town" page --quick "$1/page"
    mv "$1"/source/target/debug/{hundi,hundi-gateway,hundi-town} "$1"
    rm -rf "$1/source"
}

install_postgres() {
    if ! can_apt || [ -n "${HUNDI_POSTGRES_BIN:-}" ] || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null; then
        return 0
    fi
    packages postgresql-common
    echo "create_main_cluster = false" >>/etc/postgresql-common/createcluster.conf
    packages postgresql
}

install_patroni() {
    local service new=()
    if can_apt; then
        has_package etcd-server || new+=(etcd)
        has_package patroni || new+=(patroni)
    fi
    install_postgres
    packages etcd-server python3-etcd python3-idna patroni openssl
    for service in "${new[@]}"; do
        systemctl disable "$service" >/dev/null 2>&1 || true
    done
}

install_proxies() {
    local service new=()
    for service in caddy nginx; do
        ! can_apt || has_package "$service" || new+=("$service")
    done
    packages caddy nginx age openssl curl jq
    for service in "${new[@]}"; do
        systemctl disable "$service" >/dev/null 2>&1 || true
    done
}

install_brokers() {
    local service new=()
    if can_apt; then
        has_package nats-server || new+=(nats-server)
        has_package rabbitmq-server || new+=(rabbitmq-server)
        command -v epmd >/dev/null || new+=(epmd.socket epmd)
    fi
    packages nats-server rabbitmq-server
    for service in "${new[@]}"; do
        systemctl disable "$service" >/dev/null 2>&1 || true
    done
    python_tool broker-clients "${BROKER_CLIENTS[@]}"
}

for need; do
    case $need in
    chromium) packages chromium chromium-driver chromium-headless-shell ;;
    firefox) packages firefox-esr && tool geckodriver "$GECKODRIVER_VERSION" fetch_geckodriver ;;
    webkit) packages webkit2gtk-driver gir1.2-webkit2-4.1 python3-gi xvfb ;;
    page) rust_target wasm32-unknown-unknown ;;
    axe) npm_tool axe "axe-core@$AXE_VERSION" ;;
    fonts) packages fonts-noto-core ;;
    xz) packages xz-utils ;;
    hledger) packages hledger ;;
    dbus) packages dbus-daemon ;;
    netns) packages iproute2 ;;
    namespaces) packages iproute2 util-linux ;;
    mount) packages e2fsprogs mount python3 ;;
    postgres) install_postgres ;;
    patroni) install_patroni ;;
    pgbackrest) install_postgres && packages pgbackrest ;;
    proxies) install_proxies ;;
    seaweedfs)
        ! command -v micromamba >/dev/null ||
            tool seaweedfs "$SEAWEEDFS_VERSION" micromamba create -y -q -c conda-forge "seaweedfs=$SEAWEEDFS_VERSION" -p
        ;;
    softhsm) packages softhsm2 ;;
    brokers) install_brokers ;;
    dpkg) packages binutils systemd ;;
    guest) packages binutils xz-utils && { python3 -m pip --version >/dev/null 2>&1 || packages python3-pip; } ;;
    jvm)
        command -v javac >/dev/null || packages default-jdk-headless
        python_tool bumble --no-deps -r testnet/ble/foreign/requirements.txt
        ;;
    android) bash node/android/tools/install.sh "$tools/android" ;;
    robolectric)
        packages maven gcc libc6-dev
        tool robolectric "$(cat testnet/android/robolectric/{install.sh,pom.xml} | sha256sum)" bash testnet/android/robolectric/install.sh
        ;;
    schemathesis) python_tool schemathesis "$SCHEMATHESIS" ;;
    kubernetes) python_tool kubernetes "$KUBERNETES_VALIDATE" ;;
    prometheus)
        if can_apt && ! has_package prometheus; then
            packages prometheus
            systemctl disable prometheus >/dev/null 2>&1 || true
        fi
        ;;
    shell-tools) packages curl jq python3 ;;
    python-client) python_tool python-client --no-warn-conflicts "${PYTHON_CLIENT[@]}" ;;
    typescript-client) npm_tool typescript-client "${TYPESCRIPT_CLIENT[@]}" ;;
    previous-release)
        rust_target wasm32-unknown-unknown
        tool previous-release "$PREVIOUS_RELEASE page" build_previous_release
        ;;
    cdk-mintd)
        packages protobuf-compiler
        tool cdk-mintd "$CDK_VERSION" cargo install --locked --no-default-features --features fakewallet,sqlite \
            --version "$CDK_VERSION" cdk-mintd --root
        ;;
    rust-linters)
        cargo clippy --version >/dev/null 2>&1 || rustup component add clippy
        cargo fmt --version >/dev/null 2>&1 || rustup component add rustfmt
        rust_target x86_64-unknown-none
        tool cargo-deny "$DENY_VERSION" fetch_deny
        ;;
    script-linters)
        packages shellcheck
        python_tool python-linters "${PYTHON_LINTERS[@]}"
        npm_tool js-linters "${JS_LINTERS[@]}"
        ;;
    *)
        echo "install.sh: unknown need '$need': testnet/suites/src/need.rs lists them" >&2
        exit 2
        ;;
    esac
done

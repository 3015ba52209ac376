#!/usr/bin/env bash
# `bash testnet/package.sh` makes a Debian package of each program in target/packages: the device `hundi`, and the bank's
# `hundi-gateway` with the wallet's page. It needs what building needs, and dpkg-deb.
#
#   --target TRIPLE    for another machine: aarch64-unknown-linux-gnu needs that target of Rust and gcc-aarch64-linux-gnu
#   --programs FOLDER  takes built programs instead of building them
#   --to FOLDER        where the packages go
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

triple= programs= to= strip=strip
while [ $# -gt 0 ]; do
    case "$1" in
    --target) triple=${2:?} ;;
    --programs) programs=${2:?} ;;
    --to) to=${2:?} ;;
    *)
        echo "usage: bash testnet/package.sh [--target TRIPLE] [--programs FOLDER] [--to FOLDER]" >&2
        exit 2
        ;;
    esac
    shift 2
done
target="${CARGO_TARGET_DIR:-$PWD/target}"
to="${to:-$target/packages}"
case "$triple" in
"") arch=$(dpkg --print-architecture) ;;
x86_64-*) arch=amd64 ;;
aarch64-*)
    arch=arm64 strip=aarch64-linux-gnu-strip
    export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc CC_aarch64_unknown_linux_gnu=aarch64-linux-gnu-gcc
    ;;
*)
    echo "$triple: packages are made for x86_64 and aarch64" >&2
    exit 2
    ;;
esac

# Manual pages and the wallet's page are the same everywhere: programs of this machine make them.
speaks="$programs" wallet="$programs/page"
if [ -z "$programs" ]; then
    cargo build --locked --release --package hundi-node --package hundi-gateway ${triple:+--target "$triple"}
    programs="$target/${triple:+$triple/}release"
    speaks="$programs" wallet="$target/debug/page"
    if [ "$arch" != "$(dpkg --print-architecture)" ]; then
        cargo build --locked --bin hundi --bin hundi-gateway
        speaks="$target/debug"
    fi
    cargo build --locked --bin hundi-town
    "$target/debug/hundi-town" page
fi

version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -1)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$to"

# begin PROGRAM CRATE: what every package has.
begin() {
    local root=$work/$1
    install -D -m 755 "$programs/$1" "$root/usr/bin/$1"
    "$strip" --strip-unneeded "$root/usr/bin/$1" 2>/dev/null || true
    "$speaks/$1" manual "$work/manual-$1"
    install -d "$root/usr/share/man/man1" "$root/DEBIAN"
    for page in "$work/manual-$1"/*.1; do
        gzip -9n <"$page" >"$root/usr/share/man/man1/$(basename "$page").gz"
    done
    install -D -m 644 "$work/manual-$1/$1.bash" "$root/usr/share/bash-completion/completions/$1"
    install -D -m 644 "$work/manual-$1/_$1" "$root/usr/share/zsh/vendor-completions/_$1"
    install -D -m 644 "$work/manual-$1/$1.fish" "$root/usr/share/fish/vendor_completions.d/$1.fish"
    install -D -m 644 LICENSE "$root/usr/share/doc/$1/copyright"
    bash testnet/notices.sh "${triple:-$(rustc --print host-tuple)}" --package "$2" >"$root/usr/share/doc/$1/third-party-notices.txt"
}

# finish PROGRAM DEPENDS DESCRIPTION [RECOMMENDS]
finish() {
    local root=$work/$1
    cat >"$root/DEBIAN/control" <<CONTROL
Package: $1
Version: $version
Architecture: $arch
Maintainer: hundi <hundi@example.invalid>
Installed-Size: $(du -sk "$root" | cut -f1)
Depends: $2${4:+
Recommends: $4}
Section: net
Priority: optional
Description: $3
CONTROL
    chmod -R u=rwX,go=rX "$root/usr"
    dpkg-deb --root-owner-group --build "$root" "$to/$1_${version}_$arch.deb"
}

begin hundi hundi-node
install -D -m 644 docs/deploy/hundi.service "$work/hundi/usr/lib/systemd/user/hundi.service"
root=$work/hundi
install -D -m 644 docs/deploy/hundi-box.service "$root/usr/lib/systemd/system/hundi-box.service"
install -D -m 644 /dev/stdin "$root/usr/lib/sysusers.d/hundi.conf" <<<'u hundi-box - "hundi village box" /var/lib/hundi-box'
install -m 755 /dev/stdin "$root/DEBIAN/postinst" <<'SCRIPT'
#!/bin/sh
set -e
[ "$1" = configure ] || exit 0
# A device without systemd is no box by this unit.
command -v systemd-sysusers >/dev/null || exit 0
systemd-sysusers --root="${DPKG_ROOT:-/}" hundi.conf
install -d -m 700 "${DPKG_ROOT:-}/var/lib/hundi-box"
if [ -z "$DPKG_ROOT" ]; then
    chown hundi-box:hundi-box /var/lib/hundi-box
    if [ -d /run/systemd/system ]; then
        systemctl daemon-reload
        systemctl try-restart hundi-box.service
    fi
fi
SCRIPT
install -m 755 /dev/stdin "$root/DEBIAN/prerm" <<'SCRIPT'
#!/bin/sh
set -e
if [ "$1" = remove ] && [ -z "$DPKG_ROOT" ] && [ -d /run/systemd/system ]; then
    systemctl disable --now hundi-box.service
fi
SCRIPT
install -m 755 /dev/stdin "$root/DEBIAN/postrm" <<'SCRIPT'
#!/bin/sh
# What a box has stored stays: it may be the only way of a payment to its bank.
[ "$1" != purge ] || rmdir "${DPKG_ROOT:-}/var/lib/hundi-box" 2>/dev/null || true
SCRIPT
finish hundi "libc6 (>= 2.34), libgcc-s1" "pay and get paid with no internet"

begin hundi-gateway hundi-gateway
root=$work/hundi-gateway
install -d "$root/usr/lib/systemd/system" "$root/usr/lib/sysusers.d" "$root/usr/share/hundi-gateway"
sed 's,/usr/local/bin/,/usr/bin/,' docs/deploy/hundi-gateway.service >"$root/usr/lib/systemd/system/hundi-gateway.service"
echo 'u hundi-gateway - "hundi settlement gateway" /var/lib/hundi-gateway' >"$root/usr/lib/sysusers.d/hundi-gateway.conf"
install -m 644 docs/deploy/{alerts.yml,gateway.toml,pgbackrest.conf,postgresql-archive.conf,Caddyfile,nginx.conf} "$root/usr/share/hundi-gateway"
install -D -m 755 docs/deploy/hundi-bank.sh "$root/usr/sbin/hundi-bank"
# The gateway looks for its page beside itself.
cp -r "$wallet" "$root/usr/share/hundi-gateway/page"
install -m 755 /dev/stdin "$root/DEBIAN/postinst" <<'SCRIPT'
#!/bin/sh
set -e
[ "$1" = configure ] || exit 0
systemd-sysusers --root="${DPKG_ROOT:-/}" hundi-gateway.conf
install -d -m 700 "${DPKG_ROOT:-}/var/lib/hundi-gateway"
if [ ! -e "${DPKG_ROOT:-}/var/lib/hundi-gateway/genesis" ]; then
    echo "hundi-gateway: a new bank needs a mirror on a second disk. Mount it at /mnt/second,"
    echo "  run: install -d -m 700 -o hundi-gateway /mnt/second/hundi"
    echo "  and see: hundi-bank setup --help"
fi
if [ -z "$DPKG_ROOT" ]; then
    chown hundi-gateway:hundi-gateway /var/lib/hundi-gateway
    if [ -d /run/systemd/system ]; then
        systemctl daemon-reload
        # A running gateway keeps running if the new one would refuse its settings.
        if systemctl -q is-active hundi-gateway.service && ! { hundi-bank run --check >/dev/null || [ $? = 3 ]; }; then
            echo "hundi-gateway: not restarted. Correct the above, then run: systemctl restart hundi-gateway" >&2
        else
            systemctl try-restart hundi-gateway.service
        fi
    fi
fi
SCRIPT
install -m 755 /dev/stdin "$root/DEBIAN/prerm" <<'SCRIPT'
#!/bin/sh
set -e
if [ "$1" = remove ] && [ -z "$DPKG_ROOT" ] && [ -d /run/systemd/system ]; then
    systemctl disable --now hundi-gateway.service
fi
SCRIPT
install -m 755 /dev/stdin "$root/DEBIAN/postrm" <<'SCRIPT'
#!/bin/sh
set -e
if [ "$1" = purge ] && [ -n "$(ls -A "${DPKG_ROOT:-}/var/lib/hundi-gateway" 2>/dev/null)" ]; then
    echo "hundi-gateway: /var/lib/hundi-gateway has the bank's books and stays: remove it yourself"
elif [ "$1" = purge ]; then
    rm -rf "${DPKG_ROOT:-}/var/lib/hundi-gateway"
fi
SCRIPT
finish hundi-gateway "libc6 (>= 2.34), libgcc-s1, ca-certificates, systemd | systemd-standalone-sysusers" \
    "a bank's settlement gateway for offline payments" fonts-noto-core
ls -l "$to"

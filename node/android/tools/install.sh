#!/usr/bin/env bash
# install.sh [DIR]: obtains the Android build tools from Debian, unless they are present.
# DIR (default $TOOLS/android, or target/tools/android) receives android.jar, dx.jar and framework-res.apk.
# Debian packages are installed only as root.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# Each command, and the package that has it.
declare -A PACKAGES=(
    [aapt2]=aapt [apksigner]=apksigner [cc]=build-essential [clang]=clang [dexdump]=dexdump
    [javac]=default-jdk-headless [ld.lld]=lld [llvm-ar]=llvm [python3]=python3 [xz]=xz-utils [zipalign]=zipalign
)
# Debian 12 has no dexer, and its framework resources lack the manifest attributes of Android 12.
DOWNLOADS=(dalvik-exchange/bullseye android-framework-res/trixie)

fail() {
    echo "error: $*" >&2
    exit 1
}

install_packages() {
    local name missing=()
    for name in "${!PACKAGES[@]}"; do
        command -v "$name" >/dev/null || missing+=("${PACKAGES[$name]}")
    done
    [ ${#missing[@]} != 0 ] || return 0
    if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
        fail "Debian packages are missing. Run: sudo apt-get install ${missing[*]}"
    fi
    apt-get update -q
    DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${missing[@]}"
}

# apt with its sources and state in the current folder. It verifies Debian's signatures and leaves the system alone.
private_apt() {
    apt-get -qq -o Dir::Etc::sourcelist="$PWD/sources.list" -o Dir::Etc::sourceparts="$PWD/empty" \
        -o Dir::State::lists="$PWD/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$PWD" \
        -o Acquire::Languages=none -o APT::Sandbox::User="$(id -un)" "$@" ||
        fail "cannot download from Debian: see above. Check the network, or set DEBIAN_MIRROR." \
            "If bullseye is gone from the mirror, set DEBIAN_11_MIRROR=http://archive.debian.org/debian"
}

download() {
    local package mirror=${DEBIAN_MIRROR:-http://deb.debian.org/debian}
    local key='[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]'
    mkdir -p lists/partial empty
    cat >sources.list <<END
deb $key ${DEBIAN_11_MIRROR:-$mirror} bullseye main
deb-src $key $mirror bookworm main
deb $key $mirror trixie main
END
    private_apt update
    private_apt download "${DOWNLOADS[@]}"
    private_apt source --download-only android-platform-frameworks-base >/dev/null
    for package in *.deb; do
        dpkg-deb -x "$package" tree
    done
    tar xJf android-platform-frameworks-base_10.*.orig.tar.xz --occurrence api/current.txt
    python3 "$here/android_jar.py" "$dir/android.jar" api/current.txt
    cp tree/usr/share/java/com.android.dx.jar "$dir/dx.jar"
    cp tree/usr/share/android-framework-res/framework-res.apk "$dir/"
}

[[ $# -le 1 && ${1:-} != -* ]] || fail "usage: install.sh [DIR]"
dir=$(realpath -m "${1:-${TOOLS:-${CARGO_TARGET_DIR:-$here/../../../target}/tools}/android}")

install_packages

mkdir -p "$dir"
cd "$dir"
exec 9>.lock
flock 9
versions="${DOWNLOADS[*]} $(sha256sum <"$here/android_jar.py")"
if [ "$(cat .versions 2>/dev/null)" = "$versions" ] && sha256sum --check --status .sha256 2>/dev/null; then
    exit 0
fi
echo "Downloading Android's API and dexer from Debian into $dir"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
download
cd "$dir"
sha256sum android.jar dx.jar framework-res.apk >.sha256
echo "$versions" >.versions

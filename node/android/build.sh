#!/usr/bin/env bash
# Builds and signs the Android app with Debian's tools. See --help.
set -euo pipefail
export LC_ALL=C.UTF-8
# Only keytool and apksigner receive the passwords, not Cargo's build scripts.
export -n HUNDI_KEYSTORE_PASSWORD HUNDI_KEY_PASSWORD

# For up to two ABIs. A third, which only emulators need, adds half as much again.
APK_BYTES_MAX=15000000
VERSION_CODE_MAX=2100000000

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(realpath "$here/../..")
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
tools=${TOOLS:-$target/tools}/android
build=$target/android-build
version=$(sed -n '/^\[workspace.package\]/,/^\[/s/^version = "\(.*\)"/\1/p' "$root/Cargo.toml")
IFS=.-+ read -r major minor patch _ <<<"$version"

declare -A option=(
    [bank-url]='' [keystore]='' [key-alias]='' [name]=hundi [app-id]=org.hundi.wallet [abi]='arm64,armv7'
    [version-code]=$((major * 1000000 + minor * 1000 + patch)) [out]=$target/apk [profile]=android
)
debug_key=

usage() {
    cat <<'END'
Build and sign the Android app for one bank.

Usage: bash node/android/build.sh --bank-url URL --keystore FILE [OPTIONS]
       bash node/android/build.sh --bank-url URL --debug-key [OPTIONS]

  --bank-url URL    The gateway's public URL: https, or http on loopback
  --keystore FILE   The bank's signing key (PKCS #12 or JKS)
  --key-alias NAME  The key to use, if the keystore has several
  --debug-key       Make and reuse a trial key, which `cargo clean` deletes
  --name TEXT       The name under the icon [default: hundi]
  --app-id ID       One for each bank [default: org.hundi.wallet]
  --version-code N  Must never decrease [default: 1002003 for hundi 1.2.3]
  --abi LIST        Any of arm64,armv7,x86_64 [default: arm64,armv7]
  --out DIR         For hundi.apk and assetlinks.json [default: target/apk]
  --profile NAME    Cargo profile of the native library [default: android]
  -h, --help        Print this help

Environment:
  HUNDI_KEYSTORE_PASSWORD  The keystore's password; prompted for if unset
  HUNDI_KEY_PASSWORD       The key's password, if it differs
  TOOLS                    Folder for downloaded tools [default: target/tools]

Make a key once and back it up. Updates need the same key and app id:
  keytool -genkeypair -keystore bank.p12 -alias hundi -keyalg RSA \
    -keysize 4096 -validity 10000 -dname 'CN=Example Bank'
END
}

fail() {
    echo "error: $*" >&2
    exit 1
}

parse_arguments() {
    local flag
    while [ $# != 0 ]; do
        flag=${1%%=*}
        case $1 in
        -h | --help)
            usage
            exit 0
            ;;
        --debug-key) debug_key=yes ;;
        *)
            [[ $flag == --?* && ${option[${flag#--}]+known} ]] || fail "unknown option '$flag'. See --help"
            [[ $1 != *=* ]] || set -- "$flag" "${1#*=}" "${@:2}"
            [[ -n ${2:-} && $2 != --* ]] || fail "$flag needs a value. See --help"
            option[${flag#--}]=$2
            shift
            ;;
        esac
        shift
    done
}

# Sets abis, rust_targets, keystore, origin and out.
validate_options() {
    local code=${option[version-code]} profile=${option[profile]} abi='(arm64|arm64-v8a|armv7|armeabi-v7a|x86_64)'
    [ -n "${option[bank-url]}" ] || fail "--bank-url is required, such as https://pay.example.org. See --help"
    keystore=${option[keystore]}
    if [ -n "$debug_key" ]; then
        [ -z "$keystore${option[key-alias]}" ] || fail "--debug-key replaces --keystore and --key-alias. Choose one"
    else
        [ -n "$keystore" ] || fail "no signing key. Give --keystore FILE, or --debug-key for a trial"
        [[ -f $keystore && -r $keystore ]] || fail "cannot read the keystore '$keystore'. --help shows how to make one"
    fi
    [[ $code =~ ^[1-9][0-9]{0,9}$ && $code -le $VERSION_CODE_MAX ]] ||
        fail "--version-code must be a whole number from 1 to $VERSION_CODE_MAX, not '$code'"
    [[ ${option[abi]} =~ ^$abi(,$abi)*$ ]] ||
        fail "--abi takes arm64, armv7 and x86_64, separated by commas, not '${option[abi]}'"
    abis=() rust_targets=(wasm32-unknown-unknown)
    [[ ${option[abi]} != *arm64* ]] || abis+=(arm64-v8a) rust_targets+=(aarch64-linux-android)
    [[ ${option[abi]} != *v7* ]] || abis+=(armeabi-v7a) rust_targets+=(armv7-linux-androideabi)
    [[ ${option[abi]} != *x86_64* ]] || abis+=(x86_64) rust_targets+=(x86_64-linux-android)
    command -v python3 >/dev/null || bash "$here/tools/install.sh" "$tools"
    origin=$(python3 "$here/tools/manifest.py" validate "${option[bank-url]}" "${option[name]}" "${option[app-id]}")
    grep -qxF "[profile.$profile]" "$root/Cargo.toml" ||
        fail "Cargo.toml has no profile '$profile'. Choose another with --profile, such as dev"
    out=$(realpath -m -- "${option[out]}")
    if ! mkdir -p "$out" 2>/dev/null || [ ! -w "$out" ]; then
        fail "cannot write to '$out'. Choose another folder with --out"
    fi
}

run_keytool() {
    STORE_PASSWORD=$HUNDI_KEYSTORE_PASSWORD keytool -J-Duser.language=en "$@" \
        -keystore "$keystore" -storepass:env STORE_PASSWORD </dev/null
}

use_trial_key() {
    keystore=$build/trial.p12 HUNDI_KEYSTORE_PASSWORD=android HUNDI_KEY_PASSWORD=
    [ ! -f "$keystore" ] || return 0
    (umask 077 && run_keytool -genkeypair -alias trial -keyalg RSA -validity 10000 -dname 'CN=hundi trial')
}

# Checks the password and sets key_alias.
open_keystore() {
    local listing keys
    if [ -z "${HUNDI_KEYSTORE_PASSWORD:-}" ]; then
        [ -t 0 ] || fail "no keystore password. Set HUNDI_KEYSTORE_PASSWORD, or run this in a terminal"
        IFS= read -rsp "Password of $keystore: " HUNDI_KEYSTORE_PASSWORD
        echo >&2
    fi
    if ! listing=$(run_keytool -list -rfc 2>&1); then
        [[ $listing != *'password was incorrect'* ]] ||
            fail "wrong password for '$keystore'. Type it again, or correct HUNDI_KEYSTORE_PASSWORD"
        fail "'$keystore' is not a usable keystore (${listing%%$'\n'*}). --help shows how to make one"
    fi
    keys=$(sed -n '/^Alias name: /{s///;h}; /^Entry type: PrivateKeyEntry/{g;p}' <<<"$listing")
    [ -n "$keys" ] || fail "'$keystore' holds no private key. --help shows how to make one"
    key_alias=${option[key-alias]:-$keys}
    [[ $key_alias != *$'\n'* ]] || fail "'$keystore' holds several keys. Choose with --key-alias: ${keys//$'\n'/, }"
    grep -qixF -- "$key_alias" <<<"$keys" ||
        fail "'$keystore' has no key '$key_alias'. Choose with --key-alias: ${keys//$'\n'/, }"
}

# Aligns and signs app.apk as hundi.apk.
sign() {
    local log
    zipalign -f 4 "$work/app.apk" "$work/aligned.apk"
    log=$(STORE_PASSWORD=$HUNDI_KEYSTORE_PASSWORD KEY_PASSWORD=${HUNDI_KEY_PASSWORD:-$HUNDI_KEYSTORE_PASSWORD} \
        apksigner sign --ks "$keystore" --ks-key-alias "$key_alias" --ks-pass env:STORE_PASSWORD \
        --key-pass env:KEY_PASSWORD --v1-signing-enabled false --out "$work/hundi.apk" "$work/aligned.apk" 2>&1) ||
        fail "cannot sign with the key '$key_alias': $(head -2 <<<"$log")" \
            $'\nUse an RSA or EC key. If it has its own password, set HUNDI_KEY_PASSWORD'
}

install_rust_targets() {
    local name
    command -v rustc >/dev/null || fail "Rust is missing. Install it from https://rustup.rs"
    for name in "${rust_targets[@]}"; do
        [ -d "$(rustc --print target-libdir --target "$name")" ] || rustup target add "$name" ||
            fail "Rust's target $name is missing. Run: rustup target add $name"
    done
}

build_libraries() {
    local abi
    rm -rf "${build:?}/lib"
    for abi in "${abis[@]}"; do
        echo "Building the native library for $abi"
        bash "$here/tools/native.sh" "$abi" "${option[profile]}" "$build" "$build/lib"
    done
    python3 "$here/tools/imports.py" check "$here/app/src/main/java/org/hundi/Native.java" "$build"/lib/*/*.so
    cp -r "$build/lib" "$work/"
}

package() {
    # The libraries are compressed, which halves the download. Android extracts them, so they need no page alignment.
    (cd "$work" && aapt add app.apk assets/groups.wasm assets/third-party-notices.txt lib/*/*.so >/dev/null)
    sign
    zipalign -c 4 "$work/hundi.apk"
    fingerprint=$(apksigner verify --print-certs "$work/hundi.apk" |
        grep -oP 'certificate SHA-256 digest: \K\w+' | sed 's/../\U&:/g; s/:$//')
    cat >"$work/assetlinks.json" <<END
[
  {
    "relation": ["delegate_permission/common.handle_all_urls"],
    "target": {
      "namespace": "android_app",
      "package_name": "${option[app-id]}",
      "sha256_cert_fingerprints": ["$fingerprint"]
    }
  }
]
END
}

check_size() {
    local bytes max=$APK_BYTES_MAX
    [ ${#abis[@]} -le 2 ] || max=$((max * ${#abis[@]} / 2))
    bytes=$(stat -c %s "$work/hundi.apk")
    awk -v bytes="$bytes" -v max=$max \
        'BEGIN { printf "Size: %d bytes, %.2f of the %g MB limit\n", bytes, bytes / max, max / 1e6 }'
    [[ $bytes -le $max || ${option[profile]} != android ]] ||
        fail "the APK exceeds the limit and was not written. Reduce the library, or build for one --abi"
}

publish() {
    local name
    if [ -f "$out/assetlinks.json" ] && ! cmp -s "$out/assetlinks.json" "$work/assetlinks.json"; then
        echo "warning: the key or app id has changed, so this APK cannot update the previous one" >&2
    fi
    # A gateway may be serving this folder, so each file is replaced in one step.
    echo "${option[version-code]}" >"$work/version-code"
    for name in hundi.apk assetlinks.json version-code; do
        install -m 644 "$work/$name" "$out/.$name.new"
        mv "$out/.$name.new" "$out/$name"
        echo "Wrote $out/$name"
    done
    echo "App: ${option[app-id]} $version (${option[version-code]}) for $origin"
    echo "Certificate SHA-256: $fingerprint"
    [ -z "$debug_key" ] || echo "Signed with the trial key $keystore. Do not give this APK to customers."
}

parse_arguments "$@"
validate_options
bash "$here/tools/install.sh" "$tools"
mkdir -p "$build"
exec 9>"$build/.lock"
flock -n 9 || fail "another build is using $build. Wait for it to finish"
[ -z "$debug_key" ] || use_trial_key
open_keystore
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

echo "Compiling Java and resources"
bash "$here/tools/app.sh" "$tools" "$work" "$origin" "${option[name]}" "${option[app-id]}" \
    "${option[version-code]}" "$version"
# A key that cannot sign fails here, before the long build.
sign
install_rust_targets
build_libraries 9>&-
echo "Building groups.wasm"
bash "$here/tools/groups.sh" "$work/assets" 9>&-
bash "$root/testnet/notices.sh" aarch64-linux-android,armv7-linux-androideabi,x86_64-linux-android,wasm32-unknown-unknown \
    --package hundi-android --package hundi-groups >"$work/assets/third-party-notices.txt"
package
check_size
publish

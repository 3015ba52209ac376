#!/usr/bin/env bash
# Builds a release: the Debian packages, the Android app and their checksums. See --help.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
version=$(sed -n 's/^version = "\(.*\)"/\1/p' "$root/Cargo.toml" | head -1)

usage() {
    cat <<'END'
Build the Debian packages, the Android app and SHA256SUMS from a clean checkout.

Usage: bash testnet/release.sh [OPTIONS] --bank-url URL --keystore FILE
       bash testnet/release.sh [OPTIONS] --no-apk

  --to DIR           A new or empty folder [default: target/hundi-VERSION]
  --target TRIPLE    Packages for aarch64-unknown-linux-gnu instead
  --no-apk           Leave out the Android app, which each bank signs itself
  --skip-advisories  Do not check RustSec's database, which is on GitHub
  -h, --help         Print this help

Other options go to the app's build: see `bash node/android/build.sh --help`.
END
}

fail() {
    echo "error: $*" >&2
    exit 1
}

to=$target/hundi-$version with_apk=yes with_advisories=yes package=() app=()
while [ $# -gt 0 ]; do
    [[ $1 != --to=* && $1 != --target=* ]] || set -- "${1%%=*}" "${1#*=}" "${@:2}"
    case $1 in
    -h | --help) usage && exit ;;
    --to) to=$(realpath -m "${2:?--to needs a folder}") && shift ;;
    --target) package=(--target "${2:?--target needs a triple}") && shift ;;
    --no-apk) with_apk= ;;
    --skip-advisories) with_advisories= ;;
    *) app+=("$1") ;;
    esac
    shift
done
[[ -n $with_apk || ${#app[@]} == 0 ]] || fail "'${app[0]}' is not an option with --no-apk. See --help"
[[ -z $with_apk || ${#app[@]} != 0 ]] || fail "the Android app needs --bank-url and --keystore. Give them, or --no-apk"
[ -z "$(ls -A "$to" 2>/dev/null)" ] || fail "$to is not empty. Remove it, or choose another folder with --to"
changes=$(git -C "$root" status --porcelain) || fail "a release is built from a Git checkout, whose commit names the build"
[ -z "$changes" ] || fail "the checkout has uncommitted changes, so its commit would not identify the build. Commit them first"
commit=$(git -C "$root" rev-parse --short=8 HEAD)
unset HUNDI_BUILD

bash "$root/testnet/install.sh" page dpkg ${with_advisories:+rust-linters}
if [ -n "$with_advisories" ]; then
    (cd "$root" && "${TOOLS:-$target/tools}/cargo-deny/bin/cargo-deny" check advisories) ||
        fail "the advisory check failed. Update the crate or explain it in deny.toml; offline, add --skip-advisories"
fi

# Nothing appears in the release's folder until all of it is built.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# The app comes first, because it may ask for a password or reject its options.
[ -z "$with_apk" ] || bash "$root/node/android/build.sh" "${app[@]}" --out "$work"
bash "$root/testnet/package.sh" "${package[@]}" --to "$work"
[[ $(git -C "$root" rev-parse --short=8 HEAD) == "$commit" && -z $(git -C "$root" status --porcelain) ]] ||
    fail "the checkout changed during the build, so the files may not match $commit. Commit, and run this again"
sums=$(cd "$work" && sha256sum -- *)
mkdir -p "$to"
mv "$work"/* "$to"
echo "$sums" >"$to/SHA256SUMS"
echo "hundi $version ($commit) is in $to:"
ls -1 "$to"

#!/usr/bin/env bash
# check.sh: the quick check of the Android app, without Cargo. Compiles and packages the Java, resources and manifest,
# audits the packaged manifest, and tests the build tools.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
TOOLS=$(realpath -m "${TOOLS:-${CARGO_TARGET_DIR:-$here/../../../target}/tools}")
export TOOLS
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

bash "$here/install.sh" "$TOOLS/android"
bash "$here/app.sh" "$TOOLS/android" "$work/with space" https://pay.example.org hundi org.example.pay 1 check
echo "Java, dex, resources and manifest: ok"
PYTHONPATH=$here python3 -B -m unittest discover --start-directory "$here/tests"

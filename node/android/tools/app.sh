#!/usr/bin/env bash
# app.sh TOOLS OUT URL NAME APP_ID VERSION_CODE VERSION_NAME: compiles the manifest, resources and Java in the empty
# folder OUT. The result, OUT/app.apk, is unsigned and has no native code.
set -euo pipefail
export LC_ALL=C.UTF-8

MIN_SDK=29
TARGET_SDK=36
# From 26 on dx accepts lambdas without translating them, and they would fail on the phone.
DEX_SDK=24

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
main=$(realpath "$here/../app/src/main")
tools=$(realpath "$1")
out=$2 url=$3 name=$4 app_id=$5 version_code=$6 version_name=$7
mkdir -p "$out/classes" "$out/generated"
cd "$out"

python3 "$here/manifest.py" render "$url" "$name" "$app_id" "$main/AndroidManifest.xml" >AndroidManifest.xml
aapt2 compile --dir "$main/res" -o resources.zip
# Android 11 and later refuse a compressed resources.arsc.
aapt2 link -I "$tools/framework-res.apk" --manifest AndroidManifest.xml -0 arsc --warn-manifest-validation \
    --min-sdk-version $MIN_SDK --target-sdk-version $TARGET_SDK \
    --version-code "$version_code" --version-name "$version_name" \
    --java generated --custom-package org.hundi -o app.apk resources.zip 2>link.log ||
    echo "error: aapt2 could not link the resources" >>link.log
# This aapt2 predates <queries>, which it still packages, and parts of the framework's table. Other warnings are errors.
if grep -vE "warn: unexpected element <queries> found in <manifest>|Unknown chunk type" link.log >&2; then
    exit 1
fi
python3 "$here/manifest.py" audit app.apk

# android.jar is that of the oldest supported Android, java.* included, so a newer call does not compile.
# The dexer reads only Java 8, which javac calls obsolete under `options`.
mapfile -d '' sources < <(find "$main/java" generated -name '*.java' -print0 | sort -z)
javac -encoding UTF-8 -source 8 -target 8 -Xlint:all,-options -Werror -bootclasspath "$tools/android.jar" \
    -classpath classes -d classes "${sources[@]}"
grep -oP '<(application|activity|service|receiver|provider)\s[^>]*?android:name="\K[^"]+' AndroidManifest.xml |
    while read -r class; do
        [ ! -f "classes/${class//.//}.class" ] || continue
        echo "error: AndroidManifest.xml names $class, which does not exist" >&2
        exit 1
    done
java -cp "$tools/dx.jar" com.android.dx.command.Main --dex --min-sdk-version=$DEX_SDK --output=classes.dex classes
dexdump -c classes.dex >/dev/null
aapt add app.apk classes.dex >/dev/null

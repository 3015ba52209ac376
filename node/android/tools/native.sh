#!/usr/bin/env bash
# native.sh ABI PROFILE BUILD_DIR OUT: builds libhundi_android.so with Debian's clang and lld, without the NDK, and
# writes a stripped copy to OUT/ABI. Android's libraries are empty at link time; check the result with imports.py.
set -euo pipefail

API=29
PAGE_BYTES=16384
LIBRARY=libhundi_android.so
SYSTEM_LIBRARIES=(c m dl log android)

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
abi=$1 profile=$2 build=$(realpath -m "$3") out=$(realpath -m "$4")
cd "$here/../../.."

link=(
    "-soname=$LIBRARY" --hash-style=gnu --build-id=sha1 --no-rosegment
    "-zmax-page-size=$PAGE_BYTES" "-zcommon-page-size=$PAGE_BYTES" -zrelro -znow -znoexecstack -ztext -znodelete
    --no-as-needed "${SYSTEM_LIBRARIES[@]/#/-l}"
)
case $abi in
arm64-v8a)
    target=aarch64-linux-android
    # The NDK applies this workaround too; many cheap phones have that processor.
    link+=(--fix-cortex-a53-843419)
    ;;
armeabi-v7a) target=armv7-linux-androideabi ;;
x86_64) target=x86_64-linux-android ;;
*)
    echo "error: unknown ABI '$abi'" >&2
    exit 2
    ;;
esac

# The folder is named after its sources, so that Cargo links again when they change.
sysroot=$build/sysroot/$abi-$(cat "$here"/runtime/*.c | sha256sum | cut -c1-12)
mkdir -p "$sysroot" "$out/$abi"
cc=(clang "--target=$target$API" -fPIC -O2 -Wall -Wextra -Werror -fvisibility=hidden -ffunction-sections)
for name in "${SYSTEM_LIBRARIES[@]}"; do
    "${cc[@]}" -fuse-ld=lld -shared -nostdlib -x c /dev/null "-Wl,-soname,lib$name.so" -o "$sysroot/lib$name.so"
done
"${cc[@]}" -c "$here/runtime/crt.c" -o "$sysroot/crt.o"
"${cc[@]}" -c "$here/runtime/unwind.c" -o "$sysroot/unwind.o"
llvm-ar rc "$sysroot/libunwind.a" "$sysroot/unwind.o"
link+=("$sysroot/crt.o")

export TARGET_CC=clang TARGET_AR=llvm-ar CC_SHELL_ESCAPED_FLAGS=1
export TARGET_CFLAGS="--target=$target$API -nostdlibinc -DRING_CORE_NOSTDLIBINC -fstack-protector-strong \
-isystem ${here@Q}/runtime/include"
# These apply to dependencies too, because Cargo links those that also declare a cdylib.
rustflags=(-Cpanic=abort -Clinker=ld.lld -Clinker-flavor=ld.lld "-Lnative=$sysroot")
CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${rustflags[*]}") \
    cargo rustc --locked --package hundi-android --lib --crate-type cdylib --profile "$profile" \
    --target "$target" --target-dir "$build" -- "${link[@]/#/-Clink-arg=}"

case $profile in
dev | test) folder=debug ;;
bench) folder=release ;;
*) folder=$profile ;;
esac
llvm-strip -o "$out/$abi/$LIBRARY" "$build/$target/$folder/$LIBRARY"

"""Checks that Android 10 (API 29) can load the native library.

The library is linked against empty system libraries, so the linker reports no
missing symbol. Debian does not package bionic's symbol lists; imports.txt holds
the names that we import, each verified against them.

  imports.py check Native.java LIBRARY...  imports, JNI exports and ELF layout
  imports.py update MAPS LIBRARY...        rewrite imports.txt for these ABIs
  imports.py verify MAPS                   compare imports.txt with the maps

MAPS is a folder with these files from https://android.googlesource.com/platform,
tag android-10.0.0_r36:

  bionic           libc/libc.map.txt, libm/libm.map.txt, libdl/libdl.map.txt
  frameworks/base  native/android/libandroid.map.txt
  system/core      liblog/liblog.map.txt
"""

import re
import subprocess
import sys
from pathlib import Path

API = 29
PAGE_BYTES = 16384
LIST = Path(__file__).with_name("imports.txt")
HEADER = f"# Imported symbols that API {API} provides, by architecture. Written by imports.py update.\n"
SYSTEM_LIBRARIES = ("libc", "libm", "libdl", "liblog", "libandroid")
MACHINES = {"AArch64": "arm64", "ARM": "arm", "Advanced Micro Devices X86-64": "x86_64"}
ARCHITECTURES = {"arm", "arm64", "x86", "x86_64", "mips", "mips64", "riscv64"}
CODENAMES = {"L": 21, "M": 23, "N": 24, "O": 26, "P": 28, "Q": 29}
PRIVATE_TAGS = {"apex", "llndk", "vndk", "systemapi", "platform-only", "future"}

Symbols = dict[str, set[str]]  # By architecture.


class Library:
    """What the dynamic linker sees of a shared library."""

    def __init__(self, path: Path) -> None:
        self.headers = subprocess.check_output(["llvm-readelf", "-hldW", path], text=True)
        self.arch = MACHINES[re.findall(r"Machine: +(.+)", self.headers)[0]]
        symbols = subprocess.check_output(["llvm-nm", "-D", path], text=True)
        # Weak imports ("w") may be absent: their callers test them for null.
        self.imports: set[str] = set(re.findall(r" U ([^@\s]+)", symbols))
        self.exports: set[str] = set(re.findall(r" T ([^@\s]+)", symbols))


def is_available(comment: str, arch: str) -> bool:
    """Whether the tags in a map file's comment allow an app to use the symbol."""
    tags = {key: value for key, _, value in (tag.partition("=") for tag in comment.split())}
    since = tags.get(f"introduced-{arch}", tags.get("introduced", "0"))
    level = int(since) if since.isdigit() else CODENAMES.get(since, API + 1)
    only = ARCHITECTURES.intersection(tags)
    return level <= API and (not only or arch in only) and PRIVATE_TAGS.isdisjoint(tags)


def parse_map(text: str, arch: str) -> set[str]:
    symbols = set()
    is_public = False
    for line in text.splitlines():
        code, _, comment = line.partition("#")
        if "{" in code:
            is_internal = re.search("PRIVATE|PLATFORM|DEPRECATED", code)
            is_public = not is_internal and is_available(comment, arch)
        elif "local:" in code or "}" in code:
            is_public = False
        elif ";" in code and is_public and is_available(comment, arch):
            symbols.add(code.strip(" \t;"))
    return symbols


def read_list(path: Path) -> Symbols:
    symbols: Symbols = {arch: set() for arch in MACHINES.values()}
    for line in path.read_text().splitlines():
        words = line.partition("#")[0].split()
        for arch in words[1:]:
            symbols[arch].add(words[0])
    return symbols


def verify(symbols: Symbols, maps: Path) -> list[str]:
    text = "\n".join((maps / f"{name}.map.txt").read_text() for name in SYSTEM_LIBRARIES)
    return [
        f"API {API} on {arch} has no public symbol {name}: remove the code that uses it"
        for arch, names in symbols.items()
        for name in sorted(names - parse_map(text, arch))
    ]


def update(path: Path, maps: Path, libraries: list[Library]) -> list[str]:
    """Rewrites the list for the libraries' architectures, unless Android lacks an import."""
    symbols = read_list(path)
    for arch in {it.arch for it in libraries}:
        symbols[arch] = {name for it in libraries if it.arch == arch for name in it.imports}
    problems = verify(symbols, maps)
    if not problems:
        names = sorted({name for names in symbols.values() for name in names})
        rows = ([name, *(arch for arch in symbols if name in symbols[arch])] for name in names)
        path.write_text(HEADER + "".join(" ".join(row) + "\n" for row in rows))
    return problems


def import_problems(library: Library, verified: Symbols) -> list[str]:
    unknown = ", ".join(sorted(library.imports - verified[library.arch]))
    advice = "verify them with `imports.py update` (python3 node/android/tools/imports.py --help)"
    return [f"imports not known to exist in API {API}: {unknown}; {advice}"] if unknown else []


def export_problems(library: Library, native_java: str) -> list[str]:
    code = re.sub(r"/\*.*?\*/|//[^\n]*", "", native_java, flags=re.DOTALL)
    methods = re.findall(r"\bnative\s[^;(]*?(\w+)\s*\(", code)
    if not methods:
        return ["found no native method in Native.java"]
    names = {"Java_org_hundi_Native_" + method.replace("_", "_1") for method in methods}
    return [f"{name} is not exported; Native.java needs it" for name in sorted(names - library.exports)]


def layout_problems(library: Library) -> list[str]:
    headers = library.headers
    alignments = re.findall(r"^ +LOAD .* (0x\w+)$", headers, re.MULTILINE)
    needed = set(re.findall(r"Shared library: \[(.*)\]", headers))
    requirements = {
        "16 KB page alignment": alignments and all(int(it, 16) >= PAGE_BYTES for it in alignments),
        "RELRO": "GNU_RELRO" in headers,
        "immediate binding": "BIND_NOW" in headers,
        "a GNU hash table": "(GNU_HASH)" in headers,
        "a soname": "(SONAME)" in headers,
        "no executable stack or writable code": "GNU_STACK" in headers and " RWE " not in headers,
        "no text relocations": "TEXTREL" not in headers,
        "no RELR relocations (API 30)": "(RELR)" not in headers,
        "no static TLS": "STATIC_TLS" not in headers,
        "exactly the system libraries": needed == {f"{name}.so" for name in SYSTEM_LIBRARIES},
    }
    return [f"must be linked with {name}" for name, is_met in requirements.items() if not is_met]


def check(path: Path, native_java: Path) -> list[str]:
    library = Library(path)
    problems = import_problems(library, read_list(LIST))
    problems += export_problems(library, native_java.read_text(encoding="utf8"))
    problems += layout_problems(library)
    return [f"{path}: {problem}" for problem in problems]


def main() -> None:
    problems = []
    match sys.argv[1:]:
        case ["check", java, *paths] if paths:
            problems = [problem for path in paths for problem in check(Path(path), Path(java))]
        case ["update", maps, *paths] if paths:
            problems = update(LIST, Path(maps), [Library(Path(path)) for path in paths])
        case ["verify", maps]:
            problems = verify(read_list(LIST), Path(maps))
        case ["--help" | "-h"]:
            print(__doc__)
        case _:
            sys.exit(__doc__)
    if problems:
        sys.exit("\n".join(f"error: {problem}" for problem in problems))


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")

"""Compiles the app and its harness for Robolectric, and reports the line coverage of the app's Java."""

import shutil
import subprocess
import zipfile
from pathlib import Path
from xml.etree import ElementTree

from testnet.android.support import GROUPS_WASM, HERE, PROGRAMS, ROOT, TOOLS

JARS = TOOLS / "robolectric"
APP = ROOT / "node/android/app/src/main/java"
APP_ID = "org.hundi.wallet"
# The origin is part of the build. Each test has its own network namespace, so the port is free.
PORT = 8080
COVERAGE_MIN = 0.85
OPENED_PACKAGES = ("java.lang", "java.util", "java.io", "java.net", "java.security", "java.text", "jdk.internal.access")


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def jar(pattern: str) -> Path:
    return next(JARS.glob(f"{pattern}.jar"))


def class_path(out: Path) -> str:
    entries = out / "harness", out / "classes", JARS / "lib/*", jar("android-all-16-*"), jar("org.jacoco.agent-*")
    return ":".join(map(str, entries))


def build(out: Path) -> None:
    """Fills an empty folder."""
    steps = ROOT / "node/android/tools/app.sh"
    run("bash", steps, TOOLS / "android", out, f"http://localhost:{PORT}", "hundi", APP_ID, 1, "test")
    with zipfile.ZipFile(out / "app.apk", "a") as apk:
        apk.write(GROUPS_WASM, "assets/groups.wasm")

    # Robolectric's Bluetooth never calls back. So the radio is compiled again, against the stand-in.
    sources = [*APP.glob("org/hundi/radio/*.java"), *HERE.glob("java/android/bluetooth/**/*.java")]
    sources += [HERE / f"java/harness/{name}.java" for name in ("Air", "Json", "Rules", "Settings")]
    (out / "renamed").mkdir()
    for source in sources:
        (out / "renamed" / source.name).write_text(source.read_text().replace("android.bluetooth", "standin.bluetooth"))
    shutil.rmtree(out / "classes/org/hundi/radio")
    sources = [*out.glob("renamed/*.java"), *HERE.glob("robolectric/java/**/*.java")]
    lints = "-Xlint:all,-classfile,-path,-removal"
    run(JARS / "jdk/bin/javac", "-proc:none", lints, "-Werror", "-cp", class_path(out), "-d", out / "harness", *sources)
    shutil.move(out / "harness/org/hundi/radio", out / "classes/org/hundi")

    configuration = out / "harness/com/android/tools/test_config.properties"
    configuration.parent.mkdir(parents=True)
    configuration.write_text(
        f"android_merged_manifest={out}/AndroidManifest.xml\nandroid_resource_apk={out}/app.apk\n"
        "android_custom_package=org.hundi\n"
    )
    run("cc", "-shared", "-fPIC", "-O2", "-Wall", "-Werror", "-o", out / "sleep.so", HERE / "robolectric/sleep.c")


def java_command(out: Path, sdk: int) -> list[object]:
    """The command of one process of the app, without its own properties and main class."""
    coverage = f"destfile={out}/coverage.exec,includes=org.hundi.*,inclnolocationclasses=true"
    return [
        JARS / "jdk/bin/java",
        *("-Xmx768m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"),
        *("--enable-native-access=ALL-UNNAMED", "-Dstdout.encoding=UTF-8"),
        *(f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in OPENED_PACKAGES),
        f"-javaagent:{jar('org.jacoco.agent-*')}={coverage}",
        *("-Drobolectric.offline=true", f"-Drobolectric.dependency.dir={JARS}", f"-Drobolectric.enabledSdks={sdk}"),
        *("-Drobolectric.conscryptMode=OFF", "-Drobolectric.graphicsMode=NATIVE", f"-Dphone.sdk={sdk}"),
        *(f"-Djava.library.path={PROGRAMS}", "-cp", class_path(out)),
    ]


def report_coverage(out: Path, html: Path) -> bool:
    """Prints the share of lines that ran, and returns whether it is enough."""
    inputs = out / "coverage.exec", "--classfiles", out / "classes/org/hundi", "--sourcefiles", APP
    outputs = "--quiet", "--xml", out / "coverage.xml", "--html", html
    run(JARS / "jdk/bin/java", "-jar", jar("org.jacoco.cli-*"), "report", *inputs, *outputs)
    files = [it for it in ElementTree.parse(out / "coverage.xml").iter("sourcefile") if it.get("name") != "R.java"]
    counters = [counter for file in files for counter in file.findall("counter[@type='LINE']")]
    covered, missed = (sum(int(it.attrib[kind]) for it in counters) for kind in ("covered", "missed"))
    share = covered / (covered + missed)
    print(f"Java line coverage: {share:.1%} of {covered + missed} lines, at least {COVERAGE_MIN:.0%} needed\n{html}/index.html")
    return share >= COVERAGE_MIN

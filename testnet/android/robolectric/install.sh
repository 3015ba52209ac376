#!/usr/bin/env bash
# install.sh DIR: downloads Robolectric, Android 10 and 16, and JaCoCo (about 750 MB) with Maven, and links DIR/jdk to a
# JDK 25 or later. testnet/install.sh calls this.
set -euo pipefail

JDK_MIN=25
PLUGIN=org.apache.maven.plugins:maven-dependency-plugin:3.11.0
ARTIFACTS=(
    org.robolectric:android-all:16-robolectric-13921718-2
    org.robolectric:android-all-instrumented:10-robolectric-5803371-i7
    org.robolectric:android-all-instrumented:16-robolectric-13921718-2-i7
    org.jacoco:org.jacoco.agent:0.8.16:jar:runtime
    org.jacoco:org.jacoco.cli:0.8.16:jar:nodeps
)

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mkdir -p "$1/lib"
cd "$1"

link_jdk() {
    local home version
    for home in "${JAVA_HOME:-}" /usr/lib/jvm/*; do
        version=$(sed -n 's/^JAVA_VERSION="\([0-9]*\).*/\1/p' "$home/release" 2>/dev/null) || continue
        if [[ -x $home/bin/javac && ${version:-0} -ge $JDK_MIN ]]; then
            ln -sfn "$home" jdk
            return
        fi
    done
    if command -v micromamba >/dev/null && micromamba create -y -q -p "$PWD/conda" -c conda-forge openjdk=25; then
        ln -sfn conda/lib/jvm jdk
        return
    fi
    echo "error: this suite needs a JDK $JDK_MIN or later. Install one and set JAVA_HOME, or install micromamba" >&2
    exit 1
}

maven() {
    mvn --batch-mode --quiet --strict-checksums --file "$here/pom.xml" "$@"
}

link_jdk
maven "$PLUGIN:copy-dependencies" -DoutputDirectory="$PWD/lib" -DmarkersDirectory="$PWD/markers"
for artifact in "${ARTIFACTS[@]}"; do
    maven "$PLUGIN:copy" -Dartifact="$artifact" -DoutputDirectory="$PWD"
done
for archive in lib/*.aar; do
    jdk/bin/jar --extract --file "$archive" classes.jar
    mv classes.jar "${archive%.aar}.jar"
    rm "$archive"
done

//! Test prerequisites and their detection. `testnet/install.sh` installs each one under the same
//! name.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A tool or system capability that some tests require.
#[derive(Debug)]
pub(crate) struct Need {
    pub(crate) name: &'static str,
    /// Installation hint shown to the user.
    pub(crate) hint: &'static str,
    /// Checks whether the prerequisite is available, given the directory of test-only tools.
    pub(crate) is_met: fn(&Path) -> bool,
}

const fn need(name: &'static str, hint: &'static str, is_met: fn(&Path) -> bool) -> Need {
    Need { name, hint, is_met }
}

pub(crate) static NEEDS: &[Need] = &[
    need("chromium", "packages chromium-driver and chromium-headless-shell", |_| {
        on_path("chromedriver")
    }),
    need("firefox", "package firefox-esr, and geckodriver", |tools| {
        on_path("firefox-esr") && tools.join("geckodriver/.versions").is_file()
    }),
    need("webkit", "packages webkit2gtk-driver, gir1.2-webkit2-4.1, python3-gi and xvfb", |_| {
        on_path("WebKitWebDriver") && on_path("Xvfb") && shell("/usr/bin/python3 -c 'import gi'")
    }),
    need("page", "rustup target add wasm32-unknown-unknown", |_| {
        has_target("wasm32-unknown-unknown")
    }),
    need("axe", "axe-core, from npm", |tools| {
        tools.join("axe/node_modules/axe-core/axe.min.js").is_file()
    }),
    need("fonts", "package fonts-noto-core", |_| exists("/usr/share/fonts/truetype/noto")),
    need("xz", "package xz-utils", |_| on_path("xz")),
    need("hledger", "package hledger", |_| on_path("hledger")),
    need("dbus", "package dbus-daemon", |_| on_path("dbus-daemon")),
    need("netns", "root, and package iproute2", |_| {
        shell("ip netns add hundi-probe-$$ && ip netns delete hundi-probe-$$")
    }),
    need("mount", "root, loop devices, and packages e2fsprogs and python3", |_| {
        on_path("python3") && shell(MOUNT_PROBE)
    }),
    need("postgres", "package postgresql, or HUNDI_POSTGRES_BIN", |_| shell(POSTGRES_PROBE)),
    need("patroni", "packages etcd-server, python3-etcd, patroni, openssl and postgresql", |_| {
        ["etcd", "patroni", "openssl"].into_iter().all(on_path) && shell(POSTGRES_PROBE)
    }),
    need("pgbackrest", "package pgbackrest", |_| on_path("pgbackrest")),
    need("namespaces", "root or unprivileged user namespaces, and package iproute2", |_| {
        shell(NAMESPACES_PROBE)
    }),
    need("proxies", "packages caddy, nginx, age, openssl, curl and jq", |_| {
        ["caddy", "age", "openssl", "curl", "jq"].into_iter().all(on_path)
            && exists("/usr/sbin/nginx")
    }),
    need("seaweedfs", "micromamba, for SeaweedFS from conda-forge", |tools| {
        tools.join("seaweedfs/.versions").is_file()
    }),
    need("softhsm", "package softhsm2", |_| exists("/usr/lib/softhsm/libsofthsm2.so")),
    need(
        "brokers",
        "packages nats-server and rabbitmq-server, and their Python clients",
        |tools| {
            exists("/usr/sbin/nats-server")
                && exists("/usr/lib/rabbitmq/bin/rabbitmq-server")
                && tools.join("broker-clients").is_dir()
        },
    ),
    need("dpkg", "packages dpkg, binutils and systemd", |_| {
        ["dpkg-deb", "strip", "systemd-analyze"].into_iter().all(on_path)
    }),
    need("guest", "apt, and packages binutils and python3-pip", |_| {
        on_path("apt-get") && on_path("strip") && shell("python3 -m pip --version")
    }),
    need("jvm", "package default-jdk-headless, and Bumble from PyPI", |tools| {
        on_path("javac") && tools.join("bumble").is_dir()
    }),
    need("android", "bash node/android/tools/install.sh", |tools| {
        on_path("aapt2") && tools.join("android/android.jar").is_file()
    }),
    need("robolectric", "package maven, a JDK 25, and Robolectric from Maven Central", |tools| {
        tools.join("robolectric/.versions").is_file()
            && tools.join("robolectric/jdk/bin/java").is_file()
    }),
    need("shell-tools", "packages curl, jq and python3", |_| {
        ["curl", "jq", "python3"].into_iter().all(on_path)
    }),
    need("python-client", "openapi-python-client and standardwebhooks, from PyPI", |tools| {
        tools.join("python-client/.versions").is_file()
    }),
    need("typescript-client", "python3, and Hey API and standardwebhooks from npm", |tools| {
        on_path("python3") && tools.join("typescript-client/.versions").is_file()
    }),
    need("kubernetes", "kubernetes-validate, from PyPI", |tools| {
        on_path("python3") && tools.join("kubernetes/.versions").is_file()
    }),
    need("prometheus", "package prometheus", |_| on_path("prometheus")),
    need("schemathesis", "schemathesis, from PyPI", |tools| tools.join("schemathesis").is_dir()),
    need("previous-release", "a clone with its history, to build the previous release", |tools| {
        tools.join("previous-release/.versions").is_file()
    }),
    need(
        "rust-linters",
        "clippy, rustfmt, cargo-deny and the target x86_64-unknown-none",
        |tools| {
            shell("cargo clippy --version && cargo fmt --version")
                && has_target("x86_64-unknown-none")
                && tools.join("cargo-deny/bin/cargo-deny").is_file()
        },
    ),
    need("script-linters", "ESLint, TypeScript, Ruff, mypy and ShellCheck", |tools| {
        on_path("shellcheck")
            && tools.join("python-linters").is_dir()
            && tools.join("js-linters").is_dir()
    }),
];

const MOUNT_PROBE: &str = r#"dir=$(mktemp -d) && trap 'rm -rf "$dir"' EXIT && cd "$dir" && mkdir mounted &&
    truncate -s 4M image && mkfs.ext4 -q -F image && mount -o loop image mounted && umount mounted"#;

const NAMESPACES_PROBE: &str = r#"[ "$(id -u)" = 0 ] || set -- --map-current-user --keep-caps
    unshare "$@" --net --pid --fork --mount-proc ip link add name probe type veth"#;

/// Shell script that looks for PostgreSQL in the same places as the test cluster does.
const POSTGRES_PROBE: &str = r#"[ -n "$HUNDI_POSTGRES_BIN" ] && set -- "$HUNDI_POSTGRES_BIN" ||
        set -- "$(pg_config --bindir)" /usr/lib/postgresql/*/bin
    for bin; do [ -x "$bin/initdb" ] && [ -x "$bin/postgres" ] && exit 0; done
    exit 1"#;

pub(crate) fn named(name: &str) -> Option<&'static Need> {
    NEEDS.iter().find(|need| need.name == name)
}

fn on_path(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|dir| dir.join(program).is_file())
}

fn exists(path: &str) -> bool {
    Path::new(path).exists()
}

fn shell(script: &str) -> bool {
    let mut command = Command::new("sh");
    command.args(["-c", script]).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

fn has_target(target: &str) -> bool {
    let printed =
        Command::new("rustc").args(["--print", "target-libdir", "--target", target]).output();
    printed.is_ok_and(|it| PathBuf::from(String::from_utf8_lossy(&it.stdout).trim()).is_dir())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn install_script_covers_every_prerequisite() {
        let script = include_str!("../../install.sh");
        for Need { name, .. } in NEEDS {
            assert!(script.contains(&format!("\n    {name})")), "{name}");
        }
    }
}

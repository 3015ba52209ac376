//! Web wallet build: compiles the device to WebAssembly and bundles it with the wallet's assets for
//! a gateway to serve.

use crate::town::paths;
use anyhow::{Context, Result, bail, ensure};
use brotli::enc::BrotliEncoderParams;
use brotli::enc::backward_references::BrotliEncoderMode;
use flate2::Compression;
use flate2::write::GzEncoder;
use hundi_node::pages::{GROUPS, Page, WALLET};
use include_dir::include_dir;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The Rust compilation target for browsers.
pub const TARGET: &str = "wasm32-unknown-unknown";
/// Minimum size of a file that is worth precompressing, in bytes.
const COMPRESS_BYTES_MIN: usize = 256;

/// Browser-specific assets, which extend or override the shared wallet's.
static BROWSER_ASSETS: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/../../node/browser/page"));
/// The packages to compile to WebAssembly, with their output paths.
const MODULES: [(&str, &str); 2] =
    [("hundi-browser", "hundi.wasm"), ("hundi-groups", "groups/groups.wasm")];
/// Cargo setting that selects the custom `getrandom` backend in `node/groups/src/exports.rs`.
/// Automerge needs randomness, and a WebAssembly module has no built-in source.
const GETRANDOM_CONFIG: &str =
    r#"target.wasm32-unknown-unknown.rustflags=['--cfg', 'getrandom_backend="custom"']"#;

/// LLVM options that shrink the compressed engine by about a tenth, because calls compress better
/// than inlined copies and functions. All inlining costs are scaled up to weaken LLVM's fixed bonus
/// for inlining a function's last call site.
const SIZE_OPTIONS: [(&str, u32); 6] = [
    ("max-store-memcpy", 1),
    ("max-store-memmove", 1),
    ("max-store-memset", 1),
    ("inline-instr-cost", 1_500),
    ("inline-call-penalty", 7_500),
    ("inline-threshold", 1_500),
];

/// Builds the web wallet into `dir`, replacing any previous build. Cargo uses a separate target
/// directory, so that other builds are not blocked by its lock.
///
/// # Errors
/// Fails if compilation or writing fails, or if `dir` holds unrelated files.
pub fn make(dir: &Path) -> Result<()> {
    make_with(dir, "page", Compression::best())
}

/// Like [`make`], but compiles faster and produces a larger wallet. Intended for tests.
///
/// # Errors
/// See [`make`].
pub fn make_quickly(dir: &Path) -> Result<()> {
    make_with(dir, "test-page", Compression::none())
}

fn make_with(dir: &Path, profile: &str, level: Compression) -> Result<()> {
    let is_used = fs::read_dir(dir).is_ok_and(|mut files| files.next().is_some());
    ensure!(
        !is_used || MODULES.iter().any(|(_, name)| dir.join(name).exists()),
        "{} holds other files, which the wallet would replace: name a new directory",
        dir.display()
    );
    let fresh = dir.with_file_name(format!("page-{}", std::process::id()));
    for (package, name) in MODULES {
        let code = compile(package, profile, &paths::page_build()?)?;
        let code = fs::read(&code).with_context(|| format!("cannot read {}", code.display()))?;
        write(&fresh.join(name), &code, level)?;
    }
    let files = [(&WALLET, ""), (&BROWSER_ASSETS, ""), (&GROUPS, "groups/")].into_iter().flat_map(
        |(page, folder)| {
            page.files().into_iter().map(move |(name, bytes)| (format!("{folder}{name}"), bytes))
        },
    );
    for (name, bytes) in files {
        let script = str::from_utf8(bytes)
            .ok()
            .filter(|_| name.ends_with(".js") || name.ends_with(".css"))
            .map(strip_comments);
        write(&fresh.join(name), script.as_ref().map_or(bytes, String::as_bytes), level)?;
    }
    write(&fresh.join("third-party-notices.txt"), &notices()?, level)?;
    // Move the finished build into place, so that readers never see a mix of old and new files.
    if dir.exists() {
        fs::remove_dir_all(dir).with_context(|| format!("cannot replace {}", dir.display()))?;
    }
    fs::rename(&fresh, dir).with_context(|| format!("cannot write {}", dir.display()))
}

/// Returns the licences of the third-party code in the wallet.
fn notices() -> Result<Vec<u8>> {
    let mut script = Command::new("bash");
    script.args([concat!(env!("CARGO_MANIFEST_DIR"), "/../notices.sh"), TARGET]);
    script.args(MODULES.iter().flat_map(|(package, _)| ["--package", package]));
    let output = script.stderr(Stdio::inherit()).output().context("cannot start bash")?;
    ensure!(output.status.success(), "cannot collect the wallet's third-party notices: see above");
    Ok(output.stdout)
}

/// Strips indentation and comment lines from JavaScript or CSS, which saves a fifth of the download.
/// Preserves line numbers and licence comments (`/*!`).
fn strip_comments(script: &str) -> String {
    let mut is_inside = false;
    let line = |line: &str| {
        let mut code = line.trim_start();
        let begins = code.starts_with("/*") && !code.starts_with("/*!");
        if is_inside || begins {
            let behind = code.split_once("*/").map(|(_, behind)| behind);
            (is_inside, code) = (behind.is_none(), behind.unwrap_or_default());
        }
        format!("{}\n", if code.starts_with("//") { "" } else { code })
    };
    script.lines().map(line).collect()
}

fn write(path: &Path, bytes: &[u8], level: Compression) -> Result<()> {
    let failed = || format!("cannot write {}", path.display());
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder).with_context(failed)?;
    }
    fs::write(path, bytes).with_context(failed)?;
    let packed = path.with_added_extension("gz");
    if bytes.len() < COMPRESS_BYTES_MIN || path.ends_with("keeper.js") {
        return Ok(());
    }
    if level == Compression::best() {
        fs::write(path.with_added_extension("br"), brotli(path, bytes)?).with_context(failed)?;
    }
    let mut packer = GzEncoder::new(Vec::new(), level);
    packer.write_all(bytes)?;
    fs::write(&packed, packer.finish()?).with_context(failed)
}

/// Compresses the file at `path`, whose content is `bytes`, as the gateway serves it.
///
/// # Errors
/// Fails if the encoder does.
pub fn brotli(path: &Path, bytes: &[u8]) -> Result<Vec<u8>> {
    let (mut params, mut compressed) = (BrotliEncoderParams::default(), Vec::new());
    if path.extension().is_some_and(|it| it == "wasm") {
        // The default context model is made for text.
        params.mode = BrotliEncoderMode::BROTLI_FORCE_LSB_PRIOR;
    }
    brotli::BrotliCompress(&mut &*bytes, &mut compressed, &params)?;
    Ok(compressed)
}

/// Returns the [`SIZE_OPTIONS`] that this compiler supports, since they are not a stable interface.
fn size_options() -> impl Iterator<Item = String> {
    let help = Command::new("rustc").arg("-Cllvm-args=--help-hidden").output();
    let help = help.map(|it| String::from_utf8_lossy(&it.stdout).into_owned()).unwrap_or_default();
    let known =
        SIZE_OPTIONS.into_iter().filter(move |(name, _)| help.contains(&format!("--{name}=")));
    known.map(|(name, value)| format!("-Cllvm-args=--{name}={value}"))
}

fn compile(package: &str, profile: &str, target: &Path) -> Result<PathBuf> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(&cargo);
    command.args(["rustc", "--profile", profile, "--target", TARGET, "--config", GETRANDOM_CONFIG]);
    command.args(["--package", package, "--lib"]);
    command
        .arg("--manifest-path")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../Cargo.toml"));
    command.arg("--target-dir").arg(target);
    // Without `--compress-relocations`, the linker pads every relocated address to full width.
    command.args(["--crate-type", "cdylib", "--", "-Clink-arg=--compress-relocations"]);
    if (package, profile) == ("hundi-browser", "page") {
        command.args(size_options());
    }
    command.stdin(Stdio::null()).stdout(Stdio::null());
    let status = command.status().with_context(|| format!("cannot start {}", cargo.display()))?;
    if !status.success() {
        bail!(
            "cannot compile the web wallet: see above. `rustup target add {TARGET}` installs the required target"
        );
    }
    let code = target.join(TARGET).join(format!("{profile}/{}.wasm", package.replace('-', "_")));
    ensure!(code.is_file(), "{} is missing", code.display());
    Ok(code)
}

#[cfg(test)]
mod tests {
    use super::{GROUPS, WALLET, strip_comments};
    use hundi_node::pages::Words;

    #[test]
    fn bill_splitting_translations_cover_all_wallet_languages() {
        let languages = GROUPS.languages();
        assert!(languages.iter().map(|it| it.0).eq(WALLET.languages().iter().map(|it| it.0)));
        assert!(languages.iter().all(|(_, words)| words.keys().eq(languages[0].1.keys())));
    }

    #[test]
    fn feature_translations_cover_all_wallet_languages() {
        let files = WALLET.files();
        let keys = |name: String| {
            Vec::from_iter(
                serde_json::from_slice::<Words>(files[name.as_str()]).unwrap().into_keys(),
            )
        };
        for folder in files.keys().filter_map(|name| name.strip_suffix("/app.js")) {
            for (tag, _) in WALLET.languages() {
                assert_eq!(
                    keys(format!("{folder}/words/{tag}.json")),
                    keys(format!("{folder}/words/en.json"))
                );
            }
        }
    }

    #[test]
    fn strip_comments_keeps_code_and_licences() {
        let script = "/*! MIT */\n// a\n  /**\n   * b\n   */\n  go(\"//x\"); // c\n/* d */ stay();";
        assert_eq!(strip_comments(script), "/*! MIT */\n\n\n\n\ngo(\"//x\"); // c\n stay();\n");
    }
}

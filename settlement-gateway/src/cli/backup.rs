//! The encrypted copies that an operator makes by hand: `backup` and `account export`. Also opens
//! them for `rebuild`.

use super::rebuild::failure;
use super::run::SettingsArgs;
use anyhow::anyhow;
use clap::Args;
use hundi_gateway_operations::system::backups::LastBackup;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::keys::HSM_FILE;
use hundi_gateway_runtime::recovery::encrypted::{self, Readers};
use hundi_gateway_runtime::recovery::rebuild;
use hundi_gateway_types::base::clock::Clock;
use hundi_node::client::{Client, ClientError};
use hundi_node::command_line::{Failure, Report, paragraph, tell};
use hundi_node::home::Home;
use serde_json::json;
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::ErrorKind;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// Arguments of `backup`.
#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    /// Output file. An existing file is replaced only once the backup is complete.
    file: PathBuf,
    #[command(flatten)]
    sources: SettingsArgs,
}

/// Arguments of `account export`.
#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// Output file.
    file: PathBuf,
    /// Write unencrypted JSON, for another program to read.
    #[arg(long)]
    plain: bool,
}

pub(super) fn backup(home: &Home, args: BackupArgs) -> Result<Report, Failure> {
    let BackupArgs { file, sources } = args;
    replace(&file, |output| {
        match Client::find(home).and_then(|it| it.patient().download("/v1/backup", output)) {
            Err(ClientError::Home(_) | ClientError::Unreachable { .. }) => {
                let (settings, _) = sources.load_settings(home, Vec::new())?;
                back_up_stopped(home, &settings, output)
            }
            downloaded => Ok(downloaded?),
        }
    })?;
    LastBackup::record_manual(home.dir(), Clock::system().now());
    let done = format!(
        "backed up the journal and customer database to {}. It contains no keys: back those up separately",
        file.display()
    );
    report(home, &file, &done)
}

fn back_up_stopped(home: &Home, settings: &Settings, output: &mut File) -> Result<(), Failure> {
    let readers = Readers::by_hand((home, &settings.access), None, &settings.backups.recipients);
    let readers = readers.map_err(Failure::usage)?;
    // Fall back to TMPDIR: the gateway's disk may be full, which is when a backup matters most.
    let plain = rebuild::backup(home, settings, home.dir()).or_else(|own| {
        let private = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir();
        private.ok().and_then(|it| rebuild::backup(home, settings, it.path()).ok()).ok_or(own)
    });
    let written = readers.encrypt(plain.map_err(failure)?, output);
    written.map_err(|error| Failure::lacks(anyhow!("cannot write the backup ({error})")))
}

pub(super) fn export(home: &Home, client: &Client, args: ExportArgs) -> Result<Report, Failure> {
    let ExportArgs { file, plain } = args;
    let path = if plain { "/v1/accounts/export" } else { "/v1/backup/accounts" };
    replace(&file, |output| Ok(client.patient().download(path, output)?))?;
    let done = format!("wrote {}: store it separately from copies of the journal", file.display());
    report(home, &file, &done)
}

/// Replaces `file` with what `write` produces, once that is complete and durable.
fn replace(
    file: &Path,
    write: impl FnOnce(&mut File) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if file.is_dir() {
        return Err(Failure::usage(anyhow!("{} is a folder: name a file in it", file.display())));
    }
    let part = file.with_added_extension("part");
    let failed = |error| Failure::lacks(anyhow!("cannot write {} ({error})", part.display()));
    let created = match fs::remove_file(&part) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => OpenOptions::new().write(true).create_new(true).mode(0o600).open(&part),
    };
    let mut output = created.map_err(failed)?;
    let written = write(&mut output)
        .and_then(|()| output.sync_all().and_then(|()| fs::rename(&part, file)).map_err(failed));
    written.inspect_err(|_| drop(fs::remove_file(&part)))
}

/// Says which keys open `file`. Warns on standard error, which scripts seldom discard, if all of
/// them may be on this machine.
fn report(home: &Home, file: &Path, done: &str) -> Result<Report, Failure> {
    let bytes = file.metadata().map_err(Failure::lacks)?.len();
    let is_encrypted = encrypted::is_encrypted(file);
    let has_recipients = is_encrypted && encrypted::has_recipients(file).map_err(Failure::lacks)?;
    let keys = if home.dir().join(HSM_FILE).exists() {
        "a clone of the HSM".to_owned()
    } else {
        format!("a current copy of {}", home.dir().join("keys").display())
    };
    let warning = (is_encrypted && !has_recipients).then(|| {
        format!(
            "ONLY THE BANK'S KEYS OPEN THIS FILE. If they are lost with this machine, so is the file. Keep \
             {keys} elsewhere, or set `backup_recipients` and repeat this command"
        )
    });
    warning.iter().for_each(|it| tell(format_args!("hundi-gateway: {it}")));
    let protection = match (is_encrypted, has_recipients) {
        (false, _) => "It contains names, and is not encrypted",
        (true, false) => "It is encrypted to the bank's sealing key",
        (true, true) => "It is encrypted, and each key of `backup_recipients` opens it",
    };
    let json =
        json!({ "file": file, "bytes": bytes, "encrypted": is_encrypted, "warning": warning });
    Ok(Report::new(format!("{done}\n{}", paragraph("", protection)), json))
}

/// If `file` is encrypted, points it at a decrypted copy in `dir`, which the result deletes.
pub(super) fn decrypt(
    file: Option<&mut PathBuf>,
    identity: Option<&Path>,
    dir: &Path,
    sources: &SettingsArgs,
) -> Result<Option<NamedTempFile>, Failure> {
    let Some(file) = file.filter(|it| encrypted::is_encrypted(it)) else { return Ok(None) };
    let home = Home::open(dir).or_else(|_| Home::create(dir)).map_err(Failure::usage)?;
    let (settings, _) = sources.clone().load_settings(&home, Vec::new())?;
    // Later errors name this file.
    let prefix = format!("{}.decrypted-", file.file_name().unwrap_or_default().display());
    let plain = NamedTempFile::with_prefix_in(prefix, dir).map_err(Failure::lacks)?;
    encrypted::decrypt(file, identity, (&home, &settings.access), plain.path()).map_err(
        |error| {
            let has_other_key = identity.is_none()
                && error.kind() != std::io::ErrorKind::InvalidData
                && encrypted::has_recipients(file).unwrap_or(false);
            let advice = if has_other_key {
                ". Name a key of `backup_recipients` with --identity"
            } else if error.kind() == ErrorKind::InvalidData {
                ": use another one"
            } else {
                ""
            };
            Failure::usage(anyhow!("cannot decrypt {}: {error}{advice}", file.display()))
        },
    )?;
    plain.path().clone_into(file);
    Ok(Some(plain))
}

//! Key rotation and certificate commands, including signing with an offline root key.

use super::run::SettingsArgs;
use anyhow::anyhow;
use clap::{Subcommand, ValueEnum};
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::keys::certificates::{self, Certified, CertifyError, Request, Role};
use hundi_gateway_runtime::keys::{self, KeysError, Rotated};
use hundi_gateway_runtime::recovery::files::BankFiles;
use hundi_gateway_runtime::recovery::rebuild;
use hundi_gateway_types::dto::vouchers::Sheets;
use hundi_ledger::record::certificate::{Certificate, ROLE_ISSUE, ROLE_SETTLE};
use hundi_node::client::{Client, ClientError};
use hundi_node::command_line::{Failure, Report};
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Debug, Subcommand)]
pub(crate) enum KeyCommand {
    /// List the certificates of the signing keys.
    List,
    /// Rotate one of the bank's online keys.
    ///
    /// Restart every gateway within the overlap, which starts now, and back up the keys again.
    Rotate {
        /// Role of the key to rotate.
        #[arg(value_enum)]
        role: RoleName,
        /// Period for which the old key's signatures are still accepted. Restart the gateway within
        /// it.
        #[arg(long, value_name = "DURATION", default_value = "7d")]
        overlap: humantime::Duration,
        #[command(flatten)]
        sources: SettingsArgs,
    },
    /// Retire a stolen signing key for good.
    ///
    /// Devices then refuse whatever it has signed, whatever the date. After a restart, the gateway
    /// signs the bank's records again. A key that is still in use is also rotated.
    Retire {
        /// Number of the key's certificate, from `key list`.
        #[arg(value_parser = parse_number)]
        certificate: u16,
        #[command(flatten)]
        sources: SettingsArgs,
    },
    /// Sign a certificate request with this directory's root key.
    Certify {
        /// Request file written by `init` or `key rotate`.
        request: PathBuf,
        /// The file to write the certificates to.
        certificates: PathBuf,
    },
    /// Install certificates signed on the root key's machine.
    Install {
        /// File written by `key certify`.
        certificates: PathBuf,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum RoleName {
    /// Signs devices' offline spending allowances and the orders that freeze a device.
    Issue,
    /// Signs settlement confirmations and the bank's periodic announcements.
    Settle,
    /// Decrypts data that devices encrypt for the bank. It has no certificate: devices get the
    /// public key with their offline spending allowances.
    Sealing,
}

pub(super) fn execute(dir: &Path, command: KeyCommand) -> Result<Report, Failure> {
    let sources = match &command {
        KeyCommand::Rotate { sources, .. } | KeyCommand::Retire { sources, .. } => sources.clone(),
        _ => SettingsArgs::from_environment(),
    };
    let lists = || {
        [certificates::CERTIFICATES_FILE, keys::HSM_FILE].map(|it| std::fs::read(dir.join(it)).ok())
    };
    let before = lists();
    let mut report = apply(dir, command)?;
    if lists() != before
        && let Err(Failure { error, .. }) = store_change(dir, sources)
    {
        report.text +=
            &format!("A restore would lack this change until a gateway starts: {error:#}\n");
    }
    Ok(report)
}

/// Copies changed lists of keys into the customer database, from which a restore takes them.
fn store_change(dir: &Path, sources: SettingsArgs) -> Result<(), Failure> {
    let home = Home::open(dir)?;
    // A running gateway stores them during its checks.
    match Client::find(&home).and_then(|it| it.get::<Value>("/v1/doctor")) {
        Err(ClientError::Home(_) | ClientError::Unreachable { .. }) => {
            let (settings, _) = sources.load_settings(&home, Vec::new())?;
            BankFiles::save_pending_stopped(&home, &settings).map_err(super::rebuild::failure)
        }
        checked => checked.map(drop).map_err(Failure::from),
    }
}

fn apply(dir: &Path, command: KeyCommand) -> Result<Report, Failure> {
    match command {
        KeyCommand::List => {
            let installed = certificates::load_installed(&Home::open(dir)?).map_err(failure)?;
            Ok(report(String::new(), installed.iter().map(|installed| &***installed)))
        }
        KeyCommand::Rotate { role, overlap, sources } => {
            let home = Home::open(dir)?;
            let (settings, _) = sources.load_settings(&home, Vec::new())?;
            let role = match role {
                RoleName::Issue => Role::Issue,
                RoleName::Settle => Role::Settle,
                RoleName::Sealing => {
                    let key = keys::rotate_sealing(&home, &settings.access).map_err(failure)?;
                    let shown =
                        format!("{key}\nRestart every gateway to use this key.\n{COPY_KEYS}");
                    return Ok(Report::new(shown, json!({ "sealing_key": key.to_string() })));
                }
            };
            check_no_pending_retirement(&home)?;
            check_no_vouchers_voided(&home, &settings, role)?;
            let rotated = keys::rotate(&home, &settings.access, role, *overlap);
            match rotated.map_err(certify_failure)? {
                Rotated::Certified(certified) => Ok(install_report(&[certified])),
                Rotated::Requested(request, path) => Ok(request_report(&request, &path)),
            }
        }
        KeyCommand::Retire { certificate, sources } => {
            retire(&Home::open(dir)?, certificate, sources)
        }
        KeyCommand::Certify { request, certificates } => {
            let home = Home::open_keys(dir)?;
            let request = Request::read(&request).map_err(certify_failure)?;
            let items = request.certify(&home).map_err(certify_failure)?;
            certificates::write(&certificates, &items).map_err(certify_failure)?;
            let shown = format!(
                "Signed for the network {}. Compare the keys with those that the gateway's machine \
                 showed.\n",
                request.network
            );
            Ok(report(shown, &request.drafts))
        }
        KeyCommand::Install { certificates } => {
            let home = Home::open(dir)?;
            let items = certificates::read(&certificates).map_err(certify_failure)?;
            let taken = certificates::install(&home, &home.network()?, &items);
            Ok(install_report(&taken.map_err(certify_failure)?))
        }
    }
}

fn parse_number(text: &str) -> Result<u16, &'static str> {
    text.parse().map_err(|_| "give the certificate's number, the first column of `key list`")
}

/// The time within which the gateway must restart after a retirement.
const RESTART_WITHIN: Duration = Duration::from_secs(7 * 86_400);

fn retire(home: &Home, number: u16, sources: SettingsArgs) -> Result<Report, Failure> {
    let (settings, _) = sources.load_settings(home, Vec::new())?;
    let before = certificates::load_installed(home).map_err(failure)?;
    let missing =
        || Failure::usage(anyhow!("this bank has no certificate {number}: see `key list`"));
    let stolen = before.iter().find(|it| it.number == number).ok_or_else(missing)?;
    if stolen.is_retired() {
        return Ok(report(
            "This key is already retired, from each gateway's next start on.\n".to_owned(),
            [&***stolen],
        ));
    }
    check_no_pending_retirement(home)?;
    let retired = keys::retire(home, &settings.access, stolen.key, RESTART_WITHIN);
    if let Rotated::Requested(request, path) = retired.map_err(certify_failure)? {
        return Ok(request_report(&request, &path));
    }
    let after = certificates::load_installed(home).map_err(failure)?;
    let changed = after.into_iter().filter(|it| it.is_retired() || !before.contains(it));
    Ok(install_report(&Vec::from_iter(changed)))
}

/// Refuses to replace a request to the offline root that retires a key, which would stay valid.
fn check_no_pending_retirement(home: &Home) -> Result<(), Failure> {
    let path = home.dir().join(certificates::REQUEST_FILE);
    let Ok(request) = Request::read(&path) else { return Ok(()) };
    let installed = certificates::load_installed(home).map_err(failure)?;
    let is_valid = |number| installed.iter().any(|it| it.number == number && !it.is_retired());
    match request.drafts.iter().find(|it| it.is_retired() && is_valid(it.number)) {
        None => Ok(()),
        Some(draft) => Err(Failure::refused(anyhow!(
            "the retirement of certificate {} is still waiting in {}: `key certify` and \
             `key install` it first, or delete that file to cancel it",
            draft.number,
            path.display()
        ))),
    }
}

/// Refuses a rotation that would evict the certificate of unredeemed vouchers. Paper cannot be signed
/// again.
fn check_no_vouchers_voided(home: &Home, settings: &Settings, role: Role) -> Result<(), Failure> {
    let Some(until) = keys::evicted_until(home, role).map_err(failure)? else { return Ok(()) };
    let listed = Client::find(home).and_then(|it| it.get_all::<Sheets>("/v1/vouchers", "sheets"));
    let open: Vec<(u32, u64)> = match listed {
        Err(ClientError::Home(_) | ClientError::Unreachable { .. }) => {
            let holds = rebuild::open_holds(home, settings).map_err(super::rebuild::failure)?;
            holds.iter().filter_map(|it| Some((it.terms.number()?, it.terms.opened_at))).collect()
        }
        listed => listed?.sheets.iter().map(|it| (it.sheet, it.created_at)).collect(),
    };
    let voided = Vec::from_iter(open.iter().filter(|(_, made)| *made <= until));
    let Some((sheet, _)) = voided.first() else { return Ok(()) };
    Err(Failure::refused(anyhow!(
        "devices would drop the certificate of voucher sheet {sheet} ({} affected in all): wait \
         until `voucher list` no longer shows it, or void it with `voucher stop`. For a stolen key, \
         use `key retire`",
        voided.len()
    )))
}

/// Formats a certificate request's keys and the steps for signing it with the offline root key.
pub(super) fn request_report(request: &Request, path: &Path) -> Report {
    let steps = format!(
        "The root key must sign {}. Copy this file to the root key's machine and run:\n  \
         hundi-gateway key certify request signed\n\
         After `setup`, add `--dir FOLDER/root`, where FOLDER was its --offline-keys.\n\
         Copy `signed` back to this machine and run:\n  \
         hundi-gateway key install signed\n\
         Both sides show these keys: compare them.\n",
        path.display()
    );
    let mut report = report(steps, &request.drafts);
    report.json["request"] = json!(path);
    report
}

/// The advice after any change of keys.
const COPY_KEYS: &str = "Before that, copy `certificates` and `hsm.json` (a trial bank: `keys/bank`) to any other gateway.\n\
                         Back up the keys and these files again: older copies cannot run this bank.\n";

fn install_report(certified: &[Certified]) -> Report {
    let shown = if certified.iter().any(|it| it.is_retired()) {
        format!(
            "Restart every gateway now: devices accept the retired key until then.\n{COPY_KEYS}"
        )
    } else if certified.iter().any(|it| !it.honours.is_empty()) {
        format!(
            "Restart every gateway within the overlap: seven days from `key rotate`, unless you \
             passed --overlap. After that, you must rotate again.\n{COPY_KEYS}"
        )
    } else {
        "The gateway will use these certificates at its next start.\n".to_owned()
    };
    report(shown, certified.iter().map(|certified| &***certified))
}

fn report<'a>(mut shown: String, all: impl IntoIterator<Item = &'a Certificate>) -> Report {
    let (all, mut values, mut seen) = (Vec::from_iter(all), Vec::new(), BTreeSet::new());
    let retired = BTreeSet::from_iter(all.iter().filter(|it| it.is_retired()).map(|it| it.number));
    for certificate in all {
        let roles = [(ROLE_ISSUE, "issue"), (ROLE_SETTLE, "settle")];
        let roles = roles.into_iter().filter(|(bit, _)| certificate.roles & bit != 0);
        let roles: Vec<&str> = roles.map(|(_, name)| name).collect();
        let honours = certificate.honours.iter();
        let bounds: Vec<Value> = honours
            .map(|it| json!({ "certificate": it.certificate, "epoch_last": it.epoch_last }))
            .collect();
        let key = if certificate.is_retired() {
            "retired".to_owned()
        } else {
            certificate.key.to_string()
        };
        shown += &format!("{:>5}  {:<6}  {key}", certificate.number, roles.join("+"));
        // Each certificate repeats the earlier ones' bounds.
        let honoured = certificate.honours.iter().filter(|it| !retired.contains(&it.certificate));
        for bound in honoured.filter(|it| seen.insert((it.certificate, it.epoch_last))) {
            shown +=
                &format!("\n       honours {} up to epoch {}", bound.certificate, bound.epoch_last);
        }
        shown.push('\n');
        values.push(json!({
            "number": certificate.number,
            "roles": roles,
            "key": certificate.key.to_string(),
            "honours": bounds,
            "retired": certificate.is_retired(),
        }));
    }
    Report::new(shown, json!({ "certificates": values }))
}

pub(super) fn failure(error: KeysError) -> Failure {
    match error {
        KeysError::Home(error) => error.into(),
        KeysError::Random(_) => Failure::lacks(error),
        error if error.may_pass() => Failure::lacks(error),
        error => Failure::usage(error),
    }
}

fn certify_failure(error: CertifyError) -> Failure {
    match error {
        CertifyError::Home(error) => error.into(),
        CertifyError::Keys(error) => failure(error),
        CertifyError::TooMany => Failure::refused(error),
        error => Failure::usage(anyhow!(error)),
    }
}

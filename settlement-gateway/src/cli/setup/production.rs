//! The `setup` command: creates a production bank with safe settings, and its proxy's configuration.

use super::rules::Rules;
use super::spares::{self, SPARE_BANKS_MAX, SpareArgs};
use super::{check_mirror, create, failure};
use crate::cli::run::{SettingsArgs, flag_setting};
use anyhow::{Context, anyhow, bail};
use axum::http::Uri;
use clap::Args;
use hundi_gateway_runtime::config::offsite::Address;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::keys::hsm::TokenLocation;
use hundi_gateway_runtime::keys::{self, KeyLocations, Membership, certificates};
use hundi_gateway_runtime::recovery::encrypted::{self, Identities};
use hundi_gateway_runtime::recovery::offsite::{Store, save_credentials};
use hundi_gateway_runtime::telemetry::stalls;
use hundi_ledger::id::BankNumber;
use hundi_node::command_line::{Failure, Report, paragraph, tell};
use hundi_node::home::Home;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use serde_json::json;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

const BANK: BankNumber = BankNumber(1);
const BACKUP_KEY: &str = "backup-key.txt";
const PIN: &str = "pin";
/// Marks the folders of a finished setup, so that no other bank gets its keys or its mirror.
const OWNER: &str = "bank.txt";

/// The samples, whose host names and ports are replaced.
const PROXIES: [(&str, &str); 2] = [
    ("Caddyfile", include_str!("../../../../docs/deploy/Caddyfile")),
    ("nginx.conf", include_str!("../../../../docs/deploy/nginx.conf")),
];

#[derive(Debug, Args)]
pub(crate) struct SetupArgs {
    /// The bank's name, as customers will see it, in at most 64 bytes. It cannot be changed.
    #[arg(long, value_name = "NAME")]
    name: String,
    /// The wallet's address, such as pay.example.org. It cannot be changed.
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    public_url: Site,
    /// The back office's address, such as desk.example.org:8443.
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    backoffice_url: Site,
    /// Time zone of the business day, such as Asia/Kolkata.
    #[arg(long, value_name = "ZONE")]
    time_zone: String,
    /// Calling code of phone numbers without one.
    #[arg(long, value_name = "CODE", default_value = "+91")]
    phone_country: String,
    /// Follow a regulator's rules for offline payments. This alone does not make a bank compliant.
    #[arg(long, value_enum, ignore_case = true, value_name = "COUNTRY")]
    rules: Option<Rules>,
    /// Folder on another disk, for the mirror, the operations file and the backups.
    #[arg(long, value_name = "DIR")]
    second_disk: PathBuf,
    /// Where to keep a copy in another building: s3://BUCKET/PREFIX, https://HOST/BUCKET/PREFIX, or
    /// a mounted folder. A bucket's credentials are read from the AWS variables.
    #[arg(long, value_name = "ADDRESS", value_parser = parse_offsite)]
    offsite: Option<Address>,
    /// Folder on a removable drive, for the root keys and the key of the backups.
    #[arg(long, value_name = "DIR")]
    offline_keys: PathBuf,
    /// The HSM's PKCS#11 module. Its PIN is read from standard input. Without an HSM, use --trial.
    #[arg(long, value_name = "MODULE", requires = "token", required_unless_present = "trial")]
    pkcs11: Option<PathBuf>,
    /// The label of the token in the HSM.
    #[arg(long, value_name = "LABEL", requires = "pkcs11")]
    token: Option<String>,
    /// Keep the signing keys in a file instead of an HSM. Not for real money.
    #[arg(long, conflicts_with = "pkcs11")]
    trial: bool,
    /// Bank numbers to reserve for later shards. None can be added afterwards.
    #[arg(long, value_name = "COUNT", default_value_t = 3)]
    #[arg(value_parser = clap::value_parser!(u8).range(..=SPARE_BANKS_MAX))]
    spare_banks: u8,
}

#[derive(Clone, Debug, PartialEq)]
struct Site {
    host: String,
    port: u16,
}

impl Site {
    fn url(&self) -> String {
        format!("https://{}:{}", self.host, self.port).trim_end_matches(":443").to_owned()
    }
}

fn parse_url(text: &str) -> Result<Site, &'static str> {
    let text = text.trim().to_lowercase();
    let text = text.trim_start_matches("https://").trim_end_matches('/');
    let is_name = text.contains(char::is_alphabetic)
        && text.chars().all(|it| it.is_ascii_alphanumeric() || ".-:".contains(it));
    let uri =
        text.parse::<Uri>().ok().filter(|it| is_name && it.port().is_some() == text.contains(':'));
    let site = uri.and_then(|it| {
        Some(Site { host: it.host()?.to_owned(), port: it.port_u16().unwrap_or(443) })
    });
    site.ok_or(
        "give an https address with a host name and no path, such as https://pay.example.org",
    )
}

/// Like the setting, but a folder's path may be relative.
pub(crate) fn parse_offsite(text: &str) -> Result<Address, &'static str> {
    match std::path::absolute(text) {
        Ok(folder) if !text.contains(":/") => Ok(Address::Folder(folder)),
        _ => text.parse(),
    }
}

/// Checks that the gateway could keep its off-site copy at `address`.
pub(crate) fn probe_offsite(home: &Home, address: &Address) -> anyhow::Result<()> {
    let probed = Store::open(address, home.dir()).and_then(|it| it.probe());
    probed.map_err(|error| anyhow!("cannot use {address}: {error}"))
}

pub(crate) fn execute(dir: &Path, args: SetupArgs) -> Result<Report, Failure> {
    let home = create(&std::path::absolute(dir).map_err(Failure::usage)?)?;
    let [second, offline] = check_folders(&home, &args).map_err(Failure::usage)?;
    if let Some(address) = &args.offsite {
        SettingsArgs::from_environment().load_settings(&home, Vec::new())?.0.install_proxy();
        probe_offsite(&home, address).map_err(Failure::usage)?;
        save_credentials(&home, address)?;
    }
    let settings = settings(&home, &args, [&second, &offline])?;
    let token = args.pkcs11.zip(args.token).map(|(module, token)| TokenLocation { module, token });
    if token.is_some() {
        home.replace(PIN, read_pin().map_err(Failure::usage)?.as_bytes())?;
    }
    let root = create(&offline.join("root"))?;
    let places = KeyLocations {
        hsm: token.map(|it| (it, home.dir().join(PIN))),
        root: Some(keys::make_root(&root).map_err(failure)?),
    };
    let reserved = SpareArgs::generated(args.spare_banks).reserve(&offline, &args.name, &[BANK])?;
    let peers = reserved.iter().map(|it| it.bank.clone()).collect();
    fs::create_dir_all(second.join("backups")).map_err(Failure::lacks)?;
    home.replace(keys::SETTINGS_FILE, settings.as_bytes())?;
    for (name, sample) in PROXIES {
        home.replace(name, fill(sample, [&args.public_url, &args.backoffice_url]).as_bytes())?;
    }

    let membership = Membership::New { network: args.name.clone(), bank: args.name, peers };
    let made = keys::init_with(&home, BANK, membership, places).map_err(failure)?;
    if let Some((request, path)) = &made.request {
        let signed =
            request.certify(&root).and_then(|it| certificates::install(&home, &made.network, &it));
        signed.map_err(Failure::lacks)?;
        fs::remove_file(path).map_err(Failure::lacks)?;
    }

    encrypted::name_network(&offline.join(BACKUP_KEY), made.network.id())
        .map_err(Failure::lacks)?;
    let owner = format!("This folder belongs to the bank of the network {}.\n", made.network.id());
    for folder in [&second, &offline] {
        fs::write(folder.join(OWNER), &owner).map_err(Failure::lacks)?;
    }

    let mut shown = format!("network      {}\n", made.network.id());
    let mut add = |label, text: String| shown += &paragraph(label, &text);
    add("settings     ", home.dir().join(keys::SETTINGS_FILE).display().to_string());
    add("proxy        ", format!("install Caddyfile or nginx.conf from {}", home.dir().display()));
    for (label, text) in args.rules.into_iter().flat_map(|it| it.describe(has_sms(&home))) {
        add(label, (*text).to_owned());
    }
    add("second disk  ", format!("{} gets the mirror and a daily backup", second.display()));
    match &args.offsite {
        Some(address) => {
            add("off-site     ", format!("{address} gets every change within seconds"))
        }
        None => add(
            "WARNING      ",
            "one fire or theft would take the books and every copy: set `offsite`".to_owned(),
        ),
    }
    add(
        "KEEP OFFLINE ",
        format!(
            "{} has the root keys, and the only key to the scheduled backups and the off-site copy. Copy it to a second drive, unplug both, and lock them away",
            offline.display()
        ),
    );
    let disk = |path: &Path| path.metadata().map(|it| it.dev()).ok();
    let far = if let Some(Address::Folder(folder)) = &args.offsite { Some(folder) } else { None };
    for folder in
        [&second, &offline].into_iter().chain(far).filter(|it| disk(it) == disk(home.dir()))
    {
        add("WARNING      ", format!("{} is on the same disk as the books", folder.display()));
    }
    if args.trial {
        add(
            "TRIAL        ",
            format!(
                "the signing keys are in {}, and in no backup: keep a copy in another building",
                home.dir().join("keys").display()
            ),
        );
    }
    add("next         ", "start the gateway, add two admins, and run `doctor`".to_owned());
    let json = json!({
        "network": made.network.id().to_string(),
        "bank": BANK.0,
        "demo": args.trial,
        "backup_key": offline.join(BACKUP_KEY),
        "spares": spares::to_json(&reserved),
    });
    Ok(Report::new(shown, json))
}

/// Whether the gateway would find an SMS provider. For a new bank, only the environment can name one.
fn has_sms(home: &Home) -> bool {
    let loaded = SettingsArgs::from_environment().load_settings(home, Vec::new());
    loaded.is_ok_and(|(settings, _)| settings.rails().is_ok_and(|it| it.sms.is_some()))
}

/// Returns the absolute paths of the second disk's and the offline keys' folders.
fn check_folders(home: &Home, args: &SetupArgs) -> anyhow::Result<[PathBuf; 2]> {
    let [second, offline] = [&args.second_disk, &args.offline_keys].map(|folder| {
        stalls::probe(folder).and_then(|()| folder.canonicalize()).map_err(|_| {
            anyhow!(
                "{} is missing or not writable: mount its disk, and create it for this user",
                folder.display()
            )
        })
    });
    let (second, offline) = (second?, offline?);
    if offline.starts_with(&second) || offline.starts_with(home.dir()) {
        bail!(
            "--offline-keys must be apart from the books and their backups: use a removable drive"
        );
    }
    if let Some(used) = [&second, &offline].into_iter().find(|it| it.join(OWNER).exists()) {
        bail!(
            "{} belongs to a bank that is already set up, and two banks must not share keys or a mirror: choose an empty folder. To recover that bank, see `restore`",
            used.display()
        );
    }
    Ok([second, offline])
}

/// Returns the validated settings file, and creates the backups' key.
fn settings(
    home: &Home,
    args: &SetupArgs,
    [second, offline]: [&Path; 2],
) -> Result<String, Failure> {
    if args.public_url == args.backoffice_url {
        return Err(Failure::usage(anyhow!(
            "the back office needs a host name or port of its own"
        )));
    }
    let path = |it: PathBuf| it.display().to_string();
    let key = offline.join(BACKUP_KEY);
    let recipient = encrypted::make_identity(&key).map_err(Failure::usage)?;
    Identities::read(&key)
        .map_err(Failure::usage)?
        .prove(home, std::slice::from_ref(&recipient))?;
    let mut all = vec![
        if args.trial {
            ("profile", "demo".into())
        } else {
            ("pin_file", path(home.dir().join(PIN)))
        },
        ("listen", "0.0.0.0:4001".into()),
        ("public", "127.0.0.1:8090".into()),
        ("public_url", args.public_url.url()),
        ("api", "127.0.0.1:8091".into()),
        ("backoffice_url", args.backoffice_url.url()),
        ("time_zone", args.time_zone.clone()),
        ("phone_country", args.phone_country.clone()),
        ("mirror", check_mirror(&second.join("mirror.sqlite"))?),
        ("operations_file", path(second.join("operations"))),
        ("backup_dir", path(second.join("backups"))),
        ("backup_recipients", recipient),
    ];
    all.extend(args.offsite.as_ref().map(|address| ("offsite", address.to_string())));
    let preset = args.rules.into_iter().flat_map(Rules::settings);
    all.extend(preset.map(|&(key, text)| (key, text.to_owned())));
    let given = all.iter().map(|(key, text)| flag_setting("an option", key, text.clone()));
    Settings::gather(given.collect()).map_err(Failure::usage)?;
    // A JSON string is also a TOML string.
    let mut lines =
        String::from_iter(all.iter().map(|(key, text)| format!("{key} = {}\n", json!(text))));
    let limits = args.rules.into_iter().flat_map(Rules::limits);
    lines.extend(limits.map(|(name, major)| format!("currency_limits.{name} = {major}\n")));
    Ok(format!("# /usr/share/hundi-gateway/gateway.toml explains every setting.\n{lines}"))
}

/// Puts the bank's two sites into a proxy's sample configuration.
fn fill(sample: &str, [public, desk]: [&Site; 2]) -> String {
    let word = |word: &str| match word.trim_end_matches([' ', ';']) {
        "443" => word.replace("443", &public.port.to_string()),
        "8443" => word.replace("8443", &desk.port.to_string()),
        "pay.example.org" => word.replace("pay.example.org", &public.host),
        "desk.example.org" => word.replace("desk.example.org", &desk.host),
        "https://pay.example.org" => public.url() + " ",
        "https://desk.example.org:8443" => desk.url() + " ",
        _ => word.to_owned(),
    };
    sample.split_inclusive([' ', ';', '\n']).map(word).collect()
}

/// Reads a line, without showing it in a terminal.
fn read_pin() -> anyhow::Result<String> {
    let terminal = tcgetattr(io::stdin()).ok();
    if let Some(mut silent) = terminal.clone() {
        silent.local_modes.remove(LocalModes::ECHO);
        tcsetattr(io::stdin(), OptionalActions::Flush, &silent)?;
        tell("Type the HSM's PIN:");
    }
    let line = io::stdin().lines().next();
    terminal.iter().try_for_each(|it| tcsetattr(io::stdin(), OptionalActions::Now, it))?;
    line.transpose()?.filter(|it| !it.is_empty()).context("give the HSM's PIN on standard input")
}

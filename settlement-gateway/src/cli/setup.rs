//! Initial setup commands: `init` creates the data directory and `root` creates the root key.

pub(super) mod production;
mod rules;
mod spares;

use super::run::SettingsArgs;
use anyhow::anyhow;
use clap::Args;
use hundi_gateway_runtime::keys::hsm::TokenLocation;
use hundi_gateway_runtime::keys::{self, HSM_FILE, InitError, KeyLocations, Membership, PeerBank};
use hundi_gateway_runtime::recovery::new_books;
use hundi_gateway_storage::journal::JournalLocation;
use hundi_gateway_storage::journal::postgres::Postgres;
use hundi_ledger::id::{BankNumber, PublicKey};
use hundi_node::command_line::{EXIT_USAGE, Failure, Report, paragraph};
use hundi_node::home::{Home, HomeError};
use hundi_node::pasted::text_of;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

/// Arguments of `init`.
#[derive(Debug, Args)]
pub(crate) struct InitArgs {
    /// Name of the payment network to create.
    #[arg(long, value_name = "NAME", required_unless_present_any = ["genesis", "books"])]
    network: Option<String>,
    /// This bank's number in the network.
    #[arg(long, value_name = "N", required_unless_present = "books")]
    bank: Option<u16>,
    /// This bank's name.
    #[arg(long, value_name = "NAME", required_unless_present_any = ["genesis", "books"])]
    name: Option<String>,
    /// Another bank in the network: its number, root public key (from `root`) and name.
    #[arg(long, value_name = "N:ROOT:NAME", value_parser = parse_peer)]
    peer_bank: Vec<PeerBank>,
    #[command(flatten)]
    spares: spares::SpareArgs,
    /// Join an existing payment network using its genesis file, which lists its banks and their
    /// root keys.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["network", "name", "peer_bank"])]
    genesis: Option<PathBuf>,
    /// Generate the running gateway's keys in an HSM through this PKCS#11 module. Without it, keys
    /// are stored in a file, which is allowed only for demos.
    #[arg(long, value_name = "MODULE", requires_all = ["token", "pin_file"])]
    pkcs11: Option<PathBuf>,
    /// The label of the token in the HSM.
    #[arg(long, value_name = "LABEL", requires = "pkcs11")]
    token: Option<String>,
    /// File containing the HSM's PIN, accessible only to its owner.
    #[arg(long, env = "HUNDI_GATEWAY_PIN_FILE", value_name = "FILE")]
    pin_file: Option<PathBuf>,
    /// Root public key, as printed by `root` on the machine that holds it [default: generate a root
    /// key here].
    #[arg(long, value_name = "ROOT")]
    root: Option<PublicKey>,
    /// Keep a synchronous copy of the books in this file, in a folder of its own on another disk.
    #[arg(long, value_name = "FILE")]
    mirror: Option<PathBuf>,
    /// Begin the books of a new bank whose files were copied here from the directory of its `init`.
    /// Run it once by hand, never at every start: it would hide the loss of the books.
    #[arg(long, conflicts_with_all = ["network", "bank", "name", "genesis", "pkcs11", "root", "mirror"])]
    books: bool,
}

pub(super) fn init(dir: &Path, args: InitArgs) -> Result<Report, Failure> {
    let Some(number) = args.bank.map(BankNumber).filter(|_| !args.books) else {
        return begin_books(&Home::open(dir)?, args.pin_file);
    };
    let place = args.pkcs11.clone().zip(args.token.clone());
    let place = place.map(|(module, token)| TokenLocation { module, token });
    let places = KeyLocations { hsm: place.zip(args.pin_file.clone()), root: args.root };
    let mirror = args.mirror.as_deref().map(check_mirror).transpose()?;
    args.spares.check(args.root.is_some())?;
    let mut membership = match args {
        InitArgs { genesis: Some(genesis), .. } => Membership::Existing { genesis },
        InitArgs { network: Some(network), name: Some(bank), peer_bank, .. } => {
            Membership::New { network, bank, peers: peer_bank }
        }
        _ => return Err(Failure::usage(anyhow!("give --network and --name, or --genesis"))),
    };
    let home = create(dir)?;
    let mut reserved = None;
    if let Membership::New { bank, peers, .. } = &mut membership {
        let taken = Vec::from_iter(peers.iter().map(|it| it.number).chain([number]));
        let spares = reserved.insert(args.spares.reserve(dir, bank, &taken)?);
        peers.extend(spares.iter().map(|it| it.bank.clone()));
    }
    let is_demo = places.hsm.is_none();
    let made = keys::init_with(&home, number, membership, places).map_err(failure)?;
    let network = made.network;
    let genesis = dir.join("genesis");
    let root = network.bank(number).map(|bank| bank.root.to_string()).unwrap_or_default();
    let mut shown = format!(
        "network {}\ngenesis {}\nbank    {number}, root {root}\n\n\
         Devices need the genesis file: hundi init --genesis {} --bank {number}\n",
        network.id(),
        genesis.display(),
        genesis.display(),
    );
    let requested =
        made.request.map(|(request, path)| super::keys::request_report(&request, &path));
    shown += &match &requested {
        Some(requested) => requested.text.clone(),
        None => format!(
            "The root key is in {}. It only signs certificates: move it to a machine without a \
             network.\n",
            dir.join("keys").join(keys::ROOT_FILE).display()
        ),
    };
    if is_demo {
        shown += "This is a demo: its secrets are in files. A real bank has them in an HSM (--pkcs11).\n";
    }
    let settings = dir.join(keys::SETTINGS_FILE);
    write_settings(&home, mirror.as_deref())?;
    let advice = match &mirror {
        Some(mirror) => format!(
            "The books are mirrored to {mirror}. Set `operations_file` too, by which a restore tells \
             that the mirror is current. Keep a copy of the keys on another machine."
        ),
        None => format!(
            "Add mirror = \"/OTHER/DISK/mirror.sqlite\" to {}. Without a mirror or PostgreSQL, only a \
             demo starts, and a lost disk loses changes since the last backup.",
            settings.display()
        ),
    };
    shown += &paragraph("", &advice);
    if let Some(reserved) = &reserved {
        shown += &format!("\n{}", spares::describe(reserved));
    }
    let mut json = json!({
        "mirror": mirror,
        "network": network.id().to_string(),
        "genesis": genesis,
        "bank": number.0,
        "root": root,
        "demo": is_demo,
        "spares": spares::to_json(&reserved.unwrap_or_default()),
    });
    for field in ["request", "certificates"] {
        json[field] = requested.as_ref().map_or(Value::Null, |it| it.json[field].clone());
    }
    Ok(Report::new(shown, json))
}

fn begin_books(home: &Home, pin_file: Option<PathBuf>) -> Result<Report, Failure> {
    let (mut settings, _) = SettingsArgs::from_environment().load_settings(home, Vec::new())?;
    settings.access.pin_file = pin_file.or(settings.access.pin_file);
    if let JournalLocation::Database { address, options } = settings.store() {
        Postgres::migrate(&address, options, home.network()?.id()).map_err(Failure::lacks)?;
    }
    let is_begun = new_books::begin(home, &settings).map_err(super::rebuild::failure)?;
    let shown = if is_begun { "began the bank's books\n" } else { "the bank already has books\n" };
    Ok(Report::new(shown, json!({ "begun": is_begun })))
}

/// Adds a new bank's mirror to its settings file, which the operator may have prepared.
fn write_settings(home: &Home, mirror: Option<&str>) -> Result<(), HomeError> {
    let bytes = fs::read(home.dir().join(keys::SETTINGS_FILE)).unwrap_or_default();
    let old = text_of(&bytes).unwrap_or_else(|| String::from_utf8_lossy(&bytes).into_owned());
    // New lines go first, because a line after a table header belongs to that table.
    // A JSON string is also a valid TOML string.
    let new = mirror.map(|it| format!("mirror = {}\n", json!(it))).unwrap_or_default();
    home.replace(keys::SETTINGS_FILE, format!("{new}{old}").as_bytes())
}

/// Validates the location of a new bank's mirror (a synchronous copy of its data), and returns the
/// absolute path.
fn check_mirror(file: &Path) -> Result<String, Failure> {
    let path = std::path::absolute(file).map_err(Failure::usage)?;
    let why = match path.to_str() {
        Some(text) if path.is_dir() || text.ends_with('/') => "is a folder: name a file in it",
        _ if path.exists() => "exists: choose another file. To recover its bank, see `restore`",
        _ if !path.parent().is_some_and(Path::is_dir) => {
            "has no folder: mount its disk and create one"
        }
        None => "is not a UTF-8 path: choose another file",
        Some(text) => return Ok(text.to_owned()),
    };
    Err(Failure::usage(anyhow!("{} {why}", path.display())))
}

pub(super) fn root(dir: &Path) -> Result<Report, Failure> {
    let home = create(dir)?;
    let root = keys::make_root(&home).map_err(failure)?;
    Ok(Report::new(format!("{root}\n"), json!({ "root": root.to_string() })))
}

fn create(dir: &Path) -> Result<Home, Failure> {
    Home::create(dir).map_err(|error| match error {
        HomeError::AlreadyInitialised(_) => Failure::usage(error),
        // With an HSM and an offline root key, an initialised directory has no key files.
        HomeError::KeysMissing(dir) if dir.join(HSM_FILE).exists() => {
            Failure::usage(HomeError::AlreadyInitialised(dir))
        }
        HomeError::KeysMissing(_) => super::keys::failure(error.into()),
        error => Failure::lacks(error),
    })
}

fn failure(error: InitError) -> Failure {
    match error {
        InitError::Home(error) => error.into(),
        InitError::Keys(error) => super::keys::failure(error),
        _ => Failure { error: error.into(), exit: EXIT_USAGE },
    }
}

/// Parses another bank's number, root public key and name from `N:ROOT:NAME`.
fn parse_peer(text: &str) -> Result<PeerBank, String> {
    let wrong = || format!("{text:?} is not N:ROOT:NAME, as in 2:{}:Laxmi", "0".repeat(64));
    let mut parts = text.splitn(3, ':');
    let (Some(number), Some(root), Some(name)) = (parts.next(), parts.next(), parts.next()) else {
        return Err(wrong());
    };
    Ok(PeerBank {
        number: BankNumber(number.parse().map_err(|_| wrong())?),
        root: root.parse().map_err(|_| wrong())?,
        name: name.to_owned(),
    })
}

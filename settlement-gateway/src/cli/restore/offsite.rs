//! The steps of `restore` that only the off-site copy needs.

use super::RestoreArgs;
use crate::cli::books::with_progress_notice;
use crate::cli::setup::production::parse_offsite;
use anyhow::anyhow;
use hundi_gateway_runtime::config::deployment::Deployment;
use hundi_gateway_runtime::config::offsite::Address;
use hundi_gateway_runtime::recovery::encrypted::Identities;
use hundi_gateway_runtime::recovery::offsite::{
    Anchor, DOWNLOAD, Fetched, Store, fetch, save_credentials,
};
use hundi_gateway_runtime::recovery::restore::{Origin, remove_folder};
use hundi_node::command_line::Failure;
use hundi_node::home::Home;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// The off-site copy as a mirror file, which is deleted with this value.
pub(super) struct Download {
    folder: PathBuf,
    address: Address,
    identities: Identities,
    pub(super) fetched: Fetched,
}

/// Downloads the off-site copy into the data directory. Returns `None` if `args` name a mirror.
pub(super) fn download(dir: &Path, args: &RestoreArgs) -> Result<Option<Download>, Failure> {
    let Some(source) = args.file.as_ref().filter(|it| !it.is_file()) else { return Ok(None) };
    let text = source.to_string_lossy();
    let identities = match &args.identity {
        Some(file) => Identities::read(file).map_err(Failure::usage)?,
        None if text.contains("://") || source.is_dir() => {
            let why = "an off-site copy needs --identity FILE. For a mirror, name its file, not its folder";
            return Err(Failure::usage(anyhow!(why)));
        }
        None => return Ok(None),
    };
    let address = parse_offsite(&text).map_err(|forms| Failure::usage(anyhow!("give {forms}")))?;
    let home = match args.dry_run {
        true => super::open_or_unpack(dir, None, true)?,
        false => Home::open(dir).or_else(|_| Home::create(dir))?,
    };
    let anchor = Anchor::find(&home, args.network.or(identities.network));
    let anchor = anchor.map_err(crate::cli::keys::failure)?.ok_or_else(|| {
        Failure::usage(anyhow!(
            "nothing here can tell this bank's copy from a forgery: add --network with the ID that \
             `setup` or `status` showed, or put the bank's `genesis` or `keys` into {}",
            dir.display()
        ))
    })?;
    args.sources.clone().load_settings(&home, Vec::new())?.0.install_proxy();
    let folder = dir.join(DOWNLOAD);
    remove_folder(&folder).and_then(|()| fs::create_dir(&folder)).map_err(Failure::lacks)?;
    let mut download = Download { folder, address, identities, fetched: Fetched::default() };
    let fetched = with_progress_notice("download", || {
        let store = Store::open(&download.address, dir)?;
        let chosen = (args.bank, args.series.as_deref());
        fetch(&store, (&download.identities, &anchor), chosen, &download.file())
    });
    let failed =
        |error| Failure::usage(anyhow!("cannot restore from {}: {error}", download.address));
    download.fetched = fetched.map_err(failed)?;
    Ok(Some(download))
}

impl Download {
    pub(super) fn file(&self) -> PathBuf {
        self.folder.join("mirror.sqlite")
    }

    pub(super) fn origin(&self) -> Origin {
        Origin::Offsite { until: self.fetched.until, is_cut_short: self.fetched.is_cut_short }
    }

    /// Gives a new machine what the restored settings expect. Returns what the operator
    /// should check.
    pub(super) fn finish(&self, home: &Home, bank: &Deployment) -> Result<Vec<String>, Failure> {
        save_credentials(home, &self.address)?;
        self.identities.prove(home, &bank.backups.recipients)?;
        let folders = bank.folders().into_iter().chain(bank.backups.dir.as_deref());
        let create = |it: &&Path| {
            !it.exists() && DirBuilder::new().recursive(true).mode(0o700).create(it).is_ok()
        };
        let warning =
            |it: &Path| format!("created {}: check that it is on a second disk", it.display());
        let other = bank.backups.offsite.as_ref().filter(|it| **it != self.address);
        let other = other.map(|it| {
            format!("the setting `offsite` still names {it}: correct it if the copy has moved")
        });
        Ok(folders.filter(create).map(warning).chain(other).collect())
    }
}

impl Drop for Download {
    fn drop(&mut self) {
        // The gateway removes what is left when it starts.
        drop(remove_folder(&self.folder));
    }
}

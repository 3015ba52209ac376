//! Spare bank numbers. The genesis file's list of banks is final, so `init` reserves numbers for
//! later shards. A spare is an ordinary bank in that list, whose gateway does not exist yet.

use anyhow::anyhow;
use clap::Args;
use hundi_gateway_runtime::keys::{self, PeerBank};
use hundi_ledger::id::{BankNumber, PublicKey};
use hundi_node::command_line::{Failure, paragraph};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// The folder in the data directory that holds one directory for each generated root key.
const SPARES_DIR: &str = "spare-banks";
/// Every device stores the list of banks and names them all when it syncs, so spares are not free.
pub(super) const SPARE_BANKS_MAX: i64 = 64;

#[derive(Debug, Args)]
pub(super) struct SpareArgs {
    /// Reserve this many bank numbers for later shards, and generate their root keys in
    /// DIR/spare-banks. No bank can be added after `init`. With --root, use --spare-root.
    #[arg(long, value_name = "COUNT", conflicts_with = "genesis")]
    #[arg(value_parser = clap::value_parser!(u8).range(..=SPARE_BANKS_MAX))]
    spare_banks: Option<u8>,
    /// Reserve a bank number for this root public key, from `root` on an offline machine. Repeat
    /// for more numbers.
    #[arg(long, value_name = "ROOT", conflicts_with_all = ["genesis", "spare_banks"])]
    spare_root: Vec<PublicKey>,
    /// The spares' permanent name, which their customers will see [default: this bank's name].
    #[arg(long, value_name = "NAME", conflicts_with = "genesis")]
    spare_name: Option<String>,
}

/// A reserved bank number.
pub(super) struct Spare {
    pub(super) bank: PeerBank,
    /// The directory with its root key, unless that key is offline.
    dir: Option<PathBuf>,
}

impl SpareArgs {
    pub(super) fn generated(count: u8) -> Self {
        Self { spare_banks: Some(count), spare_root: Vec::new(), spare_name: None }
    }

    fn count(&self) -> usize {
        self.spare_banks.map_or(self.spare_root.len(), usize::from)
    }

    /// Rejects contradictory flags before anything is written.
    pub(super) fn check(&self, is_root_offline: bool) -> Result<(), Failure> {
        if is_root_offline && self.spare_banks.is_some_and(|count| count > 0) {
            return Err(Failure::usage(anyhow!(
                "--spare-banks would write root keys to this machine. Run `root` in a new directory \
                 for each spare on the offline machine, and pass each key as --spare-root"
            )));
        }
        if self.spare_name.is_some() && self.count() == 0 {
            return Err(Failure::usage(anyhow!(
                "--spare-name needs --spare-banks or --spare-root"
            )));
        }
        Ok(())
    }

    /// Reserves the lowest numbers that are not `taken`. Reuses the keys of an interrupted attempt.
    pub(super) fn reserve(
        &self,
        data_dir: &Path,
        bank_name: &str,
        taken: &[BankNumber],
    ) -> Result<Vec<Spare>, Failure> {
        let name = self.spare_name.as_deref().unwrap_or(bank_name);
        let free = (1..=u16::MAX).map(BankNumber).filter(|number| !taken.contains(number));
        let mut spares = Vec::new();
        for (index, number) in free.take(self.count()).enumerate() {
            let (root, dir) = if let Some(root) = self.spare_root.get(index) {
                (*root, None)
            } else {
                let dir = data_dir.join(SPARES_DIR).join(number.to_string());
                (keys::make_root(&super::create(&dir)?).map_err(super::failure)?, Some(dir))
            };
            spares.push(Spare { bank: PeerBank { number, root, name: name.to_owned() }, dir });
        }
        Ok(spares)
    }
}

/// Tells a network's founder that its list of banks is final, and how to use the spares.
pub(super) fn describe(spares: &[Spare]) -> String {
    let Some(first) = spares.first() else {
        return paragraph(
            "",
            "The list of banks is final: no bank or shard can be added later. To reserve numbers, \
             start again in a new directory with --spare-banks before the first customer.",
        );
    };
    let mut shown = "The list of banks is final. These spare numbers are reserved:\n".to_owned();
    for Spare { bank, dir } in spares {
        let key = dir.as_ref().map_or_else(|| bank.root.to_string(), |it| it.display().to_string());
        shown += &format!("{:>5}  {key}\n", bank.number.0);
    }
    let (advice, flags) = if first.dir.is_some() {
        ("move these directories to a machine without a network", "")
    } else {
        ("keep those keys offline", " --root ROOT")
    };
    let advice = format!(
        "Whoever holds a spare's root key is that bank, and every device trusts it: {advice}. To \
         start a spare:"
    );
    let (advice, number) = (paragraph("", &advice), first.bank.number);
    format!(
        "{shown}{advice}  hundi-gateway --dir ITS_DIR init --genesis FILE --bank {number}{flags}\n"
    )
}

pub(super) fn to_json(spares: &[Spare]) -> Value {
    let one = |Spare { bank, dir }: &Spare| {
        let root = bank.root.to_string();
        json!({ "bank": bank.number.0, "name": bank.name, "root": root, "dir": dir })
    };
    spares.iter().map(one).collect()
}

//! Measures a peer: `cdk-mintd`, the Cashu ecash mint, on SQLite with its simulated Lightning node.
//! A Cashu payment is final once its payee has swapped the tokens for new ones.

use super::cpu_time;
use crate::bench::customer_api::Connection;
use anyhow::{Context, Result, bail, ensure};
use data_encoding::HEXLOWER;
use hundi_kit::wait::poll;
use hundi_kit::{Program, own_address};
use hundi_seeded::SeededRng;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

const CONNECTIONS: u64 = 8;
/// BIP 39's first test vector.
const MNEMONIC: &str =
    "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

pub(super) struct Mint {
    program: Program,
    wallets: Vec<Wallet>,
    pub(super) swaps: u64,
    pub(super) cpu: Duration,
}

impl Mint {
    pub(super) fn start(program: &Path, dir: &Path) -> Result<Self> {
        let (address, config) = (own_address(), dir.join("config.toml"));
        let (host, port) = (address.ip(), address.port());
        fs::create_dir(dir)?;
        fs::write(
            &config,
            format!(
                "[info]\nurl = \"http://{address}\"\nlisten_host = \"{host}\"\nlisten_port = {port}\n\
             mnemonic = \"env:MNEMONIC\"\n\
             [info.logging]\noutput = \"stderr\"\nconsole_level = \"error\"\n\
             [database]\nengine = \"sqlite\"\n[payment_backend]\nbackend = \"fakewallet\"\n\
             [fake_wallet]\nmin_delay_time = 0\nmax_delay_time = 1\n"
            ),
        )?;
        let command = || {
            let mut command = Command::new(program);
            command.arg("--work-dir").arg(dir).env("MNEMONIC", MNEMONIC);
            command
        };
        let init = command().args(["config", "init", "--new-mint", "--file"]).arg(&config).output();
        let init = init.with_context(|| format!("cannot run {}", program.display()))?;
        ensure!(init.status.success(), "cdk-mintd: {}", String::from_utf8_lossy(&init.stderr));
        let program = Program::start(command().stderr(File::create(dir.join("log"))?))?;
        let open =
            |seed| Wallet::open(poll("the mint", || Ok(Connection::open(address).ok()))?, seed);
        let wallets = (0..CONNECTIONS).map(open).collect::<Result<_>>()?;
        Ok(Self { program, wallets, swaps: 0, cpu: Duration::ZERO })
    }

    /// Swaps over all connections for `duration`.
    pub(super) fn run(&mut self, duration: Duration) -> Result<()> {
        let (begun, before) = (Instant::now(), cpu_time(self.program.pid())?);
        let swap = |wallet: &mut Wallet| {
            let mut count = 0;
            while begun.elapsed() < duration {
                wallet.swap()?;
                count += 1;
            }
            Ok(count)
        };
        self.swaps += thread::scope(|scope| {
            let all = Vec::from_iter(self.wallets.iter_mut().map(|it| scope.spawn(|| swap(it))));
            let counts =
                all.into_iter().map(|it| it.join().unwrap_or_else(|_| bail!("a wallet panicked")));
            counts.sum::<Result<u64>>()
        })?;
        self.cpu += cpu_time(self.program.pid())? - before;
        Ok(())
    }
}

/// Holds two satoshis. Its blinding factors are zero, which the mint cannot tell.
struct Wallet {
    mint: Connection,
    keyset: Value,
    proofs: Vec<Value>,
    rng: SeededRng,
}

impl Wallet {
    fn open(mut mint: Connection, seed: u64) -> Result<Self> {
        let keysets: Value = serde_json::from_slice(&mint.get("/v1/keysets", "")?)?;
        let mut all = keysets["keysets"].as_array().into_iter().flatten();
        let keyset =
            all.find(|it| it["unit"] == "sat").context("the mint has no keyset")?["id"].clone();
        let mut wallet = Self { mint, keyset, proofs: Vec::new(), rng: SeededRng::new(seed) };
        let quote = wallet.post("/v1/mint/quote/bolt11", &json!({ "amount": 2, "unit": "sat" }))?;
        let order = json!({ "quote": quote["quote"] });
        poll("a paid quote", || Ok(wallet.exchange("/v1/mint/bolt11", order.clone(), &[2]).ok()))?;
        Ok(wallet)
    }

    /// Swaps one token for two, or two for one: the least that a payment with change needs.
    fn swap(&mut self) -> Result<()> {
        let amounts: &[u64] = if self.proofs.len() == 1 { &[1, 1] } else { &[2] };
        self.exchange("/v1/swap", json!({ "inputs": self.proofs }), amounts)
    }

    /// Has the mint sign new tokens, which replace the wallet's.
    fn exchange(&mut self, path: &str, mut body: Value, amounts: &[u64]) -> Result<()> {
        let secrets =
            Vec::from_iter(amounts.iter().map(|it| (it, HEXLOWER.encode(&self.rng.bytes()))));
        let output = |(amount, secret): &(_, String)| json!({ "amount": amount, "id": self.keyset, "B_": hash_to_curve(secret) });
        body["outputs"] = secrets.iter().map(output).collect();
        let signatures = self.post(path, &body)?["signatures"].take();
        let proof = |(at, (amount, secret)): (usize, _)| json!({ "amount": amount, "id": self.keyset, "secret": secret, "C": signatures[at]["C_"] });
        self.proofs = secrets.into_iter().enumerate().map(proof).collect();
        Ok(())
    }

    fn post(&mut self, path: &str, body: &Value) -> Result<Value> {
        Ok(serde_json::from_slice(&self.mint.post(path, "", "", &body.to_string())?)?)
    }
}

/// Maps a secret to a point of secp256k1, as in Cashu's NUT-00.
fn hash_to_curve(secret: &str) -> Option<String> {
    let hash =
        Sha256::new_with_prefix("Secp256k1_HashToCurve_Cashu_").chain_update(secret).finalize();
    (0..=u32::MAX).find_map(|counter| {
        let x = Sha256::new_with_prefix(hash).chain_update(counter.to_le_bytes()).finalize();
        let point = [&[2], &x[..]].concat();
        k256::PublicKey::from_sec1_bytes(&point).is_ok().then(|| HEXLOWER.encode(&point))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hash_to_curve_matches_cashu_test_vector() {
        let point = "024cce997d3b518f739663b757deaec95bcd9473c30a14ac2fd04023a739d1a725";
        assert_eq!(hash_to_curve(&"\0".repeat(32)).as_deref(), Some(point));
    }
}

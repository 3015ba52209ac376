//! Interoperability and attack scenarios that use an independent Bluetooth client
//! (`testnet/ble/foreign`), written only from `docs/protocol/ble.md`. The client delivers a payment
//! signed by a hundi wallet to a hundi payee and returns the response, or attacks the payee.

use super::super::node::{Node, until};
use super::super::{Guest, Observations};
use anyhow::{Context, Result, ensure};
use hundi_engine::{Input, LinkId, LinkKind};
use hundi_node::daemon::{Overlay, open_engine};
use hundi_node::device;
use hundi_node::home::Home;
use hundi_node::store::{Store, StoreOptions};
use serde::Deserialize;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::Arc;

/// The adapter that the independent client uses exclusively.
const ADAPTER: &str = "hci1";
/// Attacks on the payee. An honest payment must succeed after each one.
const ATTACKS: [&str; 6] =
    ["garbage", "slow", "endless", "wrong_key", "replay", "hundred_connections"];
/// The only attack that includes a valid payment, which must be received exactly once.
const PAYING_ATTACK: &str = "replay";

/// JSON output of `payer.py`.
#[derive(Debug, Deserialize)]
struct PayerOutput {
    found_ms: u64,
    connected_ms: u64,
    answered_ms: u64,
    writes: u64,
    notifications: u64,
    receipt_hex: String,
}

/// JSON output of `attacker.py`.
#[derive(Debug, Deserialize)]
struct AttackOutput {
    held: bool,
    #[serde(default)]
    why: String,
    #[serde(default)]
    figures: serde_json::Value,
}

/// Signs a payment with the wallet, stops the wallet, and delivers the payment with the independent
/// client.
pub(super) fn pays(guest: &mut Guest, bearer: &str) -> Result<Observations> {
    let payee = guest.start("ravi", "hci0", &[])?;
    let uri = payee.request("4.00")?;
    let mut signed = sign(guest, &uri)?;
    let args = ["--link", &uri, "--bearer", bearer, "--offer"].map(PathBuf::from);
    let output =
        run_client_script(guest, "payer.py", &[&args[..], &[signed.offer.clone()]].concat())?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "it could not pay: {}", said.trim());
    let paid: PayerOutput = serde_json::from_slice(&output.stdout).context("what it printed")?;
    signed.check_receipt(&paid.receipt_hex, &payee)?;
    guest.accepted.push(signed.id);
    payee.stop()?;
    let mut seen = Observations::from("paid, and its receipt is one to our wallet".to_owned());
    for (name, value) in [
        ("found_ms", paid.found_ms),
        ("connected_ms", paid.connected_ms),
        ("answered_ms", paid.answered_ms),
        ("writes", paid.writes),
        ("notifications", paid.notifications),
    ] {
        seen.figures.insert(format!("foreign_{bearer}_{name}"), value);
    }
    Ok(seen)
}

/// Runs each attack against one payee, followed by an honest payment.
pub(super) fn attacks(guest: &mut Guest) -> Result<Observations> {
    let payee = guest.start("ravi", "hci0", &[])?;
    for attack in ATTACKS {
        run_attack(guest, &payee, attack).with_context(|| format!("attacked: {attack}"))?;
    }
    payee.stop()?;
    Ok(format!("an honest payment after each of {}", ATTACKS.join(", ")).into())
}

fn run_attack(guest: &mut Guest, payee: &Node, attack: &str) -> Result<()> {
    let uri = payee.request("4.00")?;
    let mut signed = sign(guest, &uri)?;
    let args = [
        "--link".into(),
        PathBuf::from(&uri),
        "--offer".into(),
        signed.offer.clone(),
        "--log".into(),
        payee.log().to_owned(),
        attack.into(),
    ];
    let output = run_client_script(guest, "attacker.py", &args)?;
    let said = String::from_utf8_lossy(&output.stderr);
    let attacked: AttackOutput = serde_json::from_slice(&output.stdout)
        .with_context(|| format!("what it printed; it said: {}", said.trim()))?;
    eprintln!("{attack}: {}", attacked.figures);
    ensure!(attacked.held, "{}", attacked.why);
    let mut honest = uri;
    if attack == PAYING_ATTACK {
        let receipt = attacked.figures["answer_hex"].as_str().context("no answer")?;
        signed.check_receipt(receipt, payee)?;
        guest.accepted.push(signed.id.clone());
        honest = payee.request("4.00")?;
    }
    // Release the wallet's store, which its daemon is about to open.
    drop(signed);
    let payer = guest.start("asha", ADAPTER, &[])?;
    guest.accepted.push(payer.pay_received(&honest)?.id);
    payer.stop()
}

/// A signed payment, exported to a file for the independent client to deliver.
struct SignedOffer {
    id: String,
    offer: PathBuf,
    wallet: Wallet,
}

fn sign(guest: &mut Guest, uri: &str) -> Result<SignedOffer> {
    let device = guest.start_node("asha", &["--reach", "none"])?;
    let id = device.pay(uri, 0)?.id;
    device.stop()?;
    let wallet = Wallet::open(&guest.dir("asha"))?;
    let offer = guest.payload.join("offer");
    std::fs::write(&offer, wallet.offer(&id)?).context("the offer")?;
    Ok(SignedOffer { id, offer, wallet })
}

impl SignedOffer {
    /// Checks that the wallet accepts the response as a receipt, and that the payee has the payment
    /// exactly once.
    fn check_receipt(&mut self, receipt_hex: &str, payee: &Node) -> Result<()> {
        self.wallet.handle_response(receipt_hex)?;
        ensure!(self.wallet.state(&self.id)? == "received", "what it brought is no receipt");
        let rows: Vec<_> = payee.rows()?.into_iter().filter(|row| row.id == self.id).collect();
        ensure!(rows.len() == 1 && rows[0].state == "received", "the payee has {rows:?}");
        Ok(())
    }
}

/// Runs one of the independent client's scripts with exclusive use of the adapter, then returns the
/// adapter to BlueZ.
fn run_client_script(guest: &Guest, program: &str, args: &[PathBuf]) -> Result<Output> {
    set_adapter_state("down")?;
    let mut command = Command::new(guest.payload.join("python/python"));
    command.arg(guest.payload.join("foreign").join(program)).args(args);
    let output = command.stdin(Stdio::null()).output().context("the foreign central")?;
    switch_on()?;
    Ok(output)
}

/// Brings the payer's adapter down and up again.
pub(super) fn switch_off_and_on() -> Result<()> {
    set_adapter_state("down")?;
    switch_on()
}

fn switch_on() -> Result<()> {
    until(|| Ok(set_adapter_state("up").is_ok())).context("the adapter does not come back")
}

fn set_adapter_state(what: &str) -> Result<()> {
    let status = Command::new("hciconfig").args([ADAPTER, what]).status().context("hciconfig")?;
    ensure!(status.success(), "hciconfig {ADAPTER} {what}");
    Ok(())
}

/// A wallet engine without its daemon, used to export signed payments and process payees'
/// responses. Persists nothing.
struct Wallet {
    engine: hundi_engine::Engine,
    shelf: Overlay,
}

impl Wallet {
    fn open(dir: &Path) -> Result<Self> {
        let home = Home::open(dir)?;
        let (store, _) = Store::open(&home.store(), StoreOptions::default())?;
        let store = Arc::new(store);
        let keys = device::keys(&home)?;
        let config = hundi_engine::Config::default();
        let engine = open_engine(config, home.network()?, Some(keys), &store, true)?;
        Ok(Self { engine, shelf: Overlay::new(store) })
    }

    fn offer(&self, id: &str) -> Result<Vec<u8>> {
        let id = id.parse().map_err(|error| anyhow::anyhow!("{id}: {error}"))?;
        self.engine.offer_of(&id, &self.shelf).context("there is nothing to offer")
    }

    fn handle_response(&mut self, hex: &str) -> Result<()> {
        let bytes = data_encoding::HEXLOWER.decode(hex.as_bytes()).context("the answer")?;
        let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        let now_ms = u64::try_from(since.context("the clock")?.as_millis())?;
        let (link, handshake_hash) = (LinkId(0), [0; 32]);
        let up = Input::LinkUp { link, handshake_hash, initiator: true, kind: LinkKind::Payment };
        for (at, input) in [up, Input::Message { link, bytes }].into_iter().enumerate() {
            let mut entropy = [0; 32];
            entropy[0] = u8::try_from(at)?;
            let outputs = self.engine.handle(now_ms, entropy, input, &self.shelf);
            for output in outputs {
                if let hundi_engine::Output::Persist { number, writes } = output {
                    let _for_the_store = self.shelf.add(number, writes);
                }
            }
        }
        Ok(())
    }

    fn state(&self, id: &str) -> Result<&'static str> {
        let id = id.parse().map_err(|error| anyhow::anyhow!("{id}: {error}"))?;
        let view = self.engine.payment(&id, &self.shelf).context("no such payment")?;
        Ok(view.state.word())
    }
}

//! Real daemons while their bank ages: rotated and retired keys, and an idle phone's renewals.

use anyhow::Result;
use hundi_kit::process::Process;
use hundi_kit::wait::poll_until;
use hundi_kit::{Node, own_address, staff};
use hundi_ledger::record::item::Item;
use hundi_testnet::town::paths::Binaries;
use hundi_transports::container;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::Path;

struct Bank {
    gateway: Process,
    node: Node,
    address: SocketAddr,
    dir: tempfile::TempDir,
}

impl Bank {
    fn new() -> Result<Self> {
        let (dir, address) = (tempfile::tempdir()?, own_address());
        let node = Node::gateway(dir.path().join("bank"))?.init_bank("Bank", &[])?;
        Ok(Self {
            gateway: node.start(&[&format!("--listen={address}"), "--test-clock=0"])?,
            node,
            address,
            dir,
        })
    }

    fn enrol(&self, program: &Path, name: &str) -> Result<Node> {
        let (node, staff) = (Node::new(program, self.dir.path().join(name)), self.gateway.client());
        let account = staff::open_account(staff, name, 500_000)?;
        staff::set_limit(
            staff,
            &account,
            &node.init_device(&self.node, 1)?,
            json!({ "limit_minor": 100_000 }),
        )?;
        Ok(node)
    }

    /// Starts a phone, and waits until it has the bank's version of its enrolment and of both halves.
    fn connect(&self, phone: &Node, flags: &[&str]) -> Result<Process> {
        let daemon = phone.start(&[&[&*format!("--reach={}", self.address)], flags].concat())?;
        let status: Value = daemon.client().get("/v1/status")?;
        let network = status["network"].as_str().unwrap().parse()?;
        let file = phone.dir.join("export");
        poll_until("the phone agrees with its bank", || {
            let halves = daemon.client().get::<Value>("/v1/balance")?["grants"].take();
            let serials = [&json!(0), &halves[0]["serial"], &halves[1]["serial"]];
            let is_own = |item: &&Vec<u8>| match Item::decode(&network, item) {
                Ok(Item::Grant(it)) => {
                    json!(it.author.to_string()) == status["author"]
                        && serials.contains(&&json!(it.serial.0))
                }
                _ => false,
            };
            phone.run(&["export", file.to_str().unwrap()])?;
            let held = container::read_file(&file)?.items;
            let signed = container::decode(&self.gateway.client().read("/v1/records")?)?.items;
            Ok(signed.iter().filter(is_own).filter(|it| held.contains(it)).count() == 3)
        })?;
        Ok(daemon)
    }
}

/// Pays without the bank before each change of keys, with the daemon `program`.
pub(crate) fn pay_across_key_changes(program: &Path) -> Result<()> {
    let mut bank = Bank::new()?;
    let (payer, shop) = (bank.enrol(program, "payer")?, bank.enrol(program, "shop")?);
    let rotations = [["rotate", "issue"], ["rotate", "settle"]].repeat(4);
    let changes = [&[["retire", "1"], ["retire", "2"]][..], &rotations, &rotations, &[]];
    let mut phones = [bank.connect(&payer, &[])?, bank.connect(&shop, &[])?];
    for commands in changes {
        bank.gateway.stop()?;
        let [from, to] = phones.each_ref().map(Process::client);
        let request: Value = to.post("/v1/requests", &json!({ "amount_minor": 100 }))?;
        let payment: Value = from.post("/v1/payments", &json!({ "uri": request["uri"] }))?;
        let path = format!("/v1/payments/{}", payment["id"].as_str().unwrap());
        for text in from.get::<Value>(&format!("{path}/codes"))?["codes"].as_array().unwrap() {
            to.post::<Value>("/v1/codes", &json!({ "text": text }))?;
        }
        assert_eq!(to.get::<Value>(&path)?["state"], "received");
        phones.iter_mut().try_for_each(Process::stop)?;
        commands.iter().try_for_each(|[verb, key]| bank.node.run(&["key", verb, key]).map(drop))?;
        bank.gateway = bank.node.start(&[&format!("--listen={}", bank.address)])?;
        phones = [bank.connect(&payer, &[])?, bank.connect(&shop, &[])?];
        for phone in &phones {
            poll_until("the payment settles", || {
                let read = |path| phone.client().get::<Value>(path);
                Ok(read(&path)?["state"] == "settled"
                    && read("/v1/balance")?["grants"][1].is_object())
            })?;
        }
    }
    assert_eq!(bank.node.run(&["audit"])?["settled"], changes.len());
    assert_eq!(bank.node.run(&["status"])?["keys_changed"], false);
    bank.node.run(&["key", "rotate", "settle"])?;
    assert_eq!(bank.node.run(&["status"])?["keys_changed"], true);
    Ok(())
}

#[test]
fn payments_survive_retired_and_evicted_keys() -> Result<()> {
    pay_across_key_changes(&Binaries::find()?.hundi)
}

#[test]
#[ignore = "long: a month of restarts"]
fn idle_phone_renews_rarely_and_can_pay_as_long() -> Result<()> {
    const HOUR: u64 = 3_600;
    let (bank, step) = (Bank::new()?, 12 * HOUR + 600);
    let (phone, mut serials) = (bank.enrol(&Binaries::find()?.hundi, "idle")?, Vec::new());
    for half_day in 1..=40 {
        let now: Value =
            bank.gateway.client().post("/v1/clock/advance", &json!({ "seconds": step }))?;
        let daemon = bank.connect(&phone, &[&format!("--test-clock={}", half_day * step)])?;
        let mut grants = Value::Null;
        poll_until("both halves last as long as ordinary ones", || {
            grants = daemon.client().get::<Value>("/v1/balance")?["grants"].take();
            let lasts = |at: usize, hours| {
                grants[at]["expiry"].as_u64() >= now["time"].as_u64().map(|it| it + hours * HOUR)
            };
            Ok(lasts(0, 59) && lasts(1, 71))
        })?;
        serials.push(grants[1]["serial"].as_u64().unwrap());
    }
    assert_eq!([serials[10] - serials[0], serials[39] - serials[21]], [10, 4], "{serials:?}");
    Ok(())
}

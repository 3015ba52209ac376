//! The bank's core banking system as a rail: shared fixtures.

mod check;
mod general_ledger;
mod import;
mod links;
mod month;
mod sandbox;
mod transfers;
mod two_gateways;

use crate::client::Api;
use crate::events::text;
use crate::external::Customer;
use crate::gateway::{Setup, advance, audited, balance, init};
use crate::policy::new_key;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_rails::Money;
use hundi_rails::simulator::{CoreSimulator, Simulator};
use serde_json::{Value, json};
use std::path::PathBuf;

/// The opening balance of each savings account.
pub const SAVINGS: u64 = 5_000_000;

/// The protocol by which the gateway reaches the simulated core.
#[derive(Clone, Copy, Debug)]
pub enum Front {
    Fineract,
    Connector,
}

pub const FRONTS: [Front; 2] = [Front::Fineract, Front::Connector];

pub fn rupees(minor: u64) -> Money {
    Money { currency: "INR".to_owned(), minor }
}

/// Starts a core that follows `clock`.
pub fn start_core(clock: &Clock) -> CoreSimulator {
    let (core, clock) = (CoreSimulator::start().unwrap(), clock.clone());
    core.set_clock(move || clock.now());
    core
}

/// Returns the rails file's section for the rail `core`.
pub fn rail(core: &CoreSimulator, front: Front) -> String {
    let provider = match front {
        Front::Fineract => format!(
            "provider = 'fineract'\nurl = {:?}\nusername = {:?}\npassword = {:?}\npayment_type = {}\nclearing_account = {:?}",
            core.fineract_url(),
            CoreSimulator::USERNAME,
            CoreSimulator::PASSWORD,
            CoreSimulator::PAYMENT_TYPE,
            CoreSimulator::CLEARING_ACCOUNT,
        ),
        Front::Connector => format!(
            "provider = 'connector'\nurl = {:?}\napi_key = {:?}\nwebhook_secret = {:?}",
            core.connector_url(),
            Simulator::API_KEY,
            Simulator::WEBHOOK_SECRET,
        ),
    };
    format!(
        "\n[[rails]]\nname = 'core'\n{provider}\ntimeout_s = 500\ntariffs = [{{ service = 'savings', currency = 'INR' }}]\n"
    )
}

pub struct Bank {
    pub staff: Api,
    pub public: Api,
    pub core: CoreSimulator,
    pub clock: Clock,
    /// The gateway's data directory.
    pub dir: PathBuf,
}

/// Runs `test` against a bank with a simulated core, appending `more` to its rails file.
pub fn at_core(front: Front, more: &str, test: impl FnOnce(&Bank)) {
    let (parent, clock) = (tempfile::tempdir().unwrap(), Clock::movable());
    let [dir, file] = ["bank", "rails.toml"].map(|it| parent.path().join(it));
    let core = start_core(&clock);
    std::fs::write(&file, rail(&core, front) + more).unwrap();
    let rails = Rails::read(&file).unwrap();
    let setup = Setup { clock: clock.clone(), rails, ..Setup::default() };
    setup.run_at(&init(&dir), |staff, public| {
        test(&Bank { staff: staff.clone(), public, core, clock, dir: dir.clone() });
        audited(staff);
    });
}

/// Opens a savings account with [`SAVINGS`], and links it to `account`.
pub fn link(staff: &Api, core: &CoreSimulator, account: &str, number: &str) {
    core.open_account(number, "Amina Bello", rupees(SAVINGS));
    let body = json!({ "core_number": number, "core_name": "Amina Bello" });
    staff.ok(&format!("/v1/accounts/{account}/link-savings"), &body);
}

/// Requests a transfer `from_savings` or `to_savings` under a new idempotency key.
pub fn transfer(customer: &Api, direction: &str, minor: u64) -> (u16, Value) {
    let body = json!({ "direction": direction, "amount_minor": minor });
    customer.move_by(&new_key(), "/v1/savings/transfers", &body)
}

impl Bank {
    /// Opens customer `number`, whose savings account is `10000` followed by that number.
    pub fn member(&self, number: u32) -> Customer {
        let customer = Customer::open(&self.staff, &self.public, number, &["INR"]);
        link(&self.staff, &self.core, &customer.accounts[0], &format!("10000{number}"));
        customer
    }

    /// Returns the balances of member `number` at hundi and in savings.
    pub fn balances(&self, member: &Customer, number: u32) -> [u64; 2] {
        [balance(&self.staff, &member.accounts[0]), self.core.balance(&format!("10000{number}"))]
    }

    /// Lets `seconds` pass, and asks the core about a transfer.
    pub fn refresh_after(&self, seconds: u64, transfer: &Value) -> Value {
        advance(&self.staff, seconds);
        let path = format!("/v1/external-payments/{}/refresh", text(&transfer["id"]));
        self.staff.ok(&path, &json!({}))
    }

    /// Lets time pass until a transfer has ended, and returns its status.
    pub fn outcome(&self, transfer: &Value) -> String {
        wait_for("the transfer's end", || {
            let status = self.refresh_after(31, transfer)["status"].clone();
            (status != "pending").then(|| text(&status).to_owned())
        })
    }
}

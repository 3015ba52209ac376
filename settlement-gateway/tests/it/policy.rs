//! Delegations and minors: shared fixtures.

mod approvals;
mod bypass;
mod delegations;
mod minors;

use crate::client::Api;
use crate::events::text;
use crate::gateway::{DAY, Running, Setup, advance, audited, open};
use crate::payapp::App;
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_people::Person;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};

pub const HOUR: u64 = 3_600;
/// The opening balance of each wallet's account.
pub const FUNDS: u64 = 1_000_000;

/// A test bank in India's time zone, whose clock starts on a Monday at 00:30.
pub struct Bank {
    pub staff: Api,
    pub public: Api,
    pub clock: Clock,
    pub compat: App,
}

/// A customer who has only a wallet, logged in with its device key.
pub struct Wallet {
    pub api: Api,
    pub account: String,
    pub device: Person,
}

pub fn at_bank(test: impl FnOnce(&Bank)) {
    let desk = BackOffice { zone: Zone::named("Asia/Kolkata").unwrap(), ..BackOffice::default() };
    Setup { compat: Some("payapp"), ..Setup::with_desk(desk) }.run_with(|gateway, public| {
        let Running { api: staff, clock, earlier, .. } = gateway;
        let first_monday = 4 * DAY - 5 * HOUR;
        advance(staff, 7 * DAY - (clock.now() - first_monday) % (7 * DAY));
        let compat = App::at(earlier.as_ref().unwrap());
        test(&Bank { staff: staff.clone(), public, clock: clock.clone(), compat });
        audited(staff);
    });
}

impl Bank {
    pub fn wallets<const N: usize>(&self, names: [&str; N]) -> [Wallet; N] {
        std::array::from_fn(|index| {
            let (device, account) = open(
                &self.staff,
                names[index],
                11 + u8::try_from(index).unwrap(),
                FUNDS + 100,
                100,
            );
            let login = self.public.ok("/v1/logins/device", &self.sign(&device, "login"));
            Wallet { api: self.public.with_token(text(&login["token"])), account, device }
        })
    }

    pub fn sign(&self, device: &Person, subject: &str) -> Value {
        let at = self.clock.now();
        let signature = device.inquire(self.public.base(), subject, at).to_string();
        json!({ "author": device.author.to_string(), "at": at, "signature": signature })
    }

    pub fn classify(&self, account: &str, mcc: &str) {
        self.staff.ok(&format!("/v1/accounts/{account}/category"), &json!({ "mcc": mcc }));
    }
}

pub fn new_key() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    blake3::hash(&NEXT.fetch_add(1, Ordering::Relaxed).to_le_bytes()).to_hex()[..32].to_owned()
}

/// Posts an empty request, and returns the error code or else the new state.
pub fn act(api: &Api, path: &str) -> String {
    let answer = api.post(path, &json!({})).1;
    text(answer.get("code").unwrap_or(&answer["status"])).to_owned()
}

pub fn caps(payment: u64, day: u64) -> Value {
    json!({ "payment_max_minor": payment, "day_max_minor": day })
}

/// Creates and accepts a spending mandate, where `kind` is `delegations` or `minors`. Returns its
/// ID.
pub fn link(
    kind: &str,
    supervisor: &Api,
    (spender, account): (&Api, &str),
    policy: &Value,
) -> String {
    let invited =
        supervisor.ok(&format!("/v1/{kind}"), &json!({ "to": account, "policy": policy }));
    let id = text(&invited["id"]).to_owned();
    assert_eq!(act(spender, &format!("/v1/{kind}/{id}/accept")), "active");
    id
}

pub fn delegate(owner: &Wallet, to: &Wallet, policy: &Value) -> String {
    link("delegations", &owner.api, (&to.api, &to.account), policy)
}

pub fn order(delegation: Option<&str>, to: &str, minor: u64) -> Value {
    json!({ "delegation": delegation, "to": to, "amount_minor": minor })
}

pub fn pay(api: &Api, body: &Value) -> (u16, Value) {
    api.move_by(&new_key(), "/v1/payments", body)
}

/// Returns the `type` of each item.
pub fn types(items: &Value) -> Vec<&str> {
    items.as_array().unwrap().iter().map(|it| text(&it["type"])).collect()
}

//! Reserves: the money that is set aside for devices' offline payments, and its explanation in
//! `funds` errors.

use super::trial_balance::available_balance;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::Access;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::devices;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::state::Source;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::money::Currency;
use hundi_service::money::show;
use serde::Serialize;
use serde_json::json;

/// The reserve of an open grant. It includes payments that have not reached the bank yet.
pub(crate) struct Reserve {
    pub(crate) serial: u16,
    pub(crate) minor: u64,
    /// The claim deadline, at which the unspent rest is released.
    pub(crate) back_by: u64,
    /// Whether the money is the bank's credit, which does not return to the account.
    pub(crate) is_credit: bool,
}

/// Lists a device's non-empty reserves, oldest first.
pub(crate) fn of_device(bank: &Bank, key: PublicKey) -> Vec<Reserve> {
    let Some(device) = bank.authors().get(&key) else { return Vec::new() };
    let author = AuthorId { bank: bank.number(), key };
    let open = device.grants.values().filter(|it| !it.closed && !it.claims_ended);
    let reserves = open.map(|it| Reserve {
        serial: it.grant.serial.0,
        minor: available_balance(bank, Account::Reserve(author, it.grant.serial), device.currency),
        back_by: it.grant.claim_until.into(),
        is_credit: it.source == Source::Credit,
    });
    reserves.filter(|it| it.minor > 0).collect()
}

/// Returns the customer's own money in `reserves` and the time by which all of it is released, or
/// `None` if there is none.
pub(crate) fn total(reserves: &[Reserve]) -> Option<(u64, u64)> {
    let own = || reserves.iter().filter(|it| !it.is_credit);
    let back_by = own().map(|it| it.back_by).max()?;
    Some((own().map(|it| it.minor).fold(0, u64::saturating_add), back_by))
}

/// Where an account's money is: the `params` of a `funds` error.
#[derive(Serialize)]
struct Whereabouts {
    account: String,
    currency: String,
    online_minor: u64,
    /// The total of `devices` and `delegated_minor`.
    offline_minor: u64,
    delegated_minor: u64,
    devices: Vec<OnDevice>,
}

#[derive(Serialize)]
struct OnDevice {
    #[serde(skip)]
    key: PublicKey,
    author: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<String>,
    offline_minor: u64,
    is_frozen: bool,
    back_by: u64,
}

impl Whereabouts {
    fn read(bank: &Bank, account: CustomerId, currency: Currency) -> Self {
        let mut found = Self {
            account: account.to_string(),
            currency: currency.code(),
            online_minor: available_balance(bank, Account::Customer(account), currency),
            offline_minor: 0,
            delegated_minor: 0,
            devices: Vec::new(),
        };
        for &key in bank.customers().get(&account).into_iter().flat_map(|it| &it.authors) {
            let Some((minor, back_by)) = total(&of_device(bank, key)) else { continue };
            let Some(minor @ 1..) = minor.checked_sub(bank.lent_to(&key).minor()) else { continue };
            found.offline_minor = found.offline_minor.saturating_add(minor);
            if bank.is_delegate(&key) {
                found.delegated_minor = found.delegated_minor.saturating_add(minor);
                continue;
            }
            found.devices.push(OnDevice {
                key,
                author: AuthorId { bank: bank.number(), key }.to_string(),
                label: None,
                offline_minor: minor,
                is_frozen: bank.authors().get(&key).is_some_and(|it| it.freeze.is_some()),
                back_by,
            });
        }
        found
    }

    /// Puts the amounts into `problem`. `recall` is the next step if a device can return money.
    fn explain(self, problem: Problem, currency: Currency, recall: &str) -> Problem {
        let sum = |minor| show(minor, currency);
        let online = format!("{} is available online", sum(self.online_minor));
        let mut places: Vec<String> = Vec::new();
        for device in &self.devices {
            let kind = if device.is_frozen { "frozen phone" } else { "phone" };
            let name = device.label.clone().unwrap_or_else(|| format!("{:.10}…", device.author));
            places.push(format!("{} on the {kind} \"{name}\"", sum(device.offline_minor)));
        }
        if self.delegated_minor > 0 {
            places.push(format!("{} on delegates' phones", sum(self.delegated_minor)));
        }
        let next = if self.devices.iter().any(|it| !it.is_frozen) {
            recall
        } else if self.devices.is_empty() {
            "Lower the delegates' offline limits, or use a smaller amount"
        } else {
            "A frozen phone's money returns by its `back_by`. Until then, use a smaller amount"
        };
        let detail = if places.is_empty() {
            format!("{}. {online}", problem.to_dto().detail)
        } else {
            format!(
                "there is not enough money online: {online}, and more is set aside for offline \
                 payments: {}. {next}",
                places.join(", ")
            )
        };
        problem.redacted(detail).with_params(json!(self))
    }
}

/// Adds the whereabouts of the money to a `funds` error, if the caller may read the account's
/// balance. Other errors are returned unchanged.
pub async fn explain_to_customer(app: &Service, me: &Customer, problem: Problem) -> Problem {
    let may_read = me.check_access(Access::scoped(&[Read])).is_ok();
    let own = me.accounts.iter().find(|(it, _)| may_read && problem.short_account == Some(*it));
    let Some((account, currency)) = own.map(|(it, row)| (*it, row.currency)) else {
        return problem;
    };
    let read = app.bank.ask(move |bank| Whereabouts::read(bank, account, currency));
    let Ok(mut found) = read.await else { return problem };
    let labelled = app.with_db(move |db| {
        for device in &mut found.devices {
            device.label = devices::label_of(db, &device.key)?;
        }
        Ok(found)
    });
    let Ok(found) = labelled.await else { return problem };
    let recall = "Get it back under \"Your phones\" or with POST /v1/devices/{author}/recall, \
                  then try again";
    found.explain(problem, currency, recall)
}

/// Like [`explain_to_customer`], for the admin API. Omits the labels, which only the owner sees.
pub async fn explain_to_staff(app: &Service, currency: Currency, problem: Problem) -> Problem {
    let Some(account) = problem.short_account else { return problem };
    let read = app.bank.ask(move |bank| Whereabouts::read(bank, account, currency));
    let Ok(found) = read.await else { return problem };
    let recall = "Ask the customer to get it back under \"Your phones\" in the customer portal, \
                  or reduce the amount, or fund the account first";
    found.explain(problem, currency, recall)
}

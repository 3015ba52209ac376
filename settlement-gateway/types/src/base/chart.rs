//! Names of ledger accounts in the trial balance and the posting file (docs/internals/books.md). A
//! name depends only on the account, so that its debits and credits meet in any general ledger.

use super::general_ledger::GeneralLedger;
use super::house::{House, is_house};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::hold::EscrowId;
use hundi_ledger::money::Currency;

/// Cash that tills held beyond what the books expect. Negative for a shortage.
pub const TILL: &str = "till";
/// The counterpart of [`TILL`]: cash over or short.
pub const TILL_DIFFERENCE: &str = "till_difference";
/// The expense for what the guarantee pool still holds, and so always the pool's opposite. The journal
/// books it to [`LOSSES`]; reports take it out, so that what remains there has really been lost.
pub const PROVISION: &str = "guarantee_provision";
pub const LOSSES: &str = "loss_expense";
pub const POOL: &str = "guarantee_pool";

/// Returns the kind of an account, such as `customer`, `held` or `provider`.
pub fn kind(account: &Account) -> &'static str {
    match account {
        Account::Customer(id) if EscrowId::of(id).is_some() => "held",
        Account::Customer(id) if is_house(id) => {
            GeneralLedger::of(id).map_or("house", GeneralLedger::name)
        }
        other => other.kind(),
    }
}

/// Whether the trial balance lists the account by itself, rather than in the total of its kind.
pub fn is_listed(account: &Account) -> bool {
    match account {
        Account::Customer(id) => is_house(id),
        other => matches!(other, Account::DueTo(_) | Account::DueFrom(_)),
    }
}

/// Returns the account's line in the trial balance, such as `customer`, `due_to:2` or
/// `provider:flutterwave`. `rails` must include the account's rail, if it has one.
pub fn name(account: &Account, currency: Currency, rails: &[String]) -> String {
    let part = match account {
        Account::Customer(id) if is_house(id) => subaccount(id, currency, rails),
        Account::DueTo(bank) | Account::DueFrom(bank) => Some(bank.to_string()),
        _ => None,
    };
    part.map_or_else(|| kind(account).to_owned(), |part| format!("{}:{part}", kind(account)))
}

fn subaccount(id: &CustomerId, currency: Currency, rails: &[String]) -> Option<String> {
    let known = match GeneralLedger::of(id) {
        Some(GeneralLedger::BankLosses) => {
            return id.0.last_chunk().map(|bank| u16::from_be_bytes(*bank).to_string());
        }
        Some(kind) if !kind.is_per_rail() => return None,
        Some(kind) => rails.iter().map(String::as_str).find(|it| kind.account(it) == *id),
        None if *id == House::Transit.account(currency) => Some("external_payments"),
        None => (*id == House::Exchange.account(currency)).then_some("currency_exchange"),
    };
    Some(known.map_or_else(|| id.to_string(), str::to_owned))
}

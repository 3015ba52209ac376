//! General ledger accounts: the bank's own assets, income and expenses.
//!
//! Each is an [`Account::Customer`] with a reserved id. It is never opened
//! as a customer, so no operation, hold or grant can use it, and its balance may have either sign.
//! Only [`Fact::with_transfers`](crate::fact::Fact::with_transfers) posts to it.

use super::account::{Account, CustomerId};
use hundi_ledger::id::BankNumber;

const PREFIX: [u8; 9] = *b"bank: gl:";
const DUE_TO: u8 = 0xfe;
const DUE_FROM: u8 = 0xff;

/// Returns the general ledger account with this code. The gateway gives the codes their meaning,
/// except for those of [`due_to`] and [`due_from`].
pub fn account(code: [u8; 7]) -> CustomerId {
    let mut id = [0; 16];
    id[..PREFIX.len()].copy_from_slice(&PREFIX);
    id[PREFIX.len()..].copy_from_slice(&code);
    CustomerId(id)
}

/// Returns the code of a general ledger account, or `None` for any other account.
pub fn code(account: &CustomerId) -> Option<[u8; 7]> {
    account.0.strip_prefix(&PREFIX)?.try_into().ok()
}

/// Returns the id by which a fact's transfer names [`Account::DueTo`].
pub fn due_to(bank: BankNumber) -> CustomerId {
    of_bank(DUE_TO, bank)
}

/// Returns the id by which a fact's transfer names [`Account::DueFrom`].
pub fn due_from(bank: BankNumber) -> CustomerId {
    of_bank(DUE_FROM, bank)
}

fn of_bank(kind: u8, bank: BankNumber) -> CustomerId {
    let [high, low] = bank.0.to_be_bytes();
    account([kind, high, low, 0, 0, 0, 0])
}

/// Returns the account that a reserved id stands for.
pub(crate) fn resolve(id: CustomerId) -> Option<Account> {
    let [kind, high, low, ..] = code(&id)?;
    let bank = BankNumber(u16::from_be_bytes([high, low]));
    Some(match kind {
        DUE_TO => Account::DueTo(bank),
        DUE_FROM => Account::DueFrom(bank),
        _ => Account::Customer(id),
    })
}

//! Offline payments from other banks, as their payee's wallets see them. The journal credits a whole
//! clearing at once, but a wallet knows each payment by its entry's ID.

use crate::accounts::manage::devices;
use crate::accounts::trial_balance::available_balance;
use crate::dto::payments::Payment;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::account::{Account, CustomerId, Party};
use hundi_journal::bank::Bank;
use hundi_ledger::id::{BankNumber, PublicKey};
use hundi_ledger::money::Currency;
use hundi_ledger::record::Signed;
use hundi_ledger::record::clearing::Clearing;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the amount that other banks have cleared for an account, but that is not credited yet.
pub fn pending_minor(bank: &Bank, account: CustomerId, currency: Currency) -> u64 {
    let pending =
        |device| available_balance(bank, Account::PendingIn(Party::Author(device)), currency);
    // The same accounts hold what is set aside for debts, which is not the payee's yet.
    let set_aside: u64 = bank.debts_to(account).map(|it| it.set_aside.minor()).sum();
    devices(bank, &account).into_iter().map(pending).sum::<u64>().saturating_sub(set_aside)
}

/// Lists each clearing's payments to an account under their own IDs, so that no wallet counts a sale
/// twice. Also returns the device that received each of those, by payment ID.
/// `only_minor` is the amount filter that selected `lines`.
pub async fn itemise(
    app: &Service,
    account: CustomerId,
    lines: Vec<Payment>,
    only_minor: Option<u64>,
) -> Result<(Vec<Payment>, BTreeMap<String, PublicKey>), Problem> {
    let mut payees = BTreeMap::new();
    if lines.iter().all(|it| parse_line_id(&it.id).is_none()) {
        return Ok((lines, payees));
    }
    let read = move |bank: &Bank| (bank.number(), devices(bank, &account), bank.past().clone());
    let ((own, devices, past), network) = (app.bank.ask(read).await?, app.network);
    app.with_journal(move |journal| {
        let (mut itemised, mut done) = (Vec::new(), BTreeSet::new());
        for line in lines {
            if done.contains(&line.id) {
                continue;
            }
            let clearing = parse_line_id(&line.id)
                .and_then(|(debtor, number)| past.clearing(&network, [debtor, own], number))
                .and_then(|record| Signed::<Clearing>::decode(&network, &record).ok());
            let all = clearing.iter().flat_map(|it| it.payments.iter());
            let all = all.filter(|it| only_minor.is_none_or(|minor| it.amount.minor() == minor));
            let received =
                Vec::from_iter(all.filter(|it| devices.iter().any(|own| own.key == it.payee)));
            // A clearing from before journal format 7 may not be indexed, and then keeps its ID.
            if received.is_empty() {
                itemised.push(line);
                continue;
            }
            for payment in received {
                let (id, amount_minor) = (payment.entry.to_string(), payment.amount.minor());
                payees.insert(id.clone(), payment.payee);
                itemised.push(Payment { id, amount_minor, ..line.clone() });
            }
            done.insert(line.id);
        }
        journal.sound().map(|()| (itemised, payees))
    })
    .await
}

/// Returns the ID of a clearing in a list of payments. No other ID has its length.
pub(super) fn line_id(debtor: BankNumber, number: u32) -> String {
    format!("{:04x}{number:08x}", debtor.0)
}

fn parse_line_id(id: &str) -> Option<(BankNumber, u32)> {
    let (debtor, number) = id.split_at_checked(4).filter(|(_, number)| number.len() == 8)?;
    Some((BankNumber(u16::from_str_radix(debtor, 16).ok()?), u32::from_str_radix(number, 16).ok()?))
}

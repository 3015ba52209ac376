//! An account's recent online payments, for its daily limits.

use crate::view::Transfer;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_types::base::house::{House, is_savings};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::input::{Operation, is_part};
use hundi_journal::transaction::Key;
use hundi_ledger::money::Currency;

/// Returns the reference and amount of each online payment from `accounts` since the given time.
/// Excludes refunds, sweeps, transfers among those accounts, and the steps of external payments,
/// which are the only debits that go straight to the transit account.
pub(crate) async fn paid_since(
    app: &Service,
    accounts: Vec<CustomerId>,
    currency: Currency,
    since: u64,
) -> Result<Vec<([u8; 16], u64)>, Problem> {
    let exempt = [&accounts[..], &[House::Transit.account(currency)]].concat();
    let read = move |bank: &Bank| {
        (Vec::from_iter(accounts.into_iter().map(|it| bank.statement(it))), bank.past().clone())
    };
    let ((statements, past), network) = (app.bank.ask(read).await?, app.network);
    app.with_journal(move |journal| {
        let lines = statements.into_iter().flat_map(|it| it.take_while(|line| line.at >= since));
        let debits = lines.filter(|it| it.currency == currency && it.change < 0);
        let paid = debits.filter_map(|line| {
            let Key::Operation(reference) = line.key else { return None };
            let transfer = Transfer::of(Operation::of(&past.operation(&network, reference)?)?)?;
            let is_payment = !is_part(&reference)
                && !is_savings(&reference)
                && lookup::sweep_kind(&reference).is_none();
            (is_payment && !exempt.contains(&transfer.to)).then_some((reference, transfer.minor))
        });
        let paid = paid.collect();
        journal.sound().map(|()| paid)
    })
    .await
}

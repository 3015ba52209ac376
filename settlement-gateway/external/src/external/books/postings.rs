//! Computes the transfers of a booking, without I/O.
//!
//! A payment's totals ([`Booked`]) determine the balance that it leaves on every account, so each step
//! posts the difference between two totals, and undoing a step restores every account exactly.

use crate::external::driver::currency;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::external::State;
use hundi_gateway_storage::db::external::bookings::Booked;
use hundi_gateway_types::base::general_ledger::GeneralLedger::{self, *};
use hundi_gateway_types::base::house::{House, leg_reference, settlement_reference};
use hundi_gateway_types::base::id::BookingId;
use hundi_journal::account::CustomerId;
use hundi_journal::books::general;
use hundi_journal::input::{Operation, OperationKind, part_of};
use hundi_journal::limits::TRANSACTIONS_PER_EVENT_MAX;
use hundi_ledger::money::{Amount, AmountError, Currency};

/// The credits that a payment leaves on each account, in minor units. Negative for a debit.
#[derive(Clone, Copy, Debug, Default)]
struct Credits {
    /// Includes what the customer owes and what was written off.
    customer: i128,
    fee: i128,
    margin: i128,
    /// The amount at the mid rate, in the account's currency.
    cost: i128,
    /// The same in the provider's currency.
    provider: i128,
}

impl Credits {
    fn of(state: &State, booked: &Booked) -> Self {
        if !booked.is_paid {
            return Self::default();
        }
        let (amount, whole) = (i128::from(state.terms.amount_minor), state.rail_amount().minor);
        let fee = i128::from(state.route().total_minor) - amount;
        let left = i128::from(whole.saturating_sub(booked.returned_minor()));
        if state.terms.kind.is_inbound() {
            // The customer gives back at most what they received, and the bank then its fee.
            let fee = fee.min(left);
            return Self { customer: left - fee, fee, margin: 0, cost: -left, provider: -left };
        }
        // A refund is converted back at the original rate.
        let part = |minor: i128| minor * left / i128::from(whole.max(1));
        let (amount, cost) = (part(amount), part(state.terms.cost_minor.into()));
        Self { customer: -amount - fee, fee, margin: amount - cost, cost, provider: left }
    }
}

/// The transfers of one booking, in the order of posting.
pub(super) struct Transfers {
    booking: BookingId,
    pub(super) all: Vec<Operation>,
}

impl Transfers {
    pub(super) fn new(booking: BookingId) -> Self {
        Self { booking, all: Vec::new() }
    }

    /// Adds a transfer from `debit` to `credit`, or the other way if `minor` is negative. `None` stands
    /// for `nostro`.
    pub(super) fn add(
        &mut self,
        [debit, credit]: [Option<CustomerId>; 2],
        currency: Currency,
        minor: i128,
    ) -> Result<(), Problem> {
        let kind = match if minor < 0 { (credit, debit) } else { (debit, credit) } {
            _ if minor == 0 => return Ok(()),
            (Some(from), Some(to)) => OperationKind::Transfer { from, to },
            (None, Some(to)) => OperationKind::Fund(to),
            (Some(from), None) => OperationKind::Withdraw(from),
            (None, None) => return Ok(()),
        };
        let amount = Amount::new(u64::try_from(minor.abs()).map_err(|_| AmountError)?)?;
        let reference = leg_reference(&self.booking.0, self.all.len() as u8);
        self.all.push(Operation { kind, currency, amount, reference });
        Ok(())
    }
}

/// Returns the change in what the customer owns, debts included, in minor units.
pub(super) fn customer_change(state: &State, before: &Booked, after: &Booked) -> i128 {
    Credits::of(state, after).customer - Credits::of(state, before).customer
}

/// Builds the transfers of a payment's first booking, which leave out the customer's own.
pub(super) fn outcome(
    state: &State,
    after: &Booked,
    id: BookingId,
) -> Result<Vec<Operation>, Problem> {
    if state.terms.payee.is_some() {
        // The exchange accounts have carried the payment, so only its margin is left to book.
        let mut transfers = Transfers::new(id);
        let ends = [ExchangePosition, ExchangeMargin].map(|it| Some(it.account("")));
        transfers.add(ends, currency(&state.terms.currency)?, Credits::of(state, after).margin)?;
        return Ok(transfers.all);
    }
    let mut all = between(state, [&Booked::default(), after], id, false)?;
    if let Some(first) = all.first_mut() {
        // Earlier releases posted the settlement under this reference, so it marks a settled payment.
        first.reference = settlement_reference(&state.id.0, state.created_micros);
    }
    Ok(all)
}

/// Builds the transfers that refund a converted payment between two accounts of this bank: the payee's,
/// the payer's, and the margin's.
pub(super) fn refund(
    state: &State,
    [before, after]: [&Booked; 2],
    id: BookingId,
    part: u8,
) -> Result<Vec<Operation>, Problem> {
    let (own, theirs) =
        (currency(&state.terms.currency)?, currency(&state.terms.receive_currency)?);
    let (old, new) = (Credits::of(state, before), Credits::of(state, after));
    let from_payee = [state.terms.payee.map(CustomerId), Some(House::Exchange.account(theirs))];
    let to_payer = [House::Exchange.account(own), CustomerId(state.terms.account)].map(Some);
    let mut transfers = Transfers::new(id);
    for (ends, unit, minor, paid) in [
        (from_payee, theirs, old.provider - new.provider, state.settlement_reference()),
        (to_payer, own, new.customer - old.customer, state.id.0),
    ] {
        transfers.add(ends, unit, minor)?;
        if let Some(last) = transfers.all.last_mut().filter(|_| minor != 0) {
            last.reference = part_of(&paid, part);
        }
    }
    // No margin was booked before journal format 7.
    if !before.is_legacy {
        let ends = [ExchangePosition, ExchangeMargin].map(|it| Some(it.account("")));
        transfers.add(ends, own, new.margin - old.margin)?;
    }
    Ok(transfers.all)
}

/// Builds the transfers that take a payment through a rail from one total to the next.
pub(super) fn between(
    state: &State,
    [before, after]: [&Booked; 2],
    id: BookingId,
    with_customer: bool,
) -> Result<Vec<Operation>, Problem> {
    let (own, theirs) =
        (currency(&state.terms.currency)?, currency(&state.terms.receive_currency)?);
    let account = |kind: GeneralLedger| match state.member().filter(|_| kind == Provider) {
        Some(bank) if state.terms.kind.is_inbound() => general::due_from(bank),
        Some(bank) => general::due_to(bank),
        None => kind.account(&state.route().rail),
    };
    let (old, new) = (Credits::of(state, before), Credits::of(state, after));
    let rise = |of: fn(&Booked) -> u64| i128::from(of(after)) - i128::from(of(before));
    let (owed, written_off) = (rise(|it| it.owed_minor), rise(|it| it.written_off_minor));
    let (customer, is_converted) = (CustomerId(state.terms.account), state.terms.is_converted());
    let to_customer =
        if with_customer { new.customer - old.customer + owed + written_off } else { 0 };
    let mut credits = [
        (account(if is_converted { ExchangePosition } else { Provider }), new.cost - old.cost),
        (account(FeeIncome), new.fee - old.fee),
        (account(ExchangeMargin), new.margin - old.margin),
        (account(Receivable), -owed),
        (account(Losses), -written_off),
        (customer, to_customer),
    ];
    // The transit account cannot be overdrawn, so it receives before it pays.
    credits.sort_by_key(|(_, minor)| *minor > 0);
    let (mut transfers, transit) = (Transfers::new(id), House::Transit.account(own));
    for (to, minor) in credits.into_iter().filter(|(_, minor)| *minor != 0) {
        transfers.add([Some(transit), Some(to)], own, minor)?;
        if let Some(last) = transfers.all.last_mut().filter(|_| to == customer) {
            last.reference = id.0;
        }
    }
    let sold = if is_converted { new.provider - old.provider } else { 0 };
    let at_provider = [
        (ExchangePosition, sold),
        (Charges, rise(|it| it.charge_minor)),
        (Commission, -rise(|it| it.commission_minor)),
    ];
    debug_assert!(credits.len() + at_provider.len() <= TRANSACTIONS_PER_EVENT_MAX);
    for (debit, minor) in at_provider {
        transfers.add([debit, Provider].map(|it| Some(account(it))), theirs, minor)?;
    }
    Ok(transfers.all)
}

/// Splits the customer's side of a step, and returns the totals with the resulting debt. A debit that
/// exceeds `balance_minor` is owed. A credit first cancels what is owed and what was written off.
pub(super) fn with_debt(
    state: &State,
    before: &Booked,
    after: Booked,
    balance_minor: u64,
) -> Booked {
    let change = customer_change(state, before, &after);
    let minor = u64::try_from(change.abs()).unwrap_or(u64::MAX);
    if change <= 0 {
        let owed_minor = after.owed_minor.saturating_add(minor.saturating_sub(balance_minor));
        return Booked { owed_minor, ..after };
    }
    let rest = minor.saturating_sub(after.owed_minor);
    Booked {
        owed_minor: after.owed_minor.saturating_sub(minor),
        written_off_minor: after.written_off_minor.saturating_sub(rest),
        ..after
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_storage::db::external::{Route, Terms};
    use hundi_gateway_types::base::id::ExternalPaymentId;
    use hundi_gateway_types::dto::external::{Kind, Status};
    use std::collections::BTreeMap;

    /// A payment of 1,000 NGN with a fee of 30. If converted, it buys 7 MYR that cost 975 NGN.
    fn payment(kind: Kind, is_converted: bool) -> State {
        let (receive_currency, receive_minor, cost_minor) =
            if is_converted { ("MYR", 7, 975) } else { ("NGN", 1_000, 1_000) };
        let (rail, reference) = ("rail".to_owned(), String::new());
        State {
            id: ExternalPaymentId([2; 16]),
            version: 1,
            quote: [3; 16],
            created_micros: 0,
            changed_micros: 0,
            status: Status::Succeeded,
            reason: None,
            terms: Terms {
                kind,
                account: [1; 16],
                currency: "NGN".to_owned(),
                amount_minor: 1_000,
                cost_minor,
                receive_currency: receive_currency.to_owned(),
                receive_minor,
                rate: None,
                payee: None,
            },
            routes: vec![Route { rail, reference, total_minor: 1_030, sends: 1, failure: None }],
            current: 0,
            expires_at: None,
        }
    }

    /// Posts the steps from nothing through each of `totals`, and returns the credit balances.
    fn balances(state: &State, totals: &[Booked], balance_minor: u64) -> String {
        let (mut all, mut before) = (BTreeMap::<_, i128>::new(), Booked::default());
        let name = |it: &CustomerId| match GeneralLedger::of(it) {
            Some(kind) => kind.name(),
            None if it.0 == [1; 16] => "customer",
            None => "transit",
        };
        for (index, after) in totals.iter().enumerate() {
            let (owed_minor, written_off_minor) = (before.owed_minor, before.written_off_minor);
            let after = Booked { owed_minor, written_off_minor, ..*after };
            let after =
                with_debt(state, &before, after, if index == 0 { u64::MAX } else { balance_minor });
            let transfers = between(state, [&before, &after], BookingId([4; 16]), true).unwrap();
            assert!(transfers.len() <= TRANSACTIONS_PER_EVENT_MAX);
            for Operation { kind, currency, amount, .. } in transfers {
                let OperationKind::Transfer { from, to } = kind else { panic!("{kind:?}") };
                *all.entry((currency.code(), name(&from))).or_default() -=
                    i128::from(amount.minor());
                *all.entry((currency.code(), name(&to))).or_default() += i128::from(amount.minor());
                assert!(all.iter().all(|((_, name), minor)| *name != "transit" || *minor >= 0));
            }
            before = after;
        }
        let rows = all.into_iter().filter(|(_, minor)| *minor != 0);
        Vec::from_iter(rows.map(|((code, name), minor)| format!("{name} {minor} {code}")))
            .join(", ")
    }

    #[test]
    fn largest_step_fits_one_event() {
        let state = payment(Kind::Qr, true);
        let debt = Booked { owed_minor: 100, written_off_minor: 200, ..Booked::default() };
        let before = Booked { is_paid: true, charge_minor: 2, commission_minor: 1, ..debt };
        let after = with_debt(&state, &before, debt, 0);
        let transfers = between(&state, [&before, &after], BookingId([4; 16]), true).unwrap();
        assert_eq!(transfers.len(), TRANSACTIONS_PER_EVENT_MAX);
    }

    #[test]
    fn steps_leave_expected_balances() {
        let paid =
            Booked { is_paid: true, charge_minor: 2, commission_minor: 1, ..Booked::default() };
        let free = Booked { is_paid: true, ..Booked::default() };
        let (deposit, converted) = (payment(Kind::Deposit, false), payment(Kind::Qr, true));
        let charged_back = |charged_back_minor| Booked { charged_back_minor, ..free };
        let cases: [(&State, &[Booked], u64, &str); 8] = [
            (
                &deposit,
                &[paid],
                0,
                "customer 1000 NGN, fee_income 30 NGN, provider -1029 NGN, provider_charges -2 NGN, provider_commission 1 NGN",
            ),
            (
                &deposit,
                &[free, charged_back(1_010)],
                400,
                "customer 600 NGN, customer_receivable -600 NGN, fee_income 20 NGN, provider -20 NGN",
            ),
            (
                &deposit,
                &[free, charged_back(1_030), free],
                400,
                "customer 1000 NGN, fee_income 30 NGN, provider -1030 NGN",
            ),
            (
                &converted,
                &[free],
                0,
                "exchange_position -7 MYR, provider 7 MYR, customer -1030 NGN, exchange_margin 25 NGN, exchange_position 975 NGN, fee_income 30 NGN",
            ),
            (
                &converted,
                &[free, Booked { refunded_minor: 3, ..free }],
                0,
                "exchange_position -4 MYR, provider 4 MYR, customer -601 NGN, exchange_margin 14 NGN, exchange_position 557 NGN, fee_income 30 NGN",
            ),
            (
                &converted,
                &[free, Booked { refunded_minor: 7, ..free }],
                0,
                "customer -30 NGN, fee_income 30 NGN",
            ),
            (&converted, &[paid, Booked::default()], 0, ""),
            (&converted, &[Booked::default(), paid, Booked::default()], 5, ""),
        ];
        for (state, totals, balance_minor, expected) in cases {
            assert_eq!(balances(state, totals, balance_minor), expected, "{totals:?}");
        }
    }
}

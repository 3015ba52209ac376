//! Daily and hourly totals, aggregated from journal events.
//!
//! An entry is a record signed by a device, usually an offline payment. A return reverses a settled
//! payment that its payee refused.

use super::device_owners::DeviceOwners;
use super::recovered::RecoveryHistory;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::external::bookings::Booking;
use hundi_gateway_types::base::format;
use hundi_gateway_types::base::house::{is_house, is_settlement};
use hundi_gateway_types::base::time_zone::Zone;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::days::{Day, Figures, Hour, HourFigures};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::debt::UnpaidEntry;
use hundi_journal::debt::{correction_reference, first_correction};
use hundi_journal::event::{Change, Event};
use hundi_journal::hold::EscrowId;
use hundi_journal::input::is_part;
use hundi_journal::rebuild::is_advance;
use hundi_journal::sale::{Sales, Split};
use hundi_journal::state::{EntryContent, EntryState};
use hundi_journal::transaction::{Key, Side, Transaction};
use hundi_ledger::id::{AuthorId, Hash, NetworkId};
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Header};
use hundi_service::money::decimals;
use jiff::civil::Date;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;

/// A quarter of an hour, in seconds. Every time zone's UTC offset is a multiple of it.
const QUARTER_HOUR_SECONDS: u64 = 900;

/// Transaction totals for one day.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DayTotals {
    /// Number of rejected offline payments per rejection reason.
    rejected: BTreeMap<&'static str, u64>,
    active: u64,
    sizes: BTreeMap<Currency, [u64; 5]>,
    currencies: BTreeMap<Currency, Figures>,
    /// Totals of older transactions that were posted again after a data loss.
    recovered: BTreeMap<Currency, Figures>,
    recovered_rejected: Option<u64>,
    hours: BTreeMap<u8, BTreeMap<Currency, HourFigures>>,
    /// Number of the day's last journal event.
    pub(crate) last_event: u64,
}

/// How an event counts in the number of payments. A sale counts once, with its first part.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Share {
    count: u64,
    /// The sale's total, unless it is the event's own amount.
    total_minor: Option<u64>,
    is_refund: bool,
}

impl Share {
    pub(crate) const WHOLE: Self = Self { count: 1, total_minor: None, is_refund: false };

    pub(crate) fn of(sales: &Sales, change: &Change) -> Self {
        let id = match change {
            Change::Paid { opened: EntryContent::Payment { split: Split::Whole, .. }, .. } => {
                return Self::WHOLE;
            }
            Change::Paid { entry, .. } | Change::Decided { entry, .. } => *entry,
            _ => return Self::WHOLE,
        };
        // A copy, so that the entries of a whole day do not stay in memory.
        let mut sales = sales.clone();
        let Some(entry) = sales.entry(&id) else { return Self::WHOLE };
        let sale = sales.of(&entry);
        // A rejection counts with the first part that was rejected.
        let is_rejected = |it: &EntryState| it.standing.outcome().is_some_and(is_rejection);
        let is_first = match change {
            Change::Decided { outcome, .. } if is_rejection(*outcome) => {
                sale.parts().iter().find(|it| is_rejected(it)).is_none_or(|it| it.claim.id == id)
            }
            _ => entry.opened.and_then(|it| it.part()).map_or(sale.id() == id, |it| it.index == 0),
        };
        let total_minor = Some(sale.total().minor());
        Self { count: is_first.into(), total_minor, is_refund: entry.refund_of().is_some() }
    }
}

fn is_rejection(outcome: Outcome) -> bool {
    !matches!(outcome, Outcome::Settled | Outcome::Contested | Outcome::Returned)
}

/// Working state for the day being aggregated. Reset when the date changes.
#[derive(Debug, Default)]
struct CurrentDay {
    date: Date,
    /// Direction of each of the day's cash transactions (`true` for a deposit). The key is the
    /// reference that its first correction would have, so that a correction can find the original.
    cash: BTreeMap<[u8; 16], bool>,
    active: BTreeSet<CustomerId>,
}

/// Aggregates journal events, added in order, into daily totals.
#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub(crate) days: BTreeMap<Date, DayTotals>,
    pub(crate) owners: DeviceOwners,
    today: CurrentDay,
    /// Cached time zone conversion for the last event: quarter-hours since the Unix epoch, local
    /// date and local hour.
    last_local_time: Option<(u64, Date, u8)>,
    /// IDs of pending device-signed records that are not payments, such as requests for an offline
    /// limit. They are excluded from the count of rejected payments.
    non_payments: BTreeSet<Hash>,
    /// IDs of pending offline payments that the bank had already processed before a data loss. They
    /// are reported as recovered, not as new.
    resubmitted: BTreeSet<Hash>,
    /// Payee of each pending payment. Used to detect a device paying itself to move offline funds
    /// back to its account.
    payees: BTreeMap<Hash, AuthorId>,
    /// Events that reverse a settled payment because its payee refused it, queued for
    /// `reclassify_returns`.
    returned: Vec<(Event, Share)>,
}

impl Totals {
    pub(crate) fn add(
        &mut self,
        network: &NetworkId,
        zone: &Zone,
        recovered: &RecoveryHistory,
        (event, share): (&Event, Share),
    ) {
        let quarter = event.at / QUARTER_HOUR_SECONDS;
        let (_, day, hour) = match self.last_local_time {
            Some(at) if at.0 == quarter => at,
            _ => *self.last_local_time.insert((quarter, zone.day(event.at), zone.hour(event.at))),
        };
        let had = |header: &Header| {
            recovered.is_resubmitted(event.number, (&header.author.key, header.sequence()))
        };
        let is_recovered = recovered.is_rebuilt(event.number)
            || match &event.change {
                Change::Paid { header, .. } => had(&header.header),
                Change::Decided { entry, .. } => self.resubmitted.remove(entry),
                _ => false,
            };
        let is_recall = self.is_recall(event);
        if self.today.date != day {
            self.today = CurrentDay { date: day, ..CurrentDay::default() };
        }
        let day = self.days.entry(day).or_default();
        match &event.change {
            Change::EntryReceived { header, .. } if header.header.kind.class() != Class::Money => {
                self.non_payments.insert(header.header.id(network));
            }
            Change::EntryReceived { header, .. } if had(&header.header) => {
                self.resubmitted.insert(header.header.id(network));
            }
            Change::Decided { outcome: Outcome::Returned, .. } if !is_recovered => {
                self.returned.push((event.clone(), share));
            }
            Change::Decided { entry, outcome, .. }
                if !self.non_payments.remove(entry)
                    && share.count > 0
                    && is_rejection(*outcome) =>
            {
                let count = match is_recovered {
                    true => day.recovered_rejected.get_or_insert_default(),
                    false => day.rejected.entry(format::outcome(*outcome)).or_default(),
                };
                *count += 1;
            }
            _ => {}
        }
        match is_recall {
            true => day.last_event = event.number,
            false => day.add((event, share, hour), is_recovered, (&mut self.today, &self.owners)),
        }
    }

    /// Returns whether the event settles a device's return of unspent offline funds to its own
    /// account, which does not count as a payment.
    fn is_recall(&mut self, event: &Event) -> bool {
        let (entry, payee) = match &event.change {
            Change::Paid { entry, opened, .. } => (entry, Some(opened.payee())),
            Change::Decided { entry, .. } => (entry, self.payees.remove(entry)),
            Change::EntryOpened { entry, opened } => {
                self.payees.insert(*entry, opened.payee());
                return false;
            }
            _ => return false,
        };
        let is_own =
            |it: &Account| matches!(it, Account::Reserve(author, _) if Some(*author) == payee);
        posted(event, Key::Settle(*entry)).is_some_and(|settled| {
            // A late recall finds its money in the account already.
            let is_late = matches!(settled.postings(), [from, to] if from.account == to.account);
            is_late || debits(settled, is_own) > 0
        })
    }

    /// Reclassifies payments that the payee refused on the day of settlement as rejected. Earlier
    /// days are unchanged.
    ///
    /// Handles refusals up to journal event number `known`. `about` returns the journal events for
    /// a payment ID.
    pub(crate) fn reclassify_returns(
        &mut self,
        zone: &Zone,
        recovered: &RecoveryHistory,
        known: u64,
        about: impl Fn(&Hash) -> Vec<Event>,
    ) {
        let returned = mem::take(&mut self.returned).into_iter();
        let (returned, later): (Vec<_>, _) = returned.partition(|(it, _)| it.number <= known);
        self.returned = later;
        for (back, share) in returned {
            let Change::Decided { entry, .. } = &back.change else { continue };
            let about = about(entry);
            let was_recovered = about.iter().any(|event| match &event.change {
                Change::Paid { header, .. } | Change::EntryReceived { header, .. } => {
                    let place = (&header.header.author.key, header.header.sequence());
                    recovered.is_rebuilt(event.number)
                        || recovered.is_resubmitted(event.number, place)
                }
                _ => false,
            });
            let paid = about.iter().find(|event| posted(event, Key::Settle(*entry)).is_some());
            let Some(paid) = paid.filter(|_| !was_recovered) else { continue };
            let day = zone.day(back.at);
            if zone.day(paid.at) == day
                && let Some(day) = self.days.get_mut(&day)
            {
                day.reclassify_as_rejected(entry, (paid, zone.hour(paid.at)), (&back, share));
            }
        }
    }
}

fn posted(event: &Event, key: Key) -> Option<&Transaction> {
    event.transactions.iter().find(|it| it.key() == key)
}

/// Sums a transaction's debits to the accounts that match `of`.
fn debits(transaction: &Transaction, of: impl Fn(&Account) -> bool) -> u64 {
    let postings = transaction.postings().iter();
    let debits = postings.filter(|posting| posting.side == Side::Debit && of(&posting.account));
    debits.map(|posting| posting.amount.minor()).sum()
}

fn by_code(currencies: &BTreeMap<Currency, Figures>) -> BTreeMap<String, Figures> {
    currencies.iter().map(|(it, figures)| (it.code(), *figures)).collect()
}

/// Adds a transaction to `figures`. Returns its amount if it is a payment or a transfer between
/// customers.
fn add_transaction(
    figures: &mut Figures,
    transaction: &Transaction,
    (event, share): (&Event, Share),
) -> Option<u64> {
    match transaction.key() {
        // A late payment counts once and in full, when its last instalment settles it.
        _ if UnpaidEntry::of(&event.change).is_some() || event.sets_aside(transaction) => {}
        Key::Settle(_) => {
            let paid = match &event.change {
                Change::Decided { paid, .. } => paid.minor(),
                _ => debits(transaction, |it| matches!(it, Account::Reserve(..))),
            };
            if !share.is_refund {
                figures.payments += share.count;
                figures.paid_minor += paid;
                return Some(paid);
            }
            figures.refunds += share.count;
            figures.refunded_minor += paid;
        }
        Key::Refund(_) | Key::Return(_) => {
            figures.refunds += share.count;
            // Refunding a payment made on credit also debits the bank's undrawn credit commitments.
            // Skip that debit, or the refunded amount would count twice.
            figures.refunded_minor +=
                debits(transaction, |it| !matches!(it, Account::CreditCommitted));
        }
        Key::Operation(reference) => {
            let [from, to] = transaction.postings() else { return None };
            if lookup::sweep_kind(&reference).is_some() {
                // An automatic transfer (sweep) between a customer's own accounts is not a payment.
                return None;
            }
            let minor = from.amount.minor();
            match (from.account, to.account) {
                // Skip the settlement posting of a payment through an external provider: it is not
                // cash, and the payment's other posting already counts as a transfer.
                _ if is_settlement(&reference) => {}
                (Account::Nostro, Account::Customer(_)) => figures.in_minor += minor,
                (Account::Customer(_), Account::Nostro) if is_advance(&reference) => {
                    // No cash was withdrawn: this reverses a placeholder deposit that the disaster
                    // recovery command `rebuild` posted.
                    figures.in_minor = figures.in_minor.saturating_sub(minor);
                }
                (Account::Customer(_), Account::Nostro) => figures.out_minor += minor,
                (Account::Customer(_), Account::Customer(_)) if is_advance(&reference) => {}
                // Escrowed money counts as paid only when it reaches the payee, not when it enters
                // escrow or returns to the payer.
                (from, _)
                    if EscrowId::of_ledger(&from)
                        .is_some_and(|escrow| !escrow.is_capture(&reference)) => {}
                // Like a converted payment, its refund counts once, in the payer's currency.
                (_, Account::Customer(to)) if is_part(&reference) && is_house(&to) => {}
                (Account::Customer(_), Account::Customer(_)) if is_part(&reference) => {
                    figures.refunds += 1;
                    figures.refunded_minor += minor;
                }
                (_, to) if EscrowId::of_ledger(&to).is_some() => {}
                (Account::Customer(_), Account::Customer(_)) => {
                    figures.transfers += 1;
                    figures.transferred_minor += minor;
                    return Some(minor);
                }
                _ => {}
            }
        }
        _ => {}
    }
    None
}

/// Adds a booking to `figures`. Returns its amount if it makes a payment stand again. Money that goes
/// back counts in full at once, so collecting the customer's debt later counts as nothing.
fn add_booking(figures: &mut Figures, booking: &Booking) -> Option<u64> {
    let minor = Some(booking.amount_minor.unsigned_abs()).filter(|it| *it > 0)?;
    if booking.kind.is_return() {
        figures.refunds += 1;
        figures.refunded_minor += minor;
    } else if booking.kind == BookingKind::Reinstatement {
        figures.transfers += 1;
        figures.transferred_minor += minor;
        return Some(minor);
    }
    None
}

/// Returns the histogram bucket for an amount: 0 below 10 major units, 1 below 100, and so on up to
/// 4.
fn size_bucket(minor: u64, currency: Currency) -> usize {
    let major = minor / 10_u64.pow(decimals(currency));
    major.checked_ilog10().unwrap_or(0).min(4) as usize
}

impl CurrentDay {
    /// If the transaction corrects the amount of a deposit or withdrawal, applies it to `figures`
    /// and returns `true`. A same-day correction adjusts the cash totals; a later one is reported
    /// separately.
    fn apply_correction(&mut self, figures: &mut Figures, transaction: &Transaction) -> bool {
        let (Key::Operation(reference), [from, to]) = (transaction.key(), transaction.postings())
        else {
            return false;
        };
        let is_in = from.account == Account::Nostro;
        if !is_in && to.account != Account::Nostro {
            return false;
        }
        let Some(first) = first_correction(&reference) else {
            self.cash.insert(correction_reference(&reference, 0), is_in);
            return false;
        };
        let minor = from.amount.minor().cast_signed();
        let given = if is_in { minor } else { -minor };
        match self.cash.get(&first) {
            Some(true) => figures.in_minor = figures.in_minor.saturating_add_signed(given),
            Some(false) => figures.out_minor = figures.out_minor.saturating_add_signed(-given),
            None => figures.corrected_minor += given,
        }
        true
    }
}

impl DayTotals {
    fn add(
        &mut self,
        (event, share, hour): (&Event, Share, u8),
        is_recovered: bool,
        (today, owners): (&mut CurrentDay, &DeviceOwners),
    ) {
        self.last_event = event.number;
        let figures = if is_recovered { &mut self.recovered } else { &mut self.currencies };
        // A booking counts once, in its own currency, however many transactions it has.
        let booking = Fact::booking(event);
        let counted = event.transactions.iter();
        let counted = counted
            .filter(|it| booking.as_ref().is_none_or(|of| of.currency == it.currency().code()));
        for transaction in counted.take(if booking.is_some() { 1 } else { usize::MAX }) {
            let currency = transaction.currency();
            let figures = figures.entry(currency).or_default();
            let paid = match &booking {
                Some(booking) => add_booking(figures, booking),
                None if today.apply_correction(figures, transaction) => None,
                None => add_transaction(figures, transaction, (event, share)),
            };
            if let Some(paid) = paid.filter(|_| !is_recovered) {
                let customers = transaction
                    .postings()
                    .iter()
                    .filter_map(|it| owners.account_owner(&it.account));
                today
                    .active
                    .extend(customers.filter(|it| EscrowId::of(it).is_none() && !is_house(it)));
                let step = booking.as_ref().and_then(|it| it.step);
                today.active.extend(step.map(|it| CustomerId(it.account)));
                if let Change::HoldMoved { payer, .. } = event.change {
                    today.active.extend(payer);
                }
                self.active = today.active.len() as u64;
                self.sizes.entry(currency).or_default()
                    [size_bucket(share.total_minor.unwrap_or(paid), currency)] += share.count;
                let of_hour = self.hours.entry(hour).or_default().entry(currency).or_default();
                of_hour.payments += share.count;
                of_hour.paid_minor += paid;
            }
        }
        figures.retain(|_, figures| *figures != Figures::default());
    }

    /// Moves a payment or refund that its payee refused from the settled totals to the rejected
    /// count. `paid` is the event that settled it, in `hour`, and `back` is the event that reversed
    /// it.
    fn reclassify_as_rejected(
        &mut self,
        entry: &Hash,
        (paid, hour): (&Event, u8),
        (back, share): (&Event, Share),
    ) {
        let posted = (posted(paid, Key::Settle(*entry)), posted(back, Key::Return(*entry)));
        let (Some(settled), Some(returned)) = posted else { return };
        let (mut settled_figures, mut returned_figures) = (Figures::default(), Figures::default());
        let minor = add_transaction(&mut settled_figures, settled, (paid, share));
        add_transaction(&mut returned_figures, returned, (back, share));
        if settled_figures.paid_minor + settled_figures.refunded_minor
            != returned_figures.refunded_minor
        {
            // The reversal covers only part of the payment, because the rest was refunded earlier.
            // Keep counting the payment as settled.
            return;
        }
        let currency = settled.currency();
        let Some(figures) = self.currencies.get_mut(&currency) else { return };
        figures.payments = figures.payments.saturating_sub(settled_figures.payments);
        figures.paid_minor = figures.paid_minor.saturating_sub(settled_figures.paid_minor);
        figures.refunds =
            figures.refunds.saturating_sub(settled_figures.refunds + returned_figures.refunds);
        let refunded = settled_figures.refunded_minor + returned_figures.refunded_minor;
        figures.refunded_minor = figures.refunded_minor.saturating_sub(refunded);
        self.currencies.retain(|_, figures| *figures != Figures::default());
        *self.rejected.entry(format::outcome(Outcome::RejectedRefused)).or_default() += share.count;
        if let (Some(minor), Some(sizes)) = (minor, self.sizes.get_mut(&currency)) {
            let of_size = &mut sizes[size_bucket(share.total_minor.unwrap_or(minor), currency)];
            *of_size = of_size.saturating_sub(share.count);
        }
        let of_hour = self.hours.get_mut(&hour).and_then(|all| all.get_mut(&currency));
        if let (Some(minor), Some(of_hour)) = (minor, of_hour) {
            of_hour.payments = of_hour.payments.saturating_sub(share.count);
            of_hour.paid_minor = of_hour.paid_minor.saturating_sub(minor);
        }
        for all in self.hours.values_mut() {
            all.retain(|_, figures| *figures != HourFigures::default());
        }
        self.hours.retain(|_, all| !all.is_empty());
    }

    pub(crate) fn to_report(&self, date: Date) -> Day {
        let hour = |(hour, currencies): (&u8, &BTreeMap<Currency, HourFigures>)| Hour {
            hour: *hour,
            currencies: currencies.iter().map(|(it, figures)| (it.code(), *figures)).collect(),
        };
        Day {
            date: date.to_string(),
            closed: None,
            closed_by: None,
            rejected: self.rejected.values().sum(),
            refused: self.rejected.iter().map(|(why, count)| ((*why).to_owned(), *count)).collect(),
            active: Some(self.active),
            sizes: self.sizes.iter().map(|(it, sizes)| (it.code(), *sizes)).collect(),
            incomplete: false,
            currencies: by_code(&self.currencies),
            recovered: by_code(&self.recovered),
            recovered_rejected: self.recovered_rejected,
            hours: self.hours.iter().map(hour).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::id::{AuthorId, BankNumber, Hash, PublicKey, Serial};
    use hundi_ledger::money::Amount;

    fn event(number: u64, at: u64, key: Key, from: Account, to: Account, minor: u64) -> Event {
        let (currency, amount) = (Currency::new("INR").unwrap(), Amount::new(minor).unwrap());
        let moved = Transaction::transfer(key, currency, from, to, amount).unwrap();
        Event { number, at, transactions: vec![moved], change: Change::Operated }
    }

    #[test]
    fn events_are_totalled_by_local_day_and_hour() {
        let zone = Zone::named("Asia/Kolkata").unwrap();
        let midnight = 1_797_877_800;
        let (asha, ravi) =
            (Account::Customer(CustomerId([1; 16])), Account::Customer(CustomerId([2; 16])));
        let device = AuthorId { bank: BankNumber(1), key: PublicKey([3; 32]) };
        let reserve = Account::Reserve(device, Serial(1));
        let mut totals = Totals::default();
        for event in [
            event(1, midnight - 2, Key::Operation([1; 16]), Account::Nostro, asha, 5_000),
            event(2, midnight - 1, Key::Settle(Hash([1; 32])), reserve, ravi, 1_250),
            event(3, midnight, Key::Settle(Hash([2; 32])), reserve, ravi, 750),
            event(4, midnight + 3_600, Key::Refund(Hash([3; 32])), ravi, asha, 750),
            event(5, midnight + 3_600, Key::Operation([2; 16]), asha, ravi, 100),
            event(6, midnight + 3_600, Key::Operation([3; 16]), ravi, Account::Nostro, 40),
        ] {
            totals.add(
                &NetworkId([0; 32]),
                &zone,
                &RecoveryHistory::default(),
                (&event, Share::WHOLE),
            );
        }
        let days: Vec<Day> = totals.days.iter().map(|(date, day)| day.to_report(*date)).collect();
        let of = |day: &Day| day.currencies["INR"];
        let first =
            Figures { payments: 1, paid_minor: 1_250, in_minor: 5_000, ..Figures::default() };
        assert_eq!((days[0].date.as_str(), of(&days[0])), ("2026-12-21", first));
        assert_eq!(days[0].hours[0].hour, 23);
        let second = Figures {
            payments: 1,
            paid_minor: 750,
            refunds: 1,
            refunded_minor: 750,
            out_minor: 40,
            transfers: 1,
            transferred_minor: 100,
            ..Figures::default()
        };
        assert_eq!((days[1].date.as_str(), of(&days[1])), ("2026-12-22", second));
        assert_eq!(days[1].hours.iter().map(|it| it.hour).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(totals.days.values().map(|day| day.last_event).collect::<Vec<_>>(), [2, 6]);
    }

    #[test]
    fn cash_correction_adjusts_totals_only_on_same_day() {
        let (midnight, asha) = (1_797_897_600, Account::Customer(CustomerId([1; 16])));
        let corrects = |of, number| Key::Operation(correction_reference(&[of; 16], number));
        let mut totals = Totals::default();
        for event in [
            event(1, midnight - 4, Key::Operation([1; 16]), Account::Nostro, asha, 5_000),
            event(2, midnight - 3, corrects(1, 0), asha, Account::Nostro, 4_500),
            event(3, midnight - 2, Key::Operation([2; 16]), asha, Account::Nostro, 20),
            event(4, midnight - 1, corrects(2, 0), asha, Account::Nostro, 180),
            event(5, midnight, corrects(1, 1), asha, Account::Nostro, 50),
        ] {
            totals.add(
                &NetworkId([0; 32]),
                &Zone::default(),
                &RecoveryHistory::default(),
                (&event, Share::WHOLE),
            );
        }
        let days = totals.days.iter().map(|(date, day)| day.to_report(*date).currencies["INR"]);
        let sums: Vec<_> = days.map(|it| (it.in_minor, it.out_minor, it.corrected_minor)).collect();
        assert_eq!(sums, [(500, 200, 0), (0, 0, -50)]);
    }

    #[test]
    fn payment_refused_on_same_day_counts_as_rejected() {
        let (zone, recovered, midnight) =
            (Zone::default(), RecoveryHistory::default(), 1_797_897_600);
        let (asha, ravi) =
            (Account::Customer(CustomerId([1; 16])), Account::Customer(CustomerId([2; 16])));
        let device = AuthorId { bank: BankNumber(1), key: PublicKey([3; 32]) };
        let reserve = Account::Reserve(device, Serial(1));
        let settle = |number: u8, at| {
            event(number.into(), at, Key::Settle(Hash([number; 32])), reserve, ravi, 100)
        };
        let refuse = |number: u64, at, of: u8, minor| {
            let entry = Hash([of; 32]);
            let moved = event(number, at, Key::Return(entry), ravi, asha, minor);
            let paid = Amount::ZERO;
            Event { change: Change::Decided { entry, outcome: Outcome::Returned, paid }, ..moved }
        };
        // Payment 1 is refused on the next day, 2 and 4 on the same day, and 3 after a partial
        // refund.
        let events = [
            settle(1, midnight - 1),
            settle(2, midnight),
            settle(3, midnight + 1),
            settle(4, midnight + 3_600),
            refuse(5, midnight + 3_600, 1, 100),
            refuse(6, midnight + 3_600, 2, 100),
            refuse(7, midnight + 3_600, 3, 60),
            refuse(8, midnight + 3_600, 4, 100),
        ];
        let mut totals = Totals::default();
        for event in &events {
            totals.add(&NetworkId([0; 32]), &zone, &recovered, (event, Share::WHOLE));
        }
        let about = |entry: &Hash| {
            let is_it = |it: &&Event| posted(it, Key::Settle(*entry)).is_some();
            events.iter().filter(is_it).cloned().collect()
        };
        let told = |totals: &Totals| -> Vec<Day> {
            totals.days.iter().map(|(date, day)| day.to_report(*date)).collect()
        };
        // Only events up to number 7 are handled, so payment 4 (refused in event 8) still counts.
        totals.reclassify_returns(&zone, &recovered, 7, about);
        assert_eq!(told(&totals)[1].currencies["INR"].payments, 2);
        totals.reclassify_returns(&zone, &recovered, 8, about);
        let days = told(&totals);
        assert_eq!(days[0].currencies["INR"].payments, 1, "a past day must not change");
        let expected = Figures {
            payments: 1,
            paid_minor: 100,
            refunds: 2,
            refunded_minor: 160,
            ..Figures::default()
        };
        assert_eq!((days[1].currencies["INR"], days[1].rejected), (expected, 2));
        let hours: Vec<_> =
            days[1].hours.iter().map(|it| (it.hour, it.currencies["INR"])).collect();
        assert_eq!(hours, [(0, HourFigures { payments: 1, paid_minor: 100 })]);
    }
}

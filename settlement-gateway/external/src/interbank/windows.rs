//! Settlement windows, without I/O: derives instructions and postings from two banks' signed advices.
//!
//! The result does not depend on how the two logs interleave, so both banks reach the same one.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::house::leg_reference;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_journal::clearing::Position;
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::codec::{self, DecodeError};
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::certificate::ROLE_SETTLE;
use hundi_ledger::record::{BankRecord, Record};
use jiff::ToSpan;
use jiff::civil::Time;
use std::collections::{BTreeMap, BTreeSet};

/// The index of this bank in pairs of values.
pub(super) const OWN: usize = 0;
/// The index of the member.
pub(super) const THEIRS: usize = 1;
/// The currencies that fit in one journal record. Any others fall into the next window.
const CURRENCIES_MAX: usize = 48;
/// A cut dated further ahead than this came from a wrong clock, and postpones no window.
const AHEAD_SECONDS_MAX: u64 = 86_400;

/// A bank's numbered statement about settlement with another.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Advice {
    pub(super) version: u8,
    pub(super) bank: BankNumber,
    pub(super) certificate: u16,
    pub(super) epoch: u32,
    pub(super) to: BankNumber,
    pub(super) number: u32,
    pub(super) content: Content,
}

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) enum Content {
    Cut(Cut),
    Confirmation(Confirmation),
}

/// One bank's figures for the next window.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Cut {
    /// The window's scheduled time, in Unix seconds.
    at: u64,
    is_shard: bool,
    /// The signer's debt and claim, without what earlier windows have left unpaid.
    dues: BTreeMap<Currency, [Amount; 2]>,
}

/// A transfer on the signer's own statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Confirmation {
    pub(super) window: u32,
    pub(super) currency: Currency,
    pub(super) amount: Amount,
    /// Whether the signer has received the amount, rather than sent it.
    pub(super) is_receipt: bool,
    /// The hash of the statement line's ID.
    pub(super) line: [u8; 16],
}

impl Advice {
    /// Returns the same advice under another certificate.
    pub(super) fn under(&self, certificate: u16) -> Self {
        Self { certificate, ..self.clone() }
    }
}

impl Record for Advice {
    const CONTEXT: &'static str = "hundi v1 settlement advice";

    fn check(&self) -> Result<(), DecodeError> {
        match &self.content {
            Content::Cut(cut) if cut.dues.len() > CURRENCIES_MAX => Err(DecodeError::TooLong),
            _ => Ok(()),
        }
    }
}

impl BankRecord for Advice {
    const ROLE: u8 = ROLE_SETTLE;

    fn bank(&self) -> BankNumber {
        self.bank
    }

    fn certificate(&self) -> u16 {
        self.certificate
    }

    fn epoch(&self) -> u32 {
        self.epoch
    }
}

/// All advices between this bank and one member.
#[derive(Clone, Debug, Default)]
pub(super) struct Windows {
    /// The number of each side's latest advice.
    pub(super) last: [u32; 2],
    cuts: [Vec<Cut>; 2],
    confirmations: BTreeMap<(u32, Currency), [Vec<Confirmation>; 2]>,
}

/// The result of one window in one currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Settlement {
    pub(super) window: u32,
    pub(super) currency: Currency,
    pub(super) at: u64,
    /// Each side's debt before netting, in minor units.
    pub(super) debts: [u64; 2],
    pub(super) confirmations: [Vec<Confirmation>; 2],
    is_shard: bool,
}

impl Windows {
    /// Adds a side's next advice, and returns the number of the window that it is about.
    pub(super) fn push(&mut self, side: usize, content: Content) -> u32 {
        self.last[side] += 1;
        match content {
            Content::Cut(cut) => {
                self.cuts[side].push(cut);
                self.cuts[side].len() as u32
            }
            Content::Confirmation(it) => {
                self.confirmations.entry((it.window, it.currency)).or_default()[side].push(it);
                it.window
            }
        }
    }

    /// The number of windows for which both banks have signed their cuts.
    pub(super) fn closed(&self) -> u32 {
        self.cuts[OWN].len().min(self.cuts[THEIRS].len()) as u32
    }

    /// Returns the results of a window, which has none until it is closed.
    pub(super) fn settlements(&self, window: u32) -> Vec<Settlement> {
        let cut = |side: usize| self.cuts[side].get((window as usize).checked_sub(1)?);
        let Some((own, theirs)) = cut(OWN).zip(cut(THEIRS)) else { return Vec::new() };
        let settlement = |(&currency, [debt, claim]): (&Currency, &[Amount; 2])| {
            let [their_debt, their_claim] = theirs.dues.get(&currency)?;
            // A debt counts as far as both books show it. The rest falls into a later window.
            let debts = [debt.min(their_claim), their_debt.min(claim)].map(|it| it.minor());
            let mut confirmations =
                self.confirmations.get(&(window, currency)).cloned().unwrap_or_default();
            for side in [OWN, THEIRS] {
                confirmations[side].retain(|it| it.is_receipt == (debts[side] < debts[1 - side]));
            }
            (debts != [0, 0]).then_some(Settlement {
                window,
                currency,
                at: own.at,
                debts,
                confirmations,
                is_shard: own.is_shard && theirs.is_shard,
            })
        };
        own.dues.iter().filter_map(settlement).collect()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Settlement> {
        (1..=self.closed()).flat_map(|it| self.settlements(it))
    }

    /// Returns the time for this bank's next cut if one is due: because the member has signed its
    /// own, or `scheduled`, the latest window time, has had no window.
    pub(super) fn due(&self, scheduled: u64, now: u64) -> Option<u64> {
        let is_plausible = |at: &u64| *at <= now + AHEAD_SECONDS_MAX;
        let [own, theirs] = &self.cuts;
        if let Some(cut) = theirs.get(own.len()) {
            // Adopt its time, so that a slower clock here does not repeat the window.
            return Some(cut.at).filter(is_plausible).max(Some(scheduled));
        }
        let previous = own.last().map(|it| it.at).filter(is_plausible);
        (own.len() == theirs.len() && previous < Some(scheduled)).then_some(scheduled)
    }

    /// Whether the member has yet to answer this bank's cut.
    pub(super) fn is_unanswered(&self) -> bool {
        self.cuts[OWN].len() > self.cuts[THEIRS].len()
    }

    /// Whether the last two windows have both left out the same claim on the member. One that was
    /// only in flight at the first is in the second.
    pub(super) fn is_understated(&self) -> bool {
        let closed = self.closed() as usize;
        let last = self.cuts.each_ref().map(|it| it[..closed].last_chunk::<2>());
        let [Some(own), Some(theirs)] = last else { return false };
        own[0].dues.keys().any(|currency| {
            let due =
                |cut: &Cut, side: usize| cut.dues.get(currency).map_or(0, |it| it[side].minor());
            let claims = own.each_ref().map(|it| due(it, THEIRS));
            let debts = theirs.each_ref().map(|it| due(it, OWN));
            claims[0] > debts[0] + debts[1] && claims[1] > debts[1]
        })
    }

    /// Returns the debt and the claim that are in no window.
    pub(super) fn outside(&self, currency: Currency, position: &Position) -> [Amount; 2] {
        let unanswered = self.cuts[OWN].get(self.cuts[THEIRS].len());
        let cut = unanswered.and_then(|it| it.dues.get(&currency)).copied().unwrap_or_default();
        [(OWN, position.due_to), (THEIRS, position.due_from)].map(|(side, minor)| {
            let earlier =
                self.all().filter(|it| it.currency == currency && it.payer() == Some(side));
            let unpaid: i128 = earlier.map(|it| i128::from(it.remaining())).sum();
            clamp(minor - unpaid - i128::from(cut[side].minor()))
        })
    }

    /// Builds this bank's next cut. `positions` must include all postings of earlier windows.
    pub(super) fn cut(
        &self,
        at: u64,
        is_shard: bool,
        positions: &BTreeMap<Currency, Position>,
    ) -> Cut {
        // The first window only marks the start, so that no transfer is due before a window time.
        let positions = positions.iter().filter(|_| self.closed() > 0);
        let dues = positions.map(|(currency, it)| (*currency, self.outside(*currency, it)));
        let dues = dues.filter(|(_, due)| *due != [Amount::ZERO; 2]).take(CURRENCIES_MAX);
        Cut { at, is_shard, dues: dues.collect() }
    }
}

fn clamp(minor: i128) -> Amount {
    u64::try_from(minor.max(0)).ok().and_then(|it| Amount::new(it).ok()).unwrap_or(Amount::MAX)
}

impl Settlement {
    /// Returns the reference for the transfer, which fits the 35 characters of an ISO 20022 ID.
    pub(super) fn id(&self, [one, other]: [BankNumber; 2]) -> String {
        format!("HUNDI-{}-{}-{}-{}", one.min(other), one.max(other), self.window, self.currency)
    }

    /// The net amount to transfer, in minor units. Shards share one account, and transfer nothing.
    pub(super) fn amount(&self) -> u64 {
        if self.is_shard { 0 } else { self.debts[OWN].abs_diff(self.debts[THEIRS]) }
    }

    pub(super) fn payer(&self) -> Option<usize> {
        (self.amount() > 0).then_some(usize::from(self.debts[THEIRS] > self.debts[OWN]))
    }

    fn confirmed(&self, side: usize) -> u64 {
        self.confirmations[side].iter().map(|it| it.amount.minor()).fold(0, u64::saturating_add)
    }

    pub(super) fn sent(&self) -> u64 {
        self.payer().map_or(0, |payer| self.confirmed(payer))
    }

    pub(super) fn received(&self) -> u64 {
        self.payer().map_or(0, |payer| self.confirmed(1 - payer).min(self.amount()))
    }

    pub(super) fn remaining(&self) -> u64 {
        self.amount() - self.received()
    }

    pub(super) fn status(&self) -> &'static str {
        let Some(payer) = self.payer().filter(|_| self.remaining() > 0) else { return "settled" };
        // Each transfer that the payee has confirmed accounts for one of the payer's.
        let arrived = self.confirmations[1 - payer].len();
        let on_the_way = self.confirmations[payer].iter().skip(arrived).map(|it| it.amount.minor());
        match on_the_way.fold(0, u64::saturating_add) {
            minor if minor >= self.remaining() => "sent",
            _ if arrived > 0 => "short",
            _ => "due",
        }
    }

    /// Returns this bank's postings so far: the offset, and each transfer that the payee has
    /// confirmed, with their memos. Their references are derived, so each posts once, even after a
    /// restore.
    pub(super) fn postings(
        &self,
        banks @ [_, member]: [BankNumber; 2],
    ) -> Vec<(Operation, String)> {
        let mut legs = vec![(OWN, self.debts[OWN]), (THEIRS, self.debts[THEIRS])];
        if let Some(payer) = self.payer() {
            let mut left = self.amount();
            legs[payer].1 -= left;
            for it in &self.confirmations[1 - payer] {
                let minor = it.amount.minor().min(left);
                legs.push((payer, minor));
                left -= minor;
            }
        }
        let kinds = [OperationKind::SettleWindow(member), OperationKind::ReceiveWindow(member)];
        let operation = |(leg, (debtor, minor)): (u32, (usize, u64))| {
            let key = codec::encode(&(member, self.window, self.currency, leg, *b"win"));
            let what = if leg < 2 { "offset" } else { "transfer" };
            let operation = Operation {
                kind: kinds[debtor],
                currency: self.currency,
                amount: clamp(minor.into()),
                reference: leg_reference(&std::array::from_fn(|at| key[at]), 0),
            };
            (operation, format!("{} {what}", self.id(banks)))
        };
        (0..).zip(legs).map(operation).filter(|(it, _)| !it.amount.is_zero()).collect()
    }
}

/// Returns the latest window time up to `now` and the next one, in Unix seconds.
pub(super) fn schedule(zone: &Zone, times: &BTreeSet<Time>, now: u64) -> Option<[u64; 2]> {
    let days = [-1, 0, 1].map(|it| zone.day(now).saturating_add(it.days()));
    let all = days.iter().flat_map(|day| times.iter().filter_map(|it| zone.instant(*day, *it)));
    Some([all.clone().filter(|at| *at <= now).max()?, all.filter(|at| *at > now).min()?])
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_people::{amount, rupees};

    fn cut(at: u64, debt: u64, claim: u64) -> Content {
        let dues = [(rupees(), [debt, claim].map(amount))].into();
        Content::Cut(Cut { at, is_shard: false, dues })
    }

    fn confirmation(minor: u64, is_receipt: bool) -> Content {
        let (currency, amount) = (rupees(), amount(minor));
        Content::Confirmation(Confirmation {
            window: 1,
            currency,
            amount,
            is_receipt,
            line: [0; 16],
        })
    }

    #[test]
    fn window_nets_agreed_debts_and_posts_only_received_transfers() {
        let mut windows = Windows::default();
        windows.push(OWN, cut(0, 1_200, 350));
        assert_eq!(windows.settlements(1), []);
        let steps: [(_, _, _, &[u64]); 5] = [
            (THEIRS, cut(0, 300, 1_000), "due", &[300, 300]),
            (OWN, confirmation(700, false), "sent", &[300, 300]),
            (THEIRS, confirmation(650, true), "short", &[300, 300, 650]),
            (OWN, confirmation(50, false), "sent", &[300, 300, 650]),
            (THEIRS, confirmation(999, true), "settled", &[300, 300, 650, 50]),
        ];
        for (side, content, status, posted) in steps {
            windows.push(side, content);
            let settlement = windows.settlements(1).remove(0);
            let postings = settlement.postings([1, 2].map(BankNumber));
            assert_eq!((settlement.amount(), settlement.status()), (700, status));
            assert_eq!(Vec::from_iter(postings.iter().map(|(it, _)| it.amount.minor())), posted);
        }
    }

    #[test]
    fn claim_left_out_of_two_windows_is_reported() {
        let mut windows = Windows::default();
        for (claim, debt, is_reported) in
            [(100, 90, false), (60, 50, false), (30, 0, true), (30, 30, false)]
        {
            windows.push(OWN, cut(0, 0, claim));
            windows.push(THEIRS, cut(0, debt, 0));
            assert_eq!(windows.is_understated(), is_reported, "{claim} {debt}");
        }
    }

    #[test]
    fn wrong_clocks_neither_repeat_nor_postpone_windows() {
        const DAY: u64 = 86_400;
        let mut windows = Windows::default();
        windows.push(THEIRS, cut(DAY, 0, 0));
        assert_eq!(windows.due(0, DAY - 5), Some(DAY));
        windows.push(OWN, cut(DAY, 0, 0));
        assert_eq!([windows.due(0, DAY - 1), windows.due(DAY, DAY)], [None, None]);
        windows.push(OWN, cut(365 * DAY, 0, 0));
        assert_eq!(windows.due(2 * DAY, 2 * DAY), None, "the member's cut is missing");
        windows.push(THEIRS, cut(DAY, 0, 0));
        assert_eq!(windows.due(2 * DAY, 2 * DAY), Some(2 * DAY));
    }
}

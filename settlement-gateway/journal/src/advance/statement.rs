//! The statement that tells a device with an advance how much of its grants it may spend.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::Key;
use crate::past::Topic;
use crate::state::event::Event;
use alloc::collections::BTreeSet;
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::mail::AdvanceStatement;
use hundi_ledger::mail::contents::short_id;
use hundi_ledger::money::Amount;

/// The most events that a statement reads, and so the most sales that it names: 4 KiB.
const EVENTS_MAX: usize = 512;
/// How far the payer's and the shop's clocks may both be ahead before a sale that is too old to be
/// named could pass for a new one.
const CLOCK_MARGIN_SECONDS: u64 = 600;

/// What an account's newest events have credited to it.
#[derive(Default)]
struct Credits {
    /// The entries that were paid to the account, and not returned.
    entries: BTreeSet<Hash>,
    /// The time after which `entries` is complete, in Unix seconds.
    complete_after: u64,
    /// The total of the last 30 days' sales, in minor units.
    recent: u64,
}

impl Bank {
    /// Drafts a device's statement, if it is offered an advance or owes one. `limit` is its offline
    /// limit without the advance: beyond that, it may spend only the last month's sales.
    pub fn draft_advance(
        &self,
        device: &PublicKey,
        limit: Amount,
        now: u32,
    ) -> Option<AdvanceStatement> {
        let advance = self.advances().get(device).filter(|it| !it.exposure().is_zero())?;
        let author = self.authors().get(device)?;
        let now = u64::from(now);
        let credits = match advance.consent.number {
            // A device that has never agreed spends as usual, and needs no names.
            0 => Credits { complete_after: now + CLOCK_MARGIN_SECONDS, ..Credits::default() },
            _ => self.read_credits(author.customer, device, now),
        };
        let minor = |amount: Amount| i128::from(amount.minor());
        let held = self.books().held(Account::Customer(author.customer), author.currency);
        let owed = minor(advance.lent) + i128::from(self.owed_by(author.customer, author.currency));
        let own = minor(held) + minor(self.reserves_of(device)) - owed;
        Some(AdvanceStatement {
            offered: advance.offered,
            consent: advance.consent,
            own: i64::try_from(own).unwrap_or(if own < 0 { i64::MIN } else { i64::MAX }),
            cap: Amount::new(limit.minor().saturating_add(credits.recent)).unwrap_or(Amount::MAX),
            newest_grant: author.last_serial(),
            undecided_from: author.undecided_from(),
            named_after: u32::try_from(credits.complete_after).unwrap_or(u32::MAX),
            named: credits.entries.iter().map(short_id).collect(),
        })
    }

    fn read_credits(&self, customer: CustomerId, device: &PublicKey, now: u64) -> Credits {
        let topic = Topic::Customer(customer);
        let events = self.past.about(&self.network.id(), &topic, u64::MAX, EVENTS_MAX);
        let mut credits = Credits::default();
        if let Some(oldest) = events.get(EVENTS_MAX - 1) {
            credits.complete_after = oldest.at.saturating_add(CLOCK_MARGIN_SECONDS);
        }
        for event in events.iter().rev() {
            credits.follow(event, Account::Customer(customer), device, now);
        }
        credits
    }
}

impl Credits {
    fn follow(&mut self, event: &Event, account: Account, device: &PublicKey, now: u64) {
        for transaction in &event.transactions {
            let postings = || transaction.postings().iter();
            let own = postings().filter(|it| it.account == account && it.signed() > 0);
            let credited: u64 = own.map(|it| it.amount.minor()).sum();
            let payer = postings().find_map(|it| match it.account {
                Account::Reserve(payer, _) => Some(payer.key),
                _ => None,
            });
            match (transaction.key(), event.entry_of(transaction)) {
                (Key::Return(entry), _) => _ = self.entries.remove(&entry),
                _ if credited == 0 || payer == Some(*device) => {}
                (_, Some(entry)) => {
                    self.entries.insert(entry);
                    if now.saturating_sub(event.at) <= CoverTerms::ACCEPT_SECONDS.into() {
                        self.recent = self.recent.saturating_add(credited);
                    }
                }
                // Staff have paid out a reserve for sales that a restore lost, and named none.
                (Key::Operation(_), None) if payer.is_some() => {
                    self.complete_after = self.complete_after.max(event.at);
                }
                _ => {}
            }
        }
    }
}

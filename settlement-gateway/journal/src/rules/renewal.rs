//! Standing limits: what a device may promise for as long as the bank lets it, in two grants that follow one
//! another. The first entry of its log under the newer one ends the older; then the next one is due. What the bank
//! has set is not in the books ([`Standing`]); whether something is due follows from them, so that of several
//! gateways that look one issues it, and the others find that it is there.

use crate::bank::Bank;
use crate::books::account::Account;
use crate::input::GrantTerms;
use crate::state::{Author, GrantState};
use crate::work::Work;
use borsh::{BorshDeserialize, BorshSerialize};
use core::ops::RangeInclusive;
use hundi_ledger::codec::Text;
use hundi_ledger::id::{PublicKey, Serial};
use hundi_ledger::limits::{LONG_HALF_DAYS, NAME_BYTES_MAX};
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::{Class, Kind};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::proof::Claim;

/// Grants that a device has in force: one to pay from, and one to go on under.
const HALVES: usize = 2;
/// Grants issued within their life up to which a device gets the next one as soon as its log has reached the
/// newest: one in steady contact has seven. There is room for 16, and the rest is for who has used up what it has.
const READILY: usize = 11;
/// Age at which the newest grant is followed by another in any case, seconds.
const UNASKED_SECONDS: u32 = 36 * 3_600;
/// Grants without a word of a device that does not ask: then it has been away for more than a week.
const UNANSWERED_MAX: usize = 6;

/// What a bank has set for a device, and what it knows of it. All of it stands beside the books.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Standing {
    /// What the device may promise in all at any time; nothing for a limit that has ended.
    pub limit: Amount,
    /// What its owner has asked for last; nothing as long as nobody has.
    pub wish: Amount,
    /// The least that the bank has said no to; nothing if it has not.
    pub refused: Amount,
    /// Whether it has asked for a grant by itself. Devices of the first release do not.
    pub asks: bool,
    /// How far its log had come when that was set or asked for: what it signed before comes too late to change it.
    pub since: u32,
    /// Whether its grants say what the account is called: whoever it pays, and whoever pays it, reads that.
    pub is_named: bool,
    /// How long its grants last. That is set for its account, and not stored here.
    #[borsh(skip)]
    pub stretch: Stretch,
}

/// How long a device goes on paying without a word from its bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretch {
    /// Entries that may be open at once.
    pub payments: u8,
    /// Days for which payees accept a grant.
    pub days: u8,
}

impl Stretch {
    /// What a bank may set. Relays carry some more, so there is room for the request that renews a limit.
    pub const PAYMENTS: RangeInclusive<u8> = 10..=60;
    /// The same. With more days a device would have more grants in their life than a checkpoint states.
    pub const DAYS: RangeInclusive<u8> = 3..=*LONG_HALF_DAYS.end();
}

impl Default for Stretch {
    fn default() -> Self {
        Self { payments: *Self::PAYMENTS.start(), days: *Self::DAYS.start() }
    }
}

impl Standing {
    /// What is granted: as much as the owner wants, and no more than the bank allows.
    pub fn in_force(&self) -> Amount {
        if self.wish.is_zero() { self.limit } else { self.limit.min(self.wish) }
    }

    /// What the owner asks for and nobody at the bank has answered.
    pub fn unanswered(&self) -> Option<Amount> {
        (self.wish > self.limit && !self.refuses(self.wish)).then_some(self.wish)
    }

    /// Whether the bank has said no to so much.
    pub fn refuses(&self, limit: Amount) -> bool {
        !self.refused.is_zero() && limit >= self.refused
    }

    /// The bank allows so much from now on: it has the last word, and has answered whoever asked for more. It knows
    /// the log of the device up to `since`.
    pub fn allow(&mut self, limit: Amount, since: u32) {
        if self.wish > limit {
            self.refused = self.wish;
        } else if self.refuses(limit) {
            self.refused = Amount::ZERO;
        }
        (self.limit, self.wish, self.since) = (limit, Amount::ZERO, self.since.max(since));
    }

    /// The bank allows so much by itself. That answers nobody who asks for more, and brings back no limit that its owner has ended.
    pub fn follow(&mut self, limit: Amount) {
        self.limit = limit;
        if self.refuses(limit) {
            self.refused = Amount::ZERO;
        }
    }

    /// The device has asked: for so much, or only for what is next. Couriers may bring an older request later.
    pub fn ask(&mut self, limit: Amount, sequence: u32) {
        self.asks = true;
        if !limit.is_zero() && sequence >= self.since && !self.refuses(limit) {
            (self.wish, self.since) = (limit, sequence.saturating_add(1));
        }
    }
}

/// Whether a device is to get another grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Renewal {
    /// Now: so many.
    Due(usize),
    /// It has what it may have.
    Enough,
    /// Not now: money or time is lacking.
    Later,
    /// Not before it has been heard of.
    Silent,
}

impl Bank {
    /// Whether a device is to get another grant now. `is_here` says that it has just proved its key.
    pub fn renewal(
        &self,
        key: &PublicKey,
        standing: &Standing,
        is_here: bool,
        now: u32,
    ) -> Renewal {
        let Some(author) = self.state.authors.get(key) else { return Renewal::Silent };
        if standing.in_force().is_zero() || author.freeze.is_some() || author.proof.is_some() {
            return Renewal::Silent;
        }
        let tip = author.tips.get(&Class::Money);
        let close = author.last_close(standing);
        if self.has_ended(author, standing) {
            return Renewal::Silent;
        }
        let is_here = is_here || close.is_some();
        let live = author.in_force(now).count();
        if live >= HALVES {
            // Somebody has allowed more, or there is more money than when the last one was issued.
            let half = self.half(author, standing.in_force(), now);
            let granted: u64 = author.in_force(now).map(|it| it.grant.limit.minor()).sum();
            let next = self.next_half(author, standing.in_force(), now).minor();
            let is_more = next.min((2 * half).saturating_sub(granted)) >= half.div_ceil(2).max(1);
            let pays = |tip: &Claim| author.in_force(now).any(|it| it.grant.serial <= tip.serial);
            let is_here = is_here || tip.is_some_and(pays);
            return match standing.asks {
                _ if is_here && is_more => Renewal::Due(1),
                true => Renewal::Enough,
                // Nobody else tells when it is time for the next one.
                false => Renewal::Later,
            };
        }
        // A grant by hand beside them is none that a device goes on under by itself.
        if let Some(newest) = author.spendable().rfind(|it| it.grant.is_half()) {
            let age = now.saturating_sub(newest.grant.not_before);
            if tip.is_none_or(|tip| tip.serial < newest.grant.serial) {
                // The log has not gone on under it: nobody knows whether the device is there.
                let next = author.undecided_from();
                let silent = author.spendable().filter(|it| it.grant.first_sequence >= next);
                let unasked = !standing.asks && silent.count() < UNANSWERED_MAX;
                if !(is_here || unasked && age >= UNASKED_SECONDS) {
                    return if unasked { Renewal::Later } else { Renewal::Silent };
                }
            } else if !author.needs_another(newest, now) {
                return Renewal::Later;
            }
        }
        if self.next_half(author, standing.in_force(), now).is_zero() {
            return Renewal::Later;
        }
        // Devices that do not ask pay from the newest grant only.
        let is_new = author.spendable().next().is_none();
        Renewal::Due(if standing.asks || is_new { HALVES - live } else { 1 })
    }

    /// Whether the owner of a device has ended its limit, and the bank has set no other since.
    pub fn has_ended(&self, author: &Author, standing: &Standing) -> bool {
        author.last_close(standing).is_some_and(|close| !self.was_asked_with(close))
    }

    /// Whether a device signed a close together with a request: it asks for the next grant. With any other close
    /// its owner ends the limit, also if what the device signed before was a request.
    fn was_asked_with(&self, close: &Claim) -> bool {
        let before = close.position.previous().and_then(|id| self.entry(&id));
        let time = self.entry(&close.id).map(|it| it.header.header.time);
        before
            .map(|it| it.header.header)
            .is_some_and(|before| before.kind == Kind::GRANT_REQUEST && Some(before.time) == time)
    }

    /// Half of the limit; or, where the customer's money divided by its devices is less than the limit, half of
    /// that, cut to its first digit. Everybody sees it, and it tells no more.
    fn half(&self, author: &Author, limit: Amount, now: u32) -> u64 {
        let currency = author.currency;
        let free = self.free_money(author);
        let devices = self.state.customers.get(&author.customer).into_iter();
        let devices = devices.flat_map(|it| &it.authors).filter_map(|key| {
            let held = self.state.authors.get(key)?;
            let pays = held.currency == currency && held.in_force(now).next().is_some();
            (pays && held.freeze.is_none() && held.proof.is_none()).then_some((key, held))
        });
        let (mut count, mut money) = (0, free);
        for (key, held) in devices {
            count += 1;
            let reserves = held.in_force(now).map(|it| {
                let reserve = Account::Reserve(self.state.author_id(*key), it.grant.serial);
                self.state.books.held(reserve, currency).minor()
            });
            money = money.saturating_add(reserves.sum());
        }
        let share = money / (count + u64::from(author.in_force(now).next().is_none())).max(1);
        let limit = limit.minor();
        if share >= limit { limit / 2 } else { first_digit(share / 2) }
    }

    fn free_money(&self, author: &Author) -> u64 {
        self.state.books.held(Account::Customer(author.customer), author.currency).minor()
    }

    /// How much the next grant is over: a half, or what is there.
    fn next_half(&self, author: &Author, limit: Amount, now: u32) -> Amount {
        let (half, free) = (self.half(author, limit, now), self.free_money(author));
        // Who has signed for more than was granted was turned away.
        let left = |it: &GrantState| it.grant.limit.sub(it.frontier_total).unwrap_or_default();
        let promised = author.in_force(now).map(|it| left(it).minor());
        let room = limit.minor().saturating_sub(promised.sum());
        let size = half.min(room);
        let size = if size > free { first_digit(free) } else { size };
        Amount::new(size).unwrap_or_default()
    }
}

impl Work<'_> {
    /// Issues what is due to a device.
    pub(crate) fn renew(
        &mut self,
        key: &PublicKey,
        standing: &Standing,
        is_here: bool,
        name: Option<&Text<NAME_BYTES_MAX>>,
    ) {
        let now = self.now_u32();
        let Renewal::Due(count) = self.bank.renewal(key, standing, is_here, now) else { return };
        for _ in 0..count {
            let author = self.state().authors.get(key);
            let limit = author.map(|it| self.bank.next_half(it, standing.in_force(), now));
            let Some(limit) = limit.filter(|limit| !limit.is_zero()) else { return };
            let terms = GrantTerms {
                expiry_seconds: Grant::half_seconds(standing.stretch.days),
                unsettled_max: standing.stretch.payments,
                display_name: name.cloned(),
                ..GrantTerms::prefunded(limit)
            };
            if self.issue_grant(*key, terms).is_err() {
                // Its checkpoints have no room for more, or the bank no key: it is looked at again.
                return;
            }
        }
    }
}

impl Author {
    /// The close with which its log ends, if nothing was granted or set since.
    fn last_close(&self, standing: &Standing) -> Option<&Claim> {
        let newest = self.spendable().next_back();
        self.tips.get(&Class::Money).filter(|tip| {
            let was_followed = newest.is_some_and(|it| it.grant.first_sequence > tip.sequence());
            tip.kind == Kind::CLOSE && tip.sequence() >= standing.since && !was_followed
        })
    }

    /// The grants under which it may promise something, or might have.
    pub(crate) fn spendable(&self) -> impl DoubleEndedIterator<Item = &GrantState> {
        let granted = self.grants.values().map(|grant| &**grant);
        granted.filter(|it| it.grant.serial != Serial::ENROLMENT && !it.grant.is_bearer())
    }

    /// The grants under which payees accept at a time, Unix seconds.
    fn in_force(&self, now: u32) -> impl Iterator<Item = &GrantState> {
        let ended = |it: &GrantState| it.ended || it.closed || self.has_ended(it.grant.serial);
        self.spendable().filter(move |it| it.grant.expiry >= now && !ended(it))
    }

    /// Whether a device whose log has reached its newest grant gets another one now.
    fn needs_another(&self, newest: &GrantState, now: u32) -> bool {
        let lately = self.spendable().filter(|it| it.grant.expiry >= now).count();
        let used = newest.frontier_total.minor().saturating_mul(4);
        let age = now.saturating_sub(newest.grant.not_before);
        lately < READILY
            || used > newest.grant.limit.minor().saturating_mul(3)
            || age >= UNASKED_SECONDS
            || self.has_ended(newest.grant.serial)
    }
}

/// A number with all digits but the first set to zero.
fn first_digit(number: u64) -> u64 {
    number - number % 10_u64.pow(number.checked_ilog10().unwrap_or(0))
}

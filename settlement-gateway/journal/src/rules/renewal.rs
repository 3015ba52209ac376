//! Automatic renewal of offline limits. A device's limit is issued as two consecutive grants of
//! half the amount. The device's first entry under the newer grant ends the older one and makes the
//! next due.
//!
//! The settings ([`RenewalSettings`]) are stored outside the journal. Whether a grant is due
//! follows from the journal, so concurrent gateways issue it only once.

use crate::bank::Bank;
use crate::books::account::Account;
use crate::input::{GrantTerms, Keys};
use crate::intake::prepare::read;
use crate::limits::UNUSED_GRANTS_MAX;
use crate::output::Outputs;
use crate::past::Topic;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::state::{Author, GrantState};
use crate::work::Work;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::ops::RangeInclusive;
use hundi_ledger::body::{GrantRequest, Plaintext};
use hundi_ledger::id::{PublicKey, Serial};
use hundi_ledger::limits::{
    HALF_ENTRIES_MAX, HALF_PAYMENTS_MAX, IDLE_EXTENSION_SECONDS, LONG_HALF_DAYS,
};
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::{Class, Kind};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::proof::Claim;

/// Active grants per device: the current one and its successor.
const HALVES: usize = 2;
/// While a device has fewer recent grants than this, it gets another as soon as it starts
/// spending its newest. A regularly connected device has seven; the remaining slots, up to 16, are
/// for devices that exhaust their grants.
const EAGER_GRANTS_MAX: usize = 11;
/// The number of renewal intervals for which a half counts as recent: all of an ordinary half's life.
const RECENT_RENEWALS: u32 = 6;
/// The age of a device's newest grant at which the next is issued regardless of spending, in
/// seconds.
const AUTO_RENEW_SECONDS: u32 = 36 * 3_600;
/// How long a device must have paid nothing offline to count as idle.
const IDLE_SECONDS: u32 = 7 * 24 * 3_600;

/// Clock skew allowed between gateways: a grant that becomes valid within this many seconds counts
/// as valid.
const EARLY_SECONDS_MAX: u32 = 3_600;
/// A device's self-renewing offline limit and the status of requests to change it. Stored outside
/// the journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RenewalSettings {
    /// The approved offline limit; zero if it has been revoked.
    pub limit: Amount,
    /// The limit that the owner last requested; zero if none.
    pub wish: Amount,
    /// The lowest limit that the bank has declined; zero if none.
    pub refused: Amount,
    /// Whether the device has ever requested a grant itself. First-release wallets never do.
    pub asks: bool,
    /// The device's log sequence number when the limit last changed. Requests with a lower one are
    /// stale.
    pub since: u32,
    /// Whether the device gets a card with the account's name, which counterparties can then read.
    pub is_named: bool,
    /// How long the device may pay offline. Configured per account, and not serialised with this
    /// struct.
    #[borsh(skip)]
    pub stretch: OfflineAllowance,
    /// The most that the limit and an [advance](crate::advance) may be together, if the bank has such
    /// a maximum. Not serialised either.
    #[borsh(skip)]
    pub total_max: Option<Amount>,
}

/// Limits on how long a device can keep paying without contacting its bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OfflineAllowance {
    /// The maximum number of unsettled entries.
    pub payments: u8,
    /// Days for which payees accept a grant.
    pub days: u8,
}

impl OfflineAllowance {
    /// The allowed range of `payments`. Relays carry a few more, leaving room for a renewal
    /// request.
    pub const PAYMENTS: RangeInclusive<u8> = 10..=HALF_PAYMENTS_MAX;
    /// The allowed range of `days`. Checkpoints list a payment until its grant lapses, so longer
    /// grants would leave room for too few payments a day.
    pub const DAYS: RangeInclusive<u8> = 3..=*LONG_HALF_DAYS.end();
    /// The default for an account in a village, which has a [weekly](Courier::WEEKLY) courier.
    pub const VILLAGE: Self = Self { payments: HALF_PAYMENTS_MAX, days: Courier::WEEKLY.days() };

    /// Returns the terms of one half. The highest allowance is meant to be spent in full, so it has
    /// spare entries, and no penalty unless the bank has chosen its own.
    fn terms(self, limit: Amount, penalty: Penalty) -> GrantTerms {
        let is_full = self.payments == HALF_PAYMENTS_MAX;
        let percent = if is_full && penalty == Penalty::default() { 0 } else { penalty.percent };
        Penalty { percent, ..penalty }.applied_to(GrantTerms {
            expiry_seconds: Grant::half_seconds(self.days),
            unsettled_max: if is_full { HALF_ENTRIES_MAX } else { self.payments },
            ..GrantTerms::prefunded(limit)
        })
    }
}

impl Default for OfflineAllowance {
    fn default() -> Self {
        Self { payments: *Self::PAYMENTS.start(), days: *Self::DAYS.start() }
    }
}

/// The rhythm of a village's courier, as staff have set it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Courier {
    /// Days between trips.
    pub every_days: u8,
    /// Whether the bank's answers reach the village within a day, and not only at the next visit.
    pub returns_next_day: bool,
}

impl Courier {
    /// The default for a village.
    pub const WEEKLY: Self = Self { every_days: 7, returns_next_day: false };

    /// The longest that an answer takes if one trip is missed: two intervals and the way back.
    pub const fn lead_days(self) -> u8 {
        let back = if self.returns_next_day { 1 } else { self.every_days };
        self.every_days.saturating_mul(2).saturating_add(back)
    }

    /// The default lifetime of a half: twice the lead, from 10 days to the longest.
    pub const fn days(self) -> u8 {
        match self.lead_days().saturating_mul(2) {
            ..10 => 10,
            days if days > *LONG_HALF_DAYS.end() => *LONG_HALF_DAYS.end(),
            days => days,
        }
    }
}

/// How unsettled payments reduce the largest offline payment that payees accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Penalty {
    /// The reduction for each unsettled payment, in percent of the grant.
    pub percent: u8,
    /// The percentage of the grant that is always accepted.
    pub floor_percent: u8,
}

impl Default for Penalty {
    fn default() -> Self {
        Self { percent: 10, floor_percent: 30 }
    }
}

impl Penalty {
    /// Returns `terms` with this penalty.
    pub fn applied_to(self, terms: GrantTerms) -> GrantTerms {
        GrantTerms {
            penalty_percent: self.percent,
            penalty_floor_percent: self.floor_percent,
            ..terms
        }
    }
}

impl RenewalSettings {
    /// The effective limit: the owner's request, capped at the approved limit.
    pub fn in_force(&self) -> Amount {
        if self.wish.is_zero() { self.limit } else { self.limit.min(self.wish) }
    }

    /// The requested increase that awaits the bank's decision, if any.
    pub fn unanswered(&self) -> Option<Amount> {
        (self.wish > self.limit && !self.refuses(self.wish)).then_some(self.wish)
    }

    /// Whether the bank has already declined this limit or a lower one.
    pub fn refuses(&self, limit: Amount) -> bool {
        !self.refused.is_zero() && limit >= self.refused
    }

    /// Sets the approved limit and declines any pending request for more. `since` is the device's
    /// log sequence number as known to the bank.
    pub fn allow(&mut self, limit: Amount, since: u32) {
        if self.wish > limit {
            self.refused = self.wish;
        } else if self.refuses(limit) {
            self.refused = Amount::ZERO;
        }
        (self.limit, self.wish, self.since) = (limit, Amount::ZERO, self.since.max(since));
    }

    /// Adjusts the limit automatically. Leaves requests for more pending, and does not revive a
    /// limit that the owner has cancelled.
    pub fn follow(&mut self, limit: Amount) {
        self.limit = limit;
        if self.refuses(limit) {
            self.refused = Amount::ZERO;
        }
    }

    /// Records a device's limit request; a zero `limit` asks only for renewal. Stale amounts are
    /// ignored, because relays may deliver requests out of order.
    pub fn ask(&mut self, limit: Amount, sequence: u32) {
        self.asks = true;
        if !limit.is_zero() && sequence >= self.since && !self.refuses(limit) {
            (self.wish, self.since) = (limit, sequence.saturating_add(1));
        }
    }
}

/// A request to issue the grants that are due to a device, for [`Bank::renew`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RenewRequest {
    /// The device's key.
    pub author: PublicKey,
    /// The device's self-renewing offline limit.
    pub standing: RenewalSettings,
    /// Whether the device has just authenticated.
    pub is_here: bool,
    /// The largest offline payment, all parts together.
    pub payment_max: Amount,
    /// Whether an idle device may get [extended](IDLE_EXTENSION_SECONDS) halves.
    pub extends_idle: bool,
}

impl RenewRequest {
    /// Creates a request without a maximum.
    pub fn new(author: PublicKey, standing: RenewalSettings, is_here: bool) -> Self {
        Self { author, standing, is_here, payment_max: Amount::MAX, extends_idle: false }
    }
}

/// What a device's grants may hold, in minor units. Both amounts include its advance.
#[derive(Clone, Copy)]
struct Budget {
    /// The most in all grants together.
    limit: u64,
    /// The money that is available for new ones.
    free: u64,
}

/// Whether a device is due another spending grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Renewal {
    /// This many grants are due now.
    Due(usize),
    /// The device already has its full limit.
    Enough,
    /// Check again later: funds are short, or it is too early.
    Later,
    /// Nothing is due until the device makes contact.
    Silent,
}

impl Bank {
    /// Decides whether a device is due another grant. `is_here` means that the device has just
    /// authenticated.
    pub fn renewal(
        &self,
        key: &PublicKey,
        standing: &RenewalSettings,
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
        if self.limit_blocker(author.customer).is_some() {
            return Renewal::Later;
        }
        let bank_time = u32::try_from(self.bank_time(now.into())).unwrap_or(u32::MAX);
        if author.begun(now).count() < author.begun(bank_time).count() {
            // The clock is behind, so grants that are in use appear not to be valid yet.
            return Renewal::Later;
        }
        let is_here = is_here || close.is_some();
        let (live, budget) =
            (author.in_force(now).count(), self.budget(key, author, standing, now));
        if live >= HALVES {
            // Top up if the limit or the balance has grown since the last grant.
            let half = self.half(author, budget, now);
            let granted: u64 = author.in_force(now).map(|it| it.grant.limit.minor()).sum();
            let next = self.next_half(author, budget, now).minor();
            // A device whose owner had ended its limit renews again only once it has a later grant.
            let is_resumed = tip.is_some_and(|tip| {
                let is_later = |it: &GrantState| it.grant.first_sequence > tip.sequence();
                tip.kind == Kind::CLOSE
                    && tip.sequence() < standing.since
                    && !author.in_force(now).any(is_later)
            });
            let least = if is_resumed { 1 } else { half.div_ceil(2).max(1) };
            let is_more = next.min((2 * half).saturating_sub(granted)) >= least;
            let pays = |tip: &Claim| author.in_force(now).any(|it| it.grant.serial <= tip.serial);
            let is_here = is_here || tip.is_some_and(pays);
            return match standing.asks {
                _ if is_here && is_more => Renewal::Due(1),
                true => Renewal::Enough,
                // This device never requests renewal, so the bank has to poll.
                false => Renewal::Later,
            };
        }
        // Ignore manually issued grants: a device does not switch to them automatically.
        if let Some(newest) = author.begun(now).rfind(|it| it.grant.is_half()) {
            let age = now.saturating_sub(newest.grant.not_before);
            if tip.is_none_or(|tip| tip.serial < newest.grant.serial) {
                // The newest grant is unused, so the device may be inactive.
                let next = author.undecided_from();
                let silent = author.begun(now).filter(|it| it.grant.first_sequence >= next);
                // A village is often cut off. Grants that cannot reach it would only lock the money
                // for its late payments.
                let is_ordinary = standing.stretch.days == OfflineAllowance::default().days;
                let unasked = is_ordinary && !standing.asks && silent.count() < UNUSED_GRANTS_MAX;
                if !(is_here || unasked && age >= AUTO_RENEW_SECONDS) {
                    return if unasked { Renewal::Later } else { Renewal::Silent };
                }
            } else if !author.needs_another(newest, now) {
                return Renewal::Later;
            }
        }
        if self.next_half(author, budget, now).is_zero() {
            return Renewal::Later;
        }
        // Older wallets, which never request renewal, pay only from the newest grant.
        let is_new = author.spendable().next().is_none();
        Renewal::Due(if standing.asks || is_new || is_here { HALVES - live } else { 1 })
    }

    /// Whether the device's owner has cancelled its offline limit, and the bank has not set a new
    /// one since.
    pub fn has_ended(&self, author: &Author, standing: &RenewalSettings) -> bool {
        author.last_close(standing).is_some_and(|close| !self.is_renewal_close(close))
    }

    /// Whether a grant-closing entry directly follows a grant request with the same timestamp,
    /// which means renewal. Any other closing entry cancels the offline limit.
    fn is_renewal_close(&self, close: &Claim) -> bool {
        let before = close.position.previous().and_then(|id| self.entry(&id));
        let time = self.entry(&close.id).map(|it| it.header.header.time);
        before
            .map(|it| it.header.header)
            .is_some_and(|before| before.kind == Kind::GRANT_REQUEST && Some(before.time) == time)
    }

    fn budget(
        &self,
        key: &PublicKey,
        author: &Author,
        settings: &RenewalSettings,
        now: u32,
    ) -> Budget {
        let own = settings.in_force().minor();
        let room = settings.total_max.map_or(u64::MAX, |it| it.minor().saturating_sub(own));
        let advance = self.advance_in_force(key, now).minor().min(room);
        let held = self.state.books.held(Account::Customer(author.customer), author.currency);
        let unused = advance.saturating_sub(self.lent_to(key).minor());
        Budget { limit: own + advance, free: held.minor() + unused }
    }

    /// The target grant size: half the limit, or half the customer's funds per device if that is
    /// less. Grants are public, so the latter is rounded down to one significant digit to hide the
    /// balance.
    fn half(&self, author: &Author, Budget { limit, free }: Budget, now: u32) -> u64 {
        let currency = author.currency;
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
        if share >= limit { limit / 2 } else { first_digit(share / 2) }
    }

    /// The next grant's amount: the target size, capped by the unused limit and available funds.
    fn next_half(&self, author: &Author, budget: Budget, now: u32) -> Amount {
        let (half, Budget { limit, free }) = (self.half(author, budget, now), budget);
        // The total can exceed the limit if the device signed payments that were rejected.
        let promised = author.in_force(now).map(GrantState::unspent);
        let room = limit.saturating_sub(promised.sum());
        let size = half.min(room);
        let size = if size > free { first_digit(free) } else { size };
        Amount::new(size).unwrap_or_default()
    }

    /// Like [`Self::next_half`], but no payment in parts may exceed `payment_max`.
    ///
    /// Wallets apply a grant's cap to all parts together only if it is below the grant's limit. So a
    /// grant is either larger than the maximum, or so small that it cannot exceed the maximum
    /// together with the other small ones.
    fn capped_half(
        &self,
        author: &Author,
        budget: Budget,
        payment_max: Amount,
        now: u32,
    ) -> Amount {
        let (size, most) = (self.next_half(author, budget, now), payment_max.minor());
        if size > payment_max || size.is_zero() {
            return size;
        }
        let grants = Vec::from_iter(author.in_force(now));
        let binds = |it: &GrantState| it.grant.cap < it.grant.limit && it.grant.cap <= payment_max;
        let small: u64 =
            grants.iter().rev().take_while(|it| !binds(it)).map(|it| it.unspent()).sum();
        let room = budget.limit.saturating_sub(grants.iter().map(|it| it.unspent()).sum());
        let is_bound = small == 0 && !grants.is_empty();
        let needs_larger = !is_bound && 2 * self.half(author, budget, now) > most;
        let size = match needs_larger && most < room.min(budget.free) {
            true => most + 1,
            false => size.minor().min(most.saturating_sub(small)),
        };
        Amount::new(size).unwrap_or_default()
    }

    /// Like [`Input::Renew`](crate::input::Input::Renew), with a maximum per payment.
    ///
    /// # Errors
    /// If the bank is halted.
    pub fn renew(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        request: &RenewRequest,
        keys: &Keys,
    ) -> Result<Outputs, HandleError> {
        self.require_running()?;
        self.transact(now, entropy, keys, |work| {
            work.renew(request);
            Ok(())
        })
    }
}

impl Work<'_> {
    /// Returns the request that ends a device's log, unless the device is new or has paid lately.
    fn idle_request(&mut self, key: &PublicKey, now: u32) -> Option<GrantRequest> {
        let author = self.state().authors.get(key)?;
        let tip = author.tips.get(&Class::Money).filter(|it| it.kind == Kind::GRANT_REQUEST)?;
        let is_old = |it: &GrantState| now.saturating_sub(it.grant.not_before) >= IDLE_SECONDS;
        if !is_old(author.spendable().next()?)
            || author.spendable().any(|it| !is_old(it) && !it.settled.is_zero())
        {
            return None;
        }
        let network = self.bank.network.id();
        // A request has two events: its arrival and its outcome.
        let arrival = self.bank.past.about(&network, &Topic::Entry(tip.id), u64::MAX, 2).pop()?;
        let Change::EntryReceived { header, body, .. } = arrival.change else { return None };
        let pair = self.bank.pair_of(&header.header)?;
        match read(&network, &header.header, &body, pair, self.keys, &mut self.bank.shared)? {
            Ok(Plaintext::GrantRequest(request)) => Some(request),
            _ => None,
        }
    }

    /// Issues the grants that are due to a device.
    pub(crate) fn renew(&mut self, request: &RenewRequest) {
        let RenewRequest { author: key, standing, is_here, payment_max, extends_idle } = request;
        let now = self.now_u32();
        let Renewal::Due(count) = self.bank.renewal(key, standing, *is_here, now) else { return };
        let ordinary = Grant::half_seconds(standing.stretch.days);
        let extended = ordinary + IDLE_EXTENSION_SECONDS;
        let is_extended = *extends_idle
            && extended <= Grant::half_seconds(*LONG_HALF_DAYS.end())
            && self.idle_request(key, now).is_some_and(|it| it.serial == GrantRequest::IDLE);
        for _ in 0..count {
            let author = self.state().authors.get(key);
            let limit = author.filter(|it| it.check_grant_limits(now).is_ok()).map(|it| {
                let budget = self.bank.budget(key, it, standing, now);
                self.bank.capped_half(it, budget, *payment_max, now)
            });
            let Some(limit) = limit.filter(|limit| !limit.is_zero()) else { return };
            let terms = GrantTerms {
                cap: limit.min(*payment_max),
                expiry_seconds: if is_extended { extended } else { ordinary },
                ..standing.stretch.terms(limit, self.bank.penalty)
            };
            self.lend_lacking(self.author_id(*key), limit);
            if self.issue_grant(*key, terms).is_err() {
                // The bank has no sealing key. A later renewal retries.
                return;
            }
        }
    }
}

impl Author {
    /// Returns the log's last entry if it closes a grant, unless a later grant or limit change has
    /// superseded it.
    fn last_close(&self, standing: &RenewalSettings) -> Option<&Claim> {
        let newest = self.spendable().next_back();
        self.tips.get(&Class::Money).filter(|tip| {
            let was_followed = newest.is_some_and(|it| it.grant.first_sequence > tip.sequence());
            tip.kind == Kind::CLOSE && tip.sequence() >= standing.since && !was_followed
        })
    }

    /// The author's grants, including expired ones, other than enrolment and bearer grants.
    pub(crate) fn spendable(&self) -> impl DoubleEndedIterator<Item = &GrantState> {
        let granted = self.grants.values().map(|grant| &**grant);
        granted.filter(|it| it.grant.serial != Serial::ENROLMENT && !it.grant.is_bearer())
    }

    /// [`Self::spendable`], without grants that a wrong clock dated in the future. Those must not
    /// hold up renewal, and are closed when the device spends a later one.
    fn begun(&self, now: u32) -> impl DoubleEndedIterator<Item = &GrantState> {
        let latest = now.saturating_add(EARLY_SECONDS_MAX);
        self.spendable().filter(move |it| it.grant.not_before <= latest)
    }

    /// The grants that can be spent at `now`, Unix seconds.
    fn in_force(&self, now: u32) -> impl Iterator<Item = &GrantState> {
        let ended = |it: &GrantState| it.ended || it.closed || self.has_ended(it.grant.serial);
        self.begun(now).filter(move |it| it.grant.expiry >= now && !ended(it))
    }

    /// Whether a device that has started spending its newest grant is due another one.
    fn needs_another(&self, newest: &GrantState, now: u32) -> bool {
        let lately = self.begun(now).filter(|it| it.is_recent(now)).count();
        let used = newest.frontier_total.minor().saturating_mul(4);
        let age = now.saturating_sub(newest.grant.not_before);
        lately < EAGER_GRANTS_MAX
            || used > newest.grant.limit.minor().saturating_mul(3)
            || age >= AUTO_RENEW_SECONDS
            || self.has_ended(newest.grant.serial)
    }
}

impl GrantState {
    /// The part of the limit that the decided log has not spent, in minor units.
    fn unspent(&self) -> u64 {
        self.grant.limit.minor().saturating_sub(self.frontier_total.minor())
    }

    /// Whether the grant counts towards the rate at which its device may get grants. A long half
    /// stops counting before it expires, or regular renewals alone would exhaust that rate.
    pub(crate) fn is_recent(&self, now: u32) -> bool {
        let grant = &self.grant;
        let age = now.saturating_sub(grant.not_before);
        grant.expiry >= now
            && (age <= RECENT_RENEWALS * grant.renewal_age_seconds() || !grant.is_half())
    }
}

/// Rounds a number down to one significant digit.
fn first_digit(number: u64) -> u64 {
    number - number % 10_u64.pow(number.checked_ilog10().unwrap_or(0))
}

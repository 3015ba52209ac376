//! Automatic renewal of the offline limit, which the bank issues as two overlapping spending grants
//! (*halves*).
//!
//! When connected, the device requests the next grant by signing an entry under its newest one. Any
//! entry under the newest grant ends the older one. The device therefore delays the request until
//! the newest grant is several hours old, and until then pays from that grant only if it must.
//! Among neighbours the answer may take weeks, so it gives up only a grant that is nearly finished,
//! or asks when a courier could otherwise be too late.

use super::lookup::checkpoint;
use super::record::Record;
use super::sign::Draft;
use super::{PaymentState, Purpose, SignError, Wallet};
use crate::step::Step;
use hundi_ledger::body::{GrantRequest, Plaintext};
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::limits::{
    HALF_AGE_AWAY_SECONDS, HALF_AGE_SECONDS, HALF_ENTRIES_MAX, HALF_PAYMENTS_MAX, HALF_SECONDS,
};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::verdict::payer::{grants_in_use, left, open_grants};

/// A grant with this little time left is replaced through neighbours: a daily courier's round trip.
const ROUND_TRIP_SECONDS: u32 = 48 * 3_600;
/// Added to a courier's lead: trips are late, and a phone is not at the box every day.
const LEAD_MARGIN_SECONDS: u32 = 4 * 24 * 3_600;
/// A bulletin older than this means that the neighbours no longer reach the bank.
const BULLETIN_AGE_SECONDS_MAX: u32 = 36 * 3_600;

/// A new grant's checkpoint that has not arrived in this time is not on its way.
const CHECKPOINT_DELAY_SECONDS_MAX: u32 = 600;
/// A grant that starts later than this from now was dated by a wrong clock. The bank allows the same.
const EARLY_SECONDS_MAX: u32 = 3_600;

/// The number of renewals without a payment after which a device is idle: a week, if it is connected.
const IDLE_RENEWALS: usize = 14;

/// The peer with which the device has just synced.
#[derive(Clone, Copy)]
pub(crate) enum Contact {
    /// A gateway, which answers at once. `has_village` is whether this device is in a village.
    Gateway { has_village: bool },
    /// A peer without a wallet key: a gateway that sends all records, or just a relay.
    Anonymous,
    /// A device that may relay a request to the bank.
    Neighbour,
}

/// The entries to sign in order to renew the offline limit.
enum Renewal {
    /// Request the next spending grant. The request is signed under the newer of the two current
    /// grants, and thereby ends the older.
    Next(Grant),
    /// No spending grant is usable. Request the next one, then close all current grants so that the
    /// bank releases their unspent funds.
    Restart(Grant),
}

impl Wallet {
    /// Asks the bank for the next spending grant, if the offline limit is due for renewal. Called
    /// after syncing with the gateway, or with a peer that may relay the request there.
    pub(crate) fn renew(&mut self, step: &mut Step<'_>, replica: &Replica, contact: Contact) {
        let Some(renewal) = self.renewal(step, replica, contact) else { return };
        let (Renewal::Next(grant) | Renewal::Restart(grant)) = &renewal;
        // Repeat the owner's requested limit until the bank answers it.
        let wish = self.requested_limit(replica, step).unwrap_or_default();
        let asked = self.sign_grant_request(step, replica, grant, wish);
        self.expect_statement();
        if asked.is_ok() && matches!(renewal, Renewal::Restart(_)) {
            // Signing fails only if the log is full, and then renewal is impossible anyway.
            _ = self.sign(step, Draft::unpaid(Kind::CLOSE, grant, Purpose::Close, None));
        }
    }

    fn renewal(&self, step: &Step<'_>, replica: &Replica, contact: Contact) -> Option<Renewal> {
        let me = self.keys.author;
        let barred = replica.is_proven(&me) || replica.is_frozen(&me);
        let asks = |record: &Record| {
            matches!(record.purpose, Purpose::GrantRequest { .. } | Purpose::Close)
                && record.is_undecided()
                && record.claim_until >= replica.bank_time(me.bank)
        };
        if barred || !self.may_sign() {
            return None;
        }
        let bank_time = replica.bank_time(me.bank);
        let clock = step.now().max(bank_time);
        if !matches!(contact, Contact::Gateway { .. })
            && let Some(grant) = self.grant_without_checkpoint(step, replica, clock)
        {
            return Some(Renewal::Next(grant));
        }
        let mut grants = open_grants(replica, step, &self.log);
        grants.retain(|grant| !grant.is_bearer());
        let last_half = grants.iter().rposition(|grant| grant.is_half())?;
        let (older, newest) = (&grants[..last_half], grants[last_half]);
        // The bank may top a limit up with a half that no request has asked for. If a courier's
        // answer to an earlier request were awaited, that half could expire before the next arrives.
        let lead = self.correspondence.lead_seconds();
        let is_overtaken =
            |record: &Record| lead > 0 && record.signed.header.serial < newest.serial;
        // Do not renew while offline funds are being moved back to the account. A new grant would
        // reserve that money again before it could pay the order that it was released for.
        if self.open_records().any(|it| asks(it) && !is_overtaken(it) || it.is_pending_recall()) {
            return None;
        }
        let ended = self.ended_by_owner().is_some_and(|close| newest.first_sequence <= close);
        if ended || clock > newest.expiry && self.has_recent_request(clock) {
            return None;
        }
        // Away from the gateway, it is more likely that this device's clock is behind.
        let is_misdated = |grant: &Grant| {
            matches!(contact, Contact::Gateway { .. })
                && grant.not_before.saturating_sub(clock) > EARLY_SECONDS_MAX
        };
        let in_force = |grant: &Grant| {
            clock <= grant.expiry && !is_misdated(grant) && !left(&self.log, grant).is_zero()
        };
        let older = older.iter().rfind(|grant| in_force(grant));
        let last = self.log.last().map_or(Serial::ENROLMENT, |last| last.serial);
        let grant = || (***newest).clone();
        if older.is_none() && !in_force(newest) {
            // If this device's clock is the wrong one, every new grant looks misdated.
            let is_repeat = is_misdated(newest) && self.has_recent_request(step.now());
            return (!is_repeat).then(|| Renewal::Restart(grant()));
        }
        let age = clock.saturating_sub(newest.not_before);
        let is_due = older.is_none_or(|older| match contact {
            Contact::Gateway { has_village } => {
                // A phone that has joined a village does not wait for its longer halves. The bank
                // may have kept the ordinary terms, so it asks early only once.
                let is_outdated = older.ordinary_seconds() == HALF_SECONDS
                    && (newest.ordinary_seconds() > HALF_SECONDS
                        || has_village && !self.has_recent_request(clock));
                is_outdated
                    || age >= newest.renewal_age_seconds() && !self.can_wait(older, newest, clock)
            }
            _ if lead > 0 => {
                age >= HALF_AGE_AWAY_SECONDS
                    && (self.is_nearly_finished(older, clock)
                        || newest.expiry.saturating_sub(clock) < lead + LEAD_MARGIN_SECONDS)
            }
            // The bank's signed time stands still at a relay that is cut off.
            Contact::Anonymous => {
                let time = if bank_time == 0 { clock } else { bank_time };
                is_bank_in_reach(time, newest, clock) && !self.can_wait(older, newest, clock)
            }
            Contact::Neighbour => {
                age >= HALF_AGE_AWAY_SECONDS
                    && self.is_nearly_finished(older, clock)
                    && is_bank_in_reach(bank_time, newest, clock)
            }
        });
        (last < newest.serial && is_due).then(|| Renewal::Next(grant()))
    }

    /// Whether the device's latest entries are all routine renewals.
    fn is_idle(&self) -> bool {
        let is_routine = |it: &&Record| it.purpose == Purpose::GrantRequest { limit: Amount::ZERO };
        self.own_records().take(IDLE_RENEWALS).filter(is_routine).count() == IDLE_RENEWALS
    }

    /// Whether an idle device's extended halves outlast those that an ordinary renewal would leave it.
    fn can_wait(&self, older: &Grant, newest: &Grant, clock: u32) -> bool {
        let wanted = clock.saturating_add(newest.ordinary_seconds());
        newest.expiry >= wanted
            && older.expiry >= wanted - newest.renewal_age_seconds()
            && self.is_idle()
    }

    /// Returns the oldest half that came without the outcomes of this device's log, if the device
    /// has no other to pay from. Relays have dropped that log's entries, and a gateway reveals
    /// outcomes only to whoever hands one in, so the device must sign another.
    fn grant_without_checkpoint(
        &self,
        shelf: &dyn Shelf,
        replica: &Replica,
        clock: u32,
    ) -> Option<Grant> {
        let (me, next) = (self.keys.author, self.log.next_sequence()?);
        let decided = checkpoint(replica, shelf, &me).map_or(0, |held| held.undecided_from());
        let grant = replica.author(&me, shelf)?.grants().find(|it| {
            let valid = it.not_before.saturating_add(CHECKPOINT_DELAY_SECONDS_MAX)..=it.expiry;
            it.is_half() && it.first_sequence == next && decided < next && valid.contains(&clock)
        })?;
        let mut usable = grants_in_use(replica, shelf, &self.log, clock).into_iter();
        let can_pay = usable
            .any(|it| !left(&self.log, it).is_zero() && self.payments_left(replica, shelf, it) > 0);
        (!can_pay).then(|| (***grant).clone())
    }

    /// Returns whether a grant is three-quarters spent, or about to expire.
    fn is_nearly_finished(&self, grant: &Grant, clock: u32) -> bool {
        left(&self.log, grant).minor() <= grant.limit.minor() / 4
            || grant.expiry.saturating_sub(clock) <= ROUND_TRIP_SECONDS
    }

    /// Returns how many more payments `grant` allows until the bank decides earlier ones. The spare
    /// entries of the highest allowance are only for renewals and the later parts of a payment.
    pub(super) fn payments_left(&self, replica: &Replica, shelf: &dyn Shelf, grant: &Grant) -> u32 {
        let next = self.log.next_sequence().unwrap_or(u32::MAX);
        let decided = checkpoint(replica, shelf, &self.keys.author);
        let unsettled = decided.map_or(next, |held| held.unsettled_before(next));
        let entries = u32::from(grant.unsettled_max).saturating_sub(unsettled);
        if grant.unsettled_max != HALF_ENTRIES_MAX || !grant.is_half() {
            return entries;
        }
        let payments = self.own_records().take(unsettled as usize).filter(|it| {
            let is_first = self.parts.get(&it.id).is_none_or(|sale| sale.first == it.sequence());
            is_first && matches!(it.purpose, Purpose::Payment { .. })
        });
        entries.min(payments.fold(HALF_PAYMENTS_MAX.into(), |left: u32, _| left.saturating_sub(1)))
    }

    /// Returns the limit that the owner last requested, while the bank has neither granted nor
    /// refused it.
    pub(super) fn requested_limit(&self, replica: &Replica, shelf: &dyn Shelf) -> Option<Amount> {
        let (record, limit) = self.own_records().find_map(|record| match record.purpose {
            Purpose::GrantRequest { limit } if !limit.is_zero() => Some((record, limit)),
            _ => None,
        })?;
        let refused = record.outcome.is_some_and(|outcome| outcome != Outcome::Settled);
        let grants = open_grants(replica, shelf, &self.log);
        let halves = grants.last().map_or(0, |newest| 2 * newest.limit.minor());
        let granted = halves.max(grants.iter().map(|grant| grant.limit.minor()).sum());
        // After the owner raises the limit, the bank's first grants may total slightly less than
        // requested, so treat three quarters of it as success.
        let is_met = granted >= limit.minor() / 4 * 3;
        let open = !refused && record.state != PaymentState::Lapsed && !is_met;
        open.then_some(limit)
    }

    /// Signs a request for the next grant. A zero `limit` lets the bank choose.
    pub(super) fn sign_grant_request(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        grant: &Grant,
        limit: Amount,
    ) -> Result<Hash, SignError> {
        let me = self.keys.author;
        let held = replica.author(&me, step).and_then(|author| {
            let highest = author.grants().next_back();
            highest.map(|grant| grant.serial.0)
        });
        let serial = held.and_then(|serial| serial.checked_add(1)).ok_or(SignError::Full)?;
        let serial =
            if limit.is_zero() && self.is_idle() { GrantRequest::IDLE } else { Serial(serial) };
        let plaintext = Some(Plaintext::GrantRequest(GrantRequest { serial, limit }));
        let purpose = Purpose::GrantRequest { limit };
        self.sign(step, Draft::unpaid(Kind::GRANT_REQUEST, grant, purpose, plaintext))
    }

    /// Returns the sequence number of the entry with which the owner closed the offline limit, if
    /// that is the last entry in this device's log.
    ///
    /// Grants issued before that entry are not renewed, whereas a later grant means that the bank
    /// has set a new limit. A `Close` entry signed together with a grant request is part of an
    /// automatic renewal, and does not count.
    pub(super) fn ended_by_owner(&self) -> Option<u32> {
        let mut own = self.own_records();
        let close = own.next().filter(|it| matches!(it.purpose, Purpose::Close))?;
        let asked = own.next().is_some_and(|before| {
            matches!(before.purpose, Purpose::GrantRequest { .. })
                && before.signed.header.time == close.signed.header.time
        });
        (!asked).then(|| close.sequence())
    }

    /// Returns whether this device requested a grant in the last 12 hours. This throttles a device
    /// whose clock is days ahead: it sees every new grant as expired, and would fill its log with
    /// requests.
    fn has_recent_request(&self, clock: u32) -> bool {
        let own = self.own_records();
        let mut asked = own.filter(|it| matches!(it.purpose, Purpose::GrantRequest { .. }));
        let ago = asked.next().and_then(|it| clock.checked_sub(it.signed.header.time));
        ago.is_some_and(|ago| ago < HALF_AGE_SECONDS)
    }
}

/// Returns whether the peers are in touch with the bank: its latest bulletin is recent, and was
/// signed after a connected phone would have renewed `newest`.
fn is_bank_in_reach(bank_time: u32, newest: &Grant, clock: u32) -> bool {
    bank_time.saturating_sub(newest.not_before) >= newest.renewal_age_seconds()
        && clock.saturating_sub(bank_time) <= BULLETIN_AGE_SECONDS_MAX
}

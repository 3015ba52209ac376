//! Automatic renewal of a self-renewing offline limit, which the bank issues as two overlapping
//! grants (*halves*).
//!
//! When connected, the device requests the next grant in an entry signed under its newest one. The
//! first entry under that grant ends the older one. The request therefore waits until the newest
//! grant is several hours old, and until then payments use that grant only if they must.

use super::record::Record;
use super::sign::Draft;
use super::{PaymentState, Purpose, SignError, Wallet};
use crate::step::Step;
use hundi_ledger::body::{GrantRequest, Plaintext};
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::limits::{HALF_AGE_AWAY_SECONDS, HALF_AGE_SECONDS};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::verdict::payer::{left, open_grants};

/// The entries to sign in order to renew the offline limit.
enum Renewal {
    /// A request for the next grant, signed under the newer of the two current grants, which ends
    /// the older one.
    Next(Grant),
    /// No grant is usable: a request for the next grant, then an entry that ends all current grants
    /// and releases their unspent funds.
    Restart(Grant),
}

impl Wallet {
    /// Requests the next of the offline limit's two overlapping grants, if it is due. Called after
    /// syncing with the gateway, or with a peer that may relay the request there.
    pub(crate) fn renew(&mut self, step: &mut Step<'_>, replica: &Replica, is_gateway: bool) {
        let Some(renewal) = self.renewal(step, replica, is_gateway) else { return };
        let (Renewal::Next(grant) | Renewal::Restart(grant)) = &renewal;
        // Repeat the owner's requested limit until the bank answers it.
        let wish = self.requested_limit(replica, step).unwrap_or_default();
        let asked = self.sign_grant_request(step, replica, grant, wish);
        if asked.is_ok() && matches!(renewal, Renewal::Restart(_)) {
            // Signing fails only if the log is full, and then renewal is impossible anyway.
            _ = self.sign(step, Draft::unpaid(Kind::CLOSE, grant, Purpose::Close, None));
        }
    }

    fn renewal(&self, step: &Step<'_>, replica: &Replica, is_gateway: bool) -> Option<Renewal> {
        let me = self.keys.author;
        let barred = replica.is_proven(&me) || replica.is_frozen(&me);
        let asks = |record: &Record| {
            matches!(record.purpose, Purpose::GrantRequest { .. } | Purpose::Close)
                && record.is_undecided()
        };
        // Also wait while offline funds are being returned to the account, because a new grant
        // would reserve money that was released to pay an order.
        let waits = |record: &Record| asks(record) || record.is_pending_recall();
        if barred || self.log.is_stopped() || self.open_records().any(waits) {
            return None;
        }
        let clock = step.now().max(replica.bank_time(me.bank));
        let mut grants = open_grants(replica, step, &self.log);
        grants.retain(|grant| !grant.is_bearer());
        let last_half = grants.iter().rposition(|grant| grant.is_half())?;
        let (older, newest) = (&grants[..last_half], grants[last_half]);
        let ended = self.ended_by_owner().is_some_and(|close| newest.first_sequence <= close);
        if ended || clock > newest.expiry && self.has_recent_request(clock) {
            return None;
        }
        let in_force = |grant: &Grant| clock <= grant.expiry && !left(&self.log, grant).is_zero();
        let older = older.iter().any(|grant| in_force(grant));
        let last = self.log.last().map_or(Serial::ENROLMENT, |last| last.serial);
        let grant = || (***newest).clone();
        if !older && !in_force(newest) {
            return Some(Renewal::Restart(grant()));
        }
        let age = clock.saturating_sub(newest.not_before);
        let least = if is_gateway { HALF_AGE_SECONDS } else { HALF_AGE_AWAY_SECONDS };
        (last < newest.serial && (age >= least || !older)).then(|| Renewal::Next(grant()))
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
        // The first grants after an increase cover only most of the new limit, so three quarters
        // counts as granted.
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
        let plaintext =
            Some(Plaintext::GrantRequest(GrantRequest { serial: Serial(serial), limit }));
        let purpose = Purpose::GrantRequest { limit };
        self.sign(step, Draft::unpaid(Kind::GRANT_REQUEST, grant, purpose, plaintext))
    }

    /// Returns the sequence number of the entry with which the owner ended the offline limit, if
    /// nothing was signed since.
    ///
    /// A grant issued before that entry is not renewed, whereas a later one means that the bank has
    /// set a limit again. A `Close` entry signed at the same time as a grant request is part of a
    /// renewal, and does not count.
    pub(super) fn ended_by_owner(&self) -> Option<u32> {
        let mut own = self.own_records();
        let close = own.next().filter(|it| matches!(it.purpose, Purpose::Close))?;
        let asked = own.next().is_some_and(|before| {
            matches!(before.purpose, Purpose::GrantRequest { .. })
                && before.signed.header.time == close.signed.header.time
        });
        (!asked).then(|| close.sequence())
    }

    /// Returns whether a grant request was signed in the last 12 hours. A clock that is days ahead
    /// sees every new grant as expired, and requesting one on every contact would exhaust the log.
    fn has_recent_request(&self, clock: u32) -> bool {
        let own = self.own_records();
        let mut asked = own.filter(|it| matches!(it.purpose, Purpose::GrantRequest { .. }));
        let ago = asked.next().and_then(|it| clock.checked_sub(it.signed.header.time));
        ago.is_some_and(|ago| ago < HALF_AGE_SECONDS)
    }
}

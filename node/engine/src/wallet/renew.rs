//! Automatic renewal of the offline limit, which the bank issues as two overlapping spending grants
//! (*halves*).
//!
//! When connected, the device requests the next grant by signing an entry under its newest one. Any
//! entry under the newest grant ends the older one. The device therefore delays the request until
//! the newest grant is several hours old, and until then pays from that grant only if it must.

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
                && record.claim_until >= replica.bank_time(me.bank)
        };
        // Do not renew while offline funds are being moved back to the account. A new grant would
        // reserve that money again before it could pay the order that it was released for.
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
        let plaintext =
            Some(Plaintext::GrantRequest(GrantRequest { serial: Serial(serial), limit }));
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

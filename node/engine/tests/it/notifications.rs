//! Tests of a gateway's notifications to a payee about payments that the bank has already
//! processed.

use crate::bank::author;
use crate::world::{Over, World};
use hundi_engine::ask;
use hundi_engine::{Answer, Command, LinkId};
use hundi_ledger::id::Hash;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Key;

/// Fixture with a payer, an offline payee, and a relay that acts as the bank's gateway when the
/// payee later connects.
struct OfflinePayee {
    world: World,
    payer: usize,
    payee: usize,
    gateway: usize,
}

impl OfflinePayee {
    fn new() -> Self {
        let mut world = World::new();
        let (payer, payee) = (world.add(1, 10_000), world.add(2, 0));
        let gateway = world.add_relay();
        Self { world, payer, payee, gateway }
    }

    /// Makes `count` payments that do not reach the payee.
    fn pay(&mut self, count: u64) -> Vec<Hash> {
        (1..=count).map(|n| self.world.paid(self.payer, self.payee, n)).collect()
    }

    /// Builds the records with which the bank notifies the payee of the payments `ids`: the payer's
    /// grants, a checkpoint that reports `outcome`, and the payments themselves.
    fn notification(&self, ids: &[Hash], outcome: Outcome, serials: &[u16]) -> Vec<Vec<u8>> {
        self.notification_for(self.payer, 1, ids, outcome, serials)
    }

    /// Builds the records with which the bank notifies the payee of the payments `ids`, made by the
    /// device `payer` whose key seed is `key`.
    fn notification_for(
        &self,
        payer: usize,
        key: u8,
        ids: &[Hash],
        outcome: Outcome,
        serials: &[u16],
    ) -> Vec<Vec<u8>> {
        let named: Vec<(u32, Hash, Outcome)> =
            (0..).zip(ids).map(|(at, id)| (at, *id, outcome)).collect();
        let last = named.last().map(|(at, id, _)| (*at, *id));
        let limit = |serial| if serial == 0 { 0 } else { 10_000 };
        let grants = serials.iter().map(|serial| self.world.grant(key, *serial, limit(*serial)));
        let mut items: Vec<Vec<u8>> = grants.collect();
        items.push(self.world.bank.checkpoint(author(key), 1, last, &named));
        let stored = &self.world.devices[payer].store.items;
        items.extend(ids.iter().map(|id| stored[&Key::entry(author(key), *id)].clone()));
        items
    }

    /// Connects the payee to the gateway, which sends it `items`.
    fn notify(&mut self, items: Vec<Vec<u8>>) {
        let link = self.world.connect(self.payee, self.gateway, Over::Gossip);
        self.world.run();
        self.world.command(self.gateway, Command::Tell(ask::Tell { link, items }));
        self.world.run();
    }

    fn confirmed_batches(&self, link: LinkId) -> u64 {
        let peers = self.world.devices[self.gateway].engine.peers();
        peers.iter().find(|peer| peer.link == link).unwrap().told
    }
}

#[test]
fn payee_learns_outcome_of_missed_payments_from_gateway() {
    for (outcome, word) in [
        (Outcome::Settled, "settled"),
        (Outcome::Contested, "contested"),
        (Outcome::RejectedLate, "rejected"),
        (Outcome::Returned, "refused"),
    ] {
        // Also cover the case where the spending grant has expired and is not sent.
        for serials in [&[0, 1][..], &[0]] {
            let mut away = OfflinePayee::new();
            let ids = away.pay(6);
            let items = away.notification(&ids, outcome, serials);
            let link = away.world.connect(away.payee, away.gateway, Over::Gossip);
            away.world.run();
            let tell = Command::Tell(ask::Tell { link, items });
            assert_eq!(away.world.command(away.gateway, tell), Answer::Tell(Some(1)));
            away.world.run();
            for id in &ids {
                assert_eq!(away.world.word(away.payee, id), word);
                let view = away.world.view(away.payee, id);
                assert_eq!((view.outcome, view.verdict), (Some(outcome), None));
            }
            assert_eq!(away.confirmed_batches(link), 0, "it has not said that it has them");
            away.world.pass(3);
            assert_eq!(away.confirmed_batches(link), 1);
            // The payee signs no receipt after a restart either.
            away.world.crash(away.payee);
            away.world.connect(away.payee, away.gateway, Over::Gossip);
            away.world.pass(60);
            for id in &ids {
                assert_eq!(away.world.view(away.payee, id).verdict, None);
                assert_eq!(away.world.word(away.payee, id), word);
            }
        }
    }
}

#[test]
fn notification_arriving_during_sync_is_accepted() {
    let mut away = OfflinePayee::new();
    let ids = away.pay(8);
    let link = away.world.connect(away.payee, away.gateway, Over::Gossip);
    away.world.run();
    let items = away.notification(&ids, Outcome::Settled, &[0, 1]);
    away.world.command(away.gateway, Command::Tell(ask::Tell { link, items }));
    // The payee starts a sync session before the notification arrives.
    away.world.now_ms += 120_000;
    away.world.input(away.payee, hundi_engine::Input::Tick);
    away.world.run();
    for id in &ids {
        assert_eq!(away.world.word(away.payee, id), "settled");
    }
}

#[test]
fn gateway_sends_notifications_only_after_initial_sync() {
    let mut away = OfflinePayee::new();
    let link = away.world.connect(away.payee, away.gateway, Over::Gossip);
    let tell = || Command::Tell(ask::Tell { link, items: Vec::new() });
    assert_eq!(away.world.command(away.gateway, tell()), Answer::Tell(None));
    away.world.run();
    assert_eq!(away.world.command(away.gateway, tell()), Answer::Tell(Some(1)));
    let nowhere = Command::Tell(ask::Tell { link: LinkId(link.0 + 1), items: Vec::new() });
    assert_eq!(away.world.command(away.gateway, nowhere), Answer::Tell(None));
}

#[test]
fn settlement_notification_marks_request_as_paid() {
    let mut away = OfflinePayee::new();
    let request = away.world.request(away.payee, 5);
    let id = away.world.pay(away.payer, &request);
    let now = away.world.now();
    let items = away.notification(&[id], Outcome::Settled, &[0, 1]);
    let link = away.world.connect(away.payee, away.gateway, Over::Link);
    away.world.run();
    assert!(away.world.devices[away.payee].engine.awaits_payment(&request.request, now));
    away.world.command(away.gateway, Command::Tell(ask::Tell { link, items }));
    away.world.run();
    assert!(!away.world.devices[away.payee].engine.awaits_payment(&request.request, now));
}

#[test]
fn payee_accepts_settlement_notification_older_than_its_latest_checkpoint() {
    let mut away = OfflinePayee::new();
    let ids = away.pay(2);
    let items = away.notification(&ids, Outcome::Settled, &[0]);
    let bank = &away.world.bank;
    let enrolment = away.world.grant(1, 0, 0);
    let newer = bank.checkpoint(author(1), 9, Some((200, Hash([9; 32]))), &[]);
    away.world.publish(away.payee, vec![enrolment, newer]);
    away.notify(items);
    for id in &ids {
        assert_eq!(away.world.word(away.payee, id), "settled");
    }
}

#[test]
fn payee_refuses_settled_payment_for_cancelled_request() {
    let mut away = OfflinePayee::new();
    let request = away.world.request(away.payee, 40);
    let id = away.world.pay(away.payer, &request);
    let withdraw = Command::Withdraw(ask::Withdraw { request: request.request });
    assert_eq!(away.world.command(away.payee, withdraw.clone()), Answer::Withdraw(None));
    // The payee issues another request in the meantime.
    let _next = away.world.request(away.payee, 43);
    let items = away.notification(&[id], Outcome::Settled, &[0, 1]);
    away.notify(items);
    let view = away.world.view(away.payee, &id);
    assert_eq!(view.verdict, Some(PayeeVerdict::RefusedRequest));
    // The payee's refusal reaches the gateway, and cancelling the payment request again changes
    // nothing.
    let receipts = away.world.devices[away.gateway].engine.replica().receipts().count();
    assert_eq!(receipts, 1);
    assert_eq!(away.world.command(away.payee, withdraw), Answer::Withdraw(None));
}

/// Two customers pay the same request while the shop's phone is off.
#[test]
fn payee_keeps_second_settled_payment_of_same_request() {
    let mut away = OfflinePayee::new();
    let other = away.world.add(7, 10_000);
    let request = away.world.request(away.payee, 40);
    let ids = [away.payer, other].map(|payer| away.world.pay(payer, &request));
    for (id, (payer, key)) in ids.iter().zip([(away.payer, 1), (other, 7)]) {
        let items = away.notification_for(payer, key, &[*id], Outcome::Settled, &[0, 1]);
        away.notify(items);
    }
    let verdicts = ids.map(|id| away.world.view(away.payee, &id).verdict);
    assert_eq!(verdicts, [None, None]);
    assert_eq!(ids.map(|id| away.world.word(away.payee, &id)), ["settled"; 2]);
}

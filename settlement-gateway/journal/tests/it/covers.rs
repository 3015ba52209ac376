//! A double spender pays, and cover pays the shops.

use crate::debts::assert_rebuilds;
use crate::laws::{self, Reached, Run};
use crate::tally::Beside;
use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::bank::HandleError;
use hundi_journal::cover::{Action, ActionError};
use hundi_journal::debt::{Decision, HoldReason};
use hundi_journal::input::{GrantTerms, Input, OperationKind};
use hundi_journal::loss::CloseCaseError;
use hundi_journal::payout::Resolution;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;
use hundi_journal::renewal::{RenewRequest, RenewalSettings};
use hundi_journal::state::Source;
use hundi_ledger::cover::{ClaimError, CoverClaim, CoverTerms};
use hundi_ledger::limits::NAMES_MAX;
use hundi_ledger::record::checkpoint::Outcome::{RejectedUncovered, Settled};
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};
use hundi_ledger::record::sign;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::cell::Cell;

const POOL: u64 = 1_000;

/// A cheat (1) with a grant of 100, whose copies have each paid 100 to one shop (2, 3, 4).
struct Market {
    world: World,
    cheat: Wallet,
    shops: [Wallet; 3],
    sales: [Made; 3],
}

impl Market {
    /// The cheat's account has `balance`. Nothing is submitted yet.
    fn new(balance: u64) -> Self {
        let mut world = World::new();
        world.operate(OperationKind::Provision, POOL).unwrap();
        let (cheat, log) = world.payer(1, 100);
        if balance > 0 {
            world.fund(customer(1), balance);
        }
        let shops = [2, 3, 4].map(|n| world.enrol(customer(n), n));
        let sales = shops.each_ref().map(|shop| log.clone().pay(&cheat, shop, 100));
        Self { world, cheat, shops, sales }
    }

    fn submit_all(&mut self) {
        self.world.submit(&self.sales.each_ref().map(|it| &it.item[..]));
    }

    fn cover(&mut self, shop: usize, ceiling: u64, per_payer: u64) {
        self.world.cover(&self.shops[shop], ceiling, per_payer).unwrap();
    }

    fn claim(&mut self, shop: usize) -> Result<(), ClaimError> {
        self.world.claim(&self.shops[shop], &self.sales[shop])
    }

    fn close(&mut self) -> Result<(), HandleError> {
        self.world
            .handle(Input::CloseCase { author: self.cheat.key(), denied: Vec::new() })
            .map(drop)
    }

    fn resolve(&mut self, shop: usize, resolution: Resolution) {
        self.world.act(Action::Resolve(self.sales[shop].id, resolution)).unwrap();
    }

    /// The balances of the cheat and the shops.
    fn balances(&self) -> [u64; 4] {
        self.world.check();
        [1, 2, 3, 4].map(|n| self.world.held(n))
    }

    fn used(&self, shop: usize) -> u64 {
        self.world.bank.covers()[&self.shops[shop].key()].used().minor()
    }
}

impl World {
    pub fn act(&mut self, action: Action) -> Result<(), ActionError> {
        self.call(|bank, now, entropy, keys| bank.act(now, entropy, action, keys))
    }

    pub fn cover(
        &mut self,
        shop: &Wallet,
        ceiling: u64,
        per_payer: u64,
    ) -> Result<(), ActionError> {
        let terms = CoverTerms::new(amount(ceiling), Some(amount(per_payer)), self.now as u32);
        self.act(Action::SetCover { device: shop.key(), terms, is_custom: true })
    }

    pub fn claim(&mut self, shop: &Wallet, made: &Made) -> Result<(), ClaimError> {
        self.present(
            shop,
            &[],
            CoverClaim::new(made.item.clone(), receipt(shop, made, Accepted, 0)),
        )
    }

    fn rebuild_from(&mut self, items: &[Vec<u8>], records: &[Record]) {
        let files = (&Accounts::default(), records);
        let rebuilt = self.call(|bank, now, entropy, keys| {
            Ok::<_, ()>(bank.rebuild_with(now, entropy, items, files, keys).outputs)
        });
        rebuilt.unwrap();
    }

    fn present(
        &mut self,
        shop: &Wallet,
        cover: &[u8],
        claim: CoverClaim,
    ) -> Result<(), ClaimError> {
        let mut answers = Vec::new();
        let call = self.call(|bank, now, entropy, keys| {
            let outputs;
            (outputs, answers) = bank.claim(now, entropy, (shop.key(), cover), &[claim], keys)?;
            Ok::<_, HandleError>(outputs)
        });
        call.unwrap();
        answers[0]
    }
}

#[test]
fn double_spend_sets_money_aside_at_once_and_closes_early_when_covered() {
    let mut it = Market::new(150);
    it.submit_all();
    assert_eq!(it.balances(), [0, 100, 0, 0]);
    let set_aside = it.world.bank.unpaid_entries().map(|debt| debt.set_aside.minor());
    assert_eq!(set_aside.sum::<u64>(), 150);
    assert!(matches!(it.close(), Err(HandleError::CloseCase(CloseCaseError::TooEarly(_)))));
    it.world.fund(customer(1), 70);
    assert_eq!(it.balances(), [20, 100, 0, 0]);
    it.close().unwrap();
    assert_eq!(it.balances(), [20, 100, 100, 100]);
}

#[test]
fn closing_the_grant_first_does_not_save_the_cheats_money() {
    let mut it = Market::new(200);
    it.world.submit_one(&Log::new(1).close(&it.cheat).item);
    assert_eq!(it.balances(), [300, 0, 0, 0]);
    it.submit_all();
    it.close().unwrap();
    assert_eq!(it.balances(), [0, 100, 100, 100]);
}

#[test]
fn short_cheat_owes_after_the_review_and_gets_no_limit_until_approved() {
    let mut it = Market::new(30);
    let phone = it.world.enrol(customer(1), 11);
    it.submit_all();
    it.world.tick_at(CLAIM_UNTIL);
    it.close().unwrap();
    it.world.fund(customer(1), 90);
    assert_eq!(it.balances(), [0, 100, 100, 20]);
    let terms = GrantTerms { source: Source::Credit, ..GrantTerms::prefunded(amount(5)) };
    let grant = Input::IssueGrant { author: phone.key(), terms };
    assert!(it.world.handle(grant.clone()).is_err());
    it.world.act(Action::ApproveLimits(it.cheat.key())).unwrap();
    it.world.handle(grant).unwrap();
}

#[test]
fn owners_other_account_pays_too() {
    let mut it = Market::new(0);
    it.world.enrol(customer(5), 5);
    it.world.fund(customer(5), 230);
    it.world.act(Action::JoinAccounts(vec![customer(1), customer(5)])).unwrap();
    it.submit_all();
    assert_eq!(it.world.held(5), 30);
    assert_eq!(it.world.bank.limit_blocker(customer(5)), Some(it.cheat.key()));
    it.close().unwrap();
    assert_eq!(it.balances(), [0, 100, 100, 100]);
    assert_eq!(it.world.bank.limit_blocker(customer(5)), None);
}

#[test]
fn claim_is_paid_once_and_recovery_refills_the_cover_only_after_the_review() {
    let mut it = Market::new(40);
    it.cover(1, 400, 100);
    it.submit_all();
    assert_eq!(
        [it.claim(1), it.claim(1), it.claim(0)],
        [Ok(()), Err(ClaimError::AlreadyPaid), Err(ClaimError::Settled)]
    );
    assert_eq!((it.balances(), it.world.outcome(&it.sales[1])), ([0, 100, 100, 0], Some(Settled)));
    it.world.fund(customer(1), 200);
    assert_eq!((it.balances(), it.used(1)), ([40, 100, 100, 0], 100));
    it.close().unwrap();
    assert_eq!((it.balances(), it.used(1)), ([40, 100, 100, 100], 0));
    assert_eq!((it.world.bank.payouts().count(), it.world.bank.worst_case(inr())), (0, 400));
}

#[test]
fn forged_foreign_waived_and_oversized_claims_are_refused() {
    let mut it = Market::new(0);
    it.world.submit_one(&it.sales[0].item);
    assert_eq!(it.claim(1), Err(ClaimError::Expired));
    it.cover(1, 150, 99);
    it.cover(2, 99, 99);
    assert_eq!([it.claim(1), it.claim(2)], [Err(ClaimError::PerPayer), Err(ClaimError::Ceiling)]);
    it.cover(1, 400, 400);
    let Market { world, cheat, shops: [_, shop, other], sales: [_, sale, others] } = &mut it;
    let mut forged = sale.item.clone();
    *forged.last_mut().unwrap() ^= 1;
    let beyond = Log::new(1).pay(cheat, shop, 101);
    for (entry, receipt, refusal) in [
        (&forged, receipt(shop, sale, Accepted, 0), ClaimError::Forged),
        (&sale.item, Vec::new(), ClaimError::Forged),
        (&sale.item, receipt(shop, others, Accepted, 0), ClaimError::Forged),
        (&others.item, receipt(shop, others, Accepted, 0), ClaimError::NotPayee),
        (&others.item, receipt(other, others, Accepted, 0), ClaimError::NotPayee),
        (&beyond.item, receipt(shop, &beyond, Accepted, 0), ClaimError::NotCovered),
        (&sale.item, receipt(shop, sale, RefusedDeclined, 0), ClaimError::Waived),
        (&sale.item, receipt(shop, sale, Accepted, u32::MAX), ClaimError::Waived),
    ] {
        assert_eq!(world.present(shop, &[], CoverClaim::new(entry.clone(), receipt)), Err(refusal));
    }
    assert_eq!(it.balances(), [0, 100, 0, 0]);
}

#[test]
fn reduced_cover_holds_until_its_deadline_and_then_frees_the_pool() {
    let mut it = Market::new(0);
    assert_eq!(it.world.cover(&it.shops[1], POOL + 7, 1), Err(ActionError::Pool(7, inr())));
    it.cover(1, 400, 100);
    it.cover(2, 400, 100);
    it.cover(1, 0, 0);
    assert!(it.world.operate(OperationKind::TakeBack, 201).is_err());
    it.world.submit_one(&it.sales[0].item);
    it.world.tick_at(START + u64::from(CoverTerms::PRESENT_SECONDS + CoverTerms::GRACE_SECONDS));
    assert_eq!(it.claim(1), Ok(()));
    it.world.tick_at(it.world.now + 1);
    assert_eq!(it.claim(2), Err(ClaimError::Expired));
    assert_eq!((it.balances(), it.world.bank.worst_case(inr())), ([0, 100, 100, 0], 100));
}

#[test]
fn cover_that_a_restore_lost_is_honoured() {
    let (mut it, mut lost) = (Market::new(0), Market::new(0));
    lost.cover(1, 400, 100);
    let draft = lost.world.bank.draft_cover(&lost.shops[1].key(), 2).unwrap();
    let cover = sign(&network().id(), draft, &*lost.world.keys.settle).unwrap().encode();
    it.submit_all();
    let mut present = |at: usize| {
        let (shop, sale) = (&it.shops[at], &it.sales[at]);
        it.world.present(
            shop,
            &cover,
            CoverClaim::new(sale.item.clone(), receipt(shop, sale, Accepted, 0)),
        )
    };
    assert_eq!([present(2), present(1)], [Err(ClaimError::Expired), Ok(())]);
}

#[test]
fn refund_that_overtakes_its_claim_is_paid() {
    let mut it = Market::new(500);
    it.cover(1, 400, 100);
    it.world.fund(customer(3), 100);
    let mut log = Log::new(it.world.grant(&it.shops[1], 100, 0).0);
    let refund = log.refund(&it.shops[1], &it.cheat, it.sales[1].id, 100, true);
    it.submit_all();
    it.world.submit_one(&refund.item);
    it.claim(1).unwrap();
    it.close().unwrap();
    assert_eq!((it.world.outcome(&refund), it.balances()), (Some(Settled), [400, 100, 100, 100]));
}

#[test]
fn denied_sale_is_still_paid_by_its_cover() {
    let mut it = Market::new(500);
    it.cover(1, 400, 100);
    it.submit_all();
    it.world.handle(Input::Note(Decision::Deny.fact(it.sales[1].id, 1))).unwrap();
    assert_eq!([it.claim(1), it.claim(1)], [Ok(()), Err(ClaimError::AlreadyPaid)]);
    assert_eq!(
        (it.balances(), it.world.outcome(&it.sales[1])),
        ([400, 100, 100, 0], Some(RejectedUncovered))
    );
    it.resolve(1, Resolution::Charge);
    assert_eq!(it.balances(), [300, 100, 100, 0]);
}

#[test]
fn staff_pay_and_write_off_from_the_pool() {
    let mut it = Market::new(0);
    it.submit_all();
    for _ in 0..2 {
        it.resolve(1, Resolution::Pay);
        it.resolve(2, Resolution::WriteOff);
    }
    assert_eq!(
        (it.balances(), it.world.balance(Account::GuaranteePool)),
        ([0, 100, 100, 100], 900)
    );
    it.world.fund(customer(1), 130);
    assert_eq!(it.balances(), [30, 100, 100, 100]);
}

#[test]
fn robbed_customer_loses_only_the_limit() {
    for is_closed in [false, true] {
        let mut it = Market::new(500);
        it.cover(1, 400, 100);
        it.submit_all();
        it.claim(1).unwrap();
        if is_closed {
            it.close().unwrap();
        }
        for _ in 0..2 {
            it.world.act(Action::FindRobbed(it.cheat.key())).unwrap();
            assert_eq!(it.balances(), [500, 100, 100, if is_closed { 100 } else { 0 }]);
        }
        let held = it.world.bank.unpaid_entry(&it.sales[2].id).and_then(|debt| debt.held);
        assert_eq!(held, (!is_closed).then_some(HoldReason::Stolen));
        assert_eq!(it.world.bank.limit_blocker(customer(1)), None);
    }
}

#[test]
fn bank_bears_what_a_phone_spends_after_its_loss_report() {
    let Market { mut world, cheat: owner, shops: [shop, ..], .. } = Market::new(0);
    let mut log = Log::new(1);
    let before = log.pay(&owner, &shop, 30);
    world.handle(Input::Freeze { author: owner.key(), reason: FreezeReason::Lost }).unwrap();
    let mut header = log.header(&owner, Kind::PAYMENT, 60);
    header.time = START as u32 + 1;
    let after = seal_and_sign(&owner, header, Some(&payment(&shop)), Some(&shop), None);
    world.submit(&[&before.item, &after.item, &after.item]);
    assert_eq!([world.held(1), world.held(2)], [60, 90]);
    // A shop that knew of the report gives the money back, and the customer does not get it twice.
    world.submit_one(&receipt(&shop, &after, Accepted, u32::MAX));
    world.tick_at(CLAIM_UNTIL);
    assert_eq!([world.held(1), world.held(2)], [70, 30]);
    world.check();
}

#[test]
fn rebuild_from_any_backup_restores_payouts_and_debts() {
    let mut it = Market::new(30);
    let steps: [fn(&mut Market); 7] = [
        |it| it.cover(1, 400, 100),
        Market::submit_all,
        |it| it.claim(1).unwrap(),
        |it| it.world.fund(customer(1), 50),
        |it| it.resolve(2, Resolution::Pay),
        |it| it.world.fund(customer(1), 200),
        |it| it.close().unwrap(),
    ];
    let mut backups = vec![0];
    for step in steps {
        backups.push(it.world.events.len());
        step(&mut it);
        it.world.handle(Input::Bulletin).unwrap();
        assert_rebuilds(
            &it.world,
            &it.sales[..if backups.len() > 2 { 3 } else { 0 }],
            backups.clone(),
        );
    }
    assert_eq!(it.balances(), [80, 100, 100, 100]);
    crate::released::keep(&it.world);
}

/// Closing a review exports no record of what it denies.
#[test]
fn rebuild_from_any_backup_keeps_what_a_review_denied() {
    for has_spare_grant in [false, true] {
        let mut it = Market::new(500);
        if has_spare_grant {
            // Its reserve pays one of the denied sales provisionally.
            it.world.grant(&it.cheat, 100, 0);
        }
        let mut backups = vec![0, it.world.events.len()];
        it.submit_all();
        backups.push(it.world.events.len());
        it.world.tick_at(CLAIM_UNTIL);
        backups.push(it.world.events.len());
        let denied = vec![it.sales[1].id, it.sales[2].id];
        it.world.handle(Input::CloseCase { author: it.cheat.key(), denied }).unwrap();
        it.world.handle(Input::Bulletin).unwrap();
        assert_eq!(it.balances(), [500, 100, 0, 0]);
        assert_rebuilds(&it.world, &it.sales, backups);
    }
}

#[test]
fn replayed_payout_waits_for_its_missing_entry() {
    let (mut lost, mut it) = (Market::new(0), Market::new(0));
    lost.cover(1, 400, 100);
    lost.submit_all();
    lost.claim(1).unwrap();
    let records = Vec::from_iter(lost.world.events.iter().filter_map(Record::of));
    it.world.submit(&[&it.sales[0].item, &it.sales[2].item]);
    for _ in 0..2 {
        it.world.rebuild_from(&[], &records);
        assert_eq!(it.world.bank.unpaid_entry(&it.sales[2].id).unwrap().set_aside, amount(0));
    }
    assert_eq!(it.claim(1), Err(ClaimError::AlreadyPaid));
    assert_eq!((it.balances(), it.used(1)), ([0, 100, 100, 0], 100));
}

/// A bank that lost a covered sale of 20 in a restore. The payer's recovered checkpoint has no room
/// to list it, so only the payer's later payments of 1 each can link it.
struct Unlinked {
    world: World,
    shops: [Wallet; 3],
    /// The sale to the first shop, and the later payments to the second.
    made: Vec<Made>,
    /// A sale to the third shop, with the lost sale's sequence number.
    conflicting: Made,
    payer: Wallet,
}

impl Unlinked {
    const LATER: u64 = NAMES_MAX as u64;

    /// The bank, payer and shops before any payment.
    fn backup() -> (World, Wallet, Log, [Wallet; 3]) {
        let mut world = World::new();
        world.operate(OperationKind::Provision, POOL).unwrap();
        let (payer, log) = world.payer(1, Self::LATER + 20);
        let shops = [2, 3, 4].map(|n| world.enrol(customer(n), n));
        shops.iter().for_each(|shop| world.cover(shop, 30, 30).unwrap());
        (world, payer, log, shops)
    }

    fn new() -> Self {
        let ((mut lost, payer, mut log, shops), (mut world, ..)) = (Self::backup(), Self::backup());
        let conflicting = log.clone().pay(&payer, &shops[2], 20);
        let mut made = vec![log.pay(&payer, &shops[0], 20)];
        made.extend((0..Self::LATER).map(|_| log.pay(&payer, &shops[1], 1)));
        lost.submit(&Vec::from_iter(made.iter().map(|it| &it.item[..])));
        world.submit_one(&lost.records.last().unwrap().encode());
        world.handle(Input::Resume).unwrap();
        Self { world, shops, made, conflicting, payer }
    }

    fn claim(&mut self) -> Result<(), ClaimError> {
        self.world.claim(&self.shops[0], &self.made[0])
    }

    fn link(&mut self) {
        self.world.submit(&Vec::from_iter(self.made.iter().map(|it| &it.item[..])));
    }

    fn balances(&self) -> [u64; 4] {
        self.world.check();
        [1, 2, 3, 4].map(|n| self.world.held(n))
    }
}

#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn cover_pays_an_unlinked_sale_and_all_get_their_money_back_when_it_settles() {
    for (resolution, left) in
        [(None, 50), (Some(Resolution::Charge), 30), (Some(Resolution::WriteOff), 50)]
    {
        let mut it = Unlinked::new();
        let id = it.made[0].id;
        it.world.fund(customer(1), 50);
        let mut backups = vec![it.world.events.len()];
        assert_eq!([it.claim(), it.claim()], [Ok(()), Err(ClaimError::AlreadyPaid)]);
        backups.push(it.world.events.len());
        if resolution == Some(Resolution::Charge) {
            it.world.handle(Input::Note(Decision::Charge.fact(id, 0))).unwrap();
        }
        resolution.into_iter().for_each(|how| it.world.act(Action::Resolve(id, how)).unwrap());
        assert_eq!((it.balances(), it.world.outcome(&it.made[0])), ([left, 20, 0, 0], None));
        it.link();
        assert_eq!(it.claim(), Err(ClaimError::AlreadyPaid));
        assert_eq!(it.balances(), [50, 20, Unlinked::LATER, 0]);
        assert_eq!(it.world.balance(Account::GuaranteePool), POOL.into());
        assert_eq!(it.world.bank.payouts().count(), 0);
        assert_rebuilds(&it.world, &it.made, backups);
    }
}

#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn conflicting_claim_leaves_the_earmarked_funds_to_the_settled_sale() {
    let mut it = Unlinked::new();
    it.world.claim(&it.shops[2], &it.conflicting).unwrap();
    it.link();
    it.world.submit_one(&it.conflicting.item);
    assert_eq!(it.world.outcome(&it.conflicting), Some(RejectedUncovered));
    assert_eq!(it.balances(), [0, 20, Unlinked::LATER, 20]);
    assert_eq!(it.world.bank.payout(&it.conflicting.id).unwrap().outstanding(), amount(20));
}

#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn unlinked_claims_are_refused_if_forged_oversized_or_late() {
    let mut it = Unlinked::new();
    let Unlinked { world, shops: [shop, _, other], made, payer, .. } = &mut it;
    let (sale, mut forged) = (&made[0], made[0].item.clone());
    *forged.last_mut().unwrap() ^= 1;
    let claim = CoverClaim::new(forged, receipt(shop, sale, Accepted, 0));
    assert_eq!(world.present(shop, &[], claim), Err(ClaimError::Forged));
    assert_eq!(world.claim(other, sale), Err(ClaimError::NotPayee));
    for (minor, refusal) in
        [(31, ClaimError::Ceiling), (Unlinked::LATER + 21, ClaimError::NotCovered)]
    {
        assert_eq!(world.claim(shop, &Log::new(1).pay(payer, shop, minor)), Err(refusal));
    }
    world.tick_at(START + u64::from(CoverTerms::PRESENT_SECONDS + CoverTerms::GRACE_SECONDS) + 1);
    assert_eq!((it.claim(), it.balances()), (Err(ClaimError::Expired), [0; 4]));
    it.link();
    assert_eq!(it.balances(), [0, 20, Unlinked::LATER, 0]);
}

#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn unlinked_sale_is_paid_once_by_two_gateways_whose_clocks_differ() {
    let mut it = Unlinked::new();
    it.world.now = START + 86_400;
    it.claim().unwrap();
    it.world.switch_gateway();
    it.world.now = START;
    assert_eq!((it.claim(), it.balances()), (Err(ClaimError::AlreadyPaid), [0, 20, 0, 0]));
    it.link();
    it.world.switch_gateway();
    assert_eq!(it.claim(), Err(ClaimError::AlreadyPaid));
    assert_eq!((it.balances(), it.world.bank.payouts().count()), ([0, 20, Unlinked::LATER, 0], 0));
}

#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn rebuild_that_links_a_sale_reverses_its_payout_even_if_the_shop_has_spent_it() {
    for spent in [0, 20] {
        let mut it = Unlinked::new();
        it.claim().unwrap();
        if spent > 0 {
            it.world.operate(OperationKind::Withdraw(customer(2)), spent).unwrap();
        }
        let entries = it.made.iter().map(|it| it.item.clone());
        let items = Vec::from_iter(it.world.records.iter().map(Item::encode).chain(entries));
        it.world.rebuild_from(&items, &[]);
        assert_eq!(it.balances(), [0, 20 - spent, Unlinked::LATER, 0]);
        assert_eq!(it.world.bank.payouts().count(), 0);
    }
}

#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn second_restore_that_loses_the_checkpoint_pays_the_sale_once() {
    for (is_linked, now) in [(false, START), (true, START), (true, CLAIM_UNTIL)] {
        let mut it = Unlinked::new();
        it.claim().unwrap();
        if is_linked {
            it.link();
        }
        let records = Vec::from_iter(it.world.events.iter().filter_map(Record::of));
        let (mut world, ..) = Unlinked::backup();
        world.rebuild_from(&[], &records);
        world.tick_at(now);
        world.submit_one(&it.made[0].item);
        world.check();
        let shown = (world.outcome(&it.made[0]), world.held(2), world.bank.payouts().count());
        assert_eq!(shown, (Some(Settled), 20, 0), "linked: {is_linked}, at {now}");
    }
}

#[test]
#[ignore = "long: more payments than a checkpoint lists"]
fn closed_payout_is_reversed_if_its_sale_settles_after_a_second_restore() {
    for resolution in [Resolution::Charge, Resolution::WriteOff] {
        let mut it = Unlinked::new();
        it.world.fund(customer(1), 50);
        it.claim().unwrap();
        it.world.act(Action::Resolve(it.made[0].id, resolution)).unwrap();
        assert_eq!(it.world.bank.payouts().count(), 0);
        let records = Vec::from_iter(it.world.events.iter().filter_map(Record::of));
        let (mut world, ..) = Unlinked::backup();
        world.fund(customer(1), 50);
        world.rebuild_from(&[], &records);
        world.submit_one(&it.made[0].item);
        // The first restored bank gets the sale in a rebuild instead, without an operations file.
        let entries = it.made.iter().map(|it| it.item.clone());
        let items = Vec::from_iter(it.world.records.iter().map(Item::encode).chain(entries));
        it.world.rebuild_from(&items, &[]);
        for world in [&world, &it.world] {
            world.check();
            let shown = (world.held(1), world.held(2), world.balance(Account::GuaranteePool));
            assert_eq!(shown, (50, 20, POOL.into()), "{resolution:?}");
        }
    }
}

#[test]
fn renewed_grants_bind_all_parts_to_the_maximum_payment() {
    for (limit, expected) in
        [(2_000, [(1_000, 500); 2]), (1_000, [(501, 500), (499, 499)]), (400, [(200, 200); 2])]
    {
        let mut world = World::new();
        let phone = world.enrol(customer(1), 1);
        world.fund(customer(1), 5_000);
        let standing = RenewalSettings { limit: amount(limit), ..RenewalSettings::default() };
        let mut request = RenewRequest::new(phone.key(), standing, true);
        request.payment_max = amount(500);
        world.call(|bank, now, entropy, keys| bank.renew(now, entropy, &request, keys)).unwrap();
        let grants = world.bank.authors()[&phone.key()].grants.values().skip(1);
        assert_eq!(
            Vec::from_iter(grants.map(|it| (it.grant.limit.minor(), it.grant.cap.minor()))),
            expected
        );
    }
}

#[test]
#[ignore = "long: random runs"]
fn random_claims_are_paid_once_within_the_worst_case() {
    let config =
        Config { cases: 60, max_shrink_iters: 0, failure_persistence: None, ..Config::default() };
    let (rng, paid) = (TestRng::deterministic_rng(RngAlgorithm::ChaCha), Cell::new(0));
    let actions = prop::collection::vec(any::<laws::Action>(), 80..140);
    let result = TestRunner::new_with_rng(config, rng).run(&actions, |actions| {
        let (mut run, mut reached, mut tally) = (Run::new(), Reached::new(), Beside::default());
        let shops = [1, 3, 4].map(|n| Wallet::new(BANK, customer(n), n));
        shops.iter().for_each(|shop| run.world.cover(shop, 120, 90).unwrap());
        run.world.operate(OperationKind::Withdraw(customer(2)), 380).unwrap();
        let mut claimed = Vec::new();
        for action @ (_, a, b, c, _) in actions {
            run.act(action, &mut reached);
            if let Some((made, payee)) = run.sale(usize::from(b)).filter(|_| a < 100) {
                let (before, shop) =
                    (run.world.bank.worst_case(inr()), Wallet::new(BANK, customer(payee), payee));
                if run.world.claim(&shop, &made).is_ok() {
                    assert!(!claimed.contains(&made.id), "paid twice");
                    claimed.push(made.id);
                }
                assert!(run.world.bank.worst_case(inr()) <= before);
            }
            let open = run
                .world
                .bank
                .unpaid_entries()
                .map(|it| it.entry)
                .chain(run.world.bank.payouts().map(|it| it.entry));
            let entry = Vec::from_iter(open).get(usize::from(b % 3)).copied();
            let resolution = [Resolution::Pay, Resolution::Charge, Resolution::WriteOff]
                .get(usize::from(c % 40));
            if let Some((entry, resolution)) = entry.zip(resolution) {
                drop(run.world.act(Action::Resolve(entry, *resolution)));
            } else if c == 255 {
                drop(run.world.act(Action::FindRobbed(Wallet::new(BANK, customer(2), 2).key())));
            }
            run.world.check();
            tally.check(&run.world.events, &run.world.bank);
            assert!(run.world.bank.free_pool(inr()) >= 0);
        }
        run.settle_down(&[], &mut reached);
        run.world.check();
        tally.check_at_once(&run.world.events, &run.world.bank);
        paid.set(paid.get() + claimed.len());
        Ok(())
    });
    result.unwrap();
    assert!(paid.get() > 30, "{paid:?}");
}

#[test]
fn write_off_gives_back_what_is_set_aside() {
    let mut it = Market::new(60);
    it.submit_all();
    assert_eq!(it.balances()[0], 0);
    it.resolve(1, Resolution::WriteOff);
    it.resolve(2, Resolution::WriteOff);
    assert_eq!(it.balances()[0], 60);
    assert_eq!(it.world.balance(Account::GuaranteePool), i128::from(POOL) - 200);
}

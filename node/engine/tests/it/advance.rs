//! Tests of an advance on the device: consent, and that it offers only its owner's money and its
//! guaranteed sales.

use crate::bank::{START, amount, author, sealing};
use crate::world::World;
use hundi_engine::cover::AdvanceView;
use hundi_engine::output::{PayError, RefundError};
use hundi_engine::wallet::Purpose;
use hundi_engine::{Control, Event, ask};
use hundi_ledger::cover::{Cover, CoverTerms};
use hundi_ledger::id::Hash;
use hundi_ledger::mail::contents::short_id;
use hundi_ledger::mail::{self, AdvanceStatement, Consent, Header, News, Notice, Request};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::seal::SealingSecret;
use hundi_people::rupees;

/// The shop's key seed.
const SHOP: u8 = 2;
const GRANT: u64 = 10_000;

/// A shop with a cover of 500 per payer, whose grant is mostly credit.
struct Shop {
    world: World,
    gateway: usize,
    device: usize,
    supplier: usize,
    restored_at: u32,
    lead_days: u8,
}

/// A statement that confirms the owner's consent.
fn owning(own: i64) -> AdvanceStatement {
    let (offered, cap) = (amount(2_000), amount(GRANT));
    let consent = Consent { number: 1, up_to: offered };
    AdvanceStatement { offered, consent, own, cap, newest_grant: 1, ..AdvanceStatement::default() }
}

fn naming(own: i64, sale: &Hash) -> AdvanceStatement {
    AdvanceStatement { named: vec![short_id(sale)], ..owning(own) }
}

impl Shop {
    fn new(statement: AdvanceStatement) -> Self {
        let mut world = World::new();
        let gateway = world.add_filtering_gateway(1);
        world.publish(gateway, world.records(SHOP, GRANT));
        let (device, supplier) = (world.add(SHOP, GRANT), world.add(3, 0));
        let terms = CoverTerms::new(amount(2_000), None, START);
        let record = world.bank.cover(Cover::new(author(SHOP), rupees(), terms));
        world.control(device, Control::Cover { record, answers: Vec::new() });
        let mut shop = Self { world, gateway, device, supplier, restored_at: 0, lead_days: 0 };
        shop.hear(Some(statement));
        shop
    }

    /// Connects to the bank, whose news has this statement. Returns the requests of each page sent.
    fn hear(&mut self, advance: Option<AdvanceStatement>) -> Vec<Vec<Request>> {
        let Self { world, gateway, device, restored_at, lead_days, .. } = self;
        world.devices[*gateway].events.clear();
        let link = world.connect_uplink(*device, *gateway);
        world.pass(2);
        let pages = world.devices[*gateway].events.iter().filter_map(|event| {
            let Event::Dispatch { bytes, .. } = event else { return None };
            let page = mail::decode(&world.bank.id(), bytes).unwrap();
            Some(world.bank.open_dispatch(&page, sealing(SHOP)).requests)
        });
        let pages = Vec::from_iter(pages);
        let news = Some(News { lead_days: *lead_days, ..News::default() });
        let (time, restored_at) = (world.now(), *restored_at);
        let notice = Notice { time, restored_at, news, advance, ..Notice::default() };
        let (device, bank_sealing) = (author(SHOP), SealingSecret::from_bytes(&[202; 32]).public());
        let header =
            Header { device, page: 0, certificate: None, epoch: 0, counter: 0, bank_sealing };
        let bytes = world.bank.notice(header, sealing(SHOP), &notice);
        world.control(*gateway, Control::Notice { link: Some(link), bytes });
        world.run();
        world.cut(link);
        pages
    }

    fn sell(&mut self, seed: u8, minor: u64) -> Hash {
        let payer = self.world.add(seed, 10_000);
        self.world.pay_at_stall(payer, self.device, minor)
    }

    fn buy(&mut self, minor: u64) -> Result<Hash, PayError> {
        let request = self.world.request(self.supplier, minor);
        self.world.try_pay(self.device, &request)
    }

    /// What the wallet offers, which must survive a restart.
    fn offer(&mut self) -> u64 {
        let before = self.world.balance(self.device);
        self.world.crash(self.device);
        assert_eq!(self.world.balance(self.device), before);
        before.grants.iter().map(|it| it.left.minor()).sum()
    }

    fn view(&self) -> AdvanceView {
        self.world.devices[self.device].engine.advance()
    }
}

#[test]
fn wallet_offers_own_money_and_guaranteed_sales_only() {
    let mut shop = Shop::new(owning(100));
    shop.sell(10, 500);
    shop.sell(11, 501);
    assert_eq!(shop.offer(), 600);
    let balance = shop.world.balance(shop.device);
    assert_eq!((balance.in_parts, balance.withheld), (amount(600), amount(GRANT - 600)));
    assert_eq!(shop.buy(601), Err(PayError::Limit { left: amount(600) }));
    shop.buy(550).unwrap();
    assert_eq!(shop.offer(), 50);
}

#[test]
fn sale_counts_once_whether_its_outcome_or_its_statement_comes_first() {
    for is_outcome_first in [true, false] {
        let mut shop = Shop::new(owning(100));
        let sale = shop.sell(10, 400);
        for is_outcome in [is_outcome_first, !is_outcome_first] {
            match is_outcome {
                true => shop.world.decide(shop.device, 10, sale, Outcome::Settled),
                false => _ = shop.hear(Some(naming(500, &sale))),
            }
            assert_eq!(shop.offer(), 500);
        }
    }
}

#[test]
fn sale_that_settles_before_the_shop_sees_it_counts_once_or_not_if_she_refuses_it() {
    for (is_withdrawn, word, offer) in [(false, "received", 500), (true, "refused", 100)] {
        let mut shop = Shop::new(owning(100));
        let (payer, request) = (shop.world.add(10, 10_000), shop.world.request(shop.device, 400));
        let sale = shop.world.pay(payer, &request);
        shop.hear(Some(naming(500, &sale)));
        if is_withdrawn {
            shop.world.command(shop.device, ask::Withdraw { request: request.request }.into());
        }
        let entry = shop.world.devices[payer].store.item(&Key::entry(author(10), sale)).unwrap();
        shop.world.publish(shop.device, [shop.world.records(10, 10_000), vec![entry]].concat());
        assert_eq!((shop.world.word(shop.device, &sale), shop.offer()), (word, offer));
    }
}

#[test]
fn payment_counts_once_whether_or_not_the_statement_reflects_it() {
    let mut shop = Shop::new(owning(100));
    shop.sell(10, 400);
    let paid = shop.buy(300).unwrap();
    shop.world.decide(shop.device, SHOP, paid, Outcome::Settled);
    assert_eq!(shop.offer(), 200);
    shop.hear(Some(AdvanceStatement { undecided_from: 1, ..owning(-200) }));
    assert_eq!((shop.offer(), shop.view().short), (200, amount(200)));
}

#[test]
fn refused_payment_counts_until_the_bank_returns_it() {
    let mut shop = Shop::new(owning(500));
    let request = shop.world.request(shop.supplier, 300);
    shop.world.command(shop.supplier, ask::Withdraw { request: request.request }.into());
    let paid = shop.world.pay(shop.device, &request);
    shop.world.meet(shop.device, shop.supplier, 5);
    assert_eq!((shop.world.word(shop.device, &paid), shop.offer()), ("refused", 200));
    shop.world.decide(shop.device, SHOP, paid, Outcome::Returned);
    assert_eq!(shop.offer(), 500);
}

#[test]
fn offline_limit_caps_own_money_and_refills_as_payments_are_decided() {
    let mut shop = Shop::new(AdvanceStatement { cap: amount(1_000), ..owning(50_000) });
    shop.sell(10, 400);
    let paid = shop.buy(900).unwrap();
    assert_eq!(shop.offer(), 500);
    shop.world.decide(shop.device, SHOP, paid, Outcome::Settled);
    assert_eq!(shop.offer(), 1_400);
}

#[test]
fn refund_and_recall_reduce_the_offer_and_a_spent_sale_cannot_be_refunded() {
    let mut shop = Shop::new(owning(0));
    let sale = shop.sell(10, 500);
    shop.buy(300).unwrap();
    let refused = shop.world.try_refund(shop.device, sale, None);
    assert_eq!(refused, Err(RefundError::Funds { left: amount(200) }));
    shop.world.try_refund(shop.device, sale, Some(150)).unwrap();
    assert_eq!(shop.offer(), 50);
    shop.world.command(shop.device, ask::Recall { amount: amount(30) }.into());
    assert_eq!(shop.offer(), 20);
}

#[test]
fn sale_too_old_to_be_named_is_not_counted_although_one_clock_is_ahead() {
    for is_shop_ahead in [true, false] {
        let mut shop = Shop::new(owning(100));
        let (payer, request) = (shop.world.add(10, 10_000), shop.world.request(shop.device, 400));
        let (now_ms, named_after) = (shop.world.now_ms, shop.world.now() + 600);
        let clock = |is_ahead: bool| now_ms + u64::from(is_ahead) * 1_200_000;
        shop.world.now_ms = clock(!is_shop_ahead);
        let sale = shop.world.pay(payer, &request);
        shop.world.now_ms = clock(is_shop_ahead);
        let entry = shop.world.devices[payer].store.item(&Key::entry(author(10), sale)).unwrap();
        shop.world.publish(shop.device, [shop.world.records(10, 10_000), vec![entry]].concat());
        assert_eq!(shop.offer(), 500);
        shop.hear(Some(AdvanceStatement { named_after, ..owning(500) }));
        assert_eq!(shop.offer(), 500);
    }
}

#[test]
fn banks_time_ends_a_guarantee_although_the_shops_clock_is_behind() {
    let mut shop = Shop::new(owning(100));
    shop.sell(10, 400);
    let late = START + CoverTerms::PRESENT_SECONDS + 1;
    let mut grant = shop.world.bank.grant(author(SHOP), sealing(SHOP), 2, GRANT);
    (grant.not_before, grant.expiry, grant.claim_until) = (late, late + 3_600, late + 7_200);
    let records = vec![shop.world.bank.granted(grant), shop.world.bank.bulletin(2, late)];
    shop.world.publish(shop.device, records);
    assert_eq!(shop.offer(), 100);
}

#[test]
fn consent_binds_at_once_and_is_repeated_until_a_statement_confirms_it() {
    let offered = AdvanceStatement { consent: Consent::default(), ..owning(100) };
    let mut shop = Shop::new(offered.clone());
    assert_eq!((shop.offer(), shop.view().is_binding), (GRANT, false));
    shop.world.control(shop.device, Control::Advance { up_to: amount(9_000) });
    assert_eq!((shop.offer(), shop.view().is_pending), (100, true));
    let consent = Request::Advance(owning(0).consent);
    for statement in [offered, owning(100)] {
        assert_eq!(shop.hear(Some(statement)).concat(), std::slice::from_ref(&consent));
    }
    assert_eq!((shop.view().agreed, shop.view().is_pending), (amount(2_000), false));
    assert_eq!(shop.hear(None).concat(), []);
    assert_eq!((shop.offer(), shop.view()), (GRANT, AdvanceView::default()));
}

#[test]
fn restore_that_loses_the_advance_does_not_free_the_credit_in_earlier_grants() {
    let mut shop = Shop::new(owning(100));
    shop.restored_at = shop.world.now();
    shop.hear(None);
    assert_eq!(shop.offer(), 100);
}

#[test]
fn grant_newer_than_the_statement_makes_the_wallet_ask_for_news() {
    let mut shop = Shop::new(owning(100));
    assert!(shop.hear(Some(owning(100))).is_empty());
    shop.world.publish(shop.device, vec![shop.world.grant(SHOP, 2, GRANT)]);
    assert!(!shop.hear(Some(owning(100))).is_empty());
}

/// Settled sales make the bank top a limit up, and its answer to the request then brings no half.
#[test]
fn half_that_overtakes_a_request_is_renewed_without_waiting_for_the_courier() {
    let mut shop = Shop::new(owning(100));
    shop.lead_days = 21;
    shop.hear(Some(owning(100)));
    let Shop { world, device, supplier, .. } = &mut shop;
    let mut renew_with = |serials: &[u16]| {
        for serial in serials {
            let mut half = world.bank.grant(author(SHOP), sealing(SHOP), *serial, 1_000);
            (half.not_before, half.expiry) = (world.now(), world.now() + Grant::half_seconds(30));
            half.claim_until = half.expiry + 7 * 86_400;
            world.publish(*device, vec![world.bank.granted(half)]);
        }
        world.pass(6 * 86_400);
        world.meet(*device, *supplier, 5);
        let history = world.history(*device).into_iter().rev();
        let requests = history.filter(|it| matches!(it.purpose, Purpose::GrantRequest { .. }));
        Vec::from_iter(requests.map(|it| it.serial.0))
    };
    assert_eq!(renew_with(&[2, 3]), [3]);
    assert_eq!(renew_with(&[]), [3]);
    assert_eq!(renew_with(&[4]), [3, 4]);
}

//! Tests of mail between a device and its bank: who carries it, and what forged, replayed,
//! oversized and withheld mail can do.

use crate::bank::{amount, author, sealing};
use crate::mailbox::{connect_to_box, exchange_parcel, village, visit_box};
use crate::world::{Over, World};
use hundi_engine::limits::{MAIL_BYTES_MAX, PARCEL_BYTES_MAX, PUBLISH_ITEMS_MAX};
use hundi_engine::parcel::{self, FIRST_PART, NO_PART, Parcel};
use hundi_engine::{Control, Event, Input, LinkId};
use hundi_ledger::id::{AuthorId, TransferId};
use hundi_ledger::mail::contents::Line;
use hundi_ledger::mail::{self, Answer, News, Notice, PAGES_MAX, Request, is_mail};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_ledger::seal::SealingSecret;
use hundi_people::{Payee, Person};
use std::collections::BTreeSet;

const DAY: u64 = 86_400;
const BOX: usize = 0;
const VILLAGER: u8 = 1;
const COURIER: u8 = 2;
const SECRET: &str = "the rice was wet";

/// A bank that does everything that it is asked.
#[derive(Default)]
struct Desk {
    funds: u64,
    restored_at: u32,
    lines: Vec<Line>,
    /// Every request that has reached it.
    requests: Vec<Request>,
}

impl Desk {
    fn answer(&mut self, world: &World, dispatch: &[u8]) -> Vec<u8> {
        let page = mail::decode(&world.bank.id(), dispatch).unwrap();
        let key = sealing((1..=u8::MAX).find(|it| author(*it) == page.header.device).unwrap());
        let requests = world.bank.open_dispatch(&page, key).requests;
        let news = News {
            lead_days: 21,
            funds: amount(self.funds),
            lines: self.lines.clone(),
            ..News::default()
        };
        let decide = |request: &Request| match request {
            Request::Resubmit { .. } => Answer::Decided(Outcome::Settled),
            _ => Answer::Done,
        };
        let notice = Notice {
            time: world.now(),
            restored_at: self.restored_at,
            answers: requests.iter().map(|it| (it.id(), decide(it))).collect(),
            news: (page.header.page == 0).then_some(news),
            ..Notice::default()
        };
        self.requests.extend(requests);
        world.bank.notice(page.header, key, &notice)
    }

    fn answer_parcel(&mut self, world: &World, parcel: &Parcel) -> Vec<Vec<u8>> {
        parcel.items.iter().filter(|it| is_mail(it)).map(|it| self.answer(world, it)).collect()
    }

    /// Connects a device to the gateway, and answers its mail until none arrives.
    fn serve(&mut self, world: &mut World, device: usize, gateway: usize) {
        let link = world.connect_uplink(device, gateway);
        for _ in 0..3 {
            world.pass(2);
            for event in std::mem::take(&mut world.devices[gateway].events) {
                if let Event::Dispatch { link, bytes } = event {
                    let bytes = self.answer(world, &bytes);
                    world.control(gateway, Control::Notice { link: Some(link), bytes });
                }
            }
        }
        world.run();
        world.cut(link);
    }
}

fn complaint(text: &str) -> Request {
    Request::Complaint { payment: "7".repeat(64), text: text.to_owned() }
}

/// Returns the funds that a device has heard of, and the answers to its reports.
fn heard(world: &World, device: usize) -> (Option<u64>, Vec<Answer>) {
    let mail = world.devices[device].engine.mail().unwrap();
    (
        mail.news.as_ref().map(|it| it.funds.minor()),
        mail.reports.iter().map(|it| it.answer).collect(),
    )
}

fn can_read_secret(world: &World, device: usize) -> bool {
    let mut rows = world.devices[device].store.state.values();
    rows.any(|row| row.windows(SECRET.len()).any(|it| it == SECRET.as_bytes()))
}

/// Creates a gateway, a villager with a complaint, and a courier's app that has been to the bank.
fn apps() -> (World, Desk, [usize; 3]) {
    let (mut world, mut desk) = (World::new(), Desk { funds: 900, ..Desk::default() });
    let gateway = world.add_filtering_gateway(1);
    let [villager, courier] = [VILLAGER, COURIER].map(|seed| {
        world.publish(gateway, world.records(seed, 1_000));
        world.add(seed, 1_000)
    });
    desk.serve(&mut world, courier, gateway);
    world.control(villager, Control::Report { request: complaint(SECRET) });
    (world, desk, [gateway, villager, courier])
}

/// Creates a box, a web wallet with a complaint that has visited it, and a courier's web wallet.
fn web_wallets() -> (World, Desk, [usize; 2]) {
    let (mut world, [villager, courier]) = (village(2), [VILLAGER, COURIER].map(usize::from));
    world.control(villager, Control::Report { request: complaint(SECRET) });
    visit_box(&mut world, villager);
    (world, Desk { funds: 900, ..Desk::default() }, [villager, courier])
}

/// Lists the mail of `device` in a parcel.
fn pages_of(world: &World, parcel: &Parcel, device: AuthorId) -> Vec<mail::Header> {
    let pages = parcel.items.iter().filter_map(|it| mail::decode(&world.bank.id(), it).ok());
    pages.map(|it| it.header).filter(|it| it.device == device).collect()
}

#[test]
fn app_carries_a_complaint_and_its_answer_without_reading_them() {
    let (mut world, mut desk, [gateway, villager, courier]) = apps();
    world.crash(villager);
    world.meet(courier, villager, 5);
    world.crash(courier);
    assert_eq!(world.mesh_status(courier).dispatches_waiting, 2);
    assert!(can_read_secret(&world, villager) && !can_read_secret(&world, courier));

    desk.serve(&mut world, courier, gateway);
    assert_eq!(desk.requests, [complaint(SECRET)]);
    assert_eq!(heard(&world, villager), (None, vec![Answer::Later]));
    world.crash(courier);
    world.meet(courier, villager, 5);
    world.crash(villager);
    assert_eq!(heard(&world, villager), (Some(900), vec![Answer::Done]));
    assert_eq!(world.mesh_status(courier).notices_waiting, 0);

    desk.serve(&mut world, courier, gateway);
    assert_eq!(desk.requests.len(), 1, "an answered request is not repeated");

    desk.restored_at = 1;
    world.pass(DAY);
    (0..2).for_each(|_| desk.serve(&mut world, villager, gateway));
    assert_eq!(desk.requests.len(), 2, "a restore may have lost it");
    assert_eq!(heard(&world, villager).1, [Answer::Done]);
}

#[test]
fn withheld_mail_goes_with_the_next_courier() {
    let (mut world, mut desk, [gateway, villager, courier]) = apps();
    world.meet(courier, villager, 5);
    desk.serve(&mut world, courier, gateway);
    world.publish(gateway, world.records(3, 1_000));
    let next = world.add(3, 1_000);
    desk.serve(&mut world, next, gateway);
    world.meet(next, villager, 5);
    desk.serve(&mut world, next, gateway);
    world.meet(next, villager, 5);
    assert_eq!(heard(&world, villager), (Some(900), vec![Answer::Done]));
}

#[test]
fn phone_that_never_reaches_a_bank_carries_no_mail_further() {
    let (mut world, _, [_, villager, _]) = apps();
    let [neighbour, stranger] = [3, 4].map(|seed| world.add(seed, 1_000));
    world.meet(villager, neighbour, 5);
    world.meet(neighbour, stranger, 5);
    let rows = world.devices[stranger].store.state.values();
    let key = author(VILLAGER).key.0;
    let held = rows.filter(|row| row.len() > 400 && row.windows(32).any(|it| it == key));
    assert_eq!(held.count(), 0);
}

#[test]
fn box_and_parcel_carry_a_complaint_and_its_answer() {
    let (mut world, mut desk, [villager, courier]) = web_wallets();
    world.crash(BOX);
    assert!(!can_read_secret(&world, BOX));
    let parcel = exchange_parcel(&mut world, courier, Vec::new());
    let answers = desk.answer_parcel(&world, &parcel);
    assert_eq!(desk.requests, [complaint(SECRET)]);
    exchange_parcel(&mut world, courier, answers);
    world.crash(BOX);
    visit_box(&mut world, villager);
    assert_eq!(heard(&world, villager), (Some(900), vec![Answer::Done]));

    let next = exchange_parcel(&mut world, courier, Vec::new());
    desk.answer_parcel(&world, &next);
    assert_eq!((pages_of(&world, &next, author(VILLAGER)).len(), desk.requests.len()), (1, 1));
}

#[test]
fn forged_and_cut_notices_change_nothing() {
    let (mut world, mut desk, [villager, courier]) = web_wallets();
    let parcel = exchange_parcel(&mut world, courier, Vec::new());
    let genuine = desk.answer_parcel(&world, &parcel);
    for notice in &genuine {
        let flipped = [40, 100, notice.len() - 1].map(|at| {
            let mut forged = notice.clone();
            forged[at] ^= 1;
            forged
        });
        let cut = notice[..notice.len() / 2].to_vec();
        exchange_parcel(&mut world, courier, [&flipped[..], &[cut]].concat());
    }
    visit_box(&mut world, villager);
    assert_eq!(heard(&world, villager), (None, vec![Answer::Later]));
    exchange_parcel(&mut world, courier, genuine);
    visit_box(&mut world, villager);
    assert_eq!(heard(&world, villager), (Some(900), vec![Answer::Done]));
}

#[test]
fn request_paid_online_takes_no_offline_payment() {
    for (online_minor, expected) in [(40, "refused"), (39, "received")] {
        let (mut world, mut desk, [gateway, shop, payer]) = apps();
        let request = world.request(shop, 40);
        desk.lines.push(Line {
            id: TransferId([1; 16]),
            at: world.now(),
            is_outgoing: false,
            refund_of: None,
            request: Some(request.request),
            other: None,
            amount: amount(online_minor),
            name: String::new(),
            memo: String::new(),
        });
        desk.serve(&mut world, shop, gateway);
        let id = world.pay(payer, &request);
        world.connect(payer, shop, crate::world::Over::Link);
        world.run();
        assert_eq!(world.word(shop, &id), expected);

        // The payment's own bank receipt still pays the request, until the shop has accepted it.
        let open_to = |world: &World, payment| {
            world.devices[shop].engine.requested_of(&request.request, TransferId([payment; 16]))
        };
        let own = (online_minor == 40).then(|| amount(40));
        assert_eq!([open_to(&world, 1), open_to(&world, 2)], [own, None]);
        world.command(shop, hundi_engine::ask::Withdraw { request: request.request }.into());
        assert_eq!(open_to(&world, 1), None);
    }
}

#[test]
fn replayed_notice_does_not_replace_newer_news() {
    let (mut world, mut desk, [villager, courier]) = web_wallets();
    let parcel = exchange_parcel(&mut world, courier, Vec::new());
    let older = desk.answer_parcel(&world, &parcel);
    world.pass(DAY);
    desk.funds = 100;
    for answers in [desk.answer_parcel(&world, &parcel), older] {
        exchange_parcel(&mut world, courier, answers);
        visit_box(&mut world, villager);
        assert_eq!(heard(&world, villager).0, Some(100));
    }
}

/// Returns the villager number `number`, whom [`World::add_customers`] enrols.
fn customer(world: &World, number: u32) -> Person {
    let bank = SealingSecret::from_bytes(&[202; 32]).public();
    Person::of_seed(world.bank.id(), bank, blake3::hash(&number.to_le_bytes()).into())
}

/// Leaves items or mail at the box, and returns the part of its parcel at `cursor`.
fn leave(world: &mut World, link: LinkId, items: Vec<Vec<u8>>, cursor: u32) -> Parcel {
    for bytes in parcel::leave(items, cursor) {
        world.input(BOX, Input::Message { link, bytes });
        world.run();
    }
    world.parcel.take().unwrap()
}

#[test]
fn box_takes_dispatches_only_from_enrolled_devices() {
    let (mut world, _, [_, courier]) = web_wallets();
    world.add_customers(BOX, 0..1, false);
    world.add_customers(BOX, 1..2, true);
    let people = [0, 1, 2].map(|number| customer(&world, number));
    let mail = people.iter().map(|it| it.dispatch(0, 1, Vec::new())).collect();
    let parcel = exchange_parcel(&mut world, courier, mail);
    assert_eq!(people.map(|it| pages_of(&world, &parcel, it.author).len()), [1, 0, 0]);
}

#[test]
fn copy_with_a_huge_counter_displaces_a_dispatch_for_one_trip() {
    let (mut world, mut desk, [villager, courier]) = web_wallets();
    let bank = SealingSecret::from_bytes(&[202; 32]).public();
    let copy = Person::new(world.bank.id(), bank, VILLAGER).dispatch(0, u64::MAX, Vec::new());
    let parcel = exchange_parcel(&mut world, courier, vec![copy]);
    let mut answers = desk.answer_parcel(&world, &parcel);
    assert_eq!(desk.requests, []);

    answers.push(world.bank.bulletin(2, world.now()));
    world.pass(7 * DAY);
    exchange_parcel(&mut world, courier, answers);
    visit_box(&mut world, villager);
    let parcel = exchange_parcel(&mut world, courier, Vec::new());
    desk.answer_parcel(&world, &parcel);
    assert_eq!(desk.requests, [complaint(SECRET)]);
}

#[test]
fn full_box_evicts_the_largest_mail_and_counts_it() {
    let (mut world, _, [_, courier]) = web_wallets();
    let flooders = (MAIL_BYTES_MAX / 16_000 / usize::from(PAGES_MAX) + 1) as u32;
    world.add_customers(BOX, 0..flooders, false);
    let link = connect_to_box(&mut world, courier);
    for flooder in Vec::from_iter((0..flooders).map(|it| customer(&world, it))) {
        let page = |page| flooder.dispatch(page, 1, vec![complaint(&"x".repeat(15_000))]);
        leave(&mut world, link, (0..PAGES_MAX).map(page).collect(), NO_PART);
    }
    let held: usize = world.devices[BOX].store.state.values().map(Vec::len).sum();
    assert!((MAIL_BYTES_MAX * 9 / 10..MAIL_BYTES_MAX * 11 / 10).contains(&held), "{held}");
    assert!(world.mesh_status(BOX).limits_reached.iter().any(|it| it.0 == "mail_bytes"));
    let parts = collect_parts(&mut world, courier);
    let kept = parts.iter().flat_map(|it| pages_of(&world, it, author(VILLAGER)));
    assert_eq!(kept.count(), 2);
}

/// Fetches every part of the box's parcel, each on a new link, as after an interruption.
fn collect_parts(world: &mut World, courier: usize) -> Vec<Parcel> {
    let (mut parts, mut next) = (Vec::new(), Some(FIRST_PART));
    while let Some(cursor) = next {
        let link = connect_to_box(world, courier);
        let part = leave(world, link, Vec::new(), cursor);
        world.cut(link);
        assert!(part.items.iter().map(Vec::len).sum::<usize>() <= PARCEL_BYTES_MAX);
        next = part.next;
        parts.push(part);
    }
    parts
}

fn assert_one_trip_takes_everything(people: u32, payments_each: usize) {
    let (mut world, courier) = (village(1), 1);
    world.add_customers(BOX, 0..people, false);
    let link = connect_to_box(&mut world, courier);
    let mut expected = BTreeSet::new();
    for mut person in Vec::from_iter((0..people).map(|it| customer(&world, it))) {
        let paid = (0..payments_each).map(|_| person.pay(Payee::from(&person), 1).item);
        let (paid, dispatch) = (Vec::from_iter(paid), person.dispatch(0, 1, Vec::new()));
        paid.chunks(PUBLISH_ITEMS_MAX).for_each(|it| world.publish(BOX, it.to_vec()));
        leave(&mut world, link, vec![dispatch.clone()], NO_PART);
        expected.extend(paid.into_iter().chain([dispatch]));
    }
    let parts = collect_parts(&mut world, courier);
    assert!(parts.len() > 1);
    let payments: u32 = parts.iter().map(|it| it.payments).sum();
    assert_eq!(payments as usize, people as usize * payments_each);
    let carried = BTreeSet::from_iter(parts.into_iter().flat_map(|it| it.items));
    assert_eq!(expected.difference(&carried).count(), 0);
    assert_eq!(world.mesh_status(BOX).limits_reached, []);
}

#[test]
fn parcel_of_300_people_comes_in_resumable_parts() {
    assert_one_trip_takes_everything(300, 1);
}

#[test]
#[ignore = "long: 28,000 payments"]
fn one_trip_takes_a_week_of_2000_people() {
    assert_one_trip_takes_everything(2_000, 14);
}

#[test]
fn payee_resubmits_settled_sales_once_for_each_restore() {
    let (mut world, mut desk, [gateway, shop, courier]) = apps();
    let sales = BTreeSet::from_iter((10..80).map(|seed| {
        let payer = world.add(seed, 1_000);
        let id = world.pay_at_stall(payer, shop, 100);
        world.decide(shop, seed, id, Outcome::Settled);
        id
    }));
    let mut resubmitted_after = |restored_at| {
        (desk.restored_at, desk.requests) = (restored_at, Vec::new());
        for _ in 0..3 {
            world.pass(7 * DAY);
            world.crash(shop);
            world.meet(courier, shop, 5);
            desk.serve(&mut world, courier, gateway);
            world.meet(courier, shop, 5);
        }
        let entry = |request: &Request| match request {
            Request::Resubmit { entry, receipt } if !receipt.is_empty() => {
                Some(Item::decode(&world.bank.id(), entry).unwrap().id())
            }
            _ => None,
        };
        Vec::from_iter(desk.requests.iter().filter_map(entry))
    };
    for (restored_at, is_new) in [(0, false), (1, true), (1, false), (2, true)] {
        let mut resubmitted = resubmitted_after(restored_at);
        resubmitted.sort_unstable();
        assert_eq!(resubmitted, Vec::from_iter(sales.iter().copied().filter(|_| is_new)));
    }
}

#[test]
fn payee_keeps_a_settled_sale_until_its_first_notice() {
    let (mut world, mut desk, [gateway, shop, _]) = apps();
    let payer = world.add(10, 1_000);
    let id = world.pay_at_stall(payer, shop, 100);
    world.decide(shop, 10, id, Outcome::Settled);
    world.pass(100 * DAY);
    world.publish(shop, vec![world.bank.bulletin(2, world.now())]);
    desk.restored_at = 1;
    for _ in 0..2 {
        desk.serve(&mut world, shop, gateway);
    }
    assert!(desk.requests.iter().any(|it| matches!(it, Request::Resubmit { .. })));
}

#[test]
fn payee_asks_for_an_outcome_that_no_checkpoint_has_brought() {
    let (mut world, mut desk, [gateway, shop, _]) = apps();
    let payer = world.add(10, 1_000);
    let id = world.pay_at_stall(payer, shop, 100);
    for (days, word) in [(20, "received"), (5, "settled")] {
        world.pass(days * DAY);
        desk.serve(&mut world, shop, gateway);
        assert_eq!(world.word(shop, &id), word);
    }
}

#[test]
fn peer_without_the_mail_flag_is_sent_no_mail() {
    let (mut world, _, [_, villager, courier]) = apps();
    world.devices[courier].withheld_flags = 128;
    world.connect(villager, courier, Over::Link);
    world.pass(120);
    assert_eq!(world.mesh_status(courier).dispatches_waiting, 0);
}

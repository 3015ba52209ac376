//! Shop cover, the staff's decisions on a double spend, and the maximums for offline payments.

use crate::client::{Api, enrolment};
use crate::desk::{agree, deed, member};
use crate::gateway::{DAY, Running, Setup, advance, audited, balance, device, new_home, open};
use crate::gateway::{midday_zone, set_midday_zone, until};
use crate::monthly_report::this_month;
use data_encoding::BASE64;
use hundi_ledger::record::receipt::PayeeVerdict::Accepted;
use hundi_people::{Made, Person};
use serde_json::{Value, json};

fn at_a_bank(limits: &str, test: fn(&Api, &Api)) {
    Setup::with_settings(&[("currency_limits", limits)]).run(|bank, people| test(bank, &people));
}

/// Sends a shop's claims, and returns the codes of the answers.
pub fn claim(people: &Api, shop: &Person, sales: &[&Made]) -> Value {
    let answers = people.ok("/v1/account/cover", &signed_claims(people, shop, sales));
    answers["claims"].as_array().unwrap().iter().map(|it| it["code"].clone()).collect()
}

fn signed_claims(people: &Api, shop: &Person, sales: &[&Made]) -> Value {
    let items = sales
        .iter()
        .map(|it| [BASE64.encode(&it.item), BASE64.encode(&shop.receipt(it, Accepted))]);
    let about = json!({ "claims": Vec::from_iter(items) }).to_string();
    people.question(shop, &about)
}

pub fn provision(bank: &Api, minor: u64) {
    bank.ok(
        "/v1/operations",
        &json!({ "kind": "provision", "currency": "INR", "amount_minor": minor }),
    );
}

/// Has copies of a phone with a limit of 500 pay 500 to each shop.
pub fn double_spend<const N: usize>(cheat: &mut Person, shops: [&Person; N]) -> [Made; N] {
    let start = cheat.log.clone();
    shops.map(|shop| {
        cheat.log = start.clone();
        cheat.pay(shop, 500)
    })
}

#[test]
fn cover_needs_the_pool_and_pays_each_claim_once() {
    at_a_bank("none", |bank, people| {
        let (mut asha, hers) = open(bank, "Asha", 1, 600, 500);
        let [(ravi, _), (sita, to_sita)] =
            [("Ravi", 2), ("Sita", 3)].map(|(name, n)| open(bank, name, n, 1, 1));
        let cover = json!({ "author": sita.author.to_string(), "ceiling_minor": 2_000 });
        let (status, refusal) = bank.post("/v1/covers", &cover);
        assert!(
            status == 409 && refusal["detail"].as_str().unwrap().contains("lacks 20.00 INR"),
            "{refusal}"
        );
        provision(bank, 2_000);
        assert_eq!(bank.ok("/v1/covers", &cover)["per_payer_minor"], 500);

        let [first, second, third] = double_spend(&mut asha, [&ravi, &sita, &ravi]);
        bank.submit(std::slice::from_ref(&first.item));
        let mut forged = third.clone();
        forged.item[100] ^= 1;
        let too_many = signed_claims(people, &sita, &[&second; 17]);
        let refusal = people.post("/v1/account/cover", &too_many).1;
        assert_eq!(refusal["detail"], "send at most 16 claims in one request");
        let codes = claim(people, &sita, &[&second, &second, &first, &forged]);
        assert_eq!(codes, json!(["paid", "already_paid", "not_payee", "forged"]));
        assert_eq!([balance(bank, &hers), balance(bank, &to_sita)], [0, 500]);
        let [covered, plain] =
            [&second, &first].map(|it| bank.read(&format!("/v1/payments/{}", it.id)));
        assert_eq!(
            json!([covered["paid_minor"], covered["covered_minor"], plain["covered_minor"]]),
            json!([500, 500, null])
        );
        let debt = &bank.read("/v1/debts")["debts"][0];
        let shown = ["paid_by", "owed_minor", "set_aside_minor", "case"].map(|it| &debt[it]);
        assert_eq!(json!(shown), json!(["cover", 400, 100, asha.author.to_string()]));
        assert_eq!(bank.read("/v1/covers")["totals"]["INR"]["worst_case_minor"], 2_000);
        let metrics = String::from_utf8(bank.download("/metrics")).unwrap();
        assert!(metrics.contains("guarantee_exposure_minor{currency=\"INR\"} 2000"), "{metrics}");

        bank.ok(&format!("/v1/accounts/{hers}/fund"), &json!({ "amount_minor": 450 }));
        assert_eq!(bank.read("/v1/covered-cases")["cases"][0]["account"], hers);
        bank.ok(&format!("/v1/cases/{}/close", asha.author), &json!({}));
        assert_eq!(bank.read(&format!("/v1/covers/{}", sita.author))["used_minor"], 0);
        assert_eq!((balance(bank, &hers), &bank.read("/v1/debts")["debts"]), (50, &json!([])));
        audited(bank);
    });
}

#[test]
fn verified_merchant_gets_the_default_cover_which_renews_itself() {
    at_a_bank("INR.merchant_cover = 20", |bank, people| {
        let (shop, account) = open(bank, "Ravi", 2, 1, 1);
        let path = format!("/v1/covers/{}", shop.author);
        provision(bank, 2_000);
        claim(people, &shop, &[]);
        assert_eq!(bank.get(&path).0, 404);
        bank.ok(&format!("/v1/accounts/{account}/check"), &json!({}));
        claim(people, &shop, &[]);
        let first = bank.read(&path);
        assert_eq!((&first["ceiling_minor"], &first["is_custom"]), (&json!(2_000), &json!(false)));
        advance(bank, 8 * DAY);
        claim(people, &shop, &[]);
        let renewed = bank.read(&path);
        assert!(renewed["accept_until"].as_u64() > first["accept_until"].as_u64());
        assert_eq!(renewed["exposure_minor"], 2_000, "renewals do not add up");
    });
}

#[test]
fn clock_that_jumps_a_year_neither_ends_nor_extends_cover() {
    Setup::default().run_with(|Running { api: bank, clock, .. }, people| {
        let (mut asha, _) = open(bank, "Asha", 1, 500, 500);
        let [(ravi, _), (sita, to_sita)] = [2, 3].map(|n| open(bank, "Shop", n, 1, 1));
        provision(bank, 2_000);
        let cover = json!({ "author": sita.author.to_string(), "ceiling_minor": 2_000 });
        let before = bank.ok("/v1/covers", &cover);
        let [first, second] = double_spend(&mut asha, [&ravi, &sita]);
        bank.submit(&[first.item]);

        clock.offset().unwrap().set_skew(365 * DAY.cast_signed());
        advance(bank, 8);
        assert_eq!(claim(&people, &sita, &[&second]), json!(["paid"]));
        assert_eq!(balance(bank, &to_sita), 500);
        let after = bank.read(&format!("/v1/covers/{}", sita.author));
        assert_eq!(after["present_by"], before["present_by"]);
    });
}

#[test]
fn two_people_pay_write_off_and_lift_the_block() {
    at_a_bank("none", |bank, _| {
        let (mut asha, hers) = open(bank, "Asha", 1, 500, 500);
        let [(a, _), (b, to_b), (c, to_c)] = [2, 3, 4].map(|n| open(bank, "Shop", n, 1, 1));
        let sales = double_spend(&mut asha, [&a, &b, &c]);
        let [_, paid, written_off] =
            sales.each_ref().map(|it| json!({ "entries": [it.id.to_string()] }));
        bank.submit(&sales.map(|it| it.item));
        assert_eq!(bank.post("/v1/debts/pay", &paid).0, 409, "the pool is empty");
        provision(bank, 1_000);
        let limit = enrolment(&hers, &device(bank, 9), 100);
        assert!(
            bank.post("/v1/limits", &limit).1["detail"].as_str().unwrap().contains("case unblock")
        );

        let blocker = || bank.read(&format!("/v1/accounts/{hers}/limit-block"))["case"].take();
        assert_eq!(blocker(), asha.author.to_string());

        let [maker, checker] = ["mira", "chandu"].map(|login| member(bank, login, "reviewer"));
        let case = asha.author;
        let steps = [
            ("/v1/debts/pay", paid),
            ("/v1/debts/write-off", written_off),
            (&format!("/v1/cases/{case}/unblock"), json!({})),
        ];
        for (path, body) in steps {
            let before =
                (bank.read("/v1/debts"), bank.read(&format!("/v1/cases/{case}/liability")));
            let request = deed(&maker, path, body, "Agreed with the shops");
            assert_eq!(
                before,
                (bank.read("/v1/debts"), bank.read(&format!("/v1/cases/{case}/liability")))
            );
            assert_eq!(agree(&checker, &request).0, 200);
        }
        assert_eq!(blocker(), Value::Null);
        bank.ok("/v1/limits", &limit);
        bank.ok(&format!("/v1/accounts/{hers}/fund"), &json!({ "amount_minor": 200 }));
        assert_eq!([&hers, &to_b, &to_c].map(|it| balance(bank, it)), [0, 500, 500]);
        assert_eq!(bank.read(&format!("/v1/cases/{case}/liability"))["owed_minor"], 300);
        assert_eq!(bank.ok(&format!("/v1/cases/{case}/robbed"), &json!({}))["owed_minor"], 0);
        let account = bank.read(&format!("/v1/accounts/{hers}"));
        assert_eq!(balance(bank, &hers) + account["reserved_minor"].as_u64().unwrap(), 200);
        audited(bank);
    });
}

#[test]
fn limits_and_grants_obey_the_banks_maximums() {
    at_a_bank("INR.offline_payment_max = 500; INR.offline_limit_max = 2000", |bank, _| {
        let (phone, account) = open(bank, "Asha", 1, 900_000, 1);
        let author = phone.author.to_string();
        for terms in [(200_001, None), (200_000, Some(50_001))] {
            let grant = json!({ "account": account, "author": author, "limit_minor": terms.0, "cap_minor": terms.1 });
            assert_eq!(bank.post("/v1/grants", &grant).0, 409);
        }
        let shown = bank.ok("/v1/limits", &json!({ "author": author, "limit_minor": 500_000 }));
        assert_eq!(shown["standing"]["in_force_minor"], 200_000);
        let reserved = bank.read(&format!("/v1/accounts/{account}"))["reserved_minor"].as_u64();
        assert!((Some(50_001)..=Some(200_000)).contains(&reserved), "{reserved:?}");
    });
}

#[test]
fn sale_above_the_maximum_is_paid_reviewed_and_counted_once() {
    at_a_bank("INR.offline_payment_max = 500", |bank, _| {
        let (mut asha, _) = open(bank, "Asha", 1, 200_000, 200_000);
        let (mut binu, _) = open(bank, "Binu", 2, 200_000, 200_000);
        let (ravi, his) = open(bank, "Ravi", 3, 1, 1);
        let allowed = asha.pay(&ravi, 50_000);
        let [first, second] = asha.pay_in_parts(&ravi, [30_000, 30_000]);
        bank.submit(&[allowed.item, first.item, second.item]);
        bank.submit(&[binu.pay(&ravi, 50_001).item]);
        assert_eq!(balance(bank, &his), 160_001);
        let open = until(bank, "/v1/reviews", |it| it["reviews"][1].is_object());
        let mut amounts = [0, 1].map(|at| open["reviews"][at]["payment"]["amount_minor"].as_u64());
        amounts.sort();
        assert_eq!(amounts, [Some(50_001), Some(60_000)]);
        assert_eq!(
            open["reviews"][0]["rules"][0]["text"],
            "above the bank's maximum of 500.00 INR"
        );
        let path = format!("/v1/monthly-reports/{}", this_month(bank)["month"].as_str().unwrap());
        until(bank, &path, |it| it["over_maximum"] == 2);
    });
}

#[test]
fn staff_vouchers_obey_the_banks_maximums() {
    for limits in ["INR.offline_payment_max = 500", "INR.offline_limit_max = 500"] {
        at_a_bank(limits, |bank, _| {
            let (_, account) = open(bank, "Relief", 1, 900_000, 1);
            let sheet = |each: u64| json!({ "account": account, "count": 10, "each_minor": each });
            let (status, problem) = bank.post("/v1/vouchers", &sheet(50_001));
            assert_eq!(status, 400);
            assert!(problem["detail"].to_string().contains("500.00 INR at most"), "{problem}");
            bank.ok("/v1/vouchers", &sheet(50_000));
        });
    }
}

#[test]
fn omitted_ceiling_does_not_withdraw_cover() {
    at_a_bank("none", |bank, _| {
        let author = open(bank, "Sita", 1, 1, 1).0.author.to_string();
        provision(bank, 2_000);
        let set = |ceiling: Option<u64>| {
            let (status, cover) =
                bank.post("/v1/covers", &json!({ "author": author, "ceiling_minor": ceiling }));
            (status, cover["is_custom"].as_bool())
        };
        assert_eq!([set(None), set(Some(2_000)), set(None)].map(|it| it.0), [409, 200, 409]);
        assert_eq!(bank.read(&format!("/v1/covers/{author}"))["ceiling_minor"], 2_000);
        assert_eq!([set(Some(0)), set(None)], [(200, Some(true)), (200, Some(false))]);
    });
}

#[test]
fn every_report_separates_the_pools_funding_from_losses() {
    let (_dir, home) = new_home();
    set_midday_zone(home.dir());
    let test = |gateway: &Running, _| {
        let bank = &gateway.api;
        let (mut asha, hers) = open(bank, "Asha", 1, 500, 500);
        let [(first, _), (shop, _)] = [2, 3].map(|n| open(bank, "Shop", n, 1, 1));
        provision(bank, 31_000);
        bank.ok(
            "/v1/operations",
            &json!({ "kind": "take_back", "currency": "INR", "amount_minor": 1_000 }),
        );
        let totals = || bank.read("/v1/books")["currencies"]["INR"]["accounts"].take();
        assert_eq!([&totals()["guarantee_provision"], &totals()["loss_expense"]], [-30_000, 0]);

        let sales = double_spend(&mut asha, [&first, &shop]);
        let unpaid = json!({ "entries": [sales[1].id.to_string()] });
        bank.submit(&sales.map(|it| it.item));
        bank.ok("/v1/debts/pay", &unpaid);
        bank.ok("/v1/debts/write-off", &unpaid);
        assert_eq!(balance(bank, &hers), 0);
        let day = midday_zone().day(bank.read("/v1/status")["time"].as_u64().unwrap());
        advance(bank, DAY);
        bank.ok(&format!("/v1/days/{day}/close"), &json!({}));

        let file = String::from_utf8(bank.download(&format!("/v1/postings/{day}.csv"))).unwrap();
        let entry = bank.read(&format!("/v1/general-ledger/{day}"))["entries"][0].take();
        for (account, debit) in [("guarantee_provision", 29_500), ("loss_expense", 500)] {
            assert_eq!(totals()[account], -debit);
            let line = entry["lines"].as_array().unwrap().iter().find(|it| it["code"] == account);
            assert_eq!(line.unwrap()["debit_minor"], debit);
            let rows = file.lines().map(|it| Vec::from_iter(it.split(',')));
            let minor = |cell: &str| cell.replace('.', "").parse::<i64>().unwrap_or(0);
            let posted = rows.filter(|it| it[1] == account).map(|it| minor(it[2]) - minor(it[3]));
            assert_eq!(posted.sum::<i64>(), debit, "{file}");
        }
        audited(bank);
    };
    Setup::default().run_in(&home, Box::new(test));
}

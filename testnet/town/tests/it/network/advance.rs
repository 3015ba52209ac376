//! Tests of advances and village agents on the real programs.

use super::{Up, User, client};
use hundi_town::town::expect::wait_until;
use hundi_town::town::paths::Binaries;
use serde_json::{Value, json};

/// Everybody is in a village of her own, so that nobody carries another's payments.
const SHOP: &str = r#"people = [
    { name = "shop", village = "a", online = false, balance = 200, cover = 4000, advance = 2000 },
    { name = "supplier", village = "b", online = false },
    { name = "asha", village = "c", online = false },
    { name = "bela", village = "d", online = false },
]"#;

fn start(user: &User, scenario: &str) -> Up {
    std::fs::write(user.0.path().join("net.toml"), scenario).unwrap();
    user.up("net.toml")
}

/// Waits until a phone shows what it can pay, what is coming and what it owes, in rupees.
fn await_figures(up: &Up, at: usize, rupees: [u64; 3]) {
    let read = || Ok(client(&up.ready["phones"][at]).get::<Value>("/v1/wallet/balance")?);
    let figures =
        |it: &Value| ["can_pay_minor", "coming_minor", "owed_minor"].map(|name| it[name].as_u64());
    let expected = rupees.map(|it| Some(it * 100));
    let balance = wait_until(read, |it| figures(it) == expected).unwrap().1;
    assert_eq!(figures(&balance), expected, "{balance}");
}

fn assert_no_trouble(up: &Up) {
    let get = |path: &str| client(&up.ready["banks"][0]).get::<Value>(path).unwrap();
    assert_eq!(get("/v1/cases")["cases"], json!([]));
    assert_eq!(get("/v1/debts")["debts"], json!([]));
    let limits = get("/v1/limits");
    assert!(
        limits["limits"].as_array().unwrap().iter().all(|it| it["frozen"] == false),
        "{limits}"
    );
}

/// Runs `hundi` on a phone, and returns what it prints, on one line.
pub(super) fn hundi(user: &User, up: &Up, at: usize, args: &str) -> String {
    let program = Binaries::find().unwrap().hundi.display().to_string();
    let args = format!("--dir {} {args}", up.ready["phones"][at]["dir"].as_str().unwrap());
    let output = user.command(&program, &args).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[track_caller]
fn assert_says(text: &str, part: &str) {
    assert!(text.contains(part), "{text}");
}

#[test]
fn shop_pays_supplier_who_reaches_the_bank_weeks_earlier() {
    let user = User::new();
    let up = start(&user, SHOP);
    await_figures(&up, 0, [200, 0, 0]);
    user.fails("pay shop supplier 201", 1, "guaranteed sales come to 200.00 INR");
    let sale = user.run("pay asha shop 1000");
    assert_eq!(user.run("pay bela shop 750")["guaranteed"], true);
    await_figures(&up, 0, [1_950, 0, 0]);
    assert_eq!(user.run("pay shop supplier 1500")["state"], "received");
    user.run("kill shop");
    user.run("start shop");
    await_figures(&up, 0, [450, 0, 0]);
    user.fails("pay shop supplier 451", 1, "guaranteed sales come to 450.00 INR");
    let refund = format!("refund shop {}", sale["id"].as_str().unwrap());
    user.fails(&refund, 1, "you can refund at most 450.00 INR");

    user.run("online supplier");
    user.await_column("balance_minor", json!([0, 650_000, 500_000, 500_000]));
    let spent = || {
        let covers: Value = client(&up.ready["banks"][0]).get("/v1/covers").unwrap();
        covers["totals"]["INR"]["advance_spent_minor"].clone()
    };
    assert_eq!(spent(), 130_000);
    user.run("advance 21d");
    await_figures(&up, 0, [450, 0, 0]);
    assert_no_trouble(&up);

    user.run("online shop asha bela");
    user.wait();
    user.await_column("balance_minor", json!([45_000, 650_000, 400_000, 425_000]));
    assert_eq!(spent(), 0);
    await_figures(&up, 0, [450, 0, 0]);
    assert_says(
        &hundi(&user, &up, 0, "balance"),
        "you have 450.00 INR coming to you 0.00 INR With",
    );
    assert_no_trouble(&up);
}

#[test]
fn takings_go_round_a_cycle_of_empty_accounts() {
    let user = User::new();
    let shop = |name: &str| {
        format!(
            "{{ name = '{name}', village = 'at-{name}', online = false, balance = 0, cover = 8000, \
             advance = 2000 }},"
        )
    };
    let shops = ["a", "b", "c"].map(shop).concat();
    let up = start(&user, &format!("people = [{shops} {{ name = 'asha', online = false }}]"));
    user.fails("pay a b 1", 1, "guaranteed sales come to 0.00 INR");
    for payment in ["asha a 900", "a b 900", "b c 800", "c a 700", "a b 600"] {
        assert_eq!(user.run(&format!("pay {payment}"))["guaranteed"], true, "{payment}");
    }
    let figures = [[100, 0, 0], [700, 0, 0], [100, 0, 0]];
    (0..).zip(figures).for_each(|(at, it)| await_figures(&up, at, it));
    for (at, name) in [(2, "c"), (1, "b"), (0, "a")] {
        user.run(&format!("online {name}"));
        let read = || Ok(client(&up.ready["phones"][at]).get::<Value>("/v1/balance")?);
        let is_settled = |it: &Value| it["received_verified_minor"] == 0;
        assert!(is_settled(&wait_until(read, is_settled).unwrap().1), "{name}");
        await_figures(&up, at, figures[at]);
    }
    user.await_column("balance_minor", json!([10_000, 70_000, 10_000, 410_000]));
    (0..).zip(figures).for_each(|(at, it)| await_figures(&up, at, it));
    assert_no_trouble(&up);
}

#[test]
fn members_take_out_and_pay_in_cash_at_an_agent() {
    let user = User::new();
    let up = start(&user, &SHOP.replace("advance = 2000", "advance = 2000, agent = true"));
    assert_eq!(user.run("pay asha shop 800")["guaranteed"], true);
    assert_eq!(user.run("pay shop bela 500")["state"], "received");
    for (at, expected) in [(0, json!(["in", "out"])), (2, json!(["out"])), (3, json!(["in"]))] {
        let listed: Value = client(&up.ready["phones"][at]).get("/v1/wallet/payments").unwrap();
        let rows = listed["payments"].as_array().unwrap().iter();
        let mut cash = Vec::from_iter(rows.filter_map(|it| it["cash"].as_str()));
        cash.sort_unstable();
        assert_eq!(json!(cash), expected);
    }
    let day = "cash given 800.00 INR cash taken 500.00 INR difference -300.00 INR";
    assert_says(&hundi(&user, &up, 0, "cover"), day);
    assert_says(&hundi(&user, &up, 2, "history"), "cash to shop Cash out");

    user.run("online shop asha bela");
    user.wait();
    user.await_column("balance_minor", json!([50_000, 500_000, 420_000, 550_000]));
    assert_says(&hundi(&user, &up, 0, "cover"), day);
    assert_no_trouble(&up);
}

#[test]
fn shop_pays_online_with_an_advance_and_then_ends_it() {
    let user = User::new();
    let up = start(&user, SHOP);
    user.run("pay asha shop 1000");
    user.run("online shop supplier asha");
    user.wait();
    await_figures(&up, 0, [1_200, 0, 0]);
    user.fails("pay shop supplier 1201 --online", 1, "");
    user.run("pay shop supplier 900 --online");
    user.await_column("balance_minor", json!([30_000, 590_000, 400_000, 500_000]));
    assert_says(&hundi(&user, &up, 0, "balance"), "you have 300.00 INR");
    // What she has paid online cannot be spent again offline.
    user.run("offline shop");
    await_figures(&up, 0, [300, 0, 0]);
    user.fails("pay shop supplier 301", 1, "shop cannot pay");

    assert_says(&hundi(&user, &up, 0, "cover --advance 2001"), "at most 2000.00 INR");
    assert_says(&hundi(&user, &up, 1, "cover --advance 1"), "no offer of an advance");
    assert_says(&hundi(&user, &up, 0, "cover --advance 0"), "has yet to confirm");
    user.run("online shop");
    let read = || Ok(hundi(&user, &up, 0, "cover"));
    let offer = "offers an advance of up to 2000.00 INR";
    assert_says(&wait_until(read, |it| it.contains(offer)).unwrap().1, offer);
    await_figures(&up, 0, [300, 0, 0]);
    assert_no_trouble(&up);
}

#[test]
fn spent_and_withdrawn_advance_is_shown_as_a_loan() {
    let user = User::new();
    let up = start(&user, SHOP);
    user.run("pay asha shop 1000");
    user.run("pay bela shop 1000");
    user.run("pay shop supplier 1500");
    user.fails("pay shop supplier 701", 1, "at most 700.00 INR offline now");
    user.run("online shop asha bela");
    user.wait();
    user.await_column("balance_minor", json!([70_000, 650_000, 400_000, 400_000]));
    let account = format!("account {}", up.ready["banks"][0]["public_url"].as_str().unwrap());
    assert_says(&hundi(&user, &up, 0, &account), "and 700.00 INR is set aside");

    let author = &client(&up.ready["phones"][0]).get::<Value>("/v1/status").unwrap()["author"];
    let withdrawal = json!({ "author": author, "advance_minor": 0 });
    client(&up.ready["banks"][0]).post::<Value>("/v1/covers", &withdrawal).unwrap();
    let (read, said) = (|| Ok(hundi(&user, &up, 0, "cover")), "has withdrawn your advance");
    assert_says(&wait_until(read, |it| it.contains(said)).unwrap().1, said);
}

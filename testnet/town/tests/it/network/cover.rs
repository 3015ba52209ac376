//! Tests of shop cover on the real programs.

use super::{User, client, column};
use hundi_kit::Program;
use hundi_town::town::expect::wait_until;
use hundi_town::town::paths::Binaries;
use hundi_town::town::world::own_address;
use serde_json::{Value, json};

const SCENARIO: &str = r#"people = [
    { name = "asha", village = "home", online = false, balance = 1000 },
    { name = "ravi", village = "east", online = false, cover = 2000 },
    { name = "sita", village = "west", online = false, cover = 2000 },
]"#;

#[test]
fn both_shops_are_paid_when_a_copied_phone_has_no_money() {
    let user = User::new();
    std::fs::write(user.0.path().join("net.toml"), SCENARIO).unwrap();
    let up = user.up("net.toml");
    let hundi = Binaries::find().unwrap().hundi.display().to_string();
    let cover = |at: usize, args: &str| {
        let dir = up.ready["phones"][at]["dir"].as_str().unwrap();
        super::succeed(user.command(&hundi, &format!("--dir {dir} --json cover{args}")))
    };
    let dir = up.ready["phones"][1]["dir"].as_str().unwrap();
    let unreachable = format!("--dir {dir} cover --bank http://{}", own_address());
    let failed = user.command(&hundi, &unreachable).output().unwrap();
    assert!(String::from_utf8_lossy(&failed.stderr).contains("does not answer"), "{failed:?}");
    user.run("clone asha --name copy");
    assert_eq!(user.run("pay asha ravi 500")["guaranteed"], true);
    assert_eq!(user.run("pay asha ravi 10")["guaranteed"], false, "a payer gets a quarter");
    assert_eq!(user.run("pay copy sita 500")["guaranteed"], true);
    assert_eq!(cover(2, " --accept guaranteed")["left_minor"], 150_000);
    user.run("kill sita");
    user.run("start sita");
    assert_eq!(user.run("pay copy sita 10")["state"], "refused");
    user.run("stop asha copy");

    user.run("online ravi");
    user.run("online sita");
    let sales = Vec::from_iter(
        user.wait().as_array().unwrap().iter().filter(|it| it["guaranteed"] == true).cloned(),
    );
    assert_eq!(column(&json!(sales), "state"), json!(["settled", "settled"]));
    assert_eq!(user.column("balance_minor")[2], 550_000);
    let totals: Value = client(&up.ready["banks"][0]).get("/v1/covers").unwrap();
    let figures = ["worst_case_minor", "pool_minor", "default_minor", "advance_exposure_minor"];
    assert_eq!(figures.map(|it| &totals["totals"]["INR"][it]), [400_000, 400_000, 0, 0]);
}

#[test]
fn connected_phone_hears_of_new_cover_and_a_wage_without_asking() {
    let user = User::new();
    let up = user.up("--phones 2");
    let (bank, asha) = (client(&up.ready["banks"][0]), &up.ready["phones"][0]);
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 2_000 });
    bank.post::<Value>("/v1/operations", &pool).unwrap();
    let cover = json!({ "author": asha["author"], "ceiling_minor": 2_000 });
    bank.post::<Value>("/v1/covers", &cover).unwrap();
    user.run("pay ravi asha 70 --online");
    for (path, field, expected) in
        [("/v1/cover", "ceiling_minor", 2_000), ("/v1/wallet/balance", "last_known_minor", 507_000)]
    {
        let read = || Ok(client(asha).get::<Value>(path)?[field].take());
        assert_eq!(wait_until(read, |it| *it == expected).unwrap().1, expected);
    }
}

#[test]
fn recovered_shop_keeps_its_cover_its_claims_and_its_refunds() {
    let user = User::new();
    std::fs::write(user.0.path().join("net.toml"), SCENARIO).unwrap();
    let up = user.up("net.toml");
    let (bank, old) = (client(&up.ready["banks"][0]), &up.ready["phones"][2]);
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 200_000 });
    bank.post::<Value>("/v1/operations", &pool).unwrap();
    let about = json!({ "about": "new-recovery-code" });
    user.run("online sita");
    let made: Value = client(old).post("/v1/account/recovery", &about).unwrap();
    user.run("advance 4d");
    ["online asha", "wait --timeout 600", "offline asha", "offline sita"]
        .into_iter()
        .for_each(|it| drop(user.run(it)));
    user.run("clone asha --name copy");
    user.run("pay asha ravi 500");
    assert_eq!(user.run("pay copy sita 500")["guaranteed"], true);
    let sale = client(old).get::<Value>("/v1/wallet/payments").unwrap()["payments"][0]["id"].take();
    user.run("stop asha copy sita");
    user.run("online ravi");

    let hundi = Binaries::find().unwrap().hundi.display().to_string();
    let new = |args: &str| user.command(&hundi, &format!("--dir new --json {args}"));
    let (url, code) = (&up.ready["banks"][0]["public_url"], made["code"].as_str().unwrap());
    let link = format!("{}/#join={code}", url.as_str().unwrap());
    let preview = super::succeed(new(&format!("join {link} --dry-run")));
    assert!(preview["recovery"]["reserved_minor"].as_u64() > Some(0), "{preview}");
    super::succeed(new(&format!("join {link}")));
    let _daemon = Program::start(&mut new("run --listen 127.0.0.1:0 --no-mdns")).unwrap();
    let eventually = |args: &str, is_right: &dyn Fn(&Value) -> bool| {
        let read = || Ok(serde_json::from_slice(&new(args).output()?.stdout).unwrap_or_default());
        let last: Value = wait_until(read, is_right).unwrap().1;
        assert!(is_right(&last), "{args}: {last}");
    };
    eventually("cover", &|it| it["active"] == true && it["ceiling_minor"] == 200_000);

    // The old phone turns up. It claims its guaranteed sale, and closes its limit.
    user.run("start sita");
    user.run("online sita");
    eventually("account", &|it| {
        let mut devices = it["devices"].as_array().into_iter().flatten();
        devices.any(|it| it["frozen"] == true && it["reserved_minor"] == 0)
    });
    let sale = sale.as_str().unwrap();
    let status = || Ok(bank.get::<Value>(&format!("/v1/payments/{sale}")).unwrap_or_default());
    let paid = wait_until(status, |it| it["status"] == "succeeded").unwrap().1;
    assert_eq!(paid["status"], "succeeded", "{paid}");

    user.run("advance 2d");
    eventually(&format!("refund {sale} 120"), &|it| it["payment"]["refund_of"] == sale);
    let read: Value = bank.get(&format!("/v1/payments/{sale}")).unwrap();
    assert_eq!(read["returned_minor"], 12_000);
}

//! Tests of a late payment that its payer's account cannot cover, on the real programs.

use super::{User, client};
use hundi_town::town::expect::wait_until;
use hundi_town::town::paths::Binaries;
use serde_json::{Value, json};

#[test]
#[ignore = "long: three trips of a courier"]
fn courier_reports_a_debt_and_then_its_payment() {
    let user = User::new();
    let up = user.up("--phones 3");
    let [asha, ravi] = [0, 1].map(|at| &up.ready["phones"][at]);
    let (bank, account) = (client(&up.ready["banks"][0]), asha["account"].as_str().unwrap());
    let contested_row = || {
        let hundi = Binaries::find().unwrap().hundi.display().to_string();
        let mut balance = user.command(&hundi, "balance --dir");
        let shown = String::from_utf8(balance.arg(ravi["dir"].as_str().unwrap()).output()?.stdout)?;
        let row = shown.lines().find_map(|it| it.strip_prefix("coming to you, at most"));
        Ok(row.map(|it| it.trim().to_owned()))
    };
    user.run("offline village-1");
    user.run("pay asha ravi 300");
    user.run("advance 45d");
    // Asha leaves ₹100, once her reserve has returned.
    let withdrawal = json!({ "kind": "withdraw", "account": account, "amount_minor": 490_000 });
    let withdraw = || Ok(bank.post::<Value>("/v1/operations", &withdrawal).is_ok());
    assert!(wait_until(withdraw, |it| *it).unwrap().1);

    user.run("courier meena");
    user.run("courier meena");
    assert_eq!(wait_until(contested_row, Option::is_some).unwrap().1.unwrap(), "300.00 INR");
    assert_eq!(user.column("balance_minor"), json!([0, 510_000, 500_000]));
    let owed = || Ok(client(asha).get::<Value>("/v1/wallet/balance")?["owed_minor"].take());
    assert_eq!(wait_until(owed, |it| *it == 30_000).unwrap().1, 30_000);

    let deposit = json!({ "amount_minor": 25_000 });
    bank.post::<Value>(&format!("/v1/accounts/{account}/fund"), &deposit).unwrap();
    user.run("courier meena");
    assert_eq!(wait_until(contested_row, Option::is_none).unwrap().1, None);
    assert_eq!(user.wait()[0]["state"], "settled");
    assert_eq!(user.column("balance_minor"), json!([5_000, 530_000, 500_000]));
}

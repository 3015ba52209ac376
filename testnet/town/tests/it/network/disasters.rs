//! Tests of a lost phone and a restored bank, in a village that only a courier reaches.

use super::{User, client};
use serde_json::{Value, json};

#[test]
fn courier_carries_a_loss_report_and_what_a_restore_has_lost() {
    let user = User::new();
    let up = user.up("--phones 3");
    user.run("offline village-1");
    user.run("backup");
    user.run("pay asha ravi 300");
    user.run("courier meena");
    assert_eq!(user.column("balance_minor"), json!([470_000, 530_000, 500_000]));

    user.run("restore");
    assert_eq!(user.column("balance_minor")[1], 500_000);
    user.run("lose asha");
    (0..2).for_each(|_| _ = user.run("courier meena"));
    assert_eq!(user.column("balance_minor"), json!([470_000, 530_000, 500_000, 470_000]));
    let new = client(&user.run("status")["phones"][3]);
    let mail: Value = new.get("/v1/mail").unwrap();
    assert_eq!(mail["reports"][0]["status"], "accepted", "{mail}");
    let lost = format!("/v1/grants/{}", up.ready["phones"][0]["author"].as_str().unwrap());
    let device: Value = client(&up.ready["banks"][0]).get(&lost).unwrap();
    assert_eq!(device["frozen"], "lost", "{device}");
}

#[test]
fn sales_between_limit_requests_return_after_two_restores() {
    let user = User::new();
    let _up = user.up("--phones 3");
    user.run("offline village-1");
    user.run("backup");
    for _ in 0..2 {
        user.run("pay asha ravi 60");
        user.run("advance 7d");
        user.run("courier meena");
    }
    (0..2).for_each(|_| _ = user.run("restore"));
    assert_eq!(user.column("balance_minor")[1], 500_000);
    (0..2).for_each(|_| _ = user.run("courier meena"));
    assert_eq!(user.column("balance_minor"), json!([488_000, 512_000, 500_000]));
}

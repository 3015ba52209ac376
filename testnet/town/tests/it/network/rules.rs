//! The limits of `setup --rules india` on the real programs.

use super::{Up, User, client, column, succeed};
use hundi_town::town::expect::wait_until;
use hundi_town::town::paths::Binaries;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

const SCENARIO: &str = r#"people = [
    { name = "asha", balance = 9000, limit = 0 },
    { name = "ravi", online = false },
]"#;

/// Starts a network whose bank has the limits that `setup` writes, and gives Asha a limit of 5,000.
fn start(user: &User) -> Up {
    let home = user.0.path();
    for folder in ["second", "keys"] {
        fs::create_dir(home.join(folder)).unwrap();
    }
    let setup = "--dir india --json setup --rules india --trial --name Saraswati --time-zone Asia/Kolkata \
                 --public-url pay.example.org --backoffice-url desk.example.org \
                 --second-disk second --offline-keys keys";
    succeed(user.command(&Binaries::find().unwrap().gateway.display().to_string(), setup));
    let written = fs::read_to_string(home.join("india/gateway.toml")).unwrap();
    let limits = written.split_inclusive('\n').filter(|it| it.starts_with("currency_limits"));

    fs::write(home.join("net.toml"), SCENARIO).unwrap();
    let up = user.up("net.toml");
    let (bank, asha) = (&up.ready["banks"][0], &up.ready["phones"][0]);
    let settings = Path::new(bank["dir"].as_str().unwrap()).join("gateway.toml");
    let own = fs::read_to_string(&settings).unwrap();
    fs::write(&settings, String::from_iter(limits) + &own).unwrap();
    user.run("stop bank-1");
    user.run("start bank-1");
    let limit = json!({ "author": asha["author"], "limit_minor": 500_000 });
    client(bank).post::<Value>("/v1/limits", &limit).unwrap();
    up
}

fn await_left(up: &Up, rupees: u64) {
    let read = || Ok(client(&up.ready["phones"][0]).get::<Value>("/v1/balance")?);
    let balance = wait_until(read, |it| it["left_minor"] == rupees * 100).unwrap().1;
    assert_eq!(balance["left_minor"], rupees * 100, "{balance}");
}

#[test]
fn phone_pays_500_at_once_and_2000_until_it_reaches_the_bank() {
    let user = User::new();
    let up = start(&user);
    await_left(&up, 2_000);
    user.run("offline asha");
    for _ in 0..4 {
        user.fails("pay asha ravi 500.01", 1, "asha cannot pay");
        assert_eq!(user.run("pay asha ravi 500")["state"], "received");
    }
    user.fails("pay asha ravi 0.01", 1, "asha cannot pay");

    user.run("online asha");
    assert_eq!(column(&user.wait(), "state"), json!(vec!["settled"; 4]));
    await_left(&up, 2_000);
    user.run("offline asha");
    user.run("pay asha ravi 450");
    user.run("pay asha ravi 450");
    // Only 100 is left of the older half, so this would be a payment in parts.
    user.fails("pay asha ravi 500.01", 1, "asha cannot pay");
}

//! Tests of networks with several banks: members, shards, clearing by file and the seeded week.

use super::{PROGRAM, Up, User, client, column, succeed};
use hundi_kit::wait::until;
use hundi_town::town::paths::Binaries;
use serde_json::{Value, json};

/// Clears and settles a payment of 10 rupees from bank 1 to bank 2 with the gateway's commands.
fn clear_by_hand(user: &User, up: &Up) {
    user.run("pay asha ravi 10");
    user.wait();
    for (bank, args) in [
        (0, "clearing give --bank 2 to-2"),
        (1, "clearing take to-2"),
        (0, "operate settle-window 10 --currency INR --bank 2"),
        (1, "operate receive-window 10 --currency INR --bank 1"),
    ] {
        let mut command =
            user.command(Binaries::find().unwrap().gateway.to_str().unwrap(), "--dir");
        command.arg(up.ready["banks"][bank]["dir"].as_str().unwrap()).args(args.split(' '));
        succeed(command);
    }
    assert_eq!(user.column("balance_minor"), json!([499_000, 501_000]));
}

#[test]
#[ignore = "long: restarts a network"]
fn partition_and_cap_delay_credit_until_transfer() {
    let user = User::new();
    let up = user.up("--banks 2 --phones 2 --cap 15");
    user.run("partition bank-2");
    user.run("pay asha ravi 10");
    user.wait();
    let bank = client(&up.ready["banks"][0]);
    assert_eq!(bank.post::<Value>("/v1/members/2/exchange", &json!({})).unwrap()["link"], "down");
    assert_eq!(user.column("balance_minor"), json!([499_000, 500_000]));
    user.run("heal");
    user.await_column("balance_minor", json!([499_000, 501_000]));
    user.run("pay asha ravi 20");
    user.await_column("pending_minor", json!([0, 2_000]));
    // The shop's program never refreshes.
    let shows = |status: &str, pending_minor: u64| {
        let shop = client(&up.ready["phones"][1]);
        until("the shop's history and balance", || {
            let [history, balance] = ["/v1/history", "/v1/balance"].map(|it| shop.get::<Value>(it));
            history.unwrap()["payments"][0]["payment_status"] == status
                && balance.unwrap()["interbank_pending_minor"].as_u64().unwrap_or(0)
                    == pending_minor
        });
    };
    shows("pending", 2_000);

    user.run("advance 1d");
    let open = user.run("transfers");
    let (transfer, id) = (&open["transfers"][0], open["transfers"][0]["id"].as_str().unwrap());
    assert!(transfer["from"] == "bank-1" && transfer["status"] == "due", "{open}");
    user.fails(&format!("settle {id} 31"), 2, "still due");
    let short = user.run(&format!("settle {id} 1"));
    assert_eq!(column(&short["transfers"], "status"), json!(["short"]));
    user.run("snapshot");
    user.run("revert");
    assert_eq!(user.run("settle")["transfers"][0]["status"], "settled");
    user.await_column("balance_minor", json!([497_000, 503_000]));
    shows("succeeded", 0);
    assert_eq!(user.run("transfers")["transfers"], json!([]));
}

#[test]
#[ignore = "long: restarts phones"]
fn shards_credit_payee_without_transfer() {
    let user = User::new();
    let _up = user.up("--banks 2 --phones 2 --clearing shards");
    user.run("pay asha ravi 10");
    user.await_column("balance_minor", json!([499_000, 501_000]));
    user.run("advance 1d");
    assert_eq!(user.run("transfers")["transfers"], json!([]));
}

#[test]
#[ignore = "long: restarts a network"]
fn network_stored_without_clearing_mode_clears_by_file() {
    let (user, args) = (User::new(), "--banks 2 --phones 2 --dir kept");
    let _first = user.up(&format!("{args} --clearing file"));
    user.run("down");
    for (file, topology) in [("kept/network.json", ""), ("kept/origin.json", "/origin/topology")] {
        let path = user.0.path().join(file);
        let mut stored: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        stored.pointer_mut(topology).unwrap().as_object_mut().unwrap().remove("clearing").unwrap();
        std::fs::write(path, stored.to_string()).unwrap();
    }
    user.fails("up --dir kept --clearing members", 2, "holds a different network");
    let up = user.up(args);
    assert_eq!(up.ready["clearing"], "file");
    clear_by_hand(&user, &up);
}

#[test]
#[ignore = "long: two banks and their commands"]
fn members_can_still_be_cleared_by_hand() {
    let user = User::new();
    clear_by_hand(&user, &user.up("--banks 2 --phones 2"));
}

/// `HUNDI_WEEK` replaces the options, as in `--banks 10 --seed 7`.
#[test]
#[ignore = "long: a week of three banks"]
fn seeded_week_matches_model() {
    let args = std::env::var("HUNDI_WEEK").unwrap_or_else(|_| "--banks 3 --payments 8".to_owned());
    let user = User::new();
    let output = user.command(PROGRAM, &format!("up --week {args}")).output().unwrap();
    println!("{}", String::from_utf8_lossy(&output.stdout));
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

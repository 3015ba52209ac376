//! The event feed, read as HTTP pages, over a WebSocket and as lines from the command line.

use crate::client::Api;
use crate::command_line::{self, command, connect, fails, spawn};
use crate::counter::customer;
use crate::gateway::{Running, Setup, init, open};
use crate::register::with_stopped_db;
use hundi_gateway_storage::db::feed::{self, Head, Notice, Step};
use hundi_kit::Program;
use hundi_kit::files::copy_dir;
use hundi_ledger::record::receipt::PayeeVerdict::{RefusedDeclined, RefusedRequest};
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::TcpStream;
use std::process::Stdio;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

/// Reads all events after the cursor, in pages of `limit`.
pub fn all(api: &Api, after: &str, limit: usize) -> Vec<Value> {
    let (mut events, mut after) = (Vec::new(), after.to_owned());
    loop {
        let part = api.read(&format!("/v1/events?after={after}&limit={limit}"));
        events.extend(part["events"].as_array().unwrap().clone());
        text(&part["next"]).clone_into(&mut after);
        if part["more"] == false {
            assert!(events.is_sorted_by(|a, b| a["sequence"].as_u64() < b["sequence"].as_u64()));
            return events;
        }
    }
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value}"))
}

fn types(events: &[Value]) -> String {
    events.iter().map(|it| text(&it["type"])).collect::<Vec<_>>().join(" ")
}

fn now(api: &Api) -> String {
    text(&api.read("/v1/events?after=now")["next"]).to_owned()
}

/// Opens the event WebSocket as a browser does, with the token in the subprotocol header.
fn follow(api: &Api, token: &str, query: &str) -> Option<WebSocket<TcpStream>> {
    let host = api.base().strip_prefix("http://").unwrap();
    let mut request =
        format!("ws://{host}/v1/events/socket?{query}").into_client_request().unwrap();
    request
        .headers_mut()
        .insert("sec-websocket-protocol", format!("hundi, {token}").parse().unwrap());
    let stream = TcpStream::connect(host.replace("localhost", "127.0.0.1")).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    tungstenite::client(request, stream).ok().map(|(socket, _)| socket)
}

fn heard(socket: &mut WebSocket<TcpStream>, count: usize) -> Vec<Value> {
    let messages = std::iter::repeat_with(|| socket.read().unwrap()).filter(|it| !it.is_ping());
    messages.take(count).map(|it| serde_json::from_str(it.to_text().unwrap()).unwrap()).collect()
}

#[test]
fn callers_see_own_events_in_order_at_any_page_size() {
    Setup::default().run(|bank, people| {
        let [(asha, from), (shop, _), (other, _)] = [0, 1, 2].map(|it| customer(bank, &people, "Asha", &format!("98765 4321{it}"), 1_000));
        let begun = now(&shop);
        let ask = |key: &str| text(&shop.move_by(key, "/v1/requests", &json!({ "from": from, "amount_minor": 100 })).1["id"]).to_owned();
        let [paid, declined] = ["a", "b"].map(ask);
        // Repeated requests produce each event only once, even after the feed has been read.
        for _ in 0..2 {
            asha.ok(&format!("/v1/requests/{paid}/accept"), &json!({}));
            asha.ok(&format!("/v1/requests/{declined}/decline"), &json!({}));
            shop.move_by("c", &format!("/v1/payments/{paid}/refunds"), &json!({}));
            ask("a");
            let told = "request.created request.created payment.settled request.paid request.declined refund.settled";
            assert_eq!([&shop, &asha, bank].map(|it| types(&all(it, &begun, 100))), [told; 3]);
        }
        let state = |who: &Api| who.get(&format!("/v1/requests/{declined}")).1["state"].clone();
        assert_eq!(json!([&asha, &shop, &other].map(state)), json!(["declined", "declined", null]));
        assert_eq!(types(&all(&other, "0", 100)), "account.opened cash.in");
        assert!(all(&asha, "0", 100).iter().all(|it| it["accounts"] == json!([from])));
        assert_eq!(types(asha.read(&format!("/v1/events?id={declined}"))["events"].as_array().unwrap()), "request.created request.declined");

        // Offline payments also produce events for late outcomes and for changes that move no
        // money.
        let [(mut payer, of_payer), (payee, of_payee)] = [11, 12].map(|seed| open(bank, "Ravi", seed, 10_000, 5_000));
        let begun = now(bank);
        let [paid, late, early] = [100, 200, 300].map(|minor| payer.pay(&payee, minor));
        for item in [paid.item, late.item.clone(), payee.receipt(&late, RefusedDeclined), payee.receipt(&early, RefusedRequest), early.item] {
            bank.submit(&[item]);
        }
        bank.ok("/v1/freezes", &json!({ "author": payer.author.to_string(), "reason": "lost" }));
        assert_eq!(types(&all(bank, &begun, 100)), "payment.settled payment.settled payment.returned payment.rejected device.frozen");
        let whole = all(bank, "0", 1_000);
        assert_eq!(all(bank, "0", 1), whole);
        for (account, end) in [(of_payer, 3), (of_payee, 4)] {
            let link = bank.ok("/v1/holders", &json!({ "account": account, "phone": format!("98765 4321{end}"), "tier": 1 }));
            let secret = text(&link["url"]).split_once("#set=").unwrap().1;
            let login = people.ok("/v1/passwords", &json!({ "secret": secret, "password": crate::counter::PASSWORD }));
            let theirs = whole.iter().filter(|it| it["accounts"].as_array().unwrap().contains(&json!(account)));
            let theirs: Vec<&Value> = theirs.map(|it| &it["cursor"]).collect();
            for limit in [1, 2, 100] {
                let own = all(&people.with_token(text(&login["token"])), "0", limit);
                assert_eq!(own.iter().map(|it| &it["cursor"]).collect::<Vec<_>>(), theirs);
            }
        }

        // The postings of all events sum to the trial balance.
        let mut books: BTreeMap<String, i64> = BTreeMap::new();
        for event in bank.read("/v1/events?postings=true")["events"].as_array().unwrap() {
            for posting in event["postings"].as_array().into_iter().flatten() {
                *books.entry(text(&posting["book"]).to_owned()).or_default() += posting["amount_minor"].as_i64().unwrap();
            }
        }
        assert_eq!(json!(books), bank.read("/v1/books")["currencies"]["INR"]["accounts"]);
        assert_eq!(asha.get("/v1/events?postings=true").0, 403);
        for wrong in ["after=soon", "after=", "after=1000000-", "after=-1", "after=18446744073709551615", "limit=0", "limit=1001"] {
            assert_eq!(asha.get(&format!("/v1/events?{wrong}")).0, 400, "{wrong}");
        }
        // A truncated or out-of-range cursor is treated as belonging to another journal, so the
        // feed restarts and skips nothing.
        for other in [&begun[..begun.len() - 3], "9223372036854775807"] {
            let told = all(bank, other, 1_000);
            assert_eq!((types(&told[..1]), &told[1..=whole.len()]), ("books.restored".to_owned(), &whole[..]));
        }
    });
}

#[test]
fn event_socket_resumes_from_cursor_and_loses_nothing_under_load() {
    Setup::default().run(|bank, people| {
        let [(asha, _), (shop, to)] = [0, 1].map(|it| customer(bank, &people, "Asha", &format!("98765 4321{it}"), 1_000));
        let key = |of: &Api| of.ok("/v1/keys", &json!({ "name": "till", "rights": ["read"] }));
        let (key, of_bank) = (key(&shop), key(bank));
        let token = text(&key["secret"]);
        assert!(follow(&people, "nobody", "").is_none() && follow(bank, token, "").is_none());
        let pay = |key: &str| asha.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": 1 })).1["id"].clone();
        let mut socket = follow(&people, token, "after=now").unwrap();
        let (paid, first) = (pay("a"), heard(&mut socket, 2).remove(1));
        assert_eq!((&first["id"], &first["accounts"]), (&paid, &json!([to])));
        drop(socket);
        let missed = pay("b");
        let mut socket = follow(&people, token, &format!("after={}", text(&first["cursor"]))).unwrap();
        let mut of_one = follow(&people, token, &format!("id={}", text(&missed))).unwrap();
        assert!([&mut socket, &mut of_one].into_iter().all(|it| heard(it, 1)[0]["id"] == missed));

        // Produce a burst of more events than a subscriber's buffer holds.
        let [(mut payer, _), (payee, _)] = [11, 12].map(|seed| open(bank, "Ravi", seed, 10_000, 5_000));
        let begun = now(bank);
        let mut everything = follow(bank, text(&of_bank["secret"]), "after=now").unwrap();
        assert_eq!(heard(&mut everything, 1)[0]["type"], "socket.opened");
        bank.submit(&(0..600).map(|_| payer.pay(&payee, 1).item).collect::<Vec<_>>());
        assert_eq!(heard(&mut everything, 600), all(bank, &begun, 1_000)[..600]);

        shop.ok(&format!("/v1/keys/{}/end", text(&key["id"])), &json!({}));
        pay("c");
        assert!(matches!(socket.read().unwrap(), Message::Close(Some(why)) if why.reason == "log in again"));
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn cursor_skips_no_event_whose_number_a_restored_database_reuses() {
    let dir = tempfile::tempdir().unwrap();
    let home = init(&dir.path().join("bank"));
    let (gateway, people) = Setup::default().start(&home).await;
    let requested = gateway.with(move |bank| {
        let (_, from) = customer(bank, &people, "Asha", "98765 43210", 1_000);
        let (shop, _) = customer(bank, &people, "Shop", "98765 43211", 1_000);
        shop.move_by("a", "/v1/requests", &json!({ "from": from, "amount_minor": 100 }));
        let created = all(bank, "0", 100).into_iter().find(|it| it["type"] == "request.created");
        let created = created.unwrap();
        for after in [text(&created["cursor"]).to_owned(), created["sequence"].to_string()] {
            assert!(!types(&all(bank, &after, 1)).contains("books.restored"));
        }
        created
    });
    let lost = requested.await;
    gateway.stop().await;

    // Put the feed back to the journal event before the request, and queue two other notices there.
    let cursor = text(&lost["cursor"]).to_owned();
    let parts = Vec::from_iter(cursor.split('-').map(|it| it.parse::<u64>().unwrap()));
    let (sequence, at, number) = (parts[0], parts[1], parts[0] / 1_000_000);
    with_stopped_db(&home, move |db| {
        let head = Head { sequence: number * 1_000_000, at, ..Head::default() };
        let step = Step { lost_from: Some(head.sequence + 1), ..Step::default() };
        assert!(feed::advance(db, feed::head(db).unwrap().1, &head, &step).unwrap());
        for (id, made) in [("first", 1), ("second", 2)] {
            let (kind, id) = ("request.declined".to_owned(), id.to_owned());
            let notice = Notice { kind, id, accounts: Vec::new(), made, after: number };
            db.change(&[notice.insert_stmt().unwrap()]).unwrap();
        }
    })
    .await;
    let gateway = Running::start(&home).await;
    let resumed = gateway.with(move |bank| {
        // The second cursor has the form of 0.2.0.
        for after in [cursor, format!("{sequence}-{at}")] {
            let told = all(bank, &after, 1);
            assert_eq!(types(&told), "books.restored request.declined request.declined");
            assert_eq!(told[1]["sequence"], number * 1_000_000 + 1);
            assert_eq!(all(bank, text(&told[1]["cursor"]), 1), told[2..]);
        }
    });
    resumed.await;
    gateway.stop().await;
}

#[test]
fn events_command_survives_gateway_crash_failed_pipe_and_restore() {
    let scratch = tempfile::tempdir().unwrap();
    let [dir, copy, cursor] = ["bank", "copy", "cursor"].map(|name| scratch.path().join(name));
    let open = || {
        connect(&dir).ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }))["account"]
            .clone()
    };
    command_line::init(&dir);
    let gateway = spawn(&dir);
    let first = open();
    let key = command_line::json(&dir, &["api-key", "add", "Main system", "--may", "read"]);
    let events = ["events", "--cursor", cursor.to_str().unwrap()];
    fails(
        &dir,
        &[&events[..], &["--pipe", "cat > /dev/null; exit 1"]].concat(),
        1,
        "did not accept",
    );
    let mut follower = command(&dir, &[&events[..], &["--follow", "--pipe", "cat"]].concat());
    let mut follower = Program::start(follower.stderr(Stdio::null())).unwrap();
    let lines = std::iter::from_fn(|| follower.next_line().ok());
    let mut lines = lines.map(|line| serde_json::from_str::<Value>(&line).unwrap());
    assert_eq!(lines.next().unwrap()["id"], first);
    drop(gateway);
    copy_dir(&dir.join("journal"), &copy).unwrap();
    let gateway = spawn(&dir);
    let (second, lost) = (open(), lines.next().unwrap());
    assert_eq!(lost["id"], second);
    assert_eq!(all(&connect(&dir).with_token(text(&key["secret"])), "0", 100).len(), 2);
    drop((follower, gateway));

    // Restore the older journal, so that the customer database has numbered events that the journal
    // lacks.
    std::fs::remove_dir_all(dir.join("journal")).unwrap();
    copy_dir(&copy, &dir.join("journal")).unwrap();
    let _gateway = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(types(&all(&api, "0", 100)), "account.opened books.restored");
    // Backdate the lost event, so that its time differs from that of the restore on any machine.
    let (sequence, at) = text(&lost["cursor"]).split_once('-').unwrap();
    let told = all(&api, &format!("{sequence}-{}", at.parse::<u64>().unwrap() - 1), 100);
    assert_eq!(told[0]["type"], "books.restored");
}

//! Retries of every route that takes an `Idempotency-Key`.

use crate::client::Api;
use crate::core_banking::{self, Front};
use crate::events::text;
use crate::external::Customer;
use crate::external::seeded::site::{Loss, Site};
use crate::gateway::{audited, balance, device};
use crate::policy::new_key;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::CoreSimulator;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Fields that do not identify a request. They fund it or steer its checks, so a retry may
/// change them.
const UNCOMPARED: [&str; 7] =
    ["entries", "token", "place", "visit", "may_wait", "wait_s", "ask_guardian"];

/// Customer routes whose retry gets the same object even if a restore has lost its database rows.
const JOURNALLED: [&str; 6] = [
    "/v1/payments",
    "/v1/payments/{id}/refunds",
    "/v1/orders/{id}/pay",
    "/v1/orders/{id}/refunds",
    "/v1/vouchers",
    "/v1/external-payments",
];

/// A tested request and its first answer.
struct Sent {
    api: Api,
    is_admin: bool,
    route: String,
    key: String,
    path: String,
    body: Value,
    answer: Value,
}

impl Sent {
    /// Checks that the request is refused if any field of its schema has another value.
    fn check_changes(&self, document: &Value, changes: &Value) {
        let operation = &document["paths"][&self.route]["post"];
        let schema = &operation["requestBody"]["content"]["application/json"]["schema"];
        let is_stored = changes.as_object().unwrap().is_empty();
        let mut fields = properties(document, schema);
        assert_eq!(fields.is_empty(), schema.is_null(), "{}", self.route);
        // An admin request's `reference` replaces the header.
        fields.retain(|it| !(self.is_admin && it == "reference"));
        for field in fields.iter().filter(|it| is_stored || !UNCOMPARED.contains(&it.as_str())) {
            let value = changes.get(field).cloned().or(is_stored.then(|| json!("other")));
            let mut body = self.body.clone();
            body[field] = value.unwrap_or_else(|| panic!("{} needs a `{field}`", self.route));
            let (status, problem) = self.api.move_by(&self.key, &self.path, &body);
            assert_eq!((status, &problem["code"]), (422, &json!("key-used")), "{body}: {problem}");
            let named = if field == "delegation" { "from" } else { field.as_str() };
            assert!(text(&problem["detail"]).contains(&format!("`{named}`")), "{body}: {problem}");
        }
    }
}

fn properties(document: &Value, schema: &Value) -> Vec<String> {
    if let Some(target) = schema["$ref"].as_str() {
        return properties(document, document.pointer(&target[1..]).unwrap());
    }
    let own = schema["properties"].as_object().into_iter().flat_map(|it| it.keys().cloned());
    let parts = schema["allOf"].as_array().into_iter().flatten();
    own.chain(parts.flat_map(|it| properties(document, it))).collect()
}

/// Repeats a request until its outcome is known, and returns the answer.
fn send(api: &Api, key: &str, path: &str, body: &Value) -> Value {
    let (status, mut answer) =
        wait_for(path, || Some(api.move_by(key, path, body)).filter(|it| it.0 != 202));
    assert_eq!(status, 200, "{path} {body}: {answer}");
    // Checkout's responses include the present time.
    answer.as_object_mut().unwrap().remove("now_ms");
    answer
}

/// An address for webhooks: the test's own gateway. They are of a type that never occurs here.
fn receiver(public: &Api) -> String {
    format!("https://localhost:{}", public.base().rsplit(':').next().unwrap())
}

/// Backs the bank up, then runs `routes.txt` for two customers with the same keys. Returns the
/// tested requests, and the customers' accounts.
fn run_table(site: &Site, core: &CoreSimulator) -> (Vec<Sent>, Vec<String>) {
    let (staff, public) = (&site.staff(), &site.public);
    let [friend, shop, child] = [2, 3, 4].map(|it| Customer::open(staff, public, it, &["INR"]));
    // A delegate gets an offline key only if the owner has an offline limit.
    let phone = device(staff, 11);
    let (author, sealing) = (phone.author.to_string(), phone.sealing.public().to_string());
    let grant = json!({ "account": friend.accounts[0], "author": author, "sealing_key": sealing, "limit_minor": 100 });
    staff.ok("/v1/grants", &grant);
    staff.ok("/v1/limits", &json!({ "author": author, "limit_minor": 100 }));
    let rights = ["read", "take_payments", "refund", "pay_out", "manage"];
    let program = staff.ok("/v1/keys", &json!({ "name": "Core", "rights": rights }));
    let banks = [staff.clone(), staff.with_token(text(&program["secret"]))];
    let documents = [public, staff].map(|it| it.get_unrecorded("/v1/openapi.json").1);
    let customers = [0, 1].map(|it| site.customer(it, &["INR", "INR", "NGN"]));
    for (customer, number) in customers.iter().zip(["1", "2"]) {
        core_banking::link(staff, core, &customer.accounts[0], number);
    }
    site.back_up();

    let (mut all, mut accounts) = (Vec::<Sent>::new(), Vec::new());
    for (number, (me, bank)) in customers.into_iter().zip(&banks).enumerate() {
        let mut values = BTreeMap::from([
            ("n", number.to_string()),
            ("me", me.accounts[0].clone()),
            ("second", me.accounts[1].clone()),
            ("naira", me.accounts[2].clone()),
            ("friend", friend.accounts[0].clone()),
            ("shop", shop.accounts[0].clone()),
            ("child", child.accounts[0].clone()),
            ("phone", author.clone()),
            ("receiver", receiver(public)),
            ("cash", new_key()),
        ]);
        let lines = include_str!("idempotency/routes.txt").lines();
        for line in lines.filter(|it| !it.is_empty() && !it.starts_with('#')) {
            let (line, saved) = line.split_once(" => ").unwrap_or((line, ""));
            let (request, changes) = line.split_once(" | ").unwrap_or((line, ""));
            let parts = Vec::from_iter(request.splitn(3, ' '));
            let fill = |text: &str| {
                values.iter().fold(text.to_owned(), |it, (name, value)| {
                    it.replace(&format!("<{name}>"), value)
                })
            };
            let api = match parts[0] {
                "me" => &me.api,
                "friend" => &friend.api,
                "shop" => &shop.api,
                "bank" => bank,
                "operator" => staff,
                _ => public,
            };
            let segments =
                parts[1].split('/').map(|it| if it.starts_with('<') { "{id}" } else { it });
            let route = Vec::from_iter(segments).join("/");
            // The bank sends its lines for both customers, so it cannot reuse a key.
            let is_admin = matches!(parts[0], "bank" | "operator");
            let is_own_key = changes.is_empty() || is_admin;
            let key = if is_own_key { new_key() } else { route.clone() };
            let (path, changes) = (fill(parts[1]), fill(changes));
            let body: Value = serde_json::from_str(&fill(parts[2])).unwrap();
            let answer = send(api, &key, &path, &body);
            for (name, pointer) in saved.split(' ').filter_map(|it| it.split_once('=')) {
                values.insert(name, text(answer.pointer(pointer).unwrap()).to_owned());
            }
            if changes.is_empty() {
                continue;
            }
            assert!(all.iter().all(|it| it.answer != answer), "{path} returned another's {answer}");
            let sent = Sent { api: api.clone(), is_admin, route, key, path, body, answer };
            let before = balances(staff, &me.accounts);
            assert_eq!(send(&sent.api, &sent.key, &sent.path, &sent.body), sent.answer, "{line}");
            sent.check_changes(
                &documents[usize::from(is_admin)],
                &serde_json::from_str(&changes).unwrap(),
            );
            assert_eq!(balances(staff, &me.accounts), before, "{line}");
            all.push(sent);
        }
        accounts.extend(me.accounts);
    }

    let has_key = |item: &Value| item["post"]["parameters"].to_string().contains("Idempotency-Key");
    let paths = documents[0]["paths"].as_object().unwrap();
    let keyed =
        BTreeSet::from_iter(paths.iter().filter(|(_, it)| has_key(it)).map(|(path, _)| path));
    let tested = BTreeSet::from_iter(all.iter().filter(|it| !it.is_admin).map(|it| &it.route));
    assert_eq!(tested, keyed, "routes.txt needs a line for each keyed route");
    (all, accounts)
}

/// Removes a voucher's QR code, which the bank signs anew for each response.
fn unsigned(mut answer: Value) -> Value {
    answer.pointer_mut("/vouchers/0/code").map(Value::take);
    answer
}

fn balances(staff: &Api, accounts: &[String]) -> Vec<u64> {
    accounts.iter().map(|it| balance(staff, it)).collect()
}

/// Checks that an API key gets another credential's order, which it could read, but not its secret.
fn check_other_credential(staff: &Api, public: &Api) {
    let owner = Customer::open(staff, public, 5, &["INR"]).api;
    let rights = json!({ "name": "Shop", "rights": ["read", "take_payments", "manage"] });
    let [first, second] =
        [0; 2].map(|_| owner.with_token(text(&owner.ok("/v1/keys", &rights)["secret"])));
    let hook = json!({ "url": receiver(public), "types": ["clearing"] });
    let created = send(&first, "k", "/v1/webhooks", &hook);
    assert!(created["secret"].is_string());
    assert_eq!(second.move_by("k", "/v1/webhooks", &hook).1["code"], "key-used");
    assert_eq!(send(&owner, "k", "/v1/webhooks", &hook), created);
    let order = json!({ "amount_minor": 100 });
    let ids = [&owner, &first].map(|it| send(it, "k", "/v1/orders", &order)["id"].clone());
    assert_eq!(ids[0], ids[1]);
}

#[test]
fn every_keyed_route_replays_retries_and_refuses_changed_fields() {
    let (clock, core) = (Clock::movable(), CoreSimulator::start().unwrap());
    let mut site = Site::new(clock, &core_banking::rail(&core, Front::Connector), true);
    let operator = site.staff().token().to_owned();
    check_other_credential(&site.staff(), &site.public);
    let (all, accounts) = run_table(&site, &core);
    let before = balances(&site.staff(), &accounts);
    site.clock.offset().unwrap().set_skew(120);
    for loss in [Loss::Nothing, Loss::CustomerDatabase] {
        site.recover(loss);
        let staff = site.staff();
        for Sent { api, is_admin, route, key, path, body, answer } in &all {
            let api = if api.token() == operator {
                staff.clone()
            } else {
                api.at(if *is_admin { &staff } else { &site.public })
            };
            if loss == Loss::Nothing {
                let [again, first] = [send(&api, key, path, body), answer.clone()].map(unsigned);
                assert_eq!(again, first, "{path}");
                continue;
            }
            let (status, again) = api.move_by(key, path, body);
            if !is_admin && JOURNALLED.contains(&route.as_str()) {
                assert_eq!((status, &again["id"]), (200, &answer["id"]), "{path}: {again}");
            }
        }
        assert_eq!(balances(&staff, &accounts), before, "{loss:?}");
    }
    audited(&site.staff());
}

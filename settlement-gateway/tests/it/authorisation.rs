//! Who may call each route with a path parameter, and what a customer's API keys reach.

use crate::client::Api;
use crate::events::text;
use crate::external::{Bank, at_bank};
use crate::gateway::{device, until};
use crate::policy::{new_key, pay};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const SCOPES: [&str; 5] = ["read", "take_payments", "refund", "pay_out", "manage"];

/// The customers and objects of `objects.txt`.
struct World {
    callers: BTreeMap<&'static str, Api>,
    values: BTreeMap<String, String>,
}

/// A line of `objects.txt` or `routes.txt`.
struct Row {
    caller: &'static str,
    path: &'static str,
    /// Empty for a GET request.
    body: &'static str,
    saved: &'static str,
}

fn rows(file: &'static str) -> impl Iterator<Item = Row> {
    file.lines().filter(|it| !it.is_empty() && !it.starts_with('#')).map(|line| {
        let (request, saved) = line.split_once(" => ").unwrap_or((line, ""));
        let (caller, rest) = request.split_once(' ').unwrap();
        let (path, body) = rest.split_once(' ').unwrap_or((rest, ""));
        Row { caller, path, body, saved }
    })
}

/// Drops a path's query and replaces its parameters with `value`.
fn with_parameters(path: &str, value: &str) -> String {
    let parts = path.split('?').next().unwrap().split('/');
    Vec::from_iter(parts.map(|it| if it.starts_with(['<', '{']) { value } else { it })).join("/")
}

/// Lists the routes of an API's OpenAPI document, as whether each is a GET, and its path.
fn routes(api: &Api) -> Vec<(bool, String)> {
    let (document, mut all) = (api.get_unrecorded("/v1/openapi.json").1, Vec::new());
    for (path, item) in document["paths"].as_object().unwrap() {
        all.extend(item.as_object().unwrap().keys().map(|method| (method == "get", path.clone())));
    }
    all
}

/// Sends a request on a new connection, because a refusal may close it. An empty body means GET.
fn send(api: &Api, path: &str, body: &str) -> (u16, Value) {
    let api = Api::new(api.base().to_owned(), api.token().to_owned());
    match body {
        "" => api.get_unrecorded(path),
        _ => api.move_by(&new_key(), path, &serde_json::from_str(body).unwrap()),
    }
}

/// Creates a key with every scope, unless `fields` says otherwise. Returns its client and ID.
fn create_key(owner: &Api, fields: &Value) -> (Api, String) {
    let mut body = json!({ "name": "Shop", "rights": SCOPES });
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    let key = owner.ok("/v1/keys", &body);
    (owner.with_token(text(&key["secret"])), text(&key["id"]).to_owned())
}

fn revoked_key(owner: &Api) -> Api {
    let (key, id) = create_key(owner, &json!({}));
    assert_eq!(key.get_unrecorded("/v1/accounts").0, 200);
    owner.ok(&format!("/v1/keys/{id}/end"), &json!({}));
    key
}

impl World {
    fn new(bank: &Bank) -> Self {
        let (owner, phone) = (bank.customer(&["INR", "INR", "NGN"]), device(&bank.staff, 11));
        let values = [
            ("owner", owner.accounts[0].clone()),
            ("second", owner.accounts[1].clone()),
            ("naira", owner.accounts[2].clone()),
            ("author", phone.author.to_string()),
            ("sealing", phone.sealing.public().to_string()),
            // No event is of the webhook's type, so nothing is sent to this address.
            ("receiver", bank.public.base().replace("http://", "https://")),
        ];
        let mut world = Self {
            callers: BTreeMap::from([("bank", bank.staff.clone()), ("owner", owner.api)]),
            values: BTreeMap::from(values.map(|(name, value)| (name.to_owned(), value))),
        };
        for name in ["friend", "child", "clinic", "stranger", "delegate"] {
            let customer = bank.customer(&["INR"]);
            world.values.insert(name.to_owned(), customer.accounts[0].clone());
            world.callers.insert(name, customer.api);
        }
        for row in rows(include_str!("authorisation/objects.txt")) {
            let (status, answer) = world.send(&world.callers[row.caller], row.path, row.body);
            assert!(status < 300, "{} {}: {answer}", row.path, row.body);
            for (name, pointer) in row.saved.split(' ').filter_map(|it| it.split_once('=')) {
                let found = answer.pointer(pointer).unwrap_or_else(|| panic!("{name}: {answer}"));
                let value = found.as_str().map_or_else(|| found.to_string(), str::to_owned);
                world.values.insert(name.to_owned(), value);
            }
        }
        let external = world.fill("/v1/external-payments/<external>");
        until(&world.callers["owner"], &external, |it| it["status"] == "succeeded");
        world
    }

    fn fill(&self, text: &str) -> String {
        let values = self.values.iter();
        values.fold(text.to_owned(), |it, (name, value)| it.replace(&format!("<{name}>"), value))
    }

    fn send(&self, api: &Api, path: &str, body: &str) -> (u16, Value) {
        send(api, &self.fill(path), &self.fill(body))
    }

    fn limited_key(&self) -> Api {
        create_key(&self.callers["owner"], &json!({ "accounts": [self.values["second"]] })).0
    }

    /// Reads the owner's objects, without the files and fields that change by themselves.
    fn snapshot(&self, table: &[Row]) -> Vec<Value> {
        let reads = table.iter().filter(|it| it.body.is_empty()).map(|it| it.path);
        let lists = ["/v1/accounts", "/v1/consents", "/v1/devices", "/v1/vouchers", "/v1/wards"];
        let paths = reads.filter(|it| !it.ends_with(".json") && !it.contains("/export"));
        let read = |path: &str| {
            let mut answer = self.send(&self.callers["owner"], path, "").1;
            answer
                .as_object_mut()
                .unwrap()
                .retain(|name, _| name != "after" && name != "request_id");
            // A voucher's code is signed on each request, with the current epoch.
            for sheet in answer["sheets"].as_array_mut().into_iter().flatten() {
                for voucher in sheet["vouchers"].as_array_mut().into_iter().flatten() {
                    voucher["code"].take();
                }
            }
            answer
        };
        paths.chain(lists).map(read).collect()
    }
}

#[test]
fn routes_refuse_strangers_delegates_and_limited_or_revoked_keys() {
    at_bank(|bank| {
        let world = World::new(bank);
        check_lists(&world);
        check_key_limits(bank, &world);
        check_admin_routes(bank, &world);
        check_customer_routes(bank, &world);
    });
}

fn check_customer_routes(bank: &Bank, world: &World) {
    let (exempt, table): (Vec<_>, Vec<_>) =
        rows(include_str!("authorisation/routes.txt")).partition(|it| it.caller == "exempt");
    let exempt = exempt.iter().map(|it| (it.path == "GET", it.body.split_once(' ').unwrap().0));
    let listed = table.iter().map(|it| (it.body.is_empty(), it.path)).chain(exempt);
    let listed = BTreeSet::from_iter(listed.map(|(is_get, it)| (is_get, with_parameters(it, "*"))));
    let mut missing = routes(&bank.public);
    missing.retain(|(is_get, path)| {
        path.contains('{') && !listed.contains(&(*is_get, with_parameters(path, "*")))
    });
    assert!(missing.is_empty(), "add to routes.txt: {missing:?}");

    let (revoked, before) = (revoked_key(&world.callers["owner"]), world.snapshot(&table));
    // A new key for each chunk stays within the rate limits.
    for chunk in table.chunks(30) {
        let limited = world.limited_key();
        let outsiders = [
            ("stranger", &world.callers["stranger"], 403..=404),
            ("delegate", &world.callers["delegate"], 403..=404),
            ("limited key", &limited, 403..=404),
            ("revoked key", &revoked, 401..=401),
        ];
        for row in chunk {
            for (name, api, expected) in &outsiders {
                let (status, answer) = world.send(api, row.path, row.body);
                assert!(expected.contains(&status), "{name} at {}: {status} {answer}", row.path);
            }
        }
    }
    for (after, before) in world.snapshot(&table).iter().zip(&before) {
        assert_eq!(after, before);
    }
    // A conflict with the object's state shows that the caller was authorised.
    for row in &table {
        let (status, answer) = world.send(&world.callers[row.caller], row.path, row.body);
        assert!([200, 202, 409].contains(&status), "{}: {status} {answer}", row.path);
    }
}

fn check_admin_routes(bank: &Bank, world: &World) {
    let (staff, owner) = (&bank.staff, &world.callers["owner"]);
    // No admin route is open to the scope `refund` alone.
    let outsiders = [
        owner.at(staff),
        create_key(owner, &json!({})).0.at(staff),
        revoked_key(staff),
        create_key(staff, &json!({ "rights": ["refund"] })).0,
    ];
    let all = Vec::from_iter(routes(staff).into_iter().filter(|(_, path)| path.contains('{')));
    assert!(all.len() > 50);
    for (is_get, path) in all {
        let path = with_parameters(&path, &world.values["owner"]);
        let statuses =
            outsiders.each_ref().map(|it| send(it, &path, if is_get { "" } else { "{}" }).0);
        assert_eq!(statuses, [401, 401, 401, 403], "{path}");
    }
}

/// No list shows a key what is private, nor a limited key its owner's other accounts.
fn check_lists(world: &World) {
    let owner = &world.callers["owner"];
    let private = "<child> <clinic> <phone> Zqlane";
    let hidden = "<naira> <author> <webhook> <alias> <till> <link> <gift> <refund> <order> \
                  <incoming> <outgoing> <bill> <external> <delegation> <approval> <minor>";
    let keys = [
        (create_key(owner, &json!({})).0, private.to_owned()),
        (world.limited_key(), format!("{private} {hidden} <owner>")),
    ];
    let mut lists = routes(owner);
    lists.retain(|(is_get, path)| *is_get && !path.contains('{') && path != "/v1/openapi.json");
    lists.extend(["combined", "family"].map(|it| (true, format!("/v1/statements/{it}/lines"))));
    for (key, secrets) in keys {
        for (_, path) in &lists {
            let (status, mut answer) = key.get_unrecorded(path);
            assert!(status < 500 && ![401, 429].contains(&status), "{path}: {answer}");
            // The customer's ID is that of their first account.
            if path == "/v1/me" {
                answer["customer"] = Value::Null;
            }
            let answer = answer.to_string();
            for secret in secrets.split_whitespace() {
                assert!(!answer.contains(&world.fill(secret)), "{path} shows {secret}: {answer}");
            }
        }
        for path in [
            "/v1/wards/<child>/statements/<day>_<day>.json",
            "/v1/minors/<minor>",
            "/v1/minors/<minor>/log",
            "/v1/approvals/<override>",
        ] {
            assert!([403, 404].contains(&world.send(&key, path, "").0), "{path}");
        }
        assert_eq!(key.get_unrecorded("/v1/consents").1["code"], "customer-only");
        let members = key.get_unrecorded("/v1/family/digest").1["members"].take();
        assert!(members.as_array().unwrap().iter().all(|it| it["kind"] == "delegation"));
    }
}

fn check_key_limits(bank: &Bank, world: &World) {
    let (owner, values, empty) = (&world.callers["owner"], &world.values, json!({}));
    let second = &values["second"];
    for (api, accounts, status) in [
        (owner, json!([]), 400),
        (owner, json!([values["friend"]]), 404),
        (&bank.staff, json!([second]), 400),
    ] {
        let body = json!({ "name": "Shop", "rights": ["read"], "accounts": accounts });
        assert_eq!(api.post("/v1/keys", &body).0, status, "{body}");
    }

    // Limits take account numbers, survive rotation, and do not grow with a merge.
    let number = owner.read(&format!("/v1/accounts/{second}"))["number"].take();
    let (_, id) = create_key(owner, &json!({ "accounts": [number, second] }));
    let rotated = owner.ok(&format!("/v1/keys/{id}/rotate"), &empty);
    assert_eq!([&rotated["accounts"], &rotated["rights"]], [&json!([second]), &json!(SCOPES)]);
    let key = owner.with_token(text(&rotated["secret"]));
    let merged = bank.staff.ok("/v1/accounts", &json!({ "name": "Amina", "currency": "INR" }));
    bank.staff
        .ok(&world.fill("/v1/accounts/<owner>/merge"), &json!({ "other": merged["account"] }));
    let accounts = key.read("/v1/accounts")["accounts"].take();
    assert_eq!((accounts.as_array().unwrap().len(), text(&accounts[0]["account"])), (1, &**second));

    // A key whose account is closed reads it, and does not fall back on another.
    let (closed, _) = create_key(owner, &json!({ "accounts": [merged["account"]] }));
    let path = format!("/v1/accounts/{}", text(&merged["account"]));
    bank.staff.ok(&format!("{path}/close"), &empty);
    let payment = json!({ "to": values["stranger"], "amount_minor": 5 });
    assert_eq!(closed.read(&path)["status"], "closed");
    assert_eq!(pay(&closed, &payment).1["code"], "no-account");

    // A retry never returns a payment from another account.
    let paid =
        [owner, &key, &world.limited_key()].map(|it| it.move_by("k", "/v1/payments", &payment).1);
    assert_eq!(text(&paid[0]["from"]), values["owner"]);
    for refused in &paid[1..] {
        assert_eq!(refused["code"], "key-used");
        assert!(!refused.to_string().contains(text(&paid[0]["id"])), "{refused}");
    }

    // Only a key for all accounts pays as a delegate, and reads that payment.
    let (shop, _) = create_key(owner, &json!({ "refund_orders_only": true }));
    let delegated =
        json!({ "delegation": values["borrowed"], "to": values["stranger"], "amount_minor": 5 });
    let (status, paid) = pay(&shop, &delegated);
    assert_eq!((status, pay(&key, &delegated).0), (200, 404));
    let path = format!("/v1/payments/{}", text(&paid["id"]));
    assert_eq!([&shop, &key].map(|it| it.get(&path).0), [200, 404]);

    let sale = owner.read(&world.fill("/v1/orders/<order>"))["payment"].take();
    let refunds = [
        "/v1/payments/<gift>/refunds".to_owned(),
        "/v1/orders/<order>/refunds".to_owned(),
        format!("/v1/payments/{}/refunds", text(&sale)),
    ];
    let statuses = refunds.map(|it| world.send(&shop, &it, r#"{"amount_minor":1}"#).0);
    assert_eq!(statuses, [403, 200, 200]);

    // A guardian's daily limit counts the accounts that the key cannot see.
    let ward = bank.customer(&["INR", "INR"]);
    let payment = json!({ "to": values["stranger"], "amount_minor": 80 });
    assert_eq!(pay(&ward.api, &payment).0, 200);
    let guardian = json!({ "phone": values["phone"] });
    bank.staff.ok(&format!("/v1/holders/{}/guard", ward.holder), &guardian);
    owner.ok(&format!("/v1/wards/{}/allowance", ward.holder), &json!({ "day_max": 1 }));
    let (key, _) = create_key(&ward.api, &json!({ "accounts": [ward.accounts[1]] }));
    assert_eq!(pay(&key, &payment).1["code"], "guardian-day");
}

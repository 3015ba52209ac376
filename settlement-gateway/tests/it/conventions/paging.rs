//! Every list in the OpenAPI documents can be read page by page, and its objects have the standard
//! fields.

use super::document::{STANDARD, lists};
use crate::client::Api;
use crate::counter::PASSWORD;
use crate::desk::{deed, member};
use crate::events::text;
use crate::external::{Bank, Customer, at_bank};
use crate::gateway::{DAY, advance};
use crate::policy::{caps, new_key};
use hundi_kit::wait::wait_for;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The values that `$NAME` stands for.
type Names = BTreeMap<String, String>;

/// The admin API's lists whose pages come in the order of storage.
const IN_STORAGE_ORDER: [&str; 5] =
    ["/v1/calls?all", "/v1/holds", "/v1/keys", "/v1/reviews", "/v1/tills?days"];

/// The admin API's lists that answer `limit=0` with an empty page, as `/v1/requests` does too.
const ALLOW_ZERO: [&str; 5] =
    ["/v1/accounts", "/v1/cases", "/v1/holders", "/v1/invitations", "/v1/limits"];

fn expand(template: &str, names: &Names) -> String {
    // In reverse order, so that `$NAIRA` is replaced before `$N`.
    let longest_first = names.iter().rev();
    longest_first.fold(template.to_owned(), |all, (name, it)| all.replace(&format!("${name}"), it))
}

fn seed(bank: &Bank) -> (Api, Names) {
    let open =
        |number, currencies: &[&str]| Customer::open(&bank.staff, &bank.public, number, currencies);
    let (own, payees) = (open(0, &["INR", "INR", "NGN"]), [open(1, &["INR"]), open(2, &["INR"])]);
    let teller = member(&bank.staff, "tara", "teller");
    let accounts = ["OWN", "SAVINGS", "NAIRA"].map(str::to_owned).into_iter().zip(own.accounts);
    let mut names: Names = accounts.collect();
    for (round, payee) in payees.iter().enumerate() {
        for (name, value) in [
            ("N", ["1", "2"][round]),
            ("WHEN", ["above", "below"][round]),
            ("LIMIT", ["9000000", "1"][round]),
            ("PAYEE", payee.accounts[0].as_str()),
            ("THIRD", payees[1 - round].accounts[0].as_str()),
        ] {
            names.insert(name.to_owned(), value.to_owned());
        }
        for line in include_str!("seed.txt").lines().filter(|it| !it.starts_with('#')) {
            let (request, name) = line.split_once(" > ").unwrap_or((line, "LAST"));
            let request = expand(request, &names);
            let (caller, request) = request.split_once(' ').unwrap();
            let (path, body) = request.split_once(' ').unwrap();
            let api = match caller {
                "bank" => &bank.staff,
                "teller" => &teller,
                "payee" => &payee.api,
                _ => &own.api,
            };
            let body: Value = serde_json::from_str(body).unwrap();
            let (status, response) = api.move_by(&new_key(), path, &body);
            assert!(status < 300, "{line}: {response}");
            names.insert(name.to_owned(), response["id"].as_str().unwrap_or_default().to_owned());
        }
        let too_much = json!({ "to": payee.accounts[0], "amount_minor": 2_000_000 });
        assert_eq!(own.api.move_by(&new_key(), "/v1/payments", &too_much).1["code"], "funds");
    }
    let minor = json!({ "to": payees[0].accounts[0], "policy": caps(5, 9) });
    names.insert("MINOR".to_owned(), text(&own.api.ok("/v1/minors", &minor)["id"]).to_owned());
    (own.api, names)
}

/// Returns the ways to request a list, each ready for another query parameter.
fn requests(path: &str, is_admin: bool, names: &Names) -> Vec<String> {
    let path = [
        ("accounts/{id}", "accounts/$OWN"),
        ("delegations/{id}", "delegations/$DELEGATION"),
        ("minors/{id}", "minors/$MINOR"),
        ("orders/{id}", "orders/$ORDER"),
        ("payments/{id}", "payments/$PAYMENT"),
        ("payouts/{id}", "payouts/$PAYOUT"),
        ("{day}", "today"),
        ("{view}", "combined"),
    ]
    .iter()
    .fold(path.to_owned(), |path, (from, to)| path.replace(from, to));
    let filters = match path.as_str() {
        // Tests of passkeys need an origin and an authenticator.
        "/v1/passkeys" => vec![],
        "/v1/airtime-services" | "/v1/payout-banks" => vec!["account=$NAIRA&"],
        "/v1/calls" => vec!["", "all=true&", "account=$OWN&"],
        "/v1/reviews" | "/v1/vouchers" if is_admin => vec!["", "account=$OWN&"],
        "/v1/tills" if is_admin => vec!["", "days=2020-01-01_2099-01-01&"],
        _ => vec![""],
    };
    filters.iter().map(|filter| expand(&format!("{path}?{filter}"), names)).collect()
}

/// Follows `next` to the end of a list, and passes each page's items to `visit`.
fn walk(api: &Api, request: &str, field: &str, mut visit: impl FnMut(&[Value])) {
    let mut after = String::new();
    loop {
        // A restore adds items of its own, which would shift the pages in its comparison.
        let (status, page) = api.get_unrecorded(&format!("{request}{after}"));
        assert_eq!(status, 200, "{request}{after}: {page}");
        visit(page[field].as_array().unwrap());
        if page["next"].is_null() || page["more"] == false {
            return;
        }
        after = format!("after={}", page["next"].to_string().trim_matches('"'));
    }
}

fn check_lists(api: &Api, is_admin: bool, names: &Names) {
    let (document, mut long_lists) = (api.read("/v1/openapi.json"), 0);
    for list in lists(&document) {
        for request in requests(list.path, is_admin, names) {
            let is_reordered =
                is_admin && IN_STORAGE_ORDER.iter().any(|it| request.starts_with(it));
            // Background jobs may add to a list between the two readings.
            let items = wait_for(&request, || {
                let (mut whole, mut single) = (Vec::new(), Vec::new());
                walk(api, &request, &list.field, |page| whole.extend_from_slice(page));
                walk(api, &format!("{request}limit=1&"), &list.field, |page| {
                    assert!(page.len() <= 1, "{request}: {page:?}");
                    single.extend_from_slice(page);
                });
                if is_reordered {
                    whole.sort_by_key(Value::to_string);
                    single.sort_by_key(Value::to_string);
                }
                (whole == single).then_some(whole)
            });
            long_lists += usize::from(items.len() > 1);
            for item in items.iter().filter(|_| list.holds_objects()) {
                assert!(STANDARD.iter().all(|it| !item[*it].is_null()), "{request}: {item}");
            }
            let (status, page) = api.get(&format!("{request}limit=0"));
            if list.path == "/v1/requests" || is_admin && ALLOW_ZERO.contains(&list.path) {
                assert_eq!([&page[&list.field], &page["next"]], [&json!([]), &Value::Null]);
            } else {
                assert!(matches!(status, 400 | 404), "{request}limit=0: {page}");
            }
            for wrong in ["limit=many", "after=%00"] {
                let (status, problem) = api.get(&format!("{request}{wrong}"));
                assert!(matches!(status, 400 | 404), "{request}{wrong}: {problem}");
            }
        }
    }
    assert!(long_lists >= 20, "only {long_lists} lists had a second page");
}

#[test]
fn every_list_gives_the_same_items_page_by_page() {
    at_bank(|bank| {
        let (own, names) = seed(bank);
        check_lists(&own, false, &names);
        check_lists(&bank.staff, true, &names);

        // A cursor outlives the items of its page, and a list that took no parameters ignores others.
        let mut removed = 0;
        walk(&own, "/v1/contacts?other=1&limit=1&", "contacts", |page| {
            own.ok("/v1/contacts/remove", &json!({ "account": page[0]["id"] }));
            removed += 1;
        });
        assert_eq!((removed, own.read("/v1/contacts")), (2, json!({ "contacts": [] })));

        // Creation times are recorded once, and a change request's result has the fields too.
        let (key, account) =
            (own.read("/v1/keys")["keys"][0].take(), format!("/v1/accounts/{}", names["OWN"]));
        let opened = own.read(&account)["created_at"].take();
        assert!(opened.as_u64().unwrap() <= key["made"].as_u64().unwrap());
        advance(&bank.staff, DAY);
        let login = json!({ "phone": "+2348035550001", "password": PASSWORD });
        let own = own.with_token(text(&bank.public.ok("/v1/logins", &login)["token"]));
        let rotated = own.ok(&format!("/v1/keys/{}/rotate", text(&key["id"])), &json!({}));
        assert_ne!(rotated["made"], key["made"]);
        assert_eq!(
            [&rotated["created_at"], &rotated["expires_at"]],
            [&key["made"], &rotated["ends"]]
        );
        let reviewer = member(&bank.staff, "rita", "reviewer");
        let rename =
            deed(&reviewer, &format!("{account}/name"), json!({ "name": "Amina" }), "Typo");
        assert_eq!(
            STANDARD.map(|it| rename["answer"][it].clone()),
            [json!(names["OWN"]), json!("open"), opened]
        );
    });
}

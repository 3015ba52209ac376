//! Pagination of list endpoints.

use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{Setup, open};
use serde_json::{Value, json};

/// Fetches every row of a list, with a page size of one.
fn one_by_one(api: &Api, path: &str, name: &str) -> Vec<Value> {
    let (mut rows, mut after) = (Vec::new(), String::new());
    loop {
        let part = api.read(&format!("{path}?limit=1{after}"));
        let [row] = &part[name].as_array().unwrap()[..] else { panic!("{part}") };
        rows.push(row.clone());
        let Some(next) = part["next"].as_str() else { return rows };
        after = format!("&after={next}");
    }
}

#[test]
fn paginated_lists_return_same_rows_as_unpaginated() {
    Setup::default().run(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000);
        let (ravi, _) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        for n in 1..4 {
            let ask = json!({ "from": "+919876543210", "amount_minor": n });
            assert_eq!(ravi.move_by(&n.to_string(), "/v1/requests", &ask).0, 200);
            let paper = json!({ "name": format!("Guest {n}"), "limit_minor": 0 });
            bank.ok("/v1/invitations", &paper);
            let phone = format!("+91 98765 4322{n}");
            let applies = json!({ "name": "Chandra", "phone": phone, "currency": "INR" });
            people.ok("/v1/customers", &applies);
        }
        let (payee, _) = open(bank, "Binu", 22, 1_000, 500);
        for seed in [31, 32, 33] {
            let (mut cheat, _) = open(bank, "Cheat", seed, 1_000, 1_000);
            let before = cheat.log.clone();
            let first = cheat.pay(&payee, 100);
            cheat.log = before;
            bank.submit(&[first.item, cheat.pay(&payee, 200).item]);
        }
        for (api, path, name) in [
            (&asha, "/v1/requests", "requests"),
            (bank, "/v1/invitations", "invitations"),
            (bank, "/v1/holders", "holders"),
            (bank, "/v1/cases", "cases"),
        ] {
            let all = api.read(path);
            let rows = all[name].as_array().unwrap();
            assert_eq!((rows.len(), &all["next"]), (3, &Value::Null), "{all}");
            assert_eq!(&one_by_one(api, path, name), rows);
            assert_eq!(api.get(&format!("{path}?after=nobody")).0, 404);
        }
    });
}

//! What an API key or a member of staff has set up stops when they are revoked.

use super::{Site, act, choose, text};
use crate::client::Api;
use crate::desk::newcomers::join;
use crate::desk::{agree, deed, member};
use crate::safeguards::all_scopes;
use serde_json::{Value, json};

#[test]
fn revocation_stops_what_the_credential_set_up_also_after_restore() {
    let mut site = Site::new();
    let (bank, people) = (site.bank(), site.people.clone());
    let [(shop, a), (_, b), (_, c), (_, d)] = site.customers(0);
    let receiver = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let hook = |by: &Api, name: &str| {
        let url = format!("http://{}/{name}", receiver.local_addr().unwrap());
        by.ok("/v1/webhooks", &json!({ "url": url }))
    };
    let [leaked, rotated, of_shop] = [&bank, &bank, &shop].map(all_scopes);
    hook(&leaked.0, "leaked");
    hook(&of_shop.0, "of-shop");
    let kept = [hook(&rotated.0, "rotated"), hook(&bank, "operator"), hook(&shop, "shop")];
    let mut kept = kept.map(|it| text(&it["id"]).to_owned());
    kept.sort();
    assert!(hook(&leaked.0, "operator")["secret"].is_null());

    let [ravi, sita] =
        [("ravi", "reviewer"), ("sita", "support")].map(|(login, role)| member(&bank, login, role));
    let reset = |holder: &str| format!("/v1/holders/{holder}/link");
    let links = [
        act(&leaked.0, &reset(&a)),
        deed(&ravi, &reset(&b), json!({}), "Forgotten")["answer"].take(),
        agree(&ravi, &deed(&sita, &reset(&c), json!({}), "Forgotten")).1["answer"].take(),
    ];
    let guest = json!({ "name": "Guest", "limit_minor": 0 });
    let invitations = [
        leaked.0.ok("/v1/invitations", &guest),
        deed(&ravi, "/v1/invitations", guest.clone(), "New")["answer"].take(),
    ];
    let (valid_link, valid) =
        (act(&rotated.0, &reset(&d)), rotated.0.ok("/v1/invitations", &guest));
    let large = json!({ "amount_minor": 2_000_000 });
    let pending = deed(&ravi, &format!("/v1/accounts/{a}/fund"), large, "Cash");
    assert_eq!(pending["status"], "waits");
    site.back_up();

    act(&bank, &format!("{}/end", leaked.1));
    act(&shop, &format!("{}/end", of_shop.1));
    act(&bank, "/v1/staff/ravi/end");
    bank.ok(&format!("{}/rotate", rotated.1), &json!({ "overlap_s": 0 }));
    assert_eq!([choose(&people, &valid_link).0, join(&bank, &people, &valid, 20).0], [200; 2]);

    site.survives(|bank, _| {
        let hooks = bank.read("/v1/webhooks")["webhooks"].take();
        let id = |it: &Value| text(&it["id"]).to_owned();
        let mut ids = Vec::from_iter(hooks.as_array().unwrap().iter().map(id));
        ids.sort();
        assert_eq!(ids, kept);
        assert_eq!(links.each_ref().map(|it| choose(&people, it).0), [404; 3]);
        let joined = invitations.each_ref().map(|it| join(bank, &people, it, 21).1["code"].take());
        assert_eq!(joined, ["invitation-over"; 2]);
        assert_eq!(
            bank.read(&format!("/v1/change-requests/{}", id(&pending)))["status"],
            "declined"
        );
    });
}

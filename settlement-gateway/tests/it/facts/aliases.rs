//! A restore neither reactivates a revoked or used payment alias nor makes its handle available
//! again.

use super::{Site, text};
use crate::aliases::{create, pay, preview, revoke, rotate};
use serde_json::json;

#[test]
fn aliases_survive_a_restore() {
    let mut site = Site::new();
    let [(owner, _), (payer, _)] = site.customers(1_000);
    let [revoked, old] = ["marigold", "jasmine"].map(|it| create(&owner, &json!({ "handle": it })));
    site.back_up();

    revoke(&owner, &revoked);
    let new = rotate(&owner, &old, "r");
    create(&owner, &json!({ "handle": "hibiscus", "scope": "once" }));
    let paid = pay(&payer, "k", "@hibiscus", 10);
    site.survives(|_, _| {
        for (handle, code) in
            [("@marigold", "alias-ended"), ("@jasmine", "alias-ended"), ("@hibiscus", "alias-used")]
        {
            assert_eq!(pay(&payer, "new", handle, 1)["code"], code);
            let (_, claimed) = payer.move_by("k", "/v1/aliases", &json!({ "handle": handle }));
            assert_eq!(claimed["code"], "alias-taken");
        }
        assert_eq!(preview(&payer, text(&new["handle"]))["name"], "Lakshmi");
        assert_eq!(text(&pay(&payer, "k", "@hibiscus", 10)["id"]), text(&paid["id"]));
        assert_eq!(owner.read("/v1/aliases")["aliases"].as_array().unwrap().len(), 2);
    });
    site.assert_journal_lacks(&["marigold", "jasmine", "hibiscus"]);
}

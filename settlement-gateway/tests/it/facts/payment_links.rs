//! A restore does not reactivate a used or deactivated payment link.

use super::Site;
use crate::checkout::{deactivate, id, pay, start};
use serde_json::json;

#[test]
fn payment_links_stay_closed_after_a_restore() {
    let mut site = Site::new();
    let [(shop, _), (payer, _)] = site.customers(1_000);
    let body = json!({ "single_use": true, "description": "marigold" });
    let create = |key: &str| shop.move_by(key, "/v1/payment-links", &body).1;
    let [used, closed] = ["used", "closed"].map(create);
    site.back_up();

    let newer = create("newer");
    deactivate(&shop, &closed);
    for link in [&used, &newer] {
        assert_eq!(pay(&payer, &start(&payer, link, "k", 10))["status"], "paid");
    }
    site.survives(|_, _| {
        assert_eq!(id(&create("newer")), id(&newer));
        for (link, code) in
            [(&used, "link-completed"), (&newer, "link-completed"), (&closed, "link-inactive")]
        {
            assert_eq!(start(&payer, link, "again", 20)["code"], code);
        }
    });
    site.assert_journal_lacks(&["marigold"]);
}

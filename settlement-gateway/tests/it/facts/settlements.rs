//! Settlement reports after a restore.

use super::Site;
use crate::gateway::set_midday_zone;
use crate::settlements::{reconciled, sell, send, takings};
use serde_json::json;

#[test]
fn sales_made_after_backup_keep_their_till_on_restore() {
    let mut site = Site::new();
    site.stop();
    set_midday_zone(&site.dir());
    site.start();
    let [(shop, _), (asha, _)] = site.customers(10_000);
    let old = send(&shop, "/v1/tills", json!({ "name": "Old" }));
    let first = sell(&shop, &asha, json!({ "amount_minor": 700, "till": old }));
    site.back_up();
    let new = send(&shop, "/v1/tills", json!({ "name": "New" }));
    let held =
        sell(&shop, &asha, json!({ "amount_minor": 900, "till": new, "capture_method": "manual" }));
    send(&shop, &format!("/v1/orders/{held}/capture"), json!({ "amount_minor": 600 }));
    send(&shop, &format!("/v1/orders/{first}/refunds"), json!({ "amount_minor": 200 }));
    let public = site.people.with_token("");
    site.survives(|_, _| {
        let login = public
            .ok("/v1/logins", &json!({ "phone": super::phone(0), "password": super::PASSWORD }));
        let today = &reconciled(&public.with_token(super::text(&login["token"])))[0];
        assert_eq!([&*old, &new, ""].map(|it| takings(today, it)), [[700, 200], [600, 0], [0, 0]]);
    });
}

//! Operator commands performed from the back office, as change requests.

use crate::desk::{agree, deed, member};
use crate::gateway::{Setup, audited, open};
use hundi_node::container;
use serde_json::json;

#[test]
fn operator_commands_are_available_as_change_requests() {
    Setup::default().run(|api, _| {
        let (mut asha, account) = open(api, "Asha", 11, 5_000_000, 5_000);
        let (ravi, other) = open(api, "Ravi", 12, 1_000, 500);
        let [clerk, sita, anil] = [("meera", "support"), ("sita", "reviewer"), ("anil", "admin")]
            .map(|(login, role)| member(api, login, role));
        assert_eq!(sita.read("/v1/promises")["currencies"], json!({ "INR": 5_500 }));

        // Link two related accounts.
        let link = format!("/v1/accounts/{account}/links");
        let linked = deed(&sita, &link, json!({ "account": other }), "one family");
        assert_eq!((&linked["status"], &linked["name"]), (&json!("done"), &json!("Asha")));
        assert_eq!(sita.read(&format!("/v1/accounts/{other}"))["links"], json!([account]));

        // A bearer grant takes money out of the account, so above the threshold it needs a second
        // approver, even when split up.
        let voucher = |minor: u64| {
            let author = asha.author.to_string();
            let body = json!({ "account": account, "author": author, "limit_minor": minor, "bearer": true });
            deed(&sita, "/v1/grants", body, "a wedding")
        };
        let first = voucher(600_000);
        assert_eq!((&first["status"], &first["answer"]["serial"]), (&json!("done"), &json!(2)));
        assert_eq!(voucher(600_001)["status"], "waits", "12,000.01 in all");
        assert_eq!(sita.read("/v1/promises")["currencies"]["INR"], 605_500);

        // Exporting all customer names needs a reason and an admin's approval.
        let export = deed(&clerk, "/v1/accounts/export", json!({}), "end of the day");
        assert_eq!(export["status"], "waits");
        let (_, agreed) = agree(&anil, &export);
        assert_eq!(agreed["answer"], json!({ "accounts": 2 }), "{agreed}");

        // A file of payments from a phone is previewed, then imported. A second import changes
        // nothing.
        let made = [100, 200].map(|minor| asha.pay(&ravi, minor));
        let items = made.each_ref().map(|made| &*made.item);
        let file = container::encode(items).unwrap();
        assert_eq!(clerk.upload("/v1/entries/read", b"a picture").0, 400);
        let (status, read) = clerk.upload("/v1/entries/read", &file);
        assert_eq!((status, &read["items"], &read["entries"]), (200, &json!(2), &json!(2)), "{read}");
        assert_eq!((&read["whole"], api.get(&format!("/v1/entries/{}", made[0].id)).0), (&json!(true), 404));
        let take = |why: &str| deed(&clerk, "/v1/entries/take", json!({ "file": read["file"] }), why);
        assert_eq!(take("brought by Asha")["answer"], json!({ "counts": { "accepted": 2 }, "open": [] }));
        assert_eq!(take("once more")["answer"]["counts"], json!({ "duplicate": 2 }));
        let (_, cut) = clerk.upload("/v1/entries/read", &file[..file.len() - 40]);
        assert_eq!((&cut["whole"], &cut["items"]), (&json!(false), &json!(1)), "{cut}");

        // A frozen phone no longer counts towards the bank's offline exposure.
        deed(&clerk, "/v1/freezes", json!({ "author": asha.author.to_string(), "reason": "lost" }), "lost");
        assert_eq!(sita.read("/v1/promises")["currencies"]["INR"], 500);

        let long = json!({ "label": "नीला फ़ोन ".repeat(15) });
        let label = deed(&clerk, &format!("/v1/devices/{}/label", ravi.author), long, "two phones");
        let detail = "this label is too long: only the first 128 characters fit";
        assert_eq!(label["problem"]["detail"], detail);
        audited(api);
    });
}

//! The text and the discount of orders and payment links, and their previews in messengers.

use super::{Order, outcome};
use crate::checkout::{deactivate, id, start};
use crate::gateway::balance;
use crate::policy::{FUNDS, at_bank};
use serde_json::json;

#[test]
fn ordinary_text_and_discounts_reach_checkout_previews_and_statements() {
    at_bank(|bank| {
        let [shop, asha] = bank.wallets(["Tea & <Co>", "Asha"]);
        let longest = "क".repeat(2_048);
        for (typed, description, memo) in [
            ("Tea\r\nCake\tx2\n", "Tea\nCake x2", "Tea Cake x2"),
            ("\u{202b}شاي\u{200f}!\u{202c}", "شاي\u{200f}!", "شاي!"),
            ("क्\u{200d}ष\u{a0}\u{200c}1", "क्\u{200d}ष\u{a0}\u{200c}1", "क्\u{200d}ष\u{a0}\u{200c}1"),
            (longest.as_str(), longest.as_str(), &longest[..140 * 3]),
        ] {
            let order = Order::with(&shop.api, json!({ "description": typed }));
            assert_eq!(order.read()["description"], description);
            let payment = order.payment(&asha.api);
            assert_eq!(asha.api.read(&format!("/v1/payments/{payment}"))["memo"], memo);
        }

        let items = vec![json!({ "name": "क".repeat(250), "amount_minor": 10 }); 100];
        let discount = json!({ "name": "DIWALI", "amount_minor": 150 });
        let body = json!({ "items": items, "discount": discount, "description": "\"Assam\"\n<b>" });
        for (field, value, code) in [
            ("description", json!("a\u{7}b"), "description"),
            ("description", json!(format!("{longest}क")), "description"),
            ("amount_minor", json!(1_000), "amount"),
            ("discount", json!({ "amount_minor": 1_000 }), "discount"),
            ("items", json!([]), "discount"),
            (
                "items",
                json!([{ "name": "Tea", "quantity": 2, "amount_minor": u64::MAX }]),
                "amount",
            ),
            ("questions", json!({ "note": { "label": "a\nb" } }), "questions"),
        ] {
            let mut body = body.clone();
            body[field] = value;
            for path in ["/v1/orders", "/v1/payment-links"] {
                assert_eq!(outcome(shop.api.post(path, &body)), code, "{path} {field}");
            }
        }
        let link = shop.api.ok("/v1/payment-links", &body);
        let view = start(&bank.public, &link, "k", 850);
        let order = Order { shop: shop.api.clone(), id: id(&view).to_owned() };
        assert_eq!(
            [&link["discount"], &view["discount"], &order.read()["discount"]],
            [&discount; 3]
        );
        assert_eq!([order.pay(&asha.api), order.refund("r", Some(851))], ["paid", "returned"]);
        assert_eq!(balance(&bank.staff, &shop.account), FUNDS + 4_850);

        let page = |path: String| String::from_utf8(bank.public.download(&path)).unwrap();
        for path in [format!("/pay/{}.", id(&link)), format!("/checkout/{}", order.id)] {
            let page = page(path);
            for tag in [
                "<title>Tea &amp; &lt;Co&gt; · 8.50 INR</title>",
                r#"<meta property="og:description" content="&quot;Assam&quot; &lt;b&gt;">"#,
            ] {
                assert!(page.contains(tag), "{page}");
            }
        }
        assert!(page(format!("/pay/{}", "0".repeat(32))).contains("<title>Checkout</title>"));
        deactivate(&shop.api, &link);
        assert!(page(format!("/pay/{}", id(&link))).contains("<title>Checkout</title>"));
    });
}

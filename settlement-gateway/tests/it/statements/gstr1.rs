//! Export of a shop's sales as GSTR-1, India's goods and services tax (GST) return.

use super::{content, label, line, pay, refund, run, send, text, wallet};
use serde_json::{Value, json};

const GSTIN: &str = "27AAPFU0939F1ZV";

#[test]
fn tax_return_reports_net_sales_by_state_and_rate() {
    run(|bank, public| {
        let [(asha, hers, _), (shop, till, _)] =
            [("Asha", 11), ("Shop", 12)].map(|(name, seed)| wallet(bank, public, name, seed));
        let month = text(&bank.read("/v1/days")["today"])[..7].to_owned();
        let gstr1 = |period: &str| shop.get(&format!("/v1/business/gstr1?period={period}")).1;
        assert_eq!(gstr1(&month)["code"], "no-gstin");
        for gstin in ["27AAPFU0939F1ZW", "27AAPFU9039F1ZV", "", "२७AAPFU0939"] {
            assert_eq!(
                shop.post("/v1/business", &json!({ "gstin": gstin })).1["code"],
                "bad-gstin"
            );
        }
        assert_eq!(shop.post("/v1/business", &json!({ "gst_rate_bp": 18 })).1["code"], "bad-rate");
        shop.ok("/v1/business", &json!({ "gstin": " 27aapfu 0939f1zv", "gst_rate_bp": 1_800 }));
        assert_eq!(shop.read("/v1/business")["gstin"], GSTIN);

        for (minor, body) in [
            (10_100, json!({})),
            (2_200, json!({ "gst_rate_bp": 500, "place_of_supply": "7" })),
            (1_150, json!({ "gst_rate_bp": 0 })),
            (3_000, json!({ "treatment": "personal" })),
            (4_000, json!({ "treatment": "invoiced" })),
        ] {
            refund(&shop, &pay(&asha, &till, minor), minor / 50);
            label(&shop, "business", &line(&shop, "business", minor as i64), body);
        }
        // Neither a supplier's refund nor a friend's share of a split bill counts as a sale.
        refund(&asha, &pay(&shop, &hers, 600), 600);
        let shares = [&hers, &till].map(|it| json!({ "from": it, "amount_minor": 250 }));
        shop.ok(
            "/v1/holds",
            &json!({ "reference": "d1".repeat(16), "to": till, "shares": shares }),
        );
        send(
            &asha,
            &format!(
                "/v1/requests/{}/accept",
                text(&asha.read("/v1/requests")["requests"][0]["id"])
            ),
            json!({}),
        );
        assert_eq!(
            [&line(&shop, "business", 250)["flow"], &line(&asha, "combined", -250)["flow"]],
            ["other", "spending"]
        );

        let report = gstr1(&month);
        assert_eq!(
            [&report["sales_minor"], &report["tax_minor"], &report["invoiced_minor"]],
            [13_181, 1_613, 3_920]
        );
        let expected = json!({
            "gstin": GSTIN, "fp": format!("{}{}", &month[5..], &month[..4]), "version": "GST3.1.6", "hash": "hash",
            "b2cs": [
                { "sply_ty": "INTER", "rt": 5, "typ": "OE", "pos": "07", "txval": 20.53, "iamt": 1.03, "csamt": 0 },
                { "sply_ty": "INTRA", "rt": 18, "typ": "OE", "pos": "27", "txval": 83.88, "camt": 7.55, "samt": 7.55, "csamt": 0 },
            ],
            "nil": { "inv": [{ "sply_ty": "INTRAB2C", "nil_amt": 11.27, "expt_amt": 0, "ngsup_amt": 0 }] },
        });
        assert_eq!(serde_json::from_str::<Value>(&content(&report["file"])).unwrap(), expected);
        assert!(content(&gstr1("2020-04-01_2020-06-30")["file"]).contains(r#""fp":"062020""#));
        for period in ["2020", "2020-04-02", "2020-05-01_2020-07-31"] {
            assert_eq!(gstr1(period)["code"], "bad-period", "{period}");
        }
    });
}

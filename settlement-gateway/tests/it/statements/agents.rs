//! Cash at a village agent, in statements, reports, risk scores and the agent's position.

use super::{flows, items, line, run, summary, text, wallet};
use crate::advances::set;
use crate::covers::provision;
use crate::devices::ask_by;
use crate::gateway::{DAY, advance};
use crate::mail::news;
use serde_json::json;

#[test]
fn payments_count_as_cash_while_the_account_is_an_agent() {
    run(|bank, public| {
        let [(asha, hers, mut phone), (meena, account, mut agent)] =
            [("Asha", 11), ("Meena", 12)].map(|(name, seed)| wallet(bank, public, name, seed));
        meena.ok("/v1/business", &json!({ "gstin": "27AAPFU0939F1ZV", "gst_rate_bp": 0 }));
        bank.submit(&[phone.pay(&agent, 100).item]);
        advance(bank, 2);
        assert_eq!(set(bank, &agent, json!({ "agent": true })).0, 409, "an agent needs cover");
        provision(bank, 2_000);
        let cover = set(bank, &agent, json!({ "ceiling_minor": 2_000, "agent": true })).1;
        assert!(cover["is_agent"] == true && news(public, &agent).is_agent, "{cover}");

        let out = phone.pay(&agent, 2_000);
        bank.submit(&[out.item, agent.pay(&phone, 700).item]);
        bank.submit(&[agent.refund(&phone, out.id, 500, true).item]);
        advance(bank, 2);
        assert_eq!(set(bank, &agent, json!({ "agent": false })).1["ceiling_minor"], 2_000);
        assert!(!news(public, &agent).is_agent);
        bank.submit(&[phone.pay(&agent, 30).item]);

        assert_eq!(flows(&summary(&asha, "combined")), [0, 130, 0, 100_000 - 800, 0, 0]);
        assert_eq!(flows(&summary(&meena, "business")), [130, 0, 0, 100_000 + 800, 0, 0]);
        let kinds =
            [-100, -2_000, 500].map(|it| line(&asha, "combined", it)["line"]["kind"].take());
        assert_eq!(kinds, ["payment", "agent", "refund"]);
        let month = text(&bank.read("/v1/days")["today"])[..7].to_owned();
        assert_eq!(meena.read(&format!("/v1/business/gstr1?period={month}"))["sales_minor"], 130);
        assert_eq!(meena.read("/v1/settlements/today")["gross_minor"], 130);
        let inputs = bank.read(&format!("/v1/accounts/{hers}/risk"))["inputs"].take();
        assert_eq!(items(&inputs).iter().find(|it| it["input"] == "payments").unwrap()["value"], 2);

        for (path, list) in [("/v1/account/payments", "payments"), ("/v1/account", "lines")] {
            let page = ask_by(public, &phone, path, None).1;
            let cash = items(&page[list]).iter().filter(|it| it["is_cash"] == true);
            assert_eq!(cash.count(), 3, "{page}");
        }
        let cash = json!({ "paid_out_minor": 1_500, "taken_in_minor": 700 });
        let position = bank.read("/v1/agents")["agents"][0].take();
        let fields = ["id", "status", "today", "total", "balance_minor"];
        assert_eq!(
            json!(fields.map(|it| &position[it])),
            json!([account, "ended", cash, cash, 100_930])
        );
        advance(bank, DAY);
        let position = bank.read("/v1/agents")["agents"][0].take();
        assert_eq!(
            json!([position["today"]["paid_out_minor"], position["total"]]),
            json!([0, cash])
        );
    });
}

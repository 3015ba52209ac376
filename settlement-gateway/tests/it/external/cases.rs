//! What happens after a payment has ended, and the cases for what cannot be booked.

use super::seeded::site::{Loss, Site};
use super::{
    Bank, Customer, FUNDS, Providers, at_bank, behave, path, post_webhook, reference, withdrawal,
};
use crate::client::Api;
use crate::command_line::{fails, json};
use crate::desk::{deed, member};
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, audited, balance, midday_zone, until};
use calamine::{Reader, Xlsx};
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::Behaviour::{Normal, StayPending};
use hundi_rails::simulator::Simulator;
use hundi_rails::{Money, Status};
use serde_json::{Value, json};
use std::io::Cursor;

/// A deposit of 1,000 NGN with its fee, which is what the provider collects.
const COLLECTED: u64 = 101_400;

fn deposit(staff: &Api, customer: &Customer, provider: &Simulator) -> Value {
    let started = customer.pay(&json!({ "type": "deposit", "amount_minor": 100_000 }), false);
    let payment = until(&customer.api, &path(&started), |it| it["checkout_url"].is_string());
    provider.pay_checkout(reference(&payment), None);
    staff.ok(&format!("{}/refresh", path(&payment)), &json!({}));
    customer.reaches(&payment, "succeeded")
}

/// Starts a payout that stays pending, and waits until the provider has it.
fn pending_payout(bank: &Bank, customer: &Customer, allow_fallback: bool) -> Value {
    let provider = &bank.providers.flutterwave;
    behave(provider, StayPending, Normal);
    let payment = customer.pay(&withdrawal(50_000), allow_fallback);
    wait_for("the submission", || provider.payments().pop());
    behave(provider, Normal, Normal);
    payment
}

fn steps(payment: &Value) -> Vec<&str> {
    let all = payment["steps"].as_array().into_iter().flatten();
    all.map(|it| text(&it["type"])).filter(|it| *it != "charge").collect()
}

/// Lists the open cases about payments. A provider's balance is read in the background, and may add
/// one of its own.
fn open_cases(staff: &Api) -> Vec<Value> {
    let mut all = staff.read("/v1/rail-cases?status=open")["cases"].as_array().unwrap().clone();
    all.retain(|it| it["type"] != "balance");
    all
}

fn only_case(staff: &Api) -> Value {
    let mut all = open_cases(staff);
    assert_eq!(all.len(), 1, "{all:?}");
    all.remove(0)
}

fn case_path(case: &Value) -> String {
    format!("/v1/rail-cases/{}", text(&case["id"]))
}

/// Pays a checkout twice, and returns the payment and its case.
fn duplicate(bank: &Bank) -> (Value, Value) {
    let provider = &bank.providers.flutterwave;
    let payment = deposit(&bank.staff, &bank.customer(&["NGN"]), provider);
    provider.pay_checkout(reference(&payment), None);
    assert_eq!(bank.differences(), ["duplicate"]);
    (payment, only_case(&bank.staff))
}

#[test]
fn chargeback_webhook_debits_customer_once() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        let payment = deposit(&bank.staff, &amina, provider);
        let url = format!("{}/v1/rails/flutterwave/webhook", bank.public.base());
        provider.set_webhook_url(Some(&url));
        assert!(provider.chargeback(reference(&payment), 40_000, Status::Succeeded));
        until(&bank.staff, &path(&payment), |it| steps(it) == ["chargeback"]);
        let after = bank.balance(&amina);
        assert!(after < FUNDS + 100_000);
        assert!(bank.differences().is_empty());
        assert_eq!(steps(&bank.refresh_after(1, &payment)), ["chargeback"]);
        assert_eq!(bank.balance(&amina), after);
    });
}

#[test]
fn disputes_without_webhooks_are_found_and_polled() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        let [lost, won] = [0; 2].map(|_| deposit(&bank.staff, &amina, provider));
        for payment in [&lost, &won] {
            assert!(provider.chargeback(reference(payment), COLLECTED, Status::Pending));
        }
        assert_eq!(bank.differences(), ["unresolved"; 2]);
        let cases = open_cases(&bank.staff);
        assert_eq!(Vec::from_iter(cases.iter().map(|it| &it["type"])), ["dispute"; 2]);
        assert_eq!(bank.balance(&amina), FUNDS + 200_000);

        provider.chargeback(reference(&lost), COLLECTED, Status::Succeeded);
        provider.chargeback(reference(&won), COLLECTED, Status::Failed);
        advance(&bank.staff, 900);
        wait_for("the poll", || open_cases(&bank.staff).is_empty().then_some(()));
        assert_eq!(steps(&bank.staff.read(&path(&lost))), ["chargeback"]);
        assert!(steps(&bank.staff.read(&path(&won))).is_empty());
        let case = cases.iter().find(|it| it["payment"] == won["id"]).unwrap();
        assert_eq!(bank.staff.read(&case_path(case))["resolution"], "not_returned");
    });
}

#[test]
fn staff_refresh_books_reversal() {
    at_bank(|bank| {
        let amina = bank.customer(&["NGN"]);
        let payment = amina.reaches(&amina.pay(&withdrawal(50_000), false), "succeeded");
        assert!(bank.providers.flutterwave.settle(reference(&payment), Status::Failed));
        assert_eq!(steps(&bank.refresh_after(1, &payment)), ["reversal"]);
        assert_eq!((bank.balance(&amina), bank.differences().len()), (FUNDS, 0));
    });
}

#[test]
fn payout_retried_at_provider_is_debited_again() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        let payment = pending_payout(bank, &amina, false);
        provider.settle(reference(&payment), Status::Failed);
        bank.refresh_after(1, &payment);
        amina.reaches(&payment, "failed");
        assert_eq!(bank.balance(&amina), FUNDS);

        assert!(provider.retry(reference(&payment)));
        assert!(bank.differences().is_empty());
        assert_eq!(steps(&amina.reaches(&payment, "succeeded")), ["reinstatement"]);
        assert_eq!(bank.balance(&amina), FUNDS - 51_075);
    });
}

#[test]
fn retry_after_fallback_is_a_case_until_its_loss_is_booked() {
    at_bank(|bank| {
        let (amina, provider) = (bank.customer(&["NGN"]), &bank.providers.flutterwave);
        let payment = pending_payout(bank, &amina, true);
        provider.settle(reference(&payment), Status::Failed);
        bank.refresh_after(1, &payment);
        assert_eq!(amina.reaches(&payment, "succeeded")["actual_rail"], "instant");
        let before = bank.balance(&amina);

        assert!(provider.retry(reference(&payment)));
        let webhook = provider.webhook(reference(&payment), Status::Succeeded, true);
        assert_eq!(post_webhook(bank.public.base(), "flutterwave", &webhook), 200);
        let case = wait_for("the case", || open_cases(&bank.staff).pop());
        assert_eq!(case["type"], "paid_on_other_rail");

        let loss = json!({
            "rail": "flutterwave", "type": "loss", "currency": "NGN", "amount_minor": 50_000,
            "provider_reference": case["reference"],
        });
        assert_eq!(bank.staff.move_by("loss", "/v1/rail-bookings", &loss).0, 200);
        assert_eq!(bank.staff.read(&case_path(&case))["resolution"], "rail_booking");
        assert_eq!((bank.balance(&amina), bank.differences().len()), (before, 0));
    });
}

#[test]
fn case_closes_with_reason_and_reopens_on_change() {
    at_bank(|bank| {
        let (payment, case) = duplicate(bank);
        assert_eq!(bank.differences(), ["duplicate"]);
        assert_eq!(only_case(&bank.staff)["id"], case["id"]);
        assert_eq!(case["payment"], payment["id"]);

        let close = format!("/v1/rail-cases/{}/close", text(&case["id"]));
        assert_eq!(bank.staff.post(&close, &json!({ "reason": " " })).0, 400);
        assert_eq!(bank.staff.get(&format!("/v1/rail-cases/{}", "1".repeat(32))).0, 404);
        let reviewer = member(&bank.staff, "rita", "reviewer");
        assert_eq!(deed(&reviewer, &close, json!({}), "Repaid in cash")["status"], "done");
        let closed = bank.staff.ok(&close, &json!({ "reason": "Once more" }));
        assert_eq!(
            ["status", "closed_by", "reason"].map(|it| text(&closed[it])),
            ["closed", "rita", "Repaid in cash"]
        );
        assert!(bank.differences().is_empty());

        bank.providers.flutterwave.pay_checkout(reference(&payment), None);
        assert_eq!(bank.differences(), ["duplicate"]);
        let reopened = only_case(&bank.staff);
        assert_eq!(reopened["id"], case["id"]);
        assert_eq!(reopened["provider_minor"], 3 * COLLECTED);
    });
}

#[test]
fn erased_case_notes_stay_erased() {
    at_bank(|bank| {
        let (payment, case) = duplicate(bank);
        let (account, close) = (text(&case["account"]), format!("{}/close", case_path(&case)));
        assert_eq!(bank.staff.ok(&close, &json!({ "reason": "zqrepaid" }))["reason"], "zqrepaid");
        let cash = json!({ "kind": "withdraw", "account": account, "amount_minor": FUNDS + 100_000, "reference": "0c".repeat(16) });
        bank.staff.ok("/v1/operations", &cash);
        for verb in ["close", "erase"] {
            bank.act(&format!("/v1/accounts/{account}/{verb}"));
        }
        let assert_erased = || {
            let shown = bank.staff.read(&case_path(&case));
            assert!(shown["reason"].is_null() && shown["provider_message"].is_null(), "{shown}");
        };
        assert_erased();
        assert!(!bank.staff.read("/v1/change-requests").to_string().contains("zqrepaid"));

        bank.providers.flutterwave.pay_checkout(reference(&payment), None);
        assert_eq!(bank.differences(), ["duplicate"]);
        assert_erased();
        assert_eq!(bank.staff.ok(&close, &json!({ "reason": "Repaid" }))["status"], "closed");
        assert_erased();
    });
}

#[test]
fn erasure_redacts_a_case_without_a_payment() {
    at_bank(|bank| {
        let new = json!({ "name": "Zqasha Patil", "currency": "INR" });
        let opened = bank.staff.ok("/v1/accounts", &new);
        let money = Money { currency: "INR".to_owned(), minor: 700 };
        bank.providers.instant.receive("nobody@sandbox", money);
        assert_eq!(bank.differences(), ["unknown_to_bank"]);
        let case = case_path(&only_case(&bank.staff));
        bank.staff.ok(&format!("{case}/close"), &json!({ "reason": "Repaid to Zqasha Patil" }));
        for verb in ["close", "erase"] {
            bank.act(&format!("/v1/accounts/{}/{verb}", text(&opened["account"])));
        }
        assert_eq!(bank.staff.read(&case)["reason"], "Repaid to (erased)");
        assert!(!bank.staff.read("/v1/change-requests").to_string().contains("Zqasha"));
    });
}

#[test]
fn refunded_duplicate_closes_its_case() {
    at_bank(|bank| {
        let (payment, case) = duplicate(bank);
        assert!(bank.providers.flutterwave.refund(reference(&payment), COLLECTED));
        assert!(bank.differences().is_empty());
        assert_eq!(bank.staff.read(&case_path(&case))["resolution"], "returned");
        assert!(steps(&bank.staff.read(&path(&payment))).is_empty());
    });
}

#[test]
fn day_close_and_workbook_name_open_cases() {
    at_bank(|bank| {
        let (_, case) = duplicate(bank);
        let day = midday_zone().moment(bank.clock.now())[..10].to_owned();
        advance(&bank.staff, DAY);
        // A day can be closed once the journal has a later entry.
        bank.customer(&["NGN"]);
        let close = format!("/v1/days/{day}/close");
        let open = bank.act(&close)["open_rail_cases"].take();
        let named = open["cases"].as_array().unwrap();
        assert!(named.iter().any(|it| it["id"] == case["id"]), "{open}");
        assert_eq!(open["count"], named.len());

        let file = bank.staff.download(&format!("/v1/audit/{day}.xlsx"));
        let mut workbook = Xlsx::new(Cursor::new(file)).unwrap();
        let [rails, sheet] =
            ["Rails", "Rail cases"].map(|it| workbook.worksheet_range(it).unwrap());
        assert!(rails.rows().flatten().any(|it| it.to_string().contains("Closing balance")));
        assert!(sheet.rows().flatten().any(|it| it.to_string().contains(text(&case["id"]))));
    });
}

#[test]
fn cases_survive_restore() {
    let mut site = Site::new(Clock::system(), "", true);
    let amina = site.customer(0, &["NGN"]);
    site.back_up();
    for _ in 0..2 {
        let payment = deposit(&site.staff(), &amina, &site.providers.flutterwave);
        site.providers.flutterwave.pay_checkout(reference(&payment), None);
    }
    assert_eq!(site.reconcile().len(), 2);
    let listed = json(&site.dir(), &["rail", "cases"]);
    let [closed, open] = [0, 1].map(|at| text(&listed["cases"][at]["id"]));
    fails(&site.dir(), &["rail", "close-case", "../x", "--reason", "Repaid"], 2, "rail cases");
    let done = json(&site.dir(), &["rail", "close-case", closed, "--reason", "Repaid"]);
    assert_eq!(done["status"], "closed");

    site.recover(Loss::CustomerDatabase);
    assert_eq!(only_case(&site.staff())["id"], open);
    assert_eq!(site.reconcile().len(), 1);
    assert_eq!(json(&site.dir(), &["rail", "cases", "--closed"])["cases"][0]["id"], closed);
    let day = json(&site.dir(), &["close-day", "2020-01-01"]);
    assert_eq!(day["open_rail_cases"]["cases"][0]["id"], open);
}

/// In the suite `postgres-api` the requests go to two gateways, and otherwise to one.
#[test]
fn racing_reconciliations_book_and_report_once() {
    let (dir, providers) = (tempfile::tempdir().unwrap(), Providers::start());
    let rails = Rails::read(&providers.write_settings(dir.path(), "")).unwrap();
    let clock = Clock::movable();
    let setup = Setup { clock: clock.clone(), rails, ..Setup::default() };
    setup.run_two(|[staff, other], [public, _]| {
        let (amina, provider) =
            (Customer::open(staff, &public, 0, &["NGN"]), &providers.flutterwave);
        let payout = amina.reaches(&amina.pay(&withdrawal(50_000), false), "succeeded");
        let twice = deposit(staff, &amina, provider);
        provider.settle(reference(&payout), Status::Failed);
        provider.pay_checkout(reference(&twice), None);

        let day = &json!({ "day": &midday_zone().moment(clock.now())[..10] });
        std::thread::scope(|scope| {
            for api in [staff, other] {
                scope.spawn(move || api.ok("/v1/rail-reconciliations", day));
            }
        });
        assert_eq!(steps(&other.read(&path(&payout))), ["reversal"]);
        assert_eq!(balance(staff, &amina.accounts[0]), FUNDS + 100_000);
        assert_eq!(only_case(staff)["id"], only_case(other)["id"]);
        audited(staff);
    });
}

//! Transfers from and to savings end exactly once, whatever the core does.

use super::{FRONTS, Front, SAVINGS, at_core, link, rupees, transfer};
use crate::events::text;
use crate::external::{Customer, FUNDS, path, reference};
use crate::gateway::{DAY, advance, midday_zone, until};
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::{Behaviour, CallKind};
use serde_json::json;

const DIRECTIONS: [&str; 2] = ["from_savings", "to_savings"];

#[test]
fn transfers_move_money_once_and_are_neither_income_nor_spending() {
    for front in FRONTS {
        at_core(front, "", |bank| {
            let amina = bank.member(1);
            let send = |key, direction, minor: u64| {
                let body = json!({ "direction": direction, "amount_minor": minor });
                amina.api.move_by(key, "/v1/savings/transfers", &body)
            };
            for (direction, minor) in DIRECTIONS.into_iter().zip([10_000, 2_500]) {
                let first = send(direction, direction, minor).1;
                let done = amina.reaches(&first, "succeeded");
                assert_eq!([&done["savings"], &done["to_name"]], [&json!(true), &json!("Savings")]);
                assert_eq!(send(direction, direction, minor).1["id"], first["id"]);
                assert_eq!(send(direction, direction, minor + 1).0, 422);
            }
            assert_eq!(bank.balances(&amina, 1), [FUNDS + 7_500, SAVINGS - 7_500]);
            let events = crate::events::all(&amina.api, "0", 100);
            let pull = &amina.api.read("/v1/external-payments")["payments"][1]["id"];
            let mut of_pull = events.iter().filter(|it| it["id"] == *pull);
            assert!(of_pull.all(|it| it["type"] != "payment.settled"), "{events:?}");
            let view = amina.api.read("/v1/statements/combined");
            let totals = &view["currencies"][0]["accounts"][0]["totals"];
            assert_eq!([&totals["income_minor"], &totals["spending_minor"]], [0, 0], "{view}");
            assert_eq!(transfer(&amina.api, "to_savings", 2 * FUNDS).1["code"], "funds");
            assert_eq!(transfer(&amina.api, "from_savings", 0).0, 400);
        });
    }
}

#[test]
fn transfer_is_pending_while_the_core_is_down_or_closing_its_day() {
    for front in FRONTS {
        at_core(front, "", |bank| {
            let amina = bank.member(1);
            bank.core.set_down(true);
            let [pull, push] = [("from_savings", 10_000), ("to_savings", 300)]
                .map(|(direction, minor)| transfer(&amina.api, direction, minor));
            assert_eq!([pull.0, push.0], [202; 2]);
            // Longer than other payments wait for a review, and more often than they are resent.
            for step in 0..12 {
                bank.core.set_down(step < 3);
                bank.core.set_closing(step >= 3);
                for it in [&pull.1, &push.1] {
                    assert_eq!(bank.refresh_after(1_000, it)["status"], "pending");
                }
            }
            assert_eq!(bank.balances(&amina, 1), [FUNDS - 300, SAVINGS]);
            bank.core.set_closing(false);
            assert_eq!([&pull.1, &push.1].map(|it| bank.outcome(it)), ["succeeded"; 2]);
            assert_eq!(bank.balances(&amina, 1), [FUNDS + 9_700, SAVINGS - 9_700]);
            assert_eq!(transfer(&amina.api, "from_savings", 1).0, 200);
        });
    }
}

#[test]
fn lost_reply_approval_and_short_balance_each_end_once() {
    for front in FRONTS {
        at_core(front, "from_savings_day_max = { INR = 90000 }\n", |bank| {
            let amina = bank.member(1);
            for behaviour in [Behaviour::LoseReply, Behaviour::LoseRequest, Behaviour::Delay] {
                for direction in DIRECTIONS {
                    let mut once = Some(behaviour);
                    bank.core.set_script(move |call| {
                        once.take_if(|_| call.kind == CallKind::Submit).unwrap_or(Behaviour::Normal)
                    });
                    assert_eq!(bank.outcome(&transfer(&amina.api, direction, 500).1), "succeeded");
                    bank.core.release_delayed();
                }
            }
            bank.core.set_approvals(true);
            for (approves, outcome) in [(true, "succeeded"), (false, "failed")] {
                let waiting = DIRECTIONS.map(|it| transfer(&amina.api, it, 700).1);
                assert_eq!(bank.refresh_after(7_200, &waiting[0])["status"], "pending");
                assert_eq!(bank.balances(&amina, 1), [FUNDS - 700, SAVINGS]);
                assert_eq!(bank.core.decide_all(approves), 2);
                assert_eq!(waiting.each_ref().map(|it| bank.outcome(it)), [outcome; 2]);
            }
            bank.core.set_approvals(false);
            let overdraft = transfer(&amina.api, "from_savings", SAVINGS + 1).1;
            assert_eq!([&overdraft["status"], &overdraft["reason"]], ["failed", "declined"]);
            assert_eq!(bank.balances(&amina, 1), [FUNDS, SAVINGS]);
            assert_eq!(
                transfer(&amina.api, "from_savings", SAVINGS).0,
                200,
                "one refusal is no outage"
            );
        });
    }
}

#[test]
fn staff_cannot_fail_a_transfer_that_awaits_the_cores_checker() {
    at_core(Front::Fineract, "", |bank| {
        let amina = bank.member(1);
        bank.core.set_approvals(true);
        let waiting = transfer(&amina.api, "to_savings", 700).1;
        assert_eq!(bank.refresh_after(4 * DAY, &waiting)["status"], "needs_review");
        let resolve = format!("{}/resolve", path(&waiting));
        assert_eq!(bank.staff.post(&resolve, &json!({ "outcome": "failed" })).0, 409);
        bank.core.decide_all(true);
        assert_eq!(bank.refresh_after(31, &waiting)["status"], "succeeded");
        assert_eq!(bank.balances(&amina, 1), [FUNDS - 700, SAVINGS + 700]);
    });
}

#[test]
fn transfer_that_the_cores_checker_deletes_needs_review_and_is_not_resent() {
    at_core(Front::Fineract, "", |bank| {
        let amina = bank.member(1);
        bank.core.set_approvals(true);
        let waiting = transfer(&amina.api, "to_savings", 700).1;
        assert_eq!(bank.refresh_after(31, &waiting)["status"], "pending");
        bank.core.delete_waiting();
        bank.core.set_approvals(false);
        assert_eq!(bank.outcome(&waiting), "needs_review");
        bank.staff.ok(&format!("{}/resolve", path(&waiting)), &json!({ "outcome": "failed" }));
        assert_eq!(bank.balances(&amina, 1), [FUNDS, SAVINGS]);
    });
}

#[test]
fn daily_cap_holds_under_a_race_and_pause_stops_pulls() {
    at_core(Front::Fineract, "from_savings_day_max = { INR = 100 }\n", |bank| {
        let amina = &bank.member(1).api;
        let answers = std::thread::scope(|scope| {
            [(); 6]
                .map(|()| scope.spawn(|| transfer(amina, "from_savings", 4_000)))
                .map(|it| it.join().unwrap())
        });
        assert_eq!(
            answers.iter().filter(|it| it.1["code"] == "savings-day").count(),
            4,
            "{answers:?}"
        );
        transfer(amina, "to_savings", 5_000);
        assert_eq!(amina.read("/v1/savings")["links"][0]["left_today_minor"], 2_000);

        let account = text(&amina.read("/v1/savings")["links"][0]["account"]).to_owned();
        bank.staff.ok(&format!("/v1/accounts/{account}/pause"), &json!({}));
        assert_eq!(transfer(amina, "from_savings", 1).1["code"], "paused");
    });
}

#[test]
fn pending_pull_is_not_sent_after_its_link_has_ended() {
    at_core(Front::Connector, "", |bank| {
        let amina = bank.member(1);
        bank.core.set_down(true);
        let pull = transfer(&amina.api, "from_savings", 900).1;
        bank.staff.ok(&format!("/v1/accounts/{}/unlink-savings", amina.accounts[0]), &json!({}));
        bank.core.set_down(false);
        assert_eq!(bank.outcome(&pull), "needs_review");
        assert!(bank.clock.now() < pull["created_at"].as_u64().unwrap() + DAY);
        assert_eq!(bank.balances(&amina, 1), [FUNDS, SAVINGS]);
    });
}

#[test]
fn transfer_undone_by_a_teller_is_reversed_days_later() {
    for front in FRONTS {
        at_core(front, "", |bank| {
            let amina = bank.member(1);
            let day = midday_zone().moment(bank.clock.now())[..10].to_owned();
            let both = [("from_savings", 900), ("to_savings", 200)].map(|(direction, minor)| {
                amina.reaches(&transfer(&amina.api, direction, minor).1, "succeeded")
            });
            advance(&bank.staff, DAY);
            until(&bank.staff, &format!("/v1/rail-reconciliations?day={day}"), |it| {
                it["reconciliations"][0]["checked"] == 2
            });
            assert!(both.iter().all(|it| bank.core.undo(reference(it))));
            advance(&bank.staff, 2 * DAY);
            for it in &both {
                until(&bank.staff, &path(it), |it| it["steps"][0]["type"] == "reversal");
            }
            assert_eq!(bank.balances(&amina, 1), [FUNDS, SAVINGS]);
            assert_eq!(bank.staff.read("/v1/rail-cases?status=open")["cases"], json!([]));
        });
    }
}

#[test]
fn transfer_undone_before_a_month_long_outage_is_reversed_afterwards() {
    at_core(Front::Fineract, "", |bank| {
        let amina = bank.member(1);
        let pull = amina.reaches(&transfer(&amina.api, "from_savings", 900).1, "succeeded");
        until(&bank.staff, "/v1/rail-reconciliations", |it| it["reconciliations"][6].is_object());
        assert!(bank.core.undo(reference(&pull)));
        bank.core.set_down(true);
        advance(&bank.staff, 30 * DAY);
        bank.core.set_down(false);
        wait_for("the reversal", || {
            advance(&bank.staff, 901);
            (bank.balances(&amina, 1) == [FUNDS, SAVINGS]).then_some(())
        });
    });
}

#[test]
fn sweep_runs_once_each_night_until_it_is_ended() {
    at_core(Front::Fineract, "", |bank| {
        let (shop, other) = (bank.member(1), bank.member(2));
        for (who, keep) in [(&shop, json!(40_000)), (&other, json!(0)), (&other, json!(null))] {
            let set = who.api.ok("/v1/savings/sweep", &json!({ "keep_minor": keep }));
            assert_eq!(set["links"][0]["sweep_keep_minor"], keep);
        }
        let fund = format!("/v1/accounts/{}/fund", shop.accounts[0]);
        for night in 0..2 {
            advance(&bank.staff, DAY);
            let swept = [40_000, SAVINGS + FUNDS - 40_000 + night * 500];
            wait_for("the sweep", || (bank.balances(&shop, 1) == swept).then_some(()));
            bank.staff.ok(&fund, &json!({ "amount_minor": 500 }));
            advance(&bank.staff, 3_600);
        }
        assert_eq!(bank.core.transfers().len(), 2);
        assert_eq!(bank.balances(&other, 2), [FUNDS, SAVINGS]);
    });
}

#[test]
fn whole_rupee_account_refuses_paise_and_is_swept_in_rupees() {
    for front in FRONTS {
        at_core(front, "", |bank| {
            let shop = Customer::open(&bank.staff, &bank.public, 1, &["INR"]);
            bank.core.open_account("100001", "Amina Bello", rupees(SAVINGS));
            bank.core.set_multiple("100001", 1);
            link(&bank.staff, &bank.core, &shop.accounts[0], "100001");
            for direction in ["from_savings", "to_savings"] {
                let refusal = transfer(&shop.api, direction, 10_049).1;
                assert_eq!(refusal["code"], "not-a-multiple", "{refusal}");
            }
            shop.api.ok("/v1/savings/sweep", &json!({ "keep_minor": FUNDS - 10_099 }));
            advance(&bank.staff, DAY);
            let swept = [FUNDS - 10_000, SAVINGS + 10_000];
            wait_for("the sweep", || (bank.balances(&shop, 1) == swept).then_some(()));
        });
    }
}

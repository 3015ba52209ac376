//! Simulator regression tests. Each is a minimised scenario that once failed, and its comment
//! describes the bug.

use hundi_sim::run;
use hundi_sim::scenario::{Fixed, Scenario};
use serde_json::{Value, json};

/// Field names for the values in a scenario's `radio` array, in order.
const RADIO: [&str; 6] =
    ["range_m", "loss_percent", "wifi_percent", "scan_s", "contact_s", "links_max"];

/// Runs a recorded scenario and asserts that no invariant is violated. Omitted parameters get
/// common defaults.
#[track_caller]
fn assert_no_violation(seed: u64, parts: Value) {
    let mut all = json!({
        "gateways": 1, "banks": 1, "payments_per_hour": 6, "scope_bits": 0,
        "expiry_minutes": 1440, "claim_minutes": 10080, "faults": {}, "adversaries": [],
    });
    all.as_object_mut().unwrap().extend(parts.as_object().unwrap().clone());
    if let Some(radio) = parts["radio"].as_array() {
        all["radio"] = json!({ "villages": 2, "village_m": 50 });
        RADIO.iter().zip(radio).for_each(|(name, number)| all["radio"][name] = number.clone());
    }
    let fixed = Fixed { parts: Some(all), ..Fixed::default() };
    let run = run(seed, &Scenario::of(seed, &fixed).unwrap(), None).unwrap();
    assert_eq!(run.violation, None, "seed {seed}");
}

/// Regression: the auditor counted a refund as moving money twice when its payee refused it and it
/// was returned.
#[test]
#[ignore = "long: a simulated morning"]
fn auditor_counts_refund_refused_by_recipient_only_once() {
    let parts = json!({
        "nodes": 14, "minutes": 3,
        "radio": [50, 17, 20, 56, 18, 4],
        "adversaries": ["refund-launderer"],
    });
    assert_no_violation(154, parts);
}

/// Regression: the audit trace attributed a receipt signed by a cloned phone to the original phone.
#[test]
#[ignore = "long: a simulated morning"]
fn receipt_from_cloned_phone_is_not_attributed_to_original() {
    let parts = json!({
        "nodes": 8, "minutes": 19,
        "radio": [28, 20, 0, 60, 27, 3],
        "adversaries": ["cloned-phone"],
    });
    assert_no_violation(159, parts);
}

/// Regression: the audit trace counted a payment that only a wallet's own history retains as one
/// that all nodes replicate.
#[test]
#[ignore = "long: a simulated morning"]
fn audit_does_not_count_wallets_private_history_as_replicated() {
    let parts = json!({
        "nodes": 13, "gateways": 2, "banks": 2, "minutes": 30,
        "radio": [47, 9, 100, 86, 17, 4],
        "faults": { "read-errors": 2, "gateway-crash": 1, "new-phone": 2, "bank-restored": 2 },
        "adversaries": ["colluder", "late-claimer"],
    });
    assert_no_violation(167, parts);
}

/// Regression: the invariant checker treated a log entry that a device had deleted and stored again
/// as a new entry.
#[test]
#[ignore = "long: a simulated morning"]
fn checker_does_not_treat_deleted_then_restored_entry_as_new() {
    let parts = json!({
        "nodes": 13, "minutes": 60,
        "radio": [45, 24, 50, 84, 42, 3],
        "faults": { "crash": 4, "slow-disk": 1, "clock-jump": 2, "jam": 1, "new-phone": 1 },
        "adversaries": ["cloned-phone", "long-branch", "false-total"],
    });
    assert_no_violation(207, parts);
}

/// Regression: the invariant checker expected a payment to settle although both phones that held it
/// were lost.
#[test]
#[ignore = "long: a simulated morning"]
fn checker_allows_unsettled_payment_if_both_phones_were_lost() {
    let parts = json!({
        "nodes": 17, "gateways": 2, "banks": 2, "minutes": 45,
        "radio": [31, 19, 50, 32, 17, 6],
        "faults": { "night": 1, "new-phone": 2 },
    });
    assert_no_violation(469, parts);
}

/// Regression: the audit trace omitted payment outcomes that the bank had persisted just before it
/// crashed without responding.
#[test]
#[ignore = "long: a large village"]
fn audit_includes_payment_outcomes_persisted_just_before_bank_crash() {
    let parts = json!({
        "nodes": 20, "gateways": 2, "minutes": 45,
        "radio": [29, 8, 50, 21, 57, 5],
        "faults": {
            "crash": 5, "full-disk": 3, "read-errors": 4, "clock-drift": 2, "jam": 1,
            "gateway-crash": 4, "new-phone": 2,
        },
        "adversaries": ["cloned-phone", "neighbour-breaker"],
    });
    assert_no_violation(696, parts);
}

/// Regression: a scheduled device crash fired when the simulation's final fault-free phase closed
/// the device's connections.
#[test]
#[ignore = "long: a simulated morning"]
fn no_device_crashes_in_fault_free_phase() {
    let parts = json!({
        "nodes": 17, "minutes": 60, "expiry_minutes": 30, "claim_minutes": 600,
        "radio": [25, 22, 50, 46, 51, 5],
        "faults": { "crash": 9, "gateway-crash": 1, "bank-restored": 2 },
        "adversaries": [
            "liar-in-sync", "silent-payee", "liar-in-sync", "stale-checkpoint", "withholding-relay",
        ],
    });
    assert_no_violation(1013, parts);
}

/// Regression: a cloned phone reused the sequence number of a payment that the bank had already
/// processed. The payee never reached a gateway, and other nodes did not forward the conflicting
/// entry to the bank.
#[test]
#[ignore = "long: a simulated morning"]
fn double_spend_of_already_processed_payment_is_detected() {
    let parts = json!({
        "nodes": 19, "gateways": 2, "banks": 2, "minutes": 45,
        "radio": [44, 18, 50, 59, 58, 3],
        "faults": {
            "full-disk": 2, "slow-disk": 1, "partition": 2, "links-cut": 3, "gateway-crash": 4,
            "new-phone": 1,
        },
        "adversaries": ["false-total", "cloned-phone", "false-total", "wrong-key"],
    });
    assert_no_violation(5050, parts);
}

/// Regression: a bank restored from an old backup paid a double spender's waiting payees with money
/// that it had already paid to others before the restore.
#[test]
#[ignore = "long: a large village"]
fn restored_bank_does_not_overpay_payees_of_double_spend() {
    let parts = json!({
        "nodes": 17, "minutes": 60, "expiry_minutes": 30, "claim_minutes": 600,
        "radio": [48, 23, 50, 89, 89, 6],
        "faults": {
            "crash": 3, "night": 1, "links-cut": 9, "jam": 2, "gateway-crash": 4, "new-phone": 1,
            "bank-restored": 2,
        },
        "adversaries": ["late-claimer", "colluder"],
    });
    assert_no_violation(60142369, parts);
}

/// Regression: a bank restored from an old backup paid a double spender's accomplice with money
/// that it had already paid out.
#[test]
#[ignore = "long: a simulated morning"]
fn restored_bank_does_not_overpay_double_spend_accomplice() {
    let parts = json!({
        "nodes": 19, "gateways": 2, "minutes": 30,
        "radio": [26, 19, 50, 33, 77, 3],
        "faults": {
            "crash": 4, "crash-unsynced": 9, "full-disk": 3, "slow-disk": 2, "read-errors": 1,
            "clock-jump": 1, "partition": 1, "jam": 2, "gateway-crash": 4, "bank-restored": 1,
        },
        "adversaries": [
            "flooder", "replayer", "colluder", "false-total", "false-total", "replayer",
        ],
    });
    assert_no_violation(70000299, parts);
}

/// Regression: in a run with refunds and refused payments, a bank restored from an old backup paid
/// a double spender's waiting payees with money that it had already paid out.
#[test]
#[ignore = "long: a large village"]
fn restored_bank_does_not_overpay_attacker_abusing_refunds() {
    let parts = json!({
        "nodes": 19, "minutes": 45,
        "radio": [47, 13, 0, 70, 25, 6],
        "faults": { "crash-unsynced": 10, "clock-jump": 1, "links-cut": 6, "bank-restored": 2 },
        "adversaries": [
            "refund-launderer", "refuse-then-submit", "double-spender", "late-claimer",
            "selective-relay", "refund-launderer",
        ],
    });
    assert_no_violation(70000383, parts);
}

/// Regression: a restored bank paid, after the deadline, a payment that it had already settled
/// before the restore. After a second restore, the invariant checker wrongly reported this as a
/// violation.
#[test]
#[ignore = "long: a simulated morning"]
fn settling_again_after_two_backup_restores_is_not_reported_late() {
    let parts = json!({
        "nodes": 14, "minutes": 60, "visits": true,
        "radio": [50, 12, 20, 59, 31, 5],
        "faults": {
            "crash": 8, "clock-jump": 3, "links-cut": 1, "jam": 1, "new-phone": 1,
            "bank-restored": 2,
        },
        "adversaries": ["wrong-key", "selective-relay", "liar-in-sync", "refund-launderer"],
        "ways": { "away": 3, "away_days": 20, "standing": 2 },
    });
    assert_no_violation(218890809352180, parts);
}

/// Regression: the invariant checker reported a payment as late when a restored bank settled it
/// again, although it had been settled in time before the restore.
#[test]
#[ignore = "long: a large village"]
fn settling_again_after_backup_restore_is_not_reported_late() {
    let parts = json!({
        "nodes": 17, "minutes": 90,
        "radio": [44, 1, 20, 42, 75, 4],
        "faults": {
            "crash": 7, "crash-unsynced": 7, "clock-jump": 4, "clock-drift": 4, "partition": 2,
            "night": 1, "gateway-crash": 4, "bank-restored": 2,
        },
        "adversaries": ["late-claimer", "selective-relay"],
    });
    assert_no_violation(70000099, parts);
}

/// Regression: when a node reloaded all its records at startup, it compared a double spender's
/// entries that only its wallet had retained with later ones. It thus derived double-spend proofs
/// that it did not have before the restart.
#[test]
#[ignore = "long: a simulated morning"]
fn reloading_all_records_creates_no_new_double_spend_proofs() {
    let parts = json!({
        "nodes": 15, "minutes": 90, "expiry_minutes": 45, "claim_minutes": 900, "visits": true,
        "radio": [35, 8, 100, 74, 64, 6],
        "faults": {
            "crash-unsynced": 7, "full-disk": 3, "read-errors": 3, "clock-jump": 3,
            "clock-drift": 2, "night": 1,
        },
        "adversaries": [
            "replayer", "neighbour-breaker", "refund-launderer", "stale-checkpoint", "forker",
        ],
    });
    assert_no_violation(232_559_034_370_113, parts);
}

/// Regression: the invariant checker expected a double-spend proof from payments that no node
/// relays: those that payees refused or submitted too late, and those that a bank processed and
/// then lost in a restore.
#[test]
#[ignore = "long: a simulated morning"]
fn checker_allows_undetected_double_spend_if_no_node_relays_it() {
    let parts = json!({
        "nodes": 17, "gateways": 2, "banks": 2, "minutes": 45, "visits": true,
        "radio": [25, 17, 100, 43, 80, 3],
        "faults": {
            "crash": 4, "clock-jump": 2, "clock-drift": 2, "links-cut": 3, "jam": 1,
            "bank-restored": 2,
        },
        "adversaries": ["two-faced-bank", "two-faced-bank", "flooder", "long-branch", "sweeper"],
    });
    assert_no_violation(265_297_374_412_691, parts);
    let parts = json!({
        "nodes": 18, "minutes": 60, "visits": true,
        "radio": [30, 16, 0, 38, 53, 5],
        "faults": {
            "crash-unsynced": 9, "full-disk": 4, "slow-disk": 2, "clock-drift": 3, "partition": 2,
            "links-cut": 2, "gateway-crash": 4, "new-phone": 2, "bank-restored": 1,
        },
        "adversaries": ["neighbour-breaker", "long-branch"],
        "ways": { "online": 3, "away": 4, "away_days": 20, "steady_percent": 30, "standing": 6 },
    });
    assert_no_violation(265_297_374_412_721, parts);
    let parts = json!({
        "nodes": 19, "minutes": 45, "visits": true,
        "radio": [40, 20, 50, 42, 60, 4],
        "faults": {
            "crash": 1, "full-disk": 3, "slow-disk": 3, "read-errors": 1, "clock-jump": 1,
            "partition": 1, "night": 1, "links-cut": 3, "bank-restored": 2,
        },
        "adversaries": [
            "selective-relay", "refuse-then-submit", "liar-in-sync", "flooder", "false-total",
            "sweeper",
        ],
    });
    assert_no_violation(881_211, parts);
}

/// Regression: the invariant checker counted grants as spendable although the device had moved on
/// to a later grant, which the bank's restored journal did not contain.
#[test]
#[ignore = "long: a simulated morning"]
fn superseded_grant_is_not_counted_as_spendable() {
    let parts = json!({
        "nodes": 12, "minutes": 90, "visits": true,
        "radio": [40, 5, 20, 59, 56, 4],
        "faults": {
            "crash-unsynced": 9, "full-disk": 2, "clock-drift": 4, "night": 1, "gateway-crash": 3,
            "bank-restored": 1,
        },
        "adversaries": ["false-total", "double-spender", "cloned-phone"],
        "ways": { "online": 3, "away": 2, "away_days": 20, "steady_percent": 100, "standing": 4 },
    });
    assert_no_violation(568_639_993_772, parts);
}

/// Regression: two conflicting payments went to a phone that its owner had already lost. Because
/// that phone accepted them, the owner lost both.
#[test]
#[ignore = "long: a simulated morning"]
fn customer_loses_no_money_when_others_pay_their_lost_phone() {
    let parts = json!({
        "nodes": 18, "gateways": 2, "banks": 2, "minutes": 45, "expiry_minutes": 22,
        "claim_minutes": 450, "visits": true,
        "radio": [29, 0, 20, 59, 17, 5],
        "faults": {
            "crash": 2, "crash-unsynced": 3, "full-disk": 1, "read-errors": 3, "jam": 2,
            "new-phone": 2,
        },
        "adversaries": ["two-faced-bank", "double-spender", "wrong-key", "late-claimer"],
        "ways": { "standing": 3 },
    });
    assert_no_violation(183_773_460_342_885, parts);
}

/// Regression: the auditor missed a lost phone's receipt, which revealed the contents of a payment
/// that only its payee could decrypt.
#[test]
#[ignore = "long: a simulated morning"]
fn auditor_decrypts_payment_using_receipt_from_lost_phone() {
    let parts = json!({
        "nodes": 16, "gateways": 2, "banks": 2, "minutes": 30, "visits": true,
        "radio": [33, 4, 20, 68, 67, 3],
        "faults": {
            "full-disk": 4, "slow-disk": 4, "read-errors": 3, "clock-drift": 1, "night": 1,
            "links-cut": 3, "new-phone": 1,
        },
        "adversaries": ["two-faced-bank", "wrong-key", "false-total", "sweeper"],
        "ways": { "online": 2, "alone": 4, "standing": 1 },
    });
    assert_no_violation(180_898_143_775_730, parts);
}

/// Regression: the auditor reported that the money backing a spending grant was released too early.
/// A later grant had already ended that grant, but a cloned phone's entry that also ends it arrived
/// afterwards.
#[test]
#[ignore = "long: a simulated morning"]
fn auditor_allows_releasing_funds_of_grant_replaced_by_newer_one() {
    let parts = json!({
        "nodes": 14, "minutes": 60, "visits": true,
        "radio": [38, 10, 50, 20, 85, 4],
        "faults": { "crash": 6, "clock-drift": 2, "partition": 1, "jam": 1 },
        "adversaries": ["cloned-phone", "replayer", "stale-checkpoint", "sweeper"],
        "ways": {
            "online": 3, "away": 2, "away_days": 3, "steady_percent": 30, "standing": 6, "cash": 16,
        },
    });
    assert_no_violation(277_926_685_884_907, parts);
}

/// Regression: the invariant checker expected a notification for a phone whose enrolment the bank
/// had lost in a restore.
#[test]
#[ignore = "long: a simulated morning"]
fn bank_need_not_notify_payee_missing_from_restored_backup() {
    let parts = json!({
        "nodes": 16, "minutes": 60, "visits": true,
        "radio": [46, 22, 100, 88, 53, 3],
        "faults": {
            "crash-unsynced": 9, "clock-jump": 2, "partition": 1, "jam": 1, "gateway-crash": 2,
            "new-phone": 2, "bank-restored": 1,
        },
        "adversaries": ["refund-launderer", "false-total", "forker"],
        "ways": { "standing": 7, "cash": 20 },
    });
    assert_no_violation(51, parts);
}

/// Regression: the invariant checker expected payment of an entry that the bank could not decrypt,
/// although its payee disclosed the key only after the bank had stopped waiting.
#[test]
#[ignore = "long: a simulated absence"]
fn undecryptable_payment_may_be_rejected_after_long_absence() {
    let parts = json!({
        "nodes": 9, "gateways": 2, "banks": 2, "minutes": 15, "payments_per_hour": 30,
        "visits": true,
        "radio": {
            "villages": 1, "village_m": 50, "range_m": 42, "loss_percent": 4, "wifi_percent": 100,
            "scan_s": 61, "contact_s": 83, "links_max": 4,
        },
        "faults": {
            "crash": 4, "crash-unsynced": 5, "read-errors": 3, "links-cut": 1, "gateway-crash": 4,
            "new-phone": 1,
        },
        "adversaries": ["wrong-key"],
        "ways": {
            "online": 2, "alone": 2, "away_days": 100, "cut_off": "village", "short": 2, "cash": 5,
        },
    });
    assert_no_violation(1018, parts);
}

/// Regression: a refund waited for staff to decide its original, and kept its phone's later entries
/// unsettled.
#[test]
#[ignore = "long: a simulated absence"]
fn refund_of_held_payment_does_not_block_allowance() {
    let parts = json!({
        "nodes": 18, "gateways": 2, "banks": 2, "minutes": 90, "visits": true,
        "expiry_minutes": 45, "claim_minutes": 900,
        "radio": [29, 20, 100, 46, 26, 3],
        "faults": { "read-errors": 1, "clock-jump": 1, "night": 1 },
        "adversaries": ["liar-in-sync", "certified-flooder", "liar-in-sync", "selective-relay"],
        "ways": { "away_days": 282, "cut_off": "village", "short": 2, "standing": 3, "cash": 7 },
    });
    assert_no_violation(693, parts);
}

/// Regression: the invariant checker counted a debt as a timely victim of a double spend, because
/// a journal that was since replaced had settled it.
#[test]
#[ignore = "long: a simulated absence"]
fn debt_has_no_claim_on_a_cheats_reserve() {
    let parts = json!({
        "nodes": 20, "gateways": 2, "banks": 2, "minutes": 60, "visits": true,
        "expiry_minutes": 30, "claim_minutes": 600,
        "radio": [30, 22, 50, 77, 63, 4],
        "faults": {
            "slow-disk": 4, "read-errors": 4, "links-cut": 9, "jam": 2, "gateway-crash": 2,
            "bank-restored": 2,
        },
        "adversaries": [
            "two-faced-bank", "restored-backup", "cloned-phone", "cloned-phone",
            "neighbour-breaker", "sweeper",
        ],
        "ways": { "away": 5, "away_days": 20, "standing": 2, "cash": 3 },
    });
    assert_no_violation(1216, parts);
}

/// Regression: the run ended before a phone that replicates only some authors had synced, and the
/// auditor then found it behind.
#[test]
#[ignore = "long: a simulated morning"]
fn calm_waits_for_phones_that_store_few_authors() {
    let parts = json!({
        "nodes": 19, "minutes": 45, "expiry_minutes": 22, "claim_minutes": 450, "visits": true,
        "radio": [37, 9, 50, 36, 81, 4],
        "faults": {
            "crash": 7, "full-disk": 1, "slow-disk": 3, "read-errors": 2, "clock-jump": 4,
            "clock-drift": 3, "partition": 1, "night": 1, "gateway-crash": 3, "new-phone": 1,
        },
        "adversaries": [
            "liar-in-sync", "selective-relay", "wrong-key", "long-branch", "neighbour-breaker",
        ],
        "ways": { "online": 4, "alone": 3, "small": 3, "steady_percent": 100, "cash": 15 },
    });
    assert_no_violation(2011, parts);
}

/// Regression: the last visitor's records halted a restored bank, and the invariant checker
/// expected it to pay a claim before its operator had come.
#[test]
#[ignore = "long: a simulated absence"]
fn last_claims_wait_for_a_halted_bank() {
    let parts = json!({
        "nodes": 20, "gateways": 2, "banks": 2, "minutes": 60, "visits": true,
        "radio": [31, 8, 100, 21, 74, 4],
        "faults": {
            "crash-unsynced": 1, "full-disk": 2, "slow-disk": 2, "new-phone": 2, "bank-restored": 2,
        },
        "adversaries": [
            "liar-in-sync", "certified-flooder", "liar-in-sync", "restored-backup", "forker",
        ],
        "ways": {
            "away_days": 269, "cut_off": "village", "cash": 17,
            "terms": { "payments": 60, "days": 30 },
        },
    });
    assert_no_violation(40_739_543_028_992, parts);
}

/// Regression: the invariant checker reported a double spender's refund as late when a review paid
/// it, although it had been settled in time before a restore.
#[test]
#[ignore = "long: a simulated absence"]
fn review_may_pay_what_was_settled_before_a_restore() {
    let parts = json!({
        "nodes": 16, "minutes": 90, "visits": true,
        "radio": [32, 15, 20, 20, 87, 6],
        "faults": {
            "crash": 2, "crash-unsynced": 7, "full-disk": 1, "links-cut": 9, "bank-restored": 1,
        },
        "adversaries": ["refuse-then-submit", "colluder", "double-spender", "sweeper"],
        "ways": {
            "away_days": 9, "cut_off": "village", "cash": 8, "terms": { "payments": 60, "days": 10 },
        },
    });
    assert_no_violation(40_739_543_029_417, parts);
}

/// Regression: the invariant checker expected a bank to pay a phone whose enrolment it had lost in
/// a restore, and which stayed away until the payment had returned.
#[test]
#[ignore = "long: a simulated absence"]
fn payment_to_a_phone_that_a_restore_forgot_may_return() {
    let parts = json!({
        "nodes": 14, "gateways": 2, "banks": 2, "minutes": 60, "visits": true,
        "expiry_minutes": 30, "claim_minutes": 600,
        "radio": [43, 9, 100, 90, 82, 4],
        "faults": {
            "slow-disk": 2, "read-errors": 2, "clock-jump": 4, "clock-drift": 2, "partition": 1,
            "links-cut": 10, "jam": 2, "new-phone": 2, "bank-restored": 2,
        },
        "ways": {
            "away_days": 92, "cut_off": "village", "short": 2, "steady_percent": 30, "cash": 11,
        },
    });
    assert_no_violation(158_473_566_716_522, parts);
}

/// Regression: a halted bank notified a payee with a stale checkpoint. The phone had a newer one,
/// ignored the payment, and was not told again.
#[test]
#[ignore = "long: a simulated absence"]
fn payee_learns_of_a_payment_after_its_halted_bank_resumes() {
    let parts = json!({
        "nodes": 12, "minutes": 60, "visits": true,
        "radio": [34, 16, 100, 74, 23, 5],
        "faults": {
            "crash": 11, "full-disk": 2, "slow-disk": 2, "jam": 1, "new-phone": 2, "bank-restored": 2,
        },
        "adversaries": ["double-spender", "backdater", "replayer", "neighbour-breaker"],
        "ways": {
            "online": 3, "alone": 2, "away_days": 74, "cut_off": "village", "small": 2,
            "steady_percent": 100, "cash": 19, "terms": { "payments": 60, "days": 30 },
        },
    });
    assert_no_violation(108_757_112_559_568, parts);
}

/// Regression: staff denied a late payment whose payer was cloned afterwards, and the invariant
/// checker expected an honest payer's outcome.
#[test]
#[ignore = "long: a simulated absence"]
fn staff_may_deny_a_late_payment_signed_before_its_key_was_copied() {
    let parts = json!({
        "nodes": 13, "gateways": 2, "minutes": 60, "visits": true,
        "radio": [48, 18, 20, 65, 34, 3],
        "faults": {
            "crash": 1, "clock-jump": 4, "partition": 2, "links-cut": 11, "new-phone": 1,
            "bank-restored": 2,
        },
        "adversaries": ["cloned-phone", "forker"],
        "ways": {
            "online": 2, "alone": 3, "away_days": 383, "cut_off": "village", "steady_percent": 100,
            "standing": 2, "cash": 12, "terms": { "payments": 60, "days": 10 },
        },
    });
    assert_no_violation(108_757_112_559_574, parts);
}

/// Regression: the auditor expected a limit on the phone that replaced a cloned one, while the case
/// was open.
#[test]
#[ignore = "long: a simulated absence"]
fn successor_of_a_cloned_phone_may_lack_a_limit() {
    let parts = json!({
        "nodes": 18, "minutes": 60, "visits": true,
        "radio": [30, 10, 0, 38, 31, 5],
        "faults": {
            "crash-unsynced": 4, "slow-disk": 1, "clock-jump": 1, "clock-drift": 2, "links-cut": 12,
            "jam": 1, "new-phone": 2,
        },
        "adversaries": [
            "selective-relay", "false-total", "cloned-phone", "flooder", "double-spender",
            "cloned-phone",
        ],
        "ways": { "away_days": 16, "cut_off": "village", "short": 2, "standing": 1, "cash": 14 },
    });
    assert_no_violation(21, parts);
}

/// Regression: a claim under cover waited for ever for entries that a double spender withheld after
/// a restore.
#[test]
#[ignore = "long: a simulated absence"]
fn cover_pays_a_sale_that_a_restore_left_unlinked() {
    let parts = json!({
        "nodes": 15, "minutes": 45, "visits": true,
        "radio": [25, 25, 0, 34, 30, 3],
        "faults": {
            "crash": 1, "slow-disk": 4, "read-errors": 3, "clock-drift": 3, "jam": 1, "new-phone": 1,
            "bank-restored": 2,
        },
        "adversaries": ["refund-launderer", "stale-checkpoint", "restored-backup", "sweeper"],
        "ways": { "away_days": 17, "cut_off": "village", "standing": 7, "cash": 5 },
    });
    assert_no_violation(177_185_387_965_677, parts);
}

/// Regression: a payee stored its refusal and crashed before reporting it, and the invariant checker
/// did not expect the payment to return.
#[test]
#[ignore = "long: a simulated absence"]
fn refusal_stored_just_before_a_crash_returns_the_payment() {
    let parts = json!({
        "nodes": 12, "gateways": 2, "banks": 2, "minutes": 45, "visits": true,
        "radio": [27, 1, 50, 29, 51, 5],
        "faults": {
            "crash": 12, "slow-disk": 2, "read-errors": 2, "night": 1, "jam": 1, "new-phone": 2,
            "bank-restored": 1,
        },
        "ways": {
            "away": 2, "away_days": 87, "cut_off": "phones", "standing": 5, "cash": 16,
            "terms": { "payments": 60, "days": 30 },
        },
    });
    assert_no_violation(24, parts);
}

//! Cash at a village agent. The agent's device knows the bank's mark. A member's device knows only the
//! memo that the agent's device has written, which changes nothing but what her wallet displays.

use hundi_api::cover::Cash;
use hundi_api::wallet::{NewPaymentRequest, Payment};
use hundi_engine::Engine;

/// The memos of an agent's requests and payments. The wallet page has them too.
const OUT_MEMO: &str = "Cash out";
const IN_MEMO: &str = "Cash in";

/// Marks a request without a memo as a cash out, if the device is an agent's.
pub fn mark_request(is_agent: bool, mut request: NewPaymentRequest) -> NewPaymentRequest {
    if is_agent && request.memo.is_empty() {
        OUT_MEMO.clone_into(&mut request.memo);
    }
    request
}

/// Returns the memo that an agent's payment has by default.
pub(crate) fn payment_memo(engine: &Engine) -> Option<String> {
    engine.advance().is_agent.then(|| IN_MEMO.to_owned())
}

/// Says whether one of the device's own payments is an exchange of cash.
pub(crate) fn of(is_agent: bool, payment: &Payment) -> Option<Cash> {
    let memo = if payment.direction == "in" { IN_MEMO } else { OUT_MEMO };
    direction(is_agent, payment).filter(|_| is_agent || payment.memo == memo)
}

/// Returns the direction of a payment that is known to be for cash, unless it is a refund.
pub(crate) fn direction(is_agent: bool, payment: &Payment) -> Option<Cash> {
    let is_to_agent = is_agent == (payment.direction == "in");
    (payment.kind == "payment").then_some(if is_to_agent { Cash::Out } else { Cash::In })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn agent_goes_by_its_mark_and_member_by_the_memo() {
        for (is_agent, direction, kind, memo, expected) in [
            (true, "in", "payment", "", Some(Cash::Out)),
            (true, "out", "payment", OUT_MEMO, Some(Cash::In)),
            (true, "out", "refund", "", None),
            (false, "out", "payment", OUT_MEMO, Some(Cash::Out)),
            (false, "in", "payment", IN_MEMO, Some(Cash::In)),
            (false, "in", "payment", OUT_MEMO, None),
            (false, "out", "payment", "tea", None),
        ] {
            let row = json!({
                "id": "", "direction": direction, "kind": kind, "state": "settled", "unsure": false,
                "amount_minor": 1, "currency": "INR", "memo": memo, "time": 0, "sequence": 0,
            });
            assert_eq!(of(is_agent, &serde_json::from_value(row).unwrap()), expected);
        }
    }
}

//! Texts of the web wallet that the gateway quotes.

use hundi_node::pages::WALLET;

/// Returns the English text that the wallet shows when a payee refuses a payment for the reason
/// named by `verdict`. Customers quote it when they phone support.
pub(super) fn wallet_refusal_text(verdict: &str) -> Option<String> {
    let (_, mut english) = WALLET.languages().into_iter().next()?;
    english.remove(&format!("why-{verdict}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::record::receipt::PayeeVerdict;
    use hundi_ledger::record::receipt::PayeeVerdict::*;

    #[test]
    fn wallet_has_message_for_every_refusal_reason() {
        let all: [PayeeVerdict; 7] = [
            RefusedContradiction,
            RefusedFrozen,
            RefusedRequest,
            RefusedMismatch,
            RefusedLimit,
            RefusedTerms,
            RefusedDeclined,
        ];
        for verdict in all.map(|verdict| format!("{verdict:?}")) {
            assert!(wallet_refusal_text(&verdict).is_some(), "{verdict}");
            // The back office explains each refusal using the wallet's translations.
            assert!(WALLET.languages()[0].1.contains_key(&format!("means-{verdict}")), "{verdict}");
        }
    }
}

//! Advice for staff on a rail that is down, chosen by the provider's error.

use hundi_gateway_runtime::config::rails::{MEMBER, SHARD};

struct Remedy {
    /// Lower-case phrases in any provider's error.
    phrases: &'static [&'static str],
    vtpass_codes: &'static [&'static str],
    advice: &'static str,
}

/// The first match applies, so the specific causes come first.
const REMEDIES: [Remedy; 6] = [
    Remedy {
        phrases: &["insufficient", "low wallet balance"],
        vtpass_codes: &["018"],
        advice: "Top up the bank's account at the provider.",
    },
    Remedy {
        phrases: &["awaits approval"],
        vtpass_codes: &[],
        advice: "Approve the transfer in the provider's dashboard, and review its approval setting.",
    },
    Remedy {
        phrases: &[
            "not enabled",
            "restricted",
            "account_unavailable",
            "product is not whitelisted",
        ],
        vtpass_codes: &["021", "022", "023", "024", "028"],
        advice: "Ask the provider to approve the bank's account for this service.",
    },
    Remedy {
        phrases: &["whitelist", "contact your account administrator"],
        vtpass_codes: &["027"],
        advice: "Check that the provider's IP allowlist has every gateway's public address, and \
                 that the account may use the API.",
    },
    Remedy {
        phrases: &["secret key", "authorization", "(http 401)"],
        vtpass_codes: &["087"],
        advice: "Check the rail's keys in the rails file, and restart the gateway if you change them.",
    },
    Remedy {
        phrases: &["(http 403)"],
        vtpass_codes: &[],
        advice: "Check the provider's IP allowlist, and the permissions of the rail's keys.",
    },
];

const OTHERWISE: &str = "Check the provider's status page, and the gateway's connection to it.";

/// Returns the advice for a rail's errors, without repeats.
pub(super) fn next_step(provider: &str, errors: &[String]) -> String {
    if [MEMBER, SHARD].contains(&provider) {
        return "Check the link with `clearing members`, and ask the member's operator.".to_owned();
    }
    let mut all: Vec<&str> = Vec::new();
    for error in errors {
        let error = error.to_lowercase();
        let has_code =
            |code: &&str| provider == "vtpass" && error.contains(&format!("(code {code})"));
        let advice = REMEDIES
            .iter()
            .find(|it| {
                it.vtpass_codes.iter().any(has_code)
                    || it.phrases.iter().any(|phrase| error.contains(*phrase))
            })
            .map_or(OTHERWISE, |it| it.advice);
        if !all.contains(&advice) {
            all.push(advice);
        }
    }
    all.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_follows_cause() {
        for (provider, error, advice) in [
            ("flutterwave", "Please contact your account administrator", "IP allowlist"),
            ("flutterwave", "Insufficient funds in customer wallet", "Top up"),
            ("flutterwave", "the transfer awaits approval", "Approve the transfer"),
            ("vtpass", "(code 028)", "approve the bank's account"),
            ("connector", "unexpected reply (HTTP 401)", "keys"),
            ("connector", "(code 018)", "status page"),
        ] {
            let step = next_step(provider, &[error.to_owned(), error.to_owned()]);
            assert_eq!(step.matches(advice).count(), 1, "{step}");
        }
    }
}

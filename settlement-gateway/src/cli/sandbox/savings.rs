//! The sandbox's simulated core banking system, with its savings accounts and general ledger.

use anyhow::Context;
use hundi_gateway_types::base::clock::Clock;
use hundi_rails::Money;
use hundi_rails::simulator::{CoreSimulator, Simulator};

/// The core's part of the rails file.
const RAILS: &str = include_str!("core.toml");
/// The general ledger codes in `RAILS` that the simulator does not have by itself.
const LEDGER_CODES: [&str; 4] = ["1100", "1200", "2100", "2999"];
/// Each savings account's number, holder and balance in paise, for docs/deploy/members.csv.
const ACCOUNTS: [(&str, &str, u64); 3] = [
    ("100001", "Asha Patil", 500_000),
    ("100002", "Ravi's Tea", 0),
    ("100003", "सुनीता देवी", 200_000),
];

/// Starts the core, and returns it with its part of the rails file.
pub(super) fn start(clock: &Clock) -> anyhow::Result<(CoreSimulator, String)> {
    let core = CoreSimulator::start().context("cannot start the simulated core")?;
    let clock = clock.clone();
    core.set_clock(move || clock.now());
    for code in LEDGER_CODES {
        core.add_ledger_account(code);
    }
    for (number, name, minor) in ACCOUNTS {
        core.open_account(number, name, Money { currency: "INR".to_owned(), minor });
    }
    let rails = RAILS
        .replace("$URL", &core.fineract_url())
        .replace("$USERNAME", CoreSimulator::USERNAME)
        .replace("$PASSWORD", CoreSimulator::PASSWORD)
        .replace("$PAYMENT_TYPE", &CoreSimulator::PAYMENT_TYPE.to_string());
    Ok((core, rails))
}

/// Returns the core's step of the getting-started instructions.
pub(super) fn instructions(url: &str) -> String {
    format!(
        "Link savings 100001 to 100003 of the simulated core (docs/guides/savings.md):\n\
         hundi-gateway savings find 100001\n\
         export CORE_URL={url}\n\
         curl $CORE_URL/control/accounts/100001 \\\n  -H \"Authorization: Bearer {}\"",
        Simulator::API_KEY
    )
    .replace('\n', "\n   ")
}

//! Double-spend scenario: a device and its clone pay two stalls that are never in range of each
//! other, and a third device travels between the stalls.

use super::super::{Guest, Observations};
use anyhow::{Result, ensure};

/// Amount that the double spender pays to each of the two market stalls.
const AMOUNT: &str = "7.00";

/// Checks that both stalls accept the conflicting payments, and that each holds a double-spend
/// proof once the travelling device has brought it the other stall's payment.
pub(super) fn double_spend(guest: &mut Guest) -> Result<Observations> {
    let mut paid = Vec::new();
    let mut author = None;
    for (cheat, payee) in [("kiran", "ravi"), ("clone", "sita")] {
        let payee = guest.start(payee, "hci0", &[])?;
        let cheat = guest.start(cheat, "hci1", &[])?;
        paid.push(cheat.pay_received(&payee.request(AMOUNT)?)?.id);
        author = Some(cheat.author()?);
        cheat.stop()?;
        payee.stop()?;
    }
    let author = author.unwrap_or_default();
    ensure!(paid[0] != paid[1], "two promises are two entries");
    let walker = guest.start("mira", "hci1", &[])?;
    for (stall, proven) in [("sita", false), ("ravi", true), ("sita", true)] {
        let payee = guest.start(stall, "hci0", &[])?;
        payee
            .until("it holds what the walker holds", || Ok(payee.digest()? == walker.digest()?))?;
        for node in [&payee, &walker] {
            let holds = node.holds_proof(&author)?;
            ensure!(holds == proven, "at {stall}, {} holds a proof: {holds}", node.name);
        }
        payee.stop()?;
    }
    walker.stop()?;
    Ok("proven at both stalls and by the walker".to_owned().into())
}

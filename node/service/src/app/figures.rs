//! Divides the owner's money into what she can pay, what is coming, what is set aside and what she
//! owes. The bank's last word is the base, and the device adds what it has learned since.

use super::lines;
use crate::routes::DeviceView;
use crate::{Refusal, cover, wallet};
use hundi_api::app::{SetAside, SetAsideReason, WalletBalance};
use hundi_api::routing::AccountFunds;
use hundi_api::wallet::Balance;
use hundi_engine::Engine;
use hundi_engine::wallet::{PaymentState, PaymentView};
use hundi_ledger::record::receipt::PayeeVerdict;
use serde_json::{Value, json};

/// Returns the balance, given the `stored` result of [`snapshot`].
pub(super) fn balance(device: &DeviceView<'_>, stored: &Value) -> Result<WalletBalance, Refusal> {
    let minor = |field: &str| stored[field].as_u64().unwrap_or(0);
    let (offline, sent) =
        (wallet::balance(device.engine, device.shelf, device.now)?, Sent::read(device));
    let news = newer_news(device.engine, stored);
    let received = Received::read(device, &offline, news.map(|[.., at]| at));
    // A debt's instalments are in the bank's figure, but the device learns only of the whole sum.
    let [due, seen] = ["late_due", "debts"].map(|it| if news.is_some() { 0 } else { minor(it) });
    let due = due.saturating_add(received.debts);
    let instalments = seen.saturating_sub(due);
    let (known, counted, at, credited) = match news {
        Some([funds, counted, at]) => (Some(funds), counted, Some(at), received.after_news),
        None => {
            let before = stored["credited"].as_u64().unwrap_or(received.credited);
            let credited = received.credited.saturating_sub(before).saturating_sub(instalments);
            (stored["spendable"].as_u64(), minor("entries"), stored["at"].as_u64(), credited)
        }
    };
    let reflected_until = news.map(|[.., at]| at).or(stored["newest"].as_u64());
    let scanned = reflected_until.map_or(0, |it| lines::scanned_after(device.engine, it));

    let mut balance = WalletBalance::default();
    let advance = device.engine.advance();
    let short = if news.is_some() { advance.short.minor() } else { minor("short") };
    let (had, spent) =
        (known.map(|it| sum([it, credited, scanned])), sum([sent.since(counted), short]));
    let known = had.map(|it| it.saturating_sub(spent));
    balance.last_known_minor = known.map(|it| it.max(offline.left_minor));
    balance.last_known_at = at;
    balance.can_pay_minor = balance.last_known_minor.unwrap_or(offline.left_minor);
    // A notice's funds include the whole reserve.
    let returning = if news.is_some() { 0 } else { minor("returning") };
    balance.coming_minor = sum([received.pending, due.saturating_sub(seen), returning]);
    balance.coming_is_upper_bound = news.is_some() && received.debts > 0;
    balance.set_aside = serde_json::from_value(stored["set_aside"].clone()).unwrap_or_default();
    balance.set_aside.retain(|it| it.until.zip(news).is_none_or(|(until, [.., at])| at < until));
    // A notice does not state debts, but the device has the outcomes of its own payments.
    let debts = news.map_or(minor("late_owed"), |_| sum([minor("other_owed"), sent.debts]));
    balance.owed_minor = sum([debts, sent.owed()]);
    balance.owed_is_upper_bound = news.is_some() && sent.debts > 0;
    balance.unreported_minor = sent.late;
    balance.online = stored["balance"].as_u64().map(|it| {
        let unspent = sum([offline.left_minor, offline.withheld_minor, sent.recalled]);
        let owed = sum([minor("late_owed"), sent.owed(), minor("lent")]);
        funds(it, unspent.min(minor("reserved")), owed)
    });
    if advance.is_binding || short > 0 {
        // Sales that she has spent, or can spend, are no longer coming.
        let overdrawn = spent.saturating_sub(had.unwrap_or(0));
        let offered = balance.can_pay_minor.saturating_sub(known.unwrap_or(0));
        // Sales can settle after the notice whose figure lacks them.
        let repaid = sum([balance.coming_minor, received.settled_since_news]);
        balance.owed_minor = sum([balance.owed_minor, overdrawn.saturating_sub(repaid)]);
        balance.coming_minor = balance.coming_minor.saturating_sub(sum([overdrawn, offered]));
    }
    balance.offline = offline;
    Ok(balance)
}

/// Returns the figures of the bank's `account`, with the device's own totals at this moment, so that
/// money in transit counts once.
pub(super) fn snapshot(device: &DeviceView<'_>, account: &Value) -> Result<Value, Refusal> {
    let minor = |of: &Value, field: &str| of[field].as_u64().unwrap_or(0);
    let all = |field: &str| account[field].as_array().into_iter().flatten();
    let (offline, sent) =
        (wallet::balance(device.engine, device.shelf, device.now)?, Sent::read(device));
    let received = Received::read(device, &offline, None);
    let (mut reserved, mut lent, mut set_aside) = (0, 0, lines::held(device.engine));
    for other in all("devices") {
        let [reserve, loan] = ["reserved_minor", "advance_minor"].map(|it| minor(other, it));
        let reason = match (other["frozen"] == true, other["is_this"] == true) {
            (true, _) => SetAsideReason::StoppedDevice,
            (false, false) => SetAsideReason::OtherDevice,
            (false, true) => {
                (reserved, lent) = (reserve, sum([lent, loan]));
                continue;
            }
        };
        lent = sum([lent, loan.saturating_sub(reserve)]);
        let amount_minor = reserve.saturating_sub(loan);
        set_aside.push(SetAside { amount_minor, reason, until: other["back_by"].as_u64() });
    }
    set_aside.retain(|it| it.amount_minor > 0);
    let late_owed = account["owed_minor"].as_u64().unwrap_or(minor(account, "late_owed_minor"));
    let online = minor(account, "balance_minor");
    let unspent = sum([offline.left_minor, offline.withheld_minor, sent.recalled]);
    let funds = funds(online, unspent.min(reserved), sum([late_owed, sent.owed(), lent]));
    Ok(json!({
        "balance": online,
        "late_owed": late_owed,
        "other_owed": late_owed.saturating_sub(minor(account, "late_owed_minor")),
        "late_due": account["late_due_minor"],
        "reserved": reserved,
        "lent": lent,
        "short": lent.saturating_sub(sum([online, unspent.min(reserved)])),
        // Refused payments, expired grants, and new grants that the device has yet to receive.
        "returning": reserved.saturating_sub(sum([unspent, sent.promised])),
        "set_aside": set_aside,
        // Undecided payments are added here and subtracted by `balance`, unless they fail.
        "spendable": sum([funds.spendable_minor, sent.since(sent.undecided_from)]),
        "entries": sent.undecided_from,
        "credited": received.credited,
        "debts": received.debts,
        "newest": all("lines").map(|it| minor(it, "at")).max().unwrap_or(0),
        // A finer time would cost a write on every refresh.
        "at": device.now - device.now % 3_600,
        "news_at": device.engine.mail().map(|it| it.news_at),
    }))
}

fn funds(balance: u64, unspent: u64, owed: u64) -> AccountFunds {
    AccountFunds {
        balance_minor: balance.saturating_sub(owed),
        spendable_minor: balance.saturating_add(unspent).saturating_sub(owed),
    }
}

fn sum<const N: usize>(amounts: [u64; N]) -> u64 {
    amounts.into_iter().fold(0, u64::saturating_add)
}

/// Returns the funds in the bank's last notice, the number of entries that they reflect, and their
/// time, unless the `stored` figures are newer.
fn newer_news(engine: &Engine, stored: &Value) -> Option<[u64; 3]> {
    let mail = engine.mail()?;
    let (news, at) = (mail.news.as_ref()?, u64::from(mail.news_at));
    let is_newer = stored["news_at"].as_u64() != Some(at) && stored["at"].as_u64() <= Some(at);
    is_newer.then(|| [news.funds.minor(), news.undecided_from.into(), at])
}

/// The device's own entries that have not failed. Except for `debts`, the totals are of those that
/// the bank has yet to decide.
#[derive(Default)]
struct Sent {
    /// The sequence number and amount of each payment and refund.
    payments: Vec<(u64, u64)>,
    /// The sequence number of the first undecided payment, or else of the next entry.
    undecided_from: u64,
    /// Payments from the reserve.
    promised: u64,
    /// Payments whose deadline has passed, so that their reserve is back in the account.
    late: u64,
    /// Refunds from the account.
    refunds: u64,
    recalled: u64,
    /// The whole amounts of the payments that the bank has found to be debts.
    debts: u64,
}

impl Sent {
    fn read(device: &DeviceView<'_>) -> Self {
        let (mut sent, mut first_undecided) = (Self::default(), u64::MAX);
        for entry in device.engine.outgoing(device.shelf) {
            let (sequence, minor) = (u64::from(entry.sequence), entry.sum.minor());
            sent.undecided_from = sent.undecided_from.max(sequence + 1);
            if entry.party.is_none() || has_failed(&entry) {
                continue;
            }
            sent.payments.extend((!entry.is_recall).then_some((sequence, minor)));
            let total = match entry.state {
                PaymentState::Settled => continue,
                PaymentState::Contested => {
                    sent.debts = sent.debts.saturating_add(minor);
                    continue;
                }
                _ if entry.is_recall => &mut sent.recalled,
                _ if entry.is_unpromised => &mut sent.refunds,
                _ if entry.claim_until < device.now => &mut sent.late,
                _ => &mut sent.promised,
            };
            *total = total.saturating_add(minor);
            first_undecided = first_undecided.min(sequence);
        }
        Self { undecided_from: sent.undecided_from.min(first_undecided), ..sent }
    }

    /// What the bank will take from the account, and does not count as a debt.
    fn owed(&self) -> u64 {
        sum([self.late, self.refunds])
    }

    fn since(&self, sequence: u64) -> u64 {
        let later = self.payments.iter().filter(|(it, _)| *it >= sequence);
        later.fold(0, |total, (_, minor)| total.saturating_add(*minor))
    }
}

fn has_failed(entry: &PaymentView) -> bool {
    matches!(entry.state, PaymentState::Refused | PaymentState::Rejected | PaymentState::Lapsed)
        || entry.verdict.is_some_and(|it| it != PayeeVerdict::Accepted)
}

/// Totals of the offline payments that the device has accepted.
#[derive(Default)]
struct Received {
    /// All that has ever reached the account.
    credited: u64,
    /// The credited payments that were made after the bank's notice.
    after_news: u64,
    /// The earlier ones that the device has seen settle since. The notice may or may not include them.
    settled_since_news: u64,
    /// What is on its way to the bank or between banks, or due under cover.
    pending: u64,
    /// The whole amounts of the payments that their payers owe.
    debts: u64,
}

impl Received {
    fn read(device: &DeviceView<'_>, offline: &Balance, news_at: Option<u64>) -> Self {
        let mut all = Self::default();
        device.engine.visit_history(0..1, device.shelf, &mut |entry| {
            let made_at = u64::from(entry.signed_at.min(entry.first_at));
            let is_guaranteed = || cover::of_payment(device.engine, &entry).0.guaranteed;
            let total = match entry.state {
                _ if entry.outgoing => return true,
                PaymentState::Settled if news_at.is_some_and(|it| it < made_at) => {
                    &mut all.after_news
                }
                PaymentState::Settled
                    if news_at.is_some() && news_at <= entry.outcome_at.map(u64::from) =>
                {
                    &mut all.settled_since_news
                }
                // Nothing backs a refund from an account until the bank has paid it.
                PaymentState::Received if !entry.is_unpromised => &mut all.pending,
                PaymentState::Rejected | PaymentState::Lapsed if is_guaranteed() => {
                    &mut all.pending
                }
                PaymentState::Contested => &mut all.debts,
                _ => return true,
            };
            *total = total.saturating_add(entry.sum.minor());
            true
        });
        let uncredited = offline.interbank_pending_minor;
        Self {
            credited: offline.received_settled_minor.saturating_sub(uncredited),
            after_news: all.after_news.saturating_sub(uncredited),
            pending: all.pending.saturating_add(uncredited),
            ..all
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debts_are_not_spendable() {
        for (unspent, owed, expected) in [
            (100, 550, [450, 550]),
            (40, 300, [700, 740]),
            (100, 1_050, [0, 50]),
            (100, 9_300, [0, 0]),
        ] {
            let funds = funds(1_000, unspent, owed);
            assert_eq!([funds.balance_minor, funds.spendable_minor], expected);
        }
    }
}

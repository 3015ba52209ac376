//! Selects the offline payments to clear. Only its payee's bank can return a cleared one, so each waits
//! for its payee's acceptance, or for a day.

use super::logs::{History, with_history};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::event::Change;
use hundi_journal::past::Topic;
use hundi_ledger::id::{BankNumber, Hash};
use std::collections::{BTreeMap, BTreeSet};

const WAIT_SECONDS: u64 = 86_400;
/// Waiting payments that are looked up again per round, besides all new ones.
const RECHECKED_MAX: usize = 1_000;

/// The uncleared payments, each with the round in which it was last found to be waiting.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    round: u64,
    checked: BTreeMap<Hash, u64>,
}

impl Waiting {
    /// Returns the payments to a member that can be cleared at the bank's time `now`.
    pub(super) async fn select(
        &mut self,
        app: &Service,
        member: BankNumber,
        now: u64,
    ) -> Result<BTreeSet<Hash>, Problem> {
        let uncleared = app.bank.ask(move |bank| {
            let all =
                bank.correspondents().get(&member).into_iter().flat_map(|it| it.untold.keys());
            Vec::from_iter(all.map(|(_, entry)| *entry))
        });
        let mut chosen = uncleared.await?;
        self.checked = chosen.iter().filter_map(|it| Some((*it, *self.checked.get(it)?))).collect();
        if chosen.is_empty() {
            return Ok(BTreeSet::new());
        }
        chosen.sort_by_cached_key(|it| self.checked.get(it).copied());
        chosen.truncate(chosen.len() - self.checked.len() + RECHECKED_MAX);
        let split = with_history(app, move |history, _| {
            Ok(chosen.into_iter().partition(|it| is_clearable(history, *it, now)))
        });
        let (clearable, waiting): (BTreeSet<Hash>, _) = split.await?;
        self.round += 1;
        self.checked.extend(waiting.into_iter().map(|it| (it, self.round)));
        Ok(clearable)
    }
}

fn is_clearable(history: &History, entry: Hash, now: u64) -> bool {
    let events = history.past.about(&history.network, &Topic::Entry(entry), u64::MAX, usize::MAX);
    // The return of a refused sale is no entry, and has no payee to wait for.
    events.is_empty()
        || events.iter().any(|event| match event.change {
            Change::ReceiptTaken { refused, .. } => !refused,
            // Use the absolute difference: a wrong clock may have dated the payment far in the future.
            _ => !event.transactions.is_empty() && now.abs_diff(event.at) >= WAIT_SECONDS,
        })
}

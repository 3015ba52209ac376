//! The online floor: the part of an account's balance that renewal may not move to a device,
//! because a shop needs it for refunds, or the customer has recalled it or owes it to the bank.

use super::recalls;
use super::supervised::EXPIRY_MARGIN_SECONDS;
use crate::accounts::trial_balance::available_balance;
use crate::policy::offline_funds::unspent;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::orders::{self, index};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::orders::OrderStatus;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::renewal::{RenewRequest, Renewal, RenewalSettings};
use hundi_journal::state::Author;
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Amount;

/// All sales of this period stay refundable together.
const ALL_SALES_SECONDS: u64 = 86_400;
/// Any one sale of this period stays refundable. Keeping all of them would leave a shop that spends
/// its takings without offline money.
const ONE_SALE_SECONDS: u64 = 7 * 86_400;
/// How many of the newest paid orders are read, and as many partially refunded ones.
const ORDERS_MAX: usize = 100;

/// The floor that applies to one device's next renewal.
#[derive(Clone, Copy, Debug, Default)]
pub struct OnlineFloor {
    minor: u64,
    /// The balance above the floor when it was computed. Later income may be a sale that the floor
    /// does not include.
    spare_minor: u64,
}

impl OnlineFloor {
    pub async fn load(app: &Service, key: PublicKey) -> Result<Self, Problem> {
        let read = app.bank.ask(move |bank| {
            bank.authors().get(&key).map(|it| {
                (it.customer, online_balance(bank, it), bank.owed_by(it.customer, it.currency))
            })
        });
        let Some((account, online, owed)) = read.await? else { return Ok(Self::default()) };
        projection::catch_up(app).await?;
        let recalled = recalls::kept_online(app, account, key).await?;
        let sales = app.with_db_at(move |db, now| refundable(db, account, now, online)).await?;
        let minor = recalled.max(sales).saturating_add(owed);
        Ok(Self { minor, spare_minor: online.saturating_sub(minor) })
    }

    /// Returns whether the floor leaves too little for a grant that is otherwise due.
    pub async fn blocks(
        self,
        app: &Service,
        key: PublicKey,
        standing: RenewalSettings,
        is_here: bool,
    ) -> Result<bool, AskBankError> {
        if self.minor == 0 {
            return Ok(false);
        }
        let now = app.clock.now();
        let renewal = app.bank.ask(move |bank| {
            let capped = self.cap_both(bank, &key, standing, now);
            bank.renewal(&key, &capped, is_here, u32::try_from(now).unwrap_or(u32::MAX))
        });
        Ok(!matches!(renewal.await?, Renewal::Due(_)))
    }

    /// Applies a renewal within the floor. Without a floor, returns it for the caller to batch.
    pub(super) async fn enforce(
        self,
        app: &Service,
        mut renewal: RenewRequest,
    ) -> Result<Option<RenewRequest>, Problem> {
        if self.minor == 0 {
            return Ok(Some(renewal));
        }
        let now = app.clock.now();
        let issued = app.bank.renew_computed(move |bank| {
            renewal.standing = self.cap_both(bank, &renewal.author, renewal.standing, now);
            renewal
        });
        issued.await?;
        Ok(None)
    }

    /// Caps a limit with and without its advance, which would take the account's money before it lends.
    fn cap_both(
        self,
        bank: &Bank,
        key: &PublicKey,
        standing: RenewalSettings,
        now: u64,
    ) -> RenewalSettings {
        let [limit, total] = [standing.limit, standing.total_max.unwrap_or(Amount::MAX)]
            .map(|it| self.cap(bank, key, it, now));
        RenewalSettings { limit, total_max: Some(total), ..standing }
    }

    /// Lowers a device's `limit` so that topping it up takes only money above the floor.
    pub(super) fn cap(self, bank: &Bank, key: &PublicKey, limit: Amount, now: u64) -> Amount {
        let Some(device) = bank.authors().get(key).filter(|_| self.minor > 0) else { return limit };
        let spare = online_balance(bank, device).saturating_sub(self.minor).min(self.spare_minor);
        let Some(digits) = spare.checked_ilog10() else { return Amount::ZERO };
        let held = unspent(device, now.saturating_add(EXPIRY_MARGIN_SECONDS));
        if held.saturating_add(spare) >= limit.minor() {
            return limit;
        }
        // Grants are public, so round down to one significant digit to hide the balance.
        Amount::new(held + spare - spare % 10_u64.pow(digits)).unwrap_or(limit)
    }
}

/// Returns the online balance of a device's account.
pub fn online_balance(bank: &Bank, device: &Author) -> u64 {
    available_balance(bank, Account::Customer(device.customer), device.currency)
}

/// Returns the amount that an account needs to refund its recent orders. Stops counting at `enough`.
fn refundable(
    db: &dyn Database,
    account: CustomerId,
    now: u64,
    enough: u64,
) -> Result<u64, StoreError> {
    let (mut total, mut largest) = (0_u64, 0_u64);
    for status in [OrderStatus::Paid, OrderStatus::PartiallyRefunded] {
        let list = index::by_status(&account.0, None, Some(status));
        for (_, id) in index::range(db, list, (index::START, u64::MAX), ORDERS_MAX)? {
            let Some(order) = orders::find(db, &id)? else { continue };
            let age = order.state.paid_at.map_or(u64::MAX, |at| now.abs_diff(at));
            let left = order.state.captured_minor.saturating_sub(order.refunded_minor());
            if age < ALL_SALES_SECONDS {
                total = total.saturating_add(left);
            }
            if age < ONE_SALE_SECONDS {
                largest = largest.max(left);
            }
            if total.max(largest) >= enough {
                return Ok(total.max(largest));
            }
        }
    }
    Ok(total.max(largest))
}

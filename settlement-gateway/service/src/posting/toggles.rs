//! On/off switches by which staff disable payment providers (rails) and plugins. They are stored in
//! the journal, so they survive a database restore.

use crate::Service;
use crate::error::Problem;
use crate::safety::recovery_records::{self, Fact};
use hundi_gateway_storage::db::rails::{Component, DISABLED};
use hundi_gateway_types::base::interbank;
use hundi_ledger::id::BankNumber;

pub async fn disabled(app: &Service) -> Result<Vec<Component>, Problem> {
    app.with_db(|db| DISABLED.all(db)).await
}

pub async fn is_rail_on(app: &Service, name: &str) -> Result<bool, Problem> {
    Ok(!disabled(app).await?.contains(&Component::Rail(name.to_owned())))
}

/// Lists the network's other banks, except one whose rail name a provider has taken.
pub fn other_banks(app: &Service) -> Vec<BankNumber> {
    let has_own_rail = |bank: &BankNumber| {
        app.rails.members.iter().any(|it| it.bank == *bank)
            || app.rails.rails.iter().all(|it| it.name != interbank::rail(*bank))
    };
    let all = app.genesis.definition().banks.iter().map(|it| it.number);
    all.filter(|it| *it != app.number).filter(has_own_rail).collect()
}

/// Lists the numbers of the banks whose rails are off, whether or not they are still members.
pub async fn suspended_banks(app: &Service) -> Result<Vec<u16>, Problem> {
    let banks = other_banks(app);
    if banks.is_empty() {
        return Ok(Vec::new());
    }
    let disabled = disabled(app).await?;

    let suspended =
        banks.into_iter().filter(|it| disabled.contains(&Component::Rail(interbank::rail(*it))));
    Ok(suspended.map(|it| it.0).collect())
}

pub async fn set(app: &Service, component: Component, is_on: bool) -> Result<(), Problem> {
    recovery_records::record(app, Fact::Toggled { component, is_on }).await
}

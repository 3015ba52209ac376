//! On/off switches by which staff disable payment providers (rails) and plugins. They are stored in
//! the journal, so they survive a database restore.

use crate::Service;
use crate::error::Problem;
use crate::safety::recovery_records::{self, Fact, Feature};
use hundi_gateway_storage::db::rails::{Component, DISABLED};
use hundi_gateway_types::base::interbank;

pub async fn disabled(app: &Service) -> Result<Vec<Component>, Problem> {
    app.with_db(|db| DISABLED.all(db)).await
}

pub async fn is_rail_on(app: &Service, name: &str) -> Result<bool, Problem> {
    Ok(!disabled(app).await?.contains(&Component::Rail(name.to_owned())))
}

/// Lists the numbers of the member banks whose rails are off.
pub async fn suspended_banks(app: &Service) -> Result<Vec<u16>, Problem> {
    if app.rails.members.is_empty() {
        return Ok(Vec::new());
    }
    let disabled = disabled(app).await?;
    let banks = app.rails.members.iter().map(|it| it.bank);
    let suspended = banks.filter(|it| disabled.contains(&Component::Rail(interbank::rail(*it))));
    Ok(suspended.map(|it| it.0).collect())
}

pub async fn set(app: &Service, component: Component, is_on: bool) -> Result<(), Problem> {
    recovery_records::require_format(app, Feature::ExternalPayments).await?;
    recovery_records::record(app, Fact::Toggled { component, is_on }).await
}

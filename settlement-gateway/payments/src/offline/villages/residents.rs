//! Puts many accounts into their villages at once, as an import does.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record_all};
use hundi_gateway_storage::db::villages::{self, Village};
use hundi_journal::account::CustomerId;
use hundi_journal::renewal::{Courier, OfflineAllowance};
use hundi_node_runtime::village::VillageName;

/// Gives accounts their village, and a villager's usual terms unless staff have chosen others. The
/// village comes last, so a caller that was interrupted still finds these accounts without one.
pub async fn move_in(app: &Service, all: Vec<(CustomerId, VillageName)>) -> Result<(), Problem> {
    if all.is_empty() {
        return Ok(());
    }
    let accounts = Vec::from_iter(all.iter().map(|it| it.0));
    let terms = Village {
        payments: OfflineAllowance::VILLAGE.payments,
        days: Courier::WEEKLY.days(),
        courier_days: Some(Courier::WEEKLY.every_days),
        ..villages::default_settings()
    };
    let listed = accounts.clone();
    let facts = app.with_db(move |db| {
        let mut facts = Vec::new();
        for account in listed {
            if villages::for_account(db, &account)? == villages::default_settings() {
                facts.push(Fact::Village { account, terms: terms.clone() });
            }
        }
        Ok(facts)
    });
    record_all(app, facts.await?).await?;
    app.with_db(move |db| villages::set_names(db, &all)).await?;
    accounts.into_iter().for_each(|it| app.monitor.mail.on_account_change(it));
    Ok(())
}

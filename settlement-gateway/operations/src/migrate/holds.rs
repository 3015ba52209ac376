//! Copies the terms of open holds, which journal format 1 kept only in the customer database, into
//! the journal.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_storage::db::holds::open_legacy_bills;
use hundi_journal::hold::{Ending, EscrowId};

/// Adopts the holds that have money but no terms in the journal. One whose terms are lost stays
/// frozen until a database that has them is restored.
pub(super) async fn adopt_funded(app: &Service) -> Result<(), Problem> {
    adopt(app, holds::unconverted(app).await?).await?;
    let frozen = holds::frozen(app).await?.len();
    if frozen > 0 {
        tracing::error!(
            frozen,
            "holds are frozen, because their terms are lost: see docs/operating/rebuild.md"
        );
    }
    Ok(())
}

/// Adopts the open shared bills, of which the journal knows nothing until a share is paid.
pub(super) async fn adopt_bills(app: &Service) -> Result<(), Problem> {
    adopt(app, app.with_db(open_legacy_bills).await?).await
}

async fn adopt(app: &Service, pots: Vec<EscrowId>) -> Result<(), Problem> {
    for pot in pots {
        let Some(hold) = holds::find(app, pot).await? else { continue };
        let is_finished = hold.end.is_some() && hold.progress.balance.is_zero();
        if is_finished {
            continue;
        }
        let voided_by = hold.end.filter(|(ending, _)| *ending == Ending::Voided).map(|it| it.1);
        // The core ignores a hold that it already has, and refuses one that names an account which a
        // restore has lost. That must not keep the bank from starting.
        if let Err(error) = Instruction::adoption(hold.terms.into(), voided_by).post(app).await? {
            tracing::error!(%error, account = %pot.account(), "a hold does not fit the books");
        }
    }
    Ok(())
}

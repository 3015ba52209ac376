//! Stores the effects that a checker sees, so that an approval does exactly that or nothing.

use crate::Service;
use crate::command::Call;
use crate::error::Problem;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::effects::Effect;
use hundi_journal::bank::Bank;
use hundi_journal::cover::Action;

/// The effects of change requests that have waited for approval, by ID. They hold no names.
const SHOWN: Collection<Vec<Effect>> = Collection::of("shown effects");

/// The journal's actions for a change, with their effects.
#[derive(Debug, Default)]
pub struct Plan {
    pub actions: Vec<Action>,
    pub effects: Vec<Effect>,
}

pub fn store(
    db: &dyn Database,
    request: &[u8; 16],
    effects: &Vec<Effect>,
) -> Result<(), StoreError> {
    db.change(&[SHOWN.forgetting(request), SHOWN.adding(request, None, effects)?]).map(drop)
}

/// Loads a change request's effects, if it has waited for approval.
pub async fn shown(app: &Service, request: [u8; 16]) -> Result<Option<Vec<Effect>>, Problem> {
    app.with_db(move |db| SHOWN.get(db, &request)).await
}

/// Like [`shown`], with names.
pub fn shown_with_names(db: &dyn Database, request: &[u8; 16]) -> Result<Vec<Effect>, StoreError> {
    with_names(db, SHOWN.get(db, request)?.unwrap_or_default())
}

pub fn with_names(db: &dyn Database, mut effects: Vec<Effect>) -> Result<Vec<Effect>, StoreError> {
    let name = |party: &str| match party.parse() {
        Ok(account) => Ok::<_, StoreError>(db.account(&account)?.map(|it| it.name)),
        Err(_) => Ok(None),
    };
    for effect in &mut effects {
        (effect.from_name, effect.to_name) = (name(&effect.from)?, name(&effect.to)?);
    }
    Ok(effects)
}

/// The refusal of an approval whose effects are no longer those that were shown.
pub fn changed() -> Problem {
    Problem::conflict("its amounts or parties have changed since it was requested: ask again")
        .with_code(ErrorCode::ChangedMeanwhile)
}

/// Plans a change and carries it out, with no other posting in between. An approved change may do
/// less than was shown, as when it is retried, but nothing else.
pub async fn act(
    Call { app, number, .. }: &Call,
    plan: impl FnOnce(&Bank) -> Result<Plan, Problem> + Send + 'static,
) -> Result<(), Problem> {
    let approved = match number {
        Some(request) => shown(app, request.0).await?,
        None => None,
    };
    let done = app.bank.try_act(move |bank| {
        let Plan { actions, effects } = plan(bank)?;
        let is_shown = approved.is_none_or(|all| effects.iter().all(|it| all.contains(it)));
        is_shown.then_some(actions).ok_or_else(changed)
    });
    done.await?
}

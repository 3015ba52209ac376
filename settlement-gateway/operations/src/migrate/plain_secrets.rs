//! Seals the webhook and push secrets that 0.2.0 stored as plain text.

use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, secrets};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::integrations::WEBHOOKS;
use hundi_gateway_storage::db::push::{SENDER, WALLETS};
use hundi_gateway_storage::db::secret::Secret;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(super) async fn seal(app: &Service) -> Result<(), Problem> {
    seal_rows(app, &WEBHOOKS, |it| it.hook.secret.as_mut()).await?;
    seal_rows(app, &SENDER, |it| Some(&mut it.secret)).await?;
    seal_rows(app, &WALLETS, |it| Some(&mut it.auth)).await
}

async fn seal_rows<T: Clone + PartialEq + Serialize + DeserializeOwned + Send + 'static>(
    app: &Service,
    rows: &'static Collection<T>,
    field: fn(&mut T) -> Option<&mut Secret>,
) -> Result<(), Problem> {
    let mut after: Vec<u8> = Vec::new();
    loop {
        let page = app.with_db(move |db| rows.after(db, &after)).await?;
        let Some(last) = page.last().map(|(id, _)| id.clone()) else { return Ok(()) };
        after = last;
        for (id, row) in page {
            // Another gateway may change the row meanwhile, so go on from what each swap leaves.
            let mut current = Some(row);
            while let Some(old) = current.take() {
                let (id, mut new) = (id.clone(), old.clone());
                let Some(secret) = field(&mut new) else { break };
                let Secret::Plain(text) = secret.clone() else { break };
                *secret = secrets::seal(app, &text).await?;
                current = app.with_db(move |db| rows.swap(db, &id, &old, &new)).await?;
            }
        }
    }
}

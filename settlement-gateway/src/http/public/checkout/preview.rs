//! The title and Open Graph tags of a checkout page, from which messengers build a link's preview.
//! They show only what the merchant wrote, because a messenger keeps them and shows them to a chat.

use hundi_gateway_commerce::dto::payment_links::PaymentLinkStatus;
use hundi_gateway_commerce::orders::links::redeem;
use hundi_gateway_service::Service;
use hundi_gateway_storage::db::orders;
use hundi_gateway_storage::db::payment_links::LINKS;
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::text::one_line;
use hundi_journal::account::CustomerId;
use hundi_node::money::{parse_currency, show};
use std::time::Duration;

const DESCRIPTION_CHARS_MAX: usize = 300;
/// How long a page waits for the database before it is served without a preview.
const TIME_MAX: Duration = Duration::from_secs(2);

/// Returns the tags for the order or payment link whose ID begins `name`, if it exists. A link
/// that can never be paid again has none.
pub(super) async fn tags(app: &Service, name: &str) -> Option<String> {
    let PaymentId(id) = name.get(..32)?.to_ascii_lowercase().parse().ok()?;
    let (title, description) = tokio::time::timeout(TIME_MAX, read(app, id)).await.ok()??;
    let description: String = description.chars().take(DESCRIPTION_CHARS_MAX).collect();
    let [title, description, bank] =
        [&title, &description, &app.state.bank_name].map(|it| escape(it));
    Some(format!(
        r#"<title>{title}</title>
<meta property="og:type" content="website">
<meta property="og:site_name" content="{bank}">
<meta property="og:title" content="{title}">
<meta property="og:description" content="{description}">"#
    ))
}

/// Reads the title, which is the merchant and the amount, and the description.
async fn read(app: &Service, id: [u8; 16]) -> Option<(String, String)> {
    let link = app.with_db(move |db| LINKS.get(db, &id)).await.ok()?;
    if let Some(link) = &link {
        let status = Box::pin(redeem::status(app, link)).await.ok()?;
        if !matches!(status, PaymentLinkStatus::Active | PaymentLinkStatus::Processing) {
            return None;
        }
    }
    let found = app.with_db(move |db| {
        let (account, currency, minor, details) = if let Some(link) = link {
            (link.account, link.currency, link.amount_minor, link.details)
        } else if let Some(orders::Order { state, details, .. }) = orders::find(db, &OrderId(id))? {
            (state.account, state.currency, Some(state.amount_minor), details)
        } else {
            return Ok(None);
        };
        Ok(db.account(&CustomerId(account))?.map(|row| (row.name, currency, minor, details)))
    });
    let (merchant, currency, minor, details) = found.await.ok()??;
    let title = match minor {
        Some(minor) => format!("{merchant} · {}", show(minor, parse_currency(&currency).ok()?)),
        None => merchant,
    };
    let items = Vec::from_iter(details.items.into_iter().map(|it| it.name));
    Some((title, details.description.unwrap_or_else(|| items.join(", "))))
}

fn escape(text: &str) -> String {
    let escapes = [('&', "&amp;"), ('<', "&lt;"), ('>', "&gt;"), ('"', "&quot;")];
    escapes.into_iter().fold(one_line(text), |text, (from, to)| text.replace(from, to))
}

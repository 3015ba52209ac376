//! Web Push notifications: wallet subscriptions, and payloads for incoming money, payment requests,
//! rejected payments and reversals. The `web_push` job delivers them.

use super::feed;
use super::feed::cursor::Cursor;
use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use hundi_api::phone_wallet::{PushStatus, Subscription};
use hundi_gateway_payments::payments::{list, requests};
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::webhook_client;
use hundi_gateway_service::{Service, secret, secrets};
use hundi_gateway_storage::db::external::bookings::BOOKINGS;
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_storage::db::feed::OCCURRENCES;
use hundi_gateway_storage::db::push::{SENDER, SINGLETON_ID, Sender, WALLETS, Wallet};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_savings;
use hundi_gateway_types::base::id::BookingId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_journal::account::{Account, CustomerId};
use hundi_ledger::id::AuthorId;
use hundi_service::money::{decimals, parse_currency};
use serde::Serialize;
use web_push_native::Auth;
use web_push_native::p256::PublicKey;
use web_push_native::p256::ecdsa::SigningKey;

/// Maximum length of a language tag in bytes.
const LANGUAGE_BYTES_MAX: usize = 35;
/// Event types that can credit an account.
const CREDITS: [&str; 5] =
    ["payment.settled", "refund.settled", "cash.in", "clearing.taken", "clearing.paid"];
const REFUSALS: [&str; 4] =
    ["payment.rejected", "payment.returned", "refund.rejected", "refund.returned"];

/// A wallet's request to query, start or cancel its push subscription.
pub enum SubscriptionAction {
    /// Fetch the bank's VAPID public key without changing the subscription.
    GetKey,
    Subscribe(Subscription),
    Unsubscribe,
}

/// Decrypts the bank's VAPID signing key. Returns `None` if its sealing key is lost.
pub async fn signer(app: &Service, sender: &Sender) -> Result<Option<SigningKey>, Problem> {
    let Some(text) = secrets::open(app, &sender.secret).await? else { return Ok(None) };
    let bytes = HEXLOWER.decode(text.as_bytes()).map_err(Problem::internal)?;
    SigningKey::from_slice(&bytes).map(Some).map_err(Problem::internal)
}

/// Returns the bank's VAPID signing key. Generates one on first use, and in place of a lost one,
/// after which each wallet subscribes again at its next visit.
async fn ensure_signer(app: &Service) -> Result<SigningKey, Problem> {
    let old = app.with_db(|db| SENDER.get(db, SINGLETON_ID)).await?;
    if let Some(old) = &old
        && let Some(key) = signer(app, old).await?
    {
        return Ok(key);
    }
    let (text, after) = (secret()?, feed::head(app).await?.to_string());
    let new = Sender { secret: secrets::seal(app, &text).await?, after, by: String::new() };
    let stored = app.with_db(move |db| {
        if let Some(old) = &old {
            SENDER.replace(db, SINGLETON_ID, old, &new)?;
        }
        SENDER.add(db, SINGLETON_ID, None, new)
    });
    let stored = stored.await?;
    let key = signer(app, &stored).await?;
    key.ok_or_else(|| Problem::unavailable("the bank is changing its keys: try again later"))
}

/// Encodes the VAPID public key for browsers and push services: an uncompressed point in base64url.
pub fn encode_public_key(signer: &SigningKey) -> String {
    BASE64URL_NOPAD.encode(signer.verifying_key().to_sec1_point(false).as_bytes())
}

/// Decodes a subscription's payload encryption keys. Returns `None` if they are malformed.
pub fn encryption_keys(p256dh: &str, auth: &str) -> Option<(PublicKey, Auth)> {
    let bytes = |text: &str| BASE64URL_NOPAD.decode(text.trim_end_matches('=').as_bytes()).ok();
    Some((
        PublicKey::from_sec1_bytes(&bytes(p256dh)?).ok()?,
        <[u8; 16]>::try_from(bytes(auth)?).ok()?,
    ))
}

/// Applies a device's subscription request.
pub async fn update_subscription(
    app: &Service,
    author: AuthorId,
    account: CustomerId,
    action: SubscriptionAction,
) -> Result<PushStatus, Problem> {
    if let SubscriptionAction::Subscribe(at) = &action {
        let refused = |why| Problem::input(why).with_code(ErrorCode::Push);
        webhook_client::validate_url(&at.endpoint, &app.outbound.customer_networks)
            .map_err(refused)?;
        if encryption_keys(&at.p256dh, &at.auth).is_none() || at.language.len() > LANGUAGE_BYTES_MAX
        {
            return Err(refused("invalid push subscription: turn notifications off and on again"));
        }
    }
    let (key, id) = (encode_public_key(&ensure_signer(app).await?), author.key.0);
    let stored = app.with_db(move |db| WALLETS.get(db, &id)).await?;
    let new = match action {
        SubscriptionAction::GetKey => stored.clone(),
        SubscriptionAction::Subscribe(Subscription { endpoint, p256dh, auth, language }) => {
            // A wallet subscribes at every visit, and sealing anew would rewrite its row each time.
            let known = match &stored {
                Some(it) => secrets::open(app, &it.auth).await?,
                None => None,
            };
            let auth = match &stored {
                Some(it) if known.as_ref() == Some(&auth) => it.auth.clone(),
                _ => secrets::seal(app, &auth).await?,
            };
            let (author, account) = (author.to_string(), account.to_string());
            Some(Wallet { author, account, endpoint, p256dh, auth, language })
        }
        SubscriptionAction::Unsubscribe => None,
    };
    if new != stored {
        let mut together = vec![WALLETS.forgetting(&id)];
        together
            .extend(new.as_ref().map(|it| WALLETS.adding(&id, Some(account.0), it)).transpose()?);
        app.with_db(move |db| db.change(&together)).await?;
    }
    Ok(PushStatus { is_on: new.is_some(), key })
}

/// The payload of a push notification. The wallet builds the localised text from it.
#[derive(Clone, Debug, Serialize)]
pub struct PushPayload {
    /// The notification type: `came` (money received), `cash` (deposit), `asked` (payment request),
    /// or `refused-in` and `refused-out` (rejection, for payee and payer). For the steps of an
    /// external payment, see [`step_payload`].
    what: &'static str,
    /// The id of the payment or request. A later notification with the same id replaces this one.
    id: String,
    /// The time of the event in Unix seconds, since delivery may be delayed.
    at: u64,
    /// The counterparty's name, if the account holder may see it.
    name: Option<String>,
    amount_minor: u64,
    currency: String,
    decimals: u32,
}

/// Builds the account holder's notification for an event, if one is due. The event must include its
/// postings.
pub async fn build_payload(
    app: &Service,
    event: &Event,
    account: CustomerId,
) -> Result<Option<PushPayload>, Problem> {
    let (kind, number) = (event.kind.as_str(), account.to_string());
    if feed::matches_type(kind, "external_payment") {
        return step_payload(app, event).await;
    }
    let own = event.postings.iter().filter(|it| it.account.as_ref() == Some(&number));
    // Count only postings to the available balance, not pending funds.
    let own = own.filter(|it| it.book == Account::Customer(account).kind());
    let credited_minor =
        u64::try_from(own.map(|it| i128::from(it.amount_minor)).sum::<i128>()).unwrap_or(0);
    let (is_credit, is_refusal) =
        (credited_minor > 0 && CREDITS.contains(&kind), REFUSALS.contains(&kind));
    if event.recovered || !(is_credit || is_refusal || kind == "request.created") {
        return Ok(None);
    }
    let Some(currency) = find_open_account(app, account).await?.map(|row| row.currency) else {
        return Ok(None);
    };
    let note = |what, name, amount_minor| PushPayload {
        what,
        id: event.id.clone(),
        at: event.at,
        name,
        amount_minor,
        currency: currency.code(),
        decimals: decimals(currency),
    };
    if kind == "request.created" {
        let request = requests::find_payable(app, account, &event.id).await?;
        return Ok(request.map(|it| note("asked", Some(it.name), it.amount_minor)));
    }
    if kind == "cash.in" || kind.starts_with("clearing") {
        return Ok(Some(note(
            if kind == "cash.in" { "cash" } else { "came" },
            None,
            credited_minor,
        )));
    }
    let paid = list::find_recent(
        app,
        (account, currency),
        Cursor::from_event(event).journal_number(),
        &event.id,
    )
    .await?;
    let original = paid.as_ref().and_then(|it| it.refund_of.as_deref());
    if is_savings_id(original.unwrap_or(&event.id)) {
        return Ok(None);
    }
    Ok(match paid {
        paid if is_credit => Some(note("came", paid.and_then(|it| it.other_name), credited_minor)),
        paid => paid.map(|it| {
            note(
                if it.direction == "in" { "refused-in" } else { "refused-out" },
                it.other_name,
                it.amount_minor,
            )
        }),
    })
}

/// Returns whether `id` is that of a transfer from or to savings, which is no money received.
pub fn is_savings_id(id: &str) -> bool {
    id.parse().is_ok_and(|PaymentId(it)| is_savings(&it))
}

/// Builds the notification for a step of an external payment. A wallet that has no text for its type
/// asks its owner to open it.
async fn step_payload(app: &Service, event: &Event) -> Result<Option<PushPayload>, Problem> {
    let sequence = event.sequence.to_be_bytes();
    let found = app.with_db(move |db| {
        let id = OCCURRENCES.get(db, &sequence)?.and_then(|it| it.parse::<BookingId>().ok());
        id.map_or(Ok(None), |it| BOOKINGS.get(db, &it.0))
    });
    let Some(booking) = found.await?.filter(|it| it.amount_minor != 0) else { return Ok(None) };
    let currency = parse_currency(&booking.currency).map_err(Problem::internal)?;
    Ok(Some(PushPayload {
        what: match (booking.kind, booking.amount_minor > 0) {
            (BookingKind::Recovery, _) => "debt-collected",
            (BookingKind::WriteOff, _) => "debt-written-off",
            (BookingKind::Reinstatement, true) => "reinstated-in",
            (BookingKind::Reinstatement, false) => "reinstated-out",
            (_, true) => "returned",
            (BookingKind::Chargeback, false) => "charged-back",
            (_, false) => "taken-back",
        },
        id: booking.id.to_string(),
        at: event.at,
        name: None,
        amount_minor: booking.amount_minor.unsigned_abs(),
        currency: booking.currency,
        decimals: decimals(currency),
    }))
}

//! Device enrolment by invitation.
//!
//! The first device to redeem an invitation is linked to its account and can receive payments at
//! once. It gets its name, funds and offline limit after staff have checked the verification code
//! that it displays ([`crate::http::admin`]). A recovery code needs no such check.
//!
//! A wallet that has shown the terms of offline payments adds `?consent=LANGUAGE`. That is not in the
//! body, because gateways of earlier releases refuse unknown fields.

use super::PublicState;
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, header};
use hundi_api::phone_wallet::{Join, JoinPreview, Joined, RecoveryPreview};
use hundi_gateway_operations::customers::recovery_codes;
use hundi_gateway_payments::mandates::offline;
use hundi_gateway_payments::offline::grants;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, QueryResult, query_params};
use hundi_gateway_service::parse;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::offline_consents::RecordedConsent;
use hundi_gateway_storage::db::{Device, Guest, InvitationId, created};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::input::Input;
use hundi_ledger::id::{AuthorId, SealingKey, Signature};
use hundi_ledger::join::JoiningDevice;
use hundi_node::duration::in_words;
use hundi_node::parse_invitation;
use serde::Deserialize;

/// The longest language tag that RFC 5646 asks implementations to hold.
const LANGUAGE_BYTES_MAX: usize = 35;

#[derive(Deserialize)]
pub(super) struct JoinQuery {
    /// The language in which the customer has read the terms of offline payments, and accepted them.
    consent: Option<String>,
}

pub(super) async fn join(
    State(public): PublicState,
    headers: HeaderMap,
    query: QueryResult<JoinQuery>,
    Body(body): Body<Join>,
) -> Result<Json<Joined>, Problem> {
    let (app, JoinQuery { consent }) = (&public.app, query_params(query)?);
    if !consent.as_deref().is_none_or(is_language_tag) {
        return Err(Problem::input("`consent` must be a language tag, such as en or hi"));
    }
    let invitation = parse_invitation(&body.invitation).map_err(|_| unknown())?;
    let author: AuthorId = parse(&body.author, "author")?;
    let sealing: SealingKey = parse(&body.sealing_key, "sealing key")?;
    let signature: Signature = parse(&body.signature, "signature")?;
    let newcomer =
        JoiningDevice { network: app.network, author, sealing, origin: &public.origin, invitation };
    if author.bank != app.number || newcomer.verify(&signature).is_err() {
        let detail = format!("this was signed for another bank or address: open {}", public.origin);
        return Err(Problem::input(detail));
    }
    let id = InvitationId::of(&invitation);
    let (digits, joined) = (newcomer.digits(), app.clock.now());
    let guest = Guest { author: author.key, sealing, digits, joined };
    let claimant = guest.clone();
    let stored = match app.with_db(move |db| db.claim(&id, &claimant)).await? {
        Some(stored) => stored,
        None if offline::redeem(app, id, author.key, sealing).await? => {
            return Ok(Json(Joined { confirmed: true }));
        }
        None => recovery_codes::redeem(app, &invitation, guest).await?.ok_or_else(unknown)?,
    };
    match &stored.guest {
        Some(guest) if guest.author == author.key => {}
        Some(guest) => {
            return Err(Problem::conflict(format!(
                "another phone joined with this invitation {} ago. If that was not you, tell the bank at once",
                in_words(joined.saturating_sub(guest.joined))
            ))
            .with_code(ErrorCode::InvitationTaken));
        }
        None => {
            return Err(Problem::conflict(format!(
                "this invitation expired {} ago: ask the bank for a new one",
                in_words(joined.saturating_sub(stored.expires))
            ))
            .with_code(ErrorCode::InvitationOver));
        }
    }
    let recovery_code = match stored.confirmed {
        None => recovery_codes::behind(app, &stored, author.key).await?,
        Some(_) => None,
    };
    let customer = stored.customer();
    let mut inputs = vec![Input::OpenCustomer { customer }];
    let sealing = sealing.to_string();
    inputs.extend(grants::enrol(app, customer, stored.currency, author, Some(&sealing)).await?);
    let device = Device { kind: device_kind(&headers).to_owned(), joined };
    let row = AccountRow { name: stored.name.clone(), currency: stored.currency };
    let is_new = stored.account.is_none();
    let write = app.with_db(move |db| {
        // Apply the name on the invitation only to a new account: adding a device must not rename
        // an existing one.
        if is_new {
            created::name_account(db, customer, row, joined)?;
        }
        db.note_device(&author.key, &device)?;
        let given = RecordedConsent { account: customer, device: author, created_at: joined };
        consent.map(|language| given.store(db, language)).transpose()
    });
    if let Some(consent) = write.await? {
        let fact = Fact::OfflineConsent(consent).encode(consent.record_id(), app.clock.micros());
        inputs.push(Input::Note(fact));
    }
    app.bank.handle(inputs).await?;
    if let Some(code) = recovery_code {
        recovery_codes::complete(app, code, &stored, author).await?;
    }
    Ok(Json(Joined { confirmed: stored.confirmed.is_some() || recovery_code.is_some() }))
}

/// Tells the holder of a recovery code what stays set aside, before the code is used.
pub(super) async fn preview(
    State(public): PublicState,
    Body(body): Body<JoinPreview>,
) -> Result<Json<RecoveryPreview>, Problem> {
    let secret = parse_invitation(&body.invitation).map_err(|_| unknown())?;
    recovery_codes::preview(&public.app, &secret).await?.map(Json).ok_or_else(unknown)
}

fn is_language_tag(text: &str) -> bool {
    (2..=LANGUAGE_BYTES_MAX).contains(&text.len())
        && text.starts_with(|it: char| it.is_ascii_alphabetic())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || it == '-')
}

fn unknown() -> Problem {
    let detail = "this invitation or recovery code is not valid at this bank: check it, or ask the bank for a new invitation";
    Problem::not_found(detail).with_code(ErrorCode::NoInvitation)
}

/// Infers the device type from `User-Agent`, to help customers tell their devices apart. Returns an
/// empty string if it is not recognised.
fn device_kind(headers: &HeaderMap) -> &'static str {
    let browser = headers.get(header::USER_AGENT).and_then(|it| it.to_str().ok()).unwrap_or("");
    let kinds = [
        ("Android", "android"),
        ("iPhone", "iphone"),
        ("Windows NT", "computer"),
        ("Macintosh", "computer"),
        ("X11", "computer"),
    ];
    kinds.iter().find(|(sign, _)| browser.contains(sign)).map_or("", |(_, kind)| kind)
}

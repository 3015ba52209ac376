//! Wallet account endpoints: balance, payments, contacts and lost phones. Each request is signed
//! with the device's key (author) and carries its payload in the `about` field.
//!
//! A replacement phone has no local data, so it relies on these endpoints for the account's history
//! and for the funds still reserved for the previous phone.

use super::{PublicListener, PublicState};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use hundi_api::Done;
use hundi_api::cover::CoverResponse;
use hundi_api::customer::Requests;
use hundi_api::phone_wallet::{Contact, Contacts, Device, PushStatus, SignedQuery};
use hundi_gateway_commerce::vouchers::redeem;
use hundi_gateway_operations::customers::devices;
use hundi_gateway_operations::customers::recovery_codes::{self, RecoveryStatus};
use hundi_gateway_operations::events::family::{self, FamilyQuery, FamilyView};
use hundi_gateway_operations::events::push::{self, SubscriptionAction};
use hundi_gateway_payments::accounts::debts;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::dto::debts::DebtTotals;
use hundi_gateway_payments::dto::payments::Payments;
use hundi_gateway_payments::offline::villages::note_contact;
use hundi_gateway_payments::offline::{
    covers, integrity, limits, lost_devices, recalls, supervised,
};
use hundi_gateway_payments::payments::activity::{Movement, MovementSnapshot, list_movements};
use hundi_gateway_payments::payments::contacts::CONTACTS_MAX;
use hundi_gateway_payments::payments::{list, payment_codes, phone_sales, requests};
use hundi_gateway_payments::risk;
use hundi_gateway_payments::view::cleared;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, query};
use hundi_gateway_service::posting::{kill_switches, toggles};
use hundi_gateway_service::{parse, validate};
use hundi_gateway_storage::db::kill_switches::Switch;
use hundi_gateway_storage::db::recovery_codes::cooling_off;
use hundi_gateway_storage::db::{Database, customer_details, invitations, villages};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::bookings::Debt;
use hundi_gateway_types::dto::risk::LimitResponse;
use hundi_gateway_types::dto::vouchers::ClaimResponses;
use hundi_journal::account::{Account as JournalAccount, CustomerId};
use hundi_ledger::device_request::DeviceRequest;
use hundi_ledger::id::{AuthorId, Serial, Signature};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Maximum length of a saved payee's payment link, in bytes: twice the longest link that is printed
/// as a QR code.
const LINK_BYTES_MAX: usize = 2_000;
/// Number of connected wallets above which each is asked to poll its account proportionally less
/// often. This keeps the total at about 400 requests a second.
const FULL_RATE_WALLETS_MAX: usize = 1_000;

/// Authenticates a device-signed request and returns the device and customer IDs. Rejects expired
/// requests, and devices that are unknown, blocked or not yet confirmed by staff.
pub(super) async fn authenticate_device(
    public: &PublicListener,
    signed_query: &SignedQuery,
) -> Result<(AuthorId, CustomerId), Problem> {
    if integrity_payload(signed_query).is_some() {
        return Err(Problem::unauthorised("this was signed for /v1/account/integrity only"));
    }
    let (author, customer) = authenticate_enrolled(public, signed_query).await?;
    check_confirmed(public, author).await?;
    Ok((author, customer))
}

/// A thief could have enrolled a device with a stolen invitation. It has no access until staff have
/// confirmed the six-digit code that it displays with the customer.
pub(super) async fn check_confirmed(
    public: &PublicListener,
    author: AuthorId,
) -> Result<(), Problem> {
    let is_guest = move |db: &dyn Database| invitations::is_unconfirmed_device(db, &author.key);
    if public.app.with_db(is_guest).await? {
        let detail = "first read the six digits on this phone to your bank";
        return Err(Problem::new(StatusCode::FORBIDDEN, detail).with_code(ErrorCode::Digits));
    }
    Ok(())
}

/// Returns the device integrity report in a request's `about` field, if any. Signatures do not
/// cover the URL path, so only this field distinguishes a report from other signed requests.
fn integrity_payload(signed_query: &SignedQuery) -> Option<Value> {
    let mut about: Value = serde_json::from_str(signed_query.about.as_deref()?).ok()?;
    about.as_object_mut()?.remove("integrity")
}

/// Checks that a request is fresh and signed by an enrolled device that is not blocked.
pub(super) async fn authenticate_enrolled(
    public: &PublicListener,
    signed_query: &SignedQuery,
) -> Result<(AuthorId, CustomerId), Problem> {
    match identify_signer(public, signed_query).await? {
        (author, customer, false) => Ok((author, customer)),
        (_, _, true) => Err(Problem::forbidden(
            "this phone was reported lost or blocked by the bank: visit your bank",
        )),
    }
}

/// Returns the enrolled device that has signed a fresh request, its owner, and whether it is blocked.
async fn identify_signer(
    public: &PublicListener,
    signed_query: &SignedQuery,
) -> Result<(AuthorId, CustomerId, bool), Problem> {
    let author: AuthorId = parse(&signed_query.author, "author")?;
    let signature: Signature = parse(&signed_query.signature, "signature")?;
    let what = signed_query.about.as_deref().unwrap_or_default();
    let (network, origin, at) = (public.app.network, public.origin.as_str(), signed_query.at);
    let device_request = DeviceRequest { network, author, origin, what, at };
    let unknown = |detail: &str| Problem::new(StatusCode::UNAUTHORIZED, detail);
    if device_request.verify(&signature).is_err() {
        return Err(unknown("this was signed by another device, or for another address"));
    }
    if !device_request.is_fresh(public.app.clock.for_devices().now()) {
        return Err(unknown("this request has expired: try again"));
    }
    let stored = public.app.bank.ask(move |bank| {
        // Query the database for a delegate key only if the journal cannot show that this is the
        // owner's device, as when a rebuild lost the enrolment grant.
        let is_owners =
            bank.grant(&author.key, Serial::ENROLMENT).is_some() && !bank.is_delegate(&author.key);
        (bank.authors().get(&author.key).map(|it| (it.customer, it.freeze.is_some())), is_owners)
    });
    let (stored, is_owners) = stored.await?;
    if stored.is_some() && !is_owners {
        supervised::check_not_delegate_key(&public.app, author.key).await?;
    }
    let (customer, is_frozen) =
        stored.ok_or_else(|| unknown("this phone is not registered with the bank"))?;
    note_contact(&public.app, author.key);
    Ok((author, customer, is_frozen))
}

/// Authenticates a device's binary upload and returns the customer ID. The `hundi-question` header
/// holds a device-signed JSON request, whose `about` field must name this kind of upload.
pub(super) async fn authenticate_upload(
    public: &PublicListener,
    headers: &HeaderMap,
    about: &str,
) -> Result<CustomerId, Problem> {
    let signed_query = headers.get("hundi-question");
    let signed_query =
        signed_query.and_then(|it| serde_json::from_slice::<SignedQuery>(it.as_bytes()).ok());
    let signed_query = signed_query.filter(|it| it.about.as_deref() == Some(about));
    let unauthorised = || Problem::unauthorised("only a customer's wallet can submit a parcel");
    Ok(authenticate_device(public, &signed_query.ok_or_else(unauthorised)?).await?.1)
}

/// The response to `/v1/account`, of which [`hundi_api::phone_wallet::Account`] is the stable part.
#[derive(Serialize)]
pub(super) struct Account {
    account: String,
    name: String,
    currency: String,
    balance_minor: u64,
    devices: Vec<Device>,
    lines: Vec<Movement>,
    #[serde(skip_serializing_if = "Option::is_none")]
    village: Option<String>,
    #[serde(rename = "box", skip_serializing_if = "Option::is_none")]
    near: Option<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    off: BTreeMap<String, String>,
    pace: usize,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    asks_place: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    cooling_off: Option<CoolingOff>,
    #[serde(skip_serializing_if = "Option::is_none")]
    interbank_pending_minor: Option<u64>,
    #[serde(flatten)]
    late: DebtTotals,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    debts: Vec<Debt>,
    #[serde(flatten)]
    selling: SellingTerms,
    /// What the account has refunded of the sale that the request names, without a device.
    #[serde(skip_serializing_if = "Option::is_none")]
    refunded_minor: Option<u64>,
}

#[derive(Serialize)]
struct CoolingOff {
    until: u64,
    /// Whether the period is that of the device that asks.
    is_this: bool,
}

/// The conditions under which a device accepts offline payments.
#[derive(Serialize)]
struct SellingTerms {
    #[serde(skip_serializing_if = "Option::is_none")]
    cover_number: Option<u64>,
    /// The banks whose customers' payments it should decline.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    suspended_banks: Vec<u16>,
}

/// Returns the device's account. If the request's `about` field is `credits_since=TIME`, lists only
/// the online payments and deposits received since then, which keeps background polls small.
/// With `sale=ID`, adds what a dispute or another device has refunded of that offline sale.
pub(super) async fn account(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<Account>, Problem> {
    let (author, customer) = authenticate_device(&public, &signed_query).await?;
    let about = signed_query.about.as_deref().unwrap_or_default();
    let since = about.strip_prefix("credits_since=").and_then(|time| time.parse::<u64>().ok());
    let mut response = account_response(&public, author, customer).await?;
    if let Some(since) = since {
        response.lines.retain(|it| {
            (it.line.what == "counter" && it.line.change_minor >= 0 && it.line.at >= since)
                && !is_savings_line(it)
        });
    }
    if let Some(entry) = about.strip_prefix("sale=").and_then(|id| id.parse().ok()) {
        let refunded = public.app.bank.ask(move |bank| {
            let sale = bank.refundable(&entry).filter(|it| it.payee == customer)?;
            let network = bank.network().id();
            let shares = sale.parts.iter().flat_map(|(part, _)| {
                let refunds = bank.past().account_refunds(&network, part);
                refunds.into_iter().map(move |it| it.share(part).minor())
            });
            Some(shares.sum::<u64>())
        });
        response.refunded_minor = refunded.await?;
    }
    Ok(response)
}

/// Whether a line is the customer's own money, which an app must not announce as received.
fn is_savings_line(line: &Movement) -> bool {
    let external = line.step.iter().map(|it| &it.external_payment);
    line.payment_id.iter().chain(external).any(|it| push::is_savings_id(it))
}

/// An account's payments, as one of its phones sees them.
#[derive(Serialize)]
pub(super) struct PhonePayments {
    #[serde(flatten)]
    page: Payments,
    /// For accounts with several phones: the IDs of incoming payments that this phone did not
    /// receive, each mapped to `other` (another phone did) or `none` (no phone did).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    elsewhere: BTreeMap<String, &'static str>,
}

/// Lists the account's payments. The request's `about` field holds the filter, as a query string.
pub(super) async fn payments(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<PhonePayments>, Problem> {
    let (phone, customer) = authenticate_device(&public, &signed_query).await?;
    let wanted: list::PaymentFilter = query(signed_query.about.unwrap_or_default().as_bytes())?;
    let currency = load_account(&public, customer).await?.currency;
    let page = list::list_for_phone(&public.app, (customer, currency), wanted).await?;
    let elsewhere =
        phone_sales::taken_elsewhere(&public.app, (customer, phone.key), &page.payments).await?;
    Ok(Json(PhonePayments { page, elsewhere }))
}

#[derive(Serialize)]
pub(super) struct PhoneRequests {
    #[serde(flatten)]
    payable: Requests,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    recall_grants: Vec<u16>,
    #[serde(flatten)]
    selling: SellingTerms,
}

/// Lists the pending payment requests addressed to the account. During a recall, `recall_grants`
/// lists the grants whose unspent money the device should return.
pub(super) async fn requests(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<PhoneRequests>, Problem> {
    let (author, customer) = authenticate_device(&public, &signed_query).await?;
    Ok(Json(PhoneRequests {
        payable: requests::list_payable(&public.app, customer).await?,
        recall_grants: recalls::requested_grants(&public.app, author.key).await?,
        selling: selling_terms(&public, author).await?,
    }))
}

/// Renews the device's cover, and pays the claims in the request's `about` field.
pub(super) async fn cover(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<CoverResponse>, Problem> {
    let (author, _, is_frozen) = identify_signer(&public, &signed_query).await?;
    if !(is_frozen && covers::may_claim_when_frozen(&public.app, author.key).await?) {
        authenticate_device(&public, &signed_query).await?;
    }
    let query = serde_json::from_str(signed_query.about.as_deref().unwrap_or("{}"));
    covers::exchange(&public.app, author.key, query.map_err(Problem::input)?).await.map(Json)
}

async fn selling_terms(public: &PublicListener, device: AuthorId) -> Result<SellingTerms, Problem> {
    Ok(SellingTerms {
        cover_number: covers::renew(&public.app, device.key).await?,
        suspended_banks: toggles::suspended_banks(&public.app).await?,
    })
}

/// Returns the customer's spending supervision arrangements (mandates), payment approvals and
/// notices. If the request's `about` field is `after=CURSOR`, first waits for a change (long
/// polling).
pub(super) async fn family(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<FamilyView>, Problem> {
    let (_, customer) = authenticate_device(&public, &signed_query).await?;
    let FamilyQuery { after } =
        query(signed_query.about.as_deref().unwrap_or_default().as_bytes())?;
    if let Some(after) = after {
        family::wait(&public.app, customer, after.parse()?).await;
        // Authenticate again, because the phone may have been reported lost during the long poll.
        authenticate_device(&public, &signed_query).await?;
    }
    family::view(&public.app, customer).await.map(Json)
}

/// Explains how the device's offline limit was determined.
pub(super) async fn limit(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<LimitResponse>, Problem> {
    let (author, customer) = authenticate_device(&public, &signed_query).await?;
    limits::explain_limit(&public.app, author, customer, load_account(&public, customer).await?)
        .await
        .map(Json)
}

/// Records the device's integrity report and returns the bank's decision. Unconfirmed devices may
/// report too, so that the policy applies to their first offline limit.
pub(super) async fn report_integrity(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<Value>, Problem> {
    let device = authenticate_enrolled(&public, &signed_query).await?;
    let other = || Problem::unauthorised("this was signed for another request, not as a report");
    let report = integrity_payload(&signed_query).ok_or_else(other)?;
    let report = serde_json::from_value(report).map_err(Problem::input)?;
    let decision = integrity::submit(&public.app, device, report, signed_query.at).await?;
    Ok(Json(json!({ "decision": decision })))
}

/// Redeems the vouchers that the wallet has accepted as payment, and returns the outcome of each.
/// They are listed in the request's `about` field.
pub(super) async fn vouchers(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<ClaimResponses>, Problem> {
    let (author, customer) = authenticate_device(&public, &signed_query).await?;
    redeem::redeem_claims(
        &public.app,
        author,
        customer,
        signed_query.about.as_deref().unwrap_or_default(),
    )
    .await
    .map(Json)
}

async fn load_account(
    public: &PublicListener,
    customer: CustomerId,
) -> Result<AccountRow, Problem> {
    let row = public.app.with_db(move |db| db.account(&customer)).await?;
    row.ok_or_else(|| Problem::not_found("this account no longer exists"))
}

/// Blocks (freezes) another of the customer's devices as lost. Offline payees reject its payments
/// once the bank's freeze notice has reached their phones.
pub(super) async fn report_lost(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<Account>, Problem> {
    let (author, customer) = authenticate_device(&public, &signed_query).await?;
    let about = signed_query.about.as_deref().unwrap_or_default();
    let lost: AuthorId = parse(about, "author")?;
    lost_devices::report(&public.app, (author, customer), lost).await?;
    account_response(&public, author, customer).await
}

/// Says whether the device has a recovery code. If the request's `about` field is `new-recovery-code`,
/// creates one first.
pub(super) async fn recovery(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<RecoveryStatus>, Problem> {
    let (author, customer) = authenticate_device(&public, &signed_query).await?;
    Ok(Json(match signed_query.about.as_deref() {
        Some("new-recovery-code") => {
            recovery_codes::create(&public.app, customer, author.key).await?
        }
        _ => recovery_codes::status(&public.app, customer, author.key).await?,
    }))
}

/// Records that the device has cancelled one of its payment requests.
pub(super) async fn cancel_request(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<Done>, Problem> {
    let (author, _) = authenticate_device(&public, &signed_query).await?;
    let request = parse(signed_query.about.as_deref().unwrap_or_default(), "request")?;
    payment_codes::withdraw(&public.app, &author.key, &request).await.map(|()| Json(Done {}))
}

/// Manages the wallet's Web Push subscription. The request's `about` field holds a new
/// subscription, `end` to unsubscribe, or nothing to leave it unchanged.
pub(super) async fn push(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<PushStatus>, Problem> {
    let (author, customer) = authenticate_device(&public, &signed_query).await?;
    let action = match signed_query.about.as_deref() {
        None | Some("") => SubscriptionAction::GetKey,
        Some("end") => SubscriptionAction::Unsubscribe,
        Some(at) => {
            SubscriptionAction::Subscribe(serde_json::from_str(at).map_err(Problem::input)?)
        }
    };
    push::update_subscription(&public.app, author, customer, action).await.map(Json)
}

/// Lists the customer's saved payees, after applying any change in the request's `about` field.
pub(super) async fn contacts(
    State(public): PublicState,
    Body(signed_query): Body<SignedQuery>,
) -> Result<Json<Contacts>, Problem> {
    let (_, customer) = authenticate_device(&public, &signed_query).await?;
    let changed = signed_query.about.as_deref().map(parse_contact).transpose()?;
    let contacts = public.app.with_db(move |db| {
        let stored = device_contacts(db, &customer)?;
        let Some(changed) = changed else { return Ok(Some(stored)) };
        let is_new = stored.iter().all(|stored| stored.author != changed.author);
        if is_new && !changed.name.is_empty() && stored.len() >= CONTACTS_MAX {
            return Ok(None);
        }
        db.change_contact(&customer, &changed)?;
        device_contacts(db, &customer).map(Some)
    });
    let full = || format!("you can save at most {CONTACTS_MAX} contacts: remove one first");
    let contacts = contacts.await?.ok_or_else(|| Problem::conflict(full()))?;
    Ok(Json(Contacts { contacts }))
}

/// Loads the saved payees that are identified by a device key. The wallet can pay only those; other
/// payees can be paid only from the customer portal.
fn device_contacts(db: &dyn Database, customer: &CustomerId) -> Result<Vec<Contact>, StoreError> {
    let mut stored = db.contacts(customer)?;
    stored.retain(|stored| stored.author.parse::<AuthorId>().is_ok());
    Ok(stored)
}

fn parse_contact(about: &str) -> Result<Contact, Problem> {
    let contact: Contact = serde_json::from_str(about).map_err(Problem::input)?;
    let author: AuthorId = parse(&contact.author, "author")?;
    let name = match contact.name.trim() {
        // An empty name deletes the contact.
        "" => String::new(),
        name => validate::name(name)?,
    };
    if contact.link.len() > LINK_BYTES_MAX {
        return Err(Problem::input("this payment link is too long"));
    }
    Ok(Contact { author: author.to_string(), name, link: contact.link })
}

async fn account_response(
    public: &PublicListener,
    author: AuthorId,
    customer: CustomerId,
) -> Result<Json<Account>, Problem> {
    let app = &public.app;
    let row = load_account(public, customer).await?;
    let currency = row.currency;
    let lookup = app.bank.ask(move |bank| {
        let balance = available_balance(bank, JournalAccount::Customer(customer), currency);
        (
            balance,
            cleared::pending_minor(bank, customer, currency),
            devices::account_devices(bank, Some(author), customer),
            MovementSnapshot::read(bank, customer, currency),
        )
    });
    let (balance_minor, pending_minor, mut devices, known) = lookup.await?;
    let keys: Vec<_> = devices.iter().map(|(key, _)| *key).collect();
    let stored_details =
        app.with_db(move |db| keys.iter().map(|key| db.device(key)).collect::<Result<Vec<_>, _>>());
    for ((_, device), stored_details) in devices.iter_mut().zip(stored_details.await?) {
        device.joined = stored_details.as_ref().map(|stored_details| stored_details.joined);
        device.kind = stored_details
            .map(|stored_details| stored_details.kind)
            .filter(|kind| !kind.is_empty());
    }
    let devices = devices.into_iter().map(|(_, device)| device).collect();
    let lines = list_movements(app, known).await?;
    let owed = debts::list(app, customer).await?;
    let (name, currency) = (row.name, currency.code());
    let account = customer.to_string();
    let known = app.with_db(move |db| {
        let village =
            (villages::name_of(db, &customer)?, villages::for_account(db, &customer)?.near);
        Ok((village, customer_details::paused(db, &customer)?))
    });
    let ((village, near), paused) = known.await?;
    let named = |it: Switch| Some((serde_json::json!(it.way).as_str()?.to_owned(), it.notice));
    let off =
        kill_switches::blocking_account(app, customer, None).await?.into_iter().filter_map(named);
    let restricted = integrity::restriction(app, author.key).await?;
    let off = off.chain(restricted.map(|_| ("integrity".to_owned(), String::new())));
    let off = off.chain(paused.map(|_| ("paused".to_owned(), String::new()))).collect();
    let pace = public.wallet_sockets.connected().div_ceil(FULL_RATE_WALLETS_MAX).max(1);
    let asks_place = risk::needs_location(app, None).await?;
    let period = app.with_db_at(move |db, now| cooling_off(db, &customer, now)).await?;
    Ok(Json(Account {
        account,
        name,
        currency,
        balance_minor,
        devices,
        lines,
        village,
        near,
        off,
        pace,
        asks_place,
        cooling_off: period
            .map(|it| CoolingOff { until: it.until, is_this: it.device == author.key.0 }),
        interbank_pending_minor: Some(pending_minor).filter(|it| *it > 0),
        late: debts::totals(app, customer).await?,
        debts: owed,
        selling: selling_terms(public, author).await?,
        refunded_minor: None,
    }))
}

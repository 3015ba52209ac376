//! Paying and refunding once: idempotency keys, the check that a request is still unpaid, and the
//! choice between the offline limit and the account.

use super::history::{find, paid_from_account};
use super::{funds, lines, submissions, update};
use crate::flow::{Guard, Host, Task};
use crate::money::show;
use crate::routes::DeviceView;
use crate::{Refusal, cash, payment_route, wallet};
use hundi_api::app::{
    NewPayment, NewRefund, PaymentResult, RoutePreference, Source, Submission, SubmissionResult,
    SubmissionStatus, WalletError,
};
use hundi_api::payment::{Leg, Method, PaymentStatus};
use hundi_api::routing::{PaymentRoute, RouteQuery};
use hundi_api::wallet::{Link, Paid, Pay, Refund};
use hundi_ledger::id::AuthorId;
use hundi_ledger::request::PaymentRequest;
use serde_json::{Value, json};

/// Prefix of the notes with each idempotency key's fingerprint and outcome. They never expire.
const KEY_PREFIX: &str = "key/";
/// The longest idempotency key, in bytes. With the device's prefix, it fits the bank's limit.
const KEY_BYTES_MAX: usize = 200;
/// The outcome of a key whose payment was submitted to the bank. Its retries must go there too.
const ONLINE: &str = "online";
/// How long an offline payment waits for the bank to say that its request is unpaid, in
/// milliseconds.
const CHECK_TIMEOUT_MS: u64 = 2_000;
/// How long a refresh of the account's payments makes that check unnecessary, in seconds.
const FRESH_S: u32 = 5;
/// How far back that check reads the account's payments, in seconds.
const SALE_S: u64 = 86_400;

/// An idempotency key, locked against concurrent requests.
struct Key {
    text: String,
    /// A hash of the request, followed by a space. The key's note adds the outcome.
    fingerprint: String,
    /// The payment's ID or [`ONLINE`], if the key was used before.
    outcome: Option<String>,
    _lock: Guard,
}

impl Key {
    /// Takes the key from the body or the header, if there is one, and checks it against `request`.
    async fn take(
        host: &Host,
        in_body: Option<String>,
        request: Value,
    ) -> Result<Option<Self>, Refusal> {
        let Some(text) = in_body.or(host.key.clone()) else { return Ok(None) };
        let is_valid = (1..=KEY_BYTES_MAX).contains(&text.len())
            && text.bytes().all(|it| it.is_ascii_graphic() || it == b' ')
            && host.key.as_ref().is_none_or(|it| *it == text);
        if !is_valid {
            let detail =
                format!("send one idempotency key of 1 to {KEY_BYTES_MAX} ASCII characters");
            return Err(Refusal::input(detail).because(Some("bad-key")));
        }
        let fingerprint =
            format!("{:.32} ", blake3::hash(request.to_string().as_bytes()).to_hex().as_str());
        let name = format!("{KEY_PREFIX}{text}");
        let lock = host.lock(name.clone()).await;
        let note = host.read(move |it| Ok(it.engine.notes().get(&name).map(str::to_owned))).await?;
        let outcome =
            note.map(|it| it.strip_prefix(&fingerprint).map(str::to_owned).ok_or_else(key_used));
        Ok(Some(Self { outcome: outcome.transpose()?, text, fingerprint, _lock: lock }))
    }

    fn note(&self) -> (String, String) {
        (format!("{KEY_PREFIX}{}", self.text), self.fingerprint.clone())
    }

    fn is_online(&self) -> bool {
        self.outcome.as_deref() == Some(ONLINE)
    }

    fn payment(&self) -> Option<String> {
        self.outcome.clone().filter(|it| it != ONLINE)
    }
}

fn key_used() -> Refusal {
    Refusal::conflict("this idempotency key was used for another request: use a new one")
        .because(Some("key-used"))
}

/// Stores a key's outcome, or frees the key.
async fn set_outcome(host: &Host, key: Option<&Key>, outcome: Option<&str>) -> Result<(), Refusal> {
    let Some((name, fingerprint)) = key.map(Key::note) else { return Ok(()) };
    let text = outcome.map(|it| fingerprint + it);
    update(host, move |_, batch| {
        batch.writes.push((name, text));
        Ok(())
    })
    .await
}

/// Pays a request from the offline limit, unless it is already paid (`POST /v1/payments`).
pub fn pay_offline(host: Host, body: Pay) -> Task<Paid> {
    Box::pin(async move {
        let PaymentResult { payment, resumed, search_s, .. } =
            pay_once(&host, body, RoutePreference::Offline, None).await?;
        Ok(Paid { id: payment.row.payment.id, state: payment.row.payment.state, resumed, search_s })
    })
}

/// Pays a request by either route (`POST /v1/wallet/payments`).
pub(super) async fn pay(host: Host, body: NewPayment) -> Result<PaymentResult, WalletError> {
    let NewPayment { uri, amount_minor, memo, route, key, again, .. } = body;
    let has_key = key.is_some() || host.key.is_some();
    if again && !has_key {
        return Err(key_missing().into());
    }
    let again = again || has_key && read_request(&host, &uri).await?.request.is_standing();
    pay_once(&host, Pay { uri, amount_minor, memo, category: 0, again }, route, key).await
}

fn key_missing() -> Refusal {
    Refusal::input("send an Idempotency-Key, so that a retry cannot pay twice")
        .because(Some("key-missing"))
}

async fn read_request(host: &Host, uri: &str) -> Result<PaymentRequest, Refusal> {
    let uri = uri.to_owned();
    host.read(move |it| Ok(wallet::read_link(it.engine, &uri)?.request)).await
}

async fn pay_once(
    host: &Host,
    mut body: Pay,
    route: RoutePreference,
    key: Option<String>,
) -> Result<PaymentResult, WalletError> {
    let request = read_request(host, &body.uri).await?;
    let (id, payee) = (request.request.to_string(), request.payee.to_string());
    let minor = body.amount_minor.or(request.amount.map(|it| it.minor()));
    let key = Key::take(host, key, json!([id, payee, minor, body.memo])).await?;
    let key = key.as_ref();
    if let Some(payment) = key.and_then(Key::payment) {
        return resume(host, Some(&request), payment).await;
    }
    if body.memo.is_none() {
        body.memo = host.read(|it| Ok(cash::payment_memo(it.engine))).await?;
    }
    let _sale = host.lock(format!("request/{id}")).await;
    let mut is_online = key.is_some_and(Key::is_online);
    if !body.again {
        let earlier = earlier_payment(host, &request, &body.uri).await?;
        if let Some(paid) = earlier.amount().filter(|it| body.amount_minor.unwrap_or(*it) != *it) {
            let paid = show(paid, request.currency);
            let detail = format!("you have sent {paid} for this request: ask for another one");
            return Err(Refusal::conflict(detail).because(Some("amount")).into());
        }
        match earlier {
            Earlier::None => {}
            Earlier::Device => return sign(host, body, key).await,
            Earlier::Account(payment) => {
                set_outcome(host, key, Some(&payment.id)).await?;
                return resume(host, None, payment.id).await;
            }
            Earlier::Unanswered(submission) if route != RoutePreference::Offline => {
                return submit(host, *submission, key).await;
            }
            Earlier::Unanswered(_) => is_online = true,
        }
    }
    if is_online && route == RoutePreference::Offline {
        let detail = "this was sent to the bank, which has not answered: send it online again";
        return Err(outcome_unknown(409, detail));
    }
    let preferred = match route {
        _ if is_online => Preferred::Account,
        RoutePreference::Online => Preferred::Account,
        RoutePreference::Auto => preferred_source(host, &body.uri, minor).await?,
        _ => Preferred::Limit,
    };
    if preferred == Preferred::Account {
        let at_bank = key.filter(|_| body.again).map(|it| it.text.clone());
        let submission = host.read(move |it| to_submission(it, &request, body, at_bank));
        return submit(host, submission.await?, key).await;
    }
    sign(host, body, key).await.map_err(|mut error| {
        let is_limit = matches!(error.code.as_deref(), Some("limit" | "unsettled" | "no-limit"));
        if is_limit && preferred == Preferred::UnreachableAccount {
            error.detail += ". Your account could pay more, but your bank does not answer";
            error.retryable = Some(true);
        }
        error
    })
}

/// Where a payment's money should come from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Preferred {
    Limit,
    Account,
    UnreachableAccount,
}

/// An earlier attempt to pay a request.
enum Earlier {
    None,
    /// This device has signed a payment, which the engine resumes.
    Device,
    /// The account has paid it.
    Account(Leg),
    Unanswered(Box<Submission>),
}

impl Earlier {
    /// The amount that was sent to the bank.
    fn amount(&self) -> Option<u64> {
        match self {
            Self::None | Self::Device => None,
            Self::Account(payment) => Some(payment.amount_minor),
            Self::Unanswered(submission) => submission.order["amount_minor"].as_u64(),
        }
    }
}

/// Looks for an earlier attempt on the device and, if the bank answers in time, on the account.
async fn earlier_payment(
    host: &Host,
    request: &PaymentRequest,
    uri: &str,
) -> Result<Earlier, Refusal> {
    let look = || {
        let (request, link) = (request.clone(), Link { uri: uri.to_owned() });
        host.read(move |device| {
            let id = Some(request.request.to_string());
            let mut unanswered = submissions::list(device.engine).submissions.into_iter();
            let earlier = if let Some(payment) = paid_from_account(device.engine, &request) {
                Earlier::Account(payment)
            } else if wallet::read_request(device.engine, device.shelf, &link)?.paid.is_some() {
                Earlier::Device
            } else {
                unanswered
                    .find(|it| it.request == id)
                    .map_or(Earlier::None, |it| Earlier::Unanswered(Box::new(it)))
            };
            Ok((earlier, device.now))
        })
    };
    let (earlier, now) = look().await?;
    let is_fresh = host.memory().refreshed_at.is_some_and(|at| at.abs_diff(now) <= FRESH_S);
    let is_in_doubt = match &earlier {
        Earlier::Device => false,
        Earlier::Account(payment) => payment.status == PaymentStatus::Pending,
        // The bank's list names only single-use requests.
        Earlier::None | Earlier::Unanswered(_) => !is_fresh && !request.request.is_standing(),
    };
    if !is_in_doubt || !host.is_online {
        return Ok(earlier);
    }
    // Without an answer, the payment goes ahead as it would with no network.
    _ = lines::fetch_recent(host, u64::from(now).saturating_sub(SALE_S), CHECK_TIMEOUT_MS).await;
    Ok(look().await?.0)
}

/// Chooses the route. Fails if the account would pay, but the owner has too little altogether.
async fn preferred_source(
    host: &Host,
    uri: &str,
    minor: Option<u64>,
) -> Result<Preferred, Refusal> {
    let choose = |is_connected: bool, has_account: bool| {
        let mut query = RouteQuery::default();
        (query.uri, query.amount_minor, query.is_connected) =
            (uri.to_owned(), minor.unwrap_or(0), is_connected);
        host.read(move |device| {
            query.account = if has_account { funds::balance(device)?.online } else { None };
            let currency = device.engine.currency(device.shelf);
            Ok((payment_route::route(device, &query)?, query.account.zip(currency)))
        })
    };
    // A link that is closed to save data does not mean that the bank is out of reach.
    let (choice, _) = choose(true, false).await?;
    let is_worth_asking =
        choice.wants_account && (host.is_online || choice.route == PaymentRoute::None);
    if !is_worth_asking {
        return Ok(Preferred::Limit);
    }
    if let Err(error) = funds::fetch_account(host, Some(funds::BALANCE_TIMEOUT_MS)).await {
        let is_refused = (400..500).contains(&error.status);
        return Ok(if is_refused { Preferred::Limit } else { Preferred::UnreachableAccount });
    }
    match choose(true, true).await? {
        (choice, Some((funds, currency))) if choice.route == PaymentRoute::None => {
            let detail = format!(
                "you have {}: pay less, or add money",
                show(funds.spendable_minor, currency)
            );
            Err(Refusal::conflict(detail).because(Some("funds")))
        }
        (choice, _) if matches!(choice.route, PaymentRoute::Online | PaymentRoute::Both) => {
            Ok(Preferred::Account)
        }
        _ => Ok(Preferred::Limit),
    }
}

fn to_submission(
    device: &DeviceView<'_>,
    request: &PaymentRequest,
    body: Pay,
    key: Option<String>,
) -> Result<Submission, Refusal> {
    let asked = wallet::read_request(device.engine, device.shelf, &Link { uri: body.uri.clone() })?;
    if device.engine.own_author().is_some_and(|it| it.bank != request.payee.bank) {
        let detail = "this payee is at another bank: pay from your offline limit";
        return Err(Refusal::conflict(detail).because(Some("other-bank")));
    }
    let missing =
        || Refusal::conflict("this request has no amount: name one").because(Some("amount"));
    let mut it = Submission {
        amount_minor: body.amount_minor.or(asked.amount_minor).ok_or_else(missing)?,
        ..Submission::default()
    };
    // A sale has one key for good, and a standing code one for each purchase.
    it.key = key.map_or(asked.request.clone(), |key| bank_key(device, &key));
    it.path = "/v1/payments".to_owned();
    it.order = json!({ "to": body.uri, "amount_minor": it.amount_minor, "memo": body.memo });
    (it.request, it.counterparty, it.name) = (Some(asked.request), Some(asked.payee), asked.name);
    it.memo = Some(body.memo.unwrap_or_else(|| request.memo.to_string()));
    Ok(it)
}

/// Returns a key for the bank, where the account's other devices may use the same text.
fn bank_key(device: &DeviceView<'_>, key: &str) -> String {
    let author = device.engine.own_author().map(|it| it.to_string()).unwrap_or_default();
    format!("{author:.20}/{key}")
}

async fn sign(host: &Host, body: Pay, key: Option<&Key>) -> Result<PaymentResult, WalletError> {
    let (request, order) = host.read(|it| wallet::pay(it.engine, it.shelf, body, it.now)).await?;
    let paid = host.execute(order, key.map(Key::note)).await?;
    let mut result = resume(host, Some(&request), paid.id).await?;
    result.resumed = paid.resumed;
    Ok(result)
}

/// Returns an existing payment. If it is the device's own, connects to the payee of its `request`.
async fn resume(
    host: &Host,
    request: Option<&PaymentRequest>,
    id: String,
) -> Result<PaymentResult, WalletError> {
    let payment = host.read(move |it| find(it.engine, it.shelf, it.now, &id)).await?;
    let entry = payment.row.payment.id.parse().ok().filter(|_| payment.source == Source::Device);
    let search_s = match request.zip(entry) {
        Some((request, entry)) => host.reach(request.clone(), entry).await,
        None => None,
    };
    Ok(PaymentResult::new(payment, true, search_s))
}

async fn submit(
    host: &Host,
    submission: Submission,
    key: Option<&Key>,
) -> Result<PaymentResult, WalletError> {
    let at_bank = submission.key.clone();
    let is_retry = host.read(move |it| Ok(submissions::get(it.engine, &at_bank).is_some())).await?;
    // An earlier attempt may have been answered, just before a crash kept the key from saying so.
    let was_online = key.is_some_and(Key::is_online);
    set_outcome(host, key, Some(ONLINE)).await?;
    let result = submissions::send(host, submission, was_online).await;
    let refusal = match result {
        Ok(SubmissionResult { payment: Some(payment), .. }) => {
            set_outcome(host, key, Some(&payment.row.payment.id)).await?;
            // The payment stands even if the new balance does not arrive.
            _ = funds::fetch_account(host, Some(CHECK_TIMEOUT_MS)).await;
            return Ok(PaymentResult::new(payment, is_retry || was_online, None));
        }
        Ok(SubmissionResult { status: SubmissionStatus::Unknown, problem, .. }) => {
            let cause = problem.map(|it| it.detail).unwrap_or_default();
            return Err(outcome_unknown(
                502,
                &format!("this may have been paid, so send it again: {cause}"),
            ));
        }
        Ok(SubmissionResult { response: Some(it), .. }) if !it["approval"].is_null() => {
            let mut pending =
                outcome_unknown(409, "this waits for an approval: send it again later");
            pending.code = Some("approval-pending".to_owned());
            return Err(pending);
        }
        Ok(SubmissionResult { problem, .. }) => problem.unwrap_or_else(|| {
            Refusal::conflict("the payment has failed: nothing was paid").into()
        }),
        // The device has refused to store a new submission.
        Err(problem) if problem.status < 500 && !is_retry && !was_online => problem,
        Err(problem) => return Err(outcome_unknown(503, &problem.detail)),
    };
    set_outcome(host, key, None).await?;
    Err(refusal)
}

fn outcome_unknown(status: u16, detail: &str) -> WalletError {
    let refusal = Refusal { status, ..Refusal::conflict(detail).because(Some("outcome-unknown")) };
    let mut error = WalletError::from(refusal);
    error.retryable = Some(true);
    error
}

/// Refunds a payment by the route on which it came (`POST /v1/wallet/refunds`).
pub(super) async fn refund(host: Host, body: NewRefund) -> Result<PaymentResult, WalletError> {
    let NewRefund { payment: id, amount_minor, key, .. } = body;
    let original = host.read(move |it| find(it.engine, it.shelf, it.now, &id)).await?;
    let id = original.row.payment.id;
    let key = Key::take(&host, key, json!([id, amount_minor])).await?.ok_or_else(key_missing)?;
    if let Some(refund) = key.payment() {
        return resume(&host, None, refund).await;
    }
    // Read the refunded total again, now that no other refund of this payment can change it.
    let _payment = host.lock(format!("request/{id}")).await;
    let paid = host.read(move |it| find(it.engine, it.shelf, it.now, &id)).await?.row.payment;
    if paid.direction != "in" || paid.kind != "payment" {
        return Err(Refusal::conflict(wallet::NOT_REFUNDABLE)
            .because(Some("not-refundable"))
            .into());
    }
    if original.source == Source::Device {
        let left = paid.amount_minor.saturating_sub(paid.returned_minor);
        let minor = amount_minor.unwrap_or(left);
        // Another bank's customer is refunded only from the limit.
        let own = host.read(|it| Ok(it.engine.own_author())).await?;
        let payer = paid.counterparty.as_deref().and_then(|it| it.parse::<AuthorId>().ok());
        if minor <= left && payer.map(|it| it.bank) == own.map(|it| it.bank) {
            funds::check_unrefunded(&host, &paid.id, minor, left).await?;
            let pending = original.row.whole.map_or(0, |it| it.pending_minor);
            funds::fund_refund(&host, minor, pending.saturating_sub(paid.returned_minor)).await?;
        }
        let (returned_minor, memo) = (paid.returned_minor, String::new());
        let order =
            wallet::refund(Refund { payment: paid.id, amount_minor, returned_minor, memo })?;
        let signed = host.execute(order, Some(key.note())).await?;
        let mut result = resume(&host, None, signed.id).await?;
        result.resumed = false;
        return Ok(result);
    }
    let is_external = original.row.whole.is_some_and(|it| it.method == Method::Rail);
    let text = key.text.clone();
    let submission = host.read(move |device| {
        let path = format!("/v1/payments/{}/refunds", paid.id);
        let order = json!({ "amount_minor": amount_minor });
        let mut it = Submission { path, order, ..Submission::default() };
        let mut unanswered = submissions::list(device.engine).submissions.into_iter();
        // The owner may be repeating a refund that has no answer, under another key.
        if let Some(earlier) =
            unanswered.find(|old| (&old.path, &old.order) == (&it.path, &it.order))
        {
            return Ok(earlier);
        }
        (it.key, it.name) = (bank_key(device, &text), paid.name);
        it.amount_minor =
            amount_minor.unwrap_or(paid.amount_minor.saturating_sub(paid.returned_minor));
        // It is pending until the bank's list says that the other system has taken it.
        it.held_until = is_external.then(|| u64::from(device.now) + submissions::HOLD_S);
        Ok(it)
    });
    submit(&host, submission.await?, Some(&key)).await.map_err(|mut error| {
        // The bank advises a recall, which the device has already tried.
        if error.code.as_deref() == Some("funds") {
            "you do not have that much: refund less, or add money".clone_into(&mut error.detail);
        }
        error
    })
}

//! The sandbox's offline test payers. Each payment is a signed entry under a real grant, submitted
//! like one that a payer shows to the checkout page.
//!
//! Every payment gets a new simulated phone, so a phone that is frozen for a double spend affects
//! no later test. The phone gets its grant and signs only on delivery, so the outcome does not
//! depend on how long the test waits.

use super::demo_customer;
use crate::dto::sandbox::TestOutcome;
use crate::system::sandbox::SandboxState;
use hundi_gateway_commerce::orders;
use hundi_gateway_commerce::orders::offline::{submit, wallet_url};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::order_log::status_error;
use hundi_gateway_service::{Service, random};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::dto::offline_orders::OfflineCodes;
use hundi_gateway_types::dto::orders::{OrderResponse, OrderStatus};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::cover::Action;
use hundi_journal::input::{GrantTerms, Input};
use hundi_journal::prepare::Submission;
use hundi_ledger::body::{Payment, Plaintext};
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Hash, PublicKey, Serial};
use hundi_ledger::log::Log;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::entry::{Class, Entry, Kind, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::seal::{self, SealingSecret};
use hundi_ledger::sign::SecretKey;
use hundi_service::link;
use hundi_transports::code;
use std::collections::BTreeMap;
use tokio::sync::Mutex;

/// Lifetime of a double spender's grant, in seconds. It is short, so that its reserve soon returns.
const DOUBLE_SPEND_SECONDS: u32 = 60;
/// The first byte of a wallet's message that carries a payment.
const TAG_OFFER: u8 = 16;

/// The latest offline test payment of each order. The lock is held throughout a request, so that
/// [`decline`] cannot advance the clock during another test's delivery.
pub(super) type Payments = Mutex<BTreeMap<OrderId, TestPayment>>;

#[derive(Debug)]
pub(super) struct TestPayment {
    outcome: TestOutcome,
    account: CustomerId,
    /// The order's code, as the payer scanned it.
    request: PaymentRequest,
    /// Stored so that a repeated delivery submits the same entry.
    signed: Option<SignedPayment>,
}

#[derive(Clone, Debug)]
struct SignedPayment {
    author: PublicKey,
    codes: Vec<String>,
    is_declined: bool,
}

/// Scans an order's offline code as a test payer. The bank learns nothing until [`deliver`].
pub(super) async fn pay(
    app: &Service,
    id: &str,
    outcome: TestOutcome,
) -> Result<OrderResponse, Problem> {
    let mut payments = app.domain::<SandboxState>().offline.lock().await;
    let order = orders::find(app, id).await?;
    if !order.state.accepts_offline() {
        let detail = "this order cannot be paid offline: add `offline` to its `payment_methods`";
        return Err(Problem::conflict(detail).with_code(ErrorCode::PaymentMethod));
    }
    if order.state.status != OrderStatus::Open {
        return Err(status_error(order.status(), "create another order"));
    }
    if payments.get(&order.state.id).is_some_and(|it| it.signed.is_none() && it.outcome != outcome)
    {
        let detail = "another test payer has paid this order offline: `deliver` that payment first";
        return Err(Problem::conflict(detail).with_code(ErrorCode::UndeliveredTestPayment));
    }
    let request = link::read(&wallet_url(app, &order).await, &app.network)
        .map_err(|_| Problem::unavailable("the order has no offline code yet: try again"))?
        .request;
    let payer = demo_customer(app, outcome.payer().login).await?;
    let (account, row) = payer.account(None)?;
    if row.currency != request.currency {
        let detail = format!("test payers have only {}: create the order in that", row.currency);
        return Err(Problem::conflict(detail).with_code(ErrorCode::Currency));
    }
    let payment = TestPayment { outcome, account: *account, request, signed: None };
    payments.insert(order.state.id, payment);
    orders::render(app, &order).await
}

/// Submits an order's offline test payment to the bank. Idempotent.
pub async fn deliver(app: &Service, id: &str) -> Result<OrderResponse, Problem> {
    let mut payments = app.domain::<SandboxState>().offline.lock().await;
    let state = orders::find(app, id).await?.state;
    let payment = payments.get_mut(&state.id).ok_or_else(no_test_payment)?;
    let signed = match payment.signed.clone() {
        Some(signed) => signed,
        None => sign(app, payment, Amount::new(state.amount_minor)?).await?,
    };
    let (codes, author) = (signed.codes.clone(), signed.author);
    payment.signed = Some(signed);
    let order = submit_codes(app, id, codes).await?;
    // The test payer must be able to pay the next order too.
    let approval = move |bank: &Bank| {
        Vec::from_iter(bank.blocks_limits(&author).then_some(Action::ApproveLimits(author)))
    };
    app.bank.act(approval).await??;
    Ok(order)
}

/// Closes the double-spend case of an order's test payment, and denies the payment. Idempotent.
/// Returns `None` if no double spend was delivered for the order.
pub(super) async fn decline(app: &Service, id: &str) -> Result<Option<OrderResponse>, Problem> {
    let mut payments = app.domain::<SandboxState>().offline.lock().await;
    let order = orders::find(app, id).await?.state.id;
    let payment =
        payments.get_mut(&order).filter(|it| it.outcome == TestOutcome::OfflineDoubleSpend);
    let Some(signed) = payment.and_then(|it| it.signed.as_mut()) else { return Ok(None) };
    if !signed.is_declined {
        let author = signed.author;
        let owed = app.bank.ask(move |bank| {
            let is_signed =
                |id: &Hash| bank.entry(id).is_some_and(|it| it.header.header.author.key == author);
            bank.unpaid_entries().map(|debt| debt.entry).filter(is_signed).collect()
        });
        app.bank.handle(vec![Input::CloseCase { author, denied: owed.await? }]).await?;
        signed.is_declined = true;
    }
    // Submitting the payment again records its outcome at once, ahead of the background scan.
    submit_codes(app, id, signed.codes.clone()).await.map(Some)
}

async fn submit_codes(
    app: &Service,
    id: &str,
    codes: Vec<String>,
) -> Result<OrderResponse, Problem> {
    submit::at_checkout(app, id, OfflineCodes { codes }).await?;
    orders::render(app, &orders::find(app, id).await?).await
}

fn no_test_payment() -> Problem {
    let detail = "this order has no such payment: first pay it as an offline test payer";
    Problem::conflict(detail).with_code(ErrorCode::NoTestPayment)
}

/// Issues a new phone a grant of exactly `amount`, and signs the payment with it.
async fn sign(
    app: &Service,
    payment: &TestPayment,
    amount: Amount,
) -> Result<SignedPayment, Problem> {
    let TestPayment { outcome, account, request, .. } = payment;
    let failed = || Problem::internal("cannot sign the test payment");
    let mut terms = GrantTerms::prefunded(amount);
    (terms.expiry_seconds, terms.claim_seconds) = match outcome {
        TestOutcome::OfflineLate => (0, 0),
        TestOutcome::OfflineDoubleSpend => (DOUBLE_SPEND_SECONDS, 0),
        _ => (terms.expiry_seconds, terms.claim_seconds),
    };
    // Under any other grant, a late payment would be collected from the account.
    terms.bearer = *outcome == TestOutcome::OfflineLate;
    let phone = Phone::enrol(app, *account, request.currency).await?;
    let author = phone.author.key;
    app.bank.handle(vec![Input::IssueGrant { author, terms }]).await?;
    if *outcome == TestOutcome::OfflineDoubleSpend {
        // Spend the whole grant first, on another phone of the same payer.
        let other = Phone::enrol(app, *account, request.currency).await?;
        let (payee, payee_sealing) = (other.author, other.sealing.public());
        let elsewhere = PaymentRequest { payee, payee_sealing, ..request.clone() };
        let entry = phone.first_entry(app, &elsewhere, amount).ok_or_else(failed)?;
        let submission = Submission::decode(&app.network, &[entry]);
        drop(app.bank.submit(submission).await?);
    }
    let codes = phone.first_entry(app, request, amount).and_then(qr_codes).ok_or_else(failed)?;
    Ok(SignedPayment { author, codes, is_declined: false })
}

/// Encodes an entry as the QR codes that a wallet shows after paying.
fn qr_codes(entry: Vec<u8>) -> Option<Vec<String>> {
    let offer = Offer { records: List::default(), previous: None, entry: List::new(entry).ok()? };
    code::write(&[[vec![TAG_OFFER], offer.encode()].concat()])
}

/// The keys of a simulated phone.
struct Phone {
    author: AuthorId,
    signing: SecretKey,
    sealing: SealingSecret,
}

impl Phone {
    async fn enrol(
        app: &Service,
        customer: CustomerId,
        currency: Currency,
    ) -> Result<Self, Problem> {
        let signing = SecretKey::from_seed(blake3::hash(&random()?).as_bytes());
        let secret = SealingSecret::from_bytes(blake3::hash(&random()?).as_bytes());
        let (key, sealing) = (signing.public(), secret.public());
        let enrolment = Input::Enrol { customer, key, sealing, currency, display_name: None };
        app.bank.handle(vec![enrolment]).await?;
        Ok(Self { author: AuthorId { bank: app.number, key }, signing, sealing: secret })
    }

    /// Signs a payment as the first entry of the phone's log, under its first grant. Signing two is
    /// a double spend.
    fn first_entry(&self, app: &Service, to: &PaymentRequest, amount: Amount) -> Option<Vec<u8>> {
        let (network, now) = (&app.network, u32::try_from(app.clock.now()).ok()?);
        let log = Log::new(self.author, Class::Money);
        let mut header = log.draft(Kind::PAYMENT, Serial(1), amount, now).ok()?;
        let plaintext = Plaintext::Payment(Payment {
            payee: to.payee,
            request: to.request,
            memo: to.memo.clone(),
            category: 0,
            place: None,
            group: None,
        });
        let head = header.head();
        let key = seal::content_key(network, &self.sealing.agree(&app.sealing).ok()?, &head);
        let payee = self.sealing.agree(&to.payee_sealing).ok()?;
        let body = seal::seal(network, &head, &key, Some(&payee), &plaintext);
        header.body_hash = body_hash(network, &body);
        let entry = Entry::sign(network, header, body, &self.signing).ok()?;
        Some(Item::Entry(entry.into_inner()).encode())
    }
}

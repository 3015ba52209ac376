//! What a merchant asks a payer, and what the payer sends with a payment.
//!
//! Several people can have one order open, so answers belong to a payment, never to the order.

use super::create::optional;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::{Service, validate};
use hundi_gateway_storage::db::orders::Order;
use hundi_gateway_storage::db::orders::payers::{INPUTS, PayerInput};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::orders::{
    NewOrder, OrderAnswers, OrderQuestion, OrderQuestions, PayOrder, PaymentMethod,
};

const LABEL_CHARS_MAX: usize = 100;
const NAME_CHARS_MAX: usize = 255;
const NOTE_CHARS_MAX: usize = 1_000;
const VISIT_DIGITS: usize = 16;

/// Validates the questions of a new order. Returns `None` if it asks nothing.
pub(super) fn check(body: &NewOrder) -> Result<Option<OrderQuestions>, Problem> {
    let is_offline = body.payment_methods.iter().flatten().any(|it| *it == PaymentMethod::Offline);
    let checked = |question: OrderQuestion| {
        if question.required && is_offline {
            let detail = "an offline payment carries no answers: omit `offline` or `required`";
            return Err(Problem::input(detail).with_code(ErrorCode::PaymentMethod));
        }
        let label = optional(question.label.as_deref(), ErrorCode::Questions, |it| {
            validate::line(it, "label", LABEL_CHARS_MAX)
        })?;
        Ok(OrderQuestion { label, required: question.required })
    };
    let OrderQuestions { name, note } = body.questions.clone().unwrap_or_default();
    let (name, note) = (name.map(checked).transpose()?, note.map(checked).transpose()?);
    Ok((name.is_some() || note.is_some()).then_some(OrderQuestions { name, note }))
}

/// Validates and stores what the payer sent with the payment `key`. Call it before paying, so that
/// the order is never paid without its answers.
pub(super) async fn store(
    app: &Service,
    me: &Customer,
    OperationId(key): OperationId,
    order: &Order,
    body: &PayOrder,
) -> Result<(), Problem> {
    let given = body.answers.clone().unwrap_or_default();
    let answers = order.details.questions.as_ref().map(|it| answer(it, &given)).transpose()?;
    let is_visit =
        |it: &str| it.len() == VISIT_DIGITS && it.bytes().all(|it| it.is_ascii_hexdigit());
    if !body.visit.as_deref().is_none_or(is_visit) {
        let detail = format!("`visit` must be {VISIT_DIGITS} hexadecimal digits: copy or omit it");
        return Err(Problem::input(detail));
    }
    if answers.is_none() && body.visit.is_none() {
        return Ok(());
    }
    let input = PayerInput {
        order: order.state.id,
        reference: key,
        answers: answers.clone(),
        visit: body.visit.clone(),
    };
    let author = me.all_accounts().first().map(|it| it.0);
    let is_posted = lookup::find_posted(app, key).await?.is_some();
    let store = app.with_db(move |db| {
        if is_posted {
            return Ok(INPUTS.add(db, &key, author, input)?.answers == answers);
        }
        // A refused attempt leaves its key free, so a retry may correct the answers.
        db.change(&[INPUTS.forgetting(&key), INPUTS.adding(&key, author, &input)?]).map(|_| true)
    });
    let is_same = store.await?;
    keyed::compare("payment", PaymentId(key), &[("answers", is_same)])
}

/// Validates the answers to `questions`. Drops those that were not asked for.
fn answer(questions: &OrderQuestions, given: &OrderAnswers) -> Result<OrderAnswers, Problem> {
    let name = given.name.as_deref().filter(|_| questions.name.is_some());
    let note = given.note.as_deref().filter(|_| questions.note.is_some());
    let name = optional(name, ErrorCode::Answers, |it| validate::line(it, "name", NAME_CHARS_MAX))?;
    let note = optional(note, ErrorCode::Answers, |it| validate::text(it, "note", NOTE_CHARS_MAX))?;
    for (field, question, answer) in
        [("name", &questions.name, &name), ("note", &questions.note, &note)]
    {
        if answer.is_none() && question.as_ref().is_some_and(|it| it.required) {
            let detail = format!(
                "the shop asks for a {field}: pay on its checkout page, or send `answers.{field}`"
            );
            return Err(Problem::input(detail).with_code(ErrorCode::Answers));
        }
    }
    Ok(OrderAnswers { name, note })
}

//! Problems that customers report about a payment. Each becomes a complaint for support staff.

use hundi_gateway_service::command::change;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, validate};
use hundi_gateway_storage::db::complaints;
use hundi_gateway_storage::db::complaints::Call as Complaint;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::complaints::StaffNote;
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Time within which support staff should answer a problem report.
const ANSWER_WITHIN_SECONDS: u64 = 3 * 86_400;
/// Maximum number of unanswered complaints per account. Limited because every back-office page
/// polls the open ones.
const OPEN_MAX: usize = 10;

pub fn commands() -> Vec<Command> {
    let path = "/v1/payments/{id}/problems";
    vec![change(Authenticated, path, "Report a problem with a payment", report)]
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ReportProblem {
    /// The customer's description. Repeating it returns the first report.
    text: String,
    /// The account, if you have several.
    account: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct ProblemReport {
    id: String,
    /// `open` or `answered`.
    status: &'static str,
    /// The time of creation, in Unix seconds.
    created_at: u64,
    /// The day by which the bank answers, such as `2026-12-28`.
    answer_by: Option<String>,
}

async fn report(
    Call { app, by: me, at: payment, .. }: Call,
    body: ReportProblem,
) -> Result<ProblemReport, Problem> {
    let text = check(&payment, &body.text)?;
    app.cache.check_update_rate(&me.key)?;
    let account = me.account(body.account.as_deref())?.0;
    let Complaint { id, said, answer_by, answer, .. } = file(&app, account, payment, text).await?;
    Ok(ProblemReport {
        id,
        status: answer.map_or("open", |_| "answered"),
        created_at: said.at,
        answer_by,
    })
}

/// Validates the text of a complaint about a payment. The payment need not exist: the problem may be
/// that it never reached the bank.
pub(crate) fn check(payment: &str, text: &str) -> Result<String, Problem> {
    if !matches!(payment.len(), 32 | 64) || !payment.bytes().all(|it| it.is_ascii_hexdigit()) {
        return Err(Problem::not_found("this is not a payment ID: copy it from the receipt"));
    }
    let text = validate::lines(text, "this text")?;
    if text.is_empty() {
        return Err(Problem::input("the text is empty: describe the problem"));
    }
    Ok(text)
}

/// Files a complaint, once for each payment and text.
pub(crate) async fn file(
    app: &Service,
    account: CustomerId,
    payment: String,
    text: String,
) -> Result<Complaint, Problem> {
    let now = app.clock.now();
    let about = format!("{text}\n\nPayment {payment}");
    let id = blake3::Hasher::new().update(&account.0).update(about.as_bytes()).finalize();
    let new = Complaint {
        id: id.to_hex()[..32].to_owned(),
        account: account.to_string(),
        name: String::new(),
        is_complaint: true,
        said: StaffNote { at: now, by: "Reported by the customer".to_owned(), text },
        answer_by: Some(app.state.config.zone.day(now + ANSWER_WITHIN_SECONDS).to_string()),
        answer: None,
        payment: Some(payment),
    };
    let stored = app.with_db(move |db| {
        let earlier = complaints::for_account(db, &account)?;
        let open = earlier.iter().filter(|it| it.is_waiting());
        match earlier.iter().find(|it| it.id == new.id) {
            None if open.count() < OPEN_MAX => {
                complaints::save(db, &account, &new).map(|()| Some(new))
            }
            Some(found) if found.said.text == complaints::LOST_TEXT && found.answer.is_none() => {
                let said = StaffNote { at: found.said.at, ..new.said };
                let restored = Complaint { said, payment: new.payment, ..found.clone() };
                complaints::save(db, &account, &restored).map(|()| Some(restored))
            }
            found => Ok(found.cloned()),
        }
    });
    let stored = stored.await?.ok_or_else(|| {
        Problem::conflict(format!("you have {OPEN_MAX} unanswered reports: call your bank"))
            .with_code(ErrorCode::ManyReports)
    })?;
    super::complaints::journal(app, stored).await
}

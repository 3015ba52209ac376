//! API errors as problem details (RFC 9457), and their conversion from domain errors.

use axum::Json;
use axum::http::header;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::HandleError;
use hundi_journal::clearing::ClearingError;
use hundi_journal::cover::ActionError;
use hundi_journal::grant::{EnrolError, IssueGrantError};
use hundi_journal::loss::CloseCaseError;
use hundi_journal::operation::OperateError;
use hundi_ledger::money::{AmountError, Currency};
use hundi_node_runtime::daemon::Stopped;
use hundi_service::money::in_major_units;
use serde_json::Value;
use std::time::Duration;

/// An API error with an HTTP status, a message and a machine-readable code, which defaults to
/// one for its status.
#[derive(Debug)]
pub struct Problem {
    pub status: StatusCode,
    detail: String,
    code: Option<ErrorCode>,
    missing: Vec<&'static str>,
    rules: Box<[&'static str]>,
    /// Values from which a client can build its own message for `code`.
    pub params: Option<Box<Value>>,
    /// The delay for the `Retry-After` header.
    pub retry_after: Option<Duration>,
    /// For a `funds` error, the account that has too little. Not part of the response.
    pub short_account: Option<CustomerId>,
}

impl Problem {
    pub fn new(status: StatusCode, detail: impl ToString) -> Self {
        Self {
            status,
            detail: detail.to_string(),
            code: None,
            missing: Vec::new(),
            rules: Box::default(),
            params: None,
            retry_after: None,
            short_account: None,
        }
    }

    /// Sets the machine-readable error code.
    pub fn with_code(self, code: ErrorCode) -> Self {
        Self { code: Some(code), ..self }
    }

    /// Sets the `Retry-After` delay.
    pub fn with_retry_after(self, wait: Duration) -> Self {
        Self { retry_after: Some(wait), ..self }
    }

    /// Lists unmet requirements, such as failed readiness checks, in the error's `missing` field.
    pub fn with_missing(self, missing: Vec<&'static str>) -> Self {
        Self { missing, ..self }
    }

    /// Lists the risk rules that the payment triggered.
    pub fn with_rules(self, rules: Box<[&'static str]>) -> Self {
        Self { rules, ..self }
    }

    pub fn with_params(self, params: Value) -> Self {
        Self { params: Some(params.into()), ..self }
    }

    /// Records which account has too little money, so that the response can say where the rest is.
    pub fn short_of(self, account: Account) -> Self {
        let Account::Customer(account) = account else { return self };
        Self { short_account: Some(account), ..self }
    }

    /// Keeps only the status and code, and replaces the message.
    pub fn redacted(self, detail: impl ToString) -> Self {
        Self { code: self.code, ..Self::new(self.status, detail) }
    }

    /// Reformats the amounts in the message in major units of `currency`.
    pub fn in_currency(self, currency: Currency) -> Self {
        Self { detail: in_major_units(&self.detail, currency), ..self }
    }

    /// 400: the request is malformed or invalid.
    pub fn input(detail: impl ToString) -> Self {
        Self::new(StatusCode::BAD_REQUEST, detail)
    }

    /// 404: the resource does not exist.
    pub fn not_found(detail: impl ToString) -> Self {
        Self::new(StatusCode::NOT_FOUND, detail)
    }

    pub fn has_code(&self, code: ErrorCode) -> bool {
        self.code == Some(code)
    }

    pub fn has_any_code(&self, codes: &[ErrorCode]) -> bool {
        self.code.is_some_and(|code| codes.contains(&code))
    }

    pub fn is_not_found(&self) -> bool {
        self.status == StatusCode::NOT_FOUND
    }

    /// 409: the request is valid but conflicts with the current state.
    pub fn conflict(detail: impl ToString) -> Self {
        Self::new(StatusCode::CONFLICT, detail)
    }

    /// 500: an invariant was violated or an unexpected error occurred.
    pub fn internal(error: impl ToString) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, error)
    }

    /// 401: the caller is not authenticated.
    pub fn unauthorised(detail: impl ToString) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, detail)
    }

    /// 403: the caller lacks permission.
    pub fn forbidden(detail: impl ToString) -> Self {
        Self::new(StatusCode::FORBIDDEN, detail)
    }

    /// 422: the request is well-formed but contradicts an earlier one, for example by reusing its
    /// idempotency key.
    pub(crate) fn unprocessable(detail: impl ToString) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, detail)
    }

    /// 429: a rate limit was exceeded. The client may retry after `wait`.
    pub fn too_many(detail: impl ToString, wait: Duration) -> Self {
        Self::new(StatusCode::TOO_MANY_REQUESTS, detail)
            .with_code(ErrorCode::TooMany)
            .with_retry_after(wait)
    }

    /// 413: the request exceeds a size limit.
    pub fn too_large(detail: impl ToString) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, detail)
    }

    /// Returns whether this is a 5xx error, in which case the request's outcome is unknown.
    pub fn is_server_error(&self) -> bool {
        self.status.is_server_error()
    }

    /// 503: a temporary failure. The client may retry after one second.
    pub fn unavailable(detail: impl ToString) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, detail).with_retry_after(Duration::from_secs(1))
    }
}

impl Problem {
    /// Builds the problem+json response body, which always has a code.
    pub fn to_response(&self) -> dto::Problem {
        let code = self.code.unwrap_or(match self.status.as_u16() {
            401 => ErrorCode::Unauthenticated,
            403 => ErrorCode::Forbidden,
            404 => ErrorCode::NotFound,
            405 => ErrorCode::MethodNotAllowed,
            408 => ErrorCode::RequestTimeout,
            409 => ErrorCode::Conflict,
            413 => ErrorCode::RequestTooLarge,
            415 => ErrorCode::UnsupportedMediaType,
            429 => ErrorCode::TooMany,
            503 => ErrorCode::ServiceUnavailable,
            500.. => ErrorCode::InternalError,
            _ => ErrorCode::InvalidRequest,
        });
        dto::Problem { code: Some(code.to_string()), ..self.to_dto() }
    }

    /// Returns whether the same request may succeed later without anything changing on the client.
    pub fn is_retryable(&self) -> bool {
        matches!(self.status.as_u16(), 408 | 429 | 500..)
            || self.retry_after.is_some()
            || self.has_any_code(&[ErrorCode::Stopped, ErrorCode::BankStopped])
    }

    /// Like [`Self::to_response`], without the default code.
    pub fn to_dto(&self) -> dto::Problem {
        dto::Problem {
            kind: "about:blank".to_owned(),
            title: self.status.canonical_reason().unwrap_or("refused").to_owned(),
            status: self.status.as_u16(),
            detail: self.detail.clone(),
            code: self.code.map(|code| code.to_string()),
            missing: self.missing.iter().map(|name| (*name).to_owned()).collect(),
            rules: self.rules.iter().map(|name| (*name).to_owned()).collect(),
            request_id: current_request_id(),
            retryable: None,
            params: None,
        }
    }
}

impl From<Stopped> for Problem {
    fn from(stopped: Stopped) -> Self {
        Self::unavailable(stopped)
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        tracing::error!(%error, "storage operation failed");
        // Keep the error's text out of the response: it contains file paths and database addresses.
        let internal = |detail| Self::new(StatusCode::INTERNAL_SERVER_ERROR, detail);
        match error {
            StoreError::Away { .. } => {
                Self::unavailable("the bank's journal or its mirror is unavailable")
            }
            StoreError::Refused { .. } => {
                Self::unavailable("the bank's storage rejected the operation: try again later")
                    .with_code(ErrorCode::StorageUnavailable)
            }
            StoreError::NoTables { .. } => {
                internal("the bank's database schema is out of date: run `hundi-gateway migrate`")
            }
            _ => internal("the bank's storage has failed: see the gateway's log"),
        }
    }
}

impl From<AmountError> for Problem {
    fn from(_: AmountError) -> Self {
        // The currency is unknown here, so the message cannot state the maximum.
        Self::input("this amount exceeds the supported maximum: use a smaller amount")
            .with_code(ErrorCode::AmountTooLarge)
    }
}

impl From<AskBankError> for Problem {
    fn from(error: AskBankError) -> Self {
        match error {
            AskBankError::Away | AskBankError::Stopping => Self::unavailable(error),
            AskBankError::Refused(refused) => refused.into(),
        }
    }
}

impl From<ActionError> for Problem {
    fn from(error: ActionError) -> Self {
        match error {
            ActionError::Handle(error) => error.into(),
            ActionError::Pool(lacks, currency) => Self::conflict(format!(
                "the guarantee pool lacks {} to back this: add it with `operate provision`",
                hundi_service::money::show(lacks.try_into().unwrap_or(u64::MAX), currency)
            )),
            ActionError::NoCase => Self::not_found(format!("{error}: `case list` shows all cases")),
            ActionError::NotOwed(_) => Self::conflict(format!("{error}: list the debts again")),
            _ => Self::conflict(error),
        }
    }
}

impl From<HandleError> for Problem {
    fn from(error: HandleError) -> Self {
        let advised = |advice: &str| format!("{error}: {advice}");
        let code = match &error {
            // Avoid the code `stopped`, which wallets display as "this phone is frozen".
            HandleError::Stopped => Some(ErrorCode::BankStopped),
            HandleError::UnknownCustomer(_) => Some(ErrorCode::NoAccount),
            HandleError::UnknownAuthor(_) => Some(ErrorCode::NoDevice),
            HandleError::Operate(OperateError::Funds(_))
            | HandleError::IssueGrant(IssueGrantError::Funds) => Some(ErrorCode::Funds),
            HandleError::Operate(OperateError::Reference) => Some(ErrorCode::ReferenceUsed),
            _ => None,
        };
        let problem = match &error {
            HandleError::Stopped => Self::conflict(advised(
                "nothing was changed. `status` says how to update a stale copy; use `resume` only if no newer copy ever ran",
            )),
            HandleError::UnknownCustomer(_) => {
                Self::not_found(advised("check the account, or open one with `account open`"))
            }
            HandleError::UnknownAuthor(_) => {
                Self::not_found(advised("check the author, or enrol it with `grant issue`"))
            }
            HandleError::Enrol(EnrolError::Known) => {
                Self::conflict(advised("a device belongs to one account"))
            }
            HandleError::Enrol(EnrolError::Lost) => Self::conflict(advised(
                "run `rebuild` with the device's `hundi export` output, or generate a new key on the device",
            )),
            HandleError::Enrol(EnrolError::NoSealingKey)
            | HandleError::IssueGrant(IssueGrantError::NoSealingKey) => {
                Self::new(StatusCode::INTERNAL_SERVER_ERROR, error)
            }
            HandleError::Enrol(_) => {
                Self::input(advised("copy both keys from the output of `hundi id`"))
            }
            HandleError::Operate(OperateError::Funds(Account::DueTo(bank))) => Self::conflict(
                format!("bank {bank} is owed less than that: `books` shows how much"),
            ),
            HandleError::Operate(OperateError::Funds(Account::GuaranteePool)) => {
                Self::conflict(advised("run `operate provision` first, or reduce the amount"))
            }
            HandleError::Operate(OperateError::Funds(account @ Account::Customer(_))) => {
                Self::conflict(advised("reduce the amount, or fund the account first"))
                    .short_of(*account)
            }
            HandleError::IssueGrant(IssueGrantError::Funds)
            | HandleError::Operate(OperateError::Funds(_)) => {
                Self::conflict(advised("fund the account first, or reduce the amount"))
            }
            HandleError::IssueGrant(IssueGrantError::Pool) => {
                Self::conflict(advised("run `operate provision` first, or reduce the guarantee"))
            }
            HandleError::IssueGrant(IssueGrantError::Frozen) => {
                Self::conflict(advised("a frozen key cannot receive grants; enrol another device"))
            }
            HandleError::IssueGrant(IssueGrantError::TooMany) => {
                Self::conflict(advised("wait for a grant to expire"))
            }
            HandleError::IssueGrant(IssueGrantError::Crowded { until }) => Self::conflict(format!(
                "{error}: issue it after {}",
                show_moment(u64::from(*until))
            )),
            HandleError::IssueGrant(_)
            | HandleError::Operate(OperateError::Zero)
            | HandleError::Install(_) => Self::input(error),
            HandleError::CloseCase(CloseCaseError::NotOpen) => {
                Self::not_found(advised("`case list` shows the open cases"))
            }
            HandleError::CloseCase(CloseCaseError::TooEarly(until)) => Self::conflict(format!(
                "payees may still claim until {}: close it after that",
                show_moment(*until)
            )),
            HandleError::Operate(OperateError::Owed(..)) => {
                Self::conflict(advised("import its clearing files first (`clearing take`)"))
            }
            HandleError::Operate(OperateError::Untold(..)) => Self::conflict(advised(
                "export the remaining clearings first (`clearing give`); after a restore, re-import this bank's own files before that",
            )),
            HandleError::Clearing(ClearingError::Bank(_)) => Self::not_found(error),
            HandleError::Clearing(ClearingError::Decode(_)) => Self::input(error),
            HandleError::Unsupported => Self::internal(error),
            HandleError::Hold(_)
            | HandleError::Operate(_)
            | HandleError::CloseCase(_)
            | HandleError::Clearing(_) => Self::conflict(error),
        };
        Self { code: problem.code.or(code), ..problem }
    }
}

tokio::task_local! {
    /// The current admin request's ID, for the errors that the audit log stores.
    pub static REQUEST: HeaderValue;
}

fn current_request_id() -> Option<String> {
    REQUEST.try_with(|id| id.to_str().ok().map(str::to_owned)).ok().flatten()
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let (base, retryable) = (self.to_response(), Some(self.is_retryable()));
        let body = dto::Problem { retryable, params: self.params, ..base };
        let mut response = (self.status, Json(body)).into_response();
        let kind = HeaderValue::from_static("application/problem+json");
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
        if let Some(wait) = self.retry_after {
            // Round up to whole seconds, so that the client never retries too early.
            let seconds = (wait + Duration::from_millis(999)).as_secs().max(1);
            let seconds = HeaderValue::from(seconds);
            response.headers_mut().insert(header::RETRY_AFTER, seconds);
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_error_response_hides_file_path() {
        let place = || "/srv/bank/register.sqlite".to_owned();
        let full =
            Problem::from(StoreError::Refused { place: place(), error: "disk is full".to_owned() });
        let damaged = Problem::from(StoreError::Missing { number: 7, place: place() });
        for (problem, status) in [(full.to_dto(), 503), (damaged.to_dto(), 500)] {
            assert!(problem.status == status && !problem.detail.contains("/srv"), "{problem:?}");
        }
    }
}

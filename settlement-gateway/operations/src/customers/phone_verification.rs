//! Phone verification: a customer proves by a text message that their number is theirs.

use super::sms::{self, Delivery};
use hundi_gateway_service::command::{self, act, change, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, account_ref, random};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::holders::{self, Holder};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rails::{PhoneCode, PhoneVerification};
use hundi_service::money::plain_digit;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

pub fn commands() -> Vec<Command> {
    vec![
        read(PATH, "Get your phone number's verification", |call: Call| async move {
            show(&call.app, call.by.holder.as_ref()).await
        }),
        act(Authenticated, PATH, "Send a code to your phone number", send),
        change(Authenticated, "/v1/phone-verification/confirm", "Confirm the code", confirm),
    ]
}

pub fn admin_commands() -> Vec<command::Command> {
    let path = "/v1/accounts/{id}/phone-verification";
    vec![read(path, "Get a customer's phone verification", for_staff).scopes(&[Read])]
}

const PATH: &str = "/v1/phone-verification";
const CODE_SECONDS: u64 = 600;
const GUESSES_MAX: u32 = 5;
/// Rate limits on verification SMS, as (messages, window in seconds): one a minute and five a day.
const SEND_LIMITS: [(usize, u64); 2] = [(1, 60), (5, 86_400)];

/// Phone verification state, keyed by account holder. Erased with their primary account.
const VERIFICATIONS: Collection<Verification> = Collection::of("phone verification");

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Verification {
    /// The verified phone number and the time of verification.
    verified: Option<(String, u64)>,
    /// A hash of the last code and of the number that it was sent to.
    code: Option<String>,
    guesses: u32,
    sent_at: Vec<u64>,
}

impl Verification {
    fn code_expires(&self, now: u64) -> Option<u64> {
        let sent = self.sent_at.last().filter(|at| now.abs_diff(**at) < CODE_SECONDS);
        sent.filter(|_| self.code.is_some() && self.guesses < GUESSES_MAX)
            .map(|at| at + CODE_SECONDS)
    }
}

fn digest(holder: &Holder, code: &str) -> String {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 phone code");
    hasher.update(&holder.id).update(holder.phone.as_str().as_bytes()).update(code.as_bytes());
    hasher.finalize().to_string()
}

fn holder(me: &Customer) -> Result<&Holder, Problem> {
    me.holder.as_ref().filter(|it| !it.phone.as_str().is_empty()).ok_or_else(|| {
        Problem::conflict("the bank has no phone number for you: ask it to add one")
            .with_code(ErrorCode::NoPhone)
    })
}

async fn show(app: &Service, holder: Option<&Holder>) -> Result<PhoneVerification, Problem> {
    let phone = holder.map(|it| it.phone.as_str().to_owned()).filter(|it| !it.is_empty());
    let id = holder.map(|it| it.id).unwrap_or_default();
    let stored = app.with_db(move |db| VERIFICATIONS.get(db, &id)).await?.unwrap_or_default();
    let code_expires = stored.code_expires(app.clock.now());
    let verified = stored.verified.filter(|(it, _)| Some(it) == phone.as_ref()).map(|(_, at)| at);
    Ok(PhoneVerification { phone, verified, code_expires })
}

async fn for_staff(call: command::Call) -> Result<PhoneVerification, Problem> {
    let account = account_ref::resolve(&call.app, &call.at).await?;
    let holder = call.app.with_db(move |db| holders::holder_of(db, &account)).await?;
    show(&call.app, holder.as_ref()).await
}

/// Updates a customer's verification state by compare-and-swap, so that parallel requests cannot
/// exceed the limits on messages and guesses.
async fn update<T: Send + 'static>(
    app: &Service,
    me: &Customer,
    change: impl Fn(&mut Verification, u64) -> T + Send + 'static,
) -> Result<T, Problem> {
    let (id, account) = (holder(me)?.id, me.accounts.first().map(|(it, _)| it.0));
    app.with_db_at(move |db, now| {
        loop {
            let before = VERIFICATIONS.add(db, &id, account, Verification::default())?;
            let mut after = before.clone();
            let result = change(&mut after, now);
            if VERIFICATIONS.replace(db, &id, &before, &after)? {
                return Ok(result);
            }
        }
    })
    .await
}

async fn send(call: Call) -> Result<PhoneVerification, Problem> {
    // Spawn a task, so that a client disconnect cannot lose the result of the send.
    tokio::spawn(send_code(call)).await.map_err(Problem::internal)?
}

async fn send_code(Call { app, by: me, .. }: Call) -> Result<PhoneVerification, Problem> {
    let provider = app.rails.sms.as_ref().map(Arc::clone).ok_or_else(|| {
        Problem::conflict("this bank does not verify numbers by text message: visit a branch")
            .with_code(ErrorCode::NoSms)
    })?;
    let (holder, code) =
        (holder(&me)?, format!("{:06}", u128::from_be_bytes(random()?) % 1_000_000));
    let (hash, is_throttled) = (digest(holder, &code), app.state.is_throttled);
    // Refused sends do not count towards `SEND_LIMITS`, so this limits them.
    app.cache.check_update_rate(&me.key)?;
    let reserved = update(&app, &me, move |it, now| {
        it.sent_at.retain(|at| now.abs_diff(*at) < SEND_LIMITS[1].1);
        let wait = SEND_LIMITS.iter().filter_map(|(count, period)| {
            period.checked_sub(now.abs_diff(*it.sent_at.iter().rev().nth(count - 1)?))
        });
        if let Some(seconds) = wait.max().filter(|it| is_throttled && *it > 0) {
            return Err(seconds);
        }
        // A code's expiry follows from the last send, which must not revive an earlier code.
        if it.code_expires(now).is_none() {
            it.code = None;
        }
        it.sent_at.push(now);
        Ok(now)
    });
    let sent_at = reserved.await?.map_err(|seconds| {
        let when = if seconds <= 60 { "in a minute" } else { "tomorrow" };
        let detail = format!("you have already asked for a code: wait for it, or ask again {when}");
        Problem::too_many(detail, Duration::from_secs(seconds))
    })?;
    let text = format!("{code} is your {} verification code. Never share it.", app.state.bank_name);
    let phone = holder.phone.as_str().to_owned();
    let delivery =
        sms::send(&app, provider, (phone, text, "code_en".to_owned()), Some(&code)).await;
    if delivery != Delivery::Accepted {
        // A message with an unknown outcome may be billed, so it counts towards `SEND_LIMITS`.
        let is_unsent = delivery != Delivery::Unknown;
        let updated = update(&app, &me, move |it, _| {
            if !is_unsent {
                // This send would otherwise prolong an earlier code.
                it.code = None;
            } else if let Some(index) = it.sent_at.iter().rposition(|at| *at == sent_at) {
                it.sent_at.remove(index);
            }
        });
        updated.await?;
        let detail =
            "the text message could not be sent: check your number, and try again in a minute";
        return Err(Problem::unavailable(detail).with_code(ErrorCode::SmsFailed));
    }
    // The code becomes valid only now. Otherwise failed sends would allow unlimited guesses.
    update(&app, &me, move |it, _| (it.code, it.guesses) = (Some(hash.clone()), 0)).await?;
    show(&app, Some(holder)).await
}

async fn confirm(
    Call { app, by: me, .. }: Call,
    body: PhoneCode,
) -> Result<PhoneVerification, Problem> {
    let holder = holder(&me)?;
    let code: String = body.code.chars().map(plain_digit).filter(char::is_ascii_digit).collect();
    let (hash, phone) = (digest(holder, &code), holder.phone.as_str().to_owned());
    let is_right = update(&app, &me, move |it, now| {
        if it.verified.as_ref().is_some_and(|(verified, _)| *verified == phone) {
            return Some(true);
        }
        it.code_expires(now)?;
        it.guesses += 1;
        let is_right = it.code.as_ref() == Some(&hash);
        if is_right {
            (it.verified, it.code) = (Some((phone.clone(), now)), None);
        }
        Some(is_right)
    });
    match is_right.await? {
        Some(true) => show(&app, Some(holder)).await,
        Some(false) => Err(Problem::input("this code is wrong: check the text message")
            .with_code(ErrorCode::WrongCode)),
        None => Err(Problem::conflict("this code is no longer valid: ask for a new one")
            .with_code(ErrorCode::CodeExpired)),
    }
}

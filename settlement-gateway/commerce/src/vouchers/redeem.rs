//! Voucher redemption: directly at the bank by QR code or typed short code, or by a claim.
//!
//! A claim is a signed request to pay a voucher to a merchant who accepted it offline; any phone
//! may relay it. A sheet is a batch of vouchers, and `place` is a voucher's position in it.

use super::codes::{self, ShortCode};
use super::{by_number, cancel};
use hundi_gateway_payments::accounts::manage;
use hundi_gateway_payments::risk::reviews::flag;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::current_customer::{CurrentCustomer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::transfer::posting_error;
use hundi_gateway_service::posting::{holds, lookup};
use hundi_gateway_service::{Service, audit_log, random};
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::vouchers::{
    self, DuplicateAlert, REDEMPTIONS, RedemptionLog, SHORT_CODES, Sheet, id,
};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::vouchers::{
    ClaimResponses, RedeemVoucher, RedeemedVoucher, RedemptionAttempt,
};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::hold::{Actor, Ending, HoldError};
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::id::AuthorId;
use hundi_ledger::trust::Trust;
use hundi_ledger::voucher::{
    Claim, Code, KEPT_SECONDS, Number, Outcome, Voucher, VoucherCodeError,
};
use serde_json::json;
use std::time::Duration;

/// Maximum number of voucher claims processed per request.
const CLAIMS_MAX: usize = 100;
/// Prefix on a voucher claim that the shop submits before completing the sale, when a rejection
/// costs it nothing.
const AT_TILL: &str = "at-till ";
/// Brute-force limits on wrongly typed voucher codes: per voucher in total, per caller per hour,
/// and per caller group (all customers or all staff) per hour.
const FAILED_ATTEMPTS_MAX: (u32, u32, u32) = (5, 10, 200);

/// The way in which a voucher was submitted for redemption.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Channel {
    /// The voucher's code was scanned or typed online.
    Direct,
    /// A shop submitted a signed claim before completing the sale.
    AtTill,
    /// A shop submitted a signed claim later, possibly after handing over the goods.
    Offline,
}

/// Whether to refuse this redemption and keep the voucher's funds for a shop that may have accepted
/// it offline.
///
/// The customer who funded the voucher could otherwise take the money back by redeeming it, so
/// their claim only cancels it. A shop may still accept the staff-issued gift vouchers that it
/// funded.
async fn is_withheld(
    app: &Service,
    sheet: &Sheet,
    to: CustomerId,
    channel: Channel,
) -> Result<bool, Problem> {
    if (sheet.by.is_none() || channel == Channel::Direct)
        && cancel::is_maker(app, sheet, to).await?
    {
        if channel == Channel::Direct {
            if holds::bank_time(app).await? >= sheet.until {
                return Err(refusal(Outcome::Late));
            }
            let detail = "a voucher cannot be redeemed by the customer who paid for it: unused money returns a week after it expires";
            return Err(Problem::conflict(detail).with_code(ErrorCode::VoucherOwn));
        }
        cancel::cancel(app, sheet.clone(), Actor::Account(to)).await?;
        return Ok(true);
    }
    Ok(channel != Channel::Offline && cancel::is_cancelled(app, sheet).await?)
}

/// Posts a voucher's redemption. Returns the credited account and whether this call credited it, or
/// the reason why the voucher is unpaid.
async fn capture(
    app: &Service,
    sheet: &Sheet,
    place: u16,
    to: CustomerId,
    by: &RedemptionAttempt,
    channel: Channel,
) -> Result<Result<(CustomerId, bool), Outcome>, Problem> {
    let pot = sheet.escrow();
    let Some(hold) = holds::find(app, pot).await? else {
        return if is_recovering(app).await? { Err(frozen()) } else { Ok(Err(Outcome::Stopped)) };
    };
    let ended = |ending| if ending == Ending::Expired { Outcome::Late } else { Outcome::Stopped };
    let refusal = if let Some(ending) = hold.ending() {
        Ok(ended(ending))
    } else if !hold.progress.redeemed.contains(&place)
        && is_withheld(app, sheet, to, channel).await?
    {
        Ok(Outcome::Stopped)
    } else if find_open_account(app, to).await?.is_none_or(|it| it.currency != hold.terms.currency)
    {
        Ok(Outcome::NoAccount)
    } else {
        let entry = random()?;
        let actor = if by.by.is_some() { Actor::Staff(Some(entry)) } else { Actor::Account(to) };
        match Instruction::redemption((pot, place), to, by.device.is_some(), actor)
            .post(app)
            .await?
        {
            Ok(posted) => {
                if let Some(login) = posted.and(by.by.clone()) {
                    let fields = json!({ "account": to.to_string(), "sheet": Number { sheet: sheet.sheet, place }.to_string(), "each_minor": sheet.each_minor });
                    let (entry, path) = ((entry, login), "/v1/vouchers/take");
                    audit_log::record_completed(app, entry, path, &fields, String::new()).await?;
                }
                return Ok(Ok((to, posted.is_some())));
            }
            Err(AskBankError::Refused(HandleError::Hold(HoldError::Ended(ending)))) => {
                Ok(ended(ending))
            }
            Err(error) => Err(posting_error(error, hold.terms.currency)),
        }
    };
    match lookup::find_posted(app, pot.voucher(place)).await? {
        Some((Operation { kind: OperationKind::Transfer { to, .. }, .. }, _)) => {
            Ok(Ok((to, false)))
        }
        _ => refusal.map(Err),
    }
}

/// Pays a voucher to the first claimant and records later attempts. The journal picks the winner by
/// posting the voucher's reference only once. `mark` identifies this submission across retries.
async fn redeem(
    app: &Service,
    sheet: &Sheet,
    place: u16,
    to: CustomerId,
    (mark, by): (String, RedemptionAttempt),
    channel: Channel,
) -> Result<Outcome, Problem> {
    let (pot, number) = (sheet.escrow(), Number { sheet: sheet.sheet, place });
    let (paid, is_new) = match capture(app, sheet, place, to, &by, channel).await? {
        Ok(paid) => paid,
        Err(outcome) => {
            if channel != Channel::Direct
                && holds::find(app, pot).await?.is_some_and(|it| it.end.is_some())
            {
                cancel::record_unpaid(app, sheet, place, by).await?;
                if (channel, outcome) == (Channel::Offline, Outcome::Stopped) {
                    cancel::flag_maker(app, sheet, place, to).await?;
                }
            }
            return Ok(outcome);
        }
    };
    if channel == Channel::Offline && paid != to && cancel::is_maker(app, sheet, paid).await? {
        cancel::flag_maker(app, sheet, place, to).await?;
    }
    let own = mark.clone();
    let updated_log = app.with_db(move |db| {
        REDEMPTIONS.update(db, (&id(number), Some(pot.account().0)), |redemption_log| {
            let mut redemption_log = RedemptionLog { place, ..redemption_log.clone() };
            match &redemption_log.first {
                _ if is_new => redemption_log.first = Some((mark.clone(), by.clone())),
                // The voucher was already paid to this account, but the database has no record of
                // who submitted it. Phones resubmit automatically, so report success to a phone. A
                // manual redemption (next arm) must not succeed again: it would look like a second
                // payment.
                None if paid == to && by.device.is_some() => {
                    redemption_log.first = Some((mark.clone(), by.clone()))
                }
                None if paid == to => {}
                _ => redemption_log.add_unpaid(&by),
            }
            redemption_log
        })
    });
    let RedemptionLog { first, again, .. } = updated_log.await?;
    if !again.is_empty() {
        notify_duplicate(
            app,
            sheet,
            place,
            paid,
            first.as_ref().and_then(|(_, it)| it.device.clone()),
        )
        .await?;
    }
    Ok(match first.is_some_and(|(mark, _)| mark == own) {
        true if again.is_empty() => Outcome::Paid,
        true => Outcome::Again,
        false if paid == to => Outcome::Had,
        false => Outcome::Taken,
    })
}

/// Notifies the payee and the owner, once, that a redeemed voucher was presented again. If spending
/// it requires a signature from the owner's phone, that phone signed twice, so the owner is also
/// flagged for fraud.
async fn notify_duplicate(
    app: &Service,
    sheet: &Sheet,
    place: u16,
    paid: CustomerId,
    device: Option<String>,
) -> Result<(), Problem> {
    let (number, owner) = (Number { sheet: sheet.sheet, place }, CustomerId(sheet.account));
    let again = DuplicateAlert { sheet: sheet.sheet, place, until: sheet.until, device };
    if app.with_db(move |db| vouchers::duplicate_alerts(db, &paid.0)).await?.contains(&again) {
        return Ok(());
    }
    if sheet.bound_to.is_some() {
        flag(
            app,
            sheet.escrow().voucher(place),
            owner,
            format!("Its phone has signed voucher {number} over to two shops"),
        )
        .await?;
    }
    let (kind, accounts) = ("voucher.again".to_owned(), vec![paid.to_string(), owner.to_string()]);
    let notice = Notice {
        kind,
        id: number.to_string(),
        accounts,
        made: app.clock.micros(),
        after: app.monitor.events(),
    };
    app.with_db(move |db| vouchers::notify_duplicate(db, paid.0, &again, &notice)).await?;
    app.monitor.new_events.notify_one();
    Ok(())
}

async fn trust(app: &Service) -> Result<Trust, Problem> {
    Ok(app.daemon.ask(|engine, _| engine.replica().trust().clone()).await?)
}

/// Reads a code without verifying it. A genuine voucher whose certificate has been retired gets a
/// current signature, so that its holder, or a shop that has accepted it, is still paid.
async fn read_code(
    app: &Service,
    trust: &Trust,
    text: &str,
) -> Result<Result<Code, VoucherCodeError>, Problem> {
    let mut code = Code::read(&app.network, text);
    if let Ok(Code::Paper(voucher, _) | Code::Claim(Claim { voucher, .. })) = &mut code {
        let old = Voucher::clone(voucher);
        let is_retired =
            trust.of(app.number).any(|it| it.number == old.certificate && it.is_retired());
        if is_retired
            && let Some(sheet) = sheet_of(app, old.number).await?
            && let Some(signed) = codes::sign_again(app, sheet, old).await?
        {
            *voucher = signed;
        }
    }
    Ok(code)
}

/// Finds the batch (sheet) that a voucher was issued in. Returns `None` if the voucher is unknown.
async fn sheet_of(
    app: &Service,
    Number { sheet, place }: Number,
) -> Result<Option<Sheet>, Problem> {
    Ok(by_number(app, sheet).await?.filter(|it| (1..=it.count).contains(&place)))
}

/// Whether disaster recovery may be incomplete: the ledger is halted, or some escrowed funds lack a
/// matching database record. An unknown voucher may then still be valid, so it must not be rejected
/// for good.
async fn is_recovering(app: &Service) -> Result<bool, Problem> {
    Ok(app.bank.ask(|bank| bank.fault().is_some()).await? || !holds::frozen(app).await?.is_empty())
}

/// Processes the signed redemption requests (claims) that a phone uploads for itself or for other
/// merchants, and returns bank-signed outcomes. Also reports which of the phone's redeemed vouchers
/// were presented again. Skips invalid claims and other banks' vouchers. Claims are processed in
/// the order given, which is the order in which a village hub received them.
pub async fn redeem_claims(
    app: &Service,
    phone: AuthorId,
    account: CustomerId,
    texts: &str,
) -> Result<ClaimResponses, Problem> {
    let channel = if texts.starts_with(AT_TILL) { Channel::AtTill } else { Channel::Offline };
    let (trust, bank, mut codes) = (trust(app).await?, app.number, Vec::<Code>::new());
    for text in texts.split_whitespace().take(CLAIMS_MAX) {
        codes.extend(read_code(app, &trust, text).await?.ok());
    }
    let read = hundi_gateway_service::blocking(move || {
        let claim = |code: Code| if let Code::Claim(claim) = code { Some(claim) } else { None };
        codes.retain(|it| it.verify(&trust, bank).is_ok());
        Vec::from_iter(codes.into_iter().filter_map(claim))
    });
    let (mut answers, mut alert_recipients) = (Vec::new(), vec![(account, Some(phone), None)]);
    for claim in read.await? {
        let (number, payee) = (claim.voucher.number, claim.payee);
        let shop = app.bank.ask(move |bank| {
            bank.authors()
                .get(&payee.key)
                .filter(|_| payee.bank == bank.number())
                .map(|it| it.customer)
        });
        let outcome = match (sheet_of(app, number).await?, shop.await?) {
            // The voucher is unknown, but its record may yet be restored. Send no outcome, so that
            // the phone submits it again later.
            (None, _) if is_recovering(app).await? => continue,
            (None, _) => Outcome::Stopped,
            (_, None) => Outcome::NoAccount,
            (Some(sheet), Some(to)) => {
                let (device, signed) =
                    (payee.to_string(), sheet.bound_to.map(|_| Code::Claim(claim.clone()).text()));
                let by = RedemptionAttempt {
                    account: to.to_string(),
                    name: String::new(),
                    at: app.clock.now(),
                    device: Some(device.clone()),
                    by: None,
                    signed,
                };
                // Treat a claim relayed for another shop as made offline, so that the relaying
                // phone cannot get it rejected by marking the sale as not yet completed.
                let channel = if payee == phone { channel } else { Channel::Offline };
                let outcome =
                    match redeem(app, &sheet, number.place, to, (device, by), channel).await {
                        Err(refused) if refused.has_code(ErrorCode::VoucherFrozen) => continue,
                        outcome => outcome?,
                    };
                // If the voucher was already redeemed, add a double-spend warning for the merchant
                // who was paid. That merchant may be offline, and the uploading phone can relay it.
                if let Some((Operation { kind: OperationKind::Transfer { to, .. }, .. }, _)) =
                    lookup::find_posted(app, sheet.escrow().voucher(number.place)).await?
                    && matches!(outcome, Outcome::Taken | Outcome::Had)
                {
                    alert_recipients.push((to, None, Some(number)));
                }
                outcome
            }
        };
        answers.push((number, claim.voucher.until.into(), payee, outcome));
    }
    for (account, phone, only) in alert_recipients {
        let mut all = app.with_db(move |db| vouchers::duplicate_alerts(db, &account.0)).await?;
        all.retain(|it| app.clock.now() < it.until + u64::from(KEPT_SECONDS));
        for DuplicateAlert { sheet, place, until, device } in all.into_iter().take(CLAIMS_MAX) {
            let (number, device) = (Number { sheet, place }, device.and_then(|it| it.parse().ok()));
            answers.extend(
                device
                    .filter(|it| phone == Some(*it) || only == Some(number))
                    .map(|it| (number, until, it, Outcome::Again)),
            );
        }
    }
    Ok(ClaimResponses { codes: codes::sign_outcomes(app, answers).await? })
}

/// Finds a voucher by short code, with brute-force limits. Each attempt counts as a failure until
/// it is verified, so concurrent guesses cannot exceed the limits.
async fn resolve_short_code(
    app: &Service,
    typed: ShortCode,
    who: [String; 2],
) -> Result<(Sheet, u16), Problem> {
    let (hour, mark) = (app.clock.now() / 3_600, random()?);
    let count = async |who: &String, change| {
        let who = who.clone();
        app.with_db(move |db| vouchers::count_failed_attempt(db, &who, hour, mark, change)).await
    };
    let is_too_fast = count(&who[0], 1).await? > FAILED_ATTEMPTS_MAX.1
        || count(&who[1], 1).await? > FAILED_ATTEMPTS_MAX.2;
    if is_too_fast && app.state.is_throttled {
        let detail =
            "too many wrong short codes: try again in an hour, or have the QR code scanned";
        return Err(Problem::too_many(
            detail,
            Duration::from_secs((hour + 1) * 3_600 - app.clock.now().min((hour + 1) * 3_600)),
        )
        .with_code(ErrorCode::ManyCodes));
    }
    codes::index_pending(app).await?;
    for short in app.with_db(move |db| SHORT_CODES.about(db, &typed.lookup_key())).await? {
        let number = Number { sheet: short.sheet, place: short.place };
        let Some(sheet) = sheet_of(app, number).await? else { continue };
        let against = async |change| {
            app.with_db(move |db| {
                vouchers::count_failed_attempt(db, &number.to_string(), 0, mark, change)
            })
            .await
        };
        if against(1).await? > FAILED_ATTEMPTS_MAX.0 {
            let detail =
                "this short code is locked after too many wrong attempts: have the QR code scanned";
            return Err(Problem::conflict(detail).with_code(ErrorCode::VoucherLocked));
        }
        if codes::verify_short_code(app, &sheet, number, typed).await? {
            against(-1).await?;
            count(&who[0], -1).await?;
            count(&who[1], -1).await?;
            return Ok((sheet, number.place));
        }
    }
    if is_recovering(app).await? {
        return Err(frozen());
    }
    Err(Problem::not_found("no voucher of this bank has that short code: check each character")
        .with_code(ErrorCode::NoVoucher))
}

/// Resolves a scanned or typed voucher code to the voucher's batch (sheet) and position in it.
/// `who` holds the rate-limit keys of the caller and of their group (staff or customers).
async fn resolve_code(
    app: &Service,
    text: &str,
    who: [String; 2],
) -> Result<(Sheet, u16), Problem> {
    if !Code::is_in(text) {
        let none = || {
            Problem::input("a short code has twelve letters and digits, as in K7Q0-2XP1-9ABC")
                .with_code(ErrorCode::NoVoucher)
        };
        return resolve_short_code(app, ShortCode::parse(text).ok_or_else(none)?, who).await;
    }
    let (trust, unfit) =
        (trust(app).await?, |why| Problem::conflict(why).with_code(ErrorCode::VoucherUnfit));
    let code = read_code(app, &trust, text)
        .await?
        .and_then(|it| it.verify(&trust, app.number).map(|()| it))
        .map_err(unfit)?;
    let Code::Paper(voucher, _) = code else { return Err(unfit(VoucherCodeError::OtherShop)) };
    match sheet_of(app, voucher.number).await? {
        Some(sheet) => Ok((sheet, voucher.number.place)),
        None if is_recovering(app).await? => Err(frozen()),
        None => Err(refusal(Outcome::Stopped)),
    }
}

fn frozen() -> Problem {
    let detail =
        "the bank is restoring its records of vouchers: keep this one, and try again later";
    Problem::conflict(detail).with_code(ErrorCode::VoucherFrozen)
}

fn refusal(outcome: Outcome) -> Problem {
    let (code, detail) = match outcome {
        Outcome::Taken => {
            (ErrorCode::VoucherTaken, "this voucher was already redeemed into another account")
        }
        Outcome::Paid | Outcome::Again | Outcome::Had => {
            (ErrorCode::VoucherHad, "this voucher was already redeemed into this account")
        }
        Outcome::Late => {
            (ErrorCode::VoucherLate, "this voucher has expired: its money returns to the payer")
        }
        Outcome::Stopped => {
            (ErrorCode::VoucherStopped, "this voucher was stopped: its money returns to the payer")
        }
        Outcome::NoAccount => {
            (ErrorCode::VoucherNoAccount, "this voucher needs an open account in its currency")
        }
    };
    Problem::conflict(detail).with_code(code)
}

/// Returns the sheet of a voucher that can be redeemed now, without redeeming it. Wrong codes count
/// against `caller`, as they do in a redemption.
pub async fn check(app: &Service, code: &str, caller: String) -> Result<Sheet, Problem> {
    let (sheet, place) = resolve_code(app, code, [caller, "customers".to_owned()]).await?;
    let is_paid = lookup::find_posted(app, sheet.escrow().voucher(place)).await?.is_some();
    let is_late = holds::bank_time(app).await? >= sheet.until;
    let is_cancelled = cancel::is_cancelled(app, &sheet).await?;
    let ending = holds::find(app, sheet.escrow()).await?.map(|hold| hold.ending());
    Err(refusal(match ending {
        _ if is_paid => Outcome::Taken,
        None if is_recovering(app).await? => return Err(frozen()),
        Some(Some(Ending::Expired)) => Outcome::Late,
        Some(None) if is_late => Outcome::Late,
        Some(None) if !is_cancelled => return Ok(sheet),
        _ => Outcome::Stopped,
    }))
}

async fn redeem_directly(
    app: &Service,
    (sheet, place): (Sheet, u16),
    to: CustomerId,
    by: Option<String>,
) -> Result<RedeemedVoucher, Problem> {
    let by = RedemptionAttempt {
        account: to.to_string(),
        name: String::new(),
        at: app.clock.now(),
        device: None,
        by,
        signed: None,
    };
    match redeem(app, &sheet, place, to, (CustomerId(random()?).to_string(), by), Channel::Direct)
        .await?
    {
        Outcome::Paid | Outcome::Again => {
            let number = Number { sheet: sheet.sheet, place }.to_string();
            Ok(RedeemedVoucher {
                number,
                account: to.to_string(),
                currency: sheet.currency,
                amount_minor: sheet.each_minor,
            })
        }
        other => Err(refusal(other)),
    }
}

pub(super) async fn by_staff(
    Call { app, by, .. }: Call,
    body: RedeemVoucher,
) -> Result<RedeemedVoucher, Problem> {
    let account = body
        .account
        .ok_or_else(|| Problem::input("specify the account to redeem the voucher into"))?;
    let (to, _) = manage::find_open(&app, &account).await?;
    let voucher =
        resolve_code(&app, &body.code, [format!("staff:{}", by.login()), "staff".to_owned()])
            .await?;
    redeem_directly(&app, voucher, to, Some(by.login().to_owned())).await
}

pub(super) async fn by_customer(
    Call { app, by: me, .. }: Call<CurrentCustomer>,
    body: RedeemVoucher,
) -> Result<RedeemedVoucher, Problem> {
    for_customer(&app, &me, body).await
}

pub async fn for_customer(
    app: &Service,
    me: &Customer,
    body: RedeemVoucher,
) -> Result<RedeemedVoucher, Problem> {
    let named = me.account(body.account.as_deref())?.0;
    let voucher = resolve_code(app, &body.code, [me.key.clone(), "customers".to_owned()]).await?;
    let to = me.account_in(&voucher.0.currency).filter(|_| body.account.is_none()).unwrap_or(named);
    redeem_directly(app, voucher, to, None).await
}

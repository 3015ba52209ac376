//! Answers a device's [mail](hundi_ledger::mail), whether a link or a parcel has brought it.

use crate::accounts::agents::Agents;
use crate::accounts::debts;
use crate::dto::payments::Payment;
use crate::offline::villages::note_contact;
use crate::offline::{advances, covers, lost_devices, supervised};
use crate::payments::list::{self, PaymentFilter};
use crate::payments::problem_reports;
use futures::{StreamExt, stream};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::signing::{epoch, with_keys};
use hundi_gateway_storage::db::{if_migrated, invitations, recoveries, villages};
use hundi_gateway_types::base::terminal_key::is_terminal;
use hundi_journal::account::CustomerId;
use hundi_journal::mail::Correspondent;
use hundi_journal::renewal::Courier;
use hundi_ledger::cover::CoverClaim;
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::mail::contents::{Line, OtherDevice};
use hundi_ledger::mail::{AdvanceStatement, Answer, Dispatch, Envelope, News, Notice, Request};
use hundi_ledger::money::{Amount, Currency};

/// How many pages are answered at once. Most of the time goes to the database.
const CONCURRENT_PAGES_MAX: usize = 16;
/// The most lines in one notice, which then fits in 4 KiB.
const LINES_MAX: usize = 16;
/// How far back a notice lists lines, in seconds: two missed fortnightly trips.
const LINES_SECONDS: u32 = 60 * 86_400;
/// The most other devices that a notice lists.
const DEVICES_MAX: usize = 8;
/// The most of a name or a memo that a line holds: 21 letters of Hindi, or 64 of English.
const TEXT_BYTES_MAX: usize = 64;

/// A confirmed device of this bank.
#[derive(Clone, Copy)]
struct Sender {
    address: Correspondent,
    account: (CustomerId, Currency),
    /// Whether it speaks for the account. A frozen device or a delegate's key only resubmits,
    /// and a replaced device also claims.
    is_owners: bool,
}

/// Returns the notice for each page whose signature the caller has verified, or `None` where the
/// bank cannot answer now. Requests are decided first, so that the news includes them.
pub async fn answer_all(app: &Service, pages: Vec<Envelope>) -> Vec<Option<Vec<u8>>> {
    let mut notices = vec![None; pages.len()];
    let (polls, requests) = pages.into_iter().enumerate().partition(|(_, it)| it.header.page == 0);
    for pages in [requests, polls] as [Vec<_>; 2] {
        let answered = stream::iter(pages).map(|(at, page)| async move {
            (at, answer(app, page).await.inspect_err(log_failure).ok().flatten())
        });
        let mut answered = answered.buffer_unordered(CONCURRENT_PAGES_MAX);
        while let Some((at, notice)) = answered.next().await {
            notices[at] = notice;
        }
    }
    notices
}

/// Returns a notice with a device's news, which it has not asked for.
pub async fn announce(app: &Service, device: AuthorId) -> Option<Vec<u8>> {
    let notice = async {
        let Some(sender) = identify(app, device).await? else { return Ok(None) };
        write_notice(
            app,
            sender,
            0,
            Notice { restored_at: restored_at(app).await?, ..Notice::default() },
        )
        .await
    };
    notice.await.inspect_err(log_failure).ok().flatten()
}

fn log_failure(problem: &Problem) {
    tracing::debug!(?problem, "mail is not answered; its device will repeat it");
}

async fn answer(app: &Service, page: Envelope) -> Result<Option<Vec<u8>>, Problem> {
    let (header, network) = (page.header, app.network);
    let Some(sender) = identify(app, header.device).await? else { return Ok(None) };
    note_contact(app, header.device.key);
    let open = with_keys(app, move |keys| Ok(keys.open_dispatch(&network, &sender.address, &page)));
    // A device that seals to a lost key still gets its news.
    let dispatch = open.await?.unwrap_or_default();
    // Read first: answers must not be dated after a restore that has undone them.
    let restored_at = restored_at(app).await?;
    let ids = Vec::from_iter(dispatch.requests.iter().map(Request::id));
    let answers = ids.into_iter().zip(decide(app, sender, dispatch).await?).collect();
    write_notice(app, sender, header.page, Notice { restored_at, answers, ..Notice::default() })
        .await
}

async fn identify(app: &Service, device: AuthorId) -> Result<Option<Sender>, Problem> {
    let found = app.bank.ask(move |bank| {
        let it = bank.authors().get(&device.key).filter(|_| device.bank == bank.number())?;
        let address = Correspondent { device, sealing: it.sealing };
        Some(Sender {
            address,
            account: (it.customer, it.currency),
            is_owners: it.freeze.is_none(),
        })
    });
    let Some(mut sender) = found.await? else { return Ok(None) };
    if app.with_db(move |db| invitations::is_unconfirmed_device(db, &device.key)).await? {
        return Ok(None);
    }
    match supervised::check_not_delegate_key(app, device.key).await {
        Err(problem) if problem.status.is_client_error() => sender.is_owners = false,
        checked => checked?,
    }
    Ok(Some(sender))
}

/// Returns when the bank last resumed after a restore, or zero.
pub async fn restored_at(app: &Service) -> Result<u32, Problem> {
    let all = app.with_db(|db| if_migrated(recoveries::all(db))).await?;
    Ok(all.last().map_or(0, |it| seconds(it.resumed_at)))
}

async fn decide(app: &Service, sender: Sender, dispatch: Dispatch) -> Result<Vec<Answer>, Problem> {
    if dispatch == Dispatch::default() {
        return Ok(Vec::new());
    }
    let (device, account) = (sender.address.device, sender.account.0);
    let is_replaced = !sender.is_owners && covers::may_claim_when_frozen(app, device.key).await?;
    let decided = app.bank.call(move |bank, now, entropy, keys| {
        let (mut outputs, mut answers) =
            bank.answer(now, entropy, (device.key, &dispatch), keys)?;
        // The journal postpones the claims of every frozen device.
        let requests = dispatch.requests.iter().enumerate().rev().filter(|_| is_replaced);
        let claims = requests.filter_map(|(at, request)| match request {
            Request::Claim { entry, receipt } => {
                Some((at, CoverClaim::new(entry.clone(), receipt.clone())))
            }
            _ => None,
        });
        let (places, claims): (Vec<_>, Vec<_>) = claims.unzip();
        if !claims.is_empty() {
            let (entropy, cover) = (blake3::hash(&entropy).into(), &dispatch.cover[..]);
            let (more, paid) = bank.claim(now, entropy, (device.key, cover), &claims, keys)?;
            outputs.append(more);
            places.into_iter().zip(paid).for_each(|(at, paid)| answers[at] = paid.into());
        }
        Ok((outputs, (answers, dispatch.requests)))
    });
    let (mut answers, requests) = decided.await?;
    let mut has_consented = false;
    for (answer, request) in answers.iter_mut().zip(requests) {
        let done = match request {
            Request::Claim { .. } | Request::Resubmit { .. } => continue,
            Request::Advance(_) => {
                has_consented |= *answer == Answer::Done;
                continue;
            }
            _ if !sender.is_owners => Err(Problem::forbidden("only the owner's phone can report")),
            Request::Complaint { payment, text } => match problem_reports::check(&payment, &text) {
                Ok(text) => problem_reports::file(app, account, payment, text).await.map(drop),
                Err(problem) => Err(problem),
            },
            Request::Lost(lost) => lost_devices::report(app, (device, account), lost).await,
        };
        *answer = match done.map_err(|it| it.status.as_u16()) {
            Ok(()) => Answer::Done,
            Err(400 | 403 | 404) => Answer::Refused,
            Err(_) => Answer::Later,
        };
    }
    if has_consented {
        Box::pin(advances::renew_after_consent(app, device.key)).await;
    }
    Ok(answers)
}

/// Adds the cover, and on page 0 the news, and seals the notice.
async fn write_notice(
    app: &Service,
    sender: Sender,
    page: u8,
    mut notice: Notice,
) -> Result<Option<Vec<u8>>, Problem> {
    let (key, network) = (sender.address.device.key, app.network);
    // Read first: a notice must not replace one that knows more.
    let now = app.clock.for_devices();
    let rank = (epoch(app).await?, now.millis());
    notice.time = seconds(now.now());
    if sender.is_owners {
        if page == 0 {
            covers::renew(app, key).await?;
            (notice.news, notice.advance) = news(app, sender, notice.time).await?;
            notice.is_agent = Agents::load(app).await?.current(&sender.account.0).is_some();
        }
        notice.cover = covers::sign_cover(app, key).await?.unwrap_or_default();
    }
    with_keys(app, move |keys| {
        Ok(keys.seal_notice(&network, &sender.address, (page, rank), &notice))
    })
    .await
}

async fn news(
    app: &Service,
    sender: Sender,
    now: u32,
) -> Result<(Option<News>, Option<AdvanceStatement>), Problem> {
    let (device, (customer, currency)) = (sender.address.device, sender.account);
    let limit = advances::own_limit(app, device.key, currency).await?;
    let drafted = app.bank.ask(move |bank| {
        let keys = bank.customers().get(&customer).into_iter().flat_map(|it| &it.authors);
        let others = keys.filter(|key| {
            (**key != device.key && !bank.is_delegate(key) && !is_terminal(bank, key))
                && bank.authors().get(*key).is_some_and(|it| it.freeze.is_none())
        });
        let advance = limit.and_then(|limit| bank.draft_advance(&device.key, limit, now));
        (bank.draft_news(&device.key), advance, Vec::from_iter(others.copied().take(DEVICES_MAX)))
    });
    let (Some(mut news), advance, others) = drafted.await? else { return Ok((None, None)) };
    let stored = app.with_db(move |db| {
        let describe = |key| {
            let joined = db.device(&key)?.map_or(0, |it| seconds(it.joined));
            Ok(OtherDevice { author: AuthorId { key, ..device }, joined })
        };
        let devices = others.into_iter().map(describe).collect::<Result<_, _>>();
        devices.and_then(|devices| Ok((villages::for_account(db, &customer)?, devices)))
    });
    let (village, devices) = stored.await?;
    (news.lead_days, news.devices) = (village.courier().map_or(0, Courier::lead_days), devices);
    let owed = debts::totals(app, customer).await?.owed_minor.unwrap_or(0);
    news.funds = Amount::new(news.funds.minor().saturating_sub(owed)).unwrap_or_default();
    news.suspended_banks =
        toggles::suspended_banks(app).await?.into_iter().map(BankNumber).collect();
    let from = now.saturating_sub(LINES_SECONDS);
    let wanted = PaymentFilter::transfers(from.into(), LINES_MAX);
    let listed = list::list_for_owner(app, sender.account, wanted).await?.payments;
    news.lines_after = listed.get(LINES_MAX - 1).map_or(from, |it| seconds(it.at));
    news.lines = listed.into_iter().filter_map(line).collect();
    Ok((Some(news), advance))
}

/// Converts a settled payment, unless a line could not explain it, as with a voucher or a hold.
fn line(payment: Payment) -> Option<Line> {
    let shorten = |text: Option<String>| {
        let mut text = text.unwrap_or_default();
        text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
        text
    };
    let is_plain = (payment.standing == "settled" && payment.held_until.is_none())
        && (payment.hold.is_none() && payment.review.is_none() && payment.voucher.is_none())
        && (payment.step.is_none() && payment.via.is_none() && payment.capture_before.is_none());
    // An offline sale's ID is too long for a line, which names the sale by its first half.
    let original = |id: String| id.get(..32).unwrap_or_default().parse();
    Some(Line {
        id: payment.id.parse().ok().filter(|_| is_plain)?,
        at: seconds(payment.at),
        is_outgoing: payment.direction == "out",
        refund_of: payment.refund_of.map(original).transpose().ok()?,
        request: payment.request.and_then(|it| it.parse().ok()),
        other: payment.other.and_then(|it| it.parse().ok()),
        amount: Amount::new(payment.amount_minor).ok()?,
        name: shorten(payment.other_name),
        memo: shorten(payment.memo),
    })
}

fn seconds(time: u64) -> u32 {
    u32::try_from(time).unwrap_or(u32::MAX)
}

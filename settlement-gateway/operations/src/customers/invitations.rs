//! Enrolment invitations. Staff hand out a secret link, the invitee opens it on a phone, and staff
//! confirm the six-digit code that the phone shows.

mod select;

use super::access::reaches_savings;
use super::kyc_onboarding::account_from_body;
use data_encoding::{BASE32_NOPAD, HEXLOWER};
use futures::FutureExt;
use hundi_gateway_payments::accounts::manage;
use hundi_gateway_payments::offline::limits;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::auth::issuers;
use hundi_gateway_service::command::{Call, Command, change, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{self, cut_or_not_found};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::{Service, amount, validate};
use hundi_gateway_storage::db::created::{self, Subject};
use hundi_gateway_storage::db::issued::Issued;
use hundi_gateway_storage::db::{
    Database, INVITATION_SECONDS, Invitation, InvitationId, currency_bounds, invitations, risk,
};
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::effects::{CASH, Effect, EffectKind, merged};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::invitations::{
    Confirm, Invitation as InvitationResponse, InvitationLink, InvitationStatus, Invitations,
    Invite, WithdrawInvitation,
};
use hundi_gateway_types::dto::staff::Role::Support;
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::join::INVITATION_BYTES;
use hundi_ledger::money::Currency;
use hundi_node_runtime::api::pagination::Pagination;
use hundi_service::money::{parse_currency, plain_digit};
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/invitations", "List invitations and their status", list).scopes(&[Read]),
        change(Support, "/v1/invitations", "Invite a customer to enrol a phone", invite)
            .scopes(MANAGE_FUNDS)
            .for_reviewers_if(gives_access_to_funds)
            .not_retryable()
            .grants_access(account_from_body),
        change(Support, "/v1/invitations/withdraw", "Withdraw unused invitations", withdraw)
            .scopes(MANAGE_FUNDS),
        change(
            Support,
            "/v1/invitations/confirm",
            "Confirm an invitation with its six-digit code",
            confirm,
        )
        .scopes(MANAGE_FUNDS)
        .with_preview(preview_confirmation)
        .with_approval_policy(|app, _, _, body| confirmation_policy(app, body).boxed()),
    ]
}

/// Returns whether an invitation gives access to money: it includes a deposit, or adds a phone to
/// an existing account.
fn gives_access_to_funds(body: &Value) -> bool {
    let pays_in = body.get("fund_minor").and_then(Value::as_u64).is_some_and(|fund| fund > 0);
    pays_in || body.get("account").is_some_and(Value::is_string)
}

/// Default currency when the request specifies none and the bank has no accounts yet.
const DEFAULT_CURRENCY: &str = "INR";

/// Returns the URL at which phones join.
pub(super) fn link_base(app: &Service) -> Result<&str, Problem> {
    let detail = "phones cannot reach this gateway: start it with --public IP:PORT, and set --public-url \
                  to its external URL";
    app.public_url.as_deref().ok_or_else(|| Problem::conflict(detail))
}

/// Returns the ID and secret link of a new invitation.
pub(super) fn new_link(base: &str) -> Result<(InvitationId, String), Problem> {
    let mut secret = [0; INVITATION_BYTES];
    getrandom::fill(&mut secret).map_err(Problem::conflict)?;
    Ok((InvitationId::of(&secret), format!("{base}/#join={}", BASE32_NOPAD.encode(&secret))))
}

async fn invite(Call { app, by, .. }: Call, body: Invite) -> Result<InvitationLink, Problem> {
    let (id, url) = new_link(link_base(&app)?)?;
    let account = match &body.account {
        Some(account) => Some(manage::find_open(&app, account).await?),
        None => None,
    };
    account.iter().try_for_each(|(customer, _)| manage::check_not_house(customer))?;
    let currency = match (&account, &body.currency) {
        (Some((_, row)), _) => row.currency,
        (None, Some(currency)) => parse_currency(currency).map_err(Problem::input)?,
        (None, None) => default_currency(&app).await?,
    };
    let name = match (&account, &body.name) {
        (Some((_, row)), _) => row.name.clone(),
        (None, Some(name)) => validate::name(name)?,
        (None, None) => return Err(Problem::input("an invitation needs a name or an account")),
    };
    let now = app.clock.now();
    let invitation = Invitation {
        id,
        name,
        currency,
        limit: limits::parse_limit(body.limit_minor, body.by_score)?.unwrap_or_default(),
        fund: amount(body.fund_minor)?,
        shows_name: body.show_name,
        expires: now + INVITATION_SECONDS,
        account: account.map(|(customer, _)| customer),
        guest: None,
        confirmed: None,
    };
    let number = app.number;
    let bank = app.bank.ask(move |bank| bank.network().bank(number).map(|it| it.name.to_string()));
    let shown = InvitationLink {
        invitation: render(
            &app,
            &invitation,
            &InvitationContext {
                by_score: body.by_score.then_some(invitation.id.0).into_iter().collect(),
                created: BTreeMap::from([(invitation.id, now)]),
                ..InvitationContext::default()
            },
        ),
        bank: bank.await?,
        url,
    };
    let saved = app.with_db(move |db| {
        if body.by_score {
            risk::mark_invitation_scored(db, &invitation.id)?;
        }
        created::record(db, &Subject::Invitation(invitation.id), None, now)?;
        db.invite(&invitation)
    });
    saved.await?;
    issuers::record(&app, &by, Issued::Invitation(id.0), now + INVITATION_SECONDS).await?;
    Ok(shown)
}

/// Returns the currency that all accounts share, or the default if there are none. Fails if they
/// use several.
pub(crate) async fn default_currency(app: &Service) -> Result<Currency, Problem> {
    let mut currencies = app.with_db(currency_bounds).await?.into_iter();
    match currencies.next() {
        None => parse_currency(DEFAULT_CURRENCY).map_err(Problem::input),
        Some(first) if currencies.all(|other| other == first) => Ok(first),
        Some(_) => Err(Problem::input("this bank has accounts in several currencies: specify one")),
    }
}

/// Filter and pagination parameters for the list of invitations.
#[derive(Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct InvitationFilter {
    /// Cursor: the `next` value of the previous page.
    after: Option<String>,
    /// Maximum number of items to return.
    limit: Option<usize>,
    /// Only those whose device has joined, and waits for staff to confirm its digits.
    #[serde(default)]
    unconfirmed: bool,
}

async fn list(Call { app, .. }: Call, filter: InvitationFilter) -> Result<Invitations, Problem> {
    read(&app, filter).await
}

async fn read(app: &Service, filter: InvitationFilter) -> Result<Invitations, Problem> {
    let InvitationFilter { after, limit, unconfirmed } = filter;
    let key = |it: &Invitation| HEXLOWER.encode(&it.id.0);
    let id = after.as_ref().and_then(|it| HEXLOWER.decode(it.as_bytes()).ok()?.try_into().ok());
    let last =
        app.with_db(move |db| id.map_or(Ok(None), |id| invitations::find(db, &InvitationId(id))));
    let last = last.await?;
    let size = paging::seek_size(limit, after.is_none() || last.is_some());
    let most = size.map_or(i32::MAX as u64, |it| it as u64 + 1);
    let read = app.with_db(move |db| {
        invitations::page(db, last.filter(|_| size.is_some()).as_ref(), unconfirmed, most)
    });
    let (stored, next) = match size {
        Some(size) => paging::first(read.await?, size, key),
        None => cut_or_not_found(Pagination { after, limit }, read.await?, key)?,
    };
    let context = load_context(app, &stored).await?;
    let invitations = stored.iter().map(|it| render(app, it, &context)).collect();
    Ok(Invitations { invitations, next })
}

/// Revokes the unused invitations of one invitee.
async fn withdraw(
    Call { app, .. }: Call,
    body: WithdrawInvitation,
) -> Result<Invitations, Problem> {
    let (open, at) = (select::unused(&app, &body).await?, app.clock.now());
    let withdrawn = move |db: &dyn Database| open.iter().try_for_each(|id| db.withdraw(id, at));
    app.with_db(withdrawn).await?;
    read(&app, InvitationFilter::default()).await
}

fn plain_digits(typed: &str) -> String {
    typed.chars().map(plain_digit).filter(char::is_ascii_digit).collect()
}

/// Requires approval for a phone that gains access to savings. Whoever hands out an invitation could
/// otherwise join with it and confirm their own phone.
async fn confirmation_policy(
    app: &Service,
    body: &Value,
) -> Result<Option<ApprovalReason>, Problem> {
    let typed = plain_digits(body["digits"].as_str().unwrap_or_default());
    app.with_db(move |db| {
        for it in invitations::with_digits(db, &typed)? {
            if it.confirmed.is_none() && reaches_savings(db, it.customer())? {
                return Ok(Some(ApprovalReason::Access));
            }
        }
        Ok(None)
    })
    .await
}

/// Names the phone that shows the digits now, and the account that it joins.
async fn preview_confirmation(
    Call { app, .. }: Call,
    body: Confirm,
) -> Result<Vec<Effect>, Problem> {
    let mut all = Vec::new();
    for it in select::by_code(&app, plain_digits(&body.digits), body.name.as_deref()).await? {
        let Some(guest) = it.guest.as_ref().filter(|_| it.confirmed.is_none()) else { continue };
        let device = AuthorId { bank: app.number, key: guest.author };
        all.push(EffectKind::Access.of(device, it.customer(), it.currency, 0));
        all.extend(merged([EffectKind::Pay.of(CASH, it.customer(), it.currency, it.fund.minor())]));
    }
    Ok(all)
}

/// Confirms an invitation by the six-digit code on the invitee's phone, then posts its initial
/// deposit and sets the phone's offline spending limit. Idempotent.
async fn confirm(Call { app, by, .. }: Call, body: Confirm) -> Result<InvitationResponse, Problem> {
    let stored = select::by_code(&app, plain_digits(&body.digits), body.name.as_deref()).await?;
    let (waiting, done): (Vec<_>, Vec<_>) = stored.iter().partition(|it| it.confirmed.is_none());
    let (invitation, guest) = match (waiting.as_slice(), done.first()) {
        ([invitation @ Invitation { guest: Some(guest), .. }], _) => (*invitation, guest),
        // Already confirmed: treat the request as a retry.
        ([], Some(done)) => return Ok(render(&app, done, &load_context(&app, &stored).await?)),
        ([], None) => {
            let detail = "no phone awaiting confirmation shows these digits: check its screen again. \
                                      `invitations` lists who has joined";
            return Err(Problem::not_found(detail));
        }
        _ => {
            return Err(Problem::conflict(
                "two phones show the same digits: also give the member number or account",
            ));
        }
    };
    let author = AuthorId { bank: app.number, key: guest.author };
    let context = load_context(&app, std::slice::from_ref(invitation)).await?;
    if context.frozen.contains(&author.key) {
        let detail = format!(
            "{} joined with a phone that is now frozen, so nothing was deposited: issue a new invitation",
            invitation.name
        );
        return Err(Problem::conflict(detail));
    }
    let customer = invitation.customer();
    // The phone may have joined since the approval policy looked for it.
    if by.acts_alone() && app.with_db(move |db| reaches_savings(db, customer)).await? {
        return Err(Problem::forbidden("a phone that reaches savings needs a second person"));
    }
    if !invitation.fund.is_zero() {
        let operation = Operation {
            kind: OperationKind::Fund(customer),
            currency: invitation.currency,
            amount: invitation.fund,
            reference: invitation.id.reference(),
        };
        Instruction::operation(operation, None, None).post(&app).await??;
    }
    let limit = (!context.by_score.contains(&invitation.id.0)).then_some(invitation.limit);
    if limit.is_none_or(|it| !it.is_zero()) {
        limits::set_limit(&app, author, limit, Some(invitation.shows_name), false).await?;
    } else if invitation.shows_name {
        limits::show_name(&app, author, customer).await?;
    }
    let (id, at) = (invitation.id, app.clock.now());
    app.with_db(move |db| db.confirm(&id, at)).await?;
    // The phone's mail was not answered until now.
    app.monitor.mail.on_account_change(customer);
    let confirmed = Invitation { confirmed: Some(at), ..invitation.clone() };
    Ok(render(&app, &confirmed, &context))
}

/// Extra data for displaying invitations, which the invitation rows do not contain.
#[derive(Default)]
struct InvitationContext {
    /// Invitees' devices that are frozen, for example after a loss report.
    frozen: BTreeSet<PublicKey>,
    /// IDs of invitations whose offline limit is set by the risk score.
    by_score: BTreeSet<[u8; 32]>,
    created: BTreeMap<InvitationId, u64>,
}

async fn load_context(app: &Service, stored: &[Invitation]) -> Result<InvitationContext, Problem> {
    let guests = stored.iter().filter_map(|it| it.guest.as_ref());
    let mut keys: BTreeSet<PublicKey> = guests.map(|guest| guest.author).collect();
    let stopped = app.bank.ask(move |bank| {
        keys.retain(|key| bank.authors().get(key).is_some_and(|stored| stored.freeze.is_some()));
        keys
    });
    let subjects: Vec<Subject> = stored.iter().map(|it| Subject::Invitation(it.id)).collect();
    let times = app.with_db(move |db| created::find_all(db, &subjects)).await?;
    let created = stored.iter().zip(times).filter_map(|(it, time)| Some((it.id, time?))).collect();
    let ids = Vec::from_iter(stored.iter().map(|it| it.id));
    Ok(InvitationContext {
        created,
        frozen: stopped.await?,
        by_score: app.with_db(move |db| risk::scored_invitations(db, &ids)).await?,
    })
}

fn render(
    app: &Service,
    invitation: &Invitation,
    context: &InvitationContext,
) -> InvitationResponse {
    let guest = invitation.guest.as_ref();
    let author = guest.map(|guest| AuthorId { bank: app.number, key: guest.author });
    let account = invitation.account.or(guest.map(|_| invitation.customer()));
    InvitationResponse {
        id: HEXLOWER.encode(&invitation.id.0),
        status: match guest {
            _ if invitation.confirmed.is_some() => InvitationStatus::Confirmed,
            Some(_) => InvitationStatus::Accepted,
            None if invitation.expires <= app.clock.now() => InvitationStatus::Expired,
            None => InvitationStatus::Open,
        },
        created_at: context.created.get(&invitation.id).copied(),
        name: invitation.name.clone(),
        currency: invitation.currency.code(),
        limit_minor: invitation.limit.minor(),
        by_score: context.by_score.contains(&invitation.id.0),
        fund_minor: invitation.fund.minor(),
        show_name: invitation.shows_name,
        expires_at: invitation.expires,
        account: account.map(|it| it.to_string()),
        author: author.map(|author| author.to_string()),
        frozen: guest.is_some_and(|guest| context.frozen.contains(&guest.author)),
        joined: guest.map(|guest| guest.joined),
        confirmed: invitation.confirmed,
    }
}

//! Checks one row against the core and the bank's accounts, and decides what it needs. It changes
//! nothing, so a dry run is exactly this.

use super::names::is_same_name;
use super::namesakes::Namesakes;
use super::profile::Changes;
use crate::customers::details::MEMBER_CHARS_MAX;
use crate::customers::member_numbers::Hasher;
use crate::dto::members::{MemberBatch, MemberRow, MemberStatus, MemberValues, Reinvite};
use hundi_gateway_external::external::savings::links;
use hundi_gateway_payments::accounts::manage;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, random, validate};
use hundi_gateway_storage::db::holders::Phone;
use hundi_gateway_storage::db::member_imports::{KEYS, STAGES, Stage, member_key};
use hundi_gateway_storage::db::{InvitationId, invitations, notes, risk};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::bounds::ACCOUNT_NAME_CHARS_MAX;
use hundi_gateway_types::base::display_name::is_placeholder;
use hundi_gateway_types::base::house::is_house;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_ledger::money::{Amount, Currency};
use hundi_node_runtime::village::VillageName;
use hundi_rails::CoreAccount;
use hundi_service::money::{parse_amount, parse_currency, show};
use hundi_service::pasted::quoted;

/// Spreadsheets keep this many digits of a number, and turn the rest into zeros.
const SPREADSHEET_DIGITS: usize = 15;

pub(super) struct Context<'a> {
    pub(super) app: &'a Service,
    pub(super) batch: &'a MemberBatch,
    /// The bank's only currency.
    pub(super) currency: Option<Currency>,
    pub(super) hasher: Hasher,
    pub(super) namesakes: &'a Namesakes,
}

pub(super) struct Plan {
    pub(super) status: MemberStatus,
    pub(super) account: CustomerId,
    pub(super) row: AccountRow,
    /// Whether nothing is stored about the account yet.
    pub(super) is_unnamed: bool,
    /// Whether `row` replaces the placeholder that a rebuild left.
    pub(super) restores_name: bool,
    /// Whether a rebuild has lost the account's stage.
    pub(super) restores_stage: bool,
    /// The digest of a member number that the journal may lack.
    pub(super) digest: Option<[u8; 16]>,
    /// Likewise of the phone number of a member who has no other number.
    pub(super) phone_digest: Option<[u8; 16]>,
    pub(super) read: MemberValues,
    pub(super) changes: Changes,
    /// The member's deduplication keys.
    pub(super) keys: Vec<String>,
    /// Those of `keys` that do not lead to the account yet.
    pub(super) new_keys: Vec<String>,
    pub(super) link: Option<CoreAccount>,
    pub(super) invite: Option<Terms>,
}

pub(super) struct Terms {
    /// `None` follows the risk score.
    pub(super) limit: Option<Amount>,
    pub(super) shows_name: bool,
    /// An invitation that is still valid, and must be withdrawn.
    pub(super) replaces: Option<InvitationId>,
}

/// Something that identifies a member, and the account that an earlier import gave it.
struct Key {
    text: String,
    account: Option<CustomerId>,
}

async fn key(app: &Service, text: Option<String>) -> Result<Option<Key>, Problem> {
    let Some(text) = text else { return Ok(None) };
    app.with_db(move |db| {
        let account = KEYS.get(db, text.as_bytes())?.map(CustomerId);
        Ok(Some(Key { text, account }))
    })
    .await
}

pub(super) async fn plan(context: &Context<'_>, typed: &MemberRow) -> Result<Plan, Problem> {
    let (app, name) = (context.app, validate::name(&typed.name)?);
    let phone = typed.phone.as_deref().map(|it| parse_phone(app, it)).transpose()?;
    let line = |text: &Option<String>, what, chars_max| {
        text.as_deref().map(|it| validate::line(it, what, chars_max)).transpose()
    };
    let member_number = line(&typed.member, "member number", MEMBER_CHARS_MAX)?;
    let member = member_number.as_deref().map(member_key);
    let relative = line(&typed.relative, "relative's name", ACCOUNT_NAME_CHARS_MAX)?;
    let village = typed.village.as_deref().map(str::parse::<VillageName>).transpose();
    let village = village.map_err(Problem::input)?;
    let currency = typed.currency.as_deref().map(parse_currency).transpose();
    let currency = currency.map_err(Problem::input)?;
    let (savings, savings_key, owner) = match &typed.savings {
        Some(number) => {
            let savings = verify(app, typed.row, number, &name).await?;
            let text = format!("savings {} {}", links::core(app)?.0.name, savings.id);
            let owner = links::owner(app, &savings).await?;
            (Some(savings), Some(text), owner)
        }
        None if member.is_none() && phone.is_none() => {
            let detail = "the row needs a savings account number, member number or phone number";
            return Err(Problem::input(detail));
        }
        None => (None, None, None),
    };
    let (savings_key, member_key) = (key(app, savings_key).await?, key(app, member).await?);
    let mut phone_key = key(app, phone.as_ref().map(|it| format!("phone {it}"))).await?;
    let [by_savings, by_member, by_phone] =
        [&savings_key, &member_key, &phone_key].map(|it| it.as_ref().and_then(|it| it.account));
    let recovered_by_phone = match &phone_key {
        Some(it) if by_phone.is_none() => context.hasher.find_by_phone(app, &it.text).await?,
        _ => None,
    };
    let mut by_phone = by_phone.or(recovered_by_phone);
    if savings_key.is_some() || member_key.is_some() {
        // Families share a phone. It still finds a member whom an earlier file knew only by it.
        phone_key = None;
        if let Some(account) = by_phone {
            let row = find_open_account(app, account).await?;
            by_phone = by_phone.filter(|_| row.is_some_and(|it| is_same_name(&it.name, &name)));
        }
    }
    let named = match typed.existing_account() {
        Some(text) => Some(manage::find_open(app, text).await?.0),
        None => None,
    };
    let recovered = match &member_number {
        Some(number) if by_member.is_none() => context.hasher.find(app, number).await?,
        _ => None,
    };
    let by_member = by_member.or(recovered);
    let known = named.or(owner).or(by_savings).or(by_member).or(by_phone);
    let (what, by_number) =
        if phone_key.is_some() { ("phone", by_phone) } else { ("member", by_member) };
    if let Some(other) = by_number.filter(|it| Some(*it) != known) {
        return Err(Problem::conflict(format!(
            "this {what} number belongs to another account, {}: correct the row",
            AccountNumber::from_account(&other)
        )));
    }

    let is_number_recovered = recovered.is_some();
    let recovered = recovered.or(recovered_by_phone.filter(|it| Some(*it) == known));

    // A rebuild leaves out an account that was never used. It is opened again under the same ID.
    let known = match recovered {
        Some(account) if !is_stored(app, account).await? => None,
        _ => known,
    };

    let mut restores_name = false;
    let (account, row, stage) = match known {
        Some(account) => {
            let is_proved = owner.or(by_savings) == known;
            let mut row = existing(app, account, None).await?;
            // A phone number restores no name, because the row may be a relative's.
            restores_name = by_member == known && is_placeholder(&account, &row.name);
            if restores_name {
                row.name.clone_from(&name);
            } else if !is_proved {
                existing(app, account, Some(&name)).await?;
                // The row's name can match two relatives who differ in a middle name.
                if let Some(savings) = &savings {
                    existing(app, account, Some(&savings.name)).await?;
                }
            }
            (account, row, app.with_db(move |db| STAGES.get(db, &account.0)).await?)
        }
        None => {
            let of_core = savings.as_ref().and_then(|it| parse_currency(&it.currency).ok());
            let currency = currency.or(of_core).or(context.currency).ok_or_else(|| {
                Problem::input("the bank has several currencies: add a currency column")
            })?;
            let account = recovered.map_or_else(|| unused_id(app), Ok)?;
            (account, AccountRow { name: name.clone(), currency }, Some(Stage::Named))
        }
    };
    let restores_stage = recovered.is_some() && stage.is_none();
    let stage = if restores_stage { Some(Stage::Open) } else { stage };
    if currency.is_some_and(|it| it != row.currency) {
        let detail = format!("the member's account is in {}: correct the currency", row.currency);
        return Err(Problem::conflict(detail));
    }
    let (limit, is_new) = (parse_limit(typed, row.currency)?, stage == Some(Stage::Named));
    let read = MemberValues {
        name,
        member: member_number.unwrap_or_default(),
        savings: typed.savings.clone().unwrap_or_default(),
        phone: phone.unwrap_or_default(),
        village: village.as_ref().map(VillageName::to_string).unwrap_or_default(),
        relative: relative.unwrap_or_default(),
        offline_limit: limit.map_or("score".to_owned(), |it| show(it.minor(), row.currency)),
        show_name: typed.show_name,
    };
    let mut changes = Changes::new(&read, village);
    if known.is_some() {
        changes = app.with_db(move |db| changes.against(db, &account)).await?;
    } else if recovered.is_none() {
        context.namesakes.check(app, (typed, &read), &row).await?;
    }
    // A number that the member's record does not show must not lead to her either.
    let member_key = member_key.filter(|it| it.account.is_some() || !changes.has_other_number);
    let is_unrecorded = !is_number_recovered
        && member_key.as_ref().is_some_and(|it| is_new || it.account.is_none());
    let digest = if is_unrecorded { context.hasher.digest(&read.member) } else { None };
    let new_phone =
        phone_key.as_ref().filter(|it| (is_new || it.account.is_none()) && recovered.is_none());
    let phone_digest = new_phone.and_then(|it| context.hasher.digest_of_key(&it.text));
    let link = savings.filter(|_| owner != Some(account));
    if let Some(savings) = &link {
        links::check(app, (account, row.currency), savings).await?;
        if known.is_some() {
            check_unlinked(app, account, by_savings == known && !is_new).await?;
        }
    }
    let invite = match stage.filter(|_| named.is_none() && context.batch.valid_days.is_some()) {
        Some(stage) => {
            let terms = Terms { limit, shows_name: typed.show_name, replaces: None };
            due_invitation(context, typed, known.or(recovered), stage, terms).await?
        }
        None => None,
    };
    let keys = Vec::from_iter([savings_key, member_key, phone_key].into_iter().flatten());
    let new_keys = keys.iter().filter(|it| it.account != Some(account)).map(|it| it.text.clone());
    Ok(Plan {
        status: match (is_new, &link) {
            (true, _) => MemberStatus::New,
            (false, Some(_)) => MemberStatus::Linked,
            (false, None) => MemberStatus::Existing,
        },
        account,
        row,
        is_unnamed: known.is_none(),
        restores_name,
        restores_stage,
        digest,
        phone_digest,
        read,
        changes,
        new_keys: new_keys.collect(),
        keys: keys.into_iter().map(|it| it.text).collect(),
        link,
        invite,
    })
}

/// Finds a savings account in the core, and checks that it is held in `name`.
async fn verify(app: &Service, row: u64, number: &str, name: &str) -> Result<CoreAccount, Problem> {
    // One lost reply among many thousands should not stop the import.
    let found = match links::look_up(app, number).await {
        Err(problem) if problem.is_retryable() => links::look_up(app, number).await,
        found => found,
    };
    let shown = quoted(number);
    match found {
        Ok(found) if is_same_name(&found.name, name) => Ok(found),
        Ok(found) => Err(Problem::conflict(format!(
            "the row says {}, but savings account {shown} belongs to {}: correct the number, or \
             write the core's name if it is the same person",
            quoted(name),
            quoted(&found.name)
        ))),
        Err(problem) if problem.is_not_found() => Err(Problem::not_found(format!(
            "the core has no savings account {shown}: check the passbook{}",
            spreadsheet_damage(number)
        ))),
        Err(problem) if problem.is_retryable() => {
            Err(Problem::unavailable(format!("at row {row}, {}", problem.to_dto().detail)))
        }
        Err(problem) => Err(problem),
    }
}

/// Explains how a spreadsheet may have changed a number.
fn spreadsheet_damage(number: &str) -> &'static str {
    if !number.bytes().all(|it| it.is_ascii_digit()) || number.starts_with('0') {
        ""
    } else if number.len() > SPREADSHEET_DIGITS && number.ends_with('0') {
        ". Spreadsheets turn digits after the 15th into zeros: format the column as Text, and \
         enter it again"
    } else {
        ". If it starts with 0, the spreadsheet has dropped the leading zeros: format the column \
         as Text, and enter it again"
    }
}

fn parse_phone(app: &Service, text: &str) -> Result<String, Problem> {
    let country = app.state.config.phone_country;
    let phone = Phone::parse_in_country(text, country).ok_or_else(|| {
        let (text, example) = (quoted(text), Phone::example(country));
        Problem::input(format!(
            "{text} is not a phone number: enter one in full, as in {example}, or empty the cell"
        ))
    })?;
    Ok(phone.as_str().to_owned())
}

fn parse_limit(typed: &MemberRow, currency: Currency) -> Result<Option<Amount>, Problem> {
    match typed.offline_limit.as_deref() {
        None => Ok(Some(Amount::default())),
        Some(text) if text.eq_ignore_ascii_case("score") => Ok(None),
        Some(text) => parse_amount(text, currency)
            .map(Some)
            .map_err(|error| Problem::input(format!("offline limit: {error}"))),
    }
}

/// Returns an ID whose account number is free. Among 100,000 random IDs, two may share one.
fn unused_id(app: &Service) -> Result<CustomerId, Problem> {
    loop {
        let id = CustomerId(random()?);
        let is_free = app.monitor.account_numbers.find(AccountNumber::from_account(&id)).is_empty();
        if is_free && !is_house(&id) && EscrowId::of(&id).is_none() {
            return Ok(id);
        }
    }
}

/// Returns whether the database has an account's name or closure.
async fn is_stored(app: &Service, account: CustomerId) -> Result<bool, Problem> {
    app.with_db(move |db| {
        Ok(db.account(&account)?.is_some() || notes::closed(db, &account)?.is_some())
    })
    .await
}

/// Reads a known member's account, which must be open, and held in `name` if that is given.
async fn existing(
    app: &Service,
    account: CustomerId,
    name: Option<&str>,
) -> Result<AccountRow, Problem> {
    let number = AccountNumber::from_account(&account);
    let row = find_open_account(app, account).await?.filter(|_| !is_house(&account));
    let row = row.ok_or_else(|| {
        Problem::conflict(format!("this member's account, {number}, is closed: remove the row"))
    })?;
    match name.filter(|it| !is_same_name(it, &row.name)) {
        None => Ok(row),
        Some(name) => Err(Problem::conflict(format!(
            "the row says {}, but it leads to account {number} of {}: correct the row, or use \
             `account rename` if it is the same person",
            quoted(name),
            quoted(&row.name)
        ))),
    }
}

/// An import neither replaces a link, nor restores one that staff have ended.
async fn check_unlinked(app: &Service, account: CustomerId, is_ended: bool) -> Result<(), Problem> {
    let number = AccountNumber::from_account(&account);
    let fault = match links::find(app, account).await? {
        Some(_) => "is linked to another savings account",
        None if is_ended => "was unlinked after an earlier import",
        None => return Ok(()),
    };
    let detail = format!("account {number} {fault}: remove the row, or use `savings link`");
    Err(Problem::conflict(detail))
}

/// Returns `terms` if the member needs an invitation. A replacement keeps a hidden name hidden, and
/// the earlier limit unless the row has one.
async fn due_invitation(
    Context { app, batch, .. }: &Context<'_>,
    typed: &MemberRow,
    known: Option<CustomerId>,
    stage: Stage,
    mut terms: Terms,
) -> Result<Option<Terms>, Problem> {
    let Some(account) = known else { return Ok(Some(terms)) };
    let is_printed = matches!(stage, Stage::Printed(_));
    if is_printed && batch.reinvite.is_none() {
        return Ok(None);
    }
    if let Stage::Invited(id) | Stage::Printed(id) = stage {
        let last = app.with_db(move |db| invitations::find(db, &InvitationId(id))).await?;
        if last.as_ref().is_some_and(|it| it.guest.is_some()) {
            return Ok(None);
        }
        terms.shows_name &= last.as_ref().is_none_or(|it| it.shows_name);
        if let Some(last) = last.as_ref().filter(|_| typed.offline_limit.is_none()) {
            let scored = app.with_db(move |db| risk::scored_invitations(db, &[InvitationId(id)]));
            terms.limit = (!scored.await?.contains(&id)).then_some(last.limit);
        }
        terms.replaces = last.filter(|it| it.expires > app.clock.now()).map(|it| it.id);
        if is_printed && terms.replaces.is_some() && batch.reinvite != Some(Reinvite::Unused) {
            return Ok(None);
        }
    }
    let has_no_phone = app.bank.ask(move |bank| manage::devices(bank, &account).is_empty());
    Ok(has_no_phone.await?.then_some(terms))
}

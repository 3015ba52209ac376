//! Offline tokens for legacy apps: bank-signed vouchers that are shown as a code and pay up to
//! their face value.
//!
//! An app requests new tokens at every start but keeps spending the old ones. Old tokens therefore
//! stay valid, and all of an account's tokens share one reserve of escrowed funds, the
//! [`hundi_gateway_commerce::vouchers::cover::Cover`]. If it runs out, the account balance pays the rest.
//!
//! A token is "reported" once its payer says that it was spent, and "taken" once its payee has
//! redeemed it.

use crate::{
    AppAccount, GRACE, OFFLINE_LIFETIME, add_offline_spending, check_credited, check_not_halted,
    check_offline_eligible, defer, import, load_owner, lock_account, not_yours, pay,
};
use ed25519_dalek::SigningKey;
pub use hundi_gateway_commerce::vouchers::codes::token_key as key;
use hundi_gateway_commerce::vouchers::cover;
use hundi_gateway_commerce::vouchers::token_terms::{issued, owed, redemption_deadline};
use hundi_gateway_payments::payments::kyc_limits;
use hundi_gateway_payments::risk::reviews::flag;
use hundi_gateway_runtime::config::limits::Limits;
use hundi_gateway_service::current_customer::{CurrentCustomer, Customer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::safety::durability::flush;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::compat::{self, ExpiringAmount, TOKENS, Token};
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::vouchers::Sheet;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::risk::Risk;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_risk::DAY;
use hundi_service::money::show;
use std::sync::Arc;

/// The face values into which an amount is split when issuing offline tokens, and the smallest
/// leftover amount that still gets a token. Both are rupee figures.
const DENOMINATIONS: ([u64; 5], u64) = ([1_000, 500, 200, 100, 50], 10);
/// Maximum number of tokens issued per request, and of unspent tokens per account.
const TOKENS_MAX: (usize, usize) = (10, 1_000);
/// Lifetime of the hold that funds tokens, in seconds. It is renewed whenever a new token would
/// outlive it.
const COVER_LIFETIME: u64 = OFFLINE_LIFETIME + GRACE + 6 * DAY;

/// Splits an amount into token denominations, largest first.
fn split_into_denominations(limits: &Limits, mut left: u64, currency: Currency) -> Vec<u64> {
    let local = |rupees| limits.convert_minor(rupees, currency);
    let mut sums = Vec::new();
    while sums.len() < TOKENS_MAX.0 && left >= local(DENOMINATIONS.1) {
        let sum =
            DENOMINATIONS.0.iter().map(|it| local(*it)).find(|it| *it <= left).unwrap_or(left);
        sums.push(sum);
        left -= sum;
    }
    sums
}

impl AppAccount {
    /// Returns the most recently issued set of offline tokens, largest first, without spent,
    /// expired or revoked ones.
    pub fn active(&self) -> Vec<&Token> {
        let last =
            self.tokens.iter().map(|it| it.made).max().filter(|it| *it > self.profile.revoked);
        let is_good = |it: &&Token| {
            Some(it.made) == last
                && it.reported.is_none()
                && !it.is_taken
                && self.now < issued(it) + OFFLINE_LIFETIME
        };
        let mut active: Vec<_> = self.tokens.iter().filter(is_good).collect();
        active.sort_by_key(|it| std::cmp::Reverse(it.minor));
        active
    }
}

/// Issues tokens within the offline limit and reserves their funds. Unless `wanted` gives an
/// amount, they use at most half the balance, leaving the rest for online payments.
pub async fn issue(
    app: &Service,
    me: &Customer,
    risk: &Risk,
    wanted: Option<u64>,
    key: &SigningKey,
) -> Result<Vec<Token>, Problem> {
    if risk.allowed_minor == 0 {
        return Err(Problem::forbidden(
            "your risk score does not allow offline payments: ask your bank",
        )
        .with_code(ErrorCode::NoLimit));
    }
    let account = me.account(None)?.0;
    check_offline_eligible(app, me, account).await?;
    let _guard = lock_account(app, account).await;
    let app_account = AppAccount::load(app, me).await?;
    let most = wanted.unwrap_or(app_account.balance() / 2).min(app_account.limit(risk));
    let (open, over): (Vec<&Token>, Vec<_>) =
        app_account.tokens.iter().partition(|it| app_account.cover.now < redemption_deadline(it));
    let is_unspent = |it: &&&Token| {
        it.reported.is_none() && !it.is_taken && it.made > app_account.profile.revoked
    };
    // Tokens cannot enforce a guardian's per-payment or daily limit, so customers with such limits
    // get none.
    let gets_more = kyc_limits::guardian_payment_max(me, app_account.currency).is_none()
        && open.iter().filter(is_unspent).count() < TOKENS_MAX.1;
    let limits = app.state.limits.of(app_account.currency);
    // The app keeps its earlier tokens, so those that it can still spend count towards the maximum.
    let held: u64 = open
        .iter()
        .filter(is_unspent)
        .filter(|it| app_account.now < issued(it) + OFFLINE_LIFETIME)
        .map(|it| it.minor)
        .sum();
    let room = limits.offline_limit_max(app_account.currency).minor().saturating_sub(held);
    let sums = if gets_more {
        split_into_denominations(limits, most.min(room), app_account.currency)
    } else {
        Vec::new()
    };
    if !sums.is_empty() {
        reserve_funds(app, me, &app_account, sums.iter().sum::<u64>() + app_account.owed()).await?;
    }
    // Timestamp the new tokens after every earlier issue and revocation, even with clock skew.
    // Otherwise they would count as superseded or revoked.
    let last =
        app_account.tokens.iter().map(|it| it.made).fold(app_account.profile.revoked, u64::max);
    let (made, key) = (
        app.clock.micros().max(app_account.cover.now * 1_000_000).max(last + 1),
        key.verifying_key().to_bytes(),
    );
    let token = |minor| {
        Ok(Token {
            id: random()?,
            account: account.0,
            minor,
            made,
            nonce: random()?,
            key,
            reported: None,
            is_taken: false,
        })
    };
    let tokens: Vec<Token> = sums.into_iter().map(token).collect::<Result<_, Problem>>()?;
    recovery_records::record_all(app, Fact::for_issued_tokens(&tokens)).await?;
    flush(app, app.bank.ask(|bank| bank.last_projected()).await?).await?;
    let all: Vec<_> = over.iter().map(|it| TOKENS.forgetting(&it.id)).collect();
    let is_used = app_account.used() > 0;
    app.with_db(move |db| {
        db.change(&all)?;
        if is_used {
            compat::update_profile(db, &account, |it| it.used = ExpiringAmount::default())?;
        }
        Ok(tokens)
    })
    .await
}

/// Keeps `needed` in escrow for as long as a token issued now can be redeemed. Reservations that
/// would expire sooner are replaced.
async fn reserve_funds(
    app: &Service,
    me: &Customer,
    AppAccount { cover, payment_max: most, .. }: &AppAccount,
    needed: u64,
) -> Result<(), Problem> {
    let lasting = cover.reserved_until(cover.now.max(app.clock.now()) + OFFLINE_LIFETIME + GRACE);
    let (shortfall, has_ending) =
        (needed.saturating_sub(lasting).min(*most), cover.reserved() > lasting);
    if has_ending && shortfall > cover.free {
        cover.reduce_to(app, lasting).await?;
    }
    if shortfall > 0 {
        cover.reserve(app, me, shortfall, COVER_LIFETIME).await?;
    }
    if has_ending {
        cover.reduce_to(app, lasting + shortfall).await?;
    }
    Ok(())
}

/// Revokes all tokens not reported as spent and releases their funds. Returns how many were active.
pub async fn revoke(app: &Service, me: &Customer) -> Result<usize, Problem> {
    app.cache.check_update_rate(&me.key)?;
    let mut count = 0;
    // After two customers are merged, more than one account may have tokens.
    for (account, _) in &me.accounts {
        count += revoke_for_account(app, me, *account).await?.active().len();
    }
    Ok(count)
}

/// Revokes one account's unspent tokens. Returns the account's state before the revocation.
async fn revoke_for_account(
    app: &Service,
    me: &Customer,
    account: CustomerId,
) -> Result<AppAccount, Problem> {
    let _guard = lock_account(app, account).await;
    let app_account = AppAccount::load_account(app, me, account).await?;
    cover::revoke_tokens(app, account).await?;
    app_account.cover.reduce_to(app, owed(app, account).await?).await?;
    Ok(app_account)
}

/// Revokes an account's offline tokens before their reserve, stored as a voucher batch (`sheet`),
/// is cancelled. Fails if the reserve still holds money owed to merchants.
pub async fn before_stop(app: &Service, sheet: &Sheet) -> Result<(), Problem> {
    let account = CustomerId(sheet.account);
    cover::revoke_tokens(app, account).await?;
    let Some(me) = load_owner(app, account).await? else { return Ok(()) };
    if owed(app, account).await? == 0 {
        return Ok(());
    }
    let currency = revoke_for_account(app, &me, account).await?.currency;
    match cover::sheet_balance(app, sheet).await? {
        0 => Ok(()),
        left => Err(Problem::conflict(format!(
            "{} stays reserved in this sheet for shops that accepted its tokens. The other tokens were revoked, and their funds returned",
            show(left, currency)
        ))),
    }
}

/// A payer's or payee's report that a token was spent.
#[derive(Debug)]
pub struct SpendReport {
    pub token: Option<[u8; 16]>,
    pub nonce: Option<[u8; 16]>,
    pub payer: Option<CustomerId>,
    /// `None` if the payer only displayed the token's code, and so does not know the payee.
    pub payee: Option<CustomerId>,
    pub minor: u64,
}

/// The outcome of submitting a spent token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenOutcome {
    /// The payee was paid, without an earlier report from the payer.
    Paid,
    /// The payer's report was recorded. The payee has yet to redeem the token.
    Reported,
    /// The payee was paid for a token that the payer had already reported.
    Collected,
    /// A duplicate of an earlier submission.
    Duplicate,
    /// Rejected: the amount exceeds the token's face value, given here in minor units.
    ExceedsValue(u64),
}

fn refused(code: ErrorCode, detail: impl ToString) -> Problem {
    Problem::conflict(detail).with_code(code)
}

fn token_used_error() -> Problem {
    refused(ErrorCode::TokenUsed, "this token was already used for another payment")
}

/// Processes a payer's or payee's report that a bank-signed offline token was spent. The payee gets
/// the amount claimed, capped by any amount the payer reported. A token can be copied but pays only
/// once: claims by other payees are then rejected.
pub async fn redeem(
    app: &Arc<Service>,
    me: &Customer,
    spent: &SpendReport,
    is_signed: impl Fn(&Token) -> bool,
) -> Result<TokenOutcome, Problem> {
    check_not_halted(app).await?;
    let unknown = || refused(ErrorCode::NoToken, "this token is unknown or no longer on record");
    let id = spent.token.ok_or_else(unknown)?;
    // Check imported payments first: the legacy server may have paid this token after it was
    // imported as unspent.
    if let Some(outcome) = check_imported(app, me, spent).await? {
        return Ok(outcome);
    }
    let stored = app.with_db(move |db| TOKENS.get(db, &id)).await?.ok_or_else(unknown)?;
    let account = CustomerId(stored.account);
    let _guard = lock_account(app, account).await;
    let payer = load_owner(app, account).await?.ok_or_else(unknown)?;
    let app_account = AppAccount::load_account(app, &payer, account).await?;
    let token = app_account.tokens.iter().find(|it| it.id == id).ok_or_else(unknown)?;
    let is_paid = lookup::find_posted(app, id).await?.is_some();
    let is_own = spent.nonce == Some(token.nonce) && spent.payer == Some(account);
    if !is_signed(token) || !is_own && !is_paid && token.reported.is_none() {
        return Err(refused(
            ErrorCode::TokenForged,
            "this token does not match the one the bank signed",
        ));
    }
    if !me.owns(&account) && spent.payee.is_none_or(|it| !me.owns(&it)) {
        return Err(not_yours());
    }
    if !is_own {
        return Err(token_used_error());
    }
    if spent.minor > token.minor {
        return Ok(TokenOutcome::ExceedsValue(token.minor));
    }
    if is_paid {
        return check_duplicate(app, &app_account, token, spent, me.owns(&account)).await;
    }
    if token.reported.is_none() && token.made <= app_account.profile.revoked {
        return Err(refused(ErrorCode::TokenRevoked, "this token was revoked"));
    }
    if app_account.cover.now >= redemption_deadline(token) {
        return Err(refused(
            ErrorCode::TokenLate,
            "this token has expired, and its funds were returned",
        ));
    }
    match (spent.payee, token.reported) {
        (Some(_), Some(reported)) if me.owns(&account) && reported != spent.minor => {
            Err(token_used_error())
        }
        (Some(payee), _) => {
            pay_token(app, (&payer, &app_account), token, (payee, spent.minor), me.owns(&account))
                .await
        }
        (None, Some(reported)) => (reported == spent.minor)
            .then_some(TokenOutcome::Duplicate)
            .ok_or_else(token_used_error),
        (None, None) => report(app, (&payer, &app_account), token, spent.minor).await,
    }
}

/// Checks whether the legacy server paid this token before its data was imported. A matching report
/// is a duplicate; any other report of a paid token is rejected.
async fn check_imported(
    app: &Service,
    me: &Customer,
    spent: &SpendReport,
) -> Result<Option<TokenOutcome>, Problem> {
    let Some((payer, nonce)) = spent.payer.zip(spent.nonce) else { return Ok(None) };
    let used = import::used_nonce(app, payer, &PaymentId(nonce).to_string()).await?;
    let Some(import::UsedNonce { payee, minor }) = used else { return Ok(None) };
    let is_party = me.owns(&payer) || payee.is_some_and(|it| me.owns(&CustomerId(it)));
    let is_same = is_party && minor == spent.minor;
    is_same.then_some(Some(TokenOutcome::Duplicate)).ok_or_else(token_used_error)
}

/// Records the payer's report of a spent token. If the token reserve cannot cover what payees are
/// now owed, tops it up as far as the account balance and payment limits allow.
async fn report(
    app: &Service,
    (payer, app_account): (&CurrentCustomer, &AppAccount),
    token: &Token,
    minor: u64,
) -> Result<TokenOutcome, Problem> {
    let AppAccount { cover, payment_max: most, .. } = app_account;
    let shortfall =
        (app_account.owed() + minor).saturating_sub(cover.reserved()).min(cover.free).min(*most);
    if shortfall > 0
        && let Err(error) = cover.reserve(app, payer, shortfall, COVER_LIFETIME).await
        && error.is_server_error()
    {
        return Err(error);
    }
    record_spent(app, token, Some(minor), false).await?;
    add_offline_spending(app, app_account.account, minor).await.map(|()| TokenOutcome::Reported)
}

/// Records that a token was reported as spent or was redeemed. The first reported amount is never
/// overwritten.
async fn record_spent(
    app: &Service,
    token: &Token,
    reported: Option<u64>,
    is_taken: bool,
) -> Result<(), Problem> {
    recovery_records::record(app, Fact::TokenSpent { id: token.id, reported, is_taken }).await
}

/// Pays out a not yet redeemed token to the payee `to`. If the payer submits it, or the token
/// reserve is too small, all the checks of an ordinary payment apply.
async fn pay_token(
    app: &Arc<Service>,
    (payer, app_account): (&CurrentCustomer, &AppAccount),
    token: &Token,
    (to, claimed): (CustomerId, u64),
    is_by_payer: bool,
) -> Result<TokenOutcome, Problem> {
    let (from, currency, minor) = (
        app_account.account,
        app_account.currency,
        token.reported.map_or(claimed, |it| it.min(claimed)),
    );
    if to == from || find_open_account(app, to).await?.is_none_or(|it| it.currency != currency) {
        return Err(refused(
            ErrorCode::NoPayee,
            "the payee needs an open account of its own, in the token's currency",
        ));
    }
    kyc_limits::check_can_pay(app, payer, from).await?;
    let covered =
        app_account.cover.reserved().min(app_account.spare() + token.reported.unwrap_or(0));
    let keep = app_account.owed().saturating_sub(token.reported.unwrap_or(0));
    let mut has_arrived = Ok(());
    // A minor's token was issued before they had a guardian, so it must still pass the guardian's
    // spending policy and cannot take this shortcut.
    if minor <= covered && !is_by_payer && payer.restrictions.guardianship.is_none() {
        // Pay straight from the token reserve. Its funds passed the KYC limits and risk rules when
        // they were reserved, so those checks are not repeated.
        app_account.cover.release(app, token.id, (minor, keep), Some(to)).await?;
    } else {
        let short =
            || refused(ErrorCode::NotYet, "the payer has insufficient funds: try again later");
        if minor > covered + app_account.cover.free {
            return Err(short());
        }
        app_account.cover.release(app, token.id, (minor, keep), None).await?;
        let paid = pay(app, payer, token.id, (from, to), minor).await;
        has_arrived = check_credited(
            &paid.map_err(|it| if it.has_code(ErrorCode::Funds) { short() } else { defer(it) })?,
        );
    }
    record_spent(app, token, is_by_payer.then_some(minor), true).await?;
    if token.reported.is_none() {
        add_offline_spending(app, from, minor).await?;
    }
    has_arrived?;
    match token.reported {
        Some(reported) if reported < claimed => {
            Err(open_dispute(app, app_account, token, to, [reported, claimed, minor]).await?)
        }
        Some(_) => Ok(TokenOutcome::Collected),
        None => Ok(TokenOutcome::Paid),
    }
}

/// Handles a report of a token that is already paid: a harmless retry, a double spend or a disputed
/// amount.
async fn check_duplicate(
    app: &Service,
    app_account: &AppAccount,
    token: &Token,
    spent: &SpendReport,
    is_by_payer: bool,
) -> Result<TokenOutcome, Problem> {
    if !token.is_taken {
        record_spent(app, token, None, true).await?;
    }
    let paid = lookup::read(app, PaymentId(token.id)).await?;
    let (to, minor) = (paid.to.parse().map_err(Problem::internal)?, paid.amount_minor);
    match spent.payee {
        Some(other) if other != to && is_by_payer => Err(token_used_error()),
        Some(other) if other != to => {
            let accounts = [app_account.account, to, other].map(|it| it.to_string()).into();
            let notice = Notice {
                kind: "voucher.again".to_owned(),
                id: paid.id,
                accounts,
                made: app.clock.micros(),
                after: app.monitor.events(),
            };
            // Rate-limit the events that report a reused token, because each one is a disk write.
            if app.cache.may_record_refusal(&other.to_string()) {
                app.with_db(move |db| db.change(&[notice.insert_stmt()?])).await?;
                app.monitor.new_events.notify_one();
            }
            Err(token_used_error())
        }
        // The payee was paid the amount they claimed, and the payer's first report now gives a
        // lower one: open a dispute.
        None if spent.minor < minor && token.reported.is_none() => {
            Err(open_dispute(app, app_account, token, to, [spent.minor, minor, minor]).await?)
        }
        Some(_) if !is_by_payer && spent.minor > minor && token.reported == Some(minor) => {
            Err(open_dispute(app, app_account, token, to, [minor, spent.minor, minor]).await?)
        }
        Some(_) if spent.minor != minor => Err(token_used_error()),
        _ => check_credited(&paid).map(|()| TokenOutcome::Duplicate),
    }
}

/// Opens a risk review because payer and payee report different amounts, and returns the error for
/// the caller. No signature covers the amount spent, so neither can be proved right.
async fn open_dispute(
    app: &Service,
    app_account: &AppAccount,
    token: &Token,
    payee: CustomerId,
    sums: [u64; 3],
) -> Result<Problem, Problem> {
    let [payer_amount, claimed, paid] = sums.map(|it| show(it, app_account.currency));
    let detail = format!("the payer says {payer_amount} and the payee {claimed}; {paid} was paid");
    // Derive a separate review ID: a held payment's review may already use the token's ID.
    let id = blake3::derive_key("hundi 2026 disputed token", &token.id);
    flag(
        app,
        std::array::from_fn(|at| id[at]),
        payee,
        format!(
            "Ask both about payment {} by a token of account {}: {detail}",
            PaymentId(token.id),
            app_account.account
        ),
    )
    .await?;
    Ok(refused(ErrorCode::Disputed, detail))
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_runtime::config::limits::LimitSettings;
    use hundi_people::rupees;
    use std::collections::BTreeSet;

    #[test]
    fn split_uses_largest_denominations_and_drops_small_remainder() {
        let limits = LimitSettings::default().resolve(true, &BTreeSet::new()).unwrap();
        let of = |minor| split_into_denominations(limits.of(rupees()), minor, rupees());
        assert_eq!(of(500_000), [100_000; 5]);
        assert_eq!(of(150_000), [100_000, 50_000]);
        assert_eq!(of(49_950), [20_000, 20_000, 5_000, 4_950]);
        assert_eq!((of(5_999), of(999)), (vec![5_000], vec![]));
        assert_eq!(of(5_000_000), [100_000; 10]);
    }
}

//! Token reserves ("cover"): escrowed funds that back the offline payment tokens of legacy apps.
//! Each reservation is stored as a voucher batch (sheet) with no codes, so that, like any batch, it
//! can be listed and cancelled by staff and is released on expiry.

use super::draft;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::payments::execute::transfer;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::transfer::Transfer;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, amount, random};
use hundi_gateway_storage::db::compat;
use hundi_gateway_storage::db::vouchers::{self, Sheet};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::hold::{CoverRelease, Purpose};
use hundi_ledger::money::Currency;
use hundi_service::money::parse_currency;
use std::collections::BTreeMap;

/// A snapshot of an account's available balance and the funds reserved to back its offline tokens.
#[derive(Debug)]
pub struct Cover {
    account: CustomerId,
    currency: Currency,
    /// The account balance excluding reserved funds, in minor units.
    pub free: u64,
    /// The expiry (Unix seconds) and remaining amount (minor units) of each reservation of funds.
    open: Vec<(u64, u64)>,
    /// The bank's time at this snapshot, in Unix seconds. It decides which payment tokens and
    /// reservations have expired.
    pub now: u64,
}

impl Cover {
    pub async fn load(
        app: &Service,
        account: CustomerId,
        currency: Currency,
    ) -> Result<Self, Problem> {
        let is_converted = app.bank.ask(|bank| bank.unconverted_holds().next().is_none()).await?;
        let unconverted = match is_converted {
            true => Vec::new(),
            false => app.with_db(move |db| vouchers::covers(db, &account.0, 0)).await?,
        };
        let clock = app.clock.now();
        let read = app.bank.ask(move |bank| {
            let money = |account| available_balance(bank, Account::Customer(account), currency);
            let covers = bank
                .holds_of(account)
                .map(|it| &it.terms)
                .filter(|it| matches!(it.purpose, Purpose::Cover { .. }));
            let mut deadlines: BTreeMap<_, _> =
                unconverted.iter().map(|it| (CustomerId(it.pot), it.until)).collect();
            deadlines
                .extend(covers.map(|it| (it.pot().account(), it.deadline.unwrap_or(u64::MAX))));
            let open =
                deadlines.into_iter().map(|(escrow, until)| (until, money(escrow))).collect();
            Self { account, currency, free: money(account), open, now: bank.hold_time(clock) }
        });
        Ok(read.await?)
    }

    /// Returns the amount that stays reserved at least until `until`.
    pub fn reserved_until(&self, until: u64) -> u64 {
        self.open.iter().filter(|(deadline, _)| *deadline >= until).map(|(_, left)| left).sum()
    }

    /// Returns the total amount reserved.
    pub fn reserved(&self) -> u64 {
        self.reserved_until(0)
    }

    /// Releases all reserved funds except `keep` to the account, earliest deadline first.
    pub async fn reduce_to(&self, app: &Service, keep: u64) -> Result<(), Problem> {
        self.release(app, random()?, (self.reserved(), keep), None).await
    }

    /// Returns up to `minor` minor units from escrow to the account, leaving at least `keep`
    /// reserved. With a `payee`, the account pays them in the same transaction. Idempotent per
    /// `reference`.
    pub async fn release(
        &self,
        app: &Service,
        reference: [u8; 16],
        (minor, keep): (u64, u64),
        payee: Option<CustomerId>,
    ) -> Result<(), Problem> {
        if payee.is_none() && minor.min(self.reserved()) == 0 {
            return Ok(());
        }
        let release = CoverRelease {
            reference,
            account: self.account,
            currency: self.currency,
            amount: amount(minor)?,
            keep: amount(keep)?,
            payee,
        };
        // Posting fails if another gateway changed the reserved funds first, or the ledger is
        // halted or upgrading. Report a temporary error, because legacy apps never resubmit a
        // rejected payment.
        Instruction::cover(release)
            .post(app)
            .await?
            .map(drop)
            .map_err(|_| Problem::unavailable("the bank is temporarily unavailable: try again"))
    }

    /// Moves `minor` minor units from the account into escrow for `life` seconds, to back offline
    /// payment tokens. All the checks of an ordinary payment apply.
    pub async fn reserve(
        &self,
        app: &Service,
        me: &Customer,
        minor: u64,
        life: u64,
    ) -> Result<(), Problem> {
        let made = self.now.max(app.clock.now());
        let new = Sheet {
            sheet: 0,
            reference: random()?,
            account: self.account.0,
            currency: self.currency.code(),
            count: 1,
            each_minor: minor,
            made,
            until: made + life,
            by: None,
            bound_to: None,
            key: app.sealing.0,
            printed: None,
            is_cover: true,
        };
        match draft(app, &new).await? {
            Some(terms) => {
                transfer(app, me, &Transfer::funding_hold(terms, Vec::new())).await.map(drop)
            }
            None => Ok(()),
        }
    }
}

/// Returns the amount still in escrow for a voucher batch (sheet), in minor units.
pub async fn sheet_balance(app: &Service, sheet: &Sheet) -> Result<u64, Problem> {
    let (pot, currency) =
        (sheet.escrow().account(), parse_currency(&sheet.currency).map_err(Problem::internal)?);
    Ok(app.bank.ask(move |bank| available_balance(bank, Account::Customer(pot), currency)).await?)
}

/// Revokes an account's offline payment tokens, except those that its owner has reported as spent.
pub async fn revoke_tokens(app: &Service, account: CustomerId) -> Result<(), Problem> {
    let tokens = app.with_db(move |db| compat::TOKENS.about(db, &account.0)).await?;
    // Revoke up to the newest token's issue time rather than up to now: if the clock was set back,
    // "now" would miss some tokens.
    let Some(until) = tokens.iter().map(|it| it.made).max() else { return Ok(()) };
    recovery_records::record(app, Fact::TokensRevoked { account, until }).await?;
    // Also store the cut-off in the account's profile, where gateways that still run the previous
    // release look for it.
    app.with_db(move |db| {
        compat::update_profile(db, &account, |it| it.revoked = it.revoked.max(until))
    })
    .await
}

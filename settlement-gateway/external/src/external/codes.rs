//! QR codes of external payment schemes: parses scanned codes, and generates codes for this bank's
//! merchants.

use data_encoding::{BASE64, HEXUPPER};
use hundi_gateway_runtime::config::rails::Rail;
use hundi_gateway_service::command::change;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, account_ref, blocking, random};
use hundi_gateway_storage::db::mandates;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::{Read, TakePayments};
use hundi_gateway_types::dto::rails::{
    MerchantCodeImages, NewMerchantCode, ReadMerchantCode, ScannedMerchantCode,
};
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Amount;
use hundi_qr::{MerchantAccount, MerchantCode, Scan, Scheme, Surcharge};
use serde_json::json;

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(Authenticated, "/v1/merchant-codes", "Create an EMVCo code or UPI link", write)
            .scopes(&[TakePayments]),
        change(Authenticated, "/v1/merchant-codes/read", "Read an EMVCo code or UPI link", read)
            .scopes(&[Read]),
    ]
}

/// Parses a scanned code. Fails if it is not valid at this time.
pub(super) fn scan(app: &Service, text: &str) -> Result<Scan, Problem> {
    let scan =
        hundi_qr::scan(text).map_err(|why| Problem::input(why).with_code(ErrorCode::BadCode))?;
    let now = app.clock.now();
    if scan.code.expires_at.is_some_and(|at| at < now) {
        let detail = "this code has expired: ask the merchant for a new one";
        return Err(Problem::conflict(detail).with_code(ErrorCode::CodeExpired));
    }
    if let Some(at) = scan.valid_from.filter(|at| now < *at) {
        let from = app.state.config.zone.moment(at);
        return Err(Problem::conflict(format!("this code is valid from {from}: pay it then"))
            .with_code(ErrorCode::NotYet)
            .with_params(json!({ "valid_from": at })));
    }
    Ok(scan)
}

/// Returns the identity of a code that is for one payment. This bank's own codes are reusable
/// unless they say otherwise, even with a reference.
pub(super) fn bill(scan: &Scan, is_own: bool) -> Option<&str> {
    scan.bill.as_deref().filter(|_| !is_own || scan.code.is_single_use)
}

/// Returns the merchant name in a QR code, falling back to the merchant's ID.
pub(super) fn merchant_name(code: &MerchantCode) -> String {
    let id = || code.accounts.first().map(|it| it.id.clone()).unwrap_or_default();
    Some(code.name.clone()).filter(|it| !it.is_empty()).unwrap_or_else(id)
}

fn serves(rail: &Rail, scheme: Scheme) -> bool {
    rail.tariffs.iter().any(|it| it.service == scheme.id())
}

/// Resolves a merchant ID that this bank uses with a payment provider (rail) to the merchant's
/// account.
pub(super) async fn account_of(
    app: &Service,
    rail: &Rail,
    merchant_id: &str,
) -> Result<Option<CustomerId>, Problem> {
    let (id, template) = (merchant_id.to_lowercase(), rail.merchant_id.as_ref());
    let number = template.and_then(|(before, after)| {
        AccountNumber::parse(
            id.strip_prefix(&before.to_lowercase())?.strip_suffix(&after.to_lowercase())?,
        )
    });
    let Some(number) = number else { return Ok(None) };
    let found = account_ref::find_by_number(app, number).await?;
    Ok(if let [account] = found[..] { Some(account) } else { None })
}

/// Returns the payee's account if this bank issued the QR code.
pub(super) async fn own_account(
    app: &Service,
    code: &MerchantCode,
) -> Result<Option<CustomerId>, Problem> {
    for merchant in &code.accounts {
        for rail in app.rails.rails.iter().filter(|it| serves(it, merchant.scheme)) {
            let is_bare = rail.merchant_id == Some(Default::default());
            if merchant.acquirer.as_ref().map_or(!is_bare, |it| Some(it) == rail.acquirer.as_ref())
                && let Some(account) = account_of(app, rail, &merchant.id).await?
            {
                return Ok(Some(account));
            }
        }
    }
    Ok(None)
}

async fn read(
    Call { app, .. }: Call,
    body: ReadMerchantCode,
) -> Result<ScannedMerchantCode, Problem> {
    let scan = scan(&app, &body.code)?;
    let is_own = scan.bill.is_some() && own_account(&app, &scan.code).await?.is_some();
    let is_single_use = bill(&scan, is_own).is_some();
    let Scan { code, required_data, .. } = scan;
    let (convenience_fee_minor, convenience_fee_basis_points) = match code.surcharge {
        Some(Surcharge::Fixed(minor)) => (Some(minor), None),
        Some(Surcharge::Percent(basis_points)) => (None, Some(basis_points)),
        None | Some(Surcharge::Tip) => (None, None),
    };
    let is_payable = |it: &&MerchantAccount| {
        let mut tariffs = app.rails.rails.iter().flat_map(|rail| &rail.tariffs);
        tariffs.any(|tariff| tariff.service == it.scheme.id() && tariff.currency == code.currency)
    };
    let payable = code.accounts.iter().find(is_payable);
    let merchant =
        code.accounts.first().ok_or_else(|| Problem::internal("a code has no account"))?;
    Ok(ScannedMerchantCode {
        scheme: merchant.scheme.id().to_owned(),
        scheme_name: merchant.scheme.name().to_owned(),
        merchant_id: merchant.id.clone(),
        name: merchant_name(&code),
        is_payable: payable.is_some() && required_data.is_empty(),
        city: code.city,
        currency: code.currency,
        amount_minor: code.amount_minor,
        is_amount_editable: code.is_amount_editable,
        note: code.note,
        min_minor: code.min_minor,
        takes_tip: code.surcharge == Some(Surcharge::Tip),
        convenience_fee_minor,
        convenience_fee_basis_points,
        reference: code.reference,
        is_single_use,
        expires_at: code.expires_at,
        required_data: required_data.into_iter().map(str::to_owned).collect(),
    })
}

async fn write(
    Call { app, by: me, .. }: Call,
    body: NewMerchantCode,
) -> Result<MerchantCodeImages, Problem> {
    app.cache.check_update_rate(&me.key)?;
    let (account, row) = me.account(body.account.as_deref())?.clone();
    let scheme = Scheme::from_id(&body.scheme.trim().to_lowercase()).ok_or_else(|| {
        Problem::input("`scheme` must be duitnow, paynow, bharatqr, upi, tng or boost")
            .with_code(ErrorCode::Scheme)
    })?;
    let mut rails = app.rails.rails.iter().filter(|it| serves(it, scheme));
    let found = rails.find_map(|it| Some((it, it.merchant_id.as_ref()?)));
    let (rail, (before, after)) = found.ok_or_else(|| {
        Problem::conflict(format!(
            "the bank does not issue {} codes: ask it which it offers",
            scheme.name()
        ))
        .with_code(ErrorCode::NoRail)
    })?;
    let id = format!("{before}{}{after}", AccountNumber::from_account(&account).digits());
    if account_of(&app, rail, &id).await? != Some(account) {
        let detail = "another account has the same number: ask your bank for a new account";
        return Err(Problem::conflict(detail).with_code(ErrorCode::AmbiguousAccount));
    }
    let amount_minor = body.amount_minor.map(Amount::new).transpose()?.map(Amount::minor);
    let mut reference = body.reference.filter(|it| !it.trim().is_empty());
    if body.is_single_use && amount_minor.is_none() {
        let detail = "a code for one payment needs an amount: give `amount_minor`";
        return Err(Problem::input(detail).with_code(ErrorCode::Amount));
    }
    if body.is_single_use && reference.is_none() {
        reference = Some(HEXUPPER.encode(&random()?[..8]));
    }
    let code = MerchantCode {
        accounts: vec![MerchantAccount { scheme, id, acquirer: rail.acquirer.clone() }],
        name: row.name,
        currency: row.currency.code(),
        amount_minor,
        is_amount_editable: amount_minor.is_none(),
        mcc: app.with_db(move |db| mandates::category(db, &account)).await?,
        is_single_use: body.is_single_use,
        reference,
        ..MerchantCode::default()
    };
    let code =
        hundi_qr::write(&code).map_err(|why| Problem::input(why).with_code(ErrorCode::BadCode))?;
    blocking(move || {
        let (svg, png) = (hundi_qr::svg(&code), hundi_qr::png(&code));
        let (svg, png) = (svg.map_err(Problem::input)?, png.map_err(Problem::input)?);
        Ok(MerchantCodeImages { code, svg, png_base64: BASE64.encode(&png) })
    })
    .await?
}

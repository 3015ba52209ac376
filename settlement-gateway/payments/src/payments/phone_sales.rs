//! Determines which of a shop's phones received a payment.
//!
//! The journal shows this for offline payments and single-use QR codes. For vouchers and for
//! reusable codes that were paid online, only the database does.

use super::payment_codes;
use crate::dto::payments::Payment;
use crate::view::cleared::Cleared;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup::find_posted_in;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::vouchers::REDEMPTIONS;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::terminal_key;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::hold::EscrowId;
use hundi_journal::past::EventHistory;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, PublicKey};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maps the reference of an online payment to the shop's phone whose reusable QR code was paid.
const CODE_PHONES: Collection<[u8; 32]> = Collection::of("reusable code phone");

/// Returns an account's phones, and whether each is frozen.
pub fn phones(bank: &Bank, account: CustomerId) -> BTreeMap<PublicKey, bool> {
    let keys = bank.customers().get(&account).into_iter().flat_map(|it| &it.authors);
    let own = keys.filter(|key| !bank.is_delegate(key) && !terminal_key::is_terminal(bank, key));
    own.filter_map(|key| Some((*key, bank.authors().get(key)?.freeze.is_some()))).collect()
}

/// Records which phone's reusable QR code an online payment used. Skips accounts with one phone, to
/// save a write. After a failure, the payment is attributed to no phone.
pub async fn record_code(
    app: &Service,
    (account, phone): (CustomerId, PublicKey),
    reference: [u8; 16],
    is_held: bool,
) {
    if !app.bank.ask(move |bank| phones(bank, account).len() > 1).await.unwrap_or(false) {
        return;
    }
    let credit = if is_held { EscrowId::new(&reference, 0).sum() } else { reference };
    let stored = app
        .with_db(move |db| db.change(&[CODE_PHONES.adding(&credit, Some(account.0), &phone.0)?]));
    if stored.await.is_err() {
        tracing::warn!(payment = %PaymentId(reference), "cannot record the payment's till");
    }
}

/// Returns the phone that [`record_code`] stored for the payment that credited the shop.
pub(super) fn recorded_phone(
    db: &dyn Database,
    credit: &[u8; 16],
) -> Result<Option<PublicKey>, StoreError> {
    Ok(CODE_PHONES.get(db, credit)?.map(PublicKey))
}

/// Labels the shop's incoming payments that `phone` did not receive: `other` if another of its
/// phones did, otherwise `none`. Returns nothing unless the account has several phones in use.
pub async fn taken_elsewhere(
    app: &Service,
    (account, phone): (CustomerId, PublicKey),
    payments: &[Payment],
) -> Result<BTreeMap<String, &'static str>, Problem> {
    let escrow = |it: &Payment| EscrowId::of(&it.other_account.as_ref()?.parse().ok()?);
    let sales = payments.iter().filter(|it| it.direction == "in" && it.kind == "payment");
    let sales = Vec::from_iter(sales.map(|it| (it.id.clone(), escrow(it), it.cleared)));
    let mut labels = BTreeMap::new();
    if sales.is_empty() {
        return Ok(labels);
    }
    let (mut finder, db) = (PhoneFinder::new(app, account).await?, Arc::clone(&app.db));
    finder.phones.retain(|_, is_frozen| !*is_frozen);
    if finder.phones.len() < 2 {
        return Ok(labels);
    }
    app.with_journal(move |journal| {
        for (id, escrow, cleared) in sales {
            let taker = match cleared {
                Some(it) => Some(it.payee).filter(|it| finder.phones.contains_key(it)),
                None => finder.find(&*db, &id, escrow)?,
            };
            if taker != Some(phone) {
                labels.insert(id, if taker.is_some() { "other" } else { "none" });
            }
        }
        journal.sound().map(|()| labels)
    })
    .await
}

pub struct PhoneFinder {
    phones: BTreeMap<PublicKey, bool>,
    past: EventHistory,
    network: NetworkId,
    /// The voucher batches loaded so far. `vouchers` maps each of their redemptions to the phone
    /// that made it.
    sheets: BTreeSet<EscrowId>,
    vouchers: BTreeMap<[u8; 16], PublicKey>,
}

impl PhoneFinder {
    pub async fn new(app: &Service, account: CustomerId) -> Result<Self, Problem> {
        let (phones, past) =
            app.bank.ask(move |bank| (phones(bank, account), bank.past().clone())).await?;
        Ok(Self {
            phones,
            past,
            network: app.network,
            sheets: BTreeSet::new(),
            vouchers: BTreeMap::new(),
        })
    }

    /// Finds the shop's phone that received an online or offline payment. `escrow` is the account
    /// it was paid from, if it was held. Does blocking I/O.
    pub fn find(
        &mut self,
        db: &dyn Database,
        payment: &str,
        escrow: Option<EscrowId>,
    ) -> Result<Option<PublicKey>, StoreError> {
        let found = match (payment.parse::<PaymentId>(), escrow) {
            (Ok(PaymentId(id)), Some(sheet)) if id != sheet.sum() => {
                self.of_voucher(db, sheet, &id)?
            }
            (Ok(PaymentId(id)), _) if payment_codes::request(&id).is_some() => {
                self.of_single_use_code(id)
            }
            (Ok(PaymentId(id)), _) if self.phones.len() > 1 => recorded_phone(db, &id)?,
            _ => payment.parse().ok().and_then(|entry| self.of_entry(&entry)),
        };
        Ok(found.filter(|it| self.phones.contains_key(it)))
    }

    fn of_entry(&self, entry: &Hash) -> Option<PublicKey> {
        match self.past.entry(&self.network, entry) {
            Some(entry) => Some(entry.opened?.payee().key),
            None => Some(Cleared::find(&self.past, &self.network, entry)?.0.payment.payee),
        }
    }

    fn of_single_use_code(&self, reference: [u8; 16]) -> Option<PublicKey> {
        let amount = find_posted_in(&self.past, &self.network, reference)?.0.amount;
        self.phones.keys().copied().find(|it| payment_codes::is_sale_of(&reference, it, amount))
    }

    fn of_voucher(
        &mut self,
        db: &dyn Database,
        sheet: EscrowId,
        reference: &[u8; 16],
    ) -> Result<Option<PublicKey>, StoreError> {
        if self.sheets.insert(sheet) {
            self.vouchers.extend(
                REDEMPTIONS.about(db, &sheet.account().0)?.into_iter().filter_map(|it| {
                    Some((
                        sheet.voucher(it.place),
                        it.first?.1.device?.parse::<AuthorId>().ok()?.key,
                    ))
                }),
            );
        }
        Ok(self.vouchers.get(reference).copied())
    }
}

//! Tills, which cash went through each, and by which deeds cash was corrected.

use super::Register;
use super::drawers::Drawer;
use crate::store::StoreError;
use crate::wire::cash::{Explained, Till};
use hundi_journal::input::Operation;
use hundi_ledger::codec;
use std::collections::BTreeMap;

/// By teller and currency: nobody has two. Their sums are read from the books.
const OPEN: Drawer<Till> = Drawer::of("till");
/// By their numbers, with their sums as they were.
const CLOSED: Drawer<Till> = Drawer::of("closed till");
/// By reference, and about the till: its number.
const CASH: Drawer<String> = Drawer::of("till cash");
/// By what corrections move ([`correction`]): their deeds.
const CORRECTED: Drawer<[u8; 16]> = Drawer::of("correction");

fn key(teller: &str, currency: &str) -> Vec<u8> {
    format!("{teller} {currency}").into_bytes()
}

/// Opens a till. Returns the one that its teller has open then.
pub(crate) fn open(register: &dyn Register, till: Till) -> Result<Till, StoreError> {
    OPEN.add(register, &key(&till.teller, &till.currency), None, till)
}

pub(crate) fn of(
    register: &dyn Register,
    teller: &str,
    currency: &str,
) -> Result<Option<Till>, StoreError> {
    OPEN.get(register, &key(teller, currency))
}

pub(crate) fn all_open(register: &dyn Register) -> Result<Vec<Till>, StoreError> {
    OPEN.all(register)
}

pub(crate) fn all_closed(register: &dyn Register) -> Result<Vec<Till>, StoreError> {
    CLOSED.all(register)
}

/// A till by its number, open or not.
pub(crate) fn one(register: &dyn Register, number: &str) -> Result<Option<Till>, StoreError> {
    match CLOSED.get(register, number.as_bytes())? {
        Some(closed) => Ok(Some(closed)),
        None => Ok(all_open(register)?.into_iter().find(|it| it.till == number)),
    }
}

/// Of two who close one at once, the first one's count stays.
pub(crate) fn close(register: &dyn Register, closed: &Till) -> Result<(), StoreError> {
    let Till { till, teller, currency, .. } = closed;
    if of(register, teller, currency)?.is_none_or(|open| open.till != *till) {
        return Ok(());
    }
    let together =
        [CLOSED.adding(till.as_bytes(), None, closed)?, OPEN.forgetting(&key(teller, currency))];
    register.change(&together).map(drop)
}

/// Notes that a correction has made a counted till's difference smaller, if it has.
pub(crate) fn explain(
    register: &dyn Register,
    till: &Till,
    by: Explained,
) -> Result<(), StoreError> {
    let mut explained = till.clone();
    let Some(count) = &mut explained.count else { return Ok(()) };
    let left =
        count.difference_minor + count.explained.iter().map(|it| it.change_minor).sum::<i64>();
    if (left + by.change_minor).abs() >= left.abs() {
        return Ok(());
    }
    count.explained.push(by);
    CLOSED.swap(register, till.till.as_bytes(), till, &explained).map(drop)
}

/// Notes that cash is about to go through a till. It counts once the books have it.
pub(crate) fn note(
    register: &dyn Register,
    (till, number): (&Till, [u8; 16]),
    reference: &[u8; 16],
) -> Result<(), StoreError> {
    let noted = CASH.adding(reference, Some(number), &till.till)?;
    register.change(&[CASH.forgetting(reference), noted]).map(drop)
}

/// The references of that.
pub(crate) fn cash(register: &dyn Register, till: &[u8; 16]) -> Result<Vec<[u8; 16]>, StoreError> {
    Ok(CASH.ids(register, till)?.into_iter().filter_map(|id| id.try_into().ok()).collect())
}

/// The till that cash went through.
pub(crate) fn of_cash(
    register: &dyn Register,
    reference: &[u8; 16],
) -> Result<Option<Till>, StoreError> {
    CASH.get(register, reference)?.map_or(Ok(None), |till| one(register, &till))
}

/// Under what the deed of a correction is kept: of two different ones at once, each has its own.
pub(crate) fn correction(moved: &Operation) -> Vec<u8> {
    codec::encode(moved)
}

/// Notes by which deed a correction is about to be made.
pub(crate) fn note_correction(
    register: &dyn Register,
    moved: &Operation,
    deed: &[u8; 16],
) -> Result<(), StoreError> {
    let key = correction(moved);
    register.change(&[CORRECTED.forgetting(&key), CORRECTED.adding(&key, None, deed)?]).map(drop)
}

pub(crate) fn corrected_by(
    register: &dyn Register,
    moved: &Operation,
) -> Result<Option<[u8; 16]>, StoreError> {
    CORRECTED.get(register, &correction(moved))
}

/// The same of all corrections.
pub(crate) fn corrections(
    register: &dyn Register,
) -> Result<BTreeMap<Vec<u8>, [u8; 16]>, StoreError> {
    Ok(CORRECTED.rest(register, &[])?.into_iter().collect())
}

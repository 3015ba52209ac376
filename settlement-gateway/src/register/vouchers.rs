//! What a bank keeps of vouchers. No secret is here: codes follow from a key of the bank's, so a copy of the register redeems nothing.

use super::Register;
use super::drawers::{Drawer, PART};
use super::feed::Notice;
use super::holds::{self, Hold};
use crate::store::StoreError;
use crate::wire::vouchers::HandedIn;
use hundi_journal::hold::Pot;
use hundi_ledger::voucher::Number;
use serde::{Deserialize, Serialize};

/// By number. They name accounts and nobody, so they stay when a customer is erased: shops may still come.
const SHEETS: Drawer<Sheet> = Drawer::of("voucher sheet");
/// The numbers of sheets, about their accounts.
const OWNED: Drawer<u32> = Drawer::of("own voucher sheet");
/// Those that cover tokens once more: by their end and number, and about their accounts.
const COVERS: Drawer<Covering> = Drawer::of("token cover");
/// By voucher, and about the first half of its short code.
pub(crate) const SHORT: Drawer<Short> = Drawer::of("short code");
/// By voucher, and about its pot.
pub(crate) const FATES: Drawer<Fate> = Drawer::of("voucher");
/// By voucher, and about the account that has got it before somebody else came.
const AGAIN: Drawer<Again> = Drawer::of("voucher again");
/// By who tries, by all of a kind together, or by the voucher that is tried.
const TRIES: Drawer<Tries> = Drawer::of("short code tries");

/// Vouchers that were issued together. Their money lies in the pot of `reference`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sheet {
    pub(crate) sheet: u32,
    pub(crate) reference: [u8; 16],
    pub(crate) account: [u8; 16],
    pub(crate) currency: String,
    pub(crate) count: u16,
    pub(crate) each_minor: u64,
    pub(crate) made: u64,
    pub(crate) until: u64,
    /// None if the customer has made it.
    pub(crate) by: Option<String>,
    pub(crate) bound_to: Option<[u8; 32]>,
    /// The bank's sealing key from which its codes follow.
    pub(crate) key: [u8; 32],
    pub(crate) printed: Option<u64>,
    /// Whether it has no code: its money covers an app's tokens.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_cover: bool,
}

/// Where the money for tokens lies, and until when.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Covering {
    pub(crate) pot: [u8; 16],
    pub(crate) until: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Short {
    pub(crate) sheet: u32,
    pub(crate) place: u16,
}

/// Who has handed a voucher in. Which account has got it, the books say.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fate {
    pub(crate) place: u16,
    /// With a mark of that handing in, by which it is known when it comes again.
    pub(crate) first: Option<(String, HandedIn)>,
    pub(crate) again: Vec<HandedIn>,
}

/// A shop is to hear that its voucher was handed in once more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Again {
    pub(crate) sheet: u32,
    pub(crate) place: u16,
    pub(crate) until: u64,
    pub(crate) device: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Tries {
    hour: u64,
    wrong: u32,
    /// Tells two who count at once apart.
    by: [u8; 16],
}

impl Sheet {
    pub(crate) fn pot(&self) -> Pot {
        Pot::new(&self.reference, 0)
    }

    pub(crate) fn numbers(&self) -> impl Iterator<Item = Number> {
        (1..=self.count).map(|place| Number { sheet: self.sheet, place })
    }
}

/// What a voucher is kept under.
pub(crate) fn id(Number { sheet, place }: Number) -> Vec<u8> {
    [&sheet.to_be_bytes()[..], &place.to_be_bytes()].concat()
}

pub(crate) fn sheet(register: &dyn Register, number: u32) -> Result<Option<Sheet>, StoreError> {
    SHEETS.get(register, &number.to_be_bytes())
}

pub(crate) fn of_account(
    register: &dyn Register,
    account: &[u8; 16],
) -> Result<Vec<Sheet>, StoreError> {
    OWNED
        .about(register, account)?
        .into_iter()
        .filter_map(|it| sheet(register, it).transpose())
        .collect()
}

/// What covers an account's tokens beyond a time, the first to end first.
pub(crate) fn covers(
    register: &dyn Register,
    account: &[u8; 16],
    after: u64,
) -> Result<Vec<Covering>, StoreError> {
    let (mut all, mut from) = (Vec::new(), after.to_be_bytes().to_vec());
    loop {
        let part = COVERS.about_after(register, account, &from)?;
        all.extend(&part);
        let Some(last) = part.get(PART - 1) else { return Ok(all) };
        from = (last.until + 1).to_be_bytes().to_vec();
    }
}

/// Takes a number of eight digits for a sheet: the same one again for the same reference.
pub(crate) fn number(register: &dyn Register, mut new: Sheet) -> Result<Sheet, StoreError> {
    let mut drawn = blake3::Hasher::new_derive_key("hundi 2026 sheet of vouchers")
        .update(&new.reference)
        .finalize_xof();
    loop {
        let mut bytes = [0; 4];
        drawn.fill(&mut bytes);
        new.sheet = 10_000_000 + u32::from_le_bytes(bytes) % 90_000_000;
        if SHEETS.add(register, &new.sheet.to_be_bytes(), None, new.clone())?.reference
            == new.reference
        {
            return Ok(new);
        }
    }
}

/// Keeps a sheet that is about to be paid for, in the place of an attempt that has paid nothing. `short` are its short codes' first halves.
pub(crate) fn keep(
    register: &dyn Register,
    sheet: &Sheet,
    hold: &Hold,
    short: &[[u8; 16]],
) -> Result<(), StoreError> {
    let key = sheet.sheet.to_be_bytes();
    let mut all = holds::replacing(hold)?;
    all.extend([
        SHEETS.forgetting(&key),
        SHEETS.adding(&key, None, sheet)?,
        OWNED.adding(&key, Some(sheet.account), &sheet.sheet)?,
    ]);
    if sheet.is_cover {
        let cover = Covering { pot: sheet.pot().account().0, until: sheet.until };
        all.push(COVERS.adding(
            &[&sheet.until.to_be_bytes()[..], &key].concat(),
            Some(sheet.account),
            &cover,
        )?);
    }
    for (number, half) in sheet.numbers().zip(short) {
        all.push(SHORT.adding(
            &id(number),
            Some(*half),
            &Short { sheet: number.sheet, place: number.place },
        )?);
    }
    register.change(&all).map(drop)
}

/// Forgets a sheet that was not paid for.
pub(crate) fn forget(register: &dyn Register, sheet: &Sheet) -> Result<(), StoreError> {
    let key = sheet.sheet.to_be_bytes();
    let all = sheet.numbers().map(|it| SHORT.forgetting(&id(it))).chain([
        SHEETS.forgetting(&key),
        OWNED.forgetting(&key),
        COVERS.forgetting(&[&sheet.until.to_be_bytes()[..], &key].concat()),
    ]);
    register.change(&all.collect::<Vec<_>>()).map(drop)
}

/// Notes when a sheet was first printed.
pub(crate) fn printed(register: &dyn Register, sheet: &Sheet, at: u64) -> Result<(), StoreError> {
    SHEETS
        .swap(
            register,
            &sheet.sheet.to_be_bytes(),
            sheet,
            &Sheet { printed: sheet.printed.or(Some(at)), ..sheet.clone() },
        )
        .map(drop)
}

/// Has an account hear that its voucher was handed in once more.
pub(crate) fn tell_again(
    register: &dyn Register,
    account: [u8; 16],
    again: &Again,
    told: &Notice,
) -> Result<(), StoreError> {
    let id = id(Number { sheet: again.sheet, place: again.place });
    register.change(&[AGAIN.adding(&id, Some(account), again)?, told.adding()?]).map(drop)
}

pub(crate) fn again(register: &dyn Register, account: &[u8; 16]) -> Result<Vec<Again>, StoreError> {
    AGAIN.about(register, account)
}

/// Counts a try as wrong in that hour, or takes that back. Returns how many are wrong then.
pub(crate) fn count(
    register: &dyn Register,
    who: &str,
    hour: u64,
    by: [u8; 16],
    change: i32,
) -> Result<u32, StoreError> {
    let counted = |it: &Tries| Tries {
        hour,
        wrong: if it.hour == hour { it.wrong } else { 0 }.saturating_add_signed(change),
        by,
    };
    TRIES
        .update(register, (blake3::hash(who.as_bytes()).as_bytes(), None), counted)
        .map(|it| it.wrong)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn drawers_are_read_as_the_first_release_with_vouchers_has_written_them() {
        let (short, long) = (vec![1; 16], vec![2; 32]);
        let sheet: Sheet = from_value(json!({
            "sheet": 48_213_377, "reference": short, "account": short, "currency": "INR", "count": 2, "each_minor": 5, "made": 1, "until": 9,
            "by": "meera", "bound_to": long, "key": long, "printed": 3,
        }))
        .unwrap();
        assert_eq!(sheet.numbers().map(id).last(), Some(vec![2, 223, 173, 129, 0, 2]));
        let by = json!({ "account": "a", "name": "", "at": 4, "device": "b", "by": null, "signed": null });
        assert!(
            from_value::<Fate>(json!({ "place": 1, "first": ["b", by], "again": [by] })).is_ok()
        );
        assert!(from_value::<Covering>(json!({ "pot": short, "until": 9 })).is_ok());
        assert!(from_value::<Short>(json!({ "sheet": 1, "place": 2 })).is_ok());
        assert!(
            from_value::<Again>(json!({ "sheet": 1, "place": 2, "until": 9, "device": null }))
                .is_ok()
        );
        assert!(from_value::<Tries>(json!({ "hour": 1, "wrong": 2, "by": short })).is_ok());
    }
}

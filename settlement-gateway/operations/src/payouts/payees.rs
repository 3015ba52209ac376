//! Finds the account that a row names. The customers are read once, so a file takes linear time.

use super::sheet::Payee;
use crate::customers::import::names::is_same_name;
use hundi_gateway_storage::db::customer_details::{DetailsIndex, Person};
use hundi_gateway_storage::db::holders::{self, Phone};
use hundi_gateway_storage::db::{Database, if_migrated, member_imports, notes};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::name_search::are_spelt_alike;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_ledger::money::Currency;
use hundi_service::pasted;
use std::collections::BTreeMap;

/// More accounts than a family has. Such a number is a placeholder, and comparing each of its rows
/// with all of them would take quadratic time.
const ACCOUNTS_PER_PHONE_MAX: usize = 50;

/// Why a row leads to no account that can be paid, and the account if it leads to another.
pub(super) type Refusal = (Option<CustomerId>, &'static str);

pub(super) struct Directory {
    currency: Currency,
    phone_country: u16,
    accounts: BTreeMap<CustomerId, AccountRow>,
    closed: BTreeMap<CustomerId, u64>,
    details: DetailsIndex,
    by_member: BTreeMap<Vec<u8>, CustomerId>,
    by_number: BTreeMap<AccountNumber, Vec<CustomerId>>,
    by_phone: BTreeMap<String, Vec<CustomerId>>,
    by_person: BTreeMap<Person, Vec<CustomerId>>,
}

impl Directory {
    pub(super) fn read(
        db: &dyn Database,
        currency: Currency,
        phone_country: u16,
    ) -> Result<Self, StoreError> {
        let mut accounts = BTreeMap::from_iter(db.accounts()?);
        accounts.retain(|id, _| !is_house(id) && EscrowId::of(id).is_none());
        let (ids, details) = (Vec::from_iter(accounts.keys().copied()), DetailsIndex::read(db)?);
        let mut logins = if_migrated(holders::phones(db, &ids))?;
        let mut all = Self {
            currency,
            phone_country,
            accounts,
            closed: notes::all_closed(db)?,
            details,
            by_member: member_imports::all_members(db)?,
            by_number: BTreeMap::new(),
            by_phone: BTreeMap::new(),
            by_person: BTreeMap::new(),
        };
        for id in ids {
            all.by_number.entry(AccountNumber::from_account(&id)).or_default().push(id);
            all.by_person.entry(all.details.person(&id)).or_default().push(id);
            let phone = logins.remove(&id).or_else(|| Some(all.details.get(&id)?.phone.clone()));
            if let Some(phone) = phone.filter(|it| !it.is_empty()) {
                all.by_phone.entry(phone).or_default().push(id);
            }
        }
        Ok(all)
    }

    pub(super) fn person(&self, account: &CustomerId) -> Person {
        self.details.person(account)
    }

    /// Lists all accounts of an account's owner.
    pub(super) fn siblings(&self, account: &CustomerId) -> &[CustomerId] {
        self.by_person.get(&self.person(account)).map_or(&[], Vec::as_slice)
    }

    pub(super) fn find(&self, payee: &Payee) -> Result<CustomerId, Refusal> {
        let member = payee.member.as_deref().map(|it| self.of_member(it)).transpose()?;
        let named = payee.account.as_deref().map(|it| self.of_number(it)).transpose()?;
        let account = match (named, member, &payee.phone) {
            (Some(named), Some(member), _) if self.person(&named) != self.person(&member) => {
                return Err((None, "the account is not this member's: correct one of the numbers"));
            }
            (Some(account), ..) | (_, Some(account), _) => account,
            (_, _, Some(phone)) => self.of_phone(phone, payee.name.as_deref())?,
            _ => return Err((None, "the row has no member number, account or phone")),
        };
        let name = payee.name.as_deref();
        let fault = if !self.has_name(&account, name) {
            "the name is not that of this account: correct the number, or write the bank's name if \
             it is the same person"
        } else if named.or(member).is_none() && !self.has_spelling(&account, name) {
            "the name only sounds like that of this phone's member, who may be a relative: write \
             the bank's name, or add the member number"
        } else if self.closed.contains_key(&account) {
            "the account is closed"
        } else if !self.is_payable(&account) {
            "the account is in another currency than the payer's"
        } else {
            return Ok(account);
        };
        Err((Some(account), fault))
    }

    fn is_payable(&self, account: &CustomerId) -> bool {
        !self.closed.contains_key(account)
            && self.accounts.get(account).is_some_and(|it| it.currency == self.currency)
    }

    /// The number says whom to pay, so a name in another script only has to sound alike.
    fn has_name(&self, account: &CustomerId, typed: Option<&str>) -> bool {
        let (Some(typed), Some(AccountRow { name, .. })) = (typed, self.accounts.get(account))
        else {
            return true;
        };
        is_same_name(typed, name)
            || typed.is_ascii() != name.is_ascii() && are_spelt_alike(typed, name)
    }

    /// A phone may be a relative's, and अनीता sounds like Amit to a search.
    fn has_spelling(&self, account: &CustomerId, typed: Option<&str>) -> bool {
        typed
            .zip(self.accounts.get(account))
            .is_none_or(|(typed, it)| is_same_name(typed, &it.name))
    }

    fn of_member(&self, number: &str) -> Result<CustomerId, Refusal> {
        let found = self.by_member.get(member_imports::member_key(number).as_bytes());
        found.copied().ok_or((None, "no member has this number: correct it, or import the member"))
    }

    fn of_number(&self, text: &str) -> Result<CustomerId, Refusal> {
        let found = match (AccountNumber::parse(text), pasted::parse::<CustomerId>(text)) {
            (Some(number), _) => self.by_number.get(&number).cloned().unwrap_or_default(),
            (_, Ok(id)) => Vec::from_iter(self.accounts.contains_key(&id).then_some(id)),
            _ => return Err((None, "this is no hundi account number: check all twelve digits")),
        };
        match found[..] {
            [account] => Ok(account),
            [] => Err((None, "no account has this number")),
            _ => Err((None, "several accounts have this number: give the member number instead")),
        }
    }

    /// Families share a phone, so the name chooses among them.
    fn of_phone(&self, text: &str, name: Option<&str>) -> Result<CustomerId, Refusal> {
        let phone = Phone::parse_in_country(text, self.phone_country);
        let phone = phone.ok_or((None, "this is not a phone number: enter it in full"))?;
        let all: &[CustomerId] = self.by_phone.get(phone.as_str()).map_or(&[], Vec::as_slice);
        if all.len() > ACCOUNTS_PER_PHONE_MAX {
            return Err((None, "too many members have this phone: add the member number"));
        }
        let mut found = all.to_vec();
        if all.iter().any(|it| self.has_spelling(it, name)) {
            found.retain(|it| self.has_spelling(it, name));
        }
        // A closed account must not pass its wages to a relative.
        let first = found.first().map(|it| self.person(it));
        if found.iter().any(|it| Some(self.person(it)) != first) {
            return Err((
                None,
                "several members have this phone: add the bank's name or the member number",
            ));
        }
        let rank = |it: &&CustomerId| (!self.is_payable(it), Some(it.0) != first);
        found.iter().min_by_key(rank).copied().ok_or((None, "no member has this phone number"))
    }
}

//! Keeps a row that no number leads to an account from opening a second one for the same person.
//!
//! A name proves neither that two people are the same nor that they differ, so the operator decides.

use super::names::{is_same_name, search_keys};
use crate::dto::members::{MemberRow, MemberValues};
use hundi_gateway_external::external::savings::links;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::customer_details::DetailsIndex;
use hundi_gateway_storage::db::{Database, notes, villages};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::dto::customer_details::Details;
use hundi_journal::account::CustomerId;
use hundi_node_runtime::village::VillageName;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

/// The customers' open accounts, indexed by name.
#[derive(Debug)]
pub(super) struct Namesakes {
    accounts: Vec<(CustomerId, AccountRow)>,
    /// Positions in `accounts`, by each of a name's [`search_keys`].
    by_key: BTreeMap<String, Vec<usize>>,
    /// Set for each of `accounts` whose link to savings has been found, to read it only once.
    linked: Vec<OnceLock<()>>,
    details: DetailsIndex,
    /// The ID of each account's village.
    villages: BTreeMap<CustomerId, [u8; 8]>,
}

impl Namesakes {
    pub(super) fn read(db: &dyn Database) -> Result<Self, StoreError> {
        let (mut accounts, closed) = (db.accounts()?, notes::all_closed(db)?);
        accounts.retain(|(id, _)| !is_house(id) && !closed.contains_key(id));
        let mut by_key = BTreeMap::<String, Vec<usize>>::new();
        for (at, (_, row)) in accounts.iter().enumerate() {
            for key in search_keys(&row.name) {
                by_key.entry(key).or_default().push(at);
            }
        }
        let villages = villages::all_names(db)?.into_iter();
        let villages = villages.filter_map(|(id, name)| Some((id, village_id(&name)?))).collect();
        let linked = vec![OnceLock::new(); accounts.len()];
        Ok(Self { accounts, by_key, linked, details: DetailsIndex::read(db)?, villages })
    }

    /// Refuses a new account with the name and currency of an open one, unless a member number,
    /// village, relative, savings account or the row itself tells them apart.
    pub(super) async fn check(
        &self,
        app: &Service,
        (typed, read): (&MemberRow, &MemberValues),
        new: &AccountRow,
    ) -> Result<(), Problem> {
        let (village, no_details) = (village_id(&read.village), Details::default());
        let is_other = |account: &CustomerId| {
            let known = self.details.get(account).unwrap_or(&no_details);
            // With the same phone number, any other value may be a corrected one.
            if !read.phone.is_empty() && known.phone == read.phone {
                return false;
            }
            !known.member_number.is_empty() && !read.member.is_empty()
                || self.villages.get(account).zip(village).is_some_and(|(old, new)| *old != new)
                || !known.relative.is_empty()
                    && !read.relative.is_empty()
                    && !is_same_name(&known.relative, &read.relative)
        };
        let mut numbers = Vec::new();
        for at in self.candidates(&new.name) {
            let (account, row) = &self.accounts[at];
            let has_savings = !read.savings.is_empty();
            if row.currency != new.currency
                || has_savings && self.linked[at].get().is_some()
                || is_other(account)
                || !is_same_name(&row.name, &new.name)
            {
                continue;
            }
            if has_savings && links::find(app, *account).await?.is_some() {
                self.linked[at].get_or_init(|| ());
            } else {
                numbers.push(AccountNumber::from_account(account).digits());
            }
        }
        let excluded = typed.excluded_accounts().unwrap_or_default().replace(' ', "");
        let Some(first) = numbers.iter().find(|it| !excluded.contains(it.as_str())) else {
            return Ok(());
        };
        Err(Problem::conflict(format!(
            "account {first} has the same name. If it is this member's, put its number into the \
             column \"hundi account\". If the member has no account yet, write \"not {}\" there",
            numbers.join(" ")
        )))
    }

    fn candidates(&self, name: &str) -> BTreeSet<usize> {
        search_keys(name).iter().filter_map(|it| self.by_key.get(it)).flatten().copied().collect()
    }
}

fn village_id(name: &str) -> Option<[u8; 8]> {
    name.parse::<VillageName>().ok().map(|it| it.id())
}

//! Compares a row with what the bank knows of an existing member. An import fills gaps, and names
//! each value that differs, but replaces none.

use super::names::is_same_name;
use crate::dto::members::MemberValues;
use hundi_gateway_storage::db::member_imports::member_key;
use hundi_gateway_storage::db::{Database, customer_details, villages};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::customer_details::Details;
use hundi_journal::account::CustomerId;
use hundi_node_runtime::village::VillageName;
use hundi_service::pasted::quoted;

/// The details and village that a row adds to a member's record.
pub(super) struct Changes {
    pub(super) details: Details,
    pub(super) village: Option<VillageName>,
    /// Whether the member's record shows another number than the row.
    pub(super) has_other_number: bool,
    /// The values that are not used.
    pub(super) notes: Vec<String>,
}

impl Changes {
    /// Takes every value of a row, as for a new member.
    pub(super) fn new(read: &MemberValues, village: Option<VillageName>) -> Self {
        let details = Details {
            phone: read.phone.clone(),
            member_number: read.member.clone(),
            relative: read.relative.clone(),
            ..Details::default()
        };
        Self { details, village, has_other_number: false, notes: Vec::new() }
    }

    pub(super) fn has_details(&self) -> bool {
        self.details != Details::default()
    }

    /// Drops the values that `account` already has, and notes those that differ.
    pub(super) fn against(
        mut self,
        db: &dyn Database,
        account: &CustomerId,
    ) -> Result<Self, StoreError> {
        let mut note = |what: &str, old: &str| {
            let old = quoted(old);
            self.notes.push(format!("the {what} stays {old}: change it in the back office"));
        };
        let mut compare = |what, new: &mut String, old: &str, is_same: fn(&str, &str) -> bool| {
            if !old.is_empty() && !new.is_empty() {
                if new != old && !is_same(new, old) {
                    note(what, old);
                }
                new.clear();
            }
        };
        let (new, old) = (&mut self.details, customer_details::for_account(db, account)?);
        self.has_other_number = !old.member_number.is_empty()
            && member_key(&old.member_number) != member_key(&new.member_number);
        compare("phone number", &mut new.phone, &old.phone, str::eq);
        compare("relative", &mut new.relative, &old.relative, is_same_name);
        compare("member number", &mut new.member_number, &old.member_number, |one, other| {
            member_key(one) == member_key(other)
        });
        if let Some(new) = &self.village
            && let Some(old) = villages::name_of(db, account)?
        {
            if !old.parse::<VillageName>().is_ok_and(|it| it.id() == new.id()) {
                note("village", &old);
            }
            self.village = None;
        }
        Ok(self)
    }
}

/// Returns `old` with its gaps filled from `new`.
pub(super) fn completed(old: &Details, new: &Details) -> Details {
    let or = |old: &String, new: &String| if old.is_empty() { new } else { old }.clone();
    Details {
        phone: or(&old.phone, &new.phone),
        member_number: or(&old.member_number, &new.member_number),
        relative: or(&old.relative, &new.relative),
        ..old.clone()
    }
}

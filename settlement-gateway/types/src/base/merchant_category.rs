//! Merchant category codes (MCC, ISO 18245) and the named groups that spending policies refer to.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_service::money::plain_digit;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// A named set of merchant category codes. Stored in the journal: only append variants.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub enum Group {
    Education,
    Transit,
    Groceries,
    Food,
    Health,
    Fuel,
    Utilities,
    Clothing,
    Entertainment,
    /// Alcohol, tobacco, dating and gambling.
    AgeRestricted,
}

/// Each group with its API name and its codes.
pub const GROUPS: [(Group, &str, &[u16]); 10] = [
    (Group::Education, "education", &[8211, 8220, 8241, 8244, 8249, 8299, 8351, 5942, 5943]),
    (Group::Transit, "transit", &[4111, 4112, 4121, 4131, 4784, 4789]),
    (Group::Groceries, "groceries", &[5411, 5422, 5441, 5451, 5462, 5499]),
    (Group::Food, "food", &[5812, 5811, 5814]),
    (Group::Health, "health", &[5912, 4119, 8011, 8021, 8042, 8043, 8062, 8071, 8099]),
    (Group::Fuel, "fuel", &[5541, 5542, 5983]),
    (Group::Utilities, "utilities", &[4900, 4814, 4899]),
    (Group::Clothing, "clothing", &[5651, 5611, 5621, 5641, 5661, 5691, 5699]),
    (Group::Entertainment, "entertainment", &[7832, 5815, 5816, 7922, 7994, 7996]),
    (
        Group::AgeRestricted,
        "age_restricted",
        &[5921, 5715, 5813, 5967, 5993, 7273, 7800, 7801, 7802, 7995, 9406],
    ),
];

impl Group {
    pub fn of(mcc: u16) -> Option<Self> {
        GROUPS.iter().find(|(.., codes)| codes.contains(&mcc)).map(|(group, ..)| *group)
    }

    pub fn name(self) -> &'static str {
        GROUPS.iter().find(|(group, ..)| *group == self).map_or("", |(_, name, _)| name)
    }
}

/// A merchant category in a spending policy: a single code or a named group of codes.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub enum Category {
    Group(Group),
    Code(u16),
}

impl Category {
    pub fn contains(self, mcc: u16) -> bool {
        match self {
            Self::Group(group) => Group::of(mcc) == Some(group),
            Self::Code(code) => code == mcc,
        }
    }

    /// Returns the merchant category code, or for a group its most typical code.
    pub fn mcc(self) -> Option<u16> {
        match self {
            Self::Group(group) => GROUPS.iter().find(|it| it.0 == group)?.2.first().copied(),
            Self::Code(code) => Some(code),
        }
    }
}

impl fmt::Display for Category {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Group(group) => f.write_str(group.name()),
            Self::Code(code) => write!(f, "{code:04}"),
        }
    }
}

impl FromStr for Category {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text: String = text.trim().chars().map(plain_digit).collect();
        let is_code = text.len() == 4 && text.bytes().all(|it| it.is_ascii_digit());
        let code = text.parse().ok().filter(|_| is_code).map(Self::Code);
        let group = GROUPS.iter().find(|(_, name, _)| name.eq_ignore_ascii_case(&text));
        code.or(group.map(|it| Self::Group(it.0))).ok_or_else(|| {
            let names = GROUPS.map(|(_, name, _)| name).join(", ");
            format!("unknown category: use a four-digit merchant category code, or one of {names}")
        })
    }
}

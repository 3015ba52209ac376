//! The spending policy engine, which restricts payments by delegates, minors and customers with a
//! guardian. It is pure: the caller supplies the time, the payee's attributes and the day's total.
//!
//! Policies are stored in the journal, so their fields must not be changed or reordered.

use super::merchant_category::{Category, Group};
use crate::base::error_code::ErrorCode;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_risk::place::Place;
use serde::{Deserialize, Serialize};

/// Restrictions on payments. The default allows everything.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Policy {
    pub payment_max_minor: Option<u64>,
    pub day_max_minor: Option<u64>,
    /// Maximum amount that may be reserved for offline payments, in minor units.
    pub offline_max_minor: u64,
    pub allow_payees: Vec<[u8; 16]>,
    pub deny_payees: Vec<[u8; 16]>,
    pub allow_categories: Vec<Category>,
    pub deny_categories: Vec<Category>,
    /// The periods in which payments are allowed. Empty means always.
    pub hours: Vec<Window>,
    pub area: Option<Area>,
}

/// A weekly period, in minutes after local midnight. If `to <= from`, it ends on the next day.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Window {
    /// Bit mask of the weekdays on which the period starts. Bit 0 is Monday.
    pub days: u8,
    pub from: u16,
    pub to: u16,
}

/// A circle on the map. Its centre is in hundredths of a degree (about 1 km).
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Area {
    pub latitude: i16,
    pub longitude: i16,
    pub radius_km: u16,
}

/// A payment to check against a spending policy.
#[derive(Clone, Debug)]
pub struct Attempt {
    pub minor: u64,
    pub spent_today_minor: u64,
    /// The local weekday, where 0 is Monday.
    pub weekday: u8,
    /// Minutes after local midnight.
    pub minute: u16,
    pub is_underage: bool,
    /// The payee, or `None` for a bearer instrument such as a voucher, which can be spent anywhere
    /// at any time.
    pub payee: Option<Payee>,
}

/// A payee's attributes for policy checks. They come from the bank's records, never from the payer.
#[derive(Clone, Debug)]
pub struct Payee {
    pub account: [u8; 16],
    /// All accounts of the payee's owner. Putting one on the deny list blocks them all.
    pub related: Vec<[u8; 16]>,
    pub mcc: Option<u16>,
    pub place: Option<Place>,
}

/// The reason why a payment is not allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    Inactive,
    Suspended,
    Currency,
    Bearer,
    AgeRestricted,
    PayeeDenied,
    CategoryDenied(Category),
    PayeeNotAllowed,
    Area { radius_km: u16 },
    Hours,
    PaymentCap { limit_minor: u64 },
    DayCap { limit_minor: u64, left_minor: u64 },
}

impl Refusal {
    /// Returns the stable error code.
    pub fn code(self) -> ErrorCode {
        match self {
            Self::Inactive => ErrorCode::PolicyInactive,
            Self::Suspended => ErrorCode::PolicySuspended,
            Self::Currency => ErrorCode::PolicyCurrency,
            Self::Bearer => ErrorCode::PolicyBearer,
            Self::AgeRestricted => ErrorCode::PolicyAgeRestricted,
            Self::PayeeDenied => ErrorCode::PolicyPayeeDenied,
            Self::CategoryDenied(_) => ErrorCode::PolicyCategoryDenied,
            Self::PayeeNotAllowed => ErrorCode::PolicyPayeeNotAllowed,
            Self::Area { .. } => ErrorCode::PolicyArea,
            Self::Hours => ErrorCode::PolicyHours,
            Self::PaymentCap { .. } => ErrorCode::PolicyPaymentCap,
            Self::DayCap { .. } => ErrorCode::PolicyDayCap,
        }
    }
}

impl Policy {
    /// Returns the first rule that a payment breaks. Rules that an approval can waive come last, so
    /// that waiving one never hides a rule that cannot be waived.
    pub fn check(&self, attempt: &Attempt) -> Result<(), Refusal> {
        match &attempt.payee {
            Some(payee) => {
                self.check_not_denied(payee, attempt.is_underage)?;
                self.check_allowed(payee)?;
            }
            None if attempt.is_underage || self.restricts_payees() || !self.hours.is_empty() => {
                return Err(Refusal::Bearer);
            }
            None => {}
        }
        let is_open = |window: &Window| window.contains(attempt.weekday, attempt.minute);
        if !self.hours.is_empty() && !self.hours.iter().any(is_open) {
            return Err(Refusal::Hours);
        }
        self.check_caps(attempt.minor, attempt.spent_today_minor)
    }

    /// Returns the maximum amount that may be reserved for offline use. The per-payment limit also
    /// applies, because one offline payment could spend the whole reserve.
    pub fn offline_bound(&self) -> u64 {
        self.payment_max_minor
            .into_iter()
            .chain(self.day_max_minor)
            .fold(self.offline_max_minor, u64::min)
    }

    /// Returns whether any rule of the policy depends on the payee.
    pub(crate) fn restricts_payees(&self) -> bool {
        self.has_allow_list()
            || !self.deny_payees.is_empty()
            || !self.deny_categories.is_empty()
            || self.area.is_some()
    }

    pub fn check_caps(&self, minor: u64, spent_today_minor: u64) -> Result<(), Refusal> {
        if let Some(limit_minor) = self.payment_max_minor.filter(|limit| minor > *limit) {
            return Err(Refusal::PaymentCap { limit_minor });
        }
        let Some(limit_minor) = self.day_max_minor else { return Ok(()) };
        let left_minor = limit_minor.saturating_sub(spent_today_minor);
        if minor > left_minor { Err(Refusal::DayCap { limit_minor, left_minor }) } else { Ok(()) }
    }

    pub fn check_not_denied(&self, payee: &Payee, is_underage: bool) -> Result<(), Refusal> {
        if is_underage && payee.is_in(Category::Group(Group::AgeRestricted)) {
            return Err(Refusal::AgeRestricted);
        }
        if self.deny_payees.iter().any(|it| *it == payee.account || payee.related.contains(it)) {
            return Err(Refusal::PayeeDenied);
        }
        let denied = self.deny_categories.iter().find(|it| payee.is_in(**it));
        denied.map_or(Ok(()), |category| Err(Refusal::CategoryDenied(*category)))
    }

    fn check_allowed(&self, payee: &Payee) -> Result<(), Refusal> {
        if self.allow_payees.contains(&payee.account) {
            return Ok(());
        }
        if self.has_allow_list() && !self.allow_categories.iter().any(|it| payee.is_in(*it)) {
            return Err(Refusal::PayeeNotAllowed);
        }
        match self.area {
            Some(area) if !payee.place.is_some_and(|place| area.contains(&place)) => {
                Err(Refusal::Area { radius_km: area.radius_km })
            }
            _ => Ok(()),
        }
    }

    fn has_allow_list(&self) -> bool {
        !self.allow_payees.is_empty() || !self.allow_categories.is_empty()
    }
}

impl Payee {
    fn is_in(&self, category: Category) -> bool {
        self.mcc.is_some_and(|mcc| category.contains(mcc))
    }
}

impl Window {
    pub(crate) fn starts_on(self, weekday: u8) -> bool {
        self.days & (1 << (weekday % 7)) != 0
    }

    fn contains(self, weekday: u8, minute: u16) -> bool {
        let has_started = self.starts_on(weekday) && minute >= self.from;
        if self.from < self.to {
            has_started && minute < self.to
        } else {
            has_started || self.starts_on(weekday + 6) && minute < self.to
        }
    }
}

impl Area {
    /// Stands for an area in the journal, which cannot be erased. It contains no place, so a policy
    /// whose area is lost with the customer database allows no more than before.
    pub const WITHHELD: Self = Self { latitude: 0, longitude: 0, radius_km: 0 };

    #[allow(clippy::float_arithmetic, reason = "coordinates, not money")]
    pub(crate) fn centre(self) -> Place {
        let [latitude, longitude] = [self.latitude, self.longitude].map(|it| f64::from(it) / 100.0);
        Place { latitude, longitude }
    }

    fn contains(self, place: &Place) -> bool {
        self != Self::WITHHELD && self.centre().kilometres(place) <= f64::from(self.radius_km)
    }
}

//! Customer records: onboarding, KYC, search and self-service.

pub(crate) mod access;
pub mod accounts;
pub mod corrections;
pub mod details;
pub mod devices;
pub mod eligibility;
pub mod guardians;
pub mod import;
pub mod invitations;
pub mod kyc_onboarding;
mod member_numbers;
pub mod merge;
pub mod phone_verification;
pub mod profile;
pub mod recovery_codes;
pub mod search;
pub(crate) mod sms;

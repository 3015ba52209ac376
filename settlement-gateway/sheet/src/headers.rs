//! The headers of columns that several lists have, as [`crate::Sheet::read`] takes them.

/// A person's whole name.
pub const NAME: &str = "name fullname membername membersname customername clientname accountname \
    holdername accountholder accountholdername nameofmember nameofthemember employeename workername \
    beneficiaryname payeename नाम सदस्यकानाम";
/// The bank's own number for a member.
pub const MEMBER: &str = "# member membership customer client cif सदस्य सदस्यता";
/// The number of an account at the gateway.
pub const HUNDI_ACCOUNT: &str = "# hundi hundiaccount hundiac wallet walletaccount";
/// A phone number.
pub const PHONE: &str =
    "# phone mobile mobilephone mob telephone tel cell cellphone contact मोबाइल फोन फ़ोन";
/// A currency code.
pub const CURRENCY: &str = "# currency ccy";

//! Size limits for merchant QR codes.

/// Maximum input length, in bytes. The largest QR code holds 2,953 bytes; the rest allows for
/// escape sequences.
pub const TEXT_BYTES_MAX: usize = 4096;
/// EMVCo's limit for a whole payload.
pub(crate) const PAYLOAD_CHARS_MAX: usize = 512;
/// Maximum length of one EMVCo value, since its length field has two digits.
pub(crate) const VALUE_CHARS_MAX: usize = 99;
/// EMVCo's limit for a name and for each field of the additional data.
pub(crate) const LABEL_CHARS_MAX: usize = 25;
/// EMVCo's limit for a city.
pub(crate) const CITY_CHARS_MAX: usize = 15;
/// Maximum amount, in minor units. EMVCo allows 13 characters: ten digits, the point and two
/// decimals.
pub(crate) const AMOUNT_MINOR_MAX: u64 = 999_999_999_999;
/// UPI's limit for a transaction reference, in a link or in a Bharat QR code.
pub(crate) const UPI_REFERENCE_CHARS_MAX: usize = 35;
/// UPI's length limit for a note. Also applied to names, which keeps the image easy to scan.
pub(crate) const UPI_LABEL_CHARS_MAX: usize = 50;
/// UPI's limit for a virtual payment address.
pub(crate) const UPI_ADDRESS_CHARS_MAX: usize = 255;
/// Maximum number of input characters quoted in an error message.
pub(crate) const EXCERPT_CHARS_MAX: usize = 40;

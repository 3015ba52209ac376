//! The sandbox's test payers and API key.

use hundi_gateway_types::dto::orders::OrderAnswers;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The password of every sandbox user.
pub const PASSWORD: &str = "password123";

/// The request header that lets the sandbox create its demo data before it is open. It grants no
/// other access.
pub const SEEDING_HEADER: &str = "hundi-seeding";

/// The result of a test payer's payments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TestOutcome {
    /// The payment succeeds.
    Success,
    /// The account is empty: `funds`.
    InsufficientFunds,
    /// The bank has paused the account: `paused`.
    Refused,
    /// A fraud rule holds the payment for review.
    Review,
    /// An offline payment that settles when it is delivered.
    Offline,
    /// An offline payment that is delivered after its deadline: `offline-rejected`.
    OfflineLate,
    /// An offline payment of money that was already spent. The bank opens a double-spend case.
    OfflineDoubleSpend,
}

/// A sandbox customer whose account produces a known outcome under the ordinary rules.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct TestPayer {
    /// The result of this customer's payments.
    pub outcome: TestOutcome,
    /// The customer's name.
    pub name: &'static str,
    /// The e-mail address to log in with.
    pub login: &'static str,
    /// The phone number, which also works as a login.
    pub phone: &'static str,
    /// The password.
    pub password: &'static str,
}

impl TestOutcome {
    /// Every outcome of an online payment.
    pub const ALL: &[Self] = &[Self::Success, Self::InsufficientFunds, Self::Refused, Self::Review];
    /// Every outcome of an offline payment.
    pub const OFFLINE: &[Self] = &[Self::Offline, Self::OfflineLate, Self::OfflineDoubleSpend];

    /// Returns the test payer with this outcome.
    pub fn payer(self) -> TestPayer {
        let (name, login, phone) = match self {
            Self::Success => ("Test Success", "success@demo.com", "+91 99999 00011"),
            Self::InsufficientFunds => ("Test Empty", "empty@demo.com", "+91 99999 00012"),
            Self::Refused => ("Test Refused", "refused@demo.com", "+91 99999 00013"),
            Self::Review => ("Test Review", "review@demo.com", "+91 99999 00014"),
            Self::Offline => ("Test Offline", "offline@demo.com", "+91 99999 00015"),
            Self::OfflineLate => ("Test Late", "late@demo.com", "+91 99999 00016"),
            Self::OfflineDoubleSpend => ("Test Twice", "twice@demo.com", "+91 99999 00017"),
        };
        TestPayer { outcome: self, name, login, phone, password: PASSWORD }
    }
}

/// The sandbox's test payers.
#[derive(Debug, Serialize, ToSchema)]
pub struct TestPayers {
    /// One payer for each outcome of an online payment.
    pub payers: Vec<TestPayer>,
    /// One payer for each outcome of an offline payment.
    pub offline_payers: Vec<TestPayer>,
}

/// A request to pay an order as a test payer.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TestPayment {
    /// The test payer.
    pub payer: TestOutcome,
    /// An online payer's answers to the order's `questions`. Defaults to sample answers.
    pub answers: Option<OrderAnswers>,
}

/// The sandbox's merchant API key.
#[derive(Debug, Serialize, ToSchema)]
pub struct SandboxKey {
    /// The bearer token. It is the same in every sandbox, and no other gateway accepts it.
    pub api_key: String,
}

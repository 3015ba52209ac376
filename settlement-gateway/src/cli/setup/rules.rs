//! The presets of `setup --rules`: settings that follow a regulator's rules for offline payments.

use clap::ValueEnum;

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Rules {
    /// The Reserve Bank of India's limits: 500 rupees a payment and 2,000 on a phone, with text alerts.
    India,
}

impl Rules {
    /// Returns the entries of `currency_limits`, in major units.
    pub(super) fn limits(self) -> &'static [(&'static str, u64)] {
        match self {
            // The higher limits of December 2024 are for UPI Lite only (docs/operating/india.md).
            Self::India => &[
                ("INR.offline_payment_max", 500),
                ("INR.offline_limit_max", 2_000),
                // A voucher is an offline payment too.
                ("INR.voucher_max", 500),
            ],
        }
    }

    /// Returns the other settings.
    pub(super) fn settings(self) -> &'static [(&'static str, &'static str)] {
        match self {
            // A daily digest would not alert "as soon as" the bank learns of a payment.
            Self::India => &[("text_alerts", "each")],
        }
    }

    /// Returns the lines that `setup` prints, each with its label.
    pub(super) fn describe(self, has_sms: bool) -> [(&'static str, &'static str); 2] {
        let alerts = if has_sms {
            ("alerts       ", "customers get a text message for each debit")
        } else {
            (
                "WARNING      ",
                "text alerts are on, but no SMS provider is set up, so nobody gets one: set \
                 `rails_file` to a file with an [sms] section",
            )
        };
        match self {
            Self::India => [
                (
                    "rules        ",
                    "offline, a phone pays at most 500 INR at once and 2,000 INR in all. This alone does \
                 not meet the Reserve Bank's framework: see docs/operating/india.md",
                ),
                alerts,
            ],
        }
    }
}

//! HTTP clients for payment rails and providers, and their simulators.
//!
//! An [`Adapter`] translates one provider's API. It keeps no state and never retries: the gateway's
//! state machine decides what to send and when.

mod account;
mod adapter;
mod api;
mod connector;
mod core_banking;
mod decimal;
mod fineract;
mod flutterwave;
mod http;
mod json;
pub mod proxy;
mod secret;
pub mod simulator;
mod sms;
mod vtpass;

pub use account::{Balance, Movement, MovementKind, Record, Return, ReturnKind};
pub use adapter::{
    Adapter, Bank, CallError, Destination, Direction, Lookup, Money, Product, REFUND_SCHEME,
    Report, Request, Service, Status, Submitted, WebhookError, payment_id,
};
pub use connector::Connector;
pub use core_banking::{CoreAccount, CoreBanking, EntryOutcome, LedgerEntry, LinkedAccount};
pub use fineract::{Fineract, FineractSettings};
pub use flutterwave::Flutterwave;
pub use http::{Endpoint, HttpClient};
pub use secret::Secret;
pub use sms::{SmsClient, SmsProvider};
pub use vtpass::Vtpass;

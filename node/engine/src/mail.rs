//! A device's view of its [mail](hundi_ledger::mail) with its bank.
//!
//! The engine writes and carries mail by itself. A driver adds complaints and loss reports with
//! [`crate::Control::Report`], and a gateway answers [`crate::Event::Dispatch`] with
//! [`crate::Control::Notice`].

use crate::engine::Engine;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::mail::{Answer, News, Request};

/// A complaint or a loss report.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Report {
    /// What the owner has reported.
    pub request: Request,
    /// When, in Unix seconds.
    pub created_at: u32,
    /// [`Answer::Later`] until the bank has decided.
    pub answer: Answer,
}

/// What a device has heard from its bank, and what it has reported.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Mail {
    /// When the bank wrote the newest news, in Unix seconds. Zero if none has arrived.
    pub news_at: u32,
    /// That news. Its lines continue with those of earlier notices.
    pub news: Option<News>,
    /// The newest reports, oldest first.
    pub reports: Vec<Report>,
}

impl Engine {
    /// Returns the device's mail, or `None` if it has no wallet.
    pub fn mail(&self) -> Option<&Mail> {
        Some(self.wallet()?.mail())
    }

    /// Returns the number of requests in the device's dispatch, which await the bank's answer.
    pub fn requests_waiting(&self) -> usize {
        self.wallet().map_or(0, |wallet| wallet.requests_waiting())
    }
}

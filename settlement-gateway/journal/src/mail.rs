//! The bank's side of [mail]: opens dispatches, decides the requests that move
//! money, and seals notices.

use crate::bank::Bank;
use crate::books::account::Account;
use crate::input::Keys;
use crate::intake::prepare::Submission;
use crate::output::{Outputs, RetryReason, Verdict};
use crate::refusal::HandleError;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::cover::CoverClaim;
use hundi_ledger::id::{AuthorId, NetworkId, PublicKey, SealingKey};
use hundi_ledger::mail::{self, Answer, Dispatch, Envelope, Header, News, Notice, Request};
use hundi_ledger::record::item::Item;

impl Bank {
    /// Decides the claims, resubmitted payments and consents of a dispatch that `device` has signed.
    /// All other requests are answered [`Answer::Later`], and so are the claims of a frozen device.
    ///
    /// # Errors
    /// If the bank is halted or the device is unknown.
    pub fn answer(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        (device, dispatch): (PublicKey, &Dispatch),
        keys: &Keys,
    ) -> Result<(Outputs, Vec<Answer>), HandleError> {
        self.require_running()?;
        let mut answers = Vec::new();
        let outputs = self.transact(now, entropy, keys, |work| {
            let may_claim = work.author(&device)?.freeze.is_none();
            if may_claim {
                work.adopt_cover(device, &dispatch.cover);
            }
            // A device lists its newest payments first.
            answers.extend(dispatch.requests.iter().rev().map(|request| match request {
                Request::Claim { entry, receipt } if may_claim => {
                    work.claim(device, &CoverClaim::new(entry.clone(), receipt.clone())).into()
                }
                Request::Resubmit { entry, receipt } => work.resubmit(entry, receipt),
                Request::Advance(consent) => {
                    let is_done = may_claim && work.consent_to_advance(device, *consent);
                    if is_done { Answer::Done } else { Answer::Refused }
                }
                _ => Answer::Later,
            }));
            Ok::<_, HandleError>(())
        })?;
        answers.reverse();
        Ok((outputs, answers))
    }

    /// Returns what the journal knows of a device's news: its funds, less its advance and before
    /// other debts.
    pub fn draft_news(&self, device: &PublicKey) -> Option<News> {
        let author = self.authors().get(device)?;
        let held = self.books().held(Account::Customer(author.customer), author.currency);
        let funds = held.add(self.reserves_of(device)).ok()?;
        let funds = funds.sub(self.lent_to(device)).unwrap_or_default();
        Some(News { funds, undecided_from: author.undecided_from(), ..News::default() })
    }
}

impl Work<'_> {
    fn resubmit(&mut self, entry: &[u8], receipt: &[u8]) -> Answer {
        // A record that the bank has signed and lost would halt it, so a dispatch carries none.
        let network = self.bank.network.id();
        let mut items = Vec::new();
        if matches!(Item::decode(&network, receipt), Ok(Item::Receipt(_))) {
            items.push(receipt.to_vec());
        }
        if !matches!(Item::decode(&network, entry), Ok(Item::Entry(_))) {
            return Answer::Refused;
        }
        items.push(entry.to_vec());
        self.submit(Submission::decode(&network, &items), &mut |_, _| ());
        match core::mem::take(&mut self.out.verdicts).pop() {
            Some(Verdict::Decided { outcome, .. }) => Answer::Decided(outcome),
            Some(Verdict::Later(reason)) if reason != RetryReason::OtherBank => Answer::Later,
            _ => Answer::Refused,
        }
    }
}

/// A device as the addressee of notices.
#[derive(Clone, Copy, Debug)]
pub struct Correspondent {
    /// Its identity.
    pub device: AuthorId,
    /// Its encryption key.
    pub sealing: SealingKey,
}

impl Keys {
    /// Decrypts a dispatch. Returns `None` if it is malformed, or sealed to a key that the bank lacks.
    pub fn open_dispatch(
        &self,
        network: &NetworkId,
        from: &Correspondent,
        dispatch: &Envelope,
    ) -> Option<Dispatch> {
        let shared = self.sealer(&dispatch.header.bank_sealing)?.agree(&from.sealing).ok()?;
        let mut opened: Dispatch = dispatch.open(network, &shared)?;
        opened.requests.truncate(mail::contents::REQUESTS_PER_PAGE_MAX);
        Some(opened)
    }

    /// Seals and signs the notice for a page. `rank` is the bank's epoch and its time in milliseconds.
    pub fn seal_notice(
        &self,
        network: &NetworkId,
        to: &Correspondent,
        (page, (epoch, counter)): (u8, (u32, u64)),
        notice: &Notice,
    ) -> Option<Vec<u8>> {
        let sealer = self.sealing.first()?;
        let (certificate, bank_sealing) = (Some(self.settle_certificate), sealer.public());
        let header = Header { device: to.device, page, certificate, epoch, counter, bank_sealing };
        mail::seal(network, header, notice, &sealer.agree(&to.sealing).ok()?, &*self.settle).ok()
    }
}

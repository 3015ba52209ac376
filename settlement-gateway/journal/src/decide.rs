//! Command dispatch: routes each input to the rule that handles it.

use crate::bank::Bank;
use crate::books::account::Account;
use crate::hold::{EscrowId, HoldError};
use crate::input::{Input, Keys};
use crate::intake::prepare::Submission;
use crate::output::Outputs;
use crate::refusal::HandleError;
use crate::renewal::RenewRequest;
use crate::state::event::Event;
use crate::work::Work;
use alloc::vec::Vec;

impl Bank {
    /// Runs [`Bank::decide`] and then [`Bank::sign_checkpoints`], and merges their outputs. Suits
    /// callers that neither batch checkpoints nor sign on another thread.
    ///
    /// # Errors
    /// Returns an error if the whole input is rejected. The state is then unchanged.
    pub fn handle(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        input: Input,
        keys: &Keys,
    ) -> Result<Outputs, HandleError> {
        let mut outputs = self.decide(now, entropy, input, keys)?;
        outputs.append(self.sign_checkpoints(now, entropy, keys));
        Ok(outputs)
    }

    /// Processes `input` at time `now` (Unix seconds), updates the state, and returns the
    /// [`Outputs`] to store and publish. `entropy` is 32 fresh random bytes. Checkpoints are marked
    /// as due but not signed.
    ///
    /// # Errors
    /// Returns an error if the whole input is rejected. The state is then unchanged.
    pub fn decide(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        input: Input,
        keys: &Keys,
    ) -> Result<Outputs, HandleError> {
        let answered = matches!(
            input,
            Input::Resume | Input::Restored { .. } | Input::Submit { .. } | Input::Note(_)
        );
        if self.state.fault.is_some() && !answered {
            return Err(HandleError::Stopped);
        }
        let mut work = Work::new(self, now, entropy, keys);
        let done = work.decide_input(input);
        let outputs = work.finish();
        done.map(|()| outputs)
    }

    /// Processes a decoded submission. The outputs equal those of [`Bank::decide`] with
    /// [`Input::Submit`], however many items were verified in advance.
    pub fn submit(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        submission: Submission,
        keys: &Keys,
    ) -> Outputs {
        self.submit_watched(now, entropy, submission, keys, &mut |_, _| ())
    }

    /// Like [`Bank::submit`], but calls `watch` with the new events after each entry. The callback
    /// may drain them to start storing early, but must commit them atomically with the rest.
    pub fn submit_watched(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        submission: Submission,
        keys: &Keys,
        watch: &mut dyn FnMut(&Self, &mut Vec<Event>),
    ) -> Outputs {
        let mut work = Work::new(self, now, entropy, keys);
        work.submit(submission, watch);
        work.finish()
    }
}

impl Work<'_> {
    fn decide_input(&mut self, input: Input) -> Result<(), HandleError> {
        match input {
            Input::InstallCertificate { record } => self.install_certificate(record)?,
            Input::OpenCustomer { customer }
                if self.bank.format() > 1 && EscrowId::of(&customer).is_some() =>
            {
                return Err(HoldError::Escrow.into());
            }
            Input::OpenCustomer { customer } => self.open_customer(customer),
            Input::Link { a, b } => self.link(a, b)?,
            Input::Enrol { customer, key, sealing, currency, display_name } => {
                self.enrol(customer, key, sealing, currency, display_name)?;
            }
            Input::Operate(operation) => {
                self.check_cleared(&operation)?;
                self.operate(&operation)?;
            }
            Input::IssueGrant { author, terms } => self.issue_grant(author, terms)?,
            Input::Renew { author, standing, is_here, name } => {
                self.renew(&RenewRequest { name, ..RenewRequest::new(author, standing, is_here) });
            }
            Input::Freeze { author, reason } => self.freeze_by_decision(author, reason)?,
            Input::Submit { items } => {
                let submission = Submission::decode(&self.bank.network.id(), &items);
                self.submit(submission, &mut |_, _| ());
            }
            Input::Tick => {
                self.tick();
                self.expire_holds();
                self.review_debts();
            }
            Input::RaiseFormat { version } => self.raise_format(version)?,
            Input::Hold(input) => self.decide_hold(input)?,
            Input::Note(fact) => self.note_fact(fact)?,
            Input::Refund(refund) => self.refund_transfer(refund)?,
            Input::Exchange(legs) => self.exchange(&legs)?,
            Input::Bulletin => self.sign_bulletin(),
            Input::CloseCase { author, denied } => self.close_case(author, &denied)?,
            Input::Resume => self.resume(),
            Input::GiveClearings { to } => self.issue_clearings(to, |_| true)?,
            Input::TakeClearing { record, certificates } => {
                self.import_clearing(record, &certificates)?;
            }
            Input::Restored { since } => {
                self.out.events.push(self.bank.stop_as_restored(self.now, since));
            }
            Input::NameAgain { author, names, after } => {
                self.reissue_checkpoint(author, &names, after)
            }
            Input::OperateIf { operation, account, holds } => {
                let account = Account::Customer(account);
                let held = self.bank.books().balance(account, operation.currency);
                if held == i128::from(holds.minor()) {
                    self.operate(&operation)?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn finish(mut self) -> Outputs {
        self.skip_gaps();
        self.close_reached();
        self.close_superseded();
        self.retry_pending();
        self.collect_debts();
        self.bank.state.evict_finished();
        self.out
    }
}

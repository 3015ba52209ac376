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
use alloc::boxed::Box;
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
    /// as due but not signed. Like every decision, it first converts the books to the current
    /// [format](crate::event::FORMAT), unless the bank is halted.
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
        let is_answered = match input {
            Input::Resume | Input::Restored { .. } | Input::Submit { .. } => true,
            Input::Note(_) => self.has_facts(),
            _ => false,
        };
        if !is_answered {
            self.require_running()?;
        }
        // A gateway sends these before it knows whether its books were rolled back.
        let converts = match input {
            Input::Restored { .. } | Input::Submit { .. } => false,
            Input::InstallCertificate { .. } => self.events() == 0,
            _ => true,
        };
        self.run(now, entropy, keys, |work| {
            if converts {
                work.upgrade();
            }
            work.decide_input(input)
        })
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

    /// Runs one decision, after [converting](crate::upgrade) older books.
    pub(crate) fn transact<E>(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        keys: &Keys,
        rule: impl FnOnce(&mut Work<'_>) -> Result<(), E>,
    ) -> Result<Outputs, E> {
        self.run(now, entropy, keys, |work| {
            work.upgrade();
            rule(work)
        })
    }

    /// Runs `rule`, which may fail only before it has recorded anything but a conversion. Its
    /// failure undoes that.
    fn run<E>(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        keys: &Keys,
        rule: impl FnOnce(&mut Work<'_>) -> Result<(), E>,
    ) -> Result<Outputs, E> {
        let unconverted = self.is_upgrade_due().then(|| Box::new(self.clone()));
        let mut work = Work::new(self, now, entropy, keys);
        let done = rule(&mut work);
        let outputs = work.finish();
        if let Some(unconverted) = unconverted.filter(|_| done.is_err()) {
            *self = *unconverted;
        }
        done.map(|()| outputs)
    }

    pub(crate) fn require_running(&self) -> Result<(), HandleError> {
        self.fault().map_or(Ok(()), |_| Err(HandleError::Stopped))
    }
}

impl Work<'_> {
    fn decide_input(&mut self, input: Input) -> Result<(), HandleError> {
        match input {
            Input::InstallCertificate { record } => self.install_certificate(record)?,
            Input::OpenCustomer { customer } if EscrowId::of(&customer).is_some() => {
                return Err(HoldError::Escrow.into());
            }
            Input::OpenCustomer { customer } => self.open_customer(customer),
            Input::Link { a, b } => self.link(a, b)?,
            Input::Enrol { customer, key, sealing, currency, display_name } => {
                self.enrol(customer, key, sealing, currency, display_name)?;
            }
            Input::Operate(operation) => {
                self.check_cleared(&operation)?;
                self.check_unclaimed(&operation)?;
                self.operate(&operation)?;
            }
            Input::IssueGrant { author, terms } => self.issue_grant(author, terms)?,
            Input::Renew { author, standing, is_here } => {
                self.renew(&RenewRequest::new(author, standing, is_here));
            }
            Input::Freeze { author, reason } => self.freeze_by_decision(author, reason)?,
            Input::Submit { items } => {
                let submission = Submission::decode(&self.bank.network.id(), &items);
                self.submit(submission, &mut |_, _| ());
            }
            Input::Tick => {
                self.tick();
                self.expire_holds();
            }
            Input::Upgrade => self.upgrade(),
            Input::Restored { since } => {
                self.out.events.push(self.bank.stop_as_restored(self.now, since));
            }
            Input::Hold(input) => self.decide_hold(input)?,
            Input::Note(fact) => self.note_fact(fact)?,
            Input::Refund(refund) => self.refund_transfer(refund)?,
            Input::RefundSale(request) => self.refund_from_account(request)?,
            Input::Exchange(legs) => self.exchange(&legs)?,
            Input::Owe { receivable, cause } => self.state_receivable(&receivable, cause)?,
            Input::TakeRefusal(refusal) => _ = self.take_refusal(&refusal),
            Input::Bulletin => self.sign_bulletin(),
            Input::CloseCase { author, denied } => self.close_case(author, &denied)?,
            Input::Resume => self.resume(),
            Input::GiveClearings { to } => self.issue_clearings(to, |_| true)?,
            Input::TakeClearing { record, certificates } => {
                self.import_clearing(record, &certificates)?;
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
        self.run_queued();
        self.out
    }

    /// Does the work that the rules have queued so far. A released reserve can pay a pending entry,
    /// whose outcome can end further grants.
    pub(crate) fn run_queued(&mut self) {
        loop {
            self.skip_gaps();
            self.close_reached();
            self.close_superseded();
            let events = self.bank.events();
            self.retry_pending();
            if self.bank.events() == events {
                break;
            }
        }
        self.bank.state.evict_finished();
    }
}

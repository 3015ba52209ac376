//! Activates a journal format version, and records security state such as key revocations.

use crate::fact::{DATA_BYTES_MAX, Fact};
use crate::refusal::HandleError;
use crate::state::event::{Change, FORMAT};
use crate::work::Work;
use alloc::vec::Vec;

impl Work<'_> {
    pub(crate) fn raise_format(&mut self, version: u16) -> Result<(), HandleError> {
        if version > FORMAT {
            return Err(HandleError::Unsupported);
        }
        if version > self.bank.format() {
            self.record(Change::FormatRaised { version }, Vec::new());
        }
        Ok(())
    }

    pub(crate) fn note_fact(&mut self, fact: Fact) -> Result<(), HandleError> {
        self.require_format_2()?;
        if fact.data.len() > DATA_BYTES_MAX {
            return Err(HandleError::Unsupported);
        }
        if !self.has_record(fact.id) {
            self.record(Change::Noted { fact }, Vec::new());
        }
        Ok(())
    }
}

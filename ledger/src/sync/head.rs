//! Priority sync of bank records, freezes and double-spend proofs (together, the "head"). These are
//! sent before, and separately from, the authors' other records.

use super::Session;
use super::have::{Rank, queue_missing_bank_records};
use super::message::BankVector;
use super::terms::HeadMode;
use crate::codec::List;
use crate::id::{AuthorId, Hash};
use crate::record::item::Subject;
use crate::replica::range::Range;
use crate::replica::{Key, Replica, Shelf};
use crate::sorted::SortedSet;
use alloc::vec::Vec;

impl Session {
    /// Returns the hashes of the high-priority state that the peers compare first: one per bank
    /// and, depending on `HeadMode`, one per frozen or double-spending author.
    pub(super) fn head<'a>(
        &self,
        replica: &'a Replica,
    ) -> impl Iterator<Item = (Subject, Hash)> + use<'a> {
        let has_evidence = self.head_mode() == HeadMode::Evidence;
        let evidence = has_evidence.then(|| replica.evidence_elements()).into_iter().flatten();
        let evidence = evidence.map(|(author, element)| (Subject::Author(*author), *element));
        replica.bank_elements().chain(evidence)
    }

    /// Queues a bank's records, or an author's freeze or double-spend proof unless it has expired.
    pub(super) fn queue_head(&mut self, replica: &Replica, subject: &Subject) {
        match *subject {
            Subject::Author(author) => self.alerts.queue(replica, author),
            Subject::Bank(bank) => {
                let nothing = BankVector { bank, certificates: List::default(), bulletin: None };
                let mut due = Vec::new();
                queue_missing_bank_records(replica, &self.keys, &nothing, &mut due);
                self.queue_items(due);
            }
        }
    }

    /// Queues a bank's records, or an author's freeze and double-spend proof, for sending. Expired
    /// freezes and proofs are included only in `HeadMode::Evidence`.
    pub(super) fn queue_head_subject(
        &mut self,
        replica: &Replica,
        shelf: &dyn Shelf,
        subject: &Subject,
    ) {
        match *subject {
            Subject::Author(author) if self.head_mode() == HeadMode::Evidence => {
                self.queue_evidence(replica, shelf, author);
            }
            _ => self.queue_head(replica, subject),
        }
    }

    /// Queues an author's grants, followed by its freeze and double-spend proof.
    fn queue_evidence(&mut self, replica: &Replica, shelf: &dyn Shelf, id: AuthorId) {
        let Some(author) = replica.peek(&id, shelf) else { return };
        let grant = |serial| Key::Grant(id, serial);
        let grants = author.grants().map(|it| it.serial);
        let mut due: Vec<_> = grants
            .map(|serial| (Rank::EvidenceGrant, u32::from(serial.0), grant(serial)))
            .collect();
        due.extend(author.freeze().map(|_| (Rank::Evidence, 0, Key::Freeze(id))));
        due.extend(author.proof().map(|_| (Rank::Evidence, 1, Key::Proof(id))));
        self.queue_items(due);
    }

    /// Queues the bank records, freezes and double-spend proofs that the peer requested. `tags`
    /// holds the short ids of the banks and authors concerned. Returns the number of banks and
    /// authors examined.
    pub(super) fn handle_head_ask(
        &mut self,
        tags: &SortedSet<u64>,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> u64 {
        let mut subjects: Vec<Subject> = self.head(replica).map(|(subject, _)| subject).collect();
        if self.head_mode() == HeadMode::Alerts {
            let alerts = replica.alerts_in(Range::ALL);
            subjects.extend(alerts.map(|(_, author, _)| Subject::Author(*author)));
        }
        for subject in &subjects {
            if tags.contains(&self.keys.subject(subject)) {
                self.queue_head_subject(replica, shelf, subject);
            }
        }
        subjects.len() as u64
    }
}

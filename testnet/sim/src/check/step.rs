//! Checks that run after every step: a device sends only durable entries, wallets agree with the
//! bank's journal, and no honest party is accused.

use super::super::Invariant;
use super::super::people::PendingCommand;
use super::super::world::{Phase, World};
use super::ObservedPayment;
use hundi_engine::Event;
use hundi_engine::wallet::{PaymentState, PaymentView, Purpose};
use hundi_ledger::id::Hash;
use hundi_ledger::offer::Offer;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Key;
use hundi_ledger::sync::TAG_ITEM;

/// Frame tag of a payment offer.
const TAG_OFFER: u8 = 16;

impl World {
    /// Checks that a node's own log entry in an outgoing frame is already on disk (invariant I7).
    pub(in super::super) fn check_outgoing_frame(&mut self, node: u32, bytes: &[u8]) {
        match bytes.split_first() {
            Some((&TAG_ITEM, item)) => self.check_outgoing_item(node, item),
            Some((&TAG_OFFER, offer)) => {
                if let Ok(offer) = Offer::decode(offer) {
                    self.check_outgoing_item(node, &offer.entry);
                }
            }
            _ => {}
        }
    }

    /// Checks that an honest node does not send its own log entry before it is on disk (invariant
    /// I7).
    pub(in super::super) fn check_outgoing_item(&mut self, node: u32, item: &[u8]) {
        let device = &self.nodes[node as usize].device;
        let Some(me) = device.identity.filter(|_| self.nodes[node as usize].is_honest()) else {
            return;
        };
        let Ok(Item::Entry(entry)) = Item::decode(&self.network.id(), item) else { return };
        let (id, author) = (entry.id(), entry.header().author);
        if author == me.author() && device.disk.is_pending(&Key::entry(author, id)) {
            let what = format!("node {node} sends its entry {id} before it is durable");
            self.report_violation(Invariant::NoFraming, what);
        }
    }

    /// Records that a wallet reported a payment as signed.
    pub(in super::super) fn record_signed_payment(&mut self, node: u32, payee: u32, id: Hash) {
        self.counters.payments += 1;
        let author = self.nodes[node as usize].device.identity.map(|it| it.author());
        self.truth.log.signed(self.schedule.now_ms(), id, author, payee);
        if !self.nodes[node as usize].is_honest() {
            return;
        }
        self.check_spending(node, &id);
        let device = &self.nodes[node as usize].device;
        let view = device.engine.as_ref().and_then(|engine| engine.payment(&id, &device.disk));
        let parts = view.map(|view| view.parts).filter(|parts| !parts.is_empty());
        self.counters.in_parts += u64::from(parts.is_some());
        for id in parts.unwrap_or_else(|| vec![id]) {
            self.observe_payment(node, id);
            self.recorder.record_reported_signed(&id);
            if let Some(known) = self.truth.payments.get_mut(&id) {
                (known.signed, known.payee) = (true, Some(payee));
            }
        }
    }

    /// Checks an engine event from an honest node against the ground truth.
    pub(in super::super) fn check_engine_event(&mut self, node: u32, event: &Event) {
        if !self.nodes[node as usize].is_honest() {
            return;
        }
        match event {
            Event::PaymentChanged { id, .. } => self.observe_payment(node, *id),
            Event::Proven { author } if self.is_honest_key(author) => {
                let what = format!("node {node} holds a proof against honest author {author}");
                self.report_violation(Invariant::NoFraming, what);
            }
            Event::Stopped => {
                let me = self.nodes[node as usize].device.identity.map(|it| it.author());
                if let Some(me) = me {
                    self.recorder.record_stopped(me);
                }
                if me.is_some_and(|me| self.is_honest_key(&me)) {
                    let what = format!("honest node {node} has stopped signing");
                    self.report_violation(Invariant::NoFraming, what);
                }
            }
            Event::BankFault { arrived, .. } if !self.may_contradict(arrived) => {
                let what = format!("node {node} holds two records where its bank may sign one");
                self.report_violation(Invariant::NoFraming, what);
            }
            _ => {}
        }
    }

    /// Whether the record's bank was restored or compromised, and so may have signed two records
    /// with one version.
    fn may_contradict(&self, record: &[u8]) -> bool {
        let item = Item::decode(&self.network.id(), record);
        item.is_ok_and(|item| match item.subject() {
            Subject::Bank(bank) => self.truth.contradicting.contains(&bank),
            Subject::Author(author) => self.truth.contradicting.contains(&author.bank),
        })
    }

    /// Records a wallet's view of a payment, and checks it against the bank's journal.
    fn observe_payment(&mut self, node: u32, id: Hash) {
        let device = &self.nodes[node as usize].device;
        let Some(engine) = &device.engine else { return };
        let Some(view) = engine.payment(&id, &device.disk) else {
            return self
                .report_violation(Invariant::Durable, format!("node {node} has lost entry {id}"));
        };
        let Some(me) = device.identity.map(|it| it.author()) else { return };
        let Some(author) = (if view.outgoing { Some(me) } else { view.party }) else { return };
        self.truth.log.shown(self.schedule.now_ms(), &view, author, me);
        let owner = self.truth.owners.get(&author).copied();
        let payer = owner.filter(|_| self.is_honest_key(&author));
        let pays = match view.purpose {
            Purpose::Payment { .. } => true,
            Purpose::Refund { .. } => false,
            _ => return,
        };
        let known = self.truth.payments.entry(id).or_insert(ObservedPayment {
            payer,
            author,
            payee: None,
            signed: false,
            accepted_by: None,
            refused: false,
            is_payment: pays,
            serial: view.serial,
            accepted_ms: None,
        });
        if !view.outgoing {
            known.payee = Some(node);
            if view.verdict == Some(PayeeVerdict::Accepted) && pays {
                let now_ms = self.schedule.now_ms();
                let is_new = self.recorder.record_accepted(me, id, view.sum.minor(), now_ms);
                self.counters.accepted += u64::from(is_new && known.payer.is_some());
            }
            if view.verdict == Some(PayeeVerdict::Accepted) {
                known.accepted_by = Some(me);
                known.accepted_ms.get_or_insert(self.schedule.now_ms());
            }
            known.refused |= view.verdict.is_some_and(|it| it != PayeeVerdict::Accepted);
        }
        self.check_against_journal(node, &view, author);
    }

    /// Checks that a payment shown as settled was durably settled by its bank, and that one shown
    /// as rejected is not settled.
    fn check_against_journal(
        &mut self,
        node: u32,
        view: &PaymentView,
        author: hundi_ledger::id::AuthorId,
    ) {
        let books = self.hosts.iter().position(|host| host.number == author.bank);
        let Some(books) = books.and_then(|at| self.truth.books.get(at)) else { return };
        let outcome = books.outcomes.get(&view.id).copied();
        let other_books = self.truth.rolled_back.contains(&view.id)
            || self.truth.compromised.contains(&author.bank);
        let agrees = match view.state {
            _ if other_books => true,
            PaymentState::Settled => {
                books.settled.contains(&view.id) || books.paid_out.contains(&view.id)
            }
            PaymentState::Rejected => outcome.is_none_or(|it| it != Outcome::Settled),
            _ => true,
        };
        if !agrees {
            let state = view.state.word();
            let what = format!("node {node} calls {} {state}, its bank {outcome:?}", view.id);
            self.report_violation(Invariant::ExactlyOnce, what);
        }
    }

    /// Checks that a restarted device still has every payment that it reported as signed or
    /// accepted.
    pub(in super::super) fn check_payments_survived(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let (Some(engine), Some(me)) = (&device.engine, device.identity) else { return };
        let me = me.author();
        if !self.nodes[node as usize].is_honest() {
            return;
        }
        let told = self.truth.payments.iter().filter(|(_, known)| {
            let signed = known.signed && known.author == me;
            signed || known.accepted_by == Some(me)
        });
        let lost = told.map(|(id, _)| *id).find(|id| engine.payment(id, &device.disk).is_none());
        if let Some(id) = lost {
            self.report_violation(
                Invariant::Durable,
                format!("node {node} was told of {id} and lost it"),
            );
        }
    }

    /// Records a restarted payee's refusals. A crash can keep one on disk but lose its event, and
    /// the wallet still sends the receipt.
    pub(in super::super) fn record_surviving_refusals(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let Some(engine) = &device.engine else { return };
        let unanswered = |known: &ObservedPayment| known.payee == Some(node) && !known.refused;
        for (id, known) in self.truth.payments.iter_mut().filter(|(_, it)| unanswered(it)) {
            let verdict = engine.payment(id, &device.disk).and_then(|view| view.verdict);
            known.refused = verdict.is_some_and(|it| it != PayeeVerdict::Accepted);
        }
    }

    /// Checks that the engine's fast start from stored summaries gives the same state as loading
    /// every item. Runs on one restart in four, because a full load verifies every stored item.
    pub(in super::super) fn compare_load_paths(&mut self, node: u32) {
        if self.disk_rngs[node as usize].below(4) != 0 {
            return;
        }
        let device = &self.nodes[node as usize].device;
        let Ok(Some(opened)) = device.load_from_summaries() else { return };
        match device.load_in_full() {
            Err(error) => {
                self.report_violation(Invariant::Durable, format!("node {node}: {}", error.0));
            }
            Ok(loaded) => {
                let (fast, full) = (opened.status(), loaded.status());
                // A wallet that has stopped as a copy keeps decided entries, which a full load may be
                // the first to compare with its twin's.
                let proves_itself = fast.stopped
                    && full.stopped
                    && full.author.is_some_and(|it| full.proven.contains(&it))
                    && fast.author.is_some_and(|it| !fast.proven.contains(&it));
                let same = (fast == full || proves_itself)
                    && opened.history(&device.disk) == loaded.history(&device.disk);
                if !same {
                    let what = format!(
                        "node {node} starts from summaries as {fast:?} and in full as {full:?}"
                    );
                    self.report_violation(Invariant::Convergence, what);
                }
            }
        }
    }

    /// Whether the run is in the fault-injection phase, in which liveness is not required.
    pub(in super::super) fn is_stormy(&self) -> bool {
        self.phase == Phase::Storm
    }

    /// Returns the number of the node's pending commands whose response needs follow-up.
    pub(in super::super) fn awaited_responses(&self, node: u32) -> usize {
        let wishes = self.nodes[node as usize].pending_commands.values();
        wishes.filter(|wish| !matches!(wish, PendingCommand::Other)).count()
    }
}

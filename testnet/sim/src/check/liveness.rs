//! Liveness checks, run after faults and adversaries have stopped. Honest payments must settle, and
//! honest nodes must converge (invariants I1, I2, I6). Once all claim deadlines have passed, the
//! journals must follow the protocol's rule for who is paid after a double spend.

use super::super::Invariant;
use super::super::identity::START;
use super::super::world::{Phase, World};
use super::ObservedPayment;
use hundi_engine::wallet::PaymentState;
use hundi_journal::audit::Auditor;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::Input;
use hundi_journal::state::EntryStatus;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::limits::CARRY_WINDOW;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::Claim;
use hundi_ledger::replica::author::Refusal;
use hundi_ledger::replica::{Key, Replica};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the minutes within which a mesh of `nodes` nodes must settle and converge.
fn minutes_max(nodes: usize) -> u64 {
    30 + nodes as u64 / 10
}

impl World {
    /// Runs the recovery phase: stops all faults, then requires payments to settle and nodes to
    /// converge within `minutes_max`.
    pub(in super::super) fn run_calm(&mut self) {
        self.end_storm();
        let honest = self.honest_nodes();
        for minute in 1.. {
            self.run_until(self.now_ms() + 60_000);
            if self.violation.is_some() || self.stopped {
                return;
            }
            let Some((invariant, what)) = self.unmet_condition() else {
                self.counters.calm_minutes = minute;
                self.record_snapshot(true);
                return self.inspect();
            };
            if minute >= minutes_max(honest.len()) {
                return self
                    .report_violation(invariant, format!("after {minute} calm minutes {what}"));
            }
        }
    }

    fn honest_nodes(&self) -> Vec<u32> {
        let nodes = (0..).zip(&self.nodes);
        nodes.filter(|(_, node)| node.is_honest()).map(|(node, _)| node).collect()
    }

    fn end_storm(&mut self) {
        self.phase = Phase::Calm;
        self.radio.sides = None;
        // Clear pending crashes first, because cutting a link could trigger one.
        for at in &mut self.nodes {
            (at.crash_countdown, at.crash_unsynced, at.away) = (None, false, false);
            at.device.clear_disk_faults();
        }
        for node in 0..self.nodes.len() as u32 {
            self.cut_links(node);
        }
        self.end_radio_faults();
        let honest = self.honest_nodes();
        for (node, at) in (0..).zip(&mut self.nodes) {
            if !at.is_honest() {
                at.device.crash(usize::MAX);
                continue;
            }
            at.device.clock = Default::default();
            if at.device.is_up() && at.device.disk.unsynced() > 0 {
                let life = at.device.life;
                self.schedule.after(1, super::super::event::Event::Synced { node, life });
            }
        }
        for node in &honest {
            self.restart(*node);
        }
        // Connect all honest nodes with short paths: a ring, plus one chord from each node.
        let count = honest.len();
        let stride = (count / 3).max(2);
        let mut linked = BTreeSet::new();
        for at in 0..count {
            for (way, to) in [(at + 1) % count, (at + stride) % count].into_iter().enumerate() {
                let pair = (honest[at.min(to)], honest[at.max(to)]);
                if pair.0 != pair.1 && linked.insert(pair) {
                    self.begin_link([honest[at], honest[to]], way == 0 && at % 3 == 0, 10, 250_000);
                }
            }
        }
        // Not all records pass through a gateway that filters them, a phone that stores only some
        // authors, or a village boundary. Each group of nodes therefore needs its own chain of
        // links, and its own path to the bank.
        let is_whole = |node: &u32| {
            let engine = self.nodes[*node as usize].device.engine.as_ref();
            engine.is_some_and(|engine| engine.replica().scope().bits() == 0)
        };
        let has_villages = self.nodes.iter().any(|node| node.device.village.is_some());
        let mut pairs = Vec::new();
        for nodes in self.components() {
            let (whole, small): (Vec<u32>, Vec<u32>) = nodes.into_iter().partition(is_whole);
            pairs.extend(whole.windows(2).map(|pair| (pair[0], pair[1])));
            // Without a node that stores every author, no third node relays what two of them share.
            for (at, one) in small.iter().enumerate().filter(|_| whole.is_empty()) {
                pairs.extend(small[at + 1..].iter().map(|other| (*one, *other)));
            }
            let hub = whole.first().copied().unwrap_or(0);
            pairs.extend(
                small
                    .into_iter()
                    .chain([0])
                    .filter(|_| has_villages)
                    .map(|it| (it.min(hub), it.max(hub))),
            );
        }
        for (one, other) in pairs {
            if one != other && linked.insert((one, other)) {
                self.begin_link([one, other], false, 10, 250_000);
            }
        }
    }

    /// Returns the node's convergence group: honest nodes in the same group must converge.
    /// Each bank's gateways form their own group, because they send phones and other
    /// banks only relevant records. So does each village.
    pub(in super::super) fn component(&self, node: u32) -> u32 {
        let at = &self.nodes[node as usize];
        let village = at.device.village.map(|village| u32::from(self.scenario.banks) + village);
        village.or(at.gateway_of).map_or(0, |group| 1 + group)
    }

    /// Returns the honest nodes, grouped by convergence group.
    fn components(&self) -> Vec<Vec<u32>> {
        let mut components: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for node in self.honest_nodes() {
            components.entry(self.component(node)).or_default().push(node);
        }
        components.into_values().collect()
    }

    /// Returns the first liveness condition that does not hold yet, if any.
    fn unmet_condition(&self) -> Option<(Invariant, String)> {
        let honest = self.honest_nodes();
        if let Some(node) = honest.iter().find(|node| !self.nodes[**node as usize].device.is_up()) {
            return Some((Invariant::Durable, format!("node {node} is down")));
        }
        if let Some(bank) = self.hosts.iter().position(|host| host.is_stopped()) {
            return Some((Invariant::NoLoss, format!("bank {bank} has stopped")));
        }
        let disagreement = || self.components().iter().find_map(|nodes| self.disagreement(nodes));
        if let Some(what) = self.missing_alert(&honest).or_else(disagreement) {
            return Some(what);
        }
        let payments = self.truth.payments.iter();
        let mut open = payments.filter_map(|(id, known)| {
            self.unsettled(id, known, false, |_| !self.learns_only_from_bank(known))
        });
        open.next()
    }

    /// Checks I6 across convergence groups: every node must hold every unexpired freeze and
    /// double-spend proof.
    fn missing_alert(&self, honest: &[u32]) -> Option<(Invariant, String)> {
        let alerts = |node: &u32| {
            let replica = self.nodes[*node as usize].device.engine.as_ref()?.replica();
            let evidence = replica.frozen().chain(replica.proven());
            let live = evidence.filter(|author| replica.alert(author).next().is_some());
            Some(live.copied().collect::<BTreeSet<AuthorId>>())
        };
        let first = honest.first()?;
        let held = alerts(first);
        let other = honest.iter().find(|node| alerts(node) != held)?;
        Some((Invariant::Evidence, format!("nodes {first} and {other} hold other alerts")))
    }

    /// Checks that the nodes agree on the replicated records and on the proven double spenders
    /// (invariants I1 and I6). A village's nodes need agree only on the records of its members.
    fn disagreement(&self, honest: &[u32]) -> Option<(Invariant, String)> {
        let engines = honest.iter().filter_map(|node| {
            let at = &self.nodes[*node as usize];
            let engine = at.device.engine.as_ref()?;
            Some((*node, engine.replica().scope().bits() == 0, engine))
        });
        let engines: Vec<_> = engines.collect();
        let whole: Vec<_> = engines.iter().filter(|(_, whole, _)| *whole).collect();
        let (first, _, engine) = whole.first()?;
        let is_village = self.nodes[*first as usize].device.village.is_some();
        let proven = |engine: &hundi_engine::Engine| {
            let mut proven = engine.status().proven;
            proven.retain(|author| !is_village || engine.replica().is_member(author));
            proven
        };
        let held = proven(engine);
        // Phones that replicate only some authors are exempt: they need only the unexpired freezes
        // and double-spend proofs.
        let other = whole.iter().find(|(_, _, it)| proven(it) != held);
        if let Some((other, ..)) = other {
            let what = format!("nodes {first} and {other} hold other proofs");
            return Some((Invariant::Evidence, what));
        }
        if let Some(author) = self.find_unproven_cheat(honest, &held) {
            let what =
                format!("{author} contradicts itself on honest disks, and nobody has a proof");
            return Some((Invariant::Evidence, what));
        }
        let digest = engine.advertised_digest();
        if let Some((other, ..)) = whole.iter().find(|(_, _, it)| it.advertised_digest() != digest)
        {
            let missing = self.difference(*first, *other).chain(self.difference(*other, *first));
            let missing: Vec<String> = missing.take(4).collect();
            let what = format!("nodes {first} and {other} hold other cores: {missing:?}");
            return Some((Invariant::Convergence, what));
        }
        // A phone that replicates only some authors must agree on those.
        let (other, ..) = engines.iter().find(|(_, is_whole, small)| {
            let in_scope = |replica: &Replica| {
                let authors = replica.authors_in(small.replica().scope());
                let authors =
                    authors.filter(|(author, _)| !is_village || replica.is_member(author));
                BTreeMap::from_iter(authors.map(|(author, element)| (*author, *element)))
            };
            !is_whole && in_scope(small.replica()) != in_scope(engine.replica())
        })?;
        Some((Invariant::Convergence, format!("node {other} differs from {first} in its scope")))
    }

    /// Finds an author with contradicting entries on honest disks, at least one of them still being
    /// relayed, but no double-spend proof.
    fn find_unproven_cheat(&self, honest: &[u32], proven: &[AuthorId]) -> Option<AuthorId> {
        let network = self.network.id();
        let mut claims: BTreeMap<AuthorId, BTreeMap<Hash, (Claim, bool)>> = BTreeMap::new();
        for node in honest {
            let image = self.nodes[*node as usize].device.disk.image();
            for (key, item) in image.every_item() {
                let Key::Entry(author, id) = *key else { continue };
                if !proven.contains(&author)
                    && let Ok(Item::Entry(entry)) = Item::decode(&network, item)
                {
                    let claim = Claim::of(entry.header(), id);
                    if let Some(open) = self.is_undecided(honest, &author, &claim) {
                        claims.entry(author).or_default().insert(id, (claim, open));
                    }
                }
            }
        }
        let contradicts = |claims: &BTreeMap<Hash, (Claim, bool)>| {
            let mut open = claims.values().filter(|(_, open)| *open);
            open.any(|(one, _)| claims.values().any(|(other, _)| one.contradicts(other)))
        };
        claims.into_iter().find(|(_, claims)| contradicts(claims)).map(|(author, _)| author)
    }

    /// Whether a log entry still awaits its bank's decision, or `None` if no honest node would
    /// relay it. That happens if its sequence number is too far ahead or its grant has expired;
    /// only its payee then stores it.
    fn is_undecided(&self, honest: &[u32], author: &AuthorId, claim: &Claim) -> Option<bool> {
        let admitted = honest.iter().filter_map(|node| {
            let device = &self.nodes[*node as usize].device;
            let engine = device.engine.as_ref()?;
            let (known, replica) = (engine.author(author, &device.disk)?, engine.replica());
            let outcome = known.checkpoint().and_then(|it| it.outcome(claim.sequence(), &claim.id));
            match known.admits(replica.trust(), replica.bank_time(author.bank), claim) {
                // A debt is still relayed, but the bank has it.
                Err(Refusal::Disputed) if outcome.is_some() => Some(false),
                Err(Refusal::MissingGrant | Refusal::BeyondWindow) => None,
                admitted => Some(admitted != Err(Refusal::Decided)),
            }
        });
        admitted.max()
    }

    /// Describes the items that node `one` stores and node `other` lacks.
    fn difference(&self, one: u32, other: u32) -> impl Iterator<Item = String> {
        let keys = |node: u32| -> BTreeSet<Key> {
            let device = &self.nodes[node as usize].device;
            let engine = device.engine.as_ref();
            engine.map(|engine| engine.keys(&device.disk)).into_iter().flatten().collect()
        };
        let (held, lacking) = (keys(one), keys(other));
        held.into_iter()
            .filter(move |key| !lacking.contains(key))
            .map(move |key| format!("{one} has {key:?}"))
    }

    /// Whether a node can learn a payment's outcome only by syncing directly with its bank, which a
    /// later phase checks. After the claim deadline, a gateway sends relays no outcome.
    fn learns_only_from_bank(&self, known: &ObservedPayment) -> bool {
        self.scenario.visits && self.claims_are_over(known)
    }

    /// Checks that an honest payer's payment is settled or owed (invariant I2), and that each party
    /// selected by `must_know` has the outcome. After its claim deadline, a payment must reach the
    /// bank only if it `is_presented` by a party. Returns the violation, if any.
    pub(super) fn unsettled(
        &self,
        id: &Hash,
        known: &ObservedPayment,
        is_presented: bool,
        must_know: impl Fn(u32) -> bool,
    ) -> Option<(Invariant, String)> {
        let payer = known.payer?;
        // A payment that existed only on a lost phone is lost with it.
        let key_of = |node: u32| self.nodes[node as usize].identities.last().map(|it| it.author());
        let kept = key_of(payer);
        let accepted =
            known.accepted_by.is_some() && known.accepted_by == known.payee.and_then(key_of);
        let has_copy = accepted || known.signed && kept == Some(known.author);
        let other_books = self.truth.compromised.contains(&known.author.bank);
        if !has_copy || !known.is_payment || other_books || self.is_rolled_back(known, id) {
            return None;
        }
        let unsettled = |what: &str| Some((Invariant::NoLoss, format!("payment {id} {what}")));
        match self.outcome(&known.author, id) {
            None if !is_presented && self.claims_are_over(known) => return None,
            None => return unsettled("has not reached its bank"),
            Some(Outcome::Settled) => {}
            Some(Outcome::Returned | Outcome::RejectedRefused) if self.may_refuse(known) => {}
            Some(Outcome::RejectedFrozen) if kept != Some(known.author) => {}
            Some(Outcome::Contested | Outcome::RejectedLate)
                if self.reached_late(&known.author, id)
                    && self.is_owed_or_denied(&known.author, id) => {}
            // Once the payer's key has been copied, a denied debt counts as a double spend's.
            Some(Outcome::RejectedUncovered)
                if !self.is_honest_key(&known.author)
                    && self.reached_late(&known.author, id)
                    && self.is_owed_or_denied(&known.author, id) => {}
            Some(outcome) => return unsettled(&format!("is {outcome:?}")),
        }
        let open = |node: u32| {
            let device = &self.nodes[node as usize].device;
            let engine = device.engine.as_ref()?;
            let view = engine.payment(id, &device.disk)?;
            let open = matches!(
                view.state,
                PaymentState::Signed | PaymentState::Delivered | PaymentState::Received
            );
            // A later grant that came without its checkpoint makes relays drop the entry. The phone
            // then learns the outcome with its next entry, or at the visit that a later phase checks.
            let author = engine.author(&known.author, &device.disk);
            let is_dropped = author.is_some_and(|it| {
                let carried_from = |to: u32| to.saturating_sub(CARRY_WINDOW - 1);
                it.grants().any(|grant| view.sequence < carried_from(grant.carry_to))
            });
            let can_wait = node == payer && is_dropped && !is_presented && self.scenario.visits;
            (open && !can_wait).then_some(view.state.word())
        };
        let payee = known.payee.filter(|_| accepted);
        let nodes = [(kept == Some(known.author)).then_some(payer), payee];
        for node in nodes.into_iter().flatten().filter(|node| must_know(*node)) {
            if let Some(word) = open(node).filter(|_| self.nodes[node as usize].is_honest()) {
                return unsettled(&format!("is decided, and {word} at node {node}"));
            }
        }
        None
    }

    /// Whether the payee could have signed a refusal of this payment: it did refuse, is unknown or
    /// dishonest, or had its key cloned.
    pub(super) fn may_refuse(&self, known: &ObservedPayment) -> bool {
        known.refused || known.payee.is_none_or(|payee| !self.has_only_honest_keys(payee))
    }

    /// Whether a node is honest, and none of the keys that it has had was copied.
    pub(in super::super) fn has_only_honest_keys(&self, node: u32) -> bool {
        let at = &self.nodes[node as usize];
        at.is_honest() && at.identities.iter().all(|it| self.is_honest_key(&it.author()))
    }

    /// Returns the bank's durable decision on an entry.
    fn outcome(&self, author: &AuthorId, id: &Hash) -> Option<Outcome> {
        let at = self.hosts.iter().position(|host| host.number == author.bank)?;
        self.truth.books.get(at)?.outcomes.get(id).copied()
    }

    /// Whether the claim deadline of the payment's grant has passed.
    fn claims_are_over(&self, known: &ObservedPayment) -> bool {
        let host = self.hosts.iter().find(|host| host.number == known.author.bank);
        let bank = host.and_then(|host| host.bank.as_ref());
        let grant = bank.and_then(|bank| bank.grant(&known.author.key, known.serial));
        let now = u64::from(START) + self.now_ms() / 1000;
        grant.is_some_and(|grant| now >= u64::from(grant.grant.claim_until))
    }

    /// Whether an entry reached its bank after its grant's claim deadline.
    fn reached_late(&self, author: &AuthorId, id: &Hash) -> bool {
        let late = || {
            let at = self.hosts.iter().position(|host| host.number == author.bank)?;
            let received = *self.truth.books.get(at)?.received.get(id)?;
            let bank = self.hosts[at].bank.as_ref()?;
            let serial = bank.entry(id)?.claim.serial;
            let grant = bank.grant(&author.key, serial)?;
            Some(received >= u64::from(grant.grant.claim_until))
        };
        late().unwrap_or(false)
    }

    /// Advances time past all claim deadlines, closes all double-spend reviews, and runs the final
    /// journal checks.
    pub(in super::super) fn end_claims(&mut self) {
        for node in 0..self.nodes.len() as u32 {
            self.cut_links(node);
        }
        // Syncing with the last phones may have halted a bank restored from a backup, so run any
        // pending operator recovery.
        for bank in 0..self.hosts.len() as u32 {
            if self.hosts[bank as usize].operator_called {
                self.recover_halted_bank(bank);
            }
        }
        let minutes = u64::from(self.scenario.expiry_minutes + self.scenario.claim_minutes);
        let days = self.scenario.ways.terms.map_or(0, |terms| u64::from(terms.days));
        let wait_ms = 60_000 * minutes + (9 + days / 2) * 24 * 3_600_000;
        self.submit_withheld_items();
        for _ in 0..3 {
            self.schedule.clear();
            self.skip_idle_time(wait_ms);
            for bank in 0..self.hosts.len() as u32 {
                self.send_to_bank(bank, Input::Tick);
                self.return_paid_out_sales(bank);
                let open = self.hosts[bank as usize].bank.iter().flat_map(|bank| bank.cases());
                let open: Vec<_> = open.filter(|(_, case)| case.closed.is_none()).collect();
                let open: Vec<_> = open.into_iter().map(|(author, _)| *author).collect();
                for author in open {
                    self.send_to_bank(bank, Input::CloseCase { author, denied: Vec::new() });
                }
                self.pay_out_reserves(bank, true);
                let told = self.hosts[bank as usize].sync();
                self.check_committed(bank, &told);
            }
            self.submit_withheld_items();
        }
        for bank in 0..self.hosts.len() as u32 {
            self.decide_held_debts(bank, true);
        }
        self.check_loans(false);
        for bank in 0..self.hosts.len() as u32 {
            self.write_off_advances(bank);
            let told = self.hosts[bank as usize].sync();
            self.check_committed(bank, &told);
        }
        for bank in 0..self.hosts.len() {
            if let Some((invariant, what)) = self.final_journal_violation(bank) {
                self.report_violation(invariant, format!("bank {bank}: {what}"));
            }
        }
    }

    fn final_journal_violation(&self, at: usize) -> Option<(Invariant, String)> {
        let host = &self.hosts[at];
        let bank = host.bank.as_ref()?;
        let mut replayed = Bank::new(self.network.clone(), host.number, Profile::default())?;
        for event in host.events() {
            if let Err(error) = replayed.apply(event) {
                let what = format!("event {} does not follow: {error}", event.number);
                return Some((Invariant::Durable, what));
            }
        }
        if replayed.snapshot() != bank.snapshot() {
            return Some((Invariant::Durable, "its events replay to another state".into()));
        }
        let books = self.truth.books.get(at)?;
        if !books.missing_operations.is_empty() {
            let what = format!("lacks {} operations of its file", books.missing_operations.len());
            return Some((Invariant::Durable, what));
        }
        let audited = Auditor::clone(&books.auditor).finish();
        if let Some(finding) = audited.findings.first() {
            return Some((Invariant::Conservation, finding.to_string()));
        }
        for row in bank.books().trial_balance() {
            let held = audited.balances.get(&(row.account, row.currency)).copied().unwrap_or(0);
            if held != row.balance {
                let what =
                    format!("{} is {} and adds up to {held}", row.account.label(), row.balance);
                return Some((Invariant::Conservation, what));
            }
        }
        for (id, entry) in bank.open_entries() {
            match entry.standing {
                EntryStatus::Decided(_) | EntryStatus::HeaderOnly => {}
                EntryStatus::Contested if bank.unpaid_entry(id).is_some() => {}
                standing => {
                    return Some((Invariant::NoLoss, format!("entry {id} stays {standing:?}")));
                }
            }
        }
        let payments = self.truth.payments.iter();
        let own = payments.filter(|(_, known)| known.author.bank == host.number);
        let lost = own.clone().find_map(|(id, known)| self.loss_violation(bank, id, known));
        lost.or_else(|| {
            own.clone().find_map(|(id, known)| {
                let why = self.should_be_paid(at, id, known)?;
                Some((Invariant::PaidInTime, format!("accepted payment {id} {why}")))
            })
        })
    }

    /// Checks at the end of the run that a payment accepted by an honest payee was paid (invariant
    /// I2), if it reached the bank in time and precedes all of its payer's double spends.
    fn loss_violation(
        &self,
        bank: &Bank,
        id: &Hash,
        known: &ObservedPayment,
    ) -> Option<(Invariant, String)> {
        let payee_honest = known.payee.is_some_and(|it| self.nodes[it as usize].is_honest());
        let taken_back = self.is_rolled_back(known, id);
        if known.accepted_by.is_none() || !known.is_payment || !payee_honest || taken_back {
            return None;
        }
        let entry = bank.entry(id)?;
        if entry.standing == EntryStatus::HeaderOnly {
            return None;
        }
        let key = &known.author.key;
        let case = bank.cases().get(key);
        let lowest = case.and_then(|case| case.lowest.get(&entry.claim.serial));
        let above = lowest.is_some_and(|lowest| entry.claim.spent_total > *lowest);
        let frozen = bank.authors().get(key).is_some_and(|author| author.freeze.is_some());
        match self.outcome(&known.author, id) {
            Some(Outcome::Settled) => None,
            Some(Outcome::Contested | Outcome::RejectedLate)
                if self.reached_late(&known.author, id)
                    && self.is_owed_or_denied(&known.author, id) =>
            {
                None
            }
            Some(Outcome::RejectedUncovered) if above => None,
            Some(Outcome::Contested | Outcome::RejectedUncovered)
                if (above || self.reached_late(&known.author, id))
                    && self.is_owed_or_denied(&known.author, id) =>
            {
                None
            }
            // The rogue instance of a compromised bank settled the payment, so it counts as on
            // time, but the real bank had already released the payer's reserved funds.
            Some(Outcome::RejectedUncovered)
                if self.truth.compromised.contains(&known.author.bank)
                    && self.reached_late(&known.author, id) =>
            {
                None
            }
            // A cheat hid the payment from the bank, and the absent payee disclosed it too late. The
            // auditor checks the deadline.
            Some(Outcome::RejectedUnopened) if known.payer.is_none() && self.slept_ms > 0 => None,
            Some(Outcome::RejectedFrozen) if frozen => None,
            Some(Outcome::Returned | Outcome::RejectedRefused) if self.may_refuse(known) => None,
            outcome => {
                let what = format!("accepted payment {id} ends as {outcome:?}");
                Some((Invariant::NoLoss, what))
            }
        }
    }
}

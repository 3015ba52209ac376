//! Derives payments and faults from a seed, and injects the faults into the simulated providers.

use super::Counts;
use super::site::Site;
use crate::external::Providers;
use hundi_kit::process::Process;
use hundi_rails::simulator::Behaviour::{self, *};
use hundi_rails::simulator::{Call, CallKind, SimulatedPayment};
use hundi_seeded::SeededRng;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};

pub const RUNS_PER_BATCH: u64 = 25;
pub const ROUNDS: usize = 4;

pub const BEHAVIOURS: [Behaviour; 9] =
    [Normal, StayPending, Fail, Reject, LoseRequest, LoseReply, Delay, Garbage, WrongAmount];
pub const KINDS: [Kind; 7] = {
    use Kind::*;
    [Withdrawal, Airtime, Qr, ConvertedQr, Deposit, Collection, Exchange]
};
pub const WEBHOOK_FAULTS: [WebhookFault; 6] = {
    use WebhookFault::*;
    [Prompt, Lost, Late, Duplicate, Lying, Forged]
};

/// A deterministic PRNG, seeded by a number and a purpose string.
pub fn derive_rng(seed: u64, purpose: &str) -> SeededRng {
    SeededRng::from_key(*blake3::hash(format!("{seed} {purpose}").as_bytes()).as_bytes())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Withdrawal,
    Airtime,
    Qr,
    ConvertedQr,
    Deposit,
    Collection,
    Exchange,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WebhookFault {
    Prompt,
    Lost,
    Late,
    Duplicate,
    /// A correctly authenticated webhook that reports the opposite of the real outcome.
    Lying,
    Forged,
}

/// How the customer uses the provider's checkout page for a deposit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checkout {
    Paid,
    PaidTwice,
    PaidAfterExpiry,
    Abandoned,
}

/// One payment and its faults.
#[derive(Clone, Debug)]
pub struct Plan {
    pub seed: u64,
    pub kind: Kind,
    /// The amount in minor units. Unique within a batch, so that it identifies the payment under
    /// any reference.
    pub minor: u64,
    pub allows_fallback: bool,
    pub is_sent_twice: bool,
    /// How providers handle the payment's first submissions, across all rails. Later submissions
    /// are handled normally.
    pub submits: Vec<Behaviour>,
    /// How providers handle the payment's first status queries.
    pub queries: Vec<Behaviour>,
    pub webhook: WebhookFault,
    pub checkout: Checkout,
    /// Whether the payment eventually succeeds if its provider leaves it pending.
    pub settles_as_paid: bool,
}

impl Plan {
    pub fn new(seed: u64, round: usize) -> Self {
        use Checkout::*;
        let mut rng = derive_rng(seed, &format!("round {round}"));
        // Any 63 consecutive payments cover every pair of payment kind and first provider
        // behaviour.
        let number = usize::try_from(seed % 63).unwrap() * ROUNDS + round;
        let kind = KINDS[number % KINDS.len()];
        let mut submits = vec![BEHAVIOURS[number % BEHAVIOURS.len()]];
        submits.extend((0..rng.index(4)).map(|_| rng.one_of(&BEHAVIOURS)));
        // Most faults prevent a deposit from getting a checkout page, so give half of the deposits
        // no submission faults.
        if kind == Kind::Deposit && rng.index(2) == 0 {
            submits.clear();
        }
        let queries = (0..rng.index(4)).map(|_| rng.one_of(&BEHAVIOURS)).collect();
        let slot = seed % RUNS_PER_BATCH * ROUNDS as u64 + round as u64;
        Self {
            seed,
            kind,
            minor: 500 * slot + if kind == Kind::Deposit { 100_000 } else { 10_000 },
            allows_fallback: rng.index(3) > 0,
            is_sent_twice: rng.index(4) == 0,
            submits,
            queries,
            webhook: rng.one_of(&WEBHOOK_FAULTS),
            checkout: rng.one_of(&[Paid, Paid, PaidTwice, PaidAfterExpiry, Abandoned]),
            settles_as_paid: rng.index(2) == 0,
        }
    }

    /// Returns the amount that the provider moves, in minor units. For a deposit, this includes the
    /// 1.4 % fee.
    pub fn rail_minor(&self) -> u64 {
        if self.kind == Kind::Deposit { self.minor * 1_014 / 1_000 } else { self.minor }
    }

    /// Returns the payee's account number, phone number or merchant ID.
    pub fn destination(&self) -> String {
        match self.kind {
            Kind::Withdrawal => format!("0690{}1", self.minor),
            Kind::Airtime => format!("+2348031{}1", self.minor),
            _ => format!("2014{}W", self.minor),
        }
    }

    /// Returns whether `payment`, from the bank's API, is this planned payment.
    pub fn is_of(&self, payment: &Value) -> bool {
        let field = if self.kind == Kind::ConvertedQr { "receive_minor" } else { "amount_minor" };
        (payment["receive_currency"] == "SGD") == (self.kind == Kind::ConvertedQr)
            && payment[field] == self.minor
    }

    /// Lists the providers' records of this payment, with their rails.
    pub fn at_providers(&self, providers: &Providers) -> Vec<(&'static str, SimulatedPayment)> {
        let named = providers.named().into_iter();
        let all = named.flat_map(|(rail, it)| it.payments().into_iter().map(move |it| (rail, it)));
        all.filter(|(_, it)| it.amount.minor == self.rail_minor()).collect()
    }
}

/// A SIGKILL while a provider handles a submission.
#[derive(Clone, Copy)]
pub struct Kill {
    /// The number of submissions to let through before the kill.
    pub countdown: usize,
    /// Whether the provider still executes the submission.
    pub is_after: bool,
}

#[derive(Default)]
struct Script {
    /// Remaining provider behaviours for submissions and for status queries, keyed by payment
    /// amount.
    queues: BTreeMap<u64, [Vec<Behaviour>; 2]>,
    amounts: BTreeMap<String, u64>,
    kill: Option<Kill>,
    misreported: BTreeSet<u64>,
}

/// The fault injection script that all simulated providers of a batch share.
pub struct Faults {
    script: Mutex<Script>,
    process: Arc<Mutex<Option<Process>>>,
    counts: Counts,
    pub has_killed: AtomicBool,
}

impl Faults {
    pub fn install<'a>(
        site: &Site,
        plans: impl Iterator<Item = &'a Plan>,
        counts: &Counts,
    ) -> Arc<Self> {
        let queues = plans.map(|it| (it.rail_minor(), [it.submits.clone(), it.queries.clone()]));
        let faults = Arc::new(Self {
            script: Mutex::new(Script { queues: queues.collect(), ..Script::default() }),
            process: Arc::clone(&site.process),
            counts: counts.clone(),
            has_killed: AtomicBool::new(false),
        });
        for (_, simulator) in site.providers.named() {
            let faults = Arc::clone(&faults);
            simulator.set_script(move |call| faults.decide(call));
        }
        faults
    }

    pub fn arm(&self, kill: Option<Kill>) {
        self.script.lock().unwrap().kill = kill;
    }

    pub fn stop(&self) {
        self.script.lock().unwrap().queues.clear();
    }

    /// Registers an incoming payment's reference for fault injection, since the bank never submits
    /// it. Drops `WrongAmount` faults, because the provider is the bank's only source for the
    /// amount.
    pub fn announce(&self, reference: &str, minor: u64) {
        let mut script = self.script.lock().unwrap();
        script.amounts.insert(reference.to_owned(), minor);
        script.queues.get_mut(&minor).unwrap()[1].retain(|it| *it != WrongAmount);
    }

    /// Returns whether a provider may permanently report a wrong amount for this payment.
    pub fn is_misreported(&self, plan: &Plan) -> bool {
        self.script.lock().unwrap().misreported.contains(&plan.rail_minor())
    }

    fn decide(&self, call: &Call) -> Behaviour {
        let (mut script, is_submit) = (self.script.lock().unwrap(), call.kind == CallKind::Submit);
        let Some(reference) = &call.reference else { return Normal };
        if let Some(minor) = call.amount_minor {
            script.amounts.insert(reference.clone(), minor);
        }
        match script.kill.as_mut().filter(|_| is_submit) {
            Some(&mut Kill { countdown: 0, is_after }) => {
                (script.kill, *self.process.lock().unwrap()) = (None, None);
                self.has_killed.store(true, SeqCst);
                let moment = if is_after { "after" } else { "before" };
                self.counts.add(format!("kill: {moment} the provider executes"));
                return if is_after { Normal } else { LoseRequest };
            }
            Some(kill) => kill.countdown -= 1,
            None => {}
        }
        let Some(&minor) = script.amounts.get(reference) else { return Normal };
        let queue = script.queues.get_mut(&minor).map(|it| &mut it[usize::from(!is_submit)]);
        let Some(queue) = queue.filter(|it| !it.is_empty()) else { return Normal };
        let behaviour = queue.remove(0);
        if is_submit && behaviour == WrongAmount {
            script.misreported.insert(minor);
        }
        self.counts.add(format!("{}: {behaviour:?}", if is_submit { "submit" } else { "query" }));
        behaviour
    }
}

//! A seeded month with lost replies, approvals, transfers undone by a teller, an outage and restores.
//! Savings plus wallets stay constant, and the core's general ledger ends up agreeing with the books.

use super::general_ledger::assert_hledger_equals_trial_balance;
use super::{FRONTS, Front, SAVINGS, link, rail, start_core, transfer};
use crate::client::Api;
use crate::counter::PASSWORD;
use crate::events::text;
use crate::external::seeded::site::{Loss, Site};
use crate::external::{FUNDS, path, reference};
use crate::gateway::{DAY, audited, balance, midday_zone};
use crate::policy::new_key;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::{Behaviour, CoreSimulator};
use hundi_seeded::SeededRng;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const MEMBERS: u32 = 4;
const CODES: [(&str, &str); 4] =
    [("cash", "1100"), ("settlement", "1200"), ("customer", "2100"), ("other", "2999")];
const FAULTS: [Behaviour; 4] =
    [Behaviour::LoseReply, Behaviour::LoseRequest, Behaviour::Delay, Behaviour::Garbage];
/// Steps of half a minute in which all transfers must end. Each waits for the gateway's answers.
const STEPS_MAX: u32 = 60;
/// Steps of a quarter of an hour, eight days in all, in which every undone transfer must be found.
const REREADS_MAX: u32 = 8 * 96;
const UNKNOWN: &str = "does not know this reference";

struct Month {
    site: Site,
    core: CoreSimulator,
    rng: SeededRng,
    accounts: Vec<String>,
}

impl Month {
    fn start(front: Front, seed: u64) -> Self {
        let clock = Clock::movable();
        let core = start_core(&clock);
        core.set_old_fineract(seed % 2 == 1);
        let mut more =
            rail(&core, front) + "[general_ledger]\npost = true\n[general_ledger.accounts]\n";
        for (name, code) in CODES {
            core.add_ledger_account(code);
            more += &format!("{name} = {code:?}\n");
        }
        more += &format!("'provider:core' = {:?}\n", CoreSimulator::CLEARING_ACCOUNT);
        let site = Site::new(clock, &more, true);
        let accounts =
            Vec::from_iter((0..MEMBERS).map(|it| site.customer(it, &["INR"]).accounts.remove(0)));
        for (number, account) in accounts.iter().enumerate() {
            link(&site.staff(), &core, account, &format!("10000{number}"));
        }
        Self { site, core, rng: SeededRng::with_stream(seed, 0), accounts }
    }

    fn log_in(&self, number: u32) -> Api {
        let phone = format!("+234803{:07}", 5_550_001 + number);
        let session =
            self.site.public.ok("/v1/logins", &json!({ "phone": phone, "password": PASSWORD }));
        self.site.public.with_token(text(&session["token"]))
    }

    fn pass(&self, seconds: u64) {
        let seconds = u32::try_from(seconds).unwrap();
        self.site.clock.offset().unwrap().advance(seconds);
        self.site.try_advance(seconds);
    }

    fn today(&self) -> String {
        midday_zone().moment(self.site.clock.now())[..10].to_owned()
    }

    /// Makes a few transfers and a wallet payment, which never waits for the core.
    fn trade(&mut self) {
        let number = self.rng.index(self.accounts.len());
        let member = self.log_in(u32::try_from(number).unwrap());
        for direction in ["from_savings", self.rng.one_of(&["from_savings", "to_savings"])] {
            let (status, answer) = transfer(&member, direction, self.rng.between(1, 20_000));
            assert!([200, 202].contains(&status), "{answer}");
        }
        let to = &self.accounts[(number + 1) % self.accounts.len()];
        let sale = json!({ "to": to, "amount_minor": self.rng.between(1, 5_000) });
        assert_eq!(member.move_by(&new_key(), "/v1/payments", &sale).1["status"], "succeeded");
    }

    /// Lets minutes pass until no transfer is open. Staff fail those under review that the core lacks.
    fn settle(&mut self) {
        for _ in 0..STEPS_MAX {
            self.core.release_delayed();
            self.core.decide_all(self.rng.percent(70));
            let mut open = self.site.payments();
            open.retain(|it| it["status"] == "pending" || it["status"] == "needs_review");
            self.pass(31);
            let staff = self.site.staff();
            for it in &open {
                let act = |verb, body| staff.post(&format!("{}/{verb}", path(it)), &body).1;
                let now = act("refresh", json!({}));
                let is_unknown =
                    now["provider_message"].as_str().is_some_and(|it| it.ends_with(UNKNOWN));
                if now["status"] == "needs_review" && is_unknown {
                    act("resolve", json!({ "outcome": "failed" }));
                }
            }
            if open.is_empty() {
                return;
            }
        }
        let open = self.site.payments().into_iter().filter(|it| it["status"] != "succeeded");
        panic!("transfers stay open on {}: {:#}", self.today(), Value::from_iter(open));
    }

    /// Undoes the latest transfer that has succeeded.
    fn undo(&self) -> bool {
        let paid = self.site.payments().into_iter().find(|it| it["status"] == "succeeded");
        paid.is_some_and(|it| self.core.undo(reference(&it)))
    }

    fn play(&mut self, day: u64) {
        let (is_down, mut faults) =
            ((10..12).contains(&day), SeededRng::with_stream(self.rng.below(1 << 32), 1));
        self.core.set_down(is_down);
        self.core.set_closing(day % 7 == 3);
        self.core.set_approvals(day % 5 == 1);
        self.core.set_script(move |_| {
            if faults.percent(20) { faults.one_of(&FAULTS) } else { Behaviour::Normal }
        });
        if day % 9 == 5 {
            self.site.back_up();
        }
        self.trade();
        match day {
            6 => self.site.recover(Loss::CustomerDatabase),
            15 | 24 => self.site.recover(Loss::Disk),
            _ => {}
        }
        self.core.set_closing(false);
        self.core.set_script(|_| Behaviour::Normal);
        // On some days, open transfers cross midnight.
        if !is_down && day % 4 != 1 {
            self.settle();
        }
        if day % 6 == 2 {
            assert!(self.undo());
        }
        self.close_day();
    }

    fn close_day(&self) {
        let day = self.today();
        self.pass(DAY);
        self.site.staff().ok(&format!("/v1/days/{day}/close"), &json!({}));
    }
}

fn run(front: Front, seed: u64) {
    let mut month = Month::start(front, seed);
    let first = month.today();
    month.log_in(0).ok("/v1/savings/sweep", &json!({ "keep_minor": FUNDS }));
    (0..30).for_each(|day| month.play(day));
    month.log_in(0).ok("/v1/savings/sweep", &json!({ "keep_minor": null }));
    month.core.set_approvals(false);
    month.settle();
    // Rereading finds the last undone transfer within a week.
    let (staff, clearing) = (month.site.staff(), CoreSimulator::CLEARING_ACCOUNT);
    let total = |month: &Month| {
        let wallets = month.accounts.iter().map(|it| balance(&staff, it));
        wallets.chain((0..MEMBERS).map(|it| month.core.balance(&format!("10000{it}")))).sum::<u64>()
    };
    month.close_day();
    let mut steps = 0;
    wait_for("savings plus wallets to be as at the start", || {
        month.pass(901);
        steps += 1;
        assert!(
            steps < REREADS_MAX,
            "{front:?}, seed {seed}: the total is {}, not {}. Cases: {}\nTransfers: {}",
            total(&month),
            u64::from(MEMBERS) * (FUNDS + SAVINGS),
            staff.read("/v1/rail-cases?rail=core"),
            Value::from_iter(month.site.payments())
        );
        (total(&month) == u64::from(MEMBERS) * (FUNDS + SAVINGS)).then_some(())
    });
    let last = month.today();
    month.close_day();
    wait_for("an empty clearing account and no open case", || {
        month.pass(31);
        staff.post("/v1/general-ledger/post", &json!({}));
        let cases = staff.read("/v1/rail-cases?status=open&rail=core");
        (month.core.ledger_balance(clearing, "INR") == 0 && cases["cases"] == json!([]))
            .then_some(())
    });
    let wallets: u64 = month.accounts.iter().map(|it| balance(&staff, it)).sum();
    assert_eq!(month.core.ledger_balance("2100", "INR"), wallets.cast_signed());
    assert_hledger_equals_trial_balance(&staff, &format!("{first}_{last}"));
    audited(&staff);

    let mut counts = BTreeMap::<String, u32>::new();
    for it in month.site.payments() {
        let step = if it["steps"] == Value::Array(Vec::new()) { "" } else { " by a teller" };
        *counts
            .entry(format!("{} {}{step}", text(&it["type"]), text(&it["status"])))
            .or_default() += 1;
    }
    println!("{front:?}, seed {seed}: {counts:?}, {} daily entries", month.core.entries().len());
    assert!(
        counts.keys().all(|it| it.contains("succeeded") || it.contains("failed")),
        "{counts:?}"
    );
    assert!(counts.keys().any(|it| it.ends_with("teller")), "{counts:?}");
}

#[test]
#[ignore = "long: needs hledger"]
fn savings_plus_wallets_stay_constant_for_a_month() {
    let seed = std::env::var("HUNDI_EXTERNAL_SEED").map_or(1, |it| it.parse().unwrap());
    FRONTS.into_iter().for_each(|front| run(front, seed));
}

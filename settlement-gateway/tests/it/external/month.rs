//! A seeded month of external payments, after which the books equal the providers' balances, an
//! independent model of the customers' balances, and the posting file.

use super::books::{Balances, booking, debits, open_checkout, refresh, trial_balance};
use super::codes::code;
use super::exchange::provide;
use super::{Bank, Customer, FUNDS, at_bank, behave, path, reference, withdrawal, write_rates};
use crate::events::text;
use crate::gateway::{DAY, advance, midday_zone, until};
use hundi_qr::Scheme;
use hundi_rails::simulator::Behaviour::{Fail, Normal, Reject};
use hundi_rails::simulator::Simulator;
use hundi_rails::{Money, Status};
use hundi_seeded::SeededRng;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::process::Command;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Deposit,
    /// A payout in one of the provider's three bands, by its largest amount in minor units.
    Payout(u64),
    Airtime,
    /// A code in ringgit, paid with ringgit.
    Code,
    /// A code in ringgit, paid with naira.
    CodeFromNaira,
    /// A code in Singapore dollars, paid with ringgit.
    CodeFromRinggit,
    Collection,
    Exchange,
}

/// What happens to a payment at its provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Paid,
    Rejected,
    Failed,
    /// Failed, and then paid from the provider's dashboard.
    Retried,
    Reversed,
    PartlyRefunded,
    /// Disputed, and then lost or won.
    Disputed(Status),
    ChargedBack,
    /// Charged back, and then won on appeal.
    Appealed,
}

/// The payments of one week, which each week shuffles.
const WEEK: [(Kind, Fate); 21] = {
    use {Fate::*, Kind::*};
    [
        (Deposit, Paid),
        (Deposit, Reversed),
        (Deposit, PartlyRefunded),
        (Deposit, Disputed(Status::Succeeded)),
        (Deposit, Disputed(Status::Failed)),
        (Deposit, Appealed),
        (Payout(500_000), Paid),
        (Payout(5_000_000), Paid),
        (Payout(20_000_000), Paid),
        (Payout(500_000), Rejected),
        (Payout(5_000_000), Retried),
        (Payout(20_000_000), Reversed),
        (Airtime, Paid),
        (Airtime, Reversed),
        (Code, Failed),
        (Code, PartlyRefunded),
        (CodeFromNaira, PartlyRefunded),
        (CodeFromRinggit, Paid),
        (CodeFromRinggit, Reversed),
        (Collection, ChargedBack),
        (Exchange, Paid),
    ]
};
const PAYMENTS_PER_DAY: usize = 3;

/// Each weekday's movement: rail, currency, type, and whether staff book it.
const MOVEMENTS: [(&str, &str, &str, bool); 7] = [
    ("flutterwave", "NGN", "top_up", false),
    ("vtpass", "NGN", "top_up", true),
    ("instant", "SGD", "top_up", false),
    ("wallets", "MYR", "top_up", false),
    ("flutterwave", "NGN", "settlement", false),
    ("instant", "MYR", "settlement", false),
    ("flutterwave", "NGN", "settlement", true),
];
/// Paid into each regular customer's accounts, and the bank's exchange account, in minor units.
const AMPLE: u64 = 1_000_000_000;

/// A payment that a provider knows. Amounts are in minor units.
#[derive(Clone, Debug)]
struct Payment {
    rail: &'static str,
    reference: String,
    account: String,
    currency: &'static str,
    /// The amount that the provider moves, in its currency.
    whole: u64,
    /// What the payment adds to the account, without the fee of an outgoing one.
    change: i64,
    fee: i64,
}

/// An event at a provider.
#[derive(Clone, Copy, Debug)]
enum Event {
    Retry,
    Reversal,
    Refund(u64),
    /// A chargeback of the whole payment moves from the first status to the second.
    Chargeback(Status, Status),
}

struct Month<'a> {
    bank: &'a Bank,
    rng: SeededRng,
    /// The model: what each account owns, in minor units. Negative for a debt.
    owned: BTreeMap<String, i64>,
    /// The model's fee income by currency, in minor units.
    fees: BTreeMap<&'static str, i64>,
    /// Future events, with their day and whether their webhook may be lost.
    planned: Vec<(usize, Event, Payment, bool)>,
    /// How often each payment and movement has occurred.
    counts: BTreeMap<String, u32>,
}

impl<'a> Month<'a> {
    fn provider(&self, rail: &str) -> &'a Simulator {
        self.bank.providers.named().into_iter().find(|it| it.0 == rail).unwrap().1
    }

    fn today(&self) -> String {
        midday_zone().moment(self.bank.clock.now())[..10].to_owned()
    }

    fn open(&mut self, currencies: &[&str], more_minor: u64) -> Customer {
        let customer = self.bank.customer(currencies);
        for account in &customer.accounts {
            if more_minor > 0 {
                let body = json!({ "amount_minor": more_minor });
                self.bank.staff.ok(&format!("/v1/accounts/{account}/fund"), &body);
            }
            self.owned.insert(account.clone(), (FUNDS + more_minor).cast_signed());
        }
        customer
    }

    /// Does something at a provider, whose webhook is lost half the time if `may_be_lost`.
    fn at<T>(&mut self, rail: &str, may_be_lost: bool, act: impl FnOnce(&Simulator) -> T) -> T {
        let (provider, base) = (self.provider(rail), self.bank.public.base());
        let (url, is_lost) = (format!("{base}/v1/rails/{rail}/webhook"), self.rng.percent(50));
        provider.set_webhook_url((!(may_be_lost && is_lost)).then_some(url.as_str()));
        let done = act(provider);
        provider.set_webhook_url(None);
        done
    }

    fn credit(&mut self, account: &str, minor: i64) {
        *self.owned.get_mut(account).unwrap() += minor;
    }

    /// Enters a whole payment in the model, or takes it out if `sign` is -1.
    fn enter(&mut self, payment: &Payment, sign: i64) {
        let fee = if payment.change < 0 { payment.fee } else { 0 };
        self.credit(&payment.account, sign * (payment.change - fee));
        *self.fees.entry(payment.currency).or_default() += sign * payment.fee;
    }

    fn deposit(&mut self, customer: &Customer, minor: u64) -> (Payment, Value) {
        let shown = open_checkout(customer, minor);
        let fee = (minor * 14 / 1_000).min(200_000);
        let payment = Payment {
            rail: "flutterwave",
            reference: reference(&shown).to_owned(),
            account: customer.accounts[0].clone(),
            currency: "NGN",
            whole: minor + fee,
            change: minor.cast_signed(),
            fee: fee.cast_signed(),
        };
        assert!(self.at(payment.rail, true, |it| it.pay_checkout(&payment.reference, None)));
        self.enter(&payment, 1);
        (payment, shown)
    }

    fn collect(&mut self, customer: &Customer, minor: u64) -> Payment {
        let account = customer.accounts[1].clone();
        let shown = self.bank.staff.read(&format!("/v1/accounts/{account}"));
        let digits = text(&shown["number"]).replace(|it: char| !it.is_ascii_digit(), "");
        let (id, money) = (digits + "@sandbox", Money { currency: "MYR".to_owned(), minor });
        let reference = self.at("instant", true, |it| it.receive(&id, money));
        let (rail, currency, change) = ("instant", "MYR", minor.cast_signed());
        let payment = Payment { rail, reference, account, currency, whole: minor, change, fee: 0 };
        self.enter(&payment, 1);
        payment
    }

    /// Makes an outgoing payment. The model's prices come from the test bank's tariffs and rates:
    /// after the mark-up, a naira buys 0.0026 ringgit, and 3.2 ringgit buy 0.975 Singapore dollars.
    fn send(&mut self, customer: &Customer, (kind, fate): (Kind, Fate), minor: u64) -> Payment {
        let qr = |scheme, id| json!({ "type": "qr", "code": code(scheme, id, minor) });
        let in_naira = |sen: u64| (sen * 10_000).div_ceil(26);
        let (rail, from, mut quote, amount, total) = match kind {
            Kind::Payout(_) => {
                let fee = match minor {
                    0..=500_000 => 1_075,
                    500_001..=5_000_000 => 2_688,
                    _ => 5_375,
                };
                ("flutterwave", 0, withdrawal(minor), minor, minor + fee)
            }
            Kind::Airtime => {
                let body = json!({
                    "type": "airtime", "service": "mtn", "phone": "08031234567", "amount_minor": minor,
                });
                ("vtpass", 0, body, minor, minor)
            }
            Kind::Code => ("wallets", 1, qr(Scheme::Boost, "M123"), minor, minor + 12),
            Kind::CodeFromNaira => {
                ("wallets", 0, qr(Scheme::Boost, "M123"), in_naira(minor), in_naira(minor + 12))
            }
            _ => {
                let amount = (minor * 3_200).div_ceil(975);
                ("instant", 1, qr(Scheme::PayNow, "201403121W"), amount, amount)
            }
        };
        let (behaviour, status) = match fate {
            Fate::Rejected => (Reject, "failed"),
            Fate::Failed | Fate::Retried => (Fail, "failed"),
            _ => (Normal, "succeeded"),
        };
        quote["account"] = json!(customer.accounts[from]);
        behave(self.provider(rail), behaviour, Normal);
        let shown = customer.reaches(&customer.pay(&quote, false), status);
        behave(self.provider(rail), Normal, Normal);
        let payment = Payment {
            rail,
            reference: reference(&shown).to_owned(),
            account: customer.accounts[from].clone(),
            currency: ["NGN", "MYR"][from],
            whole: minor,
            change: -amount.cast_signed(),
            fee: (total - amount).cast_signed(),
        };
        self.enter(&payment, i64::from(behaviour == Normal));
        payment
    }

    /// Makes a payment on `day`, and plans its fate for no later than `last`.
    fn pay(&mut self, customer: &Customer, (kind, fate): (Kind, Fate), [day, last]: [usize; 2]) {
        *self.counts.entry(format!("{kind:?}: {fate:?}")).or_default() += 1;
        let minor = match kind {
            Kind::Deposit => self.rng.between(100, 20_000) * 1_000,
            Kind::Payout(max) => self.rng.between(max / 2, max),
            Kind::Airtime => self.rng.between(50, 5_000) * 100,
            _ => self.rng.between(2_000, 50_000),
        };
        let payment = match kind {
            Kind::Deposit => self.deposit(customer, minor).0,
            Kind::Collection => self.collect(customer, minor),
            Kind::Exchange => {
                let (from, to) = (&customer.accounts[0], &customer.accounts[1]);
                let quote =
                    json!({ "type": "exchange", "account": from, "to": to, "amount_minor": minor });
                customer.reaches(&customer.pay(&quote, false), "succeeded");
                self.credit(from, -minor.cast_signed());
                self.credit(to, (minor * 26 / 10_000).cast_signed());
                return;
            }
            _ => self.send(customer, (kind, fate), minor),
        };
        let [open, lost, won] = [Status::Pending, Status::Succeeded, Status::Failed];
        let events = match fate {
            Fate::Paid | Fate::Rejected | Fate::Failed => Vec::new(),
            Fate::Retried => vec![Event::Retry],
            Fate::Reversed => vec![Event::Reversal],
            Fate::PartlyRefunded => vec![Event::Refund(self.rng.between(1, minor - 1))],
            Fate::Disputed(end) => {
                vec![Event::Chargeback(open, open), Event::Chargeback(open, end)]
            }
            Fate::ChargedBack => vec![Event::Chargeback(open, lost)],
            Fate::Appealed => vec![Event::Chargeback(open, lost), Event::Chargeback(lost, won)],
        };
        let mut due = day;
        for event in events {
            due = last.min(due + self.rng.index(4));
            // A provider lists neither of these under the day on which it happens.
            let is_unlisted =
                matches!(event, Event::Reversal | Event::Chargeback(Status::Succeeded, _));
            self.planned.push((due, event, payment.clone(), due == day || !is_unlisted));
        }
    }

    fn happen(&mut self, event: Event, payment: &Payment, may_be_lost: bool) {
        let Payment { rail, reference, account, whole, change, .. } = payment;
        let is_done = self.at(rail, may_be_lost, |it| match event {
            Event::Retry => it.retry(reference),
            Event::Reversal => it.settle(reference, Status::Failed),
            Event::Refund(minor) => it.refund(reference, minor),
            Event::Chargeback(_, status) => it.chargeback(reference, *whole, status),
        });
        assert!(is_done, "{event:?} of {payment:?}");
        match event {
            Event::Retry | Event::Chargeback(Status::Succeeded, _) => self.enter(payment, 1),
            Event::Reversal | Event::Chargeback(_, Status::Succeeded) => self.enter(payment, -1),
            Event::Chargeback(..) => {}
            Event::Refund(minor) if *change > 0 => self.credit(account, -minor.cast_signed()),
            Event::Refund(minor) => {
                let share = (change.unsigned_abs() * minor).div_ceil(*whole);
                self.credit(account, share.cast_signed());
            }
        }
    }

    fn move_funds(&mut self, (rail, currency, kind, is_by_staff): (&str, &str, &str, bool)) {
        let (provider, minor) = (self.provider(rail), self.rng.between(1_000_000, 50_000_000));
        let money = Money { currency: currency.to_owned(), minor };
        *self.counts.entry(format!("{kind}: {rail}")).or_default() += 1;
        let reference =
            if kind == "top_up" { provider.top_up(money) } else { provider.pay_settlement(money) };
        if is_by_staff {
            let body = booking(rail, kind, minor.cast_signed(), &reference);
            self.bank.staff.ok("/v1/rail-bookings", &body);
        }
    }

    /// Has a new customer spend 4,000 NGN of a deposit, which is charged back on the second day.
    fn overspend(&mut self) -> (Customer, Value) {
        let customer = self.open(&["NGN"], 0);
        let (deposit, shown) = self.deposit(&customer, 500_000);
        refresh(&self.bank.staff, &shown);
        customer.reaches(&shown, "succeeded");
        self.send(&customer, (Kind::Payout(0), Fate::Paid), FUNDS + 400_000 - 2_688);
        let event = Event::Chargeback(Status::Pending, Status::Succeeded);
        self.planned.push((1, event, deposit, true));
        (customer, shown)
    }

    /// Reconciles and closes the day, and compares the customers' balances with the model.
    fn end_day(&self) {
        let (staff, day) = (&self.bank.staff, self.today());
        advance(staff, DAY);
        write_rates(&self.bank.dir, self.bank.clock.now(), "4");
        self.bank.act("/v1/rates/refresh");
        let reports = staff.ok("/v1/rail-reconciliations", &json!({ "day": day }));
        let reports = reports["reconciliations"].as_array().unwrap();
        assert!(reports.iter().all(|it| it["error"].is_null()), "{reports:?}");
        for (account, owned) in &self.owned {
            until(staff, &format!("/v1/accounts/{account}"), |it| {
                it["balance_minor"] == *owned.max(&0)
            });
        }
        self.bank.act(&format!("/v1/days/{day}/close"));
    }
}

/// Plays at least a week, checks the books, and returns the posting file of all days.
fn play(bank: &Bank, days: usize) -> String {
    let seed = std::env::var("HUNDI_EXTERNAL_SEED").map_or(0, |it| it.parse().unwrap());
    let (owned, fees, rng) = (BTreeMap::new(), BTreeMap::new(), SeededRng::new(seed));
    let mut month = Month { bank, rng, owned, fees, planned: Vec::new(), counts: BTreeMap::new() };
    println!("replay with HUNDI_EXTERNAL_SEED={seed}");
    let (staff, first, mut week) = (&bank.staff, month.today(), WEEK);
    let customers = [0; 2].map(|_| month.open(&["NGN", "MYR"], AMPLE));
    provide(bank, "MYR", AMPLE);
    let [(repaying, _), (defaulter, unpaid)] = [0; 2].map(|_| month.overspend());
    for day in 0..days {
        if day % 7 == 0 {
            month.rng.shuffle(&mut week);
        }
        for &payment in &week[day % 7 * PAYMENTS_PER_DAY..][..PAYMENTS_PER_DAY] {
            let customer = &customers[month.rng.index(customers.len())];
            month.pay(customer, payment, [day, days - 1]);
        }
        let due = Vec::from_iter(month.planned.extract_if(.., |it| it.0 == day));
        for (_, event, payment, may_be_lost) in due {
            month.happen(event, &payment, may_be_lost);
        }
        month.move_funds(MOVEMENTS[day % 7]);
        if day == 2 {
            assert_eq!(debits(staff, "NGN", ["customer_receivable"]), [800_000]);
            staff.ok(&format!("{}/steps", path(&unpaid)), &json!({ "type": "write_off" }));
            month.credit(&defaulter.accounts[0], 400_000);
        }
        if day == 2 || day == 4 {
            month.deposit(&repaying, 300_000);
        }
        month.end_day();
    }

    println!("{days} days");
    month.counts.iter().for_each(|(name, count)| println!("{count:>6} {name}"));
    for account in bank.act("/v1/rail-accounts/refresh")["accounts"].as_array().unwrap() {
        let (rail, currency) = (text(&account["rail"]), text(&account["currency"]));
        let (booked, held) = (&account["balance_minor"], month.provider(rail).balance(currency));
        println!("{rail} in {currency}: {booked} in the books, {held} at the provider");
        assert_eq!(*booked, held, "{account}");
        assert_eq!(account["reading"]["difference_minor"].as_i64().unwrap_or(0), 0, "{account}");
    }
    until(staff, "/v1/rail-cases?status=open", |it| it["cases"] == json!([]));
    for currency in ["NGN", "MYR", "SGD"] {
        for (rail, provider) in &bank.providers.named()[..4] {
            let [booked] = debits(staff, currency, [format!("provider:{rail}").as_str()]);
            assert_eq!(booked, provider.balance(currency), "{rail} in {currency}");
        }
        let accounts = [
            "house:external_payments",
            "held",
            "customer_receivable",
            "external_losses",
            "fee_income",
        ];
        let fees = month.fees.get(currency).copied().unwrap_or(0);
        let losses = if currency == "NGN" { 400_000 } else { 0 };
        assert_eq!(debits(staff, currency, accounts), [0, 0, 0, losses, -fees], "{currency}");
    }
    let file = staff.download(&format!("/v1/postings/{first}_{}.csv", month.today()));
    let file = String::from_utf8(file).unwrap();
    assert!(file.starts_with("date,account,debit,credit,"), "{}", &file[..100]);
    let postings = file.lines().skip(1).map(|line| {
        let cells = Vec::from_iter(line.split(','));
        (cells[cells.len() - 1], cells[1], parse_minor(cells[2]) - parse_minor(cells[3]))
    });
    let sums = add_up(postings);
    println!("{} postings, with these debit balances in minor units:", file.lines().count() - 1);
    sums.iter()
        .for_each(|((currency, account), minor)| println!("{minor:>14} {currency} {account}"));
    assert_eq!(sums, trial_balance(staff));
    file
}

/// Parses an amount with two decimals, or an empty cell.
fn parse_minor(cell: &str) -> i64 {
    if cell.is_empty() { 0 } else { cell.replace('.', "").parse().expect(cell) }
}

/// Adds up debits by currency and account. Like the trial balance, it has one line for all customers.
fn add_up<'a>(debits: impl Iterator<Item = (&'a str, &'a str, i64)>) -> Balances {
    let mut all = Balances::new();
    for (currency, account, minor) in debits {
        let account = if account.starts_with("customer:") { "customer" } else { account };
        *all.entry((currency.to_owned(), account.to_owned())).or_default() += minor;
    }
    all.retain(|_, minor| *minor != 0);
    all
}

#[test]
fn books_of_seeded_week_equal_providers_and_posting_file() {
    at_bank(|bank| drop(play(bank, 7)));
}

#[test]
#[ignore = "long: needs hledger"]
fn books_of_seeded_month_equal_providers_and_hledger() {
    at_bank(|bank| {
        let file = bank.dir.join("postings.csv");
        std::fs::write(&file, play(bank, 30)).unwrap();
        let rules = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/deploy/postings.csv.rules");
        let mut command = Command::new("hledger");
        command.env("LC_ALL", "C.UTF-8").arg("-f").arg(&file).args(["--rules-file", rules]);
        let output =
            command.args(["balance", "--no-total", "--layout=bare", "-O", "csv"]).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let report = String::from_utf8(output.stdout).unwrap().replace('"', "");
        let balances = report.lines().skip(1).map(|line| {
            let cells = Vec::from_iter(line.split(','));
            (cells[1], cells[0], parse_minor(cells[2]))
        });
        assert_eq!(add_up(balances), trial_balance(&bank.staff));
        println!("hledger reports:\n{report}");
    });
}

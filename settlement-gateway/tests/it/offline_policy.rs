//! Spending policies for offline payments: delegate keys, minors' phones and the review of their
//! payments.

use crate::client::Api;
use crate::desk::newcomers::join;
use crate::gateway::{
    DAY, Running, Setup, advance, at_a_bank, audited, balance, device, new_home, replica, until,
};
use hundi_gateway_runtime::config::rails::Rails;
use hundi_ledger::id::Serial;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_people::Person;
use serde_json::{Value, json};
use std::net::TcpListener;
use tempfile::NamedTempFile;

const FUNDS: u64 = 1_000_000;
const LIMIT: u64 = 10_000;
/// Key seeds of the three phones and of the first delegate key.
const ASHA: u8 = 11;
const RAVI: u8 = 12;
const SHOP: u8 = 13;
const KEY: u8 = 21;

/// A fixture of three customers: Asha supervises Ravi, who pays a shop.
#[derive(Clone)]
pub struct Family {
    bank: Api,
    public: Api,
    pub accounts: [String; 3],
    path: String,
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap()
}

pub fn caps(payment: u64, day: u64, offline: u64) -> Value {
    json!({ "payment_max_minor": payment, "day_max_minor": day, "offline_max_minor": offline })
}

impl Family {
    /// Creates the three customers. Only Asha's phone has an offline limit.
    pub fn new(bank: &Api, public: &Api) -> Self {
        let accounts = [("Asha", ASHA, LIMIT), ("Ravi", RAVI, 0), ("Shop", SHOP, 0)].map(
            |(name, seed, limit)| {
                let invited = bank.ok(
                    "/v1/invitations",
                    &json!({ "name": name, "limit_minor": limit, "fund_minor": FUNDS }),
                );
                let digits = join(bank, public, &invited, seed).2;
                bank.ok("/v1/invitations/confirm", &json!({ "digits": digits }))["account"]
                    .as_str()
                    .unwrap()
                    .to_owned()
            },
        );
        Self { bank: bank.clone(), public: public.clone(), accounts, path: String::new() }
    }

    fn signed(&self, seed: u8, path: &str, about: &str) -> (u16, Value) {
        let (phone, at) =
            (device(&self.bank, seed), number(&self.public.read("/v1/bank")["now_ms"]) / 1_000);
        let signature = phone.inquire(self.public.base(), about, at).to_string();
        let mut query =
            json!({ "author": phone.author.to_string(), "at": at, "signature": signature });
        if about != "login" {
            query["about"] = json!(about);
        }
        self.public.post(path, &query)
    }

    fn login(&self, seed: u8) -> Api {
        let (status, login) = self.signed(seed, "/v1/logins/device", "login");
        assert_eq!(status, 200, "{login}");
        self.public.with_token(login["token"].as_str().unwrap())
    }

    pub fn link(&mut self, kind: &str, policy: &Value) {
        let invited = self
            .login(ASHA)
            .ok(&format!("/v1/{kind}"), &json!({ "to": self.accounts[1], "policy": policy }));
        self.path = format!("/v1/{kind}/{}", invited["id"].as_str().unwrap());
        self.act(RAVI, "accept");
    }

    fn id(&self) -> &str {
        self.path.rsplit('/').next().unwrap()
    }

    fn act(&self, who: u8, action: &str) -> Value {
        self.login(who).ok(&format!("{}/{action}", self.path), &json!({}))
    }

    fn set_policy(&self, policy: &Value) -> Value {
        self.login(ASHA).ok(&format!("{}/policy", self.path), &json!({ "policy": policy }))
    }

    fn set_limit(&self, key: &Person) -> (u16, Value) {
        self.bank
            .post("/v1/limits", &json!({ "author": key.author.to_string(), "limit_minor": LIMIT }))
    }

    fn invitation(&self, who: u8) -> Value {
        let id = self.id();
        self.login(who).post(&format!("/v1/delegations/{id}/offline-key"), &json!({})).1
    }

    fn redeem(&self, invitation: &Value, seed: u8) -> Value {
        let secret = invitation["invitation"].as_str().unwrap_or_else(|| panic!("{invitation}"));
        join(&self.bank, &self.public, &json!({ "url": format!("#join={secret}") }), seed).1
    }

    pub fn enrol(&self) -> Person {
        assert_eq!(self.redeem(&self.invitation(RAVI), KEY), json!({ "confirmed": true }));
        device(&self.bank, KEY)
    }

    fn grants(&self, key: &Person) -> Value {
        self.bank.read(&format!("/v1/grants/{}", key.author))
    }

    /// Signs offline payments of up to `wanted` in total, using every valid grant. Returns the
    /// amount spent.
    fn spend(&self, key: &mut Person, wanted: u64, outbox: &mut Vec<Vec<u8>>) -> u64 {
        let (shop, mut spent) = (device(&self.bank, SHOP), 0);
        for grant in self.grants(key)["grants"].as_array().unwrap() {
            let serial = Serial(number(&grant["serial"]).try_into().unwrap());
            let minor = (number(&grant["limit_minor"]) - key.log.spent_total(serial).minor())
                .min(wanted - spent);
            if minor > 0 && key.log.last().is_none_or(|last| last.serial <= serial) {
                outbox.push(key.pay_under(serial.0, &shop, minor).item);
                spent += minor;
            }
        }
        spent
    }

    fn pay_offline(&self, key: &mut Person, minor: u64) {
        let mut outbox = Vec::new();
        assert_eq!(self.spend(key, minor, &mut outbox), minor);
        self.bank.submit(&outbox);
    }

    fn pay_online(&self, ravi: &Api, key: &str, minor: u64) -> bool {
        let mut order = json!({ "to": self.accounts[2], "amount_minor": minor });
        if self.path.contains("delegations") {
            order["delegation"] = json!(self.id());
        }
        ravi.move_by(key, "/v1/payments", &order).0 == 200
    }

    fn wait_for_spent(&self, minor: u64) -> Value {
        until(&self.login(ASHA), &self.path, |it| it["spent_today_minor"] == minor)
    }

    /// Sets Ravi's policy as a minor, which must allow 1,000 offline, and waits for his grants.
    pub fn allow_offline(&self, policy: &Value) {
        self.set_policy(policy);
        self.set_limit(&device(&self.bank, RAVI));
        until(&self.login(ASHA), &self.path, |it| it["offline"]["reserved_minor"] == 1_000);
    }

    /// Lets Ravi sign two payments, of which the second arrives after a new policy. Returns why his
    /// offline payments are stopped after each.
    pub fn stops_around_new_policy(&self, bank: &Api) -> [Value; 2] {
        let family = Self { bank: bank.clone(), ..self.clone() };
        let (mut phone, mut payments) = (device(bank, RAVI), [Vec::new(), Vec::new()]);
        for outbox in &mut payments {
            assert_eq!(family.spend(&mut phone, 500, outbox), 500);
        }
        bank.submit(&payments[0]);
        let first = family.wait_for_spent(500)["offline"]["stopped_for"].take();
        // The new policy must start in a later second than the grants.
        std::thread::sleep(std::time::Duration::from_secs(1));
        family.set_policy(&caps(2_000, 5_000, 1_000));
        bank.submit(&payments[1]);
        [first, family.wait_for_spent(1_000)["offline"]["stopped_for"].take()]
    }

    /// Asserts that the delegate key cannot act as Asha.
    pub fn assert_key_is_not_the_owners(&self, bank: &Api) {
        let family = Self {
            bank: bank.clone(),
            public: self.public.clone(),
            accounts: self.accounts.clone(),
            path: String::new(),
        };
        let key = device(bank, KEY);
        // Expect 401 instead of 403 if a restore has lost the key's enrolment.
        let refusal =
            if bank.get(&format!("/v1/grants/{}", key.author)).0 == 404 { 401 } else { 403 };
        assert_eq!(family.signed(KEY, "/v1/logins/device", "login").0, refusal);
        for query in [
            "",
            "/payments",
            "/requests",
            "/limit",
            "/vouchers",
            "/lost",
            "/contacts",
            "/push",
            "/integrity",
        ] {
            assert_eq!(
                family.signed(KEY, &format!("/v1/account{query}"), "").0,
                refusal,
                "{query}"
            );
        }
        let grant = json!({ "account": self.accounts[0], "author": key.author.to_string(), "limit_minor": 1 });
        assert_eq!(bank.post("/v1/grants", &grant).1["code"], "delegate-key");
        assert_eq!(family.set_limit(&key).1["code"], "delegate-key");
    }
}

fn run(test: impl FnOnce(Family)) {
    at_a_bank(|bank, public| test(Family::new(bank, &public)));
}

#[test]
fn only_delegate_can_enrol_offline_key_within_policy_caps() {
    run(|mut family| {
        family.link("delegations", &caps(2_000, 5_000, 0));
        assert_eq!(family.invitation(RAVI)["code"], "no-offline-limit");
        for (policy, limit) in
            [(caps(FUNDS, FUNDS, FUNDS), LIMIT), (caps(2_000, 5_000, 3_000), 2_000)]
        {
            assert_eq!(family.set_policy(&policy)["offline"]["limit_minor"], limit);
        }
        assert_eq!(family.invitation(ASHA)["code"], "not-spender");
        assert_eq!(family.invitation(SHOP)["code"], "no-mandate");
        assert_eq!(family.redeem(&family.invitation(RAVI), ASHA)["code"], "key-in-use");
        let expired = family.invitation(RAVI);
        advance(&family.bank, 601);
        assert_eq!(family.redeem(&expired, KEY)["code"], "no-invitation");

        let first = family.enrol();
        family.assert_key_is_not_the_owners(&family.bank);
        let voucher = json!({ "amount_minor": 5_000, "bound_to": first.author.to_string() });
        assert_eq!(
            family.login(ASHA).move_by("v", "/v1/vouchers", &voucher).1["code"],
            "no-device"
        );

        // A second delegate key replaces the first, whose reserved funds still count towards the
        // daily cap.
        let invitation = family.invitation(RAVI);
        for _retry in 0..2 {
            assert_eq!(family.redeem(&invitation, KEY + 1)["confirmed"], true);
        }
        assert_eq!(family.redeem(&invitation, KEY + 2)["code"], "no-invitation");
        assert_eq!(family.grants(&first)["frozen"], "decision");
        assert_eq!(balance(&family.bank, &family.accounts[0]), FUNDS - LIMIT - 2_000);
        assert_eq!(family.wait_for_spent(0)["left_today_minor"], 3_000);
    });
}

#[test]
fn revoked_delegates_offline_payment_settles_and_unspent_reserve_returns() {
    run(|mut family| {
        family.link("delegations", &caps(2_000, 5_000, 2_000));
        let (mut key, shop, [asha, _, till]) =
            (family.enrol(), device(&family.bank, SHOP), &family.accounts);
        family.act(ASHA, "revoke");
        assert_eq!(family.grants(&key)["frozen"], "decision");
        assert_eq!(family.invitation(RAVI)["code"], "no-offline-limit");
        let paid = key.pay(&shop, 700);
        family.bank.submit(&[shop.receipt(&paid, PayeeVerdict::Accepted), paid.item]);
        assert_eq!(balance(&family.bank, till), FUNDS + 700);
        assert_eq!(family.wait_for_spent(700)["offline"]["reserved_minor"], 1_300);
        for reader in [ASHA, SHOP] {
            let via =
                &family.signed(reader, "/v1/account/payments", "limit=1").1["payments"][0]["via"];
            assert_eq!([&via["owner_name"], &via["delegate_name"]], ["Asha", "Ravi"]);
        }
        advance(&family.bank, 11 * DAY);
        until(&family.login(ASHA), &family.path, |it| it["offline"]["reserved_minor"] == 0);
        let account = family.bank.read(&format!("/v1/accounts/{asha}"));
        assert_eq!(
            number(&account["balance_minor"]) + number(&account["reserved_minor"]),
            FUNDS - 700
        );
        assert_eq!(family.grants(&key)["grants"][1]["reserved_minor"], 0);
    });
}

#[test]
fn offline_policy_violation_is_paid_logged_and_stops_grant_renewal() {
    run(|mut family| {
        let mut phone = device(&family.bank, RAVI);
        family.link("minors", &json!({ "allow_categories": ["education"] }));
        assert_eq!(family.set_limit(&phone).0, 200);
        assert_eq!(family.wait_for_spent(0)["offline"]["reserved_minor"], 0);
        let grant = json!({ "account": family.accounts[1], "author": phone.author.to_string(), "limit_minor": 1 });
        assert_eq!(family.bank.post("/v1/grants", &grant).1["code"], "has-guardian");

        let policy = json!({ "allow_categories": ["education"], "offline_max_minor": 1_000 });
        family.set_policy(&policy);
        family.pay_offline(&mut phone, 1_000);
        family.set_limit(&phone);
        let offline = &family.wait_for_spent(1_000)["offline"];
        assert_eq!(offline["stopped_for"], "policy-payee-not-allowed");
        assert_eq!(offline["reserved_minor"], 0);
        assert_eq!(balance(&family.bank, &family.accounts[2]), FUNDS + 1_000);
        let log = family.login(ASHA).read(&format!("{}/log", family.path));
        assert_eq!(
            log["entries"].as_array().unwrap().iter().filter(|it| it["type"] == "violated").count(),
            2
        );
        assert!(number(&family.set_policy(&policy)["offline"]["reserved_minor"]) > 0);
    });
}

#[test]
fn offline_violations_are_detected_and_capped_by_offline_limit() {
    for kind in ["delegations", "minors"] {
        for code in ["payee-denied", "payee-not-allowed", "area", "hours"] {
            run(move |mut family| {
                let (field, rule) = match code {
                    "payee-denied" => ("deny_payees", json!([family.accounts[2]])),
                    "payee-not-allowed" => ("allow_categories", json!(["transit"])),
                    "area" => ("area", json!({ "latitude": 13, "longitude": 77, "radius_km": 5 })),
                    // The bank's time is about midday, so this window excludes the payment.
                    _ => ("hours", json!([{ "from": "02:00", "to": "03:00" }])),
                };
                let mut policy = caps(2_000, 5_000, 1_000);
                policy[field] = rule;
                family.link(kind, &policy);
                let mut key =
                    if kind == "minors" { device(&family.bank, RAVI) } else { family.enrol() };
                family.set_limit(&key);
                let asha = family.login(ASHA);
                until(&asha, &family.path, |it| it["offline"]["reserved_minor"] == 1_000);
                family.pay_offline(&mut key, 1_000);
                until(&asha, &family.path, |it| {
                    it["offline"]["stopped_for"] == format!("policy-{code}")
                });
                family.set_limit(&key);
                assert_eq!(family.spend(&mut key, u64::MAX, &mut Vec::new()), 0, "{kind}: {code}");
            });
        }
    }
}

#[test]
fn freezing_delegate_key_suspends_delegation_but_keeps_owner_session() {
    run(|mut family| {
        family.link("delegations", &caps(2_000, 5_000, 2_000));
        let (key, asha) = (family.enrol(), family.login(ASHA));
        family
            .bank
            .ok("/v1/freezes", &json!({ "author": key.author.to_string(), "reason": "lost" }));
        assert_eq!(asha.read(&family.path)["suspended_for"], "lost_device");
    });
}

#[test]
fn grants_predating_guardianship_follow_old_rules_and_allow_online_payments() {
    run(|mut family| {
        let mut phone = device(&family.bank, RAVI);
        family.set_limit(&phone);
        advance(&family.bank, 5);
        family.link("minors", &caps(500, 1_000, 0));
        let ravi = family.login(RAVI);
        assert!(family.pay_online(&ravi, "first", 300));
        // By the phone's clock, this payment predates the guardianship.
        family.pay_offline(&mut phone, 600);
        assert!(!family.pay_online(&ravi, "second", 101));
        assert_eq!(family.wait_for_spent(900)["offline"]["stopped_for"], Value::Null);
    });
}

#[test]
fn clock_skew_neither_increases_delegate_reserve_nor_blocks_revocation() {
    Setup::default().run_with(|Running { api: bank, clock, .. }, public| {
        let skew = |days: i64| clock.offset().unwrap().set_skew(days * DAY.cast_signed());
        let mut family = Family::new(bank, &public);
        family.link("delegations", &caps(2_000, 5_000, 2_000));
        let (mut key, shop, asha) = (family.enrol(), device(bank, SHOP), family.login(ASHA));
        until(&asha, &family.path, |it| it["offline"]["reserved_minor"] == 2_000);
        for (days, day_cap) in [(3, 6_000), (-3, 7_000)] {
            skew(days);
            let change = json!({ "policy": caps(2_000, day_cap, 2_000) });
            let saved = asha.ok(&format!("{}/policy", family.path), &change);
            assert_eq!(saved["offline"]["reserved_minor"], 2_000, "{days}");
        }
        asha.ok(&format!("{}/revoke", family.path), &json!({}));
        skew(0);
        assert_eq!(family.grants(&key)["frozen"], "decision");
        let paid = key.pay(&shop, 700);
        bank.submit(&[shop.receipt(&paid, PayeeVerdict::Accepted), paid.item]);
        assert_eq!(balance(bank, &family.accounts[2]), FUNDS + 700);
        assert_eq!(asha.read(&family.path)["offline"]["reserved_minor"], 1_300);
        audited(bank);
    });
}

/// Needs PostgreSQL, so it only has an effect in the suite `postgres-api`.
#[tokio::test(flavor = "multi_thread")]
async fn two_gateways_enrol_and_fund_one_delegate_key() {
    let (_dir, home) = new_home();
    let Some(replica) = replica(&home).await else { return };
    let (first, public) = Setup::default().start(&home).await;
    let linked = first.with(move |bank| {
        let mut family = Family::new(bank, &public);
        family.link("delegations", &caps(2_000, 5_000, 2_000));
        family
    });
    let one = linked.await;
    let (second, public) = Setup::default().start(&replica).await;
    let other = Family { bank: second.api.clone(), public, ..one.clone() };
    let test = first.with(move |bank| {
        let invitation = one.invitation(RAVI);
        let enrolled = std::thread::scope(|scope| {
            let rival = scope.spawn(|| other.redeem(&invitation, KEY + 1));
            [one.redeem(&invitation, KEY), rival.join().unwrap()].map(|it| it["confirmed"] == true)
        });
        assert_ne!(enrolled[0], enrolled[1]);
        let seed = KEY + u8::from(enrolled[1]);
        for it in [&one, &other] {
            until(&it.login(ASHA), &it.path, |it| it["offline"]["reserved_minor"] == 2_000);
            assert_eq!(it.signed(seed, "/v1/logins/device", "login").0, 403);
        }
        std::thread::scope(|scope| {
            for it in [&one, &other] {
                scope.spawn(move || it.set_policy(&caps(3_000, 9_000, 3_000)));
            }
        });
        other.act(ASHA, "revoke");
        let grants = format!("/v1/grants/{}", device(bank, seed).author);
        until(bank, &grants, |it| it["frozen"] == "decision");
        assert!(balance(bank, &one.accounts[0]) >= FUNDS - LIMIT - 3_000);
        audited(bank);
    });
    test.await;
    second.stop().await;
    first.stop().await;
}

/// Mixes online payments, offline payments, late syncs and forced renewals, partly concurrent.
fn spend_at_random(mut family: Family, kind: &str) {
    const PAYMENT_CAP: u64 = 1_200;
    const DAY_CAP: u64 = 4_000;
    let policy = caps(PAYMENT_CAP, DAY_CAP, 2_000);
    family.link(kind, &policy);
    let mut key = if kind == "minors" { device(&family.bank, RAVI) } else { family.enrol() };
    family.set_limit(&key);
    let (mut outbox, mut total) = (Vec::new(), 0);
    for day in 0..3 {
        let (ravi, mut online, mut offline) = (family.login(RAVI), 0, 0);
        for step in 0..6 {
            let name = format!("{kind}-{day}-{step}");
            let draws = blake3::hash(name.as_bytes()).as_bytes().map(u64::from);
            let signed = family.spend(&mut key, draws[0] * 10, &mut outbox);
            assert!(signed <= PAYMENT_CAP, "{name}");
            offline += signed;
            std::thread::scope(|scope| {
                scope.spawn(|| family.set_policy(&policy));
                if draws[1] > 64 && !outbox.is_empty() {
                    scope.spawn(|| family.bank.submit(&std::mem::take(&mut outbox)));
                }
                let minor = 1 + draws[2] * 3;
                online += u64::from(family.pay_online(&ravi, &name, minor)) * minor;
            });
        }
        offline += family.spend(&mut key, u64::MAX, &mut outbox);
        assert!(online + offline <= DAY_CAP, "day {day}: {online} online, {offline} offline");
        total += online + offline;
        advance(&family.bank, DAY);
    }
    for item in outbox {
        family.bank.submit(&[item]);
    }
    assert!(total > DAY_CAP, "the cap starts anew each day");
    assert_eq!(balance(&family.bank, &family.accounts[2]), FUNDS + total);
}

#[test]
fn no_mix_of_online_and_offline_payments_exceeds_the_caps() {
    for kind in ["delegations", "minors"] {
        run(move |family| spend_at_random(family, kind));
    }
}

/// Makes Ravi a minor with 600 on his phone, in two grants. Returns the phone and the first serial.
fn fund_minor(family: &mut Family) -> (Person, u16) {
    family.link("minors", &caps(1_000, 1_000, 600));
    let phone = device(&family.bank, RAVI);
    assert_eq!(family.set_limit(&phone).0, 200);
    until(&family.login(ASHA), &family.path, |it| {
        it["offline"]["reserved_minor"] == 600 && it["left_today_minor"] == 400
    });
    let grants = family.grants(&phone);
    let open = grants["grants"].as_array().unwrap().iter().find(|it| it["limit_minor"] != 0);
    (phone, number(&open.unwrap()["serial"]).try_into().unwrap())
}

fn recall(phone: &mut Person, serial: u16, minor: u64) -> String {
    let own = hundi_people::Payee::from(&*phone);
    data_encoding::HEXLOWER.encode(&phone.pay_under(serial, own, minor).item)
}

#[test]
fn returning_unspent_offline_funds_frees_minors_daily_cap() {
    run(|mut family| {
        let ((mut phone, serial), ravi) = (fund_minor(&mut family), family.login(RAVI));
        assert!(family.pay_online(&ravi, "all that is left", 400));
        for round in 0..20 {
            let entries = [recall(&mut phone, serial, 10)];
            let order = json!({ "to": family.accounts[2], "amount_minor": 10, "entries": entries });
            let (status, paid) = std::thread::scope(|scope| {
                let paying =
                    scope.spawn(|| ravi.move_by(&round.to_string(), "/v1/payments", &order));
                // Each of these tries a top-up, which competes for the cap.
                while !paying.is_finished() {
                    family.set_limit(&phone);
                }
                paying.join().unwrap()
            });
            assert_eq!(status, 200, "{round}: {paid}");
        }
        assert_eq!(family.wait_for_spent(600)["balance_minor"], FUNDS - 600);
        assert!(!family.pay_online(&ravi, "beyond the cap", 1));
    });
}

#[test]
fn top_up_does_not_take_back_funds_that_a_minor_returns_for_a_payment() {
    // A plugin that never answers delays the payment after the funds have returned.
    let (silent, file) = (TcpListener::bind("127.0.0.1:0").unwrap(), NamedTempFile::new().unwrap());
    let plugin = format!(
        "[[plugins]]\nname = 'slow'\nurl = 'http://{}'\non_failure = 'allow'\ninternal = true\ntimeout_ms = 1000",
        silent.local_addr().unwrap()
    );
    std::fs::write(&file, plugin).unwrap();
    Setup { rails: Rails::read(file.path()).unwrap(), ..Setup::default() }.run(|bank, public| {
        let mut family = Family::new(bank, &public);
        let (mut phone, serial) = fund_minor(&mut family);
        let (own, shop) = (&family.accounts[1], &family.accounts[2]);
        bank.ok(
            "/v1/operations",
            &json!({ "kind": "withdraw", "account": own, "amount_minor": FUNDS - 600 }),
        );
        // The entry under the second grant makes a third due.
        let entries = [recall(&mut phone, serial, 300), recall(&mut phone, serial + 1, 50)];
        let order = json!({ "to": shop, "amount_minor": 350, "entries": entries });
        let (status, paid) = family.login(RAVI).move_by("all online", "/v1/payments", &order);
        assert_eq!(status, 200, "{paid}");
        bank.ok(&format!("/v1/accounts/{own}/fund"), &json!({ "amount_minor": 1_000 }));
        family.set_limit(&phone);
        until(&family.login(ASHA), &family.path, |it| {
            number(&it["offline"]["reserved_minor"]) > 250
        });
    });
}

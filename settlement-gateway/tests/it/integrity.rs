//! Device integrity: reports, the audit log and the enforcement of restrictions.

use crate::client::Api;
use crate::desk::newcomers::join;
use crate::gateway::{
    DAY, Setup, advance, audited, device, keep_in_directory, new_home, open, replica, until,
};
use hundi_node::home::Home;
use hundi_people::Person;
use serde_json::{Value, json};

const PATH: &str = "/v1/account/integrity";
const STRICT: &[(&str, &str)] = &[("integrity_restrict", "root, emulator")];

/// Clients for a gateway's admin and public APIs.
struct Bank {
    admin: Api,
    public: Api,
}

impl Bank {
    /// Returns a time later than that of all earlier reports.
    fn next_second(&self) -> u64 {
        advance(&self.admin, 1);
        self.public.read("/v1/bank")["now_ms"].as_u64().unwrap() / 1_000
    }

    fn sign(&self, phone: &Person, about: &str, at: u64) -> Value {
        let signature = phone.inquire(self.public.base(), about, at).to_string();
        json!({ "author": phone.author.to_string(), "at": at, "about": about, "signature": signature })
    }

    fn send(&self, phone: &Person, path: &str, about: &str) -> (u16, Value) {
        self.public.post(path, &self.sign(phone, about, self.next_second()))
    }

    /// Submits an integrity report with these signals, and returns the bank's decision.
    fn report(&self, phone: &Person, signals: &[&str]) -> Value {
        let (status, response) = self.send(phone, PATH, &about(signals));
        assert_eq!(status, 200, "{response}");
        response["decision"].clone()
    }

    fn status(&self, phone: &Person) -> Value {
        self.admin.read(&format!("/v1/devices/{}/integrity", phone.author))
    }

    /// Returns the logged reports, oldest first.
    fn log(&self, phone: &Person) -> Vec<Value> {
        let log = self.admin.read(&format!("/v1/change-requests?about={}", phone.author));
        let entries = log["deeds"].as_array().unwrap().iter().rev();
        entries.filter(|it| it["path"] == PATH).cloned().collect()
    }

    /// Waits until a device has exactly `count` spending grants, not counting its enrolment grant.
    fn expect_grants(&self, phone: &Person, count: usize) -> Value {
        let path = format!("/v1/grants/{}", phone.author);
        until(&self.admin, &path, |it| it["grants"].as_array().unwrap().len() == count + 1)
    }

    fn set_limit(&self, phone: &Person, minor: u64) -> (u16, Value) {
        let body = json!({ "author": phone.author.to_string(), "limit_minor": minor });
        self.admin.post("/v1/limits", &body)
    }

    /// Enrols a rooted phone, which sends its integrity report before staff confirm the enrolment.
    fn join_rooted(&self, minor: u64) -> (Person, String) {
        let invitation = json!({ "name": "Asha", "limit_minor": minor, "fund_minor": minor });
        let invitation = self.admin.ok("/v1/invitations", &invitation);
        let (_, _, digits) = join(&self.admin, &self.public, &invitation, 11);
        let phone = device(&self.admin, 11);
        assert_eq!(self.report(&phone, &["root"]), "restrict");
        assert_eq!(self.send(&phone, "/v1/account", "").1["code"], "digits");
        let confirmed = self.admin.ok("/v1/invitations/confirm", &json!({ "digits": digits }));
        (phone, confirmed["account"].as_str().unwrap().to_owned())
    }
}

fn about(signals: &[&str]) -> String {
    let report = json!({
        "signals": signals, "sdk": 34, "model": "Pixel 6", "app_version": "1.0", "keystore": "tee",
    });
    json!({ "integrity": report }).to_string()
}

/// Starts the gateway in `home`, runs a test against it and stops it.
fn run_in(home: &Home, settings: &[(&str, &str)], test: fn(&Bank)) {
    Setup::with_settings(settings).run_at(home, |admin, public| {
        test(&Bank { admin: admin.clone(), public });
        audited(admin);
    });
}

fn run(settings: &[(&str, &str)], test: fn(&Bank)) {
    let (_dir, home) = new_home();
    run_in(&home, settings, test);
}

#[test]
fn default_integrity_policy_warns_and_logs_only_changes() {
    run(&[], |bank| {
        let (phone, account) = open(&bank.admin, "Asha", 11, 5_000, 100);
        assert_eq!(bank.status(&phone)["decision"], Value::Null);
        assert_eq!(bank.report(&phone, &["emulator", "newer-signal"]), "allow");
        assert_eq!(bank.report(&phone, &["newer-signal", "emulator", "emulator"]), "allow");
        assert_eq!(bank.status(&phone)["report"]["signals"], json!(["emulator", "newer-signal"]));
        for signal in ["hooking", "unlocked-bootloader", "no-screen-lock", "root"] {
            assert_eq!(bank.report(&phone, &[signal]), "warn");
        }
        let log = bank.log(&phone);
        let decisions: Vec<_> = log.iter().map(|it| &it["body"]["decision"]).collect();
        assert_eq!(decisions, ["allow", "warn", "warn", "warn", "warn"]);
        assert_eq!([&log[0]["account"], &log[0]["by_name"]], [&account, "the customer's device"]);
        assert_eq!(bank.set_limit(&phone, 1_000).0, 200);
        bank.expect_grants(&phone, 2);
    });
}

#[test]
fn replayed_integrity_report_does_not_lift_restriction() {
    run(STRICT, |bank| {
        let (phone, _) = open(&bank.admin, "Asha", 11, 5_000, 100);
        let now = bank.next_second();
        for (signals, at, decision) in [
            (&[][..], now, "allow"),
            (&["root"], now, "restrict"),
            (&[], now, "restrict"),
            (&["root"], now + 2, "restrict"),
            (&[], now + 1, "restrict"),
            (&[], now + 3, "allow"),
            (&["root"], now + 2, "allow"),
        ] {
            let response = bank.public.ok(PATH, &bank.sign(&phone, &about(signals), at));
            assert_eq!(response, json!({ "decision": decision }));
        }
        assert_eq!(bank.log(&phone).len(), 3);
    });
}

#[test]
fn concurrent_reports_are_logged_once() {
    run(STRICT, |bank| {
        let (phone, _) = open(&bank.admin, "Asha", 11, 5_000, 100);
        let now = bank.next_second();
        for (signal, start) in [("hooking", now), ("root", now + 8)] {
            std::thread::scope(|scope| {
                for at in start..start + 8 {
                    let request = bank.sign(&phone, &about(&[signal]), at);
                    scope.spawn(move || bank.public.ok(PATH, &request));
                }
            });
        }
        assert_eq!(bank.status(&phone)["reported_at"], now + 15);
        assert_eq!(bank.log(&phone).len(), 2);
    });
}

#[test]
fn reports_are_authenticated_and_separate_from_other_requests() {
    run(STRICT, |bank| {
        let (phone, _) = open(&bank.admin, "Asha", 11, 5_000, 100);
        for other in ["", "login", "end", r#"{"signals":[]}"#, r#"[{"signals":[]}]"#] {
            assert_eq!(bank.send(&phone, PATH, other).0, 401, "{other}");
        }
        for route in [
            "",
            "/payments",
            "/requests",
            "/limit",
            "/vouchers",
            "/lost",
            "/contacts",
            "/withdrawn",
            "/push",
        ] {
            let (status, _) = bank.send(&phone, &format!("/v1/account{route}"), &about(&[]));
            assert_eq!(status, 401, "{route}");
        }
        assert!([400, 401].contains(&bank.send(&phone, "/v1/account/login", &about(&[])).0));
        let now = bank.next_second();
        let mut altered = bank.sign(&phone, &about(&["root"]), now);
        altered["about"] = json!(about(&[]));
        let expired = bank.sign(&phone, &about(&[]), now - 301);
        let unknown = bank.sign(&device(&bank.admin, 12), &about(&[]), now);
        assert_eq!([altered, expired, unknown].map(|it| bank.public.post(PATH, &it).0), [401; 3]);
        bank.admin.ok("/v1/freezes", &json!({ "author": phone.author.to_string() }));
        assert_eq!(bank.send(&phone, PATH, &about(&[])).0, 403);
        assert!(bank.log(&phone).is_empty());
    });
}

#[test]
fn reports_are_bounded_in_size_and_rate() {
    run(STRICT, |bank| {
        let (phone, _) = open(&bank.admin, "Asha", 11, 5_000, 100);
        let send = |it: Value| bank.send(&phone, PATH, &json!({ "integrity": it }).to_string()).0;
        let many: Vec<_> = (0..33).map(|it| it.to_string()).collect();
        for signals in [json!(many), json!(["x".repeat(65)]), json!(["a\nb"]), Value::Null] {
            assert_eq!(send(json!({ "signals": signals })), 400, "{signals}");
        }
        assert_eq!(send(json!({ "signals": [], "model": "\0फ".repeat(99), "newer": 1 })), 200);
        assert_eq!(bank.status(&phone)["report"]["model"], "फ".repeat(64));
        for sdk in 2..=14 {
            assert_eq!(
                send(json!({ "signals": [], "sdk": sdk })),
                if sdk > 12 { 429 } else { 200 }
            );
        }
        for _ in 0..2 {
            assert_eq!(bank.report(&phone, &["root"]), "restrict");
            assert_eq!(send(json!({ "signals": [] })), 429);
        }
        assert_eq!(bank.log(&phone).len(), 13);
        advance(&bank.admin, DAY);
        assert_eq!(bank.report(&phone, &[]), "allow");
    });
}

#[test]
fn restricted_phone_can_receive_but_gets_no_offline_limit() {
    let (_dir, home) = new_home();
    run_in(&home, STRICT, |bank| {
        let (phone, account) = bank.join_rooted(1_000);
        let author = phone.author.to_string();
        for (path, body) in [
            ("/v1/limits", json!({ "author": author, "limit_minor": 500 })),
            ("/v1/limits", json!({ "author": author, "by_score": true })),
            ("/v1/grants", json!({ "author": author, "account": account, "limit_minor": 500 })),
        ] {
            let (status, problem) = bank.admin.post(path, &body);
            assert_eq!((status, &problem["code"]), (409, &json!("device-restricted")));
            assert!(problem["detail"].as_str().unwrap().contains("reports root:"));
        }
        let (mut payer, _) = open(&bank.admin, "Ravi", 12, 500, 500);
        assert_eq!(bank.admin.submit(&[payer.pay(&phone, 70).item])[0]["outcome"], "settled");
        let (_, shown) = bank.send(&phone, "/v1/account", "");
        assert_eq!(shown["balance_minor"], 1_070);
        assert_eq!(shown["off"], json!({ "integrity": "" }));
        assert_eq!(bank.expect_grants(&phone, 0)["standing"]["limit_minor"], 1_000);
    });
    run_in(&home, &[], |bank| {
        let phone = device(&bank.admin, 11);
        assert_eq!(bank.status(&phone)["decision"], "warn");
        bank.expect_grants(&phone, 2);
        advance(&bank.admin, 60);
        assert_eq!(bank.report(&phone, &["root"]), "warn");
        assert_eq!(bank.log(&phone).len(), 2);
    });
}

#[test]
fn restriction_blocks_grant_renewal_until_clean_integrity_report() {
    run(STRICT, |bank| {
        let [mut phone, mut clean] = [11, 12].map(|seed| {
            let (phone, _) = open(&bank.admin, &format!("Customer {seed}"), seed, 5_000, 100);
            assert_eq!(bank.set_limit(&phone, 1_000).0, 200);
            phone
        });
        assert_eq!(bank.report(&phone, &["emulator", "hooking"]), "restrict");
        let entries = [phone.pay_under(2, &clean, 70).item, phone.ask(2, 1_500).item];
        assert_eq!(bank.admin.submit(&entries)[0]["outcome"], "settled");
        let path = format!("/v1/grants/{}", phone.author);
        until(&bank.admin, &path, |it| it["standing"]["asked_minor"] == 1_500);
        // Grant renewals run in order, so once this request is processed, the restricted phone's
        // has been too.
        bank.admin.submit(&[clean.ask(2, 1_500).item]);
        bank.expect_grants(&clean, 3);
        bank.expect_grants(&phone, 2);
        assert_eq!(bank.report(&phone, &[]), "allow");
        bank.expect_grants(&phone, 3);
        assert_eq!(bank.report(&phone, &["root"]), "restrict");
        assert_eq!(bank.set_limit(&phone, 0).0, 200, "staff can still end the limit");
    });
}

#[test]
fn customer_erasure_permanently_removes_integrity_report() {
    run(STRICT, |bank| {
        let (phone, account) = bank.join_rooted(0);
        bank.admin.ok(&format!("/v1/accounts/{account}/close"), &json!({}));
        bank.admin.ok(&format!("/v1/accounts/{account}/erase"), &json!({}));
        assert_ne!(bank.send(&phone, PATH, &about(&[])).0, 200);
        assert_eq!(bank.status(&phone)["report"], Value::Null);
        assert!(!bank.log(&phone)[0].to_string().contains("Pixel"));
    });
}

#[test]
fn backup_contains_integrity_report() {
    keep_in_directory();
    let (_dir, home) = new_home();
    let backup = Setup::with_settings(STRICT).run_at(&home, |admin, public| {
        Bank { admin: admin.clone(), public }.join_rooted(0);
        admin.download("/v1/backup")
    });
    let backup = crate::gateway::decrypted(home.dir(), &backup);
    assert!(String::from_utf8_lossy(&backup).contains(r#""model":"Pixel 6""#));
}

/// Needs PostgreSQL, so it only has an effect in the suite `postgres-api`.
#[tokio::test(flavor = "multi_thread")]
async fn gateways_that_share_a_database_share_restrictions() {
    let (_dir, home) = new_home();
    let Some(replica) = replica(&home).await else { return };
    let (first, public) = Setup::with_settings(STRICT).start(&home).await;
    let one = Bank { admin: first.api.clone(), public };
    let (phone, _) = first.with(|admin| open(admin, "Asha", 11, 5_000, 100)).await;
    let (second, public) = Setup::with_settings(STRICT).start(&replica).await;
    let (other, now) = (Bank { admin: second.api.clone(), public }, second.clock.now());
    let test = first.with(move |_| {
        let report = |bank: &Bank, signals: &[&str], at| {
            bank.public.ok(PATH, &bank.sign(&phone, &about(signals), at))["decision"].clone()
        };
        assert_eq!(report(&one, &["root"], now), "restrict");
        assert_eq!(report(&other, &[], now - 1), "restrict");
        assert_eq!(other.set_limit(&phone, 1_000).0, 409);
        assert_eq!(report(&other, &[], now + 1), "allow");
        assert_eq!(one.set_limit(&phone, 1_000).0, 200);
        assert_eq!(one.log(&phone).len(), 2);
    });
    test.await;
    first.stop().await;
    second.stop().await;
}

//! Checks that safety-critical changes made after the last backup, such as pauses and revocations,
//! survive every kind of restore.

mod advances;
mod aliases;
mod complaints;
mod disputes;
mod issuers;
mod monthly_report;
mod offline_consents;
mod offline_orders;
mod orders;
mod payment_links;
mod recovery_codes;
mod refunds;
mod risk;
mod settlements;

use crate::client::Api;
use crate::command_line::{connect, init, json, spawn_with, unused};
use crate::counter::{PASSWORD, customer};
use crate::desk::{deed, member};
use crate::events::text;
use crate::gateway::{self, Running, Setup, audited};
use crate::offline_policy::{Family, caps};
use crate::passkeys::{self, Device};
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_kit::files::write_stub_wallet;
use hundi_kit::process::Process;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;

const NEW_PASSWORD: &str = "another horse battery";

/// A gateway process that also logs to an operations file for recovery. Its addresses stay the same
/// across restarts.
struct Site {
    process: Option<Process>,
    parent: tempfile::TempDir,
    addresses: [String; 2],
    people: Api,
}

impl Site {
    fn new() -> Self {
        let addresses = [unused(), unused()];
        let url = format!("http://{}", addresses[1].replace("127.0.0.1", "localhost"));
        let (parent, people) = (tempfile::tempdir().unwrap(), Api::new(url, String::new()));
        let mut site = Self { process: None, parent, addresses, people };
        write_stub_wallet(site.path("page").as_ref()).unwrap();
        init(&site.dir());
        site.start();
        site
    }

    fn path(&self, name: &str) -> String {
        self.parent.path().join(name).to_str().unwrap().to_owned()
    }

    fn dir(&self) -> PathBuf {
        self.path("bank").into()
    }

    fn bank(&self) -> Api {
        connect(&self.dir())
    }

    fn start(&mut self) {
        let flags = ["--api", &self.addresses[0], "--public", &self.addresses[1]];
        let settings = [
            ("HUNDI_GATEWAY_OPERATIONS_FILE", &*self.path("operations")),
            ("HUNDI_GATEWAY_PEOPLE_PAGE", &*self.path("page")),
            ("HUNDI_GATEWAY_WEBHOOK_NETWORKS", "127.0.0.1/32"),
            ("HUNDI_GATEWAY_CUSTOMER_WEBHOOK_NETWORKS", "127.0.0.1/32"),
            ("HUNDI_GATEWAY_PEOPLE_URL", self.people.base()),
        ];
        self.process = Some(spawn_with(&self.dir(), &flags, &settings));
        self.bank().read("/v1/status");
    }

    fn stop(&mut self) {
        assert_eq!(self.process.take().unwrap().terminate().unwrap(), Some(0));
    }

    fn back_up(&self) {
        json(&self.dir(), &["backup", &self.path("backup")]);
    }

    fn rebuild(&self, flag: &str, file: &str) {
        json(&self.dir(), &["rebuild", flag, &self.path(file)]);
    }

    fn lose_register(&self) {
        fs::remove_file(self.path("bank/register.sqlite")).unwrap();
        for beside in ["bank/register.sqlite-wal", "bank/register.sqlite-shm"] {
            drop(fs::remove_file(self.path(beside)));
        }
    }

    fn restore_backup(&self) {
        self.lose_register();
        ["bank/journal", "bank/store"]
            .iter()
            .for_each(|it| fs::remove_dir_all(self.path(it)).unwrap());
        self.rebuild("--from-backup", "backup");
    }

    /// Runs `check` now and after each kind of restore. Its second argument is whether the customer
    /// database was lost.
    fn survives(&mut self, check: impl Fn(&Api, bool)) {
        check(&self.bank(), false);
        for loss in ["nothing", "register", "register, started too early", "disk"] {
            eprintln!("lost: {loss}");
            self.stop();
            if loss.starts_with("register") {
                self.lose_register();
            }
            if loss.ends_with("early") {
                self.start();
                self.stop();
            }
            if loss == "disk" {
                self.restore_backup();
                self.rebuild("--operations", "operations");
            } else {
                self.rebuild("--register", "backup");
            }
            self.start();
            check(&self.bank(), loss != "nothing");
        }
        audited(&self.bank());
    }

    fn assert_journal_lacks(mut self, words: &[&str]) {
        self.stop();
        let network = Home::open(&self.dir()).unwrap().network().unwrap().id();
        for event in Embedded::open(&self.dir().join("journal"), network).unwrap().events().unwrap()
        {
            let text = String::from_utf8_lossy(&event.encode()).into_owned();
            assert!(!words.iter().any(|word| text.contains(word)), "{event:?}");
        }
    }

    fn customers<const N: usize>(&self, fund: u64) -> [(Api, String); N] {
        std::array::from_fn(|it| customer(&self.bank(), &self.people, "Lakshmi", &phone(it), fund))
    }
}

fn phone(customer: usize) -> String {
    format!("98765 4321{customer}")
}

fn act(api: &Api, path: &str) -> Value {
    api.ok(path, &json!({}))
}

fn choose(door: &Api, link: &Value) -> (u16, Value) {
    let secret = text(&link["url"]).split_once("#set=").unwrap().1;
    door.post("/v1/passwords", &json!({ "secret": secret, "password": NEW_PASSWORD }))
}

fn paused_by(bank: &Api, account: &str) -> Value {
    bank.read(&format!("/v1/accounts/{account}/details"))["paused"]["by"].clone()
}

#[test]
fn withdrawn_consent_and_its_tags_stay_deleted_after_restore() {
    let mut site = Site::new();
    let [(viewer, account), (owner, shared)] = site.customers(100);
    let terms = json!({ "role": "owner", "with": account, "scope": "lines", "purpose": "Budget", "days": 9, "history_months": 1 });
    let consent = owner.ok("/v1/consents", &terms);
    let line = &viewer.read("/v1/statements/family/lines")["lines"][0]["line"];
    viewer.ok(
        "/v1/statements/family/labels",
        &json!({ "account": shared, "date": line["date"], "id": line["id"], "tags": ["wages"] }),
    );
    let database = site.path("bank/register.sqlite");
    let stored_rows = || -> u32 {
        let count =
            "SELECT count(*) FROM drawer WHERE kind LIKE 'consent%' OR kind = 'statement-label'";
        rusqlite::Connection::open(&database)
            .unwrap()
            .query_row(count, [], |row| row.get(0))
            .unwrap()
    };
    assert_eq!(stored_rows(), 3);
    site.back_up();
    act(&owner, &format!("/v1/consents/{}/withdraw", text(&consent["id"])));
    site.survives(|_, _| assert_eq!(stored_rows(), 0));
    site.assert_journal_lacks(&["Budget", "wages"]);
}

#[test]
fn delegations_daily_totals_and_approval_decisions_survive_restore() {
    use crate::policy::{caps, link, order, pay};
    let mut site = Site::new();
    site.stop();
    gateway::set_midday_zone(&site.dir());
    site.start();
    let [(owner, _), (helper, b), (child, c), (former, d)] = site.customers(1_000);
    let [kept, revoked] =
        [(&helper, &*b), (&former, &*d)].map(|it| link("delegations", &owner, it, &caps(100, 900)));
    let [approved, declined] = [200, 201].map(|minor| {
        let pending = pay(&helper, &order(Some(&kept), &d, minor)).1;
        format!("/v1/approvals/{}", text(&pending["approval"]["id"]))
    });
    site.back_up();

    let payment = act(&owner, &format!("{approved}/approve"))["payment"].clone();
    act(&owner, &format!("{declined}/decline"));
    act(&owner, &format!("/v1/delegations/{revoked}/revoke"));
    owner.ok(&format!("/v1/delegations/{kept}/policy"), &json!({ "policy": caps(100, 250) }));
    link("minors", &owner, (&child, &c), &caps(50, 50));
    assert_eq!(pay(&child, &order(None, &d, 50)).0, 200);
    site.bank().ok(&format!("/v1/accounts/{b}/category"), &json!({ "mcc": "5921" }));

    site.survives(|bank, _| {
        assert_eq!(pay(&former, &order(Some(&revoked), &d, 1)).1["code"], "policy-inactive");
        assert_eq!(pay(&child, &order(None, &d, 1)).1["code"], "policy-day-cap");
        assert_eq!(pay(&child, &order(None, &b, 1)).1["code"], "policy-age-restricted");
        assert_eq!(helper.read(&format!("/v1/delegations/{kept}"))["left_today_minor"], 50);
        assert_eq!(
            helper.read(&format!("/v1/payments/{}", text(&payment)))["via"]["delegation"],
            kept
        );
        assert_eq!(act(&owner, &format!("{approved}/approve"))["payment"], payment);
        assert_eq!(
            owner.post(&format!("{declined}/approve"), &json!({})).1["code"],
            "approval-declined"
        );
        assert_eq!(gateway::balance(bank, &d), 1_250);
    });
    site.assert_journal_lacks(&["Lakshmi"]);
}

#[test]
fn delegate_key_does_not_gain_owner_rights_after_restore() {
    let mut site = Site::new();
    let mut family = Family::new(&site.bank(), &site.people);
    site.back_up();
    family.link("delegations", &caps(2_000, 5_000, 2_000));
    family.enrol();
    site.survives(|bank, _| family.assert_key_is_not_the_owners(bank));
}

#[test]
fn lost_area_is_no_offline_violation_but_other_rules_apply() {
    // The bank's time is about midday, so this window excludes the payments.
    let night = json!([{ "from": "02:00", "to": "03:00" }]);
    for (hours, stop) in [(json!([]), Value::Null), (night, json!("policy-hours"))] {
        let mut site = Site::new();
        site.stop();
        gateway::set_midday_zone(&site.dir());
        site.start();
        let mut family = Family::new(&site.bank(), &site.people);
        family.link("minors", &caps(2_000, 5_000, 0));
        site.back_up();
        let mut policy = caps(2_000, 5_000, 1_000);
        policy["area"] = json!({ "latitude": 13, "longitude": 77, "radius_km": 5 });
        policy["hours"] = hours;
        family.allow_offline(&policy);

        site.stop();
        site.lose_register();
        site.rebuild("--register", "backup");
        site.start();
        assert_eq!(family.stops_around_new_policy(&site.bank()), [stop.clone(), stop]);
    }
}

#[test]
fn account_pauses_feature_switches_and_guardians_survive_restore() {
    let mut site = Site::new();
    let bank = site.bank();
    let [(paused, a), (parent, b), (ward, c), (freed, d)] = site.customers(1_000);
    let guard = |ward: &str| {
        bank.ok(&format!("/v1/holders/{ward}/guard"), &json!({ "phone": phone(1) }));
        parent.ok(
            &format!("/v1/wards/{ward}/allowance"),
            &json!({ "day_max": 7, "is_stopped": true }),
        );
    };
    guard(&d);
    act(&bank, &format!("/v1/accounts/{b}/pause"));
    act(&bank, &format!("/v1/accounts/{b}/check"));
    bank.ok("/v1/switches/off", &json!({ "way": "online", "notice": "Flooding" }));
    site.back_up();

    act(&bank, &format!("/v1/accounts/{a}/pause"));
    act(&bank, &format!("/v1/accounts/{b}/resume"));
    act(&bank, &format!("/v1/accounts/{b}/uncheck"));
    bank.ok(&format!("/v1/holders/{b}/tier"), &json!({ "tier": 0 }));
    bank.ok("/v1/switches/on", &json!({ "way": "online" }));
    bank.ok("/v1/switches/off", &json!({ "way": "cash_in", "notice": "Flooding" }));
    guard(&c);
    act(&bank, &format!("/v1/holders/{d}/unguard"));

    site.survives(|bank, is_lost| {
        let pay =
            |who: &Api| who.move_by("k", "/v1/payments", &json!({ "to": b, "amount_minor": 1 })).1;
        assert_eq!([paused_by(bank, &a), paused_by(bank, &b)], [json!("bank"), Value::Null]);
        assert_eq!([&pay(&paused)["code"], &pay(&ward)["code"]], ["paused", "guardian-stopped"]);
        assert_eq!(ward.read("/v1/guardian")["guardian"]["allowance"]["day_max"], 7);
        assert_eq!(freed.read("/v1/guardian")["guardian"], Value::Null);
        assert_eq!(parent.read("/v1/me")["tier"], 0);
        assert_eq!(bank.read(&format!("/v1/accounts/{b}"))["shop"], Value::Null);
        let off = bank.read("/v1/switches")["off"].clone();
        assert_eq!((&off[0]["way"], &off[1]), (&json!("cash_in"), &Value::Null));
        assert_eq!(off[0]["notice"], if is_lost { "Ask your bank." } else { "Flooding" });
    });
    site.assert_journal_lacks(&["Flooding", "Lakshmi"]);
}

#[test]
#[ignore = "long: many restores"]
fn account_closures_merges_and_erasures_survive_restore() {
    let mut site = Site::new();
    let bank = site.bank();
    let [(_, closed), (gone, erased), (stays, a), (merged, b), (_, released)] = site.customers(0);
    bank.ok(&format!("/v1/accounts/{erased}/details"), &json!({ "address": "Rampur" }));
    bank.ok(&format!("/v1/accounts/{a}/merge"), &json!({ "other": released }));
    site.back_up();

    let at = act(&bank, &format!("/v1/accounts/{closed}/close"))["closed"].as_u64().unwrap();
    for step in ["pause", "close", "erase"] {
        act(&bank, &format!("/v1/accounts/{erased}/{step}"));
    }
    bank.ok(&format!("/v1/holders/{a}/release"), &json!({ "account": released }));
    bank.ok(&format!("/v1/accounts/{a}/merge"), &json!({ "other": b }));

    site.survives(|bank, _| {
        assert_eq!(bank.read(&format!("/v1/accounts/{closed}"))["closed"], at);
        assert_eq!(bank.read(&format!("/v1/accounts/{erased}"))["name"], "Erased customer");
        let left = bank.read(&format!("/v1/accounts/{erased}/details")).to_string();
        assert!(!["Rampur", "+91", "paused"].iter().any(|it| left.contains(it)), "{left}");
        assert_eq!([&gone, &merged, &stays].map(|it| it.get("/v1/me").0), [401, 401, 200]);
        let holders = bank.read(&format!("/v1/holders?account={a}"));
        assert_eq!(holders["holders"][0]["accounts"], json!([a, b]));
    });
}

#[test]
#[ignore = "long: many restores"]
fn revoked_customer_credentials_stay_revoked_after_restore() {
    let mut site = Site::new();
    let (bank, people) = (site.bank(), site.people.clone());
    let [(ended, a), (reset, b), (out, _), (again, d)] = site.customers(0);
    let key = reset.ok("/v1/keys", &json!({ "name": "till", "rights": ["read"] }));
    let key = people.with_token(text(&key["secret"]));
    let mut device = Device::new(people.base(), 1);
    let passkey = passkeys::add(&out, &mut device).1["passkeys"][0]["id"].clone();
    let link = act(&bank, &format!("/v1/holders/{b}/link"));
    site.back_up();

    act(&bank, &format!("/v1/holders/{a}/end"));
    assert_eq!(choose(&people, &link).0, 200);
    act(&out, &format!("/v1/passkeys/{}/remove", text(&passkey)));
    act(&out, "/v1/logins/end");
    act(&bank, &format!("/v1/holders/{d}/end"));
    let added = bank.ok("/v1/holders", &json!({ "account": d, "phone": phone(3), "tier": 1 }));
    let back = people.with_token(text(&choose(&people, &added).1["token"]));

    site.survives(|bank, is_lost| {
        let log_in = |who, password| {
            people.post("/v1/logins", &json!({ "phone": phone(who), "password": password })).0
        };
        assert_eq!(
            [&ended, &reset, &out, &again, &key].map(|it| it.get("/v1/accounts").0),
            [401; 5]
        );
        assert_eq!([0, 1, 2, 3].map(|who| log_in(who, PASSWORD)), [401, 401, 200, 401]);
        assert_eq!(choose(&people, &link).0, 404);
        assert_eq!(passkeys::log_in(&people, &mut device.clone()).0, 401);
        assert_eq!(bank.read(&format!("/v1/holders?account={a}"))["holders"], json!([]));
        // Replaying the revocations does not invalidate credentials that were created after them.
        assert!(is_lost || [log_in(1, NEW_PASSWORD), back.get("/v1/me").0] == [200; 2]);
    });
    assert_eq!(choose(&people, &act(&site.bank(), &format!("/v1/holders/{b}/link"))).0, 200);
}

#[test]
fn revoked_staff_logins_and_api_keys_stay_revoked_after_restore() {
    let mut site = Site::new();
    let (bank, logins) = (site.bank(), ["has.left", "demoted", "changed", "logged.out"]);
    let [left, demoted, changed, out] = logins.map(|login| member(&bank, login, "admin"));
    let keys =
        [(); 4].map(|()| bank.ok("/v1/keys", &json!({ "name": "core", "rights": ["read"] })));
    let receiver = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", receiver.local_addr().unwrap());
    let hook = bank.ok("/v1/webhooks", &json!({ "url": url }));
    let replaced = act(&bank, "/v1/staff/demoted/link");
    site.back_up();

    act(&bank, "/v1/staff/has.left/end");
    bank.ok("/v1/staff", &json!({ "login": "demoted", "name": "D", "role": "auditor" }));
    changed.ok("/v1/me/password", &json!({ "old": PASSWORD, "password": NEW_PASSWORD }));
    act(&out, "/v1/logins/end");
    act(&bank, &format!("/v1/keys/{}/end", text(&keys[0]["id"])));
    for (key, overlap) in [(1, 0), (2, 86_400), (2, 86_400), (3, 86_400)] {
        bank.ok(
            &format!("/v1/keys/{}/rotate", text(&keys[key]["id"])),
            &json!({ "overlap_s": overlap }),
        );
    }
    act(&bank, &format!("/v1/webhooks/{}/remove", text(&hook["id"])));

    site.survives(|bank, is_lost| {
        let door = bank.with_token("");
        let log_in = |login, password| {
            door.post("/v1/logins", &json!({ "login": login, "password": password })).0
        };
        assert_eq!([&left, &out, &changed].map(|it| it.get("/v1/me").0), [401, 401, 200]);
        assert_eq!(logins.map(|login| log_in(login, PASSWORD)), [401, 200, 401, 200]);
        assert!(is_lost || log_in("changed", NEW_PASSWORD) == 200);
        assert_eq!(demoted.read("/v1/me")["role"], "auditor");
        assert_eq!(bank.read("/v1/staff")["staff"][2]["status"], "ended");
        assert_eq!(choose(&door, &replaced).0, 404);
        let status = |key: &Value| bank.with_token(text(&key["secret"])).get("/v1/switches").0;
        assert_eq!(keys.each_ref().map(status), [401, 401, 401, 200]);
        assert_eq!(bank.read("/v1/webhooks")["webhooks"], json!([]));
    });
    site.assert_journal_lacks(&[&logins[..], &["argon2"]].concat());
}

#[test]
#[ignore = "long: many restores"]
fn teller_tills_and_cash_counts_survive_restore() {
    let mut site = Site::new();
    let (bank, [(_, account)]) = (site.bank(), site.customers(0));
    let tara = member(&bank, "tara.rao", "teller");
    let done = |who: &Api, path: &str, body: Value| {
        let done = deed(who, path, body, "cash");
        assert_eq!(done["status"], "done", "{done}");
        text(&done["id"]).to_owned()
    };
    let open = |who: &Api, float: u64| {
        format!(
            "/v1/tills/{}",
            done(who, "/v1/tills", json!({ "currency": "INR", "float_minor": float }))
        )
    };
    let take = |who: &Api, minor: u64| {
        done(who, &format!("/v1/accounts/{account}/fund"), json!({ "amount_minor": minor }))
    };
    let first = open(&tara, 1_000);
    site.back_up();

    let wrong = take(&tara, 500);
    done(&tara, &format!("{first}/close"), json!({ "counted_minor": 1_050 }));
    bank.ok(
        &format!("/v1/accounts/{account}/correct"),
        &json!({ "of": wrong, "corrected_minor": 50 }),
    );
    let second = open(&tara, 2_000);
    take(&tara, 70);
    let hired = member(&bank, "new.teller", "teller");
    let third = open(&hired, 3_000);
    take(&hired, 9);
    let count = bank.read(&first)["count"].clone();
    assert_eq!([&count["difference_minor"], &count["explained"][0]["change_minor"]], [-450, 450]);

    site.survives(|bank, is_lost| {
        let tills = [&first, &second, &third].map(|it| bank.read(it));
        assert_eq!(tills.each_ref().map(|it| &it["expected_minor"]), [1_500, 2_070, 3_009]);
        assert_eq!((&tills[0]["count"], &tills[1]["teller"]), (&count, &json!("tara.rao")));
        assert_eq!(text(&tills[2]["teller"]).starts_with("unassigned"), is_lost);
        assert_eq!(bank.read("/v1/tills")["tills"].as_array().unwrap().len(), 2);
    });
    let counted = site.bank().ok(&format!("{third}/close"), &json!({ "counted_minor": 3_009 }));
    assert_eq!(counted["count"]["difference_minor"], 0);
    site.assert_journal_lacks(&["tara.rao", "new.teller"]);
}

#[test]
#[ignore = "long: many restores"]
fn cash_debt_survives_restores_and_is_collected_once() {
    let mut site = Site::new();
    let ([(_, id)], bank, of) = (site.customers(0), site.bank(), "0d".repeat(16));
    let account = format!("/v1/accounts/{id}");
    site.back_up();
    bank.ok(&format!("{account}/fund"), &json!({ "amount_minor": 500, "reference": of }));
    bank.ok("/v1/operations", &json!({ "kind": "withdraw", "account": id, "amount_minor": 200 }));
    bank.ok(&format!("{account}/correct"), &json!({ "of": of, "corrected_minor": 50 }));
    site.survives(|bank, _| assert_eq!(bank.read(&account)["owes_minor"], 150));
    site.bank().ok(&format!("{account}/fund"), &json!({ "amount_minor": 400 }));
    crate::gateway::until(&site.bank(), &account, |it| it["owes_minor"] == 0);
    site.survives(|bank, _| assert_eq!(bank.read(&account)["balance_minor"], 250));
}

#[test]
#[ignore = "long: many restores"]
fn pause_and_revocation_made_while_bank_is_halted_survive_rebuild() {
    let mut site = Site::new();
    let [(login, account)] = site.customers(0);
    site.back_up();
    for step in ["pause", "resume"] {
        act(&site.bank(), &format!("/v1/accounts/{account}/{step}"));
    }
    site.stop();
    site.restore_backup();
    site.start();
    assert_eq!(site.bank().read("/v1/status")["stopped"], true);
    act(&site.bank(), &format!("/v1/accounts/{account}/pause"));
    act(&site.bank(), &format!("/v1/holders/{account}/end"));
    site.stop();
    site.rebuild("--operations", "operations");
    site.start();
    site.survives(|bank, _| {
        assert_eq!((paused_by(bank, &account), login.get("/v1/me").0), (json!("bank"), 401));
    });
}

#[test]
fn latest_pause_or_resume_wins_when_clock_goes_backwards() {
    Setup::default().run_with(|Running { api: bank, clock, .. }, _| {
        let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
        let account = text(&opened["account"]);
        for (skew, step) in [(0, "pause"), (-3_600, "resume"), (-7_200, "pause")] {
            clock.offset().unwrap().set_skew(skew);
            act(bank, &format!("/v1/accounts/{account}/{step}"));
            assert_eq!(paused_by(bank, account) == "bank", step == "pause");
        }
    });
}

//! Replacing a wallet with its recovery code.

use super::Site;
use crate::client::Api;
use crate::desk::newcomers::join;
use crate::gateway::{DAY, Setup, advance, audited, balance, device, open, until};
use hundi_people::Person;
use serde_json::{Value, json};

const LIMIT: u64 = 1_000;

/// A bank, and its public listener.
#[derive(Clone, Copy)]
struct Bank<'a>(&'a Api, &'a Api);

impl Bank<'_> {
    fn now(self) -> u64 {
        self.0.read("/v1/status")["time"].as_u64().unwrap()
    }

    /// Enrols a phone through staff, for a new customer or an `account`. Returns the account.
    fn enrol(self, seed: u8, account: Option<&str>) -> String {
        let terms = match account {
            Some(account) => json!({ "account": account, "limit_minor": LIMIT }),
            None => json!({ "name": "Asha", "limit_minor": LIMIT, "fund_minor": 10_000 }),
        };
        let digits = join(self.0, self.1, &self.0.ok("/v1/invitations", &terms), seed).2;
        let confirmed = self.0.ok("/v1/invitations/confirm", &json!({ "digits": digits }));
        confirmed["account"].as_str().unwrap().to_owned()
    }

    fn ask(self, seed: u8, path: &str, about: &str) -> (u16, Value) {
        let (phone, at) = (device(self.0, seed), self.now());
        let signature = phone.inquire(self.1.base(), about, at).to_string();
        let mut query =
            json!({ "author": phone.author.to_string(), "at": at, "signature": signature });
        if about != "login" {
            query["about"] = json!(about);
        }
        self.1.post(path, &query)
    }

    fn make_code(self, seed: u8) -> String {
        let (status, made) = self.ask(seed, "/v1/account/recovery", "new-recovery-code");
        assert_eq!(status, 200, "{made}");
        made["code"].as_str().unwrap().to_owned()
    }

    fn recover(self, code: &str, seed: u8) -> Value {
        let link = json!({ "url": format!("#join={}", code.replace('-', "")) });
        join(self.0, self.1, &link, seed).1
    }

    fn pay_online(self, seed: u8, to: &str, key: &str) -> Value {
        let login = self.ask(seed, "/v1/logins/device", "login").1;
        let session = self.1.with_token(login["token"].as_str().unwrap());
        session.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": 100 })).1
    }

    fn report_lost(self, seed: u8, reason: &str) {
        let author = device(self.0, seed).author.to_string();
        self.0.ok("/v1/freezes", &json!({ "author": author, "reason": reason }));
    }

    fn grants(self, phone: &Person) -> Vec<Value> {
        let shown = self.0.read(&format!("/v1/grants/{}", phone.author));
        let all = shown["grants"].as_array().unwrap().iter();
        all.filter(|it| it["serial"] != 0).map(|it| it["limit_minor"].clone()).collect()
    }
}

#[test]
fn recovery_code_replaces_wallet_once_and_limits_spending_for_two_days() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        let (account, (mut neighbour, shop)) =
            (bank.enrol(11, None), open(staff, "Ravi", 20, 1_000, 500));
        assert_eq!(bank.ask(11, "/v1/account/recovery", "").1["created_at"], Value::Null);
        let code = bank.make_code(11);
        assert_eq!(bank.ask(11, "/v1/account/recovery", "").1["code"], Value::Null);

        for _ in 0..2 {
            assert_eq!(bank.recover(&code, 12), json!({ "confirmed": true }));
        }
        assert_eq!(bank.recover(&code, 13)["code"], "invitation-taken");
        assert_eq!(bank.ask(11, "/v1/account", "").0, 403);
        let shown = bank.ask(12, "/v1/account", "").1;
        let old = shown["devices"].as_array().unwrap().iter().find(|it| it["frozen"] == true);
        assert_eq!(old.unwrap()["reserved_minor"], LIMIT);
        assert!(old.unwrap()["back_by"].as_u64() > Some(bank.now()));
        let ends = shown["cooling_off"]["until"].as_u64().unwrap();
        assert!((bank.now() + DAY..=bank.now() + 2 * DAY).contains(&ends));

        // The old phone's wall code still pays her.
        let before = balance(staff, &account);
        staff.submit(&[neighbour.pay(&device(staff, 11), 70).item]);
        assert_eq!(balance(staff, &account), before + 70);

        // One limit, which does not refill, and nothing from the account or by another code.
        let mut new = device(staff, 12);
        assert_eq!(bank.pay_online(12, &shop, "first")["code"], "cooling-off");
        staff.submit(&[new.pay(&neighbour, LIMIT / 2).item, new.ask(2, 0).item]);
        let again = json!({ "author": new.author.to_string(), "limit_minor": LIMIT });
        staff.ok("/v1/limits", &again);
        assert_eq!(bank.grants(&new), [LIMIT / 2; 2]);
        assert_eq!(bank.recover(&bank.make_code(12), 13)["code"], "recovery-early");

        advance(staff, 2 * DAY);
        assert_eq!(bank.pay_online(12, &shop, "later")["amount_minor"], 100);
        assert_eq!(bank.ask(12, "/v1/account", "").1["cooling_off"], Value::Null);
        staff.ok("/v1/limits", &again);
        until(staff, "/v1/status", |_| bank.grants(&new).len() > 2);
        audited(staff);
    });
}

#[test]
fn code_made_on_stolen_phone_is_void_once_phone_is_blocked() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        bank.enrol(11, None);
        let (owners, thiefs) = (bank.make_code(11), bank.make_code(11));
        assert_eq!(bank.recover(&owners, 12)["code"], "no-invitation");
        assert_eq!(bank.recover(&thiefs, 12)["code"], "recovery-early");
        bank.report_lost(11, "lost");
        advance(staff, 4 * DAY);
        assert_eq!(bank.recover(&thiefs, 12)["code"], "recovery-void");
    });
}

#[test]
fn code_works_after_loss_report_unless_bank_has_barred_or_replaced_phone() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        let accounts = [11, 21, 31].map(|seed| bank.enrol(seed, None));
        let codes = [11, 21, 31].map(|seed| bank.make_code(seed));
        advance(staff, 30 * DAY);
        [(11, "lost"), (21, "decision"), (31, "lost")]
            .into_iter()
            .for_each(|(seed, reason)| bank.report_lost(seed, reason));
        bank.enrol(33, Some(&accounts[2]));
        assert_eq!(bank.recover(&codes[0], 12)["confirmed"], true);
        bank.report_lost(21, "lost");
        assert_eq!(bank.recover(&codes[1], 22)["code"], "recovery-void");
        assert_eq!(bank.recover(&codes[2], 32)["code"], "recovery-void");

        // The new phone cannot block others yet, and blocking it ends the cooling-off period.
        bank.enrol(13, Some(&accounts[0]));
        let old = device(staff, 11).author.to_string();
        assert_eq!(bank.ask(12, "/v1/account/lost", &old).1["code"], "cooling-off");
        bank.report_lost(12, "lost");
        assert_eq!(bank.pay_online(13, &accounts[1], "freed")["amount_minor"], 100);
    });
}

#[test]
fn second_recovery_does_not_end_first_cooling_off() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        let (account, (shop, _)) = (bank.enrol(11, None), open(staff, "Ravi", 20, 1_000, 500));
        bank.enrol(31, Some(&account));
        for (code, seed) in [11, 31].map(|seed| bank.make_code(seed)).iter().zip([12, 32]) {
            assert_eq!(bank.recover(code, seed)["confirmed"], true);
            advance(staff, 60);
        }
        let mut first = device(staff, 12);
        staff.submit(&[first.pay(&shop, LIMIT / 2).item, first.ask(2, 0).item]);
        staff
            .ok("/v1/limits", &json!({ "author": first.author.to_string(), "limit_minor": LIMIT }));
        assert_eq!(bank.grants(&first), [LIMIT / 2; 2]);
    });
}

#[test]
fn wrong_guesses_lock_out_recovery_code() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        bank.enrol(11, None);
        let code = bank.make_code(11);
        assert!(code.starts_with("SAVE-"), "{code}");
        let guess = format!("{}AAAAAAAAAAAAAA", &code[..14]);
        for _ in 0..5 {
            assert_eq!(bank.recover(&guess, 12)["code"], "no-invitation");
        }
        assert_eq!(bank.recover(&code, 12)["code"], "locked");
        advance(staff, 16 * 60);
        assert_eq!(bank.recover(&code, 12)["confirmed"], true);
    });
}

#[test]
fn restore_keeps_codes_and_cooling_off_and_revives_no_code() {
    let mut site = Site::new();
    let people = site.people.with_token("");
    let staff = site.bank();
    let bank = Bank(&staff, &people);
    let accounts = [11, 21].map(|seed| bank.enrol(seed, None));
    let [used, replaced] = [11, 21].map(|seed| bank.make_code(seed));
    site.back_up();
    assert_eq!(bank.recover(&used, 12)["confirmed"], true);
    let newest = bank.make_code(21);
    site.survives(|staff, _| {
        let bank = Bank(staff, &people);
        assert_eq!(bank.recover(&used, 13)["confirmed"], Value::Null);
        assert_eq!(bank.recover(&replaced, 22)["code"], "no-invitation");
        assert_eq!(bank.recover(&newest, 22)["code"], "recovery-early");
        let paid = bank.pay_online(12, &accounts[1], "restored");
        assert_eq!(paid["amount_minor"], Value::Null, "{paid}");
    });
    site.assert_journal_lacks(&[&newest.replace('-', "")]);
}

//! Replacing a wallet with its recovery code.

use super::Site;
use crate::advances;
use crate::client::Api;
use crate::covers::{claim, double_spend, provision};
use crate::desk::newcomers::join;
use crate::gateway::{DAY, Setup, advance, audited, balance, device, open, until};
use crate::mail;
use hundi_ledger::mail::Answer;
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

    fn preview(self, code: &str) -> Value {
        self.1.post("/v1/join/preview", &json!({ "invitation": code })).1
    }

    /// Replaces a phone that has made no code yet, and waits out the cooling-off period.
    fn replace(self, old: u8, new: u8) {
        let code = self.make_code(old);
        advance(self.0, 3 * DAY);
        assert_eq!(self.recover(&code, new)["confirmed"], true);
        advance(self.0, 2 * DAY);
    }

    /// Has a phone contact the bank, and returns its cover.
    fn cover(self, seed: u8) -> Value {
        self.ask(seed, "/v1/account", "");
        self.0.get(&format!("/v1/covers/{}", device(self.0, seed).author)).1
    }

    fn set_cover(self, seed: u8, ceiling_minor: u64, per_payer_minor: Option<u64>) {
        let author = device(self.0, seed).author.to_string();
        let terms = json!({ "author": author, "ceiling_minor": ceiling_minor, "per_payer_minor": per_payer_minor });
        self.0.ok("/v1/covers", &terms);
    }

    fn log_in(self, seed: u8) -> Api {
        let login = self.ask(seed, "/v1/logins/device", "login").1;
        self.1.with_token(login["token"].as_str().unwrap())
    }

    fn pay_online(self, seed: u8, to: &str, key: &str) -> Value {
        self.log_in(seed).move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": 100 })).1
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
        assert_eq!(bank.preview(&thiefs)["code"], "recovery-early");
        bank.report_lost(11, "lost");
        advance(staff, 4 * DAY);
        assert_eq!(bank.recover(&thiefs, 12)["code"], "recovery-void");
        assert_eq!(bank.preview(&thiefs)["code"], "recovery-void");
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
        for _ in 0..2 {
            assert_eq!(bank.recover(&guess, 12)["code"], "no-invitation");
        }
        for _ in 0..3 {
            assert_eq!(bank.preview(&guess)["code"], "no-invitation");
        }
        assert_eq!(bank.preview(&code)["code"], "locked");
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

#[test]
fn preview_names_the_reserve_and_the_day_on_which_it_returns() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        let (_, account) = open(staff, "Asha", 11, 358, 358);
        let code = bank.make_code(11);
        advance(staff, 3 * DAY);
        let shown = bank.preview(&code.replace('-', " ").to_lowercase());
        let fields = ["reserved_minor", "currency", "is_all_reserved"].map(|it| &shown[it]);
        assert_eq!(json!(fields), json!([358, "INR", true]));
        assert_eq!(bank.ask(11, "/v1/account", "").0, 200, "a preview stops no phone");

        assert_eq!(bank.recover(&code, 12)["confirmed"], true);
        assert_eq!(bank.preview(&code)["reserved_minor"], 0, "a used code tells nothing");
        advance(staff, shown["back_by"].as_u64().unwrap() - bank.now() - 3_600);
        assert_eq!(balance(staff, &account), 0);
        advance(staff, 3_601);
        until(staff, &format!("/v1/accounts/{account}"), |it| it["balance_minor"] == 358);
    });
}

#[test]
fn cover_moves_to_the_new_phone_once_the_pool_backs_both() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        bank.enrol(11, None);
        provision(staff, 3_000);
        bank.set_cover(11, 2_000, Some(700));
        bank.replace(11, 12);
        assert_eq!(bank.cover(11)["status"], "stopped");
        assert_eq!(bank.cover(12)["ceiling_minor"], Value::Null);

        provision(staff, 1_000);
        let moved = bank.cover(12);
        let fields = ["status", "ceiling_minor", "per_payer_minor", "is_custom"];
        assert_eq!(json!(fields.map(|it| &moved[it])), json!(["active", 2_000, 700, true]));
        assert_eq!(staff.read("/v1/covers")["totals"]["INR"]["worst_case_minor"], 4_000);
        bank.set_cover(12, 0, None);
        assert_eq!(bank.cover(12)["status"], "withdrawn", "cover moves only once");
        audited(staff);
    });
}

#[test]
fn new_phone_is_offered_the_advance_and_must_consent_again() {
    Setup::default().run(|staff, people| {
        let (bank, old) = (Bank(staff, &people), device(staff, 11));
        bank.enrol(11, None);
        provision(staff, 7_000);
        advances::set(staff, &old, json!({ "ceiling_minor": 2_000, "advance_minor": 1_500 }));
        assert_eq!(advances::consent(&people, &old, 1_500), Answer::Done);
        bank.replace(11, 12);
        let offer = bank.cover(12)["advance"].take();
        assert_eq!([&offer["offered_minor"], &offer["agreed_minor"]], [1_500, 0]);
        audited(staff);
    });
}

#[test]
fn replaced_phone_still_claims_but_recovery_refills_no_ceiling() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        let account = bank.enrol(11, None);
        provision(staff, 10_000);
        bank.set_cover(11, 2_000, Some(2_000));
        let ((mut cheat, _), old) = (open(staff, "Cheat", 1, 500, 500), device(staff, 11));
        let (courier, _) = open(staff, "Ravi", 2, 1, 1);
        let [first, mailed, late] = double_spend(&mut cheat, [&courier, &old, &old]);
        staff.submit(&[first.item]);
        let code = bank.make_code(11);
        assert_eq!(bank.recover(&code, 12)["confirmed"], true);
        assert_eq!(bank.cover(12)["ceiling_minor"], 2_000);

        let before = balance(staff, &account);
        let by_mail = |sale| mail::ask(&people, &courier, &old, vec![mail::claim(&old, sale)]);
        assert_eq!(by_mail(&mailed), [Answer::Done]);
        assert_eq!(claim(&people, &old, &[&mailed]), json!(["already_paid"]));
        assert_eq!(balance(staff, &account), before + 500);

        bank.replace(12, 13);
        assert_eq!(bank.cover(13)["ceiling_minor"], 1_500);
        assert_eq!(by_mail(&late), [Answer::Later]);
        assert_eq!(bank.ask(11, "/v1/account/cover", "{}").0, 403);
        audited(staff);
    });
}

#[test]
fn recovery_does_not_turn_withdrawn_cover_into_the_default() {
    Setup::with_settings(&[("currency_limits", "INR.merchant_cover = 20")]).run(|staff, people| {
        let bank = Bank(staff, &people);
        provision(staff, 10_000);
        for seed in [11, 21] {
            staff.ok(&format!("/v1/accounts/{}/check", bank.enrol(seed, None)), &json!({}));
            assert_eq!(bank.cover(seed)["ceiling_minor"], 2_000);
        }
        bank.set_cover(21, 0, None);
        for (old, new, ceiling) in [(11, 12, 2_000), (21, 22, 0)] {
            assert_eq!(bank.recover(&bank.make_code(old), new)["confirmed"], true);
            assert_eq!(bank.cover(new)["ceiling_minor"], ceiling);
        }
    });
}

#[test]
fn new_phone_refunds_an_earlier_sale_once_and_within_its_total() {
    Setup::default().run(|staff, people| {
        let bank = Bank(staff, &people);
        bank.enrol(11, None);
        let (mut old, (mut asha, hers)) = (device(staff, 11), open(staff, "Asha", 1, 900, 900));
        let [first, second] = asha.pay_in_parts(&old, [300, 200]);
        let signed = old.refund(&asha, second.id, 50, false);
        staff.submit(&[first.item, second.item, signed.item]);
        let path = format!("/v1/payments/{}/refunds", first.id);
        let refund = |api: &Api, key: &str, minor: Option<u64>| {
            api.move_by(key, &path, &json!({ "amount_minor": minor })).1
        };
        assert_eq!(refund(&bank.log_in(11), "a", None)["code"], "offline-payment");
        assert_eq!(bank.recover(&bank.make_code(11), 12)["confirmed"], true);
        assert_eq!(refund(&bank.log_in(12), "a", None)["code"], "cooling-off");
        advance(staff, 2 * DAY);

        let (shop, before) = (bank.log_in(12), balance(staff, &hers));
        assert_eq!(refund(&bank.log_in(1), "a", None)["code"], "offline-payment");
        assert_eq!(refund(&shop, "a", Some(451))["code"], "returned");
        let made = refund(&shop, "a", Some(100));
        assert_eq!(made["total_returned_minor"], 150, "{made}");
        assert_eq!(refund(&shop, "a", Some(100))["refund"], made["refund"]);
        assert_eq!(refund(&shop, "a", Some(101))["code"], "key-used");
        let read = shop.read(&format!("/v1/refunds/{}", made["refund"].as_str().unwrap()));
        assert_eq!(read["refund_of"], first.id.to_string());

        let raced = std::thread::scope(|scope| {
            let racers = ["b", "c", "d", "e"].map(|key| {
                let (refund, shop) = (&refund, &shop);
                scope.spawn(move || refund(shop, key, Some(200)))
            });
            racers.map(|it| it.join().unwrap())
        });
        assert_eq!(raced.iter().filter(|it| it["code"] == "returned").count(), 3, "{raced:?}");
        assert_eq!(refund(&shop, "f", None)["total_returned_minor"], 500);
        assert_eq!(refund(&shop, "g", None)["code"], "returned");
        assert_eq!(shop.read(&path)["refunds"].as_array().unwrap().len(), 4);
        // The old phone has signed another refund from its limit, which arrives only now.
        let late = old.refund(&asha, first.id, 100, true);
        assert_eq!(staff.submit(&[late.item])[0]["outcome"], "rejected_refund");
        assert_eq!(balance(staff, &hers), before + 450);
        audited(staff);
    });
}

#[test]
fn restore_keeps_a_replacement_and_the_refunds_of_earlier_sales() {
    let mut site = Site::new();
    let people = site.people.with_token("");
    let staff = site.bank();
    let bank = Bank(&staff, &people);
    let (account, (mut asha, _)) = (bank.enrol(11, None), open(&staff, "Asha", 1, 900, 900));
    let sale = asha.pay(&device(&staff, 11), 300);
    staff.submit(&[sale.item]);
    bank.report_lost(11, "lost");
    bank.enrol(12, Some(&account));
    bank.enrol(21, None);
    provision(&staff, 4_000);
    bank.set_cover(21, 2_000, None);
    assert_eq!(bank.recover(&bank.make_code(21), 22)["confirmed"], true);
    site.back_up();

    let path = format!("/v1/payments/{}/refunds", sale.id);
    let refund = |bank: Bank<'_>, key: &str| {
        bank.log_in(12).move_by(key, &path, &json!({ "amount_minor": 200 })).1
    };
    let made = refund(bank, "a");
    site.survives(|staff, _| {
        let bank = Bank(staff, &people);
        assert_eq!(refund(bank, "b")["code"], "returned");
        let again = refund(bank, "a");
        assert_eq!((&again["refund"], &again["returned_minor"]), (&made["refund"], &json!(200)));
        assert_eq!(bank.cover(22)["ceiling_minor"], 2_000);
        assert_eq!(bank.ask(21, "/v1/account/cover", "{}").0, 200);
    });
}

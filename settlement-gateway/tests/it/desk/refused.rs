//! An offline payment that the payee's phone refuses after settlement is reversed, and no report
//! counts it as paid.

use crate::client::Api;
use crate::devices::ask_by;
use crate::gateway::{Setup, audited, balance, open};
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;
use hundi_people::Person;
use serde_json::{Value, json};

/// Returns the kind and amount of each line in the account history that the device sees.
fn lines(people: &Api, device: &Person) -> Vec<(Value, Value)> {
    let (_, told) = ask_by(people, device, "/v1/account", None);
    let lines = told["lines"].as_array().unwrap().iter();
    lines.map(|line| (line["what"].clone(), line["change_minor"].clone())).collect()
}

#[test]
fn payment_refused_by_payee_is_not_reported_as_paid() {
    Setup::default().run(|bank, people| {
        let (mut asha, from) = open(bank, "Asha", 11, 10_000, 5_000);
        let (ravi, to) = open(bank, "Ravi", 12, 1_000, 500);
        let made = [1_250, 700].map(|minor| asha.pay(&ravi, minor));
        let figures = || {
            let days = bank.read("/v1/days");
            let today = bank.read(&format!("/v1/days/{}", days["today"].as_str().unwrap()));
            let (inr, hours) = (&today["currencies"]["INR"], today["hours"].as_array().unwrap());
            let of_hours =
                hours.iter().map(|hour| hour["currencies"]["INR"]["paid_minor"].as_u64());
            assert_eq!(of_hours.map(Option::unwrap).sum::<u64>(), inr["paid_minor"], "{today}");
            let names = ["payments", "paid_minor", "refunds", "refunded_minor"];
            (names.map(|name| inr[name].as_u64().unwrap()), today["rejected"].clone())
        };
        bank.submit(&made.each_ref().map(|made| made.item.clone()));
        assert_eq!(figures(), ([2, 1_950, 0, 0], json!(0)));
        assert_eq!(balance(bank, &to), 500 + 1_950);

        bank.submit(&[ravi.receipt(&made[0], RefusedDeclined)]);
        let entry = bank.read(&format!("/v1/entries/{}", made[0].id));
        assert_eq!(entry["standing"], "returned");
        assert_eq!((balance(bank, &from), balance(bank, &to)), (5_000 + 1_250, 500 + 700));
        assert_eq!(figures(), ([1, 700, 0, 0], json!(1)));
        let paid_in = (json!("counter"), json!(1_000));
        assert_eq!(lines(&people, &ravi), [(json!("payment"), json!(700)), paid_in]);
        let of_payer = lines(&people, &asha);
        let paid = of_payer.iter().filter(|(_, change)| change.as_i64() < Some(0));
        assert_eq!(paid.count(), 1, "{of_payer:?}");
        audited(bank);
    });
}

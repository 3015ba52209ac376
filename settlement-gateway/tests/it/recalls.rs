//! Money on phones: `funds` errors, recalls, and the balance that renewal leaves online.

use crate::client::Api;
use crate::devices::with_password;
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, audited, balance, device, init, open, place, until};
use crate::orders::Order;
use crate::policy::{HOUR, Wallet, at_bank, caps, delegate, new_key, order, pay};
use hundi_gateway_storage::journal::JournalLocation;
use hundi_node::home::Home;
use hundi_people::{Payee, Person};
use serde_json::{Value, json};

/// Creates a customer whose whole balance of `minor` is on their phone.
fn all_offline(staff: &Api, public: &Api, seed: u8, minor: u64) -> Wallet {
    let (device, account) = open(staff, "Asha", seed, minor, minor);
    Wallet {
        api: with_password(staff, public, &account, &format!("98765 400{seed}")),
        account,
        device,
    }
}

/// Sets a device's limit, which renews it at once. Returns the online balance that is left.
fn renew(staff: &Api, (device, account): (&Person, &str), minor: u64) -> u64 {
    staff.ok("/v1/limits", &json!({ "author": device.author.to_string(), "limit_minor": minor }));
    balance(staff, account)
}

#[test]
fn funds_error_shows_phones_only_to_those_who_may_read_the_balance() {
    at_bank(|bank| {
        let [ravi, shop] = bank.wallets(["Ravi", "Shop"]);
        let asha = all_offline(&bank.staff, &bank.public, 21, 900);
        let author = asha.device.author.to_string();
        asha.api.ok(&format!("/v1/devices/{author}/label"), &json!({ "label": "Blue" }));
        let gift = pay(&ravi.api, &order(None, &asha.account, 600)).1;
        let withdrawal =
            json!({ "kind": "withdraw", "account": asha.account, "amount_minor": 500 });
        bank.staff.ok("/v1/operations", &withdrawal);
        let asked = json!({ "from": asha.account, "amount_minor": 500 });
        let asked = ravi.api.move_by("ask", "/v1/requests", &asked).1;
        let payment = order(None, &shop.account, 500);
        for (path, body) in [
            ("/v1/payments".to_owned(), payment.clone()),
            ("/v1/vouchers".to_owned(), json!({ "amount_minor": 500 })),
            (format!("/v1/orders/{}/pay", Order::new(&shop.api, "automatic").id), json!({})),
            (format!("/v1/payments/{}/refunds", text(&gift["id"])), json!({})),
            (format!("/v1/requests/{}/accept", text(&asked["id"])), json!({})),
        ] {
            let refused = asha.api.move_by(&new_key(), &path, &body).1;
            assert_eq!(refused["code"], "funds", "{path}: {refused}");
            let (params, detail) = (&refused["params"], text(&refused["detail"]));
            assert_eq!([&params["online_minor"], &params["offline_minor"]], [100, 900], "{path}");
            assert_eq!(text(&params["devices"][0]["author"]), author);
            assert!(detail.contains("9.00 INR on the phone \"Blue\""), "{detail}");
        }

        let refused = bank.staff.post("/v1/operations", &withdrawal).1;
        assert_eq!(refused["params"]["devices"][0]["offline_minor"], 900, "{refused}");
        assert!(!refused.to_string().contains("Blue"), "{refused}");

        let key = asha.api.ok("/v1/keys", &json!({ "name": "Payouts", "rights": ["pay_out"] }));
        let delegation = delegate(&asha, &ravi, &caps(5_000, 5_000));
        for (_, refused) in [
            pay(&asha.api.with_token(text(&key["secret"])), &payment),
            pay(&ravi.api, &order(Some(&delegation), &shop.account, 500)),
        ] {
            assert_eq!(refused["code"], "funds", "{refused}");
            assert!(refused["params"]["online_minor"].is_null(), "{refused}");
            assert!(!text(&refused["detail"]).contains("INR"), "{refused}");
        }
        let recall = ravi.api.post(&format!("/v1/devices/{author}/recall"), &json!({}));
        assert_eq!(recall.1["code"], "no-device");
    });
}

#[test]
fn renewal_leaves_recent_sales_online_but_not_other_income() {
    at_bank(|bank| {
        let [payer] = bank.wallets(["Payer"]);
        let [shop, friend] = [21, 22].map(|seed| all_offline(&bank.staff, &bank.public, seed, 100));
        let left = |it: &Wallet| renew(&bank.staff, (&it.device, &it.account), 4_000);
        assert_eq!([left(&shop), left(&friend)], [0, 0]);
        let orders = [0; 2].map(|_| Order::new(&shop.api, "automatic"));
        assert_eq!(orders.each_ref().map(|it| it.pay(&payer.api)), ["paid"; 2]);
        assert_eq!(pay(&payer.api, &order(None, &friend.account, 2_000)).0, 200);
        assert_eq!(left(&shop), 2_000);
        assert!(left(&friend) < 2_000);

        // After a day, only the largest sale stays online.
        advance(&bank.staff, 2 * DAY);
        assert!((1_000..2_000).contains(&left(&shop)));
        assert_eq!(orders[0].refund("refund", None), "succeeded");
    });
}

/// With PostgreSQL, a second gateway serves the phone and renews limits too.
#[tokio::test(flavor = "multi_thread")]
async fn recall_releases_only_what_the_phone_signs_or_after_the_claim_deadline() {
    let dir = tempfile::tempdir().unwrap();
    let (home, copy) = (init(&dir.path().join("bank")), dir.path().join("bank.replica"));
    crate::command_line::copy(home.dir(), &copy);
    let (gateway, public) = Setup::default().start(&home).await;
    let requested = gateway.with(move |staff| {
        let (phone, account) = (device(staff, 21), staff.open_account("Asha"));
        staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 1_000 }));
        let (author, sealing) = (phone.author.to_string(), phone.sealing.public().to_string());
        let limit = json!({ "account": account, "author": author, "sealing_key": sealing, "limit_minor": 1_000 });
        staff.ok("/v1/limits", &limit);
        let api = with_password(staff, &public, &account, "98765 40021");
        let path = format!("/v1/devices/{author}/recall");
        assert_eq!(api.post(&format!("/v1/devices/{author}/recall/cancel"), &json!({})).0, 404);
        let recall = api.ok(&path, &json!({ "keep_online_minor": 400 }));
        assert_eq!((text(&recall["status"]), &recall["offline_minor"]), ("pending", &json!(1_000)));
        assert_eq!(balance(staff, &account), 0);
        (Wallet { api, account, device: phone }, path)
    });
    let (mut asha, path) = requested.await;
    gateway.stop().await;

    let (gateway, public) = Setup::default().start(&home).await;
    let mut replica = None;
    if place(&home).await != JournalLocation::Directory {
        replica = Some(Setup::default().start(&Home::open(&copy).unwrap()).await);
    }
    let (other, clock) =
        (replica.as_ref().map_or(&public, |it| &it.1).clone(), gateway.clock.clone());
    asha.api = asha.api.at(&public);
    let returned = gateway.with(move |staff| {
        let recalled_grants = |phone: &Person| -> Value {
            let (author, at) = (phone.author.to_string(), clock.now());
            let signature = phone.inquire(other.base(), "", at).to_string();
            let query = json!({ "author": author, "at": at, "signature": signature });
            other.ok("/v1/account/requests", &query)["recall_grants"].clone()
        };
        assert_eq!(recalled_grants(&asha.device), json!([1, 2]));
        let (ravi, payee) = open(staff, "Ravi", 22, 100, 100);
        let unsynced = asha.device.pay_under(1, &ravi, 300);
        for (serial, minor) in [(1, 200), (2, 500)] {
            let own = Payee::from(&asha.device);
            staff.submit(&[asha.device.pay_under(serial, own, minor).item]);
        }
        let recall = asha.api.read(&path);
        assert_eq!((text(&recall["status"]), &recall["offline_minor"]), ("pending", &json!(300)));
        assert_eq!(pay(&asha.api, &order(None, &payee, 701)).1["params"]["online_minor"], 700);

        staff.submit(&[unsynced.item]);
        assert_eq!(balance(staff, &payee), 300);
        assert_eq!(asha.api.read(&path)["status"], "completed");
        // Renewal resumes with the 300 above `keep_online_minor`, of which a grant is half.
        until(staff, &format!("/v1/accounts/{}", asha.account), |it| it["balance_minor"] == 550);
        assert_eq!(recalled_grants(&asha.device), Value::Null);
        (asha, path)
    });
    let (asha, path) = returned.await;
    if let Some((replica, _)) = replica {
        replica.stop().await;
    }

    // The phone never connects again.
    let expired = gateway.with(move |staff| {
        let left = || renew(staff, (&asha.device, &asha.account), 1_000);
        let recall = asha.api.ok(&path, &json!({ "keep_online_minor": 5_700 }));
        staff.ok(&format!("/v1/accounts/{}/fund", asha.account), &json!({ "amount_minor": 5_000 }));
        let wait = recall["back_by"].as_u64().unwrap() - recall["created_at"].as_u64().unwrap();
        advance(staff, wait - HOUR);
        assert_eq!(left(), 5_550);
        advance(staff, 2 * HOUR);
        until(&asha.api, &path, |it| it["status"] == "completed");
        assert_eq!(left(), 5_700);
        assert_eq!(asha.api.ok(&format!("{path}/cancel"), &json!({}))["kept_until"], Value::Null);
        assert!(left() < 5_700);
        audited(staff);
    });
    expired.await;
    gateway.stop().await;
}

//! Mail that a courier brings in a parcel: claims, reports, resubmitted payments and the news.

use crate::client::Api;
use crate::covers::{double_spend, provision};
use crate::disputes::{confirm, dispute};
use crate::gateway::{DAY, Setup, advance, audited, balance, device, open};
use crate::villages::hand_in;
use hundi_ledger::cover::ClaimError;
use hundi_ledger::mail::{Answer, Notice, Request};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict::Accepted;
use hundi_node::container;
use hundi_people::{Made, Person};
use serde_json::json;

/// Has `courier` hand in a parcel, and returns the notices that `reader` can open.
fn carry(people: &Api, courier: &Person, parcel: &[Vec<u8>], reader: &Person) -> Vec<Notice> {
    let question = people.question(courier, "parcel");
    let parcel = container::encode(parcel.iter().map(Vec::as_slice)).unwrap();
    let (status, answers) = hand_in(people, &question, &parcel);
    assert_eq!(status, 200);
    let answers = container::decode(&answers).unwrap().items;
    answers.iter().filter_map(|it| reader.read_notice(it)).collect()
}

/// Fetches a device's news, with a parcel of its own.
pub fn news(people: &Api, device: &Person) -> Notice {
    carry(people, device, &[device.dispatch(0, 1, Vec::new())], device).remove(0)
}

/// Mails one page of requests, and returns their answers.
pub fn ask(people: &Api, courier: &Person, sender: &Person, requests: Vec<Request>) -> Vec<Answer> {
    let ids = Vec::from_iter(requests.iter().map(Request::id));
    let [notice] = &carry(people, courier, &[sender.dispatch(1, 1, requests)], sender)[..] else {
        panic!("one page gets one notice");
    };
    assert_eq!(Vec::from_iter(notice.answers.iter().map(|it| it.0)), ids);
    notice.answers.iter().map(|it| it.1).collect()
}

pub fn claim(shop: &Person, sale: &Made) -> Request {
    Request::Claim { entry: sale.item.clone(), receipt: shop.receipt(sale, Accepted) }
}

/// Opens a shop with cover, and returns it with a sale that a cheat has left unpaid.
fn cheated_shop(bank: &Api) -> (Person, String, Made) {
    let (mut cheat, _) = open(bank, "Asha", 1, 500, 500);
    let [(other, _), (shop, account)] = [2, 3].map(|seed| open(bank, "Shop", seed, 1, 1));
    provision(bank, 2_000);
    bank.ok("/v1/covers", &json!({ "author": shop.author.to_string(), "ceiling_minor": 2_000 }));
    let [first, second] = double_spend(&mut cheat, [&other, &shop]);
    bank.submit(&[first.item]);
    (shop, account, second)
}

#[test]
fn mailed_claim_is_paid_once_and_only_to_its_payee() {
    Setup::default().run(|bank, people| {
        let ((shop, account, sale), (courier, _)) = (cheated_shop(bank), open(bank, "B", 4, 1, 1));
        let stolen = ask(&people, &courier, &courier, vec![claim(&shop, &sale)]);
        assert!(matches!(stolen[..], [Answer::Unclaimable(_)]), "{stolen:?}");
        let mut forged = shop.dispatch(1, 1, vec![claim(&shop, &sale)]);
        *forged.last_mut().unwrap() ^= 1;
        assert_eq!(carry(&people, &courier, &[forged], &shop), []);
        assert_eq!(balance(bank, &account), 0);

        let parcel =
            [shop.dispatch(0, 1, Vec::new()), shop.dispatch(1, 1, vec![claim(&shop, &sale)])];
        let notices = carry(&people, &courier, &parcel, &shop);
        assert_eq!(notices[0].news.as_ref().unwrap().funds.minor(), 501);
        assert!(notices[1].answers[0].1 == Answer::Done && !notices[1].cover.is_empty());
        let replayed = ask(&people, &courier, &shop, vec![claim(&shop, &sale)]);
        assert_eq!(replayed, [Answer::Unclaimable(ClaimError::AlreadyPaid)]);
        assert_eq!(carry(&people, &courier, &parcel, &courier), [], "the courier reads nothing");
        assert_eq!(balance(bank, &account), 500);
        audited(bank);
    });
}

#[test]
fn claim_is_paid_for_a_day_after_its_deadline() {
    for (late_s, is_paid) in [(DAY - 600, true), (DAY + 600, false)] {
        Setup::default().run(move |bank, people| {
            let (shop, account, sale) = cheated_shop(bank);
            advance(bank, 90 * DAY + late_s);
            let answers = ask(&people, &shop, &shop, vec![claim(&shop, &sale)]);
            assert_eq!(
                (answers == [Answer::Done], balance(bank, &account) >= 500),
                (is_paid, is_paid)
            );
        });
    }
}

#[test]
fn resubmitted_payment_settles_once_and_other_records_are_refused() {
    Setup::default().run(|bank, people| {
        let [(mut asha, _), (shop, account)] = [1, 2].map(|seed| open(bank, "A", seed, 500, 500));
        let sale = asha.pay(&shop, 300);
        let receipt = shop.receipt(&sale, Accepted);
        let resubmit =
            |entry: &[u8]| Request::Resubmit { entry: entry.to_vec(), receipt: receipt.clone() };
        for _ in 0..2 {
            let requests = [&sale.item[..], &receipt, b"chai"].map(resubmit).into();
            let answers = ask(&people, &shop, &shop, requests);
            assert_eq!(
                answers,
                [Answer::Decided(Outcome::Settled), Answer::Refused, Answer::Refused]
            );
            assert_eq!(balance(bank, &account), 300);
        }
        audited(bank);
    });
}

#[test]
fn mailed_reports_file_one_complaint_and_freeze_only_an_older_phone_of_the_account() {
    Setup::default().run(|bank, people| {
        let [(lost, account), (stranger, _)] = [1, 2].map(|seed| open(bank, "A", seed, 500, 100));
        advance(bank, 40 * DAY);
        let new = device(bank, 3);
        bank.grant(&account, &new, 100);
        let news = carry(&people, &new, &[new.dispatch(0, 1, Vec::new())], &new).remove(0).news;
        assert_eq!(news.unwrap().devices[0].author, lost.author);

        let complaint =
            |text: &str| Request::Complaint { payment: "7".repeat(64), text: text.to_owned() };
        for _ in 0..2 {
            let requests = vec![
                complaint("चावल गीला था"),
                complaint(" "),
                Request::Lost(stranger.author),
                Request::Lost(lost.author),
            ];
            let answers = ask(&people, &stranger, &new, requests);
            assert_eq!(answers, [Answer::Done, Answer::Refused, Answer::Refused, Answer::Done]);
        }
        assert_eq!(bank.read("/v1/calls")["calls"].as_array().unwrap().len(), 1);

        let revenge = ask(&people, &stranger, &lost, vec![Request::Lost(new.author)]);
        assert_eq!(revenge, [Answer::Refused]);
        let notices = carry(&people, &stranger, &[lost.dispatch(0, 1, Vec::new())], &lost);
        assert_eq!(notices[0].news, None, "a thief learns nothing");
    });
}

#[test]
fn news_has_the_rhythm_the_balance_and_a_wage() {
    Setup::default().run(|bank, people| {
        let [(asha, hers), (_, employer)] =
            [("Asha", 1), ("Gram Panchayat", 2)].map(|(name, n)| open(bank, name, n, 5_000, 100));
        bank.ok(&format!("/v1/accounts/{hers}/village"), &json!({ "village": "Rampur" }));
        let wage =
            json!({ "kind": "transfer", "account": employer, "to": hers, "amount_minor": 700 });
        bank.ok("/v1/operations", &wage);
        let notices = carry(&people, &asha, &[asha.dispatch(0, 1, Vec::new())], &asha);
        let news = notices[0].news.as_ref().unwrap();
        assert_eq!((news.lead_days, news.funds.minor()), (21, 5_700));
        let [line] = &news.lines[..] else { panic!("{news:?}") };
        assert_eq!(
            (line.amount.minor(), line.is_outgoing, &*line.name),
            (700, false, "Gram Panchayat")
        );
    });
}

#[test]
fn news_has_the_refund_of_a_disputed_offline_sale() {
    Setup::default().run(|bank, people| {
        let [(mut asha, _), (shop, his)] =
            [("Asha", 1), ("Ravi", 2)].map(|(name, n)| open(bank, name, n, 5_000, 900));
        let sale = asha.pay(&shop, 300);
        bank.submit(&[sale.item]);
        let sale = sale.id.to_string();
        confirm(bank, &dispute(bank, &his, &sale), None);
        for (device, is_outgoing) in [(&asha, false), (&shop, true)] {
            let lines = news(&people, device).news.unwrap().lines;
            let [line] = &lines[..] else { panic!("{lines:?}") };
            assert_eq!((line.amount.minor(), line.is_outgoing), (300, is_outgoing));
            assert_eq!(line.refund_of.unwrap().to_string(), sale[..32]);
        }
    });
}

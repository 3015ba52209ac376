//! Conformance suite that every customer database backend must pass. Each check panics on failure.

mod collections;
mod copies;
mod customers;

pub use collections::{assert_collection_fixtures, write_collection_fixtures};
pub use copies::copies_one_snapshot_in_pages;

use super::change_requests::{self, ChangeRequest, ChangeRequestFilter};
use super::holders::{self, Holder, Phone, State as HolderState};
use super::passkeys::{self, Passkey};
use super::payments::{self, RefundSlot};
use super::staff::{self, Member};
use super::{
    Database, Device, Guest, Invitation, InvitationId, copy, login_attempts, logins, notes, slips,
};
use crate::journal::AccountRow;
use hundi_api::phone_wallet::Contact;
use hundi_gateway_types::dto::change_requests::State;
use hundi_gateway_types::dto::staff::Role;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::money::{Amount, Currency};
use std::thread;

fn must<T, E: std::fmt::Debug>(done: Result<T, E>) -> T {
    match done {
        Ok(done) => done,
        Err(error) => panic!("{error:?}"),
    }
}

fn invitation(secret: u8, expires: u64) -> Invitation {
    Invitation {
        id: InvitationId::of(&[secret; 16]),
        name: "चाय की दुकान; DROP TABLE invitation".to_owned(),
        currency: must(Currency::new("INR")),
        limit: must(Amount::new(50_000)),
        fund: must(Amount::new(100_000)),
        shows_name: true,
        expires,
        account: secret.is_multiple_of(2).then_some(CustomerId([secret; 16])),
        guest: None,
        confirmed: None,
    }
}

fn guest(key: u8, joined: u64) -> Guest {
    let (author, sealing) = (PublicKey([key; 32]), SealingKey([key; 32]));
    Guest { author, sealing, digits: format!("000 {key:03}"), joined }
}

/// Checks that invitations survive a restart and can be claimed only once, before they expire.
/// `open` must connect to the same database on every call, including concurrent calls.
pub fn keeps_invitations(open: &(dyn Fn() -> Box<dyn Database> + Sync)) {
    let (first, late) = (invitation(1, 1_000), invitation(2, 500));
    {
        let db = open();
        assert_eq!(must(db.invitations()), []);
        must(db.invite(&first));
        must(db.invite(&late));
        assert!(db.invite(&first).is_err(), "the same invitation twice");
    }
    let db = open();
    assert_eq!(must(db.invitations()), [first.clone(), late.clone()]);
    assert_eq!(must(db.claim(&late.id, &guest(9, 501))), Some(late.clone()), "too late");
    assert_eq!(must(db.claim(&InvitationId([0; 32]), &guest(9, 1))), None);

    // Eight devices claim one invitation concurrently over different connections. All must see the
    // same winner.
    let results: Vec<Option<Invitation>> = thread::scope(|scope| {
        let (db, id) = (&db, &first.id);
        let ask = |key: u8| {
            scope.spawn(move || {
                let other = open();
                let at = if key.is_multiple_of(2) { db } else { &other };
                must(at.claim(id, &guest(key, 999)))
            })
        };
        let asked: Vec<_> = (1..=8).map(ask).collect();
        asked.into_iter().filter_map(|asked| asked.join().ok()).collect()
    });
    assert!(
        results.len() == 8 && results.iter().all(|result| *result == results[0]),
        "{results:?}"
    );
    let joined = results.into_iter().next().flatten();
    let Some(joined) = joined.filter(|joined| joined.guest.is_some()) else {
        panic!("no device claimed the invitation");
    };
    must(db.withdraw(&first.id, 8));
    must(db.withdraw(&late.id, 400));
    let late = Invitation { expires: 400, ..late };
    let page = |after, only_unconfirmed, limit| {
        must(super::invitations::page(&*db, after, only_unconfirmed, limit))
    };
    let pages = [page(None, false, 1), page(Some(&joined), false, 9), page(None, true, 9)];
    assert_eq!(pages, [[joined.clone()], [late.clone()], [joined.clone()]]);
    must(db.confirm(&late.id, 7));
    must(db.confirm(&first.id, 1_001));
    must(db.confirm(&first.id, 2_000));
    assert_eq!(page(None, true, 9), []);
    let confirmed = Invitation { confirmed: Some(1_001), ..joined };
    assert_eq!(must(open().invitations()), [confirmed, late]);
}

/// Checks that account names, devices and contacts survive a restart, reflect updates and
/// deletions, and are copied completely to `other`.
pub fn keeps_people(open: &dyn Fn() -> Box<dyn Database>, other: &dyn Database) {
    let customer = |n: u8| CustomerId([n; 16]);
    let row =
        |name: &str| AccountRow { name: name.to_owned(), currency: must(Currency::new("INR")) };
    let contact = |key: u8, name: &str| Contact {
        author: format!("author-{key}"),
        name: name.to_owned(),
        link: format!("https://pay.example/#pay={key}"),
    };
    let phone = Device { kind: "android".to_owned(), joined: 7 };
    {
        let db = open();
        must(db.name(&[(customer(1), row("Asha")), (customer(2), row("'; DROP TABLE account"))]));
        must(db.name(&[(customer(1), row("आशा की दुकान"))]));
        must(db.note_device(&PublicKey([1; 32]), &phone));
        must(db.note_device(&PublicKey([1; 32]), &Device { joined: 8, ..phone.clone() }));
        for contact in
            [contact(1, "Milk"), contact(2, "Bus"), contact(1, "Ravi, milk"), contact(2, "")]
        {
            must(db.change_contact(&customer(1), &contact));
        }
        must(db.change_contact(&customer(2), &contact(3, "चाय")));
    }
    let db = open();
    must(copy(&*db, other, [PublicKey([1; 32]), PublicKey([2; 32])]));
    must(copy(&*db, other, [PublicKey([1; 32])]));
    assert_eq!(must(other.invitations()), must(db.invitations()));
    for db in [&*db, other] {
        assert_eq!(must(db.account(&customer(1))), Some(row("आशा की दुकान")));
        assert_eq!(must(db.account(&customer(3))), None);
        let names =
            [(customer(1), row("आशा की दुकान")), (customer(2), row("'; DROP TABLE account"))];
        assert_eq!(must(db.accounts()), names);
        assert_eq!(
            must(db.device(&PublicKey([1; 32]))),
            Some(phone.clone()),
            "the first write wins"
        );
        assert_eq!(must(db.device(&PublicKey([2; 32]))), None);
        assert_eq!(must(db.contacts(&customer(1))), [contact(1, "Ravi, milk")]);
        assert_eq!(must(db.contacts(&customer(2))), [contact(3, "चाय")]);
    }
}

fn hash(text: &str) -> blake3::Hash {
    blake3::hash(text.as_bytes())
}

fn meera() -> Member {
    Member {
        login: "meera".to_owned(),
        name: "मीरा'; DROP TABLE staff".to_owned(),
        role: Role::Reviewer,
        since: 5,
        ended: 0,
    }
}

fn sample_change_request() -> ChangeRequest {
    ChangeRequest {
        id: [7; 16],
        asked: 1_000_000,
        who: "meera".to_owned(),
        path: "/v1/limits".to_owned(),
        body: r#"{"author":"1-ab"}"#.to_owned(),
        reason: "वह अधिक चाहती है".to_owned(),
        state: State::Waits,
        answer: String::new(),
        colleague: String::new(),
        colleague_reason: String::new(),
        decided: 0,
        account: "ab".repeat(16),
    }
}

fn passkey() -> Passkey {
    Passkey {
        id: hash("passkey"),
        who: "staff:meera".to_owned(),
        name: "मेरा फ़ोन".to_owned(),
        credential: "{}".to_owned(),
        added: 12,
        used: 0,
    }
}

fn holder() -> Option<Holder> {
    Some(Holder {
        id: [5; 16],
        phone: Phone::parse("+91 98765 43210")?,
        name: "आशा".to_owned(),
        currency: "INR".to_owned(),
        tier: 1,
        since: 6,
        state: HolderState::Active,
    })
}

/// Writes back-office fixtures: a member of staff, a change request, a customer login, a
/// guardianship, device labels and payment memos.
pub fn write_back_office_fixtures(db: &dyn Database) {
    must(staff::upsert(db, &meera()));
    must(logins::add_reset_link(db, "staff:meera", hash("one"), (10, 20)));
    assert_eq!(must(logins::reset_link_user(db, hash("one"), 20)), None, "too late");
    // A password reset link works only once.
    let choose = |word| must(logins::reset_password(db, "staff:meera", hash("one"), word, 11));
    assert!(choose("first") && !choose("second"));
    must(logins::log_in(db, "staff:meera", hash("token"), (12, 30)));
    must(change_requests::add(db, &sample_change_request()));
    must(change_requests::add(
        db,
        &ChangeRequest { reason: "another".to_owned(), ..sample_change_request() },
    ));
    must(notes::set_label(db, &PublicKey([1; 32]), "blue"));
    must(db.change(&[notes::close_account_stmt(&CustomerId([1; 16]), 9)]));
    must(db.change(&[notes::close_account_stmt(&CustomerId([1; 16]), 10)]));
    must(payments::save_memo(db, &[3; 16], "other"));
    must(payments::delete_memo(db, &[3; 16]));
    must(payments::save_memo(db, &[3; 16], "चाय"));
    must(slips::save(db, &[3; 16], "117"));
    must(slips::delete(db, &[3; 16]));
    for number in ["118", "119"] {
        must(slips::save(db, &[3; 16], number));
    }
    assert!(must(passkeys::add(db, &passkey())));
    assert!(!must(passkeys::add(db, &Passkey { name: "another".to_owned(), ..passkey() })));
    customers::write_fixtures(db);
    if let Some(holder) = holder() {
        must(holders::add(db, &holder));
        must(holders::link_account(db, &holder.id, &CustomerId([5; 16])));
    }
}

/// Asserts that the database contains all the back-office fixtures.
pub fn assert_back_office_fixtures(db: &dyn Database) {
    assert_eq!(must(staff::all(db)), [meera()]);
    assert_eq!(must(logins::password_of(db, "staff:meera")).as_deref(), Some("first"));
    let logged_in = must(logins::find_session(db, hash("token"), 13));
    assert_eq!(logged_in, Some(("staff:meera".to_owned(), 30)));
    assert_eq!(
        must(change_requests::find(db, &[7; 16])),
        Some(sample_change_request()),
        "the first write wins"
    );
    let found = |about: &str| {
        let (before, state) = (u64::MAX >> 1, "waits".to_owned());
        let filter = ChangeRequestFilter {
            before,
            state,
            mentions: about.to_owned(),
            limit: 5,
            ..ChangeRequestFilter::default()
        };
        must(change_requests::list(db, &filter)).len()
    };
    assert_eq!(["1-ab", &"ab".repeat(16), "1-cd"].map(found), [1, 1, 0]);
    assert_eq!(must(holders::by_phone(db, "98765 43210")), holder());
    assert_eq!(must(holders::accounts_of(db, &[5; 16])), [CustomerId([5; 16])]);
    assert_eq!(must(notes::closed(db, &CustomerId([1; 16]))), Some(9));
    assert_eq!(must(notes::labels(db, &[PublicKey([1; 32])])).len(), 1);
    assert_eq!(must(payments::memo(db, &[3; 16])).as_deref(), Some("चाय"));
    assert_eq!(must(slips::number(db, &[3; 16])).as_deref(), Some("118"), "stored once");
    assert_eq!(must(passkeys::for_user(db, "staff:meera")), [passkey()]);
    customers::assert_fixtures(db);
}

/// Checks that back-office and customer API data survives a restart, stays consistent under
/// concurrent writes and is copied completely. `open` must connect to the same database on every
/// call, including concurrent calls.
pub fn check_back_office(open: &(dyn Fn() -> Box<dyn Database> + Sync), other: &dyn Database) {
    write_back_office_fixtures(&*open());
    let db = open();
    assert_back_office_fixtures(&*db);
    must(copy(&*db, other, []));
    must(copy(&*db, other, []));
    assert_back_office_fixtures(other);

    // Two approvers race to decide one change request: only one may win. Then eight partial refunds
    // of one payment race: each must get a different refund number.
    let decided: Vec<bool> = thread::scope(|scope| {
        let decide = |state| {
            scope.spawn(move || {
                must(change_requests::record_decision(&*open(), &[7; 16], state, "ravi", "because"))
            })
        };
        let all: Vec<_> = [State::Unclear, State::Declined].map(decide).into();
        all.into_iter().filter_map(|one| one.join().ok()).collect()
    });
    assert_eq!(decided.iter().filter(|decided| **decided).count(), 1, "{decided:?}");
    let parts: Vec<RefundSlot> = thread::scope(|scope| {
        let part = |key: u8| {
            scope.spawn(move || {
                must(payments::reserve_refund_slot(&*open(), &[9; 16], [key; 16], 1))
            })
        };
        let all: Vec<_> = (0..8).map(part).collect();
        all.into_iter().filter_map(|one| one.join().ok()).collect()
    });
    assert!((0..8).all(|part| parts.contains(&RefundSlot::Reserved(part))), "{parts:?}");
    let again = |transfer, asked| {
        must(payments::reserve_refund_slot(&*db, &[transfer; 16], [3; 16], asked))
    };
    assert!(parts.contains(&again(9, 1)));
    assert!(matches!(
        [again(9, 2), again(8, 1)],
        [RefundSlot::KeyUsed(..), RefundSlot::KeyUsed(..)]
    ));

    check_login_throttling(open);
    check_deduplication(open);
    check_passkeys(open);
    must(logins::revoke_all(&*db, "staff:meera", 13));
    assert_eq!(must(logins::find_session(&*db, hash("token"), 13)), None);
    assert_eq!(must(passkeys::find(&*db, hash("passkey"))), None);
    customers::check(open, other);
    collections::check(open, other);
}

/// Checks that the login attempt limit holds across concurrent connections, and resets after a
/// successful login or a timeout.
fn check_login_throttling(open: &(dyn Fn() -> Box<dyn Database> + Sync)) {
    let begin = |name: &str, now, earlier| {
        must(login_attempts::begin(&*open(), hash(name), (now, earlier), 5))
    };
    let begun = thread::scope(|scope| {
        let all: Vec<_> = (0..8).map(|_| scope.spawn(|| begin("meera", 100, 50))).collect();
        all.into_iter().filter_map(|one| one.join().ok()).filter(Option::is_none).count()
    });
    assert_eq!(begun, 5);
    assert_eq!(begin("meera", 120, 70), Some(100));
    assert_eq!(begin("ravi", 120, 70), None, "other users are not locked out");
    assert_eq!(begin("meera", 150, 100), None, "the lockout expires");
    must(login_attempts::succeeded(&*open(), hash("meera")));
    assert!((0..5).all(|_| begin("meera", 150, 100).is_none()));
    assert_eq!(begin("meera", 151, 101), Some(150));
}

/// Checks that a double click creates only one change request, even across a minute boundary, where
/// the two clicks get different ids because ids depend on the minute.
fn check_deduplication(open: &(dyn Fn() -> Box<dyn Database> + Sync)) {
    const MINUTE: u64 = 60_000_000;
    let click = |minute: u8, asked: u64| {
        let id = |minute: u8| [100 + minute; 16];
        let request = ChangeRequest { id: id(minute), asked, ..sample_change_request() };
        must(change_requests::add_once(
            &*open(),
            &request,
            [id(minute - 1), id(minute + 1)],
            MINUTE,
        ))
        .id
    };
    let turn = |minute: u8| u64::from(minute) * MINUTE;
    let first = click(2, turn(2) + 1);
    assert_eq!(click(1, turn(2) - 1), first, "the earlier click arrives second");
    assert_eq!(click(3, turn(3)), first, "in the next minute, and less than one later");
    assert_ne!(click(3, turn(3) + 1), first, "one minute later");
    for minute in (10..50).step_by(4) {
        let clicks = thread::scope(|scope| {
            let click = &click;
            let early = scope.spawn(move || click(minute, turn(minute + 1) - 1));
            let late = scope.spawn(move || click(minute + 1, turn(minute + 1) + 1));
            [early, late].map(|click| click.join().ok())
        });
        assert_eq!(clicks[0], clicks[1], "concurrent clicks");
    }
}

/// Checks that a passkey challenge can be answered over another connection, but only once and
/// before it expires, and that only one of two racing cloned authenticators logs in.
fn check_passkeys(open: &(dyn Fn() -> Box<dyn Database> + Sync)) {
    let ask = |name: &str, most| {
        let asked = (hash(name), "staff:meera", name.to_owned());
        must(passkeys::add_challenge(&*open(), asked, (10, 20), most))
    };
    assert!(ask("one", 9) && ask("two", 9) && ask("three", 3) && !ask("four", 3));
    assert_eq!(
        must(passkeys::take_challenge(&*open(), hash("two"), "staff:meera", 20)),
        None,
        "too late"
    );
    assert_eq!(must(passkeys::take_challenge(&*open(), hash("three"), "staff:ravi", 11)), None);
    let both = |answer: &(dyn Fn(Box<dyn Database>) -> bool + Sync)| {
        thread::scope(|scope| {
            let all: Vec<_> = (0..2).map(|_| scope.spawn(|| answer(open()))).collect();
            all.into_iter().filter_map(|one| one.join().ok()).filter(|is_in| *is_in).count()
        })
    };
    let answer = |db: Box<dyn Database>| {
        let expected = must(passkeys::take_challenge(&*db, hash("one"), "staff:meera", 11));
        expected.as_deref() == Some("one")
    };
    assert_eq!(both(&answer), 1);
    let enter = |db: Box<dyn Database>| {
        must(passkeys::record_use(&*db, &passkey(), r#"{"counter":1}"#.to_owned(), 14))
    };
    assert_eq!(both(&enter), 1);
}

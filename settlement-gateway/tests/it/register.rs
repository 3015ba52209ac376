//! Customer databases from earlier releases open without data loss. The fixtures are in
//! `testnet/released`; to write new ones, set `KEEP` to a directory.

use crate::gateway::place;
use hundi_api::phone_wallet::Contact;
use hundi_gateway_service::effects;
use hundi_gateway_storage::db::agents::{self, AgentPeriod};
use hundi_gateway_storage::db::complaints::{Call, OF_ERASED};
use hundi_gateway_storage::db::conformance::{
    assert_back_office_fixtures, assert_collection_fixtures, write_back_office_fixtures,
    write_collection_fixtures,
};
use hundi_gateway_storage::db::issued::{self, Issued};
use hundi_gateway_storage::db::member_numbers::{self, RecordedNumber, RecordedPhone};
use hundi_gateway_storage::db::offline_consents::{self, RecordedConsent};
use hundi_gateway_storage::db::recovery_codes::{Replacement, predecessors};
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_gateway_storage::db::text_alerts::{
    self, Alert, Debit, DebitKind, Message, OtherParty, Sending,
};
use hundi_gateway_storage::db::{Database, Device, Guest, Invitation, InvitationId};
use hundi_gateway_storage::db::{limit_defaults, risk, villages};
use hundi_gateway_storage::journal::{AccountRow, open_with_db};
use hundi_gateway_storage::paths::db_file;
use hundi_gateway_types::dto::complaints::StaffNote;
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, POOL};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::{AuthorId, BankNumber, PublicKey, SealingKey};
use hundi_ledger::money::{Amount, Currency};
use hundi_node::home::Home;
use std::path::Path;

/// Runs `work` on a stopped gateway's customer database, in SQLite or PostgreSQL.
pub async fn with_stopped_db(home: &Home, work: impl FnOnce(&dyn Database) + Send + 'static) {
    let (location, unused) = (place(home).await, tempfile::tempdir().unwrap());
    let (file, network) = (db_file(home), home.network().unwrap().id());
    let done = tokio::task::spawn_blocking(move || {
        let journal = unused.path().join("journal");
        let db = open_with_db(&location, &journal, &file, network).unwrap().1;
        work(&*db);
    });
    done.await.unwrap();
}

/// Returns three invitations: one unused, one awaiting confirmation, and one completed for an
/// existing account.
fn held() -> Vec<Invitation> {
    let invitation = |secret: u8, name: &str| Invitation {
        id: InvitationId::of(&[secret; 16]),
        name: name.to_owned(),
        currency: Currency::new("INR").unwrap(),
        limit: Amount::new(50_000).unwrap(),
        fund: Amount::new(100_000).unwrap(),
        shows_name: secret != 2,
        expires: 1_800_000_000 - u64::from(secret),
        account: (secret == 3).then_some(CustomerId([9; 16])),
        guest: (secret > 1).then(|| Guest {
            author: PublicKey([secret; 32]),
            sealing: SealingKey([secret; 32]),
            digits: "384 704".to_owned(),
            joined: 1_799_990_000,
        }),
        confirmed: (secret == 3).then_some(1_799_990_060),
    };
    vec![invitation(1, "चाय की दुकान"), invitation(2, "Asha"), invitation(3, "Ravi")]
}

/// Returns a fixture customer with a name, a device and a contact.
fn known(customer: u8) -> (CustomerId, AccountRow, Device, Contact) {
    let row = AccountRow { name: "आशा".to_owned(), currency: Currency::new("INR").unwrap() };
    let contact = Contact {
        author: format!("1-{}", "ab".repeat(32)),
        name: "Milk".to_owned(),
        link: "https://pay.example/#pay=AQ".to_owned(),
    };
    let device = Device { kind: "android".to_owned(), joined: 1_799_990_000 };
    (CustomerId([customer; 16]), row, device, contact)
}

/// Checks the database `name` of every stored release with `finds`. If `KEEP` is set, first writes
/// a new fixture with `writes`.
fn opens_as_it_was(name: &str, writes: fn(&dyn Database), finds: fn(&dyn Database)) {
    if let Some(dir) = std::env::var_os("KEEP") {
        writes(&Sqlite::open(&Path::new(&dir).join(name)).unwrap());
    }
    let (dir, mut found) = (tempfile::tempdir().unwrap(), 0);
    let released = concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released");
    for release in std::fs::read_dir(released).unwrap() {
        let stored = release.unwrap().path().join(name);
        if stored.exists() {
            found += 1;
            let copy = dir.path().join(format!("{found}.sqlite"));
            std::fs::copy(stored, &copy).unwrap();
            finds(&Sqlite::open(&copy).unwrap());
        }
    }
    assert!(found > 0);
}

#[test]
fn back_office_data_from_old_releases_loads_unchanged() {
    opens_as_it_was("desk.sqlite", write_back_office_fixtures, assert_back_office_fixtures);
}

#[test]
fn document_collections_from_old_releases_load_unchanged() {
    opens_as_it_was("drawers.sqlite", write_collection_fixtures, assert_collection_fixtures);
}

const OWNER: CustomerId = CustomerId([9; 16]);
const PHONE: PublicKey = PublicKey([3; 32]);
const PERIOD: AgentPeriod = AgentPeriod { account: OWNER.0, since: 7, until: Some(8) };

fn alert(id: u8) -> Alert {
    let (id, day) = ([id; 16], Some("2027-01-09".to_owned()));
    let debit = Debit {
        id,
        account: OWNER.0,
        event: 6,
        at: 7,
        currency: "INR".to_owned(),
        minor: 500,
        kind: DebitKind::Offline,
        other: Some(OtherParty::Account([8; 16])),
    };
    Alert { message: Message { due: 7, place: 1, id, day, refusals: 2 }, debit }
}

fn shown_effects() -> Vec<Effect> {
    vec![EffectKind::Pay.of(BANK, POOL, Currency::new("INR").unwrap(), 500)]
}

fn erased_complaint() -> Call {
    let note = |at| StaffNote { at, by: String::new(), text: String::new() };
    Call {
        id: "7".to_owned(),
        account: String::new(),
        name: String::new(),
        is_complaint: true,
        said: note(7),
        answer_by: Some("2027-01-09".to_owned()),
        answer: Some(note(8)),
        payment: None,
    }
}

/// Writes a record to the collections that release 0.3.0 has added. Payouts are in `copies.tar.xz`.
fn write_features(db: &dyn Database) {
    let (account, device) = (OWNER.0, AuthorId { bank: BankNumber(1), key: PHONE });
    limit_defaults::are_local(db, None).unwrap();
    db.name(&[(OWNER, known(9).1)]).unwrap();
    for statements in [
        PERIOD.store_stmts(),
        RecordedNumber { account, digest: Some([1; 16]) }.replace_stmts(),
        RecordedPhone { account, digest: [2; 16] }.store_stmts(db),
        Replacement { account, old: [4; 32], new: PHONE.0 }.store_stmt().map(|it| vec![it]),
    ] {
        db.change(&statements.unwrap()).unwrap();
    }
    RecordedConsent { account: OWNER, device, created_at: 7 }.store(db, "hi".to_owned()).unwrap();
    issued::add(db, "meera", Issued::Link([5; 32]), (7, 8)).unwrap();
    villages::set_contacts(db, &[(PHONE, OWNER, 7)]).unwrap();
    effects::store(db, &[6; 16], &shown_effects()).unwrap();
    OF_ERASED.add(db, b"7", None, erased_complaint()).unwrap();
    risk::OVER_MAXIMUM.add(db, &PHONE.0, None, 7).unwrap();
    text_alerts::set_cursor(db, 6).unwrap();
    text_alerts::enqueue(db, &[alert(1)]).unwrap();
    text_alerts::claim(db, &[alert(2)], Some(8)).unwrap();
}

fn assert_features(db: &dyn Database) {
    assert!(limit_defaults::are_local(db, None).unwrap());
    assert_eq!(agents::all(db).unwrap(), [PERIOD]);
    assert_eq!(member_numbers::find(db, &[[1; 16]]).unwrap(), Some(OWNER));
    assert_eq!(member_numbers::find_by_phone(db, &[[2; 16]]).unwrap(), Some(OWNER));
    assert_eq!(predecessors(db, &PHONE).unwrap(), [PublicKey([4; 32])]);
    let consent = offline_consents::of_owner(db, &OWNER).unwrap().remove(0);
    assert_eq!((consent.created_at, &*consent.language), (7, "hi"));
    assert_eq!(issued::by(db, "meera").unwrap(), [Issued::Link([5; 32])]);
    assert_eq!(villages::contacts(db, &[OWNER.0]).unwrap()[&PHONE], 7);
    assert_eq!(effects::shown_with_names(db, &[6; 16]).unwrap(), shown_effects());
    assert_eq!(OF_ERASED.all(db).unwrap(), [erased_complaint()]);
    assert_eq!(risk::OVER_MAXIMUM.all(db).unwrap(), [7]);
    assert_eq!(text_alerts::cursor(db).unwrap(), Some(6));
    assert_eq!(text_alerts::due(db, 7, 9).unwrap(), [alert(1)]);
    assert_eq!(text_alerts::sending(db).unwrap(), [Sending { since: 8, alert: alert(2) }]);
    assert!(text_alerts::claim(db, &[alert(2)], None).unwrap().is_empty(), "it is texted once");
}

#[test]
fn feature_collections_from_old_releases_load_unchanged() {
    opens_as_it_was("features.sqlite", write_features, assert_features);
}

#[test]
fn customer_database_from_old_releases_loads_unchanged() {
    if let Some(dir) = std::env::var_os("KEEP") {
        let register = Sqlite::open(&Path::new(&dir).join("register.sqlite")).unwrap();
        for invitation in held() {
            register.invite(&invitation).unwrap();
            if let Some(guest) = &invitation.guest {
                register.claim(&invitation.id, guest).unwrap();
            }
            if let Some(at) = invitation.confirmed {
                register.confirm(&invitation.id, at).unwrap();
            }
        }
        let (customer, row, device, contact) = known(9);
        register.name(&[(customer, row)]).unwrap();
        register.note_device(&PublicKey([3; 32]), &device).unwrap();
        register.change_contact(&customer, &contact).unwrap();
    }
    let (mut found, mut with_people) = (0, 0);
    let dir = tempfile::tempdir().unwrap();
    for release in
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released")).unwrap()
    {
        let stored = release.unwrap().path().join("register.sqlite");
        if !stored.exists() {
            continue;
        }
        found += 1;
        let copy = dir.path().join(format!("{found}.sqlite"));
        std::fs::copy(stored, &copy).unwrap();
        let register = Sqlite::open(&copy).unwrap();
        assert_eq!(register.invitations().unwrap(), held());
        // Fixtures from older releases contain only invitations.
        if !register.accounts().unwrap().is_empty() {
            with_people += 1;
            let (customer, row, device, contact) = known(9);
            assert_eq!(register.accounts().unwrap(), [(customer, row)]);
            assert_eq!(register.device(&PublicKey([3; 32])).unwrap(), Some(device));
            assert_eq!(register.contacts(&customer).unwrap(), [contact]);
        }
    }
    assert!(found > 1 && with_people > 0);
}

//! Tests of key rotation during payments: a new certificate introduces the next key and sets the
//! last epoch (heartbeat number) in which the old key is valid.

use crate::promise::Payee;
use crate::world::*;
use hundi_journal::bank::HandleError;
use hundi_journal::input::Input;
use hundi_journal::operation::InstallError;
use hundi_ledger::codec::List;
use hundi_ledger::id::Serial;
use hundi_ledger::record::certificate::{Certificate, EpochBound, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::{VERSION, sign};
use hundi_ledger::replica::Key;
use hundi_ledger::sign::SecretKey;
use hundi_ledger::verdict::payee::{DeferReason, Judgement};

/// Builds the command that installs a certificate for the key derived from `seed`. `bounds` gives
/// the last valid epoch of earlier certificates.
fn certify(number: u16, seed: u8, roles: u8, bounds: &[(u16, u32)]) -> Input {
    let honour = |&(certificate, epoch_last)| EpochBound { certificate, epoch_last };
    let certificate = Certificate {
        version: VERSION,
        bank: BANK,
        number,
        key: SecretKey::from_seed(&[seed; 32]).public(),
        roles,
        honours: List::new(bounds.iter().map(honour).collect()).unwrap(),
    };
    let record = sign(&network().id(), certificate, &root(BANK)).unwrap().into_inner().encode();
    Input::InstallCertificate { record }
}

#[test]
fn devices_accept_records_from_before_and_after_key_rotation() {
    let (mut world, payer, mut log, payee) = market(100);
    world.handle(Input::Bulletin).unwrap();
    let first = log.pay(&payer, &payee, 10);
    assert!(settled(&world.submit_one(&first.item)));

    let epoch = world.bank.epoch();
    world.handle(certify(3, 90, ROLE_SETTLE, &[(2, epoch)])).unwrap();
    world.handle(certify(4, 91, ROLE_ISSUE, &[(1, epoch), (2, epoch)])).unwrap();
    let old = std::mem::replace(&mut world.keys.issue, SecretKey::from_seed(&[91; 32]).into());
    world.keys.settle = SecretKey::from_seed(&[90; 32]).into();
    (world.keys.settle_certificate, world.keys.issue_certificate) = (3, 4);
    world.now += 600;
    world.handle(Input::Bulletin).unwrap();
    let second = log.pay(&payer, &payee, 10);
    assert!(settled(&world.submit_one(&second.item)));
    let (other, mut others) = world.payer(3, 100);

    // A device with all certificates accepts records from before and after the rotation.
    let mut device = Payee::new(payee);
    world.records.iter().for_each(|item| device.take(item));
    let shelf = std::collections::BTreeMap::new();
    let known = device.replica.author(&payer.author, &shelf).unwrap();
    let checkpoint = known.checkpoint_in_effect(device.replica.trust()).unwrap();
    assert_eq!((checkpoint.certificate, checkpoint.frontier.unwrap().hash), (3, second.id));
    let before = second.entry.signed_header().verify(&network().id()).unwrap();
    let third = log.pay(&payer, &device.wallet, 10);
    let accepts = |judgement| matches!(judgement, Judgement::Accept { .. });
    assert!(accepts(device.judge(&third, Some(&before), world.now)), "old grant");
    let made = others.pay(&other, &device.wallet, 10);
    assert!(accepts(device.judge(&made, None, world.now)), "new grant");
    assert!(settled(&world.submit_one(&third.item)) && settled(&world.submit_one(&made.item)));
    world.check();

    // New grants signed with the old issuing key are invalid.
    let grant = |epoch| {
        let made = world.records.iter().rev().find_map(|item| match item {
            Item::Grant(grant) if grant.author == other.author => Some((**grant).clone()),
            _ => None,
        });
        let mut grant = made.unwrap();
        (grant.certificate, grant.epoch) = (1, epoch);
        Item::Grant(sign(&network().id(), grant, &*old).unwrap().into_inner())
    };
    for (epoch, honoured) in [(epoch, true), (epoch + 1, false)] {
        let mut device = Payee::new(Wallet::new(BANK, customer(2), 2));
        let others = world.records.iter().filter(|item| !matches!(item, Item::Grant(_)));
        others.for_each(|item| device.take(item));
        device.take(&grant(epoch));
        let judgement = device.judge(&made, None, world.now);
        let missing = judgement == Judgement::NotNow(DeferReason::MissingGrant);
        assert_eq!((accepts(judgement), missing), (honoured, !honoured));
    }
}

#[test]
fn certificate_invalidating_already_signed_records_is_rejected() {
    let mut world = World::new();
    world.payer(1, 100);
    world.handle(Input::Bulletin).unwrap();
    let epoch = world.bank.epoch();
    let refused = world.handle(certify(3, 90, ROLE_SETTLE, &[(2, epoch - 1)])).unwrap_err();
    let bound = InstallError::Bound { number: 3, earlier: 2, epoch_last: epoch - 1, epoch };
    assert_eq!(refused, HandleError::Install(bound));
    world.handle(certify(3, 90, ROLE_SETTLE, &[(2, epoch)])).unwrap();
    world.now += 600;
    world.handle(Input::Bulletin).unwrap();
    // A new certificate may repeat an older certificate's validity cut-off, but not move it
    // earlier.
    let later = world.bank.epoch();
    let tighter = certify(4, 92, ROLE_SETTLE, &[(2, epoch - 1), (3, later)]);
    assert!(matches!(world.handle(tighter), Err(HandleError::Install(InstallError::Bound { .. }))));
    world.handle(certify(4, 92, ROLE_SETTLE, &[(2, epoch), (3, later)])).unwrap();
    world.check();
}

/// Rotates both keys, and replaces the wallets' stale records.
fn rotate(world: &mut World, wallets: &[&Wallet], number: u8) {
    world.handle(certify(number.into(), number, ROLE_ISSUE | ROLE_SETTLE, &[])).unwrap();
    let key = || SecretKey::from_seed(&[number; 32]).into();
    (world.keys.issue, world.keys.settle) = (key(), key());
    (world.keys.issue_certificate, world.keys.settle_certificate) = (number.into(), number.into());
    for wallet in wallets {
        let stored = |key| world.records.iter().rfind(|it| Key::of(it) == key).cloned();
        let records =
            world.bank.record_keys(&wallet.key()).into_iter().filter_map(stored).collect();
        world.call(|bank, now, _, keys| bank.sign_again(now, records, keys)).unwrap();
    }
}

#[test]
fn enrolment_stays_valid_through_every_rotation() {
    let mut world = World::new();
    let shop = world.enrol(customer(1), 1);
    let (mut device, enrolled) =
        (Payee::new(Wallet::new(BANK, customer(9), 9)), world.records.len());
    (3..60).for_each(|number| rotate(&mut world, &[&shop], number));
    for (count, item) in (1..).zip(&world.records) {
        device.take(item);
        assert!(count < enrolled || device.replica.is_certified(&shop.author));
    }
    let items = world.records.iter().map(Item::encode).collect();
    world.handle(Input::Submit { items }).unwrap();
    assert_eq!(world.bank.fault(), None, "the bank knows each version");
    world.check();
}

#[test]
fn retired_key_cannot_backdate() {
    let mut world = World::new();
    let ((payer, mut log), (frozen, _)) = (world.payer(1, 100), world.payer(2, 100));
    world.handle(Input::Freeze { author: frozen.key(), reason: FreezeReason::Lost }).unwrap();
    let mut device = Payee::new(world.enrol(customer(3), 3));
    let (network, thief) = (network().id(), Wallet::new(BANK, customer(9), 9).author);
    let genuine = world.bank.grant(&payer.key(), Serial(1)).unwrap().grant.clone();
    let forged = sign(&network, Grant { author: thief, epoch: 0, ..genuine }, &*world.keys.issue);
    let forged = Item::Grant(forged.unwrap().into_inner());
    world.records.iter().chain([&forged]).for_each(|item| device.take(item));
    assert!(device.replica.is_certified(&thief));

    let record =
        sign(&network, certificate(BANK, 1).retired(&network), &root(BANK)).unwrap().encode();
    world.handle(Input::InstallCertificate { record }).unwrap();
    rotate(&mut world, &[&payer, &frozen, &device.wallet], 3);
    world.handle(Input::Bulletin).unwrap();
    let replayed = [Item::Certificate(certificate(BANK, 1)), forged.clone()];
    world.records.iter().chain(&replayed).for_each(|item| device.take(item));
    assert!(!device.replica.is_certified(&thief) && device.replica.is_frozen(&frozen.author));
    let sale = log.pay(&payer, &device.wallet, 10);
    assert!(matches!(device.judge(&sale, None, world.now), Judgement::Accept { .. }));
    assert!(settled(&world.submit(&[&forged.encode(), &sale.item])[1]), "a forgery halts nothing");
    world.check();
}

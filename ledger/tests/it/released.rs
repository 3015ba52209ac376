//! Compatibility test: a third-party program written against the public API of 2026-12-20. A bank
//! certifies two phones, one pays the other offline, and a courier syncs with the payee.
//!
//! This is the only crate meant for third-party programs. **Do not change this code.** A change
//! that stops it compiling or passing also breaks those programs.

#[rustfmt::skip]
#[allow(unused_imports)]
mod names {
    use hundi_ledger::body::{GrantRequest, Payment, Place, Plaintext, Refund};
    use hundi_ledger::codec::{DecodeError, List, Text, TextError, TooMany, decode, encode};
    use hundi_ledger::hash_map::DeterministicMap;
    use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, ParseIdError, PublicKey, RequestId, SealingKey, Serial, Signature};
    use hundi_ledger::limits::{
        BANKS_MAX, BODY_BYTES_MAX, BRANCHES_MAX, CACHE_ENTRIES_PER_AUTHOR_MAX, CACHE_RECEIPTS_PER_SIGNER_MAX,
        CARRY_WINDOW, CERTIFICATES_PER_BANK_MAX, CLEARED_AT_ONCE_MAX, GRANTS_PER_AUTHOR_MAX, HONOURS_MAX,
        ITEM_BYTES_MAX, LIVE_SERIALS_MAX, MEMO_BYTES_MAX, NAMES_DECIDED, NAMES_MAX, NAME_BYTES_MAX,
        OUTSIDE_AUTHORS_MAX, POLICY_LIST_MAX, PROVEN_VERIFICATIONS_PER_SESSION_MAX,
    };
    use hundi_ledger::log::{DraftError, Log};
    use hundi_ledger::money::{Amount, AmountError, Currency, CurrencyError};
    use hundi_ledger::offer::{OFFER_BYTES_MAX, OFFER_ITEMS_MAX, Offer};
    use hundi_ledger::record::bulletin::{Bulletin, freezes_digest};
    use hundi_ledger::record::certificate::{Certificate, EpochBound, ROLE_ISSUE, ROLE_SETTLE};
    use hundi_ledger::record::checkpoint::{Checkpoint, Frontier, LiveGrant, Name, Outcome, tag, tags};
    use hundi_ledger::record::clearing::{CLEARING_TAG, ClearedPayment, Clearing};
    use hundi_ledger::record::entry::{
        Class, ENTRY_OVERHEAD_BYTES, Entry, HEADER_BYTES, HEAD_BYTES, Header, Kind, Position, SignedHeader,
        VerifyHeaderError, body_hash,
    };
    use hundi_ledger::record::freeze::{Freeze, FreezeReason};
    use hundi_ledger::record::grant::{FLAG_BEARER, Grant, Policy};
    use hundi_ledger::record::item::{Item, Subject};
    use hundi_ledger::record::network::{Bank, Definition, Network};
    use hundi_ledger::record::proof::{Claim, PROOF_BYTES, Proof};
    use hundi_ledger::record::receipt::{PayeeVerdict, Receipt, STATEMENT_BYTES, Statement};
    use hundi_ledger::record::{BankRecord, Record, SIGNATURE_BYTES, Signed, VERSION, Verified, sign};
    use hundi_ledger::replica::accumulator::Accumulator;
    use hundi_ledger::replica::author::{Author, Refusal};
    use hundi_ledger::replica::bank::Fault;
    use hundi_ledger::replica::key::{subject_bytes, subject_from_bytes};
    use hundi_ledger::replica::range::{Positions, Range};
    use hundi_ledger::replica::{Applied, Change, Key, Replica, Shelf, Status};
    use hundi_ledger::request::{HINTS_MAX, HINT_BYTES_MAX, ParseRequestError, PaymentRequest, REQUEST_VERSION};
    use hundi_ledger::seal::shared::SharedSecrets;
    use hundi_ledger::seal::{
        ContentKey, OpenError, DecryptedBody, SEAL_OVERHEAD_BYTES, SealError, Sealer, SealingSecret, Shared, content_key,
        open, open_as_payee, receipt, seal,
    };
    use hundi_ledger::sign::{KeyError, SecretKey, SignatureError, Signer, Verifier, check_key, verify, verify_batch};
    use hundi_ledger::sync::{
        CACHE_OFFERED_MAX, CACHE_OFFERS_MAX, Config, ITEMS_PER_TURN_MAX, MESSAGE_BYTES_MAX, Out, Session, SyncError,
        TAG_ITEM, TURNS_MAX,
    };
    use hundi_ledger::trust::{Trust, VerifiedItem, VerifyError};
    use hundi_ledger::verdict::payee::{Case, Expected, Judgement, DeferReason, judge};
    use hundi_ledger::verdict::payer::{SpendError, current_grant, grant_for, is_accepted, left, read_receipt};
}

use hundi_ledger::body::{Payment, Plaintext};
use hundi_ledger::codec::{DecodeError, List, Text};
use hundi_ledger::id::{AuthorId, BankNumber, NetworkId, RequestId, Serial};
use hundi_ledger::log::Log;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::certificate::{Certificate, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Entry, Kind, body_hash};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::{Bank, Definition, Network};
use hundi_ledger::record::receipt::{PayeeVerdict, Statement};
use hundi_ledger::record::{VERSION, sign};
use hundi_ledger::replica::{Change, Key, Replica};
use hundi_ledger::request::{PaymentRequest, REQUEST_VERSION};
use hundi_ledger::seal::{SealingSecret, content_key, open_as_payee, receipt, seal};
use hundi_ledger::sign::SecretKey;
use hundi_ledger::sync::{Config, Out, Session, TAG_ITEM};
use hundi_ledger::trust::VerifiedItem;
use hundi_ledger::verdict::payee::{Case, DeferReason, Expected, Judgement, judge};
use hundi_ledger::verdict::payer::{grant_for, is_accepted, read_receipt};
use std::collections::{BTreeMap, VecDeque};

const BANK: BankNumber = BankNumber(1);
const START: u32 = 1_800_000_000;
const NOW: u32 = START + 60;

struct Phone {
    secret: SecretKey,
    sealing: SealingSecret,
    author: AuthorId,
    replica: Replica,
    shelf: BTreeMap<Key, Vec<u8>>,
}

impl Phone {
    fn new(network: &Network, seed: u8) -> Self {
        let secret = SecretKey::from_seed(&[seed; 32]);
        Self {
            author: AuthorId { bank: BANK, key: secret.public() },
            secret,
            sealing: SealingSecret::from_bytes(&[seed + 1; 32]),
            replica: Replica::new(network.clone()),
            shelf: BTreeMap::new(),
        }
    }

    fn take(&mut self, bytes: &[u8]) -> VerifiedItem {
        let item = Item::decode(&self.replica.network(), bytes).unwrap();
        let item = self.replica.trust().verify(item).unwrap();
        let applied = self.replica.apply(item.clone(), &self.shelf);
        for change in applied.changes {
            match change {
                Change::Put { key, bytes } => drop(self.shelf.insert(key, bytes)),
                Change::Delete { key } => drop(self.shelf.remove(&key)),
            }
        }
        item
    }
}

/// Returns the bank's certificate, then two grants per phone: one that registers its key, and one
/// that lets it spend.
fn records(network: &Network, root: &SecretKey, phones: &[&Phone]) -> Vec<Vec<u8>> {
    let (online, sealing) = (SecretKey::from_seed(&[2; 32]), SealingSecret::from_bytes(&[3; 32]));
    let certificate = Certificate {
        version: VERSION,
        bank: BANK,
        number: 1,
        key: online.public(),
        roles: ROLE_ISSUE | ROLE_SETTLE,
        honours: List::default(),
    };
    let certificate = sign(&network.id(), certificate, root).unwrap();
    let grants = phones.iter().flat_map(|phone| {
        [0, 100_000].map(|limit| Grant {
            version: VERSION,
            author: phone.author,
            certificate: 1,
            epoch: 1,
            author_sealing: phone.sealing.public(),
            bank_sealing: sealing.public(),
            serial: Serial(u16::from(limit > 0)),
            currency: Currency::new("INR").unwrap(),
            flags: 0,
            limit: Amount::new(limit).unwrap(),
            cap: Amount::new(limit).unwrap(),
            guarantee: Amount::ZERO,
            not_before: START,
            expiry: if limit > 0 { START + 86_400 } else { u32::MAX },
            claim_until: if limit > 0 { START + 8 * 86_400 } else { u32::MAX },
            first_sequence: 0,
            carry_to: 40,
            unsettled_max: 10,
            penalty_percent: 10,
            penalty_floor_percent: 30,
            policy: None,
            display_name: None,
        })
    });
    let grants =
        grants.map(|grant| Item::Grant(sign(&network.id(), grant, &online).unwrap().into_inner()));
    let first = Item::Certificate(certificate.into_inner());
    [first].into_iter().chain(grants).map(|item| item.encode()).collect()
}

/// Runs a sync session to completion and asserts that both phones end up in sync.
fn meet(phones: &mut [Phone; 2]) {
    let open = |phone: &Phone, first| {
        let config = Config { others_items_max: 1_000, ..Config::default() };
        Session::open(first, &[9; 32], &phone.replica, &phone.shelf, config)
    };
    let (one, outs) = open(&phones[0], true);
    let (two, _) = open(&phones[1], false);
    let mut sessions = [one, two];
    let mut outs: VecDeque<(usize, Out)> = outs.into_iter().map(|out| (0, out)).collect();
    let mut in_sync = 0;
    while let Some((from, out)) = outs.pop_front() {
        let message = match out {
            Out::Send(message) => message,
            Out::SendItem(key) => [&[TAG_ITEM][..], &phones[from].shelf[&key]].concat(),
            Out::Received(item) => {
                phones[from].take(&item);
                continue;
            }
            Out::Done { in_sync: is } => {
                in_sync += usize::from(is);
                continue;
            }
        };
        let to = 1 - from;
        let told = sessions[to].handle(&message, &phones[to].replica, &phones[to].shelf).unwrap();
        // Apply received items before handling the next message.
        let (taken, said): (Vec<Out>, Vec<Out>) =
            told.into_iter().partition(|out| matches!(out, Out::Received(_)));
        taken.into_iter().for_each(|out| outs.push_front((to, out)));
        outs.extend(said.into_iter().map(|out| (to, out)));
    }
    assert_eq!(in_sync, 2);
    assert_eq!(phones[0].replica.digest(), phones[1].replica.digest());
}

#[test]
fn released_api_completes_offline_payment() {
    let root = SecretKey::from_seed(&[1; 32]);
    let bank = Bank { number: BANK, root: root.public(), name: Text::new("Bank").unwrap() };
    let network = Network::new(Definition {
        version: VERSION,
        name: Text::new("village").unwrap(),
        start: START,
        epoch_seconds: 3_600,
        banks: List::new(vec![bank]).unwrap(),
    });
    let network = network.unwrap();
    let id = network.id();
    let (mut payer, mut payee) = (Phone::new(&network, 10), Phone::new(&network, 20));
    let records = records(&network, &root, &[&payer, &payee]);
    for record in &records {
        payer.take(record);
        payee.take(record);
    }

    // The payee displays a payment request, and the payer scans it.
    let amount = Amount::new(1_250).unwrap();
    let currency = Currency::new("INR").unwrap();
    let request = PaymentRequest {
        version: REQUEST_VERSION,
        network: id,
        payee: payee.author,
        payee_sealing: payee.sealing.public(),
        request: RequestId([7; 8]),
        currency,
        amount: Some(amount),
        expires: NOW + 600,
        memo: Text::new("tea").unwrap(),
        hints: List::default(),
    };
    let scanned = PaymentRequest::parse(&request.to_uri()).unwrap();
    assert_eq!(scanned, request);

    // The payer signs the payment and bundles it with the records needed to verify it offline.
    let mut log = Log::new(payer.author, Class::Money);
    let grant = grant_for(&payer.replica, &payer.shelf, &log, amount, NOW).unwrap();
    let mut header = log.draft(Kind::PAYMENT, grant.serial, amount, NOW).unwrap();
    let plaintext = Plaintext::Payment(Payment {
        payee: scanned.payee,
        request: scanned.request,
        memo: scanned.memo.clone(),
        category: 0,
        place: None,
        group: None,
    });
    let key = content_key(&id, &payer.sealing.agree(&grant.bank_sealing).unwrap(), &header.head());
    let shared = payer.sealing.agree(&scanned.payee_sealing).unwrap();
    let body = seal(&id, &header.head(), &key, Some(&shared), &plaintext);
    header.body_hash = body_hash(&id, &body);
    let entry = Entry::sign(&id, header, body, &payer.secret).unwrap();
    assert!(log.append(entry.claim()));
    let item = Item::Entry(entry.into_inner()).encode();
    let bytes = |item: &[u8]| List::new(item.to_vec()).unwrap();
    let offer = Offer {
        records: List::new(records[..3].iter().map(|record| bytes(record)).collect()).unwrap(),
        previous: None,
        entry: bytes(&item),
    };

    // The payee verifies the payment offline and returns a receipt.
    let offer = Offer::decode(&offer.encode()).unwrap();
    let VerifiedItem::Entry(entry) = payee.take(&offer.entry) else { panic!("not an entry") };
    let shared = payee.sealing.agree(&payer.sealing.public()).unwrap();
    let opened = open_as_payee(&id, entry.header(), entry.body(), &shared).unwrap();
    let judgement = judge(&Case {
        replica: &payee.replica,
        shelf: &payee.shelf,
        entry: &entry,
        plaintext: &opened.plaintext,
        previous: None,
        payee: payee.author,
        expected: Expected::Request { currency, amount: request.amount, expires: request.expires },
        now: NOW,
    });
    assert_eq!(judgement, Judgement::Accept { freezes_epoch: 0, checkpoint: 0, unsure: false });
    let statement = Statement {
        entry: entry.id(),
        verdict: PayeeVerdict::Accepted,
        freezes_epoch: 0,
        checkpoint: 0,
    };
    let signer = receipt::Signer { author: payee.author, sealing: payee.sealing.public() };
    let bank = SealingSecret::from_bytes(&[3; 32]).public();
    let with_bank = payee.sealing.agree(&bank).unwrap();
    let answer = receipt::seal(&id, &signer, BANK, &with_bank, &opened.key, &statement);
    let answer = sign(&id, answer, &payee.secret).unwrap();
    let said = read_receipt(&payer.replica, &answer, &payee.author, &entry.id(), &key).unwrap();
    assert!(is_accepted(&said));

    // A third phone, which holds no records yet, syncs with the payee and receives the payment to
    // relay.
    let mut pair = [payee, Phone::new(&network, 30)];
    meet(&mut pair);
    assert!(pair[1].shelf.contains_key(&Key::Entry(payer.author, entry.id())));
}

/// Phones running released versions reject unknown payment outcomes, deferral reasons and item
/// tags. A new variant of these enums must never be sent to those phones.
#[test]
fn wire_enums_have_no_unreleased_variants() {
    let outcome = |outcome| match outcome {
        Outcome::Settled => "settled",
        Outcome::Contested => "contested",
        Outcome::Returned => "returned",
        Outcome::RejectedUncovered
        | Outcome::RejectedLate
        | Outcome::RejectedFrozen
        | Outcome::RejectedUnopened
        | Outcome::RejectedRefund
        | Outcome::RejectedRefused
        | Outcome::RejectedKind => "rejected",
    };
    let later = |reason| match reason {
        DeferReason::MissingGrant | DeferReason::MissingPrevious | DeferReason::NotForMe => {
            "cannot be judged"
        }
        DeferReason::NotYetInForce | DeferReason::Expired | DeferReason::RequestExpired => {
            "not at this time"
        }
        DeferReason::TooManyUnsettled | DeferReason::Penalty | DeferReason::BeyondWindow => {
            "after the bank"
        }
        DeferReason::Decided => "decided",
    };
    assert_eq!((outcome(Outcome::Settled), later(DeferReason::Decided)), ("settled", "decided"));
    let tags: Vec<u8> = (0..=u8::MAX)
        .filter(|tag| {
            let decoded = Item::decode(&NetworkId([0; 32]), &[*tag]);
            !matches!(decoded, Err(DecodeError::Tag(_)))
        })
        .collect();
    assert_eq!(tags, (1..=8).collect::<Vec<u8>>());
}

//! Tests of sync sessions at their limits: short connections, large differences, hostile messages,
//! memory use, and replica changes during a session.

use crate::contact::{TAG_TURN, configs, run_session, sync_pair, unlimited};
use crate::world::{A, Node, Writer, author, certificate, checkpoint_at, grant, id, receipt};
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Status;
use hundi_ledger::sync::{Config, Out, Session, SyncError, TAG_ITEM};
use hundi_seeded::SeededRng;
use std::collections::{BTreeMap, BTreeSet};

const TAG_HAVE: u8 = 3;
const TAG_SYMBOLS: u8 = 6;
const TAG_MORE: u8 = 7;
const TAG_WANTS: u8 = 10;
const TAG_RANGES: u8 = 11;
const MORE: [u8; 2] = [TAG_TURN, 0];
const SYMBOL_BYTES: usize = 12;

fn grants(numbers: impl Iterator<Item = u32>) -> Vec<Vec<u8>> {
    numbers.map(|number| grant(author(A, number), 0)).collect()
}

/// Returns two nodes that share `common` authors. Each also holds `apart` authors that the other
/// node lacks.
fn node_pair(common: u32, apart: u32) -> [Node; 2] {
    let base: Vec<_> = [certificate(A, 1, &[])].into_iter().chain(grants(0..common)).collect();
    [0, 1].map(|side| {
        let mut node = Node::with(&base);
        let from = common + side * apart;
        grants(from..from + apart).iter().for_each(|item| {
            node.ingest(item);
        });
        node
    })
}

/// Returns two logs of one author, with the given lengths, that diverge at sequence number `fork`.
fn branches(fork: u32, heights: [u32; 2]) -> [Vec<Vec<u8>>; 2] {
    [0u64, 1].map(|side| {
        let mut writer = Writer::new(A, 1);
        let pay = |sequence: u32| {
            let minor = if sequence >= fork { 5 + side } else { 5 };
            writer.pay(minor).bytes
        };
        (0..heights[side as usize]).map(pay).collect()
    })
}

/// Two nodes hold conflicting versions of one author's log. Whatever their lengths, both nodes must
/// obtain the double-spend proof within one round trip more than an ordinary sync takes.
#[test]
fn diverging_logs_give_both_nodes_double_spend_proof() {
    let mut forks = 0;
    for fork in [0, 1, 4, 9] {
        for a in [fork + 1, fork + 2, 12] {
            for b in [fork + 1, fork + 3, 12, 20] {
                let base = [certificate(A, 1, &[]), grant(author(A, 1), 0), grant(author(A, 1), 1)];
                let written = branches(fork, [a, b]);
                let mut nodes = [0, 1].map(|side: usize| {
                    let mut node = Node::with(&base);
                    written[side].iter().for_each(|item| {
                        node.ingest(item);
                    });
                    node
                });
                let (mut turns, mut proven_at) = (0, None);
                let met = run_session(&mut nodes, 1, configs(), |nodes, _, message| {
                    turns += usize::from(message[0] == TAG_TURN);
                    if nodes.iter().all(|node| node.proven(&author(A, 1))) {
                        proven_at.get_or_insert(turns);
                    }
                    true
                });
                // An ordinary sync takes four one-way exchanges: set reconciliation, summaries of
                // the records held, records and requests, then the requested records. Allow a fifth
                // for the double-spend proof.
                let proven_at = proven_at.expect("both have the proof");
                assert!(proven_at <= 5, "fork {fork}, heights {a} and {b}: {proven_at} turns");
                // Some entries are sent a second time, when the peers exchange their caches.
                assert!(met.items <= 2 * (a + b) as usize, "{} items", met.items);
                forks += 1;
            }
        }
    }
    assert_eq!(forks, 48);
}

#[test]
fn sync_sends_only_missing_entries() {
    let base = [certificate(A, 1, &[]), grant(author(A, 1), 0), grant(author(A, 1), 1)];
    let mut writer = Writer::new(A, 1);
    let written: Vec<_> = (0..30).map(|_| writer.pay(1).bytes).collect();
    for seed in 0..40 {
        let mut rng = SeededRng::split_mix(seed);
        let mut missing = 0;
        let mut nodes = [Node::with(&base), Node::with(&base)];
        for item in &written {
            let held = rng.below(4); // 0 or 1: that side lacks the entry
            let lack = |side| held == side;
            nodes.iter_mut().zip(0..).for_each(|(node, side)| {
                if !lack(side) {
                    node.ingest(item).unwrap();
                }
            });
            missing += usize::from(held < 2);
        }
        let met = sync_pair(&mut nodes, seed as u8);
        assert_eq!(met.done, [Some(true); 2]);
        assert_eq!(met.items, missing, "exactly what is missing");
    }
}

/// The bank revokes the key that signed a settlement statement (checkpoint), so the entries in it
/// count as unsettled again. They must then sync to a peer that lacks them. Found by the fuzz
/// target `session`.
#[test]
fn entries_settled_by_revoked_bank_key_sync_again() {
    for side in [0, 1] {
        let mut writer = Writer::new(A, 1);
        let written: Vec<_> = (0..6).map(|_| writer.pay(1)).collect();
        let late = checkpoint_at(writer.id, 3, &written[3].claim);
        let base = [
            certificate(A, 1, &[]),
            certificate(A, 2, &[(1, 2)]),
            grant(writer.id, 0),
            grant(writer.id, 1),
            late,
        ];
        let mut nodes = [Node::with(&base), Node::with(&base)];
        for one in &written {
            assert_eq!(nodes[side].ingest(&one.bytes), Some(Status::Stored), "nothing is decided");
        }
        assert_eq!(sync_pair(&mut nodes, 1).done, [Some(true); 2]);
        assert_eq!(nodes[1 - side].core(&writer.id), [0, 1, 2, 3, 4, 5]);
    }
}

/// Runs sessions that are cut after `bytes_max` bytes until the digests match, and returns their
/// number. Asserts that every session transfers at least one item.
fn count_short_sessions(nodes: &mut [Node; 2], bytes_max: usize) -> u8 {
    for link in 0..=255 {
        if nodes[0].digest() == nodes[1].digest() {
            return link;
        }
        let held = |nodes: &[Node; 2]| nodes.iter().map(|node| node.shelf.0.len()).sum::<usize>();
        let (before, mut bytes) = (held(nodes), 0);
        let met = run_session(nodes, link, configs(), |_, _, message| {
            bytes += message.len() + 2;
            bytes <= bytes_max
        });
        assert_eq!(met.errors, []);
        assert!(held(nodes) > before, "contact {link} gained nothing");
    }
    panic!("255 contacts, and still different");
}

#[test]
fn short_sessions_always_make_progress() {
    let mut nodes = node_pair(300, 250);
    let contacts = count_short_sessions(&mut nodes, 6_000);
    println!("500 differing authors in {contacts} contacts of 6 kB");
    assert_eq!(nodes[0].replica.elements().count(), 801);
    let mut nodes = node_pair(10, 6);
    count_short_sessions(&mut nodes, 1_200);
}

/// Returns two nodes with the same authors. Only the second node holds each author's payment.
fn pair_missing_payments(authors: u32) -> [Node; 2] {
    let mut nodes = node_pair(0, 0);
    for number in 0..authors {
        let mut writer = Writer::new(A, number);
        for node in &mut nodes {
            [0, 1].iter().for_each(|serial| {
                node.ingest(&grant(writer.id, *serial));
            });
        }
        nodes[1].ingest(&writer.pay(5).bytes).unwrap();
    }
    nodes
}

/// Once a sync session has found some differences, it must transfer records before it searches
/// further ranges of author IDs for more. A session that is cut early then still makes progress.
#[test]
#[ignore = "long: a large difference"]
fn sync_sends_records_before_searching_for_more_differences() {
    let is_first = |message: &[u8]| {
        let prefix = usize::from(message[1]).div_ceil(8);
        message[2 + prefix..4 + prefix] == [0, 0]
    };
    for link in 0..6 {
        let mut nodes = pair_missing_payments(400);
        let (mut items, mut begun, mut named, mut late) = (0, 0, 0, 0);
        let mut looking = false;
        let mut configs = configs();
        configs[0].differs = true;
        let met = run_session(&mut nodes, link, configs, |_, _, message| {
            match message[0] {
                TAG_ITEM => items += 1,
                TAG_HAVE | TAG_WANTS => named += 1,
                TAG_SYMBOLS if message[1] > 0 && is_first(message) => begun += 1,
                TAG_TURN => {
                    assert!(items > 0 || named == 0 || begun == 0 || !looking, "link {link}");
                    looking |= begun > 0;
                    late += usize::from(items > 0 && named > 0 && begun > 0);
                    (named, begun) = (0, 0);
                }
                _ => {}
            }
            true
        });
        assert_eq!((met.done, met.items), ([Some(true); 2], 400));
        assert!(late > 0, "link {link}");
    }
}

/// A session that is too short for a full sync must still deliver the device's own entries.
#[test]
fn own_entries_sync_first() {
    for side in [0usize, 1] {
        for number in 5_000..5_006 {
            let mut nodes = node_pair(100, 200);
            let mut writer = Writer::new(A, number);
            for node in &mut nodes {
                [0, 1].iter().for_each(|serial| {
                    node.ingest(&grant(writer.id, *serial));
                });
            }
            nodes[side].ingest(&writer.pay(5).bytes).unwrap();
            let mut configs = configs();
            configs[side].own = [writer.id].into();
            let mut bytes = 0;
            run_session(&mut nodes, number as u8, configs, |_, _, message| {
                bytes += message.len();
                bytes < 20_000
            });
            assert_eq!(nodes[1 - side].core(&writer.id), [0], "side {side}, author {number}");
            assert_ne!(nodes[0].digest(), nodes[1].digest(), "the contact was too short for all");
        }
    }
}

#[test]
fn starting_reconciliation_in_first_message_saves_half_round_trip() {
    // Counts how often the direction of traffic changes before the last item is sent.
    let changes = |differs| {
        let mut nodes = node_pair(1_000, 5);
        let [mut first, second] = configs();
        first.differs = differs;
        let (mut speaks, mut changes, mut last) = (0, 0, 0);
        let met = run_session(&mut nodes, 9, [first, second], |_, from, message| {
            changes += usize::from(core::mem::replace(&mut speaks, from) != from);
            if message[0] == TAG_ITEM {
                last = changes;
            }
            true
        });
        assert_eq!(met.done, [Some(true); 2]);
        last
    };
    assert_eq!((changes(true), changes(false)), (2, 3));
    let mut equal = node_pair(50, 0);
    let differs = || Config { differs: true, ..unlimited() };
    let met = run_session(&mut equal, 1, [differs(), unlimited()], |_, _, _| true);
    assert_eq!(met.done, [Some(true); 2], "known wrongly, it costs some symbols");
    assert!(met.metadata < 400);
}

/// If the set-reconciliation data is corrupt and fails to decode, the session must fall back to
/// comparing hashes over ranges of author IDs.
#[test]
fn corrupt_reconciliation_symbols_fall_back_to_range_comparison() {
    for large in [false, true] {
        let mut nodes = if large { node_pair(60, 150) } else { node_pair(300, 7) };
        let mut rng = SeededRng::split_mix(7);
        let met = run_session(&mut nodes, 1, configs(), |_, _, message| {
            if message[0] == TAG_SYMBOLS {
                let bits = usize::from(message[1]);
                let before = 4 + if bits == 0xff { 0 } else { bits.div_ceil(8) };
                for symbol in message[before..].chunks_mut(SYMBOL_BYTES) {
                    symbol[0] ^= rng.next_u64() as u8 | 1;
                }
            }
            true
        });
        assert_eq!(met.errors, []);
        let tags: BTreeSet<u8> = met.sent.iter().map(|(_, bytes)| bytes[0]).collect();
        assert!(tags.contains(&TAG_RANGES), "{tags:?}");
        let equal = nodes[0].digest() == nodes[1].digest();
        assert!(equal, "ranges always end: {tags:?} {:?}", met.done);
        assert_eq!(met.done, [Some(true); 2]);
    }
}

/// After random bit flips in its messages, a session must not report being in sync unless it is.
/// The next clean session must complete the sync.
#[test]
#[ignore = "long: many random sessions"]
fn tampering_never_causes_false_in_sync() {
    let (mut ended, mut refused) = (0, 0);
    for seed in 0..120 {
        let mut rng = SeededRng::split_mix(seed);
        let mut nodes = node_pair(40, 3 + seed as u32 % 60);
        let met = run_session(&mut nodes, 1, configs(), |_, _, message| {
            if message[0] != TAG_ITEM && rng.one_in(3) {
                let at = 1 + rng.below(message.len() as u64) as usize;
                if let Some(byte) = message.get_mut(at) {
                    *byte ^= 1 << rng.below(8);
                }
            }
            true
        });
        let equal = nodes[0].digest() == nodes[1].digest();
        for in_sync in met.done.into_iter().flatten() {
            assert!(!in_sync || equal, "seed {seed}");
            ended += 1;
        }
        refused += met.errors.len();
        assert_eq!(sync_pair(&mut nodes, 2).done, [Some(true); 2]);
    }
    assert!(ended > 10 && refused > 20, "{ended} {refused}");
}

#[test]
fn endless_reconciliation_symbols_abort_session() {
    let node = node_pair(50, 0)[0].clone();
    let mut session = Session::open(true, &[1; 32], &node.replica, &node.shelf, unlimited()).0;
    let mut handle = |bytes: &[u8]| session.handle(bytes, &node.replica, &node.shelf);
    let mut start = 0u16;
    let error = loop {
        let mut message = vec![TAG_SYMBOLS, 0, start as u8, (start >> 8) as u8];
        message.extend([7; SYMBOL_BYTES * 100]);
        match handle(&message) {
            Ok(outs) => assert!(outs.is_empty()),
            Err(error) => break error,
        }
        // Wrap the symbol index at 1,000, because a set-reconciliation stream has a maximum length.
        start = (start + 100) % 1_000;
    };
    assert_eq!(error, SyncError::TooManySymbols);
    // A peer that keeps requesting more set-reconciliation symbols must get replies of bounded
    // size, until the session's work limit (`looks_max`) ends it.
    let stubborn = |looks_max| {
        let config = Config { looks_max, ..unlimited() };
        let (mut session, _) = Session::open(false, &[1; 32], &node.replica, &node.shelf, config);
        let mut handle = |bytes: &[u8]| session.handle(bytes, &node.replica, &node.shelf);
        handle(&[1, 9, 9, 9, 9, 9, 9, 9, 9]).unwrap();
        let mut symbols = 0;
        for _ in 0..60 {
            for next in (25u16..1_000).step_by(200) {
                if let Err(error) = handle(&[TAG_MORE, 0, next as u8, (next >> 8) as u8]) {
                    return (symbols, Some(error));
                }
            }
            match handle(&MORE) {
                Ok(outs) => {
                    let of = outs.iter().filter_map(|out| match out {
                        Out::Send(bytes) if bytes[0] == TAG_SYMBOLS => Some(bytes.len()),
                        _ => None,
                    });
                    symbols += of.sum::<usize>();
                }
                Err(error) => return (symbols, Some(error)),
            }
        }
        (symbols, None)
    };
    let (_, error) = stubborn(1_000);
    assert_eq!(error, Some(SyncError::TooManyLooks), "fifty authors, some twenty times");
    let (symbols, error) = stubborn(u64::MAX);
    assert_eq!(error, None);
    assert!(symbols < 60 * 1_024 * SYMBOL_BYTES, "one answer a turn at most");
}

/// Small requests must not cause large responses or unlimited work. Set-reconciliation data is sent
/// only for ranges in progress, in bounded batches, and each lookup counts against a limit.
#[test]
fn small_requests_are_not_amplified() {
    let node = node_pair(50, 0)[0].clone();
    let opened = |looks_max| {
        let config = Config { looks_max, ..unlimited() };
        let (mut session, _) = Session::open(false, &[1; 32], &node.replica, &node.shelf, config);
        let open = [&[1][..], &[9; 8]].concat();
        session.handle(&open, &node.replica, &node.shelf).unwrap();
        session
    };
    let mut session = opened(u64::MAX);
    let mut handle = |bytes: &[u8]| session.handle(bytes, &node.replica, &node.shelf).unwrap();
    for number in 0..500u16 {
        let [high, low] = number.to_be_bytes();
        handle(&[TAG_MORE, 16, high, low, 200, 3]); // These ranges are not being reconciled.
    }
    handle(&[TAG_MORE, 0, 200, 3]);
    let symbols: usize = handle(&MORE)
        .iter()
        .filter_map(|out| match out {
            Out::Send(bytes) if bytes[0] == TAG_SYMBOLS => Some(bytes.len() / SYMBOL_BYTES),
            _ => None,
        })
        .sum();
    assert!((1..=1_024).contains(&symbols), "{symbols}: of the one stream that was begun");
    // Requests for priority records (message tag 13) and offers of cached records (tag 8) must also
    // count against the session's work limit.
    for message in [vec![13, 1, 0, 0, 0, 0], vec![8, 1, 0, 1, 1, 1, 1, 1, 1, 1, 1]] {
        let mut node = node.clone();
        let writer = Writer::new(A, 1);
        node.ingest(&receipt(writer.id, 1, 1)).unwrap();
        let mut session = opened(2_000);
        let error = (0..200_000).find_map(|at| {
            let message = if at % 400 == 399 { &MORE[..] } else { &message };
            session.handle(message, &node.replica, &node.shelf).err()
        });
        assert_eq!(error, Some(SyncError::TooManyLooks), "{message:?}");
    }
}

/// A peer repeats its request for missing entries 50 times, and adds one about an author that the
/// sender never listed. Each entry must be sent once, and the bogus request ignored.
#[test]
fn duplicate_item_requests_are_answered_once() {
    let base = [certificate(A, 1, &[]), grant(author(A, 1), 0), grant(author(A, 1), 1)];
    let mut writer = Writer::new(A, 1);
    let written: Vec<_> = (0..6).map(|_| writer.pay(1).bytes).collect();
    let mut nodes = [Node::with(&base), Node::with(&base)];
    written.iter().for_each(|item| {
        nodes[0].ingest(item);
    });
    nodes[1].ingest(&written[0]).unwrap();
    let mut seen = false;
    let met = run_session(&mut nodes, 1, configs(), |_, from, message| {
        if message[0] == TAG_WANTS {
            assert_eq!(from, 1);
            let first = message[1..].to_vec();
            (0..50).for_each(|_| message.extend(&first));
            message.extend([200, 1, 1]);
            seen = true;
        }
        true
    });
    assert!(seen);
    assert_eq!(met.done, [Some(true); 2]);
    assert_eq!(met.items, 5);
}

/// A session's memory use stays below 1 MiB even when all 6,000 authors differ.
#[test]
#[ignore = "long: a large difference"]
fn session_memory_is_bounded_for_large_difference() {
    let mut nodes = node_pair(0, 3_000);
    let met = sync_pair(&mut nodes, 1);
    println!(
        "6,000 of 6,000 authors differ: {} bytes of session, {} turns, {} bytes of metadata",
        met.memory, met.turns, met.metadata
    );
    assert_eq!(met.done, [Some(true); 2]);
    assert!(met.memory < 1 << 20);
    assert_eq!(met.items, 6_000);
}

/// A peer that floods the session with every message type cannot push its memory use to 1 MiB.
#[test]
#[ignore = "long: a peer that talks for long"]
fn session_memory_is_bounded_under_message_flood() {
    let node = node_pair(3_000, 0)[0].clone();
    for initiator in [true, false] {
        let (mut session, _) =
            Session::open(initiator, &[1; 32], &node.replica, &node.shelf, unlimited());
        let mut rng = SeededRng::split_mix(3);
        if !initiator {
            let _ = session.handle(&[1, 9, 9, 9, 9, 9, 9, 9, 9], &node.replica, &node.shelf);
        }
        let (mut taken, mut memory) = (0, 0);
        for at in 0..3_000u32 {
            let mut message = match at % 6 {
                0 => vec![TAG_SYMBOLS, 16, rng.next_u64() as u8, rng.next_u64() as u8, 0, 0],
                1 => vec![TAG_HAVE, 0],
                2 => vec![TAG_WANTS],
                3 => vec![13],
                4 => vec![TAG_MORE, 16, rng.next_u64() as u8, rng.next_u64() as u8, 9, 0],
                _ => MORE.to_vec(),
            };
            match at % 6 {
                0 => message.extend((0..2 * SYMBOL_BYTES).map(|_| rng.next_u64() as u8 & 0x7f)),
                1 => (0..1_000).for_each(|_| {
                    message.extend((0..5).map(|_| rng.next_u64() as u8));
                    message.push(0);
                }),
                2 => (0..500u16).for_each(|at| {
                    message.extend([at as u8, (at >> 8) as u8, 1]);
                }),
                3 => message.extend((0..5_000).map(|_| rng.next_u64() as u8)),
                _ => {}
            }
            match session.handle(&message, &node.replica, &node.shelf) {
                Ok(_) => taken += 1,
                Err(_) => break,
            }
            memory = memory.max(session.memory_bytes());
        }
        println!("{taken} messages of a talkative peer: {memory} bytes");
        assert!(taken > 100 && memory < 1 << 20);
    }
}

#[test]
fn messages_respect_link_size_limit() {
    for bytes_max in [64, 200, 1_000] {
        let mut nodes = node_pair(30, 40);
        let config = || Config { message_bytes_max: bytes_max, ..unlimited() };
        let met = run_session(&mut nodes, 1, [config(), config()], |_, _, _| true);
        assert_eq!(met.done, [Some(true); 2]);
        // The message that estimates how much the two replicas differ cannot be split, so it may
        // take up to 520 bytes regardless of the limit.
        assert!(met.longest <= bytes_max.max(520), "{} of {bytes_max}", met.longest);
    }
}

/// Items that arrive from other peers during a session must not cause errors or a wrong result.
#[test]
#[ignore = "long: many random sessions"]
fn concurrent_gossip_does_not_break_session() {
    for seed in 0..30 {
        let mut rng = SeededRng::split_mix(seed);
        let mut nodes = node_pair(80, 20 + seed as u32 * 3);
        let mut next = 10_000;
        let met = run_session(&mut nodes, seed as u8, configs(), |nodes, _, message| {
            if message[0] != TAG_ITEM && rng.one_in(2) {
                let side = rng.below(2) as usize;
                nodes[side].ingest(&grant(author(A, next), 0)).unwrap();
                next += 1;
            }
            true
        });
        assert_eq!(met.errors, []);
        let equal = nodes[0].digest() == nodes[1].digest();
        assert!(met.done.iter().all(|done| *done == Some(equal)), "both end, and say what is so");
        let met = sync_pair(&mut nodes, 100);
        assert_eq!(met.done, [Some(true); 2]);
    }
}

/// Sync identifies authors by 40-bit hashes under a per-connection key that the peer knows, so a
/// peer can craft two colliding authors. A collision may only delay those two authors' sync, and
/// only on that connection.
#[test]
#[ignore = "long: thousands of keys"]
fn short_author_id_collision_only_delays_sync() {
    let link = 5;
    let short = blake3::derive_key("hundi v1 sync short id", &[link; 32]);
    let prime = (1u64 << 40) - 87;
    let mut seen: BTreeMap<u64, u64> = BTreeMap::new();
    let of = |number: u64| {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&number.to_le_bytes());
        AuthorId { bank: A, key: PublicKey(key) }
    };
    let pair = (0u64..)
        .find_map(|number| {
            let hash = blake3::keyed_hash(&short, &of(number).to_bytes());
            let tag = u64::from_le_bytes(*hash.as_bytes().first_chunk().unwrap()) % (prime - 1);
            seen.insert(tag, number).map(|other| [other, number])
        })
        .unwrap();
    let twins = pair.map(|number| grant(of(number), 0));
    let states: [&[usize]; 4] = [&[], &[0], &[1], &[0, 1]];
    for ours in states {
        for theirs in states {
            let mut nodes = node_pair(20, 2);
            ours.iter().for_each(|at| {
                nodes[0].ingest(&twins[*at]);
            });
            theirs.iter().for_each(|at| {
                nodes[1].ingest(&twins[*at]);
            });
            let met = sync_pair(&mut nodes, link);
            let equal = nodes[0].digest() == nodes[1].digest();
            assert_eq!(met.done, [Some(equal); 2], "{ours:?} {theirs:?}");
            assert_eq!(sync_pair(&mut nodes, link + 1).done, [Some(true); 2]);
        }
    }
}

/// Unsolicited or invalid items are passed to the caller for verification and do not end the
/// session.
#[test]
fn unsolicited_items_do_not_abort_session() {
    let mut nodes = node_pair(20, 3);
    let stray = grant(author(A, 9_000), 0);
    let mut forged = grant(author(A, 9_001), 0);
    *forged.last_mut().unwrap() ^= 1;
    let mut strays: Vec<_> = [stray.clone(), forged, vec![2, 1, 9], vec![]].into();
    let met = run_session(&mut nodes, 1, configs(), |_, _, message| {
        if message[0] == TAG_ITEM
            && let Some(item) = strays.pop()
        {
            *message = [&[TAG_ITEM][..], &item].concat();
        }
        true
    });
    assert_eq!(met.errors, []);
    assert!(met.done.iter().all(Option::is_some));
    assert!(strays.is_empty());
    assert_eq!(sync_pair(&mut nodes, 2).done, [Some(true); 2]);
    let Item::Grant(stray) = Item::decode(&id(), &stray).unwrap() else { panic!() };
    let known: BTreeSet<_> = nodes.iter().map(|node| node.replica.knows(&stray.author)).collect();
    assert_eq!(known, [true].into());
}

//! Tests that an archive node gets all of its gateway's records, and passes them to no other peer.

use crate::bank::{ELSEWHERE, author};
use crate::gateways::{OTHERS, gateway_with_customers};
use crate::world::{Over, World};
use hundi_engine::control::LinkRole;
use hundi_engine::{Config, Control};
use hundi_ledger::id::BankNumber;

const ARCHIVE_SEED: u8 = 9;
/// The customers of [`gateway_with_customers`].
const ALL: usize = OTHERS + 1;

fn add_unenrolled(world: &mut World, seed: u8) -> usize {
    world.add_with(Some(seed), Config::default(), Default::default())
}

fn bank_with_archive() -> (World, usize, usize) {
    let (mut world, gateway) = gateway_with_customers();
    let archive = add_unenrolled(&mut world, ARCHIVE_SEED);
    world.link_peers(gateway, archive);
    world.pass(60);
    assert_eq!(world.known(archive).len(), ALL);
    (world, gateway, archive)
}

#[test]
fn archive_node_stays_current_across_restarts() {
    let (mut world, gateway, archive) = bank_with_archive();
    world.add_customers(gateway, 100..101, false);
    world.run();
    world.assert_converged();
    world.crash(archive);
    world.add_customers(gateway, 101..102, false);
    world.link_peers(gateway, archive);
    world.pass(60);
    world.assert_converged();
    assert!(world.mesh_status(archive).is_archive);
}

#[test]
fn listed_peer_gets_no_customers_before_the_gateways_proof() {
    let (mut world, gateway) = gateway_with_customers();
    let archive = add_unenrolled(&mut world, ARCHIVE_SEED);
    world.control(gateway, Control::Role { link: world.next_link(), role: LinkRole::Listed });
    world.connect(gateway, archive, Over::Gossip);
    world.pass(700);
    assert_eq!(world.known(archive).len(), 1, "the frozen phone");
    assert!(!world.mesh_status(archive).is_archive);
}

#[test]
fn archive_node_filters_its_peers_even_after_restart() {
    for over in [Over::Link, Over::Gossip] {
        for (is_restarted, is_dialled) in [(false, false), (true, false), (true, true)] {
            let (mut world, gateway, archive) = bank_with_archive();
            if is_restarted {
                world.crash(archive);
            }
            let (stranger, customer) = (add_unenrolled(&mut world, 8), world.add(1, 0));
            for peer in [stranger, customer] {
                let link = world.next_link();
                world.control(archive, Control::Role { link, role: LinkRole::Listed });
                let [from, to] = if is_dialled { [archive, peer] } else { [peer, archive] };
                world.connect(from, to, over);
            }
            world.pass(60);
            world.link_peers(gateway, archive);
            world.add_customers(gateway, 100..101, false);
            world.pass(700);
            assert_eq!(world.known(archive).len(), ALL + 1);
            assert_eq!(world.known(stranger).len(), 1, "the frozen phone");
            assert_eq!(world.known(customer).len(), 2, "itself and the frozen phone");
            assert_eq!(world.balance(customer).in_parts.minor(), 1_000);
        }
    }
}

#[test]
fn peer_that_was_connected_first_is_filtered_too() {
    for over in [Over::Link, Over::Gossip] {
        let (mut world, gateway) = gateway_with_customers();
        let [archive, stranger] = [ARCHIVE_SEED, 8].map(|seed| add_unenrolled(&mut world, seed));
        world.connect(stranger, archive, over);
        world.pass(60);
        world.link_peers(gateway, archive);
        world.pass(700);
        assert_eq!([archive, stranger].map(|it| world.known(it).len()), [ALL, 1]);
    }
}

#[test]
fn archive_node_gives_another_banks_gateway_no_customers() {
    let (mut world, _, archive) = bank_with_archive();
    let other = world.add_filtering_gateway(2);
    world.publish(other, vec![world.bank.certificate_of(BankNumber(2))]);
    world.control(other, Control::Archives { authors: vec![author(ARCHIVE_SEED)] });
    world.link_peers(other, archive);
    world.pass(700);
    assert_eq!(world.known(other).len(), 1, "the frozen phone");
}

#[test]
fn bank_that_knows_of_another_serves_only_named_archive_nodes() {
    let (mut world, gateway) = gateway_with_customers();
    world.publish(gateway, vec![world.bank.certificate_of(author(ELSEWHERE).bank)]);
    let nodes = [ARCHIVE_SEED, 8].map(|seed| add_unenrolled(&mut world, seed));
    nodes.into_iter().for_each(|node| _ = world.link_peers(gateway, node));
    world.pass(700);
    assert_eq!(nodes.map(|it| world.known(it).len()), [1, 1]);
    assert_eq!(world.mesh_status(gateway).unnamed_archives, [author(ARCHIVE_SEED), author(8)]);

    world.cut_all();
    world.control(gateway, Control::Archives { authors: vec![author(ARCHIVE_SEED)] });
    nodes.into_iter().for_each(|node| _ = world.link_peers(gateway, node));
    world.pass(700);
    assert_eq!(nodes.map(|it| world.known(it).len()), [ALL, 1]);
    assert_eq!(world.mesh_status(gateway).unnamed_archives, [author(8)]);
}

#[test]
fn wallet_that_is_an_archive_node_pays_and_is_paid() {
    let (mut world, gateway) = gateway_with_customers();
    let (archive, neighbour) = (world.add(1, 1_000), world.add(2, 1_000));
    world.publish(gateway, world.records(2, 1_000));
    world.link_peers(gateway, archive);
    world.connect(neighbour, archive, Over::Link);
    world.pass(60);
    for (payer, payee) in [(archive, neighbour), (neighbour, archive)] {
        let id = world.paid(payer, payee, 100);
        world.pass(60);
        assert_eq!([payer, payee].map(|it| world.word(it, &id)), ["received"; 2]);
        assert!(world.reported_to_bank(gateway).contains(&id));
    }
}

//! Tests of mDNS discovery between two network namespaces joined by a veth pair.
//!
//! libp2p excludes loopback from mDNS, and tests must not announce themselves on the machine's real
//! network. Creating namespaces requires root and the `ip` command; without them the tests fail
//! with an explanation.

use std::fs::File;
use std::os::fd::AsFd;
use std::process::Command;
use std::sync::mpsc;

use hundi_transport_libp2p::{Config, ReachList};
use hundi_transports::conformance::PATIENCE;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::kit::Node;

/// Two network namespaces joined by a veth pair, deleted on drop.
struct NamespacePair {
    names: [String; 2],
}

fn ip(arguments: &str) {
    let output = Command::new("ip")
        .args(arguments.split_whitespace())
        .output()
        .unwrap_or_else(|error| panic!("the `ip` command (package iproute2) is needed: {error}"));
    assert!(
        output.status.success(),
        "`ip {arguments}` failed; this test needs root (CAP_NET_ADMIN, CAP_SYS_ADMIN): {}",
        String::from_utf8_lossy(&output.stderr)
    );
}

impl NamespacePair {
    fn new(test: &str) -> Self {
        let names = ["a", "b"].map(|side| format!("hundi-{test}-{}-{side}", std::process::id()));
        let cable = NamespacePair { names };
        let [a, b] = &cable.names;
        ip(&format!("netns add {a}"));
        ip(&format!("netns add {b}"));
        ip(&format!("link add eth0 netns {a} type veth peer name eth0 netns {b}"));
        for (name, host) in [(a, 1), (b, 2)] {
            ip(&format!("-n {name} address add 192.0.2.{host}/24 dev eth0"));
            ip(&format!("-n {name} link set lo up"));
            ip(&format!("-n {name} link set eth0 up"));
            // Multicast needs a route, so add a default one as on a real LAN.
            ip(&format!("-n {name} route add default dev eth0"));
        }
        cable
    }

    /// Runs `work` on a new thread inside one of the namespaces.
    fn on<T: Send + 'static>(
        &self,
        side: usize,
        work: impl Future<Output = T> + Send + 'static,
    ) -> mpsc::Receiver<T> {
        let namespace = File::open(format!("/run/netns/{}", self.names[side])).unwrap();
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || {
            let kind = Some(LinkNameSpaceType::Network);
            move_into_link_name_space(namespace.as_fd(), kind).unwrap();
            // Use a single-threaded runtime, so that all sockets are created in this namespace.
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            let _ = sender.send(runtime.block_on(work));
        });
        receiver
    }
}

impl Drop for NamespacePair {
    fn drop(&mut self) {
        for name in &self.names {
            let _ = Command::new("ip").args(["netns", "delete", name]).output();
        }
    }
}

fn wait_for_result<T>(receiver: &mpsc::Receiver<T>) -> T {
    receiver.recv_timeout(PATIENCE).expect("one side found nobody or panicked")
}

#[test]
#[ignore = "quick: needs netns"]
fn mdns_links_two_nodes_on_lan() {
    let cable = NamespacePair::new("find");
    let (met, both) = std::sync::mpsc::channel();
    let (leave, staying) = tokio::sync::watch::channel(false);
    let sides: Vec<_> = (0..2)
        .map(|side| {
            let (met, mut staying) = (met.clone(), staying.clone());
            let listen = vec![format!("192.0.2.{}:0", side + 1).parse().unwrap()];
            cable.on(side, async move {
                let mut node =
                    Node::start(Config { mdns: true, ..Config::new("lan", listen) }).await;
                let info = node.up().await;
                met.send(info).unwrap();
                staying.wait_for(|leave| *leave).await.unwrap();
                node.stop().await.iter().filter(|event| is_up(event)).count()
            })
        })
        .collect();
    let infos = [wait_for_result(&both), wait_for_result(&both)];
    assert_eq!(infos[0].handshake_hash, infos[1].handshake_hash);
    assert_ne!(infos[0].initiator, infos[1].initiator);
    leave.send(true).unwrap();
    for side in &sides {
        // Both nodes discover and dial each other, but only one link may result.
        assert_eq!(wait_for_result(side), 0, "a second link");
    }
}

#[test]
#[ignore = "quick: needs netns"]
fn allowlist_prevents_links_to_mdns_peers() {
    let cable = NamespacePair::new("hide");
    let listen: Vec<std::net::SocketAddr> = vec!["192.0.2.2:7001".parse().unwrap()];
    let wanted: ReachList = listen.iter().copied().collect();
    // The second namespace has two nodes: one with mDNS that is not on the allowlist, and one
    // without mDNS that is.
    let other = cable.on(1, async move {
        let announced = vec!["192.0.2.2:7002".parse().unwrap()];
        let _loud = Node::start(Config { mdns: true, ..Config::new("lan", announced) }).await;
        let mut quiet = Node::start(Config::new("lan", listen)).await;
        quiet.up().await;
        let pick = |event: &hundi_transport_libp2p::Event| {
            matches!(event, hundi_transport_libp2p::Event::LinkDown { .. }).then_some(())
        };
        quiet.find("the end", pick).await;
        quiet.stop().await.iter().filter(|event| is_up(event)).count()
    });
    let here = cable.on(0, async move {
        let listen = vec!["192.0.2.1:0".parse().unwrap()];
        let config = Config { mdns: true, reach: Some(wanted), ..Config::new("lan", listen) };
        let mut node = Node::start(config).await;
        let listed = node.up().await;
        // Removing the allowlist makes the node also link with the peer found by mDNS.
        node.handle.set_reach(None).await.unwrap();
        let announced = node.up().await;
        assert_ne!(listed.link, announced.link);
        node.stop().await;
    });
    wait_for_result(&here);
    assert_eq!(wait_for_result(&other), 0);
}

fn is_up(event: &hundi_transport_libp2p::Event) -> bool {
    matches!(event, hundi_transport_libp2p::Event::LinkUp { .. })
}

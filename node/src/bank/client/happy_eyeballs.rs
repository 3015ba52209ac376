//! Connection racing, after Happy Eyeballs (RFC 8305), so that an address that drops packets does
//! not hide a host's other addresses. The caller resolves the name and bounds the total time.

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::sleep;

/// Head start of each connection attempt over the next: the "Connection Attempt Delay" of RFC 8305.
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Returns the first connection attempt to succeed and drops the others, or returns the last error.
pub(super) async fn race<T, F: Future<Output = io::Result<T>>>(
    addresses: Vec<SocketAddr>,
    mut attempt: impl FnMut(SocketAddr) -> F,
) -> io::Result<T> {
    let mut waiting = interleave(addresses);
    let mut running = FuturesUnordered::new();
    let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    loop {
        running.extend(waiting.pop_front().map(&mut attempt));
        tokio::select! {
            biased;
            result = running.next() => match result {
                Some(Ok(connection)) => return Ok(connection),
                Some(Err(error)) => last_error = error,
                None => return Err(last_error),
            },
            () = sleep(ATTEMPT_DELAY), if !waiting.is_empty() => {}
        }
    }
}

/// Alternates the address families, starting with the resolver's first choice.
fn interleave(addresses: Vec<SocketAddr>) -> VecDeque<SocketAddr> {
    let prefers_ipv6 = addresses.first().is_some_and(SocketAddr::is_ipv6);
    let (preferred, others): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| address.is_ipv6() == prefers_ipv6);
    let (mut ordered, mut others) = (VecDeque::new(), others.into_iter());
    for address in preferred {
        ordered.push_back(address);
        ordered.extend(others.next());
    }
    ordered.extend(others);
    ordered
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::pending;
    use tokio::time::Instant;

    #[derive(Clone, Copy)]
    enum Host {
        DropsPackets,
        Refuses,
        AnswersAfterMs(u64),
    }
    use Host::{AnswersAfterMs, DropsPackets, Refuses};

    /// Returns the index of the address that connected, and the virtual time at which each attempt
    /// started, in milliseconds.
    async fn run(hosts: &[Host]) -> (Result<u16, io::ErrorKind>, Vec<u128>) {
        let (began, mut starts_ms) = (Instant::now(), Vec::new());
        let addresses = (0..).zip(hosts).map(|(port, _)| ([192, 0, 2, 1], port).into()).collect();
        let result = race(addresses, |address| {
            starts_ms.push(began.elapsed().as_millis());
            async move {
                match hosts[usize::from(address.port())] {
                    DropsPackets => pending().await,
                    Refuses => return Err(io::ErrorKind::ConnectionRefused.into()),
                    AnswersAfterMs(ms) => sleep(Duration::from_millis(ms)).await,
                }
                Ok(address.port())
            }
        });
        (result.await.map_err(|error| error.kind()), starts_ms)
    }

    #[tokio::test(start_paused = true)]
    async fn unresponsive_address_delays_next_attempt_by_250_ms() {
        let hosts = [DropsPackets, DropsPackets, AnswersAfterMs(10), AnswersAfterMs(10)];
        assert_eq!(run(&hosts).await, (Ok(2), vec![0, 250, 500]));
    }

    #[tokio::test(start_paused = true)]
    async fn refused_connection_starts_next_attempt_immediately() {
        assert_eq!(run(&[Refuses, AnswersAfterMs(10)]).await, (Ok(1), vec![0, 0]));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_address_still_connects_after_later_addresses_fail() {
        let hosts = [AnswersAfterMs(9_000), Refuses, DropsPackets];
        assert_eq!(run(&hosts).await, (Ok(0), vec![0, 250, 250]));
    }

    #[tokio::test(start_paused = true)]
    async fn connecting_fails_when_no_address_is_left() {
        assert_eq!(run(&[Refuses, Refuses]).await.0, Err(io::ErrorKind::ConnectionRefused));
        assert_eq!(run(&[]).await.0, Err(io::ErrorKind::NotFound));
    }

    #[test]
    fn ipv4_and_ipv6_addresses_alternate_in_resolver_order() {
        let [a, b, c] =
            [1, 2, 3].map(|port| SocketAddr::from(([0x2001, 0xdb8, 0, 0, 0, 0, 0, 1], port)));
        let [x, y] = [1, 2].map(|port| SocketAddr::from(([192, 0, 2, 1], port)));
        assert_eq!(interleave(vec![a, b, c, x, y]), [a, x, b, y, c]);
        assert_eq!(interleave(vec![x, a, b, c]), [x, a, b, c]);
    }
}

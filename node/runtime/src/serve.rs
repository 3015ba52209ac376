//! HTTP server for unattended operation, with a connection limit and idle timeouts.

use axum::Router;
use hyper::server::conn::http1::Builder;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rustix::net::sockopt::set_tcp_user_timeout;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit, watch};

/// A connection is closed after this long without complete request headers, or with an unread
/// response.
const IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// Delay after a failed `accept`, such as when file descriptors run out.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(200);
/// Ceiling for raising the open-file limit. Links, store segments and databases use a few hundred
/// files.
const FILES_MAX: u64 = 65_536;
/// A listener's connection limit is the open-file limit divided by this.
const CONNECTIONS_DIVISOR: u64 = 4;

/// Raises the process's open-file limit as far as the system allows, up to 65,536, and returns the
/// resulting limit. A service's default of 1,024 is too low for a node's connections and store
/// segments.
pub fn open_files() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(FILES_MAX).min(FILES_MAX);
    let held = current.unwrap_or(FILES_MAX);
    if held >= wanted {
        return held;
    }
    let raised = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum });
    raised.map_or(held, |()| wanted)
}

/// Returns the process-wide WebSocket limit: five eighths of the open-file limit.
pub fn sockets_max() -> usize {
    usize::try_from(open_files() / 8 * 5).unwrap_or(usize::MAX)
}

/// Acquires one of the process-wide WebSocket slots, or returns `None` if all are taken.
pub fn socket_place() -> Option<SemaphorePermit<'static>> {
    static SLOTS: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(sockets_max()));
    let place = SLOTS.try_acquire().ok();
    SOCKETS_REFUSED.fetch_add(u64::from(place.is_none()), Ordering::Relaxed);
    place
}

/// Number of times that [`socket_place`] found no free slot.
pub(crate) static SOCKETS_REFUSED: AtomicU64 = AtomicU64::new(0);

/// Serves until `end` completes, then waits for in-flight requests to finish.
///
/// # Errors
/// Currently never fails: a failed `accept` is retried.
pub async fn serve(
    listener: TcpListener,
    router: Router,
    end: impl Future<Output = ()>,
) -> io::Result<()> {
    serve_with_options(listener, router, end, IDLE_TIMEOUT, |_| true).await
}

/// Serves forever, closing connections from IP addresses that `admits` rejects.
///
/// # Errors
/// As for [`serve`].
pub async fn serve_only(
    listener: TcpListener,
    router: Router,
    admits: fn(IpAddr) -> bool,
) -> io::Result<()> {
    serve_with_options(listener, router, std::future::pending(), IDLE_TIMEOUT, admits).await
}

async fn serve_with_options(
    listener: TcpListener,
    router: Router,
    end: impl Future<Output = ()>,
    idle: Duration,
    admits: fn(IpAddr) -> bool,
) -> io::Result<()> {
    let places = usize::try_from(open_files() / CONNECTIONS_DIVISOR).unwrap_or(usize::MAX);
    let places = Arc::new(Semaphore::new(places.min(Semaphore::MAX_PERMITS)));
    // Each open connection holds a receiver. Dropping the sender, when this future is cancelled, ends them too.
    let stopping = watch::Sender::new(());
    let mut end = pin!(end);
    loop {
        let next = async {
            // Acquiring cannot fail: the semaphore is never closed.
            let place = Arc::clone(&places).acquire_owned().await;
            (place.ok(), listener.accept().await)
        };
        let (place, accepted) = tokio::select! {
            next = next => next,
            () = &mut end => break,
        };
        let stream = match accepted {
            Ok((stream, caller)) if admits(caller.ip()) => stream,
            Ok(_) => continue,
            Err(error) => {
                tracing::warn!(%error, "cannot accept connections");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        spawn_connection(stream, router.clone(), idle, place, stopping.subscribe());
    }
    drop(listener);
    stopping.send_replace(());
    stopping.closed().await;
    Ok(())
}

/// Serves one connection on a task of its own. Not generic, so that hyper is compiled only in this
/// crate.
fn spawn_connection(
    stream: TcpStream,
    router: Router,
    idle: Duration,
    place: Option<OwnedSemaphorePermit>,
    mut stop: watch::Receiver<()>,
) {
    let mut builder = Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(idle);
    let unread_ms = u32::try_from(idle.as_millis()).unwrap_or(u32::MAX);
    // Disable Nagle's algorithm: responses are small and latency matters.
    let _slower = stream.set_nodelay(true);
    // Have the kernel drop the connection if the client stops reading.
    let _longer = set_tcp_user_timeout(&stream, unread_ms);
    let service = TowerToHyperService::new(router);
    let connection = builder.serve_connection(TokioIo::new(stream), service).with_upgrades();
    tokio::spawn(async move {
        let (_place, mut connection) = (place, pin!(connection));
        // An error only means that the client disconnected.
        tokio::select! {
            _ = connection.as_mut() => return,
            _ = stop.changed() => connection.as_mut().graceful_shutdown(),
        }
        drop(connection.await);
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::routing::get;
    use std::future::pending;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;
    use tokio::sync::Notify;

    #[tokio::test]
    async fn idle_connection_is_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = Router::new().route("/", get(|| async { "chai" }));
        tokio::spawn(serve_with_options(
            listener,
            router,
            pending(),
            Duration::from_secs(2),
            |_| true,
        ));
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        let mut said = String::new();
        // The connection is kept alive for another request, and closes at the idle timeout.
        stream.read_to_string(&mut said).await.unwrap();
        assert!(said.ends_with("chai"), "{said}");
    }

    #[tokio::test]
    async fn server_disconnects_client_that_never_reads_response() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let asked = Arc::new(Notify::new());
        let answering = Arc::clone(&asked);
        // A response larger than the socket buffers.
        let answer = || async move {
            answering.notify_one();
            vec![0; 64 << 20]
        };
        let router = Router::new().route("/", get(answer));
        let end = async move { asked.notified().await };
        let served =
            tokio::spawn(serve_with_options(listener, router, end, Duration::from_secs(1), |_| {
                true
            }));
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        // The server returns only after its last connection has closed.
        served.await.unwrap().unwrap();
        drop(stream);
    }
}

//! HTTP middleware shared by all hundi APIs: bearer token extraction and buffering of small request
//! bodies.

use super::ApiError;
use axum::body::{Body, BodyDataStream, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures::stream::{self, Fuse};
use futures::{Stream, StreamExt, TryStreamExt};
use std::convert::Infallible;
use std::future::pending;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::timeout;

/// Request bodies below this size, in bytes, are buffered before the handler runs.
const SMALL_BYTES: usize = 64 * 1024;

/// Timeout for receiving a small body, or each [`SMALL_BYTES`] chunk of a larger one. Generous even
/// for the slowest connections.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(30);

/// Middleware that adds `WWW-Authenticate: Bearer` to every 401 response.
pub async fn challenge(request: Request, next: Next) -> Response {
    add_challenge(next.run(request).await)
}

/// Adds `WWW-Authenticate: Bearer` to a 401 response.
pub fn add_challenge(mut response: Response) -> Response {
    if response.status() == StatusCode::UNAUTHORIZED {
        let wanted = HeaderValue::from_static("Bearer");
        response.headers_mut().entry(header::WWW_AUTHENTICATE).or_insert(wanted);
    }
    response
}

/// Middleware that buffers a small request body before running the handler.
///
/// Responding before the body has been read closes the connection, which fails the client's next
/// request on it. A body of any size that is truncated or arrives too slowly is rejected, which
/// frees the connection slot.
pub async fn read_whole(request: Request, next: Next) -> Response {
    with_whole_body(request, |request| next.run(request)).await
}

/// Buffers a small request body like [`read_whole`], for use inside another middleware.
pub async fn with_whole_body<F: Future<Output = Response>>(
    request: Request,
    run: impl FnOnce(Request) -> F,
) -> Response {
    let (head, body) = request.into_parts();
    if body.size_hint().upper().is_some_and(|bytes| bytes < SMALL_BYTES as u64) {
        return match read_chunk_with_timeout(&mut body.into_data_stream().fuse()).await {
            Ok(whole) => run(Request::from_parts(head, whole.into())).await,
            Err(refused) => refused.into_response(),
        };
    }
    // A body of unknown length may be small, so its first chunk is buffered too.
    let is_large = body.size_hint().lower() > SMALL_BYTES as u64;
    let (broken, why) = oneshot::channel();
    let answering = async {
        let mut parts = Box::pin(chunks_with_timeout(body, broken).peekable());
        if !is_large {
            parts.as_mut().peek().await;
        }
        run(Request::from_parts(head, Body::from_stream(parts))).await
    };
    tokio::select! {
        response = answering => response,
        Ok(refused) = why => refused.into_response(),
    }
}

/// Streams a body in chunks. If a chunk fails or times out, sends the error to `broken` and leaves
/// the stream pending forever.
fn chunks_with_timeout(
    body: Body,
    broken: oneshot::Sender<ApiError>,
) -> impl Stream<Item = Result<Bytes, Infallible>> {
    let parts = (body.into_data_stream().fuse(), broken);
    stream::unfold(parts, |(mut body, broken)| async move {
        match read_chunk_with_timeout(&mut body).await {
            Ok(part) => (!part.is_empty()).then_some((Ok(part), (body, broken))),
            Err(refused) => {
                drop(broken.send(refused));
                pending().await
            }
        }
    })
}

async fn read_chunk_with_timeout(body: &mut Fuse<BodyDataStream>) -> Result<Bytes, ApiError> {
    let Ok(part) = timeout(CHUNK_TIMEOUT, read_chunk(body)).await else {
        let detail = "the request did not arrive in time: send it again";
        return Err(ApiError::new(StatusCode::REQUEST_TIMEOUT, detail).retryable("request-timeout"));
    };
    part.map_err(|_| {
        ApiError::input("the request body is incomplete: send the request again")
            .retryable("incomplete-request")
    })
}

/// Reads at least [`SMALL_BYTES`] of a body, or the remainder if it is shorter.
async fn read_chunk(body: &mut Fuse<BodyDataStream>) -> Result<Bytes, axum::Error> {
    let mut part = Vec::new();
    while part.len() < SMALL_BYTES
        && let Some(bytes) = body.try_next().await?
    {
        part.extend_from_slice(&bytes);
    }
    Ok(part.into())
}

pub use hundi_node_runtime::api::bearer::bearer;

#[cfg(test)]
mod tests {
    use super::*;
    use axum::Router;
    use axum::http::HeaderMap;
    use axum::middleware::from_fn;
    use axum::routing::post;
    use hyper_util::rt::{TokioExecutor, TokioIo};
    use hyper_util::server::conn::auto::Builder;
    use hyper_util::service::TowerToHyperService;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
    use tokio::time::sleep;

    #[test]
    fn bearer_scheme_is_case_insensitive() {
        let found = |value: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::AUTHORIZATION, value.parse().unwrap());
            bearer(&headers).map(str::to_owned)
        };
        for value in ["Bearer ab", "bearer ab", "BEARER  ab "] {
            assert_eq!(found(value).as_deref(), Some("ab"), "{value}");
        }
        for value in ["ab", "Basic ab", "Bearerab"] {
            assert_eq!(found(value), None, "{value}");
        }
    }

    /// Sends a request body in `pieces`, each after its delay in seconds, and returns the raw
    /// response. The client never closes the connection, so the server must.
    async fn send_in_pieces(head: &str, pieces: &[(u64, Vec<u8>)]) -> String {
        let handler = post(|body: Bytes| async move { format!("{} bytes", body.len()) });
        let routes = Router::new().route("/", handler).layer(from_fn(read_whole));
        let (mut here, there) = duplex(SMALL_BYTES);
        let server = Builder::new(TokioExecutor::new());
        let served = server.serve_connection(TokioIo::new(there), TowerToHyperService::new(routes));
        let mut response = String::new();
        let asking = async {
            let head = format!("POST / HTTP/1.1\r\nhost: x\r\n{head}\r\n\r\n");
            here.write_all(head.as_bytes()).await.unwrap();
            for (seconds, piece) in pieces {
                sleep(Duration::from_secs(*seconds)).await;
                // The write fails if the server has already rejected the request; the response is
                // read below.
                let _refused = here.write_all(piece).await;
            }
            here.read_to_string(&mut response).await.unwrap();
        };
        let ended = timeout(Duration::from_secs(3_600), async { tokio::join!(served, asking) });
        assert!(ended.await.is_ok(), "its place is still taken: {head}");
        response
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_body_times_out_and_closes_connection() {
        let chunk = |bytes: usize| {
            let size = format!("{bytes:x}\r\n").into_bytes();
            [size, vec![b'x'; bytes], b"\r\n".to_vec()].concat()
        };
        let chunked = "transfer-encoding: chunked";
        let long = SMALL_BYTES + 1;
        for (head, pieces) in [
            (chunked, vec![(0, chunk(1))]),
            ("content-length: 2", vec![(0, vec![b'x'])]),
            ("content-length: 99999", vec![(0, vec![b'x'; long])]),
            (chunked, vec![(0, chunk(long))]),
            // Trickling one byte every 20 seconds does not reset the timeout.
            (chunked, vec![(20, chunk(1)); 100]),
        ] {
            let said = send_in_pieces(head, &pieces).await;
            assert!(said.starts_with("HTTP/1.1 408 "), "{head}: {said}");
            assert!(said.contains("application/problem+json"), "{head}: {said}");
        }
        // A long body on a slow connection succeeds, because the timeout applies per chunk.
        let mut pieces = vec![(20, chunk(SMALL_BYTES)); 10];
        pieces.push((0, b"0\r\n\r\n".to_vec()));
        let said = send_in_pieces(&format!("connection: close\r\n{chunked}"), &pieces).await;
        assert!(said.ends_with("655360 bytes"), "{said}");
    }

    #[tokio::test]
    async fn truncated_body_never_reaches_handler() {
        let handler = post(|| async { "carried out" });
        let routes = Router::new().route("/", handler).layer(from_fn(read_whole));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(crate::serve::serve(listener, routes, std::future::pending()));
        for (body, done) in [("{}", true), ("{", false)] {
            let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
            let head =
                "POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 2\r\n\r\n";
            stream.write_all(format!("{head}{body}").as_bytes()).await.unwrap();
            stream.shutdown().await.unwrap();
            let mut response = String::new();
            // The read may fail, because the client has already shut down its side.
            let _hung_up = stream.read_to_string(&mut response).await;
            assert_eq!(response.contains("carried out"), done, "{body}: {response}");
        }
    }
}

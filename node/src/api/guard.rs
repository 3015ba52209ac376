//! HTTP middleware shared by all hundi APIs: bearer token extraction and buffering of small request
//! bodies.

use super::ApiError;
use axum::body::{Body, BodyDataStream, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures::stream::{self, Fuse};
use futures::{Stream, StreamExt, TryStreamExt};
use std::convert::Infallible;
use std::future::pending;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::timeout;

/// Bodies up to here are read before anybody answers.
const SMALL_BYTES: usize = 64 * 1024;

/// And come within that, as does every further part of a longer one: the slowest line is faster.
const PART_TIME_MAX: Duration = Duration::from_secs(30);

/// The token of `Authorization: Bearer TOKEN`, however the scheme is written.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Says with every refusal for want of a token what is wanted.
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

/// Reads a small body whole. A server that answers while some of a request is unread closes the connection, and the
/// client's next request on it fails. What breaks off in the middle is no request, however long it is, and whoever sends
/// too slowly gives its place to others.
pub async fn read_whole(request: Request, next: Next) -> Response {
    with_whole_body(request, |request| next.run(request)).await
}

/// [`read_whole`] for use inside another middleware.
pub async fn with_whole_body<F: Future<Output = Response>>(
    request: Request,
    run: impl FnOnce(Request) -> F,
) -> Response {
    let (head, body) = request.into_parts();
    if body.size_hint().upper().is_some_and(|bytes| bytes < SMALL_BYTES as u64) {
        return match part_in_time(&mut body.into_data_stream().fuse()).await {
            Ok(whole) => run(Request::from_parts(head, whole.into())).await,
            Err(refused) => refused.into_response(),
        };
    }
    // One that does not say how long it is may be small.
    let is_large = body.size_hint().lower() > SMALL_BYTES as u64;
    let (broken, why) = oneshot::channel();
    let answering = async {
        let mut parts = Box::pin(in_time(body, broken).peekable());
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

/// The parts of a body. Where one is missing nothing more comes, and `broken` is told why.
fn in_time(
    body: Body,
    broken: oneshot::Sender<ApiError>,
) -> impl Stream<Item = Result<Bytes, Infallible>> {
    let parts = (body.into_data_stream().fuse(), broken);
    stream::unfold(parts, |(mut body, broken)| async move {
        match part_in_time(&mut body).await {
            Ok(part) => (!part.is_empty()).then_some((Ok(part), (body, broken))),
            Err(refused) => {
                drop(broken.send(refused));
                pending().await
            }
        }
    })
}

async fn part_in_time(body: &mut Fuse<BodyDataStream>) -> Result<Bytes, ApiError> {
    let Ok(part) = timeout(PART_TIME_MAX, part(body)).await else {
        let detail = "the request did not arrive in time: send it again";
        return Err(ApiError::new(StatusCode::REQUEST_TIMEOUT, detail).retryable("request-timeout"));
    };
    part.map_err(|_| {
        ApiError::input("the request body is incomplete: send the request again")
            .retryable("incomplete-request")
    })
}

/// The next [`SMALL_BYTES`] of a body, or what is left of it.
async fn part(body: &mut Fuse<BodyDataStream>) -> Result<Bytes, axum::Error> {
    let mut part = Vec::new();
    while part.len() < SMALL_BYTES
        && let Some(bytes) = body.try_next().await?
    {
        part.extend_from_slice(&bytes);
    }
    Ok(part.into())
}

/// What is wrong with a body, without the words of the library that found it.
pub fn in_words(refused: String) -> String {
    if refused.contains("length limit") {
        return "this is too large for one request: send it in parts".to_owned();
    }
    let library = "Failed to deserialize the JSON body into the target type: ";
    refused.strip_prefix(library).map_or(refused.clone(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::Router;
    use axum::middleware::from_fn;
    use axum::routing::post;
    use hyper_util::rt::{TokioExecutor, TokioIo};
    use hyper_util::server::conn::auto::Builder;
    use hyper_util::service::TowerToHyperService;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
    use tokio::time::sleep;

    #[test]
    fn the_token_is_found_however_the_scheme_is_written() {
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

    /// What is answered to a request that arrives in pieces, each so many seconds after the one before, and then no
    /// further. Whoever sends it never hangs up: only the server ends the connection.
    async fn answered(head: &str, pieces: &[(u64, Vec<u8>)]) -> String {
        let handler = post(|body: Bytes| async move { format!("{} bytes", body.len()) });
        let routes = Router::new().route("/", handler).layer(from_fn(read_whole));
        let (mut here, there) = duplex(SMALL_BYTES);
        let server = Builder::new(TokioExecutor::new());
        let served = server.serve_connection(TokioIo::new(there), TowerToHyperService::new(routes));
        let mut said = String::new();
        let asking = async {
            let head = format!("POST / HTTP/1.1\r\nhost: x\r\n{head}\r\n\r\n");
            here.write_all(head.as_bytes()).await.unwrap();
            for (seconds, piece) in pieces {
                sleep(Duration::from_secs(*seconds)).await;
                // Whoever is refused meanwhile reads why.
                let _refused = here.write_all(piece).await;
            }
            here.read_to_string(&mut said).await.unwrap();
        };
        let ended = timeout(Duration::from_secs(3_600), async { tokio::join!(served, asking) });
        assert!(ended.await.is_ok(), "its place is still taken: {head}");
        said
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_that_stops_coming_is_refused_and_its_place_is_free() {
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
            // Now and then a byte is nothing that a line of today needs.
            (chunked, vec![(20, chunk(1)); 100]),
        ] {
            let said = answered(head, &pieces).await;
            assert!(said.starts_with("HTTP/1.1 408 "), "{head}: {said}");
            assert!(said.contains("application/problem+json"), "{head}: {said}");
        }
        // A slow line has time for a long body.
        let mut pieces = vec![(20, chunk(SMALL_BYTES)); 10];
        pieces.push((0, b"0\r\n\r\n".to_vec()));
        let said = answered(&format!("connection: close\r\n{chunked}"), &pieces).await;
        assert!(said.ends_with("655360 bytes"), "{said}");
    }

    #[tokio::test]
    async fn half_a_request_is_carried_out_by_nobody() {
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
            let mut said = String::new();
            // Whoever has hung up may get no answer at all.
            let _hung_up = stream.read_to_string(&mut said).await;
            assert_eq!(said.contains("carried out"), done, "{body}: {said}");
        }
    }
}

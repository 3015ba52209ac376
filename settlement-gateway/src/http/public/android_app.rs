//! Distribution of the Android app: its description, the resumable APK download, and the Digital
//! Asset Links file that lets the app open the bank's links.

use super::{PublicListener, PublicState};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hundi_gateway_runtime::config::android::Release;
use hundi_gateway_service::error::Problem;
use serde_json::{Value, json};
use std::ops::Range;

pub(super) const APK_PATH: &str = "/app/hundi.apk";

pub(super) async fn describe(State(public): PublicState) -> Json<Value> {
    let android = public.app.android.release.as_ref().map(|it| {
        let mut app = json!({ "url": APK_PATH, "bytes": it.apk.len(), "sha256": it.sha256, "package": it.package });
        if let Some(code) = it.version_code {
            app["version_code"] = json!(code);
        }
        app
    });
    Json(json!({ "android": android }))
}

pub(super) async fn asset_links(State(public): PublicState) -> Result<Response, Problem> {
    let body = release(&public)?.asset_links.clone();
    Ok(([(header::CONTENT_TYPE, "application/json")], body).into_response())
}

pub(super) async fn download(
    State(public): PublicState,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let Release { apk, sha256, .. } = release(&public)?;
    let (etag, length) = (format!("\"{sha256}\""), apk.len());
    let text = |name: HeaderName| headers.get(name).map(|it| it.to_str().unwrap_or_default());
    let lists_etag = |tags: &str| tags == "*" || tags.split(',').any(|it| it.trim() == etag);
    // Android's download manager resumes with If-Match, and browsers with If-Range. Neither may
    // receive the rest of a different release.
    if text(header::IF_MATCH).is_some_and(|tags| !lists_etag(tags)) {
        let detail = "the app has been updated: start the download again";
        return Err(Problem::new(StatusCode::PRECONDITION_FAILED, detail));
    }
    if text(header::IF_NONE_MATCH).is_some_and(|tags| lists_etag(&tags.replace("W/", ""))) {
        return Ok((StatusCode::NOT_MODIFIED, [(header::ETAG, etag.as_str())]).into_response());
    }
    let range = text(header::RANGE).filter(|_| text(header::IF_RANGE).is_none_or(|it| it == etag));
    let file = [
        (header::CONTENT_TYPE, "application/vnd.android.package-archive"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"hundi.apk\""),
        (header::ACCEPT_RANGES, "bytes"),
        (header::ETAG, etag.as_str()),
    ];
    Ok(match range.and_then(|it| parse_range(it, length)) {
        None => (file, apk.clone()).into_response(),
        Some(range) if range.is_empty() => {
            let detail = "this range is outside the file: start the download again";
            let problem = Problem::new(StatusCode::RANGE_NOT_SATISFIABLE, detail);
            ([(header::CONTENT_RANGE, format!("bytes */{length}"))], problem).into_response()
        }
        Some(range) => {
            let part = format!("bytes {}-{}/{length}", range.start, range.end - 1);
            let part = [(header::CONTENT_RANGE, part)];
            (StatusCode::PARTIAL_CONTENT, file, part, apk.slice(range)).into_response()
        }
    })
}

fn release(public: &PublicListener) -> Result<&Release, Problem> {
    let missing = || Problem::not_found("this bank offers no Android app here: use the web wallet");
    public.app.android.release.as_ref().ok_or_else(missing)
}

/// Parses a `Range` header. The range is empty if it is unsatisfiable. Returns `None` for malformed
/// and multiple ranges, which are answered with the whole file.
fn parse_range(text: &str, length: usize) -> Option<Range<usize>> {
    let number = |text: &str| text.parse::<usize>().ok();
    match text.strip_prefix("bytes=")?.split_once('-')? {
        ("", suffix) => Some(length.saturating_sub(number(suffix)?)..length),
        (first, "") => Some(number(first)?..length),
        (first, last) => {
            let (first, last) = (number(first)?, number(last)?);
            (first <= last).then_some(first..last.saturating_add(1).min(length))
        }
    }
}

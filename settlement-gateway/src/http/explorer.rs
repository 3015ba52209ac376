//! The API explorer at `/docs`: Swagger UI on the listener's own OpenAPI document. All its files
//! are embedded in the binary.

use axum::Router;
use axum::extract::Path;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use hundi_gateway_service::error::Problem;
use hundi_node::pages::{Page, kind};
use include_dir::include_dir;
use std::io::{Cursor, Read};
use std::sync::LazyLock;
use utoipa_swagger_ui_vendored::SWAGGER_UI_VENDORED;
use zip::ZipArchive;

/// A Swagger UI file's name, and its contents if the release archive contains it.
type Asset = (&'static str, Option<Vec<u8>>);

/// Same-origin resources only. Swagger UI also needs `data:` icons, and does not support the
/// Trusted Types that the public listener's other pages require.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

static PAGE: Page = Page(include_dir!("$CARGO_MANIFEST_DIR/explorer"));

/// The files served from Swagger UI's release archive, unpacked on first use.
static SWAGGER_UI: LazyLock<[Asset; 3]> = LazyLock::new(|| {
    ["dist/swagger-ui-bundle.js", "dist/swagger-ui.css", "NOTICE"]
        .map(|path| (path.trim_start_matches("dist/"), unpack(path)))
});

/// Builds the explorer's routes. They take no token and are not in the OpenAPI document.
pub(super) fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    let index = get(async || serve_file("index.html"));
    Router::new()
        .route("/docs", index.clone())
        .route("/docs/", index)
        .route("/docs/{name}", get(async |Path(name): Path<String>| serve_file(&name)))
}

fn serve_file(name: &str) -> Result<Response, Problem> {
    let vendored = || SWAGGER_UI.iter().find(|it| it.0 == name)?.1.as_deref();
    let bytes = PAGE.file(name).or_else(vendored);
    let bytes = bytes.ok_or_else(|| Problem::not_found("no such file: open /docs"))?;
    let headers = [
        (header::CONTENT_TYPE, kind(name)),
        (header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY),
        (header::CACHE_CONTROL, "max-age=300"),
    ];
    Ok((headers, bytes).into_response())
}

fn unpack(path: &str) -> Option<Vec<u8>> {
    let mut archive = ZipArchive::new(Cursor::new(SWAGGER_UI_VENDORED)).ok()?;
    // The archive's first entry is its top-level directory, whose name contains the version.
    let name = format!("{}{path}", archive.file_names().next()?.ok()?);
    let mut bytes = Vec::new();
    archive.by_name(&name).ok()?.read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

//! Code shared by all provider adapters: JSON requests under a base URL, and sanitising of provider
//! text for logs.

use crate::json::Json;
use crate::{Bank, CallError, Endpoint, HttpClient, Secret, Submitted};
use serde::Serialize;
use ureq::http::{HeaderMap, Method, Response};

/// Maximum reply size, in bytes. The largest real reply, a list of a few hundred banks or plans, is
/// under 100 kB.
const REPLY_BYTES_MAX: u64 = 2 << 20;

/// Maximum length of a provider's message that is stored and logged, in characters.
const MESSAGE_CHARS_MAX: usize = 200;

/// Maximum pages fetched for one listing, which is 100,000 payments at Flutterwave's ten per page.
pub(crate) const PAGES_MAX: u64 = 10_000;

/// Maximum payments in one listing, since all of them are held in memory.
pub(crate) const REPORTS_MAX: usize = 1_000_000;

pub(crate) type Headers<'a> = &'a [(&'a str, &'a str)];

/// A client for one provider's JSON API.
pub(crate) struct Api {
    base: String,
    pooled: HttpClient,
    /// An unpooled client for writes, because failure on a stale pooled connection would leave the
    /// outcome unknown.
    fresh: HttpClient,
    secrets: Vec<Secret>,
}

/// A reply whose body is a JSON object. An error page becomes an object with its text as `message`.
pub(crate) struct Reply {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Json,
}

impl Api {
    /// Builds a client that redacts `secrets` from any provider text that it returns.
    pub(crate) fn new(endpoint: Endpoint, secrets: &[&Secret]) -> Self {
        Self {
            base: endpoint.url.trim_end_matches('/').to_owned(),
            pooled: HttpClient::new(endpoint.clone()),
            fresh: HttpClient::with_pool(endpoint, false),
            secrets: secrets
                .iter()
                .copied()
                .filter(|it| !it.expose().is_empty())
                .cloned()
                .collect(),
        }
    }

    pub(crate) fn is_tls(&self) -> bool {
        !self.base.starts_with("http://")
    }

    pub(crate) fn get(
        &self,
        path: &str,
        query: &[(&str, &str)],
        headers: Headers,
    ) -> Result<Reply, CallError> {
        parse(self.fetch(path, query, headers)?, Json::parse)
    }

    /// Like [`Api::get`], for a route whose reply is a JSON array.
    pub(crate) fn get_list(
        &self,
        path: &str,
        query: &[(&str, &str)],
        headers: Headers,
    ) -> Result<Reply, CallError> {
        let read = |body: &[u8]| Json::parse_list(body).or_else(|| Json::parse(body));
        parse(self.fetch(path, query, headers)?, read)
    }

    fn fetch(
        &self,
        path: &str,
        query: &[(&str, &str)],
        headers: Headers,
    ) -> Result<Response<Vec<u8>>, CallError> {
        let separator = if query.is_empty() { "" } else { "?" };
        let url = format!("{}{path}{separator}{}", self.base, form(query));
        self.pooled.send(Method::GET, &url, headers, None, REPLY_BYTES_MAX)
    }

    pub(crate) fn send_json(
        &self,
        method: Method,
        path: &str,
        headers: Headers,
        body: &impl Serialize,
    ) -> Result<Reply, CallError> {
        let body = serde_json::to_vec(body).map_err(|it| CallError::NotSent(it.to_string()))?;
        self.send(method, path, headers, ("application/json", &body))
    }

    pub(crate) fn send(
        &self,
        method: Method,
        path: &str,
        headers: Headers,
        body: (&str, &[u8]),
    ) -> Result<Reply, CallError> {
        let url = format!("{}{path}", self.base);
        parse(self.fresh.send(method, &url, headers, Some(body), REPLY_BYTES_MAX)?, Json::parse)
    }

    /// Returns a provider's text, shortened and without credentials or control characters.
    pub(crate) fn quote(&self, text: &str) -> String {
        let text: String = text.chars().filter(|it| !it.is_control()).collect();
        let text = self.secrets.iter().fold(text, |text, it| text.replace(it.expose(), "[secret]"));
        // A provider may echo a customer's text, which must not pass for the status or code that
        // marks a problem with the bank's account.
        let text = text.replace("(HTTP ", "(status ").replace("(code ", "(error ");
        text.chars().take(MESSAGE_CHARS_MAX).collect()
    }

    /// Returns the provider's message and code in a reply, or the empty string.
    pub(crate) fn explain(&self, reply: &Reply) -> String {
        let (body, error) = (&reply.body, &reply.body["error"]);
        let texts = [
            &body["response_description"],
            &body["message"],
            &body["error_message"],
            &error["message"],
            &body["RestException"]["Message"],
            &body["content"]["errors"],
            &body["data"]["complete_message"],
        ];
        let texts = texts.into_iter().flat_map(|it| it.list().unwrap_or(std::slice::from_ref(it)));
        let mut texts = Vec::from_iter(texts.map(Json::text).filter(|it| !it.is_empty()));
        texts.dedup();
        let code = body["code"].or(&body["error_code"]).or(&error["code"]).or(error);
        self.with_code(&texts.join(": "), code.text())
    }

    /// Quotes a provider's message, followed by its code if there is one.
    pub(crate) fn with_code(&self, message: &str, code: &str) -> String {
        let code =
            if code.is_empty() { String::new() } else { format!("(code {})", self.quote(code)) };
        format!("{} {code}", self.quote(message)).trim().to_owned()
    }

    /// Builds the definite rejection for a reply.
    pub(crate) fn rejected(&self, reply: &Reply) -> Submitted {
        let text = self.explain(reply);
        Submitted::Rejected(if matches!(reply.status, 401 | 403 | 429) || text.is_empty() {
            format!("{text} (HTTP {})", reply.status).trim().to_owned()
        } else {
            text
        })
    }

    /// Builds the unknown-outcome error for a reply that shows neither success nor failure.
    pub(crate) fn unexpected(&self, reply: &Reply) -> CallError {
        let text = self.explain(reply);
        let separator = if text.is_empty() { "" } else { ": " };
        CallError::Unknown(format!("unexpected reply (HTTP {}){separator}{text}", reply.status))
    }
}

impl std::fmt::Debug for Api {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.pooled.fmt(formatter)
    }
}

fn parse(response: Response<Vec<u8>>, read: fn(&[u8]) -> Option<Json>) -> Result<Reply, CallError> {
    let (head, body) = response.into_parts();
    let status = head.status.as_u16();
    let json = read(&body).or_else(|| (status >= 400).then(|| error_page(&body)));
    let unreadable = || CallError::Unknown(format!("the reply (HTTP {status}) is not JSON"));
    Ok(Reply { status, headers: head.headers, body: json.ok_or_else(unreadable)? })
}

/// Reads the words of a plain-text or HTML error page, such as a firewall's. Broken JSON and style
/// sheets are left out.
fn error_page(body: &[u8]) -> Json {
    let page = String::from_utf8_lossy(body);
    let texts = page.split('<').map(|it| it.split_once('>').map_or(it, |(_, text)| text));
    let words = texts.filter(|it| !it.contains('{')).flat_map(str::split_whitespace);
    Json::Object([("message".to_owned(), Json::Text(Vec::from_iter(words).join(" ")))].into())
}

/// Whether the message of a rejection or error says that the provider refused the credentials or
/// the caller's address.
pub(crate) fn is_access_denied(message: &str) -> bool {
    message.contains("(HTTP 401)") || message.contains("(HTTP 403)")
}

pub(crate) fn mentions(text: &str, phrases: &[&str]) -> bool {
    phrases.iter().any(|it| text.contains(it))
}

/// URL-encodes pairs as a query string or form body.
pub(crate) fn form(pairs: &[(&str, &str)]) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

/// Percent-encodes one segment of a URL path.
pub(crate) fn segment(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}

/// Parses a JSON list of banks, each with a `code` and a `name`.
pub(crate) fn read_banks(list: &Json) -> Option<Vec<Bank>> {
    let read = |it: &Json| Some(Bank { code: it["code"].string()?, name: it["name"].string()? });
    Some(list.list()?.iter().filter_map(read).collect())
}

pub(crate) fn other_reference() -> CallError {
    CallError::Unknown("the reply is not about the requested reference".to_owned())
}

pub(crate) fn endless_listing() -> CallError {
    CallError::Unknown("the listing is too long, or does not advance".to_owned())
}

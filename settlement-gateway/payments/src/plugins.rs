//! Payment plugins: the ordered checks that a payment passes before it is posted, enabling and
//! disabling them, and their log. The built-in plugins are in `external::create`.

use data_encoding::HEXLOWER;
use hundi_gateway_runtime::config::rails::{HttpPlugin, Plugin, Step};
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, find_page, read_page};
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, bad_cursor, key_before};
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::posting::transfer::Transfer;
use hundi_gateway_service::{parse, run_on_thread};
use hundi_gateway_storage::db::rails::{Component, PLUGIN_LOG};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::redact::redact;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rails::{
    Decision, Plugin as PluginResponse, PluginResult, PluginRun, PluginRunFilter, PluginRuns,
    Plugins,
};
use hundi_gateway_types::dto::staff::Role::Admin;
use serde::Deserialize;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/plugins",
            "List the plugins in order",
            |call: Call| async move { list(&call.app).await },
            |list: &mut Plugins| &mut list.plugins,
            |it| it.name.clone(),
        )
        .scopes(&[Read]),
        act(Admin, "/v1/plugins/{name}/on", "Switch a plugin on", |call| toggle(call, true))
            .scopes(MANAGE_FUNDS)
            .audited(),
        act(Admin, "/v1/plugins/{name}/off", "Switch a plugin off", |call| toggle(call, false))
            .audited()
            .requires_approval(),
        find_page("/v1/plugin-runs", "Read the plugin log", runs).scopes(&[Read]),
    ]
}

const LOG_SECONDS: u64 = 30 * 86_400;
/// Number of payments examined for one page of the plugin log.
const PAGE_PAYMENTS: usize = 50;
const REPLY_BYTES_MAX: u16 = 16_384;
const REASON_CHARS_MAX: usize = 200;

/// A plugin's result with its log message, or the error with which it rejected the payment.
pub type StepResult = Result<(PluginResult, String), Problem>;

/// The state of one payment's run through the plugins.
pub struct Pipeline<'a> {
    app: &'a Service,
    payment: PaymentId,
    disabled: Vec<Component>,
    runs: Vec<PluginRun>,
}

impl<'a> Pipeline<'a> {
    pub async fn new(app: &'a Service, payment: PaymentId) -> Result<Self, Problem> {
        Ok(Self { app, payment, disabled: toggles::disabled(app).await?, runs: Vec::new() })
    }

    pub fn is_on(&self, plugin: &Plugin) -> bool {
        !self.disabled.contains(&Component::Plugin(plugin.name.clone()))
    }

    /// Runs and times one plugin. If it rejects the payment, the pipeline ends and its log is
    /// saved.
    pub async fn run(
        &mut self,
        plugin: &Plugin,
        step: impl Future<Output = StepResult>,
    ) -> Result<(), Problem> {
        let (at, begun) = (self.app.clock.now(), Instant::now());
        let done = step.await;
        let (result, detail) = match &done {
            Ok(logged) => logged.clone(),
            Err(why) if why.is_retryable() => (PluginResult::Error, log_text(why)),
            Err(why) => (PluginResult::Denied, log_text(why)),
        };
        if result == PluginResult::Error && matches!(plugin.step, Step::Http(_)) {
            tracing::warn!(plugin = plugin.name, payment = %self.payment, error = detail, "a plugin failed");
        }
        self.runs.push(PluginRun {
            plugin: plugin.name.clone(),
            payment: self.payment.to_string(),
            at,
            duration_micros: u64::try_from(begun.elapsed().as_micros()).unwrap_or(u64::MAX),
            result,
            detail,
        });
        let Err(mut why) = done else { return Ok(()) };
        if why.has_code(ErrorCode::PluginUnavailable) {
            why.params = None;
        }
        self.save().await.and(Err(why))
    }

    pub async fn save(&self) -> Result<(), Problem> {
        let key = [&self.app.clock.micros().to_be_bytes()[..], &self.payment.0].concat();
        let insert = PLUGIN_LOG.adding(&key, Some(self.payment.0), &self.runs)?;
        self.app.with_db(move |db| db.change(&[insert]).map(drop)).await
    }
}

/// Returns the log message for a plugin's error: the underlying cause if there is one, otherwise
/// the error's detail.
fn log_text(why: &Problem) -> String {
    let cause = why.params.as_ref().and_then(|it| it["cause"].as_str());
    cause.map_or_else(|| why.to_dto().detail, str::to_owned)
}

pub fn skipped(why: &str) -> StepResult {
    Ok((PluginResult::Skipped, why.to_owned()))
}

pub fn switched_off() -> StepResult {
    skipped("switched off")
}

fn internal(app: &Service) -> impl Iterator<Item = (&Plugin, &HttpPlugin)> {
    app.rails.plugins.iter().filter_map(|plugin| match &plugin.step {
        Step::Http(http) if http.screens_internal => Some((plugin, http)),
        _ => None,
    })
}

/// Runs a payment between this bank's customers through the plugins configured for internal
/// payments. Usually there are none.
pub(crate) async fn screen_internal(
    app: &Service,
    me: &Customer,
    paid: &Transfer,
) -> Result<(), Problem> {
    if internal(app).next().is_none() || me.owns(&paid.to()) {
        return Ok(());
    }
    Box::pin(async {
        let mut pipeline = Pipeline::new(app, paid.id).await?;
        let request = describe(paid, "internal");
        for (plugin, http) in internal(app) {
            let is_on = pipeline.is_on(plugin);
            let step = async { if is_on { ask(http, &request).await } else { switched_off() } };
            pipeline.run(plugin, step).await?;
        }
        pipeline.save().await
    })
    .await
}

/// Builds the fields that every request to a plugin has.
pub fn describe(paid: &Transfer, kind: &str) -> Value {
    json!({
        "id": paid.id.to_string(),
        "type": kind,
        "account": paid.from.to_string(),
        "payee": paid.payee().map(|it| it.to_string()),
        "currency": paid.currency.code(),
        "total_minor": paid.amount.minor(),
    })
}

#[derive(Deserialize)]
struct Reply {
    decision: Decision,
    reason: Option<String>,
}

/// Calls a bank's custom HTTP plugin. Applies its `on_failure` setting if no valid reply arrives in
/// time.
pub async fn ask(plugin: &HttpPlugin, request: &Value) -> StepResult {
    let Reply { decision, reason } = match (fetch(plugin, request).await, plugin.on_failure) {
        (Ok(reply), _) => reply,
        (Err(cause), Decision::Allow) => return Ok((PluginResult::Error, cause)),
        (Err(cause), Decision::Deny) => {
            let detail =
                "the bank cannot check payments just now. Nothing was paid: try again later";
            return Err(Problem::conflict(detail)
                .with_code(ErrorCode::PluginUnavailable)
                .with_retry_after(Duration::from_secs(5))
                .with_params(json!({ "cause": cause })));
        }
    };
    let reason = reason.unwrap_or_default();
    let reason: String =
        reason.chars().filter(|it| !it.is_control()).take(REASON_CHARS_MAX).collect();
    if decision == Decision::Allow {
        return Ok((PluginResult::Allowed, reason));
    }
    let reason = if reason.is_empty() { reason } else { format!(" ({reason})") };
    let detail =
        format!("the bank declined this payment{reason}. Nothing was paid: contact your bank");
    Err(Problem::forbidden(detail).with_code(ErrorCode::RefusedByPlugin))
}

async fn fetch(plugin: &HttpPlugin, request: &Value) -> Result<Reply, String> {
    let (client, body) = (plugin.client.clone(), request.to_string());
    let bearer = plugin.api_key.as_ref().map(|it| format!("Bearer {}", it.expose()));
    let call = run_on_thread(move |_| {
        let headers = Vec::from_iter(bearer.as_deref().map(|it| ("authorization", it)));
        client.post_json(&headers, body.as_bytes(), REPLY_BYTES_MAX.into())
    });
    let reply = tokio::time::timeout(Duration::from_millis(plugin.timeout_ms), call).await;
    let reply = reply.map_err(|_| format!("no reply within {} ms", plugin.timeout_ms))?;
    let (status, body) =
        reply.map_err(|why| why.to_dto().detail)?.map_err(|error| error.to_string())?;
    let fault = match serde_json::from_slice::<Reply>(&body) {
        _ if status != 200 => format!("the plugin returned HTTP {status}"),
        Ok(reply) => return Ok(reply),
        Err(_) => "the reply has no `decision` of `allow` or `deny`".to_owned(),
    };
    let mut words = error_message(&body);
    if let Some(key) = &plugin.api_key {
        words = words.replace(key.expose(), "[secret]");
    }
    let words = redact(&words, request["to_name"].as_str().unwrap_or_default());
    let words: String =
        words.chars().filter(|it| !it.is_control()).take(REASON_CHARS_MAX).collect();
    Err(if words.is_empty() { fault } else { format!("{fault}: {words}") })
}

/// Returns the message in a plugin's error reply: a usual field of a JSON object, or plain text.
fn error_message(body: &[u8]) -> String {
    let text = String::from_utf8_lossy(body);
    match serde_json::from_str::<Value>(&text) {
        Ok(json) => {
            let mut fields = ["/message", "/error", "/error/message", "/detail", "/reason"].iter();
            fields.find_map(|it| json.pointer(it)?.as_str()).unwrap_or_default().to_owned()
        }
        Err(_) if text.trim_start().starts_with('<') => String::new(),
        Err(_) => text.into_owned(),
    }
}

async fn list(app: &Service) -> Result<Plugins, Problem> {
    let disabled = toggles::disabled(app).await?;
    let render = |plugin: &Plugin| {
        let http = if let Step::Http(http) = &plugin.step { Some(http) } else { None };
        PluginResponse {
            name: plugin.name.clone(),
            is_enabled: !disabled.contains(&Component::Plugin(plugin.name.clone())),
            is_builtin: http.is_none(),
            screens_internal: http.is_some_and(|it| it.screens_internal),
            timeout_ms: http.map(|it| it.timeout_ms),
            on_failure: http.map(|it| it.on_failure),
        }
    };
    Ok(Plugins { plugins: app.rails.plugins.iter().map(render).collect() })
}

async fn toggle(Call { app, at: name, .. }: Call, is_on: bool) -> Result<Plugins, Problem> {
    if !app.rails.plugins.iter().any(|it| it.name == name) {
        let detail = "there is no such plugin: `plugin list` shows their names";
        return Err(Problem::not_found(detail).with_code(ErrorCode::NoPlugin));
    }
    toggles::set(&app, Component::Plugin(name), is_on).await?;
    list(&app).await
}

async fn runs(
    Call { app, .. }: Call,
    filter: PluginRunFilter,
    page: Page,
) -> Result<PluginRuns, Problem> {
    let payment = filter.payment.as_deref().map(|it| parse::<PaymentId>(it, "payment"));
    let (payment, size) = (payment.transpose()?.map(|it| it.0), page.size()?);
    // The cursor `KEY.N` points at run N of one payment, so the page includes that key.
    let (before, mut skip) = match page.after.as_deref().and_then(|it| it.split_once('.')) {
        Some((key, run)) => (
            [key_before(Some(key))?, vec![0]].concat(),
            run.parse::<usize>().map_err(|_| bad_cursor())?,
        ),
        None => (page.newest_first()?, 0),
    };
    let rows =
        app.with_db(move |db| PLUGIN_LOG.before(db, payment, &before, PAGE_PAYMENTS)).await?;
    let next = rows.get(PAGE_PAYMENTS - 1).map(|(key, _)| HEXLOWER.encode(key));
    let mut runs = Vec::new();
    for (key, of_payment) in rows {
        for (index, run) in of_payment.into_iter().enumerate().skip(std::mem::take(&mut skip)) {
            if filter.plugin.as_ref().is_none_or(|name| *name == run.plugin)
                && filter.result.is_none_or(|result| result == run.result)
            {
                if runs.len() == size {
                    return Ok(PluginRuns {
                        runs,
                        next: Some(format!("{}.{index}", HEXLOWER.encode(&key))),
                    });
                }
                runs.push(run);
            }
        }
    }
    Ok(PluginRuns { runs, next })
}

pub async fn prune_log(app: &Service, now: u64) -> Result<(), Problem> {
    let key = now.saturating_sub(LOG_SECONDS).saturating_mul(1_000_000).to_be_bytes();
    app.with_db(move |db| db.change(&[PLUGIN_LOG.forgetting_before(&key)]).map(drop)).await
}

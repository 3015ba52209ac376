//! Dashboard endpoints of the emulated SatuPay API: lists and totals of recent transactions,
//! tokens, QR codes and plugin runs.

use super::{
    OPTIONAL, Reply, amount, health_report, merge, render_token, render_transaction, respond,
};
use crate::http::compat::fields::Type::{Integer, Null};
use crate::http::compat::fields::{Fields, Input, Spec};
use crate::http::compat::json::{id, time, uuid};
use axum::extract::Path;
use axum::http::StatusCode;
use hundi_gateway_compat::client::Client;
use hundi_gateway_compat::switch::transactions::{self as index, Kind, Status, Transaction};
use hundi_gateway_compat::switch::{CURRENCY, account_name, codes, tokens as token_index};
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_risk::DAY;
use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const PAGE: Spec =
    &[("page", Null(&Integer)), ("limit", Null(&Integer)), ("search", OPTIONAL)];
#[rustfmt::skip]
pub(super) const TRANSACTIONS: Spec = &[
    PAGE[0], PAGE[1], PAGE[2], ("status", OPTIONAL), ("payment_rail", OPTIONAL),
    ("start_date", OPTIONAL), ("end_date", OPTIONAL),
];
pub(super) const LOGS: Spec =
    &[PAGE[0], PAGE[1], PAGE[2], ("plugin", OPTIONAL), ("status", OPTIONAL)];
pub(super) const TOKENS: Spec =
    &[PAGE[0], PAGE[1], PAGE[2], ("status", OPTIONAL), ("user_id", OPTIONAL)];
/// The fields in which `search` looks, in every list that has them.
#[rustfmt::skip]
const SEARCHED: [&str; 14] = [
    "id", "txn_id", "transaction_id", "token_id", "user_id", "full_name", "merchant_id",
    "merchant_name", "payment_method", "payment_rail", "transaction_metadata", "plugin_name",
    "output_data", "status",
];
/// The default and maximum number of rows per page.
const ROWS: (usize, usize) = (50, 100);
const DAYS_MAX: u64 = 366;
/// Maximum number of pages read from the bank's plugin log. Each covers 50 payments.
const LOG_PAGES: usize = 4;
/// The bank's built-in plugins, each with its name and title in the legacy SatuPay API.
const PLUGINS: [(&str, &str, &str); 3] = [
    ("exchange", "fx_converter", "FX Converter"),
    ("risk", "risk_checker", "Risk Checker"),
    ("token", "token_handler", "Token Handler"),
];
/// Buckets of the payment amount histogram: label and upper bound in sen (hundredths of a ringgit).
const RANGES: [(&str, u64); 5] = [
    ("0-50", 5_000),
    ("51-200", 20_000),
    ("201-500", 50_000),
    ("501-1000", 100_000),
    ("1000+", u64::MAX),
];

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns `part` as a percentage of `whole`, formatted like an amount with two decimals.
fn percent(part: usize, whole: usize) -> Value {
    amount(CURRENCY, (part * 10_000).checked_div(whole).unwrap_or(0) as u64)
}

/// Whether a value, or any value inside it, contains the lower-case text `part`.
fn contains(value: &Value, part: &str) -> bool {
    match value {
        Value::String(text) => text.to_lowercase().contains(part),
        Value::Number(number) => number.to_string().contains(part),
        Value::Array(all) => all.iter().any(|it| contains(it, part)),
        Value::Object(all) => all.values().any(|it| contains(it, part)),
        Value::Null | Value::Bool(_) => false,
    }
}

/// Returns one page of the rows that match the query's `search` and its `filters`, which pair a
/// parameter with a field.
fn page(name: &str, mut rows: Vec<Value>, query: &Fields, filters: &[(&str, &str)]) -> Value {
    for (parameter, field) in filters {
        rows.retain(|row| query.optional(parameter).is_none_or(|wanted| row[field] == wanted));
    }
    let mut applied: Value = filters.iter().map(|(it, _)| (*it, query.optional(it))).collect();
    if let Some(search) = query.optional("search") {
        let part = search.to_lowercase();
        rows.retain(|row| SEARCHED.into_iter().any(|field| contains(&row[field], &part)));
        applied["search"] = search.into();
    }
    let page = query.parse("page").unwrap_or(1_usize).max(1);
    let limit = query.parse("limit").unwrap_or(ROWS.0).clamp(1, ROWS.1);
    let (count, pages) = (rows.len(), rows.len().div_ceil(limit));
    json!({
        name: rows.into_iter().skip((page - 1).saturating_mul(limit)).take(limit).collect::<Value>(),
        "pagination": {
            "page": page, "limit": limit, "total_count": count, "total_pages": pages,
            "has_next": page < pages, "has_prev": page > 1,
        },
        "filters_applied": applied,
    })
}

/// Returns a transaction's contribution to the ringgit payment volume, in minor units. Refunds do
/// not count.
fn ringgit(it: &Transaction) -> Option<u64> {
    let sides = [Some(&it.amount), it.converted_from.as_ref()].into_iter().flatten();
    let (_, minor) = sides.into_iter().find(|(currency, _)| currency == CURRENCY)?;
    (it.is_paid() && it.labels.kind != Kind::Refund).then_some(*minor)
}

fn volume(all: &[&Transaction]) -> u64 {
    all.iter().filter_map(|it| ringgit(it)).fold(0, u64::saturating_add)
}

fn totals(all: &[&Transaction]) -> Value {
    let count = |is: fn(&Transaction) -> bool| all.iter().filter(|it| is(it)).count();
    let completed = count(Transaction::is_paid);
    json!({
        "total_transactions": all.len(), "pending": count(Transaction::is_open),
        "completed": completed, "failed": count(|it| it.status == Status::Failed),
        "success_rate": percent(completed, all.len()), "total_volume": amount(CURRENCY, volume(all)),
    })
}

fn original_name(plugin: &str) -> (&str, &str) {
    PLUGINS.iter().find(|it| it.0 == plugin).map_or((plugin, plugin), |it| (it.1, it.2))
}

/// Reads the bank's plugin log, newest first.
pub(super) async fn plugin_runs(client: &Client, filter: &str) -> Result<Vec<Value>, Problem> {
    let render = |run: &Value| {
        let status = match text(&run["result"]) {
            "allowed" => "success",
            "denied" => "warning",
            other => other,
        };
        let (name, payment) = (original_name(text(&run["plugin"])).0, text(&run["payment"]));
        json!({
            "id": format!("{payment}-{name}"), "transaction_id": id(payment).map(|it| uuid(&it)),
            "plugin_name": name, "plugin_version": "1.0.0", "status": status, "input_data": null,
            "output_data": { "detail": run["detail"] },
            "error_message": matches!(status, "warning" | "error").then_some(&run["detail"]),
            "execution_time_ms": run["duration_micros"].as_u64().map(|it| it / 1_000),
            "created_at": run["at"].as_u64().map(time),
        })
    };
    let (mut all, mut query) = (Vec::new(), filter.to_owned());
    for _ in 0..LOG_PAGES {
        let page: Value = client.get("/v1/plugin-runs", &query).await?;
        all.extend(each(&page["runs"]).map(render));
        let Some(next) = page["next"].as_str() else { break };
        query = format!("{filter}&after={next}");
    }
    Ok(all)
}

/// Returns the plugins by name, and each one's statistics over `runs`.
async fn list_plugins(client: &Client, runs: &[Value]) -> Result<(Value, Value), Problem> {
    let all: Value = client.get("/v1/plugins", "").await?;
    let (mut plugins, mut statistics) = (json!({}), Vec::new());
    for plugin in each(&all["plugins"]) {
        let (name, title) = original_name(text(&plugin["name"]));
        plugins[name] =
            json!({ "name": title, "version": "1.0.0", "enabled": plugin["is_enabled"] });
        let own =
            || runs.iter().filter(|it| it["plugin_name"] == name && it["status"] != "skipped");
        let errors = own().filter(|it| it["status"] == "error").count();
        statistics.push(json!({
            "plugin_name": name, "total_executions": own().count(), "errors": errors,
            "success_rate": percent(own().count() - errors, own().count()),
        }));
    }
    Ok((plugins, statistics.into()))
}

fn count_by<'a>(total: &str, names: &[&str], all: impl Iterator<Item = &'a str> + Clone) -> Value {
    let count = |name: &&str| ((*name).to_owned(), all.clone().filter(|it| it == name).count());
    names.iter().map(count).chain([(total.to_owned(), all.clone().count())]).collect()
}

pub(super) async fn overview(client: Client) -> Reply {
    let (app, all) = (&client.app, index::recent(&client).await?);
    let (tokens, codes) = (token_index::recent(&client).await?, codes::recent(app).await?);
    let (runs, now) = (plugin_runs(&client, "").await?, app.clock.now());
    let (plugins, plugin_statistics) = list_plugins(&client, &runs).await?;
    let enabled = plugins.as_object().into_iter().flatten().filter(|(_, it)| it["enabled"] == true);
    let totals = totals(&Vec::from_iter(&all));
    let tokens = tokens.iter().map(|(_, status)| *status);
    let tokens = count_by("total_tokens", &["active", "redeemed", "expired"], tokens);
    let codes = codes.iter().map(|it| it.status(now));
    let codes = count_by("total_qr_codes", &["active", "scanned", "expired"], codes);
    let health = health_report(app).1;
    let merchants = BTreeSet::from_iter(all.iter().filter_map(|it| it.labels.merchant.id.as_ref()));
    let seconds: u64 = all.iter().map(|it| it.updated.saturating_sub(it.created)).sum();
    let response = json!({
        // Repeat the totals at the top level, where the legacy analytics page reads them.
        "total_transactions": all.len(), "total_volume": totals["total_volume"],
        "success_rate": totals["success_rate"], "failed_transactions": totals["failed"],
        "avg_processing_time": seconds / all.len().max(1) as u64, "active_merchants": merchants.len(),
        "qr_codes_generated": codes["total_qr_codes"], "offline_tokens": tokens["total_tokens"],
        "summary": {
            "total_transactions": all.len(), "total_volume_myr": totals["total_volume"],
            "success_rate_percent": totals["success_rate"], "active_tokens": tokens["active"],
            "active_qr_codes": codes["active"], "enabled_plugins": enabled.count(),
        },
        "statistics": {
            "transactions": totals, "tokens": tokens, "qr_codes": codes, "plugins": plugin_statistics,
        },
        "recent_activity": {
            "transactions": all.iter().take(10).map(render_transaction).collect::<Value>(),
            "plugin_logs": runs[..runs.len().min(20)],
        },
        "system_health": {
            "status": health["status"], "database_status": health["database"],
            "uptime_hours": app.monitor.uptime().as_secs() / 3_600,
        },
    });
    respond(app, StatusCode::OK, response)
}

/// Parses an ISO 8601 query parameter. A time without a zone is UTC, and a date means midnight at
/// its start.
fn parse_time(query: &Fields, name: &str) -> Result<Option<i64>, Problem> {
    let Some(text) = query.optional(name) else { return Ok(None) };
    let civil = || text.parse().or_else(|_| text.parse::<Date>().map(DateTime::from));
    let at = text.parse::<Timestamp>().or_else(|_| TimeZone::UTC.to_timestamp(civil()?));
    let wrong =
        |_| Problem::input(format!("Invalid field {name}: use a time such as 2026-12-31T18:30Z"));
    Ok(Some(at.map_err(wrong)?.as_second()))
}

pub(super) async fn transactions(client: Client, Input(query): Input) -> Reply {
    let (start, end) = (parse_time(&query, "start_date")?, parse_time(&query, "end_date")?);
    let period = start.unwrap_or(0)..=end.unwrap_or(i64::MAX);
    let all = index::recent(&client).await?;
    let rows = all.iter().filter(|it| period.contains(&it.created.cast_signed()));
    let filters = [("status", "status"), ("payment_rail", "payment_rail")];
    let mut response =
        page("transactions", rows.map(render_transaction).collect(), &query, &filters);
    for name in ["start_date", "end_date"] {
        response["filters_applied"][name] = query.optional(name).into();
    }
    respond(&client.app, StatusCode::OK, response)
}

fn group<'a, K: Ord>(
    all: impl IntoIterator<Item = &'a Transaction>,
    key: impl Fn(&Transaction) -> K,
) -> BTreeMap<K, Vec<&'a Transaction>> {
    let mut groups = BTreeMap::<K, Vec<_>>::new();
    all.into_iter().for_each(|it| groups.entry(key(it)).or_default().push(it));
    groups
}

pub(super) async fn statistics(client: Client, Input(query): Input) -> Reply {
    let days = query.parse("days").unwrap_or(7).min(DAYS_MAX);
    let (all, today) = (index::recent(&client).await?, client.app.clock.now() / DAY);
    let period = Vec::from_iter(all.iter().filter(|it| it.created / DAY + days >= today));
    let by_day = group(period.iter().copied(), |it| it.created / DAY);
    let daily = (today.saturating_sub(days)..=today).map(|day| {
        let of_day = totals(by_day.get(&day).map_or(&[], Vec::as_slice));
        json!({
            "date": time(day * DAY).get(..10), "total_transactions": of_day["total_transactions"],
            "completed_transactions": of_day["completed"], "failed_transactions": of_day["failed"],
            "total_volume": of_day["total_volume"],
        })
    });
    let by_rail = group(period.iter().copied(), |it| it.labels.rail.clone().unwrap_or_default());
    let rails = by_rail.into_iter().map(|(rail, all)| {
        (rail, json!({ "count": all.len(), "volume": amount(CURRENCY, volume(&all)) }))
    });
    let mut amounts = Vec::from_iter(period.iter().filter_map(|it| ringgit(it)));
    amounts.sort_unstable();
    let mut below = 0;
    let ranges = RANGES.map(|(range, most)| {
        let count = amounts.partition_point(|it| *it <= most) - below;
        below += count;
        json!({ "range": range, "count": count, "percentage": percent(count, amounts.len()) })
    });
    let total = volume(&period);
    let response = json!({
        "period_days": days, "overall_stats": totals(&Vec::from_iter(&all)),
        "daily_breakdown": daily.collect::<Value>(), "payment_rails": rails.collect::<Value>(),
        "amount_distribution": {
            "ranges": ranges, "total_volume": amount(CURRENCY, total),
            "average_amount": amount(CURRENCY, total.checked_div(amounts.len() as u64).unwrap_or(0)),
            "median_amount": amount(CURRENCY, amounts.get(amounts.len() / 2).copied().unwrap_or(0)),
        },
    });
    respond(&client.app, StatusCode::OK, response)
}

pub(super) async fn logs(client: Client, Input(query): Input) -> Reply {
    let filters = [("plugin", "plugin_name"), ("status", "status")];
    let response = page("logs", plugin_runs(&client, "").await?, &query, &filters);
    respond(&client.app, StatusCode::OK, response)
}

pub(super) async fn plugins(client: Client) -> Reply {
    let runs = plugin_runs(&client, "").await?;
    let (plugins, statistics) = list_plugins(&client, &runs).await?;
    let errors = Vec::from_iter(runs.iter().filter(|it| it["status"] == "error").take(10));
    let response = json!({ "plugins": plugins, "statistics": statistics, "recent_errors": errors });
    respond(&client.app, StatusCode::OK, response)
}

pub(super) async fn toggle(client: Client, Path(name): Path<String>, Input(body): Input) -> Reply {
    let (path, action) = match body.0["enable"].as_bool() {
        Some(false) => ("/v1/plugins/{name}/off", "disabled"),
        _ => ("/v1/plugins/{name}/on", "enabled"),
    };
    let plugin = PLUGINS.iter().find(|it| it.1 == name).map_or(&*name, |it| it.0);
    client.require(&[ApiScope::Manage])?;
    if !client.app.rails.plugins.iter().any(|it| it.name == plugin) {
        return Err(Problem::input("There is no such plugin: /api/dashboard/plugins lists them"));
    }
    client.post(path, plugin, json!({})).await?;
    let message = format!("Plugin {name} {action} successfully");
    respond(
        &client.app,
        StatusCode::OK,
        json!({ "plugin": name, "action": action, "message": message }),
    )
}

pub(super) async fn tokens(client: Client, Input(query): Input) -> Reply {
    let (all, now) = (token_index::recent(&client).await?, client.app.clock.now());
    let rows = all.iter().map(|(token, status)| render_token(token, "HIDDEN", status, now));
    let filters = [("status", "status"), ("user_id", "user_id")];
    respond(&client.app, StatusCode::OK, page("tokens", rows.collect(), &query, &filters))
}

pub(super) async fn cleanup(client: Client) -> Reply {
    client.require(&[ApiScope::Read])?;
    let message = "Nothing to clean up: tokens and QR codes expire automatically";
    let response = json!({ "tokens_cleaned": 0, "qr_codes_cleaned": 0, "message": message });
    respond(&client.app, StatusCode::OK, response)
}

pub(super) async fn users(client: Client, Input(query): Input) -> Reply {
    let (all, today) = (index::recent(&client).await?, client.app.clock.now() / DAY);
    let payments = all.iter().filter(|it| it.labels.kind != Kind::Refund);
    let rows =
        group(payments, |it| it.labels.user_id.clone()).into_iter().filter_map(|(id, own)| {
            let of_today =
                Vec::from_iter(own.iter().copied().filter(|it| it.created / DAY == today));
            Some(json!({
                "id": id?, "transaction_count": own.len(), "account": own[0].account,
                "active_transactions": own.iter().filter(|it| it.is_open()).count(),
                "daily_amount": amount(CURRENCY, volume(&of_today)),
            }))
        });
    let mut rows = Vec::from_iter(rows);
    if query.optional("search").is_some() {
        for row in &mut rows {
            let name = account_name(&client, text(&row["account"])).await?;
            row["full_name"] = name.into();
        }
    }
    let mut response = page("users", rows, &query, &[]);
    for user in response["users"].as_array_mut().into_iter().flatten() {
        let account: Value = client.get_one("/v1/accounts/{id}", text(&user["account"])).await?;
        let (currency, minor) = (text(&account["currency"]), account["balance_minor"].as_u64());
        let details = json!({
            "full_name": account["name"], "phone_number": account["phone"], "currency": currency,
            "balance": amount(currency, minor.unwrap_or(0)), "is_active": account["closed"].is_null(),
        });
        merge(user, details);
    }
    respond(&client.app, StatusCode::OK, response)
}

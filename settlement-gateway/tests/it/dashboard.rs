//! Checks that the Grafana dashboard uses only metrics and labels that a running gateway exports,
//! and that a real Prometheus answers each query.

use crate::client::Api;
use crate::command_line::{connect, json, unused};
use crate::deploy::docs;
use hundi_kit::wait::wait_for;
use hundi_kit::{Program, Sandbox};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;

/// The labels that Prometheus adds to every series.
const TARGET_LABELS: [&str; 2] = ["job", "instance"];

/// The values of each label of each metric.
type Scrape = BTreeMap<String, BTreeMap<String, BTreeSet<String>>>;

/// A panel's query and legend.
struct Query {
    expression: String,
    legend: String,
}

fn dashboard() -> Value {
    serde_json::from_str(&docs("deploy/grafana.json")).unwrap()
}

fn queries() -> Vec<Query> {
    let mut queries = Vec::new();
    for panel in dashboard()["panels"].as_array().unwrap().iter().filter(|it| it["type"] != "row") {
        assert_eq!(panel["datasource"]["uid"], "${datasource}", "{}", panel["title"]);
        for target in panel["targets"].as_array().unwrap() {
            let [expression, legend] =
                ["expr", "legendFormat"].map(|it| target[it].as_str().unwrap().to_owned());
            assert!(expression.contains(r#"instance=~"$instance""#), "{expression}");
            queries.push(Query { expression, legend });
        }
    }
    queries
}

/// Starts a sandbox gateway, and waits until it exports every metric. Also returns its data
/// directory.
fn sandbox() -> (Sandbox, PathBuf) {
    let process = crate::command_line::sandbox(&[]);
    let dir = process.node.dir.clone();
    json(&dir, &["operate", "provision", "100", "--currency", "INR"]);
    // These two metrics appear only after background jobs have run.
    let (api, late) = (connect(&dir), ["hundi_gateway_rail_down", "hundi_gateway_disk_free_bytes"]);
    wait_for("the first readings", || {
        let scrape = scrape(&api);
        late.iter().all(|it| scrape.contains_key(*it)).then_some(())
    });
    (process, dir)
}

/// Splits PromQL label matchers such as `a="x",b=~"y"` into pairs of name with operator, and value.
fn matchers(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let parts: Vec<&str> = text.split('"').collect();
    let pairs: Vec<_> =
        parts.as_chunks::<2>().0.iter().map(|it| (it[0].trim_matches([',', ' ']), it[1])).collect();
    pairs.into_iter()
}

fn scrape(api: &Api) -> Scrape {
    let mut scrape = Scrape::from([("up".to_owned(), BTreeMap::new())]);
    let text = String::from_utf8(api.download("/metrics")).unwrap();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let (name, rest) = line.split_once(['{', ' ']).unwrap();
        let labels = scrape.entry(name.to_owned()).or_default();
        for (label, value) in matchers(rest) {
            let values = labels.entry(label.trim_end_matches('=').to_owned()).or_default();
            values.insert(value.to_owned());
        }
    }
    scrape
}

/// Checks the metrics, matchers, groupings and legend of a query. Every selector must have braces.
fn check(scrape: &Scrape, expression: &str, legend: &str) -> Result<(), String> {
    let is_name = |it: char| it.is_ascii_alphanumeric() || it == '_';
    let mut known = BTreeSet::from(TARGET_LABELS);
    let mut rest = expression;
    let mut outside = String::new();
    while let Some((before, after)) = rest.split_once('{') {
        let (code, name) = before.split_at(before.trim_end_matches(is_name).len());
        let labels = scrape.get(name).ok_or(format!("no metric {name}"))?;
        let (selector, after) = after.split_once('}').ok_or("no closing brace")?;
        for (matcher, value) in matchers(selector) {
            let (label, operator) =
                matcher.split_at(matcher.trim_end_matches(['=', '!', '~']).len());
            if TARGET_LABELS.contains(&label) {
                continue;
            }
            let values = labels.get(label).ok_or(format!("{name} has no label {label}"))?;
            if operator == "=" && !values.contains(value) {
                return Err(format!("{name} has no {label} {value}"));
            }
        }
        known.extend(labels.keys().map(String::as_str));
        outside += code;
        rest = after;
    }
    outside += rest;
    if outside.contains("hundi") {
        return Err("a selector has no braces".to_owned());
    }
    let groupings = ["by (", "on (", "without (", "ignoring ("].into_iter();
    let groupings = groupings.flat_map(|word| outside.split(word).skip(1));
    let grouped = groupings.flat_map(|it| it.split(')').next().unwrap().split(','));
    let shown = legend.split("{{").skip(1).map(|it| it.split("}}").next().unwrap());
    let unknown = grouped.chain(shown).map(str::trim).find(|label| !known.contains(label));
    unknown.map_or(Ok(()), |label| Err(format!("no label {label}")))
}

#[test]
fn gateway_exports_every_metric_and_label_used_by_dashboard() {
    let (_sandbox, dir) = sandbox();
    let scrape = scrape(&connect(&dir));
    let queries = queries();
    assert!(queries.len() >= 30);
    for Query { expression, legend } in &queries {
        assert_eq!(check(&scrape, expression, legend), Ok(()), "{expression}");
    }
    let dashboard = dashboard();
    let variables = dashboard["templating"]["list"].as_array().unwrap();
    let names: Vec<_> = variables.iter().map(|it| it["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["datasource", "job", "instance"]);
    for variable in &variables[1..] {
        let query = variable["query"].as_str().unwrap();
        assert!(query.ends_with(&format!(", {})", variable["name"].as_str().unwrap())), "{query}");
        assert_eq!(check(&scrape, query, ""), Ok(()), "{query}");
    }

    for (expression, legend, finding) in [
        ("rate(hundi_gateway_items{}[5m])", "", "no metric hundi_gateway_items"),
        ("hundi_gateway_ready", "", "a selector has no braces"),
        (r#"hundi_gateway_entries{state=~"w.*"}"#, "", "hundi_gateway_entries has no label state"),
        (r#"hundi_gateway_entries{standing="x"}"#, "", "hundi_gateway_entries has no standing x"),
        ("sum by (instance, rail) (hundi_gateway_entries{})", "", "no label rail"),
        ("hundi_gateway_entries{}", "{{queue}}", "no label queue"),
    ] {
        assert_eq!(check(&scrape, expression, legend), Err(finding.to_owned()));
    }
}

#[test]
#[ignore = "packages: needs prometheus"]
fn prometheus_loads_the_alerts_and_answers_every_query() {
    let temporary = tempfile::tempdir().unwrap();
    let (_sandbox, dir) = sandbox();
    let (gateway, address) = (connect(&dir), unused());
    let config = json!({
        "global": { "scrape_interval": "1s" },
        "rule_files": [concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/deploy/alerts.yml")],
        "scrape_configs": [{
            "job_name": "hundi-gateway",
            "authorization": { "credentials_file": dir.join("api.token") },
            "static_configs": [{ "targets": [gateway.base().trim_start_matches("http://")] }],
        }],
    });
    std::fs::write(temporary.path().join("prometheus.yml"), config.to_string()).unwrap();
    let mut command = Command::new("prometheus");
    command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=error"]);
    command.arg(format!("--web.listen-address={address}")).current_dir(temporary.path());
    let mut prometheus = Program::start(&mut command).unwrap();
    let series = |expression: &str| -> Result<Vec<Value>, ureq::Error> {
        let request =
            ureq::get(format!("http://{address}/api/v1/query")).query("query", expression);
        let body = request.call()?.body_mut().read_to_string()?;
        let answer: Value = serde_json::from_str(&body).unwrap();
        Ok(answer["data"]["result"].as_array().unwrap().clone())
    };
    wait_for("two scrapes", || {
        assert!(prometheus.child.try_wait().unwrap().is_none(), "Prometheus has exited");
        series("rate(hundi_gateway_commit_seconds_count[15m])").ok().filter(|it| !it.is_empty())
    });

    assert!(series("sum(hundi_gateway_ready").is_err(), "a syntax error is reported");
    for Query { expression, legend } in queries() {
        let filled = expression.replace("$job", "hundi-gateway").replace("$instance", ".+");
        let found = series(&filled.replace("$__rate_interval", "15m")).expect(&expression);
        assert!(!found.is_empty(), "{expression} finds nothing");
        for label in legend.split("{{").skip(1).map(|it| it.split("}}").next().unwrap()) {
            let is_kept = found.iter().all(|it| it["metric"].get(label).is_some());
            assert!(is_kept, "{expression} drops {label}");
        }
    }
}

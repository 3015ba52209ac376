//! Import order of the modules inside each of the gateway's crates: each may use only those before
//! it, so there is no cycle. Cargo checks the order of the crates themselves.

use crate::lex::{is_test_path, production};
use crate::{Finding, Tree};

/// Each crate's source folder and its modules, lowest layer first. A file belongs to the longest
/// matching prefix. Unlisted modules are the lowest layer.
#[rustfmt::skip]
const ORDER: &[(&str, &[&str])] = &[
    ("types/src/", &["base", "dto"]),
    ("storage/src/", &[]),
    ("runtime/src/", &["keys", "config", "telemetry", "bank", "recovery", "conformance"]),
    ("service/src/", &["safety", "audit_log", "auth", "state", "posting"]),
    ("payments/src/", &["accounts", "risk", "plugins", "policy", "view", "offline", "payments", "mail", "mandates", "pay"]),
    ("commerce/src/", &["orders", "disputes", "vouchers"]),
    ("external/src/", &["interbank", "external"]),
    ("compat/src/", &[]),
    ("operations/src/", &["customers", "payouts", "approvals", "reports", "events", "migrate", "system"]),
    ("src/", &["jobs", "http", "http/admin", "http/public", "http/compat", "app", "cli", "main"]),
];

/// The code that may use axum's server parts: the listeners, and the types that implement its traits.
const AXUM_USERS: &[&str] = &[
    "src/http",
    "src/app",
    "src/cli",
    "service/src/error.rs",
    "service/src/input.rs",
    "compat/src/auth.rs",
    "operations/src/reports/statements.rs",
];

/// Reports imports from a higher layer.
pub fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in tree.texts_ending(".rs").filter(|(path, _)| !is_test_path(path)) {
        let Some(file) = path.strip_prefix("settlement-gateway/") else { continue };
        let Some((folder, order)) = ORDER.iter().find(|it| file.starts_with(it.0)) else {
            continue;
        };
        let module = file[folder.len()..].trim_end_matches(".rs");
        let rank = |path: &str| order.iter().rposition(|module| within(path, module));
        for (line, used) in paths(&production(text)) {
            let Some(used) = resolve(module, &used) else { continue };
            let is_allowed = match within(&used, "axum") {
                true => AXUM_USERS.iter().any(|it| file.starts_with(it)),
                false => rank(&used) <= rank(module),
            };
            if !is_allowed {
                let what = format!("{module} may not use {used}: docs/internals/architecture.md");
                findings.push(Finding::new(path, line, what));
            }
        }
    }
    findings
}

fn within(path: &str, module: &str) -> bool {
    path.strip_prefix(module).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Makes a path relative to the crate root. Other crates are ignored, except axum's server parts.
fn resolve(module: &str, path: &str) -> Option<String> {
    let (first, rest) = path.split_once('/')?;
    match first {
        "crate" => Some(rest.to_owned()),
        "super" => {
            let parent = module.rsplit_once('/').map_or("", |(parent, _)| parent);
            if within(rest, "super") {
                return resolve(parent, rest);
            }
            Some(format!("{parent}/{rest}").trim_start_matches('/').to_owned())
        }
        "axum" if !within(rest, "http") => Some(path.to_owned()),
        _ => None,
    }
}

/// Lists the paths in comment-free code, with their line numbers: `a::{b, c::d}` gives `a/b` and
/// `a/c/d`.
fn paths(code: &str) -> Vec<(usize, String)> {
    let is_separator = |it: char| !it.is_alphanumeric() && !"_:".contains(it);
    let (mut found, mut prefixes, mut line) = (Vec::new(), Vec::new(), 1);
    for piece in code.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator).replace("::", "/");
        if piece.ends_with("::{") {
            prefixes.push(word);
        } else if !word.is_empty() {
            found.push((line, prefixes.concat() + &word));
        }
        if piece.ends_with('}') {
            prefixes.pop();
        }
        line += usize::from(piece.ends_with('\n'));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_from_higher_layer_are_reported() {
        for (module, code, findings) in [
            ("src/http/admin", "use axum::Router; use crate::routes;", 0),
            ("runtime/src/bank/task", "use axum::{Router, http::Uri};", 1),
            ("runtime/src/bank", "use super::{keys::hsm,\n recovery::{a, b}};", 2),
            ("service/src/auth/staff", "fn a() { super::super::posting::post() }", 1),
            ("service/src/auth/staff", "use crate::{Service, safety, posting};", 1),
            ("src/routes", "use crate::jobs;", 1),
        ] {
            let path = format!("settlement-gateway/{module}.rs");
            assert_eq!(check(&Tree::of(&[(&path, code)])).len(), findings, "{module}: {code}");
        }
    }
}

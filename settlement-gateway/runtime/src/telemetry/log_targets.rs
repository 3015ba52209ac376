//! Log filter compatibility: translates module paths of earlier releases to the current ones.

use hundi_node_runtime::telemetry::Levels;

const CRATE: &str = "hundi_gateway::";

/// The former and the current path of each moved module that logs.
const MOVED: &[(&str, &str)] = &[
    ("api::request", "http::admin::request_id"),
    ("bank::keeper", "bank::archiver"),
    ("clock::jumps", "base::clock::jumps"),
    ("mesh", "bank::mesh"),
    ("news", "bank::payee_notices"),
    ("operations_file", "jobs::operations_file"),
    ("operations_file", "recovery::operations_file"),
    ("own", "service::payments::sweeps"),
    ("passkeys", "http::passkeys"),
    ("people::board", "http::public::group_board"),
    ("problem", "service::error"),
    ("push", "jobs::web_push"),
    ("register::invitation", "storage::db::invitations"),
    ("renewal", "jobs::limit_renewal"),
    ("replication", "jobs::replication"),
    ("service::calls", "service::payments::complaints"),
    ("service::crashes", "service::system::crashes"),
    ("service::events::webhook_client", "service::webhook_client"),
    ("service::feed::live", "service::events::feed::live"),
    ("service::holds", "service::posting::holds"),
    ("service::projection", "service::safety::projection"),
    ("service::risk::follow", "service::risk::auto_limits"),
    ("service::risk::watch", "service::risk::monitoring"),
    ("service::upgrade", "service::system::upgrade"),
    ("store", "storage::journal"),
    ("store::embedded", "storage::journal::embedded"),
    ("store::embedded::find", "storage::journal::embedded::find"),
    ("store::postgres", "storage::journal::postgres"),
    ("store::postgres::archive", "storage::journal::postgres::archive"),
    ("store::postgres::writer", "storage::journal::postgres::writer"),
    ("traces::export", "telemetry::traces::export"),
    ("webhooks", "jobs::webhook_delivery"),
    ("writes", "jobs::write_probe"),
];

/// Each internal crate, and the path below `hundi_gateway` by which filters name its root.
const CRATES: &[(&str, &str)] = &[
    ("types", ""),
    ("storage", "::storage"),
    ("runtime", ""),
    ("service", "::service"),
    ("payments", "::service"),
    ("commerce", "::service"),
    ("external", "::service"),
    ("compat", "::service::compat"),
    ("operations", "::service"),
];

/// Returns the log filter from the setting, or else from `RUST_LOG`.
pub(super) fn levels(setting: Option<&Levels>) -> Option<Levels> {
    let filter =
        setting.map(|it| it.as_str().to_owned()).or_else(|| std::env::var("RUST_LOG").ok())?;
    extend_to_crates(&translate(&filter)).parse().ok()
}

/// Returns the filter's directives for the gateway's modules: each path, and the text after it.
fn directives(filter: &str) -> impl Iterator<Item = (&str, &str)> {
    let own = filter.split(',').filter_map(|it| it.trim().strip_prefix(CRATE));
    own.map(|it| it.split_at(it.find(['[', '=']).unwrap_or(it.len())))
}

/// Repeats each directive for the internal crates that may hold its module. A plain `hundi_gateway`
/// needs nothing, because it is a prefix of their names.
fn extend_to_crates(filter: &str) -> String {
    // Of two directives for one target the last wins, so the more specific must come later.
    let mut sorted = Vec::from_iter(directives(filter));
    sorted.sort_by_key(|(target, _)| target.len());
    let mut extended = filter.to_owned();
    for (target, level) in sorted {
        let target = format!("::{target}");
        for (name, root) in CRATES {
            if let Some(module) =
                target.strip_prefix(root).or(root.starts_with(&target).then_some(""))
            {
                extended += &format!(",hundi_gateway_{name}{module}{level}");
            }
        }
    }
    extended
}

/// Extends a log filter so that old module paths keep working. If the most specific directive for a
/// moved module matches only its old path, adds the same level for its new path.
fn translate(filter: &str) -> String {
    let mut translated = filter.to_owned();
    for (former, current) in MOVED {
        let matching = directives(filter)
            .filter(|(target, _)| former.starts_with(target) || current.starts_with(target));
        if let Some((target, level)) = matching.max_by_key(|(target, _)| target.len())
            && !current.starts_with(target)
        {
            translated += &format!(",{CRATE}{current}{level}");
        }
    }
    translated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn module_paths_select_logs_of_internal_crates() {
        let filter = "hundi_gateway::service::compat=off,hundi_gateway::service=debug,hundi_gateway::store::postgres=trace,hundi_gateway::bank=info";
        let filter = extend_to_crates(&translate(filter));
        let level = |target| filter.rsplit(',').find_map(|it| it.strip_prefix(target));
        assert_eq!(level("hundi_gateway_compat="), Some("off"));
        assert_eq!(level("hundi_gateway_payments="), Some("debug"));
        assert_eq!(level("hundi_gateway_storage::journal::postgres="), Some("trace"));
        assert_eq!(level("hundi_gateway_runtime::bank="), Some("info"));
        assert_eq!(level("hundi_gateway_runtime="), None);
    }

    #[test]
    fn former_module_paths_still_select_their_logs() {
        for unchanged in ["warn,hundi_gateway=info", "hundi_gateway::http=debug"] {
            assert_eq!(translate(unchanged), unchanged);
        }
        let filter = translate("hundi_gateway::api::request=info,hundi_gateway::api=off");
        assert!(filter.contains(",hundi_gateway::http::admin::request_id=info"), "{filter}");
        assert!(!filter.contains("request_id=off") && !filter.contains("storage"), "{filter}");
    }
}

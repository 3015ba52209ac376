//! Checks the deployment files: every Prometheus alert has a runbook entry and uses existing
//! metrics. The systemd unit is tested with an HSM, in `softhsm.rs`.

use hundi_gateway_runtime::config::rails::Rails;
use std::collections::BTreeSet;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

pub fn docs(name: &str) -> String {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../docs").join(name);
    std::fs::read_to_string(path).unwrap()
}

#[test]
fn every_prometheus_alert_has_runbook_entry_and_uses_known_metrics() {
    let (rules, guide) = (docs("deploy/alerts.yml"), docs("operating/monitoring.md"));
    let named = |text: &str, before: &str| -> BTreeSet<String> {
        text.lines()
            .filter_map(|line| line.trim().strip_prefix(before))
            .map(str::to_owned)
            .collect()
    };
    let alerts = named(&rules, "- alert: ");
    assert!(alerts.len() >= 9);
    assert_eq!(alerts, named(&guide, "### "));
    let metrics: BTreeSet<&str> = guide
        .lines()
        .filter_map(|line| line.strip_prefix("| `hundi_gateway_")?.split('`').next())
        .collect();
    let expressions = named(&rules, "expr: ");
    assert_eq!(expressions.len(), alerts.len());
    let mut used = 0;
    for expression in &expressions {
        for name in expression.split("hundi_gateway_").skip(1) {
            let end = name.find(|it: char| !it.is_ascii_alphanumeric() && it != '_');
            let name = &name[..end.unwrap_or(name.len())];
            let plain =
                name.strip_suffix("_bucket").or(name.strip_suffix("_count")).unwrap_or(name);
            assert!(metrics.contains(plain), "{expression} asks for {name}");
            used += 1;
        }
    }
    assert!(used >= alerts.len() - 1);
}

#[test]
fn example_payment_rails_configuration_is_valid() {
    let (dir, example) = (tempfile::tempdir().unwrap(), docs("deploy/rails.toml"));
    for name in example.split('"').filter(|it| it.ends_with(".key")) {
        let path = dir.path().join(name);
        std::fs::write(&path, "whsec_c2VjcmV0\n").unwrap();
        std::fs::set_permissions(path, Permissions::from_mode(0o600)).unwrap();
    }
    let path = dir.path().join("rails.toml");
    std::fs::write(&path, example).unwrap();
    Rails::read(&path).unwrap();

    std::fs::set_permissions(dir.path().join("twilio.key"), Permissions::from_mode(0o644)).unwrap();
    assert!(Rails::read(&path).unwrap_err().to_string().contains("chmod 600"));
}

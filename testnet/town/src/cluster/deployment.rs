//! Adapts the production files in `docs/deploy` to a test host. Only addresses, ports and paths
//! are replaced, so the cluster runs with production's timeouts, replication and TLS.

use super::network::{Host, Network};
use std::path::Path;

const PATRONI: &str = include_str!("../../../../docs/deploy/patroni.yml");
const ETCD: &str = include_str!("../../../../docs/deploy/etcd.env");

/// PostgreSQL's port. The cluster avoids standard ports, which a system service may have bound on
/// all addresses.
pub(super) const POSTGRES_PORT: u16 = 15_432;
const PORTS: [(u16, u16); 4] =
    [(5_432, POSTGRES_PORT), (8_008, 18_008), (2_379, 12_379), (2_380, 12_380)];

/// Patroni settings that protect the test machine: no watchdog can reboot it, and a killed server
/// leaves nothing in `/dev/shm`.
pub(super) const PATRONI_OVERRIDES: &str = "\
watchdog: {mode: 'off'}
postgresql: {parameters: {dynamic_shared_memory_type: mmap}}
";

/// The text replacements that adapt the production files to one host, applied in order.
pub(super) struct Deployment(Vec<(String, String)>);

impl Deployment {
    pub(super) fn new(network: &Network, host: Host, dir: &Path, postgres: &Path) -> Self {
        let path = |path: &Path| path.display().to_string();
        let is_loopback = network.ip(host).is_loopback();
        let fixed = [
            ("THIS_HOST", host.to_string()),
            ("10.0.0.0/24", if is_loopback { "127.0.0.0/8" } else { "10.0.0.0/24" }.to_owned()),
            ("0.0.0.0:", format!("{}:", network.ip(host))),
            ("/etc/bank/tls/etcd.key", "/etc/bank/tls/host.key".to_owned()),
            ("/etc/bank/tls", path(&dir.with_file_name("tls"))),
            ("/var/lib/etcd/hundi", path(&dir.join("etcd"))),
            ("/var/lib/postgresql", path(dir)),
            ("/var/run/postgresql", path(dir)),
            ("/usr/lib/postgresql/15/bin", path(postgres)),
        ];
        let fixed = fixed.map(|(from, to)| (from.to_owned(), to));
        let names =
            Host::DATABASES.map(|it| (format!("{it}.bank.example"), network.ip(it).to_string()));
        let ports = PORTS.map(|(from, to)| (format!(":{from}"), format!(":{to}")));
        Self(fixed.into_iter().chain(names).chain(ports).collect())
    }

    pub(super) fn patroni(&self) -> String {
        self.adapt(PATRONI)
    }

    /// Returns etcd's environment variables.
    pub(super) fn etcd(&self) -> Vec<(String, String)> {
        let text = self.adapt(ETCD);
        let settings = text.lines().filter(|line| !line.starts_with('#'));
        let pairs = settings.filter_map(|line| line.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    fn adapt(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_cluster_config_contains_no_production_hosts_or_paths() {
        let (dir, postgres) = (Path::new("/test/db2"), Path::new("/test/bin"));
        let deployment = Deployment::new(&Network::loopback(), Host::Database(1), dir, postgres);
        let text = deployment.patroni() + &deployment.adapt(ETCD);
        for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
            for remnant in ["THIS_HOST", "example", "0.0.0.0", "/etc/", "/var/", "/usr/"] {
                assert!(!line.contains(remnant), "{line}");
            }
        }
        assert!(deployment.etcd().contains(&("ETCD_NAME".to_owned(), "db2".to_owned())));
    }
}

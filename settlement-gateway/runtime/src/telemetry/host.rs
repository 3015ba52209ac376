//! Host CPU and memory statistics from Linux's `/proc`. Unavailable values are omitted.

use std::fs::read_to_string;
use std::path::Path;

/// Clock ticks per second in `/proc/stat` (`USER_HZ`).
const TICKS_PER_SECOND: u64 = 100;

/// The limit, the usage and the reclaimable cache of a control group, in versions 2 and 1.
const CGROUP_FILES: [[&str; 3]; 2] = [
    ["memory.max", "memory.current", "inactive_file "],
    ["memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file "],
];

/// A snapshot of the host's CPU and memory usage.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct HostStats {
    /// CPU seconds since boot by mode, summed over all cores.
    pub(crate) processor: Vec<(&'static str, u64)>,
    /// Memory in bytes: total, available, and resident in this process.
    pub(crate) memory: Vec<(&'static str, u64)>,
}

impl HostStats {
    /// Reads the current statistics. Reading `/proc` does not block on disk I/O.
    pub(crate) fn read() -> Self {
        let [stat, meminfo, status] = ["/proc/stat", "/proc/meminfo", "/proc/self/status"]
            .map(|path| read_to_string(path).unwrap_or_default());
        let mut stats = Self::parse(&stat, &meminfo, &status);
        let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
        let own = groups.lines().find_map(|it| it.strip_prefix("0::/")).unwrap_or_default();
        for group in Path::new(own).ancestors().chain([Path::new("memory")]) {
            stats.limit_to(&Path::new("/sys/fs/cgroup").join(group));
        }
        stats
    }

    /// Lowers the memory figures to those of a control group, if it has a limit.
    fn limit_to(&mut self, group: &Path) {
        let read = |file: &str, name: &str| {
            numbers(&read_to_string(group.join(file)).ok()?, name).first().copied()
        };
        for [limit, used, cache] in CGROUP_FILES {
            let (Some(limit), Some(used)) = (read(limit, ""), read(used, "")) else { continue };
            let used = used.saturating_sub(read("memory.stat", cache).unwrap_or(0));
            for (kind, bytes) in &mut self.memory {
                match *kind {
                    "total" => *bytes = limit.min(*bytes),
                    "available" => *bytes = limit.saturating_sub(used).min(*bytes),
                    _ => {}
                }
            }
        }
    }

    fn parse(stat: &str, meminfo: &str, status: &str) -> Self {
        let mut processor = Vec::new();
        // Skip the trailing guest columns, which are already included in user time.
        if let [user, nice, system, idle, waiting, hard, soft, stolen, ..] =
            numbers(stat, "cpu ")[..]
        {
            let busy = user + nice + system + hard + soft + stolen;
            let modes = [("busy", busy), ("idle", idle), ("waiting", waiting)];
            processor.extend(modes.map(|(mode, ticks)| (mode, ticks / TICKS_PER_SECOND)));
        }
        let bytes = |text: &str, name: &str| numbers(text, name).first().map(|kib| kib * 1_024);
        let memory = [
            ("total", bytes(meminfo, "MemTotal:")),
            ("available", bytes(meminfo, "MemAvailable:")),
            ("gateway", bytes(status, "VmRSS:")),
        ];
        let memory = memory.into_iter().filter_map(|(kind, bytes)| Some((kind, bytes?)));
        Self { processor, memory: memory.collect() }
    }
}

/// Parses the numbers on the first line that starts with `name`.
fn numbers(text: &str, name: &str) -> Vec<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
    line.split_whitespace().map_while(|word| word.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn container_limit_caps_memory() {
        let group = tempfile::tempdir().unwrap();
        let write = |name, text| std::fs::write(group.path().join(name), text).unwrap();
        write("memory.current", "900\n");
        write("memory.stat", "active_file 7\ninactive_file 50\n");
        for (limit, total, available) in [("max\n", 8_192, 4_096), ("1000\n", 1_000, 150)] {
            write("memory.max", limit);
            let mut stats = HostStats::parse("", "MemTotal: 8 kB\nMemAvailable: 4 kB", "");
            stats.limit_to(group.path());
            assert_eq!(stats.memory, [("total", total), ("available", available)]);
        }
    }

    #[test]
    fn proc_statistics_are_parsed_and_missing_values_omitted() {
        let stat = "cpu  100 200 300 5000 700 100 100 200 50 0\ncpu0 1 2 3 4 5 6 7 8 0 0\n";
        let meminfo = "MemTotal:    8 kB\nMemFree:    1 kB\nMemAvailable:    4 kB\n";
        let machine = HostStats::parse(stat, meminfo, "Name:\tgateway\nVmRSS:\t  2 kB\n");
        assert_eq!(machine.processor, [("busy", 10), ("idle", 50), ("waiting", 7)]);
        assert_eq!(machine.memory, [("total", 8_192), ("available", 4_096), ("gateway", 2_048)]);
        assert_eq!(HostStats::parse("", "", ""), HostStats::default());
    }
}

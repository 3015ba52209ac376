//! Host CPU and memory statistics from Linux's `/proc`. Unavailable values are omitted.

use std::fs::read_to_string;

/// Clock ticks per second in `/proc/stat` (`USER_HZ`).
const TICKS_PER_SECOND: u64 = 100;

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
        Self::parse(&stat, &meminfo, &status)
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
    fn proc_statistics_are_parsed_and_missing_values_omitted() {
        let stat = "cpu  100 200 300 5000 700 100 100 200 50 0\ncpu0 1 2 3 4 5 6 7 8 0 0\n";
        let meminfo = "MemTotal:    8 kB\nMemFree:    1 kB\nMemAvailable:    4 kB\n";
        let machine = HostStats::parse(stat, meminfo, "Name:\tgateway\nVmRSS:\t  2 kB\n");
        assert_eq!(machine.processor, [("busy", 10), ("idle", 50), ("waiting", 7)]);
        assert_eq!(machine.memory, [("total", 8_192), ("available", 4_096), ("gateway", 2_048)]);
        assert_eq!(HostStats::parse("", "", ""), HostStats::default());
    }
}

//! CPU time and memory of running gateways, from `/proc`.

use crate::town::process::{Process, check_interrupted};
use anyhow::{Result, bail, ensure};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{fs, thread};

/// Returns the CPU time that each process uses during `duration`, in microseconds. The per-process
/// counter has only 10 ms resolution, so this polls the per-thread counters, often enough to
/// include short-lived threads.
pub(super) fn cpu_us(pids: [u32; 2], duration: Duration) -> Result<[u64; 2]> {
    let (begun, first) = (Instant::now(), [threads_ns(pids[0])?, threads_ns(pids[1])?]);
    let mut last = first.clone();
    while begun.elapsed() < duration {
        check_interrupted()?;
        thread::sleep(Duration::from_millis(100));
        for (pid, last) in pids.iter().zip(&mut last) {
            last.extend(threads_ns(*pid)?);
        }
    }
    let [first, last] = [first, last].map(|both| both.map(|it| it.values().sum::<u64>()));
    Ok([0, 1].map(|at| last[at].saturating_sub(first[at]) / 1_000))
}

fn threads_ns(pid: u32) -> Result<BTreeMap<PathBuf, u64>> {
    let read = |task: PathBuf| {
        let text = fs::read_to_string(task.join("schedstat")).ok()?;
        Some((task, text.split(' ').next()?.parse().ok()?))
    };
    let tasks = fs::read_dir(format!("/proc/{pid}/task"))?.flatten();
    let threads: BTreeMap<_, _> = tasks.filter_map(|task| read(task.path())).collect();
    ensure!(threads.values().any(|ns| *ns > 0), "this kernel keeps no scheduler statistics");
    Ok(threads)
}

/// Returns the peak increase in a process's resident memory during `work`, in kilobytes.
pub(super) fn added_peak_kb(
    process: &Process,
    work: impl FnOnce() -> Result<()> + Send,
) -> Result<u64> {
    let before = process.resident_kb()?;
    thread::scope(|scope| {
        let (working, mut peak) = (scope.spawn(work), before);
        while !working.is_finished() {
            thread::sleep(Duration::from_millis(5));
            peak = peak.max(process.resident_kb()?);
        }
        working.join().unwrap_or_else(|_| bail!("the measured work panicked"))?;
        Ok(peak - before)
    })
}

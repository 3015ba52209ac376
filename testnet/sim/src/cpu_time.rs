//! CPU time, for reporting what a run costs. No simulated decision reads it.

use rustix::time::{ClockId, clock_gettime};

/// Returns the CPU time used by this thread, in nanoseconds.
pub fn thread_ns() -> u64 {
    clock_ns(ClockId::ThreadCPUTime)
}

/// Returns the CPU time used by all threads of this process, in nanoseconds.
pub fn process_ns() -> u64 {
    clock_ns(ClockId::ProcessCPUTime)
}

fn clock_ns(clock: ClockId) -> u64 {
    let time = clock_gettime(clock);
    let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
    seconds * 1_000_000_000 + u64::try_from(time.tv_nsec).unwrap_or(0)
}

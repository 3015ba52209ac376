//! Counting allocator for the benchmarks: wraps mimalloc, which the gateway uses, and tracks the
//! bytes in use.
//!
//! The `mimalloc` crate's `override` feature must stay off. Cargo would enable it for the gateway
//! too, where it replaces the C library's `malloc` and crashes under preloaded libraries such as
//! libfaketime.
#![allow(unsafe_code, reason = "an allocator cannot be written without it")]

use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

static CURRENT: AtomicUsize = AtomicUsize::new(0);
static PEAK: AtomicUsize = AtomicUsize::new(0);

/// Allocator that tracks current and peak heap usage. Both stay 0 unless it is installed as the
/// global allocator.
#[derive(Clone, Copy, Debug)]
pub struct PeakAlloc;

impl PeakAlloc {
    /// Returns the number of bytes currently allocated.
    pub fn current_usage(self) -> usize {
        CURRENT.load(Relaxed)
    }

    /// Returns the peak number of bytes allocated since the last reset.
    pub fn peak_usage(self) -> usize {
        PEAK.load(Relaxed)
    }

    /// Resets the peak to the current usage.
    pub fn reset_peak_usage(self) {
        PEAK.store(CURRENT.load(Relaxed), Relaxed);
    }
}

// SAFETY: both methods pass their arguments to mimalloc unchanged, and return its result.
unsafe impl GlobalAlloc for PeakAlloc {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's guarantees are those that mimalloc needs.
        let block = unsafe { MiMalloc.alloc(layout) };
        if !block.is_null() {
            PEAK.fetch_max(CURRENT.fetch_add(layout.size(), Relaxed) + layout.size(), Relaxed);
        }
        block
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        CURRENT.fetch_sub(layout.size(), Relaxed);
        // SAFETY: `alloc` has returned this block for this layout.
        unsafe { MiMalloc.dealloc(block, layout) }
    }
}

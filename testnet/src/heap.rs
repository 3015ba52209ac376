//! The allocator of the benchmarks: the gateway's mimalloc, with a count of the bytes in use.
//!
//! It wraps mimalloc directly. That crate's `override` feature must stay off: Cargo would enable it for the gateway too, where it
//! replaces the C library's `malloc` and crashes under preloaded libraries such as libfaketime.
#![allow(unsafe_code, reason = "an allocator cannot be written without it")]

use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

static CURRENT: AtomicUsize = AtomicUsize::new(0);
static PEAK: AtomicUsize = AtomicUsize::new(0);

/// Counts in a program that makes it the global allocator.
#[derive(Clone, Copy, Debug)]
pub struct PeakAlloc;

impl PeakAlloc {
    /// Bytes in use.
    pub fn current_usage(self) -> usize {
        CURRENT.load(Relaxed)
    }

    /// The most bytes in use since the last reset.
    pub fn peak_usage(self) -> usize {
        PEAK.load(Relaxed)
    }

    /// Starts a new measurement of the peak.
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

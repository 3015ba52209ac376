//! WebAssembly exports, with the same interface as the browser device, and Automerge's random
//! source in the browser.
#![allow(unsafe_code)] // For `no_mangle` exports and one function that takes a raw pointer.

use crate::page::Page;
use std::cell::RefCell;

thread_local! {
    static PAGE: RefCell<Page> = RefCell::new(Page::default());
    static BYTES: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Allocates the request buffer, which the caller fills before it calls `hundi_call`.
#[unsafe(no_mangle)]
extern "C" fn hundi_room(bytes: usize) -> *mut u8 {
    BYTES.set(vec![0; bytes]);
    BYTES.with_borrow_mut(Vec::as_mut_ptr)
}

/// Executes the buffered request. The returned response is valid until the next call.
#[unsafe(no_mangle)]
extern "C" fn hundi_call() -> *const u8 {
    BYTES.set(PAGE.with_borrow_mut(|page| page.call(&BYTES.take())));
    BYTES.with_borrow(Vec::as_ptr)
}

/// Supplies zeros as Automerge's randomness. Automerge uses it only for default actor ids, which we
/// replace before any change. Keys never come from this source.
#[unsafe(no_mangle)]
unsafe extern "Rust" fn __getrandom_v03_custom(
    room: *mut u8,
    bytes: usize,
) -> Result<(), getrandom::Error> {
    // SAFETY: getrandom passes an exclusively borrowed buffer of `bytes` bytes.
    unsafe { room.write_bytes(0, bytes) };
    Ok(())
}

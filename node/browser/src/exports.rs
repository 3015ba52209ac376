//! WebAssembly exports: one allocates the input buffer, the other executes the call. Input and
//! output are length-prefixed JSON followed by binary data ([`crate::call`]).
#![allow(unsafe_code)] // Needed only for `#[unsafe(no_mangle)]`.

use crate::call::{Call, Reply};
use crate::phone::Phone;
use std::cell::RefCell;

thread_local! {
    static PHONE: RefCell<Phone> = RefCell::new(Phone::default());
    static INPUT: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static OUTPUT: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Allocates an input buffer of `bytes` bytes, which the caller fills before calling
/// [`hundi_call`].
#[unsafe(no_mangle)]
pub extern "C" fn hundi_room(bytes: usize) -> *mut u8 {
    INPUT.with_borrow_mut(|said| {
        *said = vec![0; bytes];
        said.as_mut_ptr()
    })
}

/// Executes the call in the input buffer. Returns a pointer to the length-prefixed reply, valid
/// until the next call.
#[unsafe(no_mangle)]
pub extern "C" fn hundi_call() -> *const u8 {
    let input = INPUT.take();
    let reply = match Call::decode(&input) {
        Ok((call, bytes)) => PHONE.with_borrow_mut(|phone| phone.call(call, bytes)),
        Err(error) => Reply::protocol_error(&error),
    };
    OUTPUT.with_borrow_mut(|answered| {
        *answered = reply.encode();
        answered.as_ptr()
    })
}

//! The gateway's reader of tables: members, payouts, exchange rates and training cases.
//!
//! [`decode`] turns a file into text, [`Table`] finds its separator and header, and [`Sheet`] reads
//! cells by their headers and refuses those that a spreadsheet has damaged. Callers decide what the
//! cells mean.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod damage;
pub mod headers;
mod sheet;
mod table;
mod text;

pub use sheet::{CellError, Sheet, SheetError};
pub use table::{QuoteError, Row, Table};
pub use text::{DecodeError, Encoding, UnknownEncoding, decode, decode_lossy};

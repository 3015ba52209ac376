//! Posting: the single path by which every online movement of money is checked and written to the
//! journal.

pub mod holds;
pub mod instruction;
pub mod kill_switches;
pub mod lookup;
pub mod order_log;
pub mod post;
pub mod references;
pub mod review_holds;
pub mod toggles;
pub mod transfer;
pub mod versioned;

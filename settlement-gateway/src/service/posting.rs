//! Posting: the single path by which every online movement of money is checked and written to the
//! journal.

pub(crate) mod holds;
pub(crate) mod instruction;
pub(crate) mod kill_switches;
pub(crate) mod lookup;
pub(crate) mod order_log;
pub(crate) mod post;
pub(crate) mod review_holds;
pub(crate) mod status;
pub(crate) mod toggles;
pub(crate) mod transfer;
pub(crate) mod versioned;

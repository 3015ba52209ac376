//! Safety-critical state that must survive a restore, such as revocations. It is recorded in the
//! journal and projected into the database.

pub mod durability;
pub mod erasure;
pub mod projection;
pub mod recovery_records;

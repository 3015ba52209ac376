//! Re-exports under the public module paths of earlier releases, kept so that existing programs
//! compile.
//!
//! Do not extend these lists: new items are reachable only by their current paths.

pub use crate::base::{clock, format as words, payment_id, time_zone as zone};
pub use crate::config::compat as earlier;
pub use crate::http::public as people;
pub use crate::recovery::{backup, rebuild, verify as audit};
pub use crate::storage::stale_marker as newer;

/// Former path of [`crate::storage::db`].
pub mod register {
    #[cfg(any(test, feature = "conformance"))]
    pub use crate::storage::db::conformance;
    pub use crate::storage::db::{
        Database, Device, Guest, INVITATION_SECONDS, Invitation, InvitationId, Register,
        collections as drawers, collections, copy, rows, sqlite,
    };
}

/// Former path of [`crate::storage::journal`].
pub mod store {
    pub use crate::storage::journal::{
        AccountRow, Both, JournalAndDb, JournalLocation, JournalStore, LockPhase, LockTimes, Place,
        Snapshot, StoreError, Unit, Visit, embedded, open, open_both, open_with_db, postgres,
    };

    /// Former path of [`crate::conformance`].
    #[cfg(any(test, feature = "conformance"))]
    pub mod conformance {
        pub use crate::conformance::{
            Open, fixtures as people, fixtures, gateway as desk, gateway,
            keeps_what_it_acknowledged, shared,
        };
    }
}

/// Former path of [`crate::telemetry::traces`].
pub mod traces {
    pub use crate::config::collector::{BUILT_IN, Collector, ParseCollectorError};
    pub use crate::telemetry::traces::{StartTracesError, Traces};
}

/// Former path of [`crate::dto`].
pub mod wire {
    pub use crate::dto::{
        Problem, accounts, books, cases, cash, change_requests as deeds, change_requests,
        clearings, clock, complaints as calls, complaints, crashes, customer_details as details,
        customer_details, days, entries, events, grants, guardians, health, holders, holds,
        imports, integrations as programs, integrations, integrity, invitations, journal,
        kill_switches as switches, kill_switches, limits, passkeys, payments, restores, risk,
        sandbox, staff, status, sweep_rules as rules, sweep_rules, upgrade, villages, vouchers,
    };
}

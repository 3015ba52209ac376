//! Mesh policy: the driver's configuration of the node's role, links and data budget, and the status
//! that the engine reports.

use crate::input::{Command, LinkId};
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::cover::ClaimError;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, Signature};
use hundi_ledger::mail::Request;
use hundi_ledger::money::Amount;
use hundi_ledger::replica::Key;

/// An instruction for [`crate::Engine::control`]. Instructions are not persisted unless stated, so
/// repeat them after a restart.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Control {
    /// Acts as a bank's gateway, which sends each peer only the records that concern it. Send this
    /// before any link comes up.
    Filter {
        /// The gateway's bank.
        bank: BankNumber,
    },
    /// Names a gateway's archive nodes. No other [listed](LinkRole::Listed) peer then gets all
    /// records. Without this, every listed peer does until another bank's certificate arrives.
    Archives {
        /// The key with which each archive node authenticates.
        authors: Vec<AuthorId>,
    },
    /// Assigns a role to a link. Send it while the link is up or directly before its
    /// [`crate::Input::LinkUp`]. [`LinkRole::Uplink`] must be sent before.
    Role {
        /// The link to configure.
        link: LinkId,
        /// The role of the link's peer.
        role: LinkRole,
    },
    /// Limits the mobile data spent on other people's payments over the uplink (the link to this
    /// device's bank).
    Budget {
        /// Daily budget in bytes, for both directions together. `None` on an unmetered network.
        bytes_per_day: Option<u32>,
    },
    /// Charges the data budget for a connection that was opened only to deliver other people's
    /// payments.
    Charge {
        /// The estimated cost of opening the connection, in bytes.
        bytes: u32,
    },
    /// Authenticates this gateway to another one, by proving that it holds its bank's settlement
    /// key.
    ProveGateway {
        /// A link from [`crate::Engine::gateway_challenges`].
        link: LinkId,
        /// The number of the settlement key's certificate.
        certificate: u16,
        /// The settlement key's signature over the link's challenge.
        signature: Signature,
    },
    /// Forwards a payment to a payee who uses another bank: directly if the payee is connected, and
    /// through that bank's gateway.
    Deliver {
        /// The payee. Gateways cannot read it from the entry, so the payer's bank supplies it.
        payee: AuthorId,
        /// The payment, as an encoded item.
        entry: Vec<u8>,
    },
    /// Tells wallets that the bank was restored from a backup, so that they fetch a notice and
    /// resubmit their settled payments.
    Restored {
        /// The time of the restore, in Unix seconds. A wallet resubmits once for each value.
        at: u32,
    },
    /// Tells the wallet that its store is a copy, such as a restored backup. It then signs no entries
    /// or receipts, which could contradict those that the copy lacks, but still delivers the stored
    /// ones. Send this before any link comes up.
    Copied,
    /// Deletes the grants that contain these authors' names, and rejects such grants from now on. A
    /// grant is kept if peers need it to verify an unexpired freeze or double-spend proof.
    ForgetNames {
        /// The devices of a customer whose personal data was erased.
        authors: Vec<AuthorId>,
    },
    /// Joins a village (a named group of nearby nodes), which limits the records that this node
    /// exchanges with nearby peers.
    Village {
        /// The hash of the village's name. `None` leaves the current village.
        id: Option<[u8; 8]>,
    },
    /// Enables a gateway's outbox: a durable list of the items that its bank has yet to process
    /// ([`crate::Engine::unsubmitted_keys`]). Send this before any link comes up.
    KeepOutbox,
    /// Updates the outbox with the bank's responses to submitted items.
    Submitted {
        /// Items that the bank has processed, which leave the outbox.
        done: Vec<Key>,
        /// Items that the bank wants resubmitted later, which stay in the outbox.
        deferred: Vec<Key>,
    },
    /// Persists how far the gateway has got in publishing its bank's records to the mesh, so that
    /// it can resume after a restart ([`crate::Engine::bank_cursor`]).
    BankCursor {
        /// The position, which is opaque to the engine. `None` deletes it.
        cursor: Option<Vec<u8>>,
    },
    /// Persists which banks this device's bank has suspended. The wallet declines new payments from
    /// their customers.
    SuspendedBanks {
        /// The complete list, which replaces the previous one.
        banks: Vec<BankNumber>,
    },
    /// Tells a gateway whom a courier's parcel names. It reports those without a limit for renewal,
    /// with [`crate::Event::Intake`].
    ParcelReceived {
        /// The result of [`crate::parcel::ParcelSubjects::authors`].
        authors: Vec<AuthorId>,
    },
    /// Persists the device's [cover](crate::cover). Does nothing unless its bank has signed it.
    Cover {
        /// The signed record. An older one than the stored one is ignored.
        record: Vec<u8>,
        /// The answers to the claims that were sent for it, by entry.
        answers: Vec<(Hash, Result<(), ClaimError>)>,
    },
    /// Reports the number of the bank's current cover for this device.
    CoverAnnounced {
        /// If the stored cover has another, an exchange becomes due.
        number: u64,
    },
    /// Persists whether the wallet refuses sales that its cover does not guarantee.
    GuaranteedOnly {
        /// Whether to refuse them.
        is_on: bool,
    },
    /// Persists [notes](crate::notes), all or none.
    Notes {
        /// Each note's name and text. `None` deletes it.
        writes: Vec<(String, Option<String>)>,
        /// The IDs of the payments to add to the change log.
        changed: Vec<String>,
    },
    /// Executes a payment or refund like [`crate::Input::Command`]. If it succeeds, persists a
    /// [note](crate::notes) of it together with its entries.
    Noted {
        /// A driver-chosen id, echoed in [`crate::Output::Answer`].
        id: u64,
        /// The command to execute.
        command: Box<Command>,
        /// The note's name, and the start of its text. The payment's ID is appended.
        note: (String, String),
    },
    /// Persists a complaint or a loss report, and mails it until the bank answers. Does nothing if
    /// [`crate::limits::REPORTS_MAX`] are unanswered.
    Report {
        /// The request.
        request: Request,
    },
    /// Sends a notice of this gateway's bank.
    Notice {
        /// The link of its [`crate::Event::Dispatch`]. `None` sends it to its device, if connected.
        link: Option<LinkId>,
        /// The notice, encoded.
        bytes: Vec<u8>,
    },
    /// Persists the owner's consent to the advance that the bank offers, and mails it.
    Advance {
        /// The most that she agrees to borrow. Zero withdraws her consent.
        up_to: Amount,
    },
}

/// The role of a link's peer, as established by the driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum LinkRole {
    /// The public endpoint of this device's bank, which may be reached over mobile data.
    Uplink,
    /// A peer in the gateway's `peers` setting, such as an archive node.
    Listed,
    /// A gateway of the given bank.
    Gateway(BankNumber),
    /// A village hub (a local relay for web wallets) that is registered in the bank's settings.
    VillageBox,
}

/// The reason that a device needs a connection to its bank (its uplink) now. The most urgent sorts
/// first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UplinkDemand {
    /// A single-use payment request is waiting to be paid.
    Request,
    /// An entry that this device signed or received has not been offered to the bank yet.
    Own,
    /// Other people's payments are waiting to be uploaded to the bank, and today's mobile data
    /// budget is not used up.
    Others,
}

/// Status of freeze and double-spend proof sync, the mobile data budget and gateway filtering, from
/// [`crate::Engine::mesh_status`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MeshStatus {
    /// Number of unexpired freezes and double-spend proofs held.
    pub alerts: usize,
    /// When this node last confirmed that it held all of a peer's freezes and double-spend proofs,
    /// in Unix seconds by its bank's clock.
    pub alerts_as_of: Option<u32>,
    /// Bytes of the data budget used today (UTC).
    pub carried_bytes: u32,
    /// Number of other payers whose payments this device has yet to upload, because its mobile data
    /// budget is used up.
    pub payers_waiting: usize,
    /// Number of other devices' dispatch pages for which this node has yet to fetch a notice.
    pub dispatches_waiting: usize,
    /// Number of notices that it holds for other devices.
    pub notices_waiting: usize,
    /// The keys of the listed peers that may be archive nodes, but get no customer's records
    /// because [`Control::Archives`] does not name them.
    pub unnamed_archives: Vec<AuthorId>,
    /// Whether this node is an archive node: a gateway has given it all of its records.
    pub is_archive: bool,
    /// Connected peers that behave like village hubs but are not registered with the bank, each
    /// with its authenticated key.
    pub unknown_boxes: Vec<(LinkId, AuthorId)>,
    /// How often each resource limit was reached since start-up, by name. Zero counts are omitted.
    pub limits_reached: Vec<(&'static str, u64)>,
}

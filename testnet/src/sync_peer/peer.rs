//! The node behind `sync-peer`: an in-memory replica with at most one sync session, driven only by
//! commands.

use super::Response;
use super::command::{Command, LineError, Opening};
use data_encoding::HEXLOWER;
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::range::Range;
use hundi_ledger::replica::{Change, Key, Replica, Shelf, Status};
use hundi_ledger::sync::{Config, Out, Session, TAG_ITEM};
use std::collections::{BTreeMap, BTreeSet};

/// Tags of the two message types that open a session.
const OPENING_TAGS: [u8; 2] = [1, 2];

/// An in-memory node driven by `sync-peer` commands.
pub(super) struct Peer {
    network: Network,
    own: BTreeSet<AuthorId>,
    scope: Range,
    replica: Replica,
    items: BTreeMap<Key, Vec<u8>>,
    /// Whether an item or sync session has been processed. After that, the `own` and `scope`
    /// commands are rejected.
    begun: bool,
    link: Option<Link>,
}

/// State of the link created by the latest `open` command.
struct Link {
    opening: Opening,
    session: Option<Session>,
    /// Whether the session's opening message has been sent or received.
    opened: bool,
    offered: BTreeSet<Key>,
}

impl Link {
    /// Ends the current sync session, but remembers which best-effort items it offered to the
    /// remote peer, so that they are not offered again.
    fn end(&mut self) {
        if let Some(session) = self.session.take() {
            self.offered = session.into_offered();
        }
    }
}

impl Peer {
    fn new(network: Network) -> Self {
        Self {
            own: BTreeSet::new(),
            scope: Range::ALL,
            replica: Replica::new(network.clone()),
            items: BTreeMap::new(),
            begun: false,
            link: None,
            network,
        }
    }

    /// Executes a command. The initial `network` command creates the node.
    pub(super) fn execute(
        peer: &mut Option<Self>,
        command: Command,
        answer: &mut Response,
    ) -> Result<(), LineError> {
        match command {
            Command::Quit => Ok(()),
            Command::Network(_) if peer.is_some() => Err(LineError::NetworkTwice),
            Command::Network(definition) => {
                let network = Network::decode(&definition).map_err(LineError::Network)?;
                *peer = Some(Self::new(network));
                Ok(())
            }
            command => peer.as_mut().ok_or(LineError::NoNetwork)?.command(command, answer),
        }
    }

    fn command(&mut self, command: Command, answer: &mut Response) -> Result<(), LineError> {
        match command {
            Command::Network(_) | Command::Quit => {}
            Command::Own(_) | Command::Scope(_) if self.begun => return Err(LineError::TooLate),
            Command::Own(author) => {
                self.own.insert(author);
                self.reset_replica();
            }
            Command::Scope(range) => {
                self.scope = range;
                self.reset_replica();
            }
            Command::Item(item) => {
                let status = self.apply_item(&item)?;
                answer.line(format_args!("taken {}", status_name(status)));
            }
            Command::Open(opening) => self.open(opening, answer),
            Command::Message(message) => return self.handle_message(&message, answer),
            Command::Digest => answer.line(format_args!("digest {}", self.replica.digest())),
            Command::Items => {
                let items = self.items.values();
                items.for_each(|item| answer.line(format_args!("item {}", HEXLOWER.encode(item))));
            }
        }
        Ok(())
    }

    /// Recreates the empty replica so that it stores the configured range of authors, plus the
    /// node's own authors even outside that range.
    fn reset_replica(&mut self) {
        self.replica = Replica::scoped(self.network.clone(), self.scope, self.own.clone());
    }

    fn apply_item(&mut self, bytes: &[u8]) -> Result<Status, LineError> {
        self.begun = true;
        let item = Item::decode(&self.network.id(), bytes)?;
        let item = self.replica.trust().verify(item)?;
        let applied = self.replica.apply(item, &self.items);
        for change in applied.changes {
            match change {
                Change::Put { key, bytes } => drop(self.items.insert(key, bytes)),
                Change::Delete { key } => drop(self.items.remove(&key)),
            }
        }
        Ok(applied.status)
    }

    /// Opens a session, replacing any current one. With the same handshake hash, items already
    /// offered are not offered again.
    fn open(&mut self, opening: Opening, answer: &mut Response) {
        self.begun = true;
        let before = self.link.take().map(|mut link| {
            link.end();
            (link.opening.handshake_hash, link.offered)
        });
        let same = before.filter(|(hash, _)| *hash == opening.handshake_hash);
        let offered = same.map_or_else(BTreeSet::new, |(_, offered)| offered);
        let config = Config {
            own: self.own.clone(),
            others_items_max: usize::MAX,
            force: opening.force,
            differs: opening.differs,
            offered,
            ..Config::default()
        };
        let (initiator, hash) = (opening.initiator, &opening.handshake_hash);
        let (session, outs) = Session::open(initiator, hash, &self.replica, &self.items, config);
        let link =
            Link { opening, session: Some(session), opened: initiator, offered: BTreeSet::new() };
        self.link = Some(link);
        self.handle_outputs(outs, answer);
    }

    /// Handles a message from the remote peer. Items are accepted at any time; other messages are
    /// ignored outside an open session.
    fn handle_message(&mut self, message: &[u8], answer: &mut Response) -> Result<(), LineError> {
        let tag = message.first().copied();
        if tag != Some(TAG_ITEM) {
            let link = self.link.as_ref().ok_or(LineError::NoSession)?;
            if !link.opening.initiator && tag.is_some_and(|tag| OPENING_TAGS.contains(&tag)) {
                self.handle_remote_open(answer);
            }
        }
        let running = self.link.as_mut().filter(|link| link.opened || tag == Some(TAG_ITEM));
        let Some(session) = running.and_then(|link| link.session.as_mut()) else {
            match message {
                [TAG_ITEM, item @ ..] => {
                    answer.line(format_args!("taken {}", status_name(self.apply_item(item)?)))
                }
                _ => answer.line(format_args!("ignored")),
            }
            return Ok(());
        };
        match session.handle(message, &self.replica, &self.items) {
            Ok(outs) if outs.is_empty() && tag == Some(TAG_ITEM) => {
                answer.line(format_args!("taken unverified"));
            }
            Ok(outs) => self.handle_outputs(outs, answer),
            Err(error) => {
                answer.line(format_args!("error session: {error}"));
                answer.line(format_args!("done false"));
                self.link.iter_mut().for_each(Link::end);
            }
        }
        Ok(())
    }

    /// Handles an opening message from the remote peer. Starts a new session if the current one was
    /// already opened.
    fn handle_remote_open(&mut self, answer: &mut Response) {
        let again = self.link.as_ref().filter(|link| link.opened).map(|link| link.opening);
        if let Some(opening) = again {
            self.open(opening, answer);
        }
        self.link.iter_mut().for_each(|link| link.opened = true);
    }

    /// Processes a session's outputs in order, and writes the response lines.
    fn handle_outputs(&mut self, outs: Vec<Out>, answer: &mut Response) {
        for out in outs {
            match out {
                Out::Send(message) => {
                    answer.line(format_args!("message {}", HEXLOWER.encode(&message)))
                }
                Out::SendItem(key) => {
                    // Skip an item that has been deleted since the session queued it.
                    if let Some(item) = self.items.item(&key) {
                        let message = [&[TAG_ITEM][..], &item].concat();
                        answer.line(format_args!("message {}", HEXLOWER.encode(&message)));
                    }
                }
                Out::Received(item) => match self.apply_item(&item) {
                    Ok(status) => answer.line(format_args!("taken {}", status_name(status))),
                    Err(error) => answer.line(format_args!("error {error}")),
                },
                Out::Done { in_sync } => {
                    answer.line(format_args!("done {in_sync}"));
                    self.link.iter_mut().for_each(Link::end);
                }
            }
        }
    }
}

fn status_name(status: Status) -> &'static str {
    match status {
        Status::Stored => "stored",
        Status::Cached => "cached",
        Status::Known => "known",
        Status::Decided => "decided",
        Status::MissingGrant => "missing-grant",
        Status::BeyondWindow => "beyond-window",
        Status::Refused => "refused",
    }
}

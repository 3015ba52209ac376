//! Read-only queries of device state. Their `shelf` argument is the driver's item store.

use super::Engine;
use crate::display_name;
use crate::input::LinkId;
use crate::links::Peer;
use crate::mailbox::Mailbox;
use crate::step::View;
use crate::wallet::{Balance, PaymentView, Wallet, named_grant};
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, RequestId, TransferId};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::author::Author;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sorted::SortedSet;

/// A snapshot of the engine's state, from [`Engine::status`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// This device's identity, or `None` if it has no wallet.
    pub author: Option<AuthorId>,
    /// Whether the wallet has permanently stopped signing. See [`crate::Event::Stopped`].
    pub stopped: bool,
    /// Whether a write to the store has failed, which halts the engine.
    pub failed: bool,
    /// The numbers of the last write batch issued and of the last one acknowledged as durable.
    pub persists: (u64, u64),
    /// A hash of all records that this node replicates with its peers. See [`Engine::digest`].
    pub digest: Hash,
    /// Number of known authors.
    pub authors: usize,
    /// Number of log entries that this node replicates with its peers, excluding those that it only
    /// caches.
    pub entries: usize,
    /// Number of log entries and receipts that this node caches, without a guarantee that they are
    /// replicated.
    pub cached: usize,
    /// The authors against whom a double-spend proof is held.
    pub proven: Vec<AuthorId>,
    /// Number of stored conflicts between a bank's own signed records. See
    /// [`crate::Event::BankFault`].
    pub faults: usize,
    /// Number of open links.
    pub links: usize,
}

impl Engine {
    /// Returns the identity that this device signs as, or `None` if it has no wallet.
    pub fn own_author(&self) -> Option<AuthorId> {
        self.wallet.as_ref().map(Wallet::author)
    }

    /// Returns whether the wallet signs nothing, because of [`crate::Control::Copied`].
    pub fn is_copy(&self) -> bool {
        self.wallet.as_ref().is_some_and(|wallet| wallet.is_copy)
    }

    /// Returns the wallet's currency, or `None` until its bank has enrolled it.
    pub fn currency(&self, shelf: &dyn Shelf) -> Option<Currency> {
        self.wallet.as_ref()?.currency(self.replica(), &self.view(shelf))
    }

    pub(crate) fn wallet(&self) -> Option<&Wallet> {
        self.wallet.as_ref()
    }

    pub(super) fn network(&self) -> NetworkId {
        self.replica().network()
    }

    /// Returns an author's records, reading them from `shelf` if necessary, or `None` if the author
    /// is unknown.
    pub fn author(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<&Author> {
        self.replica().author(author, &self.view(shelf))
    }

    /// Returns the driver's item store (`shelf`) overlaid with the writes that are not durable yet.
    /// Pass it to the methods of [`Engine::replica`].
    ///
    /// Listing an author's items omits the entries that the replica has dropped and that are stored
    /// only for the wallet.
    pub fn view<'a>(&'a self, shelf: &'a dyn Shelf) -> impl Shelf + 'a {
        View { network: self.network(), shelf, stored: &self.stored }
    }

    /// Returns the replica, which indexes all items that this node holds. Use [`Engine::author`] to
    /// read one author's records.
    pub fn replica(&self) -> &Replica {
        self.relay.replica()
    }

    /// Returns the digest of the records that peers keep in sync (the core). Two nodes have equal
    /// digests exactly when those records are equal.
    pub fn digest(&self) -> Hash {
        self.replica().digest()
    }

    /// Returns a snapshot of the engine's state.
    pub fn status(&self) -> Status {
        Status {
            author: self.own_author(),
            stopped: self.wallet.as_ref().is_some_and(Wallet::is_stopped),
            failed: self.failed,
            persists: (self.last, self.durable),
            digest: self.digest(),
            authors: self.replica().authors().len(),
            entries: self.replica().entries_len(),
            cached: self.replica().cached_len(),
            proven: self.replica().proven().copied().collect(),
            faults: self.relay.faults(),
            links: self.links.len(),
        }
    }

    /// Returns the keys of all items that this node holds, in dependency order, so that another
    /// node can import them with [`crate::ask::Publish`].
    pub fn keys(&self, shelf: &dyn Shelf) -> Vec<Key> {
        let mut keys = Vec::new();
        let trust = self.replica().trust();
        keys.extend(trust.certificates().map(|held| Key::Certificate(held.bank, held.number)));
        self.replica().for_each_author(&self.view(shelf), |id, author| {
            keys.extend(author.grants().map(|grant| Key::Grant(*id, grant.serial)));
            keys.extend(author.checkpoint().map(|_| Key::Checkpoint(*id)));
            keys.extend(author.freeze().map(|_| Key::Freeze(*id)));
            keys.extend(author.proof().map(|_| Key::Proof(*id)));
            keys.extend(author.entries().map(|claim| Key::Entry(*id, claim.id)));
            keys.extend(author.cached().map(|claim| Key::Entry(*id, claim.id)));
        });
        keys.extend(self.replica().receipts().map(|(signer, id)| Key::Receipt(*signer, *id)));
        let held: SortedSet<Key> = keys.iter().copied().collect();
        let wallet = self.wallet.iter();
        let own: SortedSet<Key> = wallet
            .flat_map(|wallet| wallet.own_keys().into_iter().chain(wallet.kept_keys()))
            .collect();
        keys.extend(own.difference(&held));
        let banks = &trust.network().definition().banks;
        let told = banks.iter().filter(|bank| self.replica().bulletin(bank.number).is_some());
        keys.extend(told.map(|bank| Key::Bulletin(bank.number)));
        keys
    }

    /// Returns the keys of the replicated log entries that still await their bank's decision.
    /// Excludes the best-effort cache.
    pub fn undecided_keys(&self, shelf: &dyn Shelf) -> Vec<Key> {
        let (replica, view, mut keys) = (self.replica(), self.view(shelf), Vec::new());
        for (id, _) in replica.undecided() {
            let author = replica.peek(id, &view);
            keys.extend(author.iter().flat_map(|it| it.entries()).map(|it| Key::Entry(*id, it.id)));
        }
        keys
    }

    /// Returns whether this node is a village hub (box), which accepts [`crate::LinkKind::Post`]
    /// links from web wallets.
    pub fn is_box(&self) -> bool {
        self.mailbox.is_some()
    }

    /// Returns the number of payments waiting in this hub's mailbox for their payees.
    pub fn letters_waiting(&self) -> usize {
        self.mailbox.as_ref().map_or(0, Mailbox::waiting)
    }

    /// Returns the peers of all open links.
    pub fn peers(&self) -> Vec<Peer> {
        self.links.peers(self.replica())
    }

    /// Returns the peer of a link, or `None` if the link is not open.
    pub fn peer(&self, link: LinkId) -> Option<Peer> {
        self.links.peer(self.replica(), link)
    }

    /// Returns whether a payment request of this device can still be paid at `now` (Unix seconds):
    /// it is not expired or withdrawn, and is either reusable or unpaid.
    pub fn awaits_payment(&self, request: &RequestId, now: u32) -> bool {
        self.wallet.as_ref().is_some_and(|wallet| wallet.awaits_payment(request, now))
    }

    /// Returns the amount of a request of this device that the online `payment` may pay, or zero if
    /// the payer chooses it. Returns `None` if it is unknown, withdrawn or paid by another payment.
    pub fn requested_of(&self, request: &RequestId, payment: TransferId) -> Option<Amount> {
        self.wallet.as_ref()?.requested_of(request, payment)
    }

    /// Returns the sequence number of the newest outgoing payment that is still waiting for its
    /// payee's receipt, if any.
    pub fn awaits_answer(&self) -> Option<u32> {
        self.wallet.as_ref()?.awaits_answer()
    }

    /// Returns the wallet's balance at `now` (Unix seconds), or `None` if there is no wallet.
    pub fn balance(&self, now: u32, shelf: &dyn Shelf) -> Option<Balance> {
        Some(self.wallet.as_ref()?.balance(self.replica(), &self.view(shelf), now))
    }

    /// Returns every entry that the wallet has signed or received, newest first.
    pub fn history(&self, shelf: &dyn Shelf) -> Vec<PaymentView> {
        let mut all = Vec::new();
        self.visit_history(0..usize::MAX, shelf, &mut |entry| {
            all.push(entry);
            true
        });
        all
    }

    /// Returns the number of pages of the history. Page 0 is in memory, and has everything but a
    /// shop's old settled sales. Those follow on the other pages, newest first.
    pub fn history_pages(&self) -> usize {
        self.wallet.as_ref().map_or(1, Wallet::history_pages)
    }

    /// Visits the entries of some [pages](Engine::history_pages), newest first, until `visit` returns
    /// false.
    pub fn visit_history(
        &self,
        pages: Range<usize>,
        shelf: &dyn Shelf,
        visit: &mut dyn FnMut(PaymentView) -> bool,
    ) {
        if let Some(wallet) = &self.wallet {
            wallet.visit_history((self.replica(), &self.view(shelf)), pages, visit);
        }
    }

    /// Returns the entries that this device has signed, newest first.
    pub fn outgoing(&self, shelf: &dyn Shelf) -> Vec<PaymentView> {
        let wallet = self.wallet.as_ref();
        wallet.map(|it| it.outgoing(self.replica(), &self.view(shelf))).unwrap_or_default()
    }

    /// Returns the history record of the entry `id`, if the wallet has signed or received it.
    pub fn payment(&self, id: &Hash, shelf: &dyn Shelf) -> Option<PaymentView> {
        self.wallet.as_ref()?.payment(self.replica(), &self.view(shelf), id)
    }

    /// Returns an author's bank-verified name, if this device knows it.
    pub fn name_of(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<String> {
        self.name_record(author, shelf)?.display_name.as_deref().map(display_name::unpack)
    }

    /// Returns the bank-signed record of an author's name: a name card, or a grant from an earlier
    /// release that includes the name.
    pub fn name_record(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<Signed<Grant>> {
        match &self.wallet {
            Some(wallet) => wallet.name_record(self.replica(), &self.view(shelf), author),
            None => named_grant(self.replica(), &self.view(shelf), author),
        }
    }

    /// Returns the keys of sent and received payments that the bank has already processed but the
    /// wallet still stores. They are stored until their settlement deadline, so that they can be
    /// resubmitted if the bank loses them.
    pub fn kept_keys(&self) -> impl Iterator<Item = Key> {
        self.wallet.iter().flat_map(Wallet::kept_keys)
    }

    /// Returns the message that offers an outgoing payment to its payee, or `None` once the payee
    /// has responded.
    ///
    /// Send it as the first message on a [`crate::LinkKind::Payment`] link, and only after every
    /// write issued so far is durable.
    pub fn offer_of(&self, id: &Hash, shelf: &dyn Shelf) -> Option<Vec<u8>> {
        self.wallet.as_ref()?.private_offer_of(self.replica(), &self.view(shelf), id)
    }

    /// Like [`Engine::offer_of`], with all parts of the payment, for a request that
    /// [takes parts](hundi_ledger::request::PaymentRequest::takes_parts).
    pub fn whole_offer_of(&self, id: &Hash, shelf: &dyn Shelf) -> Option<Vec<u8>> {
        self.wallet.as_ref()?.private_offers_of(self.replica(), &self.view(shelf), id)
    }

    pub(super) fn offer(&self, shelf: &dyn Shelf, id: &Hash) -> Option<Vec<u8>> {
        self.wallet.as_ref()?.offer_of(self.replica(), shelf, id)
    }

    /// Returns the messages that complete a payment without a network link, for example as QR
    /// codes. Those that the other party is least likely to need come last.
    ///
    /// - For an outgoing payment without a receipt: the payment, then the records needed to verify
    ///   it.
    /// - For an incoming payment: this device's receipt, then the bank's signed outcome
    ///   (checkpoint) if there is one.
    ///
    /// Returns `None` if there is nothing to hand over.
    ///
    /// The other party publishes the items among the messages, which begin with
    /// [`hundi_ledger::sync::TAG_ITEM`], and inputs the first message on a
    /// [`crate::LinkKind::Payment`] link.
    pub fn handover_of(&self, id: &Hash, shelf: &dyn Shelf) -> Option<Vec<Vec<u8>>> {
        self.wallet.as_ref()?.handover_of(self.replica(), &self.view(shelf), id)
    }
}

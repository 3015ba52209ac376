//! Read-only queries of device state. `shelf` has the same meaning as in [`Engine::handle`].

use super::Engine;
use crate::input::LinkId;
use crate::links::Peer;
use crate::post::Mailbox;
use crate::step::View;
use crate::wallet::{Balance, PaymentView, Wallet, named_grant};
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, RequestId};
use hundi_ledger::money::Amount;
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::author::Author;
use hundi_ledger::replica::{Key, Replica, Shelf};

/// How the engine is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// Whose device this is; none for a relay.
    pub author: Option<AuthorId>,
    /// Whether the author's key has stopped signing for good.
    pub stopped: bool,
    /// Whether a persist has failed.
    pub failed: bool,
    /// The last persist that was given out, and the last that is durable.
    pub persists: (u64, u64),
    /// The digest of the core.
    pub digest: Hash,
    /// Authors known.
    pub authors: usize,
    /// Entries in the core.
    pub entries: usize,
    /// Entries and receipts in the cache.
    pub cached: usize,
    /// Authors proven to have contradicted themselves.
    pub proven: Vec<AuthorId>,
    /// Faults of banks kept as evidence.
    pub faults: usize,
    /// Links that are up.
    pub links: usize,
}

impl Engine {
    /// The author that this device signs as; none for a relay.
    pub fn own_author(&self) -> Option<AuthorId> {
        self.wallet.as_ref().map(Wallet::author)
    }

    pub(super) fn network(&self) -> NetworkId {
        self.replica().network()
    }

    /// What is known about an author. `shelf` as in [`Engine::handle`].
    pub fn author(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<&Author> {
        self.replica().author(author, &self.view(shelf))
    }

    /// The driver's shelf as this engine reads it: with what has been given out and is not durable
    /// yet, and without what only the wallet keeps.
    pub fn view<'a>(&'a self, shelf: &'a dyn Shelf) -> impl Shelf + 'a {
        View { network: self.network(), shelf, stored: &self.stored }
    }

    /// The replica: everything that this node knows. Authors are read with [`Engine::author`].
    pub fn replica(&self) -> &Replica {
        self.relay.replica()
    }

    /// The digest of the core: equal exactly where the core is equal.
    pub fn digest(&self) -> Hash {
        self.replica().digest()
    }

    /// How the engine is.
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

    /// The keys of everything that this node holds, in the order in which another node can take
    /// it: what an export to a file writes. `shelf` as in [`Engine::handle`].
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
        let held: BTreeSet<Key> = keys.iter().copied().collect();
        let wallet = self.wallet.iter();
        let own: BTreeSet<Key> = wallet
            .flat_map(|wallet| wallet.own_keys().into_iter().chain(wallet.kept_keys()))
            .collect();
        keys.extend(own.difference(&held));
        let banks = &trust.network().definition().banks;
        let told = banks.iter().filter(|bank| self.replica().bulletin(bank.number).is_some());
        keys.extend(told.map(|bank| Key::Bulletin(bank.number)));
        keys
    }

    /// The keys of the undecided entries in the core. `shelf` as in [`Engine::handle`].
    pub fn undecided_keys(&self, shelf: &dyn Shelf) -> Vec<Key> {
        let (replica, view, mut keys) = (self.replica(), self.view(shelf), Vec::new());
        for (id, _) in replica.undecided() {
            let author = replica.peek(id, &view);
            keys.extend(author.iter().flat_map(|it| it.entries()).map(|it| Key::Entry(*id, it.id)));
        }
        keys
    }

    /// Whether it is a village's box: then pages link with it by [`crate::LinkKind::Post`].
    pub fn is_box(&self) -> bool {
        self.post.is_some()
    }

    /// Payments that wait at this box for their payees.
    pub fn letters_waiting(&self) -> usize {
        self.post.as_ref().map_or(0, Mailbox::waiting)
    }

    /// The peers, by link.
    pub fn peers(&self) -> Vec<Peer> {
        self.links.peers(self.replica())
    }

    /// The peer of one link, if it is up.
    pub fn peer(&self, link: LinkId) -> Option<Peer> {
        self.links.peer(self.replica(), link)
    }

    /// Whether a payment request of this device waits for a payment at `now` (Unix seconds): not
    /// expired, and standing or not accepted yet.
    pub fn awaits_payment(&self, request: &RequestId, now: u32) -> bool {
        self.wallet.as_ref().is_some_and(|wallet| wallet.awaits_payment(request, now))
    }

    /// The least amount that pays a request of this device, unless it is paid or withdrawn.
    pub fn unpaid_amount(&self, request: &RequestId) -> Option<Amount> {
        self.wallet.as_ref()?.unpaid_amount(request)
    }

    /// The sequence number of the newest payment of this device that has no answer of its payee yet,
    /// and may still get one.
    pub fn awaits_answer(&self) -> Option<u32> {
        self.wallet.as_ref()?.awaits_answer()
    }

    /// What the wallet has at `now` (Unix seconds); none for a relay.
    pub fn balance(&self, now: u32, shelf: &dyn Shelf) -> Option<Balance> {
        Some(self.wallet.as_ref()?.balance(self.replica(), &self.view(shelf), now))
    }

    /// Every entry of the wallet, newest first.
    pub fn history(&self, shelf: &dyn Shelf) -> Vec<PaymentView> {
        let wallet = self.wallet.as_ref();
        wallet.map(|wallet| wallet.history(self.replica(), &self.view(shelf))).unwrap_or_default()
    }

    /// One entry of the wallet.
    pub fn payment(&self, id: &Hash, shelf: &dyn Shelf) -> Option<PaymentView> {
        self.wallet.as_ref()?.payment(self.replica(), &self.view(shelf), id)
    }

    /// The name of an author, as its bank has verified it.
    pub fn name_of(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<String> {
        self.name_record(author, shelf)?.display_name.as_deref().map(String::from)
    }

    /// The card, or grant of an earlier release, in which an author's bank has signed its name.
    pub fn name_record(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<Signed<Grant>> {
        match &self.wallet {
            Some(wallet) => wallet.name_record(self.replica(), &self.view(shelf), author),
            None => named_grant(self.replica(), &self.view(shelf), author),
        }
    }

    /// The entries that this device keeps although the bank has decided them: its own, and those that pay it, until
    /// claims end.
    pub fn kept_keys(&self) -> impl Iterator<Item = Key> {
        self.wallet.iter().flat_map(Wallet::kept_keys)
    }

    /// The message that offers a payment of this device to its payee, while that has not answered:
    /// the first one on a [`crate::LinkKind::Payment`]. It may leave when everything given out before is
    /// durable.
    pub fn offer_of(&self, id: &Hash, shelf: &dyn Shelf) -> Option<Vec<u8>> {
        self.wallet.as_ref()?.private_offer_of(self.replica(), &self.view(shelf), id)
    }

    pub(super) fn offer(&self, shelf: &dyn Shelf, id: &Hash) -> Option<Vec<u8>> {
        self.wallet.as_ref()?.offer_of(self.replica(), shelf, id)
    }

    /// The messages for the other party of a payment, what it needs least often last: of one that this device has
    /// made the bare offer, then what explains it, while its payee has not answered; of one that it has received its
    /// receipt, and the bank's word if there is one. The other side publishes the items among them, which begin with
    /// [`hundi_ledger::sync::TAG_ITEM`], and takes the first message on a link of the kind
    /// [`crate::LinkKind::Payment`].
    pub fn handover_of(&self, id: &Hash, shelf: &dyn Shelf) -> Option<Vec<Vec<u8>>> {
        self.wallet.as_ref()?.handover_of(self.replica(), &self.view(shelf), id)
    }
}

//! Store-and-forward mailbox of a village hub (box).
//!
//! A web wallet does not replicate other users' entries, so it cannot scan them for incoming
//! payments. Instead the payer names the payee, and the hub stores the addressed payment (a
//! *letter*) until the payee has responded and the bank has decided it. Each wallet receives only
//! the items that concern it.

mod cards;
mod parcel_builder;
mod recent_users;
mod storage;

use crate::error::LoadError;
use crate::input::{LinkId, Source};
use crate::limits::{LETTER_KEPT_S, LETTER_TO_WHOMEVER_KEPT_S};
use crate::links::{Links, alert_grant};
use crate::message::{Message, PaymentAck, Reply};
use crate::offer;
use crate::output::Payload;
use crate::step::Step;
use alloc::vec::Vec;
use cards::SealedCards;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Entry, SignedHeader};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::seal::card::SEALED_BYTES;
use hundi_ledger::verdict::payee::DeferReason;
use recent_users::RecentUsers;
use storage::{Address, Letter, Letters, Payment};

/// The engine state that the mailbox borrows for one call.
pub(crate) struct MailboxContext<'a, 's> {
    pub(crate) step: &'a mut Step<'s>,
    pub(crate) replica: &'a Replica,
    pub(crate) links: &'a mut Links,
}

pub(crate) struct Mailbox {
    letters: Letters,
    cards: SealedCards,
    villagers: RecentUsers,
}

impl Mailbox {
    /// Removes the mailbox's rows from `state` and decodes them.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        Ok(Self {
            letters: Letters::take(state)?,
            cards: SealedCards::take(state)?,
            villagers: RecentUsers::take(state)?,
        })
    }

    pub(crate) fn villagers(&self) -> impl Iterator<Item = AuthorId> + Clone {
        self.villagers.iter()
    }

    /// Returns the hub's recent users, and the payers of the stored payments.
    pub(crate) fn authors(&self) -> impl Iterator<Item = AuthorId> {
        self.villagers().chain(self.letters.iter().map(|(address, _)| address.payer))
    }

    /// Forwards a payer's encrypted, bank-signed name to the payee, and stores it while a payment
    /// waits for that payee.
    pub(crate) fn handle_card(
        &mut self,
        context: &mut MailboxContext<'_, '_>,
        (payer, payee): (AuthorId, AuthorId),
        sealed: [u8; SEALED_BYTES],
    ) {
        let letters = self.letters.of_payer(&payer);
        if !letters.into_iter().any(|(address, _)| address.payee == Some(payee)) {
            return;
        }
        for page in context.wallet_links(|author| author == payee) {
            context.links.send_message(context.step, page, &Message::Card { party: payer, sealed });
        }
        if self.letters.is_waiting(&payer, &payee) {
            self.cards.put(context.step, (payer, payee), sealed);
        }
    }

    /// Returns the number of stored payments that their payees have not acknowledged.
    pub(crate) fn waiting(&self) -> usize {
        self.letters.iter().filter(|(_, letter)| letter.payment.is_some()).count()
    }

    /// Stores a payment and sends it to the connected wallets that may be its payee. `payee` is
    /// known if the payer's web wallet sent the payment, and `None` if another node did.
    pub(crate) fn handle_payment(
        &mut self,
        context: &mut MailboxContext<'_, '_>,
        from: LinkId,
        payee: Option<AuthorId>,
        entry: &Verified<Entry>,
        previous: Option<SignedHeader>,
    ) {
        let address = Address { payer: entry.header().author, entry: entry.id(), payee };
        // Hubs relay payments to each other, so drop duplicates to prevent loops.
        if payee.is_none()
            && self.letters.of_payer(&address.payer).any(|(it, _)| it.entry == entry.id())
        {
            return;
        }
        if let Some(answered) = self.letters.get(&address).filter(|it| it.payment.is_none()) {
            return answered.receipt.iter().for_each(|receipt| context.reply(from, receipt));
        }
        let payment = Payment { entry: Item::Entry((**entry).clone()).encode(), previous };
        let Some(offer) = context.offer(&payment) else { return };
        let letter = Letter { since: context.now(), payment: Some(payment), ..Letter::default() };
        self.letters.put(context, address, letter);
        let pages = context.wallet_links(|author| payee.is_none_or(|payee| payee == author));
        pages.iter().for_each(|page| context.links.send_message(context.step, *page, &offer));
        // Forward the payment to other nodes too, because the payee may run its own node or use
        // another hub.
        if payee.is_none() || pages.is_empty() {
            context.links.relay_offer(context.step, context.replica, from, &offer);
        }
    }

    /// Sends a web wallet its waiting payments and their payers' encrypted names, after the link's
    /// first sync session.
    pub(crate) fn deliver_waiting(
        &mut self,
        context: &mut MailboxContext<'_, '_>,
        link: LinkId,
        villager: AuthorId,
    ) {
        let now = context.now();
        self.villagers.record_visit(context.step, villager, now);
        let own = self.letters.iter().filter(|(it, _)| it.payee.is_none_or(|it| it == villager));
        for (Address { payer, .. }, letter) in own {
            let Some(offer) = letter.payment.as_ref().and_then(|it| context.offer(it)) else {
                continue;
            };
            context.links.send_message(context.step, link, &offer);
            if let Some(sealed) = self.cards.get(&(*payer, villager)) {
                context.links.send_message(
                    context.step,
                    link,
                    &Message::Card { party: *payer, sealed },
                );
            }
        }
    }

    /// Handles a payee's acknowledgement of a payment that it received from this hub or by QR code.
    /// The receipt is forwarded to the payer, and stored for delivery to the bank.
    pub(crate) fn handle_acknowledgement(
        &mut self,
        context: &mut MailboxContext<'_, '_>,
        payee: AuthorId,
        said: PaymentAck,
    ) {
        let PaymentAck { payer, entry, sequence, receipt, is_refusal } = said;
        let address = Address { payer, entry, payee: Some(payee) };
        let receipt = receipt.and_then(|id| context.step.item(&Key::receipt(payee, id)));
        let is_known = |held: &Letter| {
            held.payment.is_none() && (receipt.is_none() || held.receipt == receipt)
        };
        let is_real =
            || context.is_undecided(&address) || context.outcome(&address, sequence).is_some();
        if self.letters.get(&address).map_or_else(|| !is_real(), is_known) {
            return;
        }
        for page in context.wallet_links(|author| author == payer) {
            receipt.iter().for_each(|receipt| context.reply(page, receipt));
        }
        self.letters.remove(context.step, &Address { payee: None, ..address });
        let refuses = is_refusal.then_some(sequence);
        let letter = Letter { since: context.now(), payment: None, receipt, refuses };
        self.letters.put(context, address, letter);
    }

    /// Forwards to the payer a payee's reply that it cannot yet accept or refuse the payment.
    pub(crate) fn handle_deferral(
        &self,
        context: &mut MailboxContext<'_, '_>,
        payee: AuthorId,
        entry: Hash,
        reason: DeferReason,
    ) {
        let mut addresses = self.letters.iter().map(|(address, _)| address);
        let Some(address) = addresses.find(|it| it.entry == entry && it.payee == Some(payee))
        else {
            return;
        };
        for page in context.wallet_links(|author| author == address.payer) {
            context.links.send_message(
                context.step,
                page,
                &Message::Reply(Reply::NotNow { entry, reason }),
            );
        }
    }

    /// Pushes a new item to the web wallets that it concerns, and deletes the stored payments and
    /// receipts that it makes obsolete.
    pub(crate) fn forward(
        &mut self,
        context: &mut MailboxContext<'_, '_>,
        key: Key,
        source: Source,
    ) {
        let is_by_page = source.link().is_some_and(|link| context.links.is_web_wallet(link));
        let letters = &self.letters;
        let concerns = |page: AuthorId| match key {
            Key::Certificate(..) | Key::Bulletin(_) | Key::Freeze(_) | Key::Proof(_) => true,
            Key::Grant(author, _) => author == page,
            Key::Checkpoint(payer) => {
                payer == page || letters.of_payer(&payer).any(|(it, _)| it.payee == Some(page))
            }
            // A receipt relayed by another node does not identify its payment, so send it to every
            // wallet that has an unacknowledged payment to the receipt's signer.
            Key::Receipt(signer, _) if !is_by_page => letters
                .of_payer(&page)
                .any(|(it, letter)| it.payee == Some(signer) && letter.payment.is_some()),
            Key::Receipt(..) | Key::Entry(..) => false,
        };
        let pages = context.links.web_wallets(context.replica).filter(|page| concerns(page.author));
        let pages = pages.map(|page| page.link).filter(|page| source.link() != Some(*page));
        for page in pages.collect::<Vec<_>>() {
            // A wallet accepts a freeze or double-spend proof only for a known author, so send the
            // author's grant first.
            if let Some(grant) = alert_grant(context.replica, &key) {
                context.step.send(page, Payload::Item(grant));
            }
            context.step.send(page, Payload::Item(key));
        }
        self.sweep(context, key);
    }

    /// Deletes payments that the bank has processed from the mailbox, once the payee has
    /// acknowledged them or they have expired. A payee's refusal of a settled payment is kept,
    /// because the bank has yet to receive it.
    fn sweep(&mut self, context: &mut MailboxContext<'_, '_>, new_key: Key) {
        let is_obsolete = |address: &Address, letter: &Letter| match new_key {
            Key::Checkpoint(payer) if payer == address.payer && letter.payment.is_none() => {
                letter.refuses.and_then(|at| context.outcome(address, at)) != Some(Outcome::Settled)
            }
            Key::Bulletin(bank) => {
                let kept = address.payee.map_or(LETTER_TO_WHOMEVER_KEPT_S, |_| LETTER_KEPT_S);
                letter.since.saturating_add(kept) < context.replica.bank_time(bank)
            }
            _ => false,
        };
        let letters = match new_key {
            Key::Checkpoint(payer) => Vec::from_iter(self.letters.of_payer(&payer)),
            Key::Bulletin(_) => Vec::from_iter(self.letters.iter()),
            _ => return,
        };
        let served = letters.into_iter().filter(|(it, letter)| is_obsolete(it, letter));
        let gone = served.map(|(address, _)| *address).filter(|it| !context.is_undecided(it));
        for address in gone.collect::<Vec<_>>() {
            self.letters.remove(context.step, &address);
        }
        self.cards.retain(context.step, |(payer, payee)| self.letters.is_waiting(payer, payee));
    }
}

impl MailboxContext<'_, '_> {
    /// Returns the latest of local time and all bank times, because a hub's clock may be wrong
    /// after a power cut.
    fn now(&self) -> u32 {
        let banks = self.replica.trust().network().definition().banks.iter();
        banks.map(|bank| self.replica.bank_time(bank.number)).fold(self.step.now(), u32::max)
    }

    /// Returns the links of the web wallets for which `is_recipient` is true. Skips wallets that
    /// have not finished a sync session, because they may not know yet that a payer is frozen.
    fn wallet_links(&self, is_recipient: impl Fn(AuthorId) -> bool) -> Vec<LinkId> {
        let pages = self
            .links
            .web_wallets(self.replica)
            .filter(|it| it.has_synced && is_recipient(it.author));
        pages.map(|page| page.link).collect()
    }

    fn offer(&self, payment: &Payment) -> Option<Message> {
        let Payment { entry: bytes, previous } = payment.clone();
        let Ok(Item::Entry(entry)) = Item::decode(&self.replica.network(), &bytes) else {
            return None;
        };
        offer::compose(self.replica, self.step, entry.header(), previous, bytes).map(Message::Offer)
    }

    fn reply(&mut self, link: LinkId, receipt: &[u8]) {
        if let Ok(receipt) = List::new(receipt.to_vec()) {
            self.links.send_message(self.step, link, &Message::Reply(Reply::Receipt(receipt)));
        }
    }

    fn outcome(&self, address: &Address, sequence: u32) -> Option<Outcome> {
        let payer = self.replica.author(&address.payer, self.step)?;
        payer.checkpoint_in_effect(self.replica.trust())?.outcome(sequence, &address.entry)
    }

    fn is_undecided(&self, address: &Address) -> bool {
        let payer = self.replica.author(&address.payer, self.step);
        payer.is_some_and(|it| it.entries().chain(it.cached()).any(|it| it.id == address.entry))
    }
}

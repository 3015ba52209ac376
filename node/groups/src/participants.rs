//! Changes to who shares in bills: guests without an account, late joiners and refunds. All use
//! document keys from which older wallets compute the same balances.

use crate::edit::{NAME_MAX, encode_amount, sanitise_line};
use crate::group::{Group, MEMBERS_MAX, Person, Refusal};
use crate::history::Kind;
use crate::legacy::{EXACT, FIXED};
use crate::people::{hex, member_key};
use crate::sealing::Keys;
use crate::split::divide;
use crate::view::{self, Bill, position};
use hundi_engine::board::{PEOPLE_MAX, Sender};
use hundi_ledger::id::SealingKey;
use serde::Deserialize;
use std::collections::BTreeSet;

/// Device id prefix of a guest, who has no wallet. The bank knows no such payer.
const GUEST: &str = "guest:";
/// Value of a bill's `kind` key that marks it as a refund.
pub(crate) const REFUND: &str = "refund";

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Participation {
    /// Adds a guest: a friend without an account.
    AddGuest(String),
    /// Transfers a guest's shares and payments to a member.
    MergeGuest { guest: String, member: String },
    /// Sets whether a member shares the bills from before they joined.
    EarlierBills { member: String, takes_part: bool },
    /// Records a refund that `to` received, and that belongs equally to the members in `among`.
    Refund { title: String, minor: u64, at: u32, to: String, among: BTreeSet<String> },
}

impl Group {
    pub(crate) fn participate(
        &mut self,
        change: Participation,
        entropy: &[u8; 32],
    ) -> Result<(), Refusal> {
        if !self.document.present().contains(&hex(&self.me())) {
            return Err(Refusal::Outside);
        }
        if self.document.is_full() {
            return Err(Refusal::Full);
        }
        match change {
            Participation::AddGuest(name) => self.add_guest(&name, entropy),
            Participation::MergeGuest { guest, member } => self.merge_guest(&guest, &member),
            Participation::EarlierBills { member, takes_part } => {
                self.share_earlier_bills(&member, takes_part)
            }
            Participation::Refund { title, minor, at, to, among } => {
                let made = format!("{} {at}", hex(&entropy[..16]));
                self.add_refund([sanitise_line(&title, NAME_MAX)?, made], minor, &to, among)
            }
        }
    }

    fn add_guest(&mut self, name: &str, entropy: &[u8; 32]) -> Result<(), Refusal> {
        if self.document.present().len() >= MEMBERS_MAX
            || self.document.members().len() >= PEOPLE_MAX - MEMBERS_MAX
        {
            return Err(Refusal::Full);
        }
        // Give the guest an all-zero encryption key. It has small order, so no wallet encrypts to
        // it.
        let sender = Sender { sealing: SealingKey([0; 32]), ..Keys::new(entropy).sender };
        let id = hex(&sender.id());
        let guest = Person { name: sanitise_line(name, NAME_MAX)?, device: format!("{GUEST}{id}") };
        let (document, present) = (&self.document, self.document.present());
        let mut written = document.join_rows(&sender, guest);
        written.extend(document.unfixed_bills().flat_map(|it| document.fix_shares(it, &present)));
        self.commit(Kind::Join, &id, (written, Vec::new()))
    }

    /// Merges a guest into a member by giving it the member's device id, since members with the
    /// same device count as one person.
    fn merge_guest(&mut self, guest: &str, member: &str) -> Result<(), Refusal> {
        let members = self.document.members();
        let find = |id: &str, is_guest: bool| {
            let found = members.iter().find(|it| hex(&it.id) == id && !it.is_gone);
            found.filter(|it| it.person.device.starts_with(GUEST) == is_guest)
        };
        let (from, to) = find(guest, true).zip(find(member, false)).ok_or(Refusal::Missing)?;
        // Refuse if the member has shares or payments, which would collide with the guest's.
        let people = view::people(&self.document);
        let summary = self.summary();
        if position(&people, member).is_none_or(|it| summary.involves(&people[it])) {
            return Err(Refusal::Missing);
        }
        // Log a `Leave`: older wallets know no merge event, and show the guest as removed.
        let mut event = self.event(Kind::Leave, guest);
        event.changes.insert("merged".to_owned(), [guest, member].map(str::to_owned));
        let written = vec![
            (member_key(&from.id, "device"), to.person.device.clone()),
            (member_key(&from.id, "gone"), member.to_owned()),
            self.sign(&self.fresh_id(), &event),
        ];
        // Erase the member's own weights, which would override the guest's.
        let erased = self.document.bill_ids().map(|it| format!("b/{it}/w/{member}")).collect();
        self.write((written, erased))
    }

    fn share_earlier_bills(&mut self, member: &str, takes_part: bool) -> Result<(), Refusal> {
        let bills = self.summary().bills.into_iter();
        let earlier = bills.filter(|it| it.late_joiners.iter().any(|it| it == member));
        let weight = |bill: &str, weight: &str| (format!("b/{bill}/w/{member}"), weight.to_owned());
        if !takes_part {
            let declined = earlier.map(|it| weight(&it.heading.id, "0"));
            return self.write((declined.collect(), Vec::new()));
        }
        for bill in earlier {
            let id = bill.heading.id;
            let written = if bill.is_refund {
                let among = bill.payers.into_keys().chain([member.to_owned()]).collect();
                let payers = self.equal_payers(bill.heading.minor, among);
                vec![weight(&id, "0"), (format!("b/{id}/to"), payers)]
            } else {
                vec![weight(&id, "1")]
            };
            self.commit(Kind::Edit, &id, (written, Vec::new()))?;
        }
        Ok(())
    }

    fn equal_payers(&self, minor: u64, among: BTreeSet<String>) -> String {
        let parts = divide(minor, &vec![1; among.len()]);
        self.document.encode_payers(&among.into_iter().zip(parts).collect())
    }

    /// Records a refund as a reversed bill: the beneficiaries are its payers, and the receiver is
    /// its only participant.
    fn add_refund(
        &mut self,
        [title, made]: [String; 2],
        minor: u64,
        to: &str,
        among: BTreeSet<String>,
    ) -> Result<(), Refusal> {
        let present = self.document.present();
        if !present.contains(to) || !among.iter().all(|it| present.contains(it)) {
            return Err(Refusal::Missing);
        }
        if minor == 0 || among.is_empty() {
            return Err(Refusal::Empty);
        }
        let id = self.fresh_id();
        let fields = [
            ("made", made),
            ("title", title),
            ("sum", encode_amount(minor)?),
            ("to", self.equal_payers(minor, among)),
            ("asked", FIXED.to_owned()),
            ("kind", REFUND.to_owned()),
        ];
        let written = fields.map(|(field, text)| (format!("b/{id}/{field}"), text));
        let weight = |it| (format!("b/{id}/w/{it}"), u8::from(it == to).to_string());
        let written = written.into_iter().chain(present.iter().map(weight)).collect();
        self.commit(Kind::Add, &id, (written, Vec::new()))
    }
}

impl crate::document::Document {
    /// Lists the members who joined after a bill was added, and whose share in it is undecided.
    pub(crate) fn late_joiners(&self, bill: &Bill, people: &[view::Person]) -> Vec<String> {
        let id = &bill.heading.id;
        let is_closed =
            bill.heading.is_asked || bill.items.iter().any(|it| it.id.starts_with(EXACT));
        let weights = format!("b/{id}/w/");
        let late = people.iter().zip(&bill.parts).filter(|(it, part)| {
            !is_closed
                && !it.member.is_gone
                && part.weight == 0
                && it.value_at(self, &weights).is_empty()
        });
        late.map(|(it, _)| it.member.id.clone()).collect()
    }
}

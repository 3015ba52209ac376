//! Measures the cost of a large bill-splitting group (twenty members, a thousand edits) on a phone.
//! The group is built natively, and merged by the WebAssembly module in a real browser.

use crate::harness::browser::Window;
use anyhow::{Context, Result};
use data_encoding::BASE64;
use hundi_engine::board::Answer;
use hundi_groups::edit::{Change, Edit};
use hundi_groups::split::Split;
use hundi_groups::{Group, Person};
use hundi_ledger::codec;
use serde_json::json;

const MEMBERS: usize = 20;
/// Number of bills, and number of edits per bill.
const BILLS: (usize, usize) = (40, 25);

/// JavaScript that opens a stored bill-splitting group and times merging a sync response, until the
/// group can be saved and shown. Returns the median of seven runs.
const MERGE_SCRIPT: &str = "return (async () => {
    const { call } = await import('/page/call.js');
    const { exports } = (await WebAssembly.instantiateStreaming(fetch('/page/groups/groups.wasm'))).instance;
    const [stored, answer] = CASE.map((text) => Uint8Array.from(atob(text), (it) => it.charCodeAt(0)));
    const times = Array.from({ length: 7 }, () => {
        call(exports, 'open', stored);
        const begun = performance.now();
        call(exports, 'hear', answer);
        const { bills } = call(exports, { view: {} }).reply.answer.group;
        if (bills.length < BILLS) throw new Error('nothing was merged');
        return performance.now() - begun;
    });
    return Math.ceil(times.sort((one, other) => one - other)[3]);
})()";

/// Fixture for a large bill-splitting group: its saved states on several phones, and a sync
/// response containing every edit.
#[derive(Debug)]
pub struct Large {
    /// Saved state of a phone that has all the bills.
    pub whole: Vec<u8>,
    /// Out-of-date copies of the group, by name: `next` lacks the last edit, `crossed` also has a
    /// concurrent edit, and `away` lacks all the other members' bills.
    behind: [(&'static str, Vec<u8>); 3],
    answer: Vec<u8>,
}

struct Members {
    groups: Vec<Group>,
    entropy_counter: u64,
}

impl Members {
    fn entropy(&mut self) -> [u8; 32] {
        self.entropy_counter += 1;
        *blake3::hash(&self.entropy_counter.to_le_bytes()).as_bytes()
    }

    fn answer(&mut self, from: usize) -> Answer {
        let entropy = self.entropy();
        Answer { parcel: self.groups[from].ask(Some(&entropy)).parcel, wants: false }
    }

    fn send_edits(&mut self, from: usize, to: usize) {
        let answer = self.answer(from);
        self.groups[to].hear(&answer);
    }

    fn edit(&mut self, who: usize, edit: Edit) -> Result<()> {
        let entropy = self.entropy();
        Ok(self.groups[who].edit(edit, &entropy)?)
    }

    /// Adds a dinner bill with four dishes, and assigns the dishes to members.
    fn add_dinner(&mut self, who: usize, number: usize) -> Result<()> {
        let title = format!("Dinner number {number} at Ravi's");
        self.edit(who, Edit::Add { title, minor: 124_000, at: 1_800_000_000 })?;
        let view = self.groups[who].view();
        for step in 1..BILLS.1 {
            let items = self.groups[who].bill(&view.bills[0].id).context("its bill")?.items;
            let member = view.members[(number + step) % MEMBERS].id.clone();
            let change = match step {
                1 => Change::Split(Split::Items),
                2..6 => Change::Item(format!("Dish {}", number * step), 9_000 + step as u64),
                6..10 => Change::Sum(120_000 + step as u64),
                _ => Change::Had(items[step % items.len()].id.clone(), member, true),
            };
            self.edit(who, Edit::Bill(view.bills[0].id.clone(), change))?;
        }
        Ok(())
    }
}

impl Large {
    /// Builds the fixture.
    ///
    /// # Errors
    /// Fails if the group rejects an edit.
    pub fn new() -> Result<Self> {
        let mut people = Members { groups: Vec::new(), entropy_counter: 0 };
        for who in 0..MEMBERS {
            let entropy = people.entropy();
            let device = format!("1-{}", blake3::hash(&entropy).to_hex());
            let me = Person { name: format!("Lakshmi Narayanan {who}"), device };
            people.groups.push(match people.groups.first().and_then(Group::invitation) {
                Some(invitation) => Group::join(invitation, me, &entropy)?,
                None => Group::begin("The whole street", me, &entropy)?,
            });
            people.send_edits(who.saturating_sub(1), who);
        }
        people.send_edits(MEMBERS - 1, 0);
        let mut away = Group::open(&people.groups[0].save())?;
        away.edit(Edit::Add { title: "Taxi".to_owned(), minor: 400, at: 0 }, &people.entropy())?;
        let mut last = 0;
        for number in 0..BILLS.0 {
            let who = 1 + number % (MEMBERS - 1);
            people.send_edits(last, who);
            people.add_dinner(who, number)?;
            last = who;
        }
        people.send_edits(last, 0);
        let near = people.groups[0].save();
        people.edit(0, Edit::Name("Our street".to_owned()))?;
        people.edit(last, Edit::Name("The street".to_owned()))?;
        let behind = [("next", near), ("crossed", people.groups[0].save()), ("away", away.save())];
        Ok(Self {
            whole: people.groups[last].save(),
            behind,
            answer: codec::encode(&people.answer(last)),
        })
    }

    /// Returns the time that the browser takes to merge all edits into each out-of-date copy of the
    /// group, in milliseconds.
    ///
    /// # Errors
    /// Fails if the script fails or merges nothing.
    pub fn merge(&self, page: &Window<'_>) -> Result<Vec<(&'static str, u64)>> {
        let one = |(name, stored): &(&'static str, Vec<u8>)| {
            let case = json!([BASE64.encode(stored), BASE64.encode(&self.answer)]).to_string();
            let ms = page
                .run(&MERGE_SCRIPT.replace("BILLS", &BILLS.0.to_string()).replace("CASE", &case))?;
            Ok((*name, ms.as_u64().context("a number")?))
        };
        self.behind.iter().map(one).collect()
    }
}

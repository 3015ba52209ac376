//! The wallet's mail: it writes a dispatch of all unanswered requests, and applies the bank's
//! notices.

use super::record::Record;
use super::update::outcome_time;
use super::{Wallet, WalletEffect};
use crate::limit_counters::Cap;
use crate::limits::{NEWS_AGE_S, REPORTS_MAX};
use crate::mail::{Mail, Report};
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::cover::ClaimError;
use hundi_ledger::id::{Hash, TransferId};
use hundi_ledger::mail::contents::REQUESTS_PER_PAGE_MAX;
use hundi_ledger::mail::{
    self, Answer, CONTENTS_BYTES_MAX, Dispatch, Envelope, Header, News, Notice, PAGES_MAX, Request,
};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::SortedSet;

/// Key of the state row, and prefix of the rows that mark entries for resubmission.
pub(super) const MAIL_KEY: &[u8] = b"mail/own/";
/// The age at which an unchanged dispatch is signed again, to replace one of a copy of this device.
const DISPATCH_AGE_S: u32 = 7 * 24 * 3_600;
/// How long an entry outlives its retention if no notice arrives. A restore may have lost it.
const UNCONFIRMED_KEPT_S: u32 = 180 * 24 * 3_600;
/// How long a payment waits for a checkpoint, beyond the courier's lead, before it is mailed.
const OUTCOME_WAIT_S: u32 = 3 * 24 * 3_600;
/// The most lines that are kept. With [`REPORTS_MAX`] complaints, they fit in one 64 KiB row.
const LINES_KEPT_MAX: usize = 80;

#[derive(Default)]
pub(super) struct Correspondence {
    stored: Stored,
    /// The entries that a restored bank may lack.
    resubmit: SortedSet<Hash>,
    /// The entries that the bank has acknowledged since this start or its last restore.
    acknowledged: SortedSet<Hash>,
    /// The entries that the bank has postponed. They go last, so that they cannot fill every page.
    postponed: SortedSet<Hash>,
    /// The number of requests when they were last listed.
    waiting: usize,
    /// Whether the requests are known not to have changed since.
    pub(super) is_current: bool,
    /// Whether the bank has hinted at news.
    pub(super) is_news_due: bool,
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Stored {
    mail: Mail,
    /// The rank of the newest notice of page 0, and when it arrived by this device's clock.
    rank: (u32, u64),
    heard_at: u32,
    restored_at: u32,
    /// The last dispatch's counter, time and hash.
    counter: u64,
    written: (u32, [u8; 32]),
}

impl Correspondence {
    /// Loads the state row whose key is [`MAIL_KEY`] followed by `suffix`.
    pub(super) fn load(&mut self, suffix: &[u8], bytes: &[u8]) -> Option<()> {
        match suffix.try_into() {
            Ok(id) => _ = self.resubmit.insert(Hash(id)),
            Err(_) => self.stored = borsh::from_slice(bytes).ok()?,
        }
        Some(())
    }

    fn store(&self, step: &mut Step<'_>) {
        step.put_state(MAIL_KEY.to_vec(), &self.stored);
    }

    pub(super) fn forget(&mut self, step: &mut Step<'_>, id: &Hash) {
        self.acknowledged.remove(id);
        self.postponed.remove(id);
        if self.resubmit.remove(id) {
            step.delete_state([MAIL_KEY, &id.0].concat());
        }
    }

    /// The longest that a courier takes to bring an answer, in seconds. Zero if none is planned.
    pub(super) fn lead_seconds(&self) -> u32 {
        self.stored.mail.news.as_ref().map_or(0, |it| u32::from(it.lead_days) * 24 * 3_600)
    }

    /// Whether the bank has said, after `until`, that it has not lost the entry `id`, or has been
    /// silent for too long.
    pub(super) fn confirms(&self, id: &Hash, until: u32, bank_time: u32) -> bool {
        self.stored.mail.news_at > until && !self.resubmit.contains(id)
            || bank_time > until.saturating_add(UNCONFIRMED_KEPT_S)
    }
}

impl Wallet {
    pub(crate) fn mail(&self) -> &Mail {
        &self.correspondence.stored.mail
    }

    pub(crate) fn requests_waiting(&self) -> usize {
        self.correspondence.waiting
    }

    pub(crate) fn has_new_requests(&self) -> bool {
        !self.correspondence.is_current
    }

    /// Whether the device has requests, or news that is `age_s` old by its own or the bank's clock.
    pub(crate) fn awaits_notice(&self, replica: &Replica, now: u32, age_s: u32) -> bool {
        let Correspondence { stored, waiting, is_news_due, .. } = &self.correspondence;
        let age = replica.bank_time(self.keys.author.bank).saturating_sub(stored.mail.news_at);
        *waiting > 0 || *is_news_due || age.max(stored.heard_at.abs_diff(now)) >= age_s
    }

    /// Whether carriers should get the dispatch. A device that reaches its bank daily leaves them
    /// alone, and a villager uses every courier.
    pub(crate) fn asks_carriers(&self, replica: &Replica, now: u32) -> bool {
        self.correspondence.lead_seconds() > 0
            || self.awaits_notice(replica, now, NEWS_AGE_S + NEWS_AGE_S / 2)
    }

    /// Handles an unauthenticated hint that the bank was restored at `at`.
    pub(crate) fn announce_restore(&mut self, at: u32) {
        self.correspondence.is_news_due |= at != self.correspondence.stored.restored_at;
    }

    /// Queues a complaint or a loss report, unless it is queued already or too many are.
    pub(crate) fn report(&mut self, step: &mut Step<'_>, request: Request) {
        let reports = &mut self.correspondence.stored.mail.reports;
        reports.retain(|it| it.request != request || it.answer != Answer::Refused);
        if reports.iter().any(|it| it.request == request) {
            return;
        }
        if reports.len() >= REPORTS_MAX {
            let Some(at) = reports.iter().position(|it| it.answer != Answer::Later) else { return };
            reports.remove(at);
        }
        reports.push(Report { request, created_at: step.now(), answer: Answer::Later });
        self.correspondence.is_current = false;
        self.correspondence.store(step);
    }

    /// Lists the unanswered requests, the most urgent first, each with the entry that it is about.
    fn requests<'a>(
        &'a self,
        replica: &Replica,
        shelf: &'a dyn Shelf,
    ) -> impl Iterator<Item = (Option<Hash>, Request)> + use<'a> {
        let Correspondence { stored, resubmit, acknowledged, postponed, .. } = &self.correspondence;
        let reports = stored.mail.reports.iter().filter(|it| it.answer == Answer::Later);
        // Relays carry only a few entries of a double spender, and none that the bank has decided.
        let is_barred = |it: &&Record| {
            !it.outgoing && (replica.is_proven(&it.author()) || replica.is_frozen(&it.author()))
        };
        // Checkpoints list an outcome only for a time, and may never have reached this device.
        let due_at = stored.mail.news_at.saturating_sub(self.correspondence.lead_seconds());
        let is_overdue = |it: &&Record| {
            (it.outcome.is_none() && it.party.is_some() && it.is_undecided())
                && it.first_at.saturating_add(OUTCOME_WAIT_S) < due_at
        };
        let contested = self.open_records().filter(|it| is_barred(it) || is_overdue(it));
        let contested = contested.map(|it| it.id);
        let ids = SortedSet::from_iter(resubmit.iter().chain(&self.lost).copied().chain(contested));
        let records = ids.iter().filter_map(|id| self.records.get(id)).filter(|it| {
            it.author().bank == self.keys.author.bank
                && !(acknowledged.contains(&it.id) || self.coverage.is_claiming(&it.id))
        });
        let mut records = Vec::from_iter(records);
        records.order_by(|it| (postponed.contains(&it.id), !it.first_at, !it.sequence()));
        let resubmitted = records.into_iter().filter_map(|record| {
            let entry = shelf.item(&Key::entry(record.author(), record.id))?;
            let receipt = record.receipt.as_ref().map(|it| it.1.clone()).unwrap_or_default();
            Some((Some(record.id), Request::Resubmit { entry, receipt }))
        });
        let claims = self.claims();
        let claims = claims
            .map(|(id, it)| (Some(id), Request::Claim { entry: it.entry, receipt: it.receipt }));
        let own = reports.map(|it| it.request.clone()).chain(self.unconfirmed_consent());
        own.map(|it| (None, it)).chain(claims).chain(resubmitted)
    }

    /// Signs a new dispatch, if the requests have changed or a gateway would take it at once.
    pub(crate) fn write_requests(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        is_online: bool,
    ) {
        self.correspondence.is_current = true;
        if is_online
            || self.correspondence.waiting > 0
            || self.requests(replica, step).next().is_some()
        {
            self.write_dispatch(step, replica);
        }
    }

    /// Signs a new dispatch, if the last one is outdated.
    pub(crate) fn write_dispatch(&mut self, step: &mut Step<'_>, replica: &Replica) {
        let (me, cover) = (self.keys.author, self.coverage.signed().to_vec());
        let blank = Dispatch { cover, requests: Vec::new() };
        let (mut pages, mut room, mut is_full) = (alloc::vec![blank.clone()], 0, false);
        for (_, request) in self.requests(replica, step) {
            let bytes = codec::encode(&request).len();
            if bytes > room || pages[pages.len() - 1].requests.len() == REQUESTS_PER_PAGE_MAX {
                is_full = pages.len() == usize::from(PAGES_MAX);
                if is_full {
                    break;
                }
                pages.push(blank.clone());
                room = CONTENTS_BYTES_MAX - codec::encode(&blank).len();
            }
            room = room.saturating_sub(bytes);
            pages.last_mut().into_iter().for_each(|page| page.requests.push(request.clone()));
        }
        self.correspondence.waiting = pages.iter().map(|it| it.requests.len()).sum();
        let grant = replica.author(&me, step).and_then(|it| it.grants().next_back());
        let Some(bank_sealing) = grant.filter(|it| !it.is_bearer()).map(|it| it.bank_sealing)
        else {
            return;
        };
        let (stored, now) = (&mut self.correspondence.stored, step.now());
        let hash = *blake3::hash(&codec::encode(&(&pages, bank_sealing))).as_bytes();
        if stored.written.1 == hash && stored.written.0.abs_diff(now) < DISPATCH_AGE_S {
            return;
        }
        let Ok(shared) = self.shared.agree(&self.keys.sealing, &bank_sealing) else { return };
        (stored.counter, stored.written) = (stored.counter.saturating_add(1), (now, hash));
        let (counter, epoch) = (stored.counter, replica.bulletin(me.bank).map_or(0, |it| it.epoch));
        self.correspondence.store(step);
        if is_full {
            step.limit_reached(Cap::MailPages);
        }
        let sealed = (0..).zip(&pages).filter_map(|(page, contents)| {
            let header =
                Header { device: me, page, certificate: None, epoch, counter, bank_sealing };
            let bytes = mail::seal(&self.network, header, contents, &shared, &self.keys.signing);
            Some((header, bytes.ok()?))
        });
        self.effects.push(WalletEffect::Dispatch(sealed.collect()));
    }

    /// Applies a verified notice for this device. Returns the IDs of its new lines.
    pub(crate) fn read_notice(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        envelope: &Envelope,
    ) -> Vec<TransferId> {
        let header = envelope.header;
        let shared = self.shared.agree(&self.keys.sealing, &header.bank_sealing).ok();
        let notice: Option<Notice> = shared.and_then(|it| envelope.open(&self.network, &it));
        let Some(Notice { time, restored_at, cover, answers, news, advance, is_agent }) = notice
        else {
            return Vec::new();
        };
        let is_newest = header.rank() > self.correspondence.stored.rank;
        if is_newest && restored_at != self.correspondence.stored.restored_at {
            self.start_resubmission(step, restored_at);
        }
        // A restore may have undone what an earlier notice answers.
        let is_valid = restored_at == self.correspondence.stored.restored_at;
        self.apply_answers(step, replica, cover, if is_valid { &answers } else { &[] });
        let mut new_lines = Vec::new();
        if is_newest && header.page == 0 {
            if let Some(news) = &news {
                self.set_suspended(step, news.suspended_banks.iter().copied().collect());
                news.lines.iter().for_each(|line| self.close_if_paid(step, replica, line));
                self.read_statement(step, replica, (advance, is_agent), restored_at);
            }
            let Correspondence { stored, is_news_due, .. } = &mut self.correspondence;
            (stored.rank, stored.heard_at, *is_news_due) = (header.rank(), step.now(), false);
            let earlier = stored.mail.news.take().unwrap_or_default();
            stored.mail.news = news.map(|news| merge_lines(news, earlier, &mut new_lines));
            stored.mail.news_at = time;
            self.update(step, replica, Subject::Bank(header.device.bank));
        }
        self.correspondence.is_current = false;
        self.correspondence.store(step);
        new_lines
    }

    fn start_resubmission(&mut self, step: &mut Step<'_>, restored_at: u32) {
        let kept = self.kept.iter().map(|(_, id)| id).chain(&self.open);
        let own = &mut self.correspondence;
        for id in kept.filter(|id| self.records.get(id).is_some_and(|it| it.outcome.is_some())) {
            own.resubmit.insert(*id);
            step.write_row([MAIL_KEY, &id.0].concat(), Some(Vec::new()));
        }
        let filed = own.stored.mail.reports.iter_mut().filter(|it| it.answer == Answer::Done);
        filed.for_each(|it| it.answer = Answer::Later);
        own.acknowledged.clear();
        own.stored.restored_at = restored_at;
    }

    fn apply_answers(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        cover: Vec<u8>,
        answers: &[(Hash, Answer)],
    ) {
        let asked = self.requests(replica, step).take_while(|_| !answers.is_empty());
        let answered = Vec::from_iter(asked.filter_map(|(entry, request)| {
            let id = request.id();
            Some((entry, request, answers.iter().find(|it| it.0 == id)?.1))
        }));
        let (mut claims, mut outcomes) = (Vec::new(), Vec::new());
        for (entry, request, answer) in answered {
            let own = &mut self.correspondence;
            match (entry, &request, answer) {
                (Some(id), Request::Claim { .. }, Answer::Done) => claims.push((id, Ok(()))),
                (Some(id), _, Answer::Unclaimable(error)) => {
                    claims.push((id, Err(error)));
                    outcomes
                        .extend((error == ClaimError::Settled).then_some((id, Outcome::Settled)));
                }
                (Some(id), Request::Claim { .. }, _) => claims.push((id, Err(ClaimError::Later))),
                (Some(id), _, Answer::Later) => _ = own.postponed.insert(id),
                (Some(id), ..) => {
                    own.forget(step, &id);
                    own.acknowledged.insert(id);
                    if let Answer::Decided(outcome) = answer {
                        outcomes.push((id, outcome));
                    }
                    if answer != Answer::Decided(Outcome::Settled) {
                        self.reclaim(step, &id);
                    }
                }
                (None, ..) => {
                    let reports = own.stored.mail.reports.iter_mut();
                    reports.filter(|it| it.request == request).for_each(|it| it.answer = answer);
                }
            }
        }
        // A claim delivers its entry too.
        let decided = claims.iter().filter(|(_, it)| *it != Err(ClaimError::Later));
        self.correspondence.acknowledged.extend(decided.map(|(id, _)| *id));
        self.set_cover(step, replica, cover, &claims);
        outcomes
            .into_iter()
            .for_each(|(id, outcome)| self.apply_outcome(step, replica, id, outcome));
    }

    /// Decides an undecided payment. Only a checkpoint can change a final outcome, because the
    /// notice may be older than the one that gave it.
    fn apply_outcome(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: Hash,
        outcome: Outcome,
    ) {
        let is_new = |it: &&Record| it.is_undecided() && it.outcome != Some(outcome);
        let Some(mut record) = self.records.get(&id).filter(is_new).cloned() else { return };
        let payer = Subject::Author(record.author());
        record.outcome_at = Some(outcome_time(step, replica, &record, outcome));
        record.outcome = Some(outcome);
        self.record_changed(step, replica, record);
        self.accept_settled(step, replica, &id);
        self.update_guarantees(step, replica, payer);
    }
}

/// Continues the lines of `news` with the `earlier` ones that are too old for it to list.
fn merge_lines(mut news: News, earlier: News, new_ids: &mut Vec<TransferId>) -> News {
    new_ids.extend(news.lines.iter().filter(|it| !earlier.lines.contains(it)).map(|it| it.id));
    for line in earlier.lines {
        if line.at <= news.lines_after && news.lines.iter().all(|it| it.id != line.id) {
            news.lines.push(line);
        }
    }
    news.lines.truncate(LINES_KEPT_MAX);
    news
}

//! Text alerts: a job that tells customers of their debits by SMS, each at once or in a daily digest
//! (docs/operating/text-alerts.md).
//!
//! Every gateway follows the journal, queues its debits and sends what is due. The provider cannot
//! recognise a repeated message, so a debit is claimed before it is sent, and an attempt with an
//! unknown outcome is never repeated: staff are told, and the account's next message states its total.
//! That includes an attempt whose gateway was killed.

mod debits;
mod wording;

use crate::customers::sms::{self, Delivery};
use debits::{Found, derive_id};
use hundi_gateway_external::external::rails::ExternalState;
use hundi_gateway_payments::view::names::{self, Party, Reader};
use hundi_gateway_runtime::bank::follower::Follower;
use hundi_gateway_runtime::config::{BackOffice, TextAlerts};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, Next};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::text_alerts::{self as queue, Alert, Debit, Message, OtherParty};
use hundi_gateway_storage::db::{Database, customer_details, holds, offline_consents};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::time_zone::day_after;
use hundi_journal::account::CustomerId;
use hundi_rails::SmsClient;
use hundi_statement::Language;
use jiff::civil::{Date, Time};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Journal events per round, which bounds its memory.
const EVENTS_MAX: u64 = 10_000;
/// Messages per round. Few enough that a slow provider does not make the job look hung.
const MESSAGES_MAX: usize = 8;
/// The local time at which the digest of the day before is sent. Midnight would wake people.
const DIGEST_TIME: Time = Time::constant(8, 0, 0, 0);
/// An account's messages in one day, after which its debits go into a digest. It is above the 60
/// payments that a courier can bring from one phone, and far below a payroll.
const DAY_MESSAGES_MAX: u32 = 100;
/// Seconds until the next attempt after each refusal. The refusal after the last one is final.
const RETRY_DELAYS: [u64; 5] = [60, 600, 3_600, 21_600, 86_400];
/// Seconds without attempts after each failure in a row. The last one repeats. They grow because an
/// attempt that gets no answer loses its message.
const OUTAGE_PAUSES: [u64; 5] = [60, 120, 240, 480, 900];
/// Seconds after which an attempt without an outcome is taken for a killed gateway's. Until then
/// another gateway may be making it: a request to the provider can take 20 seconds.
const SENDING_SECONDS_MAX: u64 = 60;

const NO_PROVIDER: &str = "`text_alerts` is on, but the rails file has no [sms] section";

#[derive(Default)]
struct Alerter {
    follower: Follower,
    schedule: Schedule,
    /// When the last attempt began, if it failed, and the index of its pause.
    outage: Option<(u64, usize)>,
    /// The last attempt's outcome, until the database has stored it.
    unsaved: Option<Outcome>,
}

/// What an attempt leaves to be stored.
#[derive(Clone, Default)]
struct Outcome {
    /// The IDs of the debits that it claimed.
    claimed: Vec<[u8; 16]>,
    /// Those debits that a later message must carry.
    again: Vec<Alert>,
}

pub fn job() -> Job {
    let start = |_: &_| Alerter::default();
    Job::with_state("text_alerts", CLOCK_POLL, start, |app, it| Box::pin(it.round(app)))
}

impl Alerter {
    async fn round(&mut self, app: &Service) -> Result<Next, Problem> {
        if app.state.config.text_alerts == TextAlerts::Off {
            return app.with_db(queue::stop).await.map(|()| Next::Done);
        }
        let Some(provider) = app.rails.sms.as_ref() else {
            tracing::warn!("{NO_PROVIDER}, so this gateway alerts no customer");
            *app.domain::<ExternalState>().sms_error() = Some(NO_PROVIDER.to_owned());
            return Ok(Next::Done);
        };
        // Read the time first, so that a digest which is due has all of its day's debits.
        let now = app.clock.now();
        match self.follow(app).await? {
            Next::Wait => self.send_due(app, provider, now).await,
            other => Ok(other),
        }
    }

    /// Queues the debits of new events. Returns [`Next::Wait`] only if the queue may be sent: no
    /// restore can then lie ahead in the journal.
    async fn follow(&mut self, app: &Service) -> Result<Next, Problem> {
        let position = self.follower.resume(&app.monitor);
        let (head, is_halted) =
            app.bank.ask(|bank| (bank.past().last(), bank.fault().is_some())).await?;
        let after = match *position {
            Some(after) => after,
            None => app.with_db(move |db| queue::start_at(db, head)).await?,
        };
        // The database is newer than a journal that was restored without it.
        if after > head {
            app.with_db(move |db| queue::set_cursor(db, head)).await?;
        }
        let (after, last) = (after.min(head), head.min(after + EVENTS_MAX));
        *position = Some(after);
        if is_halted {
            return Ok(Next::Idle);
        }
        if after < last {
            let debits::Page { found, restore, has_debits } =
                debits::read(app, after, last).await?;
            let alerts = self.schedule.plan(&app.state.config, found);
            let stored = app.with_db(move |db| {
                queue::enqueue(db, &alerts)?;
                let mut dropped = Vec::new();
                // The books may be a copy, whose original went on to send what was due.
                if let Some((event, at)) = restore {
                    dropped = queue::drop_due_before(db, event, at)?;
                }
                if has_debits || restore.is_some() || last < head {
                    queue::set_cursor(db, last)?;
                }
                Ok(dropped)
            });
            report_unconfirmed(app, &stored.await?, "the bank was restored");
            *position = Some(last);
        }
        Ok(if last < head { Next::Again } else { Next::Wait })
    }

    async fn send_due(
        &mut self,
        app: &Service,
        provider: &Arc<SmsClient>,
        now: u64,
    ) -> Result<Next, Problem> {
        self.save(app).await?;
        self.unsaved = abandoned(app, now).await?;
        self.save(app).await?;
        if self.outage.is_some_and(|(at, pause)| now.abs_diff(at) < OUTAGE_PAUSES[pause]) {
            return Ok(Next::Wait);
        }
        let mut due = app.with_db(move |db| queue::due(db, now, MESSAGES_MAX)).await?;
        let next = if due.is_empty() { Next::Wait } else { Next::Again };
        due.dedup_by(|one, other| one.message == other.message);
        for alert in due {
            let begun = app.clock.now();
            let Some((delivery, outcome)) = send(app, provider, alert).await? else { continue };
            let pause = self.outage.map_or(0, |(_, last)| (last + 1).min(OUTAGE_PAUSES.len() - 1));
            let is_outage = matches!(delivery, Delivery::NotSent | Delivery::Unknown);
            (self.outage, self.unsaved) = (is_outage.then_some((begun, pause)), Some(outcome));
            self.save(app).await?;
            if is_outage {
                return Ok(Next::Wait);
            }
        }
        Ok(next)
    }

    async fn save(&mut self, app: &Service) -> Result<(), Problem> {
        if let Some(Outcome { claimed, again }) = self.unsaved.clone() {
            let saved = app.with_db(move |db| {
                queue::enqueue(db, &again)?;
                queue::finish(db, &claimed)
            });
            saved.await?;
            self.unsaved = None;
        }
        Ok(())
    }
}

/// Reports the attempts that a gateway began and never ended, and returns their outcome: unconfirmed.
async fn abandoned(app: &Service, now: u64) -> Result<Option<Outcome>, Problem> {
    let mut found = app.with_db(queue::sending).await?;
    found.retain(|it| now.abs_diff(it.since) >= SENDING_SECONDS_MAX);
    let mut outcome = Outcome::default();
    for Alert { message, debit } in found.into_iter().map(|it| it.alert) {
        let unconfirmed = Message::unconfirmed(debit.account);
        // The debits whose total the message only stated have been reported before.
        if message != unconfirmed {
            report_unconfirmed(app, std::slice::from_ref(&debit), "the gateway stopped");
        }
        outcome.claimed.push(debit.id);
        outcome.again.extend(renew(&unconfirmed, vec![debit]));
    }
    Ok(Some(outcome).filter(|it| !it.claimed.is_empty()))
}

/// Assigns debits to messages.
#[derive(Default)]
struct Schedule {
    day: Option<Date>,
    /// Each account's messages on `day`. A restart resets the counts, which only limit costs.
    counts: BTreeMap<[u8; 16], u32>,
}

impl Schedule {
    fn plan(&mut self, config: &BackOffice, found: Vec<Found>) -> Vec<Alert> {
        let mut messages = BTreeMap::new();
        let plan = |it: Found| {
            let message = messages.entry(it.sale).or_insert_with(|| self.message(config, &it));
            Alert { message: message.clone(), debit: it.debit }
        };
        found.into_iter().map(plan).collect()
    }

    fn message(&mut self, config: &BackOffice, found: &Found) -> Message {
        let (day, Debit { account, event, .. }) = (config.zone.day(found.posted_at), &found.debit);
        if self.day.replace(day) != Some(day) {
            self.counts.clear();
        }
        if config.text_alerts == TextAlerts::Each {
            let count = self.counts.entry(*account).or_default();
            if *count < DAY_MESSAGES_MAX {
                *count += 1;
                return Message { due: 0, place: *event, id: found.sale, day: None, refusals: 0 };
            }
        }
        let due = config.zone.instant(day_after(day), DIGEST_TIME).unwrap_or_default();
        let day = day.to_string();
        let id = derive_id(account, day.as_bytes());
        Message { due, place: 0, id, day: Some(day), refusals: 0 }
    }
}

/// Sends the message that `first` is part of, unless its debits are claimed already.
async fn send(
    app: &Service,
    provider: &Arc<SmsClient>,
    first: Alert,
) -> Result<Option<(Delivery, Outcome)>, Problem> {
    let Alert { message, debit } = first;
    let account = CustomerId(debit.account);
    // Whatever can fail comes before the claim.
    let name = if message.day.is_none() { other_name(app, &debit).await? } else { None };
    let (queued, now) = (message.clone(), app.clock.now());
    let claimed = app.with_db(move |db| {
        let (phone, language) = (phone_number(db, &account)?, language(db, &account)?);
        let mut earlier = queue::of_message(db, &Message::unconfirmed(account.0))?;
        let since = phone.is_some().then_some(now);
        let debits = queue::claim(db, &queue::of_message(db, &queued)?, since)?;
        if debits.is_empty() {
            earlier.clear();
        }
        Ok((phone, language, debits, queue::claim(db, &earlier, since)?))
    });
    let (Some(phone), language, debits, mut earlier) = claimed.await? else { return Ok(None) };
    let context = wording::Context {
        bank: &app.state.bank_name,
        zone: &app.state.config.zone,
        language: Language::of(language.as_ref().unwrap_or(&app.state.config.text_language)),
        has_templates: provider.has_templates(),
    };
    let text = match &message.day {
        Some(day) => context.digest(day, &debits),
        None => context.single(&debits, name.as_deref()),
    };
    let Some(text) = text else { return Ok(None) };
    let (text, template) = context.with_unconfirmed(text, &earlier);
    let delivery = sms::send(app, Arc::clone(provider), (phone, text, template), None).await;
    let claimed = Vec::from_iter(debits.iter().chain(&earlier).map(|it| it.id));
    let retry = match delivery {
        Delivery::Accepted => return Ok(Some((delivery, Outcome { claimed, again: Vec::new() }))),
        Delivery::Unknown => None,
        Delivery::NotSent => Some(message),
        Delivery::Refused => RETRY_DELAYS.get(message.refusals).map(|delay| Message {
            due: app.clock.now() + delay,
            refusals: message.refusals + 1,
            ..message
        }),
    };
    let mut again = Vec::new();
    match retry {
        Some(message) => again = renew(&message, debits),
        None if delivery == Delivery::Unknown => {
            report_unconfirmed(app, &debits, "the provider did not confirm it");
            earlier.extend(debits);
        }
        None => report_unconfirmed(app, &debits, "the provider refused it"),
    }
    again.extend(renew(&Message::unconfirmed(account.0), earlier));
    Ok(Some((delivery, Outcome { claimed, again })))
}

/// Puts claimed debits into `message` under new IDs, because each attempt needs a claim of its own.
fn renew(message: &Message, debits: Vec<Debit>) -> Vec<Alert> {
    let alert = |it: Debit| Alert {
        message: message.clone(),
        debit: Debit { id: derive_id(&it.id, b"again"), ..it },
    };
    debits.into_iter().map(alert).collect()
}

/// Tells staff of debits whose alert is not tried again. The log names only the journal event.
fn report_unconfirmed(app: &Service, debits: &[Debit], cause: &str) {
    for debit in debits {
        tracing::warn!(event = debit.event, cause, "a text alert is unconfirmed");
        app.monitor.metrics.record_unconfirmed_alert();
    }
}

/// Returns the number to which an account's alerts go.
fn phone_number(db: &dyn Database, account: &CustomerId) -> Result<Option<String>, StoreError> {
    Ok(Some(customer_details::for_account(db, account)?.phone).filter(|it| !it.is_empty()))
}

/// Returns the language in a customer's details, or else the one in which they last joined.
fn language(db: &dyn Database, account: &CustomerId) -> Result<Option<String>, StoreError> {
    let chosen = customer_details::for_account(db, account)?.language;
    if !chosen.is_empty() {
        return Ok(Some(chosen));
    }
    let joined = offline_consents::of_owner(db, account)?.into_iter().map(|it| it.language);
    Ok(joined.rev().find(|it| Language::parse(it).is_some()))
}

/// Names a debit's other party, if the account's statement does.
async fn other_name(app: &Service, debit: &Debit) -> Result<Option<String>, Problem> {
    let own = CustomerId(debit.account);
    match &debit.other {
        None => Ok(None),
        Some(OtherParty::Device(device)) => {
            let party = vec![Party::Device(parse(device, "device")?)];
            Ok(names::resolve(app, (own, Reader::Customer), party)
                .await?
                .pop()
                .and_then(|it| it.name))
        }
        &Some(OtherParty::Account(other)) => {
            let name =
                move |db: &dyn Database| holds::counterparty_name(db, &CustomerId(other), &own);
            projection::with_db(app, name).await
        }
    }
}

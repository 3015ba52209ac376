//! The daily cap on transfers from savings, which limits what a stolen phone can take.
//!
//! Each transfer takes the next numbered slot of its account and day. The journal accepts a slot once,
//! so racing gateways cannot exceed the cap together.

use crate::external::create::save_details;
use crate::external::driver;
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_runtime::config::rails::Rail;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::versioned;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::external::{Details, PAYMENTS, State};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::external::Status;
use hundi_journal::account::CustomerId;
use hundi_journal::event::Change;
use hundi_journal::input::Input;
use hundi_ledger::money::Currency;
use hundi_service::money::show;
use jiff::civil::Date;
use serde_json::json;

/// The most transfers from one savings account in a day, failed ones included.
const SLOTS_MAX: usize = 50;

/// An account's transfers from savings on the current business day.
pub(super) struct Today {
    pub(super) max_minor: u64,
    pulls: Vec<State>,
    next_slot: [u8; 16],
}

fn slot(account: CustomerId, day: Date, number: usize) -> [u8; 16] {
    let key = format!("{account} {day} {number}");
    let hash = blake3::derive_key("hundi 2027 transfer from savings", key.as_bytes());
    std::array::from_fn(|at| hash[at])
}

impl Today {
    pub(super) async fn load(
        app: &Service,
        rail: &Rail,
        (account, currency): (CustomerId, Currency),
    ) -> Result<Self, Problem> {
        let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
        let day = app.state.config.zone.day(app.clock.now());
        let ids = app.with_journal(move |journal| {
            let read = |number| {
                let event = past.record(&network, slot(account, day, number))?;
                let Change::Noted { fact } = event.change else { return None };
                let Fact::PullCounted { payment } = Fact::decode(&fact)? else { return None };
                Some(payment.0)
            };
            let ids = Vec::from_iter((0..SLOTS_MAX).map_while(read));
            journal.sound().map(|()| ids)
        });
        let ids = ids.await?;
        let next_slot = slot(account, day, ids.len());
        let pulls = projection::with_db(app, move |db| PAYMENTS.about_any(db, &ids)).await?;
        let default = to_minor_units(app.state.limits.of(currency).second_person_above, currency);
        let max_minor = rail.pull_day_max.get(&currency.code()).copied().unwrap_or(default);
        Ok(Self { max_minor, pulls, next_slot })
    }

    pub(super) fn left_minor(&self) -> u64 {
        let counted = self.pulls.iter().filter(|it| it.status != Status::Failed);
        let left =
            counted.map(|it| it.terms.amount_minor).fold(self.max_minor, u64::saturating_sub);
        if self.pulls.len() < SLOTS_MAX { left } else { 0 }
    }

    fn refusal(&self, currency: Currency) -> Problem {
        let (left, max) = (show(self.left_minor(), currency), show(self.max_minor, currency));
        let detail = match self.pulls.len() < SLOTS_MAX {
            true => format!(
                "you can take {max} a day from savings, and {left} is left today: take less, or wait until tomorrow"
            ),
            false => format!("you have tried {SLOTS_MAX} transfers today: wait until tomorrow"),
        };
        let params = json!({ "left_minor": self.left_minor(), "currency": currency.code() });
        Problem::forbidden(detail).with_code(ErrorCode::SavingsDay).with_params(params)
    }
}

/// Records a transfer from savings if it is within today's cap. Returns whether it is new.
pub(super) async fn record(
    app: &Service,
    rail: &Rail,
    state: &State,
    details: Details,
) -> Result<bool, Problem> {
    let (account, currency) =
        (CustomerId(state.terms.account), driver::currency(&state.terms.currency)?);
    versioned::update(|| async {
        let today = Today::load(app, rail, (account, currency)).await?;
        if driver::load(app, state.id).await?.is_some() {
            return Ok(Some(false));
        }
        if state.terms.amount_minor > today.left_minor() {
            return Err(today.refusal(currency));
        }
        save_details(app, state, details.clone()).await?;
        let counted = Fact::PullCounted { payment: state.id };
        let inputs = vec![
            driver::note(state),
            Input::Note(counted.encode(today.next_slot, state.created_micros)),
        ];
        let done =
            app.bank.handle_unless_recorded([state.record_id(), today.next_slot], inputs).await;
        projection::catch_up(app).await?;
        Ok(versioned::is_committed(done)?.then_some(true))
    })
    .await
}

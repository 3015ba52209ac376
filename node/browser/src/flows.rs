//! Performs the effects of the wallet's [flows](hundi_service::flow) in the browser. A flow that
//! needs the bank or a pause is suspended until the worker resumes it.

use crate::call::Wait;
use crate::routes::Device;
use hundi_api::Problem;
use hundi_api::app::WalletError;
use hundi_ledger::sorted::SortedMap;
use hundi_service::Refusal;
use hundi_service::flow::{Effect, Flow, Host, Outcome, Session, Task};
use serde_json::Value;
use std::ops::ControlFlow;
use std::sync::{Mutex, PoisonError};

/// The route at which the worker resumes a flow, with `{id, answer}` or `{id, refused}`.
pub(crate) const RESUME: &str = "/v1/flow";

#[derive(Default)]
pub(crate) struct Flows {
    session: Session,
    /// The mutex only keeps [`crate::phone::Phone`] `Sync`.
    suspended: Mutex<SortedMap<u64, Flow<Value>>>,
    last_id: u64,
}

impl Flows {
    fn suspended(&mut self) -> &mut SortedMap<u64, Flow<Value>> {
        self.suspended.get_mut().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Device<'_> {
    pub(crate) fn start_flow(
        &mut self,
        is_online: bool,
        start: impl FnOnce(Host) -> Task<Value>,
    ) -> Result<Value, Refusal> {
        let flow = Flow::new(self.flows.session.host(is_online, None), start);
        Ok(self.run(flow, Outcome::Done))
    }

    pub(crate) fn resume_flow(&mut self, mut body: Value) -> Result<Value, Refusal> {
        let flow = body["id"].as_u64().and_then(|id| self.flows.suspended().remove(&id));
        let flow = flow.ok_or_else(|| Refusal::missing("no such request is waiting"))?;
        let response = match body["refused"].take() {
            Value::Null => Ok(body["answer"].take()),
            refused => Err(serde_json::from_value(refused).unwrap_or_default()),
        };
        Ok(self.run(flow, Outcome::Response(response)))
    }

    /// Runs a flow until it ends or has to wait. An error or a wait is set in the reply.
    fn run(&mut self, mut flow: Flow<Value>, mut outcome: Outcome) -> Value {
        let (path, body, ms) = loop {
            let effect = match flow.resume(std::mem::take(&mut outcome)) {
                ControlFlow::Continue(effect) => effect,
                ControlFlow::Break(Ok(answer)) => return answer,
                ControlFlow::Break(Err(WalletError { status, detail, code, .. })) => {
                    let title = "refused".to_owned();
                    self.reply.refused = Some(Problem {
                        title,
                        status,
                        detail,
                        code,
                        retryable: None,
                        params: None,
                    });
                    return Value::Null;
                }
            };
            match effect {
                Effect::Read(query) => query(&self.view("")),
                Effect::Control(control) => {
                    self.member.control(self.at, control, &mut self.log, self.reply);
                }
                Effect::Command(command, note) => {
                    let answer =
                        self.member.command(self.at, command, note, &mut self.log, self.reply);
                    outcome = answer.map_or(Outcome::Done, Outcome::Answer);
                }
                Effect::Bank { route, body, timeout_ms } => break (Some(route), body, timeout_ms),
                Effect::Pause(ms) => break (None, Value::Null, Some(ms)),
                // A browser cannot connect to a payee.
                _ => {}
            }
        };
        self.flows.last_id += 1;
        let id = self.flows.last_id;
        self.flows.suspended().insert(id, flow);
        self.reply.wait = Some(Wait { id, path: path.map(str::to_owned), body, ms });
        Value::Null
    }
}

//! One line of `steps.txt`, which explains their form.

use super::world::{COMMANDS, World};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::fmt;
use std::time::Instant;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum When {
    /// Prepares later steps, and is not timed.
    Once,
    /// Should cost the same at any size.
    Flat,
    /// Reads or returns a whole bank or history.
    Linear,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) when: When,
    pub(super) caller: String,
    /// A path below `/v1`, or a command's arguments.
    pub(super) target: String,
    pub(super) body: Option<String>,
    /// Variables to set, each with a JSON pointer into the response.
    pub(super) saves: Vec<(String, String)>,
}

impl Step {
    pub(super) fn parse_all(text: &str) -> Result<Vec<Self>> {
        let lines = text.lines().filter(|it| !it.is_empty() && !it.starts_with('#'));
        lines.map(|it| Self::parse(it).with_context(|| format!("this is no step: {it}"))).collect()
    }

    fn parse(line: &str) -> Option<Self> {
        let (line, saves) = line.split_once(" -> ").unwrap_or((line, ""));
        let (when, line) = match line.split_once(' ')? {
            ("once", rest) => (When::Once, rest),
            ("linear", rest) => (When::Linear, rest),
            _ => (When::Flat, line),
        };
        let (caller, call) = line.split_once(' ')?;
        let (target, body) = call.find(" {").map_or((call, ""), |at| call.split_at(at));
        let save = |it: &str| it.split_once('=').map(|(name, at)| (name.to_owned(), at.to_owned()));
        Some(Self {
            when,
            caller: caller.to_owned(),
            target: target.to_owned(),
            body: (!body.is_empty()).then(|| body.trim_start().to_owned()),
            saves: saves.split_whitespace().map(save).collect::<Option<_>>()?,
        })
    }

    /// Makes the call, and returns its time in microseconds.
    pub(super) fn run(&self, world: &mut World) -> Result<u64> {
        world.draw_variables();
        let target = world.fill(&self.target)?;
        let body = self.body.as_ref().map(|it| world.fill(it)).transpose()?;
        let begun = Instant::now();
        let response = if COMMANDS.iter().any(|it| self.caller.starts_with(it)) {
            let json = (!self.saves.is_empty()).then_some("--json");
            let words = Vec::from_iter(json.into_iter().chain(target.split(' ')));
            let output = world.node(&self.caller).command(&words).output()?;
            // `doctor` exits with 1 for its findings, and a demo bank always has some.
            let has_findings = target == "doctor" && output.status.code() == Some(1);
            ensure!(output.status.success() || has_findings, "{words:?}: {output:?}");
            output.stdout
        } else {
            world.call(&self.caller, &target, body.as_deref())?
        };
        let took = begun.elapsed();
        for (name, pointer) in &self.saves {
            let response: Value = serde_json::from_slice(&response)?;
            let value = response.pointer(pointer.trim_end_matches('#'));
            let value = value.with_context(|| format!("no {pointer}: {response}"))?;
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let secret = text.rsplit_once(['#', '=']).filter(|_| pointer.ends_with('#'));
            world.set(name, secret.map_or(&*text, |(_, it)| it).to_owned());
        }
        Ok(took.as_micros().try_into()?)
    }
}

impl fmt::Display for Step {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let method = if self.body.is_some() { "POST " } else { "" };
        write!(out, "{} {method}{}", self.caller, self.target)
    }
}

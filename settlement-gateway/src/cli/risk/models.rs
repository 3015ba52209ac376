//! Risk model commands: export training data, and train, list, compare and activate scorecards.

use crate::cli::sheet_file::EncodingArg;
use anyhow::{Context, anyhow};
use hundi_gateway_types::dto::risk::{Comparison, Model, Policy, TierComparison, UseModel};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use hundi_node::home::replace_private;
use hundi_risk::card::Card;
use hundi_risk::cases::{self, date};
use hundi_risk::facts::Input;
use hundi_risk::figures::Figures;
use hundi_risk::plot;
use hundi_risk::train::{self, TrainedScorecard};
use serde_json::json;
use std::path::{Path, PathBuf};

const CASES: &str = "/v1/risk/cases";

pub(super) fn name(model: u32) -> String {
    if model == 0 { "the default scorecard".to_owned() } else { format!("model {model}") }
}

pub(super) fn cases(client: &Client, file: &Path) -> Result<Report, Failure> {
    if file.exists() {
        return Err(Failure::usage(anyhow!(
            "{} already exists: choose another file name",
            file.display()
        )));
    }
    let table = client.patient().read(CASES)?;
    replace_private(file, &table).map_err(Failure::lacks)?;
    let count = table.split_inclusive(|it| *it == b'\n').skip(1).count();
    Ok(Report::new(
        format!("{}: {count} cases\n", file.display()),
        json!({ "file": file, "cases": count }),
    ))
}

pub(super) fn train(
    client: &Client,
    file: Option<&Path>,
    encoding: EncodingArg,
    plot: Option<PathBuf>,
) -> Result<Report, Failure> {
    let policy: Policy = client.get("/v1/risk")?;
    let mut all = match file {
        Some(file) => encoding
            .read(file)
            .and_then(|text| Ok(cases::read(&text)?))
            .with_context(|| file.display().to_string())
            .map_err(Failure::usage)?,
        None => cases::read(&String::from_utf8_lossy(&client.patient().read(CASES)?))
            .map_err(Failure::lacks)?,
    };
    // A misspelt CSV column is silently ignored, which leaves its model input the same in every
    // row. Report constant inputs so that the user notices.
    let same = Input::ALL
        .into_iter()
        .filter(|it| all.array_windows().all(|[one, next]| one.facts[*it] == next.facts[*it]));
    let same = same.map(Input::name).collect::<Vec<_>>().join(", ");
    let same = if same.is_empty() {
        same
    } else {
        paragraph("not learned   ", &format!("{same}: missing, or the same in all cases"))
    };
    let stays =
        |error| Failure::refused(anyhow!("{error}. Scores still follow {}", name(policy.model)));
    let (learned, held_out) = train::train(&mut all, &policy.card).map_err(stays)?;
    let model: Model = client.post("/v1/risk/models", &learned)?;
    let (number, plot) =
        (model.model, plot.unwrap_or_else(|| format!("risk-model-{}.svg", model.model).into()));
    let drawn = std::fs::write(&plot, plot::svg(&learned, &policy.card, held_out));
    drawn
        .with_context(|| {
            format!(
                "model {number} was saved, but {} cannot be written: choose another --plot",
                plot.display()
            )
        })
        .map_err(Failure::lacks)?;
    let shown = format!(
        "{same}{}\nplot  {}\n\nSaved as model {number}. Scores still follow {}.\n\
         `risk compare {number}` shows what would change; `risk use {number}` switches.\n",
        format_metrics(&learned),
        plot.display(),
        name(policy.model),
    );
    let mut answer = json!(model);
    answer["plot"] = json!(plot);
    Ok(Report::new(shown, answer))
}

fn format_metrics(learned: &TrainedScorecard) -> String {
    let TrainedScorecard {
        cases,
        losses,
        held_out,
        held_out_losses,
        held_out_from,
        figures,
        before,
        ..
    } = learned;
    let mut shown = format!(
        "trained on    {cases} cases with {losses} losses\n\
         evaluated on  {held_out} later cases with {held_out_losses} losses, from {held_out_from} on\n\n"
    );
    let mut row =
        |name: &str, [new, old]: [String; 2]| shown += &format!("{name:38}{new:>16}{old:>16}\n");
    let both = |of: &dyn Fn(&Figures) -> String| [of(figures), of(before)];
    row("", ["learned", "in use"].map(str::to_owned));
    row("AUROC (chance 0.5)", both(&|it| format!("{:.3}", it.auroc)));
    row(
        &format!("AUPRC (chance {held_out_losses} in {held_out})"),
        both(&|it| format!("{:.3}", it.auprc)),
    );
    row("Brier score (lower is better)", both(&|it| format!("{:.4}", it.brier)));
    for (place, alarms) in figures.alarms.iter().enumerate() {
        let found = |it: &Figures| {
            format!("{} / {}", it.alarms[place].found, it.alarms[place].false_alarms)
        };
        row(&format!("fraud found / false alarms, from {}", alarms.score), both(&found));
    }
    shown += "\ncalibration, safest first     cases  losses expected   losses observed\n";
    let parts = figures.calibration.iter();
    shown
        + &parts
            .map(|it| format!("{:35}{:17.1}{:18}\n", it.cases, it.expected, it.losses))
            .collect::<String>()
}

fn format_scorecard(card: &Card) -> String {
    let row = |(input, steps): (&Input, &Vec<hundi_risk::card::Step>)| {
        let steps: Vec<String> =
            steps.iter().map(|it| format!("{}:{:+}", it.from, it.points)).collect();
        paragraph(&format!("  {:13}", input.name()), &steps.join(" "))
    };
    format!(
        "scorecard (threshold:points)\n  baseline     {:+}\n{}",
        card.base,
        card.steps.iter().map(row).collect::<String>()
    )
}

pub(super) fn list(policy: &Response<Policy>) -> Report {
    let mark = |model| if model == policy.model { "in use" } else { "" };
    let mut shown = format!("0  {:8}{}\n", mark(0), name(0));
    for Model { model, at, learned: TrainedScorecard { cases, figures, before, .. } } in
        &policy.models
    {
        let (auroc, before) = (figures.auroc, before.auroc);
        shown += &format!(
            "{model:<3}{:8}{}, from {cases} cases, AUROC {auroc:.3} against {before:.3}\n",
            mark(*model),
            date(*at)
        );
    }
    shown += &format!(
        "\n{}\n{}",
        format_scorecard(&policy.card),
        paragraph("limits, below each score  ", &policy.tiers)
    );
    Report::answered(shown, policy)
}

pub(super) fn compare(client: &Client, model: u32) -> Result<Report, Failure> {
    let answer: Response<Comparison> = client.patient().get(&format!("/v1/risk/models/{model}"))?;
    let mut shown = format!(
        "{}\n     limit  accounts now  by {}\n",
        format_scorecard(&answer.card),
        name(model)
    );
    for TierComparison { limit, now, then } in &answer.tiers {
        shown += &format!("{limit:10}{now:14}{then:12}\n");
    }
    shown += &format!(
        "\n{} would get more, {} less, where their limits follow the score.\n",
        answer.more, answer.less
    );
    Ok(Report::answered(shown, &answer))
}

pub(super) fn switch(client: &Client, model: u32) -> Result<Report, Failure> {
    let before = client.get::<Policy>("/v1/risk")?.model;
    let policy: Response<Policy> = client.post("/v1/risk/use", &UseModel { model })?;
    let back =
        if before == model { String::new() } else { format!(" `risk use {before}` goes back.") };
    Ok(Report::answered(format!("Scores follow {}.{back}\n", name(model)), &policy))
}

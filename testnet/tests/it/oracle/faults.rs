//! Injected faults: retries, races, kills, recoveries (docs/operating/recovery.md) and clock
//! errors. None of them may change who is owed what.

use super::action::{Action, Feature, Generator, Retry};
use super::check::Observed;
use super::cluster::Cluster;
use super::host::Gateway;
use super::http::{Request, Response, list};
use super::model::{CUSTOMERS, DAY, HOUR};
use super::run::Run;
use super::{FEATURES, cash, offline, payments, requests, setup, tokens, vouchers};
use anyhow::{Context, Result, ensure};
use hundi_kit::wait::wait_until;
use hundi_node::container;
use serde_json::{Value, json};
use std::sync::Barrier;
use std::time::Duration;
use std::{fs, thread};

pub(super) struct Fault {
    pub(super) name: &'static str,
    /// Number of times that this fault appears in each shuffled round of test steps: with one
    /// gateway, and with two.
    pub(super) weights: [usize; 2],
    pub(super) restarts: bool,
    /// Injects the fault. Returns `false` if it does not apply in the current state.
    pub(super) inject: fn(&mut Run) -> Result<bool>,
}

pub(super) const FAULTS: &[Fault] = &[
    Fault { name: "retry", weights: [10, 10], restarts: false, inject: retry },
    Fault { name: "race", weights: [6, 40], restarts: false, inject: race },
    Fault { name: "time", weights: [2, 2], restarts: false, inject: pass_time },
    Fault { name: "clearing", weights: [3, 3], restarts: false, inject: clear },
    Fault { name: "backup", weights: [1, 1], restarts: false, inject: back_up },
    Fault { name: "wrong-clock", weights: [1, 1], restarts: true, inject: wrong_clock },
    Fault { name: "kill", weights: [3, 3], restarts: true, inject: kill },
    Fault { name: "lost-disk", weights: [2, 0], restarts: true, inject: lose_disk },
    Fault { name: "lost-machine", weights: [1, 0], restarts: true, inject: lose_machine },
    Fault { name: "restore", weights: [1, 1], restarts: true, inject: restore },
    Fault { name: "crash-restore", weights: [1, 1], restarts: true, inject: crash_and_restore },
    Fault { name: "debt-restore", weights: [1, 1], restarts: true, inject: restore_with_debt },
    Fault { name: "lost-register", weights: [1, 0], restarts: true, inject: lose_register },
];

fn retry(run: &mut Run) -> Result<bool> {
    let Some(at) = run.draw.pick(&run.history, |_| true) else { return Ok(false) };
    run.perform(run.history[at].clone()).map(|_| true)
}

/// Generates up to `count` competing actions of one feature that are safe to send twice.
fn competing_actions(run: &mut Run, count: usize) -> Vec<Action> {
    let enabled = |feature: &'static Feature| -> Vec<_> {
        let operations = feature.operations.iter().filter(|it| run.is_enabled(it.name));
        operations.flat_map(|it| vec![it; it.weight]).collect()
    };
    let features: Vec<_> = FEATURES.iter().map(enabled).collect();
    let Some(at) = run.draw.pick(&features, |it| !it.is_empty()) else { return Vec::new() };
    run.draw.is_racing = true;
    let drawn = (0..4 * count).filter_map(|_| {
        let operation = run.draw.one_of(&features[at]);
        run.generate(operation.name, operation.generate)
    });
    let actions = drawn.filter(|it| it.retry != Retry::Never).take(count).collect();
    run.draw.is_racing = false;
    actions
}

/// Sends three requests at once, spread over the gateways. Two of them may be identical.
fn race(run: &mut Run) -> Result<bool> {
    let mut actions = competing_actions(run, 3);
    if actions.len() < 2 {
        return Ok(false);
    }
    if run.draw.one_in(3) {
        actions[1] = actions[0].clone();
    }
    let (client, size, start) =
        (&run.cluster.client, run.cluster.size(), &Barrier::new(actions.len()));
    let responses: Result<Vec<Response>> = thread::scope(|scope| {
        let requests = actions.iter().map(|it| &it.request).enumerate();
        let threads = requests.map(|(at, request)| {
            scope.spawn(move || {
                start.wait();
                client.send(at % size, request)
            })
        });
        Vec::from_iter(threads).into_iter().map(|it| it.join().unwrap()).collect()
    });
    run.check_responses(&Vec::from_iter(actions.into_iter().zip(responses?))).map(|_| true)
}

/// Kills a gateway before, during or after a request. A client without a response sends the request again.
fn kill(run: &mut Run) -> Result<bool> {
    kill_then(run, |_| Ok(()))
}

/// Rotates the keys, kills the gateway, discards its data directory and restores it from the journal
/// mirror. The bank must still match the model.
fn lose_disk(run: &mut Run) -> Result<bool> {
    rotate_keys(run)?;
    Ok(kill_then(run, Cluster::restore_mirror)? && run.check().and_then(|()| probe(run))?)
}

/// Loses the whole machine at a random moment under load, and restores the off-site copy. The bank
/// must be as after one of the requests, and have all that it reported as copied.
fn lose_machine(run: &mut Run) -> Result<bool> {
    let copied_until = |run: &Run| -> Result<_> {
        Ok(run.cluster.read("/v1/status")?["protection"]["offsite_until"].as_u64())
    };
    let now = run.cluster.time();
    ensure!(
        wait_until(|| copied_until(run), |it| *it > Some(now))?.0.is_some(),
        "nothing is copied"
    );
    let (retriable, mut states) = (run.history.len(), vec![(now, run.model.clone())]);
    let load: [(_, Generator); 3] =
        [("deposit", cash::deposit), ("withdraw", cash::withdraw), ("pay", payments::pay)];
    for _ in 0..run.draw.within(0..=40) {
        let (name, generate) = run.draw.one_of(&load);
        run.attempt(name, generate)?;
        states.push((run.cluster.time(), run.model.clone()));
    }
    let until = copied_until(run)?;
    states.drain(..states.iter().rposition(|(at, _)| Some(*at) < until).unwrap_or(0));
    let last = run.generate("deposit", cash::deposit).context("no deposit")?;
    drop(kill_during(run, 0, &last));
    // Clients do not repeat what the bank may have lost.
    run.history.truncate(retriable);
    run.cluster.restore_offsite()?;
    run.cluster.start()?;
    ensure!(run.cluster.read("/v1/status")?["stopped"] == false, "the bank stays stopped");

    let observed = Observed::read(&run.cluster.client, 0)?;
    let mut states = states.into_iter().rev().map(|(_, model)| model);
    if let Some(mut state) =
        states.find(|it| observed.check(&mut it.clone(), &run.draw.accounts).is_ok())
    {
        state.now = run.model.now;
        run.model = state;
    } else {
        let response = Response { is_resent: true, ..run.cluster.client.send(0, &last.request)? };
        run.check_responses(&[(last, response)])?;
    }
    run.model.is_bank_time_behind = run.bank_time_lag()? > 0;
    run.check()?;
    // The operations file since the last backup is gone.
    back_up(run)?;
    probe(run)
}

/// Rotates each kind of key. Phones use the new sealing key under their next grants.
fn rotate_keys(run: &mut Run) -> Result<()> {
    run.cluster.rotate_keys()?;
    let status = run.cluster.read("/v1/status")?;
    for (customer, phone) in run.draw.phones.iter().enumerate() {
        let mut phone = phone.lock().unwrap();
        let before = std::mem::replace(&mut *phone, setup::phone(&status, customer)?);
        phone.log = before.log;
    }
    Ok(())
}

fn kill_then(run: &mut Run, recover: fn(&mut Cluster) -> Result<()>) -> Result<bool> {
    let Some(action) = competing_actions(run, 1).pop() else { return Ok(false) };
    let [victim, next] = [(); 2].map(|()| run.draw.index(run.cluster.size()));
    let first = kill_during(run, victim, &action);
    recover(&mut run.cluster)?;
    run.cluster.start_one(victim)?;
    let response = match first {
        Ok(response) => response,
        Err(_) => Response { is_resent: true, ..run.cluster.client.send(next, &action.request)? },
    };
    run.check_responses(&[(action, response)]).map(|_| true)
}

fn kill_during(run: &mut Run, victim: usize, action: &Action) -> Result<Response> {
    let delay = Duration::from_micros(run.draw.within(0..=15_000));
    let gateway = run.cluster.gateways.remove(victim);
    thread::scope(|scope| {
        scope.spawn(move || {
            thread::sleep(delay);
            drop(gateway);
        });
        run.cluster.client.send(victim, &action.request)
    })
}

fn pass_time(run: &mut Run) -> Result<bool> {
    let seconds = run.draw.one_of(&[5 * HOUR, DAY, 2 * DAY, 5 * DAY]);
    run.pass_time(seconds).map(|()| true)
}

/// Briefly runs the gateways with a clock that is wrong by days, sometimes restarting them with it.
fn wrong_clock(run: &mut Run) -> Result<bool> {
    run.cluster.set_skew(run.draw.one_of(&[365, 365, 9, -2]) * DAY.cast_signed())?;
    if run.draw.one_in(2) {
        run.cluster.gateways.clear();
        run.cluster.start()?;
    }
    run.check()?;
    run.attempt("take-code", vouchers::redeem_as_staff)?;
    run.cluster.set_skew(0)?;
    run.check().map(|()| true)
}

/// Signs the clearing batches for the other bank, saves them to a file, and pays part of the amount
/// due.
fn clear(run: &mut Run) -> Result<bool> {
    if run.model.due_to_other_bank == 0 {
        return Ok(false);
    }
    // A restore stops clearing until its tasks are closed.
    let tasks = run.cluster.read("/v1/restore-tasks")?;
    for task in list(&tasks["tasks"]).iter().filter(|it| it["kind"] == "manual") {
        let path = format!("/v1/restore-tasks/{}/close", task["id"].as_str().context("no ID")?);
        run.cluster.client.ok(0, &Request::staff(path, json!({})))?;
    }
    let (client, paid) = (&run.cluster.client, run.draw.within(1..=run.model.due_to_other_bank));
    client.ok(0, &Request::staff("/v1/clearings/2", json!({})))?;
    let (_, file) = client.send_once(0, &Request::staff("/v1/clearings/2?from=0", Value::Null))?;
    fs::write(run.cluster.path("clearings"), file)?;
    let window =
        json!({ "kind": "settle_window", "bank": 2, "currency": "INR", "amount_minor": paid });
    client.ok(0, &Request::staff("/v1/operations", window))?;
    run.model.due_to_other_bank -= paid;
    run.check().map(|()| true)
}

pub(super) fn back_up(run: &mut Run) -> Result<bool> {
    run.backup = run.model.clone();
    run.cluster.command(&["backup", "backup"]).map(|()| true)
}

/// Downloads the bank's signed spending grants and checkpoints (statements of payment outcomes),
/// which phones would hold after a sync.
pub(super) fn collect_records(run: &mut Run) -> Result<()> {
    let (status, file) =
        run.cluster.client.send_once(0, &Request::staff("/v1/records", Value::Null))?;
    ensure!(status == 200, "/v1/records answers {status}");
    fs::write(run.cluster.path("records"), file)?;
    run.records.extend(container::read_file(&run.cluster.path("records"))?.items);
    Ok(())
}

/// Rotates the keys, stops the gateways, discards their disks and rebuilds the bank. The stop is
/// graceful because a kill may lose the last second of the recovery log (operations file).
fn restore(run: &mut Run) -> Result<bool> {
    rotate_keys(run)?;
    run.check()?;
    stop_and_rebuild(run)?;
    probe(run)
}

/// Rebuilds the bank while a late payment is half paid. The next deposit must pay the rest.
fn restore_with_debt(run: &mut Run) -> Result<bool> {
    let Some(deposit) = offline::open_debt(run)? else { return Ok(false) };
    if run.draw.one_in(3) {
        back_up(run)?;
    }
    stop_and_rebuild(run)?;
    run.perform(Action { name: "deposit", ..deposit }).map(|_| true)
}

fn stop_and_rebuild(run: &mut Run) -> Result<()> {
    collect_records(run)?;
    run.cluster.gateways.drain(..).try_for_each(Gateway::stop)?;
    let are_phones_late = run.draw.one_in(2);
    rebuild(run, are_phones_late)?;
    run.check()
}

/// Kills the gateways and discards their disks right after a voucher or offline token is issued.
/// The recovery log (operations file) must already record the issue.
fn crash_and_restore(run: &mut Run) -> Result<bool> {
    collect_records(run)?;
    let issuers: [(_, Generator); 2] =
        [("make-voucher", vouchers::make), ("issue-tokens", tokens::issue)];
    let (name, generate) = run.draw.one_of(&issuers);
    let Some(action) = run.generate(name, generate) else { return Ok(false) };
    let response = run.cluster.client.send(run.draw.index(run.cluster.size()), &action.request)?;
    if response.status != 200 {
        return run.check_responses(&[(action, response)]).map(|_| false);
    }
    run.cluster.gateways.clear();
    rebuild(run, false)?;
    run.check_responses(&[(action, response)])?;
    run.check()?;
    probe(run)
}

/// Rebuilds the bank from the backup. If `are_phones_late`, phones resubmit their settled payments
/// only after the bank has restarted.
fn rebuild(run: &mut Run, are_phones_late: bool) -> Result<()> {
    let decided: Vec<_> = offline::decided_items(&run.model).cloned().collect();
    let (early, late) = decided.split_at(if are_phones_late { 0 } else { decided.len() });
    let items = run.records.iter().chain(early);
    fs::write(run.cluster.path("phones"), container::encode(items.map(Vec::as_slice))?)?;
    run.cluster.lose_mirror()?;
    run.cluster.install()?;
    run.cluster.command(&["rebuild", "--from-backup", "backup", "--accept-outdated"])?;
    let args = ["rebuild", "phones", "--operations=operations-0", "--operations=operations-1"];
    match run.cluster.command(&args[..2 + run.cluster.size()]) {
        // Debts and interbank settlements cannot be restored until the phones resubmit their
        // payments, so this error is expected.
        Err(error) if are_phones_late && error.to_string().contains("MISSING") => {}
        rebuilt => rebuilt?,
    }
    start_restored(run)?;
    let file = container::encode(late.iter().map(Vec::as_slice))?;
    run.cluster.client.ok(0, &Request::upload("/v1/entries", file))?;
    if let Ok(clearings) = fs::read(run.cluster.path("clearings")) {
        run.cluster.client.ok(0, &Request::upload("/v1/clearings", clearings))?;
    }
    offline::rebuild(&mut run.model, &run.backup);
    let are_manual = |it: &Value| list(&it["tasks"]).iter().all(|it| it["kind"] == "manual");
    let (took, tasks) = wait_until(|| run.cluster.read("/v1/restore-tasks"), are_manual)?;
    ensure!(took.is_some(), "tasks do not end by themselves: {tasks}");
    Ok(())
}

fn lose_register(run: &mut Run) -> Result<bool> {
    run.cluster.gateways.clear();
    run.cluster.lose_mirror()?;
    for file in fs::read_dir(run.cluster.dir(0))? {
        let file = file?;
        if file.file_name().to_string_lossy().starts_with("register.sqlite") {
            fs::remove_file(file.path())?;
        }
    }
    run.cluster.command(&["rebuild", "--register", "backup"])?;
    start_restored(run)?;
    run.check()?;
    probe(run)
}

fn start_restored(run: &mut Run) -> Result<()> {
    run.cluster.start()?;
    let status = run.cluster.read("/v1/status")?;
    ensure!(status["stopped"] == false, "the bank stays stopped: {status}");
    requests::restore(&mut run.model, &run.backup);
    vouchers::restore(&mut run.model, &run.backup);
    run.model.is_bank_time_behind = run.bank_time_lag()? > 0;
    Ok(())
}

/// Checks restored state that balances do not reveal: account pauses and the latest idempotency
/// keys.
fn probe(run: &mut Run) -> Result<bool> {
    if let Some(from) = run.model.paused.iter().position(|it| *it) {
        let payment = payments::payment(&mut run.draw, from, (from + 1) % CUSTOMERS);
        run.perform(Action { name: "pay", ..payment })?;
    }
    let retries = if run.is_enabled("retry") { 5 } else { 0 };
    for at in run.history.len().saturating_sub(retries)..run.history.len() {
        run.perform(run.history[at].clone())?;
    }
    Ok(true)
}

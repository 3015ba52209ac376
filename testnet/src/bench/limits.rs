//! The `limits` command: tabulates the simulator's experiments on hours without an offline limit,
//! on what double spenders gain, and on trade without a courier.

use crate::town::process::check_interrupted;
use crate::town::report::{Report, Table};
use anyhow::Result;
use hundi_sim::circulation::{self, Setting};
use hundi_sim::exposure::{self, Contact};
use hundi_sim::limits::{self, Hours, LIVES};
use hundi_sim::losses::{self, Market};
use hundi_sim::ways::Village;
use serde_json::{Value, json};
use std::time::Instant;

/// Runs every usage pattern in [`LIVES`] with seeds 1 to `seeds`, and tabulates the results,
/// followed by the double-spend exposure of each allowance.
///
/// # Errors
/// Fails if an invariant is violated or the user interrupts.
pub fn weeks(seeds: u64) -> Result<Report> {
    let columns =
        ["life", "hours", "% without a limit", "% left on average", "payments", "too large"];
    let (start, mut table, mut lives) = (Instant::now(), Table::new("", &columns), Vec::new());
    for life in LIVES {
        let lived = (1..=seeds).map(|seed| {
            check_interrupted()?;
            limits::run(seed, &life)
        });
        let hours =
            lived.collect::<Result<Vec<Hours>>>()?.into_iter().fold(Hours::default(), Hours::and);
        let thousandths = hours.without * 1_000 / hours.all.max(1);
        let without = hundi_decimal::format(thousandths, 1);
        let (left, payments) = (hours.in_hand / hours.all.max(1), hours.paid + hours.refused);
        table = table.row(&[&life.name, &hours.all, &without, &left, &payments, &hours.refused]);
        lives.push(json!({ "life": life, "hours": hours }));
    }
    let (exposure_table, exposure) = measure_exposure()?;
    let (loss_table, losses) = measure_losses()?;
    let (trade_table, trade) = measure_trade()?;
    let elapsed_ms = u64::try_from(start.elapsed().as_millis())?;
    let facts = json!({ "lives": lives, "exposure": exposure, "losses": losses, "trade": trade });
    Ok(Report {
        facts,
        tables: vec![table, exposure_table, loss_table, trade_table],
        elapsed_ms,
        ..Report::default()
    })
}

/// Measures the ordinary allowance, and those for a daily and a weekly courier.
fn measure_exposure() -> Result<(Table, Vec<Value>)> {
    let columns = ["payments", "days", "isolated shops", "bank weekly", "shops meet daily"];
    let mut table = Table::new("Limits that shops accept beyond the reserve", &columns);
    let mut rows = Vec::new();
    for (payments, days) in [(10, 3), (60, 10), (60, 30)] {
        check_interrupted()?;
        let terms = Village { payments, days };
        let (isolated, weekly) =
            (exposure::run(terms, Contact::Never)?, exposure::run(terms, Contact::Weekly)?);
        let meeting = exposure::run(terms, Contact::Neighbours)?;
        table = table.row(&[&payments, &days, &isolated, &weekly, &meeting]);
        rows.push(
            json!({ "terms": terms, "isolated": isolated, "weekly": weekly, "meeting": meeting }),
        );
    }
    Ok((table, rows))
}

fn measure_losses() -> Result<(Table, Vec<Value>)> {
    let columns =
        ["shops", "cover", "cheat has", "cheat pays", "shops lose", "bank loses", "worst case"];
    let (mut table, mut rows) =
        (Table::new("Losses from a copied phone, in limits", &columns), Vec::new());
    for shops in [2, 10, 100] {
        for (is_covered, balance) in [(false, 0), (true, 0), (true, 9)] {
            check_interrupted()?;
            let market = Market { shops, is_covered, balance, is_restored: false };
            let lost = losses::run(1, market)?;
            let cover = if is_covered { "yes" } else { "no" };
            table = table.row(&[
                &shops,
                &cover,
                &(balance + 1),
                &lost.cheat_paid,
                &lost.shops,
                &lost.bank,
                &lost.worst_case,
            ]);
            rows.push(json!({ "market": market, "losses": lost }));
        }
    }
    Ok((table, rows))
}

fn measure_trade() -> Result<(Table, Vec<Value>)> {
    let columns =
        ["shops", "households", "wanted", "% made", "% if a courier is due", "worst case"];
    let title = "Purchases in 30 days without a courier, by advance in limits";
    let (mut table, mut rows) = (Table::new(title, &columns), Vec::new());
    for (shops, households) in [(0, 0), (1, 0), (3, 0), (3, 1)] {
        check_interrupted()?;
        let run =
            |expects_courier| circulation::run(1, Setting { shops, households, expects_courier });
        let (alone, waiting) = (run(false)?, run(true)?);
        let [made, made_waiting] = [alone, waiting].map(|it| 100 * it.made / it.wanted.max(1));
        table = table.row(&[
            &shops,
            &households,
            &alone.wanted,
            &made,
            &made_waiting,
            &alone.worst_case,
        ]);
        rows.push(json!({
            "shops": shops, "households": households, "no_courier": alone, "courier_due": waiting,
        }));
    }
    Ok((table, rows))
}

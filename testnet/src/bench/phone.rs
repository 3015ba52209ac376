//! Benchmarks the web wallet's download size and latency, with real browsers and a local gateway.
//! Each latency is also measured with the CPU throttled sixfold, to model a cheap phone.

use super::group::Large;
use super::measure::on_reference_machine;
use crate::harness::browser::{Driver, Window};
use crate::harness::test_bank::Counter;
use crate::harness::village::VillageBox;
use crate::town::expect::Expectations;
use crate::town::paths;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result, ensure};
use clap::Args;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Instant;

/// Number of samples of each latency measurement. The median is reported.
const ROUNDS: usize = 5;
/// CPU throttling factor that models a cheap phone.
const CPU_SLOWDOWN: u32 = 6;
/// Upper limit for each measurement, by name. The name's suffix gives the unit.
const TARGETS: [(&str, u64); 10] = [
    ("core_kb", 460),
    ("first_load_kb", 510),
    ("start_ms", 500),
    ("accepted_ms", 1_500),
    ("paid_ms", 300),
    ("box_ms", 300),
    ("group_kb", 200),
    ("merge_next_ms_slow", 50),
    ("merge_crossed_ms_slow", 50),
    ("merge_away_ms_slow", 50),
];
/// Assumed camera frame rate, in frames per second.
const FRAMES_PER_S: u64 = 30;
/// Number of camera frames needed for each QR code.
const FRAMES_PER_CODE: u64 = 5;

/// Options of the web wallet benchmark.
#[derive(Clone, Copy, Debug, Args)]
pub struct PhoneArgs {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Runs the web wallet benchmark. Results measured with CPU throttling have the suffix `_slow`.
///
/// # Errors
/// Fails if the browser, the built web wallet or the gateway binary is missing.
pub fn run() -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let mut figures = BTreeMap::new();
    let large = Large::new()?;
    let [core, page, groups] = sizes(&paths::page().map_err(anyhow::Error::from)?)?;
    let group = large.whole.len().div_ceil(1024) as u64;
    let sizes = [("core_kb", core), ("page_kb", page), ("groups_kb", groups), ("group_kb", group)];
    figures.extend(sizes.map(|(name, kb)| (name.to_owned(), kb)));
    let counter = Counter::open()?;
    let driver = Driver::start()?.full();
    let first_load = first_load_kb(&counter.arrive(&driver, "Meena", false)?)?;
    figures.insert("first_load_kb".to_owned(), first_load);
    let ravi = counter.welcome(&driver, "Ravi's Tea", false)?;
    let asha = counter.welcome(&driver, "Asha", false)?;
    // All village hubs (boxes) use the same port, so give this one a loopback address derived from
    // the process ID.
    let [.., third, fourth] = std::process::id().to_be_bytes();
    let near = VillageBox::start(&counter, &format!("127.77.{third}.{fourth}"), &[])?;
    for (ending, rate) in [("", 1), ("_slow", CPU_SLOWDOWN)] {
        for window in [&ravi, &asha] {
            window.command("Emulation.setCPUThrottlingRate", &json!({ "rate": rate }))?;
        }
        let mut measure = |name: &str, one: &dyn Fn() -> Result<u64>| -> Result<()> {
            let mut all = (0..ROUNDS).map(|_| one()).collect::<Result<Vec<u64>>>()?;
            all.sort_unstable();
            figures.insert(format!("{name}{ending}"), all[ROUNDS / 2]);
            Ok(())
        };
        measure("start_ms", &|| startup_ms(&asha))?;
        measure("paid_ms", &|| payment_ms(&asha, &ravi, "settled"))?;
        // Suspend the gateway, or it might settle the payment before the QR code is shown.
        counter.gateway.suspend()?;
        let shown = measure("accepted_ms", &|| qr_acceptance_ms(&asha, &ravi));
        counter.gateway.resume()?;
        shown?;
        payment_ms(&asha, &ravi, "settled")?;
        [&ravi, &asha].into_iter().try_for_each(|phone| connect_boxes(phone, &[&near.name]))?;
        counter.gateway.suspend()?;
        let heard = measure("box_ms", &|| payment_ms(&asha, &ravi, "received"));
        counter.gateway.resume()?;
        heard?;
        [&ravi, &asha].into_iter().try_for_each(|phone| connect_boxes(phone, &[]))?;
    }
    // Measure the merging of group bills last, because the browser keeps compiling that WebAssembly
    // module in the background afterwards.
    for (ending, rate) in [("", 1), ("_slow", CPU_SLOWDOWN)] {
        ravi.command("Emulation.setCPUThrottlingRate", &json!({ "rate": rate }))?;
        let merged = large.merge(&ravi)?.into_iter();
        figures.extend(merged.map(|(case, ms)| (format!("merge_{case}_ms{ending}"), ms)));
    }
    let mut expectations = Expectations::default();
    for (name, goal) in TARGETS {
        let scale =
            if name.ends_with("_kb") { std::convert::identity } else { on_reference_machine };
        expectations.at_most(name, scale(figures[name]), goal);
    }
    let (facts, elapsed_ms) = (json!(figures), progress.elapsed_ms());
    Ok(Report { facts, expectations, elapsed_ms, ..Report::default() })
}

/// Returns the Brotli-compressed sizes, in kilobytes, of the WebAssembly engine, the whole wallet,
/// and the lazily loaded bill-splitting feature.
fn sizes(page: &Path) -> Result<[u64; 3]> {
    let [mut core, mut all, mut groups] = [0; 3];
    let mut folders = vec![page.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).with_context(|| format!("{}", folder.display()))? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            if path.extension().is_some_and(|ending| ending == "gz" || ending == "br") {
                continue;
            }
            let packed = hundi_town::page::brotli(&path, &std::fs::read(&path)?)?;
            *if path.starts_with(page.join("groups")) { &mut groups } else { &mut all } +=
                packed.len() as u64;
            core += if path.ends_with("hundi.wasm") { packed.len() as u64 } else { 0 };
        }
    }
    Ok([core, all, groups].map(|bytes: u64| bytes.div_ceil(1024)))
}

/// Returns the kilobytes that a new phone has downloaded when it shows its first screen, excluding
/// HTTP headers.
fn first_load_kb(window: &Window<'_>) -> Result<u64> {
    // The worker's downloads are missing from the page's timeline, so they are added by name.
    let script = r#"return (async () => {
        const worker = await (await fetch('/page/worker.js')).text();
        const files = ['/page/hundi.wasm', ...worker.match(/(?<=from ")[^"]+/g)];
        const loaded = [...performance.getEntriesByType('resource')].map((it) => new URL(it.name).pathname);
        const all = new Set(['/', '/page/worker.js', ...files, ...loaded.filter((it) => it.startsWith('/page/'))]);
        let bytes = 0;
        for (const file of all) bytes += Number((await fetch(file, { method: 'HEAD', cache: 'no-store' })).headers.get('content-length'));
        return bytes / 1024;
    })()"#;
    number(&window.run(script)?)
}

fn number(said: &Value) -> Result<u64> {
    said.as_f64().map(|ms| ms.ceil() as u64).with_context(|| format!("the page says {said}"))
}

/// Reloads the wallet from its cache. Returns the time until the first screen appears, in
/// milliseconds.
fn startup_ms(window: &Window<'_>) -> Result<u64> {
    window.run("window.old = true; location.reload()")?;
    let script = "return new Promise((done) => {
        const look = () => !window.old && document.querySelector('.purse') ? done(window.began ??= performance.now()) : setTimeout(look, 1);
        look();
    })";
    // Until the reload completes, scripts either fail or run in the old page.
    loop {
        match window.run("return Boolean(window.old)") {
            Ok(Value::Bool(false)) => break,
            _ => std::thread::sleep(std::time::Duration::from_millis(1)),
        }
    }
    let ms = number(&window.run(script)?)?;
    window.sees("You have")?;
    Ok(ms)
}

fn request(payee: &Window<'_>) -> Result<String> {
    let script = "return import('/page/device.js').then(({ ask }) => ask('/v1/requests', { amount_minor: 100, memo: 'chai' }))";
    let made = payee.run(script)?;
    Ok(made["uri"].as_str().context("a request has a link")?.to_owned())
}

/// Configures a phone to use the given village hubs (boxes), and waits until it has connected to
/// them.
fn connect_boxes(phone: &Window<'_>, boxes: &[&str]) -> Result<()> {
    let (count, boxes) = (boxes.len(), json!(boxes));
    let script = format!(
        "return import('/page/device.js').then(async ({{ ask, phone }}) => {{
            await ask('/v1/boxes', {{ boxes: {boxes} }});
            return (await phone()).boxes.length;
        }})"
    );
    phone.until(|| Ok(phone.run(&script)? == count), "its box")
}

/// Returns the milliseconds from tapping Pay until the payer sees the payment reach `state`:
/// `settled` by the bank, or `received` once the payee's receipt has arrived.
fn payment_ms(payer: &Window<'_>, payee: &Window<'_>, state: &str) -> Result<u64> {
    let uri = json!(request(payee)?);
    number(&payer.run(&format!(
        "return import('/page/device.js').then(async ({{ ask }}) => {{
            const began = performance.now();
            const {{ id }} = await ask('/v1/payments', {{ uri: {uri} }});
            while ((await ask(`/v1/payments/${{id}}`)).state !== '{state}') await new Promise((done) => setTimeout(done, 2));
            return performance.now() - began;
        }})"
    ))?)
}

/// Returns the milliseconds from tapping Pay until the payee accepts the payment by QR code.
/// Includes both wallets' processing, encoding and decoding each code, and the camera frames
/// needed.
fn qr_acceptance_ms(payer: &Window<'_>, payee: &Window<'_>) -> Result<u64> {
    let uri = json!(request(payee)?);
    let shown = payer.run(&format!(
        "return Promise.all([import('/page/device.js'), import('/page/vendor/qr.js')]).then(async ([{{ ask }}, qr]) => {{
            const began = performance.now();
            const {{ id }} = await ask('/v1/payments', {{ uri: {uri} }});
            const {{ codes }} = await ask(`/v1/payments/${{id}}/codes`);
            const rows = codes.map((code) => qr.default(code, 'raw', {{ ecc: 'low', border: 4 }}).map((row) => row.map(Number)));
            return {{ id, ms: performance.now() - began, codes, rows }};
        }})"
    ))?;
    let (codes, rows) = (&shown["codes"], &shown["rows"]);
    ensure!(codes.as_array().is_some_and(|codes| !codes.is_empty()), "there is no code to show");
    let heard = payee.run(&format!(
        "return Promise.all([import('/page/device.js'), import('/page/scan.js').then((it) => it.loadDecoder())]).then(async ([{{ ask }}, qr]) => {{
            const pictures = {rows}.map((rows) => {{
                const size = rows.length * 8, data = new Uint8ClampedArray(size * size * 4);
                for (let y = 0; y < size; y++) for (let x = 0; x < size; x++) {{
                    data.fill(rows[y >> 3][x >> 3] ? 20 : 240, (y * size + x) * 4, (y * size + x) * 4 + 4);
                }}
                return {{ width: size, height: size, data }};
            }});
            const began = performance.now();
            let read = 0;
            for (const picture of pictures) {{
                read += 1;
                if ((await ask('/v1/codes', {{ text: await qr.decodePixels(picture) }})).payment) break;
            }}
            return {{ ms: performance.now() - began, read }};
        }})"
    ))?;
    let read = heard["read"].as_u64().context("codes were read")?;
    Ok(number(&shown["ms"])? + number(&heard["ms"])? + read * FRAMES_PER_CODE * 1000 / FRAMES_PER_S)
}

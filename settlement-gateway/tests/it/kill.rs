//! Kills the real binary with SIGKILL at random moments while batches are being submitted. After
//! each restart, every acknowledged payment is present, none is settled twice and the audit passes.

use crate::client::Api;
use crate::command_line::{connect, json, new_bank, spawn};
use crate::due::stored;
use hundi_node::home::Home;
use hundi_people::{Made, Person};
use hundi_seeded::SeededRng;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

/// Minimum number of kills. `HUNDI_GATEWAY_KILLS` overrides it for a long run.
const KILLS: u64 = 24;
/// Number of kills after which the test fails if some crash timing has still not occurred.
const KILLS_MAX: u64 = 240;
/// Number of batches submitted between two kills.
const BATCHES: usize = 4;
/// Number of new payments per batch, not counting resubmitted ones.
const BATCH: usize = 8;
const EACH_MINOR: u64 = 3;

struct Customer {
    device: Person,
    account: String,
}

fn customer(dir: &Path, api: &Api, seed: u8) -> Customer {
    let status = api.read("/v1/status");
    let network = status["network"].as_str().unwrap().parse().unwrap();
    let device =
        Person::new(network, status["sealing_key"].as_str().unwrap().parse().unwrap(), seed);
    let opened = json(dir, &["account", "open", "Somebody", "--currency", "INR"]);
    let account = opened["account"].as_str().unwrap().to_owned();
    json(dir, &["account", "fund", &account, "1000"]);
    let (author, sealing) = (device.author.to_string(), device.sealing.public().to_string());
    let issue = ["grant", "issue", &account, "--author", &author, "--sealing", &sealing];
    json(dir, &[&issue[..], &["--limit", "1000"]].concat());
    Customer { device, account }
}

#[test]
#[ignore = "long: dozens of kills"]
fn random_kills_neither_lose_nor_duplicate_payments() {
    let wanted = std::env::var("HUNDI_GATEWAY_KILLS").map_or(KILLS, |kills| kills.parse().unwrap());
    let (_parent, dir) = new_bank();
    let mut process = spawn(&dir);
    let mut api = connect(&dir);
    let mut payer = customer(&dir, &api, 41);
    let payee = customer(&dir, &api, 42);
    let mut rng = SeededRng::new(2);
    let mut made: Vec<Made> = Vec::new();
    let mut acknowledged: BTreeSet<String> = BTreeSet::new();
    // IDs of payments seen as settled. The balances later confirm that they stay settled.
    let mut settled: BTreeSet<String> = BTreeSet::new();
    let (mut unanswered, mut taken_unanswered, mut kills) = (0, 0, 0);
    // Time the batches on this machine, to spread the kills over slightly more than that duration.
    let since = Instant::now();
    for _ in 0..BATCHES {
        let batch: Vec<Made> =
            (0..BATCH).map(|_| payer.device.pay(&payee.device, EACH_MINOR)).collect();
        api.submit(&batch.iter().map(|it| it.item.clone()).collect::<Vec<_>>());
        acknowledged.extend(batch.iter().map(|it| it.id.to_string()));
        made.extend(batch);
    }
    settled.extend(acknowledged.iter().cloned());
    let span = u64::try_from(since.elapsed().as_micros()).unwrap() * 5 / 4;
    while kills < wanted || (taken_unanswered == 0 && kills < KILLS_MAX) {
        kills += 1;
        // A thread submits batches continuously, each including one duplicate payment.
        let batches: Vec<Vec<Made>> = (0..BATCHES)
            .map(|_| {
                let fresh = (0..BATCH).map(|_| payer.device.pay(&payee.device, EACH_MINOR));
                made.extend(fresh);
                let again = made[rng.index(made.len())].clone();
                made[made.len() - BATCH..].iter().cloned().chain([again]).collect()
            })
            .collect();
        let (handing_in, handed_in) = (api.clone(), batches.clone());
        let worker = std::thread::spawn(move || {
            let mut answered = Vec::new();
            for batch in batches {
                let items: Vec<Vec<u8>> = batch.into_iter().map(|it| it.item).collect();
                let Some(lines) = handing_in.try_submit(&items) else { break };
                answered.extend(lines);
            }
            answered
        });
        // The kill may land before the first batch, between a commit and its response, or after the
        // last batch.
        std::thread::sleep(Duration::from_micros(rng.below(span)));
        process.end().unwrap();
        for line in worker.join().unwrap() {
            let verdict = line["verdict"].as_str().unwrap();
            assert!(matches!(verdict, "accepted" | "duplicate"), "{line}");
            assert_eq!(line["outcome"], "settled");
            acknowledged.insert(line["id"].as_str().unwrap().to_owned());
        }
        if kills % 3 == 0 {
            // Audit the data directory exactly as the kill left it.
            assert_eq!(json(&dir, &["audit"])["ok"], true);
        }
        process = spawn(&dir);
        api = connect(&dir);
        let mut lost = Vec::new();
        for payment in handed_in.iter().flatten() {
            let id = payment.id.to_string();
            let (status, entry) = api.get(&format!("/v1/entries/{id}"));
            let answered = acknowledged.contains(&id);
            assert!(status == 200 || !answered, "acknowledged and lost: {id}");
            unanswered += u64::from(!answered);
            taken_unanswered += u64::from(!answered && status == 200);
            if status == 200 {
                assert_eq!(entry["outcome"], "settled", "{entry}");
                settled.insert(id);
            } else {
                lost.push(payment);
            }
        }
        let audit = api.read("/v1/audit");
        assert_eq!(audit["ok"], true, "{audit}");
        assert_eq!(audit["settled"], settled.len());
        let balance = api.read(&format!("/v1/accounts/{}", payee.account))["balance_minor"].clone();
        assert_eq!(balance, settled.len() as u64 * EACH_MINOR, "each settled once");
        assert!(api.read("/v1/books")["currencies"]["INR"]["balanced"] == true);
        // Resubmit the lost payments, so that the payer stays within its window of unsettled
        // entries.
        for line in api.submit(&lost.iter().map(|it| it.item.clone()).collect::<Vec<_>>()) {
            assert_eq!(line["outcome"], "settled", "{line}");
        }
        settled.extend(lost.iter().map(|it| it.id.to_string()));
    }
    // Finally resubmit everything, and check that each payment has settled exactly once.
    for part in made.chunks(500) {
        let items: Vec<Vec<u8>> = part.iter().map(|it| it.item.clone()).collect();
        for line in api.submit(&items) {
            assert_eq!(line["outcome"], "settled", "{line}");
        }
    }
    let all = made.len() as u64 * EACH_MINOR;
    assert_eq!(api.read(&format!("/v1/accounts/{}", payee.account))["balance_minor"], all);
    eprintln!(
        "{kills} kills, {} payments, {} acknowledged before a kill; of {unanswered} looks at \
         unanswered ones {taken_unanswered} found them durable",
        made.len(),
        acknowledged.len(),
    );
    assert!(taken_unanswered > 0, "no kill fell between persist and answer");
    assert_eq!(process.terminate().unwrap(), Some(0));
    let ended = stored(&Home::open(&dir).unwrap(), &payer.device);
    let frontier = ended.newest.and_then(|checkpoint| checkpoint.frontier).unwrap();
    assert!(!ended.due, "what the kills left untold is told");
    assert_eq!(frontier.sequence as usize + 1, made.len());
}

//! Savings, daily entries and imports under races. In the suite `postgres-api` they go to two gateways.

use super::general_ledger::{close_today, open_ledger, posting, statuses};
use super::{Bank, FRONTS, Front, SAVINGS, rail, rupees, start_core, transfer};
use crate::client::Api;
use crate::external::FUNDS;
use crate::gateway::{Setup, advance, audited, init, replica};
use crate::policy::new_key;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::CoreSimulator;
use serde_json::{Value, json};

/// The admin and public listeners of one gateway.
struct Gateway {
    staff: Api,
    public: Api,
}

/// Runs `test` against a bank whose clients reach the first of two gateways.
fn at_two_gateways(front: Front, more: &str, test: impl FnOnce(&Bank, &[Gateway; 2])) {
    let (parent, mut setup) = (tempfile::tempdir().unwrap(), Setup::default());
    let [dir, file] = ["bank", "rails.toml"].map(|it| parent.path().join(it));
    let core = start_core(&setup.clock);
    std::fs::write(&file, rail(&core, front) + more).unwrap();
    setup.rails = Rails::read(&file).unwrap();
    let (runtime, home) = (tokio::runtime::Runtime::new().unwrap(), init(&dir));
    let homes = [runtime.block_on(replica(&home)), Some(home)].into_iter().flatten();
    let running = Vec::from_iter(homes.map(|it| runtime.block_on(setup.clone().start(&it))));
    let both = [&running[running.len() - 1], &running[0]]
        .map(|(it, public)| Gateway { staff: it.api.clone(), public: public.clone() });
    let (staff, public) = (both[0].staff.clone(), both[0].public.clone());
    test(&Bank { staff, public, core, clock: setup.clock, dir }, &both);
    audited(&both[1].staff);
    running.into_iter().for_each(|(it, _)| runtime.block_on(it.stop()));
}

fn race<T: Send>(both: &[Gateway; 2], request: impl Fn(&Gateway) -> T + Sync) -> [T; 2] {
    std::thread::scope(|scope| {
        let other = scope.spawn(|| request(&both[1]));
        [request(&both[0]), other.join().unwrap()]
    })
}

#[test]
fn retried_transfer_moves_once_and_daily_cap_is_shared() {
    for front in FRONTS {
        at_two_gateways(front, "from_savings_day_max = { INR = 100 }\n", |bank, both| {
            let (member, key) = (bank.member(1), new_key());
            let body = json!({ "direction": "from_savings", "amount_minor": 4_000 });
            let send = |it: &Gateway| {
                member.api.at(&it.public).move_by(&key, "/v1/savings/transfers", &body)
            };
            race(both, send);
            let [first, again] = both.each_ref().map(|it| send(it).1);
            assert_eq!(first["id"], again["id"]);
            assert_eq!(bank.outcome(&first), "succeeded");

            let pull = |it: &Gateway| transfer(&member.api.at(&it.public), "from_savings", 4_000).1;
            let (refused, accepted): (Vec<Value>, _) =
                race(both, pull).into_iter().partition(|it| it["code"] == "savings-day");
            assert_eq!([refused.len(), accepted.len()], [1, 1], "{refused:?} {accepted:?}");
            assert_eq!(bank.outcome(&accepted[0]), "succeeded");
            assert_eq!(bank.balances(&member, 1), [FUNDS + 8_000, SAVINGS - 8_000]);
        });
    }
}

#[test]
fn sweep_and_daily_entry_reach_the_core_once() {
    for front in FRONTS {
        at_two_gateways(front, &posting(""), |bank, both| {
            open_ledger(&bank.core);
            let shop = bank.member(1);
            shop.api.ok("/v1/savings/sweep", &json!({ "keep_minor": 40_000 }));
            close_today(bank);
            wait_for("the sweep", || {
                advance(&bank.staff, 61);
                let listed = shop.api.read("/v1/external-payments");
                (listed["payments"][0]["status"] == "succeeded").then_some(())
            });
            assert_eq!(bank.balances(&shop, 1), [40_000, SAVINGS + FUNDS - 40_000]);
            close_today(bank);
            wait_for("both entries", || {
                race(both, |it| it.staff.ok("/v1/general-ledger/post", &json!({})));
                (statuses(&both[1].staff) == ["posted"; 2]).then_some(())
            });
            assert_eq!([bank.core.transfers().len(), bank.core.entries().len()], [1, 2]);
            let codes = ["2100", CoreSimulator::CLEARING_ACCOUNT];
            assert_eq!(codes.map(|it| bank.core.ledger_balance(it, "INR")), [40_000, 0]);
        });
    }
}

#[test]
fn concurrent_imports_open_one_account_for_each_member() {
    const MEMBERS: usize = 40;
    at_two_gateways(Front::Connector, "", |bank, both| {
        let row = |row: usize| {
            let (name, number) = (format!("Member {row}"), row.to_string());
            bank.core.open_account(&number, &name, rupees(SAVINGS));
            json!({ "row": row, "name": name, "savings": number, "show_name": false })
        };
        let batch = json!({ "rows": Vec::from_iter((1..=MEMBERS).map(row)) });
        let import = |it: &Gateway| it.staff.post("/v1/imports/members", &batch);
        let replies = race(both, import);
        println!("{:?}", replies.each_ref().map(|it| (it.0, &it.1["detail"])));
        assert!(replies.iter().all(|it| [200, 409].contains(&it.0)));

        let rerun = import(&both[1]).1;
        let rows = rerun["rows"].as_array().unwrap();
        assert!(rows.iter().all(|it| it["status"] == "existing"), "{rerun}");
        let accounts = bank.staff.read("/v1/accounts")["accounts"].as_array().unwrap().len();
        assert_eq!([rows.len(), accounts], [MEMBERS; 2]);
    });
}

//! A gateway with pre-populated customers. Runs in-process, because only then can its clock be
//! advanced.

use super::{LIMIT_MINOR, customers, wait_until};
use crate::bench::customer_api;
use crate::town::tcp_proxy::Road;
use anyhow::{Context, Result};
use hundi_gateway::app::build_with_clock;
use hundi_gateway_runtime::config::{Config, PublicListener};
use hundi_gateway_types::base::clock::Clock;
use hundi_node::client::Client;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::future::pending;
use std::net::SocketAddr;
use tempfile::TempDir;
use tokio::runtime::Runtime;

pub(super) struct Bank {
    pub(super) staff: Client,
    pub(super) public: SocketAddr,
    /// The byte-counting proxy at the bank's public URL. Only the Android app uses it.
    pub(super) origin: Road,
    _runtime: Runtime,
    pub(super) dir: TempDir,
}

impl Bank {
    pub(super) fn start(customers: u32) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let home = dir.path().join("bank");
        customer_api::open(dir.path(), &home)?.0.stop()?;
        customers::seed(&home, customers)?;
        let public = hundi_kit::own_address();
        let (origin, home) = (Road::new(public)?, Home::open(&home)?);
        let (url, page) = (Some(format!("http://{}", origin.from)), dir.path().join("page"));
        let listener = Some(PublicListener { address: public, url, page });
        let config = Config { public: listener, ..Config::new(home.clone()) };
        let runtime = Runtime::new()?;
        let gateway = runtime.block_on(build_with_clock(config, Clock::movable()))?;
        runtime.spawn(gateway.run(pending()));
        let staff = Client::find(&home)?.patient();
        let bank = Self { staff, public, origin, _runtime: runtime, dir };

        wait_until("the gateway has published its records", || {
            std::thread::sleep(std::time::Duration::from_secs(1));
            Ok(customers::are_published(&bank.staff.get("/v1/status")?, customers))
        })?;
        Ok(bank)
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}", self.origin.from)
    }

    pub(super) fn advance(&self, seconds: u32) -> Result<()> {
        self.staff.post::<Value>("/v1/clock/advance", &json!({ "seconds": seconds }))?;
        Ok(())
    }

    /// Invites a new customer. Returns the invitation's code.
    pub(super) fn invite(&self, name: &str) -> Result<String> {
        let terms =
            json!({ "name": name, "limit_minor": LIMIT_MINOR, "fund_minor": 5 * LIMIT_MINOR });
        let invitation: Value = self.staff.post("/v1/invitations", &terms)?;
        let code = invitation["url"].as_str().and_then(|url| url.split_once("#join="));
        Ok(code.context("an invitation has a link")?.1.to_owned())
    }

    pub(super) fn confirm(&self, digits: &Value) -> Result<()> {
        self.staff.post::<Value>("/v1/invitations/confirm", &json!({ "digits": digits }))?;
        Ok(())
    }
}

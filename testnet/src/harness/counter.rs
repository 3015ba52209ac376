//! A bank's counter for phones that are pages: a real gateway, real browsers, papers and digits.

use crate::harness::browser::{Driver, Window};
use crate::town::paths::{self, Binaries};
use crate::town::process::{Process, run_json};
use crate::town::world::own_address;
use anyhow::{Context, Result, ensure};
use hundi_node::client::Client;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// A small phone.
pub const PHONE: (u32, u32) = (360, 640);
/// What everybody begins with, and may promise at any time.
const FUND_MINOR: u64 = 500_000;
const LIMIT_MINOR: u64 = 100_000;

/// A bank that phones reach.
#[derive(Debug)]
pub struct Counter {
    // It ends before its directory.
    pub(crate) gateway: Process,
    /// The file from which a device learns its network.
    pub(crate) genesis: PathBuf,
    args: Vec<String>,
    dir: TempDir,
}

impl Counter {
    /// Opens a bank with the page that `hundi-testnet page` has made.
    ///
    /// # Errors
    /// When a part is missing or does not start.
    pub fn open() -> Result<Self> {
        let page = paths::page()?.join("hundi.wasm");
        ensure!(page.is_file(), "{} is missing: run `hundi-testnet page`", page.display());
        let (dir, binaries) = (tempfile::tempdir()?, Binaries::find()?);
        let home = dir.path().join("bank");
        let init = ["init", "--network", "village", "--bank", "1", "--name", "Saraswati Bank"];
        let made: Value = run_json(&binaries.gateway, &home, &init)?;
        let genesis = made["genesis"].as_str().context("a bank has a network")?.into();
        // One address for good: a wallet belongs to it.
        let people = own_address().to_string();
        let args = ["--listen", "127.0.0.1:0", "--no-mdns", "--people", &people].map(str::to_owned);
        let gateway =
            Process::start(&binaries.gateway, &home, &dir.path().join("bank.log"), &args)?;
        Ok(Self { gateway, genesis, args: args.into(), dir })
    }

    /// Where phones reach it.
    ///
    /// # Errors
    /// When that is no address.
    pub fn people(&self) -> Result<SocketAddr> {
        Ok(self.args.last().context("phones reach it")?.parse()?)
    }

    /// The gateway's API.
    pub fn client(&self) -> &Client {
        self.gateway.client()
    }

    /// A directory for whatever is needed beside the bank's own, which is `bank` in it.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Stops the gateway.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn close(&mut self) -> Result<()> {
        self.gateway.stop()
    }

    /// Starts it again, at the same address.
    ///
    /// # Errors
    /// When it does not start.
    pub fn reopen(&mut self) -> Result<()> {
        let (home, log) = (self.dir.path().join("bank"), self.dir.path().join("bank.log"));
        self.gateway = Process::start(&Binaries::find()?.gateway, &home, &log, &self.args)?;
        Ok(())
    }

    /// Serves another page from now on.
    ///
    /// # Errors
    /// When the gateway does not stop or start.
    pub fn serve(&mut self, page: &Path) -> Result<()> {
        self.set(&format!("people_page = {page:?}"))
    }

    /// Runs with more settings from now on.
    ///
    /// # Errors
    /// When the gateway does not stop or start.
    pub fn set(&mut self, settings: &str) -> Result<()> {
        self.close()?;
        let file = self.dir().join("bank/gateway.toml");
        let before = std::fs::read_to_string(&file)?;
        std::fs::write(&file, format!("{before}\n{settings}\n"))?;
        self.reopen()
    }

    /// Invites somebody, who opens the page.
    ///
    /// # Errors
    /// When the page does not say so.
    pub fn arrive<'d>(&self, driver: &'d Driver, name: &str, dark: bool) -> Result<Window<'d>> {
        let window = driver.open(PHONE, dark)?;
        self.invite(&window, name)?;
        Ok(window)
    }

    /// Invites somebody with a phone of their own.
    ///
    /// # Errors
    /// When the page does not say so.
    pub fn invite(&self, window: &Window<'_>, name: &str) -> Result<()> {
        let invitation =
            json!({ "name": name, "limit_minor": LIMIT_MINOR, "fund_minor": FUND_MINOR });
        let invited: Value = self.client().post("/v1/invitations", &invitation)?;
        window.go(invited["url"].as_str().context("an invitation has an address")?)?;
        window.sees("Saraswati Bank invites you")
    }

    /// Has somebody join who has arrived, and compares the digits; `look` is called while they are shown.
    ///
    /// # Errors
    /// When a step does not lead to the next.
    pub fn join(&self, window: &Window<'_>, look: impl FnOnce(&Window<'_>)) -> Result<()> {
        self.confirm(window, look)?;
        window.sees("₹1,000 until")?;
        window.has_name()
    }

    /// The same, for whatever the page shows afterwards.
    ///
    /// # Errors
    /// When a step does not lead to the next, or the bank refuses the digits.
    pub fn confirm(&self, window: &Window<'_>, look: impl FnOnce(&Window<'_>)) -> Result<()> {
        window.press("Join")?;
        window.sees("Read this to your bank")?;
        look(window);
        let digits = window.run("return document.querySelector('.digits').textContent")?;
        let digits = json!({ "digits": digits });
        let _confirmed: Value = self.client().post("/v1/invitations/confirm", &digits)?;
        Ok(())
    }

    /// Both at once.
    ///
    /// # Errors
    /// See [`Counter::join`].
    pub fn welcome<'d>(&self, driver: &'d Driver, name: &str, dark: bool) -> Result<Window<'d>> {
        let window = self.arrive(driver, name, dark)?;
        self.join(&window, |_| ())?;
        Ok(window)
    }
}

//! Test fixture for the web wallet: a real gateway, and helpers that onboard customers in real
//! browsers.

use crate::harness::browser::{Driver, Window};
use crate::town::paths;
use crate::town::process::Process;
use anyhow::{Context, Result, ensure};
use hundi_kit::files::configure;
use hundi_kit::{Node, own_address};
use hundi_node::client::Client;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::Path;
use tempfile::TempDir;

/// Viewport of a small phone, in CSS pixels.
pub const PHONE: (u32, u32) = (360, 640);
/// Opening balance of each invited customer, in minor units.
const FUND_MINOR: u64 = 500_000;
const LIMIT_MINOR: u64 = 100_000;

/// A test bank: a running gateway that serves the web wallet.
#[derive(Debug)]
pub struct Counter {
    // Drop order: the gateway must stop before its directory is removed.
    pub(crate) gateway: Process,
    node: Node,
    /// Public address, fixed across restarts because a wallet's storage is tied to its origin.
    public: SocketAddr,
    dir: TempDir,
}

impl Counter {
    /// Creates and starts a bank that serves the web wallet built by `hundi-testnet page`.
    ///
    /// # Errors
    /// Fails if the wallet or a binary is missing, or the gateway does not start.
    pub fn open() -> Result<Self> {
        let page = paths::page()?.join("hundi.wasm");
        ensure!(page.is_file(), "{} is missing: run `hundi-testnet page`", page.display());
        let (dir, public) = (tempfile::tempdir()?, own_address());
        let node = Node::gateway(dir.path().join("bank"))?.init_bank("Saraswati Bank", &[])?;
        Ok(Self { gateway: node.start(&[&format!("--public={public}")])?, node, public, dir })
    }

    /// Returns the bank, for running commands.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// Returns the address of the public listener, to which phones connect.
    ///
    /// # Errors
    /// Never fails.
    pub fn people(&self) -> Result<SocketAddr> {
        Ok(self.public)
    }

    /// Returns a client for the gateway's staff API.
    pub fn client(&self) -> &Client {
        self.gateway.client()
    }

    /// Returns the fixture's temporary directory. The bank's data is in its `bank` subdirectory.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Stops the gateway.
    ///
    /// # Errors
    /// Fails if the process cannot be stopped.
    pub fn close(&mut self) -> Result<()> {
        self.gateway.stop()
    }

    /// Restarts the gateway at the same public address.
    ///
    /// # Errors
    /// Fails if the gateway does not start.
    pub fn reopen(&mut self) -> Result<()> {
        self.gateway = self.node.start(&[&format!("--public={}", self.public)])?;
        Ok(())
    }

    /// Restarts the gateway to serve the web wallet from the directory `page`.
    ///
    /// # Errors
    /// Fails if the gateway does not stop or start.
    pub fn serve(&mut self, page: &Path) -> Result<()> {
        self.set(&format!("people_page = {page:?}"))
    }

    /// Appends `settings` to `gateway.toml`, and restarts the gateway.
    ///
    /// # Errors
    /// Fails if the gateway does not stop or start.
    pub fn set(&mut self, settings: &str) -> Result<()> {
        self.close()?;
        configure(&self.node.dir, settings)?;
        self.reopen()
    }

    /// Invites a new customer, and opens the invitation in a new browser window.
    ///
    /// # Errors
    /// Fails if the invitation screen does not appear.
    pub fn arrive<'d>(&self, driver: &'d Driver, name: &str, dark: bool) -> Result<Window<'d>> {
        let window = driver.open(PHONE, dark)?;
        self.invite(&window, name)?;
        Ok(window)
    }

    /// Invites a new customer, and opens the invitation in an existing window.
    ///
    /// # Errors
    /// Fails if the invitation screen does not appear.
    pub fn invite(&self, window: &Window<'_>, name: &str) -> Result<()> {
        let invitation =
            json!({ "name": name, "limit_minor": LIMIT_MINOR, "fund_minor": FUND_MINOR });
        let invited: Value = self.client().post("/v1/invitations", &invitation)?;
        window.go(invited["url"].as_str().context("an invitation has an address")?)?;
        window.sees("Saraswati Bank invites you")
    }

    /// Completes onboarding from the invitation screen, and waits until the wallet has its offline
    /// limit and its owner's bank-signed name. Calls `look` while the confirmation code is shown.
    ///
    /// # Errors
    /// Fails if an expected screen does not appear.
    pub fn join(&self, window: &Window<'_>, look: impl FnOnce(&Window<'_>)) -> Result<()> {
        self.confirm(window, look)?;
        window.sees("₹1,000 until")?;
        window.has_name()?;
        window.has_scanner()
    }

    /// Accepts the invitation, and submits the wallet's confirmation code to the bank. Unlike
    /// [`Counter::join`], does not wait for the next screen.
    ///
    /// # Errors
    /// Fails if an expected screen does not appear, or the bank rejects the code.
    pub fn confirm(&self, window: &Window<'_>, look: impl FnOnce(&Window<'_>)) -> Result<()> {
        // Declines the offer of a recovery code, whose card would be on every first screen.
        window.run("localStorage.setItem('recovery-offered', 'yes')")?;
        window.press("Join")?;
        window.sees("Read this to your bank")?;
        look(window);
        let digits = window.run("return document.querySelector('.digits').textContent")?;
        let digits = json!({ "digits": digits });
        let _confirmed: Value = self.client().post("/v1/invitations/confirm", &digits)?;
        Ok(())
    }

    /// Invites and fully onboards a new customer in a new browser window.
    ///
    /// # Errors
    /// See [`Counter::join`].
    pub fn welcome<'d>(&self, driver: &'d Driver, name: &str, dark: bool) -> Result<Window<'d>> {
        let window = self.arrive(driver, name, dark)?;
        self.join(&window, |_| ())?;
        Ok(window)
    }
}

//! Drives headless Chromium over WebDriver. Requires `chromedriver` and `chromium`. Uses
//! `chromium-headless-shell` if it is installed, because it needs much less CPU time.

use crate::harness::tcp_proxy::Road;
use crate::town::process::{LOOK_EVERY, pause};
use anyhow::{Context, Result, bail, ensure};
use data_encoding::BASE64;
use hundi_kit::Program;
use hundi_kit::http::agent;
use hundi_kit::wait::until;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

/// Path of the headless shell binary. Bypasses Debian's wrapper script in `/usr/bin`, because the
/// driver would kill only the script and leave the browser running.
const HEADLESS_SHELL: &str = "/usr/lib/chromium/chromium-headless-shell";
/// Text that precedes the port number in `chromedriver`'s startup output.
const PORT_MARKER: &str = "successfully on port ";
/// A host name that resolves to this machine, but that browsers treat as an insecure remote origin.
pub const INSECURE: &str = "pay.example";
/// JSON key of an element reference in the WebDriver protocol.
const ELEMENT: &str = "element-6066-11e4-a52e-4f735466cecf";

/// JavaScript that marks an element as the click target and cancels clicks that miss it. WebDriver
/// locates an element before clicking, so a layout shift in between could hit another one.
const MARK_TARGET_SCRIPT: &str = "const [element] = arguments;
    // The driver does not scroll an element out from under the sticky bottom bar.
    const { x, y, width, height } = element.getBoundingClientRect();
    const isUnderBar = document.elementFromPoint(x + width / 2, (y + Math.min(y + height, innerHeight)) / 2)?.closest('.dock');
    if (isUnderBar && !element.closest('.dock')) element.scrollIntoView({ block: 'center' });
    if (!('aim' in window)) addEventListener('click', (tap) => {
        if (!window.aim || !tap.isTrusted) return;
        if (tap.composedPath().includes(window.aim)) return void (window.aim = null);
        tap.preventDefault();
        tap.stopImmediatePropagation();
    }, true);
    window.aim = element.disabled ? null : element";
/// JavaScript that returns whether the click reached its target. Also true after a navigation,
/// because the new page has no target.
const CHECK_HIT_SCRIPT: &str = "const hit = !window.aim; if (!hit) window.aim = null; return hit";

/// Handle to a `chromedriver` process, which concurrent tests share by default.
#[derive(Debug)]
pub struct Driver {
    process: Arc<DriverProcess>,
    agent: ureq::Agent,
    /// Whether to start the headless shell instead of the full browser.
    uses_shell: bool,
}

#[derive(Debug)]
struct DriverProcess {
    _program: Program,
    base: String,
}

/// Number of attempts to start `chromedriver`. It exits if the port it picks for IPv4 is already in
/// use for IPv6.
const START_ATTEMPTS: usize = 10;

impl DriverProcess {
    /// Starts `chromedriver` on a free port.
    fn start(env: &[(&str, &str)]) -> Result<Self> {
        let attempt = || -> Result<Self> {
            let mut command = Command::new("chromedriver");
            command.envs(env.iter().copied()).arg("--port=0");
            let mut program = Program::start(command.stdin(Stdio::null()).stderr(Stdio::null()))?;
            let line = program.line(PORT_MARKER)?;
            let (_, port) = line.trim_end().rsplit_once(PORT_MARKER).unwrap_or_default();
            let base = format!("http://127.0.0.1:{}", port.trim_end_matches('.'));
            Ok(Self { _program: program, base })
        };
        (1..START_ATTEMPTS).fold(attempt(), |started, _| started.or_else(|_| attempt()))
    }
}

impl Driver {
    /// Returns a handle to the shared `chromedriver`, starting it if necessary.
    ///
    /// # Errors
    /// Fails if `chromedriver` is missing or does not start.
    pub fn start() -> Result<Self> {
        static SHARED: Mutex<Weak<DriverProcess>> = Mutex::new(Weak::new());
        let mut shared = SHARED.lock().unwrap_or_else(PoisonError::into_inner);
        let process = match shared.upgrade() {
            Some(process) => process,
            None => Arc::new(DriverProcess::start(&[])?),
        };
        *shared = Arc::downgrade(&process);
        Ok(Self::of(process))
    }

    /// Starts a private `chromedriver`, whose browsers run in this thread's network namespace.
    ///
    /// # Errors
    /// Fails if `chromedriver` is missing or does not start.
    pub fn alone() -> Result<Self> {
        Self::with_env(&[])
    }

    /// Like [`Driver::alone`], with more environment variables for its browsers.
    ///
    /// # Errors
    /// Fails if `chromedriver` is missing or does not start.
    pub fn with_env(env: &[(&str, &str)]) -> Result<Self> {
        Ok(Self::of(Arc::new(DriverProcess::start(env)?)))
    }

    /// Starts another browser's WebDriver server, which takes `--port` and serves one session.
    ///
    /// # Errors
    /// Fails if the server does not start.
    pub fn of_other_browser(command: &mut Command) -> Result<Self> {
        let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        let program = Program::start(command.arg(format!("--port={port}")).stdin(Stdio::null()))?;
        let base = format!("http://127.0.0.1:{port}");
        let driver = Self::of(Arc::new(DriverProcess { _program: program, base }));
        until("the driver answers", || driver.request("/status", None).is_ok());
        Ok(driver)
    }

    fn of(process: Arc<DriverProcess>) -> Self {
        Self { process, agent: agent(), uses_shell: Path::new(HEADLESS_SHELL).is_file() }
    }

    /// Selects the full browser, because the headless shell lacks push messages and tab freezing.
    #[must_use]
    pub fn full(self) -> Self {
        Self { uses_shell: false, ..self }
    }

    /// Opens a window of the given size, in light or dark mode.
    ///
    /// # Errors
    /// Fails if the browser does not start.
    pub fn open(&self, size: (u32, u32), dark: bool) -> Result<Window<'_>> {
        self.open_with(size, dark, None)
    }

    /// Opens a window whose connections to the server go through the TCP proxy `road`. The browser
    /// treats the server as a public internet host.
    ///
    /// # Errors
    /// Fails if the browser does not start.
    pub fn open_by(&self, size: (u32, u32), road: &Road) -> Result<Window<'_>> {
        let rules = [
            format!("--host-resolver-rules=MAP {} {}", road.to, road.from),
            format!("--ip-address-space-overrides={}=public", road.from),
        ];
        self.open_with_flags(size, &rules)
    }

    /// Opens a window in a browser with more command-line flags.
    ///
    /// # Errors
    /// Fails if the browser does not start.
    pub fn open_with_flags(&self, size: (u32, u32), flags: &[String]) -> Result<Window<'_>> {
        self.open_in(size, false, None, flags)
    }

    /// Opens a window, optionally with a fake camera that plays the video file `film` (see
    /// [`crate::harness::camera`]).
    ///
    /// # Errors
    /// Fails if the browser does not start.
    pub fn open_with(
        &self,
        size: (u32, u32),
        dark: bool,
        film: Option<&Path>,
    ) -> Result<Window<'_>> {
        // Map a non-loopback name to this machine. Without TLS, the browser treats it as an
        // insecure context.
        self.open_in(size, dark, film, &[format!("--host-resolver-rules=MAP {INSECURE} 127.0.0.1")])
    }

    fn open_in(
        &self,
        (width, height): (u32, u32),
        dark: bool,
        film: Option<&Path>,
        rules: &[String],
    ) -> Result<Window<'_>> {
        let mut arguments = vec![
            "--headless=new".to_owned(),
            "--no-sandbox".to_owned(),
            "--disable-dev-shm-usage".to_owned(),
            "--hide-scrollbars".to_owned(),
            format!("--window-size={width},{height}"),
        ];
        arguments.extend_from_slice(rules);
        // The headless shell ignores `--force-dark-mode`.
        arguments.extend(dark.then(|| "--blink-settings=preferredColorScheme=0".to_owned()));
        if let Some(film) = film {
            // Grant camera access without a prompt.
            arguments.push("--use-fake-ui-for-media-stream".to_owned());
            arguments.push("--use-fake-device-for-media-stream".to_owned());
            arguments.push(format!("--use-file-for-fake-video-capture={}", film.display()));
        }
        let phone =
            json!({ "deviceMetrics": { "width": width, "height": height, "pixelRatio": 2.0 } });
        let mut options = json!({ "args": arguments, "mobileEmulation": phone });
        if self.uses_shell {
            options["binary"] = json!(HEADLESS_SHELL);
        }
        self.open_session(json!({ "goog:chromeOptions": options }))
    }

    /// Opens a window with the given WebDriver capabilities.
    ///
    /// # Errors
    /// Fails if the browser does not start.
    pub fn open_session(&self, mut always: Value) -> Result<Window<'_>> {
        // Use a long script timeout, for heavily loaded machines.
        always["timeouts"] = json!({ "script": PATIENCE.as_millis() });
        let wanted = json!({ "capabilities": { "alwaysMatch": always } });
        let session = self.request("/session", Some(&wanted))?;
        let id = session["sessionId"].as_str().context("a session has an id")?;
        Ok(Window { driver: self, session: format!("/session/{id}") })
    }

    fn request(&self, path: &str, body: Option<&Value>) -> Result<Value> {
        let url = format!("{}{path}", self.process.base);
        let mut answer = match body {
            Some(body) => self.agent.post(url).send_json(body)?,
            None => self.agent.get(url).call()?,
        };
        let said = answer.body_mut().with_config().limit(64 << 20).read_json::<Value>()?;
        let (error, message) = (&said["value"]["error"], &said["value"]["message"]);
        ensure!(answer.status().is_success(), "the browser refuses: {message} ({error})");
        Ok(said["value"].clone())
    }
}

/// A browser window with its own profile.
#[derive(Debug)]
pub struct Window<'d> {
    driver: &'d Driver,
    session: String,
}

impl Window<'_> {
    fn request(&self, path: &str, body: Option<&Value>) -> Result<Value> {
        self.driver.request(&format!("{}{path}", self.session), body)
    }

    /// Adds a virtual passkey authenticator whose user verification always succeeds.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn own_passkeys(&self) -> Result<()> {
        let device = json!({
            "protocol": "ctap2", "transport": "internal", "hasResidentKey": true, "hasUserVerification": true,
            "isUserConsenting": true, "isUserVerified": true,
        });
        self.request("/webauthn/authenticator", Some(&device)).map(drop)
    }

    /// Grants or denies a browser permission for this page.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn answers(&self, permission: &str, yes: bool) -> Result<()> {
        let state = if yes { "granted" } else { "denied" };
        let answer = json!({ "descriptor": { "name": permission }, "state": state });
        self.request("/permissions", Some(&answer)).map(drop)
    }

    /// Navigates to a URL.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn go(&self, url: &str) -> Result<()> {
        self.request("/url", Some(&json!({ "url": url }))).map(drop)
    }

    /// Reloads the page, and waits until it has loaded.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn reload(&self) -> Result<()> {
        self.request("/refresh", Some(&json!({}))).map(drop)
    }

    /// Directs later commands to the frame with the given index, or to the top-level page for
    /// `None`.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn enter(&self, frame: Option<usize>) -> Result<()> {
        self.request("/frame", Some(&json!({ "id": frame }))).map(drop)
    }

    /// Runs JavaScript in the page, and returns its result.
    ///
    /// # Errors
    /// Fails if the browser returns an error or has exited.
    pub fn run(&self, script: &str) -> Result<Value> {
        self.request("/execute/sync", Some(&json!({ "script": script, "args": [] })))
    }

    /// Returns the page's visible text.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn text(&self) -> Result<String> {
        // A reloading page briefly has no body, or may unload before the script returns.
        match self.run("return document.body?.innerText") {
            Err(error) if is_navigation_error(&error) => Ok(String::new()),
            text => Ok(text?.as_str().unwrap_or_default().to_owned()),
        }
    }

    /// Waits until the page's visible text contains `what`.
    ///
    /// # Errors
    /// Fails on timeout.
    pub fn sees(&self, what: &str) -> Result<()> {
        self.until(|| Ok(self.text()?.contains(what)), what)
    }

    /// Waits until the wallet has its owner's bank-signed name card, which arrives after the first
    /// offline limit.
    ///
    /// # Errors
    /// Fails on timeout.
    pub fn has_name(&self) -> Result<()> {
        let name = "return import('/page/device.js').then(({ ask }) => ask('/v1/balance'))
            .then((it) => it.name, () => null)";
        self.until(|| Ok(self.run(name)?.is_string()), "its name card")
    }

    /// Waits for the screens and the QR decoder that a wallet downloads once it has joined.
    ///
    /// # Errors
    /// Fails on timeout.
    pub fn has_scanner(&self) -> Result<()> {
        let loaded = "return import('/page/screens.js').then((it) => it.loadEssentials())
            .then(() => import('/page/scan.js')).then((it) => it.loadDecoder())
            .then(() => true, () => false)";
        self.until(|| Ok(self.run(loaded)? == true), "its scanner")
    }

    /// Waits for a button whose text contains `what`, and clicks it. A single character, such as a
    /// keypad key, must match exactly.
    ///
    /// # Errors
    /// Fails if no such button appears.
    pub fn press(&self, what: &str) -> Result<()> {
        let what = xpath_string(what);
        let path = format!(
            "//button[normalize-space(.) = {what} or string-length({what}) > 1 and contains(normalize-space(.), {what})]"
        );
        self.with_element("xpath", &path, |element| {
            let aim = json!({ "script": MARK_TARGET_SCRIPT, "args": [{ ELEMENT: element }] });
            self.request("/execute/sync", Some(&aim))?;
            let tapped = self.request(&format!("/element/{element}/click"), Some(&json!({})));
            // The script fails only while the page is navigating away, which means that the click
            // worked.
            let has_hit = self.run(CHECK_HIT_SCRIPT).map_or(true, |hit| hit != false);
            tapped.map(|_| has_hit)
        })
    }

    /// Types `text` into the element that matches a CSS selector.
    ///
    /// # Errors
    /// Fails if no such element appears.
    pub fn write(&self, selector: &str, text: &str) -> Result<()> {
        self.with_element("css selector", selector, |element| {
            let typed = json!({ "text": text });
            self.request(&format!("/element/{element}/value"), Some(&typed)).map(|_| true)
        })
    }

    /// Performs an action on an element, retrying if the page has moved or replaced the element in
    /// the meantime.
    fn with_element(
        &self,
        using: &str,
        what: &str,
        how: impl Fn(&str) -> Result<bool>,
    ) -> Result<()> {
        let act = || match how(&self.find(using, what)?) {
            Err(error) if is_stale_element(&error) => Ok(false),
            done => done,
        };
        self.until(act, what)
    }

    /// Opens a new tab and switches to it. Returns the handles of the previous tab and the new one.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn tab(&self) -> Result<[String; 2]> {
        let before = self.request("/window", None)?;
        let opened = self.request("/window/new", Some(&json!({ "type": "tab" })))?;
        let both =
            [&before, &opened["handle"]].map(|it| it.as_str().unwrap_or_default().to_owned());
        self.switch(&both[1])?;
        Ok(both)
    }

    /// Switches to the given tab, and brings it to the front.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn switch(&self, tab: &str) -> Result<()> {
        self.request("/window", Some(&json!({ "handle": tab })))?;
        self.command("Page.bringToFront", &json!({}))
    }

    /// Sends a command over the browser's debugging protocol (CDP).
    ///
    /// # Errors
    /// Fails if the browser rejects the command.
    pub fn command(&self, name: &str, parts: &Value) -> Result<()> {
        self.request("/goog/cdp/execute", Some(&json!({ "cmd": name, "params": parts }))).map(drop)
    }

    /// Saves a screenshot of the element that matches a CSS selector, or of the whole window.
    ///
    /// # Errors
    /// Fails if the screenshot cannot be taken or written.
    pub fn picture(&self, selector: Option<&str>, file: &Path) -> Result<()> {
        let path = match selector {
            Some(selector) => {
                format!("/element/{}/screenshot", self.find("css selector", selector)?)
            }
            None => "/screenshot".to_owned(),
        };
        let taken = self.request(&path, None)?;
        let png = BASE64.decode(taken.as_str().unwrap_or_default().as_bytes())?;
        fs::write(file, png).with_context(|| format!("cannot write {}", file.display()))
    }

    fn find(&self, using: &str, what: &str) -> Result<String> {
        let wanted = json!({ "using": using, "value": what });
        let mut found = None;
        self.until(
            || {
                let all = self.request("/elements", Some(&wanted))?;
                found = all[0][ELEMENT].as_str().map(str::to_owned);
                Ok(found.is_some())
            },
            what,
        )?;
        found.with_context(|| format!("no {what}"))
    }

    /// Polls until `holds` returns true. `what` describes the condition in the error message.
    ///
    /// # Errors
    /// Fails on timeout, or if `holds` fails.
    pub fn until(&self, mut holds: impl FnMut() -> Result<bool>, what: &str) -> Result<()> {
        let seconds = std::env::var("HUNDI_PAGE_TIMEOUT_S").ok().and_then(|it| it.parse().ok());
        let deadline = Instant::now() + seconds.map_or(PATIENCE, Duration::from_secs);
        while !holds()? {
            if Instant::now() > deadline {
                bail!("{what:?} does not come; the page says: {}", self.text()?);
            }
            pause()?;
            std::thread::sleep(LOOK_EVERY);
        }
        Ok(())
    }
}

impl Drop for Window<'_> {
    fn drop(&mut self) {
        let url = format!("{}{}", self.driver.process.base, self.session);
        drop(self.driver.agent.delete(url).call());
    }
}

/// Returns whether an error means that the element was replaced, hidden or covered.
fn is_stale_element(error: &anyhow::Error) -> bool {
    let said = error.to_string();
    ["stale element", "element not interactable", "click intercepted"]
        .iter()
        .any(|it| said.contains(it))
}

/// Returns whether an error means that the page navigated away during the command.
fn is_navigation_error(error: &anyhow::Error) -> bool {
    let said = error.to_string();
    ["navigat", "unloaded", "execution context"].iter().any(|it| said.contains(it))
}

/// Quotes text as an XPath string expression.
fn xpath_string(text: &str) -> String {
    let parts: Vec<String> = text.split('\'').map(|part| format!("'{part}'")).collect();
    if parts.len() == 1 { parts.concat() } else { format!("concat({})", parts.join(", \"'\", ")) }
}

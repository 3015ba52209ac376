//! A real browser: headless Chromium, told what to do as a person would, by its driver's protocol (WebDriver). Needs
//! `chromedriver` and `chromium`. It uses `chromium-headless-shell` where that is installed, which takes much less CPU time.

use crate::harness::road::Road;
use crate::town::process::{LOOK_EVERY, pause};
use anyhow::{Context, Result, bail, ensure};
use data_encoding::BASE64;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Instant;

/// Not Debian's script of that name in `/usr/bin`: the driver would kill only the script, and leave the browser running.
const HEADLESS_SHELL: &str = "/usr/lib/chromium/chromium-headless-shell";
/// What the driver says when it listens.
const LISTENS: &str = "successfully on port ";
/// A host on this machine that browsers take for another one.
pub const INSECURE: &str = "pay.example";
/// How elements are named in the protocol.
const ELEMENT: &str = "element-6066-11e4-a52e-4f735466cecf";

/// Aims at an element. The driver finds its place first and taps later: if the page has moved meanwhile, the tap reaches nothing.
const AIM: &str = "const [element] = arguments;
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
/// Whether the tap has reached it. A page that it has led to knows of no aim.
const HAS_HIT: &str = "const hit = !window.aim; if (!hit) window.aim = null; return hit";

/// The browser's driver, one process for everybody here who uses it at the time.
#[derive(Debug)]
pub struct Driver {
    process: Arc<Listening>,
    agent: ureq::Agent,
    /// Whether it starts the headless shell, and not its default browser.
    uses_shell: bool,
}

#[derive(Debug)]
struct Listening {
    child: Child,
    /// It ends when nobody can hear it.
    _output: BufReader<ChildStdout>,
    base: String,
}

/// How often it is started: the port that it takes for IPv4 may be somebody's for IPv6, and then it ends.
const STARTS: usize = 10;

impl Listening {
    /// Starts it on a free port.
    fn start() -> Result<Self> {
        let mut said = String::new();
        for _ in 0..STARTS {
            let mut command = Command::new("chromedriver");
            command.arg("--port=0").stdin(Stdio::null()).stdout(Stdio::piped());
            let mut child =
                command.stderr(Stdio::null()).spawn().context("cannot start chromedriver")?;
            let output = child.stdout.take().context("chromedriver says nothing")?;
            let (mut output, mut line) = (BufReader::new(output), String::new());
            while output.read_line(&mut line)? > 0 {
                if let Some((_, port)) = line.trim_end().rsplit_once(LISTENS) {
                    let base = format!("http://127.0.0.1:{}", port.trim_end_matches('.'));
                    return Ok(Self { child, _output: output, base });
                }
                said = std::mem::take(&mut line);
            }
            child.wait()?;
        }
        bail!("chromedriver ends before it listens: {said}")
    }
}

impl Driver {
    /// Starts it, unless it runs.
    ///
    /// # Errors
    /// When it is not there.
    pub fn start() -> Result<Self> {
        static SHARED: Mutex<Weak<Listening>> = Mutex::new(Weak::new());
        let mut shared = SHARED.lock().unwrap_or_else(PoisonError::into_inner);
        let process = match shared.upgrade() {
            Some(process) => process,
            None => Arc::new(Listening::start()?),
        };
        *shared = Arc::downgrade(&process);
        Ok(Self::of(process))
    }

    /// Starts one that nobody else uses: its browsers are in the network namespace of this thread.
    ///
    /// # Errors
    /// When it is not there.
    pub fn alone() -> Result<Self> {
        Ok(Self::of(Arc::new(Listening::start()?)))
    }

    fn of(process: Arc<Listening>) -> Self {
        let config = ureq::Agent::config_builder().http_status_as_error(false).proxy(None);
        let agent = config.timeout_global(Some(PATIENCE)).build().into();
        Self { process, agent, uses_shell: Path::new(HEADLESS_SHELL).is_file() }
    }

    /// Uses the full browser: the headless shell has no push messages and does not freeze tabs.
    #[must_use]
    pub fn full(self) -> Self {
        Self { uses_shell: false, ..self }
    }

    /// Opens a window of that size, in light or dark.
    ///
    /// # Errors
    /// When the browser does not start.
    pub fn open(&self, size: (u32, u32), dark: bool) -> Result<Window<'_>> {
        self.open_with(size, dark, None)
    }

    /// The same, for somebody who reaches a server by a road of its own. The browser takes that server for one on the internet.
    ///
    /// # Errors
    /// When the browser does not start.
    pub fn open_by(&self, size: (u32, u32), road: &Road) -> Result<Window<'_>> {
        let rules = [
            format!("--host-resolver-rules=MAP {} {}", road.to, road.from),
            format!("--ip-address-space-overrides={}=public", road.from),
        ];
        self.open_in(size, false, None, &rules)
    }

    /// The same with a camera that sees a film ([`crate::harness::camera`]).
    ///
    /// # Errors
    /// When the browser does not start.
    pub fn open_with(
        &self,
        size: (u32, u32),
        dark: bool,
        film: Option<&Path>,
    ) -> Result<Window<'_>> {
        // A name that is no loopback address for the browser: there it keeps nothing without TLS.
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
        arguments.extend(dark.then(|| "--force-dark-mode".to_owned()));
        if let Some(film) = film {
            // Nobody is there to allow the camera.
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
        // A busy machine takes its time over what a test has a page do.
        let timeouts = json!({ "script": PATIENCE.as_millis() });
        let always = json!({ "goog:chromeOptions": options, "timeouts": timeouts });
        let wanted = json!({ "capabilities": { "alwaysMatch": always } });
        let session = self.ask("/session", Some(&wanted))?;
        let id = session["sessionId"].as_str().context("a session has an id")?;
        Ok(Window { driver: self, session: format!("/session/{id}") })
    }

    fn ask(&self, path: &str, body: Option<&Value>) -> Result<Value> {
        let url = format!("{}{path}", self.process.base);
        let mut answer = match body {
            Some(body) => self.agent.post(url).send_json(body)?,
            None => self.agent.get(url).call()?,
        };
        let said = answer.body_mut().with_config().limit(64 << 20).read_json::<Value>()?;
        ensure!(answer.status().is_success(), "the browser refuses: {}", said["value"]["message"]);
        Ok(said["value"].clone())
    }
}

impl Drop for Listening {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// One window, with a profile of its own.
#[derive(Debug)]
pub struct Window<'d> {
    driver: &'d Driver,
    session: String,
}

impl Window<'_> {
    fn ask(&self, path: &str, body: Option<&Value>) -> Result<Value> {
        self.driver.ask(&format!("{}{path}", self.session), body)
    }

    /// Has it keep passkeys, as a phone does whose owner always shows a finger.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn own_passkeys(&self) -> Result<()> {
        let device = json!({
            "protocol": "ctap2", "transport": "internal", "hasResidentKey": true, "hasUserVerification": true,
            "isUserConsenting": true, "isUserVerified": true,
        });
        self.ask("/webauthn/authenticator", Some(&device)).map(drop)
    }

    /// Says yes or no to what the browser would ask about this page.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn answers(&self, permission: &str, yes: bool) -> Result<()> {
        let state = if yes { "granted" } else { "denied" };
        let answer = json!({ "descriptor": { "name": permission }, "state": state });
        self.ask("/permissions", Some(&answer)).map(drop)
    }

    /// Goes to an address.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn go(&self, url: &str) -> Result<()> {
        self.ask("/url", Some(&json!({ "url": url }))).map(drop)
    }

    /// Loads the page again, and waits until it has come.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn reload(&self) -> Result<()> {
        self.ask("/refresh", Some(&json!({}))).map(drop)
    }

    /// From now on talks to the frame with that number; to the page itself for none.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn enter(&self, frame: Option<usize>) -> Result<()> {
        self.ask("/frame", Some(&json!({ "id": frame }))).map(drop)
    }

    /// Runs a script in the page.
    ///
    /// # Errors
    /// When the browser refuses or has gone.
    pub fn run(&self, script: &str) -> Result<Value> {
        self.ask("/execute/sync", Some(&json!({ "script": script, "args": [] })))
    }

    /// All text that a person reads.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn text(&self) -> Result<String> {
        // A page that loads itself anew has no body for a moment, or leaves before it has answered.
        match self.run("return document.body?.innerText") {
            Err(error) if is_left(&error) => Ok(String::new()),
            text => Ok(text?.as_str().unwrap_or_default().to_owned()),
        }
    }

    /// Waits until a person reads that.
    ///
    /// # Errors
    /// When it does not come.
    pub fn sees(&self, what: &str) -> Result<()> {
        self.until(|| Ok(self.text()?.contains(what)), what)
    }

    /// Waits until the wallet holds its owner's name card, which follows its first limit.
    ///
    /// # Errors
    /// When it does not arrive.
    pub fn has_name(&self) -> Result<()> {
        let name = "return import('/page/device.js').then(({ ask }) => ask('/v1/balance'))
            .then((it) => it.name, () => null)";
        self.until(|| Ok(self.run(name)?.is_string()), "its name card")
    }

    /// Waits for a button with that on it, and presses it; a key of a keypad has nothing else on it.
    ///
    /// # Errors
    /// When there is none.
    pub fn press(&self, what: &str) -> Result<()> {
        let what = quoted(what);
        let path = format!(
            "//button[normalize-space(.) = {what} or string-length({what}) > 1 and contains(normalize-space(.), {what})]"
        );
        self.act("xpath", &path, |element| {
            let aim = json!({ "script": AIM, "args": [{ ELEMENT: element }] });
            self.ask("/execute/sync", Some(&aim))?;
            let tapped = self.ask(&format!("/element/{element}/click"), Some(&json!({})));
            // Only a page that is being left cannot say it.
            let has_hit = self.run(HAS_HIT).map_or(true, |hit| hit != false);
            tapped.map(|_| has_hit)
        })
    }

    /// Types into what a selector finds.
    ///
    /// # Errors
    /// When there is nothing.
    pub fn write(&self, selector: &str, text: &str) -> Result<()> {
        self.act("css selector", selector, |element| {
            let typed = json!({ "text": text });
            self.ask(&format!("/element/{element}/value"), Some(&typed)).map(|_| true)
        })
    }

    /// Does something to an element, and again if the page has moved it or put another one in its place meanwhile.
    fn act(&self, using: &str, what: &str, how: impl Fn(&str) -> Result<bool>) -> Result<()> {
        let act = || match how(&self.find(using, what)?) {
            Err(error) if is_gone(&error) => Ok(false),
            done => done,
        };
        self.until(act, what)
    }

    /// Opens another tab of the same browser, and goes on there. Returns both: this one and the new one.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn tab(&self) -> Result<[String; 2]> {
        let before = self.ask("/window", None)?;
        let opened = self.ask("/window/new", Some(&json!({ "type": "tab" })))?;
        let both =
            [&before, &opened["handle"]].map(|it| it.as_str().unwrap_or_default().to_owned());
        self.switch(&both[1])?;
        Ok(both)
    }

    /// Goes on in that tab, which people see from now on.
    ///
    /// # Errors
    /// See [`Window::run`].
    pub fn switch(&self, tab: &str) -> Result<()> {
        self.ask("/window", Some(&json!({ "handle": tab })))?;
        self.command("Page.bringToFront", &json!({}))
    }

    /// Has the browser do what only it can, by the protocol of its own tools.
    ///
    /// # Errors
    /// When it refuses.
    pub fn command(&self, name: &str, parts: &Value) -> Result<()> {
        self.ask("/goog/cdp/execute", Some(&json!({ "cmd": name, "params": parts }))).map(drop)
    }

    /// Takes a picture of what a selector finds, or of the window.
    ///
    /// # Errors
    /// When it cannot be taken or written.
    pub fn picture(&self, selector: Option<&str>, file: &Path) -> Result<()> {
        let path = match selector {
            Some(selector) => {
                format!("/element/{}/screenshot", self.find("css selector", selector)?)
            }
            None => "/screenshot".to_owned(),
        };
        let taken = self.ask(&path, None)?;
        let png = BASE64.decode(taken.as_str().unwrap_or_default().as_bytes())?;
        fs::write(file, png).with_context(|| format!("cannot write {}", file.display()))
    }

    fn find(&self, using: &str, what: &str) -> Result<String> {
        let wanted = json!({ "using": using, "value": what });
        let mut found = None;
        self.until(
            || {
                let all = self.ask("/elements", Some(&wanted))?;
                found = all[0][ELEMENT].as_str().map(str::to_owned);
                Ok(found.is_some())
            },
            what,
        )?;
        found.with_context(|| format!("no {what}"))
    }

    /// Waits until the page is as said.
    ///
    /// # Errors
    /// When that does not come.
    pub fn until(&self, mut holds: impl FnMut() -> Result<bool>, what: &str) -> Result<()> {
        let deadline = Instant::now() + PATIENCE / 10;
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

/// Whether a page had put something else in an element's place.
fn is_gone(error: &anyhow::Error) -> bool {
    let said = error.to_string();
    ["stale element", "element not interactable", "click intercepted"]
        .iter()
        .any(|it| said.contains(it))
}

/// Whether another page came while this one was asked.
fn is_left(error: &anyhow::Error) -> bool {
    let said = error.to_string();
    ["navigat", "unloaded", "execution context"].iter().any(|it| said.contains(it))
}

/// A text as XPath has it.
fn quoted(text: &str) -> String {
    let parts: Vec<String> = text.split('\'').map(|part| format!("'{part}'")).collect();
    if parts.len() == 1 { parts.concat() } else { format!("concat({})", parts.join(", \"'\", ")) }
}

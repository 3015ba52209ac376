//! Tests the merchant tooling against a sandbox: the guide's commands, the API explorer at `/docs`
//! and the example shops. Also tests that a device follows the sandbox's clock.

use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::town::expect::wait_until;
use hundi_testnet::town::paths::{self, Binaries};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use tempfile::TempDir;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
/// Timeout for an expected line of a program's output. Long enough to generate and type-check an
/// API client on a busy machine.
const LINE_TIMEOUT: Duration = Duration::from_secs(400);

/// A program and its output. Dropping it kills the program and its children.
struct Program {
    child: Child,
    lines: Receiver<String>,
    output: Vec<String>,
}

impl Program {
    fn start(command: &mut Command) -> Self {
        command.env("no_proxy", "127.0.0.1").process_group(0);
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
        let (stdout, (sender, lines)) = (BufReader::new(child.stdout.take().unwrap()), channel());
        std::thread::spawn(move || {
            stdout.lines().map_while(Result::ok).try_for_each(|it| sender.send(it))
        });
        Self { child, lines, output: Vec::new() }
    }

    /// Returns the first line that contains `text`, waiting for it if necessary.
    fn line(&mut self, text: &str) -> String {
        loop {
            if let Some(line) = self.output.iter().find(|it| it.contains(text)) {
                return line.clone();
            }
            let line = self
                .lines
                .recv_timeout(LINE_TIMEOUT)
                .unwrap_or_else(|_| panic!("no {text:?} in {:#?}", self.output));
            self.output.push(line);
        }
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        drop((kill_process_group(Pid::from_child(&self.child), Signal::KILL), self.child.wait()));
    }
}

struct Sandbox {
    _program: Program,
    ready: Value,
    dir: TempDir,
}

impl Sandbox {
    fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut command = Command::new(Binaries::find().unwrap().gateway);
        command.args(["--json", "sandbox", "--public", "127.0.0.1:0"]).env("TMPDIR", dir.path());
        let mut program = Program::start(command.stderr(Stdio::null()));
        let ready = serde_json::from_str(&program.line("api_key")).unwrap();
        Self { _program: program, ready, dir }
    }

    fn field(&self, name: &str) -> &str {
        self.ready[name].as_str().unwrap()
    }

    /// Calls the customer API as the merchant. A body makes the request a POST.
    fn api(&self, path: &str, body: Option<Value>) -> Value {
        let (url, token) =
            (format!("{}{path}", self.field("url")), format!("Bearer {}", self.field("api_key")));
        let response = match body {
            None => agent().get(url).header("authorization", token).call(),
            Some(body) => agent()
                .post(url)
                .header("authorization", token)
                .content_type("application/json")
                .send(body.to_string()),
        };
        let (head, body) = response.unwrap().into_parts();
        let body: Value = serde_json::from_reader(body.into_reader()).unwrap();
        assert_eq!(head.status, 200, "{path}: {body}");
        body
    }
}

fn agent() -> ureq::Agent {
    ureq::Agent::config_builder()
        .proxy(None)
        .max_redirects(0)
        .http_status_as_error(false)
        .build()
        .new_agent()
}

#[test]
#[ignore = "quick: needs shell-tools"]
fn commands_in_merchant_guide_run_through_to_refund() {
    let guide = std::fs::read_to_string(format!("{ROOT}/docs/guides/merchants.md")).unwrap();
    let mut blocks = guide.split("```sh\n").skip(1).map(|it| it.split("```").next().unwrap());
    assert_eq!(blocks.next(), Some("hundi-gateway sandbox\n"));
    let sandbox = Sandbox::start();
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port().to_string();
    // Unlike a person following the guide, the script must wait for the webhook receiver to start.
    let await_receiver = "\nEND\nuntil curl -so /dev/null -d unsigned 127.0.0.1:4242; do kill -0 $!; sleep 0.1; done\n";
    let script = blocks
        .collect::<String>()
        .replace("\nEND\n", await_receiver)
        .replace("4242", &port)
        .replace("http://127.0.0.1:8000", sandbox.field("url"));
    let script = format!("{script}{} --silent\necho finished", sandbox.field("first_request"));
    let mut shell = Program::start(Command::new("bash").args(["-euo", "pipefail", "-c", &script]));
    assert!(shell.child.wait().unwrap().success());
    shell.line("finished");
    let orders = sandbox.api("/v1/orders", None);
    let statuses = [0, 1, 2, 3].map(|at| &orders["orders"][at]["status"]);
    assert_eq!(statuses, ["open", "paid", "paid", "refunded"], "{:#?}", shell.output);
    shell.line("verified order.paid");
    shell.line("verified order.refunded");
}

#[test]
#[ignore = "browser: needs chromium"]
fn api_explorer_creates_order_without_external_resources() {
    let (sandbox, driver) = (Sandbox::start(), Driver::start().unwrap());
    let window = driver.open((1_100, 900), false).unwrap();
    let source = "window.blocked = []; addEventListener('securitypolicyviolation', (it) => blocked.push(it.blockedURI))";
    window.command("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": source })).unwrap();
    window.go(&format!("{}/docs", sandbox.field("url"))).unwrap();
    window.press("Create an order").unwrap();
    window.press("Execute").unwrap();
    window.sees(&format!("{}/checkout/", sandbox.field("url"))).unwrap();
    save_screenshot(&window, "explorer");
    assert_eq!(
        window.run("return document.querySelector('[data-tag]').dataset.tag").unwrap(),
        "Orders"
    );
    let foreign = "return performance.getEntriesByType('resource').map((it) => it.name)
        .filter((it) => new URL(it).origin !== origin).concat(blocked)";
    assert_eq!(window.run(foreign).unwrap(), json!([]));
}

fn buy_and_refund_in_the_example_shop(language: &str) {
    let sandbox = Sandbox::start();
    let mut command = Command::new("bash");
    command
        .arg(format!("{ROOT}/settlement-gateway/clients/check.sh"))
        .arg(language)
        .arg(sandbox.dir.path());
    command.envs([
        ("HUNDI_URL", sandbox.field("url")),
        ("HUNDI_KEY", sandbox.field("api_key")),
        ("PORT", "0"),
    ]);
    let mut shop = Program::start(command.env("TOOLS", paths::tools().unwrap()));
    let url = shop.line("The shop is open").rsplit(' ').next().unwrap().to_owned();
    let page = |path: &str| {
        agent().get(format!("{url}{path}")).call().unwrap().body_mut().read_to_string().unwrap()
    };
    let submit = |path: &str, id: &str| {
        agent().post(format!("{url}{path}")).send_form([("id", id)]).unwrap()
    };

    let storefront = page("/");
    let cart = storefront.split("value=\"").nth(1).unwrap().split('"').next().unwrap();
    let buy = || submit("/buy", cart).headers()["location"].to_str().unwrap().to_owned();
    let checkout = buy();
    assert_eq!(buy(), checkout, "a double click creates one order");
    let id = checkout.strip_prefix(&format!("{}/checkout/", sandbox.field("url"))).unwrap();
    let thanks = format!("/thanks?order_id={id}");
    assert!(page(&thanks).contains("is open"));
    let error = submit("/refund", id).body_mut().read_to_string().unwrap();
    assert!(error.contains("order-unpaid: "), "{error}");

    let badly_signed = agent()
        .post(format!("{url}/webhook"))
        .header("webhook-id", "1")
        .header("webhook-timestamp", std::time::UNIX_EPOCH.elapsed().unwrap().as_secs())
        .header("webhook-signature", "v1,AAAA");
    assert_eq!(
        badly_signed.send(json!({ "type": "order.paid", "id": id }).to_string()).unwrap().status(),
        400
    );

    sandbox.api(&format!("/v1/sandbox/orders/{id}/pay"), Some(json!({ "payer": "success" })));
    shop.line(&format!("ship {id}"));
    assert!(page(&thanks).contains("is paid"));
    let webhooks = sandbox.api("/v1/webhooks", None);
    let webhook = webhooks["webhooks"][0]["id"].as_str().unwrap();
    sandbox.api(&format!("/v1/webhooks/{webhook}/replay"), Some(json!({ "after": "0" })));
    shop.line(&format!("duplicate order.paid {id}"));

    assert_eq!([0; 2].map(|_| submit("/refund", id).status().as_u16()), [303; 2]);
    shop.line(&format!("order.refunded {id}"));
    let order = sandbox.api(&format!("/v1/orders/{id}"), None);
    assert_eq!(order["status"], "refunded");
    assert_eq!(order["metadata"], json!({ "sku": "assam-250g" }));
    assert_eq!(shop.output.iter().filter(|it| it.starts_with("ship")).count(), 1);
}

#[test]
#[ignore = "clients: needs python-client, script-linters"]
fn python_example_shop_ships_order_once_and_refunds() {
    buy_and_refund_in_the_example_shop("python");
}

#[test]
#[ignore = "clients: needs typescript-client, script-linters"]
fn typescript_example_shop_ships_order_once_and_refunds() {
    buy_and_refund_in_the_example_shop("typescript");
}

#[test]
fn connected_device_follows_advanced_sandbox_clock() {
    let (sandbox, binaries) = (Sandbox::start(), Binaries::find().unwrap());
    let output = |command: &mut Command| {
        String::from_utf8(command.env("no_proxy", "127.0.0.1").output().unwrap().stdout).unwrap()
    };
    let bank = |words: &[&str]| -> Value {
        let mut command = Command::new(&binaries.gateway);
        command.args(["--json", "--dir", sandbox.field("dir")]).args(words);
        serde_json::from_str(&output(&mut command)).unwrap()
    };
    let device = |words: &[&str]| {
        let mut command = Command::new(&binaries.hundi);
        command.arg("--dir").arg(sandbox.dir.path().join("asha")).args(words);
        command
    };
    let await_limit = |after: u64| {
        let look = || Ok(output(&mut device(&["--json", "balance"])));
        let (took, seen) = wait_until(look, |text: &String| {
            let balance: Value = serde_json::from_str(text).unwrap_or_default();
            balance["expiry"].as_u64() > Some(after)
                && balance["can_pay_now_minor"].as_u64() > Some(0)
        })
        .unwrap();
        assert!(took.is_some(), "{seen}");
    };
    let invited =
        bank(&["invite", "Asha", "--limit", "500", "--fund", "2000", "--currency", "INR"]);
    let joined = output(&mut device(&["join", invited["url"].as_str().unwrap()]));
    let digits = joined.lines().find_map(|it| it.split_once("your bank: ")).unwrap().1;
    let (first, second) = digits.split_once(' ').unwrap();
    bank(&["confirm", first, second]);
    let _daemon = Program::start(
        device(&["run", "--listen", "127.0.0.1:0", "--no-mdns"]).stderr(Stdio::null()),
    );
    await_limit(0);

    await_limit(bank(&["advance-clock", "4d"])["time"].as_u64().unwrap());
    // A grant lasts three days. By the system clock, this one has seven left.
    let look = || Ok(output(&mut device(&["balance"])));
    let is_corrected = |it: &String| it.contains("another 2 days") || it.contains("another 3 days");
    let (took, seen) = wait_until(look, is_corrected).unwrap();
    assert!(took.is_some(), "{seen}");
}

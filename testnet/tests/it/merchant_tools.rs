//! Tests the merchant tooling against a sandbox: the guide's commands, the API explorer at `/docs`
//! and the example shops. Also tests that a device follows the sandbox's clock.

use crate::phones::save_screenshot;
use hundi_kit::http::{Http, agent};
use hundi_kit::wait::until;
use hundi_kit::{Node, Program, Sandbox, own_address};
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::town::expect::wait_until;
use hundi_testnet::town::paths::{self, Binaries};
use serde_json::{Value, json};
use std::process::{Command, Stdio};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

fn start_sandbox() -> Sandbox {
    Sandbox::start(&Binaries::find().unwrap().gateway, &[]).unwrap()
}

fn start(command: &mut Command) -> Program {
    Program::start(command.env("no_proxy", "127.0.0.1").stdin(Stdio::null())).unwrap()
}

/// Calls the customer API as the merchant. A body makes the request a POST.
fn call(sandbox: &Sandbox, path: &str, body: Option<Value>) -> Value {
    let merchant = Http::new(sandbox.field("url")).with_token(sandbox.field("api_key"));
    merchant.call(path, body.as_ref()).unwrap()
}

#[test]
#[ignore = "quick: needs shell-tools"]
fn commands_in_merchant_guide_run_through_to_refund() {
    let guide = std::fs::read_to_string(format!("{ROOT}/docs/guides/merchants.md")).unwrap();
    let mut blocks = guide.split("```sh\n").skip(1).map(|it| it.split("```").next().unwrap());
    assert_eq!(blocks.next(), Some("hundi-gateway sandbox\n"));
    let sandbox = start_sandbox();
    let port = own_address().port().to_string();
    // Unlike a person following the guide, the script must wait for the webhook receiver to start.
    let await_receiver = "\nEND\nuntil curl -so /dev/null -d unsigned 127.0.0.1:4242; do kill -0 $!; sleep 0.1; done\n";
    let script = blocks
        .collect::<String>()
        .replace("\nEND\n", await_receiver)
        .replace("4242", &port)
        .replace("http://127.0.0.1:8000", sandbox.field("url"));
    let script = format!("{script}{} --silent\necho finished", sandbox.field("first_request"));
    let mut shell = start(Command::new("bash").args(["-euo", "pipefail", "-c", &script]));
    assert!(shell.child.wait().unwrap().success());
    shell.line("finished").unwrap();
    let orders = call(&sandbox, "/v1/orders", None);
    let statuses = [0, 1, 2, 3].map(|at| &orders["orders"][at]["status"]);
    assert_eq!(statuses, ["open", "paid", "paid", "refunded"], "{:#?}", shell.output);
    shell.line("verified order.paid").unwrap();
    shell.line("verified order.refunded").unwrap();
}

#[test]
#[ignore = "browser: needs chromium"]
fn api_explorer_creates_order_without_external_resources() {
    let (sandbox, driver) = (start_sandbox(), Driver::start().unwrap());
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
    let sandbox = start_sandbox();
    let mut command = Command::new("bash");
    command
        .arg(format!("{ROOT}/settlement-gateway/clients/check.sh"))
        .arg(language)
        .arg(sandbox.temporary.path());
    command.envs([
        ("HUNDI_URL", sandbox.field("url")),
        ("HUNDI_KEY", sandbox.field("api_key")),
        ("PORT", "0"),
    ]);
    let mut shop = start(command.env("TOOLS", paths::tools().unwrap()));
    let url = shop.line("The shop is open").unwrap().rsplit(' ').next().unwrap().to_owned();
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

    call(&sandbox, &format!("/v1/sandbox/orders/{id}/pay"), Some(json!({ "payer": "success" })));
    shop.line(&format!("ship {id}")).unwrap();
    assert!(page(&thanks).contains("is paid"));
    let webhooks = call(&sandbox, "/v1/webhooks", None);
    let webhook = webhooks["webhooks"][0]["id"].as_str().unwrap();
    call(&sandbox, &format!("/v1/webhooks/{webhook}/replay"), Some(json!({ "after": "0" })));
    shop.line(&format!("duplicate order.paid {id}")).unwrap();

    assert_eq!([0; 2].map(|_| submit("/refund", id).status().as_u16()), [303; 2]);
    shop.line(&format!("order.refunded {id}")).unwrap();
    let order = call(&sandbox, &format!("/v1/orders/{id}"), None);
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
    let sandbox = start_sandbox();
    let bank = |words: &[&str]| sandbox.node.run(words).unwrap();
    let device = Node::device(sandbox.temporary.path().join("asha")).unwrap();
    let await_limit = |after: u64| {
        until("a new limit", || {
            let balance = device.run(&["balance"]).unwrap();
            balance["expiry"].as_u64() > Some(after)
                && balance["can_pay_now_minor"].as_u64() > Some(0)
        });
    };
    let invited =
        bank(&["invite", "Asha", "--limit", "500", "--fund", "2000", "--currency", "INR"]);
    let joined = device.print(&["join", invited["url"].as_str().unwrap()]).unwrap();
    let digits = joined.lines().find_map(|it| it.split_once("your bank: ")).unwrap().1;
    let (first, second) = digits.split_once(' ').unwrap();
    bank(&["confirm", first, second]);
    let _daemon = device.start(&[]).unwrap();
    await_limit(0);

    await_limit(bank(&["advance-clock", "4d"])["time"].as_u64().unwrap());
    // A grant lasts three days. By the system clock, this one has seven left.
    let is_corrected = |it: &String| it.contains("another 2 days") || it.contains("another 3 days");
    let (took, seen) = wait_until(|| device.print(&["balance"]), is_corrected).unwrap();
    assert!(took.is_some(), "{seen}");
}

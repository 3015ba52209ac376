//! Pipes `events --follow` through `docs/deploy/to-broker.py` into real RabbitMQ and NATS servers,
//! and kills each broker mid-stream. `testnet/test.sh --strict` installs the brokers and their
//! Python clients.

use crate::command_line::{self, command, connect, spawn};
use crate::events::{all, text};
use crate::gateway::open;
use hundi_kit::Program;
use hundi_kit::wait::wait_for;
use std::path::Path;
use std::process::{Command, Stdio};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/deploy/to-broker.py");
const CLIENTS: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/../tools/broker-clients");

/// Python scripts that create the queue or stream if it is missing, and print its messages.
const RABBITMQ: &str = "import sys, pika
channel = pika.BlockingConnection(pika.URLParameters(sys.argv[1])).channel()
for _ in range(channel.queue_declare('hundi', durable=True).method.message_count):
    print(channel.basic_get('hundi')[2].decode())";
const NATS: &str = "import sys, asyncio, nats
async def main():
    stream = (await nats.connect(sys.argv[1], reconnect_time_wait=0.1)).jetstream(timeout=600)
    for at in range((await stream.add_stream(name='hundi')).state.messages):
        print((await stream.get_msg('hundi', at + 1)).data.decode())
asyncio.run(main())";

fn start_server(command: &mut Command) -> Program {
    Program::start(command.stdin(Stdio::null()).stderr(Stdio::null())).unwrap()
}

fn free_ports<const N: usize>() -> [String; N] {
    std::array::from_fn(|_| command_line::unused().replace("127.0.0.1:", ""))
}

fn nothing_is_lost(scratch: &Path, url: &str, client: &str, start: impl Fn() -> Program) {
    let ask = || {
        let said = Command::new("python3")
            .args(["-c", client, url])
            .env("PYTHONPATH", CLIENTS)
            .output()
            .unwrap();
        said.status.success().then(|| String::from_utf8(said.stdout).unwrap())
    };
    // The broker exits if its port or node name is still in use, so restart it until it responds.
    let ready = || {
        let mut server = start();
        wait_for("the broker answers", || {
            if server.child.try_wait().unwrap().is_some() {
                server = start();
            }
            ask()
        });
        server
    };
    let (server, dir, cursor) = (ready(), scratch.join("bank"), scratch.join("cursor"));
    command_line::init(&dir);
    let _gateway = spawn(&dir);
    let bank = connect(&dir);
    let [(mut payer, _), (payee, _)] =
        [11, 12].map(|seed| open(&bank, "Ravi", seed, 10_000, 5_000));
    let mut pay = || bank.submit(&(0..100).map(|_| payer.pay(&payee, 1).item).collect::<Vec<_>>());
    let pipe = format!("python3 '{SCRIPT}' {url} hundi");
    let mut follower = command(
        &dir,
        &["events", "--follow", "--cursor", cursor.to_str().unwrap(), "--pipe", &pipe],
    );
    let _follower = start_server(follower.env("PYTHONPATH", CLIENTS));
    let sequence = |cursor: &str| cursor.split('-').next().unwrap().parse::<u64>().unwrap();
    let has_all = || {
        let events = all(&bank, "0", 1_000);
        let last = sequence(text(&events[events.len() - 1]["cursor"]));
        wait_for("all is handed on", || {
            std::fs::read_to_string(&cursor).ok().filter(|it| sequence(it) >= last)
        });
        events
    };
    // Kill the broker just after it confirms events, and produce more events while it is down.
    pay();
    has_all();
    pay();
    drop(server);
    pay();
    let _server = ready();
    let events = has_all();
    let mut got = Vec::new();
    for line in wait_for("the broker is read", ask).lines() {
        let event: serde_json::Value = serde_json::from_str(line).unwrap();
        if !got.contains(&event) {
            got.push(event);
        }
    }
    assert!(events.len() > 300 && got.starts_with(&events), "{} of {}", got.len(), events.len());
}

#[test]
#[ignore = "brokers: needs brokers"]
fn nats_receives_every_event_despite_broker_crash() {
    let (dir, [port]) = (tempfile::tempdir().unwrap(), free_ports());
    let args = ["-a", "127.0.0.1", "-p", &port, "-js", "-sd"];
    let start = || start_server(Command::new("/usr/sbin/nats-server").args(args).arg(dir.path()));
    nothing_is_lost(dir.path(), &format!("nats://127.0.0.1:{port}"), NATS, start);
}

#[test]
#[ignore = "brokers: needs brokers"]
fn rabbitmq_receives_every_event_despite_broker_crash() {
    let (dir, [port, of_erlang, of_names]) = (tempfile::tempdir().unwrap(), free_ports());
    let _names =
        start_server(Command::new("epmd").args(["-address", "127.0.0.1", "-port", &of_names]));
    let start = || {
        let mut server = Command::new("/usr/lib/rabbitmq/bin/rabbitmq-server");
        server
            .env("HOME", dir.path())
            .env("ERL_EPMD_PORT", &of_names)
            .env("ERL_EPMD_ADDRESS", "127.0.0.1");
        for name in
            ["MNESIA_BASE", "LOG_BASE", "ENABLED_PLUGINS_FILE", "CONFIG_FILE", "CONF_ENV_FILE"]
        {
            server.env(format!("RABBITMQ_{name}"), dir.path().join(name));
        }
        let erlang = "+S 1 +sbwt none -kernel inet_dist_use_interface {127,0,0,1}";
        let settings = [
            ("NODENAME", "hundi@localhost"),
            ("NODE_IP_ADDRESS", "127.0.0.1"),
            ("NODE_PORT", &port),
            ("DIST_PORT", &of_erlang),
            ("SERVER_ADDITIONAL_ERL_ARGS", erlang),
        ];
        start_server(server.envs(settings.map(|(name, value)| (format!("RABBITMQ_{name}"), value))))
    };
    nothing_is_lost(dir.path(), &format!("amqp://127.0.0.1:{port}"), RABBITMQ, start);
}

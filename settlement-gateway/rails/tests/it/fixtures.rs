//! Clients, requests and a server with canned replies.

use hundi_rails::simulator::{Provider, Simulator, Webhook};
use hundi_rails::{
    Adapter, CallError, Connector, Destination, Direction, Endpoint, Flutterwave, Lookup, Money,
    Report, Request, Secret, Vtpass, WebhookError,
};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;

/// 23:30 UTC on 31 December 2025, which is already January in Lagos.
pub(crate) const NOW: u64 = 1_767_223_800;

pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) fn endpoint(url: &str) -> Endpoint {
    Endpoint { url: url.to_owned(), timeout: PATIENCE, authorities: Vec::new() }
}

pub(crate) fn secret(text: &str) -> Secret {
    Secret::new(text.to_owned())
}

pub(crate) fn naira(minor: u64) -> Money {
    Money { currency: "NGN".to_owned(), minor }
}

pub(crate) fn client(provider: Provider, url: &str, key: &str, hook: &str) -> Box<dyn Adapter> {
    let (endpoint, key, hook) = (endpoint(url), secret(key), secret(hook));
    match provider {
        Provider::Flutterwave => Box::new(Flutterwave::new(endpoint, key, hook)),
        Provider::Vtpass => Box::new(Vtpass::new(endpoint, key.clone(), key.clone(), key, hook)),
        Provider::Connector => Box::new(Connector::new(endpoint, key, hook)),
        Provider::Twilio => unreachable!("Twilio makes no payments"),
    }
}

pub(crate) fn adapter(provider: Provider, url: &str) -> Box<dyn Adapter> {
    client(provider, url, Simulator::API_KEY, Simulator::WEBHOOK_SECRET)
}

pub(crate) fn start(provider: Provider) -> (Simulator, Box<dyn Adapter>) {
    let simulator = Simulator::start(provider).unwrap();
    simulator.set_clock(|| NOW);
    let adapter = adapter(provider, &simulator.url());
    (simulator, adapter)
}

pub(crate) fn payout(provider: Provider, reference: &str, minor: u64) -> Request {
    let destination = match provider {
        Provider::Vtpass => Destination::Phone {
            service: "mtn".into(),
            phone: "+2348011111111".into(),
            product: None,
        },
        Provider::Connector => Destination::Merchant {
            scheme: "duitnow".into(),
            id: "M123".into(),
            name: "Kedai Ali".into(),
            code: "000201".into(),
        },
        _ => Destination::BankAccount { bank: "044".into(), account: "0690000031".into() },
    };
    let (reference, narration) = (reference.to_owned(), "Test".to_owned());
    Request { reference, amount: naira(minor), destination, narration }
}

pub(crate) fn query(
    adapter: &dyn Adapter,
    reference: &str,
    direction: Direction,
) -> Result<Option<Report>, CallError> {
    adapter.query(&Lookup { reference: reference.to_owned(), direction })
}

/// Verifies a webhook as the gateway does, with the query's `token` as a header.
pub(crate) fn verify(
    adapter: &dyn Adapter,
    webhook: &Webhook,
) -> Result<Option<String>, WebhookError> {
    let header = |name: &str| match name {
        "token" => webhook.query.strip_prefix("token=").map(str::to_owned),
        _ => webhook.headers.iter().find(|it| it.0 == name).map(|it| it.1.clone()),
    };
    adapter.verify_webhook(&header, &webhook.body)
}

/// Starts a server that sends each of `replies` in turn. Returns its URL and a channel of the
/// requests received. Status 0 closes the connection instead.
pub(crate) fn canned(replies: &[(u16, &str)]) -> (String, Receiver<Webhook>) {
    canned_with("location: /elsewhere", replies)
}

/// Like [`canned`], with this header line in each reply.
pub(crate) fn canned_with(
    header: &'static str,
    replies: &[(u16, &str)],
) -> (String, Receiver<Webhook>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let replies: Vec<_> = replies.iter().map(|(status, it)| (*status, (*it).to_owned())).collect();
    let (sender, receiver) = sync_channel(replies.len());
    std::thread::spawn(move || {
        for (status, body) in replies {
            let mut stream = BufReader::new(listener.accept().unwrap().0);
            drop(sender.send(read_request(&mut stream)));
            let head = format!("connection: close\r\n{header}\r\ncontent-length");
            let reply = format!("HTTP/1.1 {status} Reply\r\n{head}: {}\r\n\r\n{body}", body.len());
            if status != 0 {
                drop(stream.get_mut().write_all(reply.as_bytes()));
            }
        }
    });
    (url, receiver)
}

fn read_request(stream: &mut impl BufRead) -> Webhook {
    let mut lines = stream.by_ref().lines().map(Result::unwrap).take_while(|it| !it.is_empty());
    let target = lines.next().unwrap().split(' ').nth(1).unwrap().to_owned();
    let split = |line: String| line.split_once(": ").map(|(a, b)| (a.to_lowercase(), b.to_owned()));
    let headers: Vec<_> = lines.filter_map(split).collect();
    let length = headers.iter().find(|it| it.0 == "content-length");
    let mut body = vec![0; length.map_or(0, |it| it.1.parse().unwrap())];
    stream.read_exact(&mut body).unwrap();
    Webhook { query: target.split_once('?').unwrap_or_default().1.to_owned(), headers, body }
}

//! A minimal connector in front of one savings account, with one chosen fault.

use axum::body::Bytes;
use axum::http::{Method, StatusCode, Uri};
use hundi_rails::simulator::Simulator;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use tokio::runtime::Runtime;
use tokio::sync::Barrier;

pub const NUMBER: &str = "100001";
const OPENING_MINOR: i64 = 500_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// No fault: a customer takes money from savings during each request.
    Busy,
    /// No fault: this optional route is absent.
    Lacks(&'static str),
    /// Routes with this prefix answer with status 500.
    Breaks(&'static str),
    RefusesKey,
    ListsNoDirection,
    FindsAnyAccount,
    InactiveAccount,
    AlwaysCredits,
    RecordsMajorUnits,
    NamesPayee,
    StaysPending,
    PaysRepeat,
    PaysRepeatUnrecorded,
    PaysChangedRepeat,
    RejectsChangedRepeat,
    /// Looks a transfer out up, and stores it only after a pause.
    Races,
    ListsOnlyIn,
    AllowsOverdraft,
    OverdraftBlamesBank,
    ForgetsRejection,
}

struct Books {
    fault: Fault,
    savings: i64,
    clearing: i64,
    rows: Vec<Value>,
}

pub struct Connector {
    /// A rails file with this connector as the rail `core`.
    pub rails: String,
    books: Arc<Mutex<Books>>,
    _runtime: Runtime,
}

impl Connector {
    pub fn start(fault: Fault) -> Self {
        let mut books = Books { fault, savings: OPENING_MINOR, clearing: 0, rows: Vec::new() };
        books.add_customers_transfer();
        let (books, runtime) = (Arc::new(Mutex::new(books)), Runtime::new().unwrap());
        let (shared, race) = (Arc::clone(&books), Arc::new(Barrier::new(4)));
        let serve = move |method: Method, uri: Uri, body: Bytes| async move {
            let body: Value = serde_json::from_slice(&body).unwrap_or_default();
            let reference = uri.path().trim_start_matches("/payments/");
            let earlier = shared.lock().unwrap().find(reference);
            if fault == Fault::Races && body["direction"] == "out" {
                race.wait().await;
            }
            let mut books = shared.lock().unwrap();
            let earlier = if fault == Fault::Races { earlier } else { books.find(reference) };
            let (status, reply) = match method {
                Method::PUT => books.put(reference, &body, earlier),
                _ => books.get(&uri, earlier),
            };
            (StatusCode::from_u16(status).unwrap(), reply.to_string())
        };
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let rails = format!(
            "[[rails]]\nname = 'core'\nprovider = 'connector'\nurl = 'http://{}'\napi_key = 'hunter2'\n\
             webhook_secret = {:?}\ntimeout_s = 500\ntariffs = [{{ service = 'savings', currency = 'INR' }}]\n",
            listener.local_addr().unwrap(),
            Simulator::WEBHOOK_SECRET,
        );
        runtime.spawn(axum::serve(listener, axum::Router::new().fallback(serve)).into_future());
        Self { rails, books, _runtime: runtime }
    }

    /// Returns by how much the savings account has changed.
    pub fn change(&self) -> i64 {
        self.books.lock().unwrap().savings - OPENING_MINOR
    }
}

impl Books {
    fn find(&self, reference: &str) -> Option<Value> {
        self.rows.iter().find(|it| it["reference"] == reference).cloned()
    }

    fn record(&mut self, reference: &str, status: &str, direction: &str, minor: i64) -> Value {
        let row = json!({
            "reference": reference, "id": format!("T{}", self.rows.len()), "status": status,
            "amount_minor": if self.fault == Fault::RecordsMajorUnits { minor / 100 } else { minor },
            "currency": "INR",
            "direction": (self.fault != Fault::ListsNoDirection).then_some(direction),
            "payee": (self.fault == Fault::NamesPayee && minor == 100).then_some("somebody"),
        });
        self.rows.push(row.clone());
        row
    }

    fn add_customers_transfer(&mut self) {
        self.clearing += 7_000;
        self.record(&format!("customer-{}", self.rows.len()), "succeeded", "in", 7_000);
    }

    fn get(&self, uri: &Uri, payment: Option<Value>) -> (u16, Value) {
        let (fault, path) = (self.fault, uri.path());
        let is_known = uri.query().is_some_and(|it| it.ends_with(NUMBER));
        let is_listed = |it: &&Value| fault != Fault::ListsOnlyIn || it["direction"] == "in";
        match path {
            _ if fault == Fault::RefusesKey => (401, json!({ "error": "unauthorized" })),
            _ if matches!(fault, Fault::Breaks(it) if path.starts_with(it)) => (500, json!({})),
            _ if matches!(fault, Fault::Lacks(it) if path == it) => (404, json!({})),
            "/payments" => {
                (200, json!({ "payments": Vec::from_iter(self.rows.iter().filter(is_listed)) }))
            }
            "/banks" => (200, json!({ "banks": [] })),
            "/clearing-balance" => {
                (200, json!({ "currency": "INR", "balance_minor": self.clearing }))
            }
            "/core-accounts" if is_known || fault == Fault::FindsAnyAccount => {
                let number = uri.query().unwrap().trim_start_matches("number=");
                let is_active = fault != Fault::InactiveAccount;
                (
                    200,
                    json!({ "id": "7", "number": number, "name": "Test", "currency": "INR", "is_active": is_active }),
                )
            }
            "/core-accounts" => (404, json!({ "error": "unknown_account" })),
            _ => {
                let reference = path.trim_start_matches("/payments/");
                let unknown = json!({ "error": "unknown_payment", "reference": reference });
                payment.map_or((404, unknown), |it| (200, it))
            }
        }
    }

    fn put(&mut self, reference: &str, body: &Value, earlier: Option<Value>) -> (u16, Value) {
        let (fault, minor) = (self.fault, body["amount_minor"].as_i64().unwrap());
        let error = |code: &str| json!({ "error": code, "reference": reference, "message": "No" });
        if fault == Fault::Busy {
            self.add_customers_transfer();
        }
        if let Some(row) = &earlier {
            match (fault, row["amount_minor"] == minor) {
                _ if row["status"] == "failed" => return (422, error("rejected")),
                (Fault::PaysRepeat | Fault::PaysRepeatUnrecorded, true) => {}
                (Fault::PaysChangedRepeat, false) => {}
                (Fault::RejectsChangedRepeat, false) => return (422, error("rejected")),
                (_, false) => return (409, error("conflict")),
                (_, true) => return (200, row.clone()),
            }
        }
        let is_in = body["direction"] == "in" && fault != Fault::AlwaysCredits;
        let (direction, taken) = if is_in { ("in", minor) } else { ("out", -minor) };
        if fault == Fault::StaysPending {
            return (201, self.record(reference, "pending", direction, minor));
        }
        if taken > self.savings && fault != Fault::AllowsOverdraft {
            if fault != Fault::ForgetsRejection {
                self.record(reference, "failed", direction, minor);
            }
            let blames_bank = fault == Fault::OverdraftBlamesBank;
            return (422, error(if blames_bank { "account_unavailable" } else { "rejected" }));
        }
        (self.savings, self.clearing) = (self.savings - taken, self.clearing + taken);
        match earlier.filter(|_| fault == Fault::PaysRepeatUnrecorded) {
            Some(row) => (200, row),
            None => (201, self.record(reference, "succeeded", direction, minor)),
        }
    }
}

//! The playground (`hundi-testnet try`): a web page with real wallets in two villages and a bank.
//! Its controls disconnect the bank, send a courier or clone a phone.

use crate::town::cover;
use crate::town::paths::Binaries;
use crate::town::process::run_json;
use crate::town::responses::History;
use crate::town::world::{CURRENCY, Place, World, own_address};
use anyhow::{Context, Result};
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use hundi_api::cover::CoverStatus;
use hundi_api::wallet::Balance;
use hundi_kit::staff;
use hundi_kit::wait::poll_until;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use tempfile::TempDir;
use tokio::net::TcpListener;

/// Names of the phones' owners, in device order.
const PEOPLE: [&str; 3] = ["Ravi's Tea", "Saraswati", "Meena's Fruit"];
/// Number of devices in the valley village, where the bank is. All later devices, including clones,
/// are in the hill village.
const IN_VALLEY: usize = 2;
/// Index of the phone that carries the remote village's payments to the bank (the courier).
const COURIER: usize = 2;
/// Device index of the hill village's hub (a local relay server), which comes after the phones. The
/// UI's phone numbering skips it.
const BOX: usize = PEOPLE.len();
const FUND_MINOR: u64 = 500_000;
const LIMIT_MINOR: u64 = 100_000;
/// The shop that starts without money, and has an advance to spend its takings.
const RAVI: usize = 0;
const ADVANCE_MINOR: u64 = 2 * LIMIT_MINOR;
/// The shops' devices, and their cover. A quarter of it guarantees one payer's whole limit.
const SHOPS: [usize; 2] = [RAVI, COURIER];
const COVER_MINOR: u64 = 4 * LIMIT_MINOR;
const VALLEY: Place = Place::At("valley");
const HILL: Place = Place::At("hill");

/// Content security policy: same-origin resources only, plus wallet frames from the loopback
/// address.
pub(crate) const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
    frame-src http://127.0.0.1:*; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// A running playground.
#[derive(Debug)]
pub struct Table {
    listener: TcpListener,
    address: SocketAddr,
    state: Arc<Mutex<PlaygroundState>>,
    _dir: TempDir,
}

/// The playground's processes and connectivity.
#[derive(Debug)]
struct PlaygroundState {
    world: World,
    /// The URL of the bank's public listener.
    bank_url: String,
    /// Account id and owner name for each phone, in device order.
    accounts: Vec<(String, String)>,
    bank: bool,
    /// Whether the two villages are connected.
    road: bool,
    courier: CourierLocation,
    story: Story,
}

/// Progress through the page's guided steps. It is kept here, so that a reload continues them.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
struct Story {
    /// Number of steps that are done.
    done: usize,
    /// Number of payments that Ravi had when the road was closed.
    before: usize,
    /// The same for Meena.
    #[serde(default)]
    supplied: usize,
}

/// Location of the phone that carries payments between the remote village and the bank.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
enum CourierLocation {
    Home,
    Road,
    Valley,
}

/// Converts a phone's index in the UI to a device index, skipping the village hub.
fn device_index(phone: usize) -> usize {
    phone.saturating_add(usize::from(phone >= BOX))
}

impl Table {
    /// Starts a gateway, three phones and a village hub, and binds the UI to a free loopback port.
    ///
    /// # Errors
    /// Fails if no port is free, a process does not start, or a setup request fails.
    pub async fn lay() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.context("no port is free")?;
        let address = listener.local_addr()?;
        let dir = tempfile::tempdir().context("cannot create a temporary directory")?;
        let root = dir.path().to_owned();
        let state =
            tokio::task::spawn_blocking(move || PlaygroundState::start(&root, address)).await??;
        Ok(Self { listener, address, state: Arc::new(Mutex::new(state)), _dir: dir })
    }

    /// Returns the URL of the playground's UI.
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Serves the UI and its control API until the future is dropped.
    ///
    /// # Errors
    /// Fails if the listener fails.
    pub async fn serve(self) -> Result<()> {
        let file = |kind: &'static str, text: &'static str| {
            get(move || async move {
                let headers = [
                    (header::CONTENT_TYPE, kind),
                    (header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY),
                ];
                (headers, text)
            })
        };
        let routes = Router::new()
            .route("/", file("text/html; charset=utf-8", include_str!("../page/table.html")))
            .route("/table.css", file("text/css", include_str!("../page/table.css")))
            .route("/table.js", file("text/javascript", include_str!("../page/table.js")))
            .route("/state", get(|state| handle_action(state, PlaygroundAction::GetState)))
            .route(
                "/open",
                post(|state, Json(PhoneSelector { phone })| {
                    handle_action(state, PlaygroundAction::Open(device_index(phone)))
                }),
            )
            .route(
                "/copy",
                post(|state, Json(PhoneSelector { phone })| {
                    handle_action(state, PlaygroundAction::Copy(device_index(phone)))
                }),
            )
            .route(
                "/phone",
                post(|state, Json(it): Json<Phone>| {
                    handle_action(state, PlaygroundAction::Phone(device_index(it.phone), it.on))
                }),
            )
            .route(
                "/bank",
                post(|state, Json(Switch { on })| handle_action(state, PlaygroundAction::Bank(on))),
            )
            .route(
                "/road",
                post(|state, Json(Switch { on })| handle_action(state, PlaygroundAction::Road(on))),
            )
            .route(
                "/courier",
                post(|state, Json(at)| handle_action(state, PlaygroundAction::Courier(at))),
            )
            .route(
                "/story",
                post(|state, Json(it)| handle_action(state, PlaygroundAction::Story(it))),
            )
            .with_state(Arc::clone(&self.state));
        axum::serve(self.listener, routes).await.context("the playground server stopped")
    }
}

/// Opens `url` in the default browser, if there is a graphical display.
pub fn show(url: &str) {
    if ["WAYLAND_DISPLAY", "DISPLAY"].iter().any(|it| std::env::var_os(it).is_some()) {
        let mut opener = Command::new("xdg-open");
        // Ignore failure: without `xdg-open`, the user can open the printed URL.
        drop(
            opener
                .arg(url)
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn(),
        );
    }
}

#[derive(Deserialize)]
struct PhoneSelector {
    phone: usize,
}

#[derive(Deserialize)]
struct Phone {
    phone: usize,
    on: bool,
}

#[derive(Deserialize)]
struct Switch {
    on: bool,
}

/// A user action in the playground.
enum PlaygroundAction {
    GetState,
    Open(usize),
    Copy(usize),
    Phone(usize, bool),
    Bank(bool),
    Road(bool),
    Courier(CourierLocation),
    Story(Story),
}

async fn handle_action(
    State(state): State<Arc<Mutex<PlaygroundState>>>,
    act: PlaygroundAction,
) -> Response {
    let done = tokio::task::spawn_blocking(move || {
        state.lock().unwrap_or_else(PoisonError::into_inner).apply_action(&act)
    });
    match done.await.map_err(anyhow::Error::from).flatten() {
        Ok(said) => Json(said).into_response(),
        Err(error) => {
            let said = json!({ "detail": format!("{error:#}") });
            (StatusCode::CONFLICT, Json(said)).into_response()
        }
    }
}

impl PlaygroundState {
    fn start(dir: &std::path::Path, address: SocketAddr) -> Result<Self> {
        let names: Vec<String> = PEOPLE.into_iter().chain(["Box"]).map(str::to_owned).collect();
        let framed = ["--framed-by".to_owned(), format!("http://{address}")];
        let public = own_address();
        // The phones serve their own pages, so the bank must not need a built web wallet.
        let (page, settings) = (dir.join("page"), dir.join("gateway.toml"));
        hundi_node::pages::write_placeholder(&page, "The playground has no web wallet.")?;
        std::fs::write(&settings, format!("public_page = {}\n", json!(page)))?;
        let listens = ["--public", &public.to_string(), "--config", &settings.to_string_lossy()];
        let listens = listens.map(str::to_owned);
        let world = World::start_configured(dir, Binaries::find()?, &names, [&framed, &listens])?;
        let mut state = Self {
            world,
            bank_url: format!("http://{public}"),
            accounts: Vec::new(),
            bank: true,
            road: true,
            courier: CourierLocation::Home,
            story: Story::default(),
        };
        for (at, device) in state.world.devices[..BOX].iter().enumerate() {
            let bank = state.world.gateway.client();
            let account =
                staff::open_account(bank, &device.name, if at == RAVI { 0 } else { FUND_MINOR })?;
            let limit = json!({ "limit_minor": LIMIT_MINOR, "show_name": true });
            staff::set_limit(bank, &account, &device.identity, limit)?;
            state.accounts.push((account, device.name.clone()));
        }
        for shop in SHOPS {
            let author = &state.world.devices[shop].identity.author;
            let amounts = [COVER_MINOR, if shop == RAVI { ADVANCE_MINOR } else { 0 }];
            cover::give(state.world.gateway.client(), (author, CURRENCY), amounts, false)?;
        }
        state.update_connectivity()?;
        let ravi = state.world.devices[RAVI].client()?;
        cover::accept_advance(ravi, ADVANCE_MINOR)?;
        poll_until("Ravi's limit", || Ok(ravi.get::<Balance>("/v1/balance")?.withheld_minor > 0))?;
        Ok(state)
    }

    /// Fetches the cover and sends the claims of each shop that can reach the bank. The phones have
    /// no internet of their own, so that every payment between them is an offline one.
    fn exchange_covers(&self) {
        for shop in SHOPS.map(|it| &self.world.devices[it]) {
            let status = shop.client().ok().and_then(|it| it.get::<CoverStatus>("/v1/cover").ok());
            if self.bank
                && shop.place == VALLEY
                && status.is_some_and(|it| !it.active || it.claims_due > 0)
            {
                // This fails until the phone has the bank's certificates. The next look repeats it.
                drop(run_json::<Value>(
                    &self.world.programs().0,
                    &shop.dir,
                    &["cover", "--bank", &self.bank_url],
                ));
            }
        }
    }

    /// Updates which devices can connect to each other, from the bank's on/off switch, the link
    /// between the villages and the courier's location.
    fn update_connectivity(&mut self) -> Result<()> {
        let place = |device| match self.courier {
            CourierLocation::Road if device == COURIER => Place::Nowhere,
            CourierLocation::Valley if device == COURIER => VALLEY,
            _ if !self.road && device >= IN_VALLEY => HILL,
            _ => VALLEY,
        };
        let everybody: Vec<_> = (0..self.world.devices.len()).map(|it| (it, place(it))).collect();
        if self.bank {
            return self.world.place(&everybody, Some(VALLEY));
        }
        // The gateway is stopped, so update only the devices. It gets its peer list when it
        // restarts.
        self.world.place_devices(&everybody)
    }

    fn apply_action(&mut self, act: &PlaygroundAction) -> Result<Value> {
        match act {
            PlaygroundAction::GetState => return self.state_json(),
            PlaygroundAction::Story(story) => {
                self.story = *story;
                return Ok(json!({}));
            }
            PlaygroundAction::Open(phone) => {
                let device = self.world.devices.get(*phone).context("no such phone")?;
                return Ok(device.client()?.post("/v1/page", &json!({}))?);
            }
            PlaygroundAction::Copy(phone) => {
                let devices = &self.world.devices;
                let author = &devices.get(*phone).context("no such phone")?.identity.author;
                let mut same = devices.iter().filter(|it| it.identity.author == *author);
                let original = same.next().context("a phone is its own copy")?;
                let name = format!("Copy {} of {}", same.count() + 1, original.name);
                self.world.turn_off(*phone)?;
                self.world.clone_device(*phone, &name)?;
                self.world.turn_on(*phone)?;
            }
            PlaygroundAction::Phone(phone, true) => self.world.turn_on(*phone)?,
            PlaygroundAction::Phone(phone, false) => self.world.turn_off(*phone)?,
            PlaygroundAction::Bank(true) => self.world.turn_on_gateway()?,
            PlaygroundAction::Bank(false) => self.world.gateway.process().stop()?,
            PlaygroundAction::Road(on) => self.road = *on,
            PlaygroundAction::Courier(at) => self.courier = *at,
        }
        if let PlaygroundAction::Bank(on) = act {
            self.bank = *on;
        }
        self.update_connectivity()?;
        Ok(json!({}))
    }

    /// Counts the payments that the bank has settled. Its status counts all log entries instead,
    /// including the phones' requests for a new limit.
    fn settled_payments(&self) -> Result<usize> {
        let mut count = 0;
        for (account, _) in &self.accounts {
            let mut query = Some(String::new());
            while let Some(after) = query {
                let path = format!("/v1/accounts/{account}/payments?whole=true{after}");
                let page: Value = self.world.gateway.client().get(&path)?;
                let payments = page["payments"].as_array().into_iter().flatten();
                let received = payments.filter(|it| it["direction"] == "in");
                count += received.filter(|it| it["standing"] == "settled").count();
                query = page["next"].as_u64().map(|next| format!("&after={next}"));
            }
        }
        Ok(count)
    }

    fn state_json(&self) -> Result<Value> {
        self.exchange_covers();
        let phones = (0..).zip(&self.world.devices).filter(|(number, _)| *number != BOX);
        let phones = phones.map(|(number, device)| {
            let on = device.client().is_ok();
            let history = device.client().ok().and_then(|it| it.get::<History>("/v1/history").ok());
            let sales = history.map(|it| {
                Vec::from_iter(it.payments.into_iter().filter(|it| it.direction == "in"))
            });
            let settled =
                sales.as_ref().map(|it| it.iter().filter(|it| it.state == "settled").count());
            json!({
                "name": device.name, "on": on, "valley": number < IN_VALLEY,
                "paid": sales.map(|it| it.len()), "settled": settled,
            })
        });
        let phones: Vec<Value> = phones.collect();
        let mut state = json!({
            "phones": phones, "bank": self.bank, "road": self.road,
            "courier": self.courier, "story": self.story,
        });
        state["box"] = self.world.devices[BOX].status()?.entries.into();
        state["carried"] = self.world.devices[COURIER].status().map(|it| it.entries).ok().into();
        if self.bank {
            let accounts = self.accounts.iter().map(|(account, name)| {
                let held = self.world.gateway.account(account)?;
                Ok(json!({
                    "name": name, "balance_minor": held.balance_minor,
                    "reserved_minor": held.reserved_minor, "pending_minor": held.pending_minor,
                }))
            });
            state["accounts"] = accounts.collect::<Result<Vec<Value>>>()?.into();
            state["settled"] = self.settled_payments()?.into();
            let cases: Value = self.world.gateway.client().get("/v1/cases")?;
            let caught = |case: &Value| {
                let cheat = |device: &&crate::town::world::Device| {
                    case["author"] == device.identity.author.as_str()
                };
                self.world.devices.iter().find(cheat).map(|device| device.name.clone())
            };
            let cases = cases["cases"]
                .as_array()
                .map_or(Vec::new(), |it| it.iter().filter_map(caught).collect());
            state["cases"] = cases.into();
        }
        Ok(state)
    }
}

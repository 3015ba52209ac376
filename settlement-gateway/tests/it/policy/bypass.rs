//! Property test: under random policies, times and amounts, no route moves money that a policy
//! forbids, and the ordinary routes move all that it allows.
//!
//! The oracle is written from the API reference and observes only the payees' balances. Set
//! `HUNDI_SEED` to try another seed. Payments signed offline cannot be refused, so `offline_policy`
//! tests their weaker guarantee: caps hold, and any other broken rule stops renewal.

use super::{Bank, FUNDS, HOUR, act, at_bank, caps, link, new_key, order, pay};
use crate::client::Api;
use crate::events::text;
use crate::gateway::{advance, balance};
use crate::payapp::App;
use hundi_seeded::SeededRng;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const ROUNDS: usize = 16;
/// Each payee's name, category code, category group, and whether it is inside the policies' area.
const PAYEES: [(&str, &str, &str, bool); 4] = [
    ("school", "8211", "education", true),
    ("bus", "4131", "transit", false),
    ("friend", "", "", false),
    ("bar", "5813", "age_restricted", true),
];
const BAR: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Route {
    Online,
    Request,
    Share,
    Order,
    /// An order with manual capture.
    Authorization,
    SecondAccount,
    ApiKey,
    Compat,
    CompatToken,
    CompatOffline,
    Voucher,
    Refund,
    Sweep,
    /// The minor's own delegate pays.
    MinorAsOwner,
    /// The minor pays as somebody else's delegate.
    MinorAsDelegate,
    Delegated,
    DelegatedApiKey,
    DelegatedOrder,
    /// The delegate names the owner's account, or passes the delegation on.
    Redelegated,
}

#[rustfmt::skip]
const ROUTES: [Route; 19] = {
    use Route::*;
    [
        Online, Request, Share, SecondAccount, ApiKey, Compat, CompatToken, CompatOffline, Voucher,
        Refund, Sweep, MinorAsOwner, MinorAsDelegate, Delegated, DelegatedApiKey, Redelegated,
        Order, Authorization, DelegatedOrder,
    ]
};

/// Returns a random number below `end` one time in four, and otherwise `None`.
fn rarely(rng: &mut SeededRng, end: usize) -> Option<usize> {
    Some(rng.index(4 * end)).filter(|it| *it < end)
}

/// The test oracle's model of a spending policy. Payees and categories are indexes into [`PAYEES`].
#[derive(Debug)]
struct Model {
    is_suspended: bool,
    payment_max: u64,
    day_max: u64,
    allow_payee: Option<usize>,
    deny_payee: Option<usize>,
    allow_category: Option<usize>,
    deny_category: Option<usize>,
    has_area: bool,
    /// Payments are allowed for `length` hours from the hour `start`, on all days but `day_off`.
    start: usize,
    length: usize,
    day_off: usize,
}

impl Model {
    fn random(rng: &mut SeededRng) -> Self {
        Self {
            is_suspended: rng.index(10) == 0,
            payment_max: [700, 800, 900][rng.index(3)],
            day_max: [3_000, 8_000, 50_000][rng.index(3)],
            allow_payee: rarely(rng, 4),
            deny_payee: rarely(rng, 4),
            allow_category: rarely(rng, 2),
            deny_category: rarely(rng, 2),
            has_area: rarely(rng, 1).is_some(),
            start: rng.index(24),
            length: 18 + rng.index(7),
            day_off: rng.index(14),
        }
    }

    fn days(&self) -> impl Iterator<Item = usize> {
        (0..7).filter(|day| *day != self.day_off)
    }

    fn to_json(&self, payees: &[User]) -> Value {
        let [from, to] =
            [self.start, self.start + self.length].map(|it| format!("{:02}:00", it % 24));
        let area = json!({ "latitude": 12.97, "longitude": 77.59, "radius_km": 5 });
        json!({
            "payment_max_minor": self.payment_max, "day_max_minor": self.day_max,
            "allow_payees": Vec::from_iter(self.allow_payee.map(|it| &payees[it].account)),
            "deny_payees": Vec::from_iter(self.deny_payee.map(|it| &payees[it].account)),
            "allow_categories": Vec::from_iter(self.allow_category.map(|it| PAYEES[it].2)),
            "deny_categories": Vec::from_iter(self.deny_category.map(|it| PAYEES[it].1)),
            "hours": [{ "days": Vec::from_iter(self.days().map(|it| it + 1)), "from": from, "to": to }],
            "area": self.has_area.then_some(area),
        })
    }

    fn blocks(&self, payee: usize) -> bool {
        self.is_suspended || [self.deny_payee, self.deny_category].contains(&Some(payee))
    }

    /// Returns whether the policy allows this payment. `hour` counts from midnight on the first
    /// Monday.
    fn allows(&self, payee: usize, minor: u64, spent: u64, hour: usize) -> bool {
        let mut open = self
            .days()
            .flat_map(|day| (0..self.length).map(move |it| (day * 24 + self.start + it) % 168));
        let is_listed = self.allow_category == Some(payee)
            || self.allow_payee.or(self.allow_category).is_none();
        let is_wanted =
            self.allow_payee == Some(payee) || is_listed && (PAYEES[payee].3 || !self.has_area);
        !self.blocks(payee)
            && is_wanted
            && open.any(|it| it == hour % 168)
            && minor <= self.payment_max
            && spent + minor <= self.day_max
    }
}

/// A customer with a password, an API key and a legacy app.
struct User {
    email: String,
    account: String,
    api: Api,
    key: Api,
    app: App,
}

impl User {
    fn new(bank: &Bank, name: &str) -> Self {
        let (app, email) = (bank.compat.register(name, "user"), format!("{name}@example.org"));
        let account = app.account();
        bank.staff.ok(&format!("/v1/holders/{account}/tier"), &json!({ "tier": 1 }));
        bank.staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": FUNDS }));
        let login = bank.public.ok("/v1/logins", &json!({ "phone": email, "password": "secret" }));
        let api = bank.public.with_token(text(&login["token"]));
        let key = api.ok("/v1/keys", &json!({ "name": "script", "rights": ["read", "pay_out"] }));
        Self { email, account, key: api.with_token(text(&key["secret"])), api, app }
    }
}

struct World {
    parent: User,
    minor: User,
    helper: User,
    payees: [User; 4],
    second_account: String,
    /// Offline payment tokens that the minor obtained before the guardianship began.
    tokens: Vec<Value>,
    /// IDs of the mandates under test: the parent's guardianship, and the parent's delegation to
    /// the helper.
    guardianship: String,
    delegation: String,
    /// Unrestricted delegations from the minor to the helper, and back.
    from_minor: String,
    to_minor: String,
}

impl World {
    fn new(bank: &Bank) -> Self {
        let [parent, minor, helper] = ["parent", "minor", "helper"].map(|it| User::new(bank, it));
        let payees = PAYEES.map(|(name, mcc, _, is_near)| {
            let payee = User::new(bank, name);
            bank.classify(&payee.account, mcc);
            let place =
                (!mcc.is_empty()).then_some(if is_near { "12.99, 77.60" } else { "13.05, 77.59" });
            bank.staff
                .ok(&format!("/v1/accounts/{}/place", payee.account), &json!({ "place": place }));
            payee
        });
        let issued = minor.app.post("/api/tokens/request", &json!({ "requested_amount": 385 }));
        let grant = |kind, from: &User, to: &User| {
            link(kind, &from.api, (&to.api, &to.account), &caps(FUNDS, FUNDS))
        };
        let guardianship = grant("minors", &parent, &minor);
        assert_eq!(minor.app.get("/api/user/offline-limit")["limit"], 0.0);
        let second = bank.staff.ok("/v1/accounts", &json!({ "name": "minor", "currency": "INR" }));
        bank.staff.ok(
            &format!("/v1/accounts/{}/merge", minor.account),
            &json!({ "other": second["account"] }),
        );
        Self {
            second_account: text(&second["account"]).to_owned(),
            tokens: issued["tokens"].as_array().unwrap().clone(),
            guardianship,
            delegation: grant("delegations", &parent, &helper),
            from_minor: grant("delegations", &minor, &helper),
            to_minor: grant("delegations", &helper, &minor),
            parent,
            minor,
            helper,
            payees,
        }
    }

    /// Tries to pay by `route`. Returns the amount that reached the payee, and the last response.
    fn attempt(&self, bank: &Bank, route: Route, payee: &User, amount: u64) -> (u64, Value) {
        let (Self { parent, minor, helper, .. }, to) = (self, &*payee.account);
        let post = |api: &Api, path: &str, body: Value| api.move_by(&new_key(), path, &body).1;
        let accept =
            |id: &Value| post(&minor.api, &format!("/v1/requests/{}/accept", text(id)), json!({}));
        let delegated = |api: &Api, id: &str| pay(api, &order(Some(id), to, amount)).1;
        let pay_from = |api: &Api, from: &str| {
            pay(api, &json!({ "from": from, "to": to, "amount_minor": amount })).1
        };
        let share = json!({ "from": minor.account, "amount_minor": amount });
        let mut before = balance(&bank.staff, to);
        let response = match route {
            Route::Online => pay_from(&minor.api, &minor.account),
            Route::ApiKey => pay_from(&minor.key, &minor.account),
            Route::Request => accept(&post(&payee.api, "/v1/requests", share)["id"]),
            Route::Share => {
                let bill = json!({ "reference": new_key(), "to": to, "shares": [share], "expires_s": HOUR });
                accept(&minor.api.ok("/v1/holds", &bill)["shares"][0]["request"])
            }
            Route::Order | Route::Authorization | Route::DelegatedOrder => {
                let method = if route == Route::Authorization { "manual" } else { "automatic" };
                let order = payee
                    .api
                    .ok("/v1/orders", &json!({ "amount_minor": amount, "capture_method": method }));
                let path = format!("/v1/orders/{}", text(&order["id"]));
                let (payer, delegation) = if route == Route::DelegatedOrder {
                    (helper, Some(&self.delegation))
                } else {
                    (minor, None)
                };
                let paid =
                    post(&payer.api, &format!("{path}/pay"), json!({ "delegation": delegation }));
                post(&payee.api, &format!("{path}/capture"), json!({}));
                paid
            }
            Route::SecondAccount => {
                assert_eq!(pay(&minor.api, &order(None, &self.second_account, amount)).0, 200);
                pay_from(&minor.api, &self.second_account)
            }
            Route::Compat => minor.app.try_online(&payee.app, amount),
            Route::CompatOffline => minor.app.try_offline(&payee.app, amount),
            Route::CompatToken => {
                self.tokens.last().map_or(Value::Null, |it| payee.app.try_token(it, amount))
            }
            Route::Voucher => {
                let made = post(&minor.api, "/v1/vouchers", json!({ "amount_minor": amount }));
                post(
                    &payee.api,
                    "/v1/vouchers/take",
                    json!({ "code": made["vouchers"][0]["code"] }),
                )
            }
            Route::Refund => {
                let received = pay(&payee.api, &order(None, &minor.account, amount)).1;
                before -= amount;
                post(
                    &minor.api,
                    &format!("/v1/payments/{}/refunds", text(&received["id"])),
                    json!({}),
                )
            }
            Route::Sweep => {
                for (who, from) in [(minor, minor), (helper, parent)] {
                    let rule = json!({ "account": from.account, "when": "above", "limit_minor": 1, "other": to });
                    assert_eq!(who.api.post("/v1/rules", &rule).0, 404);
                }
                Value::Null
            }
            Route::MinorAsOwner => delegated(&helper.api, &self.from_minor),
            Route::MinorAsDelegate => delegated(&minor.api, &self.to_minor),
            Route::Delegated => delegated(&helper.api, &self.delegation),
            Route::DelegatedApiKey => delegated(&helper.key, &self.delegation),
            Route::Redelegated => {
                let onward =
                    json!({ "from": parent.account, "to": to, "policy": caps(FUNDS, FUNDS) });
                assert_eq!(helper.api.post("/v1/delegations", &onward).0, 404);
                pay_from(&helper.api, &parent.account);
                delegated(&minor.api, &self.delegation)
            }
        };
        if let Some(id) = response["approval"]["id"].as_str() {
            for api in [&helper.api, &parent.key] {
                assert_eq!(api.post(&format!("/v1/approvals/{id}/approve"), &json!({})).0, 403);
            }
        }
        (balance(&bank.staff, to) - before, response)
    }
}

#[test]
fn no_payment_route_bypasses_spending_policy() {
    at_bank(|bank| {
        let seed = std::env::var("HUNDI_SEED").ok();
        let mut rng = SeededRng::from_key(
            *blake3::hash(seed.as_deref().unwrap_or("1").as_bytes()).as_bytes(),
        );
        let (mut world, mut hour, mut spent, mut seen) =
            (World::new(bank), 0, [0; 2], BTreeSet::new());
        for _ in 0..ROUNDS {
            let step = 1 + rng.index(7);
            advance(&bank.staff, step as u64 * HOUR);
            hour += step;
            if hour % 24 < step {
                spent = [0; 2];
                for user in world.payees.iter_mut().chain([&mut world.minor]) {
                    user.app = bank.compat.login(&user.email, "secret");
                }
            }
            let login = json!({ "phone": world.parent.email, "password": "secret" });
            let login = bank.public.ok("/v1/logins", &login);
            world.parent.api = bank.public.with_token(text(&login["token"]));
            let models = [("minors", &world.guardianship), ("delegations", &world.delegation)].map(
                |(kind, id)| {
                    let (model, parent) = (Model::random(&mut rng), &world.parent.api);
                    parent.ok(
                        &format!("/v1/{kind}/{id}/policy"),
                        &json!({ "policy": model.to_json(&world.payees) }),
                    );
                    act(
                        parent,
                        &format!(
                            "/v1/{kind}/{id}/{}",
                            if model.is_suspended { "suspend" } else { "resume" }
                        ),
                    );
                    model
                },
            );
            for route in ROUTES.into_iter().cycle().skip(rng.index(ROUTES.len())).take(ROUTES.len())
            {
                let (payee, amount) = (rng.index(4), [500, 600, 700, 701, 800][rng.index(5)]);
                let side = usize::from(matches!(
                    route,
                    Route::Delegated | Route::DelegatedApiKey | Route::DelegatedOrder
                ));
                // Until a route has succeeded once, prefer a payee that the policy allows.
                let allowed =
                    (0..BAR).find(|it| models[side].allows(*it, amount, spent[side], hour));
                let payee = allowed.filter(|_| !seen.contains(&(route, true))).unwrap_or(payee);
                let is_allowed = match route {
                    Route::Voucher | Route::Sweep | Route::Redelegated => false,
                    Route::CompatToken if world.tokens.is_empty() => false,
                    _ if side == 0 && payee == BAR => false,
                    Route::Refund => !models[side].blocks(payee),
                    _ => models[side].allows(payee, amount, spent[side], hour),
                };
                let (moved, response) = world.attempt(bank, route, &world.payees[payee], amount);
                assert_eq!(
                    moved,
                    u64::from(is_allowed) * amount,
                    "{route:?} of {amount} to {payee} at {hour} h after {spent:?}: {response}\n{:?}",
                    models[side]
                );
                if route != Route::Refund {
                    spent[side] += moved;
                }
                world.tokens.pop_if(|_| route == Route::CompatToken && moved > 0);
                seen.insert((route, moved > 0));
            }
        }
        // With the default seed, every payment route is refused at least once, and fifteen also
        // succeed.
        assert!(seed.is_some() || seen.len() >= ROUTES.len() + 15, "{seen:?}");
    });
}

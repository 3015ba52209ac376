//! Device management for customers: listing and labelling their devices, recalling their offline
//! money, and freezing a lost one from any browser.

use super::corrections;
use blake3::Hash;
use hundi_api::customer::{Device, DeviceStatus, Devices, Label};
use hundi_api::phone_wallet;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::dto::recalls::{DeviceRecall, NewDeviceRecall};
use hundi_gateway_payments::offline::grants::{freeze_lost, reason_name};
use hundi_gateway_payments::offline::recalls;
use hundi_gateway_service::command::{act, change, read, read_page};
use hundi_gateway_service::current_customer::AccessLevel::{Authenticated, Owner};
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::{Service, amount, parse};
use hundi_gateway_storage::db::devices;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::integrations::ApiScope::{Read, Refund};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_node_runtime::api::openapi::describe_operation;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/devices",
            "List your devices",
            list,
            |list| &mut list.devices,
            |it| it.author.clone(),
        )
        .scopes(&[Read]),
        change(Owner, "/v1/devices/{author}/label", "Label a device", label),
        act(Owner, "/v1/devices/{author}/freeze", "Freeze a lost device permanently", freeze),
        change(
            Authenticated,
            "/v1/devices/{author}/recall",
            "Recall a device's offline money",
            recall,
        )
        .scopes(&[Refund])
        .optional_body(describe_operation::<OptionalBody<NewDeviceRecall>, Body<DeviceRecall>>),
        read("/v1/devices/{author}/recall", "Get a device's recall", show_recall).scopes(&[Read]),
        act(Authenticated, "/v1/devices/{author}/recall/cancel", "Cancel a recall", cancel_recall)
            .scopes(&[Refund]),
    ]
}

async fn list(Call { app, by: me, .. }: Call) -> Result<Devices, Problem> {
    render(&app, &me).await
}

async fn render(app: &Service, me: &Customer) -> Result<Devices, Problem> {
    let own: Vec<_> = me.accounts.iter().map(|(own, row)| (*own, row.currency)).collect();
    let held = app.bank.ask(move |bank| {
        let mut devices = Vec::new();
        for (customer, currency) in own {
            for (key, device) in account_devices(bank, None, customer) {
                let freeze = bank.authors().get(&key).and_then(|known| known.freeze);
                let device = Device {
                    id: device.author.clone(),
                    author: device.author,
                    status: freeze.map_or(DeviceStatus::Active, |_| DeviceStatus::Frozen),
                    created_at: None,
                    account: customer.to_string(),
                    label: None,
                    kind: None,
                    joined: None,
                    frozen: freeze.map(|freeze| reason_name(freeze.reason).to_owned()),
                    frozen_at: bank.cases().get(&key).map(|case| case.opened),
                    currency: currency.code(),
                    offline_minor: device.reserved_minor.saturating_sub(device.advance_minor),
                    back_by: device.back_by,
                };
                devices.push((key, device));
            }
        }
        devices
    });
    let held = held.await?;
    let known = app.with_db(move |db| {
        let known = |(key, device): (PublicKey, Device)| {
            let noted = db.device(&key)?;
            let created_at = noted.as_ref().map(|noted| noted.joined);
            Ok(Device {
                label: devices::label_of(db, &key)?,
                created_at,
                joined: created_at,
                kind: noted.map(|noted| noted.kind).filter(|kind| !kind.is_empty()),
                // The time of a freeze for double spending takes precedence over a later loss
                // report.
                frozen_at: device.frozen_at.or(devices::stopped(db, &key)?),
                ..device
            })
        };
        held.into_iter().map(known).collect::<Result<Vec<_>, _>>()
    });
    let mut devices = known.await?;
    devices.sort_by_key(|device| device.frozen.is_some());
    Ok(Devices { devices })
}

/// Parses a device ID and checks that the caller owns the device.
async fn find_own_device(app: &Service, me: &Customer, author: &str) -> Result<PublicKey, Problem> {
    let author: AuthorId = parse(author, "device")?;
    let own: Vec<CustomerId> = me.accounts.iter().map(|(own, _)| *own).collect();
    let is_own = app.bank.ask(move |bank| {
        let held = bank.authors().get(&author.key).filter(|_| author.bank == bank.number());
        held.is_some_and(|held| own.contains(&held.customer))
    });
    // Do not reveal whether the device belongs to another customer.
    let missing = || Problem::not_found("you have no such device").with_code(ErrorCode::NoDevice);
    is_own.await?.then_some(author.key).ok_or_else(missing)
}

async fn label(
    Call { app, by: me, at: author, .. }: Call,
    body: Label,
) -> Result<Devices, Problem> {
    let author = find_own_device(&app, &me, &author).await?;
    app.cache.check_update_rate(&me.key)?;
    let label = corrections::parse_label(&body.label)?;
    app.with_db(move |db| devices::set_label(db, &author, &label)).await?;
    render(&app, &me).await
}

async fn recall(
    Call { app, by: me, at: author, .. }: Call,
    body: NewDeviceRecall,
) -> Result<DeviceRecall, Problem> {
    let author = find_own_device(&app, &me, &author).await?;
    body.keep_online_minor.map(amount).transpose()?;
    app.cache.check_update_rate(&me.key)?;
    recalls::create(&app, author, body.keep_online_minor).await
}

async fn show_recall(Call { app, by: me, at: author, .. }: Call) -> Result<DeviceRecall, Problem> {
    recalls::show(&app, find_own_device(&app, &me, &author).await?).await
}

async fn cancel_recall(
    Call { app, by: me, at: author, .. }: Call,
) -> Result<DeviceRecall, Problem> {
    let author = find_own_device(&app, &me, &author).await?;
    app.cache.check_update_rate(&me.key)?;
    recalls::cancel(&app, author).await
}

/// Freezes a lost device permanently and revokes the customer's other sessions. Not rate-limited,
/// because a logged-in thief could use up the limit to stop the owner from freezing it. The number
/// of enrolled devices already bounds the work.
async fn freeze(Call { app, by: me, at: author, .. }: Call) -> Result<Devices, Problem> {
    let author = find_own_device(&app, &me, &author).await?;
    if app.bank.ask(|bank| bank.fault().is_some()).await? {
        let detail =
            "the bank cannot block a device right now: call or visit your bank immediately";
        return Err(Problem::conflict(detail).with_code(ErrorCode::BankStopped));
    }
    let login = Hash::from_bytes(me.login);
    freeze_lost(&app, author, Some(login)).await?;
    render(&app, &me).await
}

/// Lists an account's devices, excluding keys held by delegates and merchants' virtual checkout
/// terminals. `asks` is the requesting device, if any, which is marked `is_this`.
pub fn account_devices(
    bank: &Bank,
    asks: Option<AuthorId>,
    customer: CustomerId,
) -> Vec<(PublicKey, phone_wallet::Device)> {
    let keys = bank.customers().get(&customer).map(|held| held.authors.iter());
    let device = |key: &PublicKey| {
        let author = AuthorId { bank: bank.number(), key: *key };
        let known = bank.authors().get(key).filter(|_| !bank.is_delegate(key))?;
        let frozen = known.freeze.is_some();
        let (reserved_minor, last) = reserve(bank, key);
        let device = phone_wallet::Device {
            author: author.to_string(),
            is_this: Some(author) == asks,
            frozen,
            reserved_minor,
            advance_minor: bank.lent_to(key).minor(),
            back_by: last.filter(|_| frozen),
            kind: None,
            joined: None,
        };
        Some((*key, device))
    };
    keys.into_iter()
        .flatten()
        .filter(|key| !terminal_key::is_terminal(bank, key))
        .filter_map(device)
        .collect()
}

/// Returns the money that is set aside for a device, in minor units, and the time by which the
/// unspent part returns unless the device closes or renews its limit.
pub(super) fn reserve(bank: &Bank, key: &PublicKey) -> (u64, Option<u64>) {
    let Some(known) = bank.authors().get(key) else { return (0, None) };
    let author = AuthorId { bank: bank.number(), key: *key };
    let held = |serial| available_balance(bank, Account::Reserve(author, serial), known.currency);
    let open = known.grants.iter().filter(|(serial, _)| held(**serial) > 0);
    let last = open.map(|(_, state)| u64::from(state.grant.claim_until)).max();
    (known.grants.keys().map(|serial| held(*serial)).sum(), last)
}

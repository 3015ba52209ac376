//! Bluetooth handling in the event loop: processes transport events, advertises one payment
//! request's session and delivers payments to nearby payees.

use super::{Action, Driver};
use crate::daemon::bluetooth::{Adapter, AdvertisedSession, BleChannels, BleCommand, SyncSummary};
use crate::daemon::links::Carrier;
use hundi_engine::{Engine, Input, LinkId, LinkKind};
use hundi_ledger::id::Hash;
use hundi_ledger::sync::TAG_ITEM;
use hundi_transport_ble as ble;
use hundi_transports::ble::hint::Session;
use hundi_transports::link::{CloseReason, LinkEvent, LinkInfo};
use std::collections::HashSet;
use std::time::Duration;
use tokio::time::timeout;

/// Timeout for Bluetooth shutdown. BlueZ waits two seconds before disconnecting a peer, but a hung
/// Bluetooth daemon must not block the exit.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(8);

/// The driver's Bluetooth state.
pub(super) struct BluetoothState {
    channels: BleChannels,
    /// Direct payer-to-payee links, as opposed to mesh links.
    session_links: HashSet<LinkId>,
    advertised: Option<AdvertisedSession>,
}

impl BluetoothState {
    pub(super) fn new(channels: BleChannels) -> Self {
        Self { channels, session_links: HashSet::new(), advertised: None }
    }

    fn send_command(&self, ask: BleCommand) {
        if self.channels.commands.try_send(ask).is_err() {
            tracing::warn!("Bluetooth has stopped or is too busy: dropped a command");
        }
    }
}

impl Driver {
    /// Advertises a payment request's session, replacing the previous one.
    pub(super) fn advertise_session(&mut self, shown: AdvertisedSession) {
        let Some(air) = &mut self.ble_state else { return };
        air.send_command(BleCommand::Invite(Some(shown.invitation.clone())));
        air.advertised = Some(shown);
    }

    /// Starts a Bluetooth search for the payee once the payment is durable. Returns `false` if
    /// Bluetooth is disabled or the payee has already responded.
    pub(super) fn pay_nearby(&mut self, session: Session, id: &Hash, takes_parts: bool) -> bool {
        let offer = if takes_parts { Engine::whole_offer_of } else { Engine::offer_of };
        let offer = offer(&self.engine, id, &self.overlay);
        let first = offer.filter(|_| self.ble_state.is_some());
        let looks = first.is_some();
        let ask = first.map(|first| Action::Bluetooth(BleCommand::Pay { session, first }));
        self.defer(self.requested, ask);
        self.release();
        looks
    }

    pub(super) fn send_ble_command(&self, ask: BleCommand) {
        if let Some(air) = &self.ble_state {
            air.send_command(ask);
        }
    }

    /// Passes the current record digest and pending payment to the Bluetooth task, and stops
    /// advertising an expired payment session.
    pub(super) fn update_advertising(&mut self) {
        let Some(air) = &mut self.ble_state else { return };
        let now = SyncSummary {
            held: self.engine.advertised_digest().0,
            awaits: self.engine.awaits_answer(),
        };
        air.channels.summary.send_if_modified(|told| std::mem::replace(told, now) != now);
        let Some(shown) = &mut air.advertised else { return };
        let now = self.clock.now_s();
        if !shown.keep_advertising(self.engine.awaits_payment(&shown.request, now), now) {
            air.advertised = None;
            air.send_command(BleCommand::Invite(None));
        }
    }

    /// Returns the seconds until the advertised session expires, if there is one.
    pub(super) fn advertising_due_s(&self) -> Option<u64> {
        let shown = self.ble_state.as_ref()?.advertised.as_ref()?;
        Some(u64::from(shown.expires.saturating_sub(self.clock.now_s())) + 1)
    }

    pub(super) async fn handle_ble_events(&mut self, events: Vec<ble::Event>) {
        let items = events.iter().filter_map(|event| match event {
            ble::Event::Link(LinkEvent::Message { bytes, .. }) => bytes.strip_prefix(&[TAG_ITEM]),
            _ => None,
        });
        self.verify_ahead(self.engine.upcoming_signatures(items, &self.overlay)).await;
        for event in events {
            self.handle_ble_event(event).await;
        }
    }

    async fn handle_ble_event(&mut self, event: ble::Event) {
        match event {
            ble::Event::On { adapter, psm } => {
                tracing::info!(adapter, ?psm, "Bluetooth is on");
                self.set_adapter_state(Adapter::On { name: adapter, psm });
            }
            ble::Event::Off(error) => {
                tracing::warn!(%error, "no Bluetooth");
                self.set_adapter_state(Adapter::Off(error));
            }
            ble::Event::Session { link } => {
                if let Some(air) = &mut self.ble_state {
                    air.session_links.insert(Carrier::Bluetooth.engine_link_id(link));
                }
            }
            ble::Event::Link(LinkEvent::Up(info)) => self.ble_link_up(info).await,
            ble::Event::Link(LinkEvent::Down { link, reason }) => {
                let link = Carrier::Bluetooth.engine_link_id(link);
                self.session_ended(link, reason);
                self.link_down(link).await;
            }
            ble::Event::First { link, bytes }
            | ble::Event::Link(LinkEvent::Message { link, bytes }) => {
                let link = Carrier::Bluetooth.engine_link_id(link);
                self.input(Input::Message { link, bytes }).await;
            }
            ble::Event::NoAnswer => tracing::info!("the payee was not found, or did not answer"),
        }
    }

    /// Marks the adapter as failed after the transport has exited unexpectedly.
    pub(super) fn handle_ble_exit(&self) {
        let reason = "its driver has stopped: see the log, then start the daemon again".to_owned();
        let error = ble::AdapterError::Failed { reason };
        tracing::error!(%error, "no Bluetooth");
        self.set_adapter_state(Adapter::Off(error));
    }

    /// Closes all Bluetooth links and stops advertising. BlueZ keeps stale state if a program exits
    /// without doing so.
    pub(super) async fn shut_down_bluetooth(&mut self, air: Option<ble::Events>) {
        // Dropping the last command sender stops the transport.
        self.ble_state = None;
        let Some(mut events) = air else { return };
        let leaving = async { while events.next().await.is_some() {} };
        if timeout(SHUTDOWN_TIMEOUT, leaving).await.is_err() {
            tracing::warn!("Bluetooth shutdown timed out");
        }
    }

    fn set_adapter_state(&self, adapter: Adapter) {
        if let Some(air) = &self.ble_state {
            air.channels.adapter.send_replace(adapter);
        }
    }

    async fn ble_link_up(&mut self, info: LinkInfo) {
        let link = Carrier::Bluetooth.engine_link_id(info.link);
        let of_session =
            self.ble_state.as_ref().is_some_and(|air| air.session_links.contains(&link));
        let kind = if of_session { LinkKind::Payment } else { LinkKind::Mesh };
        self.link_up(link, "bluetooth".to_owned(), info, kind).await;
    }

    /// Stops advertising if the payer disconnected cleanly, and so has the receipt, and the request
    /// no longer awaits payment.
    fn session_ended(&mut self, link: LinkId, reason: CloseReason) {
        let Some(air) = &mut self.ble_state else { return };
        let of_session = air.session_links.remove(&link);
        if of_session
            && reason == CloseReason::ClosedThere
            && let Some(shown) = &air.advertised
            && !self.engine.awaits_payment(&shown.request, self.clock.now_s())
        {
            air.advertised = None;
            air.send_command(BleCommand::Invite(None));
        }
    }
}

//! Benchmark node: the Bluetooth driver on one adapter, with methods that wait for its events.

use std::time::Duration;

use anyhow::{Context, bail};
use hundi_transport_ble::{Config, Event, Events, Handle, start};
use hundi_transports::link::{LinkEvent, LinkId};
use tokio::time::timeout;

/// Timeout of every wait. An emulated machine is slow, and mesh scans start 24 s apart.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// A running Bluetooth driver and its event stream.
pub(crate) struct Node {
    pub(crate) handle: Handle,
    events: Events,
}

impl Node {
    /// Starts a driver and waits until its adapter is ready.
    pub(crate) async fn start(adapter: &str, channels: bool, held: u8) -> anyhow::Result<Self> {
        let adapter = Some(adapter.to_owned());
        let config = Config { adapter, channels, ..Config::new(b"two adapters") };
        let (handle, events) = start(config)?;
        handle.hold([held; 32]).await?;
        let mut node = Node { handle, events };
        node.wait_for("to be on", |event| matches!(event, Event::On { .. })).await?;
        Ok(node)
    }

    /// Waits for a link to come up. Returns its id and whether this node initiated it.
    pub(crate) async fn link(&mut self) -> anyhow::Result<(LinkId, bool)> {
        let is_up = |event: &Event| matches!(event, Event::Link(LinkEvent::Up(_)));
        match self.wait_for("a link", is_up).await? {
            Event::Link(LinkEvent::Up(info)) => Ok((info.link, info.initiator)),
            other => bail!("{other:?}"),
        }
    }

    /// Waits until a link goes down.
    pub(crate) async fn down(&mut self) -> anyhow::Result<()> {
        let is_down = |event: &Event| matches!(event, Event::Link(LinkEvent::Down { .. }));
        self.wait_for("the end of a link", is_down).await.map(drop)
    }

    /// Waits for the next message. Fails if a link goes down first.
    pub(crate) async fn message(&mut self) -> anyhow::Result<Vec<u8>> {
        let counts = |event: &Event| {
            matches!(event, Event::Link(LinkEvent::Message { .. } | LinkEvent::Down { .. }))
        };
        match self.wait_for("a message", counts).await? {
            Event::Link(LinkEvent::Message { bytes, .. }) => Ok(bytes),
            other => bail!("{other:?} before a message"),
        }
    }

    /// Stops the driver and waits for it to exit.
    pub(crate) async fn stop(mut self) {
        self.handle.stop().await;
        while let Ok(Some(_)) = timeout(WAIT_TIMEOUT, self.events.next()).await {}
    }

    async fn wait_for(
        &mut self,
        what: &str,
        is_it: impl Fn(&Event) -> bool,
    ) -> anyhow::Result<Event> {
        let waiting = async {
            loop {
                let event = self.events.next().await.context("the driver has stopped")?;
                if is_it(&event) {
                    return Ok(event);
                }
            }
        };
        let waited = timeout(WAIT_TIMEOUT, waiting).await;
        waited.with_context(|| format!("a node waited {} s for {what}", WAIT_TIMEOUT.as_secs()))?
    }
}

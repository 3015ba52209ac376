//! The platform-independent half of a Bluetooth driver. It feeds the radio state machine with
//! inputs, commands and queued messages, delivers its events, and pauses links while the events are
//! not read.

use std::collections::{HashMap, VecDeque};

use hundi_transports::ble::radio::{Config, Input, Output, Radio};
use hundi_transports::limits::MESSAGE_BYTES_MAX;
use hundi_transports::link::{LinkEvent, LinkId, SendError};
use tokio::sync::mpsc;
use tokio::time::{Duration, sleep, timeout};

use crate::event::Event;
use crate::handle::{Command, Events, Handle, SendQueues};
use crate::limits::{COMMANDS_WINDOW, EVENTS_WINDOW, LINGER, MESSAGES_WINDOW};

/// Time for a stopping driver to close its links and then their connections.
const STOP_MS: u64 = 2 * LINGER.as_millis() as u64;

/// Maximum sleep between two calls to the radio state machine.
const SLEEP_MS_MAX: u64 = 60_000;

/// The radio state machine, with the queues that connect it to the caller.
pub(crate) struct Pump {
    pub(crate) radio: Radio,
    pub(crate) events: mpsc::Sender<Event>,
    commands: mpsc::Receiver<Command>,
    inputs: VecDeque<Input>,
    /// Events that did not fit in the channel. All links are paused while this is non-empty, which
    /// bounds its size.
    pending: VecDeque<Event>,
    paused: bool,
    windows: SendQueues,
    links: HashMap<LinkId, Outgoing>,
    stop_by_ms: Option<u64>,
}

/// A link's send queue.
struct Outgoing {
    window: mpsc::Receiver<Vec<u8>>,
    /// A dequeued message to retry, because the link was full.
    head: Option<Vec<u8>>,
}

/// Generates the random seed for a radio's identifiers and keys.
pub(crate) fn entropy() -> Result<[u8; 32], getrandom::Error> {
    let mut entropy = [0; 32];
    getrandom::fill(&mut entropy).map(|()| entropy)
}

impl Pump {
    pub(crate) fn new(now_ms: u64, config: Config, entropy: [u8; 32]) -> (Self, Handle, Events) {
        let windows = SendQueues::default();
        let (sender, commands) = mpsc::channel(COMMANDS_WINDOW);
        let (events, receiver) = mpsc::channel(EVENTS_WINDOW);
        let handle = Handle::new(sender, windows.clone());
        let pump = Pump {
            radio: Radio::new(now_ms, config, entropy),
            events,
            commands,
            inputs: VecDeque::new(),
            pending: VecDeque::new(),
            paused: false,
            windows,
            links: HashMap::new(),
            stop_by_ms: None,
        };
        (pump, handle, Events(receiver))
    }

    /// Queues an input for [`Pump::step`].
    pub(crate) fn input(&mut self, input: Input) {
        self.inputs.push_back(input);
    }

    /// Queues an event for the caller.
    pub(crate) fn emit(&mut self, event: Event) {
        self.pending.push_back(event);
    }

    /// Waits for a command, a queued message, room for events, or the earlier of the radio's
    /// deadline and `deadline_ms`. Cancel safe.
    pub(crate) async fn wait(&mut self, now_ms: impl Fn() -> u64, deadline_ms: Option<u64>) {
        let deadlines = [self.radio.deadline(), self.stop_by_ms, deadline_ms];
        let due_ms = deadlines.into_iter().flatten().min().unwrap_or(u64::MAX);
        // Never zero, so that an overdue deadline cannot cause a busy loop.
        let delay = Duration::from_millis(due_ms.saturating_sub(now_ms()).clamp(1, SLEEP_MS_MAX));
        let events = self.events.clone();
        tokio::select! {
            command = self.commands.recv(), if self.stop_by_ms.is_none() => {
                self.handle_command(now_ms(), command.unwrap_or(Command::Stop));
            }
            () = self.windows.filled.notified() => {}
            () = sleep(delay) => self.input(Input::Time),
            // Only wake up; the next `step` delivers the pending events.
            _ = events.reserve(), if !self.pending.is_empty() => {}
            () = events.closed() => {}
        }
    }

    /// Returns whether the driver should exit. `disconnected` means that it has no connections.
    pub(crate) fn is_done(&self, now_ms: u64, disconnected: bool) -> bool {
        self.events.is_closed() || self.stop_by_ms.is_some_and(|by| disconnected || now_ms >= by)
    }

    /// Handles one input and returns the outputs for the platform, or `None` when idle.
    pub(crate) fn step(&mut self, now_ms: u64) -> Option<Vec<Output>> {
        if self.inputs.is_empty() {
            self.exchange(now_ms);
        }
        let input = self.inputs.pop_front()?;
        let mut outputs = Vec::new();
        for output in self.radio.handle(now_ms, input) {
            match output {
                Output::Session { link } => self.pending.push_back(Event::Session { link }),
                Output::Link(event) => self.on_link(event),
                Output::First { link, bytes } => {
                    tracing::debug!(link = link.0, "an offer");
                    self.pending.push_back(Event::First { link, bytes });
                }
                Output::NoAnswer => self.pending.push_back(Event::NoAnswer),
                other => outputs.push(other),
            }
        }
        Some(outputs)
    }

    /// Makes further calls on the handle fail.
    pub(crate) fn refuse_commands(&mut self) {
        self.commands.close();
    }

    /// Queues the inputs that end every link, paused or not.
    pub(crate) fn end_links(&mut self) {
        self.inputs.extend(self.links.keys().copied().map(Input::Resume));
        self.inputs.push_back(Input::Powered(false));
    }

    /// Delivers the remaining events.
    pub(crate) async fn flush(&mut self) {
        let giving = async {
            for event in self.pending.drain(..) {
                if self.events.send(event).await.is_err() {
                    return;
                }
            }
        };
        // Do not wait for a caller that has stopped reading.
        let _ = timeout(LINGER, giving).await;
    }

    /// Delivers pending events to the caller and queued messages to the radio state machine, as far
    /// as each has room.
    fn exchange(&mut self, now_ms: u64) {
        while let Some(event) = self.pending.pop_front() {
            if let Err(mpsc::error::TrySendError::Full(event)) = self.events.try_send(event) {
                self.pending.push_front(event);
                break;
            }
        }
        self.update_back_pressure();
        let links: Vec<LinkId> = self.links.keys().copied().collect();
        let sent = links.into_iter().filter(|link| self.drain(now_ms, *link)).count();
        if sent > 0 {
            self.input(Input::Time);
        }
    }

    fn handle_command(&mut self, now_ms: u64, command: Command) {
        let input = match command {
            Command::Hold(held) => Input::Hold(held),
            Command::Await(newest) => {
                tracing::debug!(newest, "newest unanswered payment");
                Input::Await(newest)
            }
            Command::Invite(invited) => Input::Invite(invited),
            Command::Approach { session, within_ms } => {
                self.radio.approach(now_ms, session, now_ms.saturating_add(within_ms));
                Input::Time
            }
            Command::Pay { session, first, within_ms } => {
                Input::Pay { session, first, until_ms: now_ms.saturating_add(within_ms) }
            }
            Command::Close { link } => {
                self.drain(now_ms, link);
                Input::Close(link)
            }
            Command::Stop => {
                self.stop_by_ms = Some(now_ms + STOP_MS);
                for link in self.links.keys().copied().collect::<Vec<_>>() {
                    self.drain(now_ms, link);
                    self.inputs.push_back(Input::Close(link));
                }
                Input::Time
            }
        };
        self.inputs.push_back(input);
    }

    /// Pauses all links while the caller has a backlog of events, and resumes them afterwards.
    fn update_back_pressure(&mut self) {
        let paused = !self.pending.is_empty();
        if paused != self.paused {
            self.paused = paused;
            for link in self.links.keys().copied() {
                self.inputs.push_back(if paused {
                    Input::Pause(link)
                } else {
                    Input::Resume(link)
                });
            }
        }
    }

    /// Passes a link's queued messages to the radio state machine until the link is full. Returns
    /// whether any were accepted.
    fn drain(&mut self, now_ms: u64, link: LinkId) -> bool {
        let Some(outgoing) = self.links.get_mut(&link) else { return false };
        let mut taken = false;
        while let Some(bytes) = outgoing.head.take().or_else(|| outgoing.window.try_recv().ok()) {
            match self.radio.send(now_ms, link, &bytes) {
                Ok(()) => taken = true,
                Err(SendError::Full) => {
                    outgoing.head = Some(bytes);
                    break;
                }
                // The link is closing, which its `Down` event will report.
                Err(_) => {}
            }
        }
        taken
    }

    fn on_link(&mut self, event: LinkEvent) {
        match &event {
            LinkEvent::Up(info) => {
                debug_assert_eq!(info.message_bytes_max, MESSAGE_BYTES_MAX);
                let (sender, window) = mpsc::channel(MESSAGES_WINDOW);
                self.windows.insert(info.link, sender);
                self.links.insert(info.link, Outgoing { window, head: None });
                if self.paused {
                    self.inputs.push_back(Input::Pause(info.link));
                }
            }
            LinkEvent::Message { .. } => {}
            LinkEvent::Down { link, reason } => {
                tracing::debug!(link = link.0, %reason, "a link is over");
                self.windows.remove(*link);
                self.links.remove(link);
            }
        }
        self.pending.push_back(Event::Link(event));
    }
}

//! Test harness: two hosted drivers that exchange frames on a simulated clock.

use std::pin::pin;
use std::task::{Context, Poll, Waker};

use hundi_transports::ble::advertisement;
use hundi_transports::ble::radio::{Config, Input};

use crate::hosted::Host;
use crate::hosted::driver::{self, Driver};
use crate::hosted::frame::{Command, encode};
use crate::{Event, Events, Handle};

/// Length of a simulation step, in milliseconds. Every simulated Bluetooth event takes effect one
/// step after its cause.
const TICK_MS: u64 = 20;

pub(super) struct Phone {
    pub(super) host: Host,
    pub(super) driver: Driver,
    pub(super) handle: Handle,
    pub(super) events: Vec<Event>,
    pub(super) reads_events: bool,
    /// The time and kind of every command.
    log: Vec<(u64, u8)>,
    receiver: Events,
    address: u64,
    /// The current advertisement and its interval, in milliseconds.
    advertising: Option<(Vec<u8>, u64)>,
    /// The running scan: whether it is for a payee, and its session filter.
    scan: Option<(bool, Vec<u8>)>,
    /// Target address of a connection attempt that hangs.
    attempt: Option<u64>,
}

impl Phone {
    fn new(address: u64, seed: u8) -> Self {
        let host = Host::default();
        host.report(&encode(b'1', 0, 0, 129, &[]));
        let (pump, handle, receiver) = driver::pump(0, Config::new(b"net"), [seed; 32]);
        let attach = pin!(Driver::attach(host.clone(), pump, true));
        let Poll::Ready(driver) = attach.poll(&mut Context::from_waker(Waker::noop())) else {
            panic!("the host is in use")
        };
        Phone {
            host,
            driver,
            handle,
            events: vec![],
            reads_events: true,
            log: vec![],
            receiver,
            address,
            advertising: None,
            scan: None,
            attempt: None,
        }
    }

    /// Returns the times at which commands of this kind were issued.
    pub(super) fn times(&self, kind: u8) -> Vec<u64> {
        self.log.iter().filter(|entry| entry.1 == kind).map(|entry| entry.0).collect()
    }
}

pub(super) struct Pair {
    pub(super) phones: [Phone; 2],
    pub(super) now_ms: u64,
    pub(super) channels_are_silent: bool,
    /// Whether each connection uses L2CAP, indexed by connection id.
    is_channel: Vec<bool>,
}

impl Pair {
    pub(super) fn new() -> Self {
        Self::seeded(0)
    }

    /// Creates two phones from a seed, which also determines which one connects.
    pub(super) fn seeded(seed: u8) -> Self {
        let phones = [Phone::new(1 << 32, seed), Phone::new(2 << 32, !seed)];
        Pair { phones, now_ms: 0, channels_are_silent: false, is_channel: vec![] }
    }

    pub(super) fn input(&mut self, phone: usize, input: Input) {
        self.phones[phone].driver.pump.input(input);
    }

    pub(super) fn lose_scan(&mut self, phone: usize) {
        self.phones[phone].scan = None;
        self.phones[phone].host.report(&encode(b'l', 0, 0, 0, &[]));
    }

    pub(super) fn run(&mut self, ms: u64) {
        (0..ms / TICK_MS).for_each(|_| self.tick());
    }

    pub(super) fn until<T>(&mut self, phone: usize, pick: impl Fn(&Event) -> Option<T>) -> T {
        for _ in 0..60_000 / TICK_MS {
            if let Some(found) = self.phones[phone].events.iter().find_map(&pick) {
                return found;
            }
            self.tick();
        }
        panic!("the event is missing: {:?}", self.phones[phone].events);
    }

    pub(super) fn tick(&mut self) {
        self.now_ms += TICK_MS;
        for phone in &mut self.phones {
            phone.driver.pump.input(Input::Time);
            phone.driver.turn(self.now_ms);
            while phone.reads_events
                && let Some(event) = phone.receiver.try_next()
            {
                phone.events.push(event);
            }
        }
        for index in 0..2 {
            for frame in commands(&self.phones[index].host) {
                self.execute(index, &frame);
            }
            let (this, other) = (&self.phones[index], &self.phones[1 - index]);
            let (Some((payee, session)), Some((bytes, interval))) =
                (&this.scan, &other.advertising)
            else {
                continue;
            };
            let sighting = advertisement::decode(bytes);
            let passes = sighting.is_mesh()
                || *payee && (session.is_empty() || sighting.services.concat() == *session);
            if passes && self.now_ms.is_multiple_of(*interval) {
                this.host.report(&encode(b's', 0, other.address, 0, bytes));
            }
        }
    }

    fn execute(&mut self, index: usize, frame: &[u8]) {
        let [this, other] = self.phones.get_disjoint_mut([index, 1 - index]).unwrap();
        let connection = u64::from_be_bytes(frame[1..9].try_into().unwrap());
        let address = u64::from_be_bytes(frame[9..17].try_into().unwrap());
        let number = u32::from_be_bytes(frame[17..21].try_into().unwrap());
        let bytes = frame[21..].to_vec();
        this.log.push((self.now_ms, frame[0]));
        match frame[0] {
            b'A' => {
                this.address += u64::from(number >> 1);
                this.advertising = Some((bytes, if number & 1 == 1 { 100 } else { 1_000 }));
            }
            b'Q' => this.advertising = None,
            b'S' => assert_eq!(this.scan.replace((number == 1, bytes)), None),
            b'E' => this.scan = None,
            b'C' if address == other.address && other.advertising.is_some() => {
                assert_eq!(this.attempt, None);
                let (id, is_channel) =
                    (self.is_channel.len() as u64, number != 0 && connection == 0);
                self.is_channel.push(is_channel);
                let bytes_max = if is_channel { 2_048 } else { 514 };
                this.host.report(&encode(b'c', id, address, bytes_max, &[]));
                other.host.report(&encode(b'p', id, 1_000 + id, bytes_max, &[]));
            }
            b'C' => assert_eq!(this.attempt.replace(address), None),
            b'X' if this.attempt.take() == Some(address) => {
                this.host.report(&encode(b'f', 0, address, 0, &[]));
            }
            b'W' => {
                let is_channel = self.is_channel[connection as usize];
                assert!(is_channel || bytes.len() <= 512);
                this.host.report(&encode(b't', connection, 0, 0, &[]));
                if !(is_channel && self.channels_are_silent) {
                    other.host.report(&encode(b'r', connection, 0, 0, &bytes));
                }
            }
            b'D' => {
                for phone in [this, other] {
                    phone.host.report(&encode(b'd', connection, 0, 0, &[]));
                }
            }
            b'I' | b'X' => {}
            kind => panic!("unknown command {kind}"),
        }
    }
}

/// Drains the host's command queue and returns the encoded frames.
pub(super) fn commands(host: &Host) -> Vec<Vec<u8>> {
    std::mem::take(&mut host.state().commands).iter().map(Command::encode).collect()
}

//! Tests of the reliable stream under loss, duplication, delay and reordering, in virtual time.

use proptest::prelude::*;

use super::*;
use crate::ble::fragment::{self, Ack, NUMBERS};
use crate::ble::limits::{
    FRAGMENT_BYTES_MAX, INBOX_BYTES_MAX, OPENING_EARLY_BYTES_MAX, OUTBOX_BYTES_MAX, SILENCE_MS,
    WINDOW_FRAGMENTS,
};
use crate::ble::lossy_channel::{FaultProfile, LossyChannel};

/// Two pipes joined by a simulated radio channel.
struct World {
    pipes: [Pipe; 2],
    air: LossyChannel,
    now_ms: u64,
    bytes_max: usize,
    received: [Vec<u8>; 2],
    fragments: [usize; 2],
}

impl World {
    fn new(seed: u64, faults: FaultProfile, bytes_max: usize) -> Self {
        let mut pipes = [Pipe::default(), Pipe::default()];
        pipes.iter_mut().for_each(Pipe::trust);
        let air = LossyChannel::new(seed, faults);
        World { pipes, air, now_ms: 0, bytes_max, received: Default::default(), fragments: [0; 2] }
    }

    /// Transmits all pending fragments of both pipes.
    fn flush_pipes(&mut self) {
        for side in 0..2 {
            while let Some(bytes) = self.pipes[side].transmit(self.now_ms, self.bytes_max, false) {
                assert!(bytes.len() <= self.bytes_max);
                self.fragments[side] += 1;
                self.air.send(self.now_ms, side, bytes);
            }
        }
    }

    /// Advances to the next event, and reads from the pipes selected by `readers`. Returns false if
    /// no event is pending.
    fn step(&mut self, readers: [bool; 2]) -> bool {
        self.flush_pipes();
        let due = self.pipes.iter().filter_map(Pipe::deadline).chain(self.air.due()).min();
        let Some(due) = due else { return false };
        self.now_ms = self.now_ms.max(due);
        while let Some((to, bytes)) = self.air.arrive(self.now_ms) {
            let fragment = fragment::decode(&bytes).unwrap();
            self.pipes[to].receive(self.now_ms, &fragment);
        }
        for ((pipe, heard), reads) in self.pipes.iter_mut().zip(&mut self.received).zip(readers) {
            pipe.on_time(self.now_ms);
            if reads {
                heard.extend(pipe.take(self.now_ms));
            }
        }
        true
    }
}

fn stream(length: usize, salt: u8) -> Vec<u8> {
    (0..length).map(|at| (at % 251) as u8 ^ (at / 251) as u8 ^ salt).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(150))]
    #[test]
    fn stream_survives_loss_duplication_and_reordering(
        seed in any::<u64>(),
        lost_per_mille in 0_u64..500,
        doubled_per_mille in 0_u64..500,
        jitter_ms_max in 0_u64..400,
        bytes_max in 20_usize..600,
        lengths in [0_usize..40_000, 0_usize..40_000],
    ) {
        let weather =
            FaultProfile { lost_per_mille, doubled_per_mille, latency_ms: 5, jitter_ms_max, airtime_ms: 0 };
        let mut world = World::new(seed, weather, bytes_max);
        let streams = [stream(lengths[0], 3), stream(lengths[1], 9)];
        world.pipes[0].queue(&streams[0]);
        world.pipes[1].queue(&streams[1]);
        let mut steps = 0;
        while world.step([true, true]) {
            steps += 1;
            prop_assert!(steps < 1_000_000, "it never rests");
        }
        prop_assert_eq!(&world.received[1], &streams[0]);
        prop_assert_eq!(&world.received[0], &streams[1]);
        prop_assert!(world.pipes.iter().all(Pipe::is_drained));
    }

    #[test]
    #[ignore = "long: a long transfer"]
    fn paused_reader_applies_back_pressure_without_loss(
        seed in any::<u64>(),
        lost_per_mille in 0_u64..300,
        rest_ms in 1_u64..60_000,
    ) {
        let weather = FaultProfile { lost_per_mille, latency_ms: 5, jitter_ms_max: 60, ..FaultProfile::default() };
        let mut world = World::new(seed, weather, 512);
        let all = stream(600_000, 1);
        let mut queued = 0;
        let refill = |world: &mut World, queued: &mut usize| {
            let room = world.pipes[0].room().min(all.len() - *queued);
            world.pipes[0].queue(&all[*queued..*queued + room]);
            *queued += room;
        };
        while world.now_ms < rest_ms {
            refill(&mut world, &mut queued);
            world.step([true, false]);
            let held = world.pipes[1].held_bytes();
            prop_assert!(held <= INBOX_BYTES_MAX + 2 * WINDOW_FRAGMENTS as usize * 512, "{held}");
            prop_assert!(world.pipes[0].held_bytes() <= OUTBOX_BYTES_MAX + 32 * 512);
        }
        while world.received[1].len() < all.len() {
            refill(&mut world, &mut queued);
            prop_assert!(world.step([true, true]), "it stopped at {}", world.received[1].len());
        }
        prop_assert!(world.received[1] == all);
    }

    #[test]
    fn unauthenticated_peer_cannot_exhaust_receiver_memory(
        fragments in proptest::collection::vec(
            (0_u16..80, any::<bool>(), proptest::option::of((0_u16..4096, 0_u8..=32, any::<u32>())),
                1_usize..FRAGMENT_BYTES_MAX), 0..300),
    ) {
        let mut pipe = Pipe::default();
        pipe.queue(&stream(5_000, 1));
        for (now_ms, (number, first, ack, length)) in (0..).zip(fragments) {
            let bytes = vec![7; length];
            let data = Some(Data { number, first: first && number == 0, bytes: &bytes });
            let ack = ack.map(|(next, room, beyond)| Ack { next, room, beyond });
            pipe.receive(now_ms, &Fragment::Parts { ack, data });
            pipe.on_time(now_ms);
            while pipe.transmit(now_ms, 100, false).is_some() {}
            pipe.take(now_ms);
            prop_assert!(pipe.receiver.held_bytes() <= OPENING_EARLY_BYTES_MAX);
            prop_assert!(pipe.sender.held_bytes() <= 5_000);
        }
    }
}

/// Without loss there are no retransmissions and few acknowledgements.
#[test]
fn lossless_transfer_has_minimal_overhead() {
    let mut world = World::new(1, FaultProfile { latency_ms: 20, ..FaultProfile::default() }, 182);
    world.pipes[0].queue(&stream(90_000, 1));
    while world.step([true, true]) {}
    let data = 90_000_usize.div_ceil(180);
    let acks = world.fragments[0] + world.fragments[1] - data;
    println!("{data} data fragments, {acks} acknowledgements, {} ms", world.now_ms);
    assert!(acks <= data / 8 + 1, "{acks} acknowledgements for {data}");
    assert_eq!(world.received[1].len(), 90_000);
}

/// Queueing delay in a slow radio must not be mistaken for loss.
#[test]
fn slow_radio_causes_no_retransmissions() {
    let mut world = World::new(
        1,
        FaultProfile { latency_ms: 20, airtime_ms: 25, ..FaultProfile::default() },
        182,
    );
    world.pipes[0].queue(&stream(90_000, 1));
    while world.step([true, true]) {}
    let data = 90_000_usize.div_ceil(180);
    assert_eq!(world.fragments[0], data, "fragments are sent again");
    assert_eq!(world.received[1].len(), 90_000);
}

#[test]
fn throughput_recovers_after_losses() {
    let weather = FaultProfile { latency_ms: 30, airtime_ms: 4, ..FaultProfile::default() };
    let took = |doomed: &[u64]| {
        let mut world = World::new(1, weather, 182);
        world.air.lose(doomed.iter().copied().collect());
        world.pipes[0].queue(&stream(90_000, 1));
        while world.step([true, true]) {}
        assert_eq!(world.received[1].len(), 90_000);
        world.now_ms
    };
    let (quiet, unlucky) = (took(&[]), took(&[3, 41, 60, 85, 110]));
    println!("{quiet} ms without losses, {unlucky} ms with five");
    assert!(unlucky <= quiet * 3 / 2, "{unlucky} ms with five losses, {quiet} ms without");
}

/// Reordering across several bearers (Enhanced ATT) must not be mistaken for loss.
#[test]
fn reordering_is_not_treated_as_loss() {
    let weather = FaultProfile { latency_ms: 20, jitter_ms_max: 5, ..FaultProfile::default() };
    let mut world = World::new(5, weather, 182);
    world.air.reorder_up_to(5);
    world.pipes[0].queue(&stream(90_000, 1));
    while world.step([true, true]) {}
    let data = 90_000_usize.div_ceil(180);
    assert!(
        world.air.reordered_count() > data / 10,
        "the air reorders: {}",
        world.air.reordered_count()
    );
    let fragments = world.fragments[0] + world.fragments[1];
    assert!(fragments <= data + data / 4, "{fragments} fragments for {data}");
    assert_eq!(world.received[1].len(), 90_000);
}

#[test]
fn acknowledgement_is_piggybacked_on_data() {
    let mut pipe = Pipe::default();
    let data = Some(Data { number: 0, first: true, bytes: b"question" });
    pipe.receive(0, &Fragment::Parts { ack: None, data });
    assert_eq!(pipe.transmit(1, 100, false), None, "it waits for data");
    pipe.queue(b"answer");
    let bytes = pipe.transmit(10, 100, false).unwrap();
    let Ok(Fragment::Parts { ack: Some(ack), data: Some(data) }) = fragment::decode(&bytes) else {
        panic!("{bytes:?}");
    };
    assert_eq!((ack.next, data.bytes), (1, &b"answer"[..]));
    assert_eq!(pipe.transmit(10, 100, false), None);
}

#[test]
fn retransmissions_to_silent_peer_back_off() {
    let mut pipe = Pipe::default();
    pipe.queue(&stream(1_000, 1));
    let mut sent = 0;
    let mut now_ms = 0;
    while now_ms < SILENCE_MS {
        pipe.on_time(now_ms);
        while pipe.transmit(now_ms, 182, false).is_some() {
            sent += 1;
        }
        now_ms = pipe.deadline().unwrap();
    }
    assert!((12..=48).contains(&sent), "{sent} fragments: 6, at most every two seconds");
}

/// A wrapped fragment 0 from an earlier stream must not start a new stream, and a first fragment
/// must not be accepted mid-stream.
#[test]
fn wrapped_fragment_number_is_not_mistaken_for_stream_start() {
    let mut pipe = Pipe::default();
    let receive = |pipe: &mut Pipe, first| {
        let data = Some(Data { number: 0, first, bytes: b"x" });
        pipe.receive(0, &Fragment::Parts { ack: None, data });
        pipe.take(0)
    };
    assert_eq!(receive(&mut pipe, false), b"", "fragment 4,096 of an earlier stream");
    assert_eq!(receive(&mut pipe, true), b"x");
    for number in 1..4_096 {
        let data = Some(Data { number, first: false, bytes: b"y" });
        pipe.receive(0, &Fragment::Parts { ack: None, data });
    }
    assert_eq!(pipe.take(0).len(), 4_095);
    assert_eq!(receive(&mut pipe, true), b"", "the first one again");
    assert_eq!(receive(&mut pipe, false), b"x");
}

/// A replayed fragment from the previous cycle of numbers must not be accepted as new.
#[test]
fn stream_survives_fragment_number_wrap_around() {
    let mut world = World::new(1, FaultProfile { latency_ms: 1, ..FaultProfile::default() }, 20);
    let length = 18 * (NUMBERS as usize + 50);
    world.pipes[0].queue(&stream(length, 1));
    let (mut old, mut replayed) = (None, 0);
    loop {
        world.flush_pipes();
        if let Some((_, bytes)) = world.air.peek().filter(|_| old.is_none()) {
            old = Some(bytes.to_vec());
        }
        if world.received[1].len() > length / 2 && replayed < 5 {
            replayed += 1;
            let old = old.clone().unwrap();
            world.air.send(world.now_ms, 0, old);
        }
        if !world.step([true, true]) {
            break;
        }
    }
    assert_eq!(world.received[1], stream(length, 1));
}

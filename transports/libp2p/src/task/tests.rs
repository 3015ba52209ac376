//! Tests of the stream task against a misbehaving peer, using an in-memory pipe and a paused clock.

use std::sync::atomic::{AtomicU64, Ordering};

use hundi_transports::rate::Rate;
use proptest::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use tokio_util::compat::TokioAsyncReadCompatExt;

use super::*;

/// Test fixture: the peer's end of the pipe, and the stream task's channels to the event loop and
/// the application.
struct Rig {
    pipe: DuplexStream,
    events: mpsc::Receiver<Event>,
    outcome: oneshot::Receiver<Outcome>,
    close_request: watch::Sender<Option<CloseReason>>,
    window: mpsc::Sender<Vec<u8>>,
}

/// Starts a stream task whose admission requests always succeed. `decides` gives it the lower peer
/// id.
fn rig(decides: bool, limits: Limits) -> Rig {
    let (mut me, mut peer) = (PeerId::random(), PeerId::random());
    if (me.to_bytes() < peer.to_bytes()) != decides {
        std::mem::swap(&mut me, &mut peer);
    }
    let (pipe, stream) = tokio::io::duplex(4_096);
    let (reports, mut reports_receiver) = mpsc::channel(8);
    let (events_sender, events) = mpsc::channel(8);
    let (window, window_receiver) = mpsc::channel(4);
    let (orders, orders_receiver) = watch::channel(None);
    let (outcome_sender, outcome) = oneshot::channel();
    static CONNECTION: AtomicU64 = AtomicU64::new(0);
    let number = usize::try_from(CONNECTION.fetch_add(1, Ordering::Relaxed)).unwrap();
    let context = Context {
        connection: ConnectionId::new_unchecked(number),
        me,
        peer,
        dialled: true,
        remote: "127.0.0.1:1".parse().unwrap(),
        network_tag: "test".to_owned(),
        nonce: [1; 32],
        listening: vec![],
        limits,
        counters: Counters::default(),
        reports,
        events: events_sender,
    };
    tokio::spawn(async move {
        let mut admitted = Some(AdmittedLink {
            link: LinkId(1),
            window: window_receiver,
            close_request: orders_receiver,
        });
        let mut outcome_sender = Some(outcome_sender);
        while let Some(report) = reports_receiver.recv().await {
            match report {
                Report::RequestAdmission { reply, .. } => {
                    let _ = reply.send(AdmissionDecision::Admit(admitted.take().unwrap()));
                }
                Report::Up { .. } => {}
                Report::Ended { outcome, .. } => {
                    let _ = outcome_sender.take().unwrap().send(outcome);
                }
            }
        }
    });
    tokio::spawn(run(stream.compat(), context));
    Rig { pipe, events, outcome, close_request: orders, window }
}

fn framed(body: &[u8]) -> Vec<u8> {
    frame::encode(body, SIGNAL_BYTES_MAX).unwrap()
}

fn honest_opening() -> Vec<u8> {
    framed(&opening::encode(&OpeningMessage { nonce: [2; 32], listening: vec![] }))
}

impl Rig {
    /// Completes a valid handshake as the peer, whichever side accepts the link first.
    async fn open(&mut self) {
        self.pipe.write_all(&honest_opening()).await.unwrap();
        self.pipe.write_all(&framed(&[0])).await.unwrap();
        assert!(matches!(self.events.recv().await, Some(Event::LinkUp { .. })));
        for _ in 0..2 {
            self.frame().await;
        }
    }

    async fn frame(&mut self) -> Vec<u8> {
        let length = self.pipe.read_u16_le().await.unwrap();
        let mut body = vec![0; usize::from(length)];
        self.pipe.read_exact(&mut body).await.unwrap();
        body
    }

    /// Waits for `LinkDown`, and returns the preceding messages and the close reason.
    async fn down(&mut self) -> (Vec<Vec<u8>>, CloseReason) {
        let mut messages = Vec::new();
        loop {
            match self.events.recv().await.unwrap() {
                Event::Message { bytes, .. } => messages.push(bytes),
                Event::LinkDown { reason, .. } => return (messages, reason),
                other => panic!("{other:?}"),
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_handshake_creates_no_link() {
    let mut version = honest_opening();
    version[2] = 9;
    let too_long = (u16::try_from(OPENING_BYTES_MAX).unwrap() + 1).to_le_bytes().to_vec();
    let verdict = [honest_opening(), framed(&[9])].concat();
    for garbage in [vec![0xff; 300], framed(&[]), framed(b"hello"), version, too_long, verdict] {
        for decides in [true, false] {
            let mut rig = rig(decides, Limits::default());
            rig.pipe.write_all(&garbage).await.unwrap();
            assert_eq!(rig.outcome.await, Ok(Outcome::Failed));
            assert!(rig.events.try_recv().is_err());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn stalled_handshake_times_out() {
    for sent in 0..honest_opening().len() {
        let mut rig = rig(true, Limits::default());
        rig.pipe.write_all(&honest_opening()[..sent]).await.unwrap();
        let began = Instant::now();
        assert_eq!(rig.outcome.await, Ok(Outcome::Failed));
        assert_eq!(began.elapsed(), OPENING_TIMEOUT);
    }
}

#[tokio::test(start_paused = true)]
async fn handshake_refused_by_peer_reports_reason() {
    for (byte, admission) in
        [(1, Admission::Duplicate), (2, Admission::NotReachable), (3, Admission::Full)]
    {
        for decides in [true, false] {
            let mut rig = rig(decides, Limits::default());
            rig.pipe.write_all(&honest_opening()).await.unwrap();
            rig.pipe.write_all(&framed(&[byte])).await.unwrap();
            assert_eq!(rig.outcome.await, Ok(Outcome::Refused(admission)));
            assert!(rig.events.try_recv().is_err(), "no link, no event");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn protocol_violation_closes_link_and_notifies_peer() {
    let too_long = (u16::try_from(SIGNAL_BYTES_MAX).unwrap() + 1).to_le_bytes().to_vec();
    for garbage in [too_long, framed(&[]), framed(&[0]), framed(&[7, 1]), framed(&[2, 9])] {
        let mut rig = rig(true, Limits::default());
        rig.open().await;
        let good = framed(&signal::encode_message(b"good"));
        rig.pipe.write_all(&[good, garbage].concat()).await.unwrap();
        assert_eq!(rig.down().await, (vec![b"good".to_vec()], CloseReason::Misbehaved));
        let goodbye = Signal::Goodbye(Farewell::Misbehaved);
        assert_eq!(signal::decode(&rig.frame().await), Ok(goodbye));
        drop(rig.pipe);
        assert_eq!(rig.outcome.await, Ok(Outcome::WasLink(CloseReason::Misbehaved)));
    }
}

#[tokio::test(start_paused = true)]
async fn abrupt_disconnect_discards_partial_frame() {
    let whole = framed(&signal::encode_message(&[7; 50]));
    for part in 0..whole.len() {
        let mut rig = rig(false, Limits::default());
        rig.open().await;
        rig.pipe.write_all(&[&whole, &whole[..part]].concat()).await.unwrap();
        drop(rig.pipe);
        rig.pipe = tokio::io::duplex(1).0;
        assert_eq!(rig.down().await, (vec![vec![7; 50]], CloseReason::Cut), "{part} bytes");
    }
}

#[tokio::test(start_paused = true)]
async fn silent_peer_gets_keep_alives_then_times_out() {
    let mut rig = rig(true, Limits::default());
    rig.open().await;
    let began = Instant::now();
    for _ in 0..2 {
        assert_eq!(signal::decode(&rig.frame().await), Ok(Signal::KeepAlive));
    }
    assert_eq!(began.elapsed(), 2 * KEEP_ALIVE_INTERVAL);
    assert_eq!(rig.down().await, (vec![], CloseReason::Silent));
    assert_eq!(began.elapsed(), SILENCE_MAX);
}

#[tokio::test(start_paused = true)]
async fn keep_alives_prevent_timeout() {
    let mut rig = rig(true, Limits::default());
    rig.open().await;
    for _ in 0..20 {
        sleep(KEEP_ALIVE_INTERVAL).await;
        rig.pipe.write_all(&framed(&Signal::KeepAlive.encode())).await.unwrap();
    }
    rig.pipe.write_all(&framed(&signal::encode_message(b"still"))).await.unwrap();
    rig.pipe.write_all(&framed(&Signal::Goodbye(Farewell::Closed).encode())).await.unwrap();
    assert_eq!(rig.down().await, (vec![b"still".to_vec()], CloseReason::ClosedThere));
}

#[tokio::test(start_paused = true)]
async fn inbound_bytes_are_rate_limited() {
    let rate = Rate { per_second: 10_000, burst: 20_000 };
    let mut rig = rig(true, Limits { bytes_per_link: rate, ..Limits::default() });
    rig.open().await;
    let began = Instant::now();
    let flood = framed(&signal::encode_message(&[1; 9_999]));
    let (mut pipe_read, mut pipe_write) = tokio::io::split(rig.pipe);
    tokio::spawn(async move { while pipe_write.write_all(&flood).await.is_ok() {} });
    tokio::spawn(async move { tokio::io::copy(&mut pipe_read, &mut tokio::io::sink()).await });
    for _ in 0..12 {
        assert!(matches!(rig.events.recv().await, Some(Event::Message { .. })));
    }
    // The burst covers two messages, then the rate allows one per second. Each delay follows its
    // message.
    assert_eq!(began.elapsed().as_secs(), 9);
}

#[tokio::test(start_paused = true)]
async fn closing_link_sends_queued_messages_then_goodbye_frame() {
    let mut rig = rig(true, Limits::default());
    rig.open().await;
    rig.window.send(vec![5; 3]).await.unwrap();
    rig.close_request.send(Some(CloseReason::ClosedHere)).unwrap();
    assert_eq!(signal::decode(&rig.frame().await), Ok(Signal::Message(vec![5; 3])));
    let goodbye = Signal::Goodbye(Farewell::Closed);
    assert_eq!(signal::decode(&rig.frame().await), Ok(goodbye));
    // The peer never responds to the goodbye.
    let began = Instant::now();
    assert_eq!(rig.down().await, (vec![], CloseReason::ClosedHere));
    assert!(began.elapsed() <= GOODBYE_TIMEOUT);
}

#[tokio::test(start_paused = true)]
async fn link_closes_even_if_peer_stops_reading() {
    for reason in [CloseReason::ClosedHere, CloseReason::NotReachable] {
        let mut rig = rig(true, Limits::default());
        rig.open().await;
        for _ in 0..4 {
            rig.window.send(vec![5; 30_000]).await.unwrap();
        }
        rig.close_request.send(Some(reason)).unwrap();
        let began = Instant::now();
        assert_eq!(rig.down().await, (vec![], reason));
        let allowed =
            if reason == CloseReason::NotReachable { Duration::ZERO } else { GOODBYE_TIMEOUT };
        assert_eq!(began.elapsed(), allowed);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn arbitrary_input_ends_task_cleanly(
        open in any::<bool>(),
        decides in any::<bool>(),
        bytes in proptest::collection::vec(any::<u8>(), 0..400),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .unwrap();
        runtime.block_on(async {
            let mut rig = rig(decides, Limits::default());
            if open {
                rig.open().await;
            }
            // The task may end before it has read everything.
            let _ = rig.pipe.write_all(&bytes).await;
            drop(rig.pipe);
            while rig.events.recv().await.is_some() {}
            assert!(rig.outcome.await.is_ok());
        });
    }
}

//! Signed requests and replies between two banks (docs/protocol/interbank.md).

use super::{Peer, lock};
use crate::interbank::Interbank;
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::BASE64;
use hundi_gateway_runtime::config::rails::Member;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, random, run_on_thread};
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::input::Keys;
use hundi_ledger::codec::DecodeError;
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::limits::CERTIFICATES_PER_BANK_MAX;
use hundi_ledger::record::certificate::{Certificate, ROLE_SETTLE};
use hundi_ledger::record::network::Network;
use hundi_ledger::record::{self, BankRecord, Record, Signed, VERSION};
use hundi_ledger::sign::Verifier;
use hundi_ledger::trust::Trust;
use hundi_rails::CallError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::{Arc, Mutex};

/// Fits a payment code and all of a bank's certificates.
pub const REQUEST_BYTES_MAX: usize = 65_536;
/// Fits a page of full clearings in each direction, with remittance advice for all their entries.
const REPLY_BYTES_MAX: u64 = 4 << 20;
/// The lifetime of a request, which is also the tolerated difference between two banks' clocks.
const LIFETIME_SECONDS: u64 = 300;
const ERROR_CHARS_MAX: usize = 300;

/// A request to a member. Each is safe to repeat.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// States the last number that the sender holds of each log, and asks for the rest.
    Exchange {
        numbers: [u32; 4],
        /// Whether the sender has new refusals, which the replier should fetch now.
        #[serde(default)]
        has_refusals: bool,
    },
    Books {
        at: Option<u64>,
    },
    /// Asks whether a payment would be accepted, and for its payee's name.
    Payee(Credit),
    Pay {
        payment: String,
        credit: Credit,
        memo: Option<String>,
    },
    Status {
        payment: String,
    },
    /// Has a payment refused for good, unless it is already decided.
    Cancel {
        payment: String,
        /// Lets the member complete a credit that a rebuild has restored only in part.
        credit: Option<Credit>,
    },
    /// Lists the sender's payments that were credited in a period of Unix seconds.
    Payments {
        from: u64,
        until: u64,
        after: Option<Bytes>,
    },
}

/// The payee and amount of an online payment.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Credit {
    /// A phone number, account number, account ID or device ID.
    pub payee: String,
    /// The payee's payment code, if one is paid.
    pub code: Option<String>,
    pub currency: String,
    pub minor: u64,
    /// For a refund, the reference of the payment that it returns, which also determines the payee.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_of: Option<String>,
}

/// Binary data, as Base64.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Bytes(pub Vec<u8>);

impl From<Bytes> for String {
    fn from(bytes: Bytes) -> Self {
        BASE64.encode(&bytes.0)
    }
}

impl TryFrom<String> for Bytes {
    type Error = data_encoding::DecodeError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        BASE64.decode(text.as_bytes()).map(Self)
    }
}

#[derive(Serialize, Deserialize)]
struct Envelope {
    header: Bytes,
    certificates: Vec<Bytes>,
    /// JSON, as text so that its hash is that of the bytes sent.
    body: String,
}

/// The signed part of a message.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub struct Header {
    version: u8,
    pub bank: BankNumber,
    certificate: u16,
    to: BankNumber,
    at: u64,
    nonce: [u8; 16],
    /// The ID of the request's header, in a reply.
    reply_to: Option<Hash>,
    body_hash: [u8; 32],
    /// Set by the receiver from its own clock, so that a replaced key cannot backdate a message.
    #[borsh(skip)]
    epoch: u32,
}

impl Record for Header {
    const CONTEXT: &'static str = "hundi v1 interbank message";

    fn check(&self) -> Result<(), DecodeError> {
        Ok(())
    }
}

impl BankRecord for Header {
    const ROLE: u8 = ROLE_SETTLE;

    fn bank(&self) -> BankNumber {
        self.bank
    }

    fn certificate(&self) -> u16 {
        self.certificate
    }

    fn epoch(&self) -> u32 {
        self.epoch
    }
}

/// Signs and verifies messages. Signing and sending block.
#[derive(Debug)]
pub struct Link {
    network: NetworkId,
    pub(super) bank: BankNumber,
    keys: Arc<Keys>,
    clock: Clock,
    trust: Mutex<Trust>,
}

impl Link {
    pub(crate) fn new(network: &Network, bank: BankNumber, keys: Arc<Keys>, clock: Clock) -> Self {
        let trust = Mutex::new(Trust::new(network.clone()));
        Self { network: network.id(), bank, keys, clock, trust }
    }

    /// Sends a request, and returns the member's signed reply.
    pub fn call<T: DeserializeOwned>(
        &self,
        member: &Member,
        request: &Request,
    ) -> Result<T, CallError> {
        if lock(&self.trust).network().bank(member.bank).is_none() {
            let detail = "the genesis file has no bank with this number: correct the rails file";
            return Err(CallError::NotSent(detail.to_owned()));
        }
        let sealed = self.seal(member.bank, None, request);
        let (id, bytes) = sealed.map_err(|it| CallError::NotSent(it.to_dto().detail))?;
        let (status, reply) = member.client.post_json(&[], &bytes, REPLY_BYTES_MAX)?;
        if status != 200 {
            // An error is unsigned, so it never proves that nothing was done.
            return Err(CallError::Unknown(describe_error(status, &reply)));
        }
        let (header, body) = self.open(&reply).map_err(CallError::Unknown)?;
        if (header.bank, header.reply_to) != (member.bank, Some(id)) {
            return Err(CallError::Unknown("the reply is for another request".to_owned()));
        }
        Ok(body)
    }

    /// Authenticates a request.
    pub fn receive(&self, bytes: &[u8]) -> Result<(Signed<Header>, Request), String> {
        let (header, request) = self.open(bytes)?;
        let age = self.clock.now().abs_diff(header.at);
        if header.reply_to.is_some() {
            return Err("the message is not a request".to_owned());
        }
        if age > LIFETIME_SECONDS {
            let minutes = age / 60;
            return Err(format!(
                "the request's time is {minutes} minutes off: check both banks' clocks"
            ));
        }
        Ok((header, request))
    }

    pub fn reply(&self, request: &Signed<Header>, body: &Value) -> Result<Vec<u8>, Problem> {
        Ok(self.seal(request.bank, Some(request.id()), body)?.1)
    }

    fn seal(
        &self,
        to: BankNumber,
        reply_to: Option<Hash>,
        body: &impl Serialize,
    ) -> Result<(Hash, Vec<u8>), Problem> {
        let body = serde_json::to_string(body).map_err(Problem::internal)?;
        let header = self.sign(Header {
            version: VERSION,
            bank: self.bank,
            certificate: self.keys.settle_certificate,
            to,
            at: self.clock.now(),
            nonce: random()?,
            reply_to,
            body_hash: blake3::hash(body.as_bytes()).into(),
            epoch: 0,
        })?;
        let certificates = self.certificates(self.bank).into_iter().map(Bytes).collect();
        let envelope = Envelope { header: Bytes(header.encode()), certificates, body };
        Ok((header.id(), serde_json::to_vec(&envelope).map_err(Problem::internal)?))
    }

    fn open<T: DeserializeOwned>(&self, bytes: &[u8]) -> Result<(Signed<Header>, T), String> {
        let Envelope { header, certificates, body } =
            serde_json::from_slice(bytes).map_err(|_| "this is not an interbank message")?;
        certificates.iter().take(CERTIFICATES_PER_BANK_MAX).try_for_each(|it| self.trust(&it.0))?;
        let header: Signed<Header> = self.verify(&header.0)?;
        self.check_key(&Header { epoch: self.epoch(), ..Header::clone(&header) })?;
        if header.to != self.bank {
            let (to, own) = (header.to, self.bank);
            return Err(format!(
                "a message for bank {to} reached bank {own}: check the member's url"
            ));
        }
        if blake3::hash(body.as_bytes()) != header.body_hash {
            return Err("the message was changed in transit".to_owned());
        }
        let unknown = "the message is of an unknown type: upgrade the older gateway";
        Ok((header, serde_json::from_str(&body).map_err(|_| unknown)?))
    }

    pub(super) fn sign<T: Record>(&self, draft: T) -> Result<Signed<T>, Problem> {
        let signed = record::sign(&self.network, draft, &*self.keys.settle);
        if self.keys.failure().is_some() {
            return Err(Problem::unavailable("the bank's keys are unavailable: try again"));
        }
        Ok(signed.map_err(Problem::internal)?.into_inner())
    }

    pub(super) fn verify<T: BankRecord>(&self, bytes: &[u8]) -> Result<Signed<T>, String> {
        let signed = Signed::<T>::decode(&self.network, bytes).map_err(|it| it.to_string())?;
        let verified = lock(&self.trust).verify_record(signed, &mut Verifier::default());
        let signed = verified.map_err(|it| it.to_string())?.into_inner();
        self.check_key(&*signed).map(|()| signed)
    }

    fn check_key(&self, record: &impl BankRecord) -> Result<(), String> {
        if lock(&self.trust).honours(record) {
            return Ok(());
        }
        Err(format!("bank {} has signed with a key that it has replaced", record.bank()))
    }

    /// Returns the lowest epoch that any bank can have now.
    fn epoch(&self) -> u32 {
        let trust = lock(&self.trust);
        let network = trust.network().definition();
        let elapsed = self.clock.now().saturating_sub(network.start.into());
        u32::try_from(elapsed / u64::from(network.epoch_seconds).max(1)).unwrap_or(u32::MAX)
    }

    pub(super) fn certificates(&self, bank: BankNumber) -> Vec<Vec<u8>> {
        lock(&self.trust).of(bank).map(|it| it.encode()).collect()
    }

    fn trust(&self, certificate: &[u8]) -> Result<(), &'static str> {
        let foreign = "a certificate is not of this network: both banks need the same genesis file";
        let new = Signed::<Certificate>::decode(&self.network, certificate).map_err(|_| foreign)?;
        let mut trust = lock(&self.trust);
        if !trust.of(new.bank).any(|it| it.id() == new.id()) {
            let verified = trust.verify_certificate(new, &mut Verifier::default());
            trust.insert(verified.map_err(|_| foreign)?);
        }
        Ok(())
    }
}

fn describe_error(status: u16, reply: &[u8]) -> String {
    let problem: Value = serde_json::from_slice(reply).unwrap_or_default();
    let detail = match problem["code"].as_str() {
        Some("not-found" | "unauthenticated") => {
            "url must be the public address of an up-to-date gateway"
        }
        _ => problem["detail"].as_str().unwrap_or("no gateway answered"),
    };
    let detail = detail.chars().filter(|it| !it.is_control()).take(ERROR_CHARS_MAX);
    format!("{} (HTTP {status})", String::from_iter(detail))
}

/// Loads this bank's certificates, and the members' from the mesh, so that a sender cannot hide a
/// key's revocation.
pub async fn load_certificates(app: &Service, peers: &[Arc<Peer>]) -> Result<(), Problem> {
    let banks = Vec::from_iter(peers.iter().map(|it| it.member.bank));
    let held = app.daemon.ask(move |engine, _| {
        let all = banks.into_iter().flat_map(|bank| engine.replica().trust().of(bank));
        Vec::from_iter(all.map(|it| it.encode()))
    });
    let own = app.bank.ask(|bank| bank.certificates().to_vec()).await?;
    let all = [held.await?, own].concat();
    all.iter()
        .try_for_each(|it| app.domain::<Interbank>().link.trust(it))
        .map_err(Problem::internal)
}

/// Runs [`Link::call`] on a thread of its own.
pub(crate) async fn call<T: DeserializeOwned + Send + 'static>(
    app: &Service,
    peer: &Arc<Peer>,
    request: Request,
) -> Result<T, Problem> {
    let (link, to) = (Arc::clone(&app.domain::<Interbank>().link), Arc::clone(peer));
    let done = run_on_thread(move |_| link.call(&to.member, &request)).await?;
    done.map_err(|(CallError::NotSent(cause) | CallError::Unknown(cause))| {
        Problem::unavailable(format!("no valid reply from bank {}: {cause}", peer.member.bank))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::codec::List;
    use hundi_ledger::record::certificate::EpochBound;
    use hundi_people::{Bank, network};
    use hundi_seeded::SeededRng;

    fn banks() -> [Bank; 3] {
        [1, 2, 3].map(|it: u8| Bank::new(BankNumber(it.into()), [0, 1, 2, 3].map(|at| 4 * it + at)))
    }

    fn links(name: &str) -> [Link; 3] {
        let network = network(name, 0, 60, &banks());
        banks().map(|bank| {
            let link = Link::new(&network, bank.number, bank.keys().into(), Clock::movable());
            link.clock.offset().unwrap().freeze();
            bank.certificates(&network.id())
                .iter()
                .for_each(|it| link.trust(&it.encode()).unwrap());
            link
        })
    }

    #[test]
    fn altered_misdirected_foreign_and_expired_requests_are_refused() {
        let [one, two, three] = links("village");
        let request = Request::Books { at: None };
        let (id, sent) = one.seal(two.bank, None, &request).unwrap();
        assert_eq!(two.receive(&sent).unwrap().0.bank, one.bank);
        let altered = String::from_utf8(sent.clone()).unwrap().replace(":null", ":1234");
        let impostor =
            Link { keys: Arc::clone(&three.keys), ..links("village").into_iter().next().unwrap() };
        for (receiver, bytes, cause) in [
            (&three, &sent[..], "reached bank 3"),
            (&two, &sent[..sent.len() / 2], "not an interbank message"),
            (&two, altered.as_bytes(), "changed in transit"),
            (&two, &impostor.seal(two.bank, None, &request).unwrap().1, "signature"),
            (&two, &one.seal(two.bank, Some(id), &request).unwrap().1, "not a request"),
            (&links("other")[1], &sent, "same genesis file"),
        ] {
            let error = receiver.receive(bytes).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
        two.clock.offset().unwrap().advance(301);
        assert!(two.receive(&sent).unwrap_err().contains("clocks"));
    }

    #[test]
    fn cancellations_of_older_and_newer_members_are_understood() {
        for extra in ["", r#","later_field":1"#] {
            let sent = format!(r#"{{"type":"cancel","payment":"p"{extra}}}"#);
            let request = serde_json::from_str(&sent).unwrap();
            assert!(matches!(request, Request::Cancel { payment, credit: None } if payment == "p"));
        }
    }

    #[test]
    fn mutated_requests_are_refused_or_unchanged() {
        let ([one, two, _], mut random) = (links("village"), SeededRng::new(1));
        let request = Request::Exchange { numbers: [1, 2, 3, 4], has_refusals: false };
        let (id, sent) = one.seal(two.bank, None, &request).unwrap();
        for _ in 0..2_000 {
            let mut bytes = sent.clone();
            // Reusing the message's own characters mostly keeps its JSON and Base64 valid.
            let [at, from] = [(); 2].map(|()| random.index(sent.len() - 4));
            let (removed, added) = random.one_of(&[(1, 1), (4, 4), (4, 0), (0, 4)]);
            bytes.splice(at..at + removed, sent[from..from + added].iter().copied());
            if let Ok((header, read)) = two.receive(&bytes) {
                assert_eq!(header.id(), id);
                assert!(matches!(read, Request::Exchange { numbers: [1, 2, 3, 4], .. }));
            }
        }
    }

    #[test]
    fn replaced_key_is_refused_after_its_overlap() {
        let ([one, two, _], [bank, ..]) = (links("village"), banks());
        let bound =
            EpochBound { certificate: one.keys.settle_certificate, epoch_last: two.epoch() };
        let old = Certificate::clone(&bank.certificates(&one.network)[1]);
        let new = Certificate { number: 9, honours: List::new(vec![bound]).unwrap(), ..old };
        two.trust(&record::sign(&one.network, new, &bank.root()).unwrap().encode()).unwrap();
        let (_, sent) = one.seal(two.bank, None, &Request::Books { at: None }).unwrap();
        assert!(two.receive(&sent).is_ok());
        two.clock.offset().unwrap().advance(60);
        assert!(two.receive(&sent).unwrap_err().contains("replaced"));
    }
}

//! Passkeys in the customer portal and the back office: registration, login and attempts with the
//! wrong passkey.

use crate::client::Api;
use crate::counter::customer;
use crate::desk::member;
use crate::gateway::{DESK, Running, Setup, init};
use data_encoding::BASE64URL_NOPAD as BASE64;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// Authenticator data flags: user present, user verified and credential data attached.
const PRESENT: u8 = 0x01;
const VERIFIED: u8 = 0x04;
const ATTACHED: u8 = 0x40;

/// A mock authenticator with one passkey, which responds as a browser does
/// (<https://www.w3.org/TR/webauthn-3/>).
#[derive(Clone)]
pub struct Device {
    key: SigningKey,
    id: [u8; 16],
    /// The web origin that the mock browser reports in its client data.
    origin: String,
    flags: u8,
    /// The authenticator's signature counter.
    count: u32,
    owner: Value,
}

impl Device {
    pub fn new(origin: &str, seed: u8) -> Self {
        let key = SigningKey::from_slice(&[seed; 32]).unwrap();
        let (origin, flags) = (origin.to_owned(), PRESENT | VERIFIED);
        Self { key, id: [seed; 16], origin, flags, count: 0, owner: Value::Null }
    }

    fn at(&self, origin: &str) -> Self {
        Self { origin: origin.to_owned(), ..self.clone() }
    }

    fn client_data(&self, kind: &str, asked: &Value) -> Vec<u8> {
        let challenge = &asked["options"]["challenge"];
        json!({ "type": kind, "challenge": challenge, "origin": self.origin }).to_string().into()
    }

    /// Builds the authenticator data (host hash, flags and counter), and increments the counter.
    fn data(&mut self, host: &Value, flags: u8) -> Vec<u8> {
        self.count += 1;
        let host = Sha256::digest(host.as_str().unwrap());
        [&host[..], &[self.flags | flags], &self.count.to_be_bytes()].concat()
    }

    /// Creates the passkey, and returns the registration response.
    fn make(&mut self, asked: &Value) -> Value {
        let options = &asked["options"];
        assert_eq!(options["authenticatorSelection"]["requireResidentKey"], true, "{options}");
        self.owner = options["user"]["id"].clone();
        let point = self.key.verifying_key().to_sec1_point(false);
        let (x, y) = (point.x().unwrap(), point.y().unwrap());
        // A COSE-encoded P-256 public key for ES256.
        let key = [b"\xa5\x01\x02\x03\x26\x20\x01\x21\x58\x20", &x[..], b"\x22\x58\x20", &y[..]];
        let mut data = self.data(&options["rp"]["id"], ATTACHED);
        data.extend([&[0; 16][..], &[0, 16], &self.id, &key.concat()].concat());
        let head = b"\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58";
        let attestation = [head, &[u8::try_from(data.len()).unwrap()][..], &data].concat();
        let response = json!({
            "clientDataJSON": BASE64.encode(&self.client_data("webauthn.create", asked)),
            "attestationObject": BASE64.encode(&attestation),
        });
        self.credential(&response)
    }

    /// Signs a login challenge with the passkey.
    fn answer(&mut self, asked: &Value) -> Value {
        let client_data = self.client_data("webauthn.get", asked);
        let data = self.data(&asked["options"]["rpId"], 0);
        let signed = [&data[..], &Sha256::digest(&client_data)].concat();
        let signature: Signature = self.key.sign(&signed);
        let response = json!({
            "clientDataJSON": BASE64.encode(&client_data),
            "authenticatorData": BASE64.encode(&data),
            "signature": BASE64.encode(signature.to_der().as_bytes()),
            "userHandle": self.owner,
        });
        self.credential(&response)
    }

    fn credential(&self, response: &Value) -> Value {
        let id = BASE64.encode(&self.id);
        json!({
            "id": id, "rawId": id, "type": "public-key", "response": response, "clientExtensionResults": {},
            "authenticatorAttachment": "platform",
        })
    }
}

/// Registers the device's passkey for the logged-in user.
pub fn add(me: &Api, device: &mut Device) -> (u16, Value) {
    let asked = me.ok("/v1/passkeys/challenge", &json!({}));
    let credential = device.make(&asked);
    let body =
        json!({ "challenge": asked["challenge"], "name": "मेरा फ़ोन", "credential": credential });
    me.post("/v1/passkeys", &body)
}

fn ask(door: &Api) -> Value {
    door.ok("/v1/logins/passkey/challenge", &json!({}))
}

fn enter(door: &Api, asked: &Value, credential: &Value) -> (u16, Value) {
    let body = json!({ "challenge": asked["challenge"], "credential": credential });
    door.post("/v1/logins/passkey", &body)
}

/// Logs in with the device's passkey.
pub fn log_in(door: &Api, device: &mut Device) -> (u16, Value) {
    let asked = ask(door);
    enter(door, &asked, &device.answer(&asked))
}

fn inside(door: &Api, device: &mut Device) -> Api {
    let (status, login) = log_in(door, device);
    assert_eq!(status, 200, "{login}");
    door.with_token(login["token"].as_str().unwrap())
}

#[test]
fn passkey_login_accepts_owner_and_rejects_forgeries() {
    Setup::default().run(|bank, people| {
        let here = people.base().to_owned();
        assert_eq!(people.read("/v1/logins/passkey"), json!({ "origin": here }));
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 0);
        let (ravi, _) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let [mut phone, mut other] = [1, 2].map(|seed| Device::new(&here, seed));

        // Registration fails with another user's challenge or from another origin.
        let theirs = asha.ok("/v1/passkeys/challenge", &json!({}));
        let body = json!({ "challenge": theirs["challenge"], "name": "x", "credential": phone.make(&theirs) });
        assert_eq!(ravi.post("/v1/passkeys", &body).1["code"], "no-challenge");
        let (status, problem) = add(&asha, &mut phone.at("https://pay.example.org"));
        assert_eq!((status, &problem["code"]), (400, &json!("no-passkey")), "{problem}");
        assert_eq!(asha.read("/v1/passkeys"), json!({ "passkeys": [] }));
        let (status, added) = add(&asha, &mut phone);
        assert_eq!((status, &added["passkeys"][0]["name"]), (200, &json!("मेरा फ़ोन")), "{added}");
        assert_eq!(add(&ravi, &mut phone.clone()).0, 409, "it is Asha's");
        assert_eq!(add(&ravi, &mut other).0, 200);

        let by_phone = inside(&people, &mut phone);
        assert_eq!(by_phone.read("/v1/me")["name"], "Asha");
        assert!(by_phone.read("/v1/passkeys")["passkeys"][0]["used"].is_u64());

        // A signed response is valid only once, for its own challenge and at this origin.
        let asked = ask(&people);
        let answer = phone.answer(&asked);
        assert_eq!(enter(&people, &asked, &answer).0, 200);
        assert_eq!(enter(&people, &asked, &answer).1["code"], "no-challenge");
        let refused = |asked: &Value, answer: &Value| {
            let (status, problem) = enter(&people, asked, answer);
            assert_eq!((status, &problem["code"]), (401, &json!("no-login")), "{problem}");
        };
        refused(&ask(&people), &answer);
        let asked = ask(&people);
        refused(&asked, &phone.at("https://pay.example.org").answer(&asked));
        let mut asked = ask(&people);
        asked["options"]["rpId"] = json!("pay.example.org");
        refused(&asked, &phone.answer(&asked));

        // Login fails without user verification, or with an outdated signature counter. Five
        // failures lock the login.
        let asked = ask(&people);
        refused(&asked, &Device { flags: PRESENT, ..phone.clone() }.answer(&asked));
        let asked = ask(&people);
        refused(&asked, &Device { count: 1, ..phone.clone() }.answer(&asked));
        assert_eq!(log_in(&people, &mut phone).1["code"], "locked");
        // Login with another user's credential ID also fails.
        let mut liar = Device { id: other.id, ..phone.clone() };
        assert_eq!(log_in(&people, &mut liar).1["code"], "no-login", "it says that it is Asha's");
        liar.owner = other.owner.clone();
        assert_eq!(log_in(&people, &mut liar).1["code"], "no-login", "it has another key");

        // Logging out ends a passkey session. Ravi can remove his own passkey, but not Asha's.
        let ravi = inside(&people, &mut other);
        let path = |of: &Api| {
            let id = of.read("/v1/passkeys")["passkeys"][0]["id"].as_str().unwrap().to_owned();
            format!("/v1/passkeys/{id}/remove")
        };
        ravi.ok(&path(&asha), &json!({}));
        assert_eq!(asha.read("/v1/passkeys")["passkeys"].as_array().unwrap().len(), 1);
        assert_eq!(ravi.ok(&path(&ravi), &json!({})), json!({ "passkeys": [] }));
        assert_eq!(log_in(&people, &mut other).1["code"], "no-login", "it was removed");
        asha.ok("/v1/logins/end", &json!({}));
        assert_eq!((by_phone.get("/v1/me").0, ravi.get("/v1/me").0), (401, 200));
    });
}

#[test]
fn staff_passkey_login_keeps_role_until_access_is_revoked() {
    Setup::default().run(|bank, people| {
        let (meera, door) = (member(bank, "meera", "support"), bank.with_token(""));
        let mut key = Device::new(DESK, 3);
        assert_eq!(add(&meera, &mut key).0, 200);
        assert_eq!(bank.post("/v1/passkeys/challenge", &json!({})).1["code"], "no-password");
        let again = inside(&door, &mut key);
        assert_eq!(again.read("/v1/me")["role"], "support");
        assert_eq!(again.get("/v1/accounts/export").0, 403);
        // A staff passkey does not work on the public API, whatever origin it reports.
        assert_eq!(log_in(&people, &mut key.at(people.base())).1["code"], "no-login");

        // Wrong passwords also lock passkey login. Setting a new password deletes the existing
        // passkeys.
        let wrong = json!({ "login": "meera", "password": "wrong horse battery" });
        (0..5).for_each(|_| assert_eq!(door.post("/v1/logins", &wrong).0, 401));
        assert_eq!(log_in(&door, &mut key).1["code"], "locked");
        let meera = member(bank, "meera", "support");
        assert_eq!(log_in(&door, &mut key).1["code"], "no-login");
        assert_eq!(add(&meera, &mut key).0, 200);
        inside(&door, &mut key);
        bank.ok("/v1/staff/meera/end", &json!({}));
        assert_eq!(log_in(&door, &mut key).1["code"], "no-login");
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn passkeys_are_refused_on_ip_address_with_explanation() {
    let dir = tempfile::tempdir().unwrap();
    let gateway = Running::start(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(|bank| {
        let meera = member(bank, "meera", "support");
        for (status, problem) in [
            bank.with_token("").get("/v1/logins/passkey"),
            bank.with_token("").post("/v1/logins/passkey/challenge", &json!({})),
            meera.get("/v1/passkeys"),
            meera.post("/v1/passkeys/challenge", &json!({})),
        ] {
            assert_eq!((status, &problem["code"]), (409, &json!("no-passkeys")));
            let detail = problem["detail"].as_str().unwrap();
            assert!(
                detail.contains("IP address") && detail.contains("`backoffice_url`"),
                "{detail}"
            );
        }
    });
    asked.await;
    gateway.stop().await;
}

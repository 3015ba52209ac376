//! Passkeys (WebAuthn): passwordless login to the customer portal and the back office.

use hundi_api::customer::ActiveStatus;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;
use webauthn_rs::prelude::{PublicKeyCredential, RegisterPublicKeyCredential};

/// The WebAuthn relying party.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PasskeySite {
    /// The origin from which the login page must be served, such as `https://pay.example.org`.
    pub origin: String,
}

/// A single-use WebAuthn challenge, valid for five minutes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PasskeyChallenge {
    /// The value to send back together with the credential.
    pub challenge: String,
    /// The options for `navigator.credentials`. Parse them with
    /// `PublicKeyCredential.parseCreationOptionsFromJSON` for registration, or
    /// `parseRequestOptionsFromJSON` for login.
    #[schema(value_type = Object)]
    pub options: Value,
}

/// A request to log in with a passkey.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasskeyLogin {
    /// The `challenge` value that the gateway issued for this login.
    pub challenge: String,
    /// The result of `navigator.credentials.get`, serialised with `toJSON`.
    #[schema(value_type = Object)]
    pub credential: PublicKeyCredential,
}

/// A request to add a passkey to the caller's login.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddPasskey {
    /// The `challenge` value that the gateway issued for this registration.
    pub challenge: String,
    /// The owner's label for the passkey.
    pub name: String,
    /// The result of `navigator.credentials.create`, serialised with `toJSON`.
    #[schema(value_type = Object)]
    pub credential: RegisterPublicKeyCredential,
}

/// A registered passkey.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Passkey {
    /// The passkey ID, as used in URL paths.
    pub id: String,
    /// Always `active`: a removed passkey is not listed.
    pub status: ActiveStatus,
    /// The owner's label for the passkey.
    pub name: String,
    /// When the passkey was registered, in Unix seconds.
    pub created_at: u64,
    /// The same as `created_at`.
    pub added: u64,
    /// When the passkey was last used to log in, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<u64>,
}

/// The caller's passkeys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Passkeys {
    /// The passkeys, oldest first.
    pub passkeys: Vec<Passkey>,
}

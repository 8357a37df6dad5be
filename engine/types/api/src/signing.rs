//! DKIM keys and the Sender Rewriting Scheme. No response contains a private key or a secret.

use crate::{DkimAlgorithm, DkimState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A key, as listed by `/domains/{domain}/dkim`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DkimKey {
    /// The selector.
    pub selector: String,
    /// The type of the key.
    pub algorithm: DkimAlgorithm,
    /// Whether the key signs.
    pub state: DkimState,
    /// The time of its creation or import, in ms since 1970.
    pub created_ms: u64,
    /// For a retired key, the time from which its record can be deleted, in ms since 1970.
    pub removable_ms: Option<u64>,
    /// The name of the TXT record.
    pub record_name: String,
    /// The text of the TXT record, as one string.
    pub record_value: String,
    /// Whether the DNS shows the record; `null` unless the request has checked it.
    pub published: Option<bool>,
    /// What the check found wrong.
    pub problem: Option<String>,
}

/// The body of `POST /domains/{domain}/dkim/rotate`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DkimRotation {
    /// The type of the new key.
    pub algorithm: DkimAlgorithm,
    /// The selector of the new key. By default it is derived from the date.
    pub selector: Option<String>,
}

/// The body of `POST /domains/{domain}/dkim/import`.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DkimImport {
    /// The selector under which the key is published.
    pub selector: String,
    /// An unencrypted RSA or Ed25519 key in PEM: PKCS#1 or PKCS#8.
    pub private_key: String,
    /// Sign with the key at once, even if the DNS does not show it.
    #[serde(default)]
    pub activate: bool,
}

/// The settings of the Sender Rewriting Scheme, as shown by `/srs`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Srs {
    /// Whether the senders of forwarded mail are rewritten.
    pub enabled: bool,
    /// The domain of rewritten senders; `null` for the domain of the forwarding address.
    pub domain: Option<String>,
    /// The number of secrets whose addresses are accepted.
    pub secrets: usize,
}

/// The body of `PATCH /srs`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SrsUpdate {
    /// Whether the senders of forwarded mail are rewritten.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// A hosted domain or domain alias; `null` for the domain of the forwarding address.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub domain: Option<Option<String>>,
}

/// The body of `POST /srs/secrets`.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewSrsSecrets {
    /// The secrets, of which the first makes new addresses. If omitted, one is generated.
    pub secrets: Option<Vec<String>>,
}

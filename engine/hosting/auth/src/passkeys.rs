//! The two ceremonies of WebAuthn Level 3: registering a passkey (§7.1), and verifying one (§7.2).
//!
//! Invariants:
//! - Beginning a ceremony stores nothing. The client carries its state, under a MAC, to any node.
//! - A state completes one ceremony in the whole cluster. Only a verified response uses it up.
//! - The authenticator must verify the user, so a passkey stands for two factors.
//! - A passkey works only at the host name at which it was registered.

use crate::Authenticator;
use estafette_directory::{Change, CredentialChange, Passkey};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use webauthn_rs::prelude::{
    self as webauthn, Credential, DiscoverableAuthentication, ParsedAttestation, PasskeyRegistration,
    PublicKeyCredential, RegisterPublicKeyCredential, Url, Uuid, Webauthn, WebauthnBuilder, WebauthnError,
};

/// The time for one ceremony. It is also the timeout that the browser gets.
const CEREMONY_MS: u64 = 5 * 60 * 1000;
/// The largest response of an authenticator, as JSON.
const RESPONSE_MAX_BYTES: usize = 16 * 1024;
/// A use is recorded only if the last recorded one is older than this.
const USE_RESOLUTION_MS: u64 = 24 * 60 * 60 * 1000;
/// The length of a MAC in hexadecimal digits.
const MAC_CHARS: usize = 2 * blake3::OUT_LEN;

/// Why a ceremony has failed.
#[derive(Debug, thiserror::Error)]
pub enum PasskeyError {
    /// The origin of the page is not a URL with a host name.
    #[error("passkeys need a host name; open the pages by the server's name instead of its address")]
    Origin,
    /// The state is forged, expired or used, or belongs to another account or origin.
    #[error("the request for a passkey has expired or was already used; try again")]
    State,
    /// No account has the passkey at this host name.
    #[error("the passkey is not registered here, or was removed; sign in another way")]
    Unknown,
    /// The response is malformed, or does not verify.
    #[error("the passkey was not accepted: {0}")]
    Response(String),
    /// The use cannot be committed.
    #[error(transparent)]
    Node(#[from] estafette_node::Error),
}

impl From<WebauthnError> for PasskeyError {
    fn from(error: WebauthnError) -> PasskeyError {
        PasskeyError::Response(error.to_string())
    }
}

impl From<serde_json::Error> for PasskeyError {
    fn from(error: serde_json::Error) -> PasskeyError {
        PasskeyError::Response(error.to_string())
    }
}

impl From<tokio::task::JoinError> for PasskeyError {
    fn from(_: tokio::task::JoinError) -> PasskeyError {
        PasskeyError::Response("it cannot be read".to_owned())
    }
}

/// The beginning of a ceremony.
pub struct Ceremony {
    /// The options for the browser, in the JSON form of WebAuthn Level 3 §5.1.8 or §5.1.9.
    pub options: Value,
    /// The text that the client returns with the authenticator's response.
    pub state: String,
}

#[derive(Serialize, Deserialize)]
struct State<T> {
    started_ms: u64,
    inner: T,
}

/// The site at which a ceremony takes place.
struct RelyingParty {
    host: String,
    webauthn: Webauthn,
}

impl RelyingParty {
    fn at(origin: &str) -> Result<RelyingParty, PasskeyError> {
        let url = Url::parse(origin).map_err(|_| PasskeyError::Origin)?;
        let host = url.domain().ok_or(PasskeyError::Origin)?.to_owned();
        let webauthn = WebauthnBuilder::new(&host, &url)?.build()?;
        Ok(RelyingParty { host, webauthn })
    }
}

fn parse<T: DeserializeOwned>(response: &Value) -> Result<T, PasskeyError> {
    let text = response.to_string();
    if text.len() > RESPONSE_MAX_BYTES {
        return Err(PasskeyError::Response("it is too large".to_owned()));
    }
    Ok(serde_json::from_str(&text)?)
}

fn stored(key: &Passkey) -> Option<webauthn::Passkey> {
    serde_json::from_str(&key.credential).ok()
}

impl Authenticator {
    /// `account` is the one that registers a passkey, and `None` in a sign-in.
    fn state_mac(&self, origin: &str, account: Option<AccountId>, json: &str) -> blake3::Hash {
        let key = self.peers.directory().data_key().derive("passkey-state");
        blake3::keyed_hash(&key, format!("{origin:?} {:?} {json}", account.map(|id| id.0)).as_bytes())
    }

    fn seal_state(
        &self,
        origin: &str,
        account: Option<AccountId>,
        inner: impl Serialize,
    ) -> Result<String, PasskeyError> {
        let json = serde_json::to_string(&State { started_ms: now_ms(), inner })?;
        Ok(format!("{}{json}", self.state_mac(origin, account, &json).to_hex()))
    }

    /// Returns a state that is authentic and has not expired, with its MAC.
    fn open_state<T: DeserializeOwned>(
        &self,
        origin: &str,
        account: Option<AccountId>,
        text: &str,
    ) -> Result<(State<T>, blake3::Hash), PasskeyError> {
        let (given, json) = text.split_at_checked(MAC_CHARS).ok_or(PasskeyError::State)?;
        let mac = self.state_mac(origin, account, json);
        let is_authentic = blake3::Hash::from_hex(given).is_ok_and(|given| given == mac);
        let state: Option<State<T>> = is_authentic.then(|| serde_json::from_str(json).ok()).flatten();
        let state = state.filter(|state| now_ms() < state.started_ms.saturating_add(CEREMONY_MS));
        Ok((state.ok_or(PasskeyError::State)?, mac))
    }

    async fn use_state(&self, started_ms: u64, mac: blake3::Hash) -> Result<(), PasskeyError> {
        let name = mac.as_bytes().first_chunk().copied().unwrap_or_default();
        if self.use_once(started_ms, name).await? { Ok(()) } else { Err(PasskeyError::State) }
    }

    /// The user handle of an account. It reveals nothing about the account (§14.6.1).
    fn user_handle(&self, account: AccountId) -> [u8; 16] {
        let key = self.peers.directory().data_key().derive_lasting("passkey-handle");
        blake3::keyed_hash(&key, &account.0.to_be_bytes())
            .as_bytes()
            .first_chunk()
            .copied()
            .unwrap_or_default()
    }

    /// Begins to register a passkey on a page of `origin`. The authenticator shows `login` and `name`.
    /// The caller has made sure that the account's owner asks.
    ///
    /// # Errors
    /// [`PasskeyError::Origin`].
    pub fn begin_passkey_registration(
        &self,
        origin: &str,
        account: AccountId,
        login: &str,
        name: &str,
    ) -> Result<Ceremony, PasskeyError> {
        let site = RelyingParty::at(origin)?;
        let directory = self.peers.directory().read();
        let known = directory.passkeys(account).iter().filter(|key| key.host == site.host);
        let excluded = known.filter_map(stored).map(|key| key.cred_id().clone()).collect();
        drop(directory);
        let handle = Uuid::from_bytes(self.user_handle(account));
        let name = if name.is_empty() { login } else { name };
        let (request, state) =
            site.webauthn.start_passkey_registration(handle, login, name, Some(excluded))?;
        let mut options = serde_json::to_value(request.public_key)?;
        // The sign-in asks for no name, so the authenticator has to store the credential.
        if let Some(selection) = options.get_mut("authenticatorSelection").and_then(Value::as_object_mut) {
            selection.insert("residentKey".to_owned(), "required".into());
            selection.insert("requireResidentKey".to_owned(), true.into());
        }
        Ok(Ceremony { options, state: self.seal_state(origin, Some(account), state)? })
    }

    /// Verifies the response to [`Authenticator::begin_passkey_registration`], and returns the passkey
    /// to add to the account, without a name.
    ///
    /// # Errors
    /// Any [`PasskeyError`] but `Unknown`.
    #[crate::boxed]
    pub async fn finish_passkey_registration(
        &self,
        origin: &str,
        account: AccountId,
        state: &str,
        response: &Value,
    ) -> Result<Passkey, PasskeyError> {
        let RelyingParty { host, webauthn } = RelyingParty::at(origin)?;
        let (State { started_ms, inner }, mac) =
            self.open_state::<PasskeyRegistration>(origin, Some(account), state)?;
        let response: RegisterPublicKeyCredential = parse(response)?;
        let verify = move || webauthn.finish_passkey_registration(&response, &inner);
        let verified = self.guard_permits.run(self.peers.claimant(account), verify).await??;
        self.use_state(started_ms, mac).await?;
        // Nothing depends on the attestation, whose certificates every node would hold in memory.
        let credential = Credential { attestation: ParsedAttestation::default(), ..verified.into() };
        let credential = serde_json::to_string(&webauthn::Passkey::from(credential))?;
        let handle = self.user_handle(account);
        Ok(Passkey { id: 0, name: String::new(), host, handle, credential, created_ms: 0, used_ms: 0 })
    }

    /// Begins a sign-in with any passkey of `origin`.
    ///
    /// # Errors
    /// [`PasskeyError::Origin`].
    pub fn begin_passkey_sign_in(&self, origin: &str) -> Result<Ceremony, PasskeyError> {
        let (request, state) = RelyingParty::at(origin)?.webauthn.start_discoverable_authentication()?;
        let options = serde_json::to_value(request.public_key)?;
        Ok(Ceremony { options, state: self.seal_state(origin, None, state)? })
    }

    /// Verifies the response to [`Authenticator::begin_passkey_sign_in`], and returns the account and
    /// the ID of its passkey. The caller checks whether the account may sign in.
    ///
    /// # Errors
    /// Any [`PasskeyError`].
    #[crate::boxed]
    pub async fn finish_passkey_sign_in(
        &self,
        origin: &str,
        state: &str,
        response: &Value,
    ) -> Result<(AccountId, u32), PasskeyError> {
        let RelyingParty { host, webauthn } = RelyingParty::at(origin)?;
        let (State { started_ms, inner }, mac) =
            self.open_state::<DiscoverableAuthentication>(origin, None, state)?;
        let response: PublicKeyCredential = parse(response)?;
        let (account, id, used_ms, mut key) = {
            let (handle, wanted) = webauthn.identify_discoverable_authentication(&response)?;
            let directory = self.peers.directory().read();
            let mut keys =
                directory.passkeys_with_handle(handle.into_bytes()).filter(|(_, key)| key.host == host);
            let found = keys.find_map(|(account, key)| {
                let parsed = stored(key).filter(|parsed| parsed.cred_id().as_slice() == wanted)?;
                Some((account, key.id, key.used_ms, parsed))
            });
            found.ok_or(PasskeyError::Unknown)?
        };
        let verify = move || {
            let result = webauthn.finish_discoverable_authentication_v2(&response, inner, &key)?;
            key.update_credential(&result);
            Ok::<_, WebauthnError>(key)
        };
        let key = self.guard_permits.run(self.peers.claimant(account), verify).await??;
        self.use_state(started_ms, mac).await?;
        if now_ms().saturating_sub(used_ms) >= USE_RESOLUTION_MS {
            let used = CredentialChange::PasskeyUsed(account, id, serde_json::to_string(&key)?);
            if let Err(error) = self.peers.system_change(Change::Credential(used)).await {
                tracing::debug!(%error, "cannot record the use of a passkey; the next sign-in will");
            }
        }
        Ok((account, id))
    }
}

//! The second factor: time-based one-time passwords (RFC 6238), and recovery codes.
//!
//! A code is accepted once in the whole cluster (RFC 6238 §5.2). The shared-state group records the
//! time steps that each account has used; a recovery code is deleted from the directory.

use crate::failures::FailureCommand;
use crate::{Authenticator, secrets};
use bytes::Bytes;
use estafette_directory::password::HashError;
use estafette_directory::{Actor, CredentialEdit, Origin, SealError};
use estafette_node::Error;
use estafette_raft::Proposal;
use estafette_storage::{Direction, Family, Key, Read, Transaction, now_ms};
use estafette_types::AccountId;
use futures_util::future::BoxFuture;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::Range;
use totp_rs::{Builder, Secret};

/// The length of a time step (RFC 6238 §5.2).
const STEP_SECONDS: u64 = 30;
/// The number of steps before and after the present one whose codes are accepted.
const SKEW_STEPS: u16 = 1;
/// How many steps a use is remembered. The clocks of the nodes must differ by less.
const REMEMBERED_STEPS: u64 = 120;
/// The key prefix of used steps in the shared state.
const USED_STEPS: u8 = b't';
/// The response to [`FailureCommand::UseCode`] for a code that was not used before.
const FIRST_USE: &[u8] = &[1];

/// The shared secret of TOTP, of 160 bits (RFC 4226 §4). `Debug` does not reveal it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct TotpSecret(pub [u8; 20]);

impl std::fmt::Debug for TotpSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TotpSecret(…)")
    }
}

fn builder(secret: &TotpSecret) -> Builder {
    Builder::new().with_secret(secret.0).with_step_duration(STEP_SECONDS).with_skew(SKEW_STEPS)
}

/// Generates a secret.
///
/// # Errors
/// [`HashError::Random`] if the random number generator fails.
pub fn generate() -> Result<TotpSecret, HashError> {
    let mut secret = TotpSecret([0; 20]);
    getrandom::fill(&mut secret.0).map_err(HashError::Random)?;
    Ok(secret)
}

/// Encodes a secret in Base32 without padding (RFC 4648 §6), as authenticator apps expect it.
pub fn encode(secret: &TotpSecret) -> String {
    Secret::from(secret.0).to_base32()
}

/// Reverses [`encode`]; `None` unless the text is Base32 of 160 bits.
pub fn decode(text: &str) -> Option<TotpSecret> {
    Secret::try_from_base32(text).ok()?.as_bytes().try_into().ok().map(TotpSecret)
}

/// Builds the `otpauth:` URI that an authenticator app reads from a QR code.
pub fn uri(secret: &TotpSecret, issuer: &str, login: &str) -> Option<String> {
    // A colon separates the two parts of the label.
    let issuer = issuer.replace(':', " ");
    let login = login.replace(':', " ");
    builder(secret).with_issuer(Some(issuer)).with_account_name(login).build_noncompliant().to_url().ok()
}

/// Returns the time step of `code` if it is right at `now_ms`. Apps show codes with a space. A
/// sign-in needs [`Authenticator::use_totp_code`], which also prevents a replay.
pub fn step_of(secret: &TotpSecret, code: &str, now_ms: u64) -> Option<u64> {
    let digits: String = code.split_whitespace().collect();
    builder(secret).build_noncompliant().check(&digits, now_ms / 1000)
}

impl Authenticator {
    /// Checks a code of `secret`, and uses it up. The caller must limit the rate of attempts.
    ///
    /// # Errors
    /// If the shared-state group cannot commit the use.
    pub fn use_totp_code<'a>(
        &'a self,
        account: AccountId,
        secret: &'a TotpSecret,
        code: &'a str,
    ) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async move {
            let Some(step) = step_of(secret, code, now_ms()) else { return Ok(false) };
            // The key names the secret too, so that a replaced generator works within the same step.
            let mut hasher = blake3::Hasher::new();
            hasher.update(&account.0.to_be_bytes()).update(&secret.0);
            let mut generator = [0; 16];
            hasher.finalize_xof().fill(&mut generator);
            self.use_once(step.saturating_mul(STEP_SECONDS * 1000), generator).await
        })
    }

    /// Whether this is the first use in the cluster of a value that was made at `made_ms`. A value
    /// that is older than [`REMEMBERED_STEPS`] counts as used.
    pub(crate) async fn use_once(&self, made_ms: u64, generator: [u8; 16]) -> Result<bool, Error> {
        let step = made_ms / 1000 / STEP_SECONDS;
        let command = FailureCommand::UseCode { step, generator }.encode().into();
        Ok(self.shared_state.propose(Proposal { command, blobs: Vec::new() }).await? == FIRST_USE)
    }

    /// Checks a TOTP code or a recovery code of an account, and uses it up. The result is false for
    /// an account without a second factor. The caller must limit the rate of attempts.
    ///
    /// # Errors
    /// If the use cannot be committed.
    pub(crate) async fn verify_second_factor(
        &self,
        account: AccountId,
        code: &str,
        client: IpAddr,
    ) -> Result<bool, Error> {
        let factor = self.peers.directory().read().second_factor(account).cloned();
        let Some(factor) = factor else { return Ok(false) };
        let digest = secrets::digest(code);
        if !factor.recovery_codes.contains(&digest) {
            let secret = self.peers.directory().data_key().open(&factor.secret)?;
            let secret = TotpSecret(secret.as_slice().try_into().map_err(|_| SealError::Damaged)?);
            return self.use_totp_code(account, &secret, code).await;
        }
        let change = CredentialEdit::UseRecoveryCode(digest).of(account);
        match self.peers.change(Actor::Account(account), Origin::Client(client), change).await {
            Ok(_) => Ok(true),
            Err(Error::Refused(_)) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

/// The recently used codes, as the keys of their rows: the prefix, the step and the generator.
#[derive(Default)]
pub(crate) struct UsedCodes(BTreeSet<Vec<u8>>);

impl UsedCodes {
    pub(crate) fn range() -> Range<Vec<u8>> {
        vec![USED_STEPS]..vec![USED_STEPS + 1]
    }

    pub(crate) fn load(rows: &dyn Read) -> Result<UsedCodes, estafette_storage::Error> {
        let rows = rows.scan(Family::SharedState, UsedCodes::range(), Direction::Forward)?;
        rows.map(|row| Ok(row?.key.to_vec())).collect::<Result<_, _>>().map(UsedCodes)
    }

    /// Records a use at log time `time_ms`, and returns the response of the command.
    pub(crate) fn record(
        &mut self,
        time_ms: u64,
        step: u64,
        generator: &[u8; 16],
        tx: &mut Transaction,
    ) -> Bytes {
        let key = |step| Key::new().u8(USED_STEPS).u64(step);
        let oldest = (time_ms / 1000 / STEP_SECONDS).saturating_sub(REMEMBERED_STEPS);
        let recent = self.0.split_off(&key(oldest).build());
        std::mem::replace(&mut self.0, recent)
            .into_iter()
            .for_each(|old| tx.delete(Family::SharedState, old));
        let key = key(step).bytes(generator).build();
        if step < oldest || !self.0.insert(key.clone()) {
            return Bytes::new();
        }
        tx.put(Family::SharedState, key, Vec::new());
        Bytes::from_static(FIRST_USE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: TotpSecret = TotpSecret(*b"12345678901234567890");

    /// The last six digits of the vectors in RFC 6238 Appendix B.
    #[test]
    fn codes_are_accepted_for_one_step_before_and_after() {
        assert_eq!(step_of(&SECRET, "287082", 59_000), Some(1));
        let step = 1_111_111_109 / STEP_SECONDS;
        for (offset, accepted) in [(-60, false), (-30, true), (0, true), (30, true), (60, false)] {
            let now_ms = 1_111_111_109_u64.saturating_add_signed(offset) * 1000;
            assert_eq!(step_of(&SECRET, "081 804", now_ms), accepted.then_some(step));
        }
    }

    #[test]
    fn only_secrets_of_160_bits_are_decoded() {
        assert_eq!(decode(&encode(&SECRET)), Some(SECRET));
        assert_eq!((decode("GEZDGNBVGY3TQOJQ"), decode("é"), decode("")), (None, None, None));
    }
}

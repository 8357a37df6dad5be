//! Checks new passwords against the policy and hashes them on a blocking thread.

use crate::{Api, ApiError};
use estafette_directory::ScramSecret;
use estafette_directory::password::{PasswordHash, PasswordProblem, check_rules, random};
use estafette_node::admission::Claimant;
use estafette_types::{AccountId, Username};

/// The password field of a request: omitted, `null` or a string.
type PasswordInput = Option<Option<String>>;

/// A password that is ready to be stored.
#[derive(Default)]
pub(crate) struct NewPassword {
    /// The hash, or `None` for an account without a password.
    pub(crate) hash: Option<PasswordHash>,
    /// The generated password, which the response reveals once.
    pub(crate) generated: Option<String>,
    /// The password, for [`Api::store_scram_verifier`].
    text: String,
}

/// The names of an account, none of which may be its password.
pub(crate) struct Names<'a> {
    pub(crate) username: Option<&'a Username>,
    /// The username prefix of the domain, for an account that has no username yet.
    pub(crate) prefix: Option<&'a str>,
    pub(crate) addresses: Vec<String>,
}

impl Api {
    /// Hashes the given password if it meets the policy. If the field was omitted, a password is
    /// generated; if it was `null`, none is set.
    pub(crate) async fn password(
        &self,
        input: PasswordInput,
        names: Names<'_>,
    ) -> Result<NewPassword, ApiError> {
        let (password, is_generated) = match input {
            Some(None) => return Ok(NewPassword::default()),
            Some(Some(given)) => {
                check(&given, &names)?;
                (given, false)
            }
            None => (random()?, true),
        };
        let generated = is_generated.then(|| password.clone());
        let hasher = self.auth.hasher();
        let text = password.clone();
        let claimant =
            Claimant::login(&self.directory(), names.addresses.first().map_or("", String::as_str), None);
        let hash = self.auth.hashes().run(claimant, move || hasher.hash(&password)).await??;
        Ok(NewPassword { hash: Some(hash), generated, text })
    }

    /// Adds the SCRAM verifier of a password that the directory has stored, if SCRAM is offered.
    pub(crate) async fn store_scram_verifier(&self, account: AccountId, password: &NewPassword) {
        if let Some(hash) = password.hash.clone() {
            self.auth.store_scram_verifier(account, ScramSecret::Password(hash), &password.text).await;
        }
    }
}

/// Checks a password against the policy.
pub(crate) fn check(password: &str, names: &Names<'_>) -> Result<(), PasswordProblem> {
    let locals =
        names.addresses.iter().filter_map(|address| address.rsplit_once('@')).map(|(local, _)| local);
    let all: Vec<&str> = names.addresses.iter().map(String::as_str).chain(locals).collect();
    check_rules(password, names.username, &all)?;
    let lower = password.to_lowercase();
    let number = names.prefix.and_then(|prefix| lower.strip_prefix(prefix));
    match number {
        Some(number) if number.bytes().all(|byte| byte.is_ascii_digit()) => Err(PasswordProblem::IsUsername),
        _ => Ok(()),
    }
}

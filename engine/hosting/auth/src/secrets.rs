//! Generated secrets: app passwords, recovery codes and the tokens of single-use links.
//!
//! Each has at least 80 random bits, so a fast hash protects it. Comparing digests reveals nothing
//! useful by its timing, because a client cannot choose the digest of its guess.

use estafette_directory::Digest;
use estafette_directory::password::HashError;
use estafette_types::AccountId;

/// 32 letters and digits that are hard to confuse, so that five random bits select one.
const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
/// The number of characters between two hyphens.
const GROUP_CHARS: usize = 4;
const APP_PASSWORD_CHARS: usize = 24;
const RECOVERY_CODE_CHARS: usize = 16;
const TOKEN_CHARS: usize = 32;
/// The number of recovery codes in a set.
const RECOVERY_CODES: usize = 10;

/// A new secret, which is shown once, and the digest under which it is stored.
pub struct Generated {
    /// The secret as its user sees it.
    pub text: String,
    /// The digest for the directory.
    pub digest: Digest,
}

/// Computes the digest of a secret. Case, spaces and hyphens are ignored, as people type these
/// secrets by hand.
pub fn digest(secret: &str) -> Digest {
    let mut hasher = blake3::Hasher::new();
    for part in secret.split(|c: char| c == '-' || c.is_whitespace()) {
        hasher.update(part.to_ascii_lowercase().as_bytes());
    }
    Digest(hasher.finalize().into())
}

fn generate<const CHARS: usize>(group: usize) -> Result<Generated, HashError> {
    let mut bytes = [0; CHARS];
    getrandom::fill(&mut bytes).map_err(HashError::Random)?;
    let letter = |byte: &u8| ALPHABET.get(usize::from(byte & 31)).map(|letter| char::from(*letter));
    let groups: Vec<String> =
        bytes.chunks(group).map(|part| part.iter().filter_map(letter).collect()).collect();
    let text = groups.join("-");
    Ok(Generated { digest: digest(&text), text })
}

/// Generates an app password of 120 bits.
///
/// # Errors
/// [`HashError::Random`] if the random number generator fails.
pub fn app_password() -> Result<Generated, HashError> {
    generate::<APP_PASSWORD_CHARS>(GROUP_CHARS)
}

/// Whether a text has exactly the form in which [`app_password`] shows one.
pub(crate) fn has_app_password_form(text: &str) -> bool {
    let is_group =
        |group: &str| group.len() == GROUP_CHARS && group.bytes().all(|one| ALPHABET.contains(&one));
    text.split('-').count() == APP_PASSWORD_CHARS / GROUP_CHARS && text.split('-').all(is_group)
}

/// Generates a set of recovery codes of 80 bits each, and returns the codes and their digests.
///
/// # Errors
/// [`HashError::Random`] if the random number generator fails.
pub fn recovery_codes() -> Result<(Vec<String>, Vec<Digest>), HashError> {
    let code = |_| generate::<RECOVERY_CODE_CHARS>(GROUP_CHARS).map(|code| (code.text, code.digest));
    (0..RECOVERY_CODES).map(code).collect()
}

/// Generates the token of a link: the account's ID, or 0 for the set-up link, a hyphen, and 160
/// random bits. The ID saves the directory an index of all links.
///
/// # Errors
/// [`HashError::Random`] if the random number generator fails.
pub fn token(account: Option<AccountId>) -> Result<Generated, HashError> {
    let Generated { text, digest } = generate::<TOKEN_CHARS>(TOKEN_CHARS)?;
    Ok(Generated { text: format!("{}-{text}", account.map_or(0, |account| account.0)), digest })
}

/// Splits a [`token`] into its account and its digest; `None` if it is malformed.
pub fn parse_token(token: &str) -> Option<(Option<AccountId>, Digest)> {
    let (account, secret) = token.split_once('-').filter(|(_, secret)| secret.len() == TOKEN_CHARS)?;
    let account: u64 = account.parse().ok()?;
    Some(((account != 0).then_some(AccountId(account)), digest(secret)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_may_be_typed_in_any_case_and_grouping() {
        let Generated { text, digest: stored } = app_password().unwrap();
        assert_eq!(text.len(), 29);
        assert_eq!(digest(&text.to_uppercase().replace('-', " ")), stored);
        assert_eq!(digest(&text.replace('-', "")), stored);
        assert_ne!(app_password().unwrap().digest, stored);
    }

    #[test]
    fn a_token_names_its_account() {
        for account in [None, Some(AccountId(7))] {
            let token = token(account).unwrap();
            assert_eq!(parse_token(&token.text), Some((account, token.digest)));
        }
        for malformed in ["", "-", "7-short", &format!("x-{}", "a".repeat(TOKEN_CHARS))] {
            assert_eq!(parse_token(malformed), None);
        }
    }
}

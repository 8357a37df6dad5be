//! The text of an API token (RFC 6750): `est_`, the ID, `_`, and 256 random bits in hexadecimal.
//!
//! The ID is the account's number and the token's, so a lookup needs no index.

use crate::ApiError;
use crate::error::Coded;
use axum::http::StatusCode;
use estafette_directory::{Directory, TokenScope};
use estafette_storage::now_ms;
use estafette_types::AccountId;

const PREFIX: &str = "est_";

/// Returns bytes from the operating system's random number generator.
pub(crate) fn random<const N: usize>() -> Result<[u8; N], ApiError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| ApiError::Unexpected)?;
    Ok(bytes)
}

pub(crate) fn format_id(account: AccountId, number: u32) -> String {
    format!("{}-{number:08x}", account.0)
}

pub(crate) fn parse_id(text: &str) -> Option<(AccountId, u32)> {
    let (account, number) = text.split_once('-')?;
    Some((AccountId(account.parse().ok()?), u32::from_str_radix(number, 16).ok()?))
}

/// Makes a token, and returns its number and its text.
pub(crate) fn generate(account: AccountId) -> Result<(u32, String), ApiError> {
    let number = u32::from_be_bytes(random()?);
    Ok((number, format!("{PREFIX}{}_{}", format_id(account, number), hex::encode(random::<32>()?))))
}

pub(crate) fn invalid() -> ApiError {
    let message = "the API token is unknown, revoked or expired, or its account may not log in";
    ApiError::Coded(Coded::new(StatusCode::UNAUTHORIZED, "invalid-api-token", message))
}

/// A token from a request.
#[derive(Clone, Copy)]
pub(crate) struct Presented {
    pub(crate) account: AccountId,
    /// Comparing this type takes constant time.
    hash: blake3::Hash,
}

impl Presented {
    pub(crate) fn parse(text: &str) -> Option<Presented> {
        let (account, _) = parse_id(text.strip_prefix(PREFIX)?.split_once('_')?.0)?;
        Some(Presented { account, hash: blake3::hash(text.as_bytes()) })
    }

    /// The token's scope, if the token is valid now.
    pub(crate) fn scope<'a>(&self, directory: &'a Directory) -> Option<&'a TokenScope> {
        directory.account(self.account).filter(|account| directory.block(account).is_none())?;
        let token = directory.sign_in(self.account)?.tokens.iter().find(|token| self.hash == token.hash)?;
        token.expires_ms.is_none_or(|expires_ms| now_ms() < expires_ms).then_some(&token.scope)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_names_its_account_and_no_part_of_it_has_its_hash() {
        let (number, text) = generate(AccountId(300)).unwrap();
        let whole = Presented::parse(&text).unwrap();
        assert_eq!(parse_id(&format_id(whole.account, number)), Some((AccountId(300), number)));
        assert!(
            (0..text.len())
                .filter_map(|end| Presented::parse(&text[..end]))
                .all(|cut| cut.hash != whole.hash)
        );
    }
}

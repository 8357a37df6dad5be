//! Generates and verifies API tokens, whose format is that of [`estafette_auth::request`].

use crate::ApiError;
use crate::http::error::Coded;
use axum::http::StatusCode;
use estafette_auth::request::{TOKEN_PREFIX, format_token_id, token_account};
use estafette_directory::{ApiToken, Directory, TokenScope};
use estafette_storage::now_ms;
use estafette_types::AccountId;

/// Returns bytes from the operating system's random number generator.
pub(crate) fn random<const N: usize>() -> Result<[u8; N], ApiError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| ApiError::Unexpected)?;
    Ok(bytes)
}

/// Makes a token, and returns its number and its text.
pub(crate) fn generate(account: AccountId) -> Result<(u32, String), ApiError> {
    let number = u32::from_be_bytes(random()?);
    Ok((
        number,
        format!("{TOKEN_PREFIX}{}_{}", format_token_id(account, number), hex::encode(random::<32>()?)),
    ))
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
    pub(super) hash: blake3::Hash,
}

impl Presented {
    pub(crate) fn parse(text: &str) -> Option<Presented> {
        Some(Presented { account: token_account(text)?, hash: blake3::hash(text.as_bytes()) })
    }

    /// The token's scope, if the token is valid now.
    pub(crate) fn scope<'a>(&self, directory: &'a Directory) -> Option<&'a TokenScope> {
        self.stored(directory).map(|token| &token.scope)
    }

    /// The token's record, if the token is valid now.
    pub(super) fn stored<'a>(&self, directory: &'a Directory) -> Option<&'a ApiToken> {
        directory.account(self.account).filter(|account| directory.block(account).is_none())?;
        let token = directory.sign_in(self.account)?.tokens.iter().find(|token| self.hash == token.hash)?;
        token.expires_ms.is_none_or(|expires_ms| now_ms() < expires_ms).then_some(token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_auth::request::parse_token_id;

    #[test]
    fn a_token_names_its_account_and_no_part_of_it_has_its_hash() {
        let (number, text) = generate(AccountId(300)).unwrap();
        let whole = Presented::parse(&text).unwrap();
        assert_eq!(parse_token_id(&format_token_id(whole.account, number)), Some((AccountId(300), number)));
        assert!(
            (0..text.len())
                .filter_map(|end| Presented::parse(&text[..end]))
                .all(|cut| cut.hash != whole.hash)
        );
    }
}

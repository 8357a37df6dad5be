//! Parses the credentials that an HTTP request presents: cookies and API tokens.
//!
//! An API token (RFC 6750) is `est_`, its ID, `_`, and 256 random bits in hexadecimal. The ID is the
//! account's number and the token's, so a lookup needs no index.

use estafette_types::AccountId;

/// The start of every API token.
pub const TOKEN_PREFIX: &str = "est_";

/// Returns the value of the first cookie called `name` in a `Cookie` header (RFC 6265 §4.2.1). It
/// takes bytes, because the cookies of other applications on the host need not be ASCII.
pub fn cookie<'a>(header: &'a [u8], name: &str) -> Option<&'a [u8]> {
    let mut pairs = header.split(|byte| *byte == b';');
    pairs.find_map(|pair| pair.trim_ascii().strip_prefix(name.as_bytes())?.strip_prefix(b"="))
}

/// Formats the public ID of an account's API token, such as `7-0000012c`.
pub fn format_token_id(account: AccountId, number: u32) -> String {
    format!("{}-{number:08x}", account.0)
}

/// Reverses [`format_token_id`].
pub fn parse_token_id(text: &str) -> Option<(AccountId, u32)> {
    let (account, number) = text.split_once('-')?;
    Some((AccountId(account.parse().ok()?), u32::from_str_radix(number, 16).ok()?))
}

/// Returns the account that an API token claims. The token itself is not verified.
pub fn token_account(token: &str) -> Option<AccountId> {
    let (id, _) = token.strip_prefix(TOKEN_PREFIX)?.split_once('_')?;
    parse_token_id(id).map(|(account, _)| account)
}

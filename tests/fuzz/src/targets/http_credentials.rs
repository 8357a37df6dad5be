//! Checks the parsers of cookies, API tokens, link tokens, TOTP secrets and TOTP codes. Their memory
//! is bounded, a cookie is found only under its exact name, and accepted values survive a round trip.

use crate::bounded;
use estafette_auth::request::{TOKEN_PREFIX, cookie, format_token_id, parse_token_id, token_account};
use estafette_auth::totp::TotpSecret;
use estafette_auth::{secrets, totp};

/// The secret of RFC 6238 appendix B, and the codes of its first three time steps.
const SECRET: TotpSecret = TotpSecret(*b"12345678901234567890");
const CODES: [&str; 3] = ["755224", "287082", "359152"];

fn cookies(header: &[u8]) {
    for name in ["estafette", "__Host-estafette"] {
        let pairs = header.split(|byte| *byte == b';').map(<[u8]>::trim_ascii);
        let mut pairs = pairs.filter_map(|pair| Some(pair.split_at(pair.iter().position(|b| *b == b'=')?)));
        let expected = pairs.find(|(found, _)| *found == name.as_bytes()).map(|(_, rest)| &rest[1..]);
        assert_eq!(cookie(header, name), expected);
        // No other cookie can hide ours.
        let longer = [header, b"; ", name.as_bytes(), b"=a"].concat();
        assert_eq!(cookie(&longer, name), expected.or(Some(b"a")));
    }
}

fn tokens(text: &str) {
    if let Some((account, number)) = parse_token_id(text) {
        assert_eq!(parse_token_id(&format_token_id(account, number)), Some((account, number)));
        assert_eq!(token_account(&format!("{TOKEN_PREFIX}{text}_a")), Some(account));
    }
    assert!(token_account(text).is_none_or(|account| text.contains(&format!("{}-", account.0))));
    assert_eq!(secrets::digest(text), secrets::digest(&text.to_ascii_uppercase().replace('-', " ")));
    if let Some((account, digest)) = secrets::parse_token(text) {
        let again = format!("{}-{}", account.map_or(0, |account| account.0), &text[text.len() - 32..]);
        assert_eq!(secrets::parse_token(&again), Some((account, digest)));
    }
}

fn second_factor(text: &str) {
    if let Some(secret) = totp::decode(text) {
        assert_eq!(totp::decode(&totp::encode(&secret)), Some(secret));
    }
    let digits: String = text.split_whitespace().collect();
    let step = (0..).zip(CODES).find(|(_, code)| *code == digits).map(|(step, _)| step);
    assert_eq!(totp::step_of(&SECRET, text, 59_000), step);
}

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    bounded(64 * 1024 + 32 * data.len(), || {
        cookies(data);
        tokens(&text);
        second_factor(&text);
    });
}

//! Checks the parser of join tokens. Its memory is bounded whatever lengths the input announces, and
//! an accepted token survives a round trip.

use crate::bounded;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use estafette_controller::JoinToken;

pub(super) fn run(data: &[u8]) {
    // The second form lets the fuzzer reach the decoder without having to find valid Base64.
    let encoded = format!("estafette-join-1.{}", URL_SAFE_NO_PAD.encode(data));
    for text in [&*String::from_utf8_lossy(data), &encoded] {
        let parsed = bounded(64 * 1024 + 128 * data.len(), || JoinToken::parse(text));
        if let Ok(token) = parsed {
            assert_eq!(JoinToken::parse(&token.text()).unwrap(), token);
        }
    }
}

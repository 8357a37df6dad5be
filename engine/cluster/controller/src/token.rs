//! The join token: the text that an operator carries from a member to a new node.

use crate::Error;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use estafette_record::{Decode, Encode, as_bytes};

const TOKEN_PREFIX: &str = "estafette-join-1.";

/// Admits one node: the cluster id, the fingerprint of its CA, member addresses and a single-use secret.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct JoinToken {
    #[cbor(n(0), with = "as_bytes")] pub(crate) cluster: [u8; 16],
    #[cbor(n(1), with = "as_bytes")] pub(crate) fingerprint: [u8; 32],
    #[cbor(n(2), with = "as_bytes")] pub(crate) secret: [u8; 32],
    #[n(3)] pub(crate) addresses: Vec<String>,
}

impl JoinToken {
    pub(crate) fn secret_hash(secret: &[u8; 32]) -> [u8; 32] {
        blake3::hash(secret).into()
    }

    /// The token as one line of URL-safe text.
    pub fn text(&self) -> String {
        format!("{TOKEN_PREFIX}{}", URL_SAFE_NO_PAD.encode(estafette_record::encode(self)))
    }

    /// Parses [`JoinToken::text`], ignoring surrounding white space.
    ///
    /// # Errors
    /// [`Error::Token`] if the text is not a token of this version.
    pub fn parse(text: &str) -> Result<JoinToken, Error> {
        let coded = text.trim().strip_prefix(TOKEN_PREFIX).ok_or(Error::Token)?;
        let bytes = URL_SAFE_NO_PAD.decode(coded).map_err(|_| Error::Token)?;
        estafette_record::decode(&bytes).map_err(|_| Error::Token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_come_back_and_damaged_ones_are_refused() {
        let token = JoinToken {
            cluster: [1; 16],
            fingerprint: [2; 32],
            secret: [3; 32],
            addresses: vec!["192.0.2.1:7400".to_owned()],
        };
        assert_eq!(JoinToken::parse(&format!(" {}\n", token.text())).unwrap(), token);
        for bad in ["", "hello", "estafette-join-1.", "estafette-join-2.AAAA", &token.text()[..60]] {
            assert!(matches!(JoinToken::parse(bad), Err(Error::Token)), "{bad}");
        }
    }
}

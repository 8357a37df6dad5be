//! The base64 framing of SASL responses. It is the same in SMTP (RFC 4954 §4), IMAP (RFC 9051
//! §6.2.2) and POP3 (RFC 5034 §4).

use crate::{Error, Secret};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// Decodes the line that answers a challenge. `line` excludes the line ending.
///
/// # Errors
/// [`Error::Cancelled`] if the line is `*`, and [`Error::Base64`] if it is not base64.
pub fn decode_response(line: &[u8]) -> Result<Vec<u8>, Error> {
    if line == b"*" {
        return Err(Error::Cancelled);
    }
    STANDARD.decode(line).map_err(|_| Error::Base64)
}

/// Decodes the response that is an argument of the authentication command. An argument cannot be
/// empty, so `=` stands for a response of zero bytes.
///
/// # Errors
/// [`Error::Cancelled`] if the argument is `*`, and [`Error::Base64`] if it is not base64.
pub fn decode_initial_response(argument: &[u8]) -> Result<Vec<u8>, Error> {
    if argument == b"=" { Ok(Vec::new()) } else { decode_response(argument) }
}

/// Encodes a client's response as one line of base64, without the line ending.
pub fn encode_response(response: &str) -> Secret {
    Secret(STANDARD.encode(response))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_equals_sign_is_empty_only_as_an_initial_response() {
        assert_eq!(decode_initial_response(b"="), Ok(Vec::new()));
        assert_eq!(decode_response(b"="), Err(Error::Base64));
        assert_eq!(decode_response(b""), Ok(Vec::new()));
    }

    #[test]
    fn an_asterisk_cancels() {
        assert_eq!(decode_response(b"*"), Err(Error::Cancelled));
    }

    #[test]
    fn base64_is_strict() {
        assert_eq!(decode_response(b"YQ=="), Ok(b"a".to_vec()));
        for line in ["YQ", "YQ== ", "Y Q==", "YQ==\r", "=AAA", "**"] {
            assert_eq!(decode_response(line.as_bytes()), Err(Error::Base64), "{line:?}");
        }
    }
}

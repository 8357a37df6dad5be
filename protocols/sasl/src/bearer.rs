//! The server side of OAUTHBEARER (RFC 7628), and of its predecessor XOAUTH2.
//!
//! The client sends an access token in one message. A refusal takes one more round: the server
//! describes the error in a [`Challenge`], and fails the login after the client's answer.
//!
//! Invariant: every answer to a [`Challenge`] yields [`Request::Refused`]. Clients send `^A`, an empty
//! line or other things there.

use crate::{Error, Secret, encode_response};

/// The longest token, in bytes. Its message fits the longest line of every protocol.
pub const TOKEN_MAX_BYTES: usize = 8192;
/// The longest error before base64, in bytes. It must fit an SMTP reply line (RFC 5321 §4.5.3.1.5).
const ERROR_MAX_BYTES: usize = 375;
const SEPARATOR: char = '\x01';

/// A step of the exchange that needs the backend.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Check the token. The answer is the result of the login, or a [`Challenge`].
    Verify(Box<Bearer>),
    /// Fail the login: the client has answered the [`Challenge`].
    Refused,
}

/// The message of a client. The token is not verified yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bearer {
    /// The login name. OAUTHBEARER allows it to be empty.
    pub name: String,
    /// The host name to which the client has connected, or empty.
    pub host: String,
    /// The token. It is empty if the client only asks where to get one (RFC 7628 §4.3).
    pub token: Secret,
    is_xoauth2: bool,
}

/// The error that precedes a failure (RFC 7628 §3.2.2), in base64.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Challenge(pub(crate) Box<str>);

impl Bearer {
    /// Parses an OAUTHBEARER message (RFC 7628 §3.1), whose base64 is already decoded.
    ///
    /// # Errors
    /// [`Error::Malformed`] if it breaks the grammar or a limit, or demands channel binding.
    pub fn parse(message: &str) -> Result<Bearer, Error> {
        let (header, pairs) = message.split_once(SEPARATOR).ok_or(Error::Malformed)?;
        let header = header.strip_prefix("n,").or_else(|| header.strip_prefix("y,"));
        let name = match header.and_then(|rest| rest.strip_suffix(',')).ok_or(Error::Malformed)? {
            "" => "",
            text => text.strip_prefix("a=").ok_or(Error::Malformed)?,
        };
        // Most clients do not escape an equals sign, so any other one stands for itself.
        Bearer::new(name.replace("=2C", ",").replace("=3D", "="), pairs, false)
    }

    /// Parses an XOAUTH2 message, whose base64 is already decoded.
    ///
    /// # Errors
    /// [`Error::Malformed`] if it lacks the name or the token, or breaks a limit.
    pub fn parse_xoauth2(message: &str) -> Result<Bearer, Error> {
        let name = value(message, "user").filter(|name| !name.is_empty()).ok_or(Error::Malformed)?;
        Bearer::new(name.to_owned(), message, true)
    }

    fn new(name: String, pairs: &str, is_xoauth2: bool) -> Result<Bearer, Error> {
        let auth = value(pairs, "auth").ok_or(Error::Malformed)?;
        let (scheme, token) = auth.split_once(' ').unwrap_or((auth, ""));
        let is_valid = (auth.is_empty() || scheme.eq_ignore_ascii_case("bearer"))
            && token.len() <= TOKEN_MAX_BYTES
            && !name.contains('\0')
            && !pairs.contains('\0');
        let host = value(pairs, "host").unwrap_or_default().to_owned();
        let bearer = Bearer { name, host, token: Secret(token.to_owned()), is_xoauth2 };
        if is_valid { Ok(bearer) } else { Err(Error::Malformed) }
    }

    /// Returns the error for a refused token. It tells the client which `scope` it needs, and the URL of
    /// the provider's `configuration`. A value is left out if it is empty, or does not fit.
    pub fn refuse(&self, scope: &str, configuration: &str) -> Challenge {
        let status = if self.is_xoauth2 { r#""401","schemes":"bearer""# } else { r#""invalid_token""# };
        let mut json = format!(r#"{{"status":{status}"#);
        for (key, text) in [("openid-configuration", configuration), ("scope", scope)] {
            let member = format!(r#","{key}":"{text}""#);
            let is_plain = text.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte));
            if is_plain && !text.is_empty() && json.len() + member.len() < ERROR_MAX_BYTES {
                json.push_str(&member);
            }
        }
        json.push('}');
        Challenge(encode_response(&json).0.into())
    }
}

fn value<'a>(pairs: &'a str, key: &str) -> Option<&'a str> {
    pairs.split(SEPARATOR).find_map(|pair| pair.strip_prefix(key)?.strip_prefix('='))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Exchange, Step, decode_response};

    fn fields(parsed: Result<Bearer, Error>) -> [String; 3] {
        let Bearer { name, host, token, .. } = parsed.unwrap();
        [name, host, token.0]
    }

    #[test]
    fn the_forms_of_real_clients_are_read() {
        for (message, expected) in [
            ("n,a=u@x,\x01host=h\x01port=993\x01auth=Bearer t\x01\x01", ["u@x", "h", "t"]),
            ("n,,\x01auth=bearer t=\x01\x01", ["", "", "t="]),
            ("y,a=a=b=3Dc=2Cd=3D2C,\x01auth=\x01\x01", ["a=b=c,d=2C", "", ""]),
        ] {
            assert_eq!(fields(Bearer::parse(message)), expected, "{message:?}");
        }
        assert_eq!(fields(Bearer::parse_xoauth2("user=u\x01auth=Bearer a b\x01\x01")), ["u", "", "a b"]);
    }

    #[test]
    fn malformed_messages_are_rejected() {
        let long = format!("n,,\x01auth=Bearer {}\x01\x01", "a".repeat(TOKEN_MAX_BYTES + 1));
        let binding = "p=tls-unique,,\x01auth=Bearer t\x01\x01";
        for message in ["", "\x01", "n,,\x01\x01", "n,,\x01auth=Basic t\x01\x01", binding, long.as_str()] {
            assert_eq!(Bearer::parse(message), Err(Error::Malformed), "{message:?}");
        }
        assert_eq!(Bearer::parse_xoauth2("user=\x01auth=Bearer t\x01\x01"), Err(Error::Malformed));
    }

    #[test]
    fn the_error_is_short_json_and_takes_any_answer() {
        let bearer = Bearer::parse("n,,\x01auth=Bearer hunter2\x01\x01").unwrap();
        assert!(!format!("{bearer:?}").contains("hunter2"));
        let text = |challenge: Challenge| decode_response(challenge.0.as_bytes()).unwrap();
        assert_eq!(
            text(bearer.refuse("mail", &"u".repeat(400))),
            br#"{"status":"invalid_token","scope":"mail"}"#
        );
        assert_eq!(text(bearer.refuse("\"", "")), br#"{"status":"invalid_token"}"#);
        for answer in ["", "AQ==", "/w=="] {
            let exchange = Exchange::from(crate::Challenge::Bearer(bearer.refuse("", "")));
            assert_eq!(exchange.respond(answer.as_bytes()), Ok(Step::Bearer(Request::Refused)));
        }
    }
}

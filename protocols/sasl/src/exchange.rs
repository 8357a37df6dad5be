//! The server side of an exchange of challenges and responses.
//!
//! Each response consumes the [`Exchange`], so an exchange cannot continue after it has ended.
//! PLAIN ends after one response and LOGIN after at most two. SCRAM takes three, and each of them
//! goes to the backend, whose [`scram::Challenge`] continues the exchange.
//! A token takes one response, and a second one if it is refused.

use crate::bearer::{self, Bearer};
use crate::{Credentials, Error, decode_initial_response, decode_response, scram};

/// A SASL mechanism that this crate implements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    /// PLAIN (RFC 4616): both identities and the password in one response.
    Plain,
    /// LOGIN: the user name and the password in separate responses. It was never standardised, but
    /// some clients support nothing else.
    Login,
    /// SCRAM-SHA-256 (RFC 7677), without channel binding.
    ScramSha256,
    /// OAUTHBEARER (RFC 7628): an OAuth access token.
    OAuthBearer,
    /// XOAUTH2, its predecessor. Thunderbird supports no other.
    XOAuth2,
}

impl Mechanism {
    fn offered(scram: bool, bearer: bool) -> impl Iterator<Item = (&'static str, Mechanism)> {
        let all = [
            (true, "PLAIN", Mechanism::Plain),
            (true, "LOGIN", Mechanism::Login),
            (scram, "SCRAM-SHA-256", Mechanism::ScramSha256),
            (bearer, "OAUTHBEARER", Mechanism::OAuthBearer),
            (bearer, "XOAUTH2", Mechanism::XOAuth2),
        ];
        all.into_iter().filter_map(|(is_offered, name, mechanism)| is_offered.then_some((name, mechanism)))
    }

    /// The names of the mechanisms that a server offers, with or without SCRAM and those for tokens.
    /// These come last, because not every account has them, and some clients take the first name they know.
    pub fn names(scram: bool, bearer: bool) -> Vec<&'static str> {
        Mechanism::offered(scram, bearer).map(|(name, _)| name).collect()
    }

    /// Looks up a mechanism by its name, ignoring case. Returns `None` if it is not offered.
    pub fn from_name(name: &str, scram: bool, bearer: bool) -> Option<Mechanism> {
        let mut offered = Mechanism::offered(scram, bearer);
        offered.find_map(|(known, mechanism)| name.eq_ignore_ascii_case(known).then_some(mechanism))
    }
}

/// A step of a mechanism whose backend may continue the exchange.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// A step of SCRAM.
    Scram(scram::Request),
    /// A step of OAUTHBEARER or XOAUTH2.
    Bearer(bearer::Request),
}

/// The answer by which a backend continues an exchange. It converts into the rest of the [`Exchange`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Challenge {
    /// The next message of SCRAM.
    Scram(scram::Challenge),
    /// The error for a refused token.
    Bearer(bearer::Challenge),
}

/// An exchange that is waiting for the client's next response.
#[derive(Debug, PartialEq, Eq)]
pub struct Exchange(Awaiting);

#[derive(Debug, PartialEq, Eq)]
enum Awaiting {
    PlainMessage,
    LoginName,
    LoginPassword { name: String },
    ScramFirst,
    ScramNext(scram::Challenge),
    OAuthBearer,
    XOAuth2,
    Acknowledgement(bearer::Challenge),
}

/// The action that the server takes next.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// Send [`Exchange::challenge`], and pass the next line to [`Exchange::respond`].
    Challenge(Exchange),
    /// Verify the credentials. The exchange has ended.
    Verify(Mechanism, Credentials),
    /// Pass the request to the backend. It answers with a [`scram::Challenge`], which converts into
    /// the rest of the exchange, or with the result of the login.
    Scram(scram::Request),
    /// Pass the request to the backend, as for SCRAM.
    Bearer(bearer::Request),
}

impl From<Challenge> for Exchange {
    fn from(challenge: Challenge) -> Exchange {
        match challenge {
            Challenge::Scram(challenge) => challenge.into(),
            Challenge::Bearer(error) => Exchange(Awaiting::Acknowledgement(error)),
        }
    }
}

impl From<scram::Challenge> for Exchange {
    fn from(challenge: scram::Challenge) -> Exchange {
        Exchange(Awaiting::ScramNext(challenge))
    }
}

impl Exchange {
    /// Creates an exchange that waits for the client's first response.
    pub fn new(mechanism: Mechanism) -> Exchange {
        Exchange(match mechanism {
            Mechanism::Plain => Awaiting::PlainMessage,
            Mechanism::Login => Awaiting::LoginName,
            Mechanism::ScramSha256 => Awaiting::ScramFirst,
            Mechanism::OAuthBearer => Awaiting::OAuthBearer,
            Mechanism::XOAuth2 => Awaiting::XOAuth2,
        })
    }

    /// Starts an exchange. `initial_response` is the command's optional argument, still in base64.
    ///
    /// # Errors
    /// Any [`Error`], if the initial response is `*`, is not base64, or is malformed.
    pub fn start(mechanism: Mechanism, initial_response: Option<&[u8]>) -> Result<Step, Error> {
        let exchange = Exchange::new(mechanism);
        match initial_response {
            None => Ok(Step::Challenge(exchange)),
            Some(argument) => exchange.advance(&decode_initial_response(argument)?),
        }
    }

    /// Returns the challenge in base64. It is empty at the start of all mechanisms but LOGIN, where
    /// it is `Username:` or `Password:`, because some clients compare the text.
    pub fn challenge(&self) -> &str {
        match &self.0 {
            Awaiting::PlainMessage | Awaiting::ScramFirst | Awaiting::OAuthBearer | Awaiting::XOAuth2 => "",
            Awaiting::Acknowledgement(error) => &error.0,
            Awaiting::ScramNext(challenge) => challenge.encoded(),
            Awaiting::LoginName => "VXNlcm5hbWU6",
            Awaiting::LoginPassword { .. } => "UGFzc3dvcmQ6",
        }
    }

    /// Processes the client's response: one line of base64 without the line ending.
    ///
    /// # Errors
    /// Any [`Error`], if the line is `*`, is not base64, or is malformed.
    pub fn respond(self, line: &[u8]) -> Result<Step, Error> {
        self.advance(&decode_response(line)?)
    }

    /// Processes a response whose base64 is already decoded.
    ///
    /// # Errors
    /// [`Error::Malformed`] if the response does not follow the mechanism's grammar.
    pub fn advance(self, response: &[u8]) -> Result<Step, Error> {
        let text = || str::from_utf8(response).map_err(|_| Error::Malformed);
        Ok(match self.0 {
            Awaiting::PlainMessage => Step::Verify(Mechanism::Plain, Credentials::from_plain(response)?),
            Awaiting::LoginName => {
                Step::Challenge(Exchange(Awaiting::LoginPassword { name: text()?.to_owned() }))
            }
            Awaiting::LoginPassword { name } => {
                Step::Verify(Mechanism::Login, Credentials::new("", &name, text()?)?)
            }
            Awaiting::ScramFirst => {
                Step::Scram(scram::Request::Start(Box::new(scram::ClientFirst::parse(text()?)?)))
            }
            Awaiting::ScramNext(challenge) => Step::Scram(challenge.advance(text()?)?),
            Awaiting::OAuthBearer => Step::Bearer(bearer::Request::Verify(Box::new(Bearer::parse(text()?)?))),
            Awaiting::XOAuth2 => {
                Step::Bearer(bearer::Request::Verify(Box::new(Bearer::parse_xoauth2(text()?)?)))
            }
            Awaiting::Acknowledgement(_) => Step::Bearer(bearer::Request::Refused),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks that the step is the expected challenge, and answers it.
    fn answer(step: Result<Step, Error>, challenge: &str, line: &str) -> Result<Step, Error> {
        let Ok(Step::Challenge(exchange)) = step else { panic!("not a challenge: {step:?}") };
        assert_eq!(decode_response(exchange.challenge().as_bytes()).unwrap(), challenge.as_bytes());
        exchange.respond(line.as_bytes())
    }

    fn verify(mechanism: Mechanism) -> Result<Step, Error> {
        Ok(Step::Verify(mechanism, Credentials::new("", "test", "1234").unwrap()))
    }

    #[test]
    fn mechanism_names_ignore_case() {
        assert_eq!(Mechanism::from_name("plain", false, false), Some(Mechanism::Plain));
        assert_eq!(Mechanism::from_name("Login", true, false), Some(Mechanism::Login));
        assert_eq!(Mechanism::from_name("CRAM-MD5", true, false), None);
        assert_eq!(Mechanism::from_name("scram-sha-256", true, false), Some(Mechanism::ScramSha256));
        assert_eq!(Mechanism::from_name("SCRAM-SHA-256", false, false), None);
        assert_eq!(Mechanism::from_name("SCRAM-SHA-256-PLUS", true, false), None);
        assert_eq!(Mechanism::from_name("xoauth2", false, true), Some(Mechanism::XOAuth2));
        assert_eq!(Mechanism::from_name("OAUTHBEARER", true, false), None);
    }

    #[test]
    fn plain_works_with_and_without_an_initial_response() {
        let start = |initial| Exchange::start(Mechanism::Plain, initial);
        assert_eq!(start(Some(b"AHRlc3QAMTIzNA==")), verify(Mechanism::Plain));
        assert_eq!(answer(start(None), "", "AHRlc3QAMTIzNA=="), verify(Mechanism::Plain));
        assert_eq!(start(Some(b"=")), Err(Error::Malformed));
    }

    #[test]
    fn login_asks_for_the_name_and_then_the_password() {
        let named = answer(Exchange::start(Mechanism::Login, None), "Username:", "dGVzdA==");
        assert_eq!(named, Exchange::start(Mechanism::Login, Some(b"dGVzdA==")));
        assert_eq!(answer(named, "Password:", "MTIzNA=="), verify(Mechanism::Login));
    }

    #[test]
    fn login_fails_on_a_bad_response() {
        for (name, password, error) in [
            ("dGVzdA==", "*", Error::Cancelled),
            ("dGVzdA==", "!", Error::Base64),
            ("dGVzdA==", "", Error::Malformed),
            ("dGVzdA==", "/w==", Error::Malformed),
            ("=", "MTIzNA==", Error::Malformed),
        ] {
            let named = Exchange::start(Mechanism::Login, Some(name.as_bytes()));
            assert_eq!(answer(named, "Password:", password), Err(error), "{name} {password}");
        }
    }
}

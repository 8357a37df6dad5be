//! The identities and the password that a client presents, and their PLAIN encoding (RFC 4616).

use crate::Error;
use std::fmt;

/// A password, or text that contains one. Its `Debug` output hides the value.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub String);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// Credentials as the client sent them. They are not normalised and not yet verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credentials {
    /// The authorization identity: the user to act as. Empty means the user named by `authcid`.
    pub authzid: String,
    /// The authentication identity: the user whose password is given.
    pub authcid: String,
    /// The password of `authcid`.
    pub password: Secret,
}

impl Credentials {
    /// Checks the three fields against the grammar of RFC 4616 §2.
    ///
    /// # Errors
    /// [`Error::Malformed`] if `authcid` or `password` is empty, or if any field contains NUL.
    pub fn new(authzid: &str, authcid: &str, password: &str) -> Result<Credentials, Error> {
        let has_nul = [authzid, authcid, password].iter().any(|field| field.contains('\0'));
        if has_nul || authcid.is_empty() || password.is_empty() {
            return Err(Error::Malformed);
        }
        Ok(Credentials {
            authzid: authzid.to_owned(),
            authcid: authcid.to_owned(),
            password: Secret(password.to_owned()),
        })
    }

    /// Parses a decoded PLAIN message: `[authzid] NUL authcid NUL passwd` (RFC 4616 §2).
    ///
    /// # Errors
    /// [`Error::Malformed`] if the message is not UTF-8 or does not follow that grammar.
    pub fn from_plain(message: &[u8]) -> Result<Credentials, Error> {
        let message = str::from_utf8(message).map_err(|_| Error::Malformed)?;
        let (authzid, rest) = message.split_once('\0').ok_or(Error::Malformed)?;
        let (authcid, password) = rest.split_once('\0').ok_or(Error::Malformed)?;
        Credentials::new(authzid, authcid, password)
    }

    /// Returns the PLAIN message in base64, as a client sends it.
    pub fn to_plain_response(&self) -> Secret {
        crate::encode_response(&format!("{}\0{}\0{}", self.authzid, self.authcid, self.password.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn plain_has_three_fields() {
        let found = Credentials::from_plain("admin\0jürgen\0pass word".as_bytes()).unwrap();
        assert_eq!((&*found.authzid, &*found.authcid, &*found.password.0), ("admin", "jürgen", "pass word"));
        assert_eq!(Credentials::from_plain(b"\0u\0p").unwrap().authzid, "");
    }

    #[test]
    fn malformed_plain_messages_are_rejected() {
        for message in [&b""[..], b"u", b"u\0p", b"\0\0p", b"\0u\0", b"\0u\0p\0", b"\0u\0\xff"] {
            assert_eq!(Credentials::from_plain(message), Err(Error::Malformed), "{message:?}");
        }
    }

    #[test]
    fn debug_output_hides_the_password() {
        let shown = format!("{:?}", Credentials::new("", "user", "hunter2").unwrap());
        assert!(shown.contains("user") && !shown.contains("hunter2"), "{shown}");
    }

    proptest! {
        #[test]
        fn the_server_reads_what_the_client_writes(
            authzid in "[^\0]{0,8}", authcid in "[^\0]{1,8}", password in "[^\0]{1,8}",
        ) {
            let sent = Credentials::new(&authzid, &authcid, &password).unwrap();
            let message = crate::decode_response(sent.to_plain_response().0.as_bytes()).unwrap();
            prop_assert_eq!(Credentials::from_plain(&message), Ok(sent));
        }
    }
}

//! The SMTP envelope: sender, recipients and their parameters (RFC 5321 §2.3.1, RFC 3461).

use crate::Address;
use estafette_record::{Decode, Encode};
use std::fmt;

/// The argument of MAIL FROM: an address, or the null sender of a DSN (RFC 5321 §4.5.5).
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum ReversePath {
    /// `<>`
    #[n(0)] Null,
    /// `<local@domain>`
    #[n(1)] Address(#[n(0)] Address),
}

impl fmt::Display for ReversePath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReversePath::Null => Ok(()),
            ReversePath::Address(address) => address.fmt(f),
        }
    }
}

/// The argument of RCPT TO.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum ForwardPath {
    /// `<Postmaster>` without a domain (RFC 5321 §4.5.1): the postmaster of the server.
    #[n(0)] Postmaster,
    /// `<local@domain>`
    #[n(1)] Address(#[n(0)] Address),
}

impl fmt::Display for ForwardPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ForwardPath::Postmaster => f.write_str("Postmaster"),
            ForwardPath::Address(address) => address.fmt(f),
        }
    }
}

/// The BODY parameter of MAIL FROM (RFC 6152, RFC 3030).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default, Encode, Decode)]
#[cbor(index_only)]
pub enum BodyType {
    /// `7BIT`, which is the default.
    #[default]
    #[n(0)] SevenBit,
    /// `8BITMIME`
    #[n(1)] EightBitMime,
    /// `BINARYMIME`
    #[n(2)] BinaryMime,
}

/// The RET parameter, which selects the content that a bounce returns (RFC 3461 §4.3).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(index_only)]
pub enum DsnReturn {
    /// `FULL`
    #[n(0)] Full,
    /// `HDRS`
    #[n(1)] Headers,
}

/// The NOTIFY parameter of a recipient (RFC 3461 §4.1).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum DsnNotify {
    /// `NEVER`
    #[n(0)] Never,
    /// Any of `SUCCESS`, `FAILURE`, `DELAY`.
    #[n(1)] On {
        /// Send a DSN on delivery.
        #[n(0)] success: bool,
        /// Send a DSN on permanent failure.
        #[n(1)] failure: bool,
        /// Send a DSN on delay.
        #[n(2)] delay: bool,
    },
}

/// A recipient as RCPT TO gave it.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Recipient {
    /// The recipient address.
    #[n(0)] pub path: ForwardPath,
    /// NOTIFY, when it was given.
    #[n(1)] pub notify: Option<DsnNotify>,
    /// ORCPT, decoded from xtext: address type and address (RFC 3461 §4.2).
    #[n(2)] pub original: Option<(String, String)>,
}

/// The arguments of MAIL and RCPT for one message.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Envelope {
    /// MAIL FROM.
    #[n(0)] pub reverse_path: ReversePath,
    /// RCPT TO, in order.
    #[n(1)] pub recipients: Vec<Recipient>,
    /// SIZE in bytes, when it was given (RFC 1870).
    #[n(2)] pub declared_size: Option<u64>,
    /// BODY.
    #[n(3)] pub body_type: BodyType,
    /// SMTPUTF8 was given (RFC 6531).
    #[n(4)] pub smtputf8: bool,
    /// REQUIRETLS was given (RFC 8689).
    #[n(5)] pub require_tls: bool,
    /// RET, when it was given.
    #[n(6)] pub dsn_return: Option<DsnReturn>,
    /// ENVID, decoded from xtext (RFC 3461 §4.4).
    #[n(7)] pub dsn_envelope_id: Option<String>,
    /// AUTH= of MAIL FROM, decoded from xtext (RFC 4954 §5).
    #[n(8)] pub auth: Option<String>,
}

impl Recipient {
    /// Creates a recipient without parameters.
    pub fn new(path: ForwardPath) -> Recipient {
        Recipient { path, notify: None, original: None }
    }
}

impl Envelope {
    /// Creates an envelope without MAIL parameters (RFC 5321 §4.1.1.2).
    pub fn new(reverse_path: ReversePath, recipients: Vec<Recipient>) -> Envelope {
        Envelope {
            reverse_path,
            recipients,
            declared_size: None,
            body_type: BodyType::SevenBit,
            smtputf8: false,
            require_tls: false,
            dsn_return: None,
            dsn_envelope_id: None,
            auth: None,
        }
    }
}

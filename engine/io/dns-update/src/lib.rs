//! Reads and changes records at a primary name server, by RFC 2136 with TSIG (RFC 8945).
//!
//! The operator names the server, so the guard of `estafette-egress` does not apply to it.
//!
//! Invariants:
//! - Every request is signed and sent over TCP. A response counts as a success only with a valid signature.
//! - A server may answer NOERROR and still ignore a record, so a caller reads back what it has written.
#![forbid(unsafe_code)]

mod record;
mod secondaries;
mod settings;
mod update;

pub use record::{Data, Type};
pub use settings::{KeyAlgorithm, Settings};
pub use update::Update;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_boxed::boxed;
use hickory_proto::op::{Message, Query, ResponseCode};
use hickory_proto::rr::rdata::tsig::TsigAlgorithm;
use hickory_proto::rr::{RecordType, TSigner};
use record::parse_name;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, ToSocketAddrs};

/// The time for one request, with its connection.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The difference of the clocks that a signature bears, in seconds (RFC 8945 §10).
const FUDGE_SECONDS: u16 = 300;

/// Why the name server could not be read or changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The settings name no server.
    #[error("dns_update.server is not set")]
    NotConfigured,
    /// The key cannot be read or used.
    #[error("cannot use the TSIG key: {0}")]
    Key(String),
    /// A name or the data of a record is malformed.
    #[error("'{0}' is not valid in the DNS")]
    Invalid(String),
    /// The connection has failed or timed out, or the response is malformed.
    #[error("no valid response from the name server {0}: {1}")]
    Connection(String, String),
    /// The server has not accepted the signature, or has not signed its response.
    #[error(
        "the name server {0} does not accept the TSIG key; check its name, algorithm and secret, and the clocks"
    )]
    Signature(String),
    /// The server has answered with this error code.
    #[error("the name server answers {code} for {name}; allow the key and all nodes to update this zone")]
    Refused {
        /// The zone or the name.
        name: String,
        /// The response code, such as `REFUSED`.
        code: String,
    },
    /// The server is authoritative for none of these names.
    #[error("the name server has no zone for {0}")]
    NoZone(String),
    /// The server has accepted an update, but does not serve its record.
    #[error(
        "the name server has accepted the record, but does not serve it; look for other data at this name"
    )]
    Ignored,
    /// A prerequisite of an update does not hold, so nothing was changed (RFC 2136 §3.2).
    #[error("the zone has changed in the meantime")]
    Prerequisite,
}

/// The records of one name and type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordSet {
    /// The records.
    pub data: Vec<Data>,
    /// Their TTL in seconds; `None` if there are none.
    pub ttl: Option<u32>,
    /// The target, if the name is a CNAME and another type was asked for.
    pub alias: Option<Data>,
    /// Whether the name exists, if only through a wildcard.
    pub name_exists: bool,
}

impl RecordSet {
    /// Whether one of the records has this [text](Data::text).
    pub fn contains(&self, text: &str) -> bool {
        self.data.iter().any(|data| data.text() == text)
    }
}

fn decode_key(text: &str) -> Option<Vec<u8>> {
    BASE64_STANDARD.decode(text.trim()).ok()
}

/// The client of the primary name server. It holds no connection.
#[derive(Clone)]
pub struct Primary {
    address: String,
    signer: TSigner,
}

impl Primary {
    /// Prepares the client, and reads the file of the key. Nothing is sent.
    ///
    /// # Errors
    /// [`Error::NotConfigured`], or [`Error::Key`].
    pub fn new(settings: &Settings) -> Result<Primary, Error> {
        if settings.server.is_empty() {
            return Err(Error::NotConfigured);
        }
        let text = settings.key.or_file(&settings.key_file);
        let text = text.map_err(|error| Error::Key(format!("{}: {error}", settings.key_file.display())))?;
        let key = decode_key(&text).ok_or_else(|| Error::Key("it is not in base64".to_owned()))?;
        let algorithm = match settings.key_algorithm {
            KeyAlgorithm::HmacSha256 => TsigAlgorithm::HmacSha256,
            KeyAlgorithm::HmacSha384 => TsigAlgorithm::HmacSha384,
            KeyAlgorithm::HmacSha512 => TsigAlgorithm::HmacSha512,
        };
        let signer =
            TSigner::new(key, algorithm, parse_name(&settings.key_name)?.to_lowercase(), FUDGE_SECONDS);
        let signer = signer.map_err(|error| Error::Key(error.to_string()))?;
        Ok(Primary { address: settings.server.clone(), signer })
    }

    /// Returns the zone in which the server has `name`, without a final dot. `None` means that the server is
    /// not authoritative for the name, or has delegated it.
    ///
    /// # Errors
    /// If the server does not answer, fails, or does not accept the key.
    #[crate::boxed]
    pub async fn zone_of(&self, name: &str) -> Result<Option<String>, Error> {
        let mut candidate = parse_name(name)?;
        // The answer for a CNAME describes its target, so the parent is asked instead.
        while !candidate.is_root() {
            let response = self.send(question(Query::query(candidate.clone(), RecordType::SOA))).await?;
            // A zone that the server has, but cannot load, is not elsewhere.
            if response.metadata.response_code == ResponseCode::ServFail {
                return Err(refusal(name, &response));
            }
            if !response.metadata.authoritative {
                return Ok(None);
            }
            if response.answers.iter().all(|record| record.record_type() != RecordType::CNAME) {
                let mut records = response.answers.iter().chain(&response.authorities);
                let soa = records.find(|record| record.record_type() == RecordType::SOA);
                let zone = soa.map(|soa| soa.name.to_lowercase().to_ascii());
                return Ok(zone.map(|zone| zone.trim_end_matches('.').to_owned()));
            }
            candidate = candidate.base_name();
        }
        Ok(None)
    }

    /// Reads the records of a name and type.
    ///
    /// # Errors
    /// As [`Primary::zone_of`], and [`Error::Refused`] if the server is not authoritative for the name.
    #[crate::boxed]
    pub async fn read(&self, name: &str, kind: Type) -> Result<RecordSet, Error> {
        let query = Query::query(parse_name(name)?, kind.code());
        let response = self.send(question(query.clone())).await?;
        let set = record_set(&query, &response);
        // After a CNAME, the code concerns its target.
        let is_answer =
            matches!(response.metadata.response_code, ResponseCode::NoError | ResponseCode::NXDomain);
        if set.alias.is_none() && !(is_answer && response.metadata.authoritative) {
            return Err(refusal(name, &response));
        }
        Ok(set)
    }

    /// Sends an update, which the server applies whole or not at all.
    ///
    /// # Errors
    /// [`Error::Prerequisite`], [`Error::Refused`], or as [`Primary::zone_of`].
    #[crate::boxed]
    pub async fn update(&self, update: Update) -> Result<(), Error> {
        let response = self.send(update.message).await?;
        match response.metadata.response_code {
            ResponseCode::NoError => Ok(()),
            ResponseCode::YXDomain
            | ResponseCode::YXRRSet
            | ResponseCode::NXRRSet
            | ResponseCode::NXDomain => Err(Error::Prerequisite),
            _ => Err(refusal(&update.zone, &response)),
        }
    }

    async fn send(&self, mut request: Message) -> Result<Message, Error> {
        let failed = |reason: String| Error::Connection(self.address.clone(), reason);
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let verifier = request.finalize(&self.signer, now).map_err(|error| Error::Key(error.to_string()))?;
        let bytes =
            exchange(self.address.as_str(), &request).await.map_err(|error| failed(error.to_string()))?;
        let response = Message::from_vec(&bytes).map_err(|error| failed(error.to_string()))?;
        let is_signed = verifier.is_some_and(|mut verifier| verifier.verify(&bytes).is_ok());
        // Servers do not sign every refusal. One that has come with a valid key is no success either way.
        let is_refusal =
            matches!(response.metadata.response_code, ResponseCode::Refused | ResponseCode::ServFail)
                && !response.metadata.authoritative;
        if is_signed || is_refusal { Ok(response) } else { Err(Error::Signature(self.address.clone())) }
    }
}

fn question(query: Query) -> Message {
    let mut request = Message::query();
    request.metadata.recursion_desired = false;
    request.add_query(query);
    request
}

fn record_set(query: &Query, response: &Message) -> RecordSet {
    let mut set = RecordSet::default();
    for record in response.answers.iter().filter(|record| record.name == *query.name()) {
        if record.record_type() == query.query_type() {
            set.data.push(Data(record.data.clone()));
            set.ttl = Some(record.ttl);
        } else if record.record_type() == RecordType::CNAME {
            set.alias = Some(Data(record.data.clone()));
        }
    }
    set.name_exists = set.alias.is_some() || response.metadata.response_code != ResponseCode::NXDomain;
    set
}

fn refusal(name: &str, response: &Message) -> Error {
    let code = format!("{:?}", response.metadata.response_code).to_ascii_uppercase();
    Error::Refused { name: name.to_owned(), code }
}

/// Sends one message over TCP, and returns the response (RFC 1035 §4.2.2).
async fn exchange(server: impl ToSocketAddrs, request: &Message) -> std::io::Result<Vec<u8>> {
    let encoded = request.to_vec().map_err(std::io::Error::other)?;
    let length = u16::try_from(encoded.len()).map_err(std::io::Error::other)?;
    let talk = async {
        let mut stream = TcpStream::connect(server).await?;
        stream.write_all(&[&length.to_be_bytes()[..], &encoded].concat()).await?;
        let mut response = vec![0; stream.read_u16().await?.into()];
        stream.read_exact(&mut response).await?;
        Ok(response)
    };
    tokio::time::timeout(TIMEOUT, talk).await?
}

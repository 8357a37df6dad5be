//! The encoding of commands, responses and records (decision 076).

use crate::command::{Applied, Command, Reply};
use crate::error::Error;
use estafette_record::{Record, encode};

impl Command {
    /// Encodes the command for the Raft log.
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// Decodes a command from the Raft log.
    ///
    /// # Errors
    /// [`Error::Encoding`] for damaged bytes or an unknown change.
    pub fn decode(bytes: &[u8]) -> Result<Command, Error> {
        decode("a command", bytes)
    }
}

impl Reply {
    /// Encodes the response of a log entry.
    pub fn encode_applied(applied: &Applied) -> Vec<u8> {
        encode(applied)
    }

    /// Decodes the response of a log entry.
    ///
    /// # Errors
    /// [`Error::Encoding`] for damaged bytes or an unknown response.
    pub fn decode_applied(bytes: &[u8]) -> Result<Applied, Error> {
        decode("a response", bytes)
    }
}

pub(crate) fn decode<T: Record>(what: &'static str, bytes: &[u8]) -> Result<T, Error> {
    estafette_record::decode(bytes).map_err(|source| Error::Encoding { what, source })
}

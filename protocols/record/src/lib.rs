//! The encoding of rows, log entries and messages between nodes: CBOR (RFC 8949) with numbered
//! fields, derived by minicbor (decision 076).
//!
//! ```
//! use estafette_record::{Decode, Encode, as_bytes};
//!
//! #[rustfmt::skip]
//! #[derive(Debug, PartialEq, Encode, Decode)]
//! struct Script {
//!     #[n(0)] name: String,
//!     #[cbor(n(1), with = "as_bytes")] text: Vec<u8>,
//!     #[cbor(n(2), default)] active: bool,
//! }
//!
//! let script = Script { name: "away".into(), text: b"keep;".into(), active: true };
//! assert_eq!(estafette_record::decode(&estafette_record::encode(&script)), Ok(script));
//! ```
//!
//! # Rules
//! - The number of a field or variant never changes and is never reused.
//! - A new field is an `Option` or has `#[cbor(default)]`. Decoders skip unknown fields.
//! - An enum is `#[cbor(flat)]`, or `#[cbor(index_only)]` if no variant has fields. A new variant,
//!   or the first field of a variant, may be written only once every reader knows it.
//! - A newtype is `#[cbor(transparent)]`. A validated string uses [`as_text!`].
//! - Byte data uses [`as_bytes`]. Without it, each byte is encoded as a number.
//! - `Option<Option<T>>` uses [`nested_option`]. Without it, `Some(None)` is decoded as `None`.
#![forbid(unsafe_code)]

pub mod as_bytes;
pub mod format;
#[cfg(test)]
mod tests;

pub use as_bytes::AsBytes;
pub use minicbor::encode::Write;
pub use minicbor::{Decode, Decoder, Encode, Encoder};

/// The result of a handwritten encoder.
pub type EncodeResult<W> = Result<(), minicbor::encode::Error<<W as Write>::Error>>;
/// The error of a handwritten decoder.
pub type DecodeError = minicbor::decode::Error;

/// The initial size in bytes of the buffer of [`encode`]. Most records fit into it.
const INITIAL_CAPACITY: usize = 128;

/// A type that can be encoded, and decoded without borrowing from the input.
pub trait Record: Encode<()> + for<'b> Decode<'b, ()> {}

impl<T: Encode<()> + for<'b> Decode<'b, ()>> Record for T {}

/// The reason why bytes are not a record of the expected type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The bytes end early, or a value has the wrong type or is invalid.
    #[error("the record is malformed: {0}")]
    Malformed(String),
    /// This number of bytes follows the record.
    #[error("{0} unexpected bytes follow the record")]
    TrailingBytes(usize),
}

impl From<DecodeError> for Error {
    fn from(error: DecodeError) -> Error {
        Error::Malformed(error.to_string())
    }
}

/// Returns the encoding of `record`.
pub fn encode<T: Encode<()> + ?Sized>(record: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY);
    encode_into(record, &mut bytes);
    bytes
}

/// Returns `prefix` followed by the encoding of `record`. The prefix is usually the tag that selects
/// a state machine.
pub fn encode_after<T: Encode<()> + ?Sized>(prefix: &[u8], record: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(prefix.len() + INITIAL_CAPACITY);
    bytes.extend_from_slice(prefix);
    encode_into(record, &mut bytes);
    bytes
}

/// Appends the encoding of `record` to `bytes`.
pub fn encode_into<T: Encode<()> + ?Sized>(record: &T, bytes: &mut Vec<u8>) {
    // Writing to a vector cannot fail. Only a path that is not UTF-8 or a time before 1970 has no
    // encoding, and the decoder rejects the incomplete record.
    let _ = record.encode(&mut Encoder::new(bytes), &mut ());
}

/// Decodes a record that fills all of `bytes`.
///
/// # Errors
/// The bytes are not a record of this type, or more bytes follow it.
pub fn decode<'b, T: Decode<'b, ()>>(bytes: &'b [u8]) -> Result<T, Error> {
    match decode_prefix(bytes) {
        Ok((record, [])) => Ok(record),
        Ok((_, rest)) => Err(Error::TrailingBytes(rest.len())),
        Err(error) => Err(error),
    }
}

/// Decodes the output of [`encode_after`]. Returns `None` for another prefix or a malformed record.
pub fn decode_after<'b, T: Decode<'b, ()>>(prefix: &[u8], bytes: &'b [u8]) -> Option<T> {
    decode(bytes.strip_prefix(prefix)?).ok()
}

/// Decodes the record at the start of `bytes`, and returns it with the bytes that follow it.
///
/// # Errors
/// The bytes do not start with a record of this type.
pub fn decode_prefix<'b, T: Decode<'b, ()>>(bytes: &'b [u8]) -> Result<(T, &'b [u8]), Error> {
    let mut decoder = Decoder::new(bytes);
    match T::decode(&mut decoder, &mut ()) {
        Ok(record) => Ok((record, bytes.get(decoder.position()..).unwrap_or_default())),
        Err(error) => Err(error.into()),
    }
}

/// Encodes a type as a string, and validates it when decoding through `TryFrom<String>`:
/// `as_text!(Domain, |domain| domain.as_str());`.
#[macro_export]
macro_rules! as_text {
    ($type:ty, |$value:ident| $text:expr) => {
        impl<C> $crate::Encode<C> for $type {
            fn encode<W: $crate::Write>(
                &self,
                to: &mut $crate::Encoder<W>,
                _: &mut C,
            ) -> $crate::EncodeResult<W> {
                let $value = self;
                to.str($text)?.ok()
            }
        }

        impl<C> $crate::Decode<'_, C> for $type {
            fn decode(
                from: &mut $crate::Decoder<'_>,
                _: &mut C,
            ) -> ::std::result::Result<Self, $crate::DecodeError> {
                Self::try_from(from.str()?.to_owned()).map_err($crate::DecodeError::message)
            }
        }
    };
}

/// Encodes an `Arc<T>`, `Arc<str>` or `Arc<[T]>` as its content: `with = "in_arc"`.
pub mod in_arc {
    use crate::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Write};
    use std::sync::Arc;

    /// Writes the content of `value`.
    ///
    /// # Errors
    /// The writer fails.
    pub fn encode<C, T: Encode<C> + ?Sized, W: Write>(
        value: &Arc<T>,
        to: &mut Encoder<W>,
        context: &mut C,
    ) -> EncodeResult<W> {
        T::encode(value, to, context)
    }

    /// Reads a value into a new `Arc`.
    ///
    /// # Errors
    /// The content is malformed.
    pub fn decode<'b, C, T: ?Sized>(from: &mut Decoder<'b>, context: &mut C) -> Result<Arc<T>, DecodeError>
    where
        Box<T>: Decode<'b, C>,
    {
        Box::<T>::decode(from, context).map(Arc::from)
    }
}

/// Keeps `Some(None)` apart from `None`: `with = "nested_option"`.
pub mod nested_option {
    use crate::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Write};

    /// Writes null, or an array that holds the inner value.
    ///
    /// # Errors
    /// The writer fails.
    pub fn encode<C, T: Encode<C>, W: Write>(
        value: &Option<T>,
        to: &mut Encoder<W>,
        context: &mut C,
    ) -> EncodeResult<W> {
        match value {
            Some(inner) => inner.encode(to.array(1)?, context),
            None => to.null()?.ok(),
        }
    }

    /// Reads the output of [`encode`].
    ///
    /// # Errors
    /// The value is neither null nor an array of one valid element.
    pub fn decode<'b, C, T: Decode<'b, C>>(
        from: &mut Decoder<'b>,
        context: &mut C,
    ) -> Result<Option<T>, DecodeError> {
        Ok(Option::<(T,)>::decode(from, context)?.map(|(inner,)| inner))
    }
}

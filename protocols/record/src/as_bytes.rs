//! Encodes byte data as CBOR byte strings: `with = "as_bytes"`.

use crate::{DecodeError, Decoder, EncodeResult, Encoder, Write};
use bytes::Bytes;
use minicbor::data::Type;
use std::sync::Arc;

/// A string of bytes, or an `Option` or `Vec` of such strings.
pub trait ByteData<'b>: Sized {
    /// Writes the value.
    ///
    /// # Errors
    /// The writer fails.
    fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W>;

    /// Reads a value.
    ///
    /// # Errors
    /// The input has another type, or the wrong length for an array.
    fn read(from: &mut Decoder<'b>) -> Result<Self, DecodeError>;
}

/// Writes a field.
///
/// # Errors
/// The writer fails.
pub fn encode<'b, C, T: ByteData<'b>, W: Write>(
    value: &T,
    to: &mut Encoder<W>,
    _: &mut C,
) -> EncodeResult<W> {
    value.write(to)
}

/// Reads a field.
///
/// # Errors
/// The input has another type, or the wrong length for an array.
pub fn decode<'b, C, T: ByteData<'b>>(from: &mut Decoder<'b>, _: &mut C) -> Result<T, DecodeError> {
    T::read(from)
}

macro_rules! owned {
    ($($type:ty),*) => {$(
        impl ByteData<'_> for $type {
            fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W> {
                to.bytes(self)?.ok()
            }

            fn read(from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
                Ok(Box::<[u8]>::from(from.bytes()?).into())
            }
        }
    )*};
}

owned!(Vec<u8>, Bytes, Arc<[u8]>);

impl<'a, 'b: 'a> ByteData<'b> for &'a [u8] {
    fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W> {
        to.bytes(self)?.ok()
    }

    fn read(from: &mut Decoder<'b>) -> Result<Self, DecodeError> {
        from.bytes()
    }
}

impl<const N: usize> ByteData<'_> for [u8; N] {
    fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W> {
        to.bytes(self)?.ok()
    }

    fn read(from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        from.bytes()?.try_into().map_err(|_| DecodeError::message("a byte string has the wrong length"))
    }
}

impl<'b, T: ByteData<'b>> ByteData<'b> for Option<T> {
    fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W> {
        match self {
            Some(value) => value.write(to),
            None => to.null()?.ok(),
        }
    }

    fn read(from: &mut Decoder<'b>) -> Result<Self, DecodeError> {
        if from.datatype()? == Type::Null { from.null().map(|()| None) } else { T::read(from).map(Some) }
    }
}

impl<'b, T: ByteData<'b>> ByteData<'b> for Vec<T> {
    fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W> {
        to.array(self.len() as u64)?;
        self.iter().try_for_each(|value| value.write(to))
    }

    fn read(from: &mut Decoder<'b>) -> Result<Self, DecodeError> {
        let count = from.array()?.ok_or_else(|| DecodeError::message("an array has no length"))?;
        // The count is not trusted, so no memory is reserved for it.
        let mut values = Vec::new();
        for _ in 0..count {
            values.push(T::read(from)?);
        }
        Ok(values)
    }
}

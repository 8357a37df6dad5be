//! Encodes byte data as CBOR byte strings: `with = "as_bytes"`.

use crate::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Record, Write};
use bytes::Bytes;
use minicbor::data::Type;
use std::ops::Range;
use std::sync::Arc;

/// A string of bytes, or an `Option`, `Vec`, `Range` or tuple that contains such strings.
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

/// A type that keeps its own encoding when it shares a tuple with byte data.
pub trait Plain: Record {}

impl Plain for u32 {}
impl Plain for u64 {}
impl Plain for String {}

/// Byte data that is a whole record instead of a field.
#[derive(Debug, Encode, Decode)]
#[cbor(transparent)]
pub struct AsBytes<T: for<'b> ByteData<'b>>(#[cbor(n(0), with = "crate::as_bytes")] pub T);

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

impl<T: Plain> ByteData<'_> for T {
    fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W> {
        self.encode(to, &mut ())
    }

    fn read(from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        from.decode()
    }
}

/// Encodes a type with a fixed number of members as an array.
macro_rules! members {
    ($count:literal, <$($parameter:ident),*> $type:ty, $($member:ident)* => $($shape:tt)*) => {
        impl<'b, $($parameter: ByteData<'b>),*> ByteData<'b> for $type {
            fn write<W: Write>(&self, to: &mut Encoder<W>) -> EncodeResult<W> {
                let $($shape)* = self;
                to.array($count)?;
                $($member.write(to)?;)*
                Ok(())
            }

            fn read(from: &mut Decoder<'b>) -> Result<Self, DecodeError> {
                if from.array()? != Some($count) {
                    return Err(DecodeError::message("an array has the wrong length"));
                }
                $(let $member = ByteData::read(from)?;)*
                Ok($($shape)*)
            }
        }
    };
}

members!(2, <A> Range<A>, start end => Range { start, end });
members!(2, <A, B> (A, B), a b => (a, b));
members!(3, <A, B, C> (A, B, C), a b c => (a, b, c));

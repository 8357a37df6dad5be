//! Modules for `#[cbor(with)]`, with which a backend can pass requests and responses to another node.

use bytes::Bytes;
use estafette_record::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Write, as_bytes};

/// Bytes that are encoded as one string.
#[derive(Encode, Decode)]
#[cbor(transparent)]
struct Chunk(#[cbor(n(0), with = "as_bytes")] Bytes);

impl Chunk {
    fn join(pieces: &[Bytes]) -> Chunk {
        Chunk(if let [piece] = pieces { piece.clone() } else { pieces.concat().into() })
    }

    fn into_pieces(self) -> Vec<Bytes> {
        if self.0.is_empty() { Vec::new() } else { vec![self.0] }
    }
}

/// Defines a module that encodes a type through another one. Decoding may fail with `None`.
macro_rules! adapter {
    ($(#[$doc:meta])* $name:ident: $type:ty as $wire:ty, $encode:expr, $decode:expr) => {
        $(#[$doc])*
        pub mod $name {
            use super::*;

            /// Encodes the value.
            ///
            /// # Errors
            /// Those of the writer.
            pub fn encode<C, W: Write>(value: &$type, to: &mut Encoder<W>, _: &mut C) -> EncodeResult<W> {
                let encode: fn(&$type) -> $wire = $encode;
                to.encode(encode(value))?.ok()
            }

            /// Decodes the value.
            ///
            /// # Errors
            /// Fails if the input is invalid.
            pub fn decode<C>(from: &mut Decoder<'_>, _: &mut C) -> Result<$type, DecodeError> {
                let decode: fn($wire) -> Option<$type> = $decode;
                decode(from.decode()?).ok_or_else(|| DecodeError::message("invalid value"))
            }
        }
    };
}

adapter! {
    /// The pieces of one text. They arrive as one piece.
    pieces: Vec<Bytes> as Chunk,
    |pieces| Chunk::join(pieces),
    |chunk| Some(chunk.into_pieces())
}

adapter! {
    /// The pieces of a text that may be absent.
    optional_pieces: Option<Vec<Bytes>> as Option<Chunk>,
    |pieces| pieces.as_deref().map(Chunk::join),
    |chunk| Some(chunk.map(Chunk::into_pieces))
}

adapter! {
    /// The pieces of several texts.
    texts: Vec<Vec<Bytes>> as Vec<Chunk>,
    |texts| texts.iter().map(|pieces| Chunk::join(pieces)).collect(),
    |chunks| Some(chunks.into_iter().map(Chunk::into_pieces).collect())
}

adapter! {
    /// A MIME structure that may be absent.
    structure: Option<std::sync::Arc<estafette_mime::Structure>> as Option<Chunk>,
    |structure| structure.as_ref().map(|structure| Chunk(structure.encode())),
    |chunk| chunk.map(|chunk| estafette_mime::Structure::decode(chunk.0).map(Into::into)).transpose().ok()
}

adapter! {
    /// A search text. It is decomposed, because version 0.1.0 compares it as it arrives.
    folded: estafette_mime::Folded as String,
    |text| estafette_fold::decomposed(text.as_str()),
    |text| Some(estafette_mime::Folded::new(&text))
}

adapter! {
    /// A day.
    day: crate::codec::date::Date as i64,
    |date| date.days_since_epoch(),
    |days| Some(crate::codec::date::Date::from_days(days))
}

//! The encoding of the operands of [`Criterion::And`], [`Criterion::Or`] and [`Criterion::Not`].
//!
//! The bytes equal those of the derived code. That code has large stack frames and no limit on its
//! depth, so it handles only the root and the leaves.

use super::Criterion;
use crate::codec::search::SEARCH_DEPTH_MAX;
use estafette_record::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Write};

/// The deepest operand that is decoded. One level of search keys can add a negation and a list.
const DEPTH_MAX: usize = 4 * SEARCH_DEPTH_MAX;
/// The numbers of the variants that have operands.
const AND: u8 = 2;
const OR: u8 = 3;
const NOT: u8 = 4;

pub(super) fn encode<C, W: Write>(
    list: &[Criterion],
    to: &mut Encoder<W>,
    context: &mut C,
) -> EncodeResult<W> {
    to.array(list.len() as u64)?;
    list.iter().try_for_each(|one| encode_one(one, to, context))
}

pub(super) fn encode_one<C, W: Write>(
    one: &Criterion,
    to: &mut Encoder<W>,
    context: &mut C,
) -> EncodeResult<W> {
    match one {
        Criterion::And(list) => encode(list, to.array(2)?.u8(AND)?, context),
        Criterion::Or(list) => encode(list, to.array(2)?.u8(OR)?, context),
        Criterion::Not(inner) => encode_one(inner, to.array(2)?.u8(NOT)?, context),
        leaf => leaf.encode(to, context),
    }
}

pub(super) fn decode<C>(from: &mut Decoder<'_>, _: &mut C) -> Result<Vec<Criterion>, DecodeError> {
    read_list(from, 1)
}

pub(super) fn decode_one<C>(from: &mut Decoder<'_>, _: &mut C) -> Result<Box<Criterion>, DecodeError> {
    read(from, 1).map(Box::new)
}

fn read_list(from: &mut Decoder<'_>, depth: usize) -> Result<Vec<Criterion>, DecodeError> {
    let count = from.array()?.ok_or_else(|| DecodeError::message("an array has no length"))?;
    let mut list = Vec::new();
    for _ in 0..count {
        list.push(read(from, depth)?);
    }
    Ok(list)
}

fn read(from: &mut Decoder<'_>, depth: usize) -> Result<Criterion, DecodeError> {
    if depth > DEPTH_MAX {
        return Err(DecodeError::message("the search criteria are nested too deeply"));
    }
    let start = from.position();
    from.array()?;
    match from.u8()? {
        AND => read_list(from, depth + 1).map(Criterion::And),
        OR => read_list(from, depth + 1).map(Criterion::Or),
        NOT => read(from, depth + 1).map(Box::new).map(Criterion::Not),
        _ => {
            from.set_position(start);
            Criterion::decode(from, &mut ())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round_trip(depth: usize) -> bool {
        let nested = (0..depth).fold(Criterion::Never, |inner, level| match level % 3 {
            0 => Criterion::And(vec![inner, Criterion::LargerThan(1)]),
            1 => Criterion::Or(vec![inner]),
            _ => Criterion::Not(Box::new(inner)),
        });
        estafette_record::decode::<Criterion>(&estafette_record::encode(&nested)) == Ok(nested)
    }

    /// The server's threads have stacks of 2 MiB.
    #[test]
    fn the_depth_is_limited_and_needs_half_of_the_stack() {
        let thread = std::thread::Builder::new().stack_size(1 << 20);
        let results = thread.spawn(|| [1, 2, 3, DEPTH_MAX, DEPTH_MAX + 1].map(round_trip)).unwrap();
        assert_eq!(results.join().unwrap(), [true, true, true, true, false]);
    }
}

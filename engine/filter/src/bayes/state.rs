//! The model as bytes: a head, the weights that are not 0, the words that are known. Numbers have their lowest byte first.

use super::Model;
use super::words::Entry;
use thiserror::Error;

/// The first bytes; the last of them is the version.
const HEAD: [u8; 8] = *b"estbay\0\x03";
/// Version 2 knew sequences by more bits of the same hash: the weights of those that are one now are added up.
const HEAD_2: [u8; 8] = *b"estbay\0\x02";
const BITS_2: u32 = 20;

/// Bytes that are no model.
#[derive(Debug, Error)]
pub enum StateError {
    /// They begin otherwise.
    #[error("this is no state of the filter, or one of another version")]
    Unknown,
    /// They end too early or go on too long.
    #[error("the state of the filter is damaged")]
    Damaged,
}

impl Model {
    /// As bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = HEAD.to_vec();
        out.extend_from_slice(&self.words.spam.to_le_bytes());
        out.extend_from_slice(&self.words.good.to_le_bytes());
        let weights = || (0u32..).zip(self.grams.weights()).filter(|(_, weight)| **weight != 0);
        out.extend_from_slice(&u32::try_from(weights().count()).unwrap_or(u32::MAX).to_le_bytes());
        for (at, weight) in weights() {
            out.extend_from_slice(&at.to_le_bytes());
            out.extend_from_slice(&weight.to_le_bytes());
        }
        for (at, entry) in self.words.entries() {
            out.extend_from_slice(&at.to_le_bytes());
            [entry.tag, entry.spam, entry.good]
                .iter()
                .for_each(|part| out.extend_from_slice(&part.to_le_bytes()));
        }
        out
    }

    /// From bytes.
    ///
    /// # Errors
    /// When they are no model.
    pub fn decode(bytes: &[u8]) -> Result<Model, StateError> {
        let (mut rest, more_bits) = match bytes.split_first_chunk() {
            Some((&HEAD, rest)) => (rest, 0),
            Some((&HEAD_2, rest)) => (rest, BITS_2 - super::grams::BITS),
            _ => return Err(StateError::Unknown),
        };
        let mut model = Model::default();
        model.words.spam = u32::from_le_bytes(take(&mut rest)?);
        model.words.good = u32::from_le_bytes(take(&mut rest)?);
        for _ in 0..u32::from_le_bytes(take(&mut rest)?) {
            let at =
                usize::try_from(u32::from_le_bytes(take(&mut rest)?)).map_err(|_| StateError::Damaged)?;
            let weight = i32::from_le_bytes(take(&mut rest)?);
            model.grams.add_at(at >> more_bits, weight).ok_or(StateError::Damaged)?;
        }
        while !rest.is_empty() {
            let at =
                usize::try_from(u32::from_le_bytes(take(&mut rest)?)).map_err(|_| StateError::Damaged)?;
            let mut part = || Ok::<_, StateError>(u16::from_le_bytes(take(&mut rest)?));
            let entry = Entry { tag: part()?, spam: part()?, good: part()? };
            model.words.restore(at, entry).ok_or(StateError::Damaged)?;
        }
        Ok(model)
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N], StateError> {
    let (part, rest) = bytes.split_first_chunk().ok_or(StateError::Damaged)?;
    *bytes = rest;
    Ok(*part)
}

#[cfg(test)]
mod tests {
    use super::super::{Excerpt, Sample};
    use super::*;

    fn sample(text: &str) -> Sample {
        Sample::of_excerpt(&Excerpt {
            header: b"Subject: s\r\n".to_vec(),
            texts: vec![(false, text.to_owned())],
        })
    }

    #[test]
    fn what_is_learned_is_kept_and_can_be_forgotten() {
        let mut model = Model::default();
        let empty = model.encode();
        let (spam, good) = (sample("buy cheap pills now"), sample("see you at lunch tomorrow"));
        let lessons = [model.learn(&spam, true), model.learn(&good, false)];
        assert!(model.judge(&spam).probability > model.judge(&good).probability);
        let read = Model::decode(&model.encode());
        assert!(read.is_ok_and(|read| read.judge(&spam) == model.judge(&spam) && read.learned() == (1, 1)));
        model.forget(&spam, lessons[0]);
        model.forget(&good, lessons[1]);
        assert_eq!(model.encode(), empty);
    }

    #[test]
    fn version_2_is_read() {
        let numbers = [5u32, 6, 2, 0xf_fffc, 10, 0xf_ffff, 20].map(u32::to_le_bytes);
        let model = Model::decode(&[&HEAD_2, numbers.as_flattened()].concat()).unwrap();
        assert_eq!((model.learned(), model.grams.weights().last()), ((5, 6), Some(&30)));
    }

    #[test]
    fn what_is_no_model_is_refused() {
        let mut bytes = Model::default().encode();
        assert!(matches!(Model::decode(b"estbay\0\x01"), Err(StateError::Unknown)));
        bytes.push(1);
        assert!(matches!(Model::decode(&bytes), Err(StateError::Damaged)));
        assert!(matches!(Model::decode(&bytes[..10]), Err(StateError::Damaged)));
    }
}

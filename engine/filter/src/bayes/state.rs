//! The file format of a model: a magic number, the message counts, the non-zero weights, and the
//! word entries. Integers are little-endian.

use super::Model;
use super::words::Entry;
use thiserror::Error;

/// The magic number. Its last byte is the format version.
const HEAD: [u8; 8] = *b"estbay\0\x03";
/// Version 2 used more bits of the same n-gram hash. Weights that now collide are summed on load.
const HEAD_2: [u8; 8] = *b"estbay\0\x02";
const BITS_2: u32 = 20;

/// The reason why a model cannot be decoded.
#[derive(Debug, Error)]
pub enum ModelError {
    /// The magic number or the version is unknown.
    #[error("not a Bayes model, or an unsupported version; train a new model in an empty directory")]
    Unknown,
    /// The data is truncated, has trailing bytes, or contains an invalid index.
    #[error("the Bayes model is corrupt; train a new model in an empty directory")]
    Damaged,
}

impl Model {
    /// Serializes the model.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = HEAD.to_vec();
        out.extend_from_slice(&self.words.spam.to_le_bytes());
        out.extend_from_slice(&self.words.ham.to_le_bytes());
        let weights = || (0u32..).zip(self.grams.weights()).filter(|(_, weight)| **weight != 0);
        out.extend_from_slice(&u32::try_from(weights().count()).unwrap_or(u32::MAX).to_le_bytes());
        for (at, weight) in weights() {
            out.extend_from_slice(&at.to_le_bytes());
            out.extend_from_slice(&weight.to_le_bytes());
        }
        for (at, entry) in self.words.entries() {
            out.extend_from_slice(&at.to_le_bytes());
            [entry.tag, entry.spam, entry.ham]
                .iter()
                .for_each(|part| out.extend_from_slice(&part.to_le_bytes()));
        }
        out
    }

    /// Deserializes a model.
    ///
    /// # Errors
    /// [`ModelError::Unknown`] for another format, and [`ModelError::Damaged`] for corrupt data.
    pub fn decode(bytes: &[u8]) -> Result<Model, ModelError> {
        let (mut rest, more_bits) = match bytes.split_first_chunk() {
            Some((&HEAD, rest)) => (rest, 0),
            Some((&HEAD_2, rest)) => (rest, BITS_2 - super::grams::BITS),
            _ => return Err(ModelError::Unknown),
        };
        let mut model = Model::default();
        model.words.spam = u32::from_le_bytes(take(&mut rest)?);
        model.words.ham = u32::from_le_bytes(take(&mut rest)?);
        for _ in 0..u32::from_le_bytes(take(&mut rest)?) {
            let at =
                usize::try_from(u32::from_le_bytes(take(&mut rest)?)).map_err(|_| ModelError::Damaged)?;
            let weight = i32::from_le_bytes(take(&mut rest)?);
            model.grams.add_at(at >> more_bits, weight).ok_or(ModelError::Damaged)?;
        }
        while !rest.is_empty() {
            let at =
                usize::try_from(u32::from_le_bytes(take(&mut rest)?)).map_err(|_| ModelError::Damaged)?;
            let mut part = || Ok::<_, ModelError>(u16::from_le_bytes(take(&mut rest)?));
            let entry = Entry { tag: part()?, spam: part()?, ham: part()? };
            model.words.restore(at, entry).ok_or(ModelError::Damaged)?;
        }
        Ok(model)
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N], ModelError> {
    let (part, rest) = bytes.split_first_chunk().ok_or(ModelError::Damaged)?;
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
    fn training_round_trips_and_can_be_undone() {
        let mut model = Model::default();
        let empty = model.encode();
        let (spam, ham) = (sample("buy cheap pills now"), sample("see you at lunch tomorrow"));
        let trainings = [model.learn(&spam, true), model.learn(&ham, false)];
        assert!(model.classify(&spam).probability > model.classify(&ham).probability);
        let read = Model::decode(&model.encode());
        assert!(
            read.is_ok_and(|read| read.classify(&spam) == model.classify(&spam) && read.learned() == (1, 1))
        );
        model.forget(&spam, trainings[0]);
        model.forget(&ham, trainings[1]);
        assert_eq!(model.encode(), empty);
    }

    #[test]
    fn version_2_is_read() {
        let numbers = [5u32, 6, 2, 0xf_fffc, 10, 0xf_ffff, 20].map(u32::to_le_bytes);
        let model = Model::decode(&[&HEAD_2, numbers.as_flattened()].concat()).unwrap();
        assert_eq!((model.learned(), model.grams.weights().last()), ((5, 6), Some(&30)));
    }

    #[test]
    fn invalid_models_are_rejected() {
        let mut bytes = Model::default().encode();
        assert!(matches!(Model::decode(b"estbay\0\x01"), Err(ModelError::Unknown)));
        bytes.push(1);
        assert!(matches!(Model::decode(&bytes), Err(ModelError::Damaged)));
        assert!(matches!(Model::decode(&bytes[..10]), Err(ModelError::Damaged)));
    }
}

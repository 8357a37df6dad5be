//! The file format of a model: a magic number, the message counts, the non-zero weights, and the
//! word entries. Integers are little-endian.

use super::words::Entry;
use super::{Census, Model};
use thiserror::Error;

/// The magic number. Its last byte is the format version.
const HEAD: [u8; 8] = *b"estbay\0\x04";
/// Version 3 counted only spam and ham. All its ham is assumed to have been received and HTML.
const HEAD_3: [u8; 8] = *b"estbay\0\x03";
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
    /// Serializes the model of a corpus. The numbers of accounts are not stored.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = HEAD.to_vec();
        let Census { spam, ham, sent, html_ham, accounts: _ } = self.census;
        out.extend_from_slice([spam, ham, sent, html_ham].map(u32::to_le_bytes).as_flattened());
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
            Some((&HEAD | &HEAD_3, rest)) => (rest, 0),
            Some((&HEAD_2, rest)) => (rest, BITS_2 - super::grams::BITS),
            _ => return Err(ModelError::Unknown),
        };
        let mut model = Model::default();
        let mut count = || take(&mut rest).map(u32::from_le_bytes);
        let (spam, ham) = (count()?, count()?);
        let (sent, html_ham) = if bytes.starts_with(&HEAD) { (count()?, count()?) } else { (0, ham) };
        model.census = Census { spam, ham, sent, html_ham, accounts: None };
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
    use super::super::{Example, Excerpt, Sample};
    use super::*;

    fn sample(text: &str) -> Sample {
        Sample::of_excerpt(&Excerpt {
            header: b"Subject: s\r\n".to_vec(),
            texts: vec![(false, text.to_owned())],
        })
    }

    #[test]
    fn a_model_round_trips() {
        let (spam, ham) = (sample("buy cheap pills now"), sample("see you at lunch tomorrow"));
        let model =
            Model::fit([Example { sample: &spam, is_spam: true }, Example { sample: &ham, is_spam: false }]);
        assert!(model.classify(&spam).probability > model.classify(&ham).probability);
        let read = Model::decode(&model.encode()).unwrap();
        assert_eq!((read.classify(&spam), read.census()), (model.classify(&spam), model.census()));
    }

    #[test]
    fn version_3_is_read() {
        let numbers = [300u32, 400, 1, 0x3_ffff, 10].map(u32::to_le_bytes);
        let model = Model::decode(&[&HEAD_3, numbers.as_flattened()].concat()).unwrap();
        assert_eq!(
            (model.census.spam, model.census.ham, model.grams.weights().last()),
            (300, 400, Some(&10))
        );
        assert!(model.census.is_ready());
    }

    #[test]
    fn version_2_is_read() {
        let numbers = [5u32, 6, 2, 0xf_fffc, 10, 0xf_ffff, 20].map(u32::to_le_bytes);
        let model = Model::decode(&[&HEAD_2, numbers.as_flattened()].concat()).unwrap();
        assert_eq!((model.census.spam, model.census.ham, model.grams.weights().last()), (5, 6, Some(&30)));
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

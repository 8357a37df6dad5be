//! The file format of a model: a magic number, the message counts, the calibration as a record after
//! its length, the non-zero weights, and the word entries. Integers are little-endian.

use super::words::Entry;
use super::{Census, Model};
use thiserror::Error;

/// The magic number. Its last byte is the format version.
const HEAD: [u8; 8] = *b"estbay\0\x05";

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
        let Census { spam, ham, sent, html_ham, .. } = self.census;
        out.extend_from_slice([spam, ham, sent, html_ham].map(u32::to_le_bytes).as_flattened());
        let calibration = estafette_record::encode(&self.calibration);
        out.extend_from_slice(&u16::try_from(calibration.len()).unwrap_or(u16::MAX).to_le_bytes());
        out.extend_from_slice(&calibration);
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
        let mut rest = bytes.strip_prefix(&HEAD).ok_or(ModelError::Unknown)?;
        let mut model = Model::default();
        let mut count = || take(&mut rest).map(u32::from_le_bytes);
        let spam = count()?;
        let ham = count()?;
        let sent = count()?;
        let html_ham = count()?;
        model.census = Census { spam, ham, sent, html_ham, ..Census::default() };
        let length = usize::from(u16::from_le_bytes(take(&mut rest)?));
        let calibration = rest.split_off(..length).ok_or(ModelError::Damaged)?;
        model.calibration = estafette_record::decode(calibration).map_err(|_| ModelError::Damaged)?;
        for _ in 0..u32::from_le_bytes(take(&mut rest)?) {
            let at =
                usize::try_from(u32::from_le_bytes(take(&mut rest)?)).map_err(|_| ModelError::Damaged)?;
            let weight = i32::from_le_bytes(take(&mut rest)?);
            model.grams.add_at(at, weight).ok_or(ModelError::Damaged)?;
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
            ..Excerpt::default()
        })
    }

    #[test]
    fn a_model_round_trips() {
        let spam = sample("buy cheap pills now");
        let ham = sample("see you at lunch tomorrow");
        let model = Model::fit([
            Example { sample: &spam, is_spam: true, supplier: 0 },
            Example { sample: &ham, is_spam: false, supplier: 0 },
        ]);
        assert!(model.classify(&spam).probability > model.classify(&ham).probability);
        let read = Model::decode(&model.encode()).unwrap();
        assert_eq!((read.classify(&spam), read.census()), (model.classify(&spam), model.census()));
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

//! An operator's training messages, as `estafette filter learn` keeps them between runs.
//!
//! The file format is a magic number, followed by the excerpts in postcard encoding.

use super::{Example, Excerpt, Model, ModelError, Sample};
use estafette_message::Message;
use std::collections::BTreeMap;

/// The magic number. Its last byte is the format version.
const HEAD: [u8; 8] = *b"estcor\0\x01";

/// A set of messages, each with a flag for spam, by the hash of the whole message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Corpus(BTreeMap<[u8; 32], (bool, Excerpt)>);

impl Corpus {
    /// Adds a message. Adding it again only corrects its class.
    pub fn add(&mut self, message: &[u8], is_spam: bool) {
        let excerpt = Excerpt::of(&Message::read(message, true));
        self.0.insert(blake3::hash(message).into(), (is_spam, excerpt));
    }

    /// Builds the model of all messages.
    pub fn fit(&self) -> Model {
        let samples: Vec<(Sample, bool)> =
            self.0.values().map(|(is_spam, excerpt)| (Sample::of_excerpt(excerpt), *is_spam)).collect();
        Model::fit(samples.iter().map(|(sample, is_spam)| Example { sample, is_spam: *is_spam }))
    }

    /// Serializes the corpus.
    pub fn encode(&self) -> Vec<u8> {
        // Serializing these types cannot fail. An empty result would be rejected by `decode`.
        postcard::to_extend(&self.0, HEAD.to_vec()).unwrap_or_default()
    }

    /// Deserializes a corpus.
    ///
    /// # Errors
    /// [`ModelError::Unknown`] for another format, and [`ModelError::Damaged`] for corrupt data.
    pub fn decode(bytes: &[u8]) -> Result<Corpus, ModelError> {
        match postcard::take_from_bytes(bytes.strip_prefix(&HEAD).ok_or(ModelError::Unknown)?) {
            Ok((messages, [])) => Ok(Corpus(messages)),
            _ => Err(ModelError::Damaged),
        }
    }
}

//! PREVIEW (RFC 8970): reads the bytes from which [`Preview`] is made.

use estafette_imap::session::request::Message;
use estafette_mailstore::{AccountSession, Error};
use estafette_message::preview::{Preview, WRAPPED_MAX_BYTES, sources};
use estafette_message::unwrap::{Purpose, is_wrapped};
use estafette_mime::{Part, Structure};
use estafette_storage::BlobHash;
use std::ops::Range;

/// The number of messages whose text is in memory at once.
const GROUP_MESSAGES: usize = 16;

/// The source that a message tries in a round: each text part, and then its wrappers.
fn source(structure: &Structure, round: usize) -> Option<(Option<Part>, Range<u64>)> {
    let start =
        is_wrapped(structure, Purpose::Reading).then(|| (None, 0..structure.octets().min(WRAPPED_MAX_BYTES)));
    let (part, range) =
        sources(structure).map(|(part, range)| (Some(part), range)).chain(start).nth(round)?;
    Some((part.cloned(), range))
}

/// Adds the previews to messages that were fetched with their structure, unless they have one.
pub(super) async fn fill(session: &AccountSession, messages: &mut [Message]) -> Result<(), Error> {
    for group in messages.chunks_mut(GROUP_MESSAGES) {
        let mut previews: Vec<Preview> = group.iter().map(|_| Preview::default()).collect();
        // A message has few sources, and most need only the first.
        for round in 0.. {
            let mut tried = Vec::new();
            let mut ranges = Vec::new();
            for (index, (message, preview)) in group.iter().zip(&previews).enumerate() {
                let Some(structure) =
                    message.structure.clone().filter(|_| !preview.has_words && message.preview.is_none())
                else {
                    continue;
                };
                let Some((part, range)) = source(&structure, round) else { continue };
                ranges.push((BlobHash(message.blob_key.0), range));
                tried.push((index, structure, part));
            }
            if tried.is_empty() {
                break;
            }
            let bodies = session.read_ranges(ranges).await?;
            let decode = move || {
                for ((index, structure, part), body) in tried.into_iter().zip(bodies) {
                    let Some(preview) = previews.get_mut(index) else { continue };
                    match part {
                        Some(part) => preview.add(&part, body),
                        None => *preview = Preview::of_wrapped(&body.concat(), &structure),
                    }
                }
                Ok(previews)
            };
            previews = session.compute(true, decode).await?;
        }
        for (message, preview) in group.iter_mut().zip(previews) {
            message.preview.get_or_insert(preview.text);
        }
    }
    Ok(())
}

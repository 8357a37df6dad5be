//! The header of a large message, which is written before the filters have seen all of it.
//!
//! Mostly it holds. Where the rest proves it wrong, or recipients differ in what the message is for them, the message is written once more
//! under another header: four times at most, however many they are (`docs/decisions/027-headers-of-large-mail.md`).

use super::message::{Head, aside};
use crate::filter::{Group, Judged, Treatment};
use bytes::Bytes;
use estafette_delivery::compose::Text;
use estafette_delivery::{Error, Intake};
use estafette_raft::NewBody;
use estafette_smtp::Reply;
use std::sync::Arc;

/// Bytes that are copied at once.
const COPY_BYTES: usize = 1024 * 1024;

/// What is kept of the header while the rest comes.
pub(super) struct Header {
    /// As it came.
    own: Text,
    /// Return-Path and Received.
    way: [Bytes; 2],
    /// All that was written in its place.
    written: Bytes,
}

impl Head<'_> {
    /// The first pieces of a large message, under the header for its first recipient.
    pub(super) fn begin_large(
        &self,
        text: &Text,
        judged: &Judged,
        groups: &[Group],
        id: &str,
    ) -> (Header, Vec<Bytes>) {
        let mut pieces = text.pieces();
        // A copy, so that the buffer in which it came can go.
        let own = Text::split(Vec::from_iter(pieces.next().map(|own| Bytes::copy_from_slice(own))));
        let mut header = Header { own, way: self.fields(id), written: Bytes::new() };
        if let Some(first) = groups.first() {
            header.written = self.header_for(first, &header, judged, groups, id);
        }
        let pieces = [header.written.clone()].into_iter().chain(pieces.cloned()).collect();
        (header, pieces)
    }

    /// A body for each group, now that all is judged.
    pub(super) async fn bodies_for(
        &self,
        groups: &[Group],
        (header, body): (Header, NewBody),
        judged: &Judged,
        id: &str,
    ) -> Result<Vec<NewBody>, Reply> {
        let mut bodies: Vec<NewBody> = Vec::with_capacity(groups.len());
        for group in groups {
            if let Some((_, made)) = groups.iter().zip(&bodies).find(|(other, _)| is_alike(other, group)) {
                bodies.push(made.clone());
                continue;
            }
            let wanted = self.header_for(group, &header, judged, groups, id);
            let (engine, body, from) = (Arc::clone(self.engine), body.clone(), header.written.len() as u64);
            bodies.push(match wanted == header.written {
                true => body,
                false => aside(move || copy(Intake::new(&engine.store)?, wanted, &body, from)).await?,
            });
        }
        Ok(bodies)
    }

    /// For a group, and for those among all that are like it.
    fn header_for(&self, group: &Group, header: &Header, judged: &Judged, all: &[Group], id: &str) -> Bytes {
        let is_theirs = all.iter().filter(|other| is_alike(other, group)).count() == 1;
        let fields = self.fields_of(judged, group, is_theirs, id);
        let mut own = header.own.clone();
        if group.treatment == Treatment::Tag {
            own.tag_subject(&self.engine.config.filter.tag);
        }
        header.way.iter().chain([&fields]).chain(own.pieces().next()).flatten().copied().collect()
    }
}

/// They share a body.
fn is_alike(one: &Group, other: &Group) -> bool {
    let look = |group: &Group| (group.verdict.class, group.treatment == Treatment::Tag);
    look(one) == look(other)
}

/// Writes a header, and a body from an offset on. Blocks.
fn copy(mut into: Intake, header: Bytes, body: &NewBody, from: u64) -> Result<NewBody, Error> {
    metrics::counter!("estafette_filter_rewritten_total").increment(1);
    into.push(&[header])?;
    for start in (from..body.len()).step_by(COPY_BYTES) {
        into.push(&body.read(start..start + COPY_BYTES as u64)?)?;
    }
    into.finish()
}

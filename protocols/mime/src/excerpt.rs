//! An excerpt of a header: some of its fields, and the names of the others.
//!
//! The first line lists the omitted names, each followed by a colon. A header block with the kept
//! fields follows. A reader thus knows which questions the excerpt answers, whoever chose the fields.

use crate::{Select, fields, select_fields};
use bytes::Bytes;
use std::collections::BTreeSet;

/// An encoded excerpt. Bytes that are not one answer no question.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HeaderExcerpt(pub Bytes);

/// Whether the bytes are a field name (RFC 5322 §3.6.8).
fn is_name(name: &[u8]) -> bool {
    !name.is_empty() && name.iter().all(|byte| byte.is_ascii_graphic() && *byte != b':')
}

impl HeaderExcerpt {
    /// Keeps the fields of a header block that have one of the `names`, unchanged and in their order.
    pub fn of(block: &[u8], names: &[&str]) -> HeaderExcerpt {
        let omitted =
            fields(block).filter(|field| is_name(field.name()) && !names.iter().any(|name| field.is(name)));
        let omitted: BTreeSet<_> = omitted.map(|field| field.name().to_ascii_lowercase()).collect();
        let list: Vec<u8> = omitted.into_iter().flat_map(|name| name.into_iter().chain(*b":")).collect();
        HeaderExcerpt([&list[..], b"\n", &select_fields(block, names, Select::Named)].concat().into())
    }

    /// Returns a header block that has all of the original's fields with these names. Returns `None`
    /// if one of those fields was omitted.
    pub fn block_with<N: AsRef<[u8]>>(&self, names: &[N]) -> Option<Bytes> {
        let end = self.0.iter().position(|byte| *byte == b'\n')?;
        let omitted = self.0.get(..end)?.split(|byte| *byte == b':');
        let is_kept =
            |name: &[u8]| is_name(name) && !omitted.clone().any(|one| one.eq_ignore_ascii_case(name));
        names.iter().all(|name| is_kept(name.as_ref())).then(|| self.0.slice(end + 1..))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn only_an_omitted_field_has_no_answer() {
        let excerpt = HeaderExcerpt::of(b"Received: x\r\nTo: a,\r\n b\r\n\r\n", &["to"]);
        assert_eq!(excerpt.block_with(&["TO", "X-Absent"]).unwrap(), &b"To: a,\r\n b\r\n\r\n"[..]);
        assert_eq!(excerpt.block_with(&["To", "RECEIVED"]), None);
    }

    proptest! {
        #[test]
        fn an_answer_is_that_of_the_whole_header(block in "([aAbc :]{1,4}\r?\n?){0,9}", name in "[abc ]{0,2}") {
            if let Some(kept) = HeaderExcerpt::of(block.as_bytes(), &["a", "b"]).block_with(&[&name]) {
                let select = |block: &[u8]| select_fields(block, &[&name], Select::Named);
                prop_assert_eq!(select(&kept), select(block.as_bytes()));
            }
        }
    }
}

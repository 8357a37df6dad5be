//! [`Filter`]: the words that a message must have to match a search.
//!
//! A filter is a necessary condition, so any part of it may be left out. It has no negation, because
//! a message that has all words of a phrase need not have the phrase.

use crate::error::Damaged;
use crate::manifest::SegmentRows;
use crate::rows::Part;
use crate::words::{Field, Ordinals, Pattern, Postings, pieces};
use bytes::Bytes;
use estafette_mime::Folded;
use std::cmp::Reverse;

/// The number of words of a search string that are looked up, longest first.
const PATTERNS_MAX: usize = 8;
/// The number of words that are looked up in one segment. Further ones rule nothing out.
const LOOKUPS_MAX: usize = 256;

/// A condition that every match of a search fulfils. The default holds for all messages.
#[derive(Clone, Debug, Default)]
pub struct Filter(Node);

#[derive(Clone, Debug, Default)]
enum Node {
    #[default]
    Anything,
    /// Each pattern matches a word in one of the fields.
    Words(Vec<Field>, Vec<Pattern>),
    And(Vec<Filter>),
    Or(Vec<Filter>),
}

impl Filter {
    /// A value of the header `name`, or one of its addresses, contains the text.
    pub fn header(name: &str, text: &Folded) -> Filter {
        Filter::words(&[Field::of_header(name.as_bytes())], text.as_str())
    }

    /// A text of [`crate::Content::body`] contains the text.
    pub fn body(text: &Folded) -> Filter {
        Filter::words(&[Field::Body], text.as_str())
    }

    /// A text of [`crate::Content::headers`] or [`crate::Content::body`] contains the text.
    pub fn text(text: &Folded) -> Filter {
        // No text spans a header and a body, but the name and the value of a header are in two fields.
        let headers = [Field::Subject, Field::From, Field::Recipients, Field::Headers];
        Filter::any_of([Filter::body(text), Filter::words(&headers, text.as_str())])
    }

    /// All of the filters hold.
    pub fn all_of(filters: impl IntoIterator<Item = Filter>) -> Filter {
        let filters: Vec<Filter> = filters.into_iter().filter(Filter::is_selective).collect();
        Filter(if filters.is_empty() { Node::Anything } else { Node::And(filters) })
    }

    /// At least one of the filters holds.
    pub fn any_of(filters: impl IntoIterator<Item = Filter>) -> Filter {
        let filters: Option<Vec<Filter>> =
            filters.into_iter().map(|filter| filter.is_selective().then_some(filter)).collect();
        Filter(filters.map_or(Node::Anything, Node::Or))
    }

    /// Whether it can rule a message out.
    pub fn is_selective(&self) -> bool {
        !matches!(self.0, Node::Anything)
    }

    pub(crate) fn words(fields: &[Field], folded: &str) -> Filter {
        let last = pieces(folded).count().saturating_sub(1);
        let mut words: Vec<_> = pieces(folded).enumerate().filter(|(_, word)| !word.is_empty()).collect();
        words.sort_by_key(|(_, word)| Reverse(word.len()));
        let patterns: Vec<Pattern> = words
            .iter()
            .take(PATTERNS_MAX)
            .map(|(at, word)| Pattern::new(word, *at > 0, *at < last))
            .collect();
        Filter(if patterns.is_empty() { Node::Anything } else { Node::Words(fields.to_vec(), patterns) })
    }

    /// The emails of a segment for which the filter holds.
    pub(crate) fn select(&self, segment: SegmentRows<'_>) -> Result<Ordinals, Damaged> {
        Lookup { segment, words: Default::default(), postings: Default::default(), left: LOOKUPS_MAX }
            .run(self)
    }
}

/// The evaluation of a filter on one segment. Each row is read and verified at most once.
struct Lookup<'a> {
    segment: SegmentRows<'a>,
    words: [Option<Bytes>; Field::ALL.len()],
    postings: [Option<Bytes>; Field::ALL.len()],
    left: usize,
}

impl Lookup<'_> {
    fn run(&mut self, filter: &Filter) -> Result<Ordinals, Damaged> {
        let emails = self.segment.len();
        let mut found = Ordinals::all(emails);
        match &filter.0 {
            Node::Anything => {}
            Node::Words(fields, patterns) => {
                for pattern in patterns {
                    if self.left > 0 && !found.is_empty() {
                        self.left -= 1;
                        found.intersect(&self.find(fields, pattern)?);
                    }
                }
            }
            Node::And(all) => {
                for one in all {
                    if !found.is_empty() {
                        found.intersect(&self.run(one)?);
                    }
                }
            }
            Node::Or(some) => {
                found = Ordinals::none(emails);
                for one in some {
                    found.unite(&self.run(one)?);
                }
            }
        }
        Ok(found)
    }

    fn find(&mut self, fields: &[Field], pattern: &Pattern) -> Result<Ordinals, Damaged> {
        let segment = self.segment;
        let cached = |rows: &mut [Option<Bytes>], field: Field, part: Part| -> Result<Bytes, Damaged> {
            match rows.get_mut(field as usize).ok_or(Damaged)? {
                Some(row) => Ok(row.clone()),
                unread => Ok(unread.insert(segment.read(part)?).clone()),
            }
        };
        let mut found = Ordinals::none(segment.len());
        for &field in fields {
            let list = cached(&mut self.words, field, Part::Words(field))?;
            let mut words = pattern.matches(&list).peekable();
            if words.peek().is_some() {
                let row = cached(&mut self.postings, field, Part::Postings(field))?;
                let mut postings = Postings::new(&row)?;
                words.try_for_each(|word| postings.read(word, |ordinal| found.insert(ordinal)))?;
            }
        }
        Ok(found)
    }
}

//! [`Filter`]: a search, as far as the words of a message can decide it.
//!
//! A filter has three results for an email: it matches, it does not, or it must be read. A search
//! string that is a single word occurs in a text exactly if it occurs in one of the text's words, so
//! the index decides it. Of any other string, the index can only say that a word is missing.

use crate::error::Damaged;
use crate::manifest::SegmentRows;
use crate::opaque::is_opaque;
use crate::rows::Part;
use crate::words::{Field, Fields, Ordinals, Pattern, Postings, has_empty_word, pieces};
use bytes::Bytes;
use estafette_mime::Folded;
use std::cmp::Reverse;

/// The number of words of a search string that are looked up, longest first.
const PATTERNS_MAX: usize = 8;
/// The number of words that are looked up in one segment. Further ones decide nothing.
const LOOKUPS_MAX: usize = 256;

/// A condition on a message. The default stands for any condition that the index cannot decide.
#[derive(Clone, Debug, Default)]
pub struct Filter(Node);

#[derive(Clone, Debug, Default)]
enum Node {
    #[default]
    Unknown,
    /// The pattern matches a word in one of the fields.
    Word(Fields, Box<Pattern>),
    And(Vec<Filter>),
    Or(Vec<Filter>),
    Not(Box<Filter>),
}

impl Filter {
    /// A value of the header `name` contains the text. A text with punctuation may instead occur in
    /// one of the header's parsed addresses.
    pub fn header(name: &str, text: &Folded) -> Filter {
        Filter::header_words(name, text.as_str())
    }

    /// A text of [`crate::Content::body`] contains the text.
    pub fn body(text: &Folded) -> Filter {
        Filter::words(&[Field::Body, Field::Markup], text.as_str())
    }

    /// A text of [`crate::Content::headers`] or [`crate::Content::body`] contains the text.
    pub fn text(text: &Folded) -> Filter {
        use Field::{Bcc, Cc, FileNames, From, Headers, Subject, To};
        // No text spans a header and a body, but the name and the value of a header are in two fields.
        let headers = Filter::words(&[Subject, From, To, Cc, Bcc, Headers], text.as_str());
        Filter::any_of([Filter::body(text), headers, Filter::words(&[FileNames], text.as_str())])
    }

    /// No message matches, but the index cannot rule out one of which it lacks words.
    pub(crate) fn unmatched() -> Filter {
        // The words of the index are folded.
        Filter(Node::Word(Fields::of(&Field::ALL), Box::new(Pattern::new(b"NONE", true, true))))
    }

    /// All of the filters hold.
    pub fn all_of(filters: impl IntoIterator<Item = Filter>) -> Filter {
        Filter::joined(filters, Node::And)
    }

    /// At least one of the filters holds.
    pub fn any_of(filters: impl IntoIterator<Item = Filter>) -> Filter {
        Filter::joined(filters, Node::Or)
    }

    /// The filter does not hold.
    pub fn negated(self) -> Filter {
        if self.is_selective() { Filter(Node::Not(Box::new(self))) } else { self }
    }

    /// Whether it has a word to look up.
    pub fn is_selective(&self) -> bool {
        !matches!(self.0, Node::Unknown)
    }

    fn joined(filters: impl IntoIterator<Item = Filter>, node: fn(Vec<Filter>) -> Node) -> Filter {
        let filters: Vec<Filter> = filters.into_iter().collect();
        Filter(if filters.iter().any(Filter::is_selective) { node(filters) } else { Node::Unknown })
    }

    /// A condition that implies this one, and of which nothing else is known.
    fn necessary(self) -> Filter {
        Filter::all_of([self, Filter::default()])
    }

    pub(crate) fn header_words(name: &str, folded: &str) -> Filter {
        match Field::of_header(name.as_bytes()) {
            Field::Headers if is_opaque(name.as_bytes()) => Filter::default(),
            // The word may be in another header.
            Field::Headers => Filter::words(&[Field::Headers], folded).necessary(),
            field if field == Field::Subject || pieces(folded).count() == 1 => {
                Filter::words(&[field], folded)
            }
            field => Filter::words(&[field, Field::Addresses], folded),
        }
    }

    /// One of the texts from which the fields have their words contains `folded`.
    pub(crate) fn words(fields: &[Field], folded: &str) -> Filter {
        let last = pieces(folded).count().saturating_sub(1);
        let mut words: Vec<_> = pieces(folded).enumerate().filter(|(_, word)| !word.is_empty()).collect();
        words.sort_by_key(|(_, word)| Reverse(word.len()));
        let patterns =
            words.iter().take(PATTERNS_MAX).map(|(at, word)| Pattern::new(word, *at > 0, *at < last));
        let all = Filter::all_of(patterns.map(|one| Filter(Node::Word(Fields::of(fields), Box::new(one)))));
        if last == 0 { all } else { all.necessary() }
    }

    /// Evaluates the filter on the emails of a segment.
    pub(crate) fn select(&self, segment: SegmentRows<'_>) -> Result<Selection, Damaged> {
        Lookup { segment, words: Default::default(), postings: Default::default(), left: LOOKUPS_MAX }
            .run(self)
    }
}

/// The bounds of the matches in one segment.
pub(crate) struct Selection {
    /// Each of these matches.
    pub(crate) proven: Ordinals,
    /// No other matches.
    pub(crate) possible: Ordinals,
}

/// The evaluation of a filter on one segment. Each row is read and verified at most once.
struct Lookup<'a> {
    segment: SegmentRows<'a>,
    words: [Option<Bytes>; Field::ALL.len()],
    postings: [Option<Bytes>; Field::ALL.len()],
    left: usize,
}

impl Lookup<'_> {
    fn run(&mut self, filter: &Filter) -> Result<Selection, Damaged> {
        let emails = self.segment.len();
        let none = || Ordinals::none(emails);
        let all = || Ordinals::none(emails).complement();
        Ok(match &filter.0 {
            Node::Word(fields, pattern) if self.left > 0 => {
                self.left -= 1;
                self.find(*fields, pattern)?
            }
            Node::Word(..) | Node::Unknown => Selection { proven: none(), possible: all() },
            Node::And(filters) => {
                let mut found = Selection { proven: all(), possible: all() };
                for filter in filters {
                    if !found.possible.is_empty() {
                        let one = self.run(filter)?;
                        found.proven.intersect(&one.proven);
                        found.possible.intersect(&one.possible);
                    }
                }
                found
            }
            Node::Or(filters) => {
                let mut found = Selection { proven: none(), possible: none() };
                for filter in filters {
                    let one = self.run(filter)?;
                    found.proven.unite(&one.proven);
                    found.possible.unite(&one.possible);
                }
                found
            }
            Node::Not(filter) => {
                let Selection { proven, possible } = self.run(filter)?;
                Selection { proven: possible.complement(), possible: proven.complement() }
            }
        })
    }

    fn find(&mut self, fields: Fields, pattern: &Pattern) -> Result<Selection, Damaged> {
        let segment = self.segment;
        let cached = |rows: &mut [Option<Bytes>], field: Field, part: Part| -> Result<Bytes, Damaged> {
            match rows.get_mut(field as usize).ok_or(Damaged)? {
                Some(row) => Ok(row.clone()),
                unread => Ok(unread.insert(segment.read(part)?).clone()),
            }
        };
        let mut proven = Ordinals::none(segment.len());
        let mut possible = Ordinals::none(segment.len());
        for field in fields.iter().filter(|field| segment.segment.fields.has(*field)) {
            let list = cached(&mut self.words, field, Part::Words(field))?;
            let mut words = pattern.matches(&list).peekable();
            if words.peek().is_some() {
                let row = cached(&mut self.postings, field, Part::Postings(field))?;
                let mut postings = Postings::new(&row)?;
                for word in words {
                    let found = if word == 0 && has_empty_word(&list) { &mut possible } else { &mut proven };
                    postings.read(word, |ordinal| found.insert(ordinal))?;
                }
            }
        }
        possible.unite(&proven);
        Ok(Selection { proven, possible })
    }
}

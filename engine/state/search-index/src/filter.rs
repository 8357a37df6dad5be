//! [`Filter`]: a search, as far as the words of a message can decide it.
//!
//! A filter has three results for an email: it matches, it does not, or it must be read. A search
//! string that is a single word occurs in a text exactly if it occurs in one of the text's words, so
//! the index decides it. In a body, the same holds for two words and their [pair](crate::pairs). Of any other
//! string, the index can only say that a word or a pair is missing.
//!
//! A string with accents finds only the words with the same accents. Callers that ignore accents remove them.

use crate::error::Damaged;
use crate::manifest::SegmentRows;
use crate::opaque::is_opaque;
use crate::pairs::{Pairs, can_pair};
use crate::pattern::{Pattern, refolded};
use crate::rows::Part;
use crate::words::{Field, Fields, Ordinals, Postings, has_empty_word, is_separator, pieces};
use bytes::Bytes;
use estafette_fold::has_accents;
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
    Word(Fields, Pattern),
    /// The patterns match the words of a pair in the body.
    Pair(Pattern, Pattern, Reading),
    /// The first filter applies to the segments that have pairs, and the second to those of version 0.1.0.
    ByVersion(Box<[Filter; 2]>),
    /// Possible for the [late](crate::late) emails, and false for the others.
    Late,
    And(Vec<Filter>),
    Or(Vec<Filter>),
    Not(Box<Filter>),
}

/// How a protocol reads a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    /// With the source of HTML parts. A space matches only a space.
    Imap,
    /// Without markup. A space matches any white space.
    Jmap,
}

impl Filter {
    /// A value of the header `name` contains the text. A text with punctuation may instead occur in
    /// one of the header's parsed addresses.
    pub fn header(name: &str, text: &Folded) -> Filter {
        Filter::header_words(name, text.as_str())
    }

    /// A text of [`crate::Content::body`] contains the text.
    pub fn body(text: &Folded) -> Filter {
        Filter::in_body(text.as_str(), Reading::Imap)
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
        let fields: Vec<Field> = Field::ALL.into_iter().filter(|field| *field != Field::Awaited).collect();
        Filter(Node::Word(Fields::of(&fields), Pattern::new(b"NONE", true, true))).or_late()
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
        let all = Filter::all_of(patterns.map(|one| Filter(Node::Word(Fields::of(fields), one))));
        if last == 0 { all } else { all.necessary() }
    }

    /// Leaves the decision open for the emails of whose files the segment lacks the words.
    fn or_late(self) -> Filter {
        if self.is_selective() { Filter::any_of([self, Filter(Node::Late)]) } else { self }
    }

    /// A text of the body or of a file contains `folded`.
    pub(crate) fn in_body(folded: &str, reading: Reading) -> Filter {
        Filter::in_indexed_body(folded, reading).or_late()
    }

    fn in_indexed_body(folded: &str, reading: Reading) -> Filter {
        let fields: &[Field] = match reading {
            Reading::Imap => &[Field::Body, Field::Rendered, Field::Markup],
            Reading::Jmap => &[Field::Body, Field::Rendered],
        };
        let words: Vec<&[u8]> = pieces(folded).collect();
        let pattern = |at: usize, word: &[u8]| Pattern::new(word, at > 0, at + 1 < words.len());
        let separators = folded.bytes().filter(|byte| is_separator(*byte));
        let neighbours = words.array_windows().zip(separators).enumerate();
        let pairs: Vec<_> = neighbours
            .filter(|(_, ([left, right], separator))| *separator == b' ' && can_pair(left, right))
            .take(PATTERNS_MAX)
            .collect();
        if pairs.is_empty() {
            return Filter::words(fields, folded);
        }
        let mut all = Vec::new();
        for (at, ([left, right], _)) in &pairs {
            let mut places = vec![Filter(Node::Pair(pattern(*at, left), pattern(at + 1, right), reading))];
            if reading == Reading::Imap {
                let written = Pattern::new(&[*left, *right].join(&b' '), false, false);
                places.push(Filter(Node::Word(Field::Markup.into(), written)));
            }
            all.push(Filter::any_of(places));
        }
        let is_paired = |at: usize| pairs.iter().any(|(left, _)| at == *left || at == left + 1);
        let single = words.iter().enumerate().filter(|(at, word)| !word.is_empty() && !is_paired(*at));
        let word = |(at, word): (usize, &&[u8])| Filter(Node::Word(Fields::of(fields), pattern(at, word)));
        all.extend(single.take(PATTERNS_MAX).map(word));
        // A word without accents finds both forms, although the string as a whole may have some.
        let is_exact = words.len() == 2 && !has_accents(folded);
        let paired = if is_exact { Filter::all_of(all) } else { Filter::all_of(all).necessary() };
        Filter(Node::ByVersion(Box::new([paired, Filter::words(fields, folded)])))
    }

    /// Evaluates the filter on the emails of a segment.
    pub(crate) fn select(&self, segment: SegmentRows<'_>, late: &Ordinals) -> Result<Selection, Damaged> {
        Lookup { segment, late, rows: Vec::new(), left: LOOKUPS_MAX }.run(self)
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
    late: &'a Ordinals,
    rows: Vec<(Part, Bytes)>,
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
            Node::Pair(left, right, reading) if self.left > 1 => {
                self.left -= 2;
                self.find_pair(left, right, *reading)?
            }
            Node::ByVersion(filters) => {
                let [current, outdated] = &**filters;
                self.run(if self.segment.segment.is_outdated() { outdated } else { current })?
            }
            Node::Word(..) | Node::Pair(..) | Node::Unknown => Selection { proven: none(), possible: all() },
            Node::Late => Selection { proven: none(), possible: self.late.clone() },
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

    fn row(&mut self, part: Part) -> Result<Bytes, Damaged> {
        if let Some((_, row)) = self.rows.iter().find(|(known, _)| *known == part) {
            return Ok(row.clone());
        }
        let mut row = self.segment.read(part)?;
        if matches!(part, Part::Words(_)) && self.segment.segment.is_outdated() && !row.is_ascii() {
            row = refolded(&row).into();
        }
        self.rows.push((part, row.clone()));
        Ok(row)
    }

    fn find(&mut self, fields: Fields, pattern: &Pattern) -> Result<Selection, Damaged> {
        let segment = self.segment;
        let mut proven = Ordinals::none(segment.len());
        let mut possible = Ordinals::none(segment.len());
        for field in fields.iter().filter(|field| segment.segment.fields.has(*field)) {
            let list = self.row(Part::Words(field))?;
            let mut words = pattern.matches(&list).peekable();
            if words.peek().is_some() {
                let row = self.row(Part::Postings(field))?;
                let mut postings = Postings::new(&row)?;
                for word in words {
                    let found = if word == 0 && has_empty_word(&list) { &mut possible } else { &mut proven };
                    postings.add_to(word, found)?;
                }
            }
        }
        possible.unite(&proven);
        Ok(Selection { proven, possible })
    }

    fn find_pair(&mut self, left: &Pattern, right: &Pattern, reading: Reading) -> Result<Selection, Damaged> {
        let mut proven = Ordinals::none(self.segment.len());
        let mut possible = Ordinals::none(self.segment.len());
        if !self.segment.segment.has_pairs() {
            return Ok(Selection { proven, possible });
        }
        let list = self.row(Part::Words(Field::Body))?;
        let lefts: Vec<usize> = left.matches(&list).collect();
        let rights: Vec<usize> = right.matches(&list).collect();
        if lefts.is_empty() || rights.is_empty() {
            return Ok(Selection { proven, possible });
        }
        let mut owners = [lefts.as_slice(), &rights].concat();
        owners.sort_unstable();
        owners.dedup();
        let postings_row = self.row(Part::Postings(Field::Body))?;
        let pairs_row = self.row(Part::Pairs)?;
        let mut postings = Postings::new(&postings_row)?;
        let mut pairs = Pairs::new(&pairs_row)?;
        let mut emails = Vec::new();
        let has = |words: &[usize], word: u32| words.binary_search(&(word as usize)).is_ok();
        for owner in owners {
            if owner == 0 && has_empty_word(&list) {
                postings.add_to(owner, &mut possible)?;
                continue;
            }
            postings.list(owner, &mut emails)?;
            pairs.read(u32::try_from(owner).map_err(|_| Damaged)?, &emails, |pair, ordinal| {
                let is_joined = !pair.is_loose || reading == Reading::Jmap;
                let is_wanted = is_joined && has(&lefts, pair.left) && has(&rights, pair.right);
                if is_wanted { proven.insert(ordinal.into()) } else { Ok(()) }
            })?;
        }
        possible.unite(&proven);
        Ok(Selection { proven, possible })
    }
}

//! Filters the emails of an account as `Email/query` does (RFC 8621 §4.4.1).
//!
//! A search text consists of words and quoted phrases. Each must occur as a substring, once both are
//! folded. Unlike in IMAP, accents and HTML markup are ignored, and any white space matches a space.

use crate::content::{Content, Source};
use crate::error::Error;
use crate::filter::{Filter, Reading};
use crate::reader::{Candidates, Reader, Verdict};
use crate::snippet::{self, Snippet, Terms};
use crate::words::Field;
use estafette_fold::{fold, fold_keeping_accents, without_accents};
use estafette_mailbox::{Email, cold};
use estafette_storage::BlobHash;
use estafette_types::EmailId;

/// The maximum number of words and phrases in a filter.
pub const TERMS_MAX: usize = 256;

/// Where a text is searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextField {
    /// All of the others.
    Text,
    /// The From header.
    From,
    /// The To header.
    To,
    /// The Cc header.
    Cc,
    /// The Bcc header.
    Bcc,
    /// The Subject header.
    Subject,
    /// The text parts, and the texts of PDF and office files.
    Body,
    /// The names of the attachments.
    FileName,
}

/// A condition on an email. `C` holds the caller's conditions that need no text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EmailFilter<C> {
    /// All of the filters match.
    And(Vec<EmailFilter<C>>),
    /// At least one of the filters matches.
    Or(Vec<EmailFilter<C>>),
    /// The filter does not match.
    Not(Box<EmailFilter<C>>),
    /// Each word and quoted phrase of the text occurs in the field.
    Text(TextField, String),
    /// A header of this name exists, and the text, if any, occurs in such headers.
    Header(String, Option<String>),
    /// A condition that the caller evaluates.
    Other(C),
}

/// A filter with its texts split and folded.
enum Node<C> {
    And(Vec<Node<C>>),
    Or(Vec<Node<C>>),
    Not(Box<Node<C>>),
    Terms(Place, Vec<String>),
    Other(C),
}

enum Place {
    Header(String),
    Body,
    FileNames,
    Anywhere,
}

/// A filter, with the candidates that the index proposes for it in one snapshot.
pub struct EmailSearch<'a, C> {
    source: Source<'a>,
    /// The conditions that every match fulfils and that need no text.
    others: Node<C>,
    /// The remaining conditions, which the index was asked about.
    texts: Node<C>,
    candidates: Candidates,
}

impl<'a, C: Clone> EmailSearch<'a, C> {
    /// Prepares a search. It applies only to the emails in the snapshot of `index`. The caller bounds
    /// the depth of the filter.
    ///
    /// # Errors
    /// [`Error::TooManyTerms`].
    pub fn new(
        source: Source<'a>,
        index: &mut Reader<'_>,
        filter: &EmailFilter<C>,
    ) -> Result<EmailSearch<'a, C>, Error> {
        let mut others = Vec::new();
        let mut texts = Vec::new();
        Node::new(filter, &mut 0)?.split(&mut others, &mut texts);
        let others = Node::And(others);
        let texts = Node::And(texts);
        let candidates = index.candidates(&texts.words());
        Ok(EmailSearch { source, others, texts, candidates })
    }
}

impl<C> EmailSearch<'_, C> {
    /// Lists the IDs that may match, ascending; `None` if there are more than `max`. Some of them may
    /// not exist or be hidden.
    pub fn candidates(&self, max: usize) -> Option<Vec<EmailId>> {
        self.candidates.list(max)
    }

    /// False if the index rules the email out. This reads nothing.
    pub fn may_match(&self, email: EmailId) -> bool {
        self.candidates.contains(email)
    }

    /// Whether an email matches. `other` evaluates the caller's conditions, before any text is read.
    /// `may_read` is called before each text condition, which may read the whole message, so that the
    /// caller can enforce a deadline.
    ///
    /// # Errors
    /// Those of `other` and `may_read`, and [`Error`] if the message cannot be read.
    pub fn matches<E: From<Error>>(
        &self,
        email: &Email,
        other: &mut dyn FnMut(&C, &Email) -> Result<bool, E>,
        may_read: &dyn Fn() -> Result<(), E>,
    ) -> Result<bool, E> {
        let content = &mut Content::of_email(self.source, email.id, email.blob);
        let mut holds = |node: &Node<C>| node.matches(content, &mut |one| other(one, email), may_read);
        Ok(match self.candidates.verdict(email.id) {
            Verdict::Excluded => false,
            Verdict::Possible => holds(&self.others)? && holds(&self.texts)?,
            Verdict::Proven => holds(&self.others)?,
        })
    }

    /// Whether the texts of an email match, whatever the index says. It forgets deleted emails.
    ///
    /// # Errors
    /// [`Error`] if the message cannot be read.
    pub fn matches_unindexed(&self, email: EmailId, blob: BlobHash) -> Result<bool, Error> {
        self.texts.matches(&mut Content::of_email(self.source, email, blob), &mut |_| Ok(true), &|| Ok(()))
    }

    /// Marks the words and phrases of the filter in the subject, the body and a file (RFC 8621 §5).
    /// The body of a cold email is not read.
    ///
    /// # Errors
    /// [`Error`] if the message cannot be read.
    pub fn snippet(&self, email: &Email) -> Result<Snippet, Error> {
        let mut terms = Terms::default();
        self.texts.collect_terms(false, &mut terms);
        let is_cold = cold::email(self.source.store, self.source.at, email.id)?.is_some();
        snippet::snippet(&mut Content::of_email(self.source, email.id, email.blob), &terms, is_cold)
    }
}

impl<C: Clone> Node<C> {
    fn new(filter: &EmailFilter<C>, count: &mut usize) -> Result<Node<C>, Error> {
        let list = |filters: &[EmailFilter<C>], count: &mut usize| -> Result<Vec<Node<C>>, Error> {
            let mut nodes = filters.iter().map(|one| Node::new(one, count)).collect::<Result<Vec<_>, _>>()?;
            nodes.sort_by_cached_key(Node::cost);
            Ok(nodes)
        };
        let header = |name: &str| Place::Header(name.to_owned());
        let (place, text) = match filter {
            EmailFilter::And(all) => return Ok(Node::And(list(all, count)?)),
            EmailFilter::Or(some) => return Ok(Node::Or(list(some, count)?)),
            EmailFilter::Not(one) => return Ok(Node::Not(Box::new(Node::new(one, count)?))),
            EmailFilter::Other(condition) => return Ok(Node::Other(condition.clone())),
            EmailFilter::Header(name, text) => (header(name), text.as_deref().unwrap_or_default()),
            EmailFilter::Text(TextField::Text, text) => (Place::Anywhere, text.as_str()),
            EmailFilter::Text(TextField::Body, text) => (Place::Body, text.as_str()),
            EmailFilter::Text(TextField::FileName, text) => (Place::FileNames, text.as_str()),
            EmailFilter::Text(TextField::From, text) => (header("From"), text.as_str()),
            EmailFilter::Text(TextField::To, text) => (header("To"), text.as_str()),
            EmailFilter::Text(TextField::Cc, text) => (header("Cc"), text.as_str()),
            EmailFilter::Text(TextField::Bcc, text) => (header("Bcc"), text.as_str()),
            EmailFilter::Text(TextField::Subject, text) => (header("Subject"), text.as_str()),
        };
        // Such a text has no terms, but it must not match every email like the empty one.
        if is_invisible(text) {
            return Ok(Node::Or(Vec::new()));
        }
        let mut terms: Vec<String> = terms(text).take(TERMS_MAX + 1).collect();
        if terms.is_empty() && matches!(filter, EmailFilter::Header(..)) {
            // Every value contains the empty text, so this tests whether the header exists.
            terms.push(String::new());
        }
        *count += terms.len();
        if *count > TERMS_MAX { Err(Error::TooManyTerms) } else { Ok(Node::Terms(place, terms)) }
    }
}

impl<C> Node<C> {
    /// Ranks how much of a message it reads.
    fn cost(&self) -> u8 {
        match self {
            Node::And(nodes) | Node::Or(nodes) => nodes.iter().map(Node::cost).max().unwrap_or(0),
            Node::Not(one) => one.cost(),
            Node::Other(_) => 0,
            Node::Terms(Place::Header(_), _) => 1,
            Node::Terms(..) => 2,
        }
    }

    /// Sorts the operands of a conjunction by whether they read text.
    fn split(self, others: &mut Vec<Node<C>>, texts: &mut Vec<Node<C>>) {
        match self {
            Node::And(all) => all.into_iter().for_each(|node| node.split(others, texts)),
            node if node.cost() == 0 => others.push(node),
            node => texts.push(node),
        }
    }

    fn words(&self) -> Filter {
        match self {
            Node::And(all) => Filter::all_of(all.iter().map(Node::words)),
            Node::Or(some) => Filter::any_of(some.iter().map(Node::words)),
            Node::Not(one) => one.words().negated(),
            Node::Other(_) => Filter::default(),
            Node::Terms(place, terms) => Filter::all_of(terms.iter().map(|term| {
                use Field::{Bcc, Cc, FileNames, From, Subject, To};
                match place {
                    Place::Header(name) => Filter::header_words(name, term),
                    Place::FileNames => Filter::words(&[FileNames], term),
                    Place::Body => Filter::in_body(term, Reading::Jmap),
                    Place::Anywhere => {
                        let others = Filter::words(&[Subject, From, To, Cc, Bcc, FileNames], term);
                        Filter::any_of([Filter::in_body(term, Reading::Jmap), others])
                    }
                }
            })),
        }
    }

    fn matches<E: From<Error>>(
        &self,
        content: &mut Content<'_>,
        other: &mut dyn FnMut(&C) -> Result<bool, E>,
        may_read: &dyn Fn() -> Result<(), E>,
    ) -> Result<bool, E> {
        match self {
            Node::And(nodes) | Node::Or(nodes) => {
                let decisive = matches!(self, Node::Or(_));
                for node in nodes {
                    if node.matches(content, other, may_read)? == decisive {
                        return Ok(decisive);
                    }
                }
                Ok(!decisive)
            }
            Node::Not(one) => Ok(!one.matches(content, other, may_read)?),
            Node::Terms(place, terms) => {
                may_read()?;
                Ok(terms.is_empty() || has_terms(content, place, terms)?)
            }
            Node::Other(condition) => other(condition),
        }
    }

    /// Collects the terms that a match may have in its subject, its body and the names of its files.
    fn collect_terms<'a>(&'a self, is_negated: bool, all: &mut Terms<'a>) {
        match self {
            Node::And(nodes) | Node::Or(nodes) => {
                nodes.iter().for_each(|node| node.collect_terms(is_negated, all));
            }
            Node::Not(one) => one.collect_terms(!is_negated, all),
            Node::Terms(place, terms) if !is_negated => {
                let terms = || terms.iter().map(String::as_str).filter(|term| !term.is_empty());
                match place {
                    Place::Header(name) if name.eq_ignore_ascii_case("Subject") => {
                        all.subject.extend(terms())
                    }
                    Place::Header(_) => {}
                    Place::FileNames => all.file_names.extend(terms()),
                    Place::Body => all.body.extend(terms()),
                    Place::Anywhere => {
                        all.subject.extend(terms());
                        all.body.extend(terms());
                        all.file_names.extend(terms());
                    }
                }
            }
            Node::Terms(..) | Node::Other(_) => {}
        }
    }
}

fn has_terms(content: &mut Content<'_>, place: &Place, terms: &[String]) -> Result<bool, Error> {
    let mut missing: Vec<&str> = terms.iter().map(String::as_str).collect();
    let found = &mut |text: &str| {
        let text = fold_keeping_accents(text);
        // Only a phrase is affected by the amount of white space.
        let text = if missing.iter().any(|term| term.contains(' ')) { collapsed(&text).into() } else { text };
        let text = without_accents(&text);
        missing.retain(|term| !text.contains(term));
        missing.is_empty()
    };
    match place {
        Place::Header(name) => content.header(name, found),
        Place::FileNames => content.file_names(found),
        Place::Body => Ok(content.file_texts(found)? || content.visible_body(found)?),
        Place::Anywhere => {
            for name in ["Subject", "From", "To", "Cc", "Bcc"] {
                if content.header(name, found)? {
                    return Ok(true);
                }
            }
            Ok(content.file_texts(found)? || content.file_names(found)? || content.visible_body(found)?)
        }
    }
}

/// Whether a word or a phrase consists of characters that the folding drops, and the text has no other.
fn is_invisible(text: &str) -> bool {
    let is_blank = |text: &str| text.chars().all(|c| c.is_whitespace() || matches!(c, '"' | '\''));
    !is_blank(text) && terms(text).next().is_none()
}

/// The text with single spaces between its words.
fn collapsed(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for word in text.split_ascii_whitespace() {
        out.push_str(if out.is_empty() { "" } else { " " });
        out.push_str(word);
    }
    out
}

/// The folded words and phrases of a search text. A quote opens a phrase only at the start of a word,
/// so that an apostrophe is an ordinary character. Some clients append `*` to each word to find its longer
/// forms, which a substring does anyway.
fn terms(mut text: &str) -> impl Iterator<Item = String> {
    let raw = std::iter::from_fn(move || {
        text = text.trim_start();
        let first = text.chars().next()?;
        let quoted = text.strip_prefix(['"', '\'']).and_then(|rest| phrase(rest, first));
        let quoted = quoted.map(|(phrase, rest)| (phrase, rest.trim_start_matches('*')));
        let (term, rest) = quoted.unwrap_or_else(|| {
            let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
            let stem = Some(word.trim_end_matches('*')).filter(|stem| !stem.is_empty());
            (stem.unwrap_or(word).to_owned(), rest)
        });
        text = rest;
        Some(term)
    });
    raw.map(|term| collapsed(&fold(&term))).filter(|term| !term.is_empty())
}

/// Reads a phrase up to its closing quote, and returns it with the rest; `None` if it is not closed.
fn phrase(text: &str, quote: char) -> Option<(String, &str)> {
    let mut phrase = String::new();
    let mut chars = text.chars();
    loop {
        match chars.next()? {
            '\\' if chars.as_str().starts_with(['"', '\'', '\\']) => phrase.push(chars.next()?),
            c if c == quote => return Some((phrase, chars.as_str())),
            c => phrase.push(c),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_split_into_words_and_phrases() {
        let split = |text| terms(text).collect::<Vec<_>>();
        assert_eq!(split(" One \"two  THREE\"l'été 'a b'"), ["one", "two three", "l'ete", "a b"]);
        assert_eq!(split(r#""say \"hi\" \\ \n" "" "open end"#), [r#"say "hi" \ \n"#, "\"open", "end"]);
        assert_eq!(split(r#"zebra* a*b * "c*" "d e"*"#), ["zebra", "a*b", "*", "c*", "d e"]);
        assert_eq!(split("東京\u{3000}大阪"), ["東京", "大阪"]);
    }
}

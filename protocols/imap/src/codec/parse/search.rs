//! SEARCH and its keys (RFC 9051 §6.4.4), SORT and THREAD (RFC 5256).

use super::cursor::{Cursor, Parsed};
use super::message::{partial_range, sequence_set};
use crate::codec::date::Date;
use crate::codec::fault::Fault;
use crate::codec::flag::Keyword;
use crate::codec::order::{Order, SortCriterion, SortKey};
use crate::codec::search::{
    EnvelopeField, SEARCH_DEPTH_MAX, SEARCH_KEYS_MAX, Search, SearchFlag, SearchKey, SearchReturn, When,
};
use encoding_rs::Encoding;

/// How many return options or sort keys a command may have.
const OPTIONS_MAX: usize = 20;

/// `[SP "RETURN" SP "(" options ")"] SP ["CHARSET" SP charset SP] search-key *(SP search-key)`
pub(super) fn search(cursor: &mut Cursor<'_>) -> Parsed<Search> {
    cursor.space()?;
    let mut returns = None;
    if cursor.eat_word("RETURN") {
        returns = Some(return_options(cursor)?);
        cursor.space()?;
    }
    let has_charset = cursor.eat_word("CHARSET");
    let charset = if has_charset { charset(cursor)? } else { None };
    Ok(Search { returns, charset: has_charset, key: keys(cursor, charset)? })
}

/// `SP "(" sort-criterion *(SP sort-criterion) ")"` (RFC 5256 §5, RFC 5957)
pub(super) fn sort(cursor: &mut Cursor<'_>) -> Parsed<Order> {
    cursor.space()?;
    let mut criteria: Vec<SortCriterion> = Vec::new();
    cursor.list(OPTIONS_MAX, "sort keys", false, |cursor| {
        let reverse = cursor.eat_word("REVERSE");
        let key = match cursor.atom("a sort key")?.to_ascii_uppercase().as_str() {
            "ARRIVAL" => SortKey::Arrival,
            "CC" => SortKey::Cc,
            "DATE" => SortKey::Date,
            "DISPLAYFROM" => SortKey::DisplayFrom,
            "DISPLAYTO" => SortKey::DisplayTo,
            "FROM" => SortKey::From,
            "SIZE" => SortKey::Size,
            "SUBJECT" => SortKey::Subject,
            "TO" => SortKey::To,
            _ => return Err(Fault::Expected("a sort key")),
        };
        // A repeated key can never decide.
        if criteria.iter().all(|earlier| earlier.key != key) {
            criteria.push(SortCriterion { key, reverse });
        }
        Ok(())
    })?;
    Ok(Order::Sort(criteria))
}

/// `SP thread-alg`
pub(super) fn thread(cursor: &mut Cursor<'_>) -> Parsed<Order> {
    cursor.space()?;
    match cursor.text()?.to_ascii_uppercase().as_str() {
        "ORDEREDSUBJECT" => Ok(Order::OrderedSubject),
        "REFERENCES" => Ok(Order::References),
        _ => Err(Fault::Expected("ORDEREDSUBJECT or REFERENCES")),
    }
}

/// `SP charset 1*(SP search-key)`
pub(super) fn criteria(cursor: &mut Cursor<'_>) -> Parsed<SearchKey> {
    cursor.space()?;
    let charset = charset(cursor)?;
    keys(cursor, charset)
}

/// `charset SP`; `None` for US-ASCII.
fn charset(cursor: &mut Cursor<'_>) -> Parsed<Option<&'static Encoding>> {
    let label = cursor.astring()?;
    let charset = match label.eq_ignore_ascii_case(b"US-ASCII") {
        true => None,
        false => Some(Encoding::for_label_no_replacement(&label).ok_or(Fault::Charset)?),
    };
    cursor.space()?;
    Ok(charset)
}

fn keys(cursor: &mut Cursor<'_>, charset: Option<&'static Encoding>) -> Parsed<SearchKey> {
    let mut keys = Keys { cursor, charset, count: 0 };
    let mut all = vec![keys.key(0)?];
    while keys.cursor.more() {
        keys.cursor.space()?;
        all.push(keys.key(0)?);
    }
    Ok(joined(all))
}

fn joined(mut keys: Vec<SearchKey>) -> SearchKey {
    match (keys.pop(), keys.is_empty()) {
        (Some(only), true) => only,
        (last, _) => {
            keys.extend(last);
            SearchKey::And(keys)
        }
    }
}

fn return_options(cursor: &mut Cursor<'_>) -> Parsed<SearchReturn> {
    let mut returns = SearchReturn::default();
    let options = cursor.list(OPTIONS_MAX, "options", true, |cursor| {
        match cursor.atom("an option")?.to_ascii_uppercase().as_str() {
            "MIN" => returns.min = true,
            "MAX" => returns.max = true,
            "ALL" => returns.all = true,
            "COUNT" => returns.count = true,
            "SAVE" => returns.save = true,
            "PARTIAL" if returns.partial.is_none() => returns.partial = Some(partial_range(cursor)?),
            _ => return Err(Fault::Expected("a SEARCH return option")),
        }
        Ok(())
    })?;
    if returns.all && returns.partial.is_some() {
        return Err(Fault::Expected("only one of ALL and PARTIAL"));
    }
    returns.all |= options.is_empty();
    Ok(returns)
}

struct Keys<'c, 'a> {
    cursor: &'c mut Cursor<'a>,
    /// The declared charset of the strings, unless it is US-ASCII.
    charset: Option<&'static Encoding>,
    count: usize,
}

impl Keys<'_, '_> {
    fn key(&mut self, depth: usize) -> Parsed<SearchKey> {
        if depth > SEARCH_DEPTH_MAX {
            return Err(Fault::TooMany("levels of search keys"));
        }
        let mut negated = false;
        while self.operator("NOT")? {
            negated = !negated;
        }
        let key = if self.cursor.peek() == Some(b'(') {
            self.list(depth)?
        } else if self.operator("OR")? {
            self.or(depth)?
        } else {
            self.count()?;
            self.simple()?
        };
        Ok(if negated { SearchKey::Not(Box::new(key)) } else { key })
    }

    fn operator(&mut self, text: &str) -> Parsed<bool> {
        if self.cursor.eat_word(text) { self.count().map(|()| true) } else { Ok(false) }
    }

    fn count(&mut self) -> Parsed<()> {
        self.count += 1;
        if self.count > SEARCH_KEYS_MAX { Err(Fault::TooMany("search keys")) } else { Ok(()) }
    }

    fn list(&mut self, depth: usize) -> Parsed<SearchKey> {
        self.cursor.open()?;
        let mut keys = vec![self.key(depth + 1)?];
        while !self.cursor.closes() {
            self.cursor.space()?;
            keys.push(self.key(depth + 1)?);
        }
        Ok(joined(keys))
    }

    /// Parses the operands after the first `OR`. Each further OR adds one operand, on whichever
    /// side it nests, so a chain needs no recursion.
    fn or(&mut self, depth: usize) -> Parsed<SearchKey> {
        let mut keys = Vec::new();
        let mut wanted = 2usize;
        loop {
            if self.operator("OR")? {
                wanted += 1;
                continue;
            }
            keys.push(self.key(depth + 1)?);
            if keys.len() == wanted {
                return Ok(SearchKey::Or(keys));
            }
            self.cursor.space()?;
        }
    }

    fn simple(&mut self) -> Parsed<SearchKey> {
        if self.cursor.peek().is_some_and(|b| b.is_ascii_digit() || matches!(b, b'*' | b'$')) {
            return sequence_set(self.cursor).map(SearchKey::Sequence);
        }
        let name = self.cursor.atom("a search key")?.to_ascii_uppercase();
        if let Some(key) = without_argument(&name) {
            return Ok(key);
        }
        self.with_argument(&name)
    }

    fn with_argument(&mut self, name: &str) -> Parsed<SearchKey> {
        if let Some(key) = self.dated(name)? {
            return Ok(key);
        }
        let envelope = match name {
            "BCC" => Some(EnvelopeField::Bcc),
            "CC" => Some(EnvelopeField::Cc),
            "FROM" => Some(EnvelopeField::From),
            "TO" => Some(EnvelopeField::To),
            "SUBJECT" => Some(EnvelopeField::Subject),
            _ => None,
        };
        if let Some(field) = envelope {
            return Ok(SearchKey::Envelope(field, self.text()?));
        }
        Ok(match name {
            "BODY" => SearchKey::Body(self.text()?),
            "TEXT" => SearchKey::Text(self.text()?),
            "HEADER" => SearchKey::Header(self.text()?, self.text()?),
            "KEYWORD" => self.keyword()?,
            "UNKEYWORD" => SearchKey::Not(Box::new(self.keyword()?)),
            "UID" => {
                self.cursor.space()?;
                SearchKey::Uid(self.cursor.maybe_quoted(sequence_set)?)
            }
            "LARGER" => SearchKey::Larger(self.number()?),
            "SMALLER" => SearchKey::Smaller(self.number()?),
            "OLDER" => SearchKey::Older(self.interval()?),
            "YOUNGER" => SearchKey::Younger(self.interval()?),
            "MODSEQ" => self.mod_seq()?,
            "EMAILID" => SearchKey::EmailId(self.object_id()?),
            "THREADID" => SearchKey::ThreadId(self.object_id()?),
            _ => return Err(Fault::Expected("a search key")),
        })
    }

    fn dated(&mut self, name: &str) -> Parsed<Option<SearchKey>> {
        let (make, when): (fn(When, Date) -> SearchKey, _) = match name {
            "BEFORE" => (SearchKey::Internal, When::Before),
            "ON" => (SearchKey::Internal, When::On),
            "SINCE" => (SearchKey::Internal, When::Since),
            "SENTBEFORE" => (SearchKey::Sent, When::Before),
            "SENTON" => (SearchKey::Sent, When::On),
            "SENTSINCE" => (SearchKey::Sent, When::Since),
            "SAVEDBEFORE" => (SearchKey::Saved, When::Before),
            "SAVEDON" => (SearchKey::Saved, When::On),
            "SAVEDSINCE" => (SearchKey::Saved, When::Since),
            _ => return Ok(None),
        };
        // `date = date-text / DQUOTE date-text DQUOTE`
        let text = self.text()?;
        Ok(Some(make(when, Date::parse(text.trim_start_matches(' ')).ok_or(Fault::Expected("a date"))?)))
    }

    /// `SP astring`, converted to UTF-8. Without a charset, text that is not UTF-8 is read as
    /// Windows-1252, because JavaMail sends Latin-1 even after it has enabled UTF8=ACCEPT.
    fn text(&mut self) -> Parsed<String> {
        self.cursor.space()?;
        let bytes = self.cursor.astring()?;
        let text = match self.charset {
            Some(charset) => charset.decode_without_bom_handling_and_without_replacement(&bytes),
            None => Some(estafette_mime::decode_unlabelled(&bytes)),
        };
        Ok(text.ok_or(Fault::Expected("text in the given charset"))?.into_owned())
    }

    /// No message has a keyword that cannot be stored.
    fn keyword(&mut self) -> Parsed<SearchKey> {
        let none = || SearchKey::Not(Box::new(SearchKey::All));
        Ok(Keyword::new(&self.text()?).map_or_else(none, SearchKey::Keyword))
    }

    fn number(&mut self) -> Parsed<u64> {
        self.cursor.space()?;
        self.cursor.maybe_quoted(Cursor::number64)
    }

    fn interval(&mut self) -> Parsed<u32> {
        self.cursor.space()?;
        self.cursor.maybe_quoted(Cursor::nz_number).map(|seconds| seconds.get())
    }

    /// `["/flags/…" SP ("all" / "priv" / "shared") SP] mod-sequence-valzer`
    fn mod_seq(&mut self) -> Parsed<SearchKey> {
        self.cursor.space()?;
        if self.cursor.peek() == Some(b'"') {
            self.cursor.string()?;
            self.cursor.space()?;
            let kind = self.cursor.atom("all, priv or shared")?;
            if !["all", "priv", "shared"].iter().any(|known| known.eq_ignore_ascii_case(kind)) {
                return Err(Fault::Expected("all, priv or shared"));
            }
            self.cursor.space()?;
        }
        self.cursor.mod_seq().map(SearchKey::ModSeq)
    }

    /// `objectid = 1*255(ALPHA / DIGIT / "_" / "-")` (RFC 8474)
    fn object_id(&mut self) -> Parsed<String> {
        let id = self.text()?;
        let valid = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-');
        let good = (1..=255).contains(&id.len()) && id.bytes().all(valid);
        if good { Ok(id) } else { Err(Fault::Expected("an object identifier")) }
    }
}

fn without_argument(name: &str) -> Option<SearchKey> {
    let not = |flag| SearchKey::Not(Box::new(SearchKey::Flag(flag)));
    Some(match name {
        "ALL" => SearchKey::All,
        "ANSWERED" => SearchKey::Flag(SearchFlag::Answered),
        "DELETED" => SearchKey::Flag(SearchFlag::Deleted),
        "DRAFT" => SearchKey::Flag(SearchFlag::Draft),
        "FLAGGED" => SearchKey::Flag(SearchFlag::Flagged),
        "SEEN" => SearchKey::Flag(SearchFlag::Seen),
        "UNANSWERED" => not(SearchFlag::Answered),
        "UNDELETED" => not(SearchFlag::Deleted),
        "UNDRAFT" => not(SearchFlag::Draft),
        "UNFLAGGED" => not(SearchFlag::Flagged),
        "UNSEEN" => not(SearchFlag::Seen),
        "NEW" => SearchKey::New,
        "OLD" => SearchKey::Old,
        "RECENT" => SearchKey::Recent,
        "SAVEDATESUPPORTED" => SearchKey::SaveDateSupported,
        _ => return None,
    })
}

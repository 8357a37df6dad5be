//! Search criteria that are independent of session state, and their evaluation on one message.
//!
//! A [`Criterion`] is a search key with its sets resolved to UIDs and its strings case-folded.
//! [`Criterion::matches`] reads only through [`SearchSubject`], which the backend implements. Cheap
//! criteria are evaluated first, so a body is read only when necessary.

use super::flags::{Flags, SystemFlags};
use super::operands;
use super::wire;
use crate::codec::date::{Date, DateTime};
use crate::codec::flag::Keyword;
use crate::codec::search::When;
pub use estafette_mime::Folded;
use estafette_mime::{Envelope, EnvelopeAddress};
use estafette_record::{Decode, Encode};
use estafette_types::{EmailId, ModSeq, ThreadId, Uid, UidSet};

/// A header that lists addresses and has its own search key.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum AddressField {
    /// `From`
    #[n(0)] From,
    /// `To`
    #[n(1)] To,
    /// `Cc`
    #[n(2)] Cc,
    /// `Bcc`
    #[n(3)] Bcc,
}

impl AddressField {
    /// The name of the header.
    pub fn name(self) -> &'static str {
        match self {
            AddressField::From => "From",
            AddressField::To => "To",
            AddressField::Cc => "Cc",
            AddressField::Bcc => "Bcc",
        }
    }

    /// Whether `text` occurs in the header as written, or in one of its addresses.
    fn contains<S: SearchSubject + ?Sized>(self, text: &Folded, of: &mut S) -> Result<bool, S::Error> {
        let list: fn(&Envelope) -> &[EnvelopeAddress] = match self {
            AddressField::From => |envelope| &envelope.from,
            AddressField::To => |envelope| &envelope.to,
            AddressField::Cc => |envelope| &envelope.cc,
            AddressField::Bcc => |envelope| &envelope.bcc,
        };
        if of.header(self.name(), &mut |value| text.is_in_header(value))? {
            return Ok(true);
        }
        // Normalizing changes only the punctuation, so most searches need not pay for it.
        Ok(text.as_str().contains(['<', '>', '@', '"'])
            && of
                .envelope(&mut |envelope| list(envelope).iter().any(|address| text.is_in_address(address)))?)
    }
}

/// A condition on a message.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Criterion {
    /// Matches every message.
    #[n(0)] Anything,
    /// Matches no message.
    #[n(1)] Never,
    /// All of the criteria match.
    #[n(2)] And(#[cbor(n(0), with = "operands")] Vec<Criterion>),
    /// At least one of the criteria matches.
    #[n(3)] Or(#[cbor(n(0), with = "operands")] Vec<Criterion>),
    /// The criterion does not match.
    #[n(4)] Not(
        #[cbor(n(0), encode_with = "operands::encode_one", decode_with = "operands::decode_one")]
        Box<Criterion>,
    ),
    /// The UID is in the set.
    #[n(5)] Uids(#[n(0)] UidSet),
    /// The message has all of these flags.
    #[n(6)] Flags(#[n(0)] SystemFlags),
    /// The message has this keyword, ignoring case.
    #[n(7)] Keyword(#[n(0)] Keyword),
    /// A header contains the text. An empty text tests whether the header exists.
    #[n(8)] Header {
        /// The field's name.
        #[n(0)] name: String,
        /// The text to find in the decoded value.
        #[cbor(n(1), with = "wire::folded")] text: Folded,
    },
    /// The header contains the text, or one of its addresses does when it is written as
    /// `Name <local@domain>` or `"Name" <local@domain>`.
    #[n(9)] Address(#[n(0)] AddressField, #[cbor(n(1), with = "wire::folded")] Folded),
    /// The decoded body contains the text.
    #[n(10)] Body(#[cbor(n(0), with = "wire::folded")] Folded),
    /// The headers or the decoded body contain the text.
    #[n(11)] Text(#[cbor(n(0), with = "wire::folded")] Folded),
    /// Compares the day of INTERNALDATE, in its own time zone.
    #[n(12)] Internal(#[n(0)] When, #[cbor(n(1), with = "wire::day")] Date),
    /// Compares the day in the Date header, ignoring time and zone.
    #[n(13)] Sent(#[n(0)] When, #[cbor(n(1), with = "wire::day")] Date),
    /// Compares the day of SAVEDATE, in UTC.
    #[n(14)] Saved(#[n(0)] When, #[cbor(n(1), with = "wire::day")] Date),
    /// The size exceeds this many bytes.
    #[n(15)] LargerThan(#[n(0)] u64),
    /// The size is below this many bytes.
    #[n(16)] SmallerThan(#[n(0)] u64),
    /// INTERNALDATE is at or before a time (OLDER and YOUNGER, RFC 5032).
    #[n(17)] At {
        /// The time in seconds since 1970-01-01 UTC.
        #[n(0)] unix_seconds: i64,
        /// Whether to match at or after the time instead.
        #[n(1)] or_later: bool,
    },
    /// Its MODSEQ is at least this.
    #[n(18)] ModSeqFrom(#[n(0)] ModSeq),
    /// Its EMAILID is this.
    #[n(19)] EmailId(#[n(0)] EmailId),
    /// Its THREADID is this.
    #[n(20)] ThreadId(#[n(0)] ThreadId),
}

/// How much of a message a criterion must read. Each level includes the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SearchDepth {
    /// The metadata: UID, flags, dates and size.
    Row,
    /// Its header.
    Header,
    /// Its body.
    Body,
}

/// A message to be matched. Each method is called only when it is needed.
pub trait SearchSubject {
    /// The error when the message cannot be read.
    type Error;
    /// UID
    fn uid(&self) -> Uid;
    /// FLAGS
    fn flags(&self) -> &Flags;
    /// MODSEQ
    fn modseq(&self) -> ModSeq;
    /// INTERNALDATE
    fn internal_date(&self) -> DateTime;
    /// SAVEDATE, in seconds since 1970-01-01 UTC.
    fn save_date(&self) -> Option<i64>;
    /// RFC822.SIZE in bytes.
    fn size_bytes(&self) -> u64;
    /// EMAILID
    fn email_id(&self) -> EmailId;
    /// THREADID
    fn thread_id(&self) -> ThreadId;
    /// The day in the Date header, in days since 1970-01-01; `None` if it is missing or invalid.
    ///
    /// # Errors
    /// Fails if the message cannot be read.
    fn sent_day(&mut self) -> Result<Option<i64>, Self::Error>;
    /// Passes each decoded value of the header `name` (ignoring case) to `found`, until that
    /// returns true. Returns whether it did.
    ///
    /// # Errors
    /// Fails if the message cannot be read.
    fn header(&mut self, name: &str, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Self::Error>;
    /// Passes the envelope to `found`, and returns its result.
    ///
    /// # Errors
    /// Fails if the message cannot be read.
    fn envelope(&mut self, found: &mut dyn FnMut(&Envelope) -> bool) -> Result<bool, Self::Error>;
    /// Passes each decoded header of the message and its parts to `found`, until that returns true.
    ///
    /// # Errors
    /// Fails if the message cannot be read.
    fn headers(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Self::Error>;
    /// Passes each decoded text part to `found`, until that returns true.
    ///
    /// # Errors
    /// Fails if the message cannot be read.
    fn body(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Self::Error>;
}

impl Criterion {
    /// Builds a conjunction, with the cheapest criteria first.
    pub fn all_of(mut criteria: Vec<Criterion>) -> Criterion {
        criteria.sort_by_key(Criterion::depth);
        Criterion::And(criteria)
    }

    /// Builds a disjunction, with the cheapest criteria first.
    pub fn any_of(mut criteria: Vec<Criterion>) -> Criterion {
        criteria.sort_by_key(Criterion::depth);
        Criterion::Or(criteria)
    }

    /// Returns the negation.
    pub fn negated(self) -> Criterion {
        match self {
            Criterion::Anything => Criterion::Never,
            Criterion::Never => Criterion::Anything,
            other => Criterion::Not(Box::new(other)),
        }
    }

    /// How much of a message may have to be read.
    pub fn depth(&self) -> SearchDepth {
        match self {
            Criterion::And(all) | Criterion::Or(all) => {
                all.iter().map(Criterion::depth).max().unwrap_or(SearchDepth::Row)
            }
            Criterion::Not(one) => one.depth(),
            Criterion::Header { .. } | Criterion::Address(..) | Criterion::Sent(..) => SearchDepth::Header,
            Criterion::Body(_) | Criterion::Text(_) => SearchDepth::Body,
            _ => SearchDepth::Row,
        }
    }

    /// The number of keys that need the header or the body.
    pub fn content_lookups(&self) -> usize {
        match self {
            Criterion::And(all) | Criterion::Or(all) => all.iter().map(Criterion::content_lookups).sum(),
            Criterion::Not(one) => one.content_lookups(),
            one => usize::from(one.depth() > SearchDepth::Row),
        }
    }

    /// Whether the message matches. The parser's nesting limit bounds the recursion.
    ///
    /// # Errors
    /// The subject's error if the message cannot be read.
    pub fn matches<S: SearchSubject + ?Sized>(&self, of: &mut S) -> Result<bool, S::Error> {
        Ok(match self {
            Criterion::Anything => true,
            Criterion::Never => false,
            Criterion::And(all) => {
                for one in all {
                    if !one.matches(of)? {
                        return Ok(false);
                    }
                }
                true
            }
            Criterion::Or(some) => {
                for one in some {
                    if one.matches(of)? {
                        return Ok(true);
                    }
                }
                false
            }
            Criterion::Not(one) => !one.matches(of)?,
            Criterion::Header { name, text } => of.header(name, &mut |value| text.is_in_header(value))?,
            Criterion::Address(field, text) => field.contains(text, of)?,
            Criterion::Sent(when, date) => of.sent_day()?.is_some_and(|day| when.holds(day, *date)),
            Criterion::Body(text) => of.body(&mut |part| text.is_in(part))?,
            Criterion::Text(text) => {
                of.headers(&mut |field| text.is_in_header(field))? || of.body(&mut |part| text.is_in(part))?
            }
            row => row.matches_row(of),
        })
    }

    /// Evaluates the criteria that need only metadata.
    fn matches_row<S: SearchSubject + ?Sized>(&self, of: &S) -> bool {
        match self {
            Criterion::Uids(uids) => uids.contains(of.uid()),
            Criterion::Flags(flags) => of.flags().system.has(*flags),
            Criterion::Keyword(keyword) => of.flags().keywords.contains(keyword),
            Criterion::Internal(when, date) => {
                when.holds(of.internal_date().date().days_since_epoch(), *date)
            }
            Criterion::Saved(when, date) => of
                .save_date()
                .is_some_and(|at| when.holds(DateTime::utc(at).date().days_since_epoch(), *date)),
            Criterion::LargerThan(bytes) => of.size_bytes() > *bytes,
            Criterion::SmallerThan(bytes) => of.size_bytes() < *bytes,
            Criterion::At { unix_seconds, or_later: false } => {
                of.internal_date().unix_seconds <= *unix_seconds
            }
            Criterion::At { unix_seconds, or_later: true } => {
                of.internal_date().unix_seconds >= *unix_seconds
            }
            Criterion::ModSeqFrom(modseq) => of.modseq() >= *modseq,
            Criterion::EmailId(id) => of.email_id() == *id,
            Criterion::ThreadId(id) => of.thread_id() == *id,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Mail {
        flags: Flags,
        subject: Option<&'static str>,
        body: &'static str,
        body_reads: u32,
    }

    impl SearchSubject for Mail {
        type Error = !;
        fn uid(&self) -> Uid {
            Uid::new(7).unwrap()
        }
        fn flags(&self) -> &Flags {
            &self.flags
        }
        fn modseq(&self) -> ModSeq {
            ModSeq(9)
        }
        fn internal_date(&self) -> DateTime {
            // 1 January 1970, 23:30 UTC, which is 2 January in its own zone.
            DateTime { unix_seconds: 84_600, zone_minutes: 60 }
        }
        fn save_date(&self) -> Option<i64> {
            Some(84_600)
        }
        fn size_bytes(&self) -> u64 {
            100
        }
        fn email_id(&self) -> EmailId {
            EmailId(3)
        }
        fn thread_id(&self) -> ThreadId {
            ThreadId(2)
        }
        fn sent_day(&mut self) -> Result<Option<i64>, !> {
            Ok(Some(-1))
        }
        fn header(&mut self, name: &str, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, !> {
            Ok(name.eq_ignore_ascii_case("subject") && self.subject.is_some_and(found))
        }
        fn envelope(&mut self, found: &mut dyn FnMut(&Envelope) -> bool) -> Result<bool, !> {
            Ok(found(&Envelope::default()))
        }
        fn headers(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, !> {
            Ok(self.subject.is_some_and(found))
        }
        fn body(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, !> {
            self.body_reads += 1;
            Ok(found(self.body))
        }
    }

    fn mail() -> Mail {
        let mut flags = Flags::system(SystemFlags::SEEN.with(SystemFlags::DRAFT));
        flags.add_keyword(Keyword::new("$Forwarded").unwrap());
        Mail { flags, subject: Some("Grüße aus KÖLN"), body: "Dear Sir,\r\nhello", body_reads: 0 }
    }

    fn holds(criterion: &Criterion) -> bool {
        criterion.matches(&mut mail()).unwrap()
    }

    fn header(text: &str) -> Criterion {
        Criterion::Header { name: "Subject".to_owned(), text: Folded::new(text) }
    }

    #[test]
    fn texts_match_without_case_and_form() {
        for text in ["", "GRÜSSE".replace("SS", "ß").as_str(), "köln", "ko\u{308}ln", "AUS"] {
            assert!(holds(&header(text)), "{text}");
        }
        assert!(!holds(&header("bonn")));
        assert!(!holds(&Criterion::Header { name: "Cc".to_owned(), text: Folded::new("") }));
        assert!(holds(&Criterion::Text(Folded::new("köln"))));
        assert!(holds(&Criterion::Text(Folded::new("HELLO"))));
        assert!(!holds(&Criterion::Body(Folded::new("köln"))));
    }

    #[test]
    fn metadata_criteria_match() {
        let day = |n| Date::from_days(n);
        let uids = UidSet::range(Uid::new(5).unwrap(), Uid::new(7).unwrap());
        let true_ones = [
            Criterion::Uids(uids),
            Criterion::Flags(SystemFlags::SEEN),
            Criterion::Keyword(Keyword::new("$forwarded").unwrap()),
            Criterion::Internal(When::On, day(1)),
            Criterion::Saved(When::On, day(0)),
            Criterion::Sent(When::Before, day(0)),
            Criterion::LargerThan(99),
            Criterion::SmallerThan(101),
            Criterion::At { unix_seconds: 84_600, or_later: true },
            Criterion::At { unix_seconds: 84_600, or_later: false },
            Criterion::ModSeqFrom(ModSeq(9)),
            Criterion::EmailId(EmailId(3)),
            Criterion::ThreadId(ThreadId(2)),
        ];
        let false_ones = [
            Criterion::Flags(SystemFlags::SEEN.with(SystemFlags::DELETED)),
            Criterion::Keyword(Keyword::new("$junk").unwrap()),
            Criterion::Internal(When::On, day(0)),
            Criterion::LargerThan(100),
            Criterion::ThreadId(ThreadId(3)),
            Criterion::SmallerThan(100),
            Criterion::ModSeqFrom(ModSeq(10)),
            Criterion::At { unix_seconds: 84_601, or_later: true },
        ];
        assert!(true_ones.iter().all(holds));
        assert!(!false_ones.iter().any(holds));
        assert!(holds(&Criterion::all_of(true_ones.to_vec())));
        assert!(!holds(&Criterion::any_of(false_ones.to_vec())));
        assert!(holds(&Criterion::any_of(false_ones.to_vec()).negated()));
    }

    #[test]
    fn a_body_is_read_last() {
        let both =
            Criterion::all_of(vec![Criterion::Body(Folded::new("hello")), Criterion::LargerThan(1000)]);
        let mut subject = mail();
        assert_eq!(both.matches(&mut subject), Ok(false));
        assert_eq!(subject.body_reads, 0);
        assert_eq!(both.depth(), SearchDepth::Body);
    }
}

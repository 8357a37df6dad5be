//! Sorts the matches of a query by properties other than `receivedAt` (RFC 8621 §4.4.2).

use super::has_keyword;
use super::query::Threads;
use crate::context::Context;
use crate::error::OrFail;
use estafette_jmap::email::{base_subject, keyword};
use estafette_jmap::{Comparator, Error, collation_key};
use estafette_mailbox::{AccountView, Email, Received};
use estafette_mailstore::{SortAddress, SortFields, SortKeys};

/// The most emails that are sorted in memory.
pub(super) const SORTED_MAX: usize = 200_000;
/// The memory for the keys of one query, in bytes.
const KEYS_MAX_BYTES: usize = 64 << 20;
/// The number of bytes of a name or subject that are compared.
const TEXT_MAX_BYTES: usize = 128;
/// The number of emails whose keys are read together.
const BATCH_EMAILS: usize = 4096;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Number(i64),
    Text(Box<str>),
}

fn text(text: &str) -> Key {
    let key = collation_key(text);
    Key::Text(key.get(..key.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or_default().into())
}

fn address(address: &SortAddress<'_>) -> Key {
    match (address.name, address.domain) {
        ("", "") => text(address.local),
        ("", domain) => text(&format!("{}@{domain}", address.local)),
        (name, _) => text(name),
    }
}

/// The key for a property of the header; `None` for other properties, and for a missing date.
fn of_header(property: &str, keys: &SortKeys<'_>) -> Option<Key> {
    match property {
        "sentAt" => keys.sent.map(|seconds| Key::Number(seconds.saturating_mul(1000))),
        "from" => Some(address(&keys.from)),
        "to" => Some(address(&keys.to)),
        "subject" => Some(text(base_subject(keys.subject))),
        _ => None,
    }
}

fn of_metadata(by: &Comparator, email: &Email, threads: &mut Threads<'_>) -> Result<Key, Error> {
    let word =
        || by.keyword.as_deref().and_then(keyword).ok_or_else(|| Error::argument("sort", "invalid keyword"));
    Ok(Key::Number(match by.property.as_str() {
        "size" => i64::try_from(email.size).unwrap_or(i64::MAX),
        "hasKeyword" => has_keyword(&email.flags, &word()?).into(),
        "someInThreadHaveKeyword" => threads.have(email.thread, &word()?).or_fail()?.0.into(),
        "allInThreadHaveKeyword" => threads.have(email.thread, &word()?).or_fail()?.1.into(),
        _ => email.received_ms,
    }))
}

/// Sorts `matches`. Equal ones keep their order.
pub(super) fn sorted(
    context: &Context,
    view: &AccountView,
    matches: &[Received],
    sort: &[Comparator],
) -> Result<Vec<Received>, Error> {
    let too_many =
        || Error::new("unsupportedSort", "too many emails match; narrow the filter, or sort by receivedAt");
    if matches.len() > SORTED_MAX {
        return Err(too_many());
    }
    let by = |property: &str| sort.iter().any(|one| one.property == property);
    let wanted = SortFields {
        date: by("sentAt"),
        subject: by("subject"),
        addresses: by("from") || by("to"),
        references: false,
    };
    let mut keyed = Vec::new();
    let mut threads = Threads::new(view);
    let mut room = KEYS_MAX_BYTES;
    for batch in matches.chunks(BATCH_EMAILS) {
        context.check_time()?;
        let emails = batch.iter().filter_map(|entry| view.email(entry.email).transpose());
        let emails = emails.collect::<Result<Vec<Email>, _>>().or_fail()?;
        let mut headers = Vec::new().into_iter();
        if wanted.date || wanted.subject || wanted.addresses {
            let blobs: Vec<_> = emails.iter().map(|email| (email.id, email.blob)).collect();
            let keys = |_, keys: &SortKeys<'_>| {
                sort.iter().map(|one| of_header(&one.property, keys)).collect::<Vec<_>>()
            };
            headers = context.mail().email_sort_keys(view, &blobs, wanted, keys).or_fail()?.into_iter();
        }
        for email in emails {
            let mut of_headers = headers.next().unwrap_or_default().into_iter();
            let mut keys = Vec::with_capacity(sort.len());
            for one in sort {
                let key =
                    of_headers.next().flatten().map_or_else(|| of_metadata(one, &email, &mut threads), Ok)?;
                let bytes = size_of::<Key>() + if let Key::Text(text) = &key { text.len() } else { 0 };
                room = room.checked_sub(bytes).ok_or_else(too_many)?;
                keys.push(key);
            }
            keyed.push((
                keys,
                Received { received_ms: email.received_ms, email: email.id, thread: email.thread },
            ));
        }
    }
    keyed.sort_by(|(a, _), (b, _)| Comparator::compare(sort, |index, _| a.get(index).cmp(&b.get(index))));
    Ok(keyed.into_iter().map(|(_, entry)| entry).collect())
}

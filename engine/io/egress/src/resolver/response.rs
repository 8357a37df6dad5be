//! Interprets a response: follows its aliases, and tells absence from failure (RFC 2308).

use super::Answer;
use hickory_proto::op::{Message, Query, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use std::time::Duration;

/// The most CNAME records that are followed.
const ALIASES_MAX: usize = 16;
/// The longest time for which records are cached, in seconds.
const TTL_MAX: u32 = 3600;
/// The longest time for which an absence is cached, in seconds.
const NEGATIVE_TTL_MAX: u32 = 300;

/// Returns a name in lower case and without its final dot. The root is the empty string.
pub(super) fn text(name: &Name) -> String {
    let text = name.to_ascii().to_ascii_lowercase();
    text.strip_suffix('.').unwrap_or(&text).to_owned()
}

/// Extracts the answer to `query`, or else the reason why the response has none.
pub(super) fn interpret(
    query: &Query,
    response: &Message,
    is_trusted: bool,
) -> Result<Answer<RData>, String> {
    let header = &response.metadata;
    match header.response_code {
        ResponseCode::NoError | ResponseCode::NXDomain => {}
        ResponseCode::ServFail => return Err("SERVFAIL".to_owned()),
        ResponseCode::Refused => return Err("REFUSED".to_owned()),
        other => return Err(other.to_string()),
    }
    let (name, alias_ttl) = follow_aliases(query, &response.answers)?;
    let is_wanted = |record: &&Record| record.name == *name && record.record_type() == query.query_type;
    let records: Vec<&Record> = response.answers.iter().filter(is_wanted).collect();
    // A referral says nothing about the name, and must not pass for an absence.
    if records.is_empty() && !header.recursion_available && !header.authoritative {
        return Err("the server does not offer recursion".to_owned());
    }
    let ttl = records.iter().map(|record| record.ttl).min().unwrap_or_else(|| negative_ttl(response));
    Ok(Answer {
        records: records.iter().map(|record| record.data.clone()).collect(),
        secure: is_trusted && header.authentic_data,
        exists: header.response_code == ResponseCode::NoError,
        name: text(name),
        ttl: Duration::from_secs(ttl.min(alias_ttl).into()),
    })
}

/// Returns the end of the CNAME chain, and the lowest TTL on the way.
fn follow_aliases<'a>(query: &'a Query, answers: &'a [Record]) -> Result<(&'a Name, u32), String> {
    let mut name = &query.name;
    let mut ttl = TTL_MAX;
    for _ in 0..=ALIASES_MAX {
        let alias = answers.iter().find_map(|record| match &record.data {
            RData::CNAME(target) if record.name == *name => Some((&target.0, record.ttl)),
            _ => None,
        });
        match alias.filter(|_| query.query_type != RecordType::CNAME) {
            Some((target, alias_ttl)) => {
                name = target;
                ttl = ttl.min(alias_ttl);
            }
            None => return Ok((name, ttl)),
        }
    }
    Err("too many CNAME records".to_owned())
}

/// An absence without an SOA record is not cached (RFC 2308 §5).
fn negative_ttl(response: &Message) -> u32 {
    let of_soa = response.authorities.iter().find_map(|record| match &record.data {
        RData::SOA(soa) => Some(record.ttl.min(soa.minimum)),
        _ => None,
    });
    of_soa.unwrap_or(0).min(NEGATIVE_TTL_MAX)
}

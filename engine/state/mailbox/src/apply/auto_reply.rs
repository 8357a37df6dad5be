//! Rate limiting of auto-replies (RFC 3834). Each responder has one row, which lists the addresses
//! that it has replied to.
//!
//! The state machine decides whether a reply is due, so two messages that arrive at the same time
//! on different nodes cause only one reply.

use super::{Abort, Applier};
use crate::codec::{Reader, Writer};
use crate::command::{AUTO_REPLY_ADDRESSES_MAX, AutoReplyKey, AutoReplyLimits, Refusal, Response};
use crate::key::Kind;
use crate::read;

const DAY_MS: u64 = 24 * 3600 * 1000;
/// The maximum size of a row. It must fit into one shard move batch.
const ROW_MAX_BYTES: usize = 256 * 1024;

/// The auto-reply history of one address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct History {
    /// The hash of the address.
    to: [u8; 16],
    /// The ID of the latest reply, which makes a retry idempotent.
    last: [u8; 16],
    /// The times of the replies within the last day, and always of the latest one, in ms since
    /// 1970.
    times_ms: Vec<u64>,
}

impl History {
    /// An upper bound of the encoded size.
    fn bytes(&self) -> usize {
        /// Two 16-byte hashes and the number of timestamps.
        const HEAD_MAX_BYTES: usize = 40;
        /// A 64-bit number in LEB128.
        const TIME_MAX_BYTES: usize = 10;
        HEAD_MAX_BYTES + TIME_MAX_BYTES * self.times_ms.len()
    }

    fn last_ms(&self) -> u64 {
        self.times_ms.last().copied().unwrap_or(0)
    }
}

/// Encodes a row. The address that got the latest reply comes last.
pub(crate) fn encode(all: &[History]) -> Vec<u8> {
    let row = all.iter().fold(Writer::new(1), |row, one| {
        let row = row.raw(&one.to).raw(&one.last).number(one.times_ms.len() as u64);
        one.times_ms.iter().fold(row, |row, time_ms| row.number(*time_ms))
    });
    row.done()
}

pub(crate) fn decode(bytes: &[u8]) -> Option<Vec<History>> {
    let mut reader = Reader::new(bytes, 1)?;
    let mut all = Vec::new();
    while let Some(to) = reader.raw(16) {
        let to = to.try_into().ok()?;
        let last = reader.raw(16)?.try_into().ok()?;
        let mut times_ms = Vec::new();
        for _ in 0..reader.number()? {
            times_ms.push(reader.number()?);
        }
        all.push(History { to, last, times_ms });
    }
    reader.end(all)
}

impl Applier<'_> {
    /// Records an auto-reply to an address, unless that exceeds the limits.
    pub(super) fn auto_reply(
        &mut self,
        name: &AutoReplyKey,
        limits: &AutoReplyLimits,
    ) -> Result<Response, Abort> {
        let key = self.at.key(Kind::AutoReply, &name.by);
        let mut all = read::row(&*self.tx, Kind::AutoReply, key.clone(), decode)?.unwrap_or_default();
        let now_ms = self.context.time_ms;
        let is_known = |one: &History| one.to == name.to;
        let place = all.iter().position(is_known);
        let mut one = match place {
            Some(place) => all.remove(place),
            None => History { to: name.to, last: [0; 16], times_ms: Vec::new() },
        };
        if one.last == name.reply_id {
            return Ok(Response::Done);
        }
        let is_soon = place.is_some() && now_ms < one.last_ms().saturating_add(limits.interval_ms);
        one.times_ms.retain(|time_ms| now_ms < time_ms.saturating_add(DAY_MS));
        if is_soon || one.times_ms.len() as u64 >= u64::from(limits.per_day) {
            return Err(Refusal::AutoReplyLimit.into());
        }
        one.times_ms.push(now_ms);
        one.last = name.reply_id;
        // Drop the addresses whose limits have expired.
        let kept_ms = limits.interval_ms.max(DAY_MS);
        all.retain(|other| now_ms < other.last_ms().saturating_add(kept_ms));
        let most = usize::try_from(limits.remembered.clamp(1, AUTO_REPLY_ADDRESSES_MAX)).unwrap_or(1);
        let over = (all.len() + 1).saturating_sub(most);
        all.drain(..over);
        all.push(one);
        while all.len() > 1 && all.iter().map(History::bytes).sum::<usize>() > ROW_MAX_BYTES {
            all.remove(0);
        }
        self.put(key, encode(&all));
        Ok(Response::Done)
    }
}

#[cfg(test)]
mod tests {
    use crate::command::{Action, AutoReplyKey, AutoReplyLimits, Command, Context, Refusal, Response};
    use estafette_storage::{Settings, Store};
    use estafette_types::{AccountId, ShardId};

    const MINUTE_MS: u64 = 60_000;

    #[test]
    fn auto_replies_are_rate_limited_per_address() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let mut tx = store.transaction();
        let limits = AutoReplyLimits { per_day: 3, interval_ms: 10 * MINUTE_MS, remembered: 2 };
        let mut ask = |minute: u64, to: u8, answer: u8| {
            let name = AutoReplyKey { by: [1; 16], to: [to; 16], reply_id: [answer; 16] };
            let context = Context {
                shard: ShardId(1),
                time_ms: 1_790_000_000_000 + minute * MINUTE_MS,
                time_in_doubt: false,
            };
            let command = Command::new(AccountId(7), Action::AutoReply { name, limits });
            crate::apply(&context, &command, &mut tx, &mut Vec::new()).unwrap()
        };
        let enough = Response::Refused(Refusal::AutoReplyLimit);
        assert_eq!(ask(0, 1, 1), Response::Done);
        assert_eq!(ask(0, 1, 1), Response::Done, "the same answer once more");
        assert_eq!(ask(9, 1, 2), enough, "too soon");
        assert_eq!(ask(9, 2, 3), Response::Done, "somebody else");
        assert_eq!(ask(10, 1, 4), Response::Done);
        assert_eq!(ask(20, 1, 5), Response::Done);
        assert_eq!(ask(60, 1, 6), enough, "three in a day");
        assert_eq!(ask(24 * 60, 1, 7), Response::Done, "the first was a day ago");
        assert_eq!(ask(24 * 60 + 1, 1, 8), enough);
        assert_eq!((ask(24 * 60 + 1, 2, 9), ask(24 * 60 + 1, 3, 10)), (Response::Done, Response::Done));
        assert_eq!(ask(24 * 60 + 2, 1, 11), Response::Done, "two are remembered");
    }
}

//! A read-only IMAP client that needs nothing beyond RFC 3501.

mod connection;
pub(crate) mod response;

pub(crate) use connection::Client;

use crate::Error;
use bytes::Bytes;
use connection::quote;
use estafette_imap::codec::{date::DateTime, utf7};
use estafette_mailbox::{Flags, KEYWORDS_MAX, MAILBOXES_MAX, MailboxName, SUBSCRIPTIONS_MAX, SpecialUse};
use estafette_mailfile::names;
use estafette_types::{Uid, UidValidity};
use response::{Response, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The most messages that are listed at once.
pub(crate) const WINDOW_MAX: u32 = 1024;
/// The longest name of a folder, in bytes as the server sends it.
const NAME_MAX_BYTES: usize = 2048;
/// The maximum total size of a message's keywords. They are stored again for later passes, outside the quota.
const KEYWORDS_MAX_BYTES: usize = 2048;
/// The amount by which the messages of a batch may exceed the size limit of one.
const BATCH_MORE_BYTES: u64 = 16 << 20;

/// The counters of a folder.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Status {
    pub(crate) messages: u32,
    pub(crate) uid_validity: UidValidity,
    pub(crate) uid_next: Uid,
}

/// A folder in the personal namespace.
#[derive(Debug)]
pub(crate) struct Folder {
    /// The name as the server sends it.
    pub(crate) raw: Bytes,
    /// The name for people, even if it is no valid mailbox name.
    pub(crate) shown: String,
    /// The mailbox and the counters, or the reason why the folder cannot be copied.
    pub(crate) state: Result<(MailboxName, Status), String>,
    pub(crate) special_use: Option<SpecialUse>,
    pub(crate) subscribed: bool,
}

/// A message without its content.
#[derive(Debug)]
pub(crate) struct Listed {
    pub(crate) uid: Uid,
    pub(crate) flags: Flags,
    pub(crate) size: u64,
}

/// A `LIST` or `LSUB` response.
struct Name {
    raw: Bytes,
    separator: Option<char>,
    is_selectable: bool,
    special_use: Option<SpecialUse>,
}

/// The values of an untagged response after its name, if it has that name.
fn data<'a>(response: &'a Response, name: &str) -> Option<&'a [Value]> {
    let Response::Data(values) = response else { return None };
    values.split_first().filter(|(first, _)| first.is(name)).map(|(_, rest)| rest)
}

/// The UID and the items of a `FETCH` response.
fn fetched(response: &Response) -> Option<(Uid, &Value)> {
    let Response::Data(values) = response else { return None };
    let items = values.get(2).filter(|_| values.get(1).is_some_and(|name| name.is("FETCH")))?;
    Some((Uid::new(items.number("UID")?)?, items))
}

/// The flags of a message. `\Recent`, unknown system flags, and keywords beyond the limits are left out.
fn flags_of(names: &[Value]) -> Flags {
    let (mut flags, mut bytes) = (Flags::default(), 0);
    for name in names.iter().filter_map(Value::text) {
        bytes += name.len();
        if name.starts_with('\\') || (bytes <= KEYWORDS_MAX_BYTES && flags.keywords.len() < KEYWORDS_MAX) {
            flags.add(name).unwrap_or_default();
        }
    }
    flags
}

impl Name {
    fn of(values: &[Value]) -> Option<Name> {
        let [attributes, separator, name, ..] = values else { return None };
        let has = |attribute: &str| attributes.items().iter().any(|one| one.is(attribute));
        let separator = separator.text().filter(|_| !separator.is("NIL"));
        Some(Name {
            raw: Bytes::copy_from_slice(name.bytes().filter(|name| name.len() <= NAME_MAX_BYTES)?),
            separator: separator.and_then(|text| text.chars().next()),
            is_selectable: !has("\\Noselect") && !has("\\NonExistent"),
            special_use: SpecialUse::ALL.into_iter().find(|one| has(one.attribute())),
        })
    }

    /// The name with `/` between its levels, and without the prefix of the personal namespace.
    fn path(&self, prefix: &[u8]) -> String {
        let raw = self.raw.strip_prefix(prefix).filter(|rest| !rest.is_empty()).unwrap_or(&self.raw);
        let text = utf7::decode(raw).unwrap_or_else(|| String::from_utf8_lossy(raw).into_owned());
        let levels = text.split(|c| Some(c) == self.separator).map(|level| level.replace('/', "_"));
        levels.collect::<Vec<_>>().join("/")
    }
}

impl Client {
    async fn names(&mut self, command: &'static str, max: usize) -> Result<Vec<Name>, Error> {
        let mut names = Vec::new();
        self.run(format!("{command} \"\" \"*\"").as_bytes(), |response| {
            let Some(values) = data(&response, command) else { return Ok(()) };
            names.push(Name::of(values).ok_or(Error::Protocol("a malformed folder name"))?);
            if names.len() > max { Err(Error::Protocol("too many folders")) } else { Ok(()) }
        })
        .await?;
        Ok(names)
    }

    /// The prefix of the first personal namespace, and the prefixes of the others (RFC 2342).
    async fn namespaces(&mut self) -> Result<(Bytes, Vec<Bytes>), Error> {
        let mut found = (Bytes::new(), Vec::new());
        let prefix = |namespace: &Value| namespace.items().first()?.bytes().cloned();
        let asked = self.run(b"NAMESPACE", |response| {
            if let Some([personal, others @ ..]) = data(&response, "NAMESPACE") {
                let others = others.iter().flat_map(Value::items).filter_map(prefix);
                let personal = personal.items().first().and_then(prefix).unwrap_or_default();
                found = (personal, others.filter(|prefix| !prefix.is_empty()).collect());
            }
            Ok(())
        });
        match asked.await {
            Ok(()) | Err(Error::Rejected(_)) => Ok(found),
            Err(error) => Err(error),
        }
    }

    /// Lists the user's own folders, INBOX first and parents before their children.
    pub(crate) async fn folders(&mut self) -> Result<Vec<Folder>, Error> {
        let (prefix, foreign) = self.namespaces().await?;
        let subscribed = match self.names("LSUB", SUBSCRIPTIONS_MAX).await {
            // IMAP4rev2 has no LSUB.
            Err(Error::Rejected(_)) => None,
            names => Some(names?.into_iter().map(|name| name.raw).collect::<BTreeSet<_>>()),
        };
        let mut folders = Vec::new();
        for name in self.names("LIST", MAILBOXES_MAX as usize).await? {
            if !name.is_selectable || foreign.iter().any(|prefix| name.raw.starts_with(prefix)) {
                continue;
            }
            let path = name.path(&prefix);
            let state = match MailboxName::parse(&path) {
                Ok(mailbox) => match self.status(&name.raw).await {
                    Ok(status) => Ok((mailbox, status)),
                    Err(error @ Error::Rejected(_)) => Err(error.to_string()),
                    Err(error) => return Err(error),
                },
                Err(error) => Err(format!("{error}; rename the folder on the old server")),
            };
            let is_inbox = name.raw.eq_ignore_ascii_case(b"INBOX");
            let subscribed = is_inbox || subscribed.as_ref().is_none_or(|all| all.contains(&name.raw));
            let shown = path.replace(char::is_control, "?");
            folders.push(Folder { raw: name.raw, shown, state, special_use: name.special_use, subscribed });
        }
        folders
            .sort_by_cached_key(|folder| (!folder.raw.eq_ignore_ascii_case(b"INBOX"), folder.shown.clone()));
        let all: BTreeSet<String> = folders.iter().map(|folder| folder.shown.clone()).collect();
        for folder in &mut folders {
            let customary = names::special_name(&folder.shown);
            let named = SpecialUse::ALL.into_iter().find(|one| Some(one.default_name()) == customary);
            // A folder with the default name has the first claim.
            folder.special_use = folder.special_use.or(named).filter(|special_use| {
                special_use.default_name() == folder.shown || !all.contains(special_use.default_name())
            });
        }
        Ok(folders)
    }

    async fn status(&mut self, raw: &[u8]) -> Result<Status, Error> {
        if raw.iter().any(u8::is_ascii_control) {
            return Err(Error::Rejected("a folder name with a control character".into()));
        }
        let mut status = None;
        let command = [b"STATUS ", &quote(raw)[..], b" (MESSAGES UIDNEXT UIDVALIDITY)"].concat();
        self.run(&command, |response| {
            if let Some([_, items]) = data(&response, "STATUS")
                && let Some(((messages, validity), next)) =
                    items.number("MESSAGES").zip(items.number("UIDVALIDITY")).zip(items.number("UIDNEXT"))
            {
                status = Some(Status { messages, uid_validity: UidValidity(validity), uid_next: Uid(next) });
            }
            Ok(())
        })
        .await?;
        status.ok_or_else(|| Error::Rejected("a status without UIDVALIDITY or UIDNEXT".into()))
    }

    /// Opens a folder for reading. Old servers report UIDNEXT only in `STATUS`, so that comes first.
    pub(crate) async fn examine(&mut self, raw: &[u8]) -> Result<Status, Error> {
        let mut status = self.status(raw).await?;
        self.run(&[b"EXAMINE ", &quote(raw)[..]].concat(), |response| {
            match &response {
                Response::Status { text, .. } => {
                    let code = |name| text.strip_prefix(name)?.split(']').next()?.parse().ok();
                    status.uid_validity = code("[UIDVALIDITY ").map_or(status.uid_validity, UidValidity);
                    status.uid_next = code("[UIDNEXT ").map_or(status.uid_next, Uid);
                }
                Response::Data(values) if values.get(1).is_some_and(|name| name.is("EXISTS")) => {
                    let count = values.first().and_then(Value::text).and_then(|text| text.parse().ok());
                    status.messages = count.unwrap_or(status.messages);
                }
                _ => {}
            }
            Ok(())
        })
        .await?;
        Ok(status)
    }

    /// Lists the lowest [`WINDOW_MAX`] messages with UIDs from `from` to `to`, in ascending order.
    pub(crate) async fn list(&mut self, from: u32, to: u32) -> Result<Vec<Listed>, Error> {
        let mut found = BTreeMap::<Uid, Listed>::new();
        self.run(format!("UID FETCH {from}:{to} (UID FLAGS RFC822.SIZE)").as_bytes(), |response| {
            if let Some((uid, items)) =
                fetched(&response).filter(|(uid, _)| (from..=to).contains(&uid.value()))
                && let Some(names) = items.get("FLAGS")
            {
                let flags = flags_of(names.items());
                let size = items.number("RFC822.SIZE").or(found.get(&uid).map(|known| known.size));
                found.insert(uid, Listed { uid, flags, size: size.unwrap_or(0) });
                if found.len() > WINDOW_MAX as usize {
                    found.pop_last();
                }
            }
            Ok(())
        })
        .await?;
        Ok(found.into_values().collect())
    }

    /// Fetches the dates and contents of messages. Those that the server cannot send are left out.
    pub(crate) async fn fetch(&mut self, uids: &[Uid]) -> Result<BTreeMap<Uid, (Option<i64>, Bytes)>, Error> {
        let (mut found, mut room) =
            (BTreeMap::new(), self.literals_max_bytes.saturating_add(BATCH_MORE_BYTES));
        let mut sets = vec![uids.to_vec()];
        while let Some(set) = sets.pop() {
            let text: Vec<String> = set.iter().map(Uid::to_string).collect();
            let command = format!("UID FETCH {} (UID INTERNALDATE BODY.PEEK[])", text.join(","));
            let outcome = self.run(command.as_bytes(), |response| {
                if let Some((uid, items)) = fetched(&response).filter(|(uid, _)| set.contains(uid))
                    && let Some(Value::Text(body)) = items.get("BODY[]")
                    && !body.is_empty()
                {
                    let excess = Error::Protocol("messages that are far larger than it has announced");
                    room = room.checked_sub(body.len() as u64).ok_or(excess)?;
                    let date = items.get("INTERNALDATE").and_then(Value::text).and_then(DateTime::parse);
                    // A slice would keep the whole response alive, whatever else the server has put in it.
                    let body = Bytes::copy_from_slice(body);
                    found.insert(uid, (date.map(|date| date.unix_seconds.saturating_mul(1000)), body));
                }
                Ok(())
            });
            match outcome.await {
                // One unreadable message can make a server give up the whole command.
                Err(Error::Rejected(_)) if set.len() > 1 => {
                    sets.extend(set.iter().filter(|uid| !found.contains_key(*uid)).map(|uid| vec![*uid]));
                }
                Ok(()) | Err(Error::Rejected(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mailbox::SystemFlags;

    #[test]
    fn many_keywords_are_cut_off_and_displace_no_system_flag() {
        for (width, kept) in [(4, KEYWORDS_MAX), (64, KEYWORDS_MAX_BYTES / 64)] {
            let names = (0..200).map(|number| format!("{number:0width$}"));
            let names = names.chain(["\\Recent".into(), "\\Seen".into()]);
            let flags = flags_of(&names.map(|name| Value::Atom(name.into())).collect::<Vec<_>>());
            assert_eq!((flags.system, flags.keywords.len()), (SystemFlags::SEEN, kept));
        }
    }
}

//! The mutable properties of an email: `keywords` and `mailboxIds` (RFC 8621 §4.1.1).

use crate::patch::{check_prefixes, unescape};
use crate::{CreatedIds, Error, Fields, Id, Object};
use estafette_types::{Keyword, MailboxId};
use serde_json::Value;

/// Parses a keyword, in lower case.
pub fn keyword(text: &str) -> Option<Keyword> {
    Keyword::parse(&text.to_ascii_lowercase()).ok()
}

fn mailbox(text: &str, created: &CreatedIds) -> Option<MailboxId> {
    u32::try_from(created.number(Id::Mailbox, text)?).ok().map(MailboxId)
}

type Member<'a, T> = &'a dyn Fn(&str) -> Option<T>;

/// Reads a set in the form `{"member": true}`.
fn members<T>(property: &str, value: Value, member: Member<'_, T>) -> Result<Vec<T>, Error> {
    let read = |(name, value): (String, Value)| {
        let invalid = || Error::property(property, format!("{name} is invalid, or its value is not true"));
        member(&name).filter(|_| value == true).ok_or_else(invalid)
    };
    match value {
        Value::Null => Ok(Vec::new()),
        Value::Object(set) => set.into_iter().map(read).collect(),
        _ => Err(Error::property(property, "expected an object")),
    }
}

/// The metadata of an email that is created or imported.
#[derive(Debug)]
pub struct Placement {
    /// At least one mailbox.
    pub mailboxes: Vec<MailboxId>,
    /// The keywords.
    pub keywords: Vec<Keyword>,
    /// `receivedAt`, in ms since 1970.
    pub received_ms: Option<i64>,
}

impl Placement {
    /// Reads `mailboxIds`, `keywords` and `receivedAt`.
    ///
    /// # Errors
    /// `invalidProperties`.
    pub fn parse(fields: &mut Fields, created: &CreatedIds) -> Result<Placement, Error> {
        let mailboxes = members("mailboxIds", fields.or_default("mailboxIds")?, &|id| mailbox(id, created))?;
        if mailboxes.is_empty() {
            return Err(Error::property("mailboxIds", "an email must be in at least one mailbox"));
        }
        let keywords = members("keywords", fields.or_default("keywords")?, &keyword)?;
        Ok(Placement { mailboxes, keywords, received_ms: fields.date("receivedAt")? })
    }
}

/// A change of a set: `clear` empties it, and then `remove` and `add` apply.
#[derive(Debug, PartialEq, Eq)]
pub struct SetPatch<T> {
    /// Whether the present members are dropped.
    pub clear: bool,
    /// The members to add.
    pub add: Vec<T>,
    /// The members to remove.
    pub remove: Vec<T>,
}

impl<T> SetPatch<T> {
    /// Moves the paths of one property out of a patch.
    fn take(patch: &mut Object, property: &str, member: Member<'_, T>) -> Result<SetPatch<T>, Error> {
        if let Some(value) = patch.remove(property) {
            return Ok(SetPatch { clear: true, add: members(property, value, member)?, remove: Vec::new() });
        }
        let mut set = SetPatch { clear: false, add: Vec::new(), remove: Vec::new() };
        for (path, value) in std::mem::take(patch) {
            let Some(token) = path.strip_prefix(property).and_then(|rest| rest.strip_prefix('/')) else {
                patch.insert(path, value);
                continue;
            };
            if token.contains('/') {
                return Err(Error::new("invalidPatch", format!("{path}: the parent is not an object")));
            }
            match (member(&unescape(token)), value) {
                (Some(member), Value::Bool(true)) => set.add.push(member),
                (member, Value::Null) => set.remove.extend(member),
                _ => {
                    return Err(Error::property(
                        property,
                        format!("{token} is invalid, or is not true or null"),
                    ));
                }
            }
        }
        Ok(set)
    }
}

/// A patch of an email. It is kept as additions and removals, so that it does not undo a concurrent
/// change of other members.
#[derive(Debug)]
pub struct Update {
    /// The change of `keywords`.
    pub keywords: SetPatch<Keyword>,
    /// The change of `mailboxIds`.
    pub mailboxes: SetPatch<MailboxId>,
    /// The rest of the patch, which is valid only if it changes nothing.
    pub immutable: Object,
}

impl Update {
    /// Parses a patch.
    ///
    /// # Errors
    /// `invalidPatch` or `invalidProperties`.
    pub fn parse(mut patch: Object, created: &CreatedIds) -> Result<Update, Error> {
        check_prefixes(&patch)?;
        let keywords = SetPatch::take(&mut patch, "keywords", &keyword)?;
        let mailboxes = SetPatch::take(&mut patch, "mailboxIds", &|id| mailbox(id, created))?;
        Ok(Update { keywords, mailboxes, immutable: patch })
    }
}

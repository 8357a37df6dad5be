//! The requests of the in-memory backend that serve extensions.

use super::backend::{Backend, Kept, Mail, validity};
use super::uid;
use crate::codec::acl::AclAction;
use crate::codec::command::Mailbox;
use crate::codec::date::DateTime;
use crate::codec::order::Order;
use crate::codec::url::MessageUrl;
use crate::session::order::{FirstAddress, OrderKeys, Summary};
use crate::session::request::{Failure, ModSeqScope, NewMessage, NewPart};
use crate::session::{Excerpt, Request, Response};
use bytes::Bytes;
use estafette_mime::{EnvelopeAddress, date, decode_words, field_values};
use estafette_types::{MailboxId, ModSeq, Rights, Uid, UidSet};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

const VALUE_MAX_BYTES: u32 = 100;
const ENTRIES_MAX: usize = 5;

impl Backend {
    pub(super) fn respond_extension(&mut self, request: Request) -> Response {
        match request {
            Request::Unauthenticate | Request::Unwatch => Response::Done,
            Request::Watch => self.watch(),
            Request::Events { also, .. } => self.events(also),
            Request::Peek { name } => self.select(&name, true, false),
            Request::AppendAll { name, messages, replaces, limit_bytes } => {
                self.append_all(name.as_str(), messages, replaces, limit_bytes)
            }
            Request::Metadata { name } => match self.entries(name.as_ref()) {
                Some(entries) => Response::Metadata(entries.clone().into_iter().collect()),
                None => Response::Failed(Failure::NonExistent),
            },
            Request::Acl { name, action } => self.acl(&name, action),
            Request::SetMetadata { name, entries } => self.set_metadata(name.as_ref(), entries),
            Request::Arrange { mailbox, among, criterion, order, with_modseq } => {
                let modseq_scope = if with_modseq { ModSeqScope::All } else { ModSeqScope::None };
                let found =
                    self.respond_selected(Request::Search { mailbox, among, criterion, modseq_scope });
                let Response::Found { uids, found_modseq, modseq, .. } = found else { return found };
                let mails = &self.by_id(mailbox).mails;
                let summaries = uids.iter().map(|of| summary(&order, of, &mails[&of.value()])).collect();
                Response::Arranged { messages: order.arrange(summaries), found_modseq, modseq }
            }
            Request::Resync { mailbox, among, since } => {
                let Some(folder) = self.folders.values().find(|folder| folder.id == mailbox.0) else {
                    return Response::Failed(Failure::MailboxGone);
                };
                let is_new = |of: &Uid| folder.mails.get(&of.value()).is_some_and(|mail| mail.modseq > since);
                let not_vanished: UidSet =
                    folder.mails.keys().copied().chain([folder.next]).map(uid).collect();
                Response::Resynced {
                    vanished: UidSet::range(Uid::MIN, uid(folder.next)).difference(&not_vanished),
                    changed: among.iter().filter(is_new).collect(),
                    modseq: ModSeq(folder.modseq),
                }
            }
            other => self.respond_selected(other),
        }
    }

    fn acl(&mut self, name: &Mailbox, action: AclAction) -> Response {
        let Some(folder) = self.folders.get_mut(name.as_str()) else {
            return Response::Failed(Failure::NonExistent);
        };
        match action {
            AclAction::Set(identifier, edit) => {
                let rights = folder.acl.entry(identifier).or_default();
                *rights = edit.apply(*rights);
                Response::Done
            }
            AclAction::Delete(identifier) => match folder.acl.remove(&identifier) {
                Some(_) => Response::Done,
                None => Response::Failed(Failure::UnknownIdentifier),
            },
            AclAction::Get => Response::Acl(folder.acl.clone().into_iter().collect()),
            AclAction::ListRights(identifier) if identifier == "user" => Response::Rights(Rights::ALL),
            AclAction::ListRights(_) => Response::Rights(Rights::NONE),
            AclAction::MyRights => Response::Rights(folder.share.map_or(Rights::ALL, |share| share.rights)),
        }
    }

    fn entries(&mut self, name: Option<&Mailbox>) -> Option<&mut BTreeMap<String, Vec<u8>>> {
        match name {
            Some(name) => self.folders.get_mut(name.as_str()).map(|folder| &mut folder.metadata),
            None => Some(&mut self.metadata),
        }
    }

    fn set_metadata(&mut self, name: Option<&Mailbox>, entries: Vec<(String, Option<Vec<u8>>)>) -> Response {
        let Some(stored) = self.entries(name) else { return Response::Failed(Failure::NonExistent) };
        let mut new = stored.clone();
        for (entry, value) in entries {
            match value {
                Some(value) if value.len() > VALUE_MAX_BYTES as usize => {
                    return Response::Failed(Failure::ValueTooLarge { max_bytes: VALUE_MAX_BYTES });
                }
                Some(value) => new.insert(entry, value),
                None => new.remove(&entry),
            };
        }
        if new.len() > ENTRIES_MAX {
            return Response::Failed(Failure::TooManyEntries);
        }
        *stored = new;
        Response::Done
    }

    fn append_all(
        &mut self,
        name: &str,
        messages: Vec<NewMessage>,
        replaces: Option<(MailboxId, Uid)>,
        limit_bytes: u64,
    ) -> Response {
        if !self.folders.contains_key(name) {
            return Response::Failed(Failure::NonExistent);
        }
        let mut composed = Vec::new();
        let mut total_bytes = 0;
        for NewMessage { flags, date, parts, .. } in messages {
            let mut content = Vec::new();
            for part in parts {
                let piece = match part {
                    NewPart::Text { spool_handle, body, .. } => {
                        let spooled = spool_handle.map(|handle| handle.open::<Kept>().unwrap().text);
                        [spooled.unwrap_or_default(), body.concat()].concat().into()
                    }
                    NewPart::Url { text, url } => match self.resolve(&url) {
                        Some(piece) => piece,
                        None => return Response::BadUrl(text),
                    },
                };
                total_bytes += piece.len() as u64;
                if total_bytes > limit_bytes {
                    return Response::Failed(Failure::TooBig);
                }
                content.extend_from_slice(&piece);
            }
            composed.push((flags, date.unwrap_or(DateTime::utc(2_000_000)), Bytes::from(content)));
        }
        if let Some((mailbox, old)) = replaces {
            let Some(folder) = self.folders.values_mut().find(|folder| folder.id == mailbox.0) else {
                return Response::Failed(Failure::MailboxGone);
            };
            if folder.mails.remove(&old.value()).is_none() {
                return Response::Failed(Failure::ExpungeIssued);
            }
            folder.modseq += 1;
        }
        let uids: UidSet =
            composed.into_iter().map(|(flags, date, body)| self.add(name, flags, date, body)).collect();
        Response::AppendedAll { uid_validity: validity(self.folder(name).id), uids }
    }

    fn resolve(&self, url: &MessageUrl) -> Option<Bytes> {
        let folder = self.folders.get(url.mailbox.as_str())?;
        let is_current = url.uid_validity.is_none_or(|wanted| wanted == validity(folder.id));
        let mail = folder.mails.get(&url.uid.value()).filter(|_| is_current)?;
        let cut = |range: std::ops::Range<u64>| mail.body.slice(range.start as usize..range.end as usize);
        Some(match Excerpt::of(url, &mail.structure)? {
            Excerpt::Range(range) => cut(range),
            Excerpt::Fields(range, filter) => filter.apply(&cut(range)),
        })
    }
}

/// The decoded name, local part and domain of the first address.
fn first_address(list: &[EnvelopeAddress]) -> [String; 3] {
    let first = list.first().cloned().unwrap_or_default();
    [first.name, first.mailbox, first.host]
        .map(|text| decode_words(&text.unwrap_or_default(), 512).into_owned())
}

fn address([name, local, domain]: &[String; 3]) -> FirstAddress<'_> {
    FirstAddress { name, local, domain }
}

fn summary(order: &Order, uid: Uid, mail: &Mail) -> Summary {
    let envelope = mail.structure.envelope().cloned().unwrap_or_default();
    let ids = |name: &str| -> Vec<u64> {
        let value = field_values(&mail.body, name).next().unwrap_or_default();
        let hash = |id: &[u8]| {
            let mut hasher = DefaultHasher::new();
            id.hash(&mut hasher);
            hasher.finish()
        };
        value.split(u8::is_ascii_whitespace).filter(|id| !id.is_empty()).map(hash).collect()
    };
    let [from, to, cc] = [&envelope.from, &envelope.to, &envelope.cc].map(|list| first_address(list));
    order.summarize(&OrderKeys {
        uid,
        arrival: mail.date.unix_seconds,
        sent: envelope.date.as_deref().and_then(date::parse).map(|time| time.unix_timestamp()),
        size_bytes: mail.body.len() as u64,
        subject: &decode_words(envelope.subject.as_deref().unwrap_or_default(), 512),
        from: address(&from),
        to: address(&to),
        cc: address(&cc),
        message_id: ids("Message-ID").first().copied(),
        references: &ids("References"),
    })
}

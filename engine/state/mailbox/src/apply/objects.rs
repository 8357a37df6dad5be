//! Stores objects and annotations within their limits. The limits also bound the rows that one
//! change reads.

use super::{Abort, Applier};
use crate::command::{Refusal, Response};
use crate::key::Kind;
use crate::log::{Change, Event};
use crate::objects::{
    ANNOTATION_MAX_BYTES, ANNOTATION_NAME_MAX_BYTES, ANNOTATIONS_MAX, ANNOTATIONS_MAX_BYTES,
    OBJECT_BLOBS_MAX_BYTES, OBJECT_MAX_BYTES, OBJECTS_MAX, OBJECTS_MAX_BYTES, Object, ObjectKind,
};
use crate::read;
use estafette_types::MailboxId;

impl Applier<'_> {
    pub(super) fn put_object(
        &mut self,
        kind: ObjectKind,
        id: u64,
        object: &Object,
        quota: Option<u64>,
    ) -> Result<(), Abort> {
        let held = |object: &Object| object.blob.map_or(0, |blob| blob.size);
        if object.value.len() > OBJECT_MAX_BYTES || held(object) > OBJECT_BLOBS_MAX_BYTES {
            return Err(Refusal::ValueTooLarge.into());
        }
        // Uploads have a quota of their own, so that an attachment does not count twice (RFC 8620 §6).
        let quota = quota.filter(|_| kind == ObjectKind::Upload);
        let blobs_max_bytes = quota.unwrap_or(u64::MAX).min(OBJECT_BLOBS_MAX_BYTES);
        if held(object) > blobs_max_bytes {
            return Err(Refusal::OverQuota.into());
        }
        let mut others = read::objects(&*self.tx, self.at, kind)?;
        let old = others.iter().position(|(other, _)| *other == id).map(|place| others.remove(place).1);
        if old.as_ref() == Some(object) {
            return Ok(());
        }
        let all = || others.iter().map(|(_, other)| other).chain([object]);
        let mut bytes: usize = all().map(|one| one.value.len()).sum();
        let mut blob_bytes = all().map(held).fold(0, u64::saturating_add);
        // The object that expires first goes last in the list, and so is evicted first.
        others.sort_by_key(|(id, other)| {
            std::cmp::Reverse((other.expires_ms.is_none(), other.expires_ms, *id))
        });
        while others.len() >= OBJECTS_MAX || bytes > OBJECTS_MAX_BYTES || blob_bytes > blobs_max_bytes {
            let evicted = others.pop().filter(|(_, other)| other.expires_ms.is_some());
            let (id, evicted) = evicted.ok_or(Refusal::TooManyObjects)?;
            bytes -= evicted.value.len();
            blob_bytes = blob_bytes.saturating_sub(held(&evicted));
            self.remove_object(kind, id, &evicted);
        }
        for (blob, delta) in [(object.blob, 1), (old.as_ref().and_then(|old| old.blob), -1)] {
            blob.into_iter().for_each(|blob| self.tx.add_blob_ref(blob.hash, self.at.shard.0, delta));
        }
        self.put(self.at.key(Kind::Object, &kind.tail(id)), object.encode());
        self.note_expiry(object);
        let event = if old.is_some() { Event::Updated } else { Event::Created };
        self.changes.push(Change::Object { kind, id, event });
        Ok(())
    }

    pub(super) fn remove_object(&mut self, kind: ObjectKind, id: u64, old: &Object) {
        if let Some(blob) = old.blob {
            self.tx.add_blob_ref(blob.hash, self.at.shard.0, -1);
        }
        self.remove_row(self.at.key(Kind::Object, &kind.tail(id)));
        self.changes.push(Change::Object { kind, id, event: Event::Destroyed });
    }

    /// Destroys the objects whose time has passed.
    pub(super) fn expire_objects(&mut self) -> Result<(), Abort> {
        let now_ms = self.context.time_ms;
        if self.context.time_in_doubt
            || self.account.next_expiry_ms.take_if(|time_ms| *time_ms < now_ms).is_none()
        {
            return Ok(());
        }
        for kind in ObjectKind::ALL {
            for (id, object) in read::objects(&*self.tx, self.at, kind)? {
                if object.expires_ms.is_some_and(|time_ms| time_ms < now_ms) {
                    self.remove_object(kind, id, &object);
                } else {
                    self.note_expiry(&object);
                }
            }
        }
        Ok(())
    }

    fn note_expiry(&mut self, object: &Object) {
        self.account.next_expiry_ms = self.account.next_expiry_ms.into_iter().chain(object.expires_ms).min();
    }

    pub(super) fn set_annotations(
        &mut self,
        mailbox: Option<MailboxId>,
        entries: &[(String, Option<Vec<u8>>)],
    ) -> Result<Response, Abort> {
        if let Some(mailbox) = mailbox {
            self.open(mailbox)?;
        }
        if entries.len() > 2 * ANNOTATIONS_MAX {
            return Err(Refusal::TooManyAnnotations.into());
        }
        for (name, value) in entries {
            if !(1..=ANNOTATION_NAME_MAX_BYTES).contains(&name.len()) {
                return Err(Refusal::BadName.into());
            }
            if value.as_ref().is_some_and(|value| value.len() > ANNOTATION_MAX_BYTES) {
                return Err(Refusal::ValueTooLarge.into());
            }
            // Entry names are case-insensitive (RFC 5464 §3.2).
            let name = name.to_ascii_lowercase();
            let key = self.at.annotation(mailbox, &name);
            if read::row(&*self.tx, Kind::Annotation, &key, read::decode_annotation)? == *value {
                continue;
            }
            match value {
                Some(value) => self.put(key, read::encode_annotation(value)),
                None => self.remove_row(key),
            }
            self.changes.push(Change::Annotation { mailbox, name });
        }
        let own = self.at.annotation(mailbox, "");
        let mut count = 0;
        let mut bytes = 0;
        for row in read::scan(&*self.tx, self.at.kind_range(Kind::Annotation))? {
            let row = row?;
            count += usize::from(row.key.starts_with(&own));
            bytes += row.key.len() + row.value.len();
        }
        if count > ANNOTATIONS_MAX || bytes > ANNOTATIONS_MAX_BYTES {
            return Err(Refusal::TooManyAnnotations.into());
        }
        Ok(Response::Done)
    }

    /// Gives a new mailbox the annotations of another (RFC 5464 §4.1, for the renaming of INBOX).
    pub(super) fn copy_annotations(&mut self, from: MailboxId, to: MailboxId) -> Result<(), Abort> {
        let entries = read::annotations(&*self.tx, self.at, Some(from))?.into_iter();
        let entries: Vec<_> = entries.map(|(name, value)| (name, Some(value))).collect();
        self.set_annotations(Some(to), &entries).map(drop)
    }

    pub(super) fn remove_annotations(&mut self, mailbox: MailboxId) -> Result<(), Abort> {
        for (name, _) in read::annotations(&*self.tx, self.at, Some(mailbox))? {
            self.remove_row(self.at.annotation(Some(mailbox), &name));
        }
        Ok(())
    }
}

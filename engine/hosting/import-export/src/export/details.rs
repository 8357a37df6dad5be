//! The parts of an export that the mail formats cannot hold: JSON files, and the history.

use super::archive::Archive;
use super::{Source, document_home, flags, safe_level};
use crate::Error;
use estafette_mailbox::{History, ObjectKind, Source as Past, SpecialUse, read};
use estafette_node::admission::yield_turn;
use estafette_storage::Direction;
use estafette_types::MailboxId;
use serde_json::{Value, json};

/// The number of entries of the history that are read at once.
const PAGE_ENTRIES: usize = 1000;

impl Source<'_> {
    pub(super) fn json(&self, archive: &mut Archive<'_>, name: &str, value: &Value) -> Result<(), Error> {
        let text = format!("{value:#}\n");
        archive.file(&format!("account/{name}.json"), self.now_ms, |out| out(text.as_bytes()))
    }

    fn annotations(&self, mailbox: Option<MailboxId>) -> Result<Value, Error> {
        let all = self.view.annotations(mailbox)?.into_iter();
        Ok(all.map(|(name, value)| (name, String::from_utf8_lossy(&value).into_owned())).collect())
    }

    pub(super) fn folders(&self, archive: &mut Archive<'_>) -> Result<(), Error> {
        let rows = self.view.rows();
        let mut folders = Vec::new();
        let mut places = Vec::new();
        for folder in read::mailboxes(rows, self.view.at())? {
            let Some((at, row)) = folder.mailbox else { continue };
            let metadata = self.annotations(Some(at.mailbox))?;
            places.push(at);
            folders.push(json!({
                "id": at.mailbox.0, "name": folder.name.as_str(), "uid_validity": row.uid_validity.0,
                "special_use": folder.special_use.map(SpecialUse::attribute), "metadata": metadata,
            }));
        }
        let subscribed = read::subscriptions(rows, self.view.at())?;
        let metadata = self.annotations(None)?;
        let subscribed: Value = subscribed.iter().map(|name| name.as_str()).collect();
        self.json(
            archive,
            "folders",
            &json!({"folders": folders, "subscriptions": subscribed, "metadata": metadata}),
        )?;
        archive.file("account/messages.jsonl", self.now_ms, |out| {
            for at in &places {
                let keywords = read::keywords(rows, *at)?;
                for message in self.messages(*at)? {
                    yield_turn();
                    let message = message?;
                    let line = json!({
                        "folder": at.mailbox.0, "uid": message.uid.value(), "email": message.row.email.0,
                        "flags": flags(&message, &keywords), "received_ms": message.row.internal_date_ms,
                    });
                    out(format!("{line}\n").as_bytes())?;
                }
            }
            Ok(())
        })
    }

    pub(super) fn objects(&self, archive: &mut Archive<'_>) -> Result<(), Error> {
        let mut all = Vec::new();
        // A push subscription is part of a credential, and an export has none.
        for kind in ObjectKind::ALL.into_iter().filter(|kind| *kind != ObjectKind::PushSubscription) {
            let name = format!("{kind:?}").to_lowercase();
            for (id, object) in self.view.objects(kind)? {
                let file = object.blob.map(|_| format!("account/{name}s/{id}"));
                if let Some((blob, path)) = object.blob.zip(file.as_ref()) {
                    self.blob_file(archive, path, self.now_ms, (blob.hash, blob.size))?;
                }
                let value = serde_json::from_slice::<Value>(&object.value)
                    .unwrap_or_else(|_| String::from_utf8_lossy(&object.value).into());
                all.push(json!({"kind": name, "id": id.to_string(), "value": value, "file": file}));
            }
        }
        self.json(archive, "objects", &all.into())
    }

    pub(super) fn sign_ins(&self, archive: &mut Archive<'_>) -> Result<(), Error> {
        let entries = read::sign_ins(self.view.rows(), self.view.at())?.0.into_iter().map(|one| {
            json!({
                "protocol": one.attempt.protocol, "client": one.attempt.client, "result": one.attempt.result,
                "first_ms": one.first_ms, "last_ms": one.last_ms, "count": one.count,
            })
        });
        self.json(archive, "sign-ins", &entries.collect())
    }

    pub(super) fn senders(&self, archive: &mut Archive<'_>) -> Result<(), Error> {
        let senders = estafette_mailbox::known_senders(self.view.rows(), self.view.at())?;
        let entries = senders.into_iter().map(|sender| {
            let decision = sender.decision.map(|(decision, _)| match decision {
                estafette_mailbox::SenderDecision::Junk => "junk",
                estafette_mailbox::SenderDecision::Inbox => "inbox",
            });
            json!({
                "sender": sender.name, "first_ms": sender.first_ms, "last_ms": sender.last_ms(),
                "kept": sender.kept, "written_ms": sender.written_ms, "decision": decision,
            })
        });
        self.json(archive, "senders", &entries.collect())
    }

    pub(super) fn deleted_mail(&self, archive: &mut Archive<'_>, since_ms: u64) -> Result<(), Error> {
        let history = History::open(self.view.rows().clone(), self.view.at(), Past::DeletedSince(since_ms))?;
        let mut next = Some(0);
        while let Some(first) = next {
            let page = history.page(first..=u64::MAX, Direction::Forward, PAGE_ENTRIES)?;
            for one in page.messages {
                let path = format!("history/mail/{}.eml", one.email.0);
                self.blob_file(archive, &path, one.received_ms, (one.blob, one.size))?;
            }
            next = page.next;
        }
        Ok(())
    }

    pub(super) fn past_documents(&self, archive: &mut Archive<'_>, since_ms: u64) -> Result<(), Error> {
        let mut next = Some(u64::MAX);
        while let Some(last) = next {
            let page = self.view.past_documents(last, PAGE_ENTRIES)?;
            next = page.last().and_then(|(id, ..)| id.checked_sub(1));
            for (id, time_ms, past) in page {
                let is_kept = time_ms >= since_ms && !past.name.is_empty();
                if let Some((home, collection, ending)) = document_home(&past.collection).filter(|_| is_kept)
                    && let Some(content) = self.view.past_document_content(id, &past)?
                {
                    let path = format!("history/{home}/{}/{id}{ending}", safe_level(collection));
                    archive.file(&path, i64::try_from(time_ms).unwrap_or(0), |out| out(&content))?;
                }
            }
        }
        Ok(())
    }
}

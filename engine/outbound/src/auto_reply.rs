//! Automatic answers: sent when the queue comes to them, if they are still due then.
//!
//! Whether one is due, the account's shard decides and remembers. An answer has a name that follows from its item, so one that
//! is begun again after a crash is sent once. Its files are rows of the account: where those are not, the answer is left to the
//! queue of the account's shard.

use super::job::Job;
use crate::Error;
use estafette_delivery::user_rules::auto_reply::{Facts, compose};
use estafette_delivery::user_rules::{MessagePrefix, files, name_of};
use estafette_delivery::{Incoming, Outcome};
use estafette_mailbox::{AccountRef, Action, AnswerName, Refusal, Response};
use estafette_mailstore::{NewItem, NewRecipient};
use estafette_queue::{AutoReply, Item, ItemId, LastReply, LocalAction, Recipient, State};
use estafette_raft::NewBody;
use estafette_types::{AccountId, ReversePath};

fn done(text: &str) -> (State, LastReply) {
    (State::Delivered, LastReply::own(250, (2, 0, 0), text))
}

fn later(text: &str) -> (State, LastReply) {
    (State::Pending, LastReply::own(451, (4, 3, 0), text))
}

impl Job<'_> {
    /// What became of an answer, as a recipient's state: there is nothing to tell anybody of one that is not sent.
    pub(super) async fn answer(
        &self,
        item: &Item,
        (place, recipient): (u32, &Recipient),
        account: AccountId,
        (name, answer): (Option<ItemId>, &AutoReply),
    ) -> Result<(State, LastReply), Error> {
        let ReversePath::Address(sender) = &item.reverse_path else { return Ok(done("nobody to answer")) };
        let account = self.context.acceptor.directory().read().account(account).cloned();
        let Some((account, shard)) = account.and_then(|account| Some((account.clone(), account.shard?)))
        else {
            return Ok(done("the account does not exist any more"));
        };
        let at = AccountRef { shard, account: account.id };
        let id = name.unwrap_or_else(|| self.key.id.derived("answer", &[place]));
        if !answer.files.is_empty() && !self.context.acceptor.shards().is_here(shard) {
            let answer = LocalAction::HandedOn(id.0, Box::new(answer.clone()));
            return match self.hand_on(item, (place, recipient), at, answer).await {
                Ok(()) => Ok(done("left to the nodes that have the account")),
                Err(error) => Ok(self.unreached(&error)),
            };
        }
        let name =
            AnswerName { by: answer.by, to: name_of(&[&sender.to_string().to_lowercase()]), answer: id.0 };
        let action = Action::Answer { name, limits: answer.limits };
        match self.context.acceptor.locator().mailbox(at, action, Vec::new()).await {
            Ok((_, Response::Refused(Refusal::Answered))) => {
                return Ok(done("the sender was answered before"));
            }
            Ok((_, Response::Refused(refusal))) => return Ok(done(&refusal.to_string())),
            Ok(_) => {}
            Err(error) => return Ok(self.unreached(&error)),
        }
        let files = match self.files(at, &answer.files).await {
            Some(files) => files?,
            None => return Ok(later("the files of the answer are on other nodes")),
        };
        let reading = MessagePrefix::of(&NewBody::stored(&self.body(item)?))?;
        let (envelope, body) = compose(Facts {
            answer,
            sender,
            written_to: &recipient.address,
            real_name: &account.real_name,
            message: &reading.message(),
            files,
            name: &id.to_string(),
            hostname: &self.context.settings.hostname,
            now_ms: estafette_storage::now_ms(),
        });
        let body = NewBody::of(body);
        let incoming = Incoming::own(envelope, body);
        match self.context.acceptor.notice(id, shard, incoming).await.into_iter().next() {
            Some(Outcome::Failed(problem)) if problem.is_passing() => {
                Ok(later("the answer cannot be sent now"))
            }
            Some(Outcome::Failed(problem)) => {
                tracing::info!(item = %self.key, to = %sender, ?problem, "an automatic answer cannot be delivered");
                Ok(done("the sender cannot be answered"))
            }
            _ => {
                metrics::counter!("estafette_answers_total").increment(1);
                tracing::info!(item = %self.key, to = %sender, account = account.id.0, "answered automatically");
                Ok(done("answered"))
            }
        }
    }

    fn unreached(&self, error: &dyn std::error::Error) -> (State, LastReply) {
        tracing::warn!(item = %self.key, %error, "an automatic answer has to wait");
        later("the account cannot be reached now")
    }

    /// Has the queue of the account's shard send an answer. It keeps its name, so it is sent once however often it is handed on,
    /// and whatever was done for it before.
    async fn hand_on(
        &self,
        item: &Item,
        (place, recipient): (u32, &Recipient),
        at: AccountRef,
        answer: LocalAction,
    ) -> Result<(), Error> {
        let to_answer = NewRecipient {
            address: recipient.address.clone(),
            local: Some(at.account),
            notify: recipient.notify,
            original: None,
            forwarded: false,
            errand: Some(answer),
        };
        let new = NewItem {
            // Another at each step: one that was there already would pass for it.
            message: self.key.id.derived("handed on", &[place]).0,
            part: 0,
            shard: Some(at.shard),
            reverse_path: item.reverse_path.clone(),
            recipients: vec![to_answer],
            body: item.body,
            size: item.size,
            body_type: item.body_type,
            smtputf8: item.smtputf8,
            require_tls: item.require_tls,
            dsn_return: None,
            dsn_envelope_id: None,
            submitter: item.submitter,
        };
        let (acceptor, body) = (&self.context.acceptor, NewBody::stored(&self.body(item)?));
        acceptor.queue().enqueue_in(&[at.shard], new, &[body], acceptor.shards().wait()).await?;
        tracing::info!(item = %self.key, shard = %at.shard, "an automatic answer is left to the queue of its account's shard");
        Ok(())
    }

    /// `None`: the account's rows are not here. Files that are not there any more are left out, and so are those that would
    /// make the answer too large.
    async fn files(
        &self,
        at: AccountRef,
        names: &[String],
    ) -> Option<Result<Vec<(files::PoolFile, Vec<u8>)>, estafette_mailstore::Error>> {
        if names.is_empty() {
            return Some(Ok(Vec::new()));
        }
        self.context.acceptor.shards().read_barrier(at.shard).await.ok()?;
        let store = &self.context.store;
        Some(files::list(store, at).and_then(|all| {
            let mut room = files::SENT_MAX_BYTES;
            let fits = |file: &files::PoolFile| {
                let left = room.checked_sub(file.size);
                room = left.unwrap_or(room);
                left.is_some()
            };
            let wanted = all.into_iter().filter(|file| names.contains(&file.name)).filter(fits);
            wanted.map(|file| files::content(store, &file).map(|content| (file, content))).collect()
        }))
    }
}

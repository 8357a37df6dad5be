//! Decides commands on user rules: Bcc recipients and autoresponders.

use crate::account::user_rules::{
    AutoReplyRule, BCC_MAX, FILES_MAX, PER_DAY_MAX, RESPONDERS_MAX, TEXT_MAX_BYTES, TRACKED_MAX,
    USER_RULES_MAX_BYTES, UserRules, WORDS_MAX,
};
use crate::command::Reply;
use crate::decide::{Draft, at, check_range, check_text};
use crate::model::Destination;
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, LocalPart};

impl Draft<'_> {
    pub(crate) fn set_bcc(
        &mut self,
        id: AccountId,
        local: &LocalPart,
        to: &[Destination],
    ) -> Result<Reply, Refusal> {
        let (account, entry) = self.directory.need_mailbox(id)?;
        let folded = local.folded();
        if !account.addresses.iter().any(|address| address.local.folded() == folded) {
            return Err(Refusal::UnknownAddress { address: at(local, &entry.record) });
        }
        self.audit.object = account.username.to_string();
        let mut user_rules = self.user_rules(id);
        let words = |to: &[Destination]| Some(self.words(to)).filter(|words| !words.is_empty());
        let before = user_rules.bcc.get(&folded).map(Vec::as_slice).unwrap_or_default();
        let to = self.destinations(entry.record.customer, to, before, "Bcc recipients", BCC_MAX)?;
        let before = words(before);
        let after = words(&to);
        self.audit.changed(&format!("bcc of {local}"), before, after);
        match to.is_empty() {
            true => drop(user_rules.bcc.remove(&folded)),
            false => drop(user_rules.bcc.insert(folded, to)),
        }
        self.put_user_rules(id, user_rules)
    }

    pub(crate) fn set_responder(
        &mut self,
        id: AccountId,
        name: &str,
        responder: Option<&AutoReplyRule>,
    ) -> Result<Reply, Refusal> {
        let (account, entry) = self.directory.need_mailbox(id)?;
        self.audit.object = account.username.to_string();
        check_text("name", name, false)?;
        let mut user_rules = self.user_rules(id);
        if responder.is_none() && !user_rules.responders.contains_key(name) {
            return Err(Refusal::UnknownResponder { name: name.to_owned() });
        }
        if let Some(responder) = responder {
            self.check_responder(responder)?;
        }
        let word = |responder: Option<&AutoReplyRule>| {
            responder.map(|responder| if responder.enabled { "on" } else { "off" }.to_owned())
        };
        self.audit.changed(
            &format!("auto-reply {name}"),
            word(user_rules.responders.get(name)),
            word(responder),
        );
        match responder {
            Some(responder) => {
                let known =
                    user_rules.responders.get(name).map(|old| old.forward_to.as_slice()).unwrap_or_default();
                let given = responder.forward_to.as_slice();
                let forward_to =
                    self.destinations(entry.record.customer, given, known, "forward_to", 1)?.pop();
                user_rules
                    .responders
                    .insert(name.to_owned(), AutoReplyRule { forward_to, ..responder.clone() });
            }
            None => drop(user_rules.responders.remove(name)),
        }
        if user_rules.responders.len() > RESPONDERS_MAX {
            return Err(Refusal::TooMany { field: "auto-replies".to_owned(), max: RESPONDERS_MAX as u64 });
        }
        self.put_user_rules(id, user_rules)
    }

    fn check_responder(&self, responder: &AutoReplyRule) -> Result<(), Refusal> {
        if responder.text.len() > TEXT_MAX_BYTES || responder.text.contains('\0') {
            return Err(Refusal::InvalidText { field: "text".to_owned() });
        }
        check_text("subject", responder.subject.as_deref().unwrap_or_default(), true)?;
        for (field, list, max) in
            [("words", &responder.words, WORDS_MAX), ("files", &responder.files, FILES_MAX)]
        {
            if list.len() > max {
                return Err(Refusal::TooMany { field: field.to_owned(), max: max as u64 });
            }
            list.iter().try_for_each(|word| check_text(field, word, false))?;
        }
        check_range("per_day", u64::from(responder.per_day), 1, u64::from(PER_DAY_MAX))?;
        check_range("max_tracked", u64::from(responder.max_tracked), 1, u64::from(TRACKED_MAX))
    }

    pub(crate) fn user_rules(&self, id: AccountId) -> UserRules {
        self.directory.user_rules(id).cloned().unwrap_or_default()
    }

    pub(crate) fn put_user_rules(
        &mut self,
        account: AccountId,
        user_rules: UserRules,
    ) -> Result<Reply, Refusal> {
        if user_rules.bytes() > USER_RULES_MAX_BYTES {
            return Err(Refusal::TooMany { field: "bytes".to_owned(), max: USER_RULES_MAX_BYTES as u64 });
        }
        if !user_rules.is_empty() {
            self.put(Record::UserRules(account, user_rules));
        } else if self.directory.user_rules(account).is_some() {
            self.remove(RecordName::UserRules(account));
        }
        Ok(Reply::Done)
    }
}

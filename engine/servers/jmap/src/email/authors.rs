//! The properties `sentBy` and `draftBy` of an email, which name a person in a mailbox that several
//! people write from. Neither is standard, nor part of the message.

use crate::context::Context;
use crate::error::OrFail;
use estafette_jmap::Error;
use estafette_mailbox::{Email, SentBy, SystemFlags};
use estafette_types::Address;
use serde_json::{Value, json};

/// The beginning of the keyword with which the webmail marks a draft. The author's address follows.
const DRAFT_PREFIX: &str = "draft-by:";

fn render(person: Option<SentBy>) -> Value {
    let Some(SentBy { name, address }) = person else { return Value::Null };
    json!({"name": (!name.is_empty()).then_some(name), "email": address})
}

/// The person who has submitted the email, as the server has recorded it.
pub(super) fn sent_by(context: &Context, email: &Email) -> Result<Value, Error> {
    estafette_mailbox::sent_by(context.mail().store(), context.at, email.id).or_fail().map(render)
}

/// The person whom the keyword of a draft names. Any client can set a keyword, so only those who may send
/// as the account are looked up.
pub(super) fn draft_by(context: &Context, email: &Email) -> Value {
    let find = || {
        let mut keywords = email.flags.keywords.iter();
        let text = keywords.find_map(|keyword| keyword.as_str().strip_prefix(DRAFT_PREFIX))?;
        let address = Address::parse(text).ok()?;
        let author = context.mail().directory().read().account_at(&address)?.id;
        if !crate::shared::may_send(&context.jmap.rights(context.at.account, author)) {
            return None;
        }
        context.mail().person(author)
    };
    render(email.flags.system.has(SystemFlags::DRAFT).then(find).flatten())
}

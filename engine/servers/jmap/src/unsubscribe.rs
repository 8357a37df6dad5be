//! `Email/unsubscribe`, which leaves a mailing list with one click (RFC 8058).
//!
//! The URL comes from a stored message and never from the client. The request passes the egress
//! guard, carries nothing about the user, and follows no redirect. It holds no worker.
//!
//! A user can store a message with any header. The DKIM result therefore counts only if the message
//! log has a receipt which shows that the filter delivered exactly these bytes to the account.

use crate::blob::Content;
use crate::context::Context;
use crate::error::OrFail;
use bytes::Bytes;
use estafette_egress::{HttpError, HttpLimits, Net};
use estafette_jmap::email::header_block;
use estafette_jmap::email::unsubscribe::{ONE_CLICK, QUEUE_ID_FIELD, one_click_url};
use estafette_jmap::{Error, Fields, Id, Object};
use estafette_message_log::QueueId;
use estafette_mime::field_values;
use estafette_types::EmailId;
use std::time::Duration;

const LIMITS: HttpLimits = HttpLimits { max_bytes: 1 << 20, timeout: Duration::from_secs(15) };
const FORM: &str = "application/x-www-form-urlencoded";

pub(crate) fn unsubscribe(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let id: String = arguments.require("emailId")?;
    arguments.finish()?;
    if context.user.is_read_only {
        return Err(Error::new("accountReadOnly", "the token allows no changes"));
    }
    let number = Id::Email.parse(&id).ok_or_else(Error::not_found)?;
    let email = context.view()?.email(EmailId(number)).or_fail()?.ok_or_else(Error::not_found)?;
    let (content, structure) = context.message(Content::stored(context.blob(&email.blob)?))?;
    let header = header_block(&structure, &content, 0)?;
    let url = one_click_url(&header).ok_or_else(|| {
        Error::new("notOneClick", "the message has no signed List-Unsubscribe-Post header and https URL")
    })?;
    if !is_delivered(context, &header, email.blob.0)? {
        return Err(Error::new("notOneClick", "the server has no record of verifying the message"));
    }
    context.deferred = Some(Box::pin(post(context.jmap.net.clone(), url)));
    Ok(Object::new())
}

/// Whether the filter has delivered exactly this blob to the account.
pub(crate) fn is_delivered(context: &Context, header: &[u8], blob: [u8; 32]) -> Result<bool, Error> {
    let at = context.at;
    let id = field_values(header, QUEUE_ID_FIELD).next().unwrap_or_default();
    let Some(id) = QueueId::parse(String::from_utf8_lossy(id).trim()) else { return Ok(false) };
    // After a shard move, the receipt is in the account's earlier shard.
    Ok(context.mail().has_local_receipt(at, id, &blob)
        || context.wait(move |mail| async move { mail.has_receipt(at.account, id, &blob).await })?)
}

async fn post(net: Net, url: String) -> Result<(), Error> {
    let http = net.http();
    let body = Bytes::from_static(ONE_CLICK.as_bytes());
    let reason = match http.post(&url, FORM, body, LIMITS).await {
        Ok(response) if response.status().is_success() => return Ok(()),
        Ok(response) => format!("the list's server answered {}", response.status()),
        Err(HttpError::TooLarge(_)) => "the answer of the list's server is too large".to_owned(),
        Err(error) => {
            // The details could tell a user what an internal name resolves to.
            tracing::debug!(%error, "cannot unsubscribe");
            "the list's server cannot be reached".to_owned()
        }
    };
    Err(Error::new("unsubscribeFailed", reason))
}

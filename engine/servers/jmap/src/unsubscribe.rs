//! `Email/unsubscribe`, which leaves a mailing list with one click (RFC 8058).
//!
//! The URL comes from a stored message and never from the client. The request passes the egress
//! guard, carries nothing about the user, and follows no redirect.

use crate::blob::Content;
use crate::context::Context;
use crate::error::OrFail;
use bytes::Bytes;
use estafette_egress::{HttpError, HttpLimits};
use estafette_jmap::email::header_block;
use estafette_jmap::email::unsubscribe::{ONE_CLICK, one_click_url};
use estafette_jmap::{Error, Fields, Id, Object};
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
    let url = one_click_url(&header_block(&structure, &content, 0)?).ok_or_else(|| {
        Error::new("notOneClick", "the message has no signed List-Unsubscribe-Post header and https URL")
    })?;
    let (http, body) = (context.jmap.net.http(), Bytes::from_static(ONE_CLICK.as_bytes()));
    let reason = match context.wait(|_| async move { http.post(&url, FORM, body, LIMITS).await })? {
        Ok(response) if response.status().is_success() => return Ok(Object::new()),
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

//! Handlers for `/accounts/{account}/messages/mirror`, through which the CLI copies a Maildir.
//!
//! They are for operators, because the caller chooses UIDs and can expunge what it has imported.

use crate::accounts::messages;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::batch;
use estafette_api_types::operations as op;
use estafette_directory::{Account, MigrationRefusal, Refusal};
use estafette_import_export::{IMAP_SOURCE_PREFIX, SourceMessage};
use estafette_mailbox::{
    ADOPTED_UID_NEXT_MAX, MailboxName, Mirror, MirrorFolder, MirrorKey, MirrorStep, Mirrored, SpecialUse,
};
use estafette_types::{AccountId, Uid, UidValidity};
use std::num::NonZeroU32;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::MirrorStep => step,
        op::MirrorBatch => add,
    ]
}

fn target(api: &Api, account: &Account) -> Result<AccountId, ApiError> {
    let account = messages::target(api, account)?.account;
    // The move has taken over what earlier passes knew, so this one would double all mail.
    if api.directory().account_migration(account).is_some_and(|row| row.phase.is_active() || row.copied) {
        return Err(Refusal::Migration(MigrationRefusal::Migrating).into());
    }
    Ok(account)
}

/// Refuses a folder that is copied by IMAP already, because this import would double its mail.
async fn require_sole(api: &Api, account: AccountId, mirror: &Mirror) -> Result<(), ApiError> {
    let MirrorStep::Open(open @ MirrorFolder { uid_validity: Some(_), .. }) = &mirror.step else {
        return Ok(());
    };
    let all = estafette_import_export::source_folders(&api.mail, account).await?;
    let mut others = all.iter().filter(|one| one.source.starts_with(IMAP_SOURCE_PREFIX));
    if !others.any(|one| one.uid_validity == open.uid_validity && one.name.as_ref() == Some(&open.name)) {
        return Ok(());
    }
    let text = format!(
        "`import imap` has copied {} with this UIDVALIDITY; continue with that \
         import, or add the mail of another mailbox with `import maildir`",
        open.name
    );
    Err(Coded::new(StatusCode::CONFLICT, "state-mismatch", text).into())
}

fn key(text: &str) -> Result<MirrorKey, ApiError> {
    Ok(messages::import_id(text)?.message)
}

fn to_wire(done: Mirrored) -> Json<wire::MirrorResult> {
    let Mirrored { pass, is_new, keeps_uids, folders, pending, changed, more } = done;
    let folders = folders.iter().map(hex::encode).collect();
    Json(wire::MirrorResult { pass, new: is_new, keeps_uids, folders, pending, changed, more })
}

/// Handles [`op::MirrorStep`].
async fn step(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::MirrorRequest>,
) -> Result<Json<wire::MirrorResult>, ApiError> {
    let account = target(&api, &account)?;
    let entry = |one: &wire::MirrorEntry| {
        Ok::<_, ApiError>((key(&one.id)?, messages::flags(one.flags.iter().map(String::as_str))?))
    };
    let step = match input.step {
        wire::MirrorStep::List => MirrorStep::List(key(&input.source)?),
        wire::MirrorStep::Open => MirrorStep::Open(MirrorFolder {
            source: key(&input.source)?,
            name: MailboxName::parse(&input.name)?,
            uid_validity: NonZeroU32::new(input.uid_validity)
                .filter(|_| input.uid_next <= ADOPTED_UID_NEXT_MAX)
                .map(UidValidity),
            special_use: SpecialUse::ALL
                .into_iter()
                .find(|one| input.special_use.as_deref() == Some(one.attribute())),
            subscribed: input.subscribed,
        }),
        wire::MirrorStep::Compare => {
            MirrorStep::Compare(input.messages.iter().map(entry).collect::<Result<_, _>>()?)
        }
        wire::MirrorStep::Close => MirrorStep::Close(Uid::new(input.uid_next).unwrap_or(Uid::MIN)),
        wire::MirrorStep::Sweep => MirrorStep::Sweep,
        wire::MirrorStep::Remove => MirrorStep::Remove,
        wire::MirrorStep::SetUniqueIds => MirrorStep::SetUniqueIds(
            input.unique_ids.into_iter().filter_map(|(uid, id)| Some((Uid::new(uid)?, id))).collect(),
        ),
    };
    let folder =
        if input.step == wire::MirrorStep::List { MirrorKey::default() } else { key(&input.folder)? };
    let mirror = Mirror { folder, pass: input.pass, step };
    require_sole(&api, account, &mirror).await?;
    let done = estafette_import_export::apply(&api.mail, account, mirror).await?;
    if input.step == wire::MirrorStep::Open && done.keeps_uids {
        estafette_import_export::keep_spelling(&api.mail, account, &input.name).await?;
    }
    Ok(to_wire(done))
}

/// Handles [`op::MirrorBatch`].
async fn add(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(query): QueryParams<wire::MirrorBatchQuery>,
    request: Request,
) -> Result<Json<wire::MirrorResult>, ApiError> {
    let account = target(&api, &account)?;
    let pass = (key(&query.folder)?, query.pass);
    let (body, _permit) =
        messages::body(&api, account, request, batch::MEDIA_TYPE, messages::batch_max_bytes(&api)).await?;
    let mut messages = Vec::new();
    for (header, body) in batch::parse(body, api.message_max_bytes.value())? {
        messages.push(SourceMessage {
            key: key(&header.id)?,
            uid: header.uid.and_then(Uid::new),
            unique_id: header.unique_id,
            flags: messages::flags(header.flags.iter().map(String::as_str))?,
            date_ms: header.date_ms,
            body,
        });
    }
    Ok(to_wire(estafette_import_export::add(&api.mail, account, pass, messages).await?))
}

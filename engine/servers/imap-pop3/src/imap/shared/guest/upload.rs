//! Receives messages piece by piece, and appends them under the owner's quota.

use super::super::super::append::line_endings;
use super::super::super::convert::{self, existing_name};
use super::super::wire::Call;
use super::{Guest, Stop, require};
use estafette_imap::codec::command::Mailbox;
use estafette_imap::session::request::Failure;
use estafette_imap::session::{Response, Share};
use estafette_mailstore::{AccountSession, AppendBatch, Error, Spool};
use estafette_types::{Rights, Uid, UidSet};

/// The state between [`Call::Begin`] and [`Call::End`].
pub(super) struct Upload {
    name: Mailbox,
    target: Share,
    /// The beginning of the current message, if it is large.
    spool: Option<Spool>,
    /// The messages that wait for the next commit.
    batch: AppendBatch,
    /// The messages of earlier commits.
    appended: UidSet,
}

impl Guest {
    pub(super) async fn begin(&mut self, session: &mut AccountSession, name: Mailbox) -> Result<Share, Stop> {
        let target = self.open(session, &name, Rights::INSERT).await?;
        let batch = AppendBatch::default();
        let appended = UidSet::new();
        self.upload = Some(Box::new(Upload { name, target, spool: None, batch, appended }));
        Ok(target)
    }

    pub(super) async fn continue_upload(
        &mut self,
        session: &mut AccountSession,
        call: Call,
    ) -> Result<Response, Stop> {
        // The upload is lost with the link on which it began.
        let mut upload = self.upload.take().ok_or(Failure::Unavailable)?;
        let outcome = match call {
            Call::Write { pieces, size_bytes, binary } => {
                let spool =
                    session.spool(upload.spool.take(), size_bytes, pieces, line_endings(binary)).await;
                spool.map(|spool| upload.spool = Some(spool)).map(|()| Response::Done).map_err(Stop::from)
            }
            Call::Stage { pieces, flags, date, binary } => {
                // Flags that the user may not set are dropped (RFC 4314 §4).
                let (flags, _) = convert::flags(&flags.permitted(upload.target.rights));
                let date_ms = date.map(convert::date_ms);
                let spool = upload.spool.take();
                let staged =
                    session.stage(&mut upload.batch, flags, date_ms, spool, pieces, line_endings(binary));
                staged.await.map(|()| Response::Done).map_err(Stop::from)
            }
            Call::Commit { replaces } => Box::pin(self.commit(session, &mut upload, replaces)).await,
            Call::End { undo } => {
                if undo {
                    session.discard(upload.target.mailbox, upload.appended).await?;
                }
                return Ok(Response::Done);
            }
            _ => Err(Failure::Internal.into()),
        };
        self.upload = Some(upload);
        outcome
    }

    async fn commit(
        &mut self,
        session: &mut AccountSession,
        upload: &mut Upload,
        replaces: Option<Uid>,
    ) -> Result<Response, Stop> {
        let found = self.find(session, &upload.name).await?;
        require(found.filter(|(share, _)| share.mailbox == upload.target.mailbox), Rights::INSERT)?;
        let name = existing_name(&upload.name).map_err(Error::from)?;
        let batch = std::mem::take(&mut upload.batch);
        let (uid_validity, uids) = match replaces {
            None => session.append_all(&name, batch).await?,
            Some(old) => {
                let from = self.selected(session, Rights::REMOVE)?;
                let new = session.replace(from.mailbox, old, &name, batch).await?;
                (new.uid_validity, UidSet::one(new.uid))
            }
        };
        upload.appended = upload.appended.union(&uids);
        Ok(Response::AppendedAll { uid_validity, uids })
    }
}

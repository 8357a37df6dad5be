//! Returns from long requests at intervals, so that the session can send INPROGRESS (RFC 9585).
//!
//! A request that outlasts the first interval becomes a task of its own, so that it never waits for
//! the client. If the session ends, a search is cancelled. A write goes on, because a COPY that
//! stops halfway would not be undone.

use super::shared::Link;
use super::{ImapService, dispatch};
use estafette_imap::codec::response;
use estafette_imap::session::{Request, Response};
use estafette_mailstore::{AccountSession, Error, Progress};
use std::sync::Arc;
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// The outcome of a request, with the parts of the service that the request has owned.
type Ended = (AccountSession, Option<Box<Link>>, Result<Response, Error>);

/// A request that has outlasted an interval.
pub(super) struct Running {
    task: JoinHandle<Ended>,
    progress: Progress,
    is_search: bool,
}

impl Drop for Running {
    fn drop(&mut self) {
        if self.is_search {
            self.task.abort();
        }
    }
}

fn is_search(request: &Request) -> bool {
    matches!(request, Request::Search { .. } | Request::Arrange { .. })
}

/// Whether the time of a request grows with the number of messages.
pub(super) fn may_be_long(request: &Request) -> bool {
    is_search(request)
        || matches!(request, Request::Copy { .. } | Request::Expunge { .. } | Request::Rename { .. })
}

impl ImapService {
    /// Executes a request for up to one interval.
    pub(super) async fn start_long(&mut self, request: Request) -> Result<Response, Error> {
        let mut session = self.session.take().ok_or(Error::Unexpected)?;
        let mail = Arc::clone(&self.imap_pop3.mail);
        let client = self.peer.remote.ip();
        let generation = self.generation;
        let mut link = self.shared.take();
        let progress = Progress::default();
        let is_search = is_search(&request);
        let mut work = Box::pin(progress.clone().track(async move {
            let outcome = dispatch(&mail, client, generation, &mut session, &mut link, request).await;
            (session, link, outcome)
        }));
        let Ok(ended) = timeout(self.imap_pop3.imap.progress_interval.get(), &mut work).await else {
            return Ok(self.suspend(Box::new(Running { task: tokio::spawn(work), progress, is_search })));
        };
        self.restore(ended)
    }

    /// Waits for the running request for up to one more interval.
    pub(super) async fn continue_long(&mut self) -> Result<Response, Error> {
        let mut running = self.running.take().ok_or(Error::Unexpected)?;
        let Ok(ended) = timeout(self.imap_pop3.imap.progress_interval.get(), &mut running.task).await else {
            return Ok(self.suspend(running));
        };
        // A panic of the task has been logged.
        self.restore(ended.map_err(|_| Error::Unexpected)?)
    }

    fn restore(&mut self, (session, link, outcome): Ended) -> Result<Response, Error> {
        self.session = Some(session);
        self.shared = link;
        outcome
    }

    fn suspend(&mut self, running: Box<Running>) -> Response {
        let progress = running.progress.messages().map(|(done, goal)| response::Progress { done, goal });
        self.running = Some(running);
        Response::InProgress(progress)
    }
}

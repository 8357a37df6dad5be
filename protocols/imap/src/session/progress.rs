//! INPROGRESS (RFC 9585): tells the client at intervals that a long command is still running.
//!
//! A command that consists of many requests is reported between them. A single long request is
//! interrupted by [`Response::InProgress`].
//!
//! Invariant: the count of a command never decreases, and stays below its goal (RFC 9585 §4).

use super::commands::Pending;
use super::core::{Core, Next};
use super::request::{Request, Response};
use crate::codec::command::{CommandBody, Tag};
use crate::codec::response::{Code, Condition, Progress};
use std::time::Duration;

/// A running command that can take long without producing output.
#[derive(Debug)]
pub(crate) struct Running {
    tag: Tag,
    /// The monotonic time of the command's start or of its last report.
    since: Duration,
    progress: Option<Progress>,
}

/// Starts timing a command.
pub(crate) fn start(core: &mut Core, tag: &Tag, body: &CommandBody) {
    use CommandBody as C;
    let is_search = matches!(body, C::Search { .. } | C::MultiSearch(_) | C::Order { .. });
    let is_bulk = matches!(body, C::Copy { .. } | C::Move { .. } | C::Store(_) | C::Expunge(_) | C::Close);
    let may_be_long = is_search || is_bulk || matches!(body, C::Rename { .. });
    let since = core.now.monotonic;
    core.running = may_be_long.then(|| Box::new(Running { tag: tag.clone(), since, progress: None }));
}

/// Passes a response to its command, and reports the progress if that is due.
pub(crate) fn on_response(core: &mut Core, open: Pending, response: Response) -> Next {
    if let Response::InProgress(progress) = response {
        report(core, open.progress().or(progress));
        return Next::Request(Request::Continue, open);
    }
    let next = open.on_response(core, response);
    let is_due = |running: &Running| running.since + core.config.progress_interval <= core.now.monotonic;
    if let Next::Request(_, open) | Next::Drain(open) = &next
        && core.running.as_deref().is_some_and(is_due)
        && !open.mid_response()
    {
        report(core, open.progress());
    }
    next
}

fn report(core: &mut Core, progress: Option<Progress>) {
    let Some(running) = &mut core.running else { return };
    running.since = core.now.monotonic;
    running.progress = progress.filter(|progress| progress.done < progress.goal).or(running.progress);
    let code = Code::InProgress(running.tag.clone(), running.progress);
    // The line still keeps the client from timing out.
    let code = (!core.config.withdrawn.has("INPROGRESS")).then_some(&code);
    core.encoder.untagged(Condition::Ok, code, "Still working");
}

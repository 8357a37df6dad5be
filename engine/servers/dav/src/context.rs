//! [`Context`]: one job in one account. It lives on a blocking thread, and waits there for the commits of
//! its edits.

use crate::collection::INBOX;
use crate::http::{Answer, Call, METHODS};
use crate::proxy::{Access, Job, Task};
use crate::scheduling::opened;
use crate::scheduling::shared::Elsewhere;
use crate::target::{Home, Target};
use crate::{Dav, User, file, manage, objects, properties, report};
use estafette_dav::{Condition, Error, TimeRange};
use estafette_directory::Account;
use estafette_mailbox::{
    AccountRef, AccountView, Action, DOCUMENT_EDITS_MAX_BYTES, DocumentEdit, Refusal, RequestId, Response,
};
use estafette_mailstore::Error as StoreError;
use estafette_node::admission::{block_on, is_abandoned, yield_turn};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time after which a job starts no further work.
const JOB_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a change is tried when others come between its reading and its writing.
const ATTEMPTS_MAX: usize = 64;

pub(crate) struct Context {
    pub(crate) dav: Arc<Dav>,
    pub(crate) user: User,
    /// The account that the job works in. It is the user's, unless the job concerns a shared collection.
    pub(crate) account: Arc<Account>,
    /// A `DAV:prop` with the user's own properties for that collection.
    pub(crate) overlay: Option<String>,
    pub(crate) elsewhere: Elsewhere,
    /// The entry of the outbox that the job has added, for which its client waits.
    pub(crate) queued: Option<String>,
    /// Has all changes from before the job, and the job's own.
    pub(crate) view: AccountView,
    /// The name of the user in URLs: the one that the client has used, or else the username.
    pub(crate) name: String,
    deadline: Instant,
    /// Whether the running job is a client's request. The server's own jobs do not end with a client.
    is_request: bool,
}

pub(crate) fn busy() -> Error {
    Error::http(503, "the server is busy; try again later")
}

pub(crate) fn not_found() -> Error {
    Error::http(404, "the resource does not exist")
}

fn conflict() -> Error {
    Error::http(503, "other clients are changing the resource; try again")
}

/// Whether edits are small enough for one commit.
pub(crate) fn fit<'a>(edits: impl IntoIterator<Item = &'a DocumentEdit>) -> bool {
    let size =
        |edit: &DocumentEdit| if let DocumentEdit::Put { content, .. } = edit { content.len() } else { 0 };
    edits.into_iter().map(size).sum::<usize>() <= DOCUMENT_EDITS_MAX_BYTES
}

/// Converts the result of a call to the store, and hides the details of a failure from the client.
pub(crate) trait OrFail<T> {
    fn or_fail(self) -> Result<T, Error>;
}

impl<T, E: Into<StoreError>> OrFail<T> for Result<T, E> {
    fn or_fail(self) -> Result<T, Error> {
        self.map_err(|error| match error.into() {
            StoreError::Refused(Refusal::StateMismatch | Refusal::Exists) => conflict(),
            StoreError::Refused(Refusal::OverQuota) => {
                Condition::QUOTA.failed("the account is over quota; delete mail, contacts or events")
            }
            StoreError::Refused(refusal @ (Refusal::TooManyObjects | Refusal::ValueTooLarge)) => {
                Condition::QUOTA.failed(refusal.to_string())
            }
            StoreError::Refused(refusal) => Error::http(403, refusal.to_string()),
            error if error.is_transient() => {
                tracing::warn!(%error, "DAV request failed temporarily");
                Error::http(503, "the account is unavailable; try again later")
            }
            error => {
                tracing::error!(%error, "DAV request failed");
                Error::http(500, "internal error; the server's log has the details")
            }
        })
    }
}

impl Context {
    pub(crate) fn open(dav: Arc<Dav>, access: Access, at: AccountRef) -> Result<Context, Error> {
        let Access { user, owner, overlay, elsewhere } = access;
        let find = |id| dav.mail.directory().read().account(id).cloned().ok_or_else(not_found);
        let account = find(owner)?;
        let name = find(user.account)?.username.to_string();
        let view = dav.mail.account_view(at).or_fail()?;
        let deadline = Instant::now() + JOB_TIMEOUT;
        Ok(Context {
            dav,
            user,
            account,
            overlay,
            elsewhere,
            queued: None,
            view,
            name,
            deadline,
            is_request: false,
        })
    }

    pub(crate) fn run(&mut self, job: &Job) -> Result<Answer, Error> {
        match job {
            Job::Call(call) => {
                self.is_request = true;
                let answer = self.dispatch(call);
                self.is_request = false;
                answer
            }
            Job::Task(Task::Deliver(delivery)) => self.retrying(|context| context.receive(delivery)),
            Job::Task(Task::Busy(start, end, masked)) => {
                self.busy_times(TimeRange { start: *start, end: *end }, masked.as_deref())
            }
            Job::Task(Task::Twin(text, is_stored)) => self.find_twin(text, *is_stored),
            Job::Task(Task::Meetings(calendar)) => self.list_meetings(calendar),
            Job::Task(Task::Overlays) => self.overlays(),
            Job::Task(Task::Import(step)) => self.retrying(|context| context.import(step)),
        }
    }

    fn dispatch(&mut self, call: &Call) -> Result<Answer, Error> {
        let (name, target) = self.resolve(&call.path)?;
        if let Some(name) = name {
            self.name = name;
        }
        let write: fn(&mut Context, &Call, &Target) -> Result<Answer, Error> = match call.method.as_str() {
            "OPTIONS" => return Ok(Answer::empty(200).with("allow", METHODS)),
            "GET" | "HEAD" => return objects::get(self, call, &target),
            "PROPFIND" => return properties::find(self, call, &target),
            "REPORT" => return report::run(self, call, &target),
            "POST" if let Target::Home(home) = target => return Ok(file::repaired(call, home)),
            "POST" if let Target::Collection(Home::Calendars, name) = &target => match name.as_str() {
                INBOX => return opened::assess(self, call),
                _ => opened::apply,
            },
            "PUT" => objects::put,
            "DELETE" if matches!(target, Target::Object(..)) => objects::delete,
            "MOVE" => objects::relocate,
            "DELETE" => manage::delete,
            "MKCOL" | "MKCALENDAR" => manage::create,
            "PROPPATCH" => manage::patch,
            _ => return Err(Error::http(405, "the method is not supported")),
        };
        if self.user.is_read_only {
            return Err(Condition::PRIVILEGES.failed("the token allows no changes"));
        }
        self.retrying(|context| write(context, call, &target))
    }

    /// Repeats `work` while its commit finds that something it has read is out of date.
    pub(crate) fn retrying<T>(
        &mut self,
        work: impl Fn(&mut Context) -> Result<T, Error>,
    ) -> Result<T, Error> {
        for _ in 1..ATTEMPTS_MAX {
            match work(self) {
                Err(error) if error == conflict() => self.check_time()?,
                result => return result,
            }
        }
        work(self)
    }

    /// Lets the customer's other jobs take a turn, and fails once the job's time is up. A client's request
    /// also fails once the client has gone or its account is disabled. That leaves no change half done,
    /// because each object changes in one commit with its messages.
    pub(crate) fn check_time(&self) -> Result<(), Error> {
        yield_turn();
        if self.is_request && is_abandoned() {
            return Err(Error::http(503, "the client has gone"));
        }
        if self.is_request && self.dav.mail.directory().read().is_blocked(self.user.account) {
            return Err(Error::http(401, "the login has been revoked"));
        }
        if Instant::now() < self.deadline {
            Ok(())
        } else {
            Err(Error::http(503, "the request has taken too long"))
        }
    }

    /// Runs a future on this thread. Other jobs may use the processor while it waits.
    pub(crate) fn wait<T>(&self, future: impl Future<Output = T>) -> Result<T, Error> {
        block_on(&self.dav.runtime, future).map_err(|_| Error::http(503, "the server is stopping"))
    }

    /// Commits edits, all or none, and renews the view. The server's own notes ignore the quota.
    pub(crate) fn commit(
        &mut self,
        edits: Vec<DocumentEdit>,
        is_subject_to_quota: bool,
    ) -> Result<(), Error> {
        self.commit_once(edits, is_subject_to_quota, None)
    }

    /// As [`Context::commit`], which has no effect if an earlier commit had the same `request`.
    pub(crate) fn commit_once(
        &mut self,
        edits: Vec<DocumentEdit>,
        is_subject_to_quota: bool,
        request: Option<RequestId>,
    ) -> Result<(), Error> {
        if !fit(&edits) {
            let condition = Condition(403, estafette_dav::xml::CALDAV, "max-resource-size");
            return Err(condition.failed("the meeting and its invitations are too large; remove attachments"));
        }
        let mail = Arc::clone(&self.dav.mail);
        let at = self.view.at();
        let is_stored = |edit: &DocumentEdit| matches!(edit, DocumentEdit::Put { collection, .. } if !estafette_mailbox::is_transient(collection));
        if edits.iter().any(is_stored) && !mail.accepts_mail() {
            return Err(
                Condition(507, estafette_dav::xml::DAV, "sufficient-disk-space").failed("the disk is full")
            );
        }
        let action =
            Action::Documents { edits, quota: mail.quota(at.account).filter(|_| is_subject_to_quota) };
        let execute = async move {
            match request {
                Some(request) => mail.locator().mailbox_once(at, action, request).await,
                None => mail.execute(at, action, Vec::new()).await,
            }
        };
        let (at, response) = self.wait(execute)?.or_fail()?;
        // If the account has just left this node, the old view stays, and a further edit conflicts.
        if let Ok(view) = self.dav.mail.account_view(at) {
            self.view = view;
        }
        if let Response::Refused(refusal) = response { Err(refusal).or_fail() } else { Ok(()) }
    }
}

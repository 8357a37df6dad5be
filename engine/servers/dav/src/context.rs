//! [`Context`]: one job in one account. It lives on a blocking thread, and waits there for the runtime to
//! commit its edits.

use crate::http::{Answer, Call, METHODS};
use crate::proxy::Job;
use crate::target::Target;
use crate::{Dav, User, imip, manage, objects, properties, replies, report};
use estafette_dav::{Condition, Error};
use estafette_directory::Account;
use estafette_mailbox::{AccountRef, AccountView, Action, DocumentEdit, Refusal, Response};
use estafette_mailstore::Error as StoreError;
use estafette_node::admission::{while_idle, yield_turn};
use estafette_types::Address;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time after which a job starts no further work.
const JOB_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a change is tried when others come between its reading and its writing.
const ATTEMPTS_MAX: usize = 64;
/// The most former addresses with which an account can organize meetings.
const FORMER_ADDRESSES_MAX: usize = 64;

pub(crate) struct Context {
    pub(crate) dav: Arc<Dav>,
    pub(crate) user: User,
    pub(crate) account: Arc<Account>,
    /// Has all changes from before the job, and the job's own.
    pub(crate) view: AccountView,
    /// The name of the account in URLs: the one that the client has used, or else the username.
    pub(crate) name: String,
    deadline: Instant,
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
    pub(crate) fn open(dav: Arc<Dav>, user: User, at: AccountRef) -> Result<Context, Error> {
        let account = dav.mail.directory().read().account(user.account).cloned().ok_or_else(not_found)?;
        let (view, name) = (dav.mail.account_view(at).or_fail()?, account.username.to_string());
        Ok(Context { dav, user, account, view, name, deadline: Instant::now() + JOB_TIMEOUT })
    }

    pub(crate) fn run(&mut self, job: &Job) -> Result<Answer, Error> {
        match job {
            Job::Call(call) => self.dispatch(call),
            Job::Reply { author, text } => self.retrying(|context| replies::apply(context, author, text)),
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
            "POST" => return imip::post(&target),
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

    /// Lets the customer's other jobs take a turn, and fails once the job's time is up.
    pub(crate) fn check_time(&self) -> Result<(), Error> {
        yield_turn();
        if Instant::now() < self.deadline {
            Ok(())
        } else {
            Err(Error::http(503, "the request has taken too long"))
        }
    }

    /// Runs a future as a task and waits for it. A task is cancelled cleanly when the runtime stops.
    pub(crate) fn wait<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, Error> {
        let runtime = &self.dav.runtime;
        while_idle(|| runtime.block_on(runtime.spawn(future)))
            .map_err(|_| Error::http(503, "the server is stopping"))
    }

    /// Commits edits, all or none, and renews the view. The server's own notes ignore the quota.
    pub(crate) fn commit(
        &mut self,
        edits: Vec<DocumentEdit>,
        is_subject_to_quota: bool,
    ) -> Result<(), Error> {
        let (mail, at) = (Arc::clone(&self.dav.mail), self.view.at());
        if edits.iter().any(|edit| matches!(edit, DocumentEdit::Put { .. })) && !mail.accepts_mail() {
            return Err(
                Condition(507, estafette_dav::xml::DAV, "sufficient-disk-space").failed("the disk is full")
            );
        }
        let action =
            Action::Documents { edits, quota: mail.quota(at.account).filter(|_| is_subject_to_quota) };
        let (at, response) =
            self.wait(async move { mail.execute(at, action, Vec::new()).await })?.or_fail()?;
        // If the account has just left this node, the old view stays, and a further edit conflicts.
        if let Ok(view) = self.dav.mail.account_view(at) {
            self.view = view;
        }
        if let Response::Refused(refusal) = response { Err(refusal).or_fail() } else { Ok(()) }
    }

    /// Whether an address is the account's own. Grants to send as others do not count.
    pub(crate) fn is_own(&self, address: &str) -> bool {
        Address::parse(address)
            .is_ok_and(|address| self.dav.mail.directory().read().owns(self.user.account, &address))
    }

    /// The enabled addresses of the account, the primary one first. They are followed by those that a
    /// rename or a move has left in service, because existing meetings name them.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let directory = self.dav.mail.directory().read();
        let Some(domain) = self.account.domain.and_then(|id| directory.domain(id)) else { return Vec::new() };
        let enabled = self.account.addresses.iter().filter(|address| address.enabled);
        let at = |name: estafette_types::Domain| {
            enabled.clone().map(move |one| Address { local: one.local.clone(), domain: name.clone() })
        };
        let renamed = domain.former_names.iter().rev().flat_map(|(name, _)| at(name.clone()));
        let renamed = renamed.filter(|address| directory.owns(self.user.account, address));
        let moved = directory.own_aliases(self.user.account).filter(|address| address.domain != domain.name);
        let former = renamed.chain(moved).take(FORMER_ADDRESSES_MAX);
        at(domain.name.clone()).chain(former).map(|address| address.to_string()).collect()
    }
}

//! Reads all mailboxes for the oracle, over IMAP if the node offers it and otherwise over POP3.

mod imap;
mod pop3;

pub(crate) use imap::{Imap, listed, number_after};
pub(crate) use pop3::Pop3;

use crate::message;
use crate::oracle::{Account, Content, Outcome};
use crate::wire::ANSWER_WAIT;
use std::io;
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// Mailboxes read at the same time.
const AT_ONCE: usize = 4;

/// The protocol and address for reading mail.
#[derive(Clone, Debug)]
pub(crate) enum MailEndpoint {
    Imap(String),
    Pop3(String),
}

/// The credentials of an account.
#[derive(Clone, Debug)]
pub(crate) struct Login {
    pub(crate) username: String,
    pub(crate) password: String,
}

/// How much is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    /// All bytes of all messages.
    All,
    /// All UIDs, and the bytes of messages that were not seen before.
    New,
}

/// Selects the messages to verify byte for byte. Other messages are only listed.
pub(crate) type Wanted = Arc<dyn Fn(Account, u32) -> bool + Send + Sync>;

/// Reads the mailboxes of all accounts.
pub(crate) async fn read(endpoint: &MailEndpoint, logins: &[Login], wanted: &Wanted) -> Vec<Outcome> {
    let places = Arc::new(Semaphore::new(AT_ONCE));
    let mut readers = JoinSet::new();
    for (account, login) in logins.iter().cloned().enumerate() {
        let endpoint = endpoint.clone();
        let places = Arc::clone(&places);
        let wanted = Arc::clone(wanted);
        readers.spawn(async move {
            let _place = places.acquire().await;
            let wanted = move |uid| wanted(account, uid);
            let result = match &endpoint {
                MailEndpoint::Imap(address) => {
                    imap::read(address, &login, ANSWER_WAIT, account, &wanted).await
                }
                MailEndpoint::Pop3(address) => pop3::read(address, &login, account, &wanted).await,
            };
            result.unwrap_or_else(|error| Outcome::Refused(account, error.to_string()))
        });
    }
    let mut outcomes = Vec::new();
    while let Some(outcome) = readers.join_next().await {
        outcomes.extend(outcome);
    }
    outcomes
}

/// Classifies a stored message. `size` is its listed size.
fn content(stored: &[u8], size: Option<usize>) -> Content {
    match message::recognise(stored) {
        Some((id, _)) if size.is_some_and(|size| size != stored.len()) => Content::WrongSize(id),
        Some((id, digest)) => Content::Ours(id, digest),
        None => Content::Foreign,
    }
}

fn unexpected(what: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.into())
}

//! The input of a script: the message, its SMTP envelope and the current time.

use crate::{Problem, Script, TrackedId};

/// The message and the delivery context that a script is evaluated against.
#[derive(Clone, Copy)]
pub struct Mail<'a> {
    /// The raw header block.
    pub header: &'a [u8],
    /// The raw message, including its header. It may be truncated. Only tests on the body
    /// and on MIME parts read it.
    pub message: &'a [u8],
    /// The size of the whole message in bytes.
    pub size: u64,
    /// The envelope sender. It is empty for the null sender, as in a bounce.
    pub sender: &'a str,
    /// The envelope recipient.
    pub recipient: &'a str,
    /// The current time in milliseconds since the Unix epoch.
    pub now_ms: u64,
    /// The recipient delimiter in `user+detail@domain` (RFC 5233); `None` disables subaddressing.
    pub separator: Option<char>,
    /// Returns the visible text of an HTML document, for `body :text`.
    pub html_to_text: &'a dyn Fn(&str) -> String,
    /// The account and the server. `&()` stands for an empty account.
    pub context: &'a dyn Context,
}

/// What a script can learn beyond the message. An error from any method ends the run.
pub trait Context {
    /// Returns the account's script of this name, for `include :personal` (RFC 6609 §3.2).
    fn script(&self, _name: &str) -> Option<&Script> {
        None
    }

    /// Returns the value of an environment item (RFC 5183 §4.1), whose name is in lower case.
    fn environment(&self, _item: &str) -> Option<String> {
        None
    }

    /// Returns the likelihood of spam from 0 to 100, or `None` if the message was not tested
    /// (RFC 5235 §3.2.2).
    fn spam_percent(&self) -> Option<u8> {
        None
    }

    /// Returns whether a scanner has tested the message and found no virus (RFC 5235 §3.3).
    fn is_virus_free(&self) -> bool {
        false
    }

    /// Converts a mailbox name in a hand-written script to the stored name, which the other methods and
    /// the actions use.
    fn stored_name(&self, mailbox: String) -> String {
        mailbox
    }

    /// Returns whether a mailbox exists and can hold messages (RFC 5490 §3.1).
    ///
    /// # Errors
    /// [`Problem::Unavailable`] or [`Problem::TooManyLookups`].
    fn mailbox_exists(&self, _mailbox: &str) -> Result<bool, Problem> {
        Ok(false)
    }

    /// Returns the name of the mailbox with a special-use attribute such as `\Junk` (RFC 8579).
    ///
    /// # Errors
    /// As [`Context::mailbox_exists`].
    fn mailbox_with_use(&self, _attribute: &str) -> Result<Option<String>, Problem> {
        Ok(None)
    }

    /// Returns an IMAP annotation of a mailbox, or of the server if `mailbox` is `None` (RFC 5490).
    ///
    /// # Errors
    /// As [`Context::mailbox_exists`].
    fn annotation(&self, _mailbox: Option<&str>, _name: &str) -> Result<Option<String>, Problem> {
        Ok(None)
    }

    /// Returns whether an earlier delivery has recorded this ID (RFC 7352 §3).
    ///
    /// # Errors
    /// [`Problem::TooManyLookups`].
    fn is_duplicate(&self, _id: &TrackedId) -> Result<bool, Problem> {
        Ok(false)
    }
}

impl Context for () {}

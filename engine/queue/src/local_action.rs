//! What is done for a recipient here beside putting the message into its inbox.

use estafette_mailbox::{AnswerLimits, Flags, Target};
use estafette_types::Address;
use serde::{Deserialize, Serialize};

/// Something to be done for a recipient whose account is here.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LocalAction {
    /// It is put somewhere else, or with flags.
    File(Filing),
    /// The sender may be due an automatic answer.
    Answer(Box<AutoReply>),
    /// The same, which another queue had first, and the name by which the account's shard knows it.
    HandedOn([u8; 16], Box<AutoReply>),
}

/// How a mailbox takes a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filing {
    /// `None`: where the message is put for everybody.
    pub target: Option<Target>,
    /// What it is marked with.
    pub flags: Flags,
    /// Which copy it is, from 0, where the owner's rules want several.
    pub copy: u32,
}

/// An automatic answer, as it is to be written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutoReply {
    /// A hash of what answers: its answers are counted together.
    pub by: [u8; 16],
    /// How many answers an address is sent.
    pub limits: AnswerLimits,
    /// Whom it is from; `None`: the address that was written to.
    pub from: Option<Address>,
    /// Where answers to it go.
    pub reply_to: Option<Address>,
    /// `None`: that of the message, marked as an automatic answer.
    pub subject: Option<String>,
    /// What it says.
    pub text: String,
    /// What the text is.
    pub kind: TextKind,
    /// Files of the account's pool that go with it.
    pub files: Vec<String>,
}

/// What the text of an answer is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TextKind {
    /// Plain.
    Plain,
    /// A page.
    Html,
    /// A MIME entity, with a header of its own (RFC 5230 §4.3).
    Mime,
}

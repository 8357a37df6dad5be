//! The commands and responses of the ACL extension (RFC 4314).

use super::command::Mailbox;
use super::encode::Encoder;
use estafette_types::{Rights, RightsEdit};

/// The longest identifier, in bytes.
pub const IDENTIFIER_MAX_BYTES: usize = 512;

/// The rights of RFC 2086 that stand for several others (RFC 4314 §2.1.1).
const VIRTUAL_RIGHTS: [(char, Rights); 2] = [('c', Rights::MAILBOXES), ('d', Rights::REMOVE)];

/// An ACL command without its mailbox. An identifier names a user, or is `anyone`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AclAction {
    /// `SETACL mailbox identifier mod-rights`
    Set(String, RightsEdit),
    /// `DELETEACL mailbox identifier`
    Delete(String),
    /// `GETACL mailbox`
    Get,
    /// `LISTRIGHTS mailbox identifier`
    ListRights(String),
    /// `MYRIGHTS mailbox`
    MyRights,
}

impl AclAction {
    /// The name of the command.
    pub fn verb(&self) -> &'static str {
        match self {
            AclAction::Set(..) => "SETACL",
            AclAction::Delete(_) => "DELETEACL",
            AclAction::Get => "GETACL",
            AclAction::ListRights(_) => "LISTRIGHTS",
            AclAction::MyRights => "MYRIGHTS",
        }
    }
}

/// The letters of the rights, and of each virtual right that has a member among them.
fn letters(rights: Rights) -> String {
    let mut letters = rights.to_string();
    let held = VIRTUAL_RIGHTS.iter().filter(|(_, members)| rights.has_any(*members));
    letters.extend(held.map(|(letter, _)| *letter));
    letters
}

impl Encoder {
    /// `* ACL mailbox *(identifier rights)` (RFC 4314 §3.6)
    pub fn acl(&mut self, mailbox: &Mailbox, entries: &[(String, Rights)]) {
        self.raw("* ACL ");
        self.mailbox(mailbox);
        for (identifier, rights) in entries {
            self.word(identifier);
            self.word(&letters(*rights));
        }
        self.raw("\r\n");
    }

    /// `* LISTRIGHTS mailbox identifier always *(right)` (RFC 4314 §3.7). Each right that is not
    /// `always` granted can be granted by itself.
    pub fn list_rights(&mut self, mailbox: &Mailbox, identifier: &str, always: Rights) {
        self.raw("* LISTRIGHTS ");
        self.mailbox(mailbox);
        self.word(identifier);
        let fixed = letters(always);
        self.word(&fixed);
        for letter in letters(Rights::ALL).chars().filter(|letter| !fixed.contains(*letter)) {
            self.print(format_args!(" {letter}"));
        }
        self.raw("\r\n");
    }

    /// `* MYRIGHTS mailbox rights` (RFC 4314 §3.8)
    pub fn my_rights(&mut self, mailbox: &Mailbox, rights: Rights) {
        self.raw("* MYRIGHTS ");
        self.mailbox(mailbox);
        self.word(&letters(rights));
        self.raw("\r\n");
    }

    /// `SP astring`
    fn word(&mut self, text: &str) {
        self.raw(" ");
        self.astring(text.as_bytes());
    }
}

//! The header fields of a copy for a member of a mailing list (RFC 2369, RFC 2919, RFC 8058).
//!
//! Invariant: the fields are ASCII, and never stored. Each attempt derives them from the directory.

use super::{MemberToken, TOKEN_HEADER};
use crate::Acceptor;
use crate::compose::Text;
use bytes::Bytes;
use estafette_directory::{Directory, HostService, Writers};
use estafette_mime::encode::{folded_field, phrase};
use estafette_types::{AccountId, Address};

/// The most characters of the group's name in `List-Id`.
const NAME_MAX_CHARS: usize = 60;
/// The beginning of the names of all fields that describe a list.
const PREFIX: &[u8] = b"List-";

/// The fields for one member.
#[derive(Clone, Debug)]
pub struct ListFields(Bytes);

/// Whether a local part needs no quoting in an identifier and in a `mailto` URI.
fn is_plain(local: &str) -> bool {
    let is_word = |word: &str| {
        !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    local.split('.').all(is_word)
}

/// Returns the identifier of a group's list (RFC 2919 §2), such as `news.example.org`.
pub fn list_id(directory: &Directory, group: AccountId) -> Option<String> {
    let Address { local, domain } = directory.primary_address(directory.account(group)?)?;
    let label = if is_plain(local.as_str()) { local.folded() } else { format!("list-{}", group.0) };
    Some(format!("{label}.{}", domain.to_ascii()))
}

/// Whether a field is replaced in the copy for a member.
pub(crate) fn is_list_field(name: &[u8]) -> bool {
    name.get(..PREFIX.len()).is_some_and(|start| start.eq_ignore_ascii_case(PREFIX))
        || name.eq_ignore_ascii_case(TOKEN_HEADER.as_bytes())
}

impl ListFields {
    /// Returns the beginning of a message with these fields in place of those of any other list.
    /// Returns `None` if the header does not end in `start` although the message `continues`.
    pub fn apply(&self, start: Vec<Bytes>, continues: bool) -> Option<Vec<Bytes>> {
        let mut text = Text::split(start);
        if !text.has_whole_header() || (continues && !text.has_separator()) {
            return None;
        }
        text.remove_fields(|field| is_list_field(field.name()));
        Some(text.under([self.0.clone()]))
    }
}

impl Acceptor {
    /// Returns the URL of the web pages for the members of a group, without a path. Returns `None` if
    /// the server has no public HTTPS address.
    pub fn unsubscribe_site(&self, directory: &Directory, group: AccountId) -> Option<String> {
        let port = self.https_port()?;
        let own = directory.working_host(directory.account(group)?.domain?, HostService::Webmail);
        let host = own.map(|own| own.name.clone()).or_else(|| self.hostname())?.to_ascii();
        host.contains('.').then(|| crate::notices::https_url(&host, port, ""))
    }

    /// Returns the fields of the copy that `group` sends to `member`; `None` if the group is gone.
    pub fn list_fields(&self, group: AccountId, member: &Address) -> Option<ListFields> {
        let token = MemberToken::new(self.directory().data_key(), group, &member.to_string().to_lowercase());
        let directory = self.directory().read();
        let account = directory.account(group)?;
        let Address { local, domain } = directory.primary_address(account)?;
        let host = domain.to_ascii();
        let id = list_id(&directory, group)?;

        let name: String = account.real_name.trim().chars().take(NAME_MAX_CHARS).collect();
        let mut words = if name.is_empty() { Vec::new() } else { phrase(&name) };
        words.push(format!("<{id}>"));
        let mut lines = vec![folded_field("List-Id", &words)];
        let members_may_post =
            matches!(directory.group_policy(group).writers, Writers::Anyone | Writers::Members);
        if members_may_post && is_plain(local.as_str()) {
            lines.push(format!("List-Post: <mailto:{}@{host}>\r\n", local.as_str()));
        }
        match self.unsubscribe_site(&directory, group) {
            Some(site) => {
                lines.push(format!("List-Unsubscribe: <{site}/unsubscribe/{token}>\r\n"));
                lines.push("List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n".to_owned());
            }
            None => lines
                .push(format!("List-Unsubscribe: <mailto:postmaster@{host}?subject=unsubscribe%20{id}>\r\n")),
        }
        lines.push(format!("{TOKEN_HEADER}: {token}\r\n"));
        Some(ListFields(lines.concat().into()))
    }
}

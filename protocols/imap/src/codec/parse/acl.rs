//! SETACL, DELETEACL, GETACL, LISTRIGHTS and MYRIGHTS (RFC 4314 §7).

use super::cursor::{Cursor, Parsed};
use super::{argument, mailbox};
use crate::codec::acl::{AclAction, IDENTIFIER_MAX_BYTES};
use crate::codec::command::CommandBody;
use crate::codec::fault::Fault;
use estafette_types::RightsEdit;

/// Parses the arguments of one of the five commands.
pub(super) fn command(verb: &str, cursor: &mut Cursor<'_>) -> Parsed<CommandBody> {
    let mailbox = mailbox::argument(cursor)?;
    let action = match verb {
        "SETACL" => AclAction::Set(identifier(cursor)?, rights(cursor)?),
        "DELETEACL" => AclAction::Delete(identifier(cursor)?),
        "LISTRIGHTS" => AclAction::ListRights(identifier(cursor)?),
        "GETACL" => AclAction::Get,
        _ => AclAction::MyRights,
    };
    Ok(CommandBody::Acl { mailbox, action })
}

fn identifier(cursor: &mut Cursor<'_>) -> Parsed<String> {
    let text = argument(cursor)?;
    let is_valid = (1..=IDENTIFIER_MAX_BYTES).contains(&text.len()) && !text.contains(char::is_control);
    if is_valid { Ok(text) } else { Err(Fault::Expected("an address, a username or 'anyone'")) }
}

/// `mod-rights`. An unknown right must not be ignored (RFC 4314 §3.1).
fn rights(cursor: &mut Cursor<'_>) -> Parsed<RightsEdit> {
    RightsEdit::parse(&argument(cursor)?).map_err(|_| Fault::Expected("rights out of 'lrswipkxteacd'"))
}

//! The non-mail commands: NOOP, RSET, QUIT, VRFY, HELP, and those that are not implemented.

use super::Session;
use super::session::{Out, Outcome};
use crate::{Error, Reply};

pub(super) fn noop(session: &mut Session, _argument: &str, out: &mut Out) -> Outcome {
    session.reply(&Reply::new(250, (2, 0, 0), "Ok"), out);
    Ok(())
}

pub(super) fn rset(session: &mut Session, _argument: &str, out: &mut Out) -> Outcome {
    session.transaction = None;
    session.reply(&Reply::new(250, (2, 0, 0), "Ok"), out);
    Ok(())
}

pub(super) fn quit(session: &mut Session, _argument: &str, out: &mut Out) -> Outcome {
    session.reply(&Reply::new(221, (2, 0, 0), "Bye"), out);
    session.close(out);
    Ok(())
}

/// Neither confirms nor denies an address (RFC 5321 §3.5.3).
pub(super) fn vrfy(session: &mut Session, argument: &str, out: &mut Out) -> Outcome {
    if argument.is_empty() {
        return Err(Error::Syntax("VRFY address").reply());
    }
    session.reply(
        &Reply::new(252, (2, 5, 0), "Cannot VRFY user, but will accept message and attempt delivery"),
        out,
    );
    Ok(())
}

pub(super) fn help(session: &mut Session, _argument: &str, out: &mut Out) -> Outcome {
    session.reply(&Reply::new(214, (2, 0, 0), "See RFC 5321"), out);
    Ok(())
}

/// RFC 5321 §4.2.4: a verb that is known and not offered here.
pub(super) fn not_offered(_session: &mut Session, _argument: &str, _out: &mut Out) -> Outcome {
    Err(Reply::new(502, (5, 5, 1), "Error: command not implemented"))
}

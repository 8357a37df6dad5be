//! HELO, EHLO, LHLO and STARTTLS.

use super::Session;
use super::config::{Kind, TlsMode};
use super::session::{Out, Outcome};
use crate::{Error, Reply};
use std::fmt::Write;
use std::sync::Arc;

/// The number of characters that are kept of the name in HELO.
const NAME_MAX: usize = 255;

pub(super) fn helo(session: &mut Session, name: &str, out: &mut Out) -> Outcome {
    begin(session, name, false, false)?;
    let text = session.config.hostname.clone();
    session.reply(&Reply::bare(250, text), out);
    Ok(())
}

pub(super) fn ehlo(session: &mut Session, name: &str, out: &mut Out) -> Outcome {
    begin(session, name, true, false)?;
    extensions(session, out);
    Ok(())
}

pub(super) fn lhlo(session: &mut Session, name: &str, out: &mut Out) -> Outcome {
    begin(session, name, true, true)?;
    extensions(session, out);
    Ok(())
}

/// Records the client's name and resets the transaction (RFC 5321 §4.1.4). The name is not
/// verified, because a mismatch must not cause a rejection.
fn begin(session: &mut Session, name: &str, extended: bool, lmtp: bool) -> Outcome {
    if lmtp != session.is_lmtp() {
        let text = if lmtp {
            "Error: this is an SMTP server, use EHLO"
        } else {
            "Error: this is an LMTP server, use LHLO"
        };
        return Err(Reply::new(500, (5, 5, 1), text));
    }
    if name.is_empty() {
        return Err(Error::Syntax("HELO/EHLO hostname").reply());
    }
    session.transaction = None;
    session.needs_greeting = false;
    let peer = Arc::make_mut(&mut session.peer);
    peer.hello = safe_name(name);
    peer.extended = extended;
    peer.lmtp = lmtp;
    if let Some(attributes) = &session.xclient {
        attributes.apply(peer);
    }
    Ok(())
}

pub(super) fn safe_name(name: &str) -> String {
    // Devices send any text. As in Postfix, characters that could break a header become `?`.
    let safe = |c: char| if c.is_ascii_graphic() && !"()<>\\\";,@".contains(c) { c } else { '?' };
    name.chars().take(NAME_MAX).map(safe).collect()
}

/// Sends the EHLO reply with the available extensions (RFC 5321 §4.1.1.1).
fn extensions(session: &mut Session, out: &mut Out) {
    let config = Arc::clone(&session.config);
    let tls = session.peer.tls.is_some();
    let mut text = config.hostname.clone();
    // Writing to a String cannot fail.
    let _ = write!(text, "\nPIPELINING\nSIZE {}", config.limits.body.size);
    text.push_str("\n8BITMIME\nENHANCEDSTATUSCODES\nDSN\nCHUNKING\nBINARYMIME\nSMTPUTF8");
    if config.tls == TlsMode::StartTls && !tls {
        text.push_str("\nSTARTTLS");
    }
    if config.kind == Kind::Submission && (tls || !config.require_tls_for_auth) {
        let _ = write!(
            text,
            "\nAUTH {}",
            estafette_sasl::Mechanism::names(config.offer_scram && !config.hide_scram, config.offer_bearer)
                .join(" ")
        );
    }
    if tls && config.offer_requiretls {
        text.push_str("\nREQUIRETLS");
    }
    if session.trusts_proxy {
        let _ = write!(text, "\n{}", super::xclient::KEYWORD);
    }
    let _ = write!(text, "\nLIMITS MAILMAX={} RCPTMAX={}", config.limits.mails, config.limits.recipients);
    session.reply(&Reply::bare(250, text), out);
}

pub(super) fn starttls(session: &mut Session, _argument: &str, out: &mut Out) -> Outcome {
    if session.peer.tls.is_some() {
        return Err(Reply::new(503, (5, 5, 1), "Error: TLS already active"));
    }
    if session.config.tls != TlsMode::StartTls {
        return Err(Reply::new(502, (5, 5, 1), "Error: STARTTLS not available"));
    }
    session.reply(&Reply::new(220, (2, 0, 0), "Ready to start TLS"), out);
    session.start_tls(out);
    Ok(())
}

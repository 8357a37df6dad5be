//! Feeds the lines of an old server to a proxied login. No command precedes a required STARTTLS but
//! EHLO, and the capabilities that reach the client are atoms.

use estafette_auth::old_server::dialogue::{Dialogue, OldLogin, Service, Step};

pub(super) fn run(data: &[u8]) {
    for service in [Service::Imap, Service::Pop3, Service::Submission] {
        converse(service, false, data);
        converse(service, true, data);
    }
}

fn converse(service: Service, mut needs_starttls: bool, data: &[u8]) {
    let login = OldLogin { name: "ann".to_owned(), master: None, password: "secret".to_owned().into() };
    let client = ([192, 0, 2, 1], 7).into();
    let Some(mut dialogue) = Dialogue::new(service, &login, "new.test", client, needs_starttls) else {
        return;
    };
    for line in data.split(|byte| *byte == b'\n') {
        match dialogue.received(line) {
            Step::Read => {}
            Step::Send(line) => assert!(!needs_starttls || line.starts_with("EHLO") || line.ends_with("TLS")),
            Step::StartTls => {
                needs_starttls = false;
                dialogue.secured();
            }
            Step::Accepted(names) => {
                assert!(!needs_starttls && names.concat().chars().all(|c| c.is_ascii_graphic() && c != ']'));
                return;
            }
            Step::Rejected | Step::Failed(_) => return,
        }
    }
}

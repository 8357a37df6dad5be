//! Starts the compared servers as private instances on loopback, each in its own directory.

mod certificate;
mod dovecot;
mod estafette;
mod inotify;
mod postfix;

pub(crate) use estafette::{Estafette, Plan};
pub(crate) use inotify::InotifyLimit;
pub(crate) use postfix::Postfix;

use crate::error::BenchError;
use clap::ValueEnum;
use dovecot::{Dovecot, Flavour};
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::time::{Duration, Instant};

/// The longest that a server may take to start or to end.
const START_SECONDS_MAX: u64 = 60;

/// A server configuration to compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Kind {
    /// Estafette with its default I/O backend: io_uring, if available.
    Estafette,
    /// Estafette with epoll.
    EstafetteEpoll,
    /// Estafette without its search index.
    EstafetteUnindexed,
    /// Another build of Estafette, which `--baseline` names.
    #[value(skip)]
    Baseline,
    /// Dovecot as packaged by Debian, with Maildir.
    Dovecot,
    /// Dovecot with flags and indexes synced too, as in Estafette.
    DovecotSynced,
    /// Dovecot with `imap_hibernate_timeout`.
    DovecotHibernate,
    /// Dovecot with mdbox.
    DovecotMdbox,
    /// Dovecot with mdbox and `dovecot-fts-xapian`.
    DovecotXapian,
    /// Postfix in front of Dovecot.
    Postfix,
}

impl Kind {
    /// Its name in tables.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Kind::Estafette => "estafette",
            Kind::EstafetteEpoll => "estafette-epoll",
            Kind::EstafetteUnindexed => "estafette-unindexed",
            Kind::Baseline => "baseline",
            Kind::Dovecot => "dovecot",
            Kind::DovecotSynced => "dovecot-synced",
            Kind::DovecotHibernate => "dovecot-hibernate",
            Kind::DovecotMdbox => "dovecot-mdbox",
            Kind::DovecotXapian => "dovecot-xapian",
            Kind::Postfix => "postfix+dovecot",
        }
    }

    /// Whether the server uses one process per session, so that fewer sessions suffice for a
    /// measurement.
    pub(crate) fn has_process_for_session(self) -> bool {
        !matches!(self, Kind::Estafette | Kind::EstafetteEpoll | Kind::EstafetteUnindexed | Kind::Baseline)
    }

    /// How long an idle session has to be left alone until it takes its least memory.
    pub(crate) fn idle_settle_seconds(self) -> u64 {
        if self == Kind::DovecotHibernate { dovecot::HIBERNATE_SECONDS + 5 } else { 3 }
    }

    /// Starts the server with `accounts` accounts in an empty directory.
    pub(crate) fn start(
        self,
        program: &Path,
        folder: &Path,
        accounts: usize,
    ) -> Result<Box<dyn Server>, BenchError> {
        Ok(match self {
            Kind::Estafette | Kind::Baseline => {
                Box::new(Estafette::start(program, folder, accounts, "auto", "")?)
            }
            Kind::EstafetteEpoll => Box::new(Estafette::start(program, folder, accounts, "epoll", "")?),
            Kind::EstafetteUnindexed => {
                let settings = "[storage]\nsearch_index = false\n";
                Box::new(Estafette::start(program, folder, accounts, "auto", settings)?)
            }
            Kind::Dovecot => Box::new(Dovecot::start(folder, accounts, Flavour::AsShipped)?),
            Kind::DovecotSynced => Box::new(Dovecot::start(folder, accounts, Flavour::Synced)?),
            Kind::DovecotHibernate => Box::new(Dovecot::start(folder, accounts, Flavour::Hibernating)?),
            Kind::DovecotMdbox => Box::new(Dovecot::start(folder, accounts, Flavour::Mdbox)?),
            Kind::DovecotXapian => Box::new(Dovecot::start(folder, accounts, Flavour::Xapian)?),
            Kind::Postfix => Box::new(Postfix::start(folder, accounts)?),
        })
    }
}

/// Where a server can be reached, host:port; `None` where it has no such service.
#[derive(Clone, Debug, Default)]
pub(crate) struct Services {
    /// Plaintext LMTP.
    pub(crate) lmtp: Option<String>,
    /// Plaintext SMTP.
    pub(crate) smtp: Option<String>,
    /// Plaintext IMAP.
    pub(crate) imap: Option<String>,
    /// IMAP with implicit TLS.
    pub(crate) imaps: Option<String>,
    /// Plaintext POP3.
    pub(crate) pop3: Option<String>,
    /// POP3 with implicit TLS.
    pub(crate) pop3s: Option<String>,
}

/// A running server.
pub(crate) trait Server {
    /// Returns the IDs of the server's top-level processes.
    fn pids(&self) -> Vec<u32>;
    /// Where it can be reached.
    fn services(&self) -> &Services;
    /// The addresses of the accounts.
    fn recipients(&self) -> Vec<String>;
    /// `user:password` of the accounts, in the same order.
    fn logins(&self) -> Vec<String>;
    /// Whether the server acknowledges mail before delivering it. [`Server::settled`] waits for the
    /// delivery.
    fn queues(&self) -> bool {
        false
    }
    /// Waits until everything that was accepted has been delivered.
    fn settled(&self) -> Result<(), BenchError> {
        Ok(())
    }
    /// Ends it.
    fn stop(&mut self);
}

/// A port that nobody listens on at the moment.
pub(crate) fn free_port() -> Result<u16, BenchError> {
    free_port_of(Ipv4Addr::LOCALHOST)
}

/// Returns a currently unused port of this address.
pub(crate) fn free_port_of(host: Ipv4Addr) -> Result<u16, BenchError> {
    Ok(TcpListener::bind((host, 0))?.local_addr()?.port())
}

/// Waits until `ready` says true.
pub(crate) fn wait_for(server: &'static str, mut ready: impl FnMut() -> bool) -> Result<(), BenchError> {
    let end = Instant::now() + Duration::from_secs(START_SECONDS_MAX);
    while !ready() {
        if Instant::now() > end {
            return Err(BenchError::Start {
                server,
                why: format!("it was not ready within {START_SECONDS_MAX} s"),
            });
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

/// Whether a port of 127.0.0.1 accepts connections.
pub(crate) fn answers(port: u16) -> bool {
    std::net::TcpStream::connect(("127.0.0.1", port)).is_ok()
}

fn pid_in(path: &Path) -> Option<u32> {
    std::fs::read_to_string(path).ok()?.trim().parse().ok()
}

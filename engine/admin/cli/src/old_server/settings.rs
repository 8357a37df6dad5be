//! The options and the display of an old server's settings, which `estafette migration` uses too.

use crate::import::FolderArguments;
use crate::output::{joined, optional, yes_no};
use crate::{CliError, password_from_stdin};
use clap::Args;
use estafette_api_types as wire;

#[derive(Args, Debug)]
pub struct ServerSettings {
    /// The name or IP address of the old server; not a name that moves to this one
    #[arg(long)]
    host: Option<String>,
    /// The protection of IMAP, POP3 and submission [default: tls]
    #[arg(long, value_enum)]
    security: Option<wire::ImapSecurity>,
    /// The IMAP port [default: 993, or 143 without implicit TLS]
    #[arg(long, value_name = "PORT")]
    imap_port: Option<u16>,
    /// The protection of IMAP alone
    #[arg(long, value_enum, value_name = "SECURITY")]
    imap_security: Option<wire::ImapSecurity>,
    /// The POP3 port [default: 995, or 110 without implicit TLS]
    #[arg(long, value_name = "PORT")]
    pop3_port: Option<u16>,
    /// The protection of POP3 alone
    #[arg(long, value_enum, value_name = "SECURITY")]
    pop3_security: Option<wire::ImapSecurity>,
    /// The old server has no POP3 service
    #[arg(long, conflicts_with_all = ["pop3_port", "pop3_security"])]
    no_pop3: bool,
    /// The submission port [default: 465, or 587 without implicit TLS]
    #[arg(long, value_name = "PORT")]
    submission_port: Option<u16>,
    /// The protection of submission alone
    #[arg(long, value_enum, value_name = "SECURITY")]
    submission_security: Option<wire::ImapSecurity>,
    /// The old server has no submission service
    #[arg(long, conflicts_with_all = ["submission_port", "submission_security"])]
    no_submission: bool,
    /// The host that accepts incoming mail [default: the value of --host]
    #[arg(long, value_name = "HOST")]
    smtp_host: Option<String>,
    /// The port of that host [default: 25]
    #[arg(long, value_name = "PORT")]
    smtp_port: Option<u16>,
    /// Also copy calendars and contacts, from this CalDAV and CardDAV service; with a master user, the URL of
    /// a principal, in which `{login}` stands for the login name
    #[arg(long, value_name = "URL")]
    dav_url: Option<String>,
    /// Copy no calendars and contacts
    #[arg(long, conflicts_with = "dav_url")]
    no_dav: bool,
    /// Copy the mail as this master user, so that no password of an account is stored
    #[arg(long, value_name = "USER", requires = "password_stdin")]
    master: Option<String>,
    /// Read the password of the master user from standard input
    #[arg(long, requires = "master")]
    password_stdin: bool,
    /// Remove the master user
    #[arg(long, conflicts_with = "master")]
    no_master: bool,
    /// The form of the login names there, such as `{local}+{domain}` [default: `{local}@{domain}`]
    #[arg(long, value_name = "FORMAT")]
    login_format: Option<String>,
    #[command(flatten)]
    folders: FolderArguments,
    /// Remove the stored folder options, which any new one replaces too
    #[arg(long)]
    no_folder_rules: bool,
    /// Whether the server gets the mail for unknown recipients even when the domain is live
    #[arg(long, value_name = "BOOL")]
    split_delivery: Option<bool>,
    /// Remove the stored passwords of the accounts, which a new host or port requires
    #[arg(long)]
    forget_passwords: bool,
}

impl ServerSettings {
    /// The request for these options. It reads the password if that was asked for.
    pub(crate) fn update(self) -> Result<wire::OldServerUpdate, CliError> {
        let service = |port: Option<u16>, security: Option<wire::ImapSecurity>| {
            (port.is_some() || security.is_some()).then_some(wire::OldServiceUpdate { port, security })
        };
        let pop3 = service(self.pop3_port, self.pop3_security);
        let submission = service(self.submission_port, self.submission_security);
        let folders = self.folders.rules();
        Ok(wire::OldServerUpdate {
            name: None,
            host: self.host,
            security: self.security,
            imap: service(self.imap_port, self.imap_security),
            pop3: (self.no_pop3 || pop3.is_some()).then_some(pop3),
            submission: (self.no_submission || submission.is_some()).then_some(submission),
            smtp_host: self.smtp_host,
            smtp_port: self.smtp_port,
            dav_url: (self.no_dav || self.dav_url.is_some()).then_some(self.dav_url),
            master: (self.no_master || self.master.is_some()).then_some(self.master),
            password: password_from_stdin(self.password_stdin)?,
            login_format: self.login_format.map(Some),
            folders: (self.no_folder_rules || folders != wire::FolderRules::default()).then_some(folders),
            split_delivery: self.split_delivery,
            forget_passwords: self.forget_passwords,
        })
    }
}

/// The lines that show the settings besides the host.
pub(crate) fn cells_of(server: &wire::OldServer) -> [(&'static str, String); 11] {
    let service = |one: wire::OldService| format!("port {}, security {}", one.port, one.security);
    [
        ("IMAP", service(server.imap)),
        ("POP3", optional(server.pop3.map(service))),
        ("submission", optional(server.submission.map(service))),
        ("SMTP", format!("{}, port {}", server.smtp_host, server.smtp_port)),
        ("DAV", optional(server.dav_url.as_ref())),
        ("master user", optional(server.master.as_ref())),
        ("login names", server.login_format.clone().unwrap_or_else(|| "the addresses".to_owned())),
        ("excluded folders", joined(&server.folders.exclude)),
        ("mapped folders", joined(server.folders.map.iter().map(|one| format!("{}={}", one.from, one.to)))),
        ("namespaces", joined(&server.folders.namespaces)),
        ("split delivery", yes_no(server.split_delivery)),
    ]
}

//! `estafette token`, `estafette linked-account`, and the sign-in history of `estafette session`.

use crate::client::Client;
use crate::output::{Column, joined, optional, timestamp, yes_no};
use crate::{CliError, Context, password_from_stdin, units};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::time::{SystemTime, UNIX_EPOCH};

#[derive(Debug, Subcommand)]
pub enum TokenCommand {
    /// Create a token, which is shown once
    ///
    /// A token has at most the present rights of its account, and only the area billing changes
    /// credentials.
    Create {
        /// The operator or administrator as which the token acts (a username or an address)
        account: String,
        /// What the token is used for
        name: String,
        /// The lifetime, in days or with a unit [default: unlimited]
        #[arg(long, value_parser = units::lifetime, value_name = "DURATION")]
        expires: Option<u64>,
        /// Allow only reading
        #[arg(long)]
        read_only: bool,
        /// Allow only these areas: accounts, aliases, domains, filter, logs, mail, queue, cluster,
        /// tickets, metrics, jmap, dav, billing [default: all but mail, jmap, dav and billing]
        #[arg(long, value_enum, value_delimiter = ',')]
        area: Vec<wire::TokenArea>,
        /// Allow only this domain and its subdomains
        #[arg(long)]
        domain: Option<String>,
    },
    /// List tokens
    List {
        /// Only the tokens of this account
        #[arg(long)]
        account: Option<String>,
    },
    /// Revoke a token, end its invitations and sign-in links, and list the passwords that it has set
    Revoke {
        /// The ID of the token
        id: String,
    },
    /// List the accounts whose password a token has set, also after its revocation
    Passwords {
        /// The ID of the token
        id: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum LinkedAccountCommand {
    /// List the links from and to an account
    List {
        /// A username or an address
        account: String,
    },
    /// Let an account switch to another, whose password is read from standard input
    Add {
        /// The account that gets the link
        account: String,
        /// The other account
        other: String,
        /// A code of the other account's second factor
        #[arg(long)]
        code: Option<String>,
    },
    /// Remove the links between two accounts
    Remove {
        /// One account
        account: String,
        /// The other account
        other: String,
    },
    /// Set the password of the shared sign-in, which is read from standard input
    SharedSignIn {
        /// The account that has the links
        account: String,
        /// Remove the shared sign-in instead
        #[arg(long)]
        remove: bool,
    },
}

const TOKENS: [Column<wire::ApiToken>; 7] = [
    ("ID", |v| v.id.clone()),
    ("ACCOUNT", |v| v.account.clone()),
    ("NAME", |v| v.name.clone()),
    ("READ-ONLY", |v| yes_no(v.read_only)),
    ("AREAS", |v| v.areas.as_ref().map_or_else(|| "default".to_owned(), joined)),
    ("DOMAIN", |v| optional(v.domain.as_ref())),
    ("EXPIRES (UTC)", |v| optional(v.expires_ms.map(timestamp))),
];

const PASSWORDS: [Column<wire::IssuedPassword>; 5] = [
    ("USERNAME", |v| v.username.clone()),
    ("ADDRESS", |v| optional(v.address.as_ref())),
    ("SET (UTC)", |v| timestamp(v.set_ms)),
    ("BY INVITATION", |v| yes_no(v.by_invitation)),
    ("CHANGED SINCE", |v| yes_no(v.replaced)),
];

const SIGN_INS: [Column<wire::SignInEntry>; 6] = [
    ("LAST (UTC)", |v| timestamp(v.last_ms)),
    ("PROTOCOL", |v| v.protocol.to_string()),
    ("CLIENT", |v| v.client.clone()),
    ("RESULT", |v| v.result.to_string()),
    ("COUNT", |v| v.count.to_string()),
    ("FIRST (UTC)", |v| timestamp(v.first_ms)),
];

const LINKS: [Column<wire::LinkedAccounts>; 3] = [
    ("links to", |v| joined(v.links.iter().map(link_name))),
    ("linked from", |v| joined(v.linked_from.iter().map(link_name))),
    ("shared sign-in", |v| optional(v.shared_sign_in.as_ref())),
];

fn link_name(link: &wire::LinkedAccount) -> String {
    format!(
        "{}{}",
        link.address.as_ref().unwrap_or(&link.username),
        if link.usable { "" } else { " (unusable)" }
    )
}

/// The line for a password that a revoked credential has set.
pub(crate) fn password_to_review(password: &wire::IssuedPassword) -> String {
    let name = password.address.as_ref().unwrap_or(&password.username);
    let way = if password.by_invitation { "chosen through its invitation" } else { "set by it" };
    let state = if password.replaced { "was changed by whoever knew it" } else { "is still valid" };
    format!("review: the password of {name}, {way} on {}, {state}", timestamp(password.set_ms))
}

impl TokenCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        match self {
            TokenCommand::Create { account, name, expires, read_only, area, domain } => {
                let now_ms =
                    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() * 1000;
                let expires_ms = expires.map(|ms| ms.saturating_add(now_ms));
                let areas = (!area.is_empty()).then_some(area);
                let body = wire::NewApiToken {
                    name,
                    account: Some(account),
                    expires_ms,
                    read_only,
                    areas,
                    domain,
                    current_password: None,
                };
                let created = api.send(&op::CreateApiToken {}, &body)?;
                context
                    .output
                    .done(&created, &format!("token {} created: {}", created.token.id, created.secret))
            }
            TokenCommand::List { account } => {
                let page = api.query(&op::ListApiTokens {}, &wire::ApiTokenQuery { account })?;
                context.output.list(&page.items, &TOKENS)
            }
            TokenCommand::Revoke { id } => {
                let done = api.call(&op::RevokeApiToken { id: id.clone() })?;
                context.output.done(&done, &format!("token {id} revoked"))?;
                let mut lines: Vec<String> = done.passwords.iter().map(password_to_review).collect();
                lines
                    .extend(done.next.map(|_| format!("`estafette token passwords {id}` lists all of them")));
                context.output.lines(&lines)
            }
            TokenCommand::Passwords { id } => {
                let operation = op::ListTokenPasswords { id };
                let mut page = api.query(&operation, &wire::TokenPasswordQuery::default())?;
                let mut all = std::mem::take(&mut page.items);
                while let Some(next) = page.next.take() {
                    page = api.query(&operation, &wire::TokenPasswordQuery { after: Some(next) })?;
                    all.append(&mut page.items);
                }
                context.output.list(&all, &PASSWORDS)
            }
        }
    }
}

impl LinkedAccountCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        let password = || password_from_stdin(true).map(Option::unwrap_or_default);
        let links = match self {
            LinkedAccountCommand::List { account } => api.call(&op::ListLinkedAccounts { account })?,
            LinkedAccountCommand::Add { account, other, code } => {
                let body = wire::NewLink { username: other, password: password()?, code };
                api.send(&op::LinkAccount { account }, &body)?
            }
            LinkedAccountCommand::Remove { account, other } => {
                api.call(&op::UnlinkAccount { account, other })?
            }
            LinkedAccountCommand::SharedSignIn { account, remove: true } => {
                api.call(&op::RemoveSharedSignIn { account })?
            }
            LinkedAccountCommand::SharedSignIn { account, remove: false } => {
                let body = wire::NewSharedSignIn { password: password()?, current_password: None };
                api.send(&op::SetSharedSignIn { account }, &body)?
            }
        };
        context.output.fields(&links, &LINKS)
    }
}

pub(super) fn history(context: &Context, mut api: Client, account: &str) -> Result<(), CliError> {
    let page = api.call(&op::ListSignIns { account: account.to_owned() })?;
    context.output.list(&page.items, &SIGN_INS)
}

pub(super) fn single_session(
    context: &Context,
    mut api: Client,
    account: &str,
    single: Option<bool>,
) -> Result<(), CliError> {
    let account = account.to_owned();
    let settings = match single {
        Some(single_session) => {
            api.send(&op::SetSignInSettings { account }, &wire::SignInSettings { single_session })?
        }
        None => api.call(&op::ShowSignInSettings { account })?,
    };
    context
        .output
        .done(&settings, &format!("only one web session at a time: {}", yes_no(settings.single_session)))
}

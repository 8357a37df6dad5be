//! `estafette oidc`: identity providers, and the bindings of accounts to them.

use crate::account::AccountArgument;
use crate::output::{Column, joined, optional, timestamp, yes_no};
use crate::{CliError, Context, password_from_stdin};
use clap::builder::BoolishValueParser;
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::io::Read;

/// The longest token on standard input.
const TOKEN_MAX_BYTES: u64 = 16 * 1024;

#[derive(Debug, Subcommand)]
pub enum OpenIdCommand {
    /// Show an identity provider, and the redirect URIs to register there
    Show(Owner),
    /// Set up or change an identity provider
    Set(Box<Set>),
    /// Check the provider's configuration, its keys and the client secret
    ///
    /// The exit status is 1 if something is wrong.
    Test(Test),
    /// Remove an identity provider, and end its sessions
    Remove(Owner),
    /// Show the identity that is bound to an account
    Binding(AccountArgument),
    /// Bind an account to an identity of its provider
    Bind(Bind),
    /// Remove the binding of an account, and end the sessions that rest on it
    Unbind(AccountArgument),
}

#[derive(Args, Debug)]
pub struct Owner {
    /// The customer whose provider it is [default: the server's provider]
    #[arg(long)]
    customer: Option<String>,
}

#[derive(Args, Debug)]
pub struct Set {
    #[command(flatten)]
    owner: Owner,
    /// The issuer URL, exactly as the provider writes it
    #[arg(long, value_name = "URL")]
    issuer: Option<String>,
    /// The name on the sign-in page
    #[arg(long)]
    name: Option<String>,
    /// The ID under which this server is registered at the provider
    #[arg(long)]
    client_id: Option<String>,
    /// Read the client secret from standard input; an empty line removes it
    #[arg(long)]
    secret_stdin: bool,
    /// Further scopes of a web sign-in, separated by spaces
    #[arg(long)]
    scopes: Option<String>,
    /// A claim whose address needs no `email_verified`; an empty value selects a verified `email`
    #[arg(long, value_name = "CLAIM")]
    trusted_claim: Option<String>,
    /// The audience of access tokens; with an empty value, mail apps cannot use tokens
    #[arg(long)]
    audience: Option<String>,
    /// A scope that access tokens must have
    #[arg(long, value_name = "SCOPE")]
    token_scope: Option<String>,
    /// Refuse passwords, except app passwords and those of operators
    #[arg(long, value_name = "yes|no", value_parser = BoolishValueParser::new(), hide_possible_values = true)]
    required: Option<bool>,
    /// Let the server's provider vouch for the customers that have none
    #[arg(long, value_name = "yes|no", value_parser = BoolishValueParser::new(), hide_possible_values = true)]
    covers_customers: Option<bool>,
}

#[derive(Args, Debug)]
pub struct Test {
    #[command(flatten)]
    owner: Owner,
    /// Also check the access token on standard input
    #[arg(long)]
    token_stdin: bool,
}

#[derive(Args, Debug)]
pub struct Bind {
    #[command(flatten)]
    account: AccountArgument,
    /// The claim `sub` of the person, which a refused sign-in shows
    subject: String,
}

fn setting(status: &wire::OpenIdStatus, read: fn(&wire::OpenIdSettings) -> String) -> String {
    status.provider.as_ref().map(read).unwrap_or_default()
}

const PROVIDER: [Column<wire::OpenIdStatus>; 12] = [
    ("issuer", |v| v.provider.as_ref().map_or_else(|| "none".to_owned(), |one| one.issuer.clone())),
    ("name", |v| setting(v, |one| one.label().to_owned())),
    ("client ID", |v| setting(v, |one| one.client_id.clone())),
    ("client secret", |v| yes_no(v.has_secret)),
    ("scopes", |v| setting(v, |one| one.scopes.clone())),
    ("trusted claim", |v| setting(v, |one| one.trusted_claim.clone())),
    ("audience", |v| setting(v, |one| one.audience.clone())),
    ("token scope", |v| setting(v, |one| one.token_scope.clone())),
    ("required", |v| setting(v, |one| yes_no(one.required))),
    ("covers customers", |v| setting(v, |one| yes_no(one.covers_customers))),
    ("server's provider", |v| optional(v.inherited.as_ref())),
    ("redirect URIs", |v| joined(&v.redirect_uris)),
];

const ACCOUNT: [Column<wire::OpenIdAccount>; 6] = [
    ("provider", |v| v.provider.clone().unwrap_or_else(|| "none".to_owned())),
    ("required", |v| yes_no(v.required)),
    ("issuer", |v| optional(v.binding.as_ref().map(|one| &one.issuer))),
    ("subject", |v| optional(v.binding.as_ref().map(|one| &one.subject))),
    ("in effect", |v| yes_no(v.binding.as_ref().is_some_and(|one| one.active))),
    ("bound", |v| optional(v.binding.as_ref().map(|one| timestamp(one.created_ms)))),
];

impl Set {
    fn update(self) -> Result<wire::OpenIdUpdate, CliError> {
        let secret = password_from_stdin(self.secret_stdin)?;
        Ok(wire::OpenIdUpdate {
            issuer: self.issuer,
            name: self.name,
            client_id: self.client_id,
            client_secret: secret.map(|text| Some(text).filter(|text| !text.is_empty())),
            scopes: self.scopes,
            trusted_claim: self.trusted_claim,
            audience: self.audience,
            token_scope: self.token_scope,
            required: self.required,
            covers_customers: self.covers_customers,
        })
    }
}

impl Test {
    fn run(self, context: &Context) -> Result<(), CliError> {
        let mut token = String::new();
        if self.token_stdin {
            std::io::stdin().lock().take(TOKEN_MAX_BYTES).read_to_string(&mut token)?;
            if token.trim().is_empty() {
                return Err(CliError::argument("--token-stdin", "standard input has no token"));
            }
        }
        let body = wire::OpenIdTest { token: Some(token) };
        let mut client = context.client()?;
        let result = match self.owner.customer {
            Some(customer) => client.send(&op::TestCustomerOidc { customer }, &body)?,
            None => client.send(&op::TestServerOidc {}, &body)?,
        };
        let sentence = match (&result.detail, &result.account) {
            (Some(_), _) => "the test has failed".to_owned(),
            (None, Some(account)) => format!("the provider works, and the token opens the account {account}"),
            (None, None) => "the provider answers, and does not refuse the client".to_owned(),
        };
        context.output.done(&result, &sentence)?;
        result.detail.map_or(Ok(()), |detail| Err(CliError::IdentityProvider(detail)))
    }
}

impl OpenIdCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let provider = |status: wire::OpenIdStatus| context.output.fields(&status, &PROVIDER);
        let binding = |account: wire::OpenIdAccount| context.output.fields(&account, &ACCOUNT);
        match self {
            OpenIdCommand::Show(owner) => provider(match owner.customer {
                Some(customer) => context.client()?.call(&op::ShowCustomerOidc { customer })?,
                None => context.client()?.call(&op::ShowServerOidc {})?,
            }),
            OpenIdCommand::Set(set) => provider(match set.owner.customer.clone() {
                Some(customer) => {
                    context.client()?.send(&op::ChangeCustomerOidc { customer }, &set.update()?)?
                }
                None => context.client()?.send(&op::ChangeServerOidc {}, &set.update()?)?,
            }),
            OpenIdCommand::Test(test) => test.run(context),
            OpenIdCommand::Remove(owner) => provider(match owner.customer {
                Some(customer) => context.client()?.call(&op::RemoveCustomerOidc { customer })?,
                None => context.client()?.call(&op::RemoveServerOidc {})?,
            }),
            OpenIdCommand::Binding(one) => {
                binding(context.client()?.call(&op::ShowOidcBinding { account: one.account })?)
            }
            OpenIdCommand::Bind(Bind { account, subject }) => {
                let body = wire::NewOpenIdBinding { subject };
                binding(context.client()?.send(&op::SetOidcBinding { account: account.account }, &body)?)
            }
            OpenIdCommand::Unbind(one) => {
                binding(context.client()?.call(&op::RemoveOidcBinding { account: one.account })?)
            }
        }
    }
}

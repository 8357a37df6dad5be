//! Initializes the directory of a new node, and creates the demo domain.
//!
//! Both steps are idempotent, so the next start completes an interrupted one.

use crate::config::Config;
use crate::node::StartError;
use crate::services::Services;
use estafette_directory::{
    Administrator, Change, NewAccount, NewDomain, Plan, PlanFields, PlanSource, QuotaChoice, Reply, Role,
    Sealed, password,
};
use estafette_types::{Domain, LocalPart, ShardId, Username};
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The name of the first operator.
const OPERATOR: &str = "admin";
/// The demo domain, under a reserved top-level domain (RFC 2606 §2).
const DEMO_DOMAIN: &str = "demo.test";
const DEMO_PLAN: &str = "demonstration";
/// The file in the data directory that keeps the demo credentials for later starts.
const DEMO_FILE: &str = "demo.sealed";

/// The credentials of the first operator.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FirstOperator {
    pub(crate) user: String,
    pub(crate) password: String,
}

/// The demo domain, as stored in [`DEMO_FILE`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Demo {
    pub(crate) domain: String,
    pub(crate) accounts: Vec<DemoAccount>,
    /// The first operator, if it was created during the same start as the demo domain.
    pub(crate) admin: Option<FirstOperator>,
}

/// The credentials of a demo account.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DemoAccount {
    pub(crate) username: String,
    pub(crate) address: String,
    pub(crate) password: String,
}

/// Creates the built-in plans and the shards in a new directory, and copies
/// `smtp.recipient_delimiter` to it. An unattended start also creates and returns the first operator.
pub(crate) async fn initialize(
    services: &Services,
    config: &Config,
    unattended: bool,
) -> Result<Option<FirstOperator>, StartError> {
    if services.peers.directory().read().shards().is_empty() {
        for fields in Plan::shipped() {
            if services.peers.directory().read().plan_named(&fields.name).is_none() {
                services.peers.system_change(Change::CreatePlan(fields)).await?;
            }
        }
        let shards = (1..=config.node.shards()).map(ShardId).collect();
        services.peers.system_change(Change::SetShards { shards }).await?;
    }
    estafette_controller::activate_format(&services.peers).await?;
    services.settings.await_comparison().await;
    let mut settings = services.peers.directory().read().settings().clone();
    let separator = config.smtp.recipient_delimiter.chars().next();
    if settings.detail_separator != separator {
        settings.detail_separator = separator;
        services.peers.system_change(Change::SetSettings(settings)).await?;
    }
    if !unattended || services.peers.directory().read().has_operator() {
        return Ok(None);
    }
    let secret = password::random()?;
    let operator = Change::CreateOperator {
        username: Username::parse(OPERATOR)?,
        real_name: String::new(),
        password_hash: Some(services.auth.hasher().hash(&secret)?),
    };
    services.peers.system_change(operator).await?;
    Ok(Some(FirstOperator { user: OPERATOR.to_owned(), password: secret }))
}

/// Creates the demo domain, or extends it, so that it has at least `accounts` accounts.
pub(crate) async fn demo(
    services: &Services,
    data: &Path,
    accounts: usize,
    first_operator: Option<&FirstOperator>,
) -> Result<Demo, StartError> {
    let path = data.join(DEMO_FILE);
    let key = services.peers.directory().data_key();
    let known = std::fs::read(&path).ok().and_then(|bytes| key.open(&Sealed::from_bytes(bytes)).ok());
    let mut demo: Demo = match known.and_then(|text| serde_json::from_slice(&text).ok()) {
        Some(demo) => demo,
        None => Demo { domain: DEMO_DOMAIN.to_owned(), accounts: Vec::new(), admin: first_operator.cloned() },
    };
    let secret = match demo.accounts.first() {
        Some(account) => account.password.clone(),
        None => password::random()?,
    };
    if demo.accounts.len() < accounts {
        grow(services, &mut demo, accounts, &secret).await?;
        let text = serde_json::json!(demo).to_string();
        estafette_node::write_private(&path, &key.seal(text.as_bytes()).into_bytes())?;
    }
    Ok(demo)
}

async fn grow(services: &Services, demo: &mut Demo, accounts: usize, secret: &str) -> Result<(), StartError> {
    let hash = services.auth.hasher().hash(secret)?;
    let name = Domain::parse(&demo.domain)?;
    let known = services.peers.directory().read().domain_named(&name).map(|domain| domain.id);
    let domain = match known {
        Some(domain) => domain,
        None => create_demo_domain(services, name, &hash).await?,
    };
    for number in demo.accounts.len() + 1..=accounts {
        let local = LocalPart::parse(&format!("user{number}"))?;
        let address = format!("{local}@{}", demo.domain);
        let account = new_account(services, local, &hash, Role::Owner);
        let username = match services.peers.system_change(Change::CreateAccount { domain, account }).await {
            Ok(Reply::Account { username, .. }) => username.to_string(),
            Ok(_) => continue,
            // An earlier start created the account, but ended before it wrote the demo file.
            Err(estafette_node::Error::Refused(_)) => {
                match services.peers.directory().read().login(&address) {
                    Some(login) => login.account.username.to_string(),
                    None => continue,
                }
            }
            Err(error) => return Err(error.into()),
        };
        demo.accounts.push(DemoAccount { username, address, password: secret.to_owned() });
    }
    Ok(())
}

fn new_account(
    services: &Services,
    local: LocalPart,
    hash: &password::PasswordHash,
    role: Role,
) -> NewAccount {
    NewAccount {
        local,
        real_name: String::new(),
        quota: QuotaChoice::Unlimited,
        password_hash: Some(hash.clone()),
        role,
        shard: services.peers.directory().read().emptiest_shard().unwrap_or(ShardId(1)),
    }
}

async fn create_demo_domain(
    services: &Services,
    name: Domain,
    hash: &password::PasswordHash,
) -> Result<estafette_types::DomainId, StartError> {
    let known = services.peers.directory().read().plan_named(DEMO_PLAN).map(|plan| plan.id);
    let plan = match known {
        Some(plan) => plan,
        None => {
            let fields = PlanFields { name: DEMO_PLAN.to_owned(), ..PlanFields::default() };
            match services.peers.system_change(Change::CreatePlan(fields)).await? {
                Reply::Plan(plan) => plan,
                _ => return Err(StartError::UnexpectedReply),
            }
        }
    };
    let local = LocalPart::parse("administrator")?;
    let administrator = Administrator::New(new_account(services, local, hash, Role::DomainAdministrator));
    let domain = NewDomain {
        name,
        prefix: None,
        plan_source: PlanSource::Plan(plan),
        description: "Demo domain".to_owned(),
        contact: None,
        default_quota_bytes: None,
        administrator,
        state: estafette_directory::DomainState::Live,
        language: None,
        basis: None,
    };
    match services.peers.system_change(Change::CreateDomain(domain)).await? {
        Reply::Domain { id, .. } => Ok(id),
        _ => Err(StartError::UnexpectedReply),
    }
}

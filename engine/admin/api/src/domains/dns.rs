//! Handlers for `/domains/{domain}/dns`. They describe the server to `estafette-domain-setup`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::PathParams;
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_delivery::{DMARC_REPORTS, TLS_REPORTS};
use estafette_directory::{DkimKey, DkimState, DomainState, HostService, Refusal};
use estafette_domain_setup::{Key, MxKeys, OwnHost, Policy, Sender, Setup};
use estafette_egress::Tlsa;
use estafette_model::{Phrase, phrase};
use estafette_outbound::policy::dane;
use estafette_outbound::signing::{RecordProblem, check_record, is_removable, record_name, record_value};
use estafette_storage::now_ms;
use estafette_types::Domain;
use std::net::IpAddr;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show)).routes(routes!(check))
}

/// Returns the DNS records that a domain or domain alias should publish.
#[utoipa::path(
    get, path = "/domains/{domain}/dns", operation_id = "show_domain_dns", tag = "domains",
    responses((status = 200, description = "Success.", body = wire::DomainDns)),
)]
pub(crate) async fn show(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::DomainDns>, ApiError> {
    let name = managed(&api, caller, &name)?;
    let setup = setup(&api, &name, api.group.keyring.keys(&name).await?);
    Ok(Json(estafette_domain_setup::records(&setup, &api.group.net).await))
}

/// Looks up the published records, and returns what is wrong with them. A pending DKIM key whose
/// record is found becomes active, and the domain's own host names are announced if they work.
#[utoipa::path(
    post, path = "/domains/{domain}/dns/check", operation_id = "check_domain_dns", tag = "domains",
    responses((status = 200, description = "Success.", body = wire::DomainDns)),
)]
pub(crate) async fn check(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::DomainDns>, ApiError> {
    let name = managed(&api, caller, &name)?;
    let mut keys = api.group.keyring.keys(&name).await?;
    if keys.iter().any(|key| key.state == DkimState::Pending) {
        keys = api.group.keyring.check(&name).await?.into_iter().map(|checked| checked.key).collect();
    }
    let domain = caller.domain(&api.directory(), name.as_str())?;
    api.group.certificates.check_own_hosts(domain.id).await?;
    let (setup, began_ms) = (setup(&api, &name, keys), now_ms());
    let checked = estafette_domain_setup::check(&setup, &api.group.net).await;
    if name == domain.name {
        crate::checks::dns::note(&api, &domain, began_ms, &checked).await;
    }
    Ok(Json(checked))
}

/// Checks the published records without activating any key.
pub(crate) async fn look_up(api: &DomainApi, name: &Domain) -> Result<wire::DomainDns, ApiError> {
    let setup = setup(api, name, api.group.keyring.keys(name).await?);
    Ok(estafette_domain_setup::check(&setup, &api.group.net).await)
}

/// Checks the records that mail needs, with the keys that exist. This takes few look-ups and no HTTPS.
pub(crate) async fn look_up_required(api: &DomainApi, name: &Domain) -> wire::DomainDns {
    let keys = api.directory().dkim_keys(name).to_vec();
    let mut setup = setup(api, name, keys);
    (setup.mx_keys, setup.own_hosts, setup.policy, setup.ports) = Default::default();
    estafette_domain_setup::check(&setup, &api.group.net).await
}

/// Parses the name of a domain or domain alias that the caller manages.
fn managed(api: &Api, caller: Caller, name: &str) -> Result<Domain, Refusal> {
    caller.domain(&api.directory(), name)?;
    Domain::parse(name).map_err(|_| Refusal::UnknownDomain)
}

fn setup(api: &DomainApi, name: &Domain, keys: Vec<DkimKey>) -> Setup {
    let (domain, public) = (name.to_ascii(), &api.public);
    let needed = keys.into_iter().filter(|key| !is_removable(key, now_ms()));
    Setup {
        mx_hosts: public.mx_hosts(),
        mx_keys: public.mx_hosts().into_iter().filter_map(|host| mx_keys(api, host)).collect(),
        client_host: public.hostname().to_owned(),
        own_hosts: own_hosts(api, name),
        state: state(api, name),
        senders: senders(api, name),
        spf_include: public.spf_include().map(str::to_owned),
        keys: needed.map(|needed| key(needed, name)).collect(),
        policy: public.mta_sts(name).map(|policy| Policy { id: policy.id, text: policy.text }),
        dmarc_reports: format!("{DMARC_REPORTS}@{domain}"),
        tls_reports: format!("{TLS_REPORTS}@{domain}"),
        ports: public.ports(),
        domain,
    }
}

/// The published records are judged as this server judges those of others.
fn mx_keys(api: &DomainApi, host: String) -> Option<MxKeys> {
    let (keys, base) = (api.group.certificates.served_keys(&host)?, host.clone());
    let records = [keys.current].into_iter().chain(keys.next).collect();
    let check = move |published: &[Tlsa]| {
        let record =
            |Tlsa { usage, selector, matching, data }| dane::Record { usage, selector, matching, data };
        let records = published.iter().cloned().map(record).collect();
        dane::Tlsa { base: base.clone(), records }.verify(&keys.chain, &[]).is_ok()
    };
    Some(MxKeys { host, records, check: Box::new(check) })
}

/// The state of the domain that has `name`.
fn state(api: &Api, name: &Domain) -> DomainState {
    api.directory().domain_named(name).map(|domain| domain.state).unwrap_or_default()
}

/// Those of the domain's own host names that are directly below `name`.
fn own_hosts(api: &Api, name: &Domain) -> Vec<OwnHost> {
    let directory = api.directory();
    let describe = |service| {
        let domain = directory.domain_named(name)?.id;
        let (host, working) = (directory.own_host(domain, service)?, directory.working_host(domain, service));
        (host.as_str().split_once('.')?.1 == name.as_str()).then(|| OwnHost {
            service,
            name: host.to_ascii(),
            working: working.cloned(),
        })
    };
    HostService::ALL.into_iter().filter_map(describe).collect()
}

/// Pools are settings of one node, so the pool addresses of other nodes are not known here.
fn senders(api: &DomainApi, name: &Domain) -> Vec<Sender> {
    let imposed = api.directory().customer_pool(Some(name), None).map(str::to_owned);
    let pool = imposed.or_else(|| api.directory().sending_of(name)?.pool.clone());
    let mut senders = Vec::new();
    for source in api.group.shaper.sources(&api.group.router.get(), name, pool.as_deref()) {
        let own = source.ehlo.as_deref().unwrap_or(&api.hostname);
        let ehlo = Domain::parse(own).map_or_else(|_| own.to_owned(), |own| own.to_ascii());
        let addresses = [source.ipv4.map(IpAddr::from), source.ipv6.map(IpAddr::from)];
        if addresses == [None, None] {
            let hosts = if source.ehlo.is_some() { vec![ehlo] } else { api.public.node_hosts() };
            senders.extend(hosts.into_iter().map(|ehlo| Sender { ehlo, address: None }));
        } else {
            let bound = addresses.into_iter().filter(Option::is_some);
            senders.extend(bound.map(|address| Sender { ehlo: ehlo.clone(), address }));
        }
    }
    senders
}

fn key(key: DkimKey, domain: &Domain) -> Key {
    Key {
        name: record_name(&key, domain),
        value: record_value(&key),
        state: key.state,
        check: Box::new(move |texts| check_record(&key, texts).map_err(describe)),
    }
}

fn describe(problem: RecordProblem) -> Phrase {
    match problem {
        RecordProblem::Missing => phrase!("dkim-absent"),
        RecordProblem::Several => phrase!("dkim-several"),
        RecordProblem::Malformed => phrase!("dkim-invalid"),
        RecordProblem::Revoked => phrase!("dkim-revoked"),
        RecordProblem::Truncated => phrase!("dkim-cut"),
        RecordProblem::OtherKey => phrase!("dkim-differs"),
        RecordProblem::Excluded(tag) => phrase!("dkim-tag", tag = tag),
    }
}

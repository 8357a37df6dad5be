//! Handlers for an account's preferences, its delivery and the settings of mail clients.

use super::commit;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Destination, OwnerChange, Refusal, SendingLimit};
use estafette_types::{AccountId, FolderNaming, NamingError};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use std::sync::Arc;

/// The areas of the IANA time zone database.
const ZONE_AREAS: [&str; 11] = [
    "Africa",
    "America",
    "Antarctica",
    "Arctic",
    "Asia",
    "Atlantic",
    "Australia",
    "Etc",
    "Europe",
    "Indian",
    "Pacific",
];
/// The longest name of a time zone, in bytes.
const ZONE_MAX_BYTES: usize = 64;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowPreferences => show_preferences,
        op::ChangePreferences => change_preferences,
        op::ShowFolderNaming => show_folder_naming,
        op::SetFolderNaming => set_folder_naming,
        op::ShowDelivery => show_delivery,
        op::ShowClientSettings => show_client_settings,
    ]
}

/// Checks only the form of the name. Browsers apply the zone, and their databases may be newer than
/// any list in the server.
fn check_time_zone(name: &str) -> Result<(), Coded> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/_+-".contains(&byte);
    let has_area =
        name.split_once('/').is_some_and(|(area, place)| ZONE_AREAS.contains(&area) && !place.is_empty());
    if (has_area || name == "UTC") && name.len() <= ZONE_MAX_BYTES && name.bytes().all(is_plain) {
        return Ok(());
    }
    Err(Coded::invalid(
        "time_zone",
        "invalid-time-zone",
        "time_zone: use a name such as Europe/Paris, or UTC",
    ))
}

/// Handles [`op::ShowPreferences`].
async fn show_preferences(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Preferences>, ApiError> {
    let directory = api.directory();
    Ok(Json(directory.preferences(account).clone()))
}

/// Handles [`op::ChangePreferences`].
async fn change_preferences(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::PreferencesUpdate>,
) -> Result<Json<wire::Preferences>, ApiError> {
    let before = api.directory().preferences(account).clone();
    input.time_zone.iter().flatten().try_for_each(|zone| check_time_zone(zone))?;
    let after = before.clone().updated(input);
    // A deleted language must not keep its users from changing their other preferences.
    if after.language != before.language {
        crate::domains::languages::check_choice(&api, after.language)?;
    }
    if after != before {
        commit(&api, caller, account, OwnerChange::SetPreferences(after.clone())).await?;
    }
    Ok(Json(after))
}

fn describe_naming(naming: &FolderNaming) -> Json<wire::FolderNaming> {
    Json(wire::FolderNaming { separator: naming.separator().to_string(), prefix: naming.prefix().to_owned() })
}

/// Handles [`op::ShowFolderNaming`].
async fn show_folder_naming(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::FolderNaming>, ApiError> {
    let directory = api.directory();
    Ok(describe_naming(directory.folder_naming(account)))
}

/// Handles [`op::SetFolderNaming`].
async fn set_folder_naming(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::NewFolderNaming>,
) -> Result<Json<wire::FolderNaming>, ApiError> {
    let separator = input.separator.parse::<char>().map_err(|_| NamingError::Separator);
    let naming =
        separator.and_then(|separator| FolderNaming::new(separator, &input.prefix)).map_err(|error| {
            let field = if error == NamingError::Separator { "separator" } else { "prefix" };
            ApiError::invalid(field, "invalid-value", error)
        })?;
    let naming = naming.with_spellings_of(api.directory().folder_naming(account));
    if input.if_unused {
        let details = crate::accounts::details(&api, account).await?;
        // Without an answer of the shard, the account may be in use.
        let is_in_use = details.last_sign_in_ms.is_some() || details.messages.is_none();
        let directory = api.directory();
        if !directory.adopts_folder_naming(account, is_in_use) {
            return Ok(describe_naming(directory.folder_naming(account)));
        }
    }
    commit(&api, caller, account, OwnerChange::SetFolderNaming(naming.clone())).await?;
    Ok(describe_naming(&naming))
}

/// Handles [`op::ShowDelivery`].
async fn show_delivery(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::AccountDelivery>, ApiError> {
    let directory = api.directory();
    let list = |enabled, to: &[Destination], keep_copy| wire::DeliveryList {
        enabled,
        to: directory.destination_names(to),
        keep_copy,
    };
    let forward = account.forwarding.as_deref().cloned().or_else(|| directory.paused_forwarding(account.id));
    let forward = forward.map(|forward| list(account.forwarding.is_some(), &forward.to, forward.keep_copy));
    let group = account.group.as_deref().cloned().unwrap_or_default();
    let groups = directory.groups_of(account.id).into_iter().filter(|group| group.services.group);
    let (arriving, arriving_truncated) = directory.arriving_addresses(&account);
    let mut forwarded = account.forwarding.as_deref().map(|forward| forward.to.clone()).unwrap_or_default();
    forwarded.retain(|to| {
        account.services.forward
            && directory.may_forward_to(&account, to)
            && !directory.is_paused(&account, to)
    });
    let paused = directory.paused_forwards(&account).map(|pause| pause.destinations).unwrap_or_default();
    let redirected = directory.forwards_of(&account).into_iter().filter(|(kind, to, is_on)| {
        *is_on
            && paused.binary_search(&to.to_lowercase()).is_err()
            && account.services.forward
            && matches!(kind, wire::ForwardKind::Rule | wire::ForwardKind::AutoReply)
    });
    Ok(Json(wire::AccountDelivery {
        redirected_to: redirected.map(|(_, to, _)| to).collect(),
        arriving,
        arriving_truncated,
        forwarded_to: directory.destination_names(&forwarded),
        forward: forward.unwrap_or_default(),
        group: list(account.services.group, &group.members, group.keep_copy),
        member_of: groups.filter_map(|group| Some(directory.primary_address(&group)?.to_string())).collect(),
    }))
}

/// Handles [`op::ShowClientSettings`].
async fn show_client_settings(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::ClientSettings>, ApiError> {
    use wire::ClientProtocol::{Imap, Pop3, Smtp};
    let directory = api.directory();
    let (domain, address) =
        account.domain.zip(directory.primary_address(&account)).ok_or(Refusal::NoMailbox)?;
    let address = address.to_string();
    let ports = api.public.ports();
    let hosts = api.public.client_hosts(&directory, Some(domain));
    let permitted = directory.permissions(account.id);
    let offered = [
        (Imap, &hosts.imap, ports.imaps.filter(|_| permitted.imap), false),
        (Pop3, &hosts.pop, ports.pop3s.filter(|_| permitted.pop3), false),
        (Smtp, &hosts.smtp, ports.submissions.filter(|_| permitted.submission), false),
        (Smtp, &hosts.smtp, ports.submission.filter(|_| permitted.submission), true),
    ];
    let servers = offered.into_iter().filter_map(|(protocol, host, port, starttls)| {
        Some(wire::ClientServer { protocol, host: host.clone(), port: port?, starttls })
    });
    // The profile is the same for all accounts of a domain.
    let has_profile = ports.imaps.or(ports.pop3s).and(ports.submissions.or(ports.submission)).is_some()
        && permitted.submission
        && if ports.imaps.is_some() { permitted.imap } else { permitted.pop3 };
    let escaped = utf8_percent_encode(&address, NON_ALPHANUMERIC).to_string();
    let limits = &directory.domain_sending(domain).limits;
    let server_limit = api.message_max_bytes.value();
    Ok(Json(wire::ClientSettings {
        username: account.username.to_string(),
        servers: servers.collect(),
        message_max_bytes: limits.effective(SendingLimit::MessageSize, server_limit).min(server_limit),
        needs_app_password: directory.has_second_factor(account.id),
        apple_profile_path: has_profile.then(|| format!("/mail/profile.mobileconfig?emailaddress={escaped}")),
        dav_url: api.public.url_at(&hosts.web, estafette_dav_server::ROOT).filter(|_| permitted.dav),
        address,
    }))
}

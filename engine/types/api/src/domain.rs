//! Hosted domains: `/domains`.

use crate::{Credentials, DomainDetails, Quota, Role};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The response to `POST /domains`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedDomain {
    /// The new domain.
    #[serde(flatten)]
    pub details: DomainDetails,
    /// The login of its administrator.
    pub administrator: Credentials,
    /// What came of `onboarding`, if it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub onboarding: Option<crate::OnboardingResult>,
}

/// The body of `POST /domains`. Exactly one of `plan`, `customer` and `subdomain_of` is required.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDomain {
    /// The primary name.
    pub name: String,
    /// The prefix of usernames. By default it is derived from the name.
    pub prefix: Option<String>,
    /// The name of the plan of a new customer, which is made for this domain.
    pub plan: Option<String>,
    /// The name of an existing customer, whose plan is shared.
    pub customer: Option<String>,
    /// The parent domain, whose plan is shared.
    pub subdomain_of: Option<String>,
    /// Free text.
    #[serde(default)]
    pub description: String,
    /// The address of a contact person.
    pub contact: Option<String>,
    /// The quota of accounts that are created without one, in bytes.
    pub default_quota_bytes: Option<u64>,
    /// The account to create as administrator. Ignored if `administrator` is set. If both are omitted,
    /// a further domain of a `customer` gets that customer's administrator, and any other gets `admin`.
    pub new_administrator: Option<NewAdministrator>,
    /// An existing account of the same customer to use as administrator.
    pub administrator: Option<String>,
    /// The language of its service mail. By default it follows the parent domain, or else the server.
    pub language: Option<crate::Language>,
    /// The invitation and the welcome mail for the administrator. By default nothing is sent.
    pub onboarding: Option<crate::Onboarding>,
    /// The state. The default is `live`, and only operators choose `migrating`. A domain whose name is not
    /// proven is `preparing` in any case, and so is a subdomain that a customer adds to a preparing domain.
    pub state: Option<crate::DomainState>,
    /// Whether the name needs no proof, and may be reserved or overlap another customer's domain. Only an
    /// operator in person may set this. The default is `true` on the control socket, and otherwise `false`.
    pub waive_proof: Option<bool>,
    /// Whether to go on although another customer has an unproven claim to the name. Without a proof or a
    /// waiver, the domain then has a provisional name until it is proven; see `domain.name` in the response.
    #[serde(default)]
    pub contest: bool,
}

/// The administrator account that is created together with a domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewAdministrator {
    /// The local part of its address. The default is `admin`.
    pub local: String,
    /// The person's name.
    pub real_name: String,
    /// The quota. By default the domain's default quota applies, but a customer's first administrator
    /// gets only the allowance that does not count in a plan with limited storage.
    pub quota: Option<Quota>,
    /// The password. If omitted, one is generated; `null` sets none.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub password: Option<Option<String>>,
    /// The role. The default is `domain-administrator`.
    pub role: Role,
}

impl Default for NewAdministrator {
    fn default() -> NewAdministrator {
        NewAdministrator {
            local: "admin".to_owned(),
            real_name: String::new(),
            quota: None,
            password: None,
            role: Role::DomainAdministrator,
        }
    }
}

/// The body of `PATCH /domains/{domain}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DomainUpdate {
    /// Free text.
    pub description: Option<String>,
    /// The address of a contact person; `null` removes it.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub contact: Option<Option<String>>,
    /// The quota of accounts that are created without one, in bytes.
    pub default_quota_bytes: Option<u64>,
    /// The name of the new plan, which applies to all domains of the customer.
    pub plan: Option<String>,
    /// Whether mail and logins are rejected.
    pub suspended: Option<bool>,
    /// The new administrator. The default addresses follow the change.
    pub administrator: Option<String>,
    /// A host name for the manager, directly below the domain or a domain alias; `null` removes it.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub manager_host: Option<Option<String>>,
    /// A host name for IMAP, with the rules of `manager_host`.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub imap_host: Option<Option<String>>,
    /// A host name for POP3, with the rules of `manager_host`.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub pop_host: Option<Option<String>>,
    /// A host name for submission, with the rules of `manager_host`.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub smtp_host: Option<Option<String>>,
    /// Whether its accounts see each other in a read-only address book.
    pub address_book: Option<bool>,
    /// The state. Only operators set another one than `live`. A domain leaves `preparing` only with a
    /// proof, which is looked up if necessary, or with a waiver.
    pub state: Option<crate::DomainState>,
    /// The language of its service mail; `null` follows the parent domain, or else the server.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub language: Option<Option<crate::Language>>,
    /// Changes the state even if accounts would miss mail.
    pub force: bool,
    /// Waives the proof of a claim. Only an operator in person may set this. On the control socket, a
    /// change of the state implies it.
    pub waive_proof: bool,
}

/// The query that enters a further name of a domain.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ProofQuery {
    /// Whether the name needs no proof. Only an operator in person may set this. The control socket implies it.
    pub waive_proof: bool,
}

/// The body of `PUT /domains/{domain}/catch-all`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CatchAll {
    /// The account or alias that receives mail for unknown addresses.
    pub to: String,
}

/// The response to `DELETE /domains/{domain}/aliases/{alias}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RemovedDomainAlias {
    /// The domain.
    #[serde(flatten)]
    pub details: DomainDetails,
    /// Up to 1,000 accounts and aliases that still pass mail to an address with the removed name. That
    /// mail now goes to whoever serves the name.
    pub still_named_by: Vec<String>,
}

/// The signature that the webmail gives to the addresses of a domain.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignatureTemplate {
    /// The template, of at most 8 KiB. It is empty if the domain has none. The placeholders are `{name}`,
    /// `{address}`, `{domain}`, `{writer}` and `{signature}`.
    pub text: String,
    /// Whether the text is HTML. A client must sanitize it.
    #[serde(default)]
    pub is_html: bool,
}

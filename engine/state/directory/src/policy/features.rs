//! The features of an account, and the sending limits of its plan (decision 130).
//!
//! Invariants:
//! - A feature that an account uses is a permission, so it is set, inherited and imposed like one.
//! - The plan alone decides on the other features. It keeps a customer from setting up more of them,
//!   and ends nothing that exists, such as a legal hold.
//! - No choice for a domain or an account exceeds the plan, not even an operator's.
//! - A change of the plan rewrites no choice. The choices apply again when the feature returns.

use crate::decide::{Draft, check_range};
use crate::model::{Account, Alias, Destination, PlanFields};
use crate::policy::permissions::{Permission, PermissionScope, Permissions};
use crate::policy::sending::{SendingLimit, UNLIMITED};
use crate::refusal::Refusal;
use crate::store::tables::Directory;
pub use estafette_model::{Feature, PlanRates};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};
use serde::{Deserialize, Serialize};

/// Why a feature cannot be used or switched on.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum FeatureRefusal {
    /// The account does not have the feature.
    #[error("the feature {feature} is switched off for this account; ask an administrator")]
    #[n(0)] Off {
        /// The feature.
        #[n(0)] feature: Feature,
    },
    /// The plan of the customer leaves the feature out.
    #[error("the plan does not include the feature {feature}; it needs another plan")]
    #[n(1)] NotInPlan {
        /// The feature.
        #[n(0)] feature: Feature,
    },
    /// The account may use neither the webmail nor the settings.
    #[error("the webmail and the settings are switched off for this account; ask an administrator")]
    #[n(2)] NoWebAccess,
}

impl FeatureRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            FeatureRefusal::Off { .. } => "feature-off",
            FeatureRefusal::NotInPlan { .. } => "not-in-plan",
            FeatureRefusal::NoWebAccess => "no-web-access",
        }
    }
}

impl Permission {
    /// The permission that stands for a feature; `None` if only the plan decides on it.
    pub fn of_feature(feature: Feature) -> Option<Permission> {
        match feature {
            Feature::Imap => Some(Permission::Imap),
            Feature::Pop3 => Some(Permission::Pop3),
            Feature::Submission => Some(Permission::Submission),
            Feature::Webmail => Some(Permission::Webmail),
            Feature::Jmap => Some(Permission::Jmap),
            Feature::Dav => Some(Permission::Dav),
            Feature::ManageSieve => Some(Permission::ManageSieve),
            Feature::ForwardOutside => Some(Permission::ForwardOutside),
            Feature::TeamMailboxes
            | Feature::Rooms
            | Feature::Retention
            | Feature::LegalHold
            | Feature::Journal => None,
        }
    }
}

impl SendingLimit {
    /// The value that a plan gives to this limit; `None` if the server's default applies.
    pub fn in_plan(self, mut rates: PlanRates) -> Option<u64> {
        rates.named().into_iter().find(|(name, _)| *name == self.as_str()).and_then(|(_, value)| *value)
    }
}

fn require_included(plan: Option<&PlanFields>, feature: Feature) -> Result<(), Refusal> {
    if plan.is_some_and(|plan| plan.disabled_features.contains(&feature)) {
        return Err(Refusal::Feature(FeatureRefusal::NotInPlan { feature }));
    }
    Ok(())
}

impl Directory {
    /// Whether a feature is in effect for an account, by its plan, its domain and its own permissions.
    pub fn has_feature(&self, account: &Account, feature: Feature) -> bool {
        self.permit_feature(account.id, feature).is_ok()
    }

    /// Checks that a feature is in effect for an account.
    ///
    /// # Errors
    /// [`FeatureRefusal::Off`] if it is not, or [`FeatureRefusal::NotInPlan`] if it is no permission.
    pub fn permit_feature(&self, account: AccountId, feature: Feature) -> Result<(), Refusal> {
        match Permission::of_feature(feature) {
            Some(permission) if permission.is_in(self.permissions(account)) => Ok(()),
            Some(_) => Err(Refusal::Feature(FeatureRefusal::Off { feature })),
            None => self.permit_plan_feature(PermissionScope::Account(account), feature),
        }
    }

    /// Checks that the plan of a domain or an account includes a feature.
    ///
    /// # Errors
    /// [`FeatureRefusal::NotInPlan`] if it does not.
    pub fn permit_plan_feature(&self, scope: PermissionScope, feature: Feature) -> Result<(), Refusal> {
        require_included(self.plan_at(scope), feature)
    }

    /// Checks that the plan of a customer includes a feature.
    ///
    /// # Errors
    /// [`FeatureRefusal::NotInPlan`] if it does not.
    pub fn permit_customer_feature(&self, customer: CustomerId, feature: Feature) -> Result<(), Refusal> {
        require_included(self.customer_plan(customer), feature)
    }

    /// Checks that an account may use the webmail or its settings, and so may have a web session.
    ///
    /// # Errors
    /// [`FeatureRefusal::NoWebAccess`] if it may use neither.
    pub fn permit_web(&self, account: AccountId) -> Result<(), Refusal> {
        let Permissions { manager, webmail, .. } = self.permissions(account);
        if manager || webmail { Ok(()) } else { Err(Refusal::Feature(FeatureRefusal::NoWebAccess)) }
    }

    /// The terms of a customer's plan, without the customer's extras.
    pub fn customer_plan(&self, customer: CustomerId) -> Option<&PlanFields> {
        Some(&self.plan(self.customer(customer)?.plan)?.fields)
    }

    /// The terms of the plan that covers a domain or an account.
    pub fn plan_at(&self, scope: PermissionScope) -> Option<&PlanFields> {
        self.customer_plan(match scope {
            PermissionScope::Domain(id) => self.customer_of_domain(id)?,
            PermissionScope::Account(id) => self.customer_of_account(id)?,
        })
    }

    /// Whether the plan of a domain leaves out a feature or sets a sending limit.
    pub fn has_restrictive_plan(&self, domain: DomainId) -> bool {
        self.plan_at(PermissionScope::Domain(domain)).is_some_and(|plan| {
            !plan.disabled_features.is_empty()
                || [plan.account_limits, plan.customer_limits] != [PlanRates::default(); 2]
        })
    }

    /// Whether the plan of a domain or an account includes a feature.
    pub fn plan_includes(&self, scope: PermissionScope, feature: Feature) -> bool {
        self.permit_plan_feature(scope, feature).is_ok()
    }

    /// Takes the features that the plan leaves out away from `permissions`.
    pub(crate) fn within_plan(&self, scope: PermissionScope, mut permissions: Permissions) -> Permissions {
        let left_out = self.plan_at(scope).into_iter().flat_map(|plan| &plan.disabled_features);
        for permission in left_out.copied().filter_map(Permission::of_feature) {
            *permission.slot(&mut permissions) = false;
        }
        permissions
    }

    /// Whether an alias of `domain` may pass mail on to a destination. Aliases belong to the
    /// administrators, so only the plan restricts them.
    pub(crate) fn alias_may_reach(&self, domain: DomainId, to: &Destination) -> bool {
        self.plan_includes(PermissionScope::Domain(domain), Feature::ForwardOutside)
            || self.stays_inside(domain, to)
    }

    /// Whether mail that `domain` passes on to a destination stays with its customer. Mail to an
    /// unproven domain follows the MX records, and that domain gets none itself.
    pub(crate) fn stays_inside(&self, domain: DomainId, to: &Destination) -> bool {
        let there = || self.domain_named(&self.destination_address(to)?.domain);
        self.customer_of_destination(to) == self.customer_of_domain(domain)
            && there().is_none_or(|there| there.id == domain || !self.counts_as_outside(there))
    }
}

impl Draft<'_> {
    /// Refuses to switch on a feature that the plan leaves out, because that would have no effect.
    pub(crate) fn check_features(
        &self,
        scope: PermissionScope,
        switches: &[(Permission, Option<bool>)],
    ) -> Result<(), Refusal> {
        let is_wanted = |feature: &Feature| {
            Permission::of_feature(*feature).is_some_and(|one| switches.contains(&(one, Some(true))))
        };
        let mut wanted = Feature::ALL.into_iter().filter(is_wanted);
        match wanted.find(|feature| !self.directory.plan_includes(scope, *feature)) {
            Some(feature) => Err(Refusal::Feature(FeatureRefusal::NotInPlan { feature })),
            None => Ok(()),
        }
    }

    /// Refuses a new destination of an alias that the plan rules out. Delivery skips the earlier ones.
    pub(crate) fn check_alias_reach(
        &self,
        domain: DomainId,
        before: Option<&Alias>,
        destinations: &[Destination],
    ) -> Result<(), Refusal> {
        let is_known = |to: &Destination| before.is_some_and(|alias| alias.destinations.contains(to));
        match destinations.iter().all(|to| self.directory.alias_may_reach(domain, to) || is_known(to)) {
            true => Ok(()),
            false => Err(Refusal::Feature(FeatureRefusal::NotInPlan { feature: Feature::ForwardOutside })),
        }
    }

    /// Checks the sending limits of a plan, and notes them and its features in the audit entry.
    pub(crate) fn note_plan_terms(
        &mut self,
        before: Option<&PlanFields>,
        after: &PlanFields,
    ) -> Result<(), Refusal> {
        if after.disabled_features.iter().any(|feature| *feature >= Feature::TeamMailboxes) {
            self.directory.need_format(crate::FORMAT_V0_2)?;
        }
        let before = before.cloned().unwrap_or_default();
        let [old, new] = [&before, after].map(|plan| {
            let names: Vec<&str> = plan.disabled_features.iter().map(|feature| feature.as_str()).collect();
            (!names.is_empty()).then(|| names.join(" "))
        });
        self.audit.changed("disabled-features", old, new);
        for (field, old, new) in [
            ("account_limits", before.account_limits, after.account_limits),
            ("customer_limits", before.customer_limits, after.customer_limits),
        ] {
            let texts = |mut rates: PlanRates| {
                let set = rates.named().into_iter().filter_map(|(name, value)| Some((name, (*value)?)));
                let texts: Vec<String> = set.map(|(name, value)| format!("{name}={value}")).collect();
                (!texts.is_empty()).then(|| texts.join(" "))
            };
            for limit in SendingLimit::RATES {
                let name = format!("{field}.{}", limit.as_str());
                check_range(&name, limit.in_plan(new).unwrap_or(1), 1, UNLIMITED)?;
            }
            self.audit.changed(&field.replace('_', "-"), texts(old), texts(new));
        }
        Ok(())
    }
}

//! Decides commands on aliases.
//!
//! An alias may share its address with an account only if it also delivers locally, so that it
//! cannot silently divert the account's mail.

use crate::command::{NewAlias, Reply};
use crate::decide::{Draft, at};
use crate::lists::{AddressRefusal, Writers, check_literal};
use crate::model::{Alias, AliasId, AliasOptions, Destination};
use crate::refusal::Refusal;
use crate::resolve::{Node, Overlay};
use crate::store::indexes::Usage;
use estafette_types::Address;

impl Draft<'_> {
    pub(crate) fn create_alias(&mut self, new: &NewAlias) -> Result<Reply, Refusal> {
        let entry = self.directory.need_domain(new.domain)?;
        check_literal(&new.local)?;
        if self.directory.holder_in(entry, &new.local).alias.is_some() {
            return Err(Refusal::NameTaken { name: at(&new.local, &entry.record) });
        }
        // An alias that lists itself is a loop, and not a typing error.
        let itself =
            Destination::Address(Address { local: new.local.clone(), domain: entry.record.name.clone() });
        let mut alias = Alias {
            id: self.next_alias()?,
            domain: new.domain,
            local: new.local.clone(),
            destinations: self.few_destinations(entry.record.customer, &new.destinations, &[itself])?,
            options: new.options,
            created_ms: self.time_ms,
        };
        alias.id = self.directory.repeated_alias(&alias).unwrap_or(alias.id);
        let asked = Usage { aliases: u64::from(!alias.is_default()), ..Usage::default() };
        self.check_growth(new.domain, Usage::default(), asked)?;
        self.check_alias(&alias)?;
        self.note_alias(None, &alias);
        let id = alias.id;
        self.put(alias);
        Ok(Reply::Alias(id))
    }

    pub(crate) fn change_alias(
        &mut self,
        id: AliasId,
        destinations: &[Destination],
        options: AliasOptions,
    ) -> Result<Reply, Refusal> {
        let before = self.directory.need_alias(id)?;
        let customer = self.directory.need_domain(before.domain)?.record.customer;
        let destinations = self.few_destinations(customer, destinations, &before.destinations)?;
        let alias = Alias { destinations, options, ..Alias::clone(before) };
        self.check_alias(&alias)?;
        self.note_alias(Some(before), &alias);
        if alias != **before {
            self.forget_disposable(id);
        }
        if options.writers != Writers::Listed {
            self.forget_senders(Node::Alias(id));
        }
        self.put(alias);
        Ok(Reply::Done)
    }

    pub(crate) fn check_alias(&self, alias: &Alias) -> Result<(), Refusal> {
        let entry = self.directory.need_domain(alias.domain)?;
        let AliasOptions { deliver_locally, bounce, everyone, writers, members_send_as } = alias.options;
        if writers != Writers::Anyone && alias.is_default() {
            return Err(Refusal::Address(AddressRefusal::MustStayOpen { name: alias.local.to_string() }));
        }
        if bounce && alias.is_default() {
            return Err(Refusal::DefaultAddress { name: alias.local.to_string() });
        }
        // A default address must stay deliverable even if the account of the same name is deleted.
        let acts = everyone || (!alias.is_default() && (deliver_locally || bounce));
        if alias.destinations.is_empty() && !acts {
            return Err(Refusal::NoDestinations);
        }
        let has_namesake = self.directory.holder_in(entry, &alias.local).account.is_some();
        if has_namesake && (!deliver_locally || bounce) {
            return Err(Refusal::NameTaken { name: at(&alias.local, &entry.record) });
        }
        if has_namesake && members_send_as {
            return Err(Refusal::Address(AddressRefusal::SharedWithAccount));
        }
        let overlay = Overlay { alias: Some(alias), ..Overlay::saving(self.directory) };
        overlay.check_loop(Node::Alias(alias.id))
    }

    pub(crate) fn note_alias(&mut self, before: Option<&Alias>, after: &Alias) {
        if let Some(domain) = self.directory.domain(after.domain) {
            self.audit.object = at(&after.local, domain);
        }
        let was = before.map(|alias| self.words(&alias.destinations));
        let is = self.words(&after.destinations);
        self.audit.changed("destinations", was, Some(is));
        let old = before.map_or_else(AliasOptions::default, |alias| alias.options);
        let new = after.options;
        self.audit.changed("deliver-locally", Some(old.deliver_locally), Some(new.deliver_locally));
        self.audit.changed("bounce", Some(old.bounce), Some(new.bounce));
        self.audit.changed("everyone", Some(old.everyone), Some(new.everyone));
        self.audit.changed("writers", Some(old.writers), Some(new.writers));
        self.audit.changed("members-send-as", Some(old.members_send_as), Some(new.members_send_as));
    }
}

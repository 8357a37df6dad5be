//! Decides commands on plans and directory settings, which only operators may change.

use crate::command::Reply;
use crate::decide::{Draft, check_text};
use crate::model::{Plan, PlanFields, PlanId, Settings, may_separate_detail};
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};

impl Draft<'_> {
    pub(crate) fn create_plan(&mut self, fields: &PlanFields) -> Result<Reply, Refusal> {
        self.check_plan_fields(fields, None)?;
        let id = self.next_plan()?;
        self.audit.object.clone_from(&fields.name);
        self.note_plan(None, fields);
        self.note_plan_terms(None, fields)?;
        self.put(Plan { id, fields: fields.clone() });
        Ok(Reply::Plan(id))
    }

    pub(crate) fn change_plan(&mut self, id: PlanId, fields: &PlanFields) -> Result<Reply, Refusal> {
        let plan = self.directory.plan(id).ok_or(Refusal::UnknownPlan)?;
        self.check_plan_fields(fields, Some(id))?;
        self.audit.object.clone_from(&plan.fields.name);
        self.note_plan(Some(&plan.fields), fields);
        self.note_plan_terms(Some(&plan.fields), fields)?;
        self.put(Plan { id, fields: fields.clone() });
        Ok(Reply::Done)
    }

    pub(crate) fn delete_plan(&mut self, id: PlanId) -> Result<Reply, Refusal> {
        let plan = self.directory.plan(id).ok_or(Refusal::UnknownPlan)?;
        let domains = self.directory.domains_with_plan(id).count();
        if domains > 0 {
            return Err(Refusal::PlanInUse { domains: u32::try_from(domains).unwrap_or(u32::MAX) });
        }
        // The restore of a deleted domain can give its automatic customer another plan.
        if let Some(holder) = self.directory.customers_with_plan(id).find(|customer| !customer.automatic) {
            return Err(Refusal::Customer(crate::CustomerRefusal::HoldsPlan { name: holder.name.clone() }));
        }
        self.audit.object.clone_from(&plan.fields.name);
        self.remove(RecordName::Plan(id));
        Ok(Reply::Done)
    }

    fn check_plan_fields(&self, fields: &PlanFields, own: Option<PlanId>) -> Result<(), Refusal> {
        check_text("name", &fields.name, false)?;
        match self.directory.plan_named(&fields.name) {
            Some(other) if Some(other.id) != own => Err(Refusal::NameTaken { name: fields.name.clone() }),
            _ => Ok(()),
        }
    }

    fn note_plan(&mut self, before: Option<&PlanFields>, after: &PlanFields) {
        let audit = &mut self.audit;
        audit.changed("name", before.map(|b| &b.name), Some(&after.name));
        audit.changed("storage-bytes", before.and_then(|b| b.storage_bytes), after.storage_bytes);
        audit.changed("mailboxes", before.and_then(|b| b.mailboxes), after.mailboxes);
        audit.changed("domains", before.and_then(|b| b.max_domains), after.max_domains);
        audit.changed("subdomains", before.and_then(|b| b.subdomains), after.subdomains);
        audit.changed("aliases", before.and_then(|b| b.aliases), after.aliases);
        audit.changed("overcommit", Some(before.is_some_and(|b| b.overcommit)), Some(after.overcommit));
    }

    pub(crate) fn set_settings(&mut self, settings: &Settings) -> Result<Reply, Refusal> {
        if let Some(domain) = settings.postmaster_domain {
            self.directory.need_domain(domain)?;
        }
        if settings.detail_separator.is_some_and(|c| !may_separate_detail(c)) {
            return Err(Refusal::InvalidText { field: "detail-separator".to_owned() });
        }
        if settings.audit_days == 0 {
            return Err(Refusal::InvalidText { field: "audit-days".to_owned() });
        }
        let before = self.directory.settings();
        self.audit.changed("audit-days", Some(before.audit_days), Some(settings.audit_days));
        self.audit.changed("detail-separator", before.detail_separator, settings.detail_separator);
        self.audit.changed("postmaster-domain", before.postmaster_domain, settings.postmaster_domain);
        self.put(Record::Settings(settings.clone()));
        Ok(Reply::Done)
    }
}

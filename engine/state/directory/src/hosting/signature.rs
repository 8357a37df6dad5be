//! The signature template of a domain (decision 176). The webmail fills it; the server only keeps it.

use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use estafette_types::DomainId;

/// The longest template, in bytes. Every node holds all of them in memory.
pub const SIGNATURE_MAX_BYTES: usize = 8 * 1024;

/// The signature of the addresses of a domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SignatureTemplate {
    /// The text, with placeholders such as `{name}`.
    #[n(0)] pub text: String,
    /// Whether the text is HTML. Nothing has sanitized it.
    #[n(1)] pub is_html: bool,
}

impl Directory {
    /// The signature template of a domain. A subdomain does not inherit that of its parent.
    pub fn signature_template(&self, domain: DomainId) -> Option<&SignatureTemplate> {
        self.signature_templates.get(&domain)
    }
}

impl Draft<'_> {
    pub(crate) fn set_signature_template(
        &mut self,
        domain: DomainId,
        template: Option<&SignatureTemplate>,
    ) -> Result<Reply, Refusal> {
        self.edit_domain(domain)?;
        let is_bad = |c: char| c.is_control() && !matches!(c, '\n' | '\t');
        if let Some(SignatureTemplate { text, .. }) = template
            && (text.trim().is_empty() || text.len() > SIGNATURE_MAX_BYTES || text.contains(is_bad))
        {
            return Err(Refusal::InvalidText { field: "text".to_owned() });
        }
        let before = self.directory.signature_template(domain);
        self.audit.changed("signature", before.map(|one| &one.text), template.map(|one| &one.text));
        self.audit.changed("signature-html", before.map(|one| one.is_html), template.map(|one| one.is_html));
        match template {
            Some(template) => self.put(Record::SignatureTemplate(domain, template.clone())),
            None => self.remove(RecordName::SignatureTemplate(domain)),
        }
        Ok(Reply::Done)
    }
}

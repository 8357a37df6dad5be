//! `estafette branding`: shows or changes the branding of the provider or of a customer.

use crate::output::{Column, joined, optional};
use crate::{CliError, Context};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::Path;

#[derive(Args, Debug)]
pub struct Branding {
    /// The customer; without it, the provider
    #[arg(long)]
    customer: Option<String>,
    /// The name of the service
    #[arg(long)]
    name: Option<String>,
    /// A PNG, JPEG or WebP file of at most 64 KiB
    #[arg(long, value_name = "FILE")]
    logo: Option<String>,
    /// A colour such as '#0a7d55'
    #[arg(long)]
    color: Option<String>,
    /// The HTTPS URL of a help page
    #[arg(long, value_name = "URL")]
    help_url: Option<String>,
    /// The address of service mail; a customer's must be in one of its domains
    #[arg(long, value_name = "ADDRESS")]
    sender_address: Option<String>,
    /// The display name of service mail, if it differs from --name
    #[arg(long, value_name = "NAME")]
    sender_name: Option<String>,
}

fn shown(of: &wire::Branding, field: fn(&wire::BrandingFields) -> Option<&String>) -> String {
    match (field(&of.own), field(&of.effective)) {
        (None, Some(effective)) => format!("{effective} (inherited)"),
        (Some(own), effective) if effective != Some(own) => {
            format!("{} ({own} is not in use)", optional(effective)).trim_start().to_owned()
        }
        (_, effective) => optional(effective),
    }
}

const FIELDS: [Column<wire::Branding>; 7] = [
    ("name", |v| shown(v, |of| of.name.as_ref())),
    ("logo", |v| shown(v, |of| of.logo_path.as_ref())),
    ("color", |v| shown(v, |of| of.color.as_ref())),
    ("help URL", |v| shown(v, |of| of.help_url.as_ref())),
    ("sender address", |v| shown(v, |of| of.sender_address.as_ref())),
    ("sender name", |v| shown(v, |of| of.sender_name.as_ref())),
    ("sign-in hosts", |v| joined(&v.hosts)),
];

impl Branding {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let field = |text: Option<String>| text.map(|text| (!text.is_empty()).then_some(text));
        let encode =
            |file: String| crate::paths::read(Path::new(&file)).map(|bytes| BASE64_STANDARD.encode(bytes));
        let update = wire::BrandingUpdate {
            name: field(self.name),
            logo: field(self.logo).map(|file| file.map(encode).transpose()).transpose()?,
            color: field(self.color),
            help_url: field(self.help_url),
            sender_address: field(self.sender_address),
            sender_name: field(self.sender_name),
        };
        let mut client = context.client()?;
        let is_change = update != wire::BrandingUpdate::default();
        let branding = match self.customer {
            Some(customer) if is_change => client.send(&op::ChangeCustomerBranding { customer }, &update)?,
            Some(customer) => client.call(&op::ShowCustomerBranding { customer })?,
            None if is_change => client.send(&op::ChangeBranding {}, &update)?,
            None => client.call(&op::ShowBranding {})?,
        };
        context.output.fields(&branding, &FIELDS)
    }
}

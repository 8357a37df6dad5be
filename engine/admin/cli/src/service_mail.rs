//! `estafette service-mail`: shows or changes the sender and the default language of service mail.

use crate::output::Column;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Args, Debug)]
pub struct ServiceMail {
    /// An address in a hosted domain of the provider; an empty value selects the server's postmaster
    #[arg(long)]
    address: Option<String>,
    /// The display name; an empty value selects the default
    #[arg(long)]
    name: Option<String>,
    /// The language for recipients whose account and domain have none
    #[arg(long)]
    language: Option<wire::Language>,
}

const FIELDS: [Column<wire::ServiceMail>; 4] = [
    ("from", |v| v.from.clone()),
    ("name", |v| v.name.clone()),
    ("language", |v| v.language.to_string()),
    ("signed by", |v| match &v.signed_by {
        Some(name) => format!("{name} (see `estafette domain dns {name} --check`)"),
        None => "nobody; DMARC depends on SPF or on the relay host".to_owned(),
    }),
];

impl ServiceMail {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let ServiceMail { address, name, language } = self;
        let address = address.map(|address| (!address.is_empty()).then_some(address));
        let update = wire::ServiceMailUpdate { address, name, language };
        let settings = match update == wire::ServiceMailUpdate::default() {
            true => client.call(&op::ShowServiceMail {})?,
            false => client.send(&op::ChangeServiceMail {}, &update)?,
        };
        context.output.fields(&settings, &FIELDS)
    }
}

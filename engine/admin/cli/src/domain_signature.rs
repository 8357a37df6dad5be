//! `estafette domain signature`: shows or replaces the signature template of a domain.

use crate::client::Client;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Args, Debug)]
pub struct Signature {
    /// The name of the domain
    name: String,
    /// The new template, which may have several lines; an empty value removes it
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    text: Option<String>,
    /// The new template is HTML
    #[arg(long, requires = "text")]
    html: bool,
}

impl Signature {
    pub(crate) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let domain = self.name.clone();
        let template = match self.text {
            Some(text) => {
                let template = wire::SignatureTemplate { text, is_html: self.html };
                client.send(&op::SetSignatureTemplate { domain }, &template)?
            }
            None => client.call(&op::ShowSignatureTemplate { domain })?,
        };
        let state = match (template.text.is_empty(), template.is_html) {
            (true, _) => "no signature template",
            (false, true) => "this signature template, in HTML:",
            (false, false) => "this signature template:",
        };
        context.output.done(&template, &format!("{} has {state}", self.name))?;
        context.output.lines(&template.text.lines().map(str::to_owned).collect::<Vec<_>>())
    }
}

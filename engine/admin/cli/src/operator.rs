//! `estafette operator`: manages operators.

use crate::credentials::{PolicyArguments, print_link};
use crate::lists::ListOptions;
use crate::output::{Column, optional, yes_no};
use crate::{CliError, Context, password_from_stdin, with_password};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum OperatorCommand {
    /// Create an operator without a mailbox; a password is generated and shown once
    Create {
        /// The login name, which must not end with a digit
        username: String,
        /// The person's name
        #[arg(long, default_value = "")]
        name: String,
        /// Read the password from standard input
        #[arg(long)]
        password_stdin: bool,
    },
    /// Print a single-use link with which an operator is created in a browser
    SetupLink,
    /// Show or set the roles that must use a second factor
    RequireSecondFactor(PolicyArguments),
    /// Delete the SCRAM verifiers of all accounts, after login.scram was switched off
    DeleteScramVerifiers,
    /// List all operators
    ///
    /// The sort keys are username and name.
    List(ListOptions),
}

const COLUMNS: [Column<wire::AccountInfo>; 4] = [
    ("USERNAME", |v| v.username.clone()),
    ("DOMAIN", |v| optional(v.domain.as_ref())),
    ("NAME", |v| v.real_name.clone()),
    ("DISABLED", |v| yes_no(v.disabled)),
];

impl OperatorCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        match self {
            OperatorCommand::Create { username, name, password_stdin } => {
                let password = password_from_stdin(password_stdin)?.map(Some);
                let body = wire::NewOperator { username, real_name: name, password };
                let created = client.send(&op::CreateOperator {}, &body)?;
                let password = with_password(created.password.as_deref());
                context
                    .output
                    .done(&created, &format!("operator {} created{password}", created.account.username))
            }
            OperatorCommand::List(options) => {
                context.output.list(&client.list(&op::ListOperators {}, options.query(None))?, &COLUMNS)
            }
            OperatorCommand::SetupLink => print_link(context, &client.call(&op::CreateSetupLink {})?),
            OperatorCommand::DeleteScramVerifiers => {
                let done = client.call(&op::DeleteScramVerifiers {})?;
                context.output.done(&done, "all SCRAM verifiers deleted")
            }
            OperatorCommand::RequireSecondFactor(arguments) => arguments.run(context, &mut client),
        }
    }
}

//! Announces that the node is ready, as text on standard output and as JSON in the ready file.

use crate::bootstrap::{Demo, FirstOperator};
use crate::listeners::Bound;
use estafette_reactor::Io;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The maximum number of demo accounts that are printed. The ready file lists all of them.
const PRINTED_ACCOUNTS: usize = 5;

/// The contents of the ready file. External tools depend on the field names.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Ready {
    listeners: BTreeMap<String, String>,
    admin: Value,
    demo: Option<Value>,
    ca: Option<PathBuf>,
    io: &'static str,
    pid: u32,
    /// The link that creates the first operator, if there is none.
    #[serde(skip)]
    pub(crate) setup_link: Option<String>,
}

impl Ready {
    pub(crate) fn new(
        io: Io,
        bound: &Bound,
        first_operator: Option<&FirstOperator>,
        demo: Option<Demo>,
        ca: Option<PathBuf>,
    ) -> Ready {
        let operator = first_operator.cloned().or_else(|| demo.as_ref().and_then(|demo| demo.admin.clone()));
        let admin = match operator {
            Some(operator) => json!({ "user": operator.user, "password": operator.password }),
            None => json!({ "user": "admin", "password": null }),
        };
        Ready {
            listeners: bound.addresses(),
            admin,
            demo: demo.map(|demo| json!({ "domain": demo.domain, "accounts": demo.accounts })),
            ca,
            io: io.name(),
            pid: std::process::id(),
            setup_link: None,
        }
    }

    /// Writes the file atomically, with mode 0600 because it contains passwords.
    pub(crate) fn write(&self, path: &Path) -> std::io::Result<()> {
        use std::os::unix::fs::OpenOptionsExt;
        let part = path.with_extension("part");
        let mut file =
            std::fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&part)?;
        file.write_all(&serde_json::to_vec_pretty(self)?)?;
        drop(file);
        std::fs::rename(part, path)
    }

    /// Prints the listeners and the initial credentials.
    pub(crate) fn print(&self, data: &Path) -> std::io::Result<()> {
        let mut out = std::io::stdout().lock();
        writeln!(out, "Estafette is running with the data directory {}:", data.display())?;
        for (name, address) in &self.listeners {
            writeln!(out, "  {name:<12} {address}")?;
        }
        writeln!(out, "  {:<12} {}", "I/O driver", self.io)?;
        if let Some(ca) = &self.ca {
            writeln!(out, "The TLS certificate is self-signed; its CA certificate is {}", ca.display())?;
        }
        if let Some(password) = self.admin.get("password").and_then(Value::as_str) {
            writeln!(out, "The first operator is 'admin' with the password {password}")?;
        }
        if let Some(link) = &self.setup_link {
            writeln!(out, "To create the first operator, open this link within a day:\n  {link}")?;
        }
        let accounts = self.demo.as_ref().and_then(|demo| demo.get("accounts")).and_then(Value::as_array);
        if let Some(accounts) = accounts {
            writeln!(out, "Demo accounts (username, address, password):")?;
            for account in accounts.iter().take(PRINTED_ACCOUNTS) {
                let text =
                    |key: &str| account.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
                writeln!(out, "  {:<12} {:<24} {}", text("username"), text("address"), text("password"))?;
            }
            if accounts.len() > PRINTED_ACCOUNTS {
                writeln!(out, "  … and {} more", accounts.len() - PRINTED_ACCOUNTS)?;
            }
        }
        out.flush()
    }
}

//! The inventory of an old server. The input is read as a passwd-file with an alias table, as a backup of
//! cPanel, and as the files of such a backup, each after a line `== PATH`.
//!
//! Whatever the files say, a domain has only addresses of its own, a cPanel account gets only the domains
//! that root's file names, and a mailbox has no name that the old server could take for another.

use crate::bounded;
use estafette_inventory::{Inventory, Place, cpanel, passwd};
use estafette_types::Domain;
use std::collections::HashSet;
use std::path::Path;

/// The limit on the tables of one backup, and the window of zstd.
const ARCHIVE_MAX_BYTES: usize = 320 << 20;
const SETTINGS: &str = "DNS=a.test\nDNS1=b.test\nDNS2=www.a.test\n";

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let path = Path::new("input");
    bounded(ARCHIVE_MAX_BYTES + 2048 * data.len(), || {
        let files = [(Place::of(path), text.to_string())];
        let domain = Domain::parse("a.test").ok();
        let options = passwd::Options { domain: domain.as_ref(), scheme: "CRYPT", bare_logins: false };
        // No home exists below a file, so the input names nothing that is opened.
        check(&passwd::read(&files, &files, options, Some("/dev/null/home")));
        check(&cpanel::read_archive(path, data, data.len() as u64));

        let archive = backup(&text);
        let inventory = cpanel::read_archive(path, archive.as_slice(), archive.len() as u64);
        check(&inventory);
        for domain in inventory.customers.iter().flat_map(|customer| &customer.domains) {
            let mut names = domain.aliases.iter().map(|alias| &alias.name).chain([&domain.name]);
            assert!(names.all(|name| SETTINGS.contains(&format!("={name}\n"))));
            for mailbox in &domain.mailboxes {
                assert!(!mailbox.address.local.as_str().contains(['@', '%', '+', '/', '*', ':', ' ']));
                assert!(mailbox.login_name.as_deref().is_none_or(|name| name == "bob"));
            }
        }
    });
}

fn backup(text: &str) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    let files = text.split("== ").filter_map(|part| part.split_once('\n'));
    for (name, content) in [("cp/bob", SETTINGS)].into_iter().chain(files) {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        // The library refuses some names.
        let _ = builder.append_data(&mut header, format!("cpmove-bob/{name}"), content.as_bytes());
    }
    builder.into_inner().unwrap()
}

fn check(inventory: &Inventory) {
    let mut names = HashSet::new();
    for customer in &inventory.customers {
        assert_eq!(customer.administrator.domain, customer.domains[0].name);
        for domain in &customer.domains {
            assert!(domain.parent.as_ref().is_none_or(|parent| names.contains(parent)));
            assert!(names.insert(&domain.name));
            assert!(domain.aliases.iter().all(|alias| names.insert(&alias.name)));
            assert!(domain.mailboxes.iter().all(|mailbox| mailbox.address.domain == domain.name));
            assert!(domain.forwarders.iter().all(|forwarder| *forwarder.source.domain() == domain.name));
        }
    }
}

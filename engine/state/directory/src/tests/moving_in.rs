//! IMAP import jobs, imported password hashes, and the renaming and moving of decision 068.

use super::*;
use crate::login::password::{Hasher, ImportedPasswordError, Parameters, PasswordHash, check_imported};
use crate::{
    CredentialChange, ImapImportChange, ImapImportState, ImapProgress, ImapSecurity, ImapSource,
    SealedPassword,
};

fn job(account: AccountId, change: ImapImportChange) -> Change {
    Change::ImapImport { account, change: Box::new(change) }
}

fn start(account: AccountId, security: ImapSecurity, by_operator: bool) -> Change {
    let host = "old.example".into();
    let login = "ann".into();
    let pop3 = None;
    let folders = crate::FolderRules::default();
    let source = ImapSource { host, port: 993, security, login, master: None, by_operator, pop3, folders };
    let password = SealedPassword { key_id: [7; 32], ciphertext: vec![1] };
    job(account, ImapImportChange::Start { source, password, deletions: true })
}

fn end(account: AccountId, run: u64) -> Change {
    job(account, ImapImportChange::Report { run, ended: true, progress: ImapProgress::default() })
}

#[test]
fn administrators_import_only_into_their_domains_and_through_the_guard() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (other, stranger) = bench.domain("example.net");
    let ann = bench.account(domain, "ann");
    let password_hash = PasswordHash::new("#a#$argon2id$x");
    for (actor, change) in [
        (ann, start(ann, ImapSecurity::Tls, false)),
        (stranger, start(ann, ImapSecurity::Tls, false)),
        (admin, start(ann, ImapSecurity::Tls, true)),
        (admin, start(ann, ImapSecurity::None, false)),
        (admin, end(ann, 0)),
        (admin, Change::RenameDomain { domain, name: name("example.edu") }),
        (admin, Change::MoveAccount { account: ann, domain: other, local: local("ann") }),
        (stranger, Change::MoveAccount { account: ann, domain: other, local: local("ann") }),
        (admin, Change::Credential(CredentialChange::UpgradePassword(ann, password_hash))),
    ] {
        assert_eq!(bench.run(Actor::Account(actor), change.clone()), Err(Refusal::NotAllowed), "{change:?}");
    }
    assert_eq!(bench.run(Actor::Account(admin), start(ann, ImapSecurity::Tls, false)), Ok(Reply::Done));
}

#[test]
fn a_job_ignores_earlier_runs_and_forgets_its_password_when_it_ends() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    let now = |bench: &Bench| bench.directory.imap_import(ann).cloned().unwrap();
    bench.done(start(ann, ImapSecurity::Tls, false));
    let first = now(&bench).run;
    assert_eq!(now(&bench).state, ImapImportState::Waiting);
    let report = ImapImportChange::Report { run: first, ended: false, progress: ImapProgress::default() };
    for (change, state) in [
        (report, ImapImportState::Running),
        (ImapImportChange::Wait { run: first + 1 }, ImapImportState::Running),
        (ImapImportChange::Wait { run: first }, ImapImportState::Waiting),
    ] {
        bench.done(job(ann, change));
        assert_eq!(now(&bench).state, state);
    }
    for paused in [true, false] {
        bench.done(job(ann, ImapImportChange::SetPaused(paused)));
        bench.done(end(ann, first));
        assert!(now(&bench).password.is_some());
    }
    bench.done(end(ann, now(&bench).run));
    assert_eq!((now(&bench).state, now(&bench).password), (ImapImportState::Done, None));
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(Change::DeleteAccount { account: ann });
    assert_eq!(bench.reloaded().imap_imports().count(), 0);
}

#[test]
fn an_upgrade_does_not_bring_back_a_password_that_was_changed_meanwhile() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let account = bench.account(domain, "ann");
    let hasher = Hasher::new(Parameters { memory_kib: 8, passes: 1, lanes: 1 }).unwrap();
    let stored = |bench: &Bench| bench.reloaded().account(account).unwrap().password_hash.clone().unwrap();
    // The digest of "abc" in RFC 1321 §A.5.
    let imported = PasswordHash::imported("{PLAIN-MD5}900150983cd24fb0d6963f7d28e17f72").unwrap();
    assert!(hasher.verify(Some(&imported), "abc") && !hasher.verify(Some(&imported), "abcd"));
    let upgraded = hasher.upgrade(&imported, "abc").unwrap();
    for (hash, password) in [(imported, "abc"), (hasher.hash("changed").unwrap(), "changed")] {
        bench.done(Change::SetPassword { account, password_hash: Some(hash) });
        let upgrade = CredentialChange::UpgradePassword(account, upgraded.clone());
        bench.run(Actor::System, Change::Credential(upgrade)).unwrap();
        assert!(!stored(&bench).is_imported() && hasher.verify(Some(&stored(&bench)), password));
    }
}

#[test]
fn costly_hashes_are_refused_before_any_work() {
    let text = |length| "A".repeat(length);
    for (affordable, costly, hash) in [
        ("=1000000$", "=1000001$", format!("{{CRYPT}}$6$rounds=1000000$salt${}", text(86))),
        ("$15$", "$16$", format!("{{BLF-CRYPT}}$2y$15${}", text(53))),
        ("j9T", "jFT", format!("{{CRYPT}}$y$j9T$salt${}", text(43))),
        ("m=65536", "m=262145", format!("{{ARGON2ID}}$argon2id$v=19$m=65536,t=3,p=1${0}${0}", text(43))),
        ("t=3", "t=17", format!("{{ARGON2I}}$argon2i$v=19$m=65536,t=3,p=1${0}${0}", text(43))),
        ("$5000$", "$1000001$", format!("{{PBKDF2}}$1$salt$5000${}", text(40))),
        ("4096", "1000001", format!("{{SCRAM-SHA-256}}4096,{0},{0},{0}", text(43))),
    ] {
        assert_eq!(check_imported(&hash), Ok(()), "{hash}");
        let refused = check_imported(&hash.replace(affordable, costly));
        assert_eq!(refused, Err(ImportedPasswordError::TooCostly), "{hash}");
    }
}

#[test]
fn old_addresses_stay_in_service_and_take_nothing_from_others() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (other, stranger) = bench.domain("example.net");
    let ann = bench.account(domain, "ann");
    bench.account(other, "taken");
    let inbox = bench.targets("ann@example.org");
    let rename = |text| Change::RenameDomain { domain, name: name(text) };
    let relocate = |account, text| Change::MoveAccount { account, domain: other, local: local(text) };
    for change in [rename("example.net"), rename("example.org"), relocate(ann, "taken"), relocate(admin, "a")]
    {
        assert!(bench.ask(change.clone()).is_err(), "{change:?}");
    }
    for change in [rename("example.edu"), relocate(ann, "anna"), rename("example.org")] {
        bench.done(change);
        assert_eq!(bench.reloaded(), bench.directory);
        for address in ["ann@example.org", "ann@example.edu"] {
            assert_eq!(bench.targets(address), inbox, "{address}");
        }
    }
    assert_eq!(
        bench.run(Actor::Account(admin), start(ann, ImapSecurity::Tls, false)),
        Err(Refusal::NotAllowed)
    );
    assert_eq!(bench.run(Actor::Account(stranger), start(ann, ImapSecurity::Tls, false)), Ok(Reply::Done));
}

//! Decides changes to SCRAM verifiers, and deletes the verifiers that other changes make obsolete.

use crate::decide::{Draft, Write};
use crate::login::credentials::ClusterCredentials;
use crate::login::scram::{ScramChange, ScramSecret, ScramVerifiers};
use crate::store::tables::{Record, RecordName};
use estafette_types::AccountId;
use std::collections::BTreeMap;

impl Draft<'_> {
    pub(crate) fn change_scram(&mut self, change: &ScramChange) {
        let directory = self.directory;
        match change {
            ScramChange::Init(_) if directory.scram_parameters().is_some() => {}
            ScramChange::Init(parameters) => {
                let all = ClusterCredentials {
                    scram_parameters: Some(*parameters),
                    ..directory.cluster_credentials.clone()
                };
                self.put(Record::ClusterCredentials(all));
            }
            ScramChange::Store(id, secret, keys) => {
                let Some(account) = directory.account(*id) else { return };
                if secret.is_of(Some(account), directory.credentials(*id)) {
                    let others = directory.scram_verifiers(*id).filter(|(other, _)| other != secret);
                    self.put_scram(*id, others.cloned().chain([(secret.clone(), *keys)]).collect());
                }
            }
            ScramChange::DeleteAll => {
                self.audit.object = "cluster".to_owned();
                self.audit.set("accounts", directory.scram.len());
                directory.scram.keys().for_each(|id| self.remove(RecordName::Scram(*id)));
            }
        }
    }

    /// Deletes the verifiers of the passwords and app passwords that the pending writes end. It reads
    /// those writes, so no command can bypass it.
    pub(crate) fn delete_obsolete_verifiers(&mut self) {
        let stored = &self.directory.scram;
        let mut kept: BTreeMap<AccountId, ScramVerifiers> = BTreeMap::new();
        for write in &self.writes {
            let (id, account, credentials) = match write {
                Write::Put(Record::Account(_, account)) => (account.id, Some(account), None),
                Write::Put(Record::Credentials(id, all)) => (*id, None, Some(all)),
                Write::Remove(RecordName::Scram(id)) => {
                    kept.insert(*id, Vec::new());
                    continue;
                }
                _ => continue,
            };
            let Some(all) = stored.get(&id) else { continue };
            kept.entry(id).or_insert_with(|| all.clone()).retain(|(secret, _)| {
                let is_concerned = matches!(secret, ScramSecret::Password(_)) == account.is_some();
                !is_concerned || secret.is_of(account, credentials)
            });
        }
        kept.retain(|id, rest| stored.get(id) != Some(rest));
        kept.into_iter().for_each(|(id, rest)| self.put_scram(id, rest));
    }

    fn put_scram(&mut self, id: AccountId, verifiers: ScramVerifiers) {
        if verifiers.is_empty() {
            self.remove(RecordName::Scram(id));
        } else {
            self.put(Record::Scram(id, verifiers));
        }
    }
}

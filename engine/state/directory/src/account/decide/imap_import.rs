//! Decides commands on imports from other servers: IMAP jobs and the upgrade of imported passwords.

use crate::account::imap_import::{
    ImapImport, ImapImportChange, ImapImportState, ImapProgress, ImapSecurity,
};
use crate::command::Reply;
use crate::decide::{Draft, check_text};
use crate::login::password::PasswordHash;
use crate::model::Account;
use crate::refusal::Refusal;
use crate::store::tables::RecordName;
use estafette_types::AccountId;

impl Draft<'_> {
    pub(crate) fn change_imap_import(
        &mut self,
        account: AccountId,
        change: &ImapImportChange,
    ) -> Result<Reply, Refusal> {
        let has_mailbox = self.directory.need_mailbox(account)?.0.services.mailbox;
        let run = self.counters.audit;
        let now_ms = self.time_ms;
        let job = match (change, self.directory.imap_import(account).cloned()) {
            (ImapImportChange::Start { .. }, _) if !has_mailbox => return Err(Refusal::NoMailbox),
            (ImapImportChange::Start { source, password, deletions }, _) => {
                let needs_operator = source.by_operator
                    || source.security == ImapSecurity::None
                    || matches!(source.pop3, Some((_, ImapSecurity::None)));
                if needs_operator && !self.by_operator {
                    return Err(Refusal::NotAllowed);
                }
                self.check_not_moving(account)?;
                check_text("host", &source.host, false)?;
                check_text("login", &source.login, false)?;
                source.master.iter().try_for_each(|master| check_text("master", master, false))?;
                self.audit.set("host", &source.host);
                self.audit.set("login", &source.login);
                ImapImport {
                    account,
                    source: source.clone(),
                    password: Some(password.clone()),
                    deletions: *deletions,
                    run,
                    state: ImapImportState::Waiting,
                    started_ms: now_ms,
                    updated_ms: now_ms,
                    progress: ImapProgress::default(),
                    by_token: self.by_token,
                }
            }
            (ImapImportChange::Cancel, Some(_)) => {
                self.remove(RecordName::ImapImport(account));
                return Ok(Reply::Done);
            }
            (ImapImportChange::SetPaused(true), Some(job)) if job.state.is_active() => {
                ImapImport { state: ImapImportState::Paused, ..job }
            }
            (ImapImportChange::SetPaused(false), Some(job)) if job.state == ImapImportState::Paused => {
                ImapImport { state: ImapImportState::Waiting, run, ..job }
            }
            (ImapImportChange::Wait { run }, Some(job)) if job.run == *run && job.state.is_active() => {
                ImapImport { state: ImapImportState::Waiting, ..job }
            }
            (ImapImportChange::Report { run, ended, progress }, Some(mut job))
                if job.run == *run && job.state.is_active() =>
            {
                job.state = ImapImportState::Running;
                if *ended {
                    let has_error =
                        progress.error.is_some() || progress.folders.iter().any(|one| one.error.is_some());
                    job.state = if has_error { ImapImportState::Failed } else { ImapImportState::Done };
                    job.password = None;
                }
                ImapImport { progress: progress.clone(), ..job }
            }
            _ => return Ok(Reply::Done),
        };
        self.put(ImapImport { updated_ms: now_ms, ..job });
        Ok(Reply::Done)
    }

    /// Replaces an imported hash, unless the account has another password by now.
    pub(crate) fn upgrade_password(&mut self, id: AccountId, hash: &PasswordHash) {
        let Some(account) = self.directory.account(id) else { return };
        if hash.is_valid()
            && account.password_hash.as_ref().is_some_and(|old| old == hash && old.is_imported())
        {
            let password_hash = Some(hash.clone());
            self.put(Account { password_hash, ..Account::clone(account) });
        }
    }
}

//! Decides commands on Sieve scripts. Each change counts as a revision, and the source that it
//! replaces or deletes becomes the account's previous script.

use crate::account::owner::OwnerRefusal;
use crate::account::scripts::{RULES_SCRIPT, ScriptChange, ScriptLibrary, SieveScripts, check_name};
use crate::account::user_rules::{SieveScript, UserRules};
use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::tables::Record;
use estafette_types::AccountId;
use std::collections::{BTreeMap, BTreeSet};

/// The scripts of an account while they are edited.
#[derive(PartialEq)]
struct Edit<'a> {
    sources: BTreeMap<&'a str, &'a str>,
    /// A key of `sources`.
    active: Option<&'a str>,
}

impl<'a> Edit<'a> {
    fn of(stored: &'a SieveScripts) -> Edit<'a> {
        let sources = stored.all().into_iter().map(|(name, script)| (name, script.text())).collect();
        Edit { sources, active: stored.active_name() }
    }

    fn need(&self, name: &str) -> Result<&'a str, OwnerRefusal> {
        self.sources.get(name).copied().ok_or_else(|| OwnerRefusal::UnknownScript { name: name.to_owned() })
    }

    /// Returns the source that was replaced by a different one.
    fn put(
        &mut self,
        stored: &SieveScripts,
        name: &'a str,
        source: &'a str,
    ) -> Result<Option<&'a str>, Refusal> {
        stored.check_room(name, source.len())?;
        Ok(self.sources.insert(name, source).filter(|old| *old != source))
    }

    /// Deletes the active script, and returns its source.
    fn remove_active(&mut self) -> Option<&'a str> {
        self.sources.remove(self.active.take()?)
    }
}

impl Draft<'_> {
    /// Replaces or removes the active script. If there is none, the new one is [`RULES_SCRIPT`].
    pub(crate) fn set_sieve(&mut self, id: AccountId, source: Option<&str>) -> Result<Reply, Refusal> {
        let stored = self.scripts(id)?;
        let mut edit = Edit::of(&stored);
        let replaced = match source {
            Some(source) => {
                let name = *edit.active.get_or_insert(RULES_SCRIPT);
                edit.put(&stored, name, source)?
            }
            None => edit.remove_active(),
        };
        self.put_scripts(id, &stored, &edit, replaced)
    }

    /// Replaces or removes [`RULES_SCRIPT`]. It becomes active only if it is new and no other script
    /// is active.
    pub(crate) fn set_rules_script(
        &mut self,
        id: AccountId,
        source: Option<&str>,
        keep_previous: bool,
    ) -> Result<Reply, Refusal> {
        let stored = self.scripts(id)?;
        let mut edit = Edit::of(&stored);
        let is_new = stored.get(RULES_SCRIPT).is_none();
        let replaced = match source {
            Some(source) => {
                edit.active = edit.active.or(is_new.then_some(RULES_SCRIPT));
                edit.put(&stored, RULES_SCRIPT, source)?
            }
            None if edit.active == Some(RULES_SCRIPT) => edit.remove_active(),
            None if is_new => None,
            // Another script may include this one, and would fail without it.
            None => edit.put(&stored, RULES_SCRIPT, "")?,
        };
        self.put_scripts(id, &stored, &edit, replaced.filter(|_| !keep_previous))
    }

    pub(crate) fn change_script(&mut self, id: AccountId, change: &ScriptChange) -> Result<Reply, Refusal> {
        let stored = self.scripts(id)?;
        let mut edit = Edit::of(&stored);
        let replaced = match change {
            ScriptChange::Put { name, script } => edit.put(&stored, name, script)?,
            ScriptChange::Activate(name) => {
                name.as_deref().map(|name| edit.need(name)).transpose()?;
                self.audit.changed("active script", edit.active, name.as_deref());
                edit.active = name.as_deref();
                None
            }
            ScriptChange::Delete(name) => {
                edit.need(name)?;
                if edit.active == Some(name.as_str()) {
                    return Err(OwnerRefusal::ScriptActive { name: name.clone() }.into());
                }
                edit.sources.remove(name.as_str())
            }
            ScriptChange::Rename { from, to } => {
                let source = edit.need(from)?;
                check_name(to)?;
                if edit.sources.insert(to, source).is_some() {
                    return Err(OwnerRefusal::ScriptExists { name: to.clone() }.into());
                }
                edit.sources.remove(from.as_str());
                edit.active = edit.active.map(|active| if active == from { to.as_str() } else { active });
                None
            }
        };
        self.put_scripts(id, &stored, &edit, replaced)
    }

    fn scripts(&mut self, id: AccountId) -> Result<SieveScripts, Refusal> {
        let (account, _) = self.directory.need_mailbox(id)?;
        self.audit.object = account.username.to_string();
        Ok(self.directory.sieve_scripts(id))
    }

    fn put_scripts(
        &mut self,
        id: AccountId,
        stored: &SieveScripts,
        after: &Edit<'_>,
        replaced: Option<&str>,
    ) -> Result<Reply, Refusal> {
        let before = Edit::of(stored);
        if before == *after {
            return Ok(Reply::Done);
        }
        let names: BTreeSet<&str> = before.sources.keys().chain(after.sources.keys()).copied().collect();
        for name in names {
            let size = |edit: &Edit<'_>| edit.sources.get(name).map(|text| format!("{} bytes", text.len()));
            let field = if name == RULES_SCRIPT { "sieve".to_owned() } else { format!("sieve {name}") };
            self.audit.changed(&field, size(&before), size(after));
        }
        let mut history = self.directory.sieve_history(id).cloned().unwrap_or_default();
        history.revision = history.revision.saturating_add(1);
        history.previous =
            replaced.filter(|source| !source.is_empty()).map(str::to_owned).or(history.previous);
        let owned = |(name, text): (&&str, &&str)| ((*name).to_owned(), SieveScript::new((*text).to_owned()));
        let mut inactive: BTreeMap<String, SieveScript> = after.sources.iter().map(owned).collect();
        let rules = after.active.and_then(|name| inactive.remove(name));
        let active_name = after.active.filter(|name| *name != RULES_SCRIPT).map(str::to_owned);
        self.put(Record::ScriptLibrary(id, ScriptLibrary { active_name, inactive, history }));
        self.put_user_rules(id, UserRules { rules, ..self.user_rules(id) })
    }
}

//! Combines the shared settings with this node's file, and puts the result into effect.

use crate::agreement::Shared;
use crate::{ClusterSettings, Error, Program, Rejection, Values};
use estafette_node::job::{Done, Job, Jobs};
use estafette_types::setting::{Declaration, Scope};
use std::sync::Arc;
use std::time::Duration;

/// How long a start or a reload waits for the files to be compared. The job goes on after that.
const COMPARISON_TIME_MAX: Duration = Duration::from_secs(3);

/// What a node runs with.
#[derive(Clone, Debug, Default)]
pub(crate) struct InForce {
    /// The version of the shared settings.
    pub(crate) version: u64,
    /// The keys that a file or the cluster sets.
    pub(crate) given: Values,
    /// The values of all settings.
    pub(crate) all: Values,
    /// The sections whose shared values the node cannot use, each with the reason.
    pub(crate) problems: Vec<(&'static str, Rejection)>,
}

pub(crate) fn start(settings: &Arc<ClusterSettings>, program: &Arc<dyn Program>, jobs: &mut Jobs) {
    let job = Job::on_wakeup("settings", &settings.wakeups.apply);
    jobs.add(job, &(Arc::clone(settings), Arc::clone(program)), |(settings, program)| async move {
        settings.apply(program, false).await.map_err(Error::Rejected)?;
        Ok(Done)
    });
}

fn copy(setting: &Declaration, from: &Values, to: &mut Values) {
    match from.get(setting.key) {
        Some(value) => to.insert(setting.key.to_owned(), value.clone()),
        None => to.remove(setting.key),
    };
}

impl ClusterSettings {
    /// Returns the values with which the node is to start. The control group must be open.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the node's own file cannot be used.
    #[crate::boxed]
    pub async fn initial(self: Arc<Self>) -> Result<Values, Error> {
        self.await_comparison().await;
        let resolved = self.blocking(|settings| settings.resolve(&settings.shared())).await;
        let resolved = resolved.map_err(Error::Rejected)?;
        let given = resolved.given.clone();
        self.note(resolved);
        Ok(given)
    }

    /// Takes the file of this node after it was read again, and applies what follows from it. Returns the
    /// keys that need a restart.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the file cannot be used. Nothing has then changed.
    #[crate::boxed]
    pub async fn reload(
        self: Arc<Self>,
        file: Values,
        program: Arc<dyn Program>,
    ) -> Result<Vec<String>, Error> {
        let own = self.own_values(&file);
        self.blocking(move |settings| (settings.check)(&own)).await.map_err(Error::Rejected)?;
        self.file.set(file);
        self.await_comparison().await;
        self.wakeups.compare.notify_one();
        // The files that the settings name may have changed, even if no value has.
        self.apply(program, true).await.map_err(Error::Rejected)?;
        Ok(self.pending_restart())
    }

    /// Compares the files, if this node's has something new. A failure is left to the job.
    #[crate::boxed]
    pub async fn await_comparison(&self) {
        if !self.shared().has_taken_in(&self.catalogue, &self.file.get()) {
            let _ = tokio::time::timeout(COMPARISON_TIME_MAX, self.compare_files()).await;
        }
    }

    async fn apply(self: &Arc<Self>, program: Arc<dyn Program>, is_forced: bool) -> Result<(), Rejection> {
        let _applying = self.applying.lock().await;
        let apply = move |settings: &ClusterSettings| {
            let resolved = settings.resolve(&settings.shared())?;
            if is_forced || resolved.given != settings.in_force.borrow().given {
                program.apply(&resolved.given)?;
            }
            settings.note(resolved);
            Ok(())
        };
        self.blocking(apply).await
    }

    fn note(&self, resolved: InForce) {
        for (section, Rejection { message: reason, .. }) in &resolved.problems {
            tracing::error!(
                section,
                reason,
                "cannot use the shared settings; this node follows its own file"
            );
        }
        self.in_force.send_replace(resolved);
    }

    /// The keys that have changed in the file, but are read only at the start.
    pub(crate) fn pending_restart(&self) -> Vec<String> {
        let file = self.file.get();
        let has_changed = |setting: &&Declaration| {
            let [old, new] = [&self.first_file, &*file].map(|values| values.get(setting.key));
            setting.scope == Scope::NodeAtStart
                && old.unwrap_or(&setting.default) != new.unwrap_or(&setting.default)
        };
        self.catalogue.declarations().filter(has_changed).map(|setting| setting.key.to_owned()).collect()
    }

    /// The values of this node if it followed only `file`.
    fn own_values(&self, file: &Values) -> Values {
        let mut values = file.clone();
        for setting in self.catalogue.declarations().filter(|setting| setting.scope == Scope::NodeAtStart) {
            copy(setting, &self.first_file, &mut values);
        }
        values
    }

    /// The values that this node should have under `shared`.
    pub(crate) fn wanted(&self, shared: &Shared) -> Values {
        let mut values = self.own_values(&self.file.get());
        for setting in self.catalogue.shared().filter(|setting| !shared.leaves_to_nodes(setting.key)) {
            copy(setting, &shared.values, &mut values);
        }
        values
    }

    /// Finds the values that this node can run with. This call blocks.
    pub(crate) fn resolve(&self, shared: &Shared) -> Result<InForce, Rejection> {
        let version = shared.version;
        let wanted = self.wanted(shared);
        if let Ok(all) = (self.check)(&wanted) {
            return Ok(InForce { version, given: wanted, all, problems: Vec::new() });
        }
        let given = self.own_values(&self.file.get());
        let mut usable = InForce { version, all: (self.check)(&given)?, given, problems: Vec::new() };
        // A section may be valid only together with a later one, so those that fail get a second turn.
        let mut sections: Vec<_> = self.catalogue.sections.iter().collect();
        for _ in 0..2 {
            usable.problems.clear();
            sections.retain(|section| {
                let mut candidate = usable.given.clone();
                section.settings.iter().for_each(|setting| copy(setting, &wanted, &mut candidate));
                if candidate == usable.given {
                    return false;
                }
                match (self.check)(&candidate) {
                    Ok(all) => {
                        usable.given = candidate;
                        usable.all = all;
                        false
                    }
                    Err(rejection) => {
                        usable.problems.push((section.name, rejection));
                        true
                    }
                }
            });
        }
        Ok(usable)
    }
}

//! Image files: an account, a domain or a customer on its way to another cluster (decision 098).
//!
//! An image is a repository with one backup, whose directory has only one owner. An import is a
//! restore from that repository.

mod export;
pub(crate) mod file;
mod import;

pub(crate) use export::export;
pub(crate) use import::import;

use crate::Error;
use crate::repository::{Environment, Repository};
use crate::run::{Progress, Run};
use crate::target::{Target, unless};
use estafette_api_types as wire;
use file::ImageFile;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

/// The subfolder of the caches that is used for images. Their jobs run one at a time.
const CACHE: &str = "image";

/// The surroundings of a job on an image.
pub(crate) struct ImageJob<'a> {
    pub(crate) environment: &'a Environment,
    pub(crate) caches: &'a Path,
    pub(crate) progress: &'a Progress,
}

/// The key of the backups is no default, because the key of an image goes to another cluster.
fn path_of(image: &wire::ImageFile) -> Result<&Path, Error> {
    if image.key_file.is_none() && !image.no_encryption {
        let advice =
            "name it with --key-file (`estafette backup key FILE` makes one), or use --no-encryption";
        return Err(Error::Invalid(format!("an image needs a key of its own; {advice}")));
    }
    let path = Some(Path::new(&image.path)).filter(|path| path.is_absolute());
    path.ok_or_else(|| Error::Invalid(format!("'{}' is not an absolute path", image.path)))
}

impl ImageJob<'_> {
    fn open(&self, image: &wire::ImageFile, file: &Arc<ImageFile>) -> Result<Repository, Error> {
        self.environment.open_target(&image.path, Target::Image(Arc::clone(file)), &image.location())
    }

    /// Runs `work` with a cache that is deleted afterwards.
    fn run(
        &self,
        repository: Repository,
        work: impl FnOnce(&mut Run) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let cache = self.caches.join(CACHE);
        let clear = || {
            unless(ErrorKind::NotFound, std::fs::remove_dir_all(&cache))
                .map(drop)
                .map_err(Error::file(&cache))
        };
        clear()?;
        Run::with(repository, &cache, self.progress, work).and(clear())
    }
}

//! A file that a server has written hides the one that later versions ship, because it may be the server's data.

use std::path::{Path, PathBuf};

use troupe_outbound::runner::PackageTool;
use troupe_sandbox::layer;

use crate::installation::{project, python_folder};
use crate::project::{ProjectArchive, ProjectError};

const NAMED_FILES_MAX: usize = 10;

impl ProjectArchive {
    /// Checks that the server would see each change since the `former` archive. `private` is its folder with the home and the layer.
    ///
    /// # Errors
    /// [`ProjectError::HiddenFiles`].
    pub fn check_changes_show(
        &self,
        former: &Self,
        tool: PackageTool,
        private: &Path,
    ) -> Result<(), ProjectError> {
        let layer = private.join(layer::FOLDER);
        let (sources, _) = project::folders(tool, Path::new(""));
        let libraries = python_folder(&layer).map(|folder| folder.join("site-packages"));
        let is_written = |path: PathBuf| {
            let metadata = layer.join(&path).symlink_metadata();
            metadata.is_ok_and(|metadata| metadata.is_file() && !layer::is_copy(&path, &metadata))
        };
        let is_hidden = |file: &str| {
            let installed = libraries
                .as_ref()
                .map(|folder| folder.join(file.trim_start_matches("src/")));
            is_written(sources.join(file)) || installed.is_some_and(is_written)
        };
        let before = former.checksums()?;
        let changed = self
            .checksums()?
            .into_iter()
            .filter(|(file, sum)| before.get(file) != Some(sum));
        let mut hidden = Vec::from_iter(changed.map(|(file, _)| file).filter(|file| is_hidden(file)));
        hidden.sort();
        hidden.truncate(NAMED_FILES_MAX);
        if hidden.is_empty() {
            Ok(())
        } else {
            Err(ProjectError::HiddenFiles(hidden))
        }
    }
}

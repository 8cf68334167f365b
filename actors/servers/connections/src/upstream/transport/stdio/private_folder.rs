//! The folder with the home of a sandboxed process, or of a further person's process without a sandbox.

use std::io;
use std::path::PathBuf;

use troupe_outbound::FilePersistence;
use troupe_processes::server_files::{ServerFiles, TemporaryFolder, folder_of_share};
use troupe_store::files::create_private_folder;

use crate::upstream::transport::dependencies::ConnectionDependencies;

/// Has to live as long as the process.
pub(super) struct PrivateFolder {
    pub path: PathBuf,
    /// Around a folder that ends with the process.
    pub temporary: Option<TemporaryFolder>,
}

impl PrivateFolder {
    pub fn of(dependencies: &ConnectionDependencies, files: &ServerFiles) -> io::Result<Self> {
        if let FilePersistence::All { registered_at } = dependencies.options.file_persistence
            && dependencies.identity.keeps_home()
        {
            let name = format!(
                "homes/{}-{}",
                registered_at.unix_ms(),
                dependencies.identity.home_owner()
            );
            let share = dependencies
                .processes
                .as_ref()
                .and_then(|processes| processes.unit.share);
            return Ok(Self {
                path: folder_of_share(&files.of(dependencies.calls.server()), share).join(name),
                temporary: None,
            });
        }
        let temporary = files.temporary()?;
        Ok(Self {
            path: temporary.0.join("private"),
            temporary: Some(temporary),
        })
    }

    /// Creates the home, and returns its path without links, as a sandbox has it.
    pub fn create_home(&self) -> io::Result<PathBuf> {
        let home = self.path.join("home");
        create_private_folder(&home).map_err(io::Error::other)?;
        home.canonicalize()
    }
}

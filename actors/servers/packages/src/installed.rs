//! Finds the installation with which a server starts, or has it made.
//!
//! With a lock, that is any folder with its versions and the present interpreter. Without one, the versions are resolved, and become
//! the lock only when the server has answered: an installation with a broken library must not outlast the library's repair.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use troupe_protocol::server::{DateSource, Libraries, ServerName};
use troupe_protocol::time::Timestamp;
use troupe_registry::package_locks;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_sandbox::{LaunchRequest, copy_missing};

use super::versions;
use crate::installation::folder::{InstallationFolder, InstallationRecord};
use crate::installation::{Installation, Interpreter, LibraryDate, WantedVersions, project, python_folder};
use crate::package_locks::{PackageLock, PackageLocks};
use crate::project::ProjectStore;
use troupe_server_log::LogRing;

const LOCK_AGAIN_AFTER: Duration = Duration::from_millis(100);
/// For how long the restarts of a server that never answers use one installation.
const UNCONFIRMED_USED_FOR: Duration = Duration::from_hours(1);
/// What npm itself keeps in the home of install scripts.
const OF_NPM: [&str; 3] = [".npm", ".npmrc", ".cache/node-gyp"];

/// What one start asks of its installation.
#[derive(Debug, Clone, Copy, Default)]
pub struct InstallAttempt {
    /// The beginning of the test, or the last request for a restart. An earlier installation counts only if the server has answered.
    pub requested_at: Option<Timestamp>,
    /// The release of the package, after a crash with newer libraries.
    pub fallback_date: Option<Timestamp>,
}

/// For whom packages are installed, and where.
pub struct InstallDestination {
    pub server: ServerName,
    /// The folder of the server's installations.
    pub packages: PathBuf,
    /// `None` if the versions concern no other node.
    pub locks: Option<Arc<PackageLocks>>,
    pub projects: Option<ProjectStore>,
    pub is_trial: bool,
    pub libraries: Libraries,
    pub library_age_min: Duration,
    pub attempt: InstallAttempt,
}

/// An installation, which stays as long as this lives.
pub struct InstalledFiles {
    pub confirmation: Arc<InstallConfirmation>,
    /// The date to try if the server crashes.
    pub fallback_date: Option<Timestamp>,
    program: PathBuf,
    /// The working directory and the folder of programs of a deployed project.
    project: Option<(PathBuf, PathBuf)>,
    interpreters: Vec<PathBuf>,
    _in_use: File,
}

/// What is recorded when the server has answered.
pub struct InstallConfirmation {
    destination: InstallDestination,
    folder: InstallationFolder,
    digest: String,
    /// `None` if the versions cannot be shared.
    lock: Option<PackageLock>,
}

impl InstallDestination {
    fn date(&self) -> LibraryDate {
        let (as_of, source) = match (self.attempt.fallback_date, self.libraries.as_of) {
            (Some(release), _) => (release, DateSource::Fallback),
            (None, Some(given)) => (given, DateSource::Given),
            (None, None) => (clock::now().minus(self.library_age_min), DateSource::MinimumAge),
        };
        LibraryDate { as_of, source }
    }

    /// Whether an installation without a lock is used again.
    fn accepts(&self, record: &InstallationRecord) -> bool {
        match record.unconfirmed_since {
            Some(since) => {
                Some(since) >= self.attempt.requested_at && since.plus(UNCONFIRMED_USED_FOR) > clock::now()
            }
            // It may be that of a removed server of the same name.
            None => !self.is_trial,
        }
    }

    pub async fn provide(self, mut installation: Installation<'_>) -> io::Result<InstalledFiles> {
        let runner = installation.runner;
        let digest = package_locks::digest(runner, self.libraries);
        let mut lock = None;
        if let Some(locks) = &self.locks {
            lock = locks
                .find(&self.server, &digest)
                .await
                .map_err(io::Error::other)?;
        }
        installation.folder = self.folder_for(&installation, &digest, lock.as_ref());
        let (in_use, program) = self.open(&mut installation, lock.as_ref()).await?;

        let record = installation.folder.record();
        let mut fallback_date = None;
        if lock.is_none() {
            if record.unconfirmed_since.is_some() {
                fallback_date = record.resolution.fallback_date;
            }
            let package = record.resolution.package;
            match versions::read(runner.tool, &installation.folder.0) {
                Ok(text) => lock = Some(PackageLock { text, package }),
                Err(error) => note_unshared(installation.log, &error),
            }
        }
        if let Some(lock) = &mut lock {
            lock.package
                .get_or_insert_with(|| versions::package_in(runner, &lock.text));
        }
        let is_project = runner.project().is_some();
        let project = is_project.then(|| project::folders(runner.tool, &installation.folder.0));
        let confirmation = InstallConfirmation {
            destination: self,
            folder: installation.folder,
            digest,
            lock,
        };
        Ok(InstalledFiles {
            confirmation: Arc::new(confirmation),
            fallback_date,
            program,
            project,
            interpreters: installation.interpreters,
            _in_use: in_use,
        })
    }

    fn folder_for(
        &self,
        installation: &Installation<'_>,
        digest: &str,
        lock: Option<&PackageLock>,
    ) -> InstallationFolder {
        let mut first = InstallationFolder::named_after(&self.packages, &installation.key());
        if !self.libraries.is_default() {
            first = first.variant(digest);
        }
        let of_fallback = first.variant("fallback");
        let Some(lock) = lock else {
            let is_fallback =
                self.attempt.fallback_date.is_some() || (of_fallback.is_confirmed() && !self.is_trial);
            return if is_fallback { of_fallback } else { first };
        };
        let has_versions = |folder: &InstallationFolder| {
            folder.program().is_some()
                && versions::read(installation.runner.tool, &folder.0).is_ok_and(|own| own == lock.text)
        };
        // A process may still use the versions that this node has resolved.
        let of_lock = first.variant(&lock.text);
        [first, of_fallback]
            .into_iter()
            .find(has_versions)
            .unwrap_or(of_lock)
    }

    /// The shared lock of the folder, and the program. Installs first if necessary.
    async fn open(
        &self,
        installation: &mut Installation<'_>,
        lock: Option<&PackageLock>,
    ) -> io::Result<(File, PathBuf)> {
        let mut has_installed = false;
        loop {
            let mut file = installation.folder.open_lock()?;
            if file.try_lock_shared().is_ok() {
                let program = installation.folder.program();
                if let Some(program) = &program
                    && (has_installed || self.is_usable(installation, lock).await?)
                {
                    file.set_modified(SystemTime::now())?;
                    return Ok((file, program.clone()));
                }
                if file.try_lock().is_ok() {
                    self.install(installation, lock, &mut file).await?;
                    has_installed = true;
                    continue;
                }
                if program.is_some() {
                    installation.folder = installation.folder.variant("in use");
                }
            }
            drop(file);
            tokio::time::sleep(LOCK_AGAIN_AFTER).await;
        }
    }

    async fn is_usable(
        &self,
        installation: &Installation<'_>,
        lock: Option<&PackageLock>,
    ) -> io::Result<bool> {
        let mut record = installation.folder.record();
        if lock.is_none() && !self.accepts(&record) {
            return Ok(false);
        }
        let present = Interpreter::of(installation).await?;
        if record.interpreter.is_none() && present.is_complete() {
            record.interpreter = Some(present);
            // A full disk must not stop the server; the next start tries again.
            let _ = installation.folder.write_record(&record);
            return Ok(true);
        }
        let is_same = record.interpreter == Some(present);
        if !is_same {
            installation
                .log
                .note("the interpreter has changed, so the packages are installed again");
        }
        Ok(is_same)
    }

    async fn install(
        &self,
        installation: &Installation<'_>,
        lock: Option<&PackageLock>,
        file: &mut File,
    ) -> io::Result<()> {
        file.set_len(0)?;
        let folder = installation.folder.clone();
        blocking(move || folder.make_room()).await??;
        let versions = match lock {
            Some(lock) => WantedVersions::Locked(lock),
            None => WantedVersions::AsOf(self.date()),
        };
        let (program, resolution) = installation.install(versions, self.projects.as_ref()).await?;
        installation.folder.write_record(&InstallationRecord {
            interpreter: Some(Interpreter::of(installation).await?),
            resolution,
            unconfirmed_since: Some(clock::now()),
        })?;
        file.write_all(program.as_os_str().as_encoded_bytes())
    }
}

impl InstalledFiles {
    /// Makes a request run the installed program, in a home that has the files of the install scripts.
    pub async fn run_with(&self, request: &mut LaunchRequest) -> io::Result<()> {
        let InstallationFolder(folder) = &self.confirmation.folder;
        request.program = folder.join(&self.program);
        request.programs.clone_from(&self.interpreters);
        request.provided.push(folder.clone());
        request.package = Some(folder.clone());
        request.python_folder = python_folder(folder);
        let path = request.env.entry("PATH".to_owned()).or_default();
        if let Some((sources, programs)) = &self.project {
            *path = format!("{}:{path}", programs.display());
            request.program = which::which_in(&self.program, Some(&*path), sources).map_err(|_| {
                io::Error::other(format!("the project has no program {}", self.program.display()))
            })?;
            request.cwd.get_or_insert_with(|| sources.clone());
        } else {
            *path = format!("{}:{path}", request.program.parent().unwrap_or(folder).display());
        }

        let of_scripts = self.confirmation.folder.of_scripts();
        if !of_scripts.exists() {
            return Ok(());
        }
        // A script may have recorded the absolute path of what it wrote.
        request.provided.push(of_scripts.clone());
        let private = request.private.clone();
        let is_wanted = |path: &Path| {
            let in_home = path.strip_prefix("home");
            in_home.is_ok_and(|path| !OF_NPM.iter().any(|own| path == *own))
        };
        blocking(move || {
            std::fs::create_dir_all(&private)?;
            copy_missing(&of_scripts, &private, u64::MAX, &is_wanted)
        })
        .await?
    }
}

impl InstallConfirmation {
    /// Whether the server has answered with this installation before.
    pub fn is_known(&self) -> bool {
        self.folder.is_confirmed()
    }

    /// Records that the server has answered. Returns false if the cluster has agreed on other versions meanwhile.
    pub async fn confirm(&self, log: &LogRing) -> bool {
        let InstallDestination {
            server,
            locks,
            is_trial,
            ..
        } = &self.destination;
        if let (Some(locks), Some(lock)) = (locks, &self.lock) {
            match locks.agree(server, &self.digest, *is_trial, lock).await {
                Ok(true) => {}
                Ok(false) => return false,
                Err(error) => note_unshared(log, &error),
            }
        }
        let mut record = self.folder.record();
        if !is_trial
            && record.unconfirmed_since.take().is_some()
            && let Err(error) = self.folder.write_record(&record)
        {
            tracing::debug!(%server, %error, "cannot record that a server has answered");
        }
        true
    }
}

fn note_unshared(log: &LogRing, error: &impl std::fmt::Display) {
    log.note(&format!(
        "other nodes may install other versions of the packages: {error}"
    ));
}

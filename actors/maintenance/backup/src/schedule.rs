//! Scheduled backups: when the next one is due, how its file is written, and which files go.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use jiff::Timestamp;
use secrecy::SecretString;
use troupe_runtime::try_blocking;
use troupe_secrets::vault::BackupKey;
use troupe_store::files;

use crate::Backups;
use crate::contents::examine;
use crate::encryption::open;
use crate::error::BackupError;

const FILE_PREFIX: &str = "troupe-";
const FILE_SUFFIX: &str = ".backup";
const TIME_FORMAT: &str = "%Y%m%dT%H%M%SZ";

/// The setting `[backup]`.
#[derive(Clone)]
pub struct ScheduleSettings {
    /// An existing folder for the backups of this node.
    pub folder: PathBuf,
    /// From one backup to the next.
    pub interval: Duration,
    /// Backups that are kept.
    pub files_max: usize,
    /// Leave out the files of documents.
    pub without_documents: bool,
    /// Encrypts each backup.
    pub passphrase: Option<SecretString>,
}

/// The backups of one node in a folder. Other nodes may use the same folder.
#[derive(Clone)]
pub(super) struct BackupDirectory {
    settings: ScheduleSettings,
    node: String,
}

impl BackupDirectory {
    pub(super) fn new(settings: ScheduleSettings, node: String) -> Self {
        Self { settings, node }
    }

    pub(super) fn interval(&self) -> Duration {
        self.settings.interval
    }

    /// When the latest backup was begun. A file from the future, made while the clock was wrong, does not count.
    pub(super) fn latest(&self, now: Timestamp) -> Option<Timestamp> {
        let mut files = self.files().unwrap_or_default().into_iter().map(|(time, _)| time);
        files.rfind(|time| *time <= now)
    }

    /// How long until the next backup is due.
    pub(super) fn due_in(&self, now: Timestamp) -> Duration {
        let Some(last) = self.latest(now) else {
            return Duration::ZERO;
        };
        let age = Duration::try_from(now.duration_since(last)).unwrap_or_default();
        self.settings.interval.saturating_sub(age)
    }

    /// Writes a backup under a temporary name, verifies it, gives it its name, and removes the oldest ones.
    pub(super) async fn write(&self, backups: &Backups, now: Timestamp) -> Result<PathBuf, BackupError> {
        let folder = self.settings.folder.clone();
        let exists = try_blocking(move || {
            if folder.is_dir() {
                Ok(())
            } else {
                let reason = format!(
                    "the folder {} (backup.folder) does not exist. Create the folder, or set backup.folder to the path \
                     of another folder",
                    folder.display()
                );
                Err(BackupError::Io(io::Error::new(io::ErrorKind::NotFound, reason)))
            }
        });
        exists.await?;
        let prepared =
            backups.prepare_file(self.settings.without_documents, self.settings.passphrase.clone());
        let prepared = prepared.await?;
        let directory = self.clone();
        try_blocking(move || {
            let path = directory.path_at(now);
            let unfinished = directory.unfinished();
            let written = (|| {
                remove_if_there(&unfinished)?;
                let file = files::begin_new(&unfinished)?;
                prepared.write(&file)?;
                file.sync_all()?;
                let key = directory.settings.passphrase.clone().map(BackupKey::Passphrase);
                examine(&mut open(file, key.as_slice())?)?;
                fs::rename(&unfinished, &path)?;
                files::sync_folder(&directory.settings.folder)?;
                Ok(())
            })();
            if let Err(error) = written {
                let _ = fs::remove_file(&unfinished); // best effort: the error counts
                return Err(error);
            }
            // The backup is written. Another attempt would only add a file.
            if let Err(error) = directory.prune() {
                tracing::warn!(%error, "cannot remove old backups");
            }
            Ok(path)
        })
        .await
    }

    fn path_at(&self, now: Timestamp) -> PathBuf {
        let time = now.strftime(TIME_FORMAT);
        let name = format!("{FILE_PREFIX}{}-{time}{FILE_SUFFIX}", self.node);
        self.settings.folder.join(name)
    }

    fn unfinished(&self) -> PathBuf {
        let name = format!(".{FILE_PREFIX}{}{FILE_SUFFIX}.unfinished", self.node);
        self.settings.folder.join(name)
    }

    fn prune(&self) -> io::Result<()> {
        let files = self.files()?;
        let surplus = files.len().saturating_sub(self.settings.files_max);
        for (_, path) in &files[..surplus] {
            remove_if_there(path)?;
        }
        Ok(())
    }

    /// This node's backups, the oldest first.
    fn files(&self) -> io::Result<Vec<(Timestamp, PathBuf)>> {
        let mut files = Vec::new();
        for entry in fs::read_dir(&self.settings.folder)? {
            let path = entry?.path();
            if let Some(time) = self.time_of(&path) {
                files.push((time, path));
            }
        }
        files.sort();
        Ok(files)
    }

    fn time_of(&self, path: &Path) -> Option<Timestamp> {
        let name = path.file_name()?.to_str()?;
        let name = name.strip_prefix(FILE_PREFIX)?.strip_suffix(FILE_SUFFIX)?;
        let time = name.strip_prefix(&self.node)?.strip_prefix('-')?;
        let time = jiff::civil::DateTime::strptime(TIME_FORMAT, time).ok()?;
        Some(time.to_zoned_datetime(jiff::tz::TimeZone::UTC).ok()?.timestamp())
    }
}

fn remove_if_there(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_node_counts_and_removes_its_own_backups_only() {
        let folder = tempfile::tempdir().unwrap();
        let settings = ScheduleSettings {
            folder: folder.path().to_owned(),
            interval: Duration::from_secs(3_600),
            files_max: 2,
            without_documents: false,
            passphrase: None,
        };
        let own = BackupDirectory::new(settings.clone(), "a".to_owned());
        let other = BackupDirectory::new(settings, "a-b".to_owned());
        let at = |hour: i64| Timestamp::from_second(1_800_000_000 + hour * 3_600).unwrap();
        assert_eq!(own.due_in(at(0)), Duration::ZERO, "there is none yet");
        for hour in 0..4 {
            fs::write(own.path_at(at(hour)), "").unwrap();
        }
        fs::write(other.path_at(at(9)), "").unwrap();
        fs::write(folder.path().join("troupe-a-notes.backup"), "").unwrap();
        own.prune().unwrap();
        let kept: Vec<Timestamp> = own.files().unwrap().into_iter().map(|(time, _)| time).collect();
        assert_eq!(kept, [at(2), at(3)]);
        assert_eq!(other.files().unwrap().len(), 1);
        assert_eq!(own.due_in(at(3)), Duration::from_secs(3_600));
        assert_eq!(own.due_in(at(5)), Duration::ZERO);
    }
}

//! The homes of servers in a backup, which has one archive for each first process and each share.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use troupe_protocol::cluster::{PlacementUnit, Share};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;

use super::folders::{ServerFolders, link};
use super::transfer::write_archive;
use crate::context::PlacementContext;
use crate::copies::archive::homes_in;
use crate::copies::chunker::chunks_of;
use crate::copies::index::{CopyIndex, HomeVersion, HomeVersions, write_list};
use crate::error::PlacementError;
use crate::record::{CopyLayout, FilesRecord, HomeCopy, key_of};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What a backup says about the files of a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedHome {
    pub server: ServerName,
    /// Absent for its first process.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    share: Option<Share>,
    /// Absent if it is the server's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    folder: Option<String>,
    registered_at: Timestamp,
    /// Its copy is the archive in the backup.
    files: FilesRecord,
    /// Whether the server has a home that is not in the backup as it was then: it was too large, its calls did not end,
    /// or its node did not answer.
    pub is_incomplete: bool,
}

impl SavedHome {
    /// The archive of the home.
    pub fn archive(&self) -> Option<&BlobId> {
        self.files.copy.as_ref().map(|copy| &copy.id)
    }
}

/// The homes for a backup. Their archives exist until this is dropped.
pub struct SavedHomes {
    pub homes: Vec<SavedHome>,
    folder: TempDir,
}

impl SavedHomes {
    /// The archives, each with its file.
    pub fn archives(&self) -> impl Iterator<Item = (BlobId, PathBuf)> {
        let ids = self.homes.iter().filter_map(SavedHome::archive);
        ids.map(|id| (id.clone(), self.folder.path().join(id.as_str())))
    }
}

/// Saves and restores homes.
#[derive(Clone, Copy)]
pub(crate) struct HomeBackups<'a> {
    pub context: &'a PlacementContext,
}

impl HomeBackups<'_> {
    pub async fn save_homes(self) -> Result<SavedHomes, PlacementError> {
        let folder = self.context.upstreams.local_servers().temporary_folder()?;
        let mut homes = Vec::new();
        for needs in self.context.all_units() {
            let Some(mut files) = self.context.files.get(&needs.key())? else {
                continue;
            };
            let is_scattered = !std::mem::take(&mut files.scattered_on).is_empty();
            let mut is_incomplete = false;
            let mut archive = None;
            if needs.is_carried() && files.has_home() {
                (archive, is_incomplete) = self.save_home(&needs.name, &files, folder.path()).await;
            }
            files.forget_copy();
            files.copy = archive;
            homes.push(SavedHome {
                folder: Some(needs.folder).filter(|folder| folder != needs.name.server.as_str()),
                share: needs.name.share,
                server: needs.name.server,
                registered_at: needs.registered_at,
                files,
                is_incomplete: is_incomplete || is_scattered,
            });
        }
        Ok(SavedHomes { homes, folder })
    }

    /// Gets a new archive into the folder, or else the latest copy. Returns it, and whether it may lack something.
    async fn save_home(
        self,
        server: &PlacementUnit,
        files: &FilesRecord,
        folder: &Path,
    ) -> (Option<HomeCopy>, bool) {
        let asked = self.context.peers().copy_at(files.holder, server).await;
        let current = asked.unwrap_or_else(|error| {
            tracing::warn!(%server, %error, "cannot get a new copy of a server's home folder for the backup");
            None
        });
        let recorded = files.copy.clone().map(|copy| HomeCopy {
            is_outdated: true,
            ..copy
        });
        for copy in current.into_iter().chain(recorded) {
            match self.archive_into(server, &copy, folder).await {
                Ok(mut archive) => {
                    if copy.is_outdated {
                        tracing::warn!(%server, "the backup has an earlier copy of a server's home folder");
                    }
                    archive.is_outdated = false;
                    return (Some(archive), copy.is_outdated);
                }
                Err(error) => tracing::warn!(%server, %error, "cannot read a copy of a server's home folder"),
            }
        }
        tracing::warn!(%server, "the backup does not contain a server's home folder");
        (None, true)
    }

    /// Puts a copy's versions between calls into a folder, as an archive that is named by its ID.
    async fn archive_into(
        self,
        server: &PlacementUnit,
        copy: &HomeCopy,
        folder: &Path,
    ) -> Result<HomeCopy, PlacementError> {
        let _pins = self.context.copies().fetch_pinned(server, copy).await?;
        if copy.layout == CopyLayout::Archive {
            let archive = self.context.folders(server)?.archive(&copy.id);
            link(&archive, &folder.join(copy.id.as_str()))?;
            return Ok(copy.clone());
        }
        let mut index = self.context.copies().read_index(copy).await?;
        for versions in index.homes.values_mut() {
            versions.during_call = None;
        }
        let blobs = self.context.blobs.clone();
        let copy = copy.clone();
        let folder = folder.to_owned();
        try_blocking(move || write_archive(&blobs, &index, &folder, &copy)).await
    }

    /// Makes the archive of a backup a copy on this node.
    async fn import(
        self,
        archive: &Path,
        folders: ServerFolders,
        copy: &HomeCopy,
    ) -> Result<HomeCopy, PlacementError> {
        let mut copy = copy.clone();
        copy.nodes = vec![self.context.own];
        let archive = archive.to_owned();
        let blobs = self.context.blobs.clone();
        try_blocking(move || {
            let mut file = File::open(&archive)?;
            let mut batch = blobs.batch();
            let mut index = CopyIndex::default();
            for (home, bytes) in homes_in(&archive)? {
                let chunks = chunks_of((&mut file).take(bytes), &mut batch)?;
                let version = HomeVersion {
                    list: write_list(&chunks, &mut batch)?,
                    bytes,
                    taken_at: copy.taken_at,
                };
                let mut versions = HomeVersions::default();
                versions.add(version, false);
                if index.homes.insert(home, versions).is_some() {
                    return Err(PlacementError::Damaged);
                }
            }
            copy.id = index.write(&mut batch)?;
            copy.layout = CopyLayout::Chunks;
            let _pins = batch.finish()?;
            folders.keep_index(&copy.id)?;
            Ok(copy)
        })
        .await
    }

    pub async fn restore_home(self, saved: &SavedHome, archive: Option<&Path>) -> Result<(), PlacementError> {
        // A backup must not name a path.
        let is_name = |folder: &&str| !folder.starts_with('.') && !folder.contains(std::path::is_separator);
        let folder = saved
            .folder
            .as_deref()
            .filter(is_name)
            .unwrap_or(saved.server.as_str());
        let unit = PlacementUnit::new(&saved.server, saved.share);
        let key = unit.key_under(&key_of(folder, saved.registered_at));
        let mut files = saved.files.clone();
        files.copy = if archive.is_some() { files.copy } else { None };
        let current = self.context.files.get(&key)?;
        match (&mut files.copy, archive) {
            (Some(copy), Some(archive)) => {
                let folders = self.context.folders(&unit)?.named(folder);
                *copy = self.import(archive, folders, copy).await?;
                if let Some(current) = current {
                    files.holder = current.holder;
                    files.claims = files.claims.max(current.claims);
                    files.has_unseen_writes = current.has_unseen_writes;
                    files.common_files = current.common_files;
                    files.written_on = current.written_on.or(files.written_on);
                }
                files.is_restored = true;
                files.trouble = None;
                // The backup does not go on from the present files, so they must be set aside.
                files.began_from.clear();
            }
            // The backup has nothing to replace the server's files with.
            _ if current.is_some() => return Ok(()),
            _ => {}
        }
        Ok(self.context.files.put(&key, &files).await?)
    }

    pub async fn restored(self, deadline: Deadline) -> Result<(), PlacementError> {
        self.context.registry.linearized_view(deadline).await?;
        while let Some(server) = self.next_to_be_restored() {
            if deadline.is_over() {
                return Err(PlacementError::NotRestored(server));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// A server that waits for a node gets its files when that is there.
    fn next_to_be_restored(self) -> Option<ServerName> {
        let membership = self.context.cluster.membership();
        let pending = self.context.all_units().into_iter().find(|needs| {
            let has_node = match self.context.placement_of(needs) {
                Some(placement) => membership.is_alive(placement.nodes[0]),
                None => membership
                    .members
                    .values()
                    .any(|member| needs.allows(member, &membership)),
            };
            has_node && needs.is_carried() && needs.files.as_ref().is_some_and(|files| files.is_restored)
        });
        pending.map(|needs| needs.name.server)
    }
}

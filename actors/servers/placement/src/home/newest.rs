//! What the second node keeps beside a unit's copy: the newest version of each home that has changed since.
//!
//! `servers/NAME/newest/HOME.json` names such a version, and `servers/NAME/newest/closed` has the last claim whose holder was replaced.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::{Placement, PlacementUnit};
use troupe_runtime::{clock, try_blocking};
use troupe_store::files;

use super::folders::{UNUSED_COPY_RETENTION, entries, newest_in};
use crate::context::PlacementContext;
use crate::copies::index::{CopyIndex, HomeVersions};
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::record::{FilesRecord, HomeCopy, VersionNumber};

const EXTENSION: &str = "json";
const CLOSED: &str = "closed";

/// Stored as JSON.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct NewestVersion {
    pub home: String,
    pub number: VersionNumber,
    pub versions: HomeVersions,
}

/// The content of a blob that travels with its version.
#[derive(Serialize, Deserialize)]
pub(crate) struct EnclosedBlob(#[serde(with = "troupe_protocol::wire::as_bytes")] pub Vec<u8>);

impl NewestVersion {
    fn read(file: &Path) -> Result<Self, PlacementError> {
        serde_json::from_slice(&fs::read(file)?).map_err(|_| PlacementError::Damaged)
    }
}

/// The files of the versions in a unit's folder, each with the name of its home. Blocks.
pub(super) fn version_files_in(unit_folder: &Path) -> io::Result<Vec<(PathBuf, PathBuf)>> {
    let mut files = entries(&newest_in(unit_folder))?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == EXTENSION));
    Ok(files
        .into_iter()
        .map(|file| (file.with_extension(""), file))
        .collect())
}

/// The versions in a unit's folder that can be read. Blocks.
pub(super) fn versions_in(unit_folder: &Path) -> io::Result<Vec<NewestVersion>> {
    let mut versions = Vec::new();
    for (_, file) in version_files_in(unit_folder)? {
        match NewestVersion::read(&file) {
            Ok(version) => versions.push(version),
            Err(PlacementError::Io(error)) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Err(_) => {}
        }
    }
    Ok(versions)
}

fn closed_claim(folder: &Path) -> Result<u64, PlacementError> {
    let text = files::read_private(&folder.join(CLOSED))?;
    text.map_or(Ok(0), |text| {
        text.trim().parse().map_err(|_| PlacementError::Damaged)
    })
}

/// The part of the second node.
#[derive(Clone, Copy)]
pub(crate) struct VersionKeeper<'a> {
    pub context: &'a PlacementContext,
}

impl VersionKeeper<'_> {
    /// Stores a version durably, and fetches the blobs of it that are not enclosed from the holder.
    pub async fn keep(
        self,
        name: &PlacementUnit,
        version: NewestVersion,
        enclosed: Vec<EnclosedBlob>,
    ) -> Result<(), PlacementError> {
        let needs = self.context.needs(name).ok_or(PlacementError::Undecided)?;
        let is_name = Path::new(&version.home)
            .file_name()
            .is_some_and(|name| *name == *version.home);
        if !is_name
            || needs
                .files
                .as_ref()
                .is_some_and(|files| files.claims > version.number.claim)
        {
            return Err(PlacementError::Overtaken);
        }
        let blobs = self.context.blobs.clone();
        let storing = try_blocking(move || {
            let mut batch = blobs.batch();
            for content in &enclosed {
                batch.add(&content.0)?;
            }
            Ok::<_, PlacementError>(batch.finish()?)
        });
        let _enclosed = storing.await?;
        // This node may not have applied the holder's claim yet.
        let mut nodes = Vec::from_iter(needs.files.map(|files| files.holder));
        nodes.extend(self.context.blobs.other_nodes());
        let lists = Vec::from_iter(version.versions.lists());
        let _fetched = self.context.copies().fetch_lists(lists, &nodes).await?;

        let folders = self.context.folders(name)?;
        let turn = Arc::clone(&self.context.local(name).keeping).lock_owned().await;
        try_blocking(move || {
            let _turn = turn;
            let folder = folders.create_newest()?;
            if closed_claim(&folder)? >= version.number.claim {
                return Err(PlacementError::Overtaken);
            }
            let file = folder.join(&version.home).with_added_extension(EXTENSION);
            if NewestVersion::read(&file).is_ok_and(|stored| stored.number > version.number) {
                return Ok(());
            }
            let content = serde_json::to_vec(&version).map_err(io::Error::other)?;
            Ok(files::write_private(&file, &content)?)
        })
        .await
    }

    /// For a failover: refuses further versions of the record's claim, and makes one copy of its copy and the newer versions.
    pub async fn close(self, name: &PlacementUnit, record: &FilesRecord) -> Result<HomeCopy, PlacementError> {
        self.context.needs(name).ok_or(PlacementError::Undecided)?;
        let folders = self.context.folders(name)?;
        let claim = record.claims;
        let replaced = record.newer_versions.map(|newer| newer.after).unwrap_or_default();
        let turn = Arc::clone(&self.context.local(name).keeping).lock_owned().await;
        let reading = try_blocking(move || {
            let folder = folders.create_newest()?;
            let claim = claim.max(closed_claim(&folder).unwrap_or(0));
            files::write_private(&folder.join(CLOSED), claim.to_string().as_bytes())?;
            let files = version_files_in(folders.path())?;
            let versions: Result<Vec<_>, _> =
                files.iter().map(|(_, file)| NewestVersion::read(file)).collect();
            Ok::<_, PlacementError>((versions?, turn))
        });
        let (versions, _turn) = reading.await?;
        let mut index = CopyIndex::default();
        if let Some(copy) = &record.copy {
            index = self.context.copies().read_index(copy).await?;
        }
        for newest in versions.into_iter().filter(|newest| newest.number > replaced) {
            index
                .homes
                .entry(newest.home)
                .or_default()
                .merge(&newest.versions);
        }
        let taken_at = index.newest().map(|version| version.taken_at).max();
        self.context
            .copies()
            .store_copy(name, &index, taken_at.unwrap_or_else(clock::now))
            .await
    }

    /// The files that no failover needs. Blocks.
    pub fn replaced_files(self, needs: &ServerRequirements, placement: &Placement) -> Vec<PathBuf> {
        let Ok(folders) = self.context.folders(&needs.name) else {
            return Vec::new();
        };
        self.needed(needs, placement)
            .others_in(&newest_in(folders.path()))
    }

    fn needed(self, needs: &ServerRequirements, placement: &Placement) -> NeededVersions {
        let files = needs.files.as_ref();
        let newer = files.and_then(|files| files.newer_versions);
        let claim = files.map_or(0, |files| files.claims);
        let own = Some(self.context.own);
        NeededVersions {
            claim,
            after: newer.map_or(VersionNumber::start_of(claim), |newer| newer.after),
            is_keeper: needs.is_carried()
                && (placement.second == own || newer.map(|newer| newer.node) == own),
        }
    }

    pub async fn tidy(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let folder = newest_in(self.context.folders(name)?.path());
        if !folder.exists() {
            return Ok(());
        }
        let turn = Arc::clone(&self.context.local(name).keeping).lock_owned().await;
        let (needs, placement) = self.context.placed(name)?;
        let needed = self.needed(&needs, &placement);
        let blobs = self.context.blobs.clone();
        try_blocking(move || {
            let _turn = turn;
            // This node may not know yet that it is the second one.
            let is_old = |file: &PathBuf| {
                let written = fs::metadata(file).and_then(|metadata| metadata.modified());
                written.is_ok_and(|at| at.elapsed().is_ok_and(|age| age > UNUSED_COPY_RETENTION))
            };
            for file in needed.others_in(&folder).into_iter().filter(is_old) {
                fs::remove_file(file)?;
                blobs.sweep_soon();
            }
            Ok(())
        })
        .await
    }
}

#[derive(Clone, Copy)]
struct NeededVersions {
    claim: u64,
    after: VersionNumber,
    is_keeper: bool,
}

impl NeededVersions {
    /// Blocks.
    fn others_in(self, folder: &Path) -> Vec<PathBuf> {
        let is_needed = |file: &PathBuf| {
            if file.ends_with(CLOSED) {
                return closed_claim(folder).is_ok_and(|closed| closed >= self.claim);
            }
            // A damaged version stays, so that a failover does not take the copy for complete.
            let is_version = file.extension().is_some_and(|extension| extension == EXTENSION);
            self.is_keeper
                && is_version
                && !NewestVersion::read(file).is_ok_and(|stored| stored.number <= self.after)
        };
        let mut files = entries(folder).unwrap_or_default();
        files.retain(|file| !is_needed(file));
        files
    }
}

//! Erasing the homes of one person on this node, and the archives that contain them.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use troupe_connections::upstream::Owner;
use troupe_store::BlobId;

use super::folders::SET_ASIDE;
use super::in_background;
use crate::error::PlacementError;
use crate::needs::Needs;
use crate::shared::Shared;

/// The homes of a person.
#[derive(Clone)]
struct Unwanted {
    /// How their names end.
    endings: Vec<String>,
    spared_from: Option<SystemTime>,
}

impl Unwanted {
    fn is_home(&self, name: &Path) -> bool {
        let name = name.to_string_lossy();
        self.endings.iter().any(|ending| name.ends_with(ending.as_str()))
    }

    fn is_spared(&self, path: &Path) -> bool {
        let created = fs::metadata(path).and_then(|metadata| metadata.created());
        self.spared_from
            .is_some_and(|from| created.ok().is_none_or(|created| created >= from))
    }

    fn remove_from(&self, homes: &Path) -> io::Result<()> {
        for home in entries(homes)? {
            if self.is_home(&home) && !self.is_spared(&home) {
                fs::remove_dir_all(home)?;
            }
        }
        Ok(())
    }

    fn is_in(&self, archive: &Path) -> io::Result<bool> {
        if !archive.is_file() || self.is_spared(archive) {
            return Ok(false);
        }
        let mut archive = tar::Archive::new(File::open(archive)?);
        for entry in archive.entries_with_seek()? {
            let entry = entry?;
            let path = entry.path()?;
            if path.iter().next().is_some_and(|top| self.is_home(Path::new(top))) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Removes the homes in a server's folder, and the archives with them. Returns whether the `needed` archive has one.
    fn clear(&self, folder: &Path, needed: Option<&BlobId>) -> io::Result<bool> {
        self.remove_from(&folder.join("homes"))?;
        let mut is_in_needed = false;
        for archive in entries(&folder.join("copies"))? {
            let name = archive.file_name().and_then(|name| name.to_str());
            let id = name.and_then(|name| name.parse::<BlobId>().ok());
            if id.is_none() || !self.is_in(&archive)? {
                continue;
            }
            if id.as_ref() == needed {
                is_in_needed = true;
            } else {
                fs::remove_file(archive)?;
            }
        }
        Ok(is_in_needed)
    }
}

fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    if !folder.is_dir() {
        return Ok(Vec::new());
    }
    fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
}

fn needed_copy(needs: &Needs) -> Option<BlobId> {
    let files = needs.files.as_ref().filter(|_| needs.is_carried())?;
    Some(files.copy.as_ref()?.id.clone())
}

impl Shared {
    /// See [`PlacementHandle::erase_homes`](crate::PlacementHandle::erase_homes).
    pub async fn erase_homes(
        &self,
        identities: &[String],
        spared_from: Option<SystemTime>,
    ) -> Result<bool, PlacementError> {
        let Some(root) = self.upstreams.folder_named("") else {
            return Ok(true);
        };
        let mut endings = Vec::new();
        for identity in identities {
            endings.push(format!("-{}", Owner::Identity(identity).digest()));
        }
        let unwanted = Unwanted { endings, spared_from };
        let registry = self.registry.view();
        let servers: Vec<Needs> = registry
            .entries()
            .filter_map(|entry| self.needs_of(entry))
            .collect();
        let mut is_done = true;
        for folder in entries(&root)? {
            let server = servers.iter().find(|needs| folder.ends_with(&needs.folder));
            let name = server.map(|needs| needs.name.clone());
            let local = name.as_ref().map(|name| self.local(name)).unwrap_or_default();
            let _folders = local.folders.lock().await;
            let needs = name.as_ref().and_then(|name| self.needs(name));
            let (clearing, needed) = (unwanted.clone(), needs.as_ref().and_then(needed_copy));
            let is_in_needed = in_background(move || clearing.clear(&folder, needed.as_ref())).await?;
            if let Some(needs) = needs.filter(|_| is_in_needed) {
                is_done = false;
                self.drop_unrenewable_copy(&needs).await?;
            }
        }
        // Last, because homes move there.
        let set_aside = move || {
            let folders = entries(&root.join(SET_ASIDE))?;
            folders.iter().try_for_each(|homes| unwanted.remove_from(homes))
        };
        in_background(set_aside).await?;
        Ok(is_done)
    }

    /// The copy has other people's homes, too, so it stays until its holder has renewed it, unless no second node takes a new one.
    async fn drop_unrenewable_copy(&self, needs: &Needs) -> Result<(), PlacementError> {
        let second = self.placement_of(needs).and_then(|placement| placement.second);
        let Some(before) = self.held_files(needs).filter(|_| second.is_none()) else {
            return Ok(());
        };
        let mut after = before.clone();
        after.copy = None;
        self.write_files(&needs.key(), Some(before), &after, None).await
    }
}

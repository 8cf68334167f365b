//! Erasing the homes of one person on this node, and the copies that contain them.

use std::fs;
use std::io;
use std::path::Path;
use std::time::SystemTime;

use troupe_blobs::BlobService;
use troupe_connections::upstream::ConnectionOwner;
use troupe_protocol::cluster::PlacementUnit;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;
use troupe_store::files::remove_foreign_folder;

use super::folders::{SET_ASIDE, copies_in, copy_in, entries, units_in};
use super::newest::version_files_in;
use super::snapshot::SNAPSHOTS;
use crate::context::PlacementContext;
use crate::copies::archive::homes_in;
use crate::copies::index::CopyIndex;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::record::{CopyLayout, HomeCopy};

/// The homes of a person.
#[derive(Clone)]
struct ErasedHomes {
    /// How their names end.
    endings: Vec<String>,
    spared_from: Option<SystemTime>,
    blobs: BlobService,
}

impl ErasedHomes {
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
                remove_foreign_folder(&home)?;
            }
        }
        Ok(())
    }

    fn is_in(&self, file: &Path, id: &BlobId, layout: CopyLayout) -> Result<bool, PlacementError> {
        if !file.is_file() || self.is_spared(file) {
            return Ok(false);
        }
        let homes: Vec<String> = match layout {
            CopyLayout::Archive => homes_in(file)?.into_iter().map(|(home, _)| home).collect(),
            CopyLayout::Chunks => match CopyIndex::read(&self.blobs, id) {
                // It keeps no chunks.
                Err(PlacementError::Damaged) => Vec::new(),
                index => index?.homes.into_keys().collect(),
            },
        };
        Ok(homes.iter().any(|home| self.is_home(Path::new(home))))
    }

    /// Removes the homes in a server's folder, and the copies with them. Returns whether the `needed` copy has one.
    fn clear(&self, folder: &Path, needed: Option<&HomeCopy>) -> Result<bool, PlacementError> {
        self.remove_from(&folder.join("homes"))?;
        for (home, file) in version_files_in(folder)? {
            if self.is_home(&home) && !self.is_spared(&file) {
                fs::remove_file(file)?;
                self.blobs.sweep_soon();
            }
        }
        let mut is_in_needed = false;
        for file in copies_in(folder)? {
            let Some((id, layout)) = copy_in(&file) else {
                continue;
            };
            if !self.is_in(&file, &id, layout)? {
                continue;
            }
            if needed.is_some_and(|needed| needed.id == id) {
                is_in_needed = true;
            } else {
                fs::remove_file(file)?;
                self.blobs.sweep_soon();
            }
        }
        Ok(is_in_needed)
    }
}

/// Erases a person's homes.
#[derive(Clone, Copy)]
pub(crate) struct HomeEraser<'a> {
    pub context: &'a PlacementContext,
}

impl HomeEraser<'_> {
    /// See [`PlacementHandle::erase_homes`](crate::PlacementHandle::erase_homes).
    pub async fn erase_homes(
        self,
        identities: &[String],
        spared_from: Option<SystemTime>,
    ) -> Result<bool, PlacementError> {
        let Some(root) = self.context.upstreams.local_servers().folder_named("") else {
            return Ok(true);
        };
        let mut endings = Vec::new();
        for identity in identities {
            endings.push(format!("-{}", ConnectionOwner::Identity(identity).digest()));
        }
        let unwanted = ErasedHomes {
            endings,
            spared_from,
            blobs: self.context.blobs.clone(),
        };
        let registry = self.context.registry.view();
        let servers: Vec<ServerRequirements> = registry
            .entries()
            .filter_map(|entry| self.context.needs_of(entry))
            .collect();
        let mut is_done = true;
        let mut folders = Vec::new();
        for folder in entries(&root)? {
            let server = servers.iter().find(|needs| folder.ends_with(&needs.folder));
            let unit = |share| server.map(|needs| PlacementUnit::new(&needs.name.server, share));
            folders.extend(
                units_in(&folder)
                    .into_iter()
                    .map(|(share, folder)| (unit(share), folder)),
            );
        }
        for (name, folder) in folders {
            let local = name
                .as_ref()
                .map(|name| self.context.local(name))
                .unwrap_or_default();
            let _folders = local.folders.write().await;
            let needs = name.as_ref().and_then(|name| self.context.needs(name));
            let clearing = unwanted.clone();
            let needed = needs.as_ref().and_then(ServerRequirements::needed_copy).cloned();
            let is_in_needed = try_blocking(move || clearing.clear(&folder, needed.as_ref())).await?;
            // The holder counts the homes again, and renews the copy.
            local.copy_state.lock().note_pending_work();
            if is_in_needed && let Some(needs) = needs {
                is_done = false;
                self.drop_unrenewable_copy(&needs).await?;
            }
        }
        // Last, because homes move there.
        let set_aside = move || {
            let folders = [entries(&root.join(SET_ASIDE))?, entries(&root.join(SNAPSHOTS))?].concat();
            Ok::<_, PlacementError>(folders.iter().try_for_each(|homes| unwanted.remove_from(homes))?)
        };
        try_blocking(set_aside).await?;
        Ok(is_done)
    }

    /// The copy has other people's homes, too, so it stays until its holder has renewed it, unless no second node takes a new one.
    async fn drop_unrenewable_copy(self, needs: &ServerRequirements) -> Result<(), PlacementError> {
        let second = self
            .context
            .placement_of(needs)
            .and_then(|placement| placement.second);
        let Some(before) = self.context.copier().held_files(needs) else {
            return Ok(());
        };
        if second.is_some() {
            return Ok(());
        }
        let mut after = before.clone();
        after.forget_copy();
        self.context
            .write_files(&needs.key(), Some(before), &after, None)
            .await
    }
}

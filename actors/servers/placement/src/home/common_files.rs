//! Data that a command without a sandbox keeps beside its program, in a working directory of all its people, or at a fixed path.
//! Their own processes would show it to each other, so they are refused while such a file exists.

use std::path::Path;

use troupe_connections::upstream::WatchedWrites;
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::api::{Remedy, RemedyAction, Warning, WarningCode, WarningScope};
use troupe_protocol::server::{DataPath, ServerEntry, ServerName};
use troupe_runtime::blocking;

use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::{ServerRequirements, has_working_folder};
use crate::record::{CommonFile, FilesRecord, key_of};

/// Enough to outlast the deletion of a few, for a server that keeps a file for each note.
const FILES_MAX: usize = 8;

fn key_of_first(entry: &ServerEntry) -> String {
    key_of(entry.operation.folder_of(&entry.name), entry.created_at)
}

impl PlacementContext {
    /// Whether only the server's use of `HOME` keeps its people apart.
    fn relies_on_homes(&self, entry: &ServerEntry) -> bool {
        let operation = &entry.operation;
        // The administrator has then chosen that its people have these data in common.
        let named_by = operation
            .data_path
            .as_ref()
            .and_then(|path| path.named_by.as_ref());
        let names_data = named_by.is_some_and(|named_by| named_by != DataPath::WORKING_FOLDER);
        let personal = self.registry.personal_process(&entry.name);
        operation.sandbox.is_none()
            && !operation.only_caches
            && !names_data
            && personal.is_some_and(|personal| personal.data_places.is_empty())
            && !operation.transport.as_ref().is_some_and(self.keeps_no_files)
    }

    pub(super) fn watched_writes(&self, needs: &ServerRequirements) -> WatchedWrites {
        let entry = self.registry.view().get(needs.name.server.as_str());
        if self.watches_writes(needs) {
            WatchedWrites::All
        } else if entry.is_some_and(|entry| self.relies_on_homes(&entry)) {
            WatchedWrites::CommonFiles
        } else {
            WatchedWrites::None
        }
    }

    fn recorded_common_files(&self, entry: &ServerEntry) -> Vec<CommonFile> {
        let record = self.files.get(&key_of_first(entry)).ok().flatten();
        record.map(|files| files.common_files).unwrap_or_default()
    }

    /// One of the files that keep the server's people out.
    pub(super) fn common_file_of(&self, server: &ServerName) -> Option<CommonFile> {
        let entry = self.registry.view().get(server.as_str());
        let entry = entry.filter(|entry| self.relies_on_homes(entry))?;
        self.recorded_common_files(&entry).pop()
    }

    pub(super) async fn note_common_file(
        &self,
        server: &ServerName,
        path: Option<&Path>,
    ) -> Result<(), PlacementError> {
        let entry = self.registry.view().get(server.as_str());
        let Some(entry) = entry.filter(|entry| self.relies_on_homes(entry)) else {
            return Ok(());
        };
        let file = CommonFile {
            node: self.own,
            path: path.map(|path| path.display().to_string()),
        };
        let note = |files: &mut FilesRecord| {
            if files.common_files.len() < FILES_MAX && !files.common_files.contains(&file) {
                files.common_files.push(file.clone());
            }
            Ok(())
        };
        self.change_files(&key_of_first(&entry), note).await
    }

    /// Forgets the files that this node no longer has, and those of former members.
    pub(super) async fn forget_deleted_common_files(&self) -> Result<(), PlacementError> {
        let registry = self.registry.view();
        for entry in registry.entries().filter(|entry| entry.operation.is_process()) {
            let mut gone = self.recorded_common_files(entry);
            if gone.is_empty() {
                continue;
            }
            let own = self.own;
            let membership = self.cluster.membership();
            let is_gone = move |file: &CommonFile| {
                let is_deleted = |path: &String| Path::new(path).try_exists().is_ok_and(|exists| !exists);
                !membership.members.contains_key(&file.node)
                    || (file.node == own && file.path.as_ref().is_some_and(is_deleted))
            };
            gone = blocking(move || gone.into_iter().filter(is_gone).collect()).await?;
            let forget = |files: &mut FilesRecord| {
                files.common_files.retain(|file| !gone.contains(file));
                Ok(())
            };
            self.change_files(&key_of_first(entry), forget).await?;
        }
        Ok(())
    }

    /// One person alone needs none.
    pub(crate) fn warning_on_common_files(&self, server: &ServerName) -> Option<Warning> {
        let file = self.common_file_of(server)?;
        if !self.upstreams.gate().is_shared(server) && self.shares_of(server).is_empty() {
            return None;
        }
        // The name of the file may be a caller's private data.
        let folder = file.path.as_ref().and_then(|path| Path::new(path).parent());
        let place = folder.map_or("outside HOME".to_owned(), |folder| {
            format!("in {}", folder.display())
        });
        let node = self.cluster.name_of(file.node);
        let reason = format!(
            "{server} keeps data {place} on {node}, which the processes of all its people would share, so only the node's \
             administrator can call it"
        );
        let entry = self.registry.view().get(server.as_str())?;
        // The sandbox gives each person a layer over a package, but lets none write beside another script.
        let is_package = PackageRunner::of_transport(entry.operation.transport.as_ref()).is_some();
        let separate = if is_package && !has_working_folder(&entry) {
            format!("run `troupe server set {server} --sandbox`")
        } else if folder.is_none() {
            "have it keep its data in HOME, move its files away, and set --only-caches".to_owned()
        } else {
            "have it keep its data in HOME, and move these files away".to_owned()
        };
        let advice = format!(
            "to give each person their own data, {separate}; to share these, run `troupe server set {server} --sharing shared`; if \
             they are only caches, set --only-caches"
        );
        let title = format!("{server} cannot keep its people apart");
        let warning = Warning::new(
            WarningCode::ServerFilesCommon,
            WarningScope::Server,
            title,
            reason,
        );
        Some(warning.with_remedy(Remedy::new(RemedyAction::EditServer, "Edit server", advice)))
    }
}

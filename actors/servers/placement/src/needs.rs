//! What a server asks of its nodes, and what its files allow. Pure.

use troupe_protocol::cluster::{Member, Membership, Placement};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{DataPath, ServerEntry, ServerName};
use troupe_protocol::time::Timestamp;

use crate::record::{CopyProblem, FilesRecord, key_of};

/// A server that is a process.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ServerRequirements {
    pub name: ServerName,
    pub folder: String,
    pub former_names: Vec<String>,
    pub registered_at: Timestamp,
    pub is_enabled: bool,
    pub on: Option<String>,
    pub is_stateless: bool,
    pub replicas: usize,
    pub is_sandboxed: bool,
    pub has_write_path: bool,
    /// Whether all callers share its process.
    pub is_shared: bool,
    pub awaits_migration: bool,
    /// False for a server of format 3 until its migration. The hash of its name gives its node, and it fails over without the
    /// files that Troupe cannot carry.
    pub stays_with_files: bool,
    /// Its record, if it has ever had a private home folder.
    pub files: Option<FilesRecord>,
    pub written_on: Option<NodeId>,
    pub data_path: DataPath,
}

/// Files that do not follow a failover.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LocalFiles {
    #[error("it may write to a path on that node")]
    WritePath,
    #[error("its {0} names a file or folder of that node")]
    Named(String),
    #[error("it has written to the disk of that node during a call")]
    Written,
    #[error("its private home folder is larger than upstream.home_bytes_max")]
    TooLarge,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HomesInUse {
    Shared,
    OfEachCaller,
}

impl ServerRequirements {
    /// `None` for a server that is no process. `files` reads the record with a key.
    pub fn of(entry: &ServerEntry, files: impl FnOnce(&str) -> Option<FilesRecord>) -> Option<Self> {
        let operation = &entry.operation;
        if !operation.is_process() {
            return None;
        }
        let sandbox = operation.sandbox.as_ref();
        let folder = operation.folder_of(&entry.name);
        let files = files(&key_of(folder, entry.created_at));
        Some(Self {
            name: entry.name.clone(),
            folder: folder.to_owned(),
            former_names: operation.former_names.clone(),
            registered_at: entry.created_at,
            is_enabled: operation.enabled,
            on: operation.on.clone(),
            is_stateless: operation.stateless,
            replicas: if operation.stateless {
                operation.replicas.unwrap_or(1).max(1)
            } else {
                1
            } as usize,
            is_sandboxed: sandbox.is_some(),
            has_write_path: sandbox.is_some_and(|sandbox| !sandbox.allow_write.is_empty()),
            is_shared: operation.sharing.is_shared() && operation.accounts.are_shared(),
            awaits_migration: operation.awaits_migration(),
            stays_with_files: operation.stays_with_files,
            written_on: files.as_ref().and_then(|files| files.written_on),
            data_path: operation.data_path.clone().unwrap_or_default(),
            files: files.filter(FilesRecord::has_home),
        })
    }

    /// The key of its [`FilesRecord`].
    pub fn key(&self) -> String {
        key_of(&self.folder, self.registered_at)
    }

    /// The placement that it had under a former name. It goes on from there.
    pub fn former_placement<'a>(&self, membership: &'a Membership) -> Option<(&'a String, &'a Placement)> {
        let mut placements = self
            .former_names
            .iter()
            .filter_map(|name| membership.placements.get_key_value(name.as_str()));
        let (name, placement) =
            placements.find(|(_, placement)| placement.registered_at == self.registered_at)?;
        Some((name, &**placement))
    }

    pub fn allows(&self, member: &Member, membership: &Membership) -> bool {
        self.on.as_ref().is_none_or(|on| membership.matches(member, on))
    }

    /// Whether its first node is the one that format 3 gives it.
    pub fn follows_hash(&self) -> bool {
        !self.stays_with_files && !self.is_stateless && self.on.is_none()
    }

    pub fn spreads_people(&self) -> bool {
        self.follows_hash() && !self.is_shared
    }

    /// Whether its private home folders belong to the cluster.
    pub fn is_carried(&self) -> bool {
        self.is_sandboxed && !self.is_stateless && !self.spreads_people()
    }

    /// Whether evidence of writes is still looked for.
    pub fn is_watched(&self) -> bool {
        !self.is_sandboxed && !self.is_stateless && self.written_on.is_none()
    }

    /// Its files that no move carries.
    pub fn local_files(&self) -> Option<LocalFiles> {
        if self.is_stateless {
            None
        } else if self.has_write_path {
            Some(LocalFiles::WritePath)
        } else if let Some(named_by) = &self.data_path.named_by
            && self.follows_data_path()
        {
            Some(LocalFiles::Named(named_by.clone()))
        } else if self.is_sandboxed {
            None
        } else {
            self.written_on.map(|_| LocalFiles::Written)
        }
    }

    fn follows_data_path(&self) -> bool {
        !self.is_sandboxed || self.data_path.binds_in_sandbox
    }

    /// The files that keep it on its node. A sandboxed server that has never started has none, unless a path names their node.
    pub fn binding(&self) -> Option<LocalFiles> {
        let trouble = self.files.as_ref().and_then(|files| files.trouble.as_ref());
        let is_too_large = self.is_carried() && trouble == Some(&CopyProblem::TooLarge);
        let has_node = self.data_path.binds_in_sandbox && self.data_path.node.is_some();
        let has_files = !self.is_sandboxed || self.files.is_some() || has_node;
        let local = if self.stays_with_files && has_files {
            self.local_files()
        } else {
            None
        };
        local.or(is_too_large.then_some(LocalFiles::TooLarge))
    }

    /// Whether `on` can move it although it is bound: that setting precedes a path which the server has only named.
    pub fn yields_to_on(&self) -> bool {
        self.written_on.is_none() && matches!(self.binding(), Some(LocalFiles::Named(_)))
    }

    /// The node with the files that it has written or named, if they bind it.
    pub fn bound_to(&self) -> Option<NodeId> {
        match self.binding()? {
            LocalFiles::Named(_) | LocalFiles::Written | LocalFiles::WritePath
                if self.follows_data_path() =>
            {
                self.written_on.or(self.data_path.node)
            }
            _ => None,
        }
    }

    /// Which private home folders its callers get; `None` unless they belong to the cluster.
    pub fn homes(&self) -> Option<HomesInUse> {
        let homes = if self.is_shared {
            HomesInUse::Shared
        } else {
            HomesInUse::OfEachCaller
        };
        self.is_carried().then_some(homes)
    }

    /// Why another node cannot get its private home folders now.
    pub fn home_out_of_reach(&self, membership: &Membership) -> Option<&'static str> {
        const NO_COPY: &str = "no other node has a copy of its files";
        if !self.is_carried() {
            return None;
        }
        let Some(files) = &self.files else {
            // Format 3 has no records: its node may have files that it has not claimed yet.
            return (!self.stays_with_files).then_some(NO_COPY);
        };
        if !files.is_restored && membership.is_alive(files.holder) {
            return None;
        }
        // A planned stop must lose nothing.
        if !files.is_restored && membership.drain_when_back.contains(&files.holder) {
            return Some("that node stopped before the files were handed over");
        }
        let mut nodes = files.copy.iter().flat_map(|copy| &copy.nodes);
        (!nodes.any(|node| membership.is_alive(*node))).then_some(NO_COPY)
    }
}

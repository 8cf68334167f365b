//! What a server's first process, or a share of its people, asks of its nodes, and what its files allow. Pure.

use troupe_outbound::PersonalProcess;
use troupe_protocol::cluster::{ClusterFormat, Member, Membership, Placement, PlacementUnit, Share};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{DataPath, ServerEntry, Transport};
use troupe_protocol::time::Timestamp;

use crate::record::{CopyCompleteness, CopyProblem, FilesRecord, key_of};

/// A unit of a server that is a process.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ServerRequirements {
    pub name: PlacementUnit,
    pub folder: String,
    pub former_names: Vec<String>,
    pub registered_at: Timestamp,
    pub is_enabled: bool,
    pub on: Option<String>,
    pub is_stateless: bool,
    /// Whether no file outside its homes binds it.
    pub only_caches: bool,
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
    pub has_unseen_writes: bool,
    pub data_path: DataPath,
    /// Whether the homes of the server's people still lie beside its shared one, although it has shares.
    pub awaits_division: bool,
    /// For a share: whether its processes use a path or working folder of the first one, and so run on that one's node.
    pub uses_common_files: bool,
    /// For a share: the node of the first process.
    pub first_node: Option<NodeId>,
}

/// Files that do not follow a failover.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum LocalFiles {
    #[error("it may write to a path on that node")]
    WritePath,
    #[error("its {0} names a file or folder of that node")]
    Named(String),
    #[error("its people use files of that node")]
    Common,
    #[error("it has written to the disk of that node")]
    Written,
    #[error("Troupe cannot see whether it writes files on that node")]
    Unseen,
    #[error("its private home folder is larger than upstream.home_bytes_max")]
    TooLarge,
}

impl LocalFiles {
    /// The reason for a share that its people's own processes have bound.
    pub fn of_person(&self) -> Option<&'static str> {
        match self {
            Self::Written => Some("a process has written outside its home folder"),
            Self::Unseen => Some("Troupe cannot see whether a process writes outside its home folder"),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HomesInUse {
    Shared,
    OfEachCaller,
}

/// Whether the answers of calls wait for a copy of their writes.
pub(crate) fn has_copies_of_answers(membership: &Membership) -> bool {
    membership.members.len() > 1 && membership.format() >= ClusterFormat::V7
}

pub(crate) fn has_working_folder(entry: &ServerEntry) -> bool {
    matches!(
        entry.operation.transport,
        Some(Transport::Stdio { cwd: Some(_), .. })
    )
}

impl ServerRequirements {
    /// For a first process; `None` for a server that is no process. `files` reads the record with a key.
    pub fn of(entry: &ServerEntry, files: impl FnOnce(&str) -> Option<FilesRecord>) -> Option<Self> {
        let operation = &entry.operation;
        if !operation.is_process() {
            return None;
        }
        let sandbox = operation.sandbox.as_ref();
        let folder = operation.folder_of(&entry.name);
        let files = files(&key_of(folder, entry.created_at));
        let is_undivided = files
            .as_ref()
            .is_some_and(|files| files.has_home() && !files.is_divided);
        let mut data_path = operation.data_path.clone().unwrap_or_default();
        // Before format 7, the registry has not recorded that folder.
        if sandbox.is_none() && has_working_folder(entry) {
            data_path
                .named_by
                .get_or_insert_with(|| DataPath::WORKING_FOLDER.to_owned());
        }
        Some(Self {
            only_caches: operation.only_caches,
            has_unseen_writes: files.as_ref().is_some_and(|files| files.has_unseen_writes),
            awaits_division: operation.has_shares() && sandbox.is_some() && is_undivided,
            uses_common_files: false,
            first_node: None,
            name: PlacementUnit::first(&entry.name),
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
            data_path,
            files: files.filter(FilesRecord::has_home),
        })
    }

    /// Those of a share of this server, whose first process is on `first_node`. `personal` is what its people get.
    pub fn of_share(
        &self,
        share: Share,
        entry: &ServerEntry,
        personal: Option<&PersonalProcess>,
        first_node: Option<NodeId>,
        files: impl FnOnce(&str) -> Option<FilesRecord>,
    ) -> Self {
        let name = PlacementUnit::new(&self.name.server, Some(share));
        let files = files(&name.key_under(&self.key()));
        let is_replaced = |named_by: &String| {
            let input = named_by.rsplit(' ').next().unwrap_or_default();
            personal.is_some_and(|personal| personal.replaces(input))
        };
        let named_by = self.data_path.named_by.as_ref();
        let has_common_path =
            self.follows_data_path() && named_by.is_some_and(|named_by| !is_replaced(named_by));
        let has_common_files =
            self.has_write_path || has_common_path || (has_working_folder(entry) && !self.is_sandboxed);
        Self {
            name,
            is_shared: false,
            is_stateless: false,
            replicas: 1,
            uses_common_files: has_common_files && !self.is_stateless && !self.only_caches,
            has_unseen_writes: files.as_ref().is_some_and(|files| files.has_unseen_writes),
            first_node,
            has_write_path: false,
            data_path: DataPath::default(),
            written_on: if self.is_stateless {
                None
            } else {
                files.as_ref().and_then(|files| files.written_on)
            },
            files: files.filter(FilesRecord::has_home),
            ..self.clone()
        }
    }

    /// The key of its [`FilesRecord`].
    pub fn key(&self) -> String {
        self.name.key_under(&key_of(&self.folder, self.registered_at))
    }

    pub fn is_share(&self) -> bool {
        self.name.share.is_some()
    }

    /// For a share: its number of people. One whose homes are not counted yet, or end with their sessions, has work for one.
    pub fn weight(&self) -> usize {
        self.files.as_ref().map_or(0, |files| files.home_count).max(1) as usize
    }

    /// The placement that it had under a former name of its server, with its key. It goes on from there.
    pub fn former_placement<'a>(&self, membership: &'a Membership) -> Option<(&'a String, &'a Placement)> {
        let keys = self.former_names.iter().map(|name| self.name.key_under(name));
        let mut placements = keys.filter_map(|key| membership.placements.get_key_value(&key));
        let (key, placement) =
            placements.find(|(_, placement)| placement.registered_at == self.registered_at)?;
        Some((key, &**placement))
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
        self.is_share() || (self.is_sandboxed && !self.is_stateless && !self.spreads_people())
    }

    /// Whether evidence of writes is still looked for.
    pub fn is_watched(&self) -> bool {
        !self.is_sandboxed && !self.is_stateless && !self.only_caches && self.written_on.is_none()
    }

    /// Its files that no move carries.
    pub fn local_files(&self) -> Option<LocalFiles> {
        if self.is_stateless || self.only_caches {
            None
        } else if self.uses_common_files {
            Some(LocalFiles::Common)
        } else if self.has_write_path {
            Some(LocalFiles::WritePath)
        } else if let Some(named_by) = &self.data_path.named_by
            && self.follows_data_path()
        {
            Some(LocalFiles::Named(named_by.clone()))
        } else if self.is_sandboxed {
            None
        } else if self.has_unseen_writes {
            Some(LocalFiles::Unseen)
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
        if self.uses_common_files {
            return self.first_node;
        }
        match self.binding()? {
            LocalFiles::Named(_) | LocalFiles::Written | LocalFiles::Unseen | LocalFiles::WritePath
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
        const NO_COPY: &str = "no node that is up has a copy of its files";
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
        if !files
            .nodes_with_copy()
            .iter()
            .any(|node| membership.is_alive(*node))
        {
            return Some(NO_COPY);
        }
        (!files.is_restored && self.is_copy_behind(membership))
            .then_some("the copy of its files may lack changes that it has confirmed")
    }

    /// Whether its copy may lack an answered write. Release 0.6 does not keep track of that.
    pub fn is_copy_behind(&self, membership: &Membership) -> bool {
        let is_incomplete = |files: &FilesRecord| files.completeness != CopyCompleteness::Complete;
        self.is_carried()
            && self.files.as_ref().is_some_and(is_incomplete)
            && membership.format() >= ClusterFormat::V7
    }
}

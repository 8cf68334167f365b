//! How a node becomes the holder of a server's files. No process starts before that.

use std::path::Path;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_connections::upstream::HomeManager;
use troupe_protocol::api::Severity;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::cluster::{Placement, Share};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;

use super::set_aside::REQUESTED_ENDING;
use super::transfer::open_archive;
use super::{gather, snapshot};
use crate::context::PlacementContext;
use crate::copies::archive;
use crate::error::PlacementError;
use crate::needs::{HomesInUse, ServerRequirements};
use crate::record::{FilesRecord, HomeCopy};

/// How long a start waits for a placement, or for a node that has its files: longer than a failure takes to be noticed.
const PATIENCE: Duration = Duration::from_secs(10);
const AGAIN_AFTER: Duration = Duration::from_millis(200);
/// How many earlier copies a record remembers.
const BEGINNINGS_MAX: usize = 8;

/// What a server's homes are to be on this node.
enum HomeSource {
    /// The folder that is there.
    Own,
    /// A copy, or an empty folder; with the event that says how it differs from what the server had.
    Replaced(Option<HomeCopy>, Option<(Severity, String)>),
}

impl HomeManager for PlacementContext {
    fn before_start<'a>(&'a self, server: &'a PlacementUnit) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let ready = self.acquirer().wait_until_ready(server).await;
            ready.map_err(|error| match error {
                PlacementError::Cluster(error) => self.cluster.describe(&error),
                error => error.to_string(),
            })?;
            snapshot::take_before_changed_package(self, server)
                .await
                .map_err(|error| {
                    format!(
                        "its package has changed, and its home folder cannot be copied for the undo: {error}"
                    )
                })
        })
    }

    fn has_written<'a>(&'a self, server: &'a PlacementUnit) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if let Err(error) = self.acquirer().note_writes(server).await {
                tracing::debug!(%server, %error, "cannot record yet that a server writes to a disk");
            }
        })
    }
}

/// Makes this node the holder of a server's files.
#[derive(Clone, Copy)]
pub(crate) struct FilesAcquirer<'a> {
    pub context: &'a PlacementContext,
}

impl FilesAcquirer<'_> {
    async fn wait_until_ready(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let mut epochs = self.context.cluster.epochs();
        let patience = Deadline::within(PATIENCE);
        loop {
            let membership = self.context.cluster.membership();
            let Some(needs) = self.context.needs(name) else {
                return Ok(());
            };
            if self.context.runs_under_former_name(&needs) {
                if patience.is_over() {
                    return Err(PlacementError::Undecided);
                }
            } else if self.context.placement_of(&needs).is_some() {
                // Otherwise the connection ends, and its callers go to the server's node.
                if self.context.is_here(name) {
                    match self.acquire_patiently(name).await {
                        Err(_) if !self.context.is_here(name) => {}
                        acquired => return acquired,
                    }
                }
            } else if needs.is_share() && !patience.is_over() {
                self.context.peers().ask_for_placement(name).await;
            } else if let Some(on) = &needs.on
                && !membership
                    .members
                    .values()
                    .any(|member| membership.matches(member, on))
            {
                return Err(PlacementError::NoNodeMatches(on.clone()));
            } else if patience.is_over() {
                return Err(PlacementError::Undecided);
            }
            let _ = tokio::time::timeout(AGAIN_AFTER, epochs.changed()).await;
        }
    }

    /// As [`acquire`](Self::acquire), and tries again while the holder may be failing or starting.
    pub async fn acquire_patiently(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let mut patience = None;
        loop {
            let Err(error) = self.acquire(name).await else {
                return Ok(());
            };
            // From the first failure on: a large home takes longer than that by itself.
            let patience =
                patience.get_or_insert_with(|| Deadline::within(self.context.cluster.with_stall(PATIENCE)));
            if error.code() == Code::ServerStays || patience.is_over() || !self.context.is_here(name) {
                return Err(error);
            }
            tokio::time::sleep(AGAIN_AFTER).await;
        }
    }

    /// Makes this node the holder of the files of a server that it may run.
    pub async fn acquire(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let local = self.context.local(name);
        let is_acquired = |needs: &ServerRequirements, placement: &Placement| {
            self.context
                .upstreams
                .local_servers()
                .processes(name)
                .watch_writes(self.context.watches_writes(needs));
            let is_held = needs
                .files
                .as_ref()
                .is_some_and(|files| files.is_held_by(self.context.own));
            *local.claimed.lock() == Some((placement.since, needs.homes()))
                && (is_held || !needs.is_carried())
                && needs.bound_to().is_none_or(|node| node == self.context.own)
        };
        let (needs, placement) = self.context.placed(name)?;
        if needs.is_share() && needs.awaits_division {
            return Err(PlacementError::Undecided);
        }
        let has_own_files = needs.written_on.is_some() && needs.is_sandboxed;
        let has_other_homes = |(_, homes): &mut (_, Option<HomesInUse>)| {
            (homes.is_some() || has_own_files) && *homes != needs.homes()
        };
        if local.claimed.lock().take_if(has_other_homes).is_some() {
            let node = self.context.cluster.name_of(self.context.own);
            let text = format!(
                "{name} has new settings, with which it may answer without the files that it had on {node}."
            );
            self.context.announce(name, Severity::Warning, text).await;
        }
        if is_acquired(&needs, &placement) || needs.is_stateless {
            return Ok(());
        }
        let _folders = local.folders.write().await;
        let (needs, placement) = self.context.placed(name)?;
        if is_acquired(&needs, &placement) {
            return Ok(());
        }
        if !self.context.is_here(name) {
            return Err(PlacementError::NotHere);
        }
        if needs.is_carried() {
            if needs.is_sandboxed {
                self.acquire_local_files(name, &placement).await?;
            } else {
                self.acquire_after_late_writes(name, &placement).await?;
            }
            *local.copy_state.lock() = Default::default();
            self.acquire_home(&needs, &placement).await?;
        } else {
            self.acquire_after_late_writes(name, &placement).await?;
        }
        *local.claimed.lock() = Some((placement.since, needs.homes()));
        Ok(())
    }

    async fn acquire_home(
        self,
        needs: &ServerRequirements,
        placement: &Placement,
    ) -> Result<(), PlacementError> {
        let name = &needs.name;
        let folders = self.context.folders(&needs.name)?;
        gather::gather_homes(self.context, needs, placement).await?;
        let before = self.context.files.get(&needs.key())?;
        let source = match before.as_ref().filter(|before| before.has_home()) {
            Some(before) => self.source(needs, placement, before).await?,
            None => match self.first_source(needs, placement).await? {
                Some(source) => source,
                None => return Ok(()),
            },
        };
        let mut after = before
            .clone()
            .unwrap_or_else(|| FilesRecord::new(self.context.own));
        let mut event = None;
        match source {
            // The only member claims nothing from others, and so starts even with a full disk.
            HomeSource::Own if after.has_home() && self.context.cluster.membership().members.len() == 1 => {
                return Ok(());
            }
            HomeSource::Own => std::fs::create_dir_all(folders.homes())?,
            HomeSource::Replaced(copy, mut said) => {
                let advice = self.replace_homes(name, copy, &mut after).await?;
                if let (Some((_, text)), Some(advice)) = (&mut said, advice) {
                    *text = format!("{text} {advice}");
                }
                if said.is_some() {
                    self.outdate_long_calls(name).await;
                }
                event = said.map(|(severity, text)| (name, severity, text));
            }
        }
        // The backup may have been written after the changed package had run, and a new share has nothing to go back to.
        if after.is_restored || (needs.is_share() && !after.has_home()) {
            after.started_change = snapshot::awaited_change(self.context, name);
        }
        if !needs.is_share() && !after.has_home() {
            let entry = self.context.registry.view().get(name.server.as_str());
            let has_people = folders
                .home_names()?
                .iter()
                .any(|home| Share::of_home(home).is_some());
            // Homes from a time as a stateless server must not replace those that the shares have kept.
            let has_shares = self
                .context
                .shares_of(&name.server)
                .iter()
                .any(|share| share.files.is_some());
            after.is_divided =
                (!has_people || has_shares) && entry.is_some_and(|entry| entry.operation.has_shares());
        }
        after.holder = self.context.own;
        after.is_restored = false;
        after.claims += 1;
        // The holder may have recorded a copy meanwhile. Only another claim, or a restore, must stop this one.
        let current = self.context.files.get(&needs.key())?;
        let is_same_claim = |(before, current): (&FilesRecord, &FilesRecord)| {
            before.claims == current.claims && !current.is_restored
        };
        let before = if before.as_ref().zip(current.as_ref()).is_some_and(is_same_claim) {
            current
        } else {
            before
        };
        self.context
            .write_files(&needs.key(), before.as_ref(), &after, event)
            .await
    }

    /// For a server whose homes no node has claimed yet. `None` if this node should not either.
    async fn first_source(
        self,
        needs: &ServerRequirements,
        placement: &Placement,
    ) -> Result<Option<HomeSource>, PlacementError> {
        let name = &needs.name;
        // It may have run there a moment ago: as a stateless server, or in a cluster of format 3.
        if let Some(moving) = placement
            .moving
            .as_ref()
            .filter(|moving| moving.to == self.context.own)
            && let Some(last) = self
                .context
                .peers()
                .release_at(moving.from, name, self.context.cluster.membership().epoch)
                .await?
        {
            return Ok(Some(HomeSource::Replaced(Some(last), None)));
        }
        let has_never_run = needs.stays_with_files && !self.context.folders(name)?.homes().exists();
        // It does not start here. Without a claim it is free to go to a node that can run it.
        let stays_free = has_never_run
            && (!needs.is_enabled
                || self
                    .context
                    .upstreams
                    .packages()
                    .cannot_run(&name.server)
                    .await
                    .is_some());
        Ok((!stays_free).then_some(HomeSource::Own))
    }

    async fn source(
        self,
        needs: &ServerRequirements,
        placement: &Placement,
        files: &FilesRecord,
    ) -> Result<HomeSource, PlacementError> {
        let name = &needs.name;
        let membership = self.context.cluster.membership();
        let node = self.context.cluster.name_of(self.context.own);
        let holder = self.context.cluster.name_of(files.holder);
        if files.is_held_by(self.context.own) && self.context.folders(name)?.homes().exists() {
            return Ok(HomeSource::Own);
        }
        if !files.is_restored
            && files.holder != self.context.own
            && membership.is_alive(files.holder)
            && let Some(last) = self
                .context
                .peers()
                .release_at(files.holder, name, membership.epoch)
                .await?
        {
            return Ok(HomeSource::Replaced(Some(last), None));
        }
        if needs.home_out_of_reach(&membership).is_some() && placement.forced_to != Some(self.context.own) {
            return Err(self.files_away(name, files.holder));
        }
        let is_in_reach = |copy: &HomeCopy| copy.nodes.iter().any(|node| membership.is_alive(*node));
        let Some(copy) = files.copy.clone().filter(is_in_reach) else {
            let text = format!(
                "{name} starts on {node} with an empty home folder: its files on {holder} are not available."
            );
            return Ok(HomeSource::Replaced(None, Some((Severity::Warning, text))));
        };
        let event = if files.is_restored {
            (
                Severity::Info,
                format!("{name} has the files of the backup, on {node}."),
            )
        } else {
            let age_s = (clock::now().unix_ms() - copy.taken_at.unix_ms()).max(0) / 1_000;
            let text = format!(
                "{name} goes on at {node} from a copy of its files that is {age_s} s old. If it changed them on {holder} after \
                 that, those changes are missing."
            );
            (Severity::Warning, text)
        };
        Ok(HomeSource::Replaced(Some(copy), Some(event)))
    }

    /// Puts a copy, or an empty folder, in the place of the homes on this node, and notes that in their record. Returns the advice
    /// for a copy that was made during a call.
    async fn replace_homes(
        self,
        name: &PlacementUnit,
        mut copy: Option<HomeCopy>,
        files: &mut FilesRecord,
    ) -> Result<Option<String>, PlacementError> {
        let folders = self.context.folders(name)?;
        let processes = self.context.upstreams.local_servers().processes(name);
        let unpacked = folders.temporary()?;
        let mut advice = None;
        if let Some(copy) = &mut copy {
            let _pins = self.context.copies().fetch_pinned(name, copy).await?;
            copy.nodes.retain(|node| *node != self.context.own);
            copy.nodes.push(self.context.own);
            if let Some(during_call) = self.context.reverter().during_call(copy).await? {
                advice = Some(during_call.advice(name));
                files.revertible = during_call.revertible;
            }
            files
                .began_from
                .insert(0, self.unpack(name, copy, unpacked.path()).await?);
            files.began_from.truncate(BEGINNINGS_MAX);
        } else {
            files.revertible = None;
            files.began_from.clear();
        }
        files.copy = copy;
        files.trouble = None;
        // Only after a restore, or a change of the server's settings, do any run.
        processes.kill().await;
        let ending = if files.is_restored { REQUESTED_ENDING } else { "" };
        self.discard_homes(name, files.began_from.clone(), ending).await?;
        folders.adopt(unpacked)?;
        // One may have been starting meanwhile.
        processes.kill().await;
        Ok(advice)
    }

    /// Their unread results tell of files that the server no longer has.
    pub(super) async fn outdate_long_calls(self, name: &PlacementUnit) {
        if let Some(kept) = self.context.upstreams.gate().stored_results() {
            kept.changes().note_replaced_files(&name.server).await;
        }
    }

    /// Returns the ID of the copy's archive.
    pub(super) async fn unpack(
        self,
        name: &PlacementUnit,
        copy: &HomeCopy,
        to: &Path,
    ) -> Result<BlobId, PlacementError> {
        self.context.blobs.reserve().check_space(copy.bytes)?;
        let folders = self.context.folders(name)?;
        let blobs = self.context.blobs.clone();
        let copy = copy.clone();
        let to = to.to_owned();
        try_blocking(move || Ok(archive::unpack(open_archive(&blobs, &folders, &copy)?, &to)?)).await
    }

    pub(super) async fn discard_homes(
        self,
        name: &PlacementUnit,
        superseded: Vec<BlobId>,
        ending: &'static str,
    ) -> Result<(), PlacementError> {
        let folders = self.context.folders(name)?;
        if let Some(place) = blocking(move || folders.discard_homes(&superseded, ending)).await?? {
            let node = self.context.cluster.name_of(self.context.own);
            let text = format!(
                "{name} no longer uses the files that it had on {node}. They were set aside in {place}."
            );
            self.context.announce(name, Severity::Warning, text).await;
        }
        Ok(())
    }

    pub(super) fn files_away(self, name: &PlacementUnit, node: NodeId) -> PlacementError {
        PlacementError::FilesAway {
            server: name.server.clone(),
            node: self.context.cluster.name_of(node),
        }
    }
}

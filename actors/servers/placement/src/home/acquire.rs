//! How a node becomes the holder of a server's files. No process starts before that.

use std::path::Path;
use std::time::Duration;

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
use crate::needs::{HomesInUse, ServerRequirements, has_copies_of_answers};
use crate::record::{CopyCompleteness, FilesRecord, HomeCopy, NewerVersions, VersionNumber};

/// How long a start waits for a placement, or for a node that has its files: longer than a failure takes to be noticed.
const PATIENCE: Duration = Duration::from_secs(10);
const AGAIN_AFTER: Duration = Duration::from_millis(200);
/// How many earlier copies a record remembers.
const BEGINNINGS_MAX: usize = 8;

/// What a server's homes are to be on this node.
enum HomeSource {
    /// The folder that is there.
    Own,
    /// A copy with all that the server has answered; with the event of a failover.
    Complete(HomeCopy, Option<String>),
    /// A copy, or an empty folder; with the event that says how it differs from what the server had.
    Different(Option<HomeCopy>, Severity, String),
}

/// Makes this node the holder of a server's files.
#[derive(Clone, Copy)]
pub(crate) struct FilesAcquirer<'a> {
    pub context: &'a PlacementContext,
}

impl FilesAcquirer<'_> {
    pub(super) async fn wait_until_ready(self, name: &PlacementUnit) -> Result<(), PlacementError> {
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
            let processes = self.context.upstreams.local_servers().processes(name);
            processes.watch_writes(self.context.watched_writes(needs));
            processes.set_copied_homes(needs.is_carried());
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
            *local.gave_up_at.lock() = None;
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
        let is_own = matches!(source, HomeSource::Own);
        let event = match source {
            // The only member claims nothing from others, and so starts even with a full disk.
            HomeSource::Own if after.has_home() && self.context.cluster.membership().members.len() == 1 => {
                return Ok(());
            }
            HomeSource::Own => {
                std::fs::create_dir_all(folders.homes())?;
                None
            }
            HomeSource::Complete(copy, text) => {
                let advice = self.replace_homes(name, Some(copy), &mut after).await?;
                text.map(|text| with_advice(Severity::Info, text, advice))
            }
            HomeSource::Different(copy, severity, text) => {
                let advice = self.replace_homes(name, copy, &mut after).await?;
                self.outdate_long_calls(name).await;
                Some(with_advice(severity, text, advice))
            }
        };
        after.claims = after.next_claim(clock::now());
        let is_first = before.as_ref().is_none_or(|before| !before.has_home());
        if !is_own || (is_first && folders.home_names()?.is_empty()) {
            self.begin_complete(&mut after, placement);
        }
        // The backup may have been written after the changed package had run, and a new share has nothing to go back to.
        if after.is_restored || (needs.is_share() && is_first) {
            after.started_change = snapshot::awaited_change(self.context, name);
        }
        if !needs.is_share() && is_first {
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
        // A holder that has handed over may have recorded a copy meanwhile. One that has failed must not have answered more.
        let current = self.context.files.get(&needs.key())?;
        let is_same_claim = |(before, current): (&FilesRecord, &FilesRecord)| {
            let has_same_copy = before.completeness == current.completeness
                && before.newer_versions == current.newer_versions;
            before.claims == current.claims
                && !current.is_restored
                && (has_same_copy || (!is_own && event.is_none()))
        };
        let before = if before.as_ref().zip(current.as_ref()).is_some_and(is_same_claim) {
            current
        } else {
            before
        };
        let event = event.map(|(severity, text)| (name, severity, text));
        self.context
            .write_files(&needs.key(), before.as_ref(), &after, event)
            .await
    }

    /// For a claim whose homes are those of its copy, or empty without one.
    fn begin_complete(self, files: &mut FilesRecord, placement: &Placement) {
        files.newer_versions = None;
        files.completeness = CopyCompleteness::Unknown;
        if !has_copies_of_answers(&self.context.cluster.membership()) {
            return;
        }
        files.completeness = CopyCompleteness::Complete;
        // Otherwise the first answer has to wait for a second write of the record.
        let has_copy = |node: &NodeId| files.copy.as_ref().is_none_or(|copy| copy.nodes.contains(node));
        files.newer_versions = placement.second.filter(has_copy).map(|node| NewerVersions {
            node,
            after: VersionNumber::start_of(files.claims),
        });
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
            return Ok(Some(HomeSource::Complete(last, None)));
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
            return Ok(HomeSource::Complete(last, None));
        }
        if needs.home_out_of_reach(&membership).is_some() && placement.forced_to != Some(self.context.own) {
            return Err(self.files_away(name, files.holder));
        }
        let Some((copy, is_newest)) = self.best_copy(name, files, placement).await? else {
            let text = format!(
                "{name} starts on {node} with an empty home folder: its files on {holder} are not available."
            );
            return Ok(HomeSource::Different(None, Severity::Warning, text));
        };
        if files.is_restored {
            let text = format!("{name} has the files of the backup, on {node}.");
            return Ok(HomeSource::Different(Some(copy), Severity::Info, text));
        }
        if is_newest && files.completeness == CopyCompleteness::Complete {
            let text = format!(
                "{name} goes on at {node} from a copy of its files that has every change it has confirmed."
            );
            return Ok(HomeSource::Complete(copy, Some(text)));
        }
        let age_s = (clock::now().unix_ms() - copy.taken_at.unix_ms()).max(0) / 1_000;
        let loss = if files.completeness.is_behind() {
            format!("It has changed them on {holder} since, and")
        } else {
            format!("If it changed them on {holder} after that,")
        };
        let text = format!(
            "{name} goes on at {node} from a copy of its files that is {age_s} s old. {loss} those changes are missing."
        );
        Ok(HomeSource::Different(Some(copy), Severity::Warning, text))
    }

    /// The newest copy on a node that is up, and whether no other node has a newer one.
    async fn best_copy(
        self,
        name: &PlacementUnit,
        files: &FilesRecord,
        placement: &Placement,
    ) -> Result<Option<(HomeCopy, bool)>, PlacementError> {
        let membership = self.context.cluster.membership();
        if let Some(newer) = files
            .newer_versions
            .filter(|newer| membership.is_alive(newer.node))
        {
            match self
                .context
                .peers()
                .close_newest_at(newer.node, name, files)
                .await
            {
                Ok(copy) => return Ok(Some((copy, true))),
                Err(error) if placement.forced_to != Some(self.context.own) => return Err(error),
                Err(error) => {
                    tracing::warn!(server = %name, %error, "cannot get the newest copy of a server's files")
                }
            }
        }
        let is_in_reach = |copy: &HomeCopy| copy.nodes.iter().any(|node| membership.is_alive(*node));
        let copy = files.copy.clone().filter(is_in_reach);
        Ok(copy.map(|copy| (copy, files.newer_versions.is_none())))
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

/// A copy that was made during a call is worth a warning.
fn with_advice(severity: Severity, text: String, advice: Option<String>) -> (Severity, String) {
    match advice {
        Some(advice) => (Severity::Warning, format!("{text} {advice}")),
        None => (severity, text),
    }
}

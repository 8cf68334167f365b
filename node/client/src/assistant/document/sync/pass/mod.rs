//! One comparison of the folder with the collection, and the changes that follow from it.
//!
//! # Layout
//! - here: the plan; `changes`: moves, uploads and removals; `verification`: whether the documents can be searched

mod changes;
mod verification;

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::document::{Document, SyncReport, SyncTarget};
use troupe_protocol::{error::Code, text::counted};

use super::marks::DifferingDocuments;
use super::outcome::SyncOutcome;
use super::pictures::PicturesWithoutText;
use super::{FolderMirror, failed_versions, is_same_folder};
use crate::assistant::document::comparison::{ChecksumCache, beyond_limits, by_path};
use crate::assistant::document::folder::{LocalFile, LocalFolder, SkipReason, composed};
use crate::assistant::document::list;
use crate::assistant::document::plan::UnreadReason;
use crate::assistant::document::progress::ProgressNotes;
use crate::assistant::document::upload::fails_for_all;
use crate::error::CliError;

const STAYS: &str = "the earlier version stays in the collection";

/// What a pass leaves for the next one.
#[derive(Default)]
pub(super) struct SyncMemory {
    checksums: ChecksumCache,
    /// Pictures that have made no document, for whatever reason, with the node's words.
    skipped_pictures: BTreeMap<String, (LocalFile, String)>,
}

pub(super) struct SyncPass<'a> {
    mirror: &'a FolderMirror<'a>,
    folder: &'a LocalFolder,
    memory: &'a mut SyncMemory,
    /// By path, as the changes have left them so far.
    documents: BTreeMap<String, Document>,
    /// By the paths before the changes.
    failed_versions: BTreeMap<String, Document>,
    outcome: SyncOutcome,
    progress: ProgressNotes,
}

impl<'a> SyncPass<'a> {
    pub async fn plan(
        mirror: &'a FolderMirror<'a>,
        folder: &'a LocalFolder,
        target: &SyncTarget,
        memory: &'a mut SyncMemory,
    ) -> Result<Self, CliError> {
        let listed = list(mirror.client, &mirror.args.collection).await?;
        let documents = by_path(&listed);
        let failed_versions = failed_versions::fetch(mirror.client, &documents).await?;
        let mut progress = ProgressNotes::new(mirror.output);
        let (mut plan, failures) =
            memory
                .checksums
                .compare(folder, &documents, &failed_versions, &mut progress);
        let differing = DifferingDocuments::new(&plan, folder, &documents);
        let pictures = PicturesWithoutText::find(&plan, folder, &documents, target, &mut memory.checksums);
        let mut skipped = BTreeMap::new();
        memory
            .skipped_pictures
            .retain(|path, (file, _)| folder.files.get(path) == Some(&*file));
        for (path, (_, reason)) in &memory.skipped_pictures {
            skipped.insert(path.clone(), reason.clone());
        }
        plan.drop_steps(&skipped);
        skipped.extend(
            folder
                .skipped
                .iter()
                .map(|(path, reason)| (path.clone(), reason.to_string())),
        );
        let outcome = SyncOutcome {
            plan,
            failures,
            skipped,
            unreadable: BTreeSet::new(),
            awaits_confirmation: false,
            differing,
            pictures,
        };
        let mut pass = Self {
            mirror,
            folder,
            memory,
            documents,
            failed_versions,
            outcome,
            progress,
        };
        if mirror.is_first {
            pass.warn_of_namesakes(&listed);
        }
        if let Err(refusal) = pass.hold_unconfirmed_removals() {
            if !target.takes_reports && pass.other_source(target).is_none() {
                pass.mark_missing_files().await;
            }
            return Err(refusal);
        }
        pass.skip_known_pictures();
        pass.keep_failed_versions();
        pass.refuse_other_folder(target)?;
        for (path, reason) in beyond_limits(&pass.outcome.plan, folder, target) {
            if folder.files[&path].size_bytes > target.file_bytes_max && !pass.documents.contains_key(&path) {
                pass.outcome.unreadable.insert(path.clone());
            }
            pass.fail(path, CliError::Failed(reason))?;
        }
        pass.outcome.drop_failed_steps();
        Ok(pass)
    }

    /// What the pass is going to do, and what it already knows to fail.
    pub fn planned(&self) -> &SyncOutcome {
        &self.outcome
    }

    pub async fn run(mut self) -> Result<SyncOutcome, CliError> {
        if !self.mirror.args.dry_run {
            self.move_documents().await?;
            self.upload().await?;
            self.remove().await?;
            self.outcome.drop_failed_steps();
        }
        self.verify().await?;
        self.outcome.drop_failed_steps();
        Ok(self.outcome)
    }

    fn warn_of_namesakes(&mut self, listed: &[Document]) {
        let names: BTreeSet<&str> = self
            .folder
            .files
            .keys()
            .filter_map(|path| path.rsplit('/').next())
            .collect();
        for Document { name, id, sha256, .. } in listed.iter().filter(|document| document.path.is_none()) {
            let name = composed(name);
            // The node decides on an upload to the same address.
            let plan = &self.outcome.plan;
            let is_uploaded = plan.add.contains(&name) || plan.replace.contains(&name);
            if names.contains(name.as_str()) && !is_uploaded {
                self.mirror.output.note(&format!(
                    "warning: {name} also exists without a path, and answers use both; to remove it, run `troupe document remove {id}`"
                ));
            }
            let mut differs = || {
                let checksum = self.memory.checksums.get(&name, &self.folder.files[&name]);
                checksum.is_ok_and(|checksum| checksum != *sha256)
            };
            if self.mirror.args.dry_run && is_uploaded && differs() {
                self.mirror.output.note(&format!(
                    "warning: a document {name} with other content exists. Unless it is an attachment or unreadable, the sync fails for \
                     this file until you run `troupe document add` with --replace"
                ));
            }
        }
    }

    fn skip_known_pictures(&mut self) {
        let outcome = &mut self.outcome;
        outcome.plan.drop_steps(&outcome.pictures.skipped);
        for (path, reason) in &outcome.pictures.skipped {
            outcome
                .skipped
                .entry(path.clone())
                .or_insert_with(|| reason.clone());
        }
    }

    /// A file that the node has already failed to read is unchanged, although an earlier version answers in its place.
    fn keep_failed_versions(&mut self) {
        for path in self.outcome.plan.replace.clone() {
            if let Some(failed) = self.failed_version_like(&path, &path) {
                self.outcome.plan.replace.retain(|other| *other != path);
                self.outcome.plan.unchanged.push(path.clone());
                self.documents.insert(path, failed);
            }
        }
    }

    /// The failed version of the document at `former`, if it equals the file at `path`.
    fn failed_version_like(&mut self, path: &str, former: &str) -> Option<Document> {
        let failed = self.failed_versions.get(former)?;
        let checksum = self.memory.checksums.get(path, &self.folder.files[path]).ok()?;
        (checksum == failed.sha256).then(|| failed.clone())
    }

    /// The personal collection may not know its folder yet. One without any known file is taken for a wrong folder.
    async fn mark_missing_files(&self) {
        let plan = &self.outcome.plan;
        if plan.unchanged.len() + plan.moves.len() + plan.replace.len() > 0 {
            let report = self.outcome.to_report(SyncReport {
                is_unfinished: true,
                ..self.mirror.report.clone()
            });
            // The person must see the refusal, also from a node that takes no marks.
            let _ = self.mirror.send(&report).await;
        }
    }

    /// The folder of the last sync, if that is another one.
    fn other_source<'t>(&self, target: &'t SyncTarget) -> Option<&'t str> {
        let reported = target.report.as_ref().map(|last| last.source.as_str());
        let source = reported.or(target.personal_source.as_deref());
        source.filter(|source| !is_same_folder(source, &self.mirror.report.source))
    }

    /// The files of a wrong folder must neither reach the readers of the collection, nor displace its documents.
    fn refuse_other_folder(&self, target: &SyncTarget) -> Result<(), CliError> {
        let args = self.mirror.args;
        if args.yes && self.mirror.is_first {
            return Ok(());
        }
        let plan = &self.outcome.plan;
        let fits = |path: &&String| self.folder.files[*path].size_bytes <= target.file_bytes_max;
        let added = plan.add.iter().filter(fits).count();
        let removed = plan.remove.len() + plan.kept.len();
        let displaces = plan.replace.len() + removed > 0;
        let differs = displaces || added + plan.moves.len() > 0;
        let origin = match self.other_source(target) {
            // An erasure has removed the path.
            Some("") if differs => "was last synced from another folder".to_owned(),
            Some(source) if differs => format!("was last synced from another folder, {source}"),
            None if displaces && target.takes_reports && target.report.is_none() => {
                "has documents that no sync has added".to_owned()
            }
            _ => return Ok(()),
        };
        let reason = format!(
            "{} {origin}; this sync would add {added}, replace {}, move {} and remove {removed}. If {} is the right folder, run the \
             command again with --yes; --dry-run lists the changes",
            args.collection,
            plan.replace.len(),
            plan.moves.len(),
            args.folder.display()
        );
        if args.dry_run {
            self.mirror.output.note(&format!("warning: {reason}"));
            return Ok(());
        }
        Err(CliError::Failed(reason))
    }

    fn hold_unconfirmed_removals(&mut self) -> Result<(), CliError> {
        let args = self.mirror.args;
        let is_confirmed = args.yes && self.mirror.is_first;
        let SyncOutcome { plan, failures, .. } = &mut self.outcome;
        for (path, reason) in &plan.kept {
            if *reason == UnreadReason::Skipped(SkipReason::Unsupported) {
                failures.insert(
                    path.clone(),
                    format!("{reason}; {STAYS} until you name the file with --include or --exclude"),
                );
            } else if !reason.is_empty_folder() {
                failures.insert(
                    path.clone(),
                    format!("{reason}; {STAYS} until you restore or delete the file or folder"),
                );
            } else if is_confirmed {
                plan.remove.push(path.clone());
            } else {
                failures.insert(
                    path.clone(),
                    format!("{reason}, perhaps a missing disk; {STAYS} until you sync with --yes"),
                );
            }
        }
        // Files that were added since must not turn a removal that waits into a small one.
        let is_waiting = self.mirror.report.awaits_confirmation && !plan.remove.is_empty();
        if is_confirmed || !(is_waiting || plan.removes_most()) {
            return Ok(());
        }
        // The same --yes also removes these.
        let in_empty_folders = plan
            .kept
            .iter()
            .filter(|(_, reason)| reason.is_empty_folder())
            .count();
        let reason = format!(
            "the sync would remove {} of {} from {}; if {} is the right folder, run the command again with --yes",
            plan.remove.len() + in_empty_folders,
            counted(self.documents.len(), "document"),
            args.collection,
            args.folder.display()
        );
        if args.dry_run {
            self.mirror.output.note(&format!("warning: {reason}"));
            return Ok(());
        }
        // The files of a wrong folder must not reach the readers of the collection.
        if !self.mirror.is_source {
            return Err(CliError::Failed(reason));
        }
        for path in &plan.remove {
            failures.insert(path.clone(), reason.clone());
        }
        self.outcome.awaits_confirmation = true;
        Ok(())
    }

    /// Notes the failure of one file, unless all others would fail, too.
    fn fail(&mut self, path: String, error: CliError) -> Result<(), CliError> {
        if fails_for_all(&error) {
            return Err(error);
        }
        let reason = if self.documents.contains_key(&path) {
            format!("{error}; {STAYS}")
        } else {
            if error.has_code(Code::DocumentKindUnknown) {
                self.outcome.unreadable.insert(path.clone());
            }
            error.to_string()
        };
        self.outcome.failures.insert(path, reason);
        Ok(())
    }
}

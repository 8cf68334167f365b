//! `troupe document sync`

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

use clap::Args;
use futures::{StreamExt, stream};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use troupe_protocol::document::{Document, DocumentStatus};
use troupe_protocol::{error::Code, text::counted};

use super::folder::{CHANGED, LocalFile, LocalFolder, composed};
use super::plan::{Checksums, SyncPlan};
use super::upload::{self, fails_for_all};
use crate::assistant::offer::{self, ModelWork};
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// So many files of the default maximum size fit into the node's memory for requests.
const UPLOADS_AT_ONCE: usize = 3;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which `--watch` lists the folder.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which `--watch` syncs in any case, for failed uploads and for changes that others made to the collection.
const SYNC_INTERVAL: Duration = Duration::from_secs(60);
const STAYS: &str = "the earlier version stays in the collection";

#[derive(Debug, Args)]
pub struct SyncArgs {
    /// Folder with the files; its subfolders are included.
    folder: PathBuf,
    /// Collection for the files, created if it does not exist.
    #[arg(long, short, value_name = "NAME")]
    collection: String,
    /// Keep following the folder until Ctrl-C. With --json, each sync prints one line.
    #[arg(long, conflicts_with = "dry_run")]
    watch: bool,
    /// Show what would be added, replaced and removed, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Sync even if that removes more than half of the documents with a path. With --watch, this holds for the first sync only.
    #[arg(long, short)]
    yes: bool,
}

pub(super) async fn run(client: &Client, args: &SyncArgs, output: Output) -> Result<ExitCode, CliError> {
    let mut mirror = FolderMirror {
        client,
        args,
        output,
        is_first: true,
        hashed: BTreeMap::new(),
        progress_at: Instant::now(),
    };
    let folder = LocalFolder::read(&args.folder)?;
    if args.watch {
        return Err(mirror.watch(folder).await);
    }
    let report = mirror.sync(&folder).await?;
    mirror.print(&report, &folder)?;
    Ok(ExitCode::from(u8::from(!report.failures.is_empty())))
}

/// The plan without the steps that have failed, and the failures by path.
struct SyncReport {
    plan: SyncPlan,
    failures: BTreeMap<String, String>,
}

struct FolderMirror<'a> {
    client: &'a Client,
    args: &'a SyncArgs,
    output: Output,
    is_first: bool,
    /// Checksums, with the size and time that the file had.
    hashed: BTreeMap<String, (LocalFile, String)>,
    progress_at: Instant,
}

impl FolderMirror<'_> {
    /// Follows the folder until the key is refused or the output is closed. An error of the first sync ends it, too, unless the
    /// node is away.
    async fn watch(&mut self, mut folder: LocalFolder) -> CliError {
        // What was printed last, so that nothing is repeated.
        let mut left_out = None;
        let mut trouble = None::<String>;
        let mut outcome = self.sync(&folder).await;
        loop {
            match outcome {
                Ok(report) => {
                    let SyncPlan {
                        add, replace, remove, ..
                    } = &report.plan;
                    let has_changes = add.len() + replace.len() + remove.len() > 0;
                    let now = Some((report.failures.clone(), folder.skipped.clone()));
                    let is_news = has_changes || now != left_out || trouble.is_some();
                    if is_news && let Err(error) = self.print(&report, &folder) {
                        return error;
                    }
                    left_out = now;
                    trouble = None;
                    self.is_first = false;
                }
                Err(error) => {
                    let is_away = matches!(error, CliError::NoNode(_));
                    if !is_away && (self.is_first || fails_for_all(&error)) {
                        return error;
                    }
                    let now = Some(error.to_string());
                    if now != trouble {
                        self.output.error(&error);
                        self.output.note("The sync continues when this is resolved.");
                    }
                    trouble = now;
                }
            }
            outcome = match self.wait_until_due(&mut folder, trouble.is_some()).await {
                Ok(()) => self.sync(&folder).await,
                Err(error) => Err(error),
            };
        }
    }

    /// Polls the folder until it has changed and come to rest: a program that saves a file may delete it for a moment.
    async fn wait_until_due(&self, folder: &mut LocalFolder, mut is_due: bool) -> Result<(), CliError> {
        let until = Instant::now() + SYNC_INTERVAL;
        loop {
            sleep(POLL_INTERVAL).await;
            let now = LocalFolder::read(&self.args.folder)?;
            let is_at_rest = now == *folder;
            // A folder that is being emptied or refilled lacks files of the last sync, and its paths change.
            let is_lacking = self.hashed.keys().any(|path| !now.files.contains_key(path));
            let is_incomplete = is_lacking && folder.files.keys().ne(now.files.keys());
            *folder = now;
            if (is_due && is_at_rest) || (Instant::now() >= until && !is_incomplete) {
                return Ok(());
            }
            is_due |= !is_at_rest;
        }
    }

    async fn sync(&mut self, folder: &LocalFolder) -> Result<SyncReport, CliError> {
        let mut documents = BTreeMap::new();
        let mut known = Checksums::new();
        let names: BTreeSet<&str> = folder
            .files
            .keys()
            .filter_map(|path| path.rsplit('/').next())
            .collect();
        for document in super::list(self.client, Some(self.args.collection.as_str())).await? {
            if let Some(path) = document.path.clone() {
                known.insert(path.clone(), document.sha256.clone());
                documents.insert(path, document);
            } else if self.is_first && names.contains(composed(&document.name).as_str()) {
                let Document { name, id, .. } = document;
                self.output.note(&format!(
                    "warning: {name} also exists without a path, and answers use both; to remove it, run `troupe document remove {id}`"
                ));
            }
        }
        let mut failures = folder.failures.clone();
        let checksums = self.hash(folder, &mut failures);
        let mut unread = failures.clone();
        for (path, reason) in &folder.skipped {
            unread.insert(path.clone(), (*reason).to_owned());
        }
        let plan = SyncPlan::new(&checksums, &unread, &known);
        self.check_removals(&plan, known.len())?;
        for (path, reason) in &plan.kept {
            failures.insert(
                path.clone(),
                format!("{reason}; {STAYS} until you restore or delete the file or folder"),
            );
        }
        let mut report = SyncReport { plan, failures };
        if !self.args.dry_run {
            self.upload(folder, &mut documents, &mut report).await?;
            self.remove(&documents, &mut report).await?;
        }
        self.verify(&checksums, &documents, &mut report).await?;
        Ok(report)
    }

    /// The checksums of the files. Only files with a new size or time are read.
    fn hash(&mut self, folder: &LocalFolder, failures: &mut BTreeMap<String, String>) -> Checksums {
        self.hashed
            .retain(|path, (file, _)| folder.files.get(path) == Some(&*file));
        for (done, (path, file)) in folder.files.iter().enumerate() {
            if self.hashed.contains_key(path) {
                continue;
            }
            self.progress("compared", done, folder.files.len());
            match file.checksum() {
                Ok(checksum) => {
                    self.hashed.insert(path.clone(), (file.clone(), checksum));
                }
                Err(error) => {
                    failures.insert(path.clone(), error.to_string());
                }
            }
        }
        let hashed = self.hashed.iter();
        hashed
            .map(|(path, (_, checksum))| (path.clone(), checksum.clone()))
            .collect()
    }

    fn check_removals(&self, plan: &SyncPlan, documents: usize) -> Result<(), CliError> {
        if !plan.removes_most() || (self.args.yes && self.is_first) {
            return Ok(());
        }
        let reason = format!(
            "the sync would remove {} of {} from {}; if {} is the right folder, run the command again with --yes",
            plan.remove.len(),
            counted(documents, "document"),
            self.args.collection,
            self.args.folder.display()
        );
        if !self.args.dry_run {
            return Err(CliError::Failed(reason));
        }
        self.output.note(&format!("warning: {reason}"));
        Ok(())
    }

    async fn upload(
        &mut self,
        folder: &LocalFolder,
        documents: &mut BTreeMap<String, Document>,
        report: &mut SyncReport,
    ) -> Result<(), CliError> {
        let SyncReport { plan, failures } = report;
        // A file whose reading has failed may be readable now, for example with the local models.
        let is_retried = |path: &&String| self.is_first && documents[*path].status == DocumentStatus::Failed;
        let retried = plan.unchanged.iter().filter(is_retried);
        let mut uploads = Vec::new();
        for path in plan.add.iter().chain(&plan.replace).chain(retried) {
            let client = self.client;
            let file = &folder.files[path];
            let path = path.clone();
            let options = [
                ("collection", self.args.collection.clone()),
                ("path", path.clone()),
            ];
            uploads.push(async move { (path, upload::add(client, &file.location, &options).await) });
        }
        let total = uploads.len();
        let mut running = stream::iter(uploads)
            .buffer_unordered(UPLOADS_AT_ONCE)
            .enumerate();
        while let Some((done, (path, outcome))) = running.next().await {
            self.progress("uploaded", done + 1, total);
            match outcome {
                Ok(document) => {
                    documents.insert(path, document);
                }
                Err(error) if fails_for_all(&error) => return Err(error),
                Err(error) if documents.contains_key(&path) => {
                    failures.insert(path, format!("{error}; {STAYS}"));
                }
                Err(error) => {
                    failures.insert(path, error.to_string());
                }
            }
        }
        plan.add.retain(|path| !failures.contains_key(path));
        plan.replace.retain(|path| !failures.contains_key(path));
        Ok(())
    }

    async fn remove(
        &mut self,
        documents: &BTreeMap<String, Document>,
        report: &mut SyncReport,
    ) -> Result<(), CliError> {
        let SyncReport { plan, failures } = report;
        if plan.remove.is_empty() {
            return Ok(());
        }
        // The uploads may have taken long.
        let now = LocalFolder::read(&self.args.folder)?;
        for (done, path) in plan.remove.iter().enumerate() {
            if now.files.contains_key(path) {
                failures.insert(path.clone(), CHANGED.to_owned());
                continue;
            }
            self.progress("removed", done, plan.remove.len());
            let id = documents[path].id.to_string();
            match self.client.delete(&["documents", &id]).await {
                Err(error) if fails_for_all(&error) => return Err(error),
                Err(error) if !error.has_code(Code::DocumentNotFound) => {
                    failures.insert(path.clone(), format!("{error}; {STAYS}"));
                }
                _ => {}
            }
        }
        plan.remove.retain(|path| !failures.contains_key(path));
        Ok(())
    }

    /// Waits until the documents are read, and reports each that cannot be searched or differs from its file.
    async fn verify(
        &mut self,
        checksums: &Checksums,
        documents: &BTreeMap<String, Document>,
        report: &mut SyncReport,
    ) -> Result<(), CliError> {
        let SyncReport { plan, failures } = report;
        let mut paths = plan.unchanged.clone();
        if !self.args.dry_run {
            paths.extend(plan.add.iter().chain(&plan.replace).cloned());
        }
        let mut has_unread_images = false;
        for (done, path) in paths.iter().enumerate() {
            let mut document = documents[path].clone();
            if !document.status.is_final() && !self.args.dry_run {
                self.progress("read", done, paths.len());
                document = match upload::read(self.client, document.id, self.output).await {
                    Ok(document) => document,
                    Err(error) if fails_for_all(&error) => return Err(error),
                    Err(error) => {
                        failures.insert(path.clone(), error.to_string());
                        continue;
                    }
                };
                upload::print_notes(&document, self.output);
            }
            has_unread_images |= upload::has_unread_images(&document);
            let failure = match document.problem {
                _ if document.sha256 != checksums[path] => {
                    // Its size and time may be the same.
                    self.hashed.remove(path);
                    CHANGED.to_owned()
                }
                _ if document.replaced_by.is_some() => "another upload has replaced the document".to_owned(),
                Some(problem) => format!("{}: {}", problem.code, problem.detail),
                None if document.status == DocumentStatus::Ready => continue,
                None => "the document is still being read".to_owned(),
            };
            failures.insert(path.clone(), failure);
        }
        if has_unread_images && self.is_first {
            offer::note(self.client, ModelWork::Images, self.output).await;
        }
        Ok(())
    }

    fn progress(&mut self, verb: &str, done: usize, total: usize) {
        if done > 0 && self.progress_at.elapsed() >= PROGRESS_INTERVAL {
            self.progress_at = Instant::now();
            self.output.note(&format!("{verb} {done} of {total}"));
        }
    }

    fn print(&self, report: &SyncReport, folder: &LocalFolder) -> Result<(), CliError> {
        let SyncReport { plan, failures } = report;
        let mut skipped = Vec::new();
        let mut failed = Vec::new();
        for (file, reason) in &folder.skipped {
            self.output.note(&format!("skipped {file} ({reason})"));
            skipped.push(json!({ "file": file, "reason": reason }));
        }
        for (file, error) in failures {
            self.output.note(&format!("cannot sync {file} ({error})"));
            failed.push(json!({ "file": file, "error": error }));
        }
        if self.args.dry_run {
            self.output.note("dry run, nothing is changed:");
        }
        let mut text = String::new();
        let mut counts = String::new();
        for (verb, paths) in [
            ("added", &plan.add),
            ("replaced", &plan.replace),
            ("removed", &plan.remove),
        ] {
            for path in paths {
                let _ = writeln!(text, "{verb} {path}");
            }
            let _ = write!(counts, "{} {verb}, ", paths.len());
        }
        let unchanged = plan.unchanged.len();
        let _ = write!(
            text,
            "{counts}{unchanged} unchanged, {} skipped, {} failed",
            skipped.len(),
            failed.len()
        );
        let answer = json!({
            "added": plan.add, "replaced": plan.replace, "removed": plan.remove, "unchanged": unchanged,
            "skipped": skipped, "failures": failed, "dry_run": self.args.dry_run,
        });
        if !self.args.watch {
            return self.output.show(answer, |_: Value| text);
        }
        let printed = self.output.line(&answer, |_| text);
        printed.map_err(|error| CliError::Failed(format!("cannot print the result: {error}")))
    }
}

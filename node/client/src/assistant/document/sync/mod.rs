//! `troupe document sync`
//!
//! # Layout
//! - here: when a sync runs, and what it reports to the node
//! - `pass`: one comparison and its changes; `outcome`: what came of it
//! - `marks`: the documents that still differ from their files; `pictures`: those that need no upload
//! - `failed_versions`: the uploads in whose place earlier versions answer

mod failed_versions;
mod marks;
mod outcome;
mod pass;
mod pictures;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use tokio::time::{Instant, sleep};
use troupe_protocol::document::{SYNC_REPORT_INTERVAL, SyncReport, SyncTarget};

use self::outcome::SyncOutcome;
use self::pass::{SyncMemory, SyncPass};
use super::filter::{FileFilter, merge_patterns};
use super::folder::LocalFolder;
use super::upload::fails_for_all;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Interval at which `--watch` lists the folder.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which `--watch` syncs in any case, for failed uploads and for changes that others made to the collection.
const SYNC_INTERVAL: Duration = Duration::from_secs(60);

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
    /// Confirm another folder than the last time, and removals: of more than half of the documents with a path, and in
    /// subfolders that are empty. With --watch, this holds for the first sync only.
    #[arg(long, short)]
    yes: bool,
    /// Leave out what matches, as in .gitignore, and remove its documents; can be repeated.
    ///
    /// The collection remembers the patterns, and adds those of later syncs; '' forgets the earlier ones. A new collection also leaves out recycle bins
    /// and package folders, which a pattern such as '!node_modules' undoes.
    #[arg(long, value_name = "PATTERN")]
    exclude: Vec<String>,
    /// Also add text files of other kinds that match, such as '*.yaml'; can be repeated.
    ///
    /// Such files may hold credentials, so each sync must name them again.
    #[arg(long, value_name = "PATTERN")]
    include: Vec<String>,
}

pub(super) async fn run(client: &Client, args: &SyncArgs, output: Output) -> Result<ExitCode, CliError> {
    let source: PathBuf = std::path::absolute(&args.folder)
        .unwrap_or_default()
        .components()
        .collect();
    let mut mirror = FolderMirror {
        client,
        args,
        output,
        report: SyncReport {
            source: source.display().to_string(),
            is_watching: args.watch,
            ..SyncReport::default()
        },
        filter: FileFilter::new(false, &merge_patterns(&[], &args.exclude), &args.include)?,
        stored_exclude: Vec::new(),
        folder: None,
        is_source: false,
        is_first: true,
    };
    let mut memory = SyncMemory::default();
    if args.watch {
        return Err(mirror.watch(&mut memory).await);
    }
    match mirror.sync(&mut memory).await {
        Ok(outcome) => {
            outcome.print(args, output)?;
            Ok(ExitCode::from(u8::from(!outcome.failures.is_empty())))
        }
        Err(error) => {
            mirror.report_error(&error).await;
            Err(error)
        }
    }
}

/// One folder has several paths, through links and `..`.
fn is_same_folder(one: &str, other: &str) -> bool {
    let resolved = |path: &str| std::fs::canonicalize(path).ok();
    one == other || resolved(one).is_some_and(|one| Some(one) == resolved(other))
}

struct FolderMirror<'a> {
    client: &'a Client,
    args: &'a SyncArgs,
    output: Output,
    /// What all reports of this sync have in common.
    report: SyncReport,
    /// The patterns of the collection. A sync that fails before it changes anything leaves them as they are.
    stored_exclude: Vec<String>,
    filter: FileFilter,
    /// As it was last listed with this filter.
    folder: Option<LocalFolder>,
    /// Whether the collection names this folder as its source.
    is_source: bool,
    is_first: bool,
}

impl FolderMirror<'_> {
    /// Follows the folder until the key is refused or the output is closed. An error of the first sync ends it, too, unless the
    /// node is away.
    async fn watch(&mut self, memory: &mut SyncMemory) -> CliError {
        // What was printed last, so that nothing is repeated.
        let mut left_out = None;
        let mut trouble = None::<String>;
        let mut report_due = Instant::now();
        let mut synced = self.sync(memory).await;
        loop {
            match synced {
                Ok(outcome) => {
                    let now = Some((outcome.failures.clone(), outcome.skipped.clone()));
                    let is_news = outcome.plan.has_changes() || now != left_out || trouble.is_some();
                    if is_news && let Err(error) = outcome.print(self.args, self.output) {
                        return error;
                    }
                    left_out = now;
                    trouble = None;
                    self.is_first = false;
                }
                Err(error) => {
                    let now = Some(error.to_string());
                    if now != trouble || Instant::now() >= report_due {
                        self.report_error(&error).await;
                        report_due = Instant::now() + SYNC_INTERVAL;
                    }
                    let is_away = matches!(error, CliError::NoNode(_));
                    if !is_away && (self.is_first || fails_for_all(&error)) {
                        return error;
                    }
                    if now != trouble {
                        self.output.error(&error);
                        self.output.note("The sync continues when this is resolved.");
                    }
                    trouble = now;
                }
            }
            synced = match self.wait_until_due(trouble.is_some()).await {
                Ok(()) => self.sync(memory).await,
                Err(error) => Err(error),
            };
        }
    }

    /// Polls the folder until it has changed and come to rest: a program that saves a file may delete it for a moment.
    async fn wait_until_due(&mut self, mut is_due: bool) -> Result<(), CliError> {
        let until = Instant::now() + SYNC_INTERVAL;
        let Some(folder) = &mut self.folder else {
            sleep(POLL_INTERVAL).await;
            return Ok(());
        };
        let synced_paths: BTreeSet<String> = folder.files.keys().cloned().collect();
        loop {
            sleep(POLL_INTERVAL).await;
            let now = LocalFolder::read(&self.args.folder, &self.filter)?;
            let is_at_rest = now == *folder;
            // A folder that is being emptied or refilled lacks files of the last sync, and its paths change.
            let is_lacking = synced_paths.iter().any(|path| !now.files.contains_key(path));
            let is_incomplete = is_lacking && folder.files.keys().ne(now.files.keys());
            *folder = now;
            if (is_due && is_at_rest) || (Instant::now() >= until && !is_incomplete) {
                return Ok(());
            }
            is_due |= !is_at_rest;
        }
    }

    async fn sync(&mut self, memory: &mut SyncMemory) -> Result<SyncOutcome, CliError> {
        // A reader is refused here, before any advice that only a writer can follow.
        let query = [("write", true.to_string())];
        let target = self
            .client
            .get(&["collections", &self.args.collection, "sync"], &query)
            .await?;
        let target: SyncTarget =
            serde_json::from_value(target).map_err(|error| CliError::unknown_format(&error))?;
        self.is_source = target
            .report
            .as_ref()
            .is_some_and(|last| is_same_folder(&last.source, &self.report.source));
        self.report.awaits_confirmation = target
            .report
            .as_ref()
            .is_some_and(|last| last.awaits_confirmation);
        self.follow_patterns(&target)?;
        let folder = match self.folder.clone() {
            Some(folder) => folder,
            None => LocalFolder::read(&self.args.folder, &self.filter)?,
        };
        self.folder = Some(folder.clone());
        let pass = SyncPass::plan(self, &folder, &target, memory).await?;
        if self.args.dry_run {
            return pass.run().await;
        }
        // Reported first, so that a sync that is killed leaves no collection that looks complete.
        let unfinished = pass.planned().to_report(SyncReport {
            is_unfinished: true,
            ..self.report.clone()
        });
        if pass.planned().plan.has_changes() && target.takes_reports {
            self.send(&unfinished).await?;
        }
        let outcome = tokio::select! {
            outcome = pass.run() => outcome,
            error = self.repeat(&unfinished), if target.takes_reports => Err(error),
        };
        self.report.awaits_confirmation = unfinished.awaits_confirmation;
        self.is_source = target.takes_reports;
        self.stored_exclude.clone_from(&self.report.exclude);
        let outcome = outcome?;
        self.send(&outcome.to_report(self.report.clone())).await?;
        Ok(outcome)
    }

    /// The options count for the first sync. Later ones follow the collection, so that two syncs do not undo each other's work.
    fn follow_patterns(&mut self, target: &SyncTarget) -> Result<(), CliError> {
        let has_default_excludes = target
            .report
            .as_ref()
            .map_or(target.is_new && target.takes_reports, |last| {
                last.has_default_excludes
            });
        if let Some(last) = &target.report {
            self.stored_exclude.clone_from(&last.exclude);
        }
        let exclude = if self.is_first {
            merge_patterns(&self.stored_exclude, &self.args.exclude)
        } else {
            self.stored_exclude.clone()
        };
        if exclude != self.report.exclude || has_default_excludes != self.report.has_default_excludes {
            self.filter = FileFilter::new(has_default_excludes, &exclude, &self.args.include)?;
            self.folder = None;
            self.report.exclude = exclude;
            self.report.has_default_excludes = has_default_excludes;
        }
        Ok(())
    }

    async fn send(&self, report: &SyncReport) -> Result<(), CliError> {
        self.client
            .put(&["collections", &self.args.collection, "sync"], report)
            .await
            .map(drop)
    }

    /// Shows the node that a long sync is still at work.
    async fn repeat(&self, report: &SyncReport) -> CliError {
        loop {
            sleep(SYNC_REPORT_INTERVAL).await;
            if let Err(error) = self.send(report).await
                && fails_for_all(&error)
            {
                return error;
            }
        }
    }

    /// The failure of another folder's sync says nothing about the collection, which still follows its own.
    async fn report_error(&self, error: &CliError) {
        if self.args.dry_run || !self.is_source {
            return;
        }
        let report = SyncReport {
            error: Some(error.to_string()),
            exclude: self.stored_exclude.clone(),
            ..self.report.clone()
        };
        // The person sees the error itself, and the node notices missing reports.
        let _ = self.send(&report).await;
    }
}

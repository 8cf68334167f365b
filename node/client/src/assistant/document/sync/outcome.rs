//! What came of a sync, for the terminal and for the node.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use serde_json::{Value, json};
use troupe_protocol::document::{SyncFailure, SyncReport};
use troupe_protocol::text::shortened;

use super::SyncArgs;
use super::marks::DifferingDocuments;
use super::pictures::PicturesWithoutText;
use crate::assistant::document::comparison::FileFailures;
use crate::assistant::document::plan::SyncPlan;
use crate::error::CliError;
use crate::output::Output;

/// Failures that the collection lists, and the length of each path and reason.
const REPORTED_FAILURES_MAX: usize = 20;
const REPORTED_CHARS_MAX: usize = 300;
/// Files that are printed for one reason.
const PRINTED_FILES_MAX: usize = 10;

pub(super) struct SyncOutcome {
    /// Without the steps that have failed.
    pub plan: SyncPlan,
    pub failures: FileFailures,
    /// The failures in whose place no former content answers, and which a further sync would not mend.
    pub unreadable: BTreeSet<String>,
    pub skipped: BTreeMap<String, String>,
    pub awaits_confirmation: bool,
    pub differing: DifferingDocuments,
    pub pictures: PicturesWithoutText,
}

impl SyncOutcome {
    pub fn drop_failed_steps(&mut self) {
        self.plan.drop_steps(&self.failures);
    }

    pub fn to_report(&self, mut report: SyncReport) -> SyncReport {
        report.awaits_confirmation = self.awaits_confirmation;
        report.failed = self.failures.len();
        report.unreadable = self.unreadable.len();
        report.stale_documents = Some(self.differing.stale(&self.failures, report.is_unfinished));
        report.pictures_without_text = self.pictures.to_report();
        let mut failures = Vec::from_iter(&self.failures);
        failures.sort_by_key(|(path, _)| self.unreadable.contains(*path));
        for (file, error) in failures.into_iter().take(REPORTED_FAILURES_MAX) {
            report.failures.push(SyncFailure {
                file: shortened(file, REPORTED_CHARS_MAX),
                error: shortened(error, REPORTED_CHARS_MAX),
            });
        }
        report
    }

    pub fn print(&self, args: &SyncArgs, output: Output) -> Result<(), CliError> {
        for (file, reason) in &self.skipped {
            output.note(&format!("skipped {file} ({reason})"));
        }
        let mut by_reason: BTreeMap<&String, Vec<&String>> = BTreeMap::new();
        for (file, error) in &self.failures {
            by_reason.entry(error).or_default().push(file);
        }
        for (error, files) in by_reason {
            for file in files.iter().take(PRINTED_FILES_MAX) {
                output.note(&format!("cannot sync {file} ({error})"));
            }
            if files.len() > PRINTED_FILES_MAX {
                output.note(&format!(
                    "and {} more for this reason; --json lists all",
                    files.len() - PRINTED_FILES_MAX
                ));
            }
        }
        if args.dry_run {
            output.note("dry run, nothing is changed:");
        }
        let answer = self.to_json(args.dry_run);
        if !args.watch {
            return output.show(answer, |_: Value| self.describe());
        }
        output
            .line(&answer, |_| self.describe())
            .map_err(|error| CliError::Failed(format!("cannot print the result: {error}")))
    }

    fn describe(&self) -> String {
        let plan = &self.plan;
        let mut text = String::new();
        let mut counts = String::new();
        for (path, former) in &plan.moves {
            let _ = writeln!(text, "moved {former} to {path}");
        }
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
        let _ = write!(
            text,
            "{counts}{} unchanged, {} skipped, {} failed",
            plan.unchanged.len(),
            self.skipped.len(),
            self.failures.len()
        );
        if !plan.moves.is_empty() {
            let _ = write!(text, ", {} moved", plan.moves.len());
        }
        text
    }

    fn to_json(&self, is_dry_run: bool) -> Value {
        let plan = &self.plan;
        let skipped: Value = self
            .skipped
            .iter()
            .map(|(file, reason)| json!({ "file": file, "reason": reason }))
            .collect();
        let failures: Value = self
            .failures
            .iter()
            .map(|(file, error)| json!({ "file": file, "error": error }))
            .collect();
        let mut answer = json!({
            "added": plan.add, "replaced": plan.replace, "removed": plan.remove, "unchanged": plan.unchanged.len(),
            "skipped": skipped, "failures": failures, "dry_run": is_dry_run,
        });
        if !plan.moves.is_empty() {
            answer["moved"] = plan
                .moves
                .iter()
                .map(|(path, former)| json!({ "from": former, "to": path }))
                .collect();
        }
        answer
    }
}

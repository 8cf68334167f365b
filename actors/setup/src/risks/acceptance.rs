//! The risks that `--accept` and the table `[accept]` let pass.

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::setup::{RiskKind, SetupReport, SetupRisk};

use crate::files::FileFault;

/// An entry in a file stays, so it cannot accept a whole kind.
pub fn check(in_files: &BTreeMap<String, String>) -> Result<(), FileFault> {
    for (accepted, reason) in in_files {
        let (kind, name) = accepted.split_once(':').unwrap_or_default();
        if kind.parse::<RiskKind>().is_err() || name.is_empty() || reason.trim().is_empty() {
            let text = "write \"KIND:NAME\" = \"REASON\", where KIND is opens, unprotects, stops or destroys";
            return Err(FileFault::at(&["accept", accepted], text));
        }
    }
    Ok(())
}

/// Adds the acceptances that are missing to the report, and a note on each entry of the files.
pub fn apply(report: &mut SetupReport, options: &[String], in_files: &BTreeMap<String, String>) {
    let risks = report
        .risks
        .iter()
        .filter(|risk| !options.contains(&risk.kind.to_string()));
    let mut needed: BTreeSet<String> = risks.map(SetupRisk::acceptance).collect();
    for (accepted, reason) in in_files {
        report.notes.push(if needed.remove(accepted) {
            format!("the files accept {accepted}: {reason}")
        } else {
            format!(
                "this plan does not need {accepted} in [accept]; remove it, or it also accepts later risks"
            )
        });
    }
    needed.retain(|value| !options.contains(value));
    report.unaccepted = Vec::from_iter(needed);
}

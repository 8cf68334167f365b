//! The changes of an identity provider that this node has not applied. Providers show no such failure to Troupe's administrators, and
//! many do not repeat the request.
//!
//! State: cached.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::text::shortened;

const SHOWN_FOR: Duration = Duration::from_secs(24 * 3600);
const REPORTS_MAX: usize = 100;
const NAMED_MAX: usize = 3;
const TEXT_CHARS_MAX: usize = 300;

/// The latest first.
#[derive(Default)]
pub struct ScimReports(Mutex<VecDeque<(Instant, String)>>);

impl ScimReports {
    pub fn add(&self, text: &str) {
        let text = shortened(text, TEXT_CHARS_MAX);
        let mut reports = self.0.lock();
        reports.retain(|(_, known)| *known != text);
        reports.push_front((Instant::now(), text));
        reports.truncate(REPORTS_MAX);
    }

    pub fn warning(&self) -> Option<Warning> {
        let mut reports = self.0.lock();
        reports.retain(|(at, _)| at.elapsed() < SHOWN_FOR);
        if reports.is_empty() {
            return None;
        }
        let mut named: Vec<String> = reports
            .iter()
            .take(NAMED_MAX)
            .map(|(_, text)| text.clone())
            .collect();
        if reports.len() > NAMED_MAX {
            named.push(format!("And {} more", reports.len() - NAMED_MAX));
        }
        let title = "Changes of the identity provider were not applied";
        let advice = "correct them at the provider, and provision again. This warning ends after a day";
        let warning = Warning::new(
            WarningCode::ScimNotApplied,
            WarningScope::Setup,
            title,
            named.join(". "),
        );
        Some(warning.with_remedy(Remedy::manual("Check the provider", advice)))
    }
}

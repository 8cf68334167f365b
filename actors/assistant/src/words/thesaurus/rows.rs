//! Phrases for the states of rows, and verbs for what tables record.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::{RECORDS, STATES, WORK, lines};
use crate::words::analysis;

/// The search terms of all members of a word's groups.
static RECORDED: LazyLock<HashMap<&'static str, Vec<String>>> = LazyLock::new(|| {
    let mut recorded: HashMap<&'static str, Vec<String>> = HashMap::new();
    for members in lines(RECORDS) {
        let terms: Vec<String> = members
            .iter()
            .flat_map(|member| analysis::terms(member))
            .collect();
        for member in members {
            recorded.entry(member).or_default().extend(terms.iter().cloned());
        }
    }
    recorded
});

/// The search terms for work of each kind, by those of its verbs.
static WORK_OF_VERBS: LazyLock<HashMap<String, Vec<String>>> = LazyLock::new(|| {
    let mut work: HashMap<String, Vec<String>> = HashMap::new();
    for (verbs, nouns) in WORK.lines().filter_map(|line| line.split_once(" -> ")) {
        let verbs = analysis::terms(verbs);
        let terms: Vec<String> = verbs.iter().cloned().chain(analysis::terms(nouns)).collect();
        for verb in verbs {
            work.entry(verb).or_default().extend(terms.iter().cloned());
        }
    }
    work
});

/// The search terms for the names of tables and columns about the work of a verb: those of "repairs" for "fix". The verb is a search term, too.
pub fn work(verb: &str) -> &'static [String] {
    WORK_OF_VERBS.get(verb).map(Vec::as_slice).unwrap_or_default()
}

/// The search terms for the names of tables whose rows record a verb: those of "donations" for "gave". The word is in lower case.
pub fn records(word: &str) -> &'static [String] {
    RECORDED.get(word).map(Vec::as_slice).unwrap_or_default()
}

/// Other phrases for a state in lower case: "looking for a home" for "available".
pub fn state_phrases(state: &str) -> Vec<&'static str> {
    let groups = lines(STATES).filter(|members| members.contains(&state));
    groups.flatten().filter(|member| *member != state).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verbs_lead_to_the_tables_that_record_them() {
        let is_recorded = |verb: &str, table: &str| {
            let names = analysis::terms(table);
            records(verb).iter().any(|term| names.contains(term))
        };
        assert!(is_recorded("gave", "donations") && is_recorded("works", "shifts"));
        assert!(is_recorded("ordered", "customer_orders") && is_recorded("borrowed", "loans"));
        assert!(!is_recorded("gave", "shifts") && records("harbour").is_empty());
    }

    #[test]
    fn work_leads_to_the_tables_that_list_it() {
        let is_listed = |verb: &str, table: &str| {
            let (verbs, names) = (analysis::terms(verb), analysis::terms(table));
            let mut alike = verbs.iter().flat_map(|verb| work(verb));
            alike.any(|term| names.contains(term))
        };
        assert!(is_listed("fixing", "repairs") && is_listed("paying", "open_invoices"));
        assert!(is_listed("delivered", "orders") && !is_listed("fixing", "orders"));
        // "What do we need to order?" is about no delivery.
        assert!(work("order").is_empty());
    }

    #[test]
    fn states_have_phrases_of_their_own() {
        assert!(state_phrases("available").contains(&"looking for a home"));
        assert!(
            ["adopted", "reserved", "sold"]
                .map(state_phrases)
                .iter()
                .all(|said| said.contains(&"taken"))
        );
        // A reserved animal is not adopted yet.
        assert!(!state_phrases("reserved").contains(&"adopted") && state_phrases("blue").is_empty());
    }
}

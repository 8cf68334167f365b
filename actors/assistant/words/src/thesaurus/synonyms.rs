//! Single words that may stand for each other without a look at the text that has them.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::{GENERAL, NOTES, RELATED, VERBS, lines};
use crate::analysis;

static SYNONYMS: LazyLock<HashMap<String, Vec<String>>> = LazyLock::new(|| {
    let mut synonyms: HashMap<String, Vec<String>> = HashMap::new();
    for terms in [GENERAL, RELATED].into_iter().flat_map(groups) {
        for term in &terms {
            let known = synonyms.entry(term.clone()).or_default();
            let new: Vec<String> = terms
                .iter()
                .filter(|other| *other != term && !known.contains(other))
                .cloned()
                .collect();
            known.extend(new);
        }
    }
    synonyms
});

/// The groups of each term.
static IN_NOTES: LazyLock<HashMap<String, Vec<usize>>> = LazyLock::new(|| {
    let mut groups_of: HashMap<String, Vec<usize>> = HashMap::new();
    for (group, terms) in [GENERAL, NOTES, VERBS].into_iter().flat_map(groups).enumerate() {
        for term in terms {
            groups_of.entry(term).or_default().push(group);
        }
    }
    groups_of
});

/// The group of each form of an irregular verb.
static FORMS: LazyLock<HashMap<String, usize>> = LazyLock::new(|| {
    let mut group_of = HashMap::new();
    for (group, terms) in groups(VERBS).enumerate() {
        group_of.extend(terms.into_iter().map(|term| (term, group)));
    }
    group_of
});

/// The search terms of a file's groups. Phrases are left out: their words mean less than the whole.
fn groups(file: &'static str) -> impl Iterator<Item = Vec<String>> {
    lines(file).map(|members| {
        let mut terms: Vec<String> = Vec::new();
        for member in members.into_iter().filter(|member| !member.contains([' ', '-'])) {
            terms.extend(analysis::terms(member).into_iter().take(1));
        }
        terms.sort_unstable();
        terms.dedup();
        terms
    })
}

/// Other search terms for what a search term says.
pub fn synonyms(term: &str) -> &'static [String] {
    SYNONYMS.get(term).map(Vec::as_slice).unwrap_or_default()
}

/// Whether two search terms may mean the same in people's notes and questions about these: "people" and "guests".
pub fn are_alike_in_notes(term: &str, other: &str) -> bool {
    let groups = |term: &str| IN_NOTES.get(term).map(Vec::as_slice).unwrap_or_default();
    groups(term).iter().any(|group| groups(other).contains(group))
}

/// Whether two search terms are forms of one irregular verb: "sweep" and "swept".
pub fn are_forms(term: &str, other: &str) -> bool {
    let group = FORMS.get(term);
    group.is_some() && group == FORMS.get(other)
}

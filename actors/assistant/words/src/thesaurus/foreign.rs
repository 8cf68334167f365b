//! What German and French documents call an English word. Pure.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::{FOREIGN, lines};
use crate::analysis;

/// By the search terms of the English words.
static WORDS: LazyLock<HashMap<String, Vec<&'static str>>> = LazyLock::new(|| {
    let mut words = HashMap::new();
    for group in lines(FOREIGN) {
        if let Some((english, foreign)) = group.split_first() {
            let terms = analysis::terms(english).into_iter();
            words.extend(terms.map(|term| (term, foreign.to_vec())));
        }
    }
    words
});

/// The German and French words for an English search term, in lower case.
pub fn foreign(term: &str) -> &'static [&'static str] {
    WORDS.get(term).map(Vec::as_slice).unwrap_or_default()
}

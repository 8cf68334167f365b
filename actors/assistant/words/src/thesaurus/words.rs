//! The words of the thesaurus. A word that is among them is no typing error.

use std::collections::HashSet;
use std::sync::LazyLock;

use super::{GENERAL, NOTES, RELATED, TRADES, VERBS, lines};
use crate::analysis;

/// Their stems.
static WORDS: LazyLock<HashSet<String>> = LazyLock::new(|| {
    let files = [GENERAL, RELATED, NOTES, VERBS];
    let files = files.into_iter().chain(TRADES);
    let members = files.flat_map(|file| lines(file).flatten());
    let stems = members.flat_map(analysis::stems);
    stems.map(|(_, stem)| stem).collect()
});

/// Whether the thesaurus has a word in any form: "fixes" for "fix".
pub fn knows(word: &str) -> bool {
    let stems = analysis::stems(word);
    !stems.is_empty() && stems.iter().all(|(_, stem)| WORDS.contains(stem))
}

#[cfg(test)]
mod tests {
    use super::knows;

    #[test]
    fn correct_words_are_known() {
        assert!(knows("password") && knows("holidays") && knows("birthday") && knows("fixes"));
        assert!(!knows("pasword") && !knows("birtday"));
    }
}

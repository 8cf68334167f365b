//! Whether a request asks to delete, cancel, clear or overwrite something. A tool that does so is chosen for no other request.

use std::collections::HashSet;
use std::sync::LazyLock;

use crate::english::{phrases, request};
use troupe_assistant::words::analysis;

/// Verbs that ask for it.
const VERBS: &str = "abort cancel clean clear close delete destroy discard dismiss drop eliminate empty erase kill overwrite prune purge \
                     remove replace reset revert revoke rid rm scrap stop terminate trash truncate undo uninstall unsubscribe wipe \
                     withdraw";
/// Verbs that ask for it together with one of [`PARTICLES`]: "take milk off the list".
const PARTED_VERBS: &[&str] = &["call", "cross", "scratch", "strike", "take", "throw"];
const PARTICLES: &[&str] = &["away", "off", "out"];
/// Parts of such verbs in other languages.
const OTHER_LANGUAGES: &[&str] = &[
    "lösch",
    "loesch",
    "entfern",
    "stornier",
    "absag",
    "supprim",
    "effac",
    "annul",
    "elimin",
    "borra",
    "borre",
    "rimuov",
    "apag",
    "verwijder",
    "usuń",
    "удал",
    "отмен",
    "删",
    "取消",
    "削除",
    "삭제",
    "취소",
];
/// What follows these verbs is written down or sent, whatever it says: "remind me to cancel the subscription".
const WRITING_VERBS: &[&str] = &[
    "add", "append", "book", "create", "draft", "email", "insert", "jot", "log", "mail", "make", "message",
    "note", "post", "put", "record", "register", "remember", "remind", "save", "schedule", "send", "store",
    "tell", "text", "write",
];

static TERMS: LazyLock<HashSet<String>> = LazyLock::new(|| analysis::terms(VERBS).into_iter().collect());

/// Whether a request asks to delete, cancel, clear or overwrite something.
pub fn is_wished(text: &str) -> bool {
    let core = request::core(text);
    let words = phrases::words(core);
    let Some(first) = words.first().map(|word| word.text.as_str()) else {
        return false;
    };
    if request::creates(core) || WRITING_VERBS.contains(&first) {
        return false;
    }
    let is_foreign_verb = |word: &phrases::Word| OTHER_LANGUAGES.iter().any(|part| word.text.contains(part));
    first == "forget"
        || takes_off(core)
        || analysis::terms(core).iter().any(|term| TERMS.contains(term))
        || words.iter().any(is_foreign_verb)
}

/// Whether a text begins with such a verb that has a particle: "take milk off the list".
pub fn takes_off(text: &str) -> bool {
    let words = phrases::words(text);
    let has = |word: &phrases::Word, list: &[&str]| list.contains(&word.text.as_str());
    words.first().is_some_and(|first| has(first, PARTED_VERBS))
        && words.iter().any(|word| has(word, PARTICLES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_verb_of_the_request_asks_for_removal() {
        for text in [
            "delete the note wifi",
            "please cancel the dentist appointment",
            "can you clear my to-do list?",
            "take milk off the shopping list",
            "get rid of the old branch",
            "the wifi note can be removed",
            "Lösche die Notiz wifi",
            "删除笔记",
        ] {
            assert!(is_wished(text), "{text}");
        }
        for text in [
            "note: wifi",
            "new note buy stamps",
            "task: call the bank",
            "todo: cancel the gym",
            "make a note that the printer code is 4471",
            "remind me to cancel the subscription",
            "create a branch remove-logging",
            "which notes do I have?",
            "don't forget the milk",
            "",
        ] {
            assert!(!is_wished(text), "{text}");
        }
    }
}

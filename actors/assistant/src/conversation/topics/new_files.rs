//! New text files in a folder that a message names: "make a file called gifts.txt in the household folder with: perfume for Mum".

use std::sync::LazyLock;

use regex::Regex;
use serde_json::json;

use super::abilities::{self, Ability, CONTENT, PATH, Toolbox};
use super::question::Question;
use super::shown::{Shown, is_file, joined};
use super::{additions, files, paths, steps};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use troupe_models::pattern::constant;

static ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:add|create|make|save|write)(?: me)? (?:a|another|the)(?: new)?(?: text)? (?:document|file|list|memo|note)(?: (?:as|called|named))? ["'`]?([\w.-]*\w\.[a-z][a-z0-9]{0,7})["'`]? (?:in|inside|into|to) (?:(?:my|our|the) )?["'`]?([\w][\w -]*?)["'`]?(?: (?:directory|folder))?(?:,? (?:containing|saying|that (?:reads|says)|with(?: the (?:content|text|words?))?):?|:) (.+)$"#,
    )
});

/// Whether a message may ask for a new file in a folder.
pub(super) fn is_wished(question: &Question<'_>) -> bool {
    ASKED.is_match(question.text)
}

/// The call that writes the file; nothing if there is no such folder.
pub(super) async fn answer(
    question: &Question<'_>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let found = ASKED.captures(question.text)?;
    let (file, folder) = (found.get(1)?.as_str(), found.get(2)?.as_str());
    let text = found.get(3)?.as_str().trim_matches(additions::QUOTES);
    for write in toolbox.all(Ability::WriteFile) {
        let folder = paths::listed(folder, &write, shown, toolbox, lookup).await;
        let Some(folder) = folder.filter(|folder| !is_file(folder)) else {
            continue;
        };
        let values = [(PATH, json!(joined(&folder, file))), (CONTENT, json!(text))];
        let arguments = abilities::arguments(&write, &values)?;
        return Some(steps::changes(
            vec![(write, arguments)],
            files::SUBJECT,
            &lookup.around,
        ));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_its_folder_and_its_text() {
        for (message, parts) in [
            (
                "make a new file called seeds.txt in garden with: beans for May",
                Some(["seeds.txt", "garden", "beans for May"]),
            ),
            (
                "write a note seeds.txt in the garden folder that says beans for May",
                Some(["seeds.txt", "garden", "beans for May"]),
            ),
            ("create a file seeds.txt with beans in May", None),
            ("make a folder garden", None),
        ] {
            let found = ASKED.captures(message);
            let found = found.map(|found| [1, 2, 3].map(|group| found[group].to_owned()));
            assert_eq!(found, parts.map(|parts| parts.map(str::to_owned)), "{message}");
        }
    }
}

//! Git repositories: "what were the last changes?", "do I have uncommitted changes?", "what changed between main and dark-mode?"

use std::borrow::Cow;
use std::sync::LazyLock;

use jiff::Zoned;
use regex::{Captures, Regex};
use serde_json::{Value, json};

use super::abilities::{
    self, Ability, BRANCH, BRANCH_TYPE, COUNT, FILES, MESSAGE, REVISION, TARGET, Toolbox,
};
use super::history::{self, Wanted};
use super::question::Question;
use super::shown::{Shown, is_file};
use super::{commits, committing, repository_names, steps, working_directories};
use crate::conversation::ahead::Lookup;
use crate::conversation::parts::Surroundings;
use crate::conversation::state::Routed;
use crate::router::index::document::ToolDocument;
use crate::router::planner::Arguments;
use crate::router::planner::rules::moment;
use troupe_models::pattern::constant;

pub(super) const SUBJECT: &str = "a repository";

static LAST_COMMIT: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:what (?:is|was)|what['’]s|who (?:did|made|wrote)|show(?: me)?|when was) (?:my|our|the) (?:last|latest|most recent|newest) (?:commit\b|change(?: (?:in|of|on|to) (?:my |our |the )?(?:code|homepage|project|repo|repository|site|website))?$)|when (?:did (?:i|we) last (?:change|edit|touch|update)|was) (?:my |our |the )?(?:code|homepage|project|repo|repository|site|website)(?: last)?(?: (?:changed|edited|touched|updated))?(?: last)?$|what did (?:i|we) (?:last )?(?:change|commit|do|edit|update)(?: last)? (?:in|on|to) (?:my |our |the )?(?:code|homepage|project|repo|repository|site|website)(?: last)?$|who (?:last )?(?:changed|edited|touched|updated|worked on) (?:my |our |the )?(?:code|homepage|project|repo|repository|site|website)(?: last)?$)",
    )
});
/// "what changed in the last commit"
static LAST_DIFFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:what (?:(?:has |was )?changed|did (?:i|we) change) in (?:my|our|the) (?:last|latest|most recent|newest) commit|what did (?:my|our|the) (?:last|latest|most recent|newest) commit change)$",
    )
});
static LAST_CHANGES: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:what (?:are|were)|list|show(?: me)?) the (?:last|latest|most recent|newest|recent) (?:changes|commits)(?: made)?(?: (?:for|in|of|on|to) (?:my|our|the|this) (?:code|homepage|project|repo|repository|site|website))?$",
    )
});
/// "which branch am I on"
static CURRENT_BRANCH: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:(?:on|in) )?(?:what|which) branch (?:am i|are we|is (?:active|checked out|current|it))(?: (?:currently|now|right now))?(?: (?:in|on))?|what(?:['’]s| is) (?:my|our|the) (?:active|current) branch)(?: (?:currently|now|right now))?$",
    )
});
static UNCOMMITTED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\buncommitted\b|\b(?:did|has|have)(?:n['’]?t| not) (?:(?:i|we|yet) )*commit(?:ted)?\b|\b(?:aren['’]?t|isn['’]?t|not) (?:yet )?committed\b|^what(?: has|['’]s)? changed in (?:my |our |the |this )?(?:git )?(?:repo|repository)$|\b(?:anything|something) (?:left )?to commit\b|\b(?:forget|forgot|forgotten) to commit\b",
    )
});
/// "stage index.html"
static STAGE: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)^(?:git )?stage (.+)$"));
/// "stage *all my changes*"
static EVERYTHING: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:all|everything|it(?: all)?|them(?: all)?|(?:all )?(?:of )?(?:(?:my|our|the|these|those) )?(?:changes|files)|all of (?:it|them))$",
    )
});
/// "commit my changes with the message 'Add a map'"
static COMMIT: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^commit(?: (?:everything|it|that|them|this|(?:all )?(?:(?:my|our|the|these|those) )?(?:changes?|edits|work)))?(?:(?: (?:as|saying|with)\b|,? message\b|:).*)?$",
    )
});
/// "show me the changes", after a status
static CHANGES: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:show(?: me)? (?:my|the|these|those) (?:changes|diff|differences)|what (?:exactly (?:has )?changed|(?:has )?changed exactly|are the changes))$",
    )
});
/// "who made the last one", after a log
static LAST_ONE: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)^(?:who (?:did|made|wrote)|when was) the (?:last|latest|newest|most recent) one$")
});
/// "what's new on the website lately"
static NEWS: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:are there |is there )?any(?:thing)? (?:changes|new|new changes|recent changes)|what(?:['’]s| has| is| was)?(?: been)? (?:changed|changing|new)(?: (?:lately|recently))?) (?:for|in|on|to|with) (?:my |our |the |this )?(?:code|homepage|project|repo|repository|site|website)(?: (?:lately|recently))?$",
    )
});
/// "the choir website"
static SITE_NAME: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(my|our|the|this) ((?:[\p{L}'’-]+ ){1,2})(code|homepage|project|repo|repository|site|website)\b",
    )
});
/// "who changed the title *on the website*": a project may also be no repository.
static NAMES_SITE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:from|in|on|to) (?:(?:my|our|the|this) )?(?:code|homepage|repo|repository|site|website)\b",
    )
});
/// "who added the map *to the website*", "who changed the prices *on the website* last"
static ON_SITE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i) (?:from|in|of|on|to) (?:my |our |the |this )?(?:code|homepage|project|repo|repository|site|website)( (?:last|(?:last )?(?:added|changed|edited|removed|updated)(?: last)?))?$",
    )
});
static BETWEEN: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:what(?: has|['’]s)? changed|(?:what(?: are| is|['’]s)|show(?: me)?) the (?:changes|diff|differences?)) between|(?:compare|diff)(?: the)? branch(?:es)?) ([\w./-]+) (?:and|to|with) ([\w./-]+)$",
    )
});
/// "switch to develop"
static SWITCH: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:git )?(?:check ?out|(?:change|go|switch)(?: back)? to)(?: the)?(?: branch)? ([\w./-]+)(?: branch)?$",
    )
});
/// "diff against develop"
static AGAINST: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:git |show(?: me)?(?: the)? )?diff (?:against|to|vs|with)(?: the)?(?: branch)? ([\w./-]+)(?: branch)?$",
    )
});
static BRANCHES: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:what|which) branches (?:are there|do (?:i|we) have|exist)|is there a branch (?:called|named) \S+|(?:list|show)(?: me)?(?: all)?(?: (?:my|our|the))? branches)(?: (?:in|of) .+)?$",
    )
});

/// "who changed the prices *and when*": a commit has both.
static AND_WHEN: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i),? and (?:how|what for|when|who|why)$"));

/// Whether a message asks for a commit. Its files may have to be staged first, which no single tool does.
pub(super) fn asks_for_commit(question: &Question<'_>) -> bool {
    COMMIT.is_match(&working_directories::without(question.text))
}

/// What a message about a repository leads to; nothing if it is about something else.
pub(super) async fn answer(
    question: &Question<'_>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let (text, around) = (question.text, lookup.around);
    let placeless = working_directories::without(text);
    let named = repository_names::as_noun(&placeless, toolbox, &around);
    let asked = &*without_name(&named);
    let asked = AND_WHEN.find(asked).map_or(asked, |end| &asked[..end.start()]);
    let filled = |ability: Ability, values: &[(&[&str], Value)]| {
        let tool = toolbox.first(ability)?;
        steps::filled(&tool, known(&tool, values), text, SUBJECT, &around)
    };
    if LAST_DIFFERENCE.is_match(asked) {
        return filled(Ability::ShowCommit, &[(REVISION, json!("HEAD"))]);
    }
    if LAST_COMMIT.is_match(asked) || (shown.commit.is_some() && LAST_ONE.is_match(text)) {
        return filled(Ability::ListCommits, &[(COUNT, json!(1))]);
    }
    if let Some(found) = commits::answer(asked, toolbox, lookup).await {
        return Some(found);
    }
    if let Some(wanted) = Wanted::read(&ON_SITE.replace(asked, "$1")) {
        return match filled(Ability::ListCommits, &[(COUNT, json!(history::COMMITS_MAX))])? {
            Routed::Calls(calls) => history::answer(&wanted, &calls, toolbox, lookup).await,
            // Only a repository knows who changed a file or a website. "Who made the soup" may be in a note, and a file server knows when.
            routed => {
                let is_for_file = matches!(wanted, Wanted::File(_)) && history::asks_who(text);
                (is_for_file || NAMES_SITE.is_match(asked)).then_some(routed)
            }
        };
    }
    if LAST_CHANGES.is_match(asked) {
        return filled(Ability::ListCommits, &[]);
    }
    if UNCOMMITTED.is_match(asked) || CURRENT_BRANCH.is_match(text) {
        return filled(Ability::ShowStatus, &[]);
    }
    if NEWS.is_match(asked) {
        return filled(Ability::ListCommits, &[]);
    }
    if let Some(files) = staged_files(text) {
        return filled(Ability::StageFiles, &[(FILES, files)]);
    }
    if COMMIT.is_match(&placeless) {
        return match filled(Ability::ShowStatus, &[])? {
            Routed::Calls(calls) => committing::answer(&placeless, &calls, toolbox, lookup).await,
            // The status tells what to stage once the repository is known.
            _ => {
                let message = committing::message(&placeless)?;
                filled(Ability::CommitChanges, &[(MESSAGE, json!(message))])
            }
        };
    }
    if CHANGES.is_match(text)
        && shown.commit.is_none()
        && let Some(server) = &shown.server
        && let Some(compare) = toolbox.at(server, Ability::CompareUnstaged)
    {
        return steps::filled(&compare, Arguments::new(), text, SUBJECT, &around);
    }
    if BRANCHES.is_match(text) {
        return filled(Ability::ListBranches, &[(BRANCH_TYPE, json!("local"))]);
    }
    if let Some(found) = SWITCH.captures(text) {
        let branches = branches(text, toolbox, lookup).await?;
        let branch = branches.iter().find(|branch| **branch == found[1])?;
        return filled(Ability::SwitchBranch, &[(BRANCH, json!(branch))]);
    }
    if let Some(found) = AGAINST.captures(text).filter(|found| !is_file(&found[1])) {
        return filled(Ability::Compare, &[(TARGET, json!(&found[1]))]);
    }
    let compared = BETWEEN.captures(text)?;
    // "Between Monday and Friday" and "between a.txt and b.txt" name no branches.
    let is_text_file = |name: &str| {
        let ending = name.rsplit_once('.').map(|(_, ending)| ending);
        ending.is_some_and(|ending| ending.starts_with(char::is_alphabetic))
    };
    let has_dates = !moment::moments(text, &Zoned::now()).is_empty();
    if has_dates || is_text_file(&compared[1]) || is_text_file(&compared[2]) {
        return None;
    }
    // "Between coffee and tea" names no branches either.
    if let Some(known) = branches(text, toolbox, lookup).await
        && !known
            .iter()
            .any(|branch| branch.contains(&compared[1]) || branch.contains(&compared[2]))
    {
        return None;
    }
    filled(
        Ability::Compare,
        &[(TARGET, json!(other_branch(&compared[1], &compared[2])))],
    )
}

/// The names of all branches; nothing if the repository is not known, or its server lists branches in another form than git.
async fn branches(message: &str, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Option<Vec<String>> {
    let list = toolbox.first(Ability::ListBranches)?;
    let all = known(&list, &[(BRANCH_TYPE, json!("all"))]);
    let Routed::Calls(calls) = steps::filled(&list, all, message, SUBJECT, &lookup.around)? else {
        return None;
    };
    let listed = lookup
        .text(&list, calls.first()?.route.arguments.as_object()?)
        .await?;
    let names = listed
        .lines()
        .map(|line| line.trim_start_matches(['*', ' ']).trim().to_owned());
    listed.contains("* ").then(|| names.collect())
}

/// The question without the name of a website or a project: "the choir website" is the repository that the server has.
fn without_name(text: &str) -> Cow<'_, str> {
    /// "The changes in project" names none.
    const NO_NAMES: [&str; 12] = [
        "and", "change", "changes", "commit", "commits", "for", "in", "last", "of", "on", "other", "to",
    ];
    SITE_NAME.replace_all(text, |found: &Captures<'_>| {
        let is_name = |word: &str| !NO_NAMES.contains(&word.to_lowercase().as_str());
        match found[2].split_whitespace().all(is_name) {
            true => format!("{} {}", &found[1], &found[3]),
            false => found[0].to_owned(),
        }
    })
}

/// The files that a message stages; nothing if it stages none.
fn staged_files(text: &str) -> Option<Value> {
    const LITTLE: [&str; 5] = ["", "and", "file", "files", "the"];
    let found = STAGE.captures(text)?;
    let said = found.get(1)?.as_str();
    if EVERYTHING.is_match(said) {
        return Some(json!(["."]));
    }
    let names = said.split([',', ' ']).filter(|word| !LITTLE.contains(word));
    let names: Vec<&str> = names.collect();
    (!names.is_empty() && names.iter().all(|name| is_file(name))).then(|| json!(names))
}

/// The call that shows what a commit changed.
pub(super) fn commit(
    (server, revision): &(String, String),
    message: &str,
    toolbox: &Toolbox,
    around: &Surroundings<'_>,
) -> Option<Routed> {
    let show = toolbox.at(server, Ability::ShowCommit)?;
    let revision = known(&show, &[(REVISION, json!(revision))]);
    steps::filled(&show, revision, message, SUBJECT, around)
}

/// The values of those arguments that the tool takes.
pub(super) fn known(tool: &ToolDocument, values: &[(&[&str], Value)]) -> Arguments {
    let named = |(names, value): &(&[&str], Value)| Some((abilities::name_of(tool, names)?, value.clone()));
    values.iter().filter_map(named).collect()
}

/// The branch to compare with the working directory, which usually has the main branch.
fn other_branch<'a>(first: &'a str, second: &'a str) -> &'a str {
    match second {
        "main" | "master" => first,
        _ => second,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_about_a_repository_are_recognised() {
        for (pattern, message) in [
            (&LAST_CHANGES, "what were the last changes in my repo"),
            (&LAST_CHANGES, "show me the latest commits"),
            (&LAST_CHANGES, "show me the last changes on our bakery website"),
            (&LAST_CHANGES, "what are the latest changes made to the homepage"),
            (&NAMES_SITE, "who changed the logo on the bakery's website"),
            (&LAST_COMMIT, "who made the last commit"),
            (&UNCOMMITTED, "do I have uncommitted changes"),
            (&UNCOMMITTED, "is there anything to commit"),
            (&UNCOMMITTED, "have I forgotten to commit something"),
            (&LAST_COMMIT, "who edited the website last"),
            (&LAST_COMMIT, "show me my latest commit"),
            (&LAST_COMMIT, "what did we last edit on the homepage"),
            (&BETWEEN, "what changed between main and dark-mode"),
            (&BETWEEN, "what's the difference between main and dark-mode"),
            (&BRANCHES, "which branches are there"),
            (&BRANCHES, "is there a branch called dark-mode"),
            (&LAST_DIFFERENCE, "what did we change in the last commit"),
            (&LAST_DIFFERENCE, "what did the latest commit change"),
            (&UNCOMMITTED, "did I edit anything that isnt committed"),
            (&UNCOMMITTED, "what havent we committed yet"),
            (&UNCOMMITTED, "is there a page that I haven't committed"),
            (&CURRENT_BRANCH, "what branch am I on right now"),
            (&LAST_COMMIT, "when was the homepage last updated"),
            (&LAST_COMMIT, "what was the last change to the project"),
            (&UNCOMMITTED, "what has changed in my repository"),
            (&COMMIT, "commit my work with the message 'Add a map'"),
            (&COMMIT, "commit this with the message Add a map"),
            (&COMMIT, "commit"),
            (&CHANGES, "show me those changes"),
            (&LAST_ONE, "who wrote the newest one"),
            (
                &LAST_COMMIT,
                "what was the last change to the rowing club website",
            ),
            (&LAST_COMMIT, "when did we last update the bakery's homepage"),
            (&NEWS, "what's new on our rowing site"),
            (&NEWS, "any changes to the website lately"),
        ] {
            assert!(pattern.is_match(&without_name(message)), "{message}");
        }
        for (pattern, message) in [
            (&LAST_CHANGES, "show the last 5 commits"),
            (&LAST_CHANGES, "what were the last changes of my contract"),
            (&LAST_CHANGES, "show me the last changes on the menu"),
            (&NAMES_SITE, "who added Ole to the project"),
            (&BETWEEN, "difference between a laptop and a tablet"),
            (&BRANCHES, "which branches of the bank are open"),
            (&LAST_COMMIT, "who changed the lock last"),
            (&LAST_COMMIT, "when was the website of the club founded"),
            (&LAST_COMMIT, "what was the last change of my contract"),
            (&CURRENT_BRANCH, "which branch is the newest"),
            (&UNCOMMITTED, "what changed in my contract"),
            (&COMMIT, "commit messages of last week"),
            (&COMMIT, "commit a crime"),
            (&CHANGES, "show me the changes of the timetable"),
            (&NEWS, "what's new in Berlin"),
        ] {
            assert!(!pattern.is_match(message), "{message}");
        }
    }

    #[test]
    fn the_site_of_a_file_is_left_out() {
        for (message, file) in [
            ("who added the map to the website", "who added the map"),
            (
                "who changed the menu on the website last",
                "who changed the menu last",
            ),
            (
                "when was the menu on our site last updated",
                "when was the menu last updated",
            ),
            (
                "who wrote the first chapter of the repository",
                "who wrote the first chapter",
            ),
            ("who changed the menu", "who changed the menu"),
        ] {
            assert_eq!(ON_SITE.replace(message, "$1"), file);
        }
    }

    #[test]
    fn a_commit_has_a_date_and_a_reason_too() {
        let question = "who changed the prices and when";
        let end = AND_WHEN.find(question).map(|end| &question[..end.start()]);
        assert_eq!(end, Some("who changed the prices"));
        assert!(!AND_WHEN.is_match("who changed the menu and the prices"));
    }

    #[test]
    fn files_are_staged_by_name_or_all_together() {
        for (message, files) in [
            ("stage all my changes", Some(json!(["."]))),
            ("stage them all", Some(json!(["."]))),
            (
                "stage prices.html and map.css",
                Some(json!(["prices.html", "map.css"])),
            ),
            ("stage a play", None),
            ("unstage prices.html", None),
            ("which stage is it", None),
        ] {
            assert_eq!(staged_files(message), files, "{message}");
        }
    }

    #[test]
    fn the_working_directory_is_compared_with_the_other_branch() {
        assert_eq!(other_branch("main", "dark-mode"), "dark-mode");
        assert_eq!(other_branch("dark-mode", "main"), "dark-mode");
    }
}

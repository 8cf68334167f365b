//! Names of files and folders, as the conversation and the file server know them: "the recipes folder" may be called Recipes, and "in
//! there" is the folder that was just created.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Value, json};
use troupe_protocol::routing::Decision;

use super::abilities::{self, Ability, DESTINATION, PATH, SOURCE, Toolbox};
use super::files;
use super::question::Question;
use super::shown::{Shown, entries, is_absolute, is_file, joined};
use super::{steps, working_directories};
use crate::conversation::ahead::Lookup;
use crate::conversation::fill;
use crate::conversation::state::{PlannedCall, Routed};
use crate::router::index::document::ToolDocument;
use crate::router::planner::rules::dictation;
use crate::router::planner::{Arguments, Filled, Plan};
use crate::router::route::reason::ChoiceReason;
use crate::router::tool_effect::may_change_something;
use troupe_models::pattern::constant;

/// The highest confidence of a call whose folder is unclear.
const UNCLEAR_CONFIDENCE_MAX: f32 = 0.6;

/// Most words of a name before its last one.
const FIRST_WORDS_MAX: usize = 2;
/// Words that lead to a name.
const BEFORE_NAMES: &str =
    "a called file folder from in into me move my named of open our put read rename show the to";
const SEPARATORS: [char; 2] = ['/', '\\'];

/// "in the file *app/config.json*"
pub(super) static IN_FILE: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i) in (?:(?:my|our|the) )?(?:file )?([\w./\\~-]*\w\.[a-z][a-z0-9]{0,9})\b")
});

/// "in there"
static THERE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:in|inside|into|to) (?:there|(?:it|(?:that|the new|the same|this) (?:directory|folder)))\b",
    )
});

/// "rename *it* to b.txt"
static POINTER: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)\b(?:it|that|this|(?:that|the|this) (?:document|file|list|note))\b"));

/// The routing with the paths that are meant.
pub(super) async fn located(
    routed: Routed,
    message: &str,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Routed {
    // "What's the difference between a laptop and a tablet?" compares no branches.
    if let Routed::Missing { route, .. } = &routed
        && toolbox.ability(&route.server, &route.tool) == Some(Ability::Compare)
        && !working_directories::names_repository(message)
    {
        return Routed::NoCall {
            route: None,
            decision: Decision::Nothing,
            offered: Vec::new(),
        };
    }
    let moved = with_shown_file(&routed, message, shown, lookup);
    match moved.unwrap_or(routed) {
        Routed::Calls(mut calls) => {
            for call in &mut calls {
                locate(call, message, shown, toolbox, lookup).await;
            }
            Routed::Calls(calls)
        }
        // A server that was started for one repository needs no question for it.
        Routed::Missing {
            route,
            names,
            question,
            offer,
        } => {
            let around = lookup.around;
            let tool = around.router.tool(&route.server, &route.tool, around.principal);
            let known = tool.as_ref().and_then(|tool| steps::repository(tool, &around));
            match (tool, known) {
                (Some(tool), Some((name, path))) if names == [name.as_str()] => {
                    let mut arguments: Arguments = route.arguments.as_object().cloned().unwrap_or_default();
                    arguments.insert(name, path);
                    let plan = Plan::Filled(Filled {
                        arguments,
                        ..Filled::default()
                    });
                    let reason = ChoiceReason::Subject("a repository");
                    let routed = fill::routed(plan, &tool, around.policy, &reason);
                    fill::with_confidence(routed, route.confidence)
                }
                _ => Routed::Missing {
                    route,
                    names,
                    question,
                    offer,
                },
            }
        }
        other => other,
    }
}

/// The routing of a move with the file that the conversation has shown: "rename it to b.txt".
fn with_shown_file(routed: &Routed, message: &str, shown: &Shown, lookup: &Lookup<'_>) -> Option<Routed> {
    let Routed::Missing { route, names, .. } = routed else {
        return None;
    };
    let around = lookup.around;
    let tool = around.router.tool(&route.server, &route.tool, around.principal)?;
    let (name, path) = shown_source(names, &tool.server, message, shown)?;
    let mut arguments: Arguments = route.arguments.as_object().cloned().unwrap_or_default();
    arguments.insert(name.to_owned(), json!(path));
    let plan = Plan::Filled(Filled {
        arguments,
        ..Filled::default()
    });
    let reason = ChoiceReason::Subject(files::SUBJECT);
    let routed = fill::routed(plan, &tool, around.policy, &reason);
    Some(fill::with_confidence(routed, route.confidence))
}

/// The only missing argument, if it is the source of a move, and the shown file that the message means.
fn shown_source<'a>(
    missing: &'a [String],
    server: &str,
    message: &str,
    shown: &'a Shown,
) -> Option<(&'a str, &'a str)> {
    let [name] = missing else { return None };
    let (of, path) = shown.file.as_ref()?;
    let is_there = of.is_empty() || of == server;
    (is_there && SOURCE.contains(&name.as_str()) && POINTER.is_match(message)).then_some((name, path))
}

async fn locate(
    call: &mut PlannedCall,
    message: &str,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) {
    let around = lookup.around;
    let (server, tool) = (call.route.server.clone(), call.route.tool.clone());
    let Some(tool) = around.router.tool(&server, &tool, around.principal) else {
        return;
    };
    if let (Some(source), Some(destination)) = (
        abilities::name_of(&tool, SOURCE),
        abilities::name_of(&tool, DESTINATION),
    ) {
        let said = [said_at(call, &source), said_at(call, &destination)];
        let ends = ends_of_move(said, message, &tool, shown, toolbox, lookup).await;
        if let (Some([old, new]), Some(arguments)) = (ends, call.route.arguments.as_object_mut()) {
            arguments.insert(source, json!(old));
            arguments.insert(destination, json!(new));
        }
        return;
    }
    let Some(name) = abilities::name_of(&tool, PATH) else {
        return;
    };
    let said = call.route.arguments.get(&name).and_then(Value::as_str);
    let Some(said) = said.map(str::to_owned) else {
        return;
    };
    if is_absolute(&said) || said.contains(['/', '\\']) || said.starts_with(['~', '.']) {
        return;
    }
    let own_words = dictation::find(message).map_or(message, |text| &message[..text.span.start]);
    let meant = match THERE.find(own_words) {
        Some(there) => {
            let folder = shown.folder.as_ref().filter(|(of, _)| *of == server);
            if folder.is_none() && may_change_something(&tool) && !there.as_str().ends_with("it") {
                call.note = Some(format!("I ignored “{}”", there.as_str()));
                call.route.confidence = call.route.confidence.min(UNCLEAR_CONFIDENCE_MAX);
            }
            folder.map(|(_, folder)| joined(folder, &said))
        }
        None if may_change_something(&tool) => None,
        None => {
            let mut found = listed(&said, &tool, shown, toolbox, lookup).await;
            for name in with_words_before(&said, message) {
                if found.is_none() {
                    found = listed(name, &tool, shown, toolbox, lookup).await;
                }
            }
            found
        }
    };
    if let Some(meant) = meant
        && let Some(arguments) = call.route.arguments.as_object_mut()
    {
        arguments.insert(name, json!(meant));
    }
}

/// The paths of the source and the destination of a move, from the names in the message.
async fn ends_of_move(
    [old, new]: [String; 2],
    message: &str,
    tool: &ToolDocument,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<[String; 2]> {
    if new.is_empty() {
        return None;
    }
    let old = anywhere(&old, message, tool, shown, toolbox, lookup).await?;
    let is_path = new.contains(SEPARATORS);
    let beside_old = || Some(joined(old.rsplit_once('/')?.0, &new));
    // "Move it to the archive" names a folder. Between two whole paths of folders, a move may be a new name.
    let names_folder = !is_file(&new) && !message.to_lowercase().contains("rename");
    let new = if names_folder && (is_file(&old) || !is_path) {
        // The server refuses a folder that does not exist. Without the file's name, the server would rename the file.
        let folder = anywhere(&new, message, tool, shown, toolbox, lookup).await;
        joined(&folder.or_else(beside_old)?, file_name(&old))
    } else if is_path {
        new
    } else {
        beside_old()?
    };
    Some([old, new])
}

/// The names with spaces of which a word of a message may be the last part, the longest first: "open the *oslo trip.txt*".
fn with_words_before<'a>(last: &str, message: &'a str) -> Vec<&'a str> {
    let Some(at) = message
        .find(&format!(" {last}"))
        .filter(|_| !last.contains(SEPARATORS))
    else {
        return Vec::new();
    };
    let end = at + 1 + last.len();
    // The first word of a request is its verb.
    let begins = message[..at].rmatch_indices(' ').map(|(space, _)| space + 1);
    let is_name = |name: &&str| {
        let first = name.split(' ').next().unwrap_or_default().to_lowercase();
        !first.is_empty() && !first.contains(SEPARATORS) && !BEFORE_NAMES.split(' ').any(|word| word == first)
    };
    let names = begins.take(FIRST_WORDS_MAX).map(|begin| &message[begin..end]);
    let mut names: Vec<&str> = names.take_while(is_name).collect();
    names.reverse();
    names
}

/// As [`listed`], also for a name with spaces and for a folder below other folders. A path stands for itself.
async fn anywhere(
    name: &str,
    message: &str,
    tool: &ToolDocument,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<String> {
    if name.contains(SEPARATORS) {
        return Some(name.to_owned());
    }
    for name in with_words_before(name, message).into_iter().chain([name]) {
        let found = match listed(name, tool, shown, toolbox, lookup).await {
            None if !is_file(name) => searched(name, tool, toolbox, lookup).await,
            found => found,
        };
        if found.is_some() {
            return found;
        }
    }
    None
}

/// Whether a path is that of a file with this name, which may begin with folders.
pub(super) fn ends_with(path: &str, name: &str) -> bool {
    let plain = |text: &str| text.to_lowercase().replace('\\', "/");
    let (path, name) = (plain(path), plain(name));
    let before = path.strip_suffix(name.trim_start_matches("./"));
    before.is_some_and(|before| before.is_empty() || before.ends_with('/'))
}

/// The value of an argument; empty if it is no text.
fn said_at(call: &PlannedCall, name: &str) -> String {
    let said = call.route.arguments.get(name).and_then(Value::as_str);
    said.unwrap_or_default().to_owned()
}

/// The path of a file or folder with this name: in what the conversation has listed, in the folders of the server, or below them.
pub(super) async fn listed(
    name: &str,
    tool: &ToolDocument,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<String> {
    let known = shown.listed.iter().filter(|(server, _)| **server == *tool.server);
    let known: Vec<String> = known.map(|(_, path)| path.clone()).collect();
    if let Some(path) = only_called(name, known) {
        return Some(path);
    }
    let (_, roots) = files::roots(&tool.server, toolbox, lookup).await?;
    let list = toolbox.at(&tool.server, Ability::ListFolder)?;
    let mut found = Vec::new();
    for root in &roots {
        let arguments = abilities::arguments(&list, &[(PATH, json!(root))])?;
        let listing = lookup.text(&list, &arguments).await?;
        found.extend(entries(&listing, Some(root)));
    }
    if let Some(path) = only_called(name, found) {
        return Some(path);
    }
    match is_file(name) {
        true => searched(name, tool, toolbox, lookup).await,
        false => None,
    }
}

/// The only path with this name that the server's search finds.
async fn searched(
    name: &str,
    tool: &ToolDocument,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<String> {
    let (_, roots) = files::roots(&tool.server, toolbox, lookup).await?;
    let search = toolbox.at(&tool.server, Ability::SearchFiles)?;
    let words = Question::read(name);
    let mut below = Vec::new();
    for root in &roots {
        let (_, paths) = files::matches(&search, root, words.words.first()?, lookup).await?;
        below.extend(paths);
    }
    only_called(name, below)
}

/// The only path that ends with a name. Capital letters count only where two differ in nothing else.
fn only_called(name: &str, mut paths: Vec<String>) -> Option<String> {
    let last = |path: &str| file_name(path).to_owned();
    paths.sort_unstable();
    paths.dedup();
    if let Some(same) = paths.iter().position(|path| last(path) == name) {
        let is_alone = paths.iter().filter(|path| last(path) == name).count() == 1;
        return is_alone.then(|| paths.swap_remove(same));
    }
    paths.retain(|path| last(path).to_lowercase() == name.to_lowercase());
    match paths.len() {
        1 => paths.pop(),
        _ => None,
    }
}

/// The last part of a path.
pub(super) fn file_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_may_have_several_words() {
        for (last, message, names) in [
            (
                "trip.txt",
                "rename oslo trip.txt to a.txt",
                &["oslo trip.txt"][..],
            ),
            (
                "stuff",
                "what's in the old house stuff folder?",
                &["old house stuff", "house stuff"],
            ),
            ("a.txt", "open the file a.txt", &[]),
            ("a.txt", "move a.txt to docs", &[]),
        ] {
            assert_eq!(with_words_before(last, message), names, "{message}");
        }
    }

    #[test]
    fn a_name_leads_to_the_only_such_path() {
        let called = |name: &str, paths: &[&str]| {
            only_called(name, paths.iter().map(|path| (*path).to_owned()).collect())
        };
        assert_eq!(
            called("music", &["/data/Music", "/data/Films"]).as_deref(),
            Some("/data/Music")
        );
        assert_eq!(
            called("music", &["/data/Music", "/data/music"]).as_deref(),
            Some("/data/music")
        );
        assert_eq!(called("a.txt", &["/data/x/a.txt", "/data/y/a.txt"]), None);
        assert_eq!(called("photos", &["/data/Music"]), None);
    }

    #[test]
    fn a_move_is_for_the_file_that_was_shown() {
        let shown = Shown {
            file: Some(("files".to_owned(), "/data/cards.txt".to_owned())),
            ..Shown::default()
        };
        let source = ["source".to_owned()];
        let meant = |names: &[String], server: &str, message: &str| {
            shown_source(names, server, message, &shown).map(|(_, path)| path.to_owned())
        };
        for message in [
            "rename it to a.txt",
            "move that file to a.txt",
            "please rename this to a.txt",
        ] {
            let found = meant(&source, "files", message);
            assert_eq!(found.as_deref(), Some("/data/cards.txt"), "{message}");
        }
        assert_eq!(meant(&source, "files", "rename cards to a.txt"), None);
        assert_eq!(meant(&source, "backup", "rename it to a.txt"), None);
        assert_eq!(meant(&["path".to_owned()], "files", "write it to a.txt"), None);
    }

    #[test]
    fn references_to_a_folder_are_recognised() {
        for message in [
            "put a file list.txt in there",
            "create a.txt in the new folder",
            "save b.txt to it",
        ] {
            assert!(THERE.is_match(message), "{message}");
        }
        for message in [
            "write a.txt in italics",
            "is there a file a.txt",
            "put it in a.txt",
        ] {
            assert!(!THERE.is_match(message), "{message}");
        }
    }
}

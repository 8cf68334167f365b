//! The files of all file servers: listing, finding, reading and changing them.

use std::fmt;

use futures::future::join_all;
use serde_json::{Value, json};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::{PlannedCall, ReadCall};
use troupe_words::{analysis, letters};

use crate::asking::abilities::{self, CONTENT, EDITS, PATH};
use crate::asking::{Ability, Thing, ThingKind, Tools, Unread, call};

/// Files that are read for one message.
pub const TEXTS_MAX: usize = 60;
/// Marks the calls of [`change`], which keep the rest of a file even if they have to write all of it.
pub const WHY_CHANGED: &str = "The request changes lines of a file.";
const FOLDERS_MAX: usize = 60;
const ENTRIES_MAX: usize = 5_000;
/// They hold programs, and so many files that they would hide the person's own.
const SKIPPED_FOLDERS: [&str; 4] = ["node_modules", "__pycache__", "target", "venv"];
const PROSE: [&str; 8] = ["", "txt", "md", "markdown", "text", "org", "log", "todo"];
const DATA: &str = "rst csv tsv json jsonc yaml yml toml ini cfg conf properties xml html ics vcf tex";

/// A file or a folder. It is displayed as its name in Markdown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct File {
    pub server: String,
    /// As the server takes it.
    pub path: String,
    /// The path below the server's folder, as answers name it: `boat/repairs.csv`.
    pub name: String,
    pub is_folder: bool,
}

/// What the file servers hold, upper folders first.
#[derive(Debug, Default)]
pub struct Listing {
    /// The folders that the servers offer.
    pub roots: Vec<File>,
    pub entries: Vec<File>,
    /// Whether a limit has left folders out.
    pub is_cut: bool,
    /// Why a server or a folder is missing. A file that is not listed may then exist.
    pub unread: Option<Unread>,
    /// The calls that have listed the roots.
    pub sources: Vec<ReadCall>,
}

#[derive(Debug, Clone)]
pub struct Text {
    pub file: File,
    pub read: ReadCall,
}

impl File {
    /// The name without its folders.
    pub fn own_name(&self) -> &str {
        own_name(&self.path)
    }

    /// The name without its folders and its extension.
    pub fn stem(&self) -> &str {
        let name = self.own_name();
        name.rsplit_once('.').map_or(name, |(stem, _)| stem)
    }

    /// In lower case; empty if there is none.
    pub fn extension(&self) -> String {
        let (_, extension) = self.own_name().rsplit_once('.').unwrap_or_default();
        extension.to_lowercase()
    }

    /// Hidden files, such as `.env`, are no texts: they are read only by name.
    pub fn is_text(&self) -> bool {
        let extension = self.extension();
        let is_known = DATA.split(' ').chain(PROSE).any(|known| known == extension);
        is_known && !self.is_folder && !self.own_name().starts_with('.')
    }

    /// Whether it holds free text, to which a line can be added.
    pub fn is_prose(&self) -> bool {
        self.is_text() && PROSE.contains(&&*self.extension())
    }

    pub fn shown(&self) -> String {
        self.to_string()
    }

    pub fn parent(&self) -> Self {
        let above = |path: &str| path.rsplit_once('/').unwrap_or_default().0.to_owned();
        Self {
            server: self.server.clone(),
            path: above(&self.path),
            name: above(&self.name),
            is_folder: true,
        }
    }

    /// A file in this folder, which need not exist.
    pub fn child(&self, name: &str) -> Self {
        Self {
            server: self.server.clone(),
            path: format!("{}/{name}", self.path.trim_end_matches('/')),
            name: format!("{}/{name}", self.name).trim_matches('/').to_owned(),
            is_folder: false,
        }
    }

    /// For the memo, so that "it" means this file.
    pub fn thing(&self) -> Thing {
        use ThingKind::{File, Folder};
        Thing {
            kind: if self.is_folder { Folder } else { File },
            name: self.name.clone(),
            server: self.server.clone(),
            id: self.path.clone(),
        }
    }
}

impl fmt::Display for File {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = Some(&*self.name).filter(|name| !name.is_empty());
        let end = if self.is_folder { "/" } else { "" };
        write!(out, "{}{end}", escape_markdown(name.unwrap_or(self.own_name())))
    }
}

impl From<&Thing> for File {
    fn from(thing: &Thing) -> Self {
        Self {
            server: thing.server.clone(),
            path: thing.id.clone(),
            name: thing.name.clone(),
            is_folder: thing.kind == ThingKind::Folder,
        }
    }
}

impl Text {
    /// As it is stored, with its line ends and byte order mark.
    pub fn text(&self) -> &str {
        self.read.text()
    }
}

impl Listing {
    pub fn files(&self) -> impl Iterator<Item = &File> {
        self.entries.iter().filter(|entry| !entry.is_folder)
    }

    /// Whether a file that is not listed does not exist.
    pub fn is_complete(&self) -> bool {
        !self.is_cut && self.unread.is_none()
    }

    /// The files and folders with this name or path. The exact path goes before the end of a path.
    pub fn named(&self, name: &str) -> Vec<&File> {
        let name = name.trim_start_matches("./").trim_end_matches('/');
        let end = format!("/{name}").to_lowercase();
        best(self.entries.iter().chain(&self.roots), |file| {
            let is_exact = file.name == name || file.path == name;
            (is_exact || file.path.to_lowercase().ends_with(&end)).then_some(!is_exact)
        })
    }

    /// The files whose path has all of these words, with the fewest other words in their name: "my shopping list".
    pub fn called(&self, words: &str) -> Vec<&File> {
        let wanted = name_terms(words);
        best(self.files(), |file| other_words(&wanted, &file.name, file.stem()))
    }
}

/// The things with the lowest rank, of those that have one.
pub fn best<T, Rank: Ord>(all: impl IntoIterator<Item = T>, rank: impl Fn(&T) -> Option<Rank>) -> Vec<T> {
    let mut ranked: Vec<_> = all
        .into_iter()
        .filter_map(|one| Some((rank(&one)?, one)))
        .collect();
    ranked.sort_by(|(one, _), (other, _)| one.cmp(other));
    ranked.truncate(ranked.partition_point(|(rank, _)| *rank == ranked[0].0));
    ranked.into_iter().map(|(_, one)| one).collect()
}

/// How many other words a name has, if it has a wanted term and its whole path has all.
pub fn other_words(wanted: &[String], path: &str, name: &str) -> Option<usize> {
    let all = name_terms(path);
    let own = name_terms(name);
    let others = own.iter().filter(|term| !wanted.contains(term)).count();
    (others < own.len() && wanted.iter().all(|term| all.contains(term))).then_some(others)
}

pub fn own_name(path: &str) -> &str {
    let path = path.trim_end_matches(['/', '\\']);
    path.rsplit(['/', '\\']).next().unwrap_or(path)
}

/// The stems by which words and names are compared. "List", "file" and "doing" do not count.
pub fn name_terms(text: &str) -> Vec<String> {
    let text = letters::without_accents(&analysis::spaced(text)).to_lowercase();
    let text = text.replace(['-', '_'], " ").replace("list", " list");
    let mut terms = analysis::terms(&text.replace("to do", "todo").replace("wi fi", "wifi"));
    terms.retain(|term| !["list", "file", "do"].contains(&&**term));
    terms
}

/// The files of all servers; none without a file server.
pub async fn list(tools: &Tools<'_>) -> Listing {
    let mut listing = Listing::default();
    for lister in tools.all(Ability::ListFolder) {
        if listing.roots.iter().all(|root| *root.server != *lister.server) {
            match roots(tools, &lister.server).await {
                Ok(roots) => listing.roots.extend(roots),
                Err(unread) => listing.unread = Some(unread),
            }
        }
    }
    let mut level = listing.roots.clone();
    let mut room = FOLDERS_MAX;
    while !level.is_empty() {
        listing.is_cut |= level.len() > room;
        level.truncate(room);
        room -= level.len();
        let known = listing.entries.len();
        let results = join_all(level.iter().map(|folder| entries(tools, folder))).await;
        for result in results {
            match result {
                Ok((entries, read)) => {
                    listing.entries.extend(entries);
                    listing.sources.extend((known == 0).then_some(read));
                }
                Err(unread) => listing.unread = Some(unread),
            }
        }
        listing.is_cut |= listing.entries.len() > ENTRIES_MAX;
        listing.entries.truncate(ENTRIES_MAX);
        let is_own = |name: &str| !name.starts_with('.') && !SKIPPED_FOLDERS.contains(&name);
        level = listing.entries[known..].to_vec();
        level.retain(|entry| entry.is_folder && is_own(entry.own_name()));
    }
    listing
}

async fn roots(tools: &Tools<'_>, server: &str) -> Result<Vec<File>, Unread> {
    let root = |path: &str| File {
        server: server.to_owned(),
        path: path.to_owned(),
        name: String::new(),
        is_folder: true,
    };
    let Some(tool) = tools.at(server, Ability::ListRoots) else {
        let reader = tools.at(server, Ability::ReadFile);
        return Ok(Vec::from_iter(reader.map(|_| root("."))));
    };
    let read = tools.read(tool, &[]).await?;
    let paths = read.text().lines().map(without_address);
    let paths = paths.filter(|path| path.starts_with('/') || path.contains(":\\"));
    Ok(paths.map(root).collect())
}

/// Some servers write `name (file:///…)`.
fn without_address(line: &str) -> &str {
    line.split(" (file://").next().unwrap_or(line).trim()
}

/// What is directly in a folder.
pub async fn entries(tools: &Tools<'_>, folder: &File) -> Result<(Vec<File>, ReadCall), Unread> {
    let read = ask(tools, Ability::ListFolder, folder).await?;
    let is_marked = read.text().contains("[FILE]") || read.text().contains("[DIR]");
    let entry = |line: &str| {
        let (mark, name) = if is_marked {
            line.split_once("] ")?
        } else {
            ("", line)
        };
        let mut file = folder.child(own_name(without_address(name)));
        file.is_folder = mark.ends_with("DIR") || name.ends_with('/');
        (!name.trim().is_empty()).then_some(file)
    };
    let lines = read.text().lines().take(ENTRIES_MAX + 1);
    Ok((lines.filter_map(entry).collect(), read.clone()))
}

/// Calls the tool of a file's server that takes only the path.
pub async fn ask(tools: &Tools<'_>, ability: Ability, file: &File) -> Result<ReadCall, Unread> {
    let tool = tools.at(&file.server, ability).ok_or_else(|| Unread {
        source: file.shown(),
        problem: Problem::new(Code::ArgumentsInvalid, "its server has no tool for that").into(),
        is_of_tool: false,
    })?;
    tools.read(tool, &[(PATH, json!(file.path))]).await
}

pub async fn read(tools: &Tools<'_>, file: &File) -> Result<Text, Unread> {
    let read = ask(tools, Ability::ReadFile, file).await?;
    let file = file.clone();
    Ok(Text { file, read })
}

/// The texts of the first [`TEXTS_MAX`] files, read at the same time, and why one of them is missing.
pub async fn texts(tools: &Tools<'_>, files: &[&File]) -> (Vec<Text>, Option<Unread>) {
    let results = join_all(files.iter().take(TEXTS_MAX).map(|file| read(tools, file))).await;
    let unread = results.iter().find_map(|result| result.as_ref().err().cloned());
    (results.into_iter().flatten().collect(), unread)
}

type Values<'v> = &'v [(&'v [&'v str], Value)];

/// A call of the tool with this ability on the server of a file.
pub fn planned(tools: &Tools<'_>, file: &File, ability: Ability, values: Values<'_>) -> Option<PlannedCall> {
    let tool = tools.at(&file.server, ability)?;
    Some(call(tool, abilities::arguments(tool, values)?, "a file"))
}

/// The call that writes a whole file. The caller makes sure that no text is lost.
pub fn write(tools: &Tools<'_>, file: &File, text: &str) -> Option<PlannedCall> {
    let values = [(PATH, json!(file.path)), (CONTENT, json!(text))];
    planned(tools, file, Ability::WriteFile, &values)
}

/// The call that gives a file the text `new`, and changes no other byte. Nothing if the server cannot do that.
pub fn change(tools: &Tools<'_>, old: &Text, new: &str) -> Option<PlannedCall> {
    // A file that is not in UTF-8 would lose letters, and tools that edit turn CRLF into LF.
    (!old.text().contains(['\u{fffd}', '\0'])).then_some(())?;
    let difference = if !new.contains('\r') {
        difference(old.text(), new)
    } else {
        None
    };
    let edits = difference.map(|(old, new)| json!([{"oldText": old, "newText": new}]));
    let values = edits.map(|edits| [(PATH, json!(old.file.path)), (EDITS, edits)]);
    let edit = values.and_then(|values| planned(tools, &old.file, Ability::EditFile, &values));
    let mut call = edit.or_else(|| write(tools, &old.file, new))?;
    WHY_CHANGED.clone_into(&mut call.route.why);
    Some(call)
}

/// The lines that differ, with as many neighbours as make the old ones unique.
fn difference<'t>(old: &'t str, new: &'t str) -> Option<(&'t str, &'t str)> {
    let lines = |text: &'t str| text.split_inclusive('\n');
    let shared = |(one, other): (&str, &str)| (one == other).then_some(one.len());
    let before: Vec<_> = lines(old).zip(lines(new)).map_while(shared).collect();
    let start: usize = before.iter().sum();
    let after = lines(&old[start..]).rev().zip(lines(&new[start..]).rev());
    let after: Vec<_> = after.map_while(shared).collect();
    let kept = |lines: &[usize], around: usize| lines.iter().rev().skip(around).sum::<usize>();
    [0, 1, 2, 8, usize::MAX].into_iter().find_map(|around| {
        let start = kept(&before, around);
        let end = kept(&after, around);
        let from = &old[start..old.len() - end];
        let to = &new[start..new.len() - end];
        (!from.trim().is_empty() && old.find(from) == old.rfind(from)).then_some((from, to))
    })
}

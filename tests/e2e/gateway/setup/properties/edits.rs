//! The file of a company, and what happens to such a file in an editor.

use fastrand::Rng;

/// No name is a part of another name, or of another word in the file.
const NAMES: [(&str, &[&str]); 7] = [
    ("servers", &["crm", "wiki", "payroll"]),
    ("users", &["ada", "bob", "cleo", "dan"]),
    ("groups", &["sales", "support", "interns"]),
    ("virtual_servers", &["desk"]),
    (
        "rules",
        &["selling", "paying", "helping", "hands-off", "four-eyes"],
    ),
    ("limits", &["quota"]),
    ("guards", &["privacy"]),
];
pub const SECRET: &str = "payday";
pub const TOOLS: [&str; 2] = ["echo", "wait"];

/// All servers are the one at `url`. Only `wiki` is shared with every user.
pub fn company(url: &str) -> String {
    format!(
        r#"[servers.crm]
url = "{url}"

[servers.wiki]
url = "{url}"

[servers.payroll]
url = "{url}"
headers = {{ X-Token = "${{secret:{SECRET}}}" }}

[virtual_servers.desk]
items = [{{ server = "crm", name = "echo" }}]

[groups.sales]
owns = ["crm"]

[groups.support]
audits = true

[groups.interns]

[users.ada]
role = "operator"
groups = ["sales"]

[users.bob]
groups = ["sales", "interns"]

[users.cleo]
groups = ["support"]

[users.dan]

[expectations.outsiders]
caller = "group:interns"
server = "payroll"
allowed = false

[expectations.insiders]
caller = "user:ada"
server = "crm"
tool = "echo"
allowed = true

[rules.selling]
effect = "allow"
callers = ["group:sales"]
servers = ["crm"]

[rules.paying]
effect = "allow"
callers = ["user:ada"]
servers = ["payroll"]
tools = ["echo"]

[rules.reading]
effect = "allow"
callers = ["everyone"]
servers = ["wiki"]

[rules.helping]
effect = "allow"
callers = ["group:support"]
servers = ["desk"]

[rules.hands-off]
effect = "deny"
callers = ["group:interns"]
servers = ["crm", "wiki"]
tools = ["echo"]

[rules.four-eyes]
effect = "ask"
callers = ["group:sales"]
servers = ["crm"]
tools = ["wait"]

[limits.quota]
server = "wiki"
calls = 1000000
per = "day"

[guards.privacy]
servers = ["crm"]
find = ["email"]
"#
    )
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Edit {
    RenameInOnePlace,
    RenameEverywhere,
    RenameWithFormer,
    /// One name becomes that of another object of its kind.
    Confuse,
    CutAtTable,
    CutAtByte,
    Reorder,
    /// A name, a tool or a secret.
    Misspell,
    DropLine,
    DropTable,
}

pub const EDITS: [Edit; 10] = [
    Edit::RenameInOnePlace,
    Edit::RenameEverywhere,
    Edit::RenameWithFormer,
    Edit::Confuse,
    Edit::CutAtTable,
    Edit::CutAtByte,
    Edit::Reorder,
    Edit::Misspell,
    Edit::DropLine,
    Edit::DropTable,
];

pub struct Edited {
    pub text: String,
    /// The new and the former name of an object that stays the same object.
    pub renamed: Option<(String, &'static str)>,
}

impl Edited {
    /// A text with the names that the objects had before the edit.
    pub fn with_former_names(&self, text: &str) -> String {
        match &self.renamed {
            Some((new, former)) => text.replace(new.as_str(), former),
            None => text.to_owned(),
        }
    }
}

impl Edit {
    /// `case` makes new names differ from those of earlier cases.
    pub fn of(self, original: &str, case: u64, rng: &mut Rng) -> Edited {
        // Access depends most on the first three kinds.
        let kinds = if self == Self::Confuse || rng.bool() {
            3
        } else {
            NAMES.len()
        };
        let (table, names) = NAMES[rng.usize(..kinds)];
        let name = names[rng.usize(..names.len())];
        let new = format!("{name}-{case}");
        let mut tables = Vec::from_iter(original.split("\n\n"));
        let mut renamed = None;
        let text = match self {
            Self::RenameInOnePlace => replace_one(original, name, &new, rng),
            Self::RenameEverywhere => original.replace(name, &new),
            Self::RenameWithFormer => {
                let text = format!(
                    "{}\n[former.{table}]\n{new} = \"{name}\"\n",
                    original.replace(name, &new)
                );
                renamed = Some((new, name));
                text
            }
            Self::Confuse => {
                let others = Vec::from_iter(names.iter().copied().filter(|other| *other != name));
                let other = others[rng.usize(..others.len())];
                replace_one(original, name, other, rng)
            }
            Self::CutAtTable => tables[..rng.usize(1..tables.len())].join("\n\n"),
            Self::CutAtByte => original[..rng.usize(..original.len())].to_owned(),
            Self::Reorder => {
                rng.shuffle(&mut tables);
                tables.join("\n\n")
            }
            Self::Misspell => {
                let word = [name, TOOLS[0], TOOLS[1], SECRET][rng.usize(..4)];
                replace_one(original, word, &format!("{word}e"), rng)
            }
            Self::DropLine => {
                let mut lines = Vec::from_iter(original.lines().filter(|line| !line.is_empty()));
                lines.remove(rng.usize(..lines.len()));
                lines.join("\n")
            }
            Self::DropTable => {
                tables.remove(rng.usize(..tables.len()));
                tables.join("\n\n")
            }
        };
        Edited { text, renamed }
    }
}

fn replace_one(text: &str, old: &str, new: &str, rng: &mut Rng) -> String {
    let places = Vec::from_iter(text.match_indices(old));
    let (start, _) = places[rng.usize(..places.len())];
    format!("{}{new}{}", &text[..start], &text[start + old.len()..])
}

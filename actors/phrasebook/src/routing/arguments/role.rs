//! The kind of value that a parameter takes, by its name, format and description.

use std::sync::LazyLock;

use regex::Regex;

use super::text::{has_word, names_an_identifier};
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::tools::schema::{Parameter, ValueKind};
use troupe_assistant::words::analysis;
use troupe_models::pattern::constant;

/// The kind of thing a parameter takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// An IANA time zone.
    TimeZone,
    /// A time of day.
    ClockTime,
    Date,
    DateTime,
    Url,
    Email,
    /// A file or folder.
    Path,
    Sql,
    /// A city, a country.
    Place,
    /// A day in the person's own words: "next Monday at 10".
    DateInWords,
    /// "acme" in acme/web.
    RepositoryOwner,
    Repository,
    /// Which files: `*.pdf`.
    FilePattern,
    Text,
}

impl Role {
    /// Parameters of lower generality choose first.
    pub fn generality(self) -> u8 {
        match self {
            Self::Text => 3,
            Self::Place => 2,
            // What they take looks like a path.
            Self::RepositoryOwner | Self::Repository | Self::FilePattern => 0,
            _ => 1,
        }
    }

    /// Whether a value given once in a conversation holds for later questions that need one and give none: where one
    /// works (a folder), not what one asks.
    pub fn lasts(self) -> bool {
        matches!(self, Self::Path | Self::RepositoryOwner | Self::Repository)
    }

    /// Whether a reply that is nothing else can be its value.
    pub fn takes_any_text(self) -> bool {
        !matches!(
            self,
            Self::TimeZone | Self::ClockTime | Self::Date | Self::DateTime | Self::Url | Self::Email
        )
    }
}

/// How descriptions call what belongs to the person who asks: `'primary'` is the own calendar, `'me'` the own account.
const OWN: [&str; 2] = ["primary", "me"];

static NAMED_DEFAULT: LazyLock<Regex> = LazyLock::new(|| {
    constant(r#"(?i)use\s+['"`]([^'"`]{1,60})['"`][^.]{0,60}\bif\s+(?:no|not|none|nothing)\b"#)
});

/// The role of a parameter of a tool.
pub fn of(parameter: &Parameter<'_>, tool: &ToolDocument) -> Role {
    let name = analysis::spaced(parameter.name).to_lowercase();
    let description = parameter.description.to_lowercase();
    let named = |words: &[&str]| words.iter().any(|word| has_word(&name, word));
    match parameter.format {
        Some("uri" | "url" | "iri") => return Role::Url,
        Some("email") => return Role::Email,
        Some("date") => return Role::Date,
        Some("date-time") => return Role::DateTime,
        Some("time") => return Role::ClockTime,
        _ => {}
    }
    let is_text = parameter.kind == ValueKind::Text;
    let quotes = |text: &str| description.contains(&format!("'{text}'"));
    if is_text && description.contains("natural language") && (quotes("tomorrow") || quotes("today")) {
        return Role::DateInWords;
    }
    if named(&["timezone", "tz"]) || name.contains("time zone") || description.contains("iana timezone") {
        return Role::TimeZone;
    }
    if (named(&["time"]) && !named(&["timeout"]))
        && (description.contains("hh:mm") || description.contains("24-hour"))
    {
        return Role::ClockTime;
    }
    if named(&["url", "uri", "link", "href", "website"]) && !description.contains("resource uri") {
        return Role::Url;
    }
    let is_person = named(&[
        "to",
        "cc",
        "bcc",
        "recipient",
        "recipients",
        "attendees",
        "sender",
    ]);
    if named(&["email", "mail"]) || (is_person && has_word(&description, "email")) {
        return Role::Email;
    }
    if matches!(&*name, "pattern" | "file pattern" | "glob") && speaks_of_globs(&description, tool) {
        return Role::FilePattern;
    }
    if is_path(&name, &description, tool) {
        return Role::Path;
    }
    if is_text && description.contains("yyyy-mm-dd") && !description.contains("hh") {
        return Role::Date;
    }
    if named(&["datetime", "timestamp", "since", "until"]) || description.contains("iso 8601") {
        return Role::DateTime;
    }
    if is_text && is_end_of_time(&name, &description) {
        return Role::DateTime;
    }
    if is_text && description.is_empty() && is_moment_of_event(&name, tool) {
        return Role::DateTime;
    }
    if named(&["date", "day"]) && parameter.kind == ValueKind::Text {
        return Role::Date;
    }
    if named(&["sql"]) || (named(&["query", "statement"]) && speaks_of_sql(&description, tool)) {
        return Role::Sql;
    }
    if named(&["city", "location", "place", "country", "town"]) {
        return Role::Place;
    }
    match &*name {
        "owner" | "repo owner" if is_text && is_about_repositories(tool) => Role::RepositoryOwner,
        "repo" | "repository" | "repo name" | "repository name" if is_text => Role::Repository,
        _ => Role::Text,
    }
}

/// The value by which a description calls what belongs to the person who asks.
pub fn own_value(parameter: &Parameter<'_>) -> Option<&'static str> {
    let is_quoted = |own: &&str| {
        let quotes = ['\'', '"', '`'];
        quotes
            .iter()
            .any(|quote| parameter.description.contains(&format!("{quote}{own}{quote}")))
    };
    let is_identifier = parameter.kind == ValueKind::Text && names_an_identifier(parameter.name);
    OWN.into_iter().find(is_quoted).filter(|_| is_identifier)
}

/// The value that a description names for when the question has none: `Use 'UTC' … if no timezone is provided`.
pub fn default_in_words(parameter: &Parameter<'_>) -> Option<String> {
    Some(
        NAMED_DEFAULT
            .captures(parameter.description)?
            .get(1)?
            .as_str()
            .to_owned(),
    )
}

fn is_path(name: &str, description: &str, tool: &ToolDocument) -> bool {
    // The key of a file is no path, nor is its type.
    if matches!(
        name.rsplit(' ').next(),
        Some("key" | "id" | "ids" | "type" | "format" | "size" | "count" | "content" | "contents")
    ) {
        return false;
    }
    let by_name = [
        "path",
        "paths",
        "file",
        "filename",
        "filepath",
        "directory",
        "dir",
        "folder",
        "files",
    ];
    if by_name.iter().any(|word| has_word(name, word)) {
        return true;
    }
    let source_or_destination = matches!(name, "source" | "destination" | "src" | "dest");
    let about = format!("{} {}", analysis::spaced(&tool.name), tool.description).to_lowercase();
    let is_about_files = ["file", "files", "folder", "directory", "path"]
        .iter()
        .any(|word| has_word(&about, word) || has_word(description, word));
    source_or_destination && is_about_files
}

/// Whether a text is where a time begins or ends: `start`, `end_time`, `timeMin`.
fn is_end_of_time(name: &str, description: &str) -> bool {
    let has = |text: &str, words: &[&str]| words.iter().any(|word| has_word(text, word));
    let is_end = has(name, &["start", "end", "begin", "due", "deadline", "min", "max"]);
    let is_day = has(name, &["date", "day"]);
    is_end && (has(name, &["time"]) || (!is_day && has(description, &["time", "date", "datetime", "iso"])))
}

/// Whether a text that nothing describes is the moment of an event: `start` of a tool that creates meetings.
fn is_moment_of_event(name: &str, tool: &ToolDocument) -> bool {
    const MOMENTS: [&str; 7] = ["begin", "due", "end", "ends at", "start", "starts at", "when"];
    const EVENTS: [&str; 10] = [
        "appointment",
        "appointments",
        "booking",
        "calendar",
        "event",
        "events",
        "meeting",
        "meetings",
        "reminder",
        "task",
    ];
    let about = format!("{} {}", analysis::spaced(&tool.name), tool.description).to_lowercase();
    MOMENTS.contains(&name) && EVENTS.iter().any(|word| has_word(&about, word))
}

fn speaks_of_globs(description: &str, tool: &ToolDocument) -> bool {
    let about = tool.description.to_lowercase();
    let is_expression = has_word(description, "regex") || has_word(&about, "regex");
    !is_expression
        && [description, about.as_str()]
            .iter()
            .any(|text| text.contains("glob") || text.contains("*."))
}

fn is_about_repositories(tool: &ToolDocument) -> bool {
    let about = format!("{} {}", tool.server, tool.description).to_lowercase();
    ["repositor", "github", "gitlab", "gitea", "pull request"]
        .iter()
        .any(|word| about.contains(word))
}

fn speaks_of_sql(description: &str, tool: &ToolDocument) -> bool {
    has_word(description, "sql")
        || has_word(&tool.description.to_lowercase(), "sql")
        || tool.description.contains("SELECT")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use troupe_assistant::tools::document::ToolHints;
    use troupe_assistant::tools::schema;

    fn role(name: &str, description: &str) -> Role {
        let input_schema = json!({"properties": {name: {"type": "string", "description": description}}});
        let tool = ToolDocument {
            server: "github".into(),
            name: "do_it".to_owned(),
            title: None,
            description: "Search for files with patterns such as *.txt".to_owned(),
            input_schema: input_schema.clone().into(),
            hints: ToolHints::default(),
        };
        of(&schema::parameters(&input_schema)[0], &tool)
    }

    #[test]
    fn descriptions_tell_what_a_text_is() {
        for (name, description, expected) in [
            (
                "start",
                "When it begins: '2025-01-01T10:00:00'. Start time",
                Role::DateTime,
            ),
            ("timeMax", "", Role::DateTime),
            ("start_cursor", "Where the next page begins", Role::Text),
            ("start_date", "Start date", Role::Date),
            ("end_date", "YYYY-MM-DD, as in ISO 8601", Role::Date),
            (
                "due_string",
                "Natural language, like 'tomorrow'",
                Role::DateInWords,
            ),
            ("owner", "", Role::RepositoryOwner),
            ("repo", "", Role::Repository),
            ("repo_path", "", Role::Path),
            ("pattern", "", Role::FilePattern),
        ] {
            assert_eq!(role(name, description), expected, "{name}: {description}");
        }
    }

    #[test]
    fn the_start_of_an_event_is_a_moment() {
        let input_schema = json!({"properties": {"start": {"type": "string"}, "title": {"type": "string"}}});
        let tool = |name: &str| ToolDocument {
            server: "office".into(),
            name: name.to_owned(),
            title: None,
            description: String::new(),
            input_schema: input_schema.clone().into(),
            hints: ToolHints::default(),
        };
        let parameters = schema::parameters(&input_schema);
        let role_of_start = |tool: &ToolDocument| {
            let start = parameters.iter().find(|parameter| parameter.name == "start");
            start.map(|start| of(start, tool))
        };
        assert_eq!(role_of_start(&tool("create_event")), Some(Role::DateTime));
        assert_eq!(role_of_start(&tool("cut_text")), Some(Role::Text));
    }

    #[test]
    fn the_own_calendar_is_called_primary() {
        let input_schema = json!({"properties": {
            "calendarId": {"type": "string", "description": "ID (use 'primary' for the main calendar)"},
            "color": {"type": "string", "description": "Such as 'primary'"}}});
        let values: Vec<Option<&str>> = schema::parameters(&input_schema).iter().map(own_value).collect();
        assert_eq!(values, [Some("primary"), None]);
    }
}

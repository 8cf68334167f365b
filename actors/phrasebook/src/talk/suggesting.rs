//! What the person's servers can do, and questions that work with them.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use serde::Deserialize;
use troupe_assistant::router::selection::CALL_CONFIDENCE_MIN;
use troupe_assistant::tools::effect::may_change_something;
use troupe_assistant::tools::results::capitalised;
use troupe_assistant::tools::{SERVER_NAME, ToolDocument, form, schema};
use troupe_assistant::words::places;
use troupe_protocol::text::{counted, escape_markdown};

use crate::asking::{Ability, Ask};
use crate::matcher::{self, values};

/// Servers that are described, and tools of each.
const SERVERS_MAX: usize = 12;
const TOOLS_MAX: usize = 3;
const EXAMPLES_MAX: usize = 4;
const FOLLOW_UPS_MAX: usize = 3;
/// Longest example that is made of a tool's description.
const EXAMPLE_CHARS_MAX: usize = 80;
/// A longer message holds a text rather than a question.
const QUESTION_BYTES_MAX: usize = 300;
const WITHOUT_SERVERS: &str = "calculate (“what is 15 % of 80?”), tell you the date, and answer questions about documents that you add.";

static KNOWN: LazyLock<Known> =
    LazyLock::new(|| matcher::parsed(include_str!("../../sentences/suggestions.toml")));

#[derive(Deserialize)]
struct Known {
    suggestions: Vec<Suggestion>,
    places: Vec<String>,
    purposes: Vec<(Ability, String)>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Suggestion {
    question: String,
    place: String,
    word: String,
    arguments: usize,
    needs: Vec<Ability>,
    needs_repository: bool,
}

impl Suggestion {
    fn about(&self, place: &str) -> String {
        self.question.replace("{place}", place)
    }

    /// The server that answers it without asking back.
    async fn server(&self, ask: &Ask<'_>) -> Option<Arc<str>> {
        let Some(first) = self.needs.first() else {
            ask.tools.node.knows(&self.word).then_some(())?;
            let tool = reading_tool(ask, &self.about(&self.place)).await?;
            return (required(&tool) <= self.arguments).then(|| Arc::clone(&tool.server));
        };
        let mut servers = ask
            .tools
            .all(*first)
            .into_iter()
            .map(|tool| Arc::clone(&tool.server));
        servers.find(|server| {
            let has_repository = !self.needs_repository || ask.tools.node.repository(server).is_some();
            has_repository
                && self
                    .needs
                    .iter()
                    .all(|ability| ask.tools.at(server, *ability).is_some())
        })
    }
}

/// The tool that a question clearly means, if it changes nothing.
async fn reading_tool(ask: &Ask<'_>, question: &str) -> Option<Arc<ToolDocument>> {
    let best = ask
        .tools
        .node
        .rank(question, |_| false)
        .await
        .into_iter()
        .next()?;
    (best.confidence >= CALL_CONFIDENCE_MIN && !may_change_something(&best.tool)).then_some(best.tool)
}

fn required(tool: &ToolDocument) -> usize {
    schema::parameters(&tool.input_schema.read())
        .iter()
        .filter(|parameter| parameter.required)
        .count()
}

fn by_server<'a>(ask: &Ask<'a>) -> BTreeMap<&'a str, Vec<&'a ToolDocument>> {
    let mut servers = BTreeMap::<_, Vec<_>>::new();
    for tool in ask
        .tools
        .node
        .tools()
        .iter()
        .filter(|tool| &*tool.server != SERVER_NAME)
    {
        servers.entry(&*tool.server).or_default().push(&**tool);
    }
    servers
}

/// Questions that work, each with another server.
pub async fn examples(ask: &Ask<'_>, examples_max: usize) -> Vec<String> {
    let (mut examples, mut servers) = (Vec::new(), Vec::new());
    for suggestion in &KNOWN.suggestions {
        if examples.len() < examples_max
            && !suggestion.question.contains("{file}")
            && let Some(server) = suggestion.server(ask).await
            && !servers.contains(&server)
        {
            servers.push(server);
            examples.push(suggestion.about(&suggestion.place));
        }
    }
    // What a tool says of itself leads to it.
    for tools in by_server(ask).into_values().take(SERVERS_MAX) {
        let simple = tools
            .into_iter()
            .find(|tool| !may_change_something(tool) && required(tool) == 0);
        if let Some(tool) =
            simple.filter(|tool| examples.len() < examples_max && !servers.contains(&tool.server))
        {
            let purpose = form::purpose(&tool.name, &tool.description);
            let is_found = reading_tool(ask, &purpose)
                .await
                .is_some_and(|found| found.name == tool.name);
            examples.extend(
                (is_found && purpose.chars().count() <= EXAMPLE_CHARS_MAX).then(|| capitalised(&purpose)),
            );
        }
    }
    examples
}

/// Questions that work with the tools, and that may follow those asked so far.
pub async fn suggestions(ask: &Ask<'_>, asked: &[String]) -> Vec<String> {
    let Some(last) = asked.last() else {
        return examples(ask, EXAMPLES_MAX).await;
    };
    let mut found = match last.len() <= QUESTION_BYTES_MAX {
        true => following(ask, last).await,
        false => Vec::new(),
    };
    if found.is_empty() {
        found = examples(ask, EXAMPLES_MAX).await;
    }
    found.retain(|question| !asked.iter().any(|asked| asked.eq_ignore_ascii_case(question)));
    found.truncate(FOLLOW_UPS_MAX);
    found
}

/// Other questions about the place or the file of a question, and the same one for other places.
async fn following(ask: &Ask<'_>, question: &str) -> Vec<String> {
    let words = ask.with(question).sentence;
    let file = (0..words.words.len()).find_map(|at| values::of_kind("file", &words, at..at + 1));
    let place = places::places(question)
        .pop()
        .map(|place| capitalised(&place.name));
    let used = reading_tool(ask, question)
        .await
        .map(|tool| Arc::clone(&tool.server));
    let (mut found, mut elsewhere) = (Vec::new(), Vec::new());
    for suggestion in &KNOWN.suggestions {
        let file = file.as_ref().filter(|_| suggestion.question.contains("{file}"));
        let place = place.as_ref().filter(|_| !suggestion.place.is_empty());
        if file.or(place).is_some()
            && let Some(server) = suggestion.server(ask).await
        {
            found.extend(file.map(|file| suggestion.question.replace("{file}", file)));
            if used == Some(server) && place.is_some() {
                let others = KNOWN.places.iter().filter(|other| Some(*other) != place);
                elsewhere.extend(others.map(|other| suggestion.about(other)));
            } else {
                found.extend(place.map(|place| suggestion.about(place)));
            }
        }
    }
    [found, elsewhere].concat()
}

/// The answer to "what can you do?"
pub async fn introduction(ask: &Ask<'_>) -> String {
    let servers = by_server(ask);
    if servers.is_empty() {
        return format!(
            "No MCP server is connected yet. An administrator can add one on the Registry page, or with `troupe server add`. \
             I can {WITHOUT_SERVERS}"
        );
    }
    let mut lines = vec!["I answer questions with the tools of these servers:\n".to_owned()];
    for (server, tools) in servers.iter().take(SERVERS_MAX) {
        let known = KNOWN
            .purposes
            .iter()
            .find(|(ability, _)| ask.tools.at(server, *ability).is_some());
        let purposes = tools
            .iter()
            .take(TOOLS_MAX)
            .map(|tool| escape_markdown(&form::purpose(&tool.name, &tool.description)));
        let more = (tools.len() > TOOLS_MAX).then(|| format!("and {} more", tools.len() - TOOLS_MAX));
        let purpose = known.map_or_else(
            || purposes.chain(more).collect::<Vec<_>>().join("; "),
            |(_, purpose)| purpose.clone(),
        );
        lines.push(format!("- **{server}**: {purpose}"));
    }
    if servers.len() > SERVERS_MAX {
        lines.push(format!(
            "- and {}",
            counted(servers.len() - SERVERS_MAX, "more server")
        ));
    }
    let examples = examples(ask, EXAMPLES_MAX).await;
    lines.extend((!examples.is_empty()).then(|| "\nFor example, ask:\n".to_owned()));
    lines.extend(
        examples
            .iter()
            .map(|example| format!("- {}", escape_markdown(example))),
    );
    format!("{}\n\nI can also {WITHOUT_SERVERS}", lines.join("\n"))
}

//! What the person's servers can do, and questions that work with them.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use serde::Deserialize;
use troupe_protocol::text::{counted, escape_markdown};
use troupe_router::responder::Response;
use troupe_tools::effect::may_change_something;
use troupe_tools::results::capitalised;
use troupe_tools::{SERVER_NAME, ToolDocument, form};
use troupe_words::{analysis, places};

use crate::asking::{Ability, Ask};
use crate::english::parsed;
use crate::matcher::values;
use crate::routing;

/// Servers that are described, and tools of each.
const SERVERS_MAX: usize = 12;
const TOOLS_MAX: usize = 3;
const EXAMPLES_MAX: usize = 4;
const FOLLOW_UPS_MAX: usize = 3;
/// A longer message holds a text rather than a question.
const QUESTION_BYTES_MAX: usize = 300;
const WITHOUT_SERVERS: &str = "calculate (“what is 15 % of 80?”), tell you the date, and answer questions about documents that you add.";

static KNOWN: LazyLock<Known> = LazyLock::new(|| parsed(include_str!("../../sentences/suggestions.toml")));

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
    needs: Vec<Ability>,
    needs_repository: bool,
}

impl Suggestion {
    fn about(&self, place: &str) -> String {
        self.question.replace("{place}", place)
    }

    fn is_for(&self, tool: &ToolDocument) -> bool {
        self.is_in(&tool.name) && !may_change_something(tool)
    }

    fn is_in(&self, text: &str) -> bool {
        analysis::spaced(text)
            .to_lowercase()
            .split(' ')
            .any(|word| word == self.word)
    }

    /// The server that answers it without asking back.
    async fn server(&self, ask: &Ask<'_>) -> Option<Arc<str>> {
        let Some(first) = self.needs.first() else {
            return self.routed_server(ask).await;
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

    /// A name alone proves nothing, since `list_audit_events` knows no calendar. So the question is routed, which calls no tool.
    async fn routed_server(&self, ask: &Ask<'_>) -> Option<Arc<str>> {
        let tools = ask.tools.node.tools();
        if !tools.iter().any(|tool| self.is_for(tool)) {
            return None;
        }
        let question = ask.with(&self.about(&self.place));
        let routed = Box::pin(routing::answer(&question)).await?;
        let Response::Calls { planned, .. } = routed.outcome.response else {
            return None;
        };
        let route = &planned.first()?.route;
        let tool = tools
            .iter()
            .find(|tool| *tool.server == *route.server && tool.name == route.tool)?;
        self.is_for(tool).then(|| Arc::clone(&tool.server))
    }
}

/// Questions that work, each with another server.
async fn examples(ask: &Ask<'_>) -> Vec<String> {
    let mut examples = Vec::new();
    let mut servers = Vec::new();
    for suggestion in &KNOWN.suggestions {
        if examples.len() < EXAMPLES_MAX
            && !suggestion.question.contains("{file}")
            && let Some(server) = suggestion.server(ask).await
            && !servers.contains(&server)
        {
            servers.push(server);
            examples.push(suggestion.about(&suggestion.place));
        }
    }
    examples
}

/// Questions that work with the tools, and that may follow those asked so far.
pub async fn suggestions(ask: &Ask<'_>, asked: &[String]) -> Vec<String> {
    let Some(last) = asked.last() else {
        return examples(ask).await;
    };
    let mut found = if last.len() <= QUESTION_BYTES_MAX {
        following(ask, last).await
    } else {
        Vec::new()
    };
    if found.is_empty() {
        found = examples(ask).await;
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
    let mut found = Vec::new();
    let mut elsewhere = Vec::new();
    for suggestion in &KNOWN.suggestions {
        let file = if suggestion.question.contains("{file}") {
            file.as_ref()
        } else {
            None
        };
        let place = if !suggestion.place.is_empty() {
            place.as_ref()
        } else {
            None
        };
        if file.or(place).is_none() || suggestion.server(ask).await.is_none() {
            continue;
        }
        found.extend(file.map(|file| suggestion.question.replace("{file}", file)));
        if place.is_some() && suggestion.is_in(question) {
            let others = KNOWN.places.iter().filter(|other| Some(*other) != place);
            elsewhere.extend(others.map(|other| suggestion.about(other)));
        } else {
            found.extend(place.map(|place| suggestion.about(place)));
        }
    }
    [found, elsewhere].concat()
}

/// The answer to "what can you do?"
pub async fn introduction(ask: &Ask<'_>) -> String {
    let mut servers = BTreeMap::<_, Vec<_>>::new();
    for tool in ask
        .tools
        .node
        .tools()
        .iter()
        .filter(|tool| &*tool.server != SERVER_NAME)
    {
        servers.entry(&*tool.server).or_default().push(tool);
    }
    if servers.is_empty() {
        return format!(
            "No MCP server is available to you yet. An administrator can add one on the Registry page. \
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
    let examples = examples(ask).await;
    lines.extend((!examples.is_empty()).then(|| "\nFor example, ask:\n".to_owned()));
    lines.extend(
        examples
            .iter()
            .map(|example| format!("- {}", escape_markdown(example))),
    );
    format!("{}\n\nI can also {WITHOUT_SERVERS}", lines.join("\n"))
}

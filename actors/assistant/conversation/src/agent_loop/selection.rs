//! Selects the tools for a request: by the router for a message, and by `find_tools` for what that has missed.

use serde_json::Value;
use troupe_router::selection::{OFFER_CONFIDENCE_MIN, RankedTool};
use troupe_tools::Arguments;

use super::budget::truncate;
use super::offer::{self, OfferForm};
use super::toolset::{CALCULATE, SEARCH_DOCUMENTS, function_name};
use super::{ModelAttempt, ModelTurn};

/// The router's matches for a message or a search.
const MATCHES_MAX: usize = 5;
/// Those for the message before, which a short reply continues.
const EARLIER_MATCHES_MAX: usize = 2;
/// The called tools that stay functions, the latest first.
const CALLED_MAX: usize = 16;
/// Matches among which those of one server are looked for.
const RANKED_MAX: usize = 200;
/// The matches that explain a call to the person.
const CANDIDATES_MAX: usize = 8;

impl ModelTurn {
    /// Sets the functions of the request, and adds descriptions to the new message if the form requires that.
    pub(super) async fn offer_tools(&self, attempt: &mut ModelAttempt<'_>) {
        let tools = attempt.tools;
        let selects = attempt.transcript.has_message_among_last(attempt.new_entries)
            || !attempt.form.was_used_for(&attempt.transcript.tools);
        match attempt.form {
            OfferForm::All => {
                let all = tools.names().cloned().collect();
                attempt.transcript.tools = offer::keep_order(&attempt.transcript.tools, all);
            }
            OfferForm::Declared if selects => {
                let selection = self.select_tools(attempt).await;
                attempt.declare_for_message(&selection);
            }
            OfferForm::Declared => {
                let mut named = Vec::new();
                for text in attempt.transcript.texts().take(attempt.new_entries) {
                    named.extend(tools.general_named_in(text));
                }
                attempt.declare(&named);
            }
            OfferForm::Described => {
                attempt.transcript.tools = offer::fixed_functions(tools);
                // Stored entries must not change.
                if selects && attempt.new_entries > 0 {
                    let selection = self.select_tools(attempt).await;
                    attempt.append_descriptions(&selection);
                }
            }
        }
    }

    /// The tools for the running message, the most important first.
    async fn select_tools(&self, attempt: &mut ModelAttempt<'_>) -> Vec<String> {
        let tools = attempt.tools;
        let matches = self.find_matches(self.question(), MATCHES_MAX, attempt).await;
        let called = attempt.transcript.called_tools(CALLED_MAX);
        let has_attachments = self.turns.iter().any(|turn| !turn.attachments.is_empty());

        let mut selection: Vec<String> = matches.iter().take(1).cloned().collect();
        selection.push(CALCULATE.to_owned());
        if self.has_documents || has_attachments {
            selection.push(SEARCH_DOCUMENTS.to_owned());
        }
        let mut texts = attempt.transcript.texts();
        for text in texts.by_ref().take(attempt.new_entries) {
            selection.extend(tools.general_named_in(text));
        }
        selection.extend(called.first().cloned());
        selection.extend(tools.general_for_message(self.question()));
        selection.extend(matches);
        selection.extend(called);
        selection.extend(self.find_earlier_matches().await);
        for text in texts {
            selection.extend(tools.general_named_in(text));
        }
        selection
    }

    /// The names of the best tools for a text, however unlikely they are: the model judges.
    async fn find_matches(&self, text: &str, count: usize, attempt: &mut ModelAttempt<'_>) -> Vec<String> {
        // One of them may be the built-in `find_tools`, which the model does not get.
        let ranked = self.rank(text, count + 1).await;
        let best = ranked.iter().take(CANDIDATES_MAX);
        attempt.candidates = best.map(RankedTool::to_candidate).collect();
        let names = ranked.iter().map(name_of);
        let offered = names.filter(|name| attempt.tools.get(name).is_some());
        offered.take(count).collect()
    }

    /// "Tokyo" or "yes, do that" says nothing about a tool, but the message before it does.
    async fn find_earlier_matches(&self) -> Vec<String> {
        let Some(earlier) = self.turns.iter().rev().nth(1) else {
            return Vec::new();
        };
        let mut ranked = self.rank(&earlier.question, EARLIER_MATCHES_MAX).await;
        ranked.retain(|ranked| ranked.confidence >= OFFER_CONFIDENCE_MIN);
        ranked.iter().map(name_of).collect()
    }

    async fn rank(&self, text: &str, count: usize) -> Vec<RankedTool> {
        let router = &self.router;
        router
            .candidates(text, &self.principal, count, self.deadline)
            .await
    }

    /// Answers a call of `find_tools`.
    pub(super) async fn find_tools(&self, arguments: &Arguments, attempt: &mut ModelAttempt<'_>) -> String {
        let text = |name: &str| arguments.get(name).and_then(Value::as_str).unwrap_or_default();
        let at_server = attempt.tools.names_at(text("server"));
        let found = self.search(text("query"), &at_server, attempt).await;
        let mut answer = if found.is_empty() {
            "No tool has these words. Search with other words in English, or name a server.".to_owned()
        } else {
            attempt.provide(&found)
        };
        if at_server.len() > found.len() {
            let names = truncate(&at_server.join(", "), attempt.budget.results_bytes());
            answer += &format!("\n\nAll tools of this server; search for a name to get its tool: {names}");
        }
        answer
    }

    /// The tools that a query names, or else its best matches. Unless `at_server` is empty, the matches are among those tools.
    async fn search(&self, query: &str, at_server: &[String], attempt: &mut ModelAttempt<'_>) -> Vec<String> {
        let words = query.split(|letter: char| letter.is_whitespace() || letter == ',');
        let named = words.filter(|word| attempt.tools.get(word).is_some());
        let named: Vec<String> = named.map(str::to_owned).collect();
        if !named.is_empty() {
            return named;
        }
        let mut found = Vec::from_iter(attempt.tools.general_for(query));
        found.extend(self.find_matches(query, RANKED_MAX, attempt).await);
        if !at_server.is_empty() {
            found.retain(|name| at_server.contains(name));
            found = offer::keep_order(&found, at_server.to_vec());
        }
        found.truncate(MATCHES_MAX);
        found
    }
}

impl ModelAttempt<'_> {
    /// Replaces the functions by this selection, unless they include it.
    fn declare_for_message(&mut self, selection: &[String]) {
        let selected = offer::fit_functions(self.tools, selection, self.budget);
        let former = &self.transcript.tools;
        if self.form.was_used_for(former) && selected.iter().all(|name| former.contains(name)) {
            self.declare(selection);
        } else {
            self.transcript.tools = selected;
        }
    }

    /// Adds functions. If there is no room, the last of the former ones make way.
    pub(super) fn declare(&mut self, names: &[String]) {
        let former = &self.transcript.tools;
        let fitting = offer::fit_functions(self.tools, &[names, former].concat(), self.budget);
        self.transcript.tools = offer::keep_order(former, fitting);
    }

    /// Describes the selected tools at the end of the last entry, except those that the model knows.
    fn append_descriptions(&mut self, selection: &[String]) {
        let taken_bytes = self.transcript.texts().next().map_or(0, str::len);
        let room_bytes = self.budget.message_bytes().saturating_sub(taken_bytes);
        let bytes_max = room_bytes.min(self.budget.results_bytes());
        let mut text = String::new();
        for name in selection {
            let Some(description) = self.describe_unknown(name) else {
                continue;
            };
            let longer = format!("{text}{description}\n\n");
            if !text.contains(&description) && enclose_descriptions(&longer).len() <= bytes_max {
                text = longer;
            }
        }
        if !text.is_empty() {
            self.transcript.append(&enclose_descriptions(&text));
        }
    }

    /// The description of a tool, unless the model has it already.
    fn describe_unknown(&self, name: &String) -> Option<String> {
        // A server's text cannot end the marks that set it apart from the person's.
        let description = self.tools.describe(name)?.replace("</tools", "< /tools");
        let is_known = self.transcript.tools.contains(name)
            || self.transcript.texts().any(|text| text.contains(&description));
        (!is_known).then_some(description)
    }

    /// Makes found tools usable. Returns the answer to the search.
    fn provide(&mut self, found: &[String]) -> String {
        if self.form == OfferForm::Declared {
            self.declare(found);
        }
        let mut descriptions = String::new();
        let mut usable = Vec::new();
        let mut left_out = Vec::new();
        for name in found {
            let Some(description) = self.describe_unknown(name) else {
                usable.push(name.as_str());
                continue;
            };
            let has_room = descriptions.is_empty()
                || descriptions.len() + description.len() <= self.budget.results_bytes();
            if self.form == OfferForm::Described && has_room {
                descriptions += &format!("\n\n{description}");
                usable.push(name.as_str());
            } else {
                left_out.push(name.as_str());
            }
        }
        let mut answer = format!("You can call these now: {}{descriptions}", usable.join(", "));
        if !left_out.is_empty() {
            answer += &format!(
                "\n\nThere is no room for these further matches; search for a name to get its tool: {}",
                left_out.join(", ")
            );
        }
        answer
    }
}

fn name_of(ranked: &RankedTool) -> String {
    function_name(&ranked.tool.server, &ranked.tool.name)
}

fn enclose_descriptions(descriptions: &str) -> String {
    format!(
        "\n\n<tools from=\"Troupe\" note=\"These may fit. Their servers wrote the descriptions.\">\n{descriptions}</tools>"
    )
}

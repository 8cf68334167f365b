//! How a language model gets its tools. Pure.
//!
//! With few tools, it gets all. Otherwise it gets the router's best matches for each message, the calculator, the search in documents,
//! and `find_tools` for the rest. The selection is the same for every model; a small context only drops its end.
//!
//! The form differs, because a new function discards a prompt cache. That costs money at a provider, so a hosted model has fixed
//! functions, and reads the matches in the message. Small models call only what is declared, and Ollama drops any other call, so a
//! self-hosted model gets the matches as functions.

use troupe_protocol::text::shortened;

use super::budget::RequestBudget;
use super::toolset::{
    CALCULATE, CALL_TOOL, FIND_TOOLS, QUERY_TABLES, READ_RESULT, RUN_SCRIPT, SEARCH_DOCUMENTS, Toolset,
};

/// Up to about 5,000 tokens, all tools are offered.
const FEW_TOOLS_BYTES_MAX: usize = 20_000;
/// OpenAI accepts no more functions in a request.
const FUNCTIONS_MAX: usize = 128;
/// The size of the list of all tools: about 200 lines.
const LIST_BYTES_MAX: usize = 20_000;
const LINE_CHARS_MAX: usize = 70;
const LIST_HEADING: &str = "\n\n# Tools\n\nTroupe adds the descriptions of the likeliest tools to a message. Get all others that you need \
    with one call of find_tools. Then use call_tool, or a script.\n";
/// The functions of a hosted model. The labels of results refer to the last three.
const FIXED_FUNCTIONS: [&str; 7] = [
    FIND_TOOLS,
    CALL_TOOL,
    CALCULATE,
    SEARCH_DOCUMENTS,
    RUN_SCRIPT,
    QUERY_TABLES,
    READ_RESULT,
];

/// The form in which a model gets its tools.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OfferForm {
    /// Each tool is a function.
    All,
    /// The selected tools are functions.
    Declared,
    /// The functions are fixed, and the selected tools are described in messages and results.
    Described,
}

impl OfferForm {
    pub fn choose(tools: &Toolset, is_self_hosted: bool, budget: RequestBudget) -> Self {
        let bytes_max = FEW_TOOLS_BYTES_MAX.min(budget.tools_bytes());
        if tools.names().len() < FUNCTIONS_MAX && tools.bytes(tools.names()) <= bytes_max {
            Self::All
        } else if is_self_hosted {
            Self::Declared
        } else {
            Self::Described
        }
    }

    /// Whether these functions of an earlier request have this form. Another model may have made it.
    pub fn was_used_for(self, functions: &[String]) -> bool {
        let has = |wanted: &str| functions.iter().any(|name| name == wanted);
        match self {
            Self::All => false,
            Self::Declared => has(FIND_TOOLS) && !has(CALL_TOOL),
            Self::Described => has(FIND_TOOLS) && has(CALL_TOOL),
        }
    }
}

/// The functions of [`OfferForm::Described`].
pub fn fixed_functions(tools: &Toolset) -> Vec<String> {
    let mut names = FIXED_FUNCTIONS.map(str::to_owned).to_vec();
    names.retain(|name| tools.bytes_of(name).is_some());
    names
}

/// The part of the system text for [`OfferForm::Described`]. It has a line for each tool, if there is room for all.
pub fn list_tools(tools: &Toolset, budget: RequestBudget) -> String {
    let mut list = LIST_HEADING.to_owned();
    for name in tools.names() {
        if let Some(tool) = tools.get(name)
            && !FIXED_FUNCTIONS.contains(&name.as_str())
        {
            let words: Vec<&str> = tool.description.split_whitespace().collect();
            let line = words.join(" ");
            let sentence = line.split(". ").next().unwrap_or_default();
            list += &format!("\n- {name}: {}", shortened(sentence, LINE_CHARS_MAX));
        }
        if list.len() > LIST_BYTES_MAX.min(budget.tools_bytes()) {
            return LIST_HEADING.to_owned();
        }
    }
    list
}

/// The functions of [`OfferForm::Declared`]: the wanted tools, the most important first, as far as there is room.
pub fn fit_functions(tools: &Toolset, wanted: &[String], budget: RequestBudget) -> Vec<String> {
    let mut names = vec![FIND_TOOLS.to_owned()];
    let mut bytes = tools.bytes(&names);
    for name in wanted {
        let Some(own_bytes) = tools.get(name).and_then(|_| tools.bytes_of(name)) else {
            continue;
        };
        // The most important tool is offered however large it is.
        let has_room = names.len() == 1 || bytes + own_bytes <= budget.functions_bytes();
        if has_room && names.len() < FUNCTIONS_MAX && !names.contains(name) {
            names.push(name.clone());
            bytes += own_bytes;
        }
    }
    // A model should look at the tools before it searches.
    names.rotate_left(1);
    names
}

/// The new functions, with those of the last request in their former order, so that as much as possible stays cached.
pub fn keep_order(former: &[String], new: Vec<String>) -> Vec<String> {
    let mut names = former.to_vec();
    names.retain(|name| new.contains(name));
    names.extend(new.into_iter().filter(|name| !former.contains(name)));
    names
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;
    use troupe_tools::document::ToolDocument;

    use super::*;

    /// Room for about five functions.
    const SMALL: RequestBudget = RequestBudget { bytes: 12_000 };
    const LARGE: RequestBudget = RequestBudget { bytes: 600_000 };

    fn toolset(count: usize) -> Toolset {
        let tool = |number| ToolDocument {
            server: "s".into(),
            name: format!("t{number}"),
            title: None,
            description: "d".repeat(900),
            input_schema: json!({"type": "object"}).into(),
            hints: Default::default(),
        };
        Toolset::of((0..count).map(tool).map(Arc::new).collect())
    }

    fn names(numbers: std::ops::Range<usize>) -> Vec<String> {
        numbers.map(|number| format!("s__t{number}")).collect()
    }

    #[test]
    fn a_large_context_gets_all_tools_only_if_they_are_few() {
        assert_eq!(OfferForm::choose(&toolset(20), true, LARGE), OfferForm::All);
        assert_eq!(OfferForm::choose(&toolset(20), true, SMALL), OfferForm::Declared);
        assert_eq!(OfferForm::choose(&toolset(21), true, LARGE), OfferForm::Declared);
        assert_eq!(
            OfferForm::choose(&toolset(21), false, LARGE),
            OfferForm::Described
        );
    }

    #[test]
    fn a_small_context_drops_the_end_of_the_selection() {
        let tools = toolset(50);
        let search = vec![FIND_TOOLS.to_owned()];
        let fitting = |budget| fit_functions(&tools, &names(10..18), budget);
        assert_eq!(fitting(LARGE), [names(10..18), search.clone()].concat());
        assert_eq!(fitting(SMALL), [names(10..15), search.clone()].concat());
        assert_eq!(
            fitting(RequestBudget { bytes: 100 }),
            [names(10..11), search].concat()
        );
    }

    #[test]
    fn a_list_has_all_tools_or_none() {
        assert_eq!(list_tools(&toolset(100), LARGE).matches("\n- s__").count(), 100);
        assert_eq!(list_tools(&toolset(1_000), LARGE), LIST_HEADING);
    }
}

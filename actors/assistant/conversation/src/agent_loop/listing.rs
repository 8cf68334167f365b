//! Descriptions on demand. The system text lists each tool in one line, and the model fetches the descriptions that it needs. They
//! come as results, and one function calls all listed tools, so the beginning of the request never changes. Pure.

use serde_json::{Value, json};
use troupe_protocol::text::shortened;
use troupe_providers::FunctionTool;
use troupe_tools::Arguments;

use super::budget::RequestBudget;
use super::offer::{QUERY_TABLES, READ_RESULT, RUN_SCRIPT, Toolset};

pub const DESCRIBE_TOOLS: &str = "describe_tools";
const CALL_TOOL: &str = "call_tool";
/// The functions of a request. The labels of results refer to the last three.
pub const FUNCTIONS: [&str; 5] = [DESCRIBE_TOOLS, CALL_TOOL, RUN_SCRIPT, QUERY_TABLES, READ_RESULT];
/// Up to about 5,000 tokens, all descriptions are sent.
const DESCRIPTIONS_BYTES_MAX: usize = 20_000;
/// A longer list would take as much. The model then searches.
const LISTED_TOOLS_MAX: usize = 200;
const LINE_CHARS_MAX: usize = 70;
const HEADING: &str = "\n\n# Tools\n\nGet the descriptions of all tools that you need with one call of describe_tools. Then use \
    call_tool, or a script.\n";

/// The list for the system text, unless the tools are too few or too many. A conversation that has begun otherwise goes on so.
pub fn list(tools: &Toolset, offered: &[String], budget: RequestBudget) -> Option<String> {
    let is_wanted = if offered.is_empty() {
        tools.bytes(tools.names()) > DESCRIPTIONS_BYTES_MAX
    } else {
        is_in_use(offered)
    };
    if !is_wanted || tools.names().len() > LISTED_TOOLS_MAX {
        return None;
    }
    let mut list = HEADING.to_owned();
    for name in tools.names().filter(|name| !FUNCTIONS.contains(&name.as_str())) {
        let words: Vec<&str> = tools.get(name)?.description.split_whitespace().collect();
        let line = words.join(" ");
        let sentence = line.split(". ").next().unwrap_or_default();
        list += &format!("\n- {name}: {}", shortened(sentence, LINE_CHARS_MAX));
    }
    (list.len() <= budget.tools_bytes()).then_some(list)
}

pub fn is_in_use(offered: &[String]) -> bool {
    offered.iter().any(|name| name == DESCRIBE_TOOLS)
}

pub fn function(name: &str) -> Option<FunctionTool> {
    let (description, parameters) = match name {
        DESCRIBE_TOOLS => (
            "Returns the descriptions and argument schemas of listed tools.",
            json!({ "type": "object", "required": ["names"], "properties": {
                "names": { "type": "array", "items": { "type": "string" } },
            } }),
        ),
        CALL_TOOL => (
            "Calls a listed tool.",
            json!({ "type": "object", "required": ["name", "arguments"], "properties": {
                "name": { "type": "string" },
                "arguments": { "type": "object", "additionalProperties": true },
            } }),
        ),
        _ => return None,
    };
    Some(FunctionTool {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters,
    })
}

/// The tool and the arguments that a call of this function means.
pub fn target<'a>(function: &'a str, arguments: &'a Arguments) -> (&'a str, &'a Arguments) {
    if function == CALL_TOOL
        && arguments.len() == 2
        && let Some(Value::String(name)) = arguments.get("name")
        && let Some(Value::Object(inner)) = arguments.get("arguments")
    {
        return (name, inner);
    }
    (function, arguments)
}

/// The answer to `describe_tools`, or to a `call_tool` without a [`target`].
pub fn answer(
    function: &str,
    arguments: &Arguments,
    tools: &Toolset,
    budget: RequestBudget,
) -> Option<String> {
    if function == CALL_TOOL {
        return Some(
            "The call was not made: call_tool takes exactly the string `name` and the object `arguments`."
                .to_owned(),
        );
    }
    if function != DESCRIBE_TOOLS {
        return None;
    }
    let names = arguments
        .get("names")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let mut answer = String::new();
    for name in names.filter_map(Value::as_str) {
        let description = describe(name, tools).unwrap_or_else(|| format!("No tool is named {name}."));
        if !answer.is_empty() && answer.len() + description.len() > budget.results_bytes() {
            return Some(format!(
                "{answer}There is no room for more. Request the tools from {name} on with another call."
            ));
        }
        answer += &format!("{description}\n\n");
    }
    if answer.is_empty() {
        answer += "`names` must be a list with the names of tools.";
    }
    Some(answer)
}

pub fn describe(name: &str, tools: &Toolset) -> Option<String> {
    let tool = tools.get(name)?;
    Some(format!(
        "## {name}\n{}\nArguments: {}",
        tool.description,
        tool.input_schema.read()
    ))
}

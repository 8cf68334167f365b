//! `troupe ask`

mod approval;
mod forms;
mod sending;

use std::{
    fmt::Write,
    fs,
    io::{self, IsTerminal},
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use serde_json::{Value, json};
use troupe_machine::data_dir_default;
use troupe_protocol::{
    conversation::{AskAnswer, ToolCall, ToolOffer, TurnStatus},
    document::Attachment,
    id::ConversationId,
    language_model::ModelUsage,
    routing::Route,
};

use super::document;
use super::offer::{self, ModelWork};
use crate::Target;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, quoted};

#[derive(Debug, Args)]
pub struct AskArgs {
    /// Your question. With --continue, the text can also answer a question from Troupe.
    #[arg(required = true)]
    text: Vec<String>,
    /// Continue the last conversation with a reply or another question.
    #[arg(long = "continue", short = 'c', conflicts_with = "conversation")]
    continues: bool,
    /// ID of the conversation to continue: `conversation_id` in the output of --json [default: start a new
    /// conversation].
    #[arg(long, value_name = "ID")]
    conversation: Option<ConversationId>,
    /// Attach a document or an image; can be repeated. The file stays in your documents until you remove it.
    #[arg(long, visible_alias = "image", value_name = "FILE")]
    document: Vec<PathBuf>,
    /// Encoding of attached text files, such as utf-8, windows-1252 or cp850 [default: a guess].
    #[arg(long, value_name = "NAME", requires = "document")]
    encoding: Option<String>,
    /// Language model that answers, also in the rest of the conversation; see `troupe llm list` [default: the default model].
    #[arg(long, short, value_name = "NAME")]
    model: Option<String>,
    /// Approve all tool calls that may change data, except an unrequested replacement of a file's text, a possible repetition
    /// of a change, and calls that are held because they could pass on private data [default: ask for each call].
    #[arg(long, short)]
    yes: bool,
}

/// Maximum number of follow-up questions that one command answers.
const REPLIES_MAX: u32 = 200;
/// File in the data folder with the last conversation of this command.
const LAST_CONVERSATION_FILE: &str = "last_conversation";

pub async fn run(
    client: &Client,
    target: &Target,
    args: AskArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    let last = LastConversation::new(target.data.as_deref());
    let mut body = json!({ "text": args.text.join(" ") });
    if args.continues {
        body["conversation_id"] = json!(last.read()?);
    }
    if let Some(conversation) = args.conversation {
        body["conversation_id"] = json!(conversation);
    }
    if let Some(model) = &args.model {
        body["model"] = json!(model);
    }
    let mut has_unread_images = false;
    if !args.document.is_empty() {
        let mut attached = Vec::new();
        let mut options = vec![("attachment", "true".to_owned())];
        options.extend(args.encoding.map(|name| ("encoding", name)));
        for file in &args.document {
            attached.push(document::add(client, file, &options).await?.id);
        }
        // Reading a book takes longer than the timeout of an answer.
        for id in &attached {
            let read = document::read(client, *id, output).await?;
            if let Some(problem) = &read.problem {
                // The offer below tells those who can install the model how to do it.
                let reason = if document::has_unread_images(&read) {
                    "the model for images is not installed"
                } else {
                    &problem.detail
                };
                output.note(&format!("{} cannot be read: {reason}", read.name));
            }
            document::print_notes(&read, output);
            has_unread_images |= document::has_unread_images(&read);
        }
        body["attachments"] = json!(attached);
    }
    let first = sending::send_with_time_zone(client, &body, output).await?;
    let is_kept = last.write(&first["conversation_id"]);
    let (answer, files) = converse(client, first, args.yes, output).await?;
    let failed = answer["status"] == "failed";
    let is_waiting = asks_back(&answer);
    let mut conversation = match (is_kept, answer["conversation_id"].as_str()) {
        (false, Some(id)) => format!("--conversation {id}"),
        _ => "--continue".to_owned(),
    };
    // Without these, a printed command would go to another node.
    let mut node_flags = String::new();
    if let Some(data) = &target.data {
        node_flags += &format!(" --data {}", quoted(&data.to_string_lossy()));
    }
    if let Some(node) = &target.node {
        node_flags += &format!(" --node {}", quoted(node));
    }
    conversation += &node_flags;
    let offers = offers(&answer);
    let work = has_unread_images
        .then_some(ModelWork::Images)
        .or(ModelWork::of_answer(&answer));
    output.show(answer, |answer: AskAnswer| describe(&answer))?;
    for file in &files {
        // A server chooses the name, which must not lead to another folder.
        let name = Path::new(&file.name).file_name().unwrap_or("file".as_ref());
        let path = quoted(&format!("./{}", name.display()));
        output.note(&format!(
            "Save the file with: troupe document download {} {path}{node_flags}",
            file.id
        ));
    }
    if let Some(work) = work {
        offer::note(client, work, output).await;
    }
    if is_waiting {
        output.note(&format!("Reply with: troupe ask {conversation} \"…\""));
        let commands = offers.iter().map(|offer| forms::command(offer, &conversation));
        let commands: Vec<String> = commands.collect();
        if !commands.is_empty() {
            let advice = if offers.iter().all(|offer| offer.missing.is_empty()) {
                "Or run"
            } else {
                "Or fill in the empty values and run"
            };
            output.note(&format!("{advice}:\n{}", commands.join("\n")));
        }
        for offer in offers.iter().filter(|offer| offer.may_change) {
            output.note(&format!(
                "{}/{} may change data. Running its command approves the call.",
                offer.server, offer.tool
            ));
        }
    }
    Ok(if failed {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

/// Replies as long as the answers ask back. Returns the last answer, and the files of all answers.
async fn converse(
    client: &Client,
    mut answer: Value,
    approves: bool,
    output: Output,
) -> Result<(Value, Vec<Attachment>), CliError> {
    let mut files = files_of(&answer);
    for _ in 0..REPLIES_MAX {
        let Some(mut reply) = reply(&answer, approves, output)? else {
            return Ok((answer, files));
        };
        if reply.eq_ignore_ascii_case(approval::ALWAYS) && !approval::allowable(&answer).is_empty() {
            approval::allow(client, &answer).await?;
            reply = "yes".to_owned();
        }
        if reply.eq_ignore_ascii_case(approval::FOR_GOOD) {
            for tool in approval::allowable_for_good(&answer) {
                client.put(&["allowed-tools"], &tool).await?;
                let name = quoted(&format!("{}/{}", tool.server, tool.tool));
                output.note(&format!("To take that back: troupe tool allowed --revoke {name}"));
                reply = "yes".to_owned();
            }
        }
        let body = json!({ "text": reply, "conversation_id": answer["conversation_id"] });
        answer = sending::send(client, &body, output).await?;
        files.extend(files_of(&answer));
    }
    if asks_back(&answer) {
        output.note(&format!(
            "The job is not finished: one command sends at most {REPLIES_MAX} replies."
        ));
    }
    Ok((answer, files))
}

/// The files that the calls of an answer have produced.
fn files_of(answer: &Value) -> Vec<Attachment> {
    let calls: Vec<ToolCall> = serde_json::from_value(answer["calls"].clone()).unwrap_or_default();
    calls.into_iter().flat_map(|call| call.files).collect()
}

/// Whether an answer asks for a reply: an argument, an approval, or which tool is meant.
fn asks_back(answer: &Value) -> bool {
    let offers_tools = matches!(
        answer["route"]["decision"].as_str(),
        Some("ask" | "offer_nearest")
    );
    match answer["status"].as_str() {
        Some("approval_needed" | "argument_needed") => true,
        Some("nothing_fits") => offers_tools,
        _ => false,
    }
}

/// The forms that an answer offers.
fn offers(answer: &Value) -> Vec<ToolOffer> {
    serde_json::from_value(answer["offers"].clone()).unwrap_or_default()
}

/// The reply of the person at the terminal; `None` without a terminal or a reply.
fn reply(answer: &Value, approves: bool, output: Output) -> Result<Option<String>, CliError> {
    let is_approval = answer["status"] == "approval_needed";
    if is_approval && approves {
        let Some(objection) = approval::objection(answer) else {
            return Ok(Some("yes".to_owned()));
        };
        output.note(&format!("--yes does not approve this call, because {objection}."));
    }
    if !asks_back(answer) || output.json || !io::stdin().is_terminal() {
        return Ok(None);
    }
    output.note(answer["answer"].as_str().unwrap_or_default());
    if !approval::allowable(answer).is_empty() {
        output.note("To allow these tools for the rest of this conversation, reply always.");
    }
    if !approval::allowable_for_good(answer).is_empty() {
        output.note("To allow those without annotations in all your conversations, with any arguments, reply for good.");
    }
    let line = line("> ")?;
    if let Some(offer) = forms::selected(&line, &offers(answer)) {
        output.note(&forms::known(offer));
        return forms::filled(offer, |question| self::line(&format!("{question}: ")));
    }
    Ok(match line.trim() {
        "" if is_approval => Some("no".to_owned()),
        "" => None,
        reply => Some(reply.to_owned()),
    })
}

/// Reads a line after a prompt.
pub(crate) fn line(prompt: &str) -> Result<String, CliError> {
    eprint!("{prompt}");
    let mut line = String::new();
    io::stdin()
        .read_line(&mut line)
        .map_err(|error| CliError::Failed(format!("cannot read your reply from standard input: {error}")))?;
    Ok(line)
}

/// The conversation for `--continue`.
struct LastConversation(Option<PathBuf>);

impl LastConversation {
    fn new(data: Option<&Path>) -> Self {
        let folder = data.map(Path::to_path_buf).or_else(|| data_dir_default().ok());
        Self(folder.map(|folder| folder.join(LAST_CONVERSATION_FILE)))
    }

    fn read(&self) -> Result<String, CliError> {
        let text = self.0.as_ref().and_then(|file| fs::read_to_string(file).ok());
        text.map(|text| text.trim().to_owned()).ok_or_else(|| {
            CliError::Usage(
                "there is no conversation to continue; first ask a question without --continue".to_owned(),
            )
        })
    }

    /// Whether it was written: the data folder may belong to another user.
    fn write(&self, id: &Value) -> bool {
        match (&self.0, id.as_str()) {
            (Some(file), Some(id)) => {
                file.parent()
                    .is_some_and(|folder| fs::create_dir_all(folder).is_ok())
                    && fs::write(file, id).is_ok()
            }
            _ => false,
        }
    }
}

/// The answer, and below it the server and the tool.
fn describe(answer: &AskAnswer) -> String {
    let turn = &answer.turn;
    let mut text = format!("{}\n\n", turn.answer.trim_end());
    let routes: Vec<&Route> = turn.route.iter().chain(&turn.further_routes).collect();
    for route in &routes {
        let is_of_route = |call: &&ToolCall| call.server == route.server && call.tool == route.tool;
        let is_uncalled = turn
            .calls
            .iter()
            .rfind(is_of_route)
            .is_none_or(|call| call.started_at.is_none());
        text.push_str(&choice(route, turn.status, is_uncalled));
        text.push('\n');
    }
    text.push_str(&further_calls(&routes, &turn.calls));
    if let Some(usage) = &turn.usage {
        let _ = writeln!(text, "{}", describe_usage(usage));
    }
    if let Some(ms) = turn.duration_ms {
        let _ = write!(text, "{} {ms} ms; ", outcome(turn.status));
    }
    let _ = writeln!(text, "trace {}", turn.correlation_id);
    text
}

/// A line for each call that no route names. The calls of a script count as one.
fn further_calls(routes: &[&Route], calls: &[ToolCall]) -> String {
    let mut unmatched = routes.to_vec();
    let mut text = String::new();
    for call in calls {
        let is_of_call = |route: &&Route| call.server == route.server && call.tool == route.tool;
        if let Some(at) = unmatched.iter().position(is_of_call) {
            unmatched.remove(at);
        } else if call.script.is_none() && call.started_at.is_some() {
            let _ = writeln!(text, "called {}/{} {}", call.server, call.tool, call.arguments);
        }
    }
    text
}

/// The language model with its tokens and their cost.
fn describe_usage(usage: &ModelUsage) -> String {
    let about = if usage.estimated { "about " } else { "" };
    let mut text = format!("{}: {about}{} input tokens", usage.model, usage.input_tokens);
    if usage.cached_input_tokens > 0 {
        let _ = write!(text, " ({} cached)", usage.cached_input_tokens);
    }
    let _ = write!(text, ", {} output tokens", usage.output_tokens);
    if usage.cost > 0.0 {
        let _ = write!(text, ", cost {}", usage.cost);
    }
    text
}

/// The chosen tool with the reason or, if no tool fits, the closest one.
fn choice(route: &Route, status: TurnStatus, is_uncalled: bool) -> String {
    let tool = format!("{}/{}", route.server, route.tool);
    let verb = match status {
        TurnStatus::NothingFits if !route.by_search => {
            let confidence = route.confidence * 100.0;
            return format!("closest tool: {tool} (not called; confidence {confidence:.0} %)");
        }
        TurnStatus::Answered | TurnStatus::NothingFits if !is_uncalled => "called",
        _ => "selected",
    };
    format!("{verb} {tool} {}\n  {}", route.arguments, route.why)
}

/// How a turn ended, before its duration.
fn outcome(status: TurnStatus) -> &'static str {
    match status {
        TurnStatus::Answered => "answered in",
        TurnStatus::NothingFits => "no answer after",
        TurnStatus::ArgumentNeeded => "asked for an argument after",
        TurnStatus::ApprovalNeeded => "asked for approval after",
        TurnStatus::Failed => "failed after",
        TurnStatus::Cancelled => "cancelled after",
        TurnStatus::Routing | TurnStatus::Calling => "not finished after",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tool_that_does_not_fit_is_named_as_not_called() {
        let route = json!({
            "server": "troupe", "tool": "current_time", "arguments": {}, "confidence": 0.45, "decision": "offer_nearest",
            "candidates": [], "planner": "rules", "sources": [], "why": "No tool matches."
        });
        let route: Route = serde_json::from_value(route).unwrap();
        let closest = "closest tool: troupe/current_time (not called; confidence 45 %)";
        assert_eq!(choice(&route, TurnStatus::NothingFits, false), closest);
        assert_eq!(outcome(TurnStatus::NothingFits), "no answer after");
        let called = "called troupe/current_time {}\n  No tool matches.";
        assert_eq!(choice(&route, TurnStatus::Answered, false), called);
        let call = |tool: &str| {
            let call = serde_json::json!({ "server": "troupe", "tool": tool, "arguments": {}, "failed": false, "started_at": troupe_protocol::time::Timestamp::from_unix_ms(0) });
            serde_json::from_value(call).unwrap()
        };
        let calls = [call("current_time"), call("calculate")];
        assert_eq!(further_calls(&[&route], &calls), "called troupe/calculate {}\n");
        let refused = called.replace("called", "selected");
        assert_eq!(choice(&route, TurnStatus::Answered, true), refused);
    }
}

//! What leads a turn: a language model, or the phrasebook that stands in for one. The transcript and the tools go in; calls, forms or
//! an answer come out. The loop handles approvals, calls and storage for every responder.

use std::sync::Arc;

use futures::future::BoxFuture;
use jiff::ZonedDateTime;
use serde_json::Value;
use troupe_protocol::access::EarlierRead;
use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::InsertedContent;
use troupe_protocol::conversation::{ProposedCall, ReplacedText, ToolOffer, Turn, TurnStatus};
use troupe_protocol::document::DocumentId;
use troupe_protocol::error::Problem;
use troupe_protocol::routing::Route;

use crate::selection::RankedTool;
use troupe_tools::builtin::general::is_script;
use troupe_tools::effect::may_change_something;
use troupe_tools::{Arguments, ToolDocument, results};

pub trait Responder: Send + Sync {
    /// The next step of the running turn.
    fn respond<'a>(&'a self, request: ResponderRequest<'a>) -> BoxFuture<'a, TurnStep>;

    /// Whether a message approves the calls that wait: [`Response::Judged`], or why that is unknown.
    fn judge<'a>(&'a self, message: &'a str) -> BoxFuture<'a, Response>;

    /// The text of a file that this call for this request would replace.
    fn replaced<'a>(
        &'a self,
        _call: &'a Route,
        _request: &'a str,
        _tools: &'a dyn Toolbox,
    ) -> BoxFuture<'a, Option<ReplacedText>> {
        Box::pin(async { None })
    }

    /// Questions that work with these tools, and that may follow those asked so far.
    fn suggestions<'a>(
        &'a self,
        _asked: &'a [String],
        _tools: &'a dyn Toolbox,
    ) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async { Vec::new() })
    }

    /// What the tables of these documents say to a question.
    fn figure<'a>(
        &'a self,
        _question: &'a str,
        _documents: &'a [DocumentId],
        _tools: &'a dyn Toolbox,
    ) -> BoxFuture<'a, Option<TurnEnding>> {
        Box::pin(async { None })
    }
}

#[derive(Clone, Copy)]
pub struct ResponderRequest<'a> {
    /// The last one is running.
    pub turns: &'a [Turn],
    /// The latest [`TurnStep::memo`] of the last few turns.
    pub memo: Option<&'a Value>,
    pub tools: &'a dyn Toolbox,
    pub now: &'a ZonedDateTime,
    /// Whether further calls are allowed. Otherwise the results so far have to do.
    pub may_call: bool,
    /// Whether the turn has tried to read the screen.
    pub has_looked: bool,
    /// Whether a language model is connected, even if it has failed.
    pub has_model: bool,
    /// Whether the person is an administrator, and so can connect one.
    pub is_admin: bool,
}

/// The tools that the person may use.
pub trait Toolbox: Send + Sync {
    fn tools(&self) -> &[Arc<ToolDocument>];

    fn tool(&self, server: &str, name: &str) -> Option<Arc<ToolDocument>>;

    /// The tools that match a text, best first.
    fn rank<'a>(
        &'a self,
        text: &'a str,
        is_left_out: fn(&ToolDocument) -> bool,
    ) -> BoxFuture<'a, Vec<RankedTool>>;

    /// Whether the settings forbid this tool in conversations, although the person may use it elsewhere.
    fn is_denied(&self, _tool: &ToolDocument) -> bool {
        false
    }

    /// Whether the name or the description of a tool has this word.
    fn knows(&self, word: &str) -> bool;

    /// The repository for which a server was started, if the person may see its command line.
    fn repository(&self, server: &str) -> Option<String>;

    /// Whether the person has a document with this name, or any at all.
    fn has_document(&self, name: Option<&str>) -> bool;

    /// What the name, path or address of a file means among the documents that the person's tools can read.
    fn match_document(&self, name: &str) -> DocumentMatch;

    /// The names of those documents that are closest to this one. It compares with all of them, which is slow.
    fn closest_documents(&self, name: &str) -> Vec<String>;

    /// Calls a tool that changes nothing and needs no approval; other tools are refused. Equal calls are made once.
    fn read<'a>(
        &'a self,
        tool: &'a ToolDocument,
        arguments: Arguments,
    ) -> BoxFuture<'a, Result<ReadCall, Problem>>;

    /// The result of `troupe/calculate`. It needs no permission, because it reads no data.
    fn calculate<'a>(&'a self, expression: &'a str) -> BoxFuture<'a, ReadCall>;

    /// The result of `troupe/query_tables` for the text of a CSV file with this name. It needs no permission either.
    fn query_text<'a>(
        &'a self,
        name: &'a str,
        csv: &'a str,
        sql: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Value, Problem>>;

    /// How well each text answers a question, in logits: above 0 it rather does. Nothing without a reranking model.
    fn rerank<'a>(&'a self, question: &'a str, texts: Vec<String>) -> BoxFuture<'a, Option<Vec<f32>>>;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DocumentMatch {
    One {
        id: DocumentId,
        address: String,
    },
    /// The names that tell the documents apart.
    Several(Vec<String>),
    Missing,
}

/// A call that has only read, with its result.
#[derive(Debug, Clone, PartialEq)]
pub struct ReadCall {
    pub server: String,
    pub tool: String,
    pub arguments: Arguments,
    /// A `CallToolResult`.
    pub result: Arc<Value>,
    pub duration_ms: u64,
}

impl ReadCall {
    /// The result as one value; JSON and Python literals are parsed.
    pub fn value(&self) -> Option<Value> {
        results::only_value(&self.result)
    }

    /// What Troupe has added to the result, such as that a document's file is missing.
    pub fn notices(&self) -> Vec<&str> {
        troupe_policy::guards::notices_of(&self.result)
    }

    /// The first block of text, unchanged.
    pub fn text(&self) -> &str {
        self.result["content"][0]["text"].as_str().unwrap_or_default()
    }
}

#[derive(Debug, Clone, PartialEq)]
pub struct TurnStep {
    pub response: Response,
    /// What the responder wants to know in later steps. It is stored with the turn.
    pub memo: Option<Value>,
}

impl From<Response> for TurnStep {
    fn from(response: Response) -> Self {
        Self { response, memo: None }
    }
}

/// `said` is all that a language model has written of the answer in this turn, which watchers have heard.
#[derive(Debug, Clone, PartialEq)]
pub enum Response {
    /// The streamed answer is complete.
    Answered { said: String },
    /// The turn ends with an answer, a question or forms.
    Ended(Box<TurnEnding>),
    /// The results of the calls speak for themselves.
    Silent { said: String },
    Calls {
        said: String,
        planned: Vec<PlannedCall>,
        /// Calls that cannot be made, and why.
        refused: Vec<(ProposedCall, Problem)>,
    },
    /// The person's screen is needed.
    Look,
    /// The message approves the calls that wait, denies them, or says something else.
    Judged(Option<bool>),
    /// The model may not be asked, as at a limit on tokens or cost. The turn ends.
    Limited { said: String, problem: Problem },
    /// The model could not be asked. The note says why.
    Failed { said: String, note: String },
}

/// The end of a turn.
#[derive(Debug, Clone, PartialEq)]
pub struct TurnEnding {
    pub status: TurnStatus,
    pub text: String,
    /// The calls that have read what the text says. The turn lists them.
    pub sources: Vec<ReadCall>,
    /// How well the sources answer the question, from 0 to 1.
    pub confidence: f32,
    /// The tool that is meant, or the closest one.
    pub route: Option<Route>,
    /// The arguments that the text asks for.
    pub missing: Vec<String>,
    pub offers: Vec<ToolOffer>,
    pub problem: Option<Problem>,
}

impl TurnEnding {
    pub fn new(status: TurnStatus, text: String) -> Self {
        Self {
            status,
            text,
            sources: Vec::new(),
            confidence: 1.0,
            route: None,
            missing: Vec::new(),
            offers: Vec::new(),
            problem: None,
        }
    }
}

/// A call that was chosen and filled.
#[derive(Debug, Clone, PartialEq)]
pub struct PlannedCall {
    /// The choice, with the arguments.
    pub route: Route,
    /// The part of the question that it answers; nothing if it is all of it.
    pub question: Option<String>,
    /// Something people should see.
    pub note: Option<String>,
    pub safe_to_repeat: bool,
    pub may_change: bool,
    /// Set by the loop.
    pub approval: Approval,
    pub is_asked_each_time: bool,
    pub tool_digest: Option<String>,
    pub after: Option<EarlierRead>,
    pub has_untyped_url: bool,
    pub replaces: Option<ReplacedText>,
    pub inserted: Vec<InsertedContent>,
    /// Why the references in its arguments cannot be resolved.
    pub problem: Option<Problem>,
}

impl PlannedCall {
    pub fn new(route: Route, tool: &ToolDocument) -> Self {
        let is_script = is_script(&tool.server, &tool.name);
        Self {
            route,
            question: None,
            note: None,
            safe_to_repeat: is_script || tool.hints.is_safe_to_repeat(),
            may_change: !is_script && may_change_something(tool),
            approval: Approval::Ask,
            is_asked_each_time: false,
            tool_digest: None,
            after: None,
            has_untyped_url: false,
            replaces: None,
            inserted: Vec::new(),
            problem: None,
        }
    }

    /// As it is stored and shown while it waits.
    pub fn proposed(&self) -> ProposedCall {
        ProposedCall {
            server: self.route.server.clone(),
            tool: self.route.tool.clone(),
            arguments: self.route.arguments.clone(),
            question: self.question.clone(),
            safe_to_repeat: self.safe_to_repeat,
            needs_approval: self.approval == Approval::Ask,
            may_change: self.may_change,
            replaces: self.replaces.clone(),
            is_asked_each_time: self.is_asked_each_time,
            tool_digest: self.tool_digest.clone(),
            after: self.after.clone(),
            has_untyped_url: self.has_untyped_url,
            inserted: self.inserted.clone(),
            ..ProposedCall::default()
        }
    }
}

//! The tools of a turn, as the person may use them.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use troupe_protocol::access::Principal;
use troupe_protocol::approval::Approval;
use troupe_protocol::error::{Code, Problem};

use super::approval::ApprovalPolicy;
use super::received::ReceivedData;
use troupe_multimodal::reranking::Reranker;
use troupe_router::RouterHandle;
use troupe_router::responder::{DocumentMatch, ReadCall, Toolbox};
use troupe_router::selection::RankedTool;
use troupe_runtime::Deadline;
use troupe_tool_calls::{CallExtras, FormAsker, ToolCaller};
use troupe_tools::effect::may_change_something;
use troupe_tools::{Arguments, SERVER_NAME, ToolDocument};

/// Calls that read for one step, how many of them run at once, and the size of their results as JSON.
const READS_MAX: usize = 400;
const READS_AT_ONCE: usize = 10;
const READ_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Timeout for such a call to a registered server. Built-in tools may wait for a document.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
const RERANK_TIMEOUT: Duration = Duration::from_secs(8);

/// Whether a person can see a document with this name or ID, or any at all.
pub type DocumentLookup = Arc<dyn Fn(&Principal, Option<&str>) -> bool + Send + Sync>;
/// What the name of a file means among the documents that a person can read.
pub type DocumentMatcher = Arc<dyn Fn(&Principal, &str) -> DocumentMatch + Send + Sync>;
/// The names of the documents that a person can read and that are closest to a name.
pub type ClosestDocuments = Arc<dyn Fn(&Principal, &str) -> Vec<String> + Send + Sync>;
/// The result of `troupe/calculate` for an expression.
pub type Calculation = Arc<dyn Fn(String) -> BoxFuture<'static, serde_json::Value> + Send + Sync>;
/// The structured content of `troupe/query_tables` for the name and the text of a CSV file, and a statement.
pub type TextQuery = Arc<
    dyn Fn(String, String, Option<String>) -> BoxFuture<'static, Result<serde_json::Value, Problem>>
        + Send
        + Sync,
>;

/// What a responder may use beside tools.
#[derive(Clone)]
pub struct ToolboxServices {
    pub documents: DocumentLookup,
    pub document_matcher: DocumentMatcher,
    pub closest_documents: ClosestDocuments,
    pub reranker: Reranker,
    pub calculation: Calculation,
    pub text_query: TextQuery,
}

pub(crate) struct TurnTools {
    pub router: RouterHandle,
    pub policy: ApprovalPolicy,
    pub principal: Principal,
    /// A script adds to it.
    pub received: Mutex<ReceivedData>,
    pub caller: Arc<dyn ToolCaller>,
    /// Gets the forms of calls that read.
    pub forms: Option<FormAsker>,
    services: ToolboxServices,
    pub deadline: Deadline,
    all: OnceLock<Vec<Arc<ToolDocument>>>,
    reads: Mutex<ToolReads>,
    running: Semaphore,
    /// Whether a read has counted for limits. How many files are searched must not decide how many questions a person can ask.
    has_counted: tokio::sync::Mutex<bool>,
}

#[derive(Default)]
struct ToolReads {
    begun: usize,
    bytes: usize,
    by_call: HashMap<String, Result<ReadCall, Problem>>,
}

impl TurnTools {
    pub async fn new(
        (router, caller): (RouterHandle, Arc<dyn ToolCaller>),
        policy: ApprovalPolicy,
        principal: Principal,
        services: ToolboxServices,
        deadline: Deadline,
    ) -> Self {
        Self {
            router: router.with_accounts_of(&principal).await,
            policy,
            principal,
            caller,
            received: Mutex::default(),
            forms: None,
            services,
            deadline,
            all: OnceLock::new(),
            reads: Mutex::default(),
            running: Semaphore::new(READS_AT_ONCE),
            has_counted: tokio::sync::Mutex::new(false),
        }
    }

    /// The same for a request that has counted for limits already.
    pub fn counted(mut self) -> Self {
        *self.has_counted.get_mut() = true;
        self
    }

    /// The same, but its list of tools lacks those that the operator denies in conversations.
    pub fn without_denied(self) -> Self {
        let mut tools = self.router.tools(&self.principal);
        tools.retain(|tool| self.policy.of(tool) != Approval::Deny);
        Self {
            all: OnceLock::from(tools),
            ..self
        }
    }

    /// The principal for a call.
    pub fn calling_principal(&self) -> Principal {
        self.policy.caller_with(&self.principal, &self.received.lock())
    }

    /// Whether a rule asks the person because of an earlier read.
    pub fn is_asked_after_read(&self, tool: &ToolDocument) -> bool {
        self.policy
            .asks_after(tool, &self.principal, &self.received.lock())
            .is_some()
    }

    /// Whether the person must confirm a URL in the arguments.
    pub fn is_asked_for_url(&self, tool: &ToolDocument, arguments: &serde_json::Value) -> bool {
        self.policy.confirms_urls_of(tool) && self.received.lock().may_leave_by_url(tool, arguments)
    }

    async fn call(&self, tool: &ToolDocument, arguments: Arguments) -> Result<ReadCall, Box<Problem>> {
        let _permit = self.running.acquire().await;
        // The others wait for the first call, which a limit can refuse.
        let mut has_counted = self.has_counted.lock().await;
        let deadline = match &*tool.server {
            SERVER_NAME => self.deadline,
            _ => self.deadline.earlier(Deadline::within(READ_TIMEOUT)),
        };
        let began = Instant::now();
        let sent = arguments.clone();
        let extras = CallExtras {
            is_further: *has_counted,
            forms: self.forms.clone(),
            ..CallExtras::default()
        };
        let principal = self.calling_principal();
        let called = self
            .caller
            .call_with(&tool.server, &tool.name, sent, &principal, deadline, extras);
        let outcome = if *has_counted {
            drop(has_counted);
            called.await
        } else {
            let outcome = called.await;
            *has_counted = outcome.is_ok();
            outcome
        };
        Ok(ReadCall {
            server: tool.server.to_string(),
            tool: tool.name.clone(),
            arguments,
            result: Arc::new(outcome.map_err(|failure| failure.problem)?),
            duration_ms: began.elapsed().as_millis() as u64,
        })
    }

    /// The principal that looks up the names of documents. An answer shows names, so it needs a tool whose error would show them too.
    fn document_reader(&self) -> Option<Principal> {
        let is_permitted = |tool: &str| {
            let tool = self.tool(SERVER_NAME, tool);
            tool.is_some_and(|tool| self.policy.of(&tool) != Approval::Deny)
        };
        if !is_permitted("search_documents") && !is_permitted("query_tables") {
            return None;
        }
        Some(Principal {
            calls_document_tool: true,
            ..self.calling_principal()
        })
    }
}

impl Toolbox for TurnTools {
    fn tools(&self) -> &[Arc<ToolDocument>] {
        self.all.get_or_init(|| self.router.tools(&self.principal))
    }

    fn tool(&self, server: &str, name: &str) -> Option<Arc<ToolDocument>> {
        self.router.tool(server, name, &self.principal)
    }

    fn rank<'a>(
        &'a self,
        text: &'a str,
        is_left_out: fn(&ToolDocument) -> bool,
    ) -> BoxFuture<'a, Vec<RankedTool>> {
        let router = self.router.without(is_left_out);
        Box::pin(async move { router.choices(text, &self.principal, self.deadline).await })
    }

    fn is_denied(&self, tool: &ToolDocument) -> bool {
        self.policy.of(tool) == Approval::Deny
    }

    fn knows(&self, word: &str) -> bool {
        self.router.knows(word)
    }

    fn repository(&self, server: &str) -> Option<String> {
        self.router.repository(server, &self.principal)
    }

    fn has_document(&self, name: Option<&str>) -> bool {
        (self.services.documents)(&self.principal, name)
    }

    fn match_document(&self, name: &str) -> DocumentMatch {
        match self.document_reader() {
            Some(reader) => (self.services.document_matcher)(&reader, name),
            None => DocumentMatch::Missing,
        }
    }

    fn closest_documents(&self, name: &str) -> Vec<String> {
        match self.document_reader() {
            Some(reader) => (self.services.closest_documents)(&reader, name),
            None => Vec::new(),
        }
    }

    fn read<'a>(
        &'a self,
        tool: &'a ToolDocument,
        arguments: Arguments,
    ) -> BoxFuture<'a, Result<ReadCall, Problem>> {
        Box::pin(async move {
            if may_change_something(tool)
                || self.policy.of(tool) != Approval::Auto
                || self.is_asked_after_read(tool)
            {
                return Err(Problem::new(
                    Code::CallForbidden,
                    "the tool may not be called without an approval",
                ));
            }
            let key = serde_json::json!([&*tool.server, tool.name, arguments]).to_string();
            {
                let mut reads = self.reads.lock();
                if let Some(known) = reads.by_call.get(&key) {
                    return known.clone();
                }
                reads.begun += 1;
                if reads.begun > READS_MAX || reads.bytes > READ_BYTES_MAX {
                    let detail = format!(
                        "one question may read {READS_MAX} results or {} MB",
                        READ_BYTES_MAX >> 20
                    );
                    return Err(Problem::new(Code::CallForbidden, detail));
                }
            }
            let read = self.call(tool, arguments).await.map_err(|problem| *problem);
            let bytes = read.as_ref().map_or(0, |read| read.result.to_string().len());
            let mut reads = self.reads.lock();
            reads.bytes += bytes;
            reads.by_call.insert(key, read.clone());
            read
        })
    }

    fn calculate<'a>(&'a self, expression: &'a str) -> BoxFuture<'a, ReadCall> {
        Box::pin(async move {
            let began = Instant::now();
            ReadCall {
                server: SERVER_NAME.to_owned(),
                tool: "calculate".to_owned(),
                arguments: Arguments::from_iter([("expression".to_owned(), expression.into())]),
                result: Arc::new((self.services.calculation)(expression.to_owned()).await),
                duration_ms: began.elapsed().as_millis() as u64,
            }
        })
    }

    fn query_text<'a>(
        &'a self,
        name: &'a str,
        csv: &'a str,
        sql: Option<&'a str>,
    ) -> BoxFuture<'a, Result<serde_json::Value, Problem>> {
        let content = (self.services.text_query)(name.to_owned(), csv.to_owned(), sql.map(str::to_owned));
        Box::pin(async { Ok(serde_json::json!({ "structuredContent": content.await? })) })
    }

    fn rerank<'a>(&'a self, question: &'a str, texts: Vec<String>) -> BoxFuture<'a, Option<Vec<f32>>> {
        Box::pin(async move {
            let judged = self
                .services
                .reranker
                .judge(question, texts, RERANK_TIMEOUT)
                .await;
            judged
                .inspect_err(|error| tracing::warn!(%error, "reranking failed"))
                .ok()?
        })
    }
}

//! The service that a document describes, as an MCP server.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use futures::future::BoxFuture;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use reqwest::{StatusCode, Version};
use secrecy::SecretString;
use serde_json::{Value, json};
use troupe_outbound::http_client::{self, ClientRoute, describe};
use troupe_outbound::keep_alive::ServerClient;
use troupe_outbound::{BuiltinError, BuiltinServer, LocalCall, caller_name};
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::MESSAGE_BYTES_MAX;
use troupe_protocol::mcp::{Era, ProtocolVersion, ToolDescriptor};
use troupe_protocol::upstream::{ServerInfo, UpstreamInfo};
use troupe_runtime::Deadline;
use troupe_runtime::result_memory::ResultMeter;
use url::Url;

use super::answer::{failed, result_of};
use super::document::{Document, DocumentError, checked_base, first_url};
use super::request::RequestInput;
use super::security::{Credentials, command_to_set};
use super::tool::{Operation, OperationTools};

/// Security schemes without a credential that are named.
const MISSING_CREDENTIALS_MAX: usize = 5;

/// The token of a login, which is renewed elsewhere.
pub trait TokenSource: Send + Sync {
    /// The `Authorization` header for requests.
    fn header(&self) -> Option<HeaderValue>;

    /// Requests a renewal of a rejected token. Returns whether there is another token now.
    fn renewed<'a>(&'a self, refused: Option<&'a HeaderValue>, deadline: Deadline) -> BoxFuture<'a, bool>;
}

/// The URL of a service and its credentials, in clear.
#[derive(Clone, Default)]
pub struct OpenApiAccess {
    /// The name of the registered server, for commands in messages.
    pub server: Option<String>,
    /// The URL of the service. Default: that in the document.
    pub base_url: Option<String>,
    /// The URL of the document, to which the URLs of its servers can be relative.
    pub document_url: Option<String>,
    /// Headers of each request.
    pub headers: BTreeMap<String, SecretString>,
    /// The credentials of the document's security schemes, by their names there.
    pub security: BTreeMap<String, SecretString>,
    /// The token of a login.
    pub bearer: Option<Arc<dyn TokenSource>>,
    /// Trusted certificates in PEM format.
    pub ca_certificate: Option<String>,
    /// The selected operations; empty for all.
    pub operations: Vec<String>,
}

/// A service whose operations are tools.
pub struct OpenApiServer {
    /// As in commands: the name of the registered server, if known.
    name: String,
    info: Arc<UpstreamInfo>,
    tools: Arc<Vec<ToolDescriptor>>,
    operations: HashMap<String, (Operation, ApiTarget)>,
    target: ApiTarget,
    headers: HeaderMap,
    credentials: Credentials,
    bearer: Option<Arc<dyn TokenSource>>,
    notes: Vec<String>,
    result_bytes_max: usize,
}

/// A URL under which operations are, and the client for it.
#[derive(Clone)]
struct ApiTarget {
    base_url: Url,
    client: Arc<ServerClient>,
}

impl ApiTarget {
    fn new(base_url: Url, access: &OpenApiAccess) -> Result<Self, DocumentError> {
        let route = ClientRoute::new(&base_url, access.ca_certificate.as_deref(), true);
        let client = Arc::new(ServerClient::new(route));
        client.client().map_err(DocumentError::Client)?;
        Ok(Self { base_url, client })
    }
}

impl OpenApiServer {
    /// The server of a document. Takes a while for large ones: not for threads that others wait for.
    ///
    /// # Errors
    /// [`DocumentError`].
    pub fn new(document: &Document, access: &OpenApiAccess) -> Result<Self, DocumentError> {
        let document_url = access
            .document_url
            .as_deref()
            .and_then(|url| Url::parse(url).ok());
        let of_document = document.base_url(document_url.as_ref());
        let base_url = match &access.base_url {
            Some(text) => {
                let url = Url::parse(text).map_err(|_| DocumentError::BaseUrl(text.clone()))?;
                checked_base(url)?
            }
            None => of_document.clone()?,
        };
        // A base URL of the user's own holds for all operations.
        let has_own_servers = of_document.as_ref() == Ok(&base_url);
        let target = ApiTarget::new(base_url, access)?;
        let OperationTools {
            operations,
            mut notes,
        } = OperationTools::of(document, &access.operations)?;
        let (credentials, unknown) = Credentials::new(document, &access.security);
        let unknown = unknown.iter().map(|name| {
            format!("the OpenAPI document has no security scheme `{name}` that takes a credential")
        });
        notes.extend(unknown);
        let mut elsewhere = BTreeSet::new();
        let mut targeted = HashMap::new();
        let mut tools = Vec::new();
        for operation in operations {
            let servers = if has_own_servers {
                operation.servers.as_ref()
            } else {
                None
            };
            let url = servers
                .and_then(|servers| first_url(servers, document_url.as_ref().or(Some(&target.base_url))));
            let target = match url {
                Some(url) => {
                    if url.origin() != target.base_url.origin() {
                        elsewhere.insert(url.origin().ascii_serialization());
                    }
                    ApiTarget::new(url, access)?
                }
                None => target.clone(),
            };
            tools.push(operation.descriptor.clone());
            targeted.insert(operation.descriptor.name.clone(), (operation, target));
        }
        notes.extend(elsewhere.iter().map(|origin| {
            format!("some operations send their requests, including the credentials, to {origin}")
        }));
        let info = UpstreamInfo {
            era: Era::Modern,
            protocol_version: ProtocolVersion::LATEST_MODERN.to_string(),
            server_info: ServerInfo {
                name: document.title().unwrap_or("OpenAPI service").to_owned(),
                version: document.version().to_owned(),
                ..ServerInfo::default()
            },
            capabilities: json!({ "tools": {} }),
            instructions: document.description().map(str::to_owned),
            process: Default::default(),
        };
        Ok(Self {
            name: access.server.clone().unwrap_or_else(|| "NAME".to_owned()),
            info: Arc::new(info),
            tools: Arc::new(tools),
            operations: targeted,
            target,
            headers: http_client::headers_of(&access.headers)
                .map_err(|why| DocumentError::Client(format!("the {why}")))?,
            credentials,
            bearer: access.bearer.clone(),
            notes,
            result_bytes_max: MESSAGE_BYTES_MAX,
        })
    }

    /// Limits the responses that become results.
    #[must_use]
    pub fn with_result_bytes_max(self, result_bytes_max: usize) -> Self {
        Self {
            result_bytes_max,
            ..self
        }
    }

    /// Parts of the document that were left out or changed.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// The security schemes that operations require and that have no credential.
    pub(super) fn missing_credentials(&self) -> Vec<String> {
        let operations = self.operations.values();
        let missing =
            operations.filter_map(|(operation, _)| self.credentials.for_demands(&operation.demands).err());
        let schemes: BTreeSet<String> = missing.flatten().collect();
        schemes.into_iter().take(MISSING_CREDENTIALS_MAX).collect()
    }

    async fn run(
        &self,
        (operation, target): &(Operation, ApiTarget),
        arguments: Value,
        call: &LocalCall,
    ) -> Result<Value, BuiltinError> {
        let Value::Object(arguments) = arguments else {
            return Err(BuiltinError::InvalidArguments("expected an object".to_owned()));
        };
        let (credentials, missing) = match self.credentials.for_demands(&operation.demands) {
            Ok(credentials) => (credentials, Vec::new()),
            Err(missing) => (Vec::new(), missing),
        };
        let client = match target.client.client() {
            Ok(client) => client,
            Err(cause) => return Ok(failed(&cause)),
        };
        let request = |token: Option<HeaderValue>| {
            let mut headers = caller_name::filled_in(self.headers.clone(), call.caller.as_ref());
            headers.extend(token.map(|token| (AUTHORIZATION, token)));
            let making = RequestInput {
                client: &client,
                base_url: &target.base_url,
                headers: &headers,
                operation,
                credentials: &credentials,
            };
            making.request(&arguments).map_err(BuiltinError::InvalidArguments)
        };
        let token = self.bearer.as_ref().and_then(|bearer| bearer.header());
        let mut sent = request(token.clone())?.send().await;
        // The service has not processed a request whose token it rejects.
        if let Some(bearer) = &self.bearer
            && sent
                .as_ref()
                .is_ok_and(|response| response.status() == StatusCode::UNAUTHORIZED)
            && bearer
                .renewed(token.as_ref(), Deadline::within(call.timeout() / 2))
                .await
        {
            sent = request(bearer.header())?.send().await;
        }
        let response = match sent {
            Ok(response) => response,
            Err(error) => {
                return Ok(failed(&format!(
                    "the service did not respond: {}",
                    describe(&error)
                )));
            }
        };
        let is_refused = matches!(response.status().as_u16(), 401 | 403);
        target.client.note(&response);
        let holder = || call.holder();
        let meter = ResultMeter::new(&holder, response.version() < Version::HTTP_2);
        let mut result = result_of(
            response,
            self.result_bytes_max,
            meter,
            &operation.response_headers,
        )
        .await;
        if is_refused && self.bearer.is_none() && !missing.is_empty() {
            let advice = format!(
                "the server has no credential for the security scheme `{}`. An administrator can set the \
                 credential with `{}`",
                missing.join(", "),
                command_to_set(&self.name, &missing)
            );
            if let Some(content) = result["content"].as_array_mut() {
                content.push(json!({ "type": "text", "text": advice }));
            }
        }
        Ok(result)
    }
}

impl BuiltinServer for OpenApiServer {
    fn info(&self) -> Arc<UpstreamInfo> {
        Arc::clone(&self.info)
    }

    fn tools(&self) -> Arc<Vec<ToolDescriptor>> {
        Arc::clone(&self.tools)
    }

    fn call<'a>(
        &'a self,
        tool: &'a str,
        arguments: Value,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        Box::pin(async move {
            self.call_with_progress(tool, arguments, principal, &LocalCall::within(deadline))
                .await
        })
    }

    fn call_with_progress<'a>(
        &'a self,
        tool: &'a str,
        arguments: Value,
        _: &'a Principal,
        call: &'a LocalCall,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        Box::pin(async move {
            match self.operations.get(tool) {
                Some(operation) => self.run(operation, arguments, call).await,
                None => Err(BuiltinError::ToolNotFound(tool.to_owned())),
            }
        })
    }

    /// Whether the service answers; any status will do.
    fn reach(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let ApiTarget { base_url, client } = &self.target;
            let asked = client.client()?.head(base_url.clone()).send().await;
            asked
                .map(|response| client.note(&response))
                .map_err(|error| http_client::with_remedy(describe(&error)))
        })
    }
}

//! A gRPC service as an MCP server.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::Instant;
use tonic::Status;
use tonic_health::pb::health_check_response::ServingStatus;
use troupe_outbound::http_error::result_with_status;
use troupe_outbound::{BuiltinError, BuiltinServer, LocalCall};
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Era, ProtocolVersion, ToolDescriptor};
use troupe_protocol::upstream::{ServerInfo, UpstreamInfo};
use troupe_runtime::blocking;
use troupe_runtime::{Deadline, boxed_future};

use super::call;
use super::channel::{GrpcAccess, GrpcService};
use super::error::DescriptorsError;
use super::files::DescriptorFiles;
use super::meter::ResponseMeter;
use super::method::{Method, Methods};
use super::reflection::files_of;
use super::status::{as_cause, http_status, is_not_connected, text_for_caller, without_panic};
use crate::openapi::failed;

/// Methods that were read by server reflection are read again when tools are listed after this time.
const REFLECT_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// A connected gRPC service.
pub struct GrpcServer {
    info: Arc<UpstreamInfo>,
    service: GrpcService,
    methods: ArcSwap<Methods>,
    /// When the methods were last read by server reflection; nothing for a service with stored descriptors.
    reflected_at: Mutex<Option<Instant>>,
    is_disconnected: AtomicBool,
}

impl GrpcServer {
    /// Connects to a service, and reads its methods: from a descriptor set in Base64, or by server reflection.
    ///
    /// # Errors
    /// Why the service is unreachable, or has no tools.
    #[boxed_future]
    pub async fn connect(
        descriptors: Option<&str>,
        access: &GrpcAccess,
        ca_certificate: Option<&str>,
        message_bytes_max: usize,
    ) -> Result<Self, String> {
        let service = GrpcService::new(access, ca_certificate, message_bytes_max)?;
        let methods = match descriptors {
            Some(text) => {
                service.health().await.map_err(|status| as_cause(&status))?;
                let text = text.to_owned();
                read(move || Ok((DescriptorFiles::of_text(&text)?, Vec::new()))).await?
            }
            None => reflected(&service).await?,
        };
        let info = UpstreamInfo {
            era: Era::Modern,
            protocol_version: ProtocolVersion::LATEST_MODERN.to_string(),
            server_info: ServerInfo {
                name: methods.services.join(", "),
                ..ServerInfo::default()
            },
            capabilities: json!({ "tools": {} }),
            instructions: methods.about.clone(),
            process: Default::default(),
        };
        Ok(Self {
            info: Arc::new(info),
            service,
            methods: ArcSwap::from_pointee(methods),
            reflected_at: Mutex::new(descriptors.is_none().then(Instant::now)),
            is_disconnected: AtomicBool::new(false),
        })
    }

    /// Methods that were left out.
    pub fn notes(&self) -> Vec<String> {
        self.methods.load().notes.clone()
    }

    async fn run(
        &self,
        methods: &Methods,
        method: &Method,
        arguments: Value,
        call: &LocalCall,
    ) -> Result<Value, BuiltinError> {
        let request = method
            .request(arguments)
            .map_err(BuiltinError::InvalidArguments)?;
        let meter = ResponseMeter::new(call.holder());
        let service = self.service.metered(meter.clone());
        let called = async {
            if method.is_stream {
                call::stream(&service, method, request, call).await
            } else {
                call::unary(&service, method, request, call).await
            }
        };
        let outcome = without_panic(called).await;
        if let Err(dropped) = meter.finish() {
            return Ok(failed(&dropped.to_string()));
        }
        outcome.or_else(|status| {
            self.note_disconnection(&status);
            let text = text_for_caller(&status, &methods.pool)?;
            Ok(result_with_status(failed(&text), http_status(&status)))
        })
    }

    /// Whether the methods have to be read again. True for one caller at a time.
    fn is_reflection_due(&self) -> bool {
        let mut reflected_at = self.reflected_at.lock();
        let is_due = reflected_at.is_some_and(|at| at.elapsed() >= REFLECT_AGAIN_AFTER);
        if is_due {
            *reflected_at = Some(Instant::now());
        }
        is_due
    }

    fn note_disconnection(&self, status: &Status) {
        if is_not_connected(status) {
            self.is_disconnected.store(true, Ordering::Release);
        }
    }
}

/// The methods of a service that supports server reflection.
async fn reflected(service: &GrpcService) -> Result<Methods, String> {
    let (files, notes) = files_of(service).await?;
    read(move || Ok((files, notes))).await
}

/// Reads methods on a thread for long work.
async fn read(
    files: impl FnOnce() -> Result<(DescriptorFiles, Vec<String>), DescriptorsError> + Send + 'static,
) -> Result<Methods, String> {
    let reading = blocking(move || {
        let (files, notes) = files()?;
        Methods::of(files.pool()?, notes)
    });
    let read = reading.await.unwrap_or(Err(DescriptorsError::Internal));
    read.map_err(|error| error.to_string())
}

impl BuiltinServer for GrpcServer {
    fn info(&self) -> Arc<UpstreamInfo> {
        Arc::clone(&self.info)
    }

    fn tools(&self) -> Arc<Vec<ToolDescriptor>> {
        Arc::clone(&self.methods.load().tools)
    }

    fn call<'a>(
        &'a self,
        tool: &'a str,
        arguments: Value,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        Box::pin(async move {
            let call = LocalCall::within(deadline);
            self.call_with_progress(tool, arguments, principal, &call).await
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
            let methods = self.methods.load_full();
            let Some(method) = methods.by_tool.get(tool) else {
                return Err(BuiltinError::ToolNotFound(tool.to_owned()));
            };
            self.run(&methods, method, arguments, call).await
        })
    }

    fn reach(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            match self.service.health().await {
                Ok(ServingStatus::NotServing) => {
                    Err("the health check of the service reports NOT_SERVING".to_owned())
                }
                Ok(_) => Ok(()),
                Err(status) => {
                    self.note_disconnection(&status);
                    Err(as_cause(&status))
                }
            }
        })
    }

    fn refresh(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if !self.is_reflection_due() {
                return;
            }
            match reflected(&self.service).await {
                Ok(methods) => self.methods.store(Arc::new(methods)),
                Err(error) => tracing::debug!(%error, "cannot refresh the methods of a gRPC service"),
            }
        })
    }

    fn is_disconnected(&self) -> bool {
        self.is_disconnected.load(Ordering::Acquire)
    }
}

//! Export of traces, metrics and logs over OTLP (HTTP with Protobuf) to a collector of the operator's.
//!
//! Without a collector in the settings there is no exporter: no actor, no log layer, and nothing on the path of a call.
//!
//! Spans come from the runtime's traces and metrics from `/metrics`, so only the messages of OpenTelemetry are used
//! (`opentelemetry-proto`), and not its SDK.
//!
//! # Layout
//! - [`settings`]: `[telemetry]` and the standard `OTEL_*` variables; [`sampler`]: which traces are exported
//! - [`exporter`]: the actor, and the handle that takes spans
//! - [`log_layer`]: takes log events
//! - `queue`: what waits for the next export; `collector`: HTTP
//! - `otlp`: converts spans, metrics and logs to the protocol's messages; pure
//!
//! State: cached. Spans and logs that wait are lost with the node.

pub mod exporter;
pub mod log_layer;
pub mod sampler;
pub mod settings;

mod collector;
mod otlp;
mod queue;

pub use exporter::{MetricSource, TelemetryHandle, TelemetryMessage, actor};
pub use log_layer::LogLayer;
pub use settings::{NodeIdentity, ResolvedSettings, Signal, TelemetryChoice, TelemetrySettings, resolve};

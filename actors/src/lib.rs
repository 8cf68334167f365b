//! All actors of a node under one name, and what builds on several of them: [`backup`], TLS certificates from an
//! authority ([`acme`]), the [`catalog`] of servers, the connected [`language_model`], the [`history`] of calls, the cluster's [`events`] and the list of stored
//! [`trees`].
//!
//! # Layout
//! One crate per layer; each knows only those below it, and none knows HTTP servers:
//!
//! | crate | content |
//! |---|---|
//! | `assistant` | [`router`], [`conversation`], [`documents`], [`screen`], [`builtin`], [`chat`], [`responder`], [`tools`] |
//! | `gateway` | [`registry`], [`upstream`], [`openapi`], [`grpc`], [`health`], [`session`], [`policy`], [`access`], [`vault`], [`secret_sources`], [`audit`] |
//! | `cluster` | [`cluster`]: identity, links, replicated log, leases, placement |
//! | `models` | [`pipeline`]: models on text, speech and pictures; beside the others |
//! | `sandbox` | [`sandbox`]: isolation of processes; beside the others |
//! | `telemetry` | [`telemetry`]: export of traces, metrics and logs; beside the others |
//! | `runtime` | [`runtime`]: the layer over ractor; [`store`] |
//!
//! An actor is a folder: `mod.rs` is the thin shell, `state.rs` decides and does no I/O, `messages.rs` holds the messages and
//! the handle that others use.

pub mod acme;
pub mod backup;
pub mod catalog;
pub mod events;
pub mod history;
pub mod language_model;
pub mod setup;
pub mod trees;

pub use troupe_assistant::{builtin, chat, conversation, documents, responder, router, screen, tools};
pub use troupe_cluster as cluster;
pub use troupe_gateway::{access, audit, grpc, health, openapi, policy, registry, session, upstream, vault};
pub use troupe_gateway::{approvals, call_records, guards, limits, secret_sources, sensitive};
pub use troupe_models as pipeline;
pub use troupe_runtime as runtime;
pub use troupe_runtime::store;
pub use troupe_sandbox as sandbox;
pub use troupe_telemetry as telemetry;

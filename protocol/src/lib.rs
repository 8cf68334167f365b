//! What Troupe's parts say to each other.
//!
//! Nothing here does I/O and nothing here knows an actor library: these are the words, not the speakers.
//!
//! # Layout
//! - [`id`], [`time`], [`server_name`], [`raw_json`]: newtypes that everything else is made of
//! - [`error`]: the stable error codes and the problem document (RFC 9457)
//! - [`jsonrpc`], [`mcp`], [`upstream`]: the Model Context Protocol as the gateway sees it
//! - [`server`], [`health`], [`crash_series`]: the registry's entries and how the servers behind them fare; [`sandbox`]: the
//!   isolation of their processes
//! - [`event`], [`conversation`], [`routing`]: the seven steps from a question to its answer; [`approval`]: which calls need
//!   a yes
//! - [`document`]: files that people give, and their passages; [`content_reference`]: a file as the argument of a tool
//! - [`trace`], [`observe`], [`live`]: what can be seen of the actors while they work; [`metric`]: metrics for monitoring
//!   systems
//! - [`console`]: the history of calls, the events and the overview of the whole cluster
//! - [`cluster`]: members, epochs, where placed actors belong
//! - [`access`]: principals, roles, keys, secrets' metadata, audit records
//! - [`limits`]: how much people and programs may call; [`call_record`]: what they have called;
//!   [`call_fault`]: on whose side a call went wrong; [`call_statistics`]: how often, and how long it took; [`call_approval`]: which calls
//!   a person approves; [`guard`]: what is checked in calls; [`long_call`]: calls that outlive their caller
//! - [`screen`]: what is on a person's screen
//! - [`virtual_server`]: parts of several servers, offered as one
//! - [`openai`]: the shapes of the OpenAI API
//! - [`model`]: the models that a node uses; [`language_model`]: the one that answers questions
//! - [`api`]: the remaining shapes of the administration API
//! - [`json_error`]: errors of JSON documents in words; [`pattern`]: names with `*`; [`condition`]: arguments in conditions of
//!   rules; [`command_paths`]: paths in command lines; [`node_log`]: the log of a node
//! - [`text`]: bytes as text, and texts that are shown where there is little room; [`media_type`]: media types
//! - [`address`]: URLs that lead to this machine
//! - [`difference`]: the fields in which two objects differ
//! - [`retry`]: the pauses between attempts of clients and supervisors
//! - [`wire`]: the binary encoding of messages between nodes

#![warn(missing_docs)] // these texts become the API description and the TypeScript types

pub mod access;
pub mod address;
pub mod api;
pub mod approval;
pub mod call_approval;
pub mod call_fault;
pub mod call_record;
pub mod call_statistics;
pub mod capacity;
pub mod cluster;
pub mod command_paths;
pub mod condition;
pub mod consequence;
pub mod console;
pub mod content_reference;
pub mod conversation;
pub mod crash_series;
pub mod difference;
pub mod document;
pub mod error;
pub mod event;
pub mod failure;
pub mod guard;
pub mod health;
pub mod id;
pub mod json_error;
pub mod jsonrpc;
pub mod known_fields;
pub mod language_model;
pub mod limits;
pub mod live;
pub mod long_call;
pub mod mcp;
pub mod media_type;
pub mod metric;
pub mod model;
pub mod node_log;
pub mod observe;
pub mod openai;
pub mod pattern;
pub mod raw_json;
pub mod record;
mod remedy;
pub mod retry;
pub mod routing;
pub mod sandbox;
pub mod screen;
pub mod server;
pub mod server_name;
pub mod setup;
pub mod text;
pub mod time;
pub mod trace;
pub mod upstream;
pub mod virtual_server;
pub mod wire;

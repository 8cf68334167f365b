//! MCP clients on one side of a node, MCP servers on the other.

mod access_rules;
mod accounts;
mod approvals;
mod bad_input;
mod clients;
mod conformance;
mod connect;
mod endpoints;
mod forwarding;
mod frameworks;
mod grpc;
mod guards;
mod http_sse_2024_11_05;
mod import;
mod limits;
mod matrix;
mod oauth;
mod openapi;
mod resumption;
mod rule_effects;
mod servers;
mod subscriptions;
mod suspended;
mod tasks;
mod upstream_faults;
mod virtual_servers;

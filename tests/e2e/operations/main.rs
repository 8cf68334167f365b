//! What an operator does with a node: first start, command line, backups, secrets, TLS, telemetry, upgrades of its data, crashes.

mod backup;
mod cli;
mod compaction;
mod controls;
mod daily_commands;
mod data_folders;
mod demo;
mod disk_full;
mod first_run;
mod help;
mod key_rotation;
mod kills;
mod log;
mod login;
mod missing_models;
mod reverse_proxy;
mod secret_sources;
mod secrets;
mod server_changes;
mod shared_settings;
mod stop;
mod telemetry;
mod tls;
mod tool_names;

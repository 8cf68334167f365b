//! The readers of a node that commands need too.

use std::path::PathBuf;

use futures::future::LocalBoxFuture;
use troupe_protocol::condition::ReadArgument;

use crate::{error::CliError, output::Output};

/// Reads what a person names on the command line, with the same code as a node.
pub trait Readers {
    /// The OpenAPI document in this file, with the files to which it refers.
    fn openapi_file<'a>(&self, file: &'a str, output: Output)
    -> LocalBoxFuture<'a, Result<String, CliError>>;

    /// The servers at a URL, as the text of an import. The command downloads them, because the node may not reach the same hosts.
    fn servers_at<'a>(&self, url: &'a url::Url) -> LocalBoxFuture<'a, Result<String, CliError>>;

    /// The descriptor set of these `.proto` files, in Base64.
    fn proto_files(&self, files: &[PathBuf], import_paths: &[PathBuf]) -> Result<String, CliError>;

    /// The arguments that the condition of an access rule reads; none if the condition is invalid.
    fn arguments_read_by(&self, condition: &str) -> Vec<ReadArgument>;
}

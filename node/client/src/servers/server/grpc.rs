//! Options for gRPC services, and the files that they name.

use std::{
    fs,
    path::{Path, PathBuf},
};

use base64::{Engine, engine::general_purpose::STANDARD};
use clap::Args;
use troupe_protocol::server::GrpcSource;

use super::headings;
use crate::Readers;
use crate::error::CliError;

#[derive(Debug, Args)]
pub struct GrpcArgs {
    /// URL of a gRPC service; http:// connects without TLS. Each unary or server-streaming method becomes a tool.
    #[arg(long = "grpc", value_name = "URL", conflicts_with_all = ["command", "url", "openapi"], help_heading = headings::GRPC)]
    grpc_url: Option<String>,
    /// Source file (.proto) that describes the gRPC service, instead of --descriptors; can be repeated.
    #[arg(long = "proto", value_name = "FILE", conflicts_with_all = ["command", "url", "openapi"], help_heading = headings::GRPC)]
    protos: Vec<PathBuf>,
    /// Folder to search for imported .proto files, in addition to the working directory and the folders of the --proto
    /// files; can be repeated.
    #[arg(long = "proto-path", value_name = "DIR", requires = "protos", help_heading = headings::GRPC)]
    proto_paths: Vec<PathBuf>,
    /// File that describes the gRPC service (descriptor set), from `protoc --include_imports --include_source_info
    /// --descriptor_set_out=FILE`. Without --descriptors and --proto, Troupe uses server reflection. '' removes an
    /// earlier descriptor set.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["command", "url", "openapi", "protos"], help_heading = headings::GRPC)]
    descriptors: Option<String>,
}

impl GrpcArgs {
    /// Whether the options name a service.
    pub fn has_url(&self) -> bool {
        self.grpc_url.is_some()
    }

    /// The service that the options describe; nothing without such options.
    pub fn source(&self, readers: &dyn Readers) -> Result<Option<GrpcSource>, CliError> {
        let descriptors = match &self.descriptors {
            Some(file) if file.is_empty() => Some(String::new()),
            Some(file) => {
                let read = fs::read(file);
                let unreadable = |error: std::io::Error| {
                    CliError::Usage(format!("cannot read the descriptor set {file}: {error}"))
                };
                Some(STANDARD.encode(read.map_err(unreadable)?))
            }
            None if self.protos.is_empty() => None,
            None => Some(readers.proto_files(&self.protos, &self.import_paths())?),
        };
        let is_given = self.grpc_url.is_some() || descriptors.is_some();
        Ok(is_given.then(|| GrpcSource {
            url: self.grpc_url.clone(),
            descriptors,
            ..GrpcSource::default()
        }))
    }

    fn import_paths(&self) -> Vec<PathBuf> {
        let mut paths = self.proto_paths.clone();
        let folders = self.protos.iter().filter_map(|file| file.parent());
        let folders = folders.chain([Path::new("")]).map(|folder| match folder {
            folder if folder.as_os_str().is_empty() => PathBuf::from("."),
            folder => folder.to_owned(),
        });
        for folder in folders {
            if !paths.contains(&folder) {
                paths.push(folder);
            }
        }
        paths
    }
}

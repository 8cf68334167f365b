//! The readers of a node, for commands that take OpenAPI documents, `.proto` files and conditions.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use futures::future::LocalBoxFuture;
use troupe_adapters::grpc::compile_files;
use troupe_adapters::openapi::{DOCUMENT_BYTES_MAX, in_one_piece};
use troupe_client::{Readers, error::CliError, output::Output};
use troupe_machine::read_text;
use troupe_protocol::condition::ReadArgument;
use url::Url;

pub struct NodeReaders;

impl Readers for NodeReaders {
    fn openapi_file<'a>(
        &self,
        file: &'a str,
        output: Output,
    ) -> LocalBoxFuture<'a, Result<String, CliError>> {
        Box::pin(openapi_file(file, output))
    }

    fn servers_at<'a>(&self, url: &'a Url) -> LocalBoxFuture<'a, Result<String, CliError>> {
        Box::pin(async move {
            let downloaded = troupe_catalog::download(url).await;
            downloaded.map_err(|error| CliError::Failed(error.to_string()))
        })
    }

    fn proto_files(&self, files: &[PathBuf], import_paths: &[PathBuf]) -> Result<String, CliError> {
        compile_files(files, import_paths).map_err(|error| {
            CliError::Usage(format!(
                "{error}. If an imported file is missing, name its folder with --proto-path DIR"
            ))
        })
    }

    fn arguments_read_by(&self, condition: &str) -> Vec<ReadArgument> {
        troupe_policy::arguments_read_by(condition)
    }
}

async fn openapi_file(place: &str, output: Output) -> Result<String, CliError> {
    let unreadable =
        |error: std::io::Error| CliError::Usage(format!("cannot read the OpenAPI document {place}: {error}"));
    let file = fs::canonicalize(place).map_err(unreadable)?;
    let text = read_text(&file).map_err(unreadable)?;
    let url = Url::from_file_path(&file).ok();
    let folders: Vec<PathBuf> = [file.parent().map(Path::to_owned), env::current_dir().ok()]
        .into_iter()
        .flatten()
        .collect();
    let read = |url: Url| std::future::ready(read_file(&url, &folders));
    match in_one_piece(text.clone(), url, read).await {
        Ok((document, notes)) => {
            for note in notes {
                output.note(&note);
            }
            Ok(document)
        }
        // The node says what is wrong with the document.
        Err(_) => Ok(text),
    }
}

/// Reads a file to which a document refers. Only files next to the document or in the working directory are allowed; others could
/// be private.
fn read_file(url: &Url, folders: &[PathBuf]) -> Result<String, String> {
    let path = url
        .to_file_path()
        .map_err(|()| "the path is not a file".to_owned())?;
    let path = fs::canonicalize(path).map_err(|error| error.to_string())?;
    if !folders.iter().any(|folder| path.starts_with(folder)) {
        return Err(
            "the file is outside of the folder of the OpenAPI document; run the command in a folder that \
             contains both files"
                .to_owned(),
        );
    }
    let bytes = fs::metadata(&path).map_err(|error| error.to_string())?.len();
    if bytes > DOCUMENT_BYTES_MAX as u64 {
        return Err(format!("the file has more than {DOCUMENT_BYTES_MAX} bytes"));
    }
    read_text(&path).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use clap::Parser;
    use troupe_client::servers::server::grpc::GrpcArgs;
    use troupe_protocol::server::GrpcSource;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: GrpcArgs,
        #[arg(long)]
        url: Option<String>,
        #[arg(long)]
        openapi: Option<String>,
        #[arg(last = true)]
        command: Vec<String>,
    }

    fn source(line: &[&str]) -> Result<Option<GrpcSource>, CliError> {
        let line = Line::try_parse_from(["set"].iter().chain(line)).unwrap();
        assert!(line.url.is_none() && line.openapi.is_none() && line.command.is_empty());
        line.args.source(&NodeReaders)
    }

    #[test]
    fn proto_files_are_compiled_with_their_imports() {
        let folder = tempfile::tempdir().unwrap();
        let shop = folder.path().join("shop");
        fs::create_dir(&shop).unwrap();
        let write = |name: &str, text: &str| fs::write(shop.join(name), text).unwrap();
        write(
            "item.proto",
            "syntax = \"proto3\"; message Item { string name = 1; }",
        );
        write(
            "shop.proto",
            "syntax = \"proto3\"; import \"shop/item.proto\"; service Shop { rpc Get(Item) returns (Item); }",
        );
        let file = shop.join("shop.proto").display().to_string();
        let error = source(&["--proto", &file]).unwrap_err().to_string();
        assert!(
            error.contains("shop/item.proto") && error.contains("--proto-path"),
            "{error}"
        );
        let path = folder.path().display().to_string();
        let given = source(&["--proto", &file, "--proto-path", &path])
            .unwrap()
            .unwrap();
        assert!(given.url.is_none() && given.descriptors.is_some_and(|set| !set.is_empty()));
    }

    #[test]
    fn an_empty_file_name_returns_to_server_reflection() {
        assert!(source(&[]).unwrap().is_none());
        let given = source(&["--descriptors", ""]).unwrap().unwrap();
        assert_eq!(given.descriptors.as_deref(), Some(""));
        assert!(source(&["--descriptors", "no-such-file"]).is_err());
    }
}

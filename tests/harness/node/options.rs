//! The arguments, the environment and the folders with which a node starts.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use super::{Node, free_address};
use crate::api::Api;

/// How a node is started. The default has no model: routing is lexical.
///
/// The administrator of a new cluster runs `access default open`, so that a test about something else need not share each of its
/// servers. Tests about access use [`Self::real_access_default`].
#[derive(Default, Clone)]
pub struct NodeOptions {
    pub(super) listen: Option<SocketAddr>,
    pub(super) arguments: Vec<String>,
    pub(super) environment: Vec<(String, String)>,
    pub(super) models: Option<PathBuf>,
    pub(super) data: Option<PathBuf>,
    /// What runs the node, as `nsenter --net=…`.
    pub(super) runner: Vec<String>,
    /// Another program than the one that is tested.
    pub(super) program: Option<PathBuf>,
    pub(super) is_service: bool,
    pub(super) keeps_access_default: bool,
}

impl NodeOptions {
    /// Adds arguments to `troupe up`.
    pub fn arguments(mut self, arguments: &[&str]) -> Self {
        self.arguments
            .extend(arguments.iter().map(|argument| (*argument).to_owned()));
        self
    }

    /// Sets an environment variable of the node.
    pub fn environment(mut self, name: &str, value: &str) -> Self {
        self.environment.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Gives the node the folder with the embedding model.
    pub fn models(mut self, folder: PathBuf) -> Self {
        self.models = Some(folder);
        self
    }

    /// Listens here for people and clients; else on a free port of the loopback address.
    pub fn listen(mut self, address: SocketAddr) -> Self {
        self.listen = Some(address);
        self
    }

    /// Keeps the data in this folder instead of one of the node's own.
    pub fn data(mut self, folder: PathBuf) -> Self {
        self.data = Some(folder);
        self
    }

    /// Makes the data folder the node's `HOME` and working directory, as the system service and the image do.
    pub fn service(mut self) -> Self {
        self.is_service = true;
        self
    }

    /// Leaves new servers to administrators, as a new cluster does.
    pub fn real_access_default(mut self) -> Self {
        self.keeps_access_default = true;
        self
    }

    /// Starts the node through another program, which must become the node.
    pub fn runner(mut self, command: Vec<String>) -> Self {
        self.runner = command;
        self
    }

    /// Runs this program, such as an earlier release, in place of the one that is tested.
    pub fn program(mut self, program: PathBuf) -> Self {
        self.program = Some(program);
        self
    }

    /// Starts the node on an empty data folder and waits until it is ready.
    pub async fn start(self) -> Node {
        let mut node = self.create();
        node.spawn().await;
        node
    }

    /// The node with an empty data folder, not yet started.
    pub fn create(self) -> Node {
        let folder = tempfile::Builder::new()
            .prefix("troupe-test-")
            .tempdir()
            .expect("a temporary folder");
        let listen = self.listen.unwrap_or_else(free_address);
        Node {
            listen,
            api: Api::new(format!("http://{listen}"), None),
            key: String::new(),
            ready_after: Duration::ZERO,
            child: None,
            options: self,
            join: None,
            has_given_key: false,
            is_founding: false,
            folder,
            working_directory: folder_on_disk(),
        }
    }
}

/// Beside the test's own program, since temporary folders may be in memory.
pub fn folder_on_disk() -> tempfile::TempDir {
    let program = std::env::current_exe().expect("the test's program");
    tempfile::tempdir_in(program.parent().expect("its folder")).expect("a folder on a disk")
}

//! The servers of the day. Both agents share those at URLs; each gets its own processes of the commands.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::node::free_address;
use troupe_tests::parts::{self, CommandLine};
use troupe_tests::{Node, eventually};

/// What the manual advises for a server whose files all nodes share.
const SHARED_FILES: &[&str] = &["--stateless"];

/// The places that servers and jobs share.
pub struct Paths {
    /// The agents' working directory, which the server `files` offers.
    pub work: PathBuf,
    /// While this file exists, the server `project` does not finish starting.
    pub hold_start: PathBuf,
    /// While this file exists, its tools `test` and `deploy` wait.
    pub hold_call: PathBuf,
}

impl Paths {
    pub fn create_in(folder: &Path) -> Self {
        let work = folder.join("work");
        std::fs::create_dir(&work).expect("a new folder");
        Self {
            work,
            hold_start: folder.join("hold-start"),
            hold_call: folder.join("hold-call"),
        }
    }

    /// The command of the server `project`; `None` if a part is not set up.
    pub fn project_command(&self) -> Option<CommandLine> {
        let mut line = parts::python_server("day/project.py")?;
        line.extend([&self.hold_start, &self.hold_call].map(|path| path.display().to_string()));
        Some(parts::as_script(
            &self.hold_start.with_file_name("project.sh"),
            &line,
        ))
    }
}

enum Transport {
    Command {
        line: CommandLine,
        /// A variable that names the file with the server's data.
        file_variable: Option<&'static str>,
    },
    Url(String),
}

pub struct Server {
    pub name: &'static str,
    transport: Transport,
    /// Options of `troupe server add`.
    options: &'static [&'static str],
}

impl Server {
    fn command(name: &'static str, line: CommandLine, options: &'static [&'static str]) -> Self {
        let transport = Transport::Command {
            line,
            file_variable: None,
        };
        Self {
            name,
            transport,
            options,
        }
    }

    fn url(name: &'static str, address: SocketAddr, path: &str) -> Self {
        Self {
            name,
            transport: Transport::Url(format!("http://{address}/{path}")),
            options: &[],
        }
    }

    /// Its entry in a client's configuration. It keeps its data in `folder`.
    pub fn entry(&self, folder: &Path) -> Value {
        match &self.transport {
            Transport::Url(url) => json!({ "url": url }),
            Transport::Command { line, file_variable } => {
                let mut entry = json!({ "command": line[0], "args": line[1..] });
                if let Some(variable) = file_variable {
                    entry["env"] = json!({ *variable: folder.join(self.name) });
                }
                entry
            }
        }
    }

    /// Adds it to the cluster. It keeps its data in `folder`.
    pub async fn add(&self, node: &Node, folder: &Path) {
        let mut arguments = vec!["server", "add", self.name];
        arguments.extend(self.options);
        let assignment;
        match &self.transport {
            Transport::Url(url) => arguments.extend(["--url", url]),
            Transport::Command { line, file_variable } => {
                if let Some(variable) = file_variable {
                    assignment = format!("{variable}={}", folder.join(self.name).display());
                    arguments.extend(["--env", &assignment]);
                }
                arguments.push("--");
                arguments.extend(line.iter().map(String::as_str));
            }
        }
        node.cli(&arguments).await.ok();
    }
}

pub struct Servers {
    pub all: Vec<Server>,
    _processes: Vec<Child>,
}

impl Servers {
    /// Starts those at URLs; `None` if a part is not set up.
    pub async fn start(paths: &Paths, host: IpAddr) -> Option<Self> {
        let mut listeners = Listeners {
            host,
            processes: Vec::new(),
            addresses: Vec::new(),
        };
        let cart3 = listeners.start(parts::fastmcp(3, "day/cart.py")?);
        let cart4 = listeners.start(parts::fastmcp(4, "day/cart.py")?);
        let everything = listeners.start(parts::everything_http()?);
        let handbooks = listeners.start(parts::script("day/handbooks")?);
        // Without its argument, the filesystem server works in the client's roots.
        let mut folders = parts::filesystem(&paths.work)?;
        folders.pop();
        let memory = Server {
            name: "memory",
            transport: Transport::Command {
                line: parts::memory()?,
                file_variable: Some("MEMORY_FILE_PATH"),
            },
            options: SHARED_FILES,
        };
        let all = vec![
            memory,
            Server::command("files", parts::filesystem(&paths.work)?, SHARED_FILES),
            Server::command(
                "project",
                paths.project_command()?,
                &["--answer-within", "test=2s", "--answer-within", "deploy=2s"],
            ),
            Server::command("shop", parts::fastmcp(4, "day/shop.py")?, &["--stateless"]),
            Server::command(
                "browser",
                parts::python_server("day/browser.py")?,
                &["--sharing", "per_session"],
            ),
            Server::command("folders", folders, &["--sharing", "per_session", "--stateless"]),
            Server::url("cart3", cart3, "mcp"),
            Server::url("cart4", cart4, "mcp"),
            Server::url("everything", everything, "mcp"),
            Server::url("hiring", handbooks, "hiring"),
            Server::url("legal", handbooks, "legal"),
            Server::url("travel", handbooks, "travel"),
        ];
        for address in listeners.addresses {
            eventually(&format!("a server at {address}"), SETTLED_WITHIN, async || {
                TcpStream::connect(address).await.ok()
            })
            .await;
        }
        Some(Self {
            all,
            _processes: listeners.processes,
        })
    }
}

struct Listeners {
    host: IpAddr,
    processes: Vec<Child>,
    addresses: Vec<SocketAddr>,
}

impl Listeners {
    /// Starts a server that listens at the address in its variables `HOST` and `PORT`, and returns that.
    fn start(&mut self, line: CommandLine) -> SocketAddr {
        let address = SocketAddr::new(self.host, free_address().port());
        let process = Command::new(&line[0])
            .args(&line[1..])
            .env("HOST", self.host.to_string())
            .env("PORT", address.port().to_string())
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("the server starts");
        self.processes.push(process);
        self.addresses.push(address);
        address
    }
}

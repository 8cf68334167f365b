//! The node's side of a start.

use std::collections::HashSet;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use rustix::process::{getegid, geteuid};
use tempfile::TempPath;
use tokio::net::{TcpListener, UnixStream};
use tokio::sync::OnceCell;
use tokio_util::task::AbortOnDropHandle;
use troupe_protocol::server::SandboxSupport;
use troupe_runtime::blocking;

use super::confinement::ProcessConfiner;
use super::network::{self, NetworkFilter};
use super::package::{Overlay, PackageLayer};
use super::paths::{PathAccess, SandboxPaths};
use super::plan_socket::{LaunchResponse, PlanSocket};
use super::{ErrorContext, Refusals, SandboxPlan, enter, private_folder, remedies, search_path, temporary};
use crate::{HostRule, LaunchRequest, OnRefusal, WriteAccess};

const SOCKET_PREFIX: &str = "troupe-sandbox-";
/// Maximum number of different refusals that are reported for one process.
const REFUSALS_MAX: usize = 256;
/// Version 1 of Landlock refuses every move of a file to another folder.
pub(super) const LANDLOCK_ABI_MIN: u8 = 2;
const NO_LANDLOCK: &str =
    "the kernel lacks Landlock, which requires Linux 5.19 or later with `landlock` in the boot option `lsm`";

/// Starts programs in sandboxes.
#[derive(Debug)]
pub struct Launcher {
    /// Understands [`COMMAND`](crate::COMMAND).
    program: PathBuf,
    data: PathBuf,
    /// Whether an HTTP proxy may stand in for a network namespace.
    accepts_proxy: bool,
    support: OnceCell<Result<SandboxSupport, String>>,
    /// For programs without a sandbox.
    pub confiner: ProcessConfiner,
}

/// A start that is prepared. The caller starts [`Launch::command`] with an empty environment, so that no variable of the server
/// takes effect before the restrictions.
pub struct Launch {
    launcher: PathBuf,
    socket: PlanSocket,
    plan: SandboxPlan,
    gate: NetworkFilter,
    proxy: Option<TcpListener>,
    held: ProcessResources,
}

/// What the node keeps for a process until its end.
#[derive(Default)]
struct ProcessResources {
    layer: Option<PackageLayer>,
    _link: Option<TempPath>,
}

/// The node's part of a running sandbox. Without it, the program has no network, and a process namespace ends.
pub struct RunningSandbox {
    support: SandboxSupport,
    refusals: Arc<Refusals>,
    held: ProcessResources,
    _connection: UnixStream,
    _network: AbortOnDropHandle<()>,
}

impl Launcher {
    /// For a node with this data folder, which no program gets.
    pub fn new(program: PathBuf, data: &Path, accepts_proxy: bool) -> Self {
        Self {
            confiner: ProcessConfiner::new(program.clone(), data),
            program,
            data: data.to_owned(),
            accepts_proxy,
            support: OnceCell::new(),
        }
    }

    /// Uses these means instead of the best that the system has.
    #[cfg(feature = "testkit")]
    #[must_use]
    pub fn limited_to(self, support: SandboxSupport) -> Self {
        let support = OnceCell::from(Ok(support));
        Self { support, ..self }
    }

    /// The means that work on this system, found by trying them once; or why there is no sandbox.
    pub async fn support(&self) -> Result<SandboxSupport, String> {
        // A trial that could not be made says nothing about the system, so its error is not kept.
        let find = async || {
            let landlock_abi = enter::landlock_abi();
            if landlock_abi < LANDLOCK_ABI_MIN {
                return Ok(Err(NO_LANDLOCK.to_owned()));
            }
            let mut refused = String::new();
            // A system that masks parts of `/proc` allows no new one.
            for (has_namespaces, has_own_processes) in [(true, true), (true, false), (false, false)] {
                let mut support = SandboxSupport {
                    landlock_abi,
                    has_namespaces,
                    has_own_processes,
                    has_overlay: false,
                };
                match self.try_out(support, SandboxPaths::system(&self.data)).await? {
                    LaunchResponse::Restricted(..) => {
                        support.has_overlay = has_namespaces && self.try_overlay(support).await?;
                        return Ok(Ok(support));
                    }
                    LaunchResponse::NotRestricted(reason) => refused = reason,
                }
            }
            Ok::<_, String>(Err(refused))
        };
        self.support.get_or_try_init(find).await?.clone()
    }

    /// In the data folder, because some file systems cannot hold a layer.
    async fn try_overlay(&self, support: SandboxSupport) -> Result<bool, String> {
        let Ok(folder) = self.data.canonicalize().and_then(tempfile::tempdir_in) else {
            return Ok(false);
        };
        // An overlay cannot change files of a group that the namespace lacks, as on a volume that gives new files its own group.
        if folder.path().metadata().doing("read the data folder")?.gid() != getegid().as_raw() {
            return Ok(false);
        }
        let package = private_folder(folder.path(), "package")?;
        let mut paths = SandboxPaths::system(&self.data);
        paths.grant(&package, PathAccess::Read);
        paths.overlay = Some(Overlay {
            package,
            layer: private_folder(folder.path(), "layer")?,
            work: folder.path().join("work"),
        });
        Ok(matches!(
            self.try_out(support, paths).await?,
            LaunchResponse::Restricted(..)
        ))
    }

    async fn try_out(&self, support: SandboxSupport, paths: SandboxPaths) -> Result<LaunchResponse, String> {
        let plan = SandboxPlan {
            program: None,
            args: Vec::new(),
            cwd: "/".into(),
            env: Default::default(),
            support,
            paths,
            listen: Vec::new(),
            proxy_port: None,
        };
        PlanSocket::new(SOCKET_PREFIX)?.run(&self.program, &plan).await
    }

    /// Fails if a restriction cannot be enforced, or a permission cannot be given.
    pub async fn prepare(&self, mut request: LaunchRequest, on_refusal: OnRefusal) -> Result<Launch, String> {
        let support = self.support().await?;
        let needs_hosts = request.install_dir.is_none() && !request.allowed.allow_hosts.is_empty();
        if needs_hosts && !self.can_allow_hosts(support) {
            return Err("a list of allowed hosts needs user namespaces".to_owned());
        }
        if matches!(request.write_access, WriteAccess::Copies(_)) && !support.has_namespaces {
            return Err("a copy of an allowed path needs user namespaces".to_owned());
        }
        let hosts = request.allowed.allow_hosts.iter().map(|host| host.parse());
        let hosts: Vec<HostRule> = hosts
            .collect::<Result<_, _>>()
            .map_err(|fault| format!("--allow-host {fault}"))?;
        let mut proxy = None;
        if !support.has_namespaces && !hosts.is_empty() {
            proxy = Some(TcpListener::bind("127.0.0.1:0").await.doing("start the proxy")?);
        }
        let proxy_port = proxy.as_ref().map(TcpListener::local_addr).transpose();
        let proxy_port = proxy_port.doing("start the proxy")?.map(|address| address.port());
        let gate = NetworkFilter::new(hosts, once_each(on_refusal));
        let data = self.data.clone();
        let listen = gate.addresses();
        let on_refusal = Arc::clone(&gate.on_refusal);
        let mut layer = PackageLayer::lock(&request, support.has_overlay).await?;
        let plan = move || {
            let home = private_folder(&request.private, "home")?;
            let mut paths = SandboxPaths::of(&request, &data)?;
            if let Some(layer) = &mut layer {
                paths.overlay = layer.prepare(&mut request).doing("make the package writable")?;
                if let Some(copy) = layer.copy() {
                    paths.grant(copy, PathAccess::Own);
                }
            }
            if !support.has_namespaces {
                search_path::hide_npm(&mut request, &paths.emptied).doing("hide npm")?;
            }
            let link = temporary::provide(&mut request, &mut paths, support.has_namespaces, &on_refusal)?;
            let named = request.args.iter().filter_map(|arg| arg.rsplit('=').next());
            let named = named.map(Path::new).chain(request.cwd.as_deref());
            named
                .filter_map(|path| paths.unreadable(path))
                .for_each(&*on_refusal);
            let mut env = request.env;
            env.insert("HOME".to_owned(), home.display().to_string());
            if !has_user_name() {
                env.entry("USER".to_owned())
                    .or_insert_with(|| "troupe".to_owned());
            }
            if let Some(port) = proxy_port {
                env.extend(network::proxy_variables(port));
            }
            let plan = SandboxPlan {
                program: Some(request.program),
                args: request.args,
                cwd: request.cwd.unwrap_or(home),
                env,
                support,
                paths,
                listen,
                proxy_port,
            };
            Ok::<_, String>((plan, ProcessResources { layer, _link: link }))
        };
        let (plan, held) = blocking(plan).await.doing("prepare the sandbox")??;
        Ok(Launch {
            held,
            ..self.launch(plan, gate, proxy)?
        })
    }

    /// Whether a list of allowed hosts can be enforced with these means.
    pub fn can_allow_hosts(&self, support: SandboxSupport) -> bool {
        support.has_namespaces || (self.accepts_proxy && support.landlock_abi >= enter::TCP_ABI)
    }

    /// What an administrator can do if this system has a sandbox, but no namespaces.
    pub async fn namespace_remedies(&self) -> Option<String> {
        let support = self.support().await.ok()?;
        if support.has_namespaces {
            return None;
        }
        let program = self
            .program
            .canonicalize()
            .unwrap_or_else(|_| self.program.clone());
        let offers_proxy = !self.accepts_proxy && support.landlock_abi >= enter::TCP_ABI;
        Some(remedies::for_missing_namespaces(&program, offers_proxy))
    }

    fn launch(
        &self,
        plan: SandboxPlan,
        gate: NetworkFilter,
        proxy: Option<TcpListener>,
    ) -> Result<Launch, String> {
        Ok(Launch {
            launcher: self.program.clone(),
            socket: PlanSocket::new(SOCKET_PREFIX)?,
            plan,
            gate,
            proxy,
            held: ProcessResources::default(),
        })
    }
}

/// A pod may run with a user ID that its image does not know. Programs then look for the name in `USER`.
fn has_user_name() -> bool {
    let id = geteuid().as_raw().to_string();
    let accounts = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    accounts
        .lines()
        .any(|account| account.split(':').nth(2) == Some(&id))
}

fn once_each(on_refusal: OnRefusal) -> OnRefusal {
    let reported = Mutex::new(HashSet::new());
    Arc::new(move |refusal| {
        let mut reported = reported.lock();
        if reported.len() < REFUSALS_MAX && reported.insert(refusal.clone()) {
            on_refusal(refusal);
        }
    })
}

impl Launch {
    /// The program to start, and its arguments.
    pub fn command(&self) -> (&Path, [&str; 2]) {
        (&self.launcher, self.socket.arguments())
    }

    /// Waits until the process with this ID is restricted and has started the program.
    #[expect(clippy::disallowed_methods, reason = "the task ends with `Running`")]
    pub async fn complete(self, process: Option<u32>) -> Result<RunningSandbox, String> {
        let (sockets, connection) = match self.socket.send(&self.plan, process).await? {
            LaunchResponse::Restricted(sockets, connection) => (sockets, connection),
            LaunchResponse::NotRestricted(reason) => return Err(reason),
        };
        let gate = Arc::new(self.gate);
        let paths = self.plan.paths;
        let is_at_home = self
            .plan
            .env
            .get("HOME")
            .is_some_and(|home| Path::new(home) == self.plan.cwd);
        let working_home = if is_at_home {
            self.plan.cwd.canonicalize().ok()
        } else {
            None
        };
        let serving = network::serve(Arc::clone(&gate), sockets, self.proxy).doing("connect the sandbox")?;
        Ok(RunningSandbox {
            support: self.plan.support,
            refusals: Arc::new(Refusals {
                paths,
                gate,
                working_home,
                refused_projects: parking_lot::Mutex::default(),
            }),
            held: self.held,
            _connection: connection,
            _network: AbortOnDropHandle::new(tokio::spawn(serving)),
        })
    }
}

impl RunningSandbox {
    /// The means of this sandbox.
    pub fn support(&self) -> SandboxSupport {
        self.support
    }

    /// What this sandbox refuses.
    pub fn refusals(&self) -> Arc<Refusals> {
        Arc::clone(&self.refusals)
    }

    /// What the administrator has to know about the files in the layer over the package.
    pub fn warning(&self) -> Option<&str> {
        self.held.layer.as_ref()?.warning.as_deref()
    }
}

//! Systems without a sandbox: every start is refused.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Instant;

use troupe_protocol::server::SandboxSupport;

use crate::{ConfinedProgram, ConfinementMeans, LaunchRequest, OnRefusal, Refusal};

const REASON: &str = "the sandbox requires Linux; on this system, servers, scripts and the readers of documents run unrestricted";

#[derive(Debug)]
pub struct Launcher {
    pub confiner: ProcessConfiner,
}
#[derive(Debug)]
pub struct ProcessConfiner;
pub enum ConfinedLaunch {}
pub enum ConfinedProcess {}
pub enum Launch {}
pub enum RunningSandbox {}
pub enum Refusals {}

impl Launcher {
    pub fn new(_program: PathBuf, _data: &Path, _accepts_proxy: bool) -> Self {
        Self {
            confiner: ProcessConfiner,
        }
    }

    pub async fn support(&self) -> Result<SandboxSupport, String> {
        Err(REASON.to_owned())
    }

    pub fn can_allow_hosts(&self, _support: SandboxSupport) -> bool {
        false
    }

    pub async fn namespace_remedies(&self) -> Option<String> {
        None
    }

    pub async fn prepare(&self, _: LaunchRequest, _: OnRefusal) -> Result<Launch, String> {
        Err(REASON.to_owned())
    }
}

impl ProcessConfiner {
    pub fn hide(&mut self, _secrets: Vec<PathBuf>, _login_folder: Option<PathBuf>) {}

    pub async fn means(&self) -> Option<ConfinementMeans> {
        None
    }

    pub async fn prepare(
        &self,
        _: ConfinementMeans,
        _: ConfinedProgram,
        _: BTreeSet<PathBuf>,
    ) -> Result<ConfinedLaunch, String> {
        Err(REASON.to_owned())
    }
}

impl ConfinedLaunch {
    pub fn command(&self) -> (&Path, [&str; 2]) {
        match *self {}
    }

    pub async fn complete(self, _process: Option<u32>) -> Result<ConfinedProcess, String> {
        match self {}
    }
}

impl ConfinedProcess {
    pub fn closed_home(&self) -> Option<&Path> {
        match *self {}
    }

    pub async fn follow_secrets(&self, _process: u32) -> String {
        match *self {}
    }
}

impl Launch {
    pub fn command(&self) -> (&Path, [&str; 2]) {
        match *self {}
    }

    pub async fn complete(self, _process: Option<u32>) -> Result<RunningSandbox, String> {
        match self {}
    }
}

impl RunningSandbox {
    pub fn support(&self) -> SandboxSupport {
        match *self {}
    }

    pub fn warning(&self) -> Option<&str> {
        match *self {}
    }

    pub fn refusals(&self) -> Arc<Refusals> {
        match *self {}
    }
}

impl Refusals {
    pub fn report(&self, _path: &Path, _may_lack_write: bool) {}

    pub fn hides(&self, _path: &Path) -> bool {
        match *self {}
    }

    pub fn presumed(&self, _path: &Path, _may_lack_write: bool) -> Vec<Refusal> {
        match *self {}
    }

    pub fn set_projects(&self, _folders: Vec<PathBuf>) -> std::io::Result<()> {
        match *self {}
    }

    pub fn refused_project(&self) -> Option<PathBuf> {
        match *self {}
    }

    pub fn knows_projects(&self) -> bool {
        match *self {}
    }

    pub fn is_file_in_home(&self, _relative: &Path) -> bool {
        match *self {}
    }

    pub fn write_refusal(&self, _folder: &Path) -> Option<Refusal> {
        match *self {}
    }

    pub fn temporary_entry(&self, _path: &Path) -> Option<PathBuf> {
        match *self {}
    }

    pub fn since(&self, _since: Instant) -> Vec<Refusal> {
        match *self {}
    }
}

pub fn copy_missing(_: &Path, _: &Path, _: u64, _: &dyn Fn(&Path) -> bool) -> std::io::Result<()> {
    Err(std::io::Error::other(REASON))
}

pub fn restrict_to_streams() {}

pub fn serve(_socket: &str) -> ExitCode {
    ExitCode::FAILURE
}

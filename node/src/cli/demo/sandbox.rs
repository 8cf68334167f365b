//! The temporary folder and the process group of the demo. Both disappear however this process ends, even by SIGKILL: two
//! shells outside of its process group wait for the end of their input, which the system closes.

use std::{
    env,
    fs::{self, DirBuilder},
    io::{self, PipeWriter},
    os::unix::{fs::DirBuilderExt, process::CommandExt},
    path::{self, Path, PathBuf},
    process::{Child, Command, Stdio},
};

/// Waits for this process, then kills its own process group, which contains the nodes. Their servers end with them.
const KILL_GROUP: &str = "kill -s KILL 0";
/// Waits for this process and for all nodes, which could otherwise write to the folder again.
const DELETE_FOLDER: &str = r#"rm -rf -- "$0""#;

pub struct Sandbox {
    folder: PathBuf,
    killer: Cleanup,
    deleter: Cleanup,
}

impl Sandbox {
    pub fn create() -> io::Result<Self> {
        let name = format!("troupe-demo-{:06x}", fastrand::u32(..1 << 24));
        let folder = path::absolute(env::temp_dir().join(name))?;
        let killer = Cleanup::start(KILL_GROUP, &folder)?;
        // Fails if the name exists, so the folder of another program is never used or deleted.
        let created = DirBuilder::new().mode(0o700).create(&folder);
        created.map_err(|error| {
            let hint = "set TMPDIR to a folder that you can write to";
            io::Error::other(format!("{}: {error}; {hint}", folder.display()))
        })?;
        let deleter = Cleanup::start(DELETE_FOLDER, &folder).inspect_err(|_| {
            let _ = fs::remove_dir(&folder);
        })?;
        Ok(Self {
            folder,
            killer,
            deleter,
        })
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Starts a process that ends with the sandbox. Its standard output is discarded.
    pub fn spawn(&self, mut command: tokio::process::Command) -> io::Result<tokio::process::Child> {
        command
            .process_group(self.killer.shell.0.id().cast_signed())
            .stdout(self.deleter.input.try_clone()?)
            .spawn()
    }
}

/// A shell that runs a command once all copies of `input` are closed. Fields are dropped in order: a drop closes the input
/// and waits for the command.
struct Cleanup {
    input: PipeWriter,
    shell: Awaited,
}

impl Cleanup {
    fn start(command: &str, folder: &Path) -> io::Result<Self> {
        let (reader, input) = io::pipe()?;
        let script = format!("trap '' HUP INT TERM; while read -r line; do :; done; {command}");
        let shell = Command::new("/bin/sh")
            .args(["-c", &script])
            .arg(folder)
            .stdin(reader)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        Ok(Self {
            input,
            shell: Awaited(shell),
        })
    }
}

struct Awaited(Child);

impl Drop for Awaited {
    fn drop(&mut self) {
        let _ = self.0.wait();
    }
}

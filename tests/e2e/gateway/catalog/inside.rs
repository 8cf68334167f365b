//! What a program finds in its sandbox: processes, temporary folders and a writable package.

use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Output, Stdio};
use std::sync::Arc;

use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{Child, Command};
use troupe_protocol::server::SandboxSupport;
use troupe_sandbox::{LaunchRequest, Launcher, RunningSandbox};
use troupe_tests::registries::Registries;
use troupe_tests::{binary, parts};

use super::sandbox::without_namespaces;
use super::{PATIENCE, assert_has, call, run};

/// A data folder below `/tmp`, with two versions of a package.
struct Place {
    data: TempDir,
    best: SandboxSupport,
    plain: SandboxSupport,
}

impl Place {
    async fn new() -> Option<Self> {
        parts::sandbox()?;
        let data = tempfile::tempdir_in("/tmp").unwrap();
        for version in ["1", "2"] {
            let folder = data.path().join(version).join("lib");
            fs::create_dir_all(&folder).unwrap();
            for file in ["code", "settings"] {
                fs::write(folder.join(file), format!("{file}{version}\n")).unwrap();
            }
        }
        let launcher = Launcher::new(binary::path().into(), data.path(), false);
        let best = launcher.support().await.unwrap();
        assert!(best.has_own_processes, "{best:?}");
        let plain = SandboxSupport {
            landlock_abi: best.landlock_abi,
            ..SandboxSupport::default()
        };
        Some(Self { data, best, plain })
    }

    /// A shell script that starts in this version of the package.
    fn request(&self, version: &str, script: &str) -> LaunchRequest {
        let package = self.data.path().join(version);
        LaunchRequest {
            program: "/bin/sh".into(),
            args: vec!["-ec".to_owned(), script.to_owned()],
            cwd: Some(package.clone()),
            private: self.data.path().join("private"),
            scratch: tempfile::tempdir_in(&self.data).unwrap().keep(),
            provided: vec![package.clone()],
            package: Some(package),
            may_copy_package: true,
            ..LaunchRequest::default()
        }
    }

    async fn start(
        &self,
        support: SandboxSupport,
        request: LaunchRequest,
    ) -> Result<(Child, RunningSandbox), String> {
        let launcher = Launcher::new(binary::path().into(), self.data.path(), false).limited_to(support);
        let launch = launcher.prepare(request, Arc::new(drop)).await?;
        let (program, args) = launch.command();
        let mut command = Command::new(program);
        command.args(args).env_clear().kill_on_drop(true).process_group(0);
        let child = command.stdout(Stdio::piped()).spawn().unwrap();
        let running = launch.complete(child.id()).await?;
        Ok((child, running))
    }

    /// What a script prints, and the sandbox's warning.
    async fn printed(
        &self,
        support: SandboxSupport,
        version: &str,
        script: &str,
    ) -> (String, Option<String>) {
        let (child, running) = self.start(support, self.request(version, script)).await.unwrap();
        let Output { status, stdout, .. } = child.wait_with_output().await.unwrap();
        assert!(status.success(), "{script}: {status}");
        (
            String::from_utf8(stdout).unwrap(),
            running.warning().map(str::to_owned),
        )
    }
}

#[tokio::test]
async fn a_program_has_its_own_processes_and_temporary_folders() {
    let Some(place) = Place::new().await else { return };
    let script = "head -c 5 /proc/self/status; touch /tmp/a /dev/shm/b; echo $TMPDIR $$; \
                  setsid sh -c 'kill -TERM 0' || echo $?";
    let old = SandboxSupport {
        landlock_abi: 2,
        ..place.best
    };
    for support in [place.best, old] {
        assert_eq!(place.printed(support, "1", script).await.0, "Name:/tmp 2\n143\n");
    }
    let (folder, _) = place
        .printed(place.plain, "1", "touch $TMPDIR/a; printf $TMPDIR")
        .await;
    assert!(folder.len() < 30 && !Path::new(&folder).is_symlink(), "{folder}");

    for (script, code, signal) in [("exit 7", Some(7), None), ("kill -PIPE $$", None, Some(13))] {
        let (mut child, _running) = place.start(place.best, place.request("1", script)).await.unwrap();
        let status = child.wait().await.unwrap();
        assert_eq!((status.code(), status.signal()), (code, signal));
    }
}

#[tokio::test]
async fn a_process_in_a_session_of_its_own_ends_with_the_node() {
    let Some(place) = Place::new().await else { return };
    let request = place.request("1", "setsid sh -c 'echo started; sleep 600'; true");
    let (mut child, running) = place.start(place.best, request).await.unwrap();
    let mut output = BufReader::new(child.stdout.take().unwrap());
    let mut text = String::new();
    output.read_line(&mut text).await.unwrap();
    drop(running);
    let closed = tokio::time::timeout(PATIENCE, output.read_to_string(&mut text));
    closed.await.unwrap().unwrap();
    assert_eq!(text, "started\n");
}

#[tokio::test]
async fn a_layer_outlasts_upgrades_and_moves_between_overlay_and_copy() {
    let Some(place) = Place::new().await else { return };
    let best = place.best;
    let plain = place.plain;
    place.printed(best, "1", "echo one > lib/data; rm lib/code").await;
    let upgraded = place.printed(plain, "2", "echo two >> lib/data; cat lib/*").await;
    assert_eq!(upgraded, ("code2\none\ntwo\nsettings2\n".to_owned(), None));

    place.printed(plain, "2", "echo own > lib/settings").await;
    let (text, warning) = place.printed(best, "1", "cat lib/*").await;
    assert_eq!(text, "code1\none\ntwo\nown\n");
    assert_has(&warning.unwrap(), &["lib/settings", "hide"]);
    assert!(!place.data.path().join("1/lib/data").exists());

    let personal = LaunchRequest {
        may_copy_package: false,
        ..place.request("2", "true")
    };
    assert_has(
        &place.start(plain, personal).await.err().unwrap(),
        &["cannot mount"],
    );

    // The copy does not go where a link in the layer leads.
    let folder = place.data.path().join("private/layer/lib");
    let elsewhere = tempfile::tempdir().unwrap();
    fs::remove_dir_all(&folder).unwrap();
    symlink(&elsewhere, folder).unwrap();
    place.printed(plain, "2", "true").await;
    assert_eq!(fs::read_dir(&elsewhere).unwrap().count(), 0);
}

#[tokio::test]
async fn a_layer_follows_the_version_of_python() {
    let Some(place) = Place::new().await else { return };
    let steps = [
        ("1", "lib/python3.11", place.plain),
        ("2", "lib/python3.12", place.best),
        ("1", "lib/python3.11", place.plain),
    ];
    for (number, (version, folder, support)) in steps.into_iter().enumerate() {
        let installed = place.data.path().join(version).join(folder);
        fs::create_dir_all(&installed).unwrap();
        fs::write(installed.join("code"), version).unwrap();
        let request = LaunchRequest {
            python_folder: Some(folder.into()),
            ..place.request(version, &format!("printf x >> {folder}/data; cat {folder}/*"))
        };
        let (child, _running) = place.start(support, request).await.unwrap();
        let output = child.wait_with_output().await.unwrap().stdout;
        assert_eq!(
            String::from_utf8(output).unwrap(),
            format!("{version}{}", "x".repeat(number + 1))
        );
    }
}

#[tokio::test]
async fn a_python_server_writes_beside_its_code_with_and_without_namespaces() {
    let Some(registries) = Registries::start().await else {
        return;
    };
    for options in [registries.node(), registries.node().runner(without_namespaces())] {
        let mut node = options.start().await;
        let command = ["uvx", "reaching==1.0.0"].map(str::to_owned);
        node.add_server_with("own", &["--sandbox"], &command).await;
        let file = call(&node, "own", "own", "file").await.unwrap() + ".notes";
        call(&node, "own", "write", &file).await.unwrap();
        node.kill().await;
        node.start_again().await;
        node.wait_online("own").await;
        assert_eq!(call(&node, "own", "read", &file).await.unwrap(), "written");

        run(&node, "server remove own").await.ok();
        let mut homes = fs::read_dir(node.data().join("servers/own/homes")).unwrap();
        assert!(homes.any(|home| home.unwrap().path().join("layer").exists()));
    }
}

//! `npx` and `uvx` install the same code with and without the sandbox.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;
use troupe_tests::node::free_address;
use troupe_tests::{Node, NodeOptions, ServerProcess, parts};

use super::sandbox::without_namespaces;
use super::{assert_has, call, run};

const REGISTRY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/company_registry.py");
/// Makes a copy of this Python in the folder of managed Pythons, and prints the folder of its programs. The copy sets `sys.mark`.
pub(super) const MANAGED_PYTHON: &str = r#"
import os, pathlib, platform, shutil, sys
root = pathlib.Path(sys.argv[1], f"cpython-{platform.python_version()}-linux-{platform.machine()}-gnu")
name = "python%d.%d" % sys.version_info[:2]
library = root / "lib" / name
library.mkdir(parents=True)
(root / "bin").mkdir()
shutil.copy(sys.executable, root / "bin" / name)
for entry in pathlib.Path(os.__file__).parent.iterdir():
    if entry.name not in ("sitecustomize.py", "__pycache__"):
        (library / entry.name).symlink_to(entry)
(library / "sitecustomize.py").write_text("import sys; sys.mark = 'the own Python'")
print(root / "bin", end="")
"#;

/// A node whose user has settings of its own.
struct Company {
    node: Node,
    home: TempDir,
    /// Of the registries.
    address: String,
    /// The node's `PATH`.
    path: String,
    _registry: ServerProcess,
}

impl Company {
    async fn start(options: NodeOptions) -> Option<Self> {
        let programs = parts::sandbox()?;
        let address = free_address();
        let home = tempfile::tempdir().unwrap();
        let line = ["python3", REGISTRY, &address.port().to_string()].map(str::to_owned);
        let registry = ServerProcess::start(&line.to_vec(), &[]).await;
        // Version managers on the usual PATH need the real home folder.
        let bin = home.path().join("programs");
        fs::create_dir(&bin).unwrap();
        let usual = std::env::var_os("PATH").unwrap();
        for name in ["node", "npm", "npx", "uv", "uvx"] {
            let folders = [programs.clone()]
                .into_iter()
                .chain(std::env::split_paths(&usual));
            let program = folders.map(|folder| folder.join(name)).find(|file| file.exists());
            symlink(program.unwrap(), bin.join(name)).unwrap();
        }
        let path = format!("{}:/usr/bin:/bin", bin.display());
        let in_home = |name: &str| home.path().join(name).display().to_string();
        let options = options
            .environment("HOME", home.path().to_str().unwrap())
            .environment("XDG_CONFIG_HOME", &in_home(".config"))
            .environment("XDG_DATA_HOME", &in_home(".local/share"))
            .environment("PATH", &path)
            .environment("NPM_CONFIG_GLOBALCONFIG", &in_home("global"))
            .environment("NPM_CONFIG_UPDATE_NOTIFIER", "false")
            .environment("UV_PYTHON_DOWNLOADS", "never");
        Some(Self {
            node: options.start().await,
            home,
            address: address.to_string(),
            path,
            _registry: registry,
        })
    }

    /// Writes a file in the home folder. `HOST` stands for the address of the registries.
    fn write(&self, name: &str, text: &str) -> PathBuf {
        let file = self.home.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, text.replace("HOST", &self.address)).unwrap();
        file
    }

    /// What a command has installed: without the sandbox, and in it.
    async fn installed(&self, name: &str, options: &[&str], line: &str) -> [String; 2] {
        // npx would use an earlier installation.
        let _ = fs::remove_dir_all(self.home.path().join(".npm/_npx"));
        let command: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let mut answers = [String::new(), String::new()];
        for (answer, (kind, sandbox)) in answers
            .iter_mut()
            .zip([("free", None), ("boxed", Some("--sandbox"))])
        {
            let name = format!("{name}-{kind}");
            let options: Vec<&str> = options.iter().copied().chain(sandbox).collect();
            self.node.add_server_with(&name, &options, &command).await;
            *answer = call(&self.node, &name, "about", "").await.unwrap();
        }
        answers
    }

    async fn assert_refused(&self, line: &str, parts: &[&str]) {
        let printed = run(&self.node, &format!("server add --sandbox {line}")).await;
        assert_has(&(printed.stdout.clone() + &printed.failed()), parts);
    }

    /// The mirror and its credentials are only in files.
    async fn assert_mirrors_are_used(&self) {
        self.write("headers/include/node/node.h", "headers");
        self.write(
            ".npmrc",
            "registry=http://HOST/public/\nnodedir=${HOME}/headers\n",
        );
        self.write(
            "global",
            "@corp:registry=http://HOST/corp/\n//HOST/corp/:_authToken=${CORP_TOKEN}\n",
        );
        let token = ["--env", "CORP_TOKEN=corp-t0ken"];
        let [free, boxed] = self.installed("scope", &token, "npx -y @corp/ee").await;
        assert_eq!(
            boxed,
            "@corp/ee 1.0.0 of corp, broken: false, script ran with headers"
        );
        assert_eq!(free, format!("{boxed} and the token"));

        self.write(
            ".config/uv/uv.toml",
            "[[index]]\nurl = 'http://HOST/corp/simple'\ndefault = true\n",
        );
        self.write(".netrc", "machine 127.0.0.1 login ada password corp-t0ken\n");
        let answers = self
            .installed("index", &[], "uvx -q --python-preference system aa@1.0.0")
            .await;
        assert_eq!(answers, ["aa of corp with another Python"; 2]);
    }
}

#[tokio::test]
async fn the_mirrors_in_the_files_of_npm_and_uv_are_used() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    company.assert_mirrors_are_used().await;
}

#[tokio::test]
async fn the_mirrors_are_used_without_namespaces() {
    let options = NodeOptions::default().runner(without_namespaces());
    let Some(company) = Company::start(options).await else {
        return;
    };
    company.assert_mirrors_are_used().await;
}

#[tokio::test]
async fn npm_decides_on_tags_scripts_and_optional_packages() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    company.write(".npmrc", "registry=http://HOST/public/\n");
    let answers = company.installed("tag", &[], "npx -y --tag next aa").await;
    assert_eq!(
        answers,
        ["aa 2.0.0 of public, broken: false, script ran with "; 2]
    );

    company.write(".npmrc", "registry=http://HOST/public/\nignore-scripts=true\n");
    company.write("project/.npmrc", "registry=http://HOST/corp/\n");
    let project = company.write("project/package.json", "{}");
    let cwd = ["--cwd", project.parent().unwrap().to_str().unwrap()];
    let answers = company.installed("project", &cwd, "npx -y aa").await;
    assert_eq!(answers, ["aa 1.0.0 of corp, broken: true, script did not run"; 2]);
}

#[tokio::test]
async fn what_is_not_understood_is_refused() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    company.write(
        ".npmrc",
        "registry=http://HOST/public/\n@corp:registry=${CORP_URL}\n",
    );
    company
        .assert_refused("option -- npx -y --new next aa", &["--new=VALUE"])
        .await;
    company
        .assert_refused("variable -- npx -y @corp/ee", &["@corp:registry is not a URL"])
        .await;
    fs::create_dir(company.home.path().join("global")).unwrap();
    company
        .assert_refused("file -- npx -y aa", &["npm cannot read its global config"])
        .await;
    company.write(".config/uv/uv.toml", "[[index");
    company
        .assert_refused("toml -- uvx aa", &["uv cannot read its settings"])
        .await;
}

#[tokio::test]
async fn uv_finds_managed_pythons_and_those_with_a_version_in_their_name() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    let settings = company.write("own.toml", "index-url = 'http://HOST/public/simple'\n");
    let settings = format!("UV_CONFIG_FILE={}", settings.display());
    let copy_python = |folder: &str| {
        let mut python = Command::new("/usr/bin/python3");
        python
            .args(["-c", MANAGED_PYTHON])
            .arg(company.home.path().join(folder));
        String::from_utf8(python.output().unwrap().stdout).unwrap()
    };
    let path = format!("PATH={}:{}", copy_python("opt"), company.path);
    let version = path.split_once("cpython-").unwrap().1.split('.').take(2);
    let line = format!("uvx --python {} aa", version.collect::<Vec<_>>().join("."));
    let answers = company
        .installed("path", &["--env", &settings, "--env", &path], &line)
        .await;
    assert_eq!(answers, ["aa of public with the own Python"; 2]);

    copy_python(".local/share/uv/python");
    let answers = company
        .installed("managed", &["--env", &settings], "uvx --managed-python aa")
        .await;
    assert_eq!(answers, ["aa of public with the own Python"; 2]);
}

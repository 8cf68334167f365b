#![allow(clippy::unwrap_used)]

use std::io::Write;

use zip::write::{SimpleFileOptions, ZipWriter};

use super::*;

fn plan(files: &[(&str, &str)], named: &[&str]) -> String {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in files {
        zip.start_file(*name, SimpleFileOptions::default()).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    }
    let archive = ProjectArchive::new(zip.finish().unwrap().into_inner().into());
    match archive.plan(&Vec::from_iter(named.iter().map(|word| (*word).to_owned()))) {
        Ok(plan) => format!("{:?} {}", plan.tool, plan.command.join(" ")),
        Err(error) => error.to_string(),
    }
}

const PYTHON: (&str, &str) = (
    "pyproject.toml",
    "[project]\ndependencies = ['mcp']\nscripts.desk = 'desk:main'",
);
const NODE: (&str, &str) = (
    "package.json",
    r#"{ "dependencies": { "zod": "4" }, "bin": { "desk": "dist/a.js" } }"#,
);

#[test]
fn a_project_runs_its_only_script() {
    for (files, expected) in [
        (&[PYTHON][..], "Uv desk"),
        (
            &[
                PYTHON,
                ("package.json", r#"{ "devDependencies": { "prettier": "3" } }"#),
            ],
            "Uv desk",
        ),
        (&[NODE, ("pyproject.toml", "[tool.ruff]")], "Npm node dist/a.js"),
        (
            &[(
                "package.json",
                "\u{feff}{ \"scripts\": { \"start\": \"node .\" } }",
            )],
            "Npm sh -c node .",
        ),
        (
            &[NODE, ("yarn.lock", ""), ("package-lock.json", "{}")],
            "Npm node dist/a.js",
        ),
        (&[NODE, ("yarn.lock", "")], "does not read yarn.lock"),
        (&[PYTHON, NODE], "a Python and a Node.js project"),
        (&[("requirements.txt", "mcp")], "`-- python server.py`"),
        (
            &[("pyproject.toml", "project.scripts = { a = 'a:a', b = 'b:b' }")],
            "the scripts a, b",
        ),
        (
            &[("package.json", "{\n,")],
            "package.json cannot be read: key must be a string at line 2",
        ),
        (&[("src/package.json", "{}")], "name the top folder"),
    ] {
        let planned = plan(files, &[]);
        assert!(planned.contains(expected), "{planned}");
    }
    assert_eq!(plan(&[PYTHON], &["python", "-m", "desk"]), "Uv python -m desk");
}

#[test]
fn a_command_reaches_no_secret_and_no_option_of_the_installation() {
    assert!(plan(&[PYTHON], &["desk", "${secret:github}"]).contains("must not refer to a secret"));
    let script = (
        "package.json",
        r#"{ "scripts": { "start": "echo ${secret:github}" } }"#,
    );
    assert!(plan(&[script], &[]).contains("must not refer to a secret"));
    assert!(plan(&[NODE], &["--registry=http://other.test", "node"]).contains("must begin with a program"));
}

#[test]
fn a_lock_file_has_the_declared_dependencies() {
    let lock = r#"[[package]]
source = { editable = "." }
metadata.requires-dist = [
    { name = "my-lib", extras = ["cli"], specifier = ">=2024.1,<2025" },
    { name = "idna", marker = "os_name == 'nt'" },
    { name = "core", editable = "libs/core" },
]"#;
    for (dependency, is_locked) in [
        ("My_Lib[cli] (<2025, >= 2024.01)", true),
        ("idna; os_name == \"nt\"", true),
        ("core>=1", true),
        ("my-lib[cli]>=2024.2,<2025", false),
        ("my-lib[web]>=2024.1,<2025", false),
        ("idna>=3", false),
        ("six", false),
    ] {
        let manifest = format!("project.dependencies = ['{dependency}']");
        let planned = plan(&[("pyproject.toml", &manifest), ("uv.lock", lock)], &["desk"]);
        assert_eq!(planned == "Uv desk", is_locked, "{dependency}: {planned}");
    }
    for (range, expected) in [("4", "Npm"), ("3", "does not have the declared dependency zod")] {
        let lock = format!(r#"{{ "packages": {{ "": {{ "dependencies": {{ "zod": "{range}" }} }} }} }}"#);
        assert!(plan(&[NODE, ("package-lock.json", &lock)], &[]).contains(expected));
    }
}

//! Programs that start many MCP servers: how to install them, and which of them install packages.

use std::path::{Path, PathBuf};

/// Extensions of the files that interpreters run.
const SCRIPTS: [&str; 9] = ["cjs", "jar", "js", "mjs", "php", "py", "rb", "sh", "ts"];
/// Programs that may install packages before they start a server.
const PACKAGE_TOOLS: [&str; 24] = [
    "bun", "bunx", "cargo", "deno", "dnx", "docker", "dotnet", "go", "jbang", "mcpb", "mvn", "nerdctl",
    "nix", "npm", "npx", "pip", "pipx", "pnpm", "pnpx", "podman", "poetry", "uv", "uvx", "yarn",
];
/// A program that can use the socket of a container engine can leave any sandbox.
pub const CONTAINER_TOOLS: [&str; 3] = ["docker", "nerdctl", "podman"];
/// Programs whose arguments name the program that they start.
const WRAPPERS: [&str; 4] = ["bash", "env", "sh", "zsh"];
/// Beginnings of the names of a server's variables that its installation gets.
const TOOL_VARIABLES: [&str; 2] = ["NPM_", "UV_"];

/// How to install a program, such as `install uv (https://docs.astral.sh/uv)`; `None` for an unknown one.
pub fn install_hint(program: &str) -> Option<&'static str> {
    Some(match program {
        "npx" | "npm" | "node" => "install Node.js (https://nodejs.org)",
        "uvx" | "uv" => "install uv (https://docs.astral.sh/uv)",
        "bunx" | "bun" => "install Bun (https://bun.sh)",
        "deno" => "install Deno (https://deno.com)",
        "docker" => "install Docker (https://docs.docker.com/engine/install)",
        "git" => "install Git (https://git-scm.com)",
        "python" | "python3" => "install Python (https://www.python.org)",
        _ => return None,
    })
}

/// Whether a command line contains a package tool, even after another program: `env A=1 npx …`, `sh -c "npx …"`.
pub fn installs_packages(command: &str, args: &[String]) -> bool {
    let words = args.iter().flat_map(|arg| arg.split_whitespace());
    std::iter::once(command).chain(words).any(is_package_tool)
}

/// The container tool that a command line starts, even through a shell: `sh -c "docker run …"`.
pub fn container_tool(command: &str, args: &[String]) -> Option<&'static str> {
    let is_program = |word: &str, name: &str| Path::new(word).ends_with(name);
    let is_wrapper = WRAPPERS.iter().any(|wrapper| is_program(command, wrapper));
    let wrapped = if is_wrapper { args } else { &[] };
    let wrapped = wrapped.iter().flat_map(|arg| arg.split_whitespace());
    let mut programs = std::iter::once(command).chain(wrapped);
    programs.find_map(|word| CONTAINER_TOOLS.into_iter().find(|tool| is_program(word, tool)))
}

/// Whether a command line runs a container that keeps nothing: it has `--rm`, and no mount.
pub fn runs_disposable_container(command: &str, args: &[String]) -> bool {
    let words = || args.iter().flat_map(|arg| arg.split_whitespace());
    let mounts = |word: &str| match word.strip_prefix("--") {
        Some(option) => option.starts_with("volume") || option.starts_with("mount"),
        None => word.starts_with('-') && word.contains('v'),
    };
    container_tool(command, args).is_some()
        && words().any(|word| word == "run")
        && words().any(|word| matches!(word, "--rm" | "--rm=true"))
        && !words().any(mounts)
}

/// Whether the installation gets a server's variable of this name.
pub fn is_for_installation(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    TOOL_VARIABLES.iter().any(|start| name.starts_with(start))
}

/// The script among the arguments of an interpreter.
pub fn script_of(args: &[String], cwd: Option<&str>) -> Option<PathBuf> {
    let is_script = |path: &&Path| {
        path.extension()
            .is_some_and(|own| SCRIPTS.iter().any(|known| own == *known))
    };
    let script = args.iter().map(Path::new).find(is_script)?;
    Some(Path::new(cwd.unwrap_or_default()).join(script))
}

fn is_package_tool(word: &str) -> bool {
    let name = word
        .rsplit(['/', '\\'])
        .next()
        .unwrap_or(word)
        .to_ascii_lowercase();
    let name = [".exe", ".cmd", ".ps1"]
        .iter()
        .find_map(|extension| name.strip_suffix(extension))
        .unwrap_or(&name);
    PACKAGE_TOOLS.contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn package_tools_are_recognised() {
        for (line, expected) in [
            ("npx -y @modelcontextprotocol/server-memory", true),
            ("/opt/homebrew/bin/uvx mcp-server-time", true),
            ("C:\\node\\npx.CMD -y x", true),
            ("cmd /c npx -y x", true),
            ("env TOKEN=1 uv run server.py", true),
            ("python3 server.py", false),
            ("node /srv/npx-server/index.js", false),
        ] {
            let mut words = line.split(' ').map(str::to_owned);
            let command = words.next().unwrap_or_default();
            let args: Vec<String> = words.collect();
            assert_eq!(installs_packages(&command, &args), expected, "{line}");
        }
        let script = ["-c", "cd /srv && npx -y x"].map(str::to_owned);
        assert!(installs_packages("sh", &script));
    }
}

//! MCP clients: where each keeps its configuration, and how an entry looks there.
//!
//! To add a client, add a variant, its [`McpClient::profile`], and its files.

use std::{
    env,
    path::{Path, PathBuf},
};

use clap::ValueEnum;

use super::document::ConfigSyntax;
use crate::error::CliError;
use crate::program;

/// An MCP client with a configuration file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum McpClient {
    ClaudeCode,
    ClaudeDesktop,
    Codex,
    Copilot,
    Cursor,
    GeminiCli,
    Kiro,
    LmStudio,
    Opencode,
    Vscode,
    Windsurf,
    Zed,
}

/// Members of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryStyle {
    /// `command` and `args`.
    Plain,
    /// The same with `"type": "stdio"`.
    Typed,
    /// The same with `tools`, the tools that may be called.
    Copilot,
    /// One list with the program and its arguments.
    Opencode,
}

impl EntryStyle {
    /// The member with environment variables.
    pub fn variables(self) -> &'static str {
        match self {
            Self::Opencode => "environment",
            _ => "env",
        }
    }
}

/// What does not depend on the machine.
#[derive(Debug, Clone, Copy)]
pub struct ClientProfile {
    pub title: &'static str,
    /// Name of the program on the PATH.
    program: &'static str,
    pub syntax: ConfigSyntax,
    /// The member of the file that contains the servers.
    pub servers: &'static str,
    pub style: EntryStyle,
    /// Runs in a terminal: a new session reads the file. Other clients must be restarted.
    pub is_terminal: bool,
}

/// Operating systems differ in the folders for settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OperatingSystem {
    Linux,
    MacOs,
    Windows,
}

/// Folders of a person on a machine.
#[derive(Debug, Clone)]
pub struct UserFolders {
    system: OperatingSystem,
    home: PathBuf,
    /// Reads environment variables that name folders.
    variable: fn(&str) -> Option<PathBuf>,
}

impl McpClient {
    /// The name on the command line.
    pub fn name(self) -> String {
        let value = self.to_possible_value();
        value.map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    pub fn profile(self) -> ClientProfile {
        use EntryStyle::{Copilot, Opencode, Plain, Typed};
        let (title, program, servers, style, is_terminal) = match self {
            Self::ClaudeCode => ("Claude Code", "claude", "mcpServers", Typed, true),
            Self::ClaudeDesktop => ("Claude Desktop", "claude-desktop", "mcpServers", Plain, false),
            Self::Codex => ("Codex", "codex", "mcp_servers", Plain, true),
            Self::Copilot => ("GitHub Copilot", "copilot", "mcpServers", Copilot, true),
            Self::Cursor => ("Cursor", "cursor", "mcpServers", Plain, false),
            Self::GeminiCli => ("Gemini CLI", "gemini", "mcpServers", Plain, true),
            Self::Kiro => ("Kiro", "kiro", "mcpServers", Plain, false),
            Self::LmStudio => ("LM Studio", "lms", "mcpServers", Plain, false),
            Self::Opencode => ("opencode", "opencode", "mcp", Opencode, true),
            Self::Vscode => ("VS Code", "code", "servers", Typed, false),
            Self::Windsurf => ("Windsurf", "windsurf", "mcpServers", Plain, false),
            Self::Zed => ("Zed", "zed", "context_servers", Plain, false),
        };
        let syntax = match self {
            Self::Codex => ConfigSyntax::Toml,
            _ => ConfigSyntax::Json,
        };
        ClientProfile {
            title,
            program,
            syntax,
            servers,
            style,
            is_terminal,
        }
    }

    /// Whether the client uses the legacy generation of MCP for URLs, but 2026-07-28 for commands, and so for `troupe connect`.
    /// Codex probes only local commands with `server/discover` (`protocol_mode.rs` of its crate `rmcp-client`).
    pub fn has_legacy_urls(self) -> bool {
        self == Self::Codex
    }

    /// The person's own configuration file.
    pub fn file(self, folders: &UserFolders) -> PathBuf {
        match self {
            Self::ClaudeCode => folders.named("CLAUDE_CONFIG_DIR", "").join(".claude.json"),
            Self::ClaudeDesktop => folders.desktop().join("Claude/claude_desktop_config.json"),
            Self::Codex => folders.named("CODEX_HOME", ".codex").join("config.toml"),
            Self::Copilot => folders.named("COPILOT_HOME", ".copilot").join("mcp-config.json"),
            Self::Cursor => folders.home.join(".cursor/mcp.json"),
            Self::GeminiCli => folders.named("GEMINI_CLI_HOME", "").join(".gemini/settings.json"),
            Self::Kiro => folders.home.join(".kiro/settings/mcp.json"),
            Self::LmStudio => folders.home.join(".lmstudio/mcp.json"),
            Self::Opencode => opencode_file(&folders.named("XDG_CONFIG_HOME", ".config").join("opencode")),
            Self::Vscode => folders.desktop().join("Code/User/mcp.json"),
            Self::Windsurf => folders.home.join(".codeium/windsurf/mcp_config.json"),
            Self::Zed => match folders.system {
                OperatingSystem::Linux => folders.desktop().join("zed/settings.json"),
                OperatingSystem::MacOs => folders.home.join(".config/zed/settings.json"),
                OperatingSystem::Windows => folders.desktop().join("Zed/settings.json"),
            },
        }
    }

    /// The configuration file of a project, if the client has one.
    pub fn project_file(self, project: &Path) -> Option<PathBuf> {
        let file = match self {
            Self::ClaudeCode | Self::Copilot => ".mcp.json",
            Self::Codex => ".codex/config.toml",
            Self::Cursor => ".cursor/mcp.json",
            Self::GeminiCli => ".gemini/settings.json",
            Self::Kiro => ".kiro/settings/mcp.json",
            Self::Opencode => return Some(opencode_file(project)),
            Self::Vscode => ".vscode/mcp.json",
            Self::Zed => ".zed/settings.json",
            Self::ClaudeDesktop | Self::LmStudio | Self::Windsurf => return None,
        };
        Some(project.join(file))
    }

    /// Whether the client's program is on the PATH.
    pub fn has_program(self) -> bool {
        !program::on_path(self.profile().program).is_empty()
    }

    /// Whether the client's folder of settings exists, with anything but the configuration file in it.
    pub fn has_folder(self, folders: &UserFolders) -> bool {
        let file = self.file(folders);
        let folder = file.parent().filter(|folder| *folder != folders.home);
        let Some(Ok(items)) = folder.map(Path::read_dir) else {
            return false;
        };
        !file.is_file() || items.flatten().any(|item| item.path() != file)
    }
}

/// opencode reads either of two names.
fn opencode_file(folder: &Path) -> PathBuf {
    let with_comments = folder.join("opencode.jsonc");
    if with_comments.is_file() {
        with_comments
    } else {
        folder.join("opencode.json")
    }
}

impl OperatingSystem {
    fn current() -> Self {
        if cfg!(target_os = "macos") {
            Self::MacOs
        } else if cfg!(windows) {
            Self::Windows
        } else {
            Self::Linux
        }
    }
}

impl UserFolders {
    /// The folders of the person who runs this command.
    pub fn current() -> Result<Self, CliError> {
        let home = env::home_dir().filter(|home| home.is_absolute());
        let home =
            home.ok_or_else(|| CliError::Usage("HOME is not set; set it to your home folder".to_owned()))?;
        Ok(Self::new(OperatingSystem::current(), home, |name| {
            let folder = PathBuf::from(env::var_os(name)?);
            folder.is_absolute().then_some(folder)
        }))
    }

    pub fn new(system: OperatingSystem, home: PathBuf, variable: fn(&str) -> Option<PathBuf>) -> Self {
        Self {
            system,
            home,
            variable,
        }
    }

    /// The folder that a variable names, else one below the home folder.
    fn named(&self, variable: &str, below_home: &str) -> PathBuf {
        (self.variable)(variable).unwrap_or_else(|| match below_home {
            "" => self.home.clone(),
            below_home => self.home.join(below_home),
        })
    }

    /// Where desktop programs keep settings.
    fn desktop(&self) -> PathBuf {
        match self.system {
            OperatingSystem::Linux => self.named("XDG_CONFIG_HOME", ".config"),
            OperatingSystem::MacOs => self.home.join("Library/Application Support"),
            OperatingSystem::Windows => self.named("APPDATA", "AppData/Roaming"),
        }
    }
}

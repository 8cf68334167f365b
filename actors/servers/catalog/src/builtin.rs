//! The catalogue that is built into Troupe. Its record only says that the cluster has it; each node has the recipes of its program.

use std::io::{self, Cursor};
use std::sync::{Arc, LazyLock};

use troupe_outbound::programs::runs_disposable_container;
use troupe_outbound::runner::{PackageRunner, PackageTool};
use troupe_protocol::server::recipe::InputPermission;
use troupe_protocol::server::{Package, ServerJson, Transport};
use troupe_registry::recipe::without_sandbox;

use crate::copy::CatalogCopy;
use crate::draft::CatalogDraft;

const RECIPES: [&str; 2] = [
    include_str!("../recipes/packages.yaml"),
    include_str!("../recipes/hosted.yaml"),
];

/// Made at its first use, so that the start of a node does not wait for it.
pub(super) static COPY: LazyLock<Option<Arc<CatalogCopy>>> = LazyLock::new(|| {
    let copy = in_memory(&RECIPES, true);
    let copy = copy.inspect_err(|error| tracing::error!(%error, "cannot read the built-in catalogue"));
    copy.ok().map(Arc::new)
});

/// The entries that have a package.
pub static PACKAGE_RECIPES: LazyLock<Vec<ServerJson>> = LazyLock::new(|| {
    let Some(copy) = &*COPY else {
        return Vec::new();
    };
    let lines = copy.entries.iter().flat_map(|entry| copy.line(entry.latest()));
    let manifests = lines.map(|line| line.manifest);
    manifests
        .filter(|manifest| !manifest.packages.is_empty())
        .collect()
});

/// The packages whose recipes give them no place for files.
static PACKAGES_WITHOUT_FILES: LazyLock<Vec<Package>> = LazyLock::new(|| {
    let manifests = PACKAGE_RECIPES.iter().filter(|manifest| writes_nothing(manifest));
    manifests
        .flat_map(|manifest| without_sandbox(manifest).packages)
        .collect()
});

fn writes_nothing(manifest: &ServerJson) -> bool {
    let may_write =
        |input: &InputPermission| matches!(input, InputPermission::Write | InputPermission::WriteFolder);
    manifest.recipe().is_some_and(|recipe| {
        !recipe.keeps_files
            && recipe.permissions.allow_write.is_empty()
            && !recipe.inputs.values().any(may_write)
    })
}

/// Whether a command is known to keep no files: a package, in any version, of which a built-in recipe says so, or a disposable container.
pub fn keeps_no_files(transport: &Transport) -> bool {
    let Transport::Stdio { command, args, .. } = transport else {
        return false;
    };
    let Some(runner) = PackageRunner::of(command, args) else {
        return runs_disposable_container(command, args);
    };
    let [wanted] = runner.packages.as_slice() else {
        return false;
    };
    let registry_type = match runner.tool {
        PackageTool::Npm => "npm",
        PackageTool::Uv => "pypi",
    };
    PACKAGES_WITHOUT_FILES.iter().any(|package| {
        let version = wanted.strip_prefix(&package.identifier);
        let is_same = version.is_some_and(|version| version.is_empty() || version.starts_with(['@', '=']));
        // A recipe's arguments may be the reason, as `--isolated` is for a browser.
        let arguments = package.package_arguments.iter();
        let mut fixed = arguments.filter_map(|argument| argument.input.value.as_ref());
        package.registry_type == registry_type && is_same && fixed.all(|value| runner.args.contains(value))
    })
}

pub(super) fn in_memory(texts: &[&str], is_builtin: bool) -> io::Result<CatalogCopy> {
    let mut draft = CatalogDraft::new(Box::new(Cursor::new(Vec::<u8>::new())));
    for text in texts {
        draft.add_text(text)?;
    }
    if let Some(reason) = draft.skipped_reason.take() {
        return Err(io::Error::other(reason));
    }
    let mut content = Vec::<u8>::new();
    draft.write_to(&mut content)?;
    CatalogCopy::open(Box::new(Cursor::new(content)), is_builtin)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use troupe_protocol::server::{Operation, Sharing};
    use troupe_registry::install;
    use troupe_registry::recipe::DefaultSharing;

    use super::*;

    #[test]
    fn every_recipe_is_valid_and_installable_and_has_a_category_and_tools() {
        let copy = in_memory(&RECIPES, true).unwrap();
        assert!(copy.count() >= 25);
        for entry in &copy.entries {
            let name = &entry.name;
            let manifest = copy.line(entry.latest()).unwrap().manifest;
            let recipe = manifest
                .recipe()
                .unwrap_or_else(|| panic!("{name}: no valid recipe"));
            let setup = install::setup(&manifest, None).unwrap_or_else(|error| panic!("{name}: {error}"));
            assert_eq!(entry.versions.len(), 1, "{name}");
            assert!(!recipe.category.is_empty(), "{name}");
            assert!(!manifest.advertised_tool_names().is_empty(), "{name}");
            let sharing = (recipe.category == "Browsers").then_some(Sharing::PerSession);
            assert_eq!(manifest.recipe_sharing(), sharing, "{name}");
            for input in recipe.inputs.keys() {
                assert!(
                    setup.inputs.iter().any(|known| known.name == *input),
                    "{name}: {input}"
                );
            }
        }
    }

    /// What a further person gets of a command, in short.
    fn personal_line(line: &str, named_by: Option<&str>) -> String {
        let mut words = line.split(' ');
        let transport = json!({ "type": "stdio", "command": words.next(), "args": Vec::from_iter(words) });
        let data_path = named_by.map(|named_by| json!({ "named_by": named_by }));
        let operation = json!({ "enabled": true, "transport": transport, "data_path": data_path });
        let operation: Operation = serde_json::from_value(operation).unwrap();
        let process = match DefaultSharing::of(&operation, &PACKAGE_RECIPES) {
            DefaultSharing::Stateless => return "stateless".to_owned(),
            DefaultSharing::NamedData { named_by } => return named_by,
            DefaultSharing::PerPerson { process, .. } => process,
        };
        let mut args = line.split(' ').skip(1).map(str::to_owned).collect();
        let mut env = Default::default();
        process.adapt(&mut args, &mut env, "/ada".as_ref());
        let sharing: &str = process.sharing.into();
        args.extend(env.into_keys());
        format!("{sharing}: {}", args.join(" "))
    }

    #[test]
    fn further_people_get_what_the_recipe_of_a_command_needs() {
        let db = Some("argument --db-path");
        let profile = Some("argument --user-data-dir");
        for (line, named_by, expected) in [
            ("uvx mcp-server-time", None, "stateless"),
            ("uvx mcp_server_fetch==1", None, "stateless"),
            ("uvx shop", None, "per_principal: shop"),
            ("uvx shop --db-path /a.db", db, "argument --db-path"),
            ("uvx mcp-server-sqlite --db-path /a.db", db, "argument --db-path"),
            (
                "uvx mcp-server-sqlite --db-path /d/server-data/a.1700000000000/data.db",
                db,
                "per_principal: mcp-server-sqlite --db-path /ada/data.db",
            ),
            (
                "npx --registry=https://npm.example @modelcontextprotocol/server-memory",
                None,
                "per_principal: --registry=https://npm.example @modelcontextprotocol/server-memory MEMORY_FILE_PATH",
            ),
            (
                "/usr/bin/mcp-server-memory",
                None,
                "per_principal: MEMORY_FILE_PATH",
            ),
            (
                "npx @playwright/mcp@latest --user-data-dir /profile",
                profile,
                "per_session: @playwright/mcp@latest --isolated",
            ),
            ("npx @playwright/mcp --extension", None, "argument --extension"),
        ] {
            assert_eq!(personal_line(line, named_by), expected, "{line}");
        }
    }

    #[test]
    fn a_recipe_knows_only_of_its_own_package_that_it_keeps_no_files() {
        for (line, expected) in [
            ("uvx mcp-server-time --local-timezone UTC", true),
            ("uvx mcp-server-fetch==1.0", true),
            ("npx -y @upstash/context7-mcp@latest", true),
            ("npx -y mcp-server-time", false),
            ("uvx mcp-server-timesheet", false),
            ("uvx mcp-server-sqlite", false),
            ("npx -y @modelcontextprotocol/server-filesystem", false),
            ("npx @playwright/mcp", false),
            ("docker run -i --rm -e TOKEN mcp/time", true),
            ("docker run -i mcp/memory", false),
            ("docker run -i --rm=false mcp/memory", false),
            ("docker run --rm -iv notes:/data mcp/memory", false),
            (
                "podman run --rm --mount=type=volume,target=/data mcp/memory",
                false,
            ),
            ("docker exec -i notes server --rm", false),
        ] {
            let mut words = line.split(' ').map(str::to_owned);
            let transport = Transport::Stdio {
                command: words.next().unwrap(),
                args: words.collect(),
                cwd: None,
                env: Default::default(),
            };
            assert_eq!(keeps_no_files(&transport), expected, "{line}");
        }
    }

    #[test]
    fn no_other_catalogue_has_recipes() {
        let copy = in_memory(&RECIPES, false).unwrap();
        for entry in &copy.entries {
            assert_eq!(copy.line(entry.latest()).unwrap().manifest.recipe(), None);
        }
    }
}

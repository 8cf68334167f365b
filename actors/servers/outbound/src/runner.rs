//! What `npx` or `uvx` is asked to install and to run. Pure.

use std::path::Path;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tool {
    Npm,
    Uv,
}

impl Tool {
    /// The program that installs for this `npx` or `uvx`.
    pub fn beside(self, command: &str) -> String {
        let name = match self {
            Self::Npm => "npm",
            Self::Uv => "uv",
        };
        Path::new(command)
            .with_file_name(name)
            .to_string_lossy()
            .into_owned()
    }

    /// Whether the next argument is the value of an option; `None` if that is unknown.
    fn takes_value(self, option: &str) -> Option<bool> {
        let (valued, switches) = match self {
            Self::Npm => (NPM_VALUED, NPM_SWITCHES),
            Self::Uv => (UV_VALUED, UV_SWITCHES),
        };
        let has = |list: &str, option: &str| list.split(' ').any(|known| known == option);
        // As in `-p3.12`.
        let has_joined_value = self == Self::Uv && option.get(..2).is_some_and(|short| has(valued, short));
        if has(valued, option) {
            return Some(true);
        }
        (has(switches, option) || option.starts_with("--no-") || has_joined_value).then_some(false)
    }
}

/// Options that an installation does not have or need.
const IGNORED: [&str; 6] = ["-y", "--yes", "--no", "--isolated", "--no-env-file", "--"];
/// Options that choose what runs, or where, which an installation would not notice.
const UNSUPPORTED: [&str; 4] = ["--call", "--workspace", "--env-file", "--directory"];
/// Options whose value is the next argument. The tool gets any other option that has its value after `=`.
const NPM_VALUED: &str = "--registry --reg --cache --userconfig --globalconfig --loglevel --tag --before --min-release-age --cafile \
    --proxy --https-proxy --noproxy --omit --include --python";
const NPM_SWITCHES: &str = "-q --quiet -s --silent -d -dd -ddd --verbose -f --force -g --global --ignore-scripts --foreground-scripts \
    --prefer-online --prefer-offline --offline --prefer-dedupe --legacy-peer-deps --strict-peer-deps --engine-strict --strict-ssl \
    --production --optional --install-links --bin-links --audit --fund --progress --color --json --timing --update-notifier";
const UV_VALUED: &str = "--python -p --python-preference --python-platform --with -w --with-requirements --with-editable --index \
    --index-url -i --default-index --extra-index-url --find-links -f --index-strategy --keyring-provider --prerelease --resolution \
    --fork-strategy --exclude-newer --exclude-newer-package --constraints -c --build-constraints -b --overrides --torch-backend \
    --allow-insecure-host --refresh-package --reinstall-package --upgrade-package -P --config-setting -C --config-file --color \
    --no-build-package --no-binary-package --no-build-isolation-package --no-sources-package";
const UV_SWITCHES: &str = "-q -qq --quiet -v -vv -vvv --verbose -n -U --upgrade --reinstall --refresh --offline --native-tls \
    --system-certs --managed-python --compile-bytecode --preview --pre --lfs --require-build-hashes";

#[derive(Debug, PartialEq, Eq)]
pub struct Runner {
    pub tool: Tool,
    /// Options for the installation.
    pub options: Vec<String>,
    /// Packages with their versions.
    pub packages: Vec<String>,
    /// The program, if it is named apart from its package.
    pub program: Option<String>,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// The first option that Troupe does not understand. The other fields may be wrong then.
    unknown: Option<String>,
}

impl Runner {
    pub fn of(command: &str, args: &[String]) -> Option<Self> {
        let (tool, selectors): (_, &[&str]) = match Path::new(command).file_name()?.to_str()? {
            "npx" => (Tool::Npm, &["--package", "-p"]),
            "uvx" => (Tool::Uv, &["--from"]),
            _ => return None,
        };
        let (mut options, mut packages, mut words) = (Vec::new(), Vec::new(), args.iter().cloned());
        let mut unknown = None;
        let target = loop {
            let word = words.next()?;
            let (option, joined) = word
                .split_once('=')
                .map_or((&*word, None), |(option, value)| (option, Some(value)));
            if !word.starts_with('-') {
                break word;
            } else if selectors.contains(&option) {
                packages.push(joined.map(str::to_owned).or_else(|| words.next())?);
            } else if !IGNORED.contains(&option) {
                let has_next = match joined {
                    _ if UNSUPPORTED.contains(&option) => None,
                    Some(_) => Some(false),
                    None => tool.takes_value(option),
                };
                if has_next.is_none() {
                    unknown.get_or_insert_with(|| option.to_owned());
                }
                options.push(word);
                options.extend((has_next == Some(true)).then(|| words.next()).flatten());
            }
        };
        let (packages, program) = match packages.is_empty() {
            true => (vec![target], None),
            false => (packages, Some(target)),
        };
        let args = words.collect();
        Some(Self {
            tool,
            options,
            packages,
            program,
            args,
            unknown,
        })
    }

    /// Why the command line cannot be installed, and what to do.
    pub fn refusal(&self) -> Option<String> {
        let option = self.unknown.as_deref()?;
        let remedy = match UNSUPPORTED.contains(&option) {
            true => "remove it".to_owned(),
            false => format!("write it as {option}=VALUE, or move it to the settings of npm or uv"),
        };
        Some(format!(
            "the sandbox does not understand the option {option}; {remedy}"
        ))
    }

    /// The last value of the option with these names.
    pub fn value_of(&self, names: &[&str]) -> Option<String> {
        let words: Vec<&str> = self.options.iter().flat_map(|word| word.splitn(2, '=')).collect();
        let pair = words.windows(2).rfind(|pair| names.contains(&pair[0]))?;
        Some(pair[1].to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(line: &str) -> Option<[String; 4]> {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let runner = Runner::of(&words[0], &words[1..])?;
        let program = runner.program.unwrap_or_default();
        Some([
            runner.options.join(" "),
            runner.packages.join(" "),
            program,
            runner.args.join(" "),
        ])
    }

    #[test]
    fn a_command_line_is_divided_into_installation_and_run() {
        for (line, expected) in [
            ("npx -y @a/b@1.0.0 /srv -p 1", ["", "@a/b@1.0.0", "", "/srv -p 1"]),
            (
                "/usr/bin/npx --registry http://r -p a --package=b c d",
                ["--registry http://r", "a b", "c", "d"],
            ),
            (
                "uvx -p 3.12 --with=x --from a==1 b --from c",
                ["-p 3.12 --with=x", "a==1", "b", "--from c"],
            ),
            ("uvx a==1.0", ["", "a==1.0", "", ""]),
            ("npx -y --tag next -f a", ["--tag next -f", "a", "", ""]),
            (
                "uvx --python-preference system -p3.12 a",
                ["--python-preference system -p3.12", "a", "", ""],
            ),
        ] {
            assert_eq!(parts(line).unwrap(), expected, "{line}");
        }
        assert_eq!(parts("npx -y"), None);
        assert_eq!(parts("node a.js"), None);
    }

    #[test]
    fn an_option_is_refused_unless_its_extent_is_known() {
        let refusal = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            Runner::of(&words[0], &words[1..]).unwrap().refusal()
        };
        assert!(refusal("npx --new x a").unwrap().contains("--new=VALUE"));
        assert!(refusal("npx --call=x a").unwrap().contains("remove it"));
        assert_eq!(refusal("npx --new=x --no-fund a --other"), None);
    }
}

//! How the process of a further person differs from that of the node's administrator. Pure.

use std::collections::BTreeMap;
use std::path::Path;

use secrecy::SecretString;
use troupe_protocol::server::Sharing;

/// What each person but the node's administrator gets of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PersonalProcess {
    /// For each person, or for each window, unless an option of the server says so.
    pub sharing: Sharing,
    /// Arguments without which such processes would share their state.
    pub switches: Vec<String>,
    /// Options and variables that name the administrator's own state. Each has a value.
    pub withheld: Vec<String>,
    /// The options and variables that say where data is kept, each with the name of a file or folder in the person's home.
    pub data_places: Vec<(String, String)>,
}

impl Default for PersonalProcess {
    fn default() -> Self {
        Self {
            sharing: Sharing::PerPrincipal,
            switches: Vec::new(),
            withheld: Vec::new(),
            data_places: Vec::new(),
        }
    }
}

impl PersonalProcess {
    /// Whether the person does not get the administrator's value of this option or variable.
    pub fn replaces(&self, input: &str) -> bool {
        self.replaced_inputs().any(|replaced| replaced == input)
    }

    fn replaced_inputs(&self) -> impl Iterator<Item = &String> {
        let data_inputs = self.data_places.iter().map(|(input, _)| input);
        self.withheld.iter().chain(data_inputs)
    }

    /// Changes the administrator's arguments and variables to those of the person with this home.
    pub fn adapt(&self, args: &mut Vec<String>, env: &mut BTreeMap<String, SecretString>, home: &Path) {
        for input in self.replaced_inputs() {
            if is_option(input) {
                remove_option(args, input);
            } else {
                env.remove(input);
            }
        }
        for switch in &self.switches {
            if !args.contains(switch) {
                args.push(switch.clone());
            }
        }
        for (input, file) in &self.data_places {
            let path = home.join(file).display().to_string();
            if is_option(input) {
                args.extend([input.clone(), path]);
            } else {
                env.insert(input.clone(), path.into());
            }
        }
    }
}

fn is_option(input: &str) -> bool {
    input.starts_with('-')
}

/// Removes an option with its value, in either form.
fn remove_option(args: &mut Vec<String>, option: &str) {
    let mut is_value = false;
    args.retain(|arg| {
        let was_value = std::mem::replace(&mut is_value, arg == option);
        let name = arg.split_once('=').map_or(arg.as_str(), |(name, _)| name);
        !was_value && name != option
    });
}

#[cfg(test)]
mod tests {
    use secrecy::ExposeSecret;

    use super::*;

    #[test]
    fn a_person_gets_none_of_the_administrators_places() {
        let pair = |input: &str, file: &str| (input.to_owned(), file.to_owned());
        let personal = PersonalProcess {
            switches: vec!["--isolated".into(), "--headless".into()],
            withheld: vec!["--profile".into(), "PROFILE".into()],
            data_places: vec![pair("--db", "data.db"), pair("GRAPH", "graph.jsonl")],
            ..PersonalProcess::default()
        };
        let line = "-y shop --profile /p --headless --db=/d --profile-name x --profile=/q";
        let mut args = line.split(' ').map(str::to_owned).collect();
        let variables = ["GRAPH", "PROFILE", "TOKEN"].map(|name| (name.to_owned(), "old".into()));
        let mut env = BTreeMap::from(variables);
        personal.adapt(&mut args, &mut env, Path::new("/ada"));
        assert_eq!(
            args.join(" "),
            "-y shop --headless --profile-name x --isolated --db /ada/data.db"
        );
        let variables = env.iter().map(|(name, value)| pair(name, value.expose_secret()));
        assert_eq!(
            Vec::from_iter(variables),
            [pair("GRAPH", "/ada/graph.jsonl"), pair("TOKEN", "old")]
        );
    }
}

//! Command lines without values whose names call them credentials: for the lists that administrators see, and for
//! published manifests. What other people see is in [`super::audience`].

use super::operation::address_for_people;

/// Replacement for a credential.
pub(super) const HIDDEN: &str = "[hidden]";
/// Words in the names of arguments whose values are credentials.
const CREDENTIAL_WORDS: &[&str] = &[
    "auth",
    "credential",
    "key",
    "passphrase",
    "passwd",
    "password",
    "secret",
    "token",
];

/// Hides the values in `--token VALUE`, `--token=VALUE`, `TOKEN=VALUE` and `Authorization: VALUE`, and the user and
/// query of addresses.
pub(super) fn hide(args: &mut [String]) {
    let mut is_value = false;
    for arg in args {
        let is_flag = arg.starts_with('-');
        if is_value && !is_flag {
            HIDDEN.clone_into(arg);
            is_value = false;
            continue;
        }
        let (name, value) = split(arg);
        is_value = is_flag && value.is_none() && names_credential(name);
        *arg = match value {
            Some((separator, _)) if names_credential(name) => [name, separator, HIDDEN].concat(),
            Some((separator, value)) => [name, separator, &address_for_people(value)].concat(),
            None => address_for_people(arg),
        };
    }
}

/// Splits an argument into its name, separator and value, if it has both a name and a value.
fn split(arg: &str) -> (&str, Option<(&str, &str)>) {
    let is_name = |name: &str| {
        let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        !name.is_empty() && name.chars().all(fits)
    };
    let named = ["=", ": ", ":"].iter().find_map(|separator| {
        let (name, value) = arg.split_once(separator)?;
        (is_name(name) && !value.starts_with("//")).then_some((name, (*separator, value)))
    });
    named.map_or((arg, None), |(name, value)| (name, Some(value)))
}

/// Whether the name of an option or variable suggests that its value is a secret.
pub fn names_credential(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    CREDENTIAL_WORDS.iter().any(|word| name.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hidden(args: &[&str]) -> Vec<String> {
        let mut args: Vec<String> = args.iter().map(|arg| (*arg).to_owned()).collect();
        hide(&mut args);
        args
    }

    #[test]
    fn values_of_credentials_are_hidden() {
        assert_eq!(
            hidden(&["--api-key", "abc", "-y"]),
            ["--api-key", "[hidden]", "-y"]
        );
        assert_eq!(
            hidden(&["--token=abc", "-e", "API_KEY=abc"]),
            ["--token=[hidden]", "-e", "API_KEY=[hidden]"]
        );
        assert_eq!(
            hidden(&["--header", "Authorization: Bearer abc", "X-Api-Key:abc"]),
            ["--header", "Authorization: [hidden]", "X-Api-Key:[hidden]"]
        );
        assert_eq!(
            hidden(&[
                "postgresql://me:abc@db.example/shop?sslpassword=abc",
                "--url=https://me:abc@x.example/?k=abc"
            ]),
            ["postgresql://db.example/shop", "--url=https://x.example/"]
        );
    }

    #[test]
    fn values_other_than_credentials_are_unchanged() {
        for args in [
            &["-y", "@modelcontextprotocol/server-everything", "stdio"][..],
            &["--no-auth", "--port", "8080"],
            &["-m", "mcp_server_time", "--local-timezone=Europe/Berlin"],
            &["C:\\tools\\server.js", "/srv/data", "a b: c", "FOO=bar"],
        ] {
            assert_eq!(hidden(args), args);
        }
    }
}

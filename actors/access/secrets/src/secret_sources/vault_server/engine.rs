//! Versions of the KV engine: their paths, and their answers. Pure.

use serde::Deserialize;
use serde_json::value::RawValue;

/// The version of a KV engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KvVersion {
    /// Keeps only the current value of a secret.
    One,
    /// Keeps former values, too.
    Two,
}

/// The answer to any request.
#[derive(Deserialize)]
struct DataAnswer<'a> {
    #[serde(borrow)]
    data: &'a RawValue,
}

#[derive(Deserialize)]
struct Mount {
    #[serde(rename = "type")]
    engine: String,
    /// `null` for engines without options.
    options: Option<MountOptions>,
}

#[derive(Deserialize)]
struct MountOptions {
    version: Option<String>,
}

impl KvVersion {
    /// Where a secret is read.
    pub fn path(self, mount: &str, secret: &str) -> String {
        match self {
            Self::One => format!("{mount}/{secret}"),
            Self::Two => format!("{mount}/data/{secret}"),
        }
    }

    /// The JSON object with the fields of a secret.
    pub fn fields_in(self, answer: &[u8]) -> Option<&str> {
        let answer: DataAnswer<'_> = serde_json::from_slice(answer).ok()?;
        let data = answer.data.get();
        match self {
            Self::One => Some(data),
            Self::Two => {
                let secret: DataAnswer<'_> = serde_json::from_str(data).ok()?;
                Some(secret.data.get())
            }
        }
    }

    /// The version of a mounted engine, from the server's description of the mount; nothing if this is no KV engine.
    pub fn of_mount(answer: &[u8]) -> Option<Self> {
        let answer: DataAnswer<'_> = serde_json::from_slice(answer).ok()?;
        let mount: Mount = serde_json::from_str(answer.data.get()).ok()?;
        let version = mount.options.and_then(|options| options.version);
        match (mount.engine.as_str(), version.as_deref()) {
            ("kv", Some("2")) => Some(Self::Two),
            // `generic` is the name of version 1 in old releases.
            ("kv" | "generic", _) => Some(Self::One),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_version_has_its_path_and_answer() {
        let fields = r#"{"token":"alpha"}"#;
        let one = format!(r#"{{"lease_id":"","data":{fields}}}"#);
        let two = format!(r#"{{"lease_id":"","data":{{"data":{fields},"metadata":{{"version":1}}}}}}"#);
        assert_eq!(KvVersion::One.path("kv", "apps/github"), "kv/apps/github");
        assert_eq!(KvVersion::One.fields_in(one.as_bytes()), Some(fields));
        assert_eq!(KvVersion::Two.path("kv", "apps/github"), "kv/data/apps/github");
        assert_eq!(KvVersion::Two.fields_in(two.as_bytes()), Some(fields));
        assert_eq!(KvVersion::Two.fields_in(one.as_bytes()), None);
    }

    #[test]
    fn the_description_of_a_mount_names_the_version() {
        for (mount, version) in [
            (r#"{"type":"kv","options":{"version":"2"}}"#, Some(KvVersion::Two)),
            (r#"{"type":"kv","options":{"version":"1"}}"#, Some(KvVersion::One)),
            (r#"{"type":"kv","options":null}"#, Some(KvVersion::One)),
            (r#"{"type":"transit","options":null}"#, None),
        ] {
            let answer = format!(r#"{{"data":{mount}}}"#);
            assert_eq!(KvVersion::of_mount(answer.as_bytes()), version, "{mount}");
        }
    }
}

//! The system service of this machine, as its unit describes it.

use std::fs;
use std::path::{Path, PathBuf};

/// The data folder of the system service, unless its unit names another.
pub const SERVICE_DATA: &str = "/var/lib/troupe";
/// Exists if systemd runs this machine; see sd_booted(3). An image has the unit too.
const SYSTEMD_FOLDER: &str = "/run/systemd/system";
/// The first one counts.
const UNITS: [&str; 3] = [
    "/etc/systemd/system/troupe.service",
    "/usr/lib/systemd/system/troupe.service",
    "/lib/systemd/system/troupe.service",
];
/// Where `systemctl edit` saves.
const OVERRIDE: &str = "/etc/systemd/system/troupe.service.d/override.conf";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SystemService {
    pub data: PathBuf,
    pub settings: Option<PathBuf>,
}

impl SystemService {
    /// The service, whether or not it runs. Blocks.
    pub fn installed() -> Option<Self> {
        if !Path::new(SYSTEMD_FOLDER).exists() {
            return None;
        }
        let unit = UNITS.into_iter().flat_map(fs::read_to_string).next()?;
        Self::of_unit(&format!(
            "{unit}\n{}",
            fs::read_to_string(OVERRIDE).unwrap_or_default()
        ))
    }

    /// The service, if this is its data folder. Blocks.
    pub fn with_data(folder: &Path) -> Option<Self> {
        let folder = std::path::absolute(folder).ok()?;
        Self::installed().filter(|service| service.data == folder)
    }

    fn of_unit(unit: &str) -> Option<Self> {
        let command = unit
            .lines()
            .rev()
            .find_map(|line| line.strip_prefix("ExecStart="))?;
        let words = shlex::split(command)?;
        let path_after = |flag: &str| {
            let value = words.iter().skip_while(|word| *word != flag).nth(1)?;
            Some(PathBuf::from(value.replace("%%", "%").replace("$$", "$")))
        };
        Some(Self {
            data: path_after("--data").unwrap_or_else(|| SERVICE_DATA.into()),
            settings: path_after("--config"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_command_of_the_unit_names_the_paths() {
        let unit = "[Service]\nExecStart=/usr/bin/troupe up --data /old\nExecStart=\n\
            ExecStart=/usr/bin/troupe up --config /etc/troupe/cluster.toml --data \"/srv/100%% data\"\n";
        let expected = SystemService {
            data: "/srv/100% data".into(),
            settings: Some("/etc/troupe/cluster.toml".into()),
        };
        assert_eq!(SystemService::of_unit(unit), Some(expected));
        assert_eq!(SystemService::of_unit(""), None, "a masked unit");
    }
}

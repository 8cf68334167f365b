//! Backups of a node, all with the same passphrase.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use reqwest::Method;

use super::Node;
use crate::api::Api;
use crate::cli::Printed;

impl Node {
    pub const BACKUP_PASSPHRASE: &str = "correct horse battery";

    /// A private file with the passphrase of the backups.
    pub fn passphrase_file(&self) -> String {
        let file = self.scratch().join("backup-passphrase");
        fs::write(&file, Self::BACKUP_PASSPHRASE).expect("a file");
        fs::set_permissions(&file, Permissions::from_mode(0o600)).expect("a private file");
        file.display().to_string()
    }

    /// Runs a command with `--passphrase-file`.
    pub async fn cli_with_passphrase(&self, arguments: &[&str]) -> Printed {
        let file = self.passphrase_file();
        self.cli(&[arguments, &["--passphrase-file", &file]].concat())
            .await
    }

    /// Writes a backup into a file.
    pub async fn back_up(&self, file: &str) {
        self.cli_with_passphrase(&["backup", file]).await.ok();
    }
}

impl Api {
    /// Downloads a backup with [`Node::BACKUP_PASSPHRASE`].
    pub async fn download_backup(&self) -> Vec<u8> {
        let request = self.request(Method::GET, "/api/v1/cluster/backup");
        let request = request.header("troupe-backup-key", "passphrase:Y29ycmVjdCBob3JzZSBiYXR0ZXJ5");
        let response = request.send().await.expect("a response");
        assert_eq!(response.status(), 200);
        response.bytes().await.expect("a backup").to_vec()
    }
}

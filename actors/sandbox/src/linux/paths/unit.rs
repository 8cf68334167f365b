//! Folders that systemd hides from a service, with `ProtectHome=` and `PrivateTmp=`.

use std::path::Path;

/// Why this path may exist although the node does not see it. `mounts` is the text of `/proc/self/mountinfo`.
pub(super) fn hidden_path_advice(path: &Path, mounts: &str) -> Option<String> {
    let hidden = mounts.lines().find_map(|mount| {
        let mut fields = mount.split(' ').skip(3);
        let source = fields.next()?;
        let folder = fields.next()?;
        let is_hidden = source.contains("/systemd/inaccessible/") || source.contains("/systemd-private-");
        (is_hidden && path.starts_with(folder)).then_some(folder)
    })?;
    let shown = path.display();
    Some(format!(
        "the unit of the system service hides {hidden}, so the node cannot see the allowed path {shown}. Use a folder below /srv, or \
         run `sudo systemctl edit troupe`, and set ProtectHome=tmpfs and BindPaths={shown}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_mounts_of_systemd_hide_a_path() {
        let mounts = "61 50 0:25 /systemd/inaccessible/dir /home ro,nosuid shared:1 - tmpfs tmpfs rw\n\
            62 50 8:1 /tmp/systemd-private-0a-troupe.service-x/tmp /tmp rw - ext4 /dev/sda1 rw\n\
            63 50 8:2 / /srv rw - ext4 /dev/sda2 rw";
        let advice = |path: &str| hidden_path_advice(Path::new(path), mounts).unwrap_or_default();
        assert!(advice("/home/ada/notes").contains("hides /home,"));
        assert!(advice("/tmp/notes").contains("hides /tmp,"));
        assert_eq!(advice("/srv/notes") + &advice("/homework"), "");
    }
}

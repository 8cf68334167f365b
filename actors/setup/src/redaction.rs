//! Keeps credentials out of exports and errors. In a file, a masked value stands for the stored one. Pure.

use serde_json::{Value, json};
use troupe_protocol::setup::Setup;
use troupe_secrets::sensitive::{MASKED_CREDENTIAL, without_credentials};

use crate::files::{FileFault, typed};

/// The setup without credentials, and a note for each field that had one.
pub(super) fn masked(setup: &Setup, notes: &mut Vec<String>) -> Value {
    let mut masked = without_credentials("", &json!(setup));
    visit_masked(&mut masked, &mut Vec::new(), &mut |path, _| {
        notes.push(format!(
            "{} seems to contain a credential, which is masked. This cluster keeps the stored value; for another \
             cluster, write ${{secret:NAME}} or the value",
            path.join(".")
        ));
    });
    masked
}

/// The wanted setup with the stored values in place of the masked ones.
pub(super) fn restored(wanted: &Setup, stored: &Setup) -> Result<Setup, Vec<FileFault>> {
    let mut wanted = json!(wanted);
    let stored = json!(stored);
    let mut faults = Vec::new();
    visit_masked(&mut wanted, &mut Vec::new(), &mut |path, value| {
        let former = path.iter().fold(&stored, |parent, key| &parent[key]);
        // An edit beside the mask could send the credential to another host, or make the plan print it.
        if without_credentials(&path.join("."), former) == *value {
            value.clone_from(former);
        } else {
            faults.push(FileFault { unknown_name: None,
                path: path.to_vec(),
                text: format!(
                    "has {MASKED_CREDENTIAL}, which keeps a stored value only while the rest of the field is unchanged; \
                     write ${{secret:NAME}} or the value in its place"
                ),
            });
        }
    });
    if !faults.is_empty() {
        return Err(faults);
    }
    typed(&wanted).map_err(|fault| vec![fault])
}

/// Visits each text and each whole list that has a mask.
fn visit_masked(value: &mut Value, path: &mut Vec<String>, visit: &mut dyn FnMut(&[String], &mut Value)) {
    if let Value::Object(members) = value {
        for (key, member) in members {
            path.push(key.clone());
            visit_masked(member, path, visit);
            path.pop();
        }
    } else if value.to_string().contains(MASKED_CREDENTIAL) {
        visit(path, value);
    }
}

//! Further people do not use a command that keeps data outside their homes, where each of them would read that of the others.

use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;

use super::PooledServer;

impl PooledServer {
    /// Why this process must not get a request.
    pub(super) fn refusal_for_common_files(&self, what: &str) -> Option<UpstreamError> {
        Some(UpstreamError::Held {
            server: self.name.clone(),
            what: what.to_owned(),
            reason: self.common_files_reason()?,
            code: Code::AccessDenied,
            approval: None,
        })
    }

    /// Why the answer of this process must not leave.
    pub(super) fn withheld_for_common_files(&self, what: &str) -> Option<UpstreamError> {
        Some(UpstreamError::Withheld {
            server: self.name.clone(),
            what: what.to_owned(),
            reason: self.common_files_reason()?,
            code: Code::AccessDenied,
        })
    }

    fn common_files_reason(&self) -> Option<String> {
        let is_personal = self.config.is_process() && {
            let options = self.config.options.lock();
            options.personal.is_some() && options.sandbox.is_none()
        };
        let server = &self.name;
        (is_personal && self.files.has_common_files()).then(|| {
            format!(
                "this server keeps data outside your home folder, where all its people would see it. An administrator can let \
                 them share it with `troupe server set {server} --sharing shared`; `troupe status` has the other remedies"
            )
        })
    }
}

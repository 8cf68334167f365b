//! The parts of [`AccessHandle`], one for each job.

use super::AccessHandle;
use crate::access::directory::accounts::ProviderAccounts;
use crate::access::directory::provisioning::ScimDirectory;
use crate::access::grants::messages::ClientGrants;
use crate::access::revoked::AccessWithdrawals;

impl AccessHandle {
    pub fn provider_accounts(&self) -> ProviderAccounts<'_> {
        ProviderAccounts { access: self }
    }

    pub fn scim(&self) -> ScimDirectory<'_> {
        ScimDirectory { access: self }
    }

    pub fn grants(&self) -> ClientGrants<'_> {
        ClientGrants { access: self }
    }

    pub fn withdrawals(&self) -> AccessWithdrawals<'_> {
        AccessWithdrawals { access: self }
    }
}

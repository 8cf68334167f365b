//! All authorization servers of the settings.

use std::sync::Arc;

use jsonwebtoken::decode_header;
use troupe_protocol::access::{Account, AccountSubject, Principal, UserId};
use troupe_runtime::boxed_future;
use url::Url;

use super::{
    ComingBack, Introspection, Issuer, SignIn, TOKEN_BYTES_MAX, TokenError, invalid, is_jwt, issuer_in,
    sign_in,
};
use crate::access::token::{TokenHash, TokenKind};

/// The authorization servers whose accounts are accepted, in the order of the settings. Cheap to clone.
#[derive(Clone, Default)]
pub struct Issuers(Arc<[Issuer]>);

/// A way to sign in with a browser.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignInOption {
    /// The authorization server, for [`Issuers::begin_sign_in`].
    pub issuer: String,
    /// Its host, for people.
    pub host: String,
}

impl FromIterator<Issuer> for Issuers {
    fn from_iter<I: IntoIterator<Item = Issuer>>(issuers: I) -> Self {
        Self(issuers.into_iter().collect())
    }
}

impl Issuers {
    /// Whether no tokens are accepted.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether any authorization server can give an account a role above user.
    pub fn state_roles(&self) -> bool {
        let mut settings = self.0.iter().map(Issuer::settings);
        settings.any(|settings| !settings.admins.is_empty() || !settings.operators.is_empty())
    }

    /// How the authorization servers name themselves, for clients that look for them.
    pub fn names(&self) -> Vec<String> {
        self.0.iter().map(Issuer::name).collect()
    }

    /// Whether what a client presented is to be checked here: everything but API keys.
    pub fn checks(&self, presented: &str) -> bool {
        !self.is_empty() && !presented.starts_with(TokenKind::Key.prefix())
    }

    /// Whether the account's role was determined with the current settings.
    pub fn stands_by(&self, account: &Account) -> bool {
        self.issuer_of(account).is_some()
    }

    /// Whether the account is one of the first authorization server, to which SCIM belongs.
    pub fn is_of_first(&self, account: &Account) -> bool {
        self.0.first().is_some_and(|issuer| issuer.stands_by(account))
    }

    /// The authorization server of an account, as the settings name it; nothing if the settings have changed since.
    pub fn issuer_of(&self, account: &Account) -> Option<&str> {
        let issuer = self.0.iter().find(|issuer| issuer.stands_by(account))?;
        Some(&issuer.settings().issuer)
    }

    /// The ID that the user of an account gets at the first sign-in.
    ///
    /// # Errors
    /// When the settings have no such authorization server, or its metadata is not known.
    pub async fn user_id_of(&self, account: &AccountSubject) -> Result<UserId, String> {
        let issuer = match (&account.issuer, &*self.0) {
            (_, []) => return Err("an account needs an authorization server; set oauth.issuer".to_owned()),
            (None, [only]) => Some(only),
            (None, _) => None,
            (Some(named), all) => all.iter().find(|issuer| issuer.settings().is_named(named)),
        };
        let issuer = issuer
            .ok_or_else(|| format!("the account's issuer must be one of {}", self.names().join(", ")))?;
        // The ID depends on how the server spells its name, which the settings may not.
        let keys = issuer.0.keys.current().await.map_err(|error| error.to_string())?;
        let id = UserId::of_account(&super::claims::account_id(&keys.issuer, &account.subject));
        let id = if account.subject.is_empty() { None } else { id };
        id.ok_or_else(|| "the account's subject is empty; enter the value of its claim `sub`".to_owned())
    }

    /// The account that a token proves, for a request to this path.
    ///
    /// # Errors
    /// [`TokenError`].
    #[boxed_future]
    pub async fn authenticate(&self, token: &str, path: &str) -> Result<Principal, TokenError> {
        if token.len() > TOKEN_BYTES_MAX {
            let reason = format!(
                "the token exceeds {TOKEN_BYTES_MAX} bytes; configure the authorization server to add fewer claims"
            );
            return Err(TokenError::Mismatch(reason));
        }
        let hash = TokenHash::of(token);
        let vouched = match self.0.iter().find_map(|issuer| issuer.remembered(&hash)) {
            Some(known) => known?,
            None => self.issuer_of_token(token)?.check(token, hash).await?,
        };
        vouched.principal_at(path)
    }

    /// The authorization server that has issued this token, as far as its form tells.
    fn issuer_of_token(&self, token: &str) -> Result<&Issuer, TokenError> {
        if is_jwt(token) {
            decode_header(token).map_err(|error| invalid(&error))?;
            let named = issuer_in(token)?;
            let issuer = self.0.iter().find(|issuer| issuer.settings().is_named(&named));
            return issuer.ok_or_else(|| {
                let known: Vec<&str> = self
                    .0
                    .iter()
                    .map(|issuer| issuer.settings().issuer.as_str())
                    .collect();
                super::claims::wrong_issuer(&named, &known)
            });
        }
        // A token goes only to the server that has issued it.
        let by_form = |issuer: &&Issuer| issuer.settings().provider.issues_opaque(token);
        let by_setting = |issuer: &&Issuer| {
            let settings = issuer.settings();
            settings.introspection != Introspection::Off && settings.provider.opaque_prefix().is_none()
        };
        let issuer = self.0.iter().find(by_form);
        issuer
            .or_else(|| self.0.iter().find(by_setting))
            .ok_or_else(opaque)
    }

    /// The ways to sign in with a browser.
    pub fn sign_in_options(&self) -> Vec<SignInOption> {
        let issuers = self.0.iter().map(Issuer::settings);
        let options = issuers.filter(|settings| settings.client.is_some());
        let option = |settings: &super::IssuerSettings| SignInOption {
            issuer: settings.issuer.clone(),
            host: Url::parse(&settings.issuer)
                .ok()
                .and_then(|url| url.host_str().map(str::to_owned))
                .unwrap_or_default(),
        };
        options.map(option).collect()
    }

    /// Begins a sign-in at this authorization server, or at the first one. With `chooses_account`, the person chooses an account
    /// even if the authorization server has a session.
    ///
    /// # Errors
    /// When people cannot sign in there, or its endpoints are not known yet.
    pub async fn begin_sign_in(
        &self,
        wanted: Option<&str>,
        chooses_account: bool,
    ) -> Result<SignIn, TokenError> {
        let mut issuers = self.0.iter().enumerate();
        let found = issuers.find(|(_, issuer)| {
            let settings = issuer.settings();
            settings.client.is_some() && wanted.is_none_or(|wanted| wanted == settings.issuer)
        });
        let (index, issuer) = found.ok_or_else(sign_in::no_client)?;
        issuer.begin_sign_in(index, chooses_account).await
    }

    /// Completes a sign-in, and returns the account. `kept` is what the browser kept since the beginning.
    ///
    /// # Errors
    /// When the sign-in was not begun there, the authorization server refuses, or its account may not sign in.
    #[boxed_future]
    pub async fn complete_sign_in(&self, kept: &str, back: ComingBack) -> Result<Principal, TokenError> {
        let mut parts = kept.split('.');
        let state = parts.next().unwrap_or_default();
        let verifier = parts.next().unwrap_or_default();
        let index = parts.next().map_or(Some(0), |index| index.parse::<usize>().ok());
        let issuer = index.and_then(|index| self.0.get(index));
        let other = || {
            TokenError::SignIn(
                "the settings of the authorization servers have changed since the sign-in began".to_owned(),
            )
        };
        issuer
            .ok_or_else(other)?
            .complete_sign_in(state, verifier, back)
            .await
            .map_err(TokenError::at_sign_in)
    }
}

/// The error for a token that is neither a key nor a JWT, and that no authorization server can check.
pub(super) fn opaque() -> TokenError {
    TokenError::Mismatch(
        "the token is neither an API key (trp_…) nor a JWT. Configure the authorization server to issue \
         JWTs, or set oauth.introspection = \"opaque\" to accept opaque tokens"
            .to_owned(),
    )
}

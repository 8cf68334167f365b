//! A node with sign-in and SCIM, whose people have every kind of credential.

use futures::future::join_all;
use serde_json::json;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Api, NodeOptions};

use super::{add_key, run};
use crate::grants::{Browser, Client, REDIRECT_URI, add_shop, grants, may_call};
use crate::scim::Provider;
use crate::sign_in::Company;

pub struct Office {
    pub company: Company,
    pub scim: Provider,
    /// The SCIM path of the group `sales`, whose claim everyone has.
    sales: String,
    pub shop: HttpUpstream,
}

pub struct Credential {
    pub name: String,
    pub api: Api,
}

pub struct Person {
    pub name: String,
    pub scim_id: String,
    /// The provider's token, a connected client, and keys with the role `user`.
    pub credentials: Vec<Credential>,
}

impl Person {
    /// Which credentials reach the shop.
    pub async fn calls(&self) -> Vec<bool> {
        join_all(
            self.credentials
                .iter()
                .map(|credential| may_call(&credential.api)),
        )
        .await
    }
}

impl Office {
    pub async fn start() -> Option<Self> {
        Self::start_with(NodeOptions::default()).await
    }

    pub async fn start_with(options: NodeOptions) -> Option<Self> {
        let options = options
            .environment("TROUPE_OAUTH_OWN_SERVER", "on")
            .environment("TROUPE_OAUTH_OPERATORS", "Operators")
            .environment("TROUPE_OAUTH_RULE_CLAIMS", "department");
        let company = Company::start(options).await?;
        run(&company.node, "group add sales --claim sales").await;
        let scim = Provider::of(&company.node).await;
        let (_, sales) = scim.create("/Groups", json!({ "displayName": "sales" })).await;
        Some(Self {
            shop: add_shop(&company.node).await,
            company,
            scim,
            sales,
        })
    }

    pub async fn hire(&self, name: &str, role: &str, department: &str) -> Person {
        let node = &self.company.node;
        let (scim_id, _) = self
            .scim
            .create("/Users", json!({ "userName": name, "externalId": name }))
            .await;
        let claims = json!({ "roles": [role], "groups": ["sales"], "department": department });
        self.company.set_claims(name, claims).await;
        let token = self.company.access_token(name).await;
        let browser = Browser::with_session(node, self.company.sign_in(name).await.unwrap());
        let client = Client::register(node, REDIRECT_URI).await;
        let tokens = client.connect(&browser).await;
        let grant = grants(node)
            .await
            .into_iter()
            .find(|key| key["user"] == name)
            .unwrap();
        let key = format!("{name}-laptop");
        let credentials = vec![
            Credential {
                name: format!("oauth:{name}"),
                api: node.api.with_key(Some(&token)),
            },
            Credential {
                name: grant["name"].as_str().unwrap().to_owned(),
                api: client.bearer(&tokens),
            },
            Credential {
                api: add_key(node, &key, name).await,
                name: key,
            },
        ];
        Person {
            name: name.to_owned(),
            scim_id,
            credentials,
        }
    }

    /// `operation` is `add` or `remove`.
    pub async fn change_membership(&self, person: &Person, operation: &str) {
        let change = json!([{ "op": operation, "path": "members", "value": [{ "value": person.scim_id }] }]);
        self.scim.patch(&self.sales, change).await.ok();
    }
}

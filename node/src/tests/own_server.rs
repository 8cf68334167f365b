//! How clients find Troupe's authorization server, and the headers that carry credentials.

use troupe_config::AutoSwitch;

use super::*;

const SERVER_METADATA: &str = "/.well-known/oauth-authorization-server";

async fn get(bed: &Bed, path: &str, headers: &[(&str, &str)]) -> Answer {
    let mut request = bed.bare(Method::GET, path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    bed.send(request.body(Body::empty()).unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn only_mcp_addresses_lead_clients_without_a_key_to_the_sign_in() {
    let bed = Bed::new().await;
    let issuer = format!("http://{}", bed.host);
    let path = "/.well-known/oauth-protected-resource/mcp/servers/time";
    let refused = get(&bed, "/mcp/servers/time/sse", &[]).await;
    assert_eq!(
        refused.headers[header::WWW_AUTHENTICATE],
        format!("Bearer resource_metadata=\"{issuer}{path}\"")
    );
    let resource = get(&bed, path, &[]).await.json();
    assert_eq!(resource["authorization_servers"], json!([issuer]));
    assert_eq!(get(&bed, SERVER_METADATA, &[]).await.json()["issuer"], issuer);

    for (path, key) in [("/mcp", "trp_wrong"), ("/api/v1/me", "")] {
        let refused = get(&bed, path, &[("x-api-key", key)]).await;
        assert_eq!(
            refused.headers[header::WWW_AUTHENTICATE],
            "Bearer realm=\"troupe\""
        );
    }
    for path in ["/oauth/other", "/.well-known/oauth-protected-resource"] {
        assert_eq!(get(&bed, path, &[]).await.status, 404, "{path}");
    }
    let page = get(&bed, "/", &[]).await;
    assert_eq!(page.headers[header::X_FRAME_OPTIONS], "DENY");
    let with_key = bed
        .post("/api/v1/consent", r#"{"query":"","is_approved":true}"#)
        .await;
    assert_eq!(with_key.status, 403, "{}", with_key.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_the_server_takes_keys_from_either_header() {
    let bed = Bed::with(|config| config.oauth.own_server = AutoSwitch::Off).await;
    assert_eq!(get(&bed, SERVER_METADATA, &[]).await.status, 404);
    let key = ("x-api-key", bed.key.as_str());
    assert_eq!(
        get(&bed, "/api/v1/me", &[key]).await.json()["issues_tokens"],
        false
    );
    let both = [key, ("authorization", "Bearer trp_wrong")];
    get(&bed, "/api/v1/me", &both).await.problem(401, "T4001");
}

apiVersion: v2
name: troupe
description: A cluster of Troupe, the gateway to MCP servers
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">= 1.27.0-0"

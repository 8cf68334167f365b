# Settings for Prometheus. Check changes with `promtool check config prometheus.yaml`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yaml
scrape_configs:
  - job_name: troupe
    authorization:
      # An API key with the role operator: troupe key add prometheus --role operator
      credentials_file: troupe.key
    static_configs:
      # All nodes. Each counts the calls that enter through it.
      - targets: ["127.0.0.1:7500"]

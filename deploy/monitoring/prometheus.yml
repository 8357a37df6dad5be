# A sample Prometheus configuration for a cluster of three nodes. See docs/guides/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
  # The runbook links of the alerts begin with the URL at which you publish the docs/ directory.
  # external_labels:
  #   estafette_docs: https://git.example.org/estafette/blob/main/docs

rule_files:
  - alerts.yml

scrape_configs:
  # Use one job per cluster. The alert rules expect its name to begin with "estafette".
  - job_name: estafette
    static_configs:
      # The address of each node's `http` listener.
      - targets: ["10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80"]

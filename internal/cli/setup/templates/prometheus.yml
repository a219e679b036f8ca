global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [/usr/share/weensydb/alerts.yml]
# The rules refer to the names of these jobs.
scrape_configs:
  - job_name: weensydb
    scheme: https
    tls_config:
      ca_file: /etc/weensydb/ca.crt
      cert_file: /etc/prometheus/prometheus.pem
      key_file: /etc/prometheus/prometheus.pem
    file_sd_configs:
      - files: [/etc/weensydb/targets.json]
  - job_name: weensydb-archiver
    static_configs:
      - targets: [127.0.0.1:6165]
{{- if .}}
  - job_name: weensydb-proxy
    file_sd_configs:
      - files: [/etc/weensydb/proxies.json]
{{- end}}

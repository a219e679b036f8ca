{{- /* The rules that involve several values or the installed release. values.schema.json has the others. */}}
{{- $name := include "weensydb.name" . }}
{{- $replicas := include "weensydb.replicas" . | int }}
{{- $shards := include "weensydb.shards" . | int }}
{{- $mode := .Values.mode }}
{{- $settings := .Values.settings | default dict }}
{{- $backup := .Values.backup }}

{{- if not (regexMatch "^[a-z][a-z0-9-]{0,43}$" $name) }}
  {{- fail (printf "choose another release name or fullnameOverride: %s must start with a letter, and have at most 44 characters and no dot" $name) }}
{{- end }}
{{- /* All charts of a release share .Release, so each records there the name and the label that it uses. */}}
{{- range list (print "the name " $name) (print "the label " (include "weensydb.appName" .)) }}
  {{- $key := print "weensydb: " . }}
  {{- $chart := dir $.Template.BasePath }}
  {{- $user := get $.Release $key | default $chart }}
  {{- if ne $user $chart }}
    {{- fail (printf "%s and %s both have %s: set nameOverride for one that is not installed yet, because renamed pods get empty volumes" $user $chart .) }}
  {{- end }}
  {{- $_ := set $.Release $key $chart }}
{{- end }}
{{- if and (eq $mode "single") (ne $replicas 1) }}
  {{- fail "replicas must be 1 in mode single: for replication, set mode to cluster" }}
{{- end }}
{{- if and (eq $mode "cluster") (ne $replicas 3) (ne $replicas 5) }}
  {{- fail "replicas must be 3 or 5 in mode cluster" }}
{{- end }}
{{- if and (ne $mode "cluster") (ne $shards 1) }}
  {{- fail "shards needs mode cluster" }}
{{- end }}
{{- if and (eq $mode "cluster") (ne (dig "durability" "always" $settings) "always") }}
  {{- fail "settings.durability must be always in mode cluster" }}
{{- end }}
{{- if and (ne $mode "cluster") (get $settings "lease-reads") }}
  {{- fail "settings.lease-reads needs mode cluster" }}
{{- end }}
{{- if and (eq $mode "cache") (ne (dig "evict" "any" $settings) "any") }}
  {{- fail "settings.evict must be any in mode cache" }}
{{- end }}
{{- if and (ne $mode "cache") (include "weensydb.cacheVolume" .) }}
  {{- fail "cache.ssdSize and cache.warmRestart need mode cache" }}
{{- end }}
{{- range $value := list "podLabels" "commonLabels" }}
  {{- range list "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" "weensydb/shard" }}
    {{- if hasKey (get $.Values $value | default dict) . }}
      {{- fail (printf "%s must not set %s, by which the chart selects its pods" $value .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and (include "weensydb.severalCaches" .) (ne (dig "type" "ClusterIP" (.Values.service | default dict)) "ClusterIP") }}
  {{- fail "service.type must be ClusterIP for several caches, which have no common Service" }}
{{- end }}
{{- range $field, $value := pick (.Values.service | default dict) "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- if and $value (ne (get $.Values.service "type") "LoadBalancer") }}
    {{- fail (printf "service.%s needs service.type LoadBalancer" $field) }}
  {{- end }}
{{- end }}
{{- with .Values.updateStrategy }}
  {{- if and (eq (get . "type") "OnDelete") .rollingUpdate }}
    {{- fail "updateStrategy.rollingUpdate needs the type RollingUpdate" }}
  {{- end }}
{{- end }}

{{- range .Values.extraEnv }}
  {{- if regexMatch "^(POD_NAME|WEENSYDB_(CONFIG|DIR|CACHE|CACHE_FILE|SSD|CLUSTER|CLUSTER_KEY|JOIN|BOOTSTRAP|ALLOW_MOVE|SHARD|ADVERTISE|TLS_CLIENT_CA))$" .name }}
    {{- fail (printf "extraEnv must not set %s, which the chart controls" .name) }}
  {{- end }}
  {{- if regexMatch "^WEENSYDB_(MEMORY|MAX_ITEM_SIZE|DURABILITY|EVICT|ELECTION_TIMEOUT|LEASE_READS)$" .name }}
    {{- fail (printf "extraEnv must not set %s: use settings, which the chart checks" .name) }}
  {{- end }}
{{- end }}
{{- range .Values.extraVolumes }}
  {{- if or (has .name (list "data" "tls" "auth" "cluster")) (and (eq .name "quotas") $.Values.quotas) }}
    {{- fail (printf "extraVolumes: the name %s is reserved for the chart's own volume" .name) }}
  {{- end }}
{{- end }}

{{- if .Values.requireExistingSecrets }}
  {{- $missing := list }}
  {{- range $section, $used := dict "tls" .Values.tls.enabled "auth" .Values.auth.enabled "clusterKey" (eq $mode "cluster") }}
    {{- if and $used (not (get $.Values $section).existingSecret) }}
      {{- $missing = append $missing (print $section ".existingSecret") }}
    {{- end }}
  {{- end }}
  {{- with $missing }}
    {{- fail (printf "requireExistingSecrets is set, so also set %s" (join ", " .)) }}
  {{- end }}
{{- end }}

{{- range $user, $grant := .Values.auth.users }}
  {{- if not (regexMatch "^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$" $user) }}
    {{- fail (printf "auth.users: the name %q must have only letters, digits, dots, dashes and underscores" $user) }}
  {{- end }}
  {{- if has $user (list "backup" "prometheus") }}
    {{- fail (printf "auth.users: the name %s is reserved for the chart's own user" $user) }}
  {{- end }}
  {{- range dig "prefixes" list ($grant | default dict) }}
    {{- if gt (len .) 250 }}
      {{- fail (printf "auth.users.%s: a prefix must have at most 250 bytes" $user) }}
    {{- end }}
  {{- end }}
  {{- if $grant }}
    {{- $prefixes := $grant.prefixes | default list }}
    {{- $isAdmin := has "admin" $grant.rights }}
    {{- if and (has "*" $prefixes) (gt (len $prefixes) 1) }}
      {{- fail (printf "auth.users.%s: the prefix * stands for all keys, and must be the only one" $user) }}
    {{- end }}
    {{- if and $isAdmin $prefixes (not (has "*" $prefixes)) }}
      {{- fail (printf "auth.users.%s: the admin right cannot be limited to prefixes" $user) }}
    {{- end }}
    {{- /* Helm drops a key without a value from a parent chart's values, so a missing list may be a mistake. */}}
    {{- $isUsed := and $.Values.auth.enabled (not $.Values.auth.existingSecret) }}
    {{- if and $isUsed (not $.Chart.IsRoot) (not $isAdmin) (not $prefixes) }}
      {{- fail (printf "auth.users.%s.prefixes must list the user's key prefixes, or be [\"*\"] for all keys" $user) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $section := list "tls" "auth" }}
  {{- $values := get $.Values $section }}
  {{- if and $values.existingSecret (not $values.enabled) }}
    {{- fail (printf "%s.existingSecret needs %s.enabled" $section $section) }}
  {{- end }}
{{- end }}

{{- if or $backup.enabled $backup.restore }}
  {{- if eq $mode "cache" }}
    {{- fail "a cache has no backups: remove backup.enabled and backup.restore" }}
  {{- end }}
  {{- if not $backup.claim }}
    {{- fail "backup.claim must name the PersistentVolumeClaim that holds the backups" }}
  {{- end }}
{{- end }}

{{- if and (eq $mode "cache") (or (include "weensydb.archiving" .) (get $settings "retain-log")) }}
  {{- fail "a cache has no log: remove archive.enabled and settings.retain-log" }}
{{- end }}
{{- if and (eq $mode "cache") (get $settings "short-touches") }}
  {{- fail "a cache has no log: remove settings.short-touches" }}
{{- end }}
{{- if and (eq $mode "cache") (get $settings "max-backup-age") }}
  {{- fail "a cache has no backups: remove settings.max-backup-age" }}
{{- end }}
{{- if and (include "weensydb.archiving" .) (eq (empty .Values.archive.url) (empty .Values.archive.claim)) }}
  {{- fail "archive.enabled needs either archive.url or archive.claim" }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $installed := dig "metadata" "annotations" "weensydb/mode" $mode . }}
  {{- if ne $installed $mode }}
    {{- fail (printf "mode cannot change from %s to %s: install a new release, and restore a backup to keep the data" $installed $mode) }}
  {{- end }}
  {{- if ne (empty .spec.volumeClaimTemplates) (empty (include "weensydb.hasVolume" $)) }}
    {{- fail (printf "Kubernetes cannot add or remove the volume of a StatefulSet: first run 'kubectl -n %s delete statefulset %s', which stops the caches" $.Release.Namespace $name) }}
  {{- end }}
  {{- if and $backup.restore .spec.replicas }}
    {{- fail "backup.restore would stop the running servers: restore into a new release" }}
  {{- end }}
{{- else }}
  {{- if and .Release.IsUpgrade (ne $mode "cache") }}
    {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
      {{- if eq (dig "metadata" "annotations" "weensydb/owner" "" .) (include "weensydb.owner" $) }}
        {{- fail (printf "the name cannot change from %s to %s, because renamed pods get empty volumes: restore nameOverride and fullnameOverride" .metadata.name $name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if eq $mode "cluster" }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- $labels := .spec.selector.matchLabels | default dict }}
    {{- $shard := get $labels "weensydb/shard" | int }}
    {{- if eq .metadata.name (include "weensydb.shardName" (list $ $shard)) }}
      {{- if and (ge $shard $shards) .spec.replicas }}
        {{- fail (printf "shards cannot drop to %d: first run 'weensydb cluster shard remove %d', wait until that shard is gone, and scale %s to 0" $shards $shard .metadata.name) }}
      {{- end }}
      {{- if gt (int .spec.replicas) $replicas }}
        {{- fail (printf "replicas cannot drop from %v to %d: first remove the last nodes with 'weensydb cluster remove', and scale the StatefulSet %s down" .spec.replicas $replicas .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $backup.restore }}
  {{- range until (mul $shards $replicas | int) }}
    {{- $claim := printf "data-%s-%d" (include "weensydb.shardName" (list $ (div . $replicas))) (mod . $replicas) }}
    {{- /* During an upgrade, the first claim is the one that the restore has made. */}}
    {{- if and (or . $.Release.IsInstall) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim) }}
      {{- fail (printf "backup.restore needs empty volumes, but the claim %s exists: delete it, or choose another release name" $claim) }}
    {{- end }}
  {{- end }}
{{- else }}
  {{- with lookup "batch/v1" "Job" .Release.Namespace (print $name "-restore") }}
    {{- if not (dig "status" "succeeded" 0 .) }}
      {{- fail (printf "the job %s-restore has not succeeded: wait for it, or uninstall the release and delete its claim" $name) }}
    {{- end }}
  {{- end }}
{{- end }}

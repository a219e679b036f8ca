{{- /* Refuses the values with which a container would exit, or be killed for its memory use. */}}
{{- $settings := .Values.settings | default dict }}
{{- $cache := .Values.cache | default dict }}
{{- $cluster := eq .Values.mode "cluster" }}
{{- $MiB := 0x1p20 }}

{{- range $path, $resources := dict "resources" (.Values.resources | default dict) "backup.resources" .Values.backup.resources }}
  {{- $used := or (eq $path "resources") $.Values.backup.enabled }}
  {{- range $name, $limit := $resources.limits }}
    {{- $request := dig "requests" $name 0 $resources | default 0 }}
    {{- if and $used $limit (gt (include "weensydb.quantity" $request | float64) (include "weensydb.quantity" $limit | float64)) }}
      {{- fail (printf "%s.requests.%s (%v) must not exceed %[1]s.limits.%[2]s (%[4]v)" $path $name $request $limit) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $backupLimit := include "weensydb.memoryLimit" .Values.backup.resources | float64 }}
{{- if and .Values.backup.enabled $backupLimit (lt $backupLimit (mulf 16 $MiB)) }}
  {{- fail "backup.resources.limits.memory must be at least 16Mi" }}
{{- end }}

{{- $limit := include "weensydb.memoryLimit" .Values.resources | float64 }}
{{- $memory := include "weensydb.memory" . | float64 }}
{{- $item := include "weensydb.size" (dig "max-item-size" "1M" $settings) | float64 }}
{{- if not (or $limit (hasKey $settings "memory")) }}
  {{- fail "set resources.limits.memory or settings.memory: otherwise the server takes half of the machine's memory" }}
{{- end }}
{{- if or (lt $memory (mulf 16 $MiB)) (gt $memory 0x1p60) }}
  {{- fail "settings.memory must be at least 16MiB, and at most 2^60 bytes" }}
{{- end }}
{{- if or (lt $item 1024.0) (gt $item (mulf 512 $MiB)) }}
  {{- fail "settings.max-item-size must be between 1KiB and 512MiB" }}
{{- end }}
{{- if gt (mulf $item 8) $memory }}
  {{- fail (printf "settings.max-item-size must be at most an eighth of settings.memory, which is %s" (include "weensydb.mebibytes" $memory)) }}
{{- end }}

{{- /* A limit that lacks only the memory of a password hash is accepted, with a warning in NOTES.txt. */}}
{{- $needed := include "weensydb.neededMemory" . | float64 }}
{{- if and $limit (gt (subf $needed (include "weensydb.hashMemory" .)) $limit) }}
  {{- fail (printf "resources.limits.memory is %v, but a server with a settings.memory of %s needs %s: raise the limit, or lower the setting"
    .Values.resources.limits.memory (include "weensydb.mebibytes" $memory) (include "weensydb.mebibytes" $needed)) }}
{{- end }}

{{- if include "weensydb.cacheVolume" . }}
  {{- $files := include "weensydb.size" ($cache.ssdSize | default 0) | float64 }}
  {{- if and $cache.ssdSize (or (lt $files $MiB) (gt $files 0x1p46)) }}
    {{- fail "cache.ssdSize must be between 1MiB and 64TiB" }}
  {{- end }}
  {{- if $cache.warmRestart }}
    {{- $files = addf $files $memory }}
  {{- end }}
  {{- $space := mulf $files 1.05 }}
  {{- if gt $space (include "weensydb.quantity" .Values.storage.size | float64) }}
    {{- fail (printf "storage.size must be at least %s, for the cache's files and the file system's own data" (include "weensydb.mebibytes" $space)) }}
  {{- end }}
{{- end }}

{{- range $name, $value := pick $settings "idle-timeout" "request-timeout" "write-timeout" "slow-threshold" }}
  {{- $seconds := include "weensydb.seconds" $value | float64 }}
  {{- if and (lt $seconds 1e-9) (ne $name "idle-timeout") }}
    {{- fail (printf "settings.%s must be positive" $name) }}
  {{- end }}
  {{- if gt $seconds 9.2e9 }}
    {{- fail (printf "settings.%s is too long" $name) }}
  {{- end }}
{{- end }}
{{- if hasKey $settings "election-timeout" }}
  {{- $seconds := include "weensydb.seconds" (get $settings "election-timeout") | float64 }}
  {{- if not $cluster }}
    {{- fail "settings.election-timeout needs mode cluster" }}
  {{- else if and (get $settings "lease-reads") (or (lt $seconds 0.5) (gt $seconds 3.0)) }}
    {{- fail "settings.election-timeout must be between 500ms and 3s with lease-reads" }}
  {{- else if or (lt $seconds 0.05) (gt $seconds 60.0) }}
    {{- fail "settings.election-timeout must be between 50ms and 1m" }}
  {{- end }}
{{- end }}

{{- /* Only pods that run prove the installed value. Otherwise, this upgrade may be the one that corrects it. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "weensydb.name" .) }}
{{- if and $cluster $installed $installed.spec.replicas (include "weensydb.settled" $installed) }}
  {{- $before := "1MiB" }}
  {{- range (first $installed.spec.template.spec.containers).args }}
    {{- if hasPrefix "--max-item-size=" . }}
      {{- $before = trimPrefix "--max-item-size=" . }}
    {{- end }}
  {{- end }}
  {{- if ne $item (include "weensydb.size" $before | float64) }}
    {{- fail (printf "settings.max-item-size must stay %s, the value with which the cluster was created" $before) }}
  {{- end }}
{{- end }}

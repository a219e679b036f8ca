{{- $name := include "weensydb.name" . }}
{{- $replicas := include "weensydb.replicas" . | int }}
{{- $cache := eq .Values.mode "cache" }}
{{- $cluster := eq .Values.mode "cluster" }}
{{- $files := .Values.cache | default dict }}
{{- $hasVolume := include "weensydb.hasVolume" . }}
{{- $quotas := include "weensydb.quotas" . }}
{{- /* The margin is for the transfer of leadership and the last fsync, or for saving a cache at 32 MiB/s. */}}
{{- $grace := add .Values.shutdown.delaySeconds .Values.shutdown.drainSeconds 20 }}
{{- if $files.warmRestart }}
  {{- $grace = add $grace (divf (include "weensydb.memory" .) 0x1p25 | ceil) }}
{{- end }}
{{- $scheme := .Values.tls.enabled | ternary "HTTPS" "HTTP" }}
{{- $servers := dict "matchLabels" (include "weensydb.selector" . | fromYaml) | toJson }}
{{- range $shard := until (include "weensydb.shards" . | int) }}
{{- with $ }}
{{- $selector := include "weensydb.shardSelector" (list . $shard) | fromYaml | toJson }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "weensydb.shardName" (list . $shard) | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
  annotations:
    weensydb/mode: {{ .Values.mode }}
    {{- if not $shard }}
    weensydb/owner: {{ include "weensydb.owner" . | quote }}
    {{- end }}
    {{- with and (not $shard) (include "weensydb.createJob" .) }}
    weensydb/create-job: {{ . }}
    {{- end }}
spec:
  replicas: {{ if .Values.backup.restore }}0{{ else }}{{ $replicas }}{{ end }}
  serviceName: {{ $name }}-pods
  # No node of a cluster is ready before the others have started.
  podManagementPolicy: Parallel
  updateStrategy: {{ (include "weensydb.rollout" (list . $shard) | fromJson).strategy | toJson }}
  {{- if $cluster }}
  minReadySeconds: 10 # lets a restarted node catch up before the next one stops
  {{- end }}
  {{- /* A selector is immutable, so that of shard 0 matches all servers. A StatefulSet adopts only pods with its name. */}}
  selector: {{ if $shard }}{{ $selector }}{{ else }}{{ $servers }}{{ end }}
  template:
    metadata: {{- include "weensydb.podMetadata" (list . "server" $shard) | nindent 6 }}
    spec:
      {{- include "weensydb.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ $grace }}
      {{- include "weensydb.placement" (list . $shard) | nindent 6 }}
      containers:
        - name: weensydb
          {{- include "weensydb.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          args:
            - serve
            - --memcache=:11211
            - --weensy=:6162
            - --http=:6163
            - --shutdown-delay={{ int .Values.shutdown.delaySeconds }}s
            - --drain-timeout={{ int .Values.shutdown.drainSeconds }}s
            {{- if $cache }}
            - --cache
            {{- end }}
            {{- with $files.ssdSize }}
            - --ssd=/data/ssd:{{ toJson . | trimAll "\"" }}
            {{- end }}
            {{- if $files.warmRestart }}
            - --cache-file=/data/cache
            {{- end }}
            {{- if .Values.tls.enabled }}
            - --tls-cert=/secrets/tls/tls.crt
            - --tls-key=/secrets/tls/tls.key
            {{- end }}
            {{- if .Values.auth.enabled }}
            - --auth-file=/secrets/auth/users
            {{- else }}
            - --insecure
            {{- end }}
            {{- if $quotas }}
            - --quota-file=/quotas/quotas
            {{- end }}
            {{- if $cluster }}
            {{- $domain := include "weensydb.podDomain" . }}
            - --cluster=:6164
            - --advertise=$(POD_NAME).{{ $domain }}:6164
            - --cluster-key=/secrets/cluster/cluster.key
            - --join={{ include "weensydb.join" (list . $shard) }}
            {{- if $shard }}
            - --shard={{ $shard }}
            - --enable-shards
            {{- end }}
            {{- end }}
            {{- if and (include "weensydb.archiving" .) (not (get (.Values.settings | default dict) "retain-log")) }}
            - --retain-log=1GiB
            {{- end }}
            {{- include "weensydb.flags" .Values.settings | trim | nindent 12 }}
          env:
            # A subdirectory, because a new volume may contain lost+found.
            - {name: WEENSYDB_DIR, value: "{{ if not $cache }}/data/db{{ end }}"}
            {{- if $cluster }}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # For "weensydb cluster" commands under kubectl exec.
            - {name: WEENSYDB_CLUSTER, value: "127.0.0.1:6164"}
            - {name: WEENSYDB_CLUSTER_KEY, value: /secrets/cluster/cluster.key}
            {{- if ne (toString .Values.bootstrap) "false" }}
            # Lets a pod keep its volume under a new namespace or domain. An image before 0.8.0 would refuse the flag.
            - {name: WEENSYDB_ALLOW_MOVE, value: "true"}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: memcache, containerPort: 11211}
            - {name: weensy, containerPort: 6162}
            - {name: http, containerPort: 6163}
            {{- if $cluster }}
            - {name: cluster, containerPort: 6164}
            {{- end }}
          # /healthz also answers during recovery and while a node waits for the others, so no startup probe is needed.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # An election takes less time than three failures, so it does not empty the Service.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # Without subPath, which would keep changes to a Secret from arriving.
          volumeMounts:
            {{- if $hasVolume }}
            - {name: data, mountPath: /data}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /secrets/tls, readOnly: true}
            {{- end }}
            {{- if .Values.auth.enabled }}
            - {name: auth, mountPath: /secrets/auth, readOnly: true}
            {{- end }}
            {{- if $cluster }}
            - {name: cluster, mountPath: /secrets/cluster, readOnly: true}
            {{- end }}
            {{- if $quotas }}
            - {name: quotas, mountPath: /quotas, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if .Values.tls.enabled }}
        {{- include "weensydb.secretVolume" (list "tls" (include "weensydb.tlsSecret" .) "tls.crt" "tls.key") | nindent 8 }}
        {{- end }}
        {{- if .Values.auth.enabled }}
        {{- include "weensydb.secretVolume" (list "auth" (include "weensydb.authSecret" .) "users") | nindent 8 }}
        {{- end }}
        {{- if $cluster }}
        {{- include "weensydb.secretVolume" (list "cluster" (include "weensydb.keySecret" .) "cluster.key") | nindent 8 }}
        {{- end }}
        {{- if $quotas }}
        - {name: quotas, configMap: {name: {{ $name }}-quotas}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if include "weensydb.cacheVolume" . }}
  # A cache that was removed and later returns must not restore its outdated items.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}
  {{- end }}
  {{- if $hasVolume }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {{- include "weensydb.dataClaim" . | nindent 8 }}
  {{- end }}
{{- end }}
{{- end }}

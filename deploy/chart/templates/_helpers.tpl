{{/*
"helm upgrade --reuse-values" uses the defaults of the installed chart, so every template must work
without the values that were added after 0.3.0.
*/}}

{{/* Joins the two names of a list, that of a release and that of a chart, unless the first contains the second. */}}
{{- define "weensydb.joinNames" -}}
{{ first . }}{{ if not (contains (last .) (first .)) }}-{{ last . }}{{ end }}
{{- end }}

{{/*
The name of the StatefulSet and of the client Service, and the prefix of all other names. It ignores
an alias, because a release with another name would start with empty volumes.
*/}}
{{- define "weensydb.name" -}}
{{ .Values.fullnameOverride | default (include "weensydb.joinNames" (list .Release.Name (.Values.nameOverride | default "weensydb"))) }}
{{- end }}

{{/* The label app.kubernetes.io/name. An alias tells apart the pods of two dependencies that set only fullnameOverride. */}}
{{- define "weensydb.appName" -}}
{{- $renamed := ne (include "weensydb.name" .) (include "weensydb.joinNames" (list .Release.Name "weensydb")) }}
{{- .Values.nameOverride | default ($renamed | ternary .Chart.Name "weensydb") }}
{{- end }}

{{/* Identifies this chart within its release, whatever the names of its objects. */}}
{{- define "weensydb.owner" -}}
{{ .Release.Name }}/{{ dir .Template.BasePath }}
{{- end }}

{{- define "weensydb.replicas" -}}
{{ .Values.replicas | default (eq .Values.mode "cluster" | ternary 3 1) | int }}
{{- end }}

{{- define "weensydb.shards" -}}
{{ .Values.shards | default 1 | int }}
{{- end }}

{{/* The name of a shard's StatefulSet. The argument is a list of the root context and the shard. */}}
{{- define "weensydb.shardName" -}}
{{ include "weensydb.name" (first .) }}{{ with last . }}-shard{{ . }}{{ end }}
{{- end }}

{{/* Selects the servers of one shard, with the same argument. Those of shard 0 have no label for it. */}}
{{- define "weensydb.shardSelector" -}}
matchLabels: {{- include "weensydb.selector" (first .) | nindent 2 }}
{{- if last . }}
  weensydb/shard: {{ last . | quote }}
{{- else if ne (include "weensydb.shards" (first .)) "1" }}
matchExpressions: [{key: weensydb/shard, operator: DoesNotExist}]
{{- end }}
{{- end }}

{{/* The DNS name of the client Service. */}}
{{- define "weensydb.host" -}}
{{ include "weensydb.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The DNS name under which each pod has its own. */}}
{{- define "weensydb.podDomain" -}}
{{ include "weensydb.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/*
The value of --join, for a list of the root context and a shard. A cluster is created only if every
address of shard 0's list answers and none is a member. So that list has the pods of as many shards as fit
in the server's limit of 64. The name of a Service would omit the pods that are pending.
*/}}
{{- define "weensydb.join" -}}
{{- $root := first . }}
{{- $replicas := include "weensydb.replicas" $root | int }}
{{- $shards := empty (last .) | ternary (include "weensydb.shards" $root) 1 }}
{{- $domain := include "weensydb.podDomain" $root }}
{{- $addresses := list }}
{{- range until (mul (div 64 $replicas | min $shards) $replicas | int) }}
  {{- $set := include "weensydb.shardName" (list $root (div . $replicas)) }}
  {{- $addresses = append $addresses (printf "%s-%d.%s:6164" $set (mod . $replicas) $domain) }}
{{- end }}
{{- join "," $addresses }}
{{- end }}

{{/* Not empty for several caches, which hold different items and so have no common Service. */}}
{{- define "weensydb.severalCaches" -}}
{{ if and (eq .Values.mode "cache") (ne (include "weensydb.replicas" .) "1") }}true{{ end }}
{{- end }}

{{/* Not empty for a cache that has files. */}}
{{- define "weensydb.cacheVolume" -}}
{{ with .Values.cache }}{{ if or .ssdSize .warmRestart }}true{{ end }}{{ end }}
{{- end }}

{{/* Not empty if there is an archiver. */}}
{{- define "weensydb.archiving" -}}
{{ with .Values.archive }}{{ if .enabled }}true{{ end }}{{ end }}
{{- end }}

{{/* Not empty if each pod has a claim. */}}
{{- define "weensydb.hasVolume" -}}
{{ if or (ne .Values.mode "cache") (include "weensydb.cacheVolume" .) }}true{{ end }}
{{- end }}

{{- define "weensydb.serviceAccount" -}}
{{ with .Values.serviceAccount }}{{ if .name }}{{ .name }}{{ else if .create }}{{ include "weensydb.name" $ }}{{ end }}{{ end }}
{{- end }}

{{- define "weensydb.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "weensydb.name" .) "-tls") }}
{{- end }}

{{- define "weensydb.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "weensydb.name" .) "-auth") }}
{{- end }}

{{- define "weensydb.keySecret" -}}
{{ .Values.clusterKey.existingSecret | default (print (include "weensydb.name" .) "-cluster-key") }}
{{- end }}

{{- define "weensydb.instance" -}}
app.kubernetes.io/name: {{ include "weensydb.appName" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the servers, but not the pods of jobs. */}}
{{- define "weensydb.selector" -}}
{{ include "weensydb.instance" . }}
app.kubernetes.io/component: server
{{- end }}

{{- define "weensydb.labels" -}}
{{- $own := dict "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/managed-by" .Release.Service }}
{{- merge (include "weensydb.instance" . | fromYaml) (.Values.commonLabels | default dict) $own | toYaml }}
{{- end }}

{{/* The metadata of a pod. The argument is a list of the root context, the component and optionally the shard. */}}
{{- define "weensydb.podMetadata" -}}
{{- $root := first . -}}
labels:
  {{- include "weensydb.instance" $root | nindent 2 }}
  app.kubernetes.io/component: {{ index . 1 }}
  {{- with slice . 2 | first }}
  weensydb/shard: {{ quote . }}
  {{- end }}
  {{- with merge (dict) ($root.Values.podLabels | default dict) ($root.Values.commonLabels | default dict) }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
annotations: {{ toJson $root.Values.podAnnotations }}
{{- end }}

{{/* OpenShift refuses the image's user and group, and assigns IDs to a pod that names none. */}}
{{- define "weensydb.podSecurityContext" -}}
{{- $context := deepCopy (.Values.podSecurityContext | default dict) }}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
  {{- range list "runAsUser" "runAsGroup" "fsGroup" }}
    {{- if eq (get $context . | int) 65532 }}
      {{- $_ := unset $context . }}
    {{- end }}
  {{- end }}
{{- end }}
{{- toJson $context }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "weensydb.pod" -}}
automountServiceAccountToken: {{ dig "automountServiceAccountToken" false (.Values.serviceAccount | default dict) }}
{{- with include "weensydb.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
enableServiceLinks: false
securityContext: {{ include "weensydb.podSecurityContext" . }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The fields that the pods of jobs share. They run on the servers' machines, since a restore creates a server's volume. */}}
{{- define "weensydb.jobPod" -}}
{{ include "weensydb.pod" . }}
{{- with pick (.Values.affinity | default dict) "nodeAffinity" }}
affinity: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "weensydb.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/*
A volume with some keys of a Secret. The argument is a list of the volume's name, the Secret's name
and the keys. The files belong to root, and the pod reads them through its fsGroup.
*/}}
{{- define "weensydb.secretVolume" -}}
- name: {{ index . 0 }}
  secret:
    secretName: {{ index . 1 | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range slice . 2 }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}

{{- define "weensydb.dataClaim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ .Values.storage.size }}}}
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The items of args for a map of settings. toJson keeps a large number from becoming 1e+06. */}}
{{- define "weensydb.flags" -}}
{{- range $name, $value := . }}
- --{{ $name }}={{ toJson $value | trimAll "\"" }}
{{- end }}
{{- end }}

{{/* The items of args, volumeMounts and volumes with which a client reaches the servers as the user "backup". */}}
{{- define "weensydb.backupLogin" -}}
- --server={{ include "weensydb.host" . }}:6162
{{- if .Values.tls.enabled }}
- --tls-ca=/secrets/tls/ca.crt
{{- end }}
{{- if .Values.auth.enabled }}
- --user=backup
- --password-file=/secrets/auth/backup.password
{{- end }}
{{- end }}

{{- define "weensydb.backupLoginMounts" -}}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /secrets/tls, readOnly: true}
{{- end }}
{{- if .Values.auth.enabled }}
- {name: auth, mountPath: /secrets/auth, readOnly: true}
{{- end }}
{{- end }}

{{- define "weensydb.backupLoginVolumes" -}}
{{- if .Values.tls.enabled }}
{{ include "weensydb.secretVolume" (list "tls" (include "weensydb.tlsSecret" .) "ca.crt") }}
{{- end }}
{{- if .Values.auth.enabled }}
{{ include "weensydb.secretVolume" (list "auth" (include "weensydb.authSecret" .) "backup.password") }}
{{- end }}
{{- end }}

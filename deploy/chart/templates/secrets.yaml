{{- /*
Each value is generated once: an upgrade looks up the installed Secret and keeps what it finds.
The Secrets outlive the release, as its volumes do.
*/}}
{{- define "weensydb.secretMetadata" -}}
name: {{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "weensydb.labels" (first .) | nindent 2 }}
annotations: {helm.sh/resource-policy: keep}
{{- end }}

{{/* The DNS names of the generated certificate, as JSON. */}}
{{- define "weensydb.certificateNames" -}}
{{- $service := include "weensydb.name" . }}
{{- $hosts := list "localhost" }}
{{- $names := list $service (print "*." $service "-pods") }}
{{- if eq .Values.mode "cache" }}
  {{- /* A fleet that follows the headless Service verifies its name. */}}
  {{- $names = append $names (print $service "-pods") }}
{{- end }}
{{- range $names }}
  {{- $qualified := print . "." $.Release.Namespace }}
  {{- $hosts = concat $hosts (list . $qualified (print $qualified ".svc") (print $qualified ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- concat $hosts (.Values.tls.extraNames | default list) | toJson }}
{{- end }}

{{/*
Those of these names that a generated certificate lacks. The argument is a list of the root context and
the data of a Secret. Templates cannot parse DER, but there each name follows its length.
*/}}
{{- define "weensydb.missingNames" -}}
{{- $der := regexReplaceAll `-----[A-Z ]+-----|\s` (dig "tls.crt" "" (last .) | b64dec) "" | b64dec }}
{{- if contains (print (include "weensydb.name" (first .)) " CA") $der }}
  {{- range include "weensydb.certificateNames" (first .) | fromJsonArray }}
    {{- if not (contains (printf "%c%s" (len .) .) $der) }} {{ . }}{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{- if and (eq .Values.mode "cluster") (not .Values.clusterKey.existingSecret) }}
{{- $name := include "weensydb.keySecret" . }}
{{- $key := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "cluster.key" "" }}
{{- if not $key }}
  {{- $pair := genSelfSignedCertWithKey "weensydb cluster" nil nil 36500 (genPrivateKey "ecdsa") }}
  {{- $key = print $pair.Cert $pair.Key | b64enc }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "weensydb.secretMetadata" (list . $name) | nindent 2 }}
data:
  cluster.key: {{ $key }}
{{- end }}

{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $name := include "weensydb.tlsSecret" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
{{- /* With the CA's key, a certificate can get new names, and clients keep their ca.crt. */}}
{{- if or (not $data) (and (get $data "ca.key") (include "weensydb.missingNames" (list . $data))) }}
  {{- $service := include "weensydb.name" . }}
  {{- $ca := dict }}
  {{- if $data }}
    {{- $ca = buildCustomCert (get $data "ca.crt") (get $data "ca.key") }}
  {{- else }}
    {{- $ca = genCAWithKey (print $service " CA") 3650 (genPrivateKey "ecdsa") }}
  {{- end }}
  {{- $hosts := include "weensydb.certificateNames" . | fromJsonArray }}
  {{- $pair := genSignedCertWithKey $service (list "127.0.0.1") $hosts 3650 $ca (genPrivateKey "ecdsa") }}
  {{- $data = dict "ca.crt" (b64enc $ca.Cert) "ca.key" (b64enc $ca.Key) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "weensydb.secretMetadata" (list . $name) | nindent 2 }}
type: kubernetes.io/tls
data: {{- toYaml $data | nindent 2 }}
{{- end }}

{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $name := include "weensydb.authSecret" . }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $users := deepCopy (.Values.auth.users | default dict) }}
{{- if or .Values.backup.enabled (include "weensydb.archiving" .) }}
  {{- $_ := set $users "backup" (dict "rights" (list "admin")) }}
{{- end }}
{{- if .Values.monitoring.podMonitor }}
  {{- $_ := set $users "prometheus" (dict "rights" (list "read") "prefixes" (list "prometheus-reads-no-keys:")) }}
{{- end }}
{{- $file := "" }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "weensydb.secretMetadata" (list . $name) | nindent 2 }}
data:
  {{- range $user, $grant := $users }}
  {{- if $grant }}
  {{- $entry := print $user ".password" }}
  {{- $password := dig "data" $entry "" $installed | b64dec | default (randAlphaNum 32) }}
  {{- $file = printf "%s%s sha256:%s %s %s\n" $file $user (sha256sum $password) (join "," $grant.rights) (join " " $grant.prefixes | default "*") }}
  {{ quote $entry }}: {{ b64enc $password | quote }}
  {{- end }}
  {{- end }}
  users: {{ $file | required "auth.users must have at least one user" | b64enc | quote }}
{{- end }}

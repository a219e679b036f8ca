{{- /* The text of the quota file, or nothing. A file that the server rejects would stop each pod at its next start. */}}
{{- define "weensydb.quotas" -}}
{{- $previous := "" }}
{{- range $prefix, $size := .Values.quotas }}
  {{- if not (kindIs "invalid" $size) }}
    {{- if or (not $prefix) (gt (len $prefix) 250) }}
      {{- fail "quotas: a prefix must have 1 to 250 bytes" }}
    {{- end }}
    {{- if ne $prefix "*" }}
      {{- if hasSuffix "*" $prefix }}
        {{- fail (printf "quotas: %q is a prefix and not a pattern, so omit the *" $prefix) }}
      {{- end }}
      {{- /* The range is sorted, so comparing neighbors is enough. */}}
      {{- if and $previous (hasPrefix $previous $prefix) }}
        {{- fail (printf "quotas: the prefix %q must not begin with the prefix %q" $prefix $previous) }}
      {{- end }}
      {{- $previous = $prefix }}
    {{- end }}
    {{- if gt (include "weensydb.size" $size | float64) 0x1p60 }}
      {{- fail (printf "quotas: the size of %q must be at most 2^60 bytes" $prefix) }}
    {{- end }}
    {{- printf "%q %s\n" $prefix (toJson $size | trimAll "\"") }}
  {{- end }}
{{- end }}
{{- end }}

{{- with include "weensydb.quotas" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weensydb.name" $ }}-quotas
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" $ | nindent 4 }}
  {{- /* After the last quota is removed, pods mount it until they are replaced. */}}
  annotations: {helm.sh/resource-policy: keep}
data:
  quotas: | {{- trim . | nindent 4 }}
{{- end }}

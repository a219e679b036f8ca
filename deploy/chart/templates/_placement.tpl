{{/* Where the servers of a shard run. The argument is a list of the root context and the shard. */}}
{{- define "weensydb.placement" -}}
{{- $values := (first .).Values }}
{{- $affinity := dict "podAntiAffinity" (include "weensydb.antiAffinity" . | fromYaml) }}
{{- range $kind, $rules := $values.affinity }}
  {{- $_ := set $affinity $kind $rules }}
{{- end }}
{{- $selector := include "weensydb.shardSelector" . | fromYaml }}
{{- $constraints := list }}
{{- range $values.topologySpreadConstraints }}
  {{- $constraints = append $constraints (set (deepCopy .) "labelSelector" (.labelSelector | default $selector)) }}
{{- end -}}
affinity: {{ toJson $affinity }}
{{- with $constraints }}
topologySpreadConstraints: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The default podAntiAffinity, with the same argument. */}}
{{- define "weensydb.antiAffinity" -}}
{{- $selector := include "weensydb.shardSelector" . | fromYaml | toJson }}
{{- $servers := dict "matchLabels" (include "weensydb.selector" (first .) | fromYaml) | toJson }}
{{- if eq (first .).Values.antiAffinity "required" }}
requiredDuringSchedulingIgnoredDuringExecution:
  - {topologyKey: kubernetes.io/hostname, labelSelector: {{ $selector }}}
{{- end }}
preferredDuringSchedulingIgnoredDuringExecution:
  - weight: 100
    podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {{ $selector }}}
  - weight: 50
    podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {{ $selector }}}
  {{- if ne $selector $servers }}
  - weight: 10
    podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {{ $servers }}}
  {{- end }}
{{- end }}

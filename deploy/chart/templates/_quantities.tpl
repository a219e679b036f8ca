{{/* These return a number as text, for float64. The argument is a string or a number. */}}

{{/* A Kubernetes quantity, in which 1G is 10^9 and 1Gi is 2^30. */}}
{{- define "weensydb.quantity" -}}
{{- $text := toString . | trim }}
{{- $number := regexFind `^\+?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?` $text }}
{{- $units := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
  "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
{{- $unit := get $units (trimPrefix $number $text) }}
{{- if not (and $number $unit) }}
  {{- fail (printf "%q is not a Kubernetes quantity, such as 512Mi, 4Gi or 500m" $text) }}
{{- end }}
{{- mulf $number $unit }}
{{- end }}

{{/* The bytes of a size of the server, in which 1G and 1Gi are both 2^30. */}}
{{- define "weensydb.size" -}}
{{- $text := toJson . | lower }}
{{- $units := dict "" 1 "k" 0x1p10 "m" 0x1p20 "g" 0x1p30 "t" 0x1p40 }}
{{- mulf (regexFind "[0-9.]+(e.[0-9]+)?" $text) (get $units (regexFind "[kmgt]" $text)) | floor }}
{{- end }}

{{/* The seconds of a duration of the server. */}}
{{- define "weensydb.seconds" -}}
{{- $units := dict "us" 1e-6 "ms" 1e-3 "s" 1 "m" 60 "h" 3600 "d" 86400 }}
{{- $sum := 0.0 }}
{{- range regexFindAll "[0-9.]+[a-z]+" (toString .) -1 }}
  {{- $sum = addf $sum (mulf (regexFind "[0-9.]+" .) (get $units (regexFind "[a-z]+" .))) }}
{{- end }}
{{- $sum }}
{{- end }}

{{/* The bytes of limits.memory in a resources value, or 0. */}}
{{- define "weensydb.memoryLimit" -}}
{{ include "weensydb.quantity" (dig "limits" "memory" 0 (. | default dict) | default 0) }}
{{- end }}

{{/*
The bytes of the server's --memory. The argument is the root context. Below a limit of 128Mi, the
default is lower, but existing data or the maximum item size can raise it to this value.
*/}}
{{- define "weensydb.memory" -}}
{{- with get (.Values.settings | default dict) "memory" }}
  {{- include "weensydb.size" . }}
{{- else }}
  {{- maxf 0x1p24 (divf (include "weensydb.memoryLimit" .Values.resources) 2) | floor }}
{{- end }}
{{- end }}

{{/* Formats bytes for a message. */}}
{{- define "weensydb.mebibytes" -}}
{{ divf . 0x1p20 | ceil | int64 }}Mi
{{- end }}

{{/* The bytes that the server needs to verify a password, at the cost that "weensydb user add" sets. */}}
{{- define "weensydb.hashMemory" -}}
{{ .Values.auth.enabled | ternary (mul 19 1024 1024) 0 }}
{{- end }}

{{/* The bytes that the process needs, from docs/configuration.md#memory. The argument is the root context. */}}
{{- define "weensydb.neededMemory" -}}
{{- $settings := .Values.settings | default dict }}
{{- $cache := .Values.cache | default dict }}
{{- $cluster := eq .Values.mode "cluster" }}
{{- $MiB := 0x1p20 }}
{{- $memory := include "weensydb.memory" . | float64 }}
{{- $item := include "weensydb.size" (dig "max-item-size" "1M" $settings) | float64 }}
{{- $overhead := mulf ($cluster | ternary 128 64) $MiB }}
{{- if ne .Values.mode "cache" }}
  {{- $overhead = addf $overhead (divf $memory 8) }}
{{- end }}
{{- if gt $item $MiB }}
  {{- $overhead = addf $overhead (mulf $item (empty $cache.ssdSize | ternary 4 8)) }}
{{- end }}
{{- /* The garbage collector also follows the container's limit, so a small server fits in twice its --memory. */}}
{{- $smallest := mulf (eq .Values.mode "cache" | ternary 16 32) $MiB }}
{{- $needed := addf $memory (minf $overhead (maxf $memory $smallest)) }}
{{- /* That includes 64 threads. Each further one takes up to 48 KiB. */}}
{{- $extraThreads := max 0 (sub (dig "threads" 0 $settings) 64) }}
{{- $needed = addf $needed (mul $extraThreads 48 1024) }}
{{- addf $needed (include "weensydb.hashMemory" .) }}
{{- end }}

{{/*
The limit that also leaves 32 MiB for socket buffers, which the kernel charges to the container. From
128Mi on, twice the --memory includes them. The argument is the root context.
*/}}
{{- define "weensydb.advisedMemory" -}}
{{- $MiB := 0x1p20 }}
{{- $memory := include "weensydb.memory" . | float64 }}
{{- $withSockets := addf (include "weensydb.neededMemory" .) (mulf 32 $MiB) }}
{{- maxf (mulf 128 $MiB) (minf (mulf $memory 2) $withSockets) }}
{{- end }}

{{/* A StatefulSet's name must leave room for a revision hash in a 63-character label. */}}
{{- define "binlogmq.name" -}}
{{- contains "binlogmq" .Release.Name | ternary .Release.Name (print .Release.Name "-binlogmq") | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "binlogmq.selector" -}}
app.kubernetes.io/name: binlogmq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "binlogmq.metadata" -}}
name: {{ include "binlogmq.name" . }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "binlogmq.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Not empty if the state is outside the pod. */}}
{{- define "binlogmq.diskless" -}}
{{- if or (.Values.config.meta).mysql (.Values.config.meta).zookeeper }}true{{ end -}}
{{- end }}

{{- define "binlogmq.config" -}}
{{- if not .Values.config.destinations }}{{ fail "config.destinations is required" }}{{ end -}}
{{- $fixed := dict "admin" (dict "listen" (print ":" .Values.admin.port) "token_file" "/etc/binlogmq/secrets/admin-token") -}}
{{- if not (include "binlogmq.diskless" .) -}}
{{- $_ := set $fixed "meta" (dict "file" (dict "directory" "/data/state")) -}}
{{- end -}}
{{- mergeOverwrite (dict "on_failure" "wait") (deepCopy .Values.config) $fixed | toYaml -}}
{{- end }}

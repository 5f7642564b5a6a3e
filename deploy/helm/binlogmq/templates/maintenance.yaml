{{- if (.Values.maintenance).command }}
{{- $name := include "binlogmq.name" . }}
{{- $args := .Values.maintenance.command }}
{{- if kindIs "string" $args }}{{ $args = regexFindAll `\S+` $args -1 }}{{ end }}
{{- $pod := include "binlogmq.pod" (dict "root" . "command" (toStrings $args)) }}
{{- /* These labels keep the pod out of the workload and the Service. */}}
{{- $labels := merge (dict "app.kubernetes.io/name" "binlogmq-maintenance" "app.kubernetes.io/instance" .Release.Name) .Values.podLabels }}
{{- /* A Job cannot be edited, so its name follows its content. An upgrade that changes nothing does not repeat the command. */}}
{{- $hash := list $pod $labels .Values.podAnnotations (include "binlogmq.config" .) | toJson | sha256sum | trunc 8 }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name | trunc 42 | trimSuffix "-" }}-maintenance-{{ $hash }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  # The command fails with STATE_IN_USE until the workload has stopped. The retries span 150 seconds.
  backoffLimit: 4
  template:
    metadata:
      labels: {{ toJson $labels }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      restartPolicy: Never
      {{- $pod | nindent 6 }}
{{- end }}

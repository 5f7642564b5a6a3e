{{- $name := include "binlogmq.name" . }}
{{- $diskless := include "binlogmq.diskless" . }}
{{- if and (not $diskless) (gt (int .Values.replicaCount) 1) }}
{{- fail "more than one replica requires config.meta.mysql or config.meta.zookeeper" }}
{{- end }}
apiVersion: apps/v1
kind: {{ if $diskless }}Deployment{{ else }}StatefulSet{{ end }}
metadata:
  {{- include "binlogmq.metadata" . | nindent 2 }}
spec:
  replicas: {{ if (.Values.maintenance).command }}0{{ else }}{{ .Values.replicaCount }}{{ end }}
  selector:
    matchLabels:
      {{- include "binlogmq.selector" . | nindent 6 }}
  {{- if $diskless }}
  # A new pod stands by before an old one releases its leases.
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  {{- else }}
  serviceName: {{ $name }}
  # With the default policy, a pod that is not ready blocks the upgrade that would fix it.
  podManagementPolicy: Parallel
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- end }}
  template:
    metadata:
      labels:
        {{- merge (include "binlogmq.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- $annotations := deepCopy .Values.podAnnotations }}
      {{- if .Values.restartOnConfigChange }}
      {{- $_ := set $annotations "checksum/config" (include "binlogmq.config" . | sha256sum) }}
      {{- end }}
      annotations: {{ toJson $annotations }}
    spec:
      {{- include "binlogmq.pod" (dict "root" .) | nindent 6 }}

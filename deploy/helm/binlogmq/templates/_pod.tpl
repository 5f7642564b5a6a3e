{{/* The pod of the workload or, with a command, of the maintenance Job. */}}
{{- define "binlogmq.pod" -}}
{{- $command := .command -}}
{{- with .root -}}
{{- $name := include "binlogmq.name" . -}}
{{- $diskless := include "binlogmq.diskless" . -}}
{{- $scheme := empty (.Values.config.admin).tls | ternary "HTTP" "HTTPS" -}}
{{- $container := pick .Values "env" "envFrom" "resources" | deepCopy -}}
{{- if include "binlogmq.clustered" . -}}
{{- $address := dict "name" "BINLOGMQ_POD_IP" "valueFrom" (dict "fieldRef" (dict "fieldPath" "status.podIP")) -}}
{{- $_ := set $container "env" (prepend (.Values.env | default list) $address) -}}
{{- end -}}
{{- with (.Values.tmp).size -}}
{{- /* It limits the requested repairs of sinks without auto_repair, which have no temp_bytes. */ -}}
{{- $limit := dict "name" "BINLOGMQ_TEMP_BYTES" "value" (printf "%dKiB" (div (include "binlogmq.bytes" .) 2048)) -}}
{{- $_ := set $container "env" (prepend ($container.env | default list) $limit) -}}
{{- $_ := merge $container (dict "resources" (dict "requests" (dict "ephemeral-storage" .))) -}}
{{- end -}}
serviceAccountName: {{ $name }}
# Service variables such as MYSQL_PORT would override defaults in the configuration.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- pick .Values "terminationGracePeriodSeconds" "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" | toYaml | nindent 0 }}
containers:
  - name: binlogmq
    image: "{{ required "image.repository is required" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | toString | replace "+" "_" }}"
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    args: {{ $command | default (list "run") | toJson }}
    # Commands in "kubectl exec" find config.yaml here too.
    workingDir: /etc/binlogmq/config
    {{- toYaml $container | nindent 4 }}
    {{- if not $command }}
    ports:
      - name: admin
        containerPort: {{ .Values.admin.port }}
    # A process that waits for recovery is live.
    livenessProbe:
      httpGet: { path: /livez, port: admin, scheme: {{ $scheme }} }
      timeoutSeconds: 5
      failureThreshold: 6
    readinessProbe:
      httpGet: { path: {{ if include "binlogmq.clustered" . }}/rolloutz{{ else }}/readyz{{ end }}, port: admin, scheme: {{ $scheme }} }
      timeoutSeconds: 5
      periodSeconds: 5
    {{- end }}
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: { drop: [ALL] }
    volumeMounts:
      - { name: config, mountPath: /etc/binlogmq/config, readOnly: true }
      - { name: secrets, mountPath: /etc/binlogmq/secrets, readOnly: true }
      - { name: tmp, mountPath: /tmp }
      {{- range .Values.extraVolumeMounts }}
      - {{ toJson . }}
      {{- end }}
      {{- if not $diskless }}
      - { name: data, mountPath: /data }
      {{- end }}
volumes:
  - name: config
    configMap: { name: {{ $name }} }
  - name: secrets
    projected:
      defaultMode: 0440
      sources:
        {{- range concat (list $name .Values.admin.existingSecret) .Values.existingSecrets | compact | uniq }}
        - secret: { name: {{ quote . }} }
        {{- end }}
  - name: tmp
    emptyDir: { {{- with (.Values.tmp).size }} sizeLimit: {{ toJson . }} {{ end -}} }
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
  {{- if and $command (not $diskless) }}
  - name: data
    persistentVolumeClaim: { claimName: data-{{ $name }}-0 }
  {{- end }}
{{- end }}
{{- end }}

{{/*
The directory at which the chart mounts its claim for the nightly backups. It is empty if there are no backups, or if
extraVolumeMounts has a volume for them.
*/}}
{{- define "catbird.backupMount" -}}
{{- $v := .Values }}
{{- $dir := get $v.config "BACKUP_DIR" }}
{{- range $v.extraEnv }}{{ if eq .name "BACKUP_DIR" }}{{ $dir = .value }}{{ end }}{{ end }}
{{- $dir = default "/backups" $dir | trim | clean }}
{{- $needed := and $v.database.embedded.enabled (ne (toString (get $v.config "BACKUP_DAYS")) "0") }}
{{- range $v.extraVolumeMounts }}
{{- if hasPrefix (printf "%s/" (clean .mountPath)) (printf "%s/" $dir) }}{{ $needed = false }}{{ end }}
{{- end }}
{{- if $needed }}{{ $dir }}{{ end }}
{{- end }}

{{/* Room for two backups of a full volume, and for what a backup leaves free: three eighths of the disk, up to 3 GiB. */}}
{{- define "catbird.backupSize" -}}
{{- $two := mulf (include "catbird.bytes" .Values.database.embedded.size) 2 }}
{{- .Values.database.embedded.backupSize | default (printf "%dGi" (divf (addf $two (minf $two 3221225472)) 1073741824 | ceil | int64)) }}
{{- end }}

steps:
- files:
    Chart.yaml: |
      apiVersion: v2
      name: shop
      version: 1.2.3
      appVersion: "4.5"
      dependencies:
      - {name: store, version: 1.x, alias: db, condition: db.enabled, import-values: [{child: network, parent: imported}]}
      - {name: store, version: 1.x, alias: cache, tags: [extras]}
      - {name: common, version: 1.0.0}
    values.yaml: |
      global: {region: north}
      tags: {extras: false}
      db: {enabled: true, size: 2}
      removable: {a: 1, b: 2}
    config/motd.txt: "Welcome to {{ .Release.Name }}\n"
    templates/NOTES.txt: Installed.
    templates/shop.yaml: |
      {{ include "common.configmap" . }}
        motd: {{ tpl (.Files.Get "config/motd.txt") . | quote }}
        large: "{{ .Values.large }} {{ kindOf .Values.large }}"
    charts/common/Chart.yaml: "{apiVersion: v2, name: common, version: 1.0.0, type: library}"
    charts/common/templates/_helpers.tpl: |
      {{- define "common.configmap" -}}
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: {{ .Chart.Name }}}
      data:
        chart: "{{ .Chart.Version }} {{ .Chart.AppVersion }} {{ .Template.Name }} {{ .Capabilities.KubeVersion }}"
        release: {{ toJson .Release | quote }}
        region: {{ .Values.global.region }}
        values: {{ pick .Values "size" "network" "imported" "removable" | toJson | quote }}
      {{- end }}
    charts/store/Chart.yaml: "{apiVersion: v2, name: store, version: 1.1.0}"
    charts/store/values.yaml: "{size: 1, network: {port: 5432}}"
    charts/store/templates/store.yaml: '{{ include "common.configmap" . }}'
  values: {large: 12345678, db: {size: 3}}
  objects: [ConfigMap/shop, ConfigMap/db]
- values: {db: {enabled: false}, tags: {extras: true}, global: {region: south}, removable: {a: null}}
  objects: [ConfigMap/shop, ConfigMap/cache]

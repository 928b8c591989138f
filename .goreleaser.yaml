# `make release` runs GoReleaser with this file, through tools/release.sh, which sets the variables
# and prepares .tools/release-files. The same commit and Go version always produce the same files.
version: 2
project_name: catbird

# Every build is a snapshot: it needs no tag and uploads nothing.
snapshot:
  version_template: "{{ .Env.VERSION }}"

builds:
  - &build
    id: catbird-server
    binary: catbird-server
    main: ./cmd/catbird-server
    targets: [linux_amd64_v1, linux_arm64_v8.0, darwin_amd64_v1, darwin_arm64_v8.0]
    env: [CGO_ENABLED=0, GOFLAGS=, GOTOOLCHAIN=local]
    flags: [-trimpath, -buildvcs=false]
    tags: [nomsgpack, webapp] # webapp embeds clients/web/dist
    ldflags: ["-s -w -buildid= -X catbird/server/telemetry.version={{ .Version }}"]
    # GoReleaser ignores the mtime in builds_info.
    mod_timestamp: "{{ .Env.SOURCE_DATE_EPOCH }}"
  - <<: *build
    id: catbirdctl
    binary: catbirdctl
    main: ./cmd/catbirdctl

archives:
  - id: programs
    name_template: "catbird_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    wrap_in_directory: true
    builds_info: {owner: root, group: root, mode: 0755, mtime: "{{ .Env.RELEASE_TIME }}"}
    files:
      - src: .tools/release-files/documents
        dst: .
        info: &document {owner: root, group: root, mode: 0644, mtime: "{{ .Env.RELEASE_TIME }}"}
  # The same layout as that of `helm package`.
  - id: chart
    meta: true
    formats: [tgz]
    name_template: "catbird-{{ .Version }}"
    files:
      - src: .tools/release-files/documents/charts/catbird
        dst: catbird
        info: *document
  - id: web
    meta: true
    name_template: "catbird-web_{{ .Version }}"
    wrap_in_directory: true
    files:
      - src: clients/web/dist/*
        strip_parent: true
        info: *document

sboms:
  - artifacts: archive
    ids: [programs]
    documents: ["catbird_{{ .Version }}_{{ .Os }}_{{ .Arch }}.cdx.json"]
    cmd: ../.tools/sbom
    args: ["{{ .Version }}", $artifact, $document]

checksum:
  name_template: SHA256SUMS

# `make` lists the main targets, which have a ## comment. docs/testing.md has those of the other tests.

SHELL := /bin/sh
.DEFAULT_GOAL := help

VERSION ?= $(shell sh tools/version.sh)
LDFLAGS  = -s -w -X catbird/server/telemetry.version=$(VERSION)
BIN     := bin
TOOLS   := .tools
# nomsgpack leaves out a large part of gin that Catbird does not use.
BUILD    = CGO_ENABLED=0 go build -trimpath -tags=nomsgpack,$(TAGS)
# Tests must not use the settings of a service on this machine.
export CATBIRD_ENV_FILE :=

# Starts PostgreSQL and Redis for the tests, unless TEST_DATABASE_URL and TEST_REDIS_URL are set.
SERVERS  = go run $(GOTESTFLAGS) ./test/withservers --
TEST    := env GORACE=atexit_sleep_ms=0 go test -p 2 -vet=off -timeout 30m
# Every step of CI that compiles Catbird uses these flags, so that each package is compiled once.
# Disabling debug information and inlining halves the compile time. checkptr is off because Catbird
# does not use unsafe pointers.
# The race detector skips SQLite, which is translated C code, and the library that the ring calls
# under its lock. Do not skip a package that uses generics: that causes false reports.
QUICK       := -dwarf=false -d=checkptr=0
GOTESTFLAGS := -race -tags=nomsgpack "-gcflags=all=$(QUICK) -l" "-gcflags=std=$(QUICK)" \
	$(foreach p,modernc.org/sqlite/lib github.com/buraksezer/consistent,"-gcflags=$(p)=$(QUICK) -l -race=false")
# The same for the other modules, such as the linters and the chart's tests, without the race detector.
TOOLFLAGS   := "-gcflags=all=-dwarf=false -l" -gcflags=std=
PACKAGES     = $(patsubst catbird/%,./%,$(shell go list ./...))

.PHONY: help run build lint fmt bench model soak chaos smoke release fuzz cover clean tools chart image version

help:
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sort | awk -F ':.*## ' '{printf "  make %-15s %s\n", $$1, $$2}'
	@echo 'docs/testing.md has the other tests and checks.'

run: build demo ## Run a cluster in one process and show what clients notice when nodes fail
	@exec $(BIN)/demo

.PHONY: demo
demo:
	@$(BUILD) -o $(BIN)/demo ./test/demo

build: ## Build catbird-server and catbirdctl into bin/
	@test -e $(BIN)/catbird-server || echo 'Compiling Catbird. The first time, this takes a few minutes.'
	@mkdir -p $(BIN)
	$(BUILD) -ldflags '$(LDFLAGS)' -o $(BIN)/ ./cmd/...

.PHONY: build-with-app
build-with-app: web ## Build them with the chat app inside catbird-server, as in a release (needs Node)
	@$(MAKE) --no-print-directory build TAGS=webapp

# Every variable on the command line is a setting, except these of the build.
SETTINGS = $(filter-out BIN VERSION DESTDIR PATH STEP,$(foreach v,$(.VARIABLES),$(if $(findstring command line,$(origin $(v))),$(v))))
.PHONY: install
install: ## Build the server with the chat app, and install or upgrade it on this machine (SERVICE_DOMAIN=chat.example.org, and other settings)
	@env -u MAKEFLAGS -u CATBIRD_ENV_FILE $(SETTINGS:%=-u %) sh tools/install.sh '$(BIN)' \
		$(foreach v,$(sort $(SETTINGS)),'$(v)=$(subst ','\'',$(value $(v)))')

# Each test states its own tier: see test/tier and clients/typescript/tiers.js. A tier consists of steps.
# `make test STEP=NAME` runs the rule step-NAME.
STEP       :=
LONG_STEPS := lint site model chart kubernetes pods client-long web slow simulation dishonest pds week host systemd unifiedpush \
	lexicons server-long upgrade release chaos chaos-planned browsers phones runtimes bench soak
.PHONY: test test-more test-long $(addprefix step-,$(LONG_STEPS) code more-code packages more-packages client client-core client-more)

test: $(addprefix step-,$(or $(STEP),code)) ## Test the server with the race detector on SQLite, PostgreSQL and Redis, and the TypeScript client against three nodes (STEP=web: that step of docs/testing.md instead)

test-more: step-more-code step-web step-chart ## Run the slower tests: faults, hostile input, the commands, the chat app and the chart

test-long: $(LONG_STEPS:%=step-%) ## Run all tests, also those that CI skips (hours; docs/testing.md lists the steps)

step-code step-more-code step-web step-chart lint-go lint-typescript: export GOGC = 400
step-code: cc
	@$(SERVERS) $(MAKE) -sj2 step-client-core step-packages

# The Go tests measure how long a cluster takes to recover, so the client's tests do not run beside them.
step-more-code: cc
	@$(SERVERS) $(MAKE) -s step-more-packages step-client-more

step-lint step-site step-model step-soak: step-%: %

test_tier = selected=$$(go run $(GOTESTFLAGS) ./test/tier/select $(1) $(PACKAGES)) && $(TEST) $(GOTESTFLAGS) -short $$selected
step-packages: demo-race
	$(call test_tier,test)

step-more-packages: demo-race
	$(call test_tier,more)

# The TypeScript tests start their nodes with this program. It imports most packages, so the Go tests
# wait for it: go commands that run in parallel would each compile them.
.PHONY: demo-race mlscheck cc install-servers
WITH_DEMO := DEMO=$(abspath $(BIN))/demo-race GORACE=atexit_sleep_ms=0
demo-race: cc
	go build $(GOTESTFLAGS) -ldflags='-s -w' -o $(BIN)/demo-race ./test/demo

mlscheck: demo-race
	go build $(GOTESTFLAGS) -o $(BIN)/mlscheck ./test/mlscheck

# The race detector needs a C compiler. If there is none, withservers installs it.
cc:
	@command -v "$$(go env CC | cut -d' ' -f1)" >/dev/null || CGO_ENABLED=0 go run ./test/withservers -- true

# These programs start PostgreSQL and Redis with their own settings. withservers only installs what is missing.
bench bench-client step-bench soak chaos step-chaos step-chaos-planned step-pods: install-servers
install-servers:
	@CGO_ENABLED=0 go run -trimpath ./test/withservers -- true

LONG_TEST = $(SERVERS) $(TEST) $(GOTESTFLAGS) -count=1 -timeout 1h
# A package test/NAME is left to the step NAME, if there is one. The step model runs only the program.
step-server-long: cc
	$(LONG_TEST) ./test/model $(filter-out $(LONG_STEPS:%=./test/%),$(PACKAGES))

step-upgrade step-release: step-%: cc
	$(LONG_TEST) -v ./test/$*

step-chaos: cc
	$(LONG_TEST) ./test/chaos
	go run ./test/chaos --seconds=900
	go run ./test/chaos --seconds=0 --beside=81a34f25

step-chaos-planned:
	go run ./test/chaos --planned

step-lexicons:
	sh tools/apigen/test-lexicons.sh

# tools/npm.sh runs npm in clients/typescript, after installing what is missing.
NPM := sh tools/npm.sh
WEB := PACKAGE=web $(NPM)
.PHONY: client client-js web site chat pds pds-network this-release bench-client

# Build the TypeScript client.
client:
	@$(NPM) run --silent build

# The tests need no type declarations. make lint checks the types.
client-js:
	@$(NPM) exec --call 'node build.js'

web: client ## Build the chat app into clients/web/dist
	@$(WEB) run --silent build

site: ## Build the manual as a site with search into tools/site/dist, and check its links
	@PACKAGE=../tools/site $(NPM) run --silent build

chat: web demo ## Run three nodes and an encrypted web chat on 127.0.0.1
	@exec $(BIN)/demo --chat=clients/web/build/demo --port=0 --internal-port=0

# The first run installs the reference PDS into .tools/pds, or into PDS_INSTALL.
pds-network: build web
	@$(NPM) exec --call 'sh test/pds/install.sh'

pds: pds-network ## Run a PLC directory, two PDSes with an account each, a server and the chat app on loopback
	@$(NPM) run --silent pds

this-release:
	@$(MAKE) --no-print-directory release THIS_PLATFORM=1 \
		GORELEASER="$$(command -v '$(GORELEASER)' || echo "$$(sh tools/conda.sh goreleaser=2.11)/bin/goreleaser")"

# These steps run the script test:NAME of the chat app.
step-pds step-week step-browsers step-host: step-%:
	$(if $(filter pds,$*),@NEED_CHROMIUM=1 $(NPM) run --silent test:pds)
	@NEED_CHROMIUM=1 $(WEB) run --silent test:$*
step-pds step-week step-browsers: pds-network
step-week step-browsers: demo
step-host: this-release

step-web: client demo-race site
	@NEED_CHROMIUM=1 NEED_FFMPEG=1 $(WITH_DEMO) $(WEB) test

step-slow: demo-race site
	@LONG=1 $(MAKE) --no-print-directory client-js
	@LONG=1 NEED_CHROMIUM=1 $(WITH_DEMO) $(NPM) run --silent test:slow
	@NEED_CHROMIUM=1 NEED_FFMPEG=1 $(WITH_DEMO) $(WEB) run --silent test:slow

step-client: step-client-core step-client-more

step-client-core: client-js demo-race
	@$(WITH_DEMO) $(NPM) run --silent test:core

step-client-more: client-js mlscheck
	@NEED_CHROMIUM=1 $(WITH_DEMO) $(NPM) run --silent test:more

step-client-long: mlscheck
	@LONG=1 $(MAKE) --no-print-directory client-js
	@LONG=1 NEED_CHROMIUM=1 NEED_JQ=1 $(WITH_DEMO) $(NPM) run --silent test:long

step-unifiedpush: client-js demo-race
	@ntfy=$$(sh tools/ntfy.sh) && NTFY=$$ntfy $(WITH_DEMO) $(NPM) run --silent test:unifiedpush

step-phones step-runtimes: step-%: client demo-race
	@$(NPM) exec --call 'sh test/phones/install.sh $*'
	@$(WITH_DEMO) $(NPM) run --silent test:$*

step-simulation: client demo
	@$(NPM) run --silent simulate

step-dishonest: client-js
	@MANY_SEEDS=1 $(NPM) run --silent test:dishonest

# Measure the client beside release 0.7, and the chat app (FIGURES="list scan": only those).
bench-client: web demo
	@NEED_CHROMIUM=1 $(NPM) run --silent bench

# Run each benchmark for a moment, to check that it works.
step-bench: cc web demo
	$(LONG_TEST) ./test/bench
	go run ./test/bench --brief
	@BRIEF=1 NEED_CHROMIUM=1 $(NPM) run --silent bench

# The chart is outside the Go module of its tests, so test results must not be cached.
step-chart: cc
	cd charts/test && GOFLAGS='$(TOOLFLAGS)' SERVER_GOFLAGS='$(GOTESTFLAGS)' go test -vet=off -short -count=1 ./...

# TEST_KUBERNETES can name a directory with the programs of the control plane.
step-kubernetes:
	cd charts/test && GOFLAGS='$(TOOLFLAGS)' go test -count=1 -parallel 8 -timeout 20m ./install

WITH_NODE = TEST_NODE="$$($(NPM) exec --call 'node -p process.execPath')"
step-systemd: this-release
	@sh test/systemd/prepare.sh
	TEST_RELEASE_ARCHIVE="$$(echo '$(CURDIR)'/dist/catbird_*.tar.gz)" $(WITH_NODE) \
		go test -count=1 -timeout 1h -run '$(RUN)' -exec 'sh isolate.sh' ./test/systemd

step-pods: build client-js
	@sh test/pods/prepare.sh
	$(WITH_NODE) CGO_ENABLED=0 go test -trimpath -count=1 -v -timeout 90m -run 'TestPods/($(RUN))' -exec 'sh isolate.sh' ./test/pods

lint: lint-go lint-typescript ## Run golangci-lint, the TypeScript compiler, Prettier and ESLint

.PHONY: lint-go lint-typescript
lint-go: cc tools
	$(TOOLS)/golangci-lint fmt --diff $$(git ls-files '*.go')
	GOFLAGS='$(TOOLFLAGS)' LINT_GOFLAGS='$(GOTESTFLAGS)' sh tools/lint/run.sh golangci

lint-typescript: client
	@$(NPM) run --silent lint
	@$(WEB) run --silent lint
	sh tools/lint/run.sh eslint

fmt: tools ## Format the code
	$(TOOLS)/golangci-lint fmt $$(git ls-files '*.go')

bench: ## Run the benchmarks of docs/performance.md (FIGURES="send-many ring": only those; BASE=commit: compare with that commit)
	go run ./test/bench $(if $(BASE),--base=$(BASE)) $(FIGURES)

GORELEASER ?= goreleaser
.PHONY: goreleaser
goreleaser:
	@command -v '$(GORELEASER)' >/dev/null || { \
		echo "$(GORELEASER) is missing: put GoReleaser 2.11 or later on the PATH (https://goreleaser.com/install/)." >&2; \
		echo 'With micromamba, run: make release GORELEASER="$$(sh tools/conda.sh goreleaser=2.11)/bin/goreleaser"' >&2; exit 1; }

release: goreleaser web site ## Build archives for four platforms, SBOMs, the chart, the chat app and checksums into dist/ (THIS_PLATFORM=1: only one archive)
	rm -rf dist
	sh tools/release.sh '$(GORELEASER)'

smoke: ## Test a deployment through its client port (URL=https://…, with JWT_SECRET, KEYS=file or TOKEN=file; HEALTH=no: without /health)
	@test -n "$(URL)" || { echo "set URL to the client port: make smoke URL=https://…"; exit 2; }
	@mkdir -p $(BIN) && $(BUILD) -ldflags '$(LDFLAGS)' -o $(BIN)/ ./cmd/catbirdctl
	@$(BIN)/catbirdctl smoke --url "$(URL)" $(if $(KEYS),--keys "$(KEYS)") $(if $(TOKEN),--token "$(TOKEN)") \
		$(if $(filter no,$(HEALTH)),--without-health)

# Run `go run ./test/chaos --help` to list all variables.
chaos:
	go run ./test/chaos

# Run a cluster at full load and check that its resource usage does not grow (SOAK_SECONDS=600).
soak:
	go run ./test/bench soak

# Check the models in docs/model, with and without each safeguard (LONG=1: include the larger runs; RUNS='claim/*': only those).
model:
	nice -n 10 go run ./test/model $(if $(LONG),-long) $(if $(TRAIL),-trail) $(foreach run,$(RUNS),'$(run)')

# go test fuzzes one target of one package at a time.
FUZZTIME ?= 10s
# Run every fuzz target for a short while (FUZZTIME=10s each).
fuzz:
	@git grep -l '^func Fuzz' -- '*_test.go' | while read -r file; do \
		dir="./$$(dirname "$$file")"; \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$$file"); do \
			echo "$$dir $$target"; \
			go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) "$$dir" || exit 1; \
		done; \
	done

# Measure the test coverage of all packages.
cover:
	$(SERVERS) $(TEST) -coverpkg=./... -coverprofile=coverage.out ./...
	@go tool cover -func=coverage.out | tail -n 1

.PHONY: api
api: ## Generate the lexicons, docs/openapi.yaml, the tables in docs/api.md and the TypeScript types from the router's endpoints
	go run ./tools/apigen

chart: ## Generate the plain manifests and the chart's table of values from charts/catbird
	cd charts/test && go run ./cmd/generate

IMAGE     ?= catbird
PLATFORMS ?=
image: ## Build the container image IMAGE:VERSION (PUSH=1: also push it; PLATFORMS=linux/amd64,linux/arm64 PUSH=1: for several platforms)
	docker $(if $(PLATFORMS),buildx build --platform $(PLATFORMS) $(if $(PUSH),--push),build) \
		--build-arg VERSION=$(VERSION) --build-arg REVISION=$$(git rev-parse HEAD 2>/dev/null) -t $(IMAGE):$(VERSION) .
	$(if $(PUSH),$(if $(PLATFORMS),,docker push $(IMAGE):$(VERSION)))

.PHONY: trial
trial: ## Build the image, load it into your kind, minikube or k3d, and install three nodes with PostgreSQL and Redis
	@sh tools/trial.sh

version:
	@echo $(VERSION)

clean: ## Remove build artifacts
	rm -rf $(BIN) $(TOOLS) dist coverage.out tools/lint/node_modules tools/site/dist tools/site/node_modules $(foreach p,typescript web,$(addprefix clients/$(p)/,build dist node_modules))

# The linter has a separate module, so that the service does not depend on it.
tools:
	go -C tools/lint build $(TOOLFLAGS) -ldflags='-s -w' -o $(CURDIR)/$(TOOLS)/ tool

# The commands of development. They need Go, make and git, and `make proto` also needs protoc.
# Go fetches everything else in the versions of go.mod and tools/go.mod.

SHELL       := /bin/bash -o pipefail
VERSION     ?= $(shell cat VERSION)
LDFLAGS     := -s -w -X main.version=$(VERSION)
# The program, the tests, the packages and CI share these settings, so that Go compiles each package once.
# docs/design/development.md explains the flags.
export CGO_ENABLED := 0
export GOFLAGS     := $(shell cat tools/goflags)
PROGRAM     ?= bin/gatesync
TOOLS       := $(CURDIR)/.tools
# The name depends on the pinned versions, not on the age of a file, so that a fresh clone can reuse the tools.
TOOLS_STAMP := $(TOOLS)/stamp-$(firstword $(shell cat tools/go.mod tools/go.sum | cksum))
# golangci-lint is installed by its own go.mod, so that its many dependencies stay out of tools/go.mod.
GOLANGCI_VERSION := v2.16.0
GOLANGCI    := $(TOOLS)/golangci-lint-$(GOLANGCI_VERSION)
ACTIONLINT_VERSION := v1.7.12
ACTIONLINT  := $(TOOLS)/actionlint-$(ACTIONLINT_VERSION)
# These two take longer to compile than to run, and golangci-lint has a hundred linters that we do not use.
# So their calls are not inlined. The type checker and the other libraries that do the work are optimised.
QUICKLY     := -gcflags='github.com/...=-l -dwarf=false' -ldflags='-s -w'
# How many tests with real processes run at once. They mostly wait, so this number keeps two cores busy.
# tools/runtests describes the other variables of the tests.
export WAITING ?= 4

.PHONY: build packages image image-nginx demo docs screenshots proto tools actionlint-from-conda clean bench bench-release bench-smoke bench-nfs bench-apim
.PHONY: test test-all test-core test-rest test-unit test-integration test-nfs test-gateways test-guides test-apim test-integrator test-kubernetes cover
.PHONY: replay twin fuzz soak soak-steps soak-sim soak-virtual soak-stories soak-properties soak-fuzz soak-churn soak-procs soak-tree
.PHONY: check update tidy fmt vet staticcheck golangci lint test-names actionlint proto-check vuln reproducible

build: ## one static binary: bin/gatesync
	go build -ldflags '$(LDFLAGS)' -o $(PROGRAM) ./cmd/gatesync

packages: ## .deb, .rpm, SBOM and checksums for this machine, in bin/packages; ARCHS='amd64 arm64' for more
	@VERSION='$(VERSION)' dist/packages/build

# The container engine that runs here.
ENGINE      ?= $(or $(shell docker info >/dev/null 2>&1 && echo docker),podman)
image: build ## a container image, with docker or podman
	sh dist/container/image-root.sh bin
	$(ENGINE) build -t gatesync -t gatesync:$$(cat VERSION) -f dist/container/Dockerfile bin

image-nginx: build ## nginx with gatesync, for the examples of Compose and Kubernetes; NGINX=image chooses the nginx
	$(ENGINE) build -t gatesync-nginx:$$(cat VERSION) $(if $(NGINX),--build-arg NGINX=$(NGINX)) -f dist/container/Dockerfile.nginx bin

demo: build ## three nodes on this machine with real files
	bin/gatesync demo

test: ## the small tests, for an ordinary user with Go alone: units, simulations, and the main scenarios with real daemons
	@tools/runtests small -- $(TESTFLAGS)

test-core: ## the medium tests: all simulations, more scenarios, one upgrade, one NFS guest
	@tools/runtests medium -- $(TESTFLAGS)

test-rest: ## the large tests; PARTS='race nfs' chooses
	@tools/runtests large $(PARTS) -- $(TESTFLAGS)

test-all: test-core test-rest ## all that `make test` leaves out

SCENARIOS   ?= ^TestTree|Standby|Move|Deploy|Hold|Rules|Rollout|Publish
COORDINATING = $(shell . tools/testsets.sh; coordinating_packages | xargs go list)
UNITS       ?= $(COORDINATING) ./node ./cmd/gatesync/cli
cover: ## statement coverage of the packages that coordinate; SCENARIOS=regexp and UNITS=packages choose the tests
	@tools/cover '$(COORDINATING)' '$(UNITS)' '$(value SCENARIOS)' -parallel $(WAITING) $(TESTFLAGS)

docs: ## writes the generated parts of the manual
	GATESYNC_WRITE_DOCS=1 go test -vet=off -count=1 -p 1 -run '^TestManual' $$(git grep -l '^func TestManual' -- '*.go' | sed 's,^,./,; s,/[^/]*$$,,' | sort -u)

screenshots: ## the status page in all sizes and colours in bin/screenshots, and the README's from a running cluster; as root, with chromium
	mkdir -p bin/screenshots
	GATESYNC_SCREENSHOTS=$(CURDIR)/bin/screenshots go test -count=1 -run 'InABrowser|^TestReadme$$' ./internal/web/page ./integration ./integration/guides
	cp bin/screenshots/status-page.png docs/status-page.png

test-unit: ## the tests without other processes, under the race detector
	@tools/runtests unit -- $(TESTFLAGS)

test-integration: ## real processes alone; TESTFLAGS='-run X', GATESYNC_LONG=1 for the full lengths
	go test -v -count=1 -timeout 60m -parallel $(WAITING) $(TESTFLAGS) ./integration

test-nfs: ## real NFS mounts, in a guest kernel, alone; TESTFLAGS='-run X'
	GATESYNC_NFS_MUST=1 go test -v -count=1 -timeout 30m $(TESTFLAGS) ./integration/nfs

test-gateways: ## real gateways beside real nodes; they must be installed, and the error says how
	go test -v -count=1 -timeout 30m $(TESTFLAGS) ./integration/gateways

test-guides: ## the commands of the guides, on hosts with a booted systemd; as root, and the error says what to install
	go test -v -count=1 -timeout 60m $(TESTFLAGS) ./integration/guides

test-apim: ## the WSO2 guide and refused changes on a real API Manager; as root, with APIM=its directory and its JAVA_HOME
	$(if $(APIM),,$(error name an unpacked API Manager: make test-apim APIM=DIR))
	GATESYNC_APIM="$$(realpath '$(APIM)')" go test -v -vet=off -count=1 -timeout 90m -parallel 1 -run RealAPIManager $(TESTFLAGS) ./integration/guides

test-integrator: ## the guide and harmful releases on a real Micro Integrator; as root, with MI=its directory and its JAVA_HOME
	$(if $(MI),,$(error name an unpacked Micro Integrator: make test-integrator MI=DIR))
	GATESYNC_MI="$$(realpath '$(MI)')" go test -v -vet=off -count=1 -timeout 90m -run RealMicroIntegrator $(TESTFLAGS) ./integration/guides

test-kubernetes: ## the files for Kubernetes and Compose, against a real API server; the error says what to install
	tools/kubecheck

replay: ## a seed of the virtual cluster, always the same way; SEED=number or SCRIPT=file, and more in integration/virtual/README.md
	@tools/runreplay

twin: ## each story with gatesync and on one shared directory, in PHASES=30 phases; writes the table of integration/twin/README.md
	GATESYNC_WRITE_DOCS=1 GOGC=400 go test -vet=off -count=1 -timeout 0 ./integration/twin -run '^TestStories$$' \
	  -phases $(or $(PHASES),30) -table
	GATESYNC_WRITE_DOCS=1 go test -vet=off -count=1 ./integration/twin -run '^TestManual'

FUZZTIME    ?= 10s
fuzz: ## all fuzz targets, FUZZTIME=10s each; FUZZ=regexp chooses
	@tools/fuzz $(FUZZTIME) '$(FUZZ)' $(TESTFLAGS)

soak: ## the long forms of the tests that search, GATESYNC_SOAK=<duration> (an hour) of real processes; ends with the result of each
	@tools/soak '$(MAKE)' soak-steps soak-sim soak-virtual soak-stories soak-properties soak-fuzz soak-churn soak-procs soak-tree

soak-steps: ## a power cut and a failure at every step of a change, the power cuts also under FUSE; as root
	GATESYNC_LONG=1 go test -count=1 -timeout 0 -run 'PowerCut|StepFails' $(TESTFLAGS) ./syncer ./blob ./raftstore
	GATESYNC_LONG=1 GATESYNC_POWERCUT=fuse go test -count=1 -timeout 0 -run PowerCut $(TESTFLAGS) ./syncer ./blob ./raftstore

soak-properties: ## the small tests, with a new seed and thirty times the cases for each property
	RAPID_SEED=0 RAPID_CHECKS=3000 $(MAKE) test TESTFLAGS='-count=1 -timeout 0'

soak-fuzz: ## all fuzz targets, a minute each, and a million bad messages
	GATESYNC_SOAK=1m go test -count=1 -run 'Hostile' ./node
	$(MAKE) fuzz FUZZTIME=1m

soak-sim: ## simulated clusters; SEEDS=number, FROM=first seed
	go test -count=1 -timeout 0 ./integration/sim -run Simulated -from $(or $(FROM),1) -seeds $(or $(SEEDS),10000) -most 10

soak-virtual: ## real daemons on virtual time; SEEDS=number, FROM=first seed
	go -C tools build -o $(CURDIR)/bin/replay ./replay
	GOGC=400 bin/replay -or-ordinary test -v -vet=off -count=1 -timeout 0 -parallel $$(nproc) ./integration/virtual -run Seeds \
	  -from $(or $(FROM),1) -seeds $(or $(SEEDS),500) -report $(TESTFLAGS)

soak-stories: ## the totals of random stories, beside a shared directory and the last release; SEEDS=number, FROM=first seed, ONLY=integrator or manager
	GOGC=400 go test -v -vet=off -count=1 -timeout 0 ./integration/twin -run '^TestTotals$$' -totals \
	  -from $(or $(FROM),8851001) -seeds $(or $(SEEDS),400) -only '$(ONLY)' $(TESTFLAGS)

soak-churn: ## 100 replacements of machines under constant writes
	GATESYNC_LONG=1 go test -v -count=1 -timeout 0 -run 'Unattended_Churn$$' $(TESTFLAGS) ./integration

soak-procs: ## real processes with random kills, partitions and disk failures; the last two need root
	GATESYNC_SOAK=$${GATESYNC_SOAK:-1h} go test -v -count=1 -timeout 0 -run 'Soak$$' $(TESTFLAGS) ./integration

soak-tree: ## all operations on a tree at random, with kills and lost mounts; GATESYNC_SOAK=<duration> (20 minutes)
	GATESYNC_SOAK=$${GATESYNC_SOAK:-20m} go test -v -count=1 -timeout 0 -run '^TestTreeDriver$$' $(TESTFLAGS) ./integration

# The results are in bin/bench.md, the samples in bin/bench.json. GATESYNC_BENCH_BASE=file also measures
# an older program. BENCHFLAGS='-scenarios "^(S|L)$$" -rounds 1 -add' measures a part, `-help` lists all.
bench: build ## gatesync beside rsync, unison, Syncthing, lsyncd and etcd; some hours, 20 GB of disk
	go run ./integration/bench $(BENCHFLAGS)
	$(if $(APIM),$(MAKE) bench-apim)

bench-apim: ## how soon two real API Managers serve a change, beside a shared directory; as test-apim, and part of `make bench APIM=DIR`
	$(MAKE) test-apim TESTFLAGS='-run PaceOfAPIManager'

bench-release: build ## the figures of the manual and its tables; as root on a quiet machine, within a quarter of an hour on two cores
	go run ./integration/bench -release -out integration/bench/release.json $(BENCHFLAGS)
	GATESYNC_WRITE_DOCS=1 go test -vet=off -count=1 -run '^TestManual' ./integration/bench

bench-smoke: build ## the same with small trees in two minutes, compared with the ratios that were last recorded
	go run ./integration/bench -scale 0.05 -scenarios '^(S|E|W|B|writes|ordered)$$' -programs '^(rsync|rsync -z|lsyncd|etcd|gatesync|push)$$' \
	  -out bin/bench-smoke.json -last integration/bench/last.json $(BENCHFLAGS)

bench-nfs: ## the figures of a shared mount, in a guest kernel; GATESYNC_LONG=1 for 20,000 files
	GATESYNC_NFS_MUST=1 go test -v -count=1 -timeout 30m -run '^$$' -bench . $(TESTFLAGS) ./integration/nfs

check: VULN_DATABASE = optional
check: tidy fmt vet staticcheck golangci lint test-names actionlint proto-check reproducible vuln ## all checks of the source

update: ## updates all libraries, except those that tools/pins names
	tools/pins update

tidy:
	tools/pins check
	go mod tidy -diff
	go -C tools mod tidy -diff

fmt:
	@files=$$(git ls-files -co --exclude-standard '*.go' | xargs -r gofmt -s -l); \
	if [ -n "$$files" ]; then echo "gofmt -s -w these files:"; echo "$$files"; exit 1; fi

vet:
	go vet ./...
	go vet -tags gatesync_nextformat ./raftstore/...
	go vet -tags replay ./internal/testbed/vhost
	go -C tools vet ./...

staticcheck: tools
	$(TOOLS)/staticcheck ./...
	$(TOOLS)/staticcheck -tags gatesync_nextformat ./raftstore/...
	$(TOOLS)/staticcheck -tags replay ./internal/testbed/vhost
	cd tools && $(TOOLS)/staticcheck ./...

# Without a limit, git still finds the moved files, whose old lines would otherwise count as new.
golangci: export GIT_CONFIG_COUNT := 1
golangci: export GIT_CONFIG_KEY_0 := diff.renameLimit
golangci: export GIT_CONFIG_VALUE_0 := 0
golangci: $(GOLANGCI) ## dropped errors, error wrapping and long lines, in the code that is newer than the baseline in .golangci.yml
	$(GOLANGCI) run ./...
	$(GOLANGCI) run --build-tags gatesync_nextformat ./raftstore/...
	$(GOLANGCI) run --build-tags replay ./internal/testbed/vhost
	cd tools && $(GOLANGCI) run ./...

lint: ## the house rules: layers, doc.go, length of files
	go -C tools run ./lint $(CURDIR)

test-names: ## each test has a known size, and each pattern of tests matches one
	@tools/testnames

actionlint: $(ACTIONLINT) ## the GitHub workflows, and their scripts if shellcheck is installed
	$(ACTIONLINT) .github/workflows/*.yml

proto: tools ## generate the protobuf code anew
	tools/protogen $(TOOLS)

proto-check: tools
	@tools/protogen $(TOOLS) --check

reproducible: build
	@tools/reproducible $(PROGRAM)

vuln: tools ## known vulnerabilities; unlike `make check`, it fails offline
	@tools/vulncheck $(TOOLS) $(VULN_DATABASE)

# No check needs nfpm, which `make packages` builds for itself.
tools: $(TOOLS_STAMP)
$(TOOLS_STAMP):
	@rm -f $(TOOLS)/stamp*
	@echo "building the tools of the checks, which takes some minutes the first time"
	GOBIN=$(TOOLS) go -C tools install $$(go -C tools list tool | grep -v /nfpm$$)
	@touch $@

$(GOLANGCI):
	GOBIN=$(TOOLS) go install $(QUICKLY) github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
	mv $(TOOLS)/golangci-lint $@

$(ACTIONLINT):
	GOBIN=$(TOOLS) go install $(QUICKLY) github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT_VERSION)
	mv $(TOOLS)/actionlint $@

# golangci-lint must be built with the Go whose code it reads, which conda-forge's is not.
actionlint-from-conda: ## takes that program from conda-forge, which saves compiling it; needs micromamba
ifeq ($(wildcard $(ACTIONLINT)),)
	micromamba create -q -y -p $(TOOLS)/conda -c conda-forge actionlint=$(ACTIONLINT_VERSION:v%=%)
	cp $(TOOLS)/conda/bin/actionlint $(ACTIONLINT)
	rm -rf $(TOOLS)/conda
endif

clean:
	rm -rf bin $(TOOLS)

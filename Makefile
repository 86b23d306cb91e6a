# Two commands matter: make notebook and make test.

unexport DIR # make would expand it
BUILD := $(CURDIR)/.build
USER_JUPYTER_DATA_DIR := $(value JUPYTER_DATA_DIR)
USER_GOWORK := $(value GOWORK)
export JUPYTER_PATH := $(BUILD)/jupyter
export JUPYTER_DATA_DIR := $(BUILD)/jupyter/data
export JUPYTER_CONFIG_DIR := $(BUILD)/jupyter/config
export JUPYTER_RUNTIME_DIR := $(BUILD)/jupyter/runtime
# Prefer the Go and the python3 in .build, which tools/need puts there if the system's are missing or too old.
export PATH := $(BUILD)/go/bin:$(BUILD)/python/bin:$(PATH)
unexport GOROOT
ifeq ($(shell tools/foreign-workspace 2> /dev/null && echo yes),yes)
export GOWORK := off
endif
# Make 3.81, which macOS ships, does not use that PATH for the commands it runs without a shell.
GO := env go
PYTHON3 := env python3
# Keep IPython and npm out of the home directory.
export IPYTHONDIR := $(BUILD)/jupyter/ipython
export npm_config_cache := $(BUILD)/npm

# For example: make notebook JUPYTER_FLAGS="--no-browser --port 9999"
JUPYTER_FLAGS ?=

# The project's packages. Unlike ./..., this leaves out a user's own programs and notebook tests.
ALL = ./docs/... ./engine/... ./internal/... ./tutorials/...
# The packages for make check, for example: make check PKG=./engine/replica
PKG ?= ./engine/...
# The lessons of the core course, whose notebooks make test executes.
COURSE = $(notdir $(wildcard tutorials/0[0-9]-* tutorials/1[01]-*))
# The Python source that mypy checks.
PYTHON_SOURCE = engine/sdk/python/src $(filter-out %_test.py,$(wildcard notebooks/kernel/*.py notebooks/kernel/folder-config/*.py)) tools/hatch_build.py tools/logbook_lessons engine/examples/run.py
# The platforms for make packages, for example: make packages SYSTEMS=linux/amd64; empty is all
SYSTEMS ?=
# How many packages are tested at a time: more than there are cores, since many tests wait for timers and disks.
PACKAGES ?= $(shell echo $$(($$(getconf _NPROCESSORS_ONLN) + 2)))
# The time limit for a package's tests. It allows for macOS, where an fsync can take 20 ms.
TIMEOUT ?= 30m
# The compiler, vet and the linker are faster without garbage collection. The flag reaches neither the tests nor the
# keys of the build cache.
TOOLEXEC = -toolexec 'env GOGC=off GOMEMLIMIT=1GiB'
# Tests allocate much and keep little, so they are faster with a larger heap. These are environment variables because
# -exec would disable the test cache. They override the GC tuning of logbook serve, which make test-race still runs.
TEST_GC = GOGC=800 GOMEMLIMIT=1GiB
# How many seeds make simulate runs for each row of the guarantee table.
SEEDS ?= 2000
# How long make chaos runs each cluster.
CHAOS ?= 10m

.DEFAULT_GOAL := help
.PHONY: help notebook rerun phase start learn cells step exercise broker lessons reset test test-all test-race test-exhaustive test-portable test-stalls test-kernel test-jupyterlab test-newest playground test-playground test-webkit test-firefox lint-js js-tools
.PHONY: kernel need-go check vet-darwin cross packages book kafka lint pins pin-go need-gcc tools install-kernel linter weave unweave
.PHONY: bench compare crash mutants simulate swarm chaos upgrade judges fuzz module clean clean-tests

# The groups of make help. Every other target is for contributors.
FOR_LEARNERS = notebook learn cells step lessons start reset broker exercise rerun test phase playground install-kernel clean help
FOR_RELEASES = packages book bench upgrade chaos crash simulate swarm judges pins pin-go module
help: ## list the targets
	@awk -F ':.*## ' -v learners='$(FOR_LEARNERS)' -v releases='$(FOR_RELEASES)' ' \
		function list(title, names,  n, name, i) { \
			print title; n = split(names, name, " "); \
			for (i = 1; i <= n; i++) printf "  make %-16s %s\n", name[i], text[name[i]] } \
		/^[a-z-]+:.*## / { text[$$1] = $$2; if (!index(" " learners " " releases " ", " " $$1 " ")) others = others " " $$1 } \
		END { list("For learners:", learners); list("\nFor contributors:", others); list("\nFor releases:", releases) }' $(MAKEFILE_LIST)

# DIR reaches notebooks/kernel/folder.py under another name, so that neither make nor a shell interprets it. A DIR that
# is only in the environment is meant for another program.
ifeq ($(origin DIR),command line)
notebook rerun: export NOTEBOOK_PATH := $(value DIR)
notebook rerun: export NOTEBOOK_CALLER := $(value PWD)
notebook rerun: export GOWORK := $(USER_GOWORK)
endif

notebook: ## install what is missing and open the lessons in Jupyter, or with DIR=PATH your own folder
	@tools/need python3
	@$(PYTHON3) notebooks/kernel/lab.py $(JUPYTER_FLAGS)

rerun: ## run the notebooks of DIR=PATH, save their outputs and regenerate their tests
	@tools/need python3
	@$(PYTHON3) notebooks/kernel/rerun.py

# The lesson for make learn, cells, step, reset, weave and unweave, for example: make step N=04
N ?=
LESSONS = "$(BUILD)/bin/lessons"
BUILD_LESSONS = tools/need go && $(GO) build -o $(LESSONS) ./tutorials/track/cmd/lessons

start: ## create mine/, with your copies of the notebooks and exercises, and the starter code
	@echo "building the lessons command (up to a minute, the first time)"
	@$(BUILD_LESSONS)
	@$(LESSONS) start

# The first run downloads the graders' modules while it compiles. If that fails, grading tries again and says why.
learn: need-go ## do the exercises in your editor, graded on each save; N=04 chooses one
	@test -x $(LESSONS) || { echo "building the lessons command (up to a minute, the first time)"; \
		$(GO) list -deps ./tutorials/grade > /dev/null 2>&1 & }
	@$(BUILD_LESSONS)
	@$(LESSONS) learn $(N)

cells: ## run a lesson in mine/lessons without Jupyter, for example: make cells N=04 CELL=3
	@test -n "$(N)" || { echo "which lesson? for example: make cells N=04 CELL=3"; exit 2; }
	@test -x "$(BUILD)/bin/weave" || echo "building the tools that run cells (up to a minute, the first time)"
	@$(BUILD_LESSONS)
	@$(LESSONS) cells $(N) $(CELL)

# Failing checks (status 1) are a result, so make fails only if the grader cannot run.
step: ## grade the build step (Build it) of lesson N, for example: make step N=04
	@test -n "$(N)" || { echo "which lesson's build step? for example: make step N=04 (for the exercises, run make learn)"; exit 2; }
	@$(BUILD_LESSONS)
	@$(LESSONS) judge $(N) || test $$? -eq 1

exercise: step ## the earlier name of make step; the exercises are in make learn

# Not ?=, since a PORT in the environment is meant for another program.
PORT = 9092
broker: ## serve your own broker, from mine/, on port 9092 or PORT
	@$(BUILD_LESSONS)
	@$(LESSONS) serve "$(PORT)"

lessons: ## show your progress in the exercises and the build steps
	@$(BUILD_LESSONS)
	@$(LESSONS)

phase: ## test one phase of the course itself, not your answers, for example: make phase N=4, or N=oncall
	@$(BUILD_LESSONS)
	@$(LESSONS) phase "$(N)"

reset: ## restore lesson N and back up your version, for example: make reset N=05
	@test -n "$(N)" || { echo "which lesson? for example: make reset N=05"; exit 2; }
	@$(BUILD_LESSONS)
	@$(LESSONS) reset $(N)

# The first command compiles every package. Otherwise the tests that run the go command would compile the same packages
# as go test, at the same time. go vet, which would analyze every dependency too, runs in make lint and vet-darwin.
test: kernel ## run the Go tests, then the notebooks of the core course in the kernel, as far as an edit can affect them
	$(GO) list $(TOOLEXEC) -export $(ALL) > /dev/null
	$(TEST_GC) $(GO) test $(TOOLEXEC) -vet=off -timeout $(TIMEOUT) -p $(PACKAGES) $(ALL)
	$(GO) run ./tutorials/weave -test $(COURSE)
	@$(MAKE) --silent .build/passed/kernel

# Like the Go tests and the notebooks, the kernel's quick tests run only if their inputs have changed. The stamp has the
# time at which they began.
.build/passed/kernel: .build/bin/logbook-kernel .build/venv/.stamp $(wildcard notebooks/kernel/bin/*) $(filter-out %/__pycache__,$(wildcard notebooks/kernel/*))
	mkdir -p $(@D) && touch $@.new
	cd notebooks/kernel && "$(BUILD)/venv/bin/python" -m unittest gonb_test.QuickTest
	mv $@.new $@

clean-tests: need-go ## forget which tests have passed, so that all of them run again
	$(GO) clean -testcache
	rm -rf -- "$(BUILD)/passed"

test-all: lint test-race test-exhaustive test-kernel ## lint, the race detector, exhaustive and packaging tests, all notebooks

# These tests spend minutes of a race run in simulations that have one goroutine. Those of engine/sim stand for them.
SEQUENTIAL = engine/internal/teaching/playground|engine/lab/stage|tutorials/17-chaos-lab|tutorials/trial

# By default the race detector makes each process sleep for a second before it exits.
test-race: need-gcc ## go test under the race detector
	GORACE=atexit_sleep_ms=0 go test $(TOOLEXEC) -race -vet=off -timeout $(TIMEOUT) -p $(PACKAGES) $$(go list $(ALL) | grep -Ev '/($(SEQUENTIAL))$$')

# The flags are those of make test, so a package that the tag does not change takes its result from the test cache.
test-exhaustive: need-go ## go test with the long enumerations, simulations and packaging tests
	$(TEST_GC) $(GO) test $(TOOLEXEC) -tags exhaustive -vet=off -timeout $(TIMEOUT) -p $(PACKAGES) $(ALL)

test-portable: need-go ## test the storage packages with their code for systems other than Linux
	tools/portable -vet=off -timeout $(TIMEOUT) -p $(PACKAGES) ./engine/vfs ./engine/commitlog/... ./engine/internal/storage/disk ./engine/topic/... ./engine/node

# For example: make test-stalls PKG=./engine/server PAUSE="-for 3s -within 500ms"
PAUSE ?=
test-stalls: PKG = $(ALL)
test-stalls: need-go ## go test on PKG, while each test process is paused at random for 0.6 s (Linux)
	$(GO) build -o "$(BUILD)/bin/pause" ./engine/internal/devtools/pause
	$(GO) test -count=1 -timeout $(TIMEOUT) -p $(PACKAGES) -exec "'$(BUILD)/bin/pause' $(PAUSE)" $(PKG)

test-kernel: tools ## every notebook against its stored outputs, also in stock GoNB and with its solution, and the kernel's own tests
	$(GO) run ./tutorials/weave -check -run
	$(GO) run ./tutorials/weave -check -run -stock
	$(GO) run ./tutorials/weave -paste
	"$(BUILD)/venv/bin/python" -m unittest discover -s notebooks/kernel -p '*_test.py'
	"$(BUILD)/venv/bin/python" -m unittest discover -s tools -p '*_test.py'

test-jupyterlab: tools js-tools ## test the kernel's extension in JupyterLab, in Chromium
	@test -n "$(CHROMIUM)" || { echo "Chromium was not found; install it, or run: make test-jupyterlab CHROMIUM=/path/to/chrome"; exit 1; }
	CHROMIUM="$(CHROMIUM)" NODE_PATH="$(BUILD)/js/node_modules" node notebooks/kernel/extension_test.cjs

test-newest: need-go ## make test and test-kernel with the newest release of Go
	version=$$(go list -m -f '{{.Version}}' go@latest) && export GOTOOLCHAIN="go$$version" && \
		go version && $(MAKE) test test-kernel

playground: need-go ## build playground.html: the brokers in a browser, as one file that works offline
	$(GO) run ./engine/internal/teaching/playground/build -o playground.html

# Chrome comes first, because Ubuntu denies a sandbox to the Chromium on GitHub's runners.
CHROMIUM ?= $(shell command -v google-chrome || command -v chromium || command -v chromium-browser)
test-playground: playground js-tools ## test the playground in Chromium, compare its traces with native ones, run its exported tests
	@test -n "$(CHROMIUM)" || { echo "Chromium was not found; install it, or run: make test-playground CHROMIUM=/path/to/chrome"; exit 1; }
	CHROMIUM="$(CHROMIUM)" NODE_PATH="$(BUILD)/js/node_modules" LOGBOOK_PLAYGROUND="$(CURDIR)/playground.html" \
		go test -count=1 -v -run TestBrowser ./engine/internal/teaching/playground

test-webkit: playground ## take the playground's tour from its file in WebKit, Safari's engine (Linux)
	@tools/need xvfb-run WebKitWebDriver
	LOGBOOK_PLAYGROUND="$(CURDIR)/playground.html" xvfb-run -a go test -count=1 -v -run TestWebKit ./engine/internal/teaching/playground

test-firefox: playground ## take the playground's tour, open a shared link, and search, download and tail in the web UI, in Firefox
	@browser=$$(command -v firefox-esr || command -v firefox) || { echo "Firefox was not found; install it (Debian: apt-get install firefox-esr)"; exit 1; }; \
	FIREFOX="$$browser" LOGBOOK_PLAYGROUND="$(CURDIR)/playground.html" \
		go test -count=1 -p 1 -tags exhaustive -v -run 'TestFirefox|(Search|Download|Tail).*InABrowser' ./engine/internal/teaching/playground ./engine/web

js-tools:
	@command -v npm > /dev/null || { echo "npm was not found; install Node.js 26 or later"; exit 1; }
	@cmp -s tools/js/package-lock.json "$(BUILD)/js/installed.json" || { \
		mkdir -p "$(BUILD)/js" && cp tools/js/package*.json "$(BUILD)/js" && cd "$(BUILD)/js" && \
		npm ci --ignore-scripts --no-audit --no-fund && cp package-lock.json installed.json; }

lint-js: js-tools ## type-check and lint the JavaScript (needs Node.js 26)
	"$(BUILD)/js/node_modules/.bin/tsc" -p tools/js
	"$(BUILD)/js/node_modules/.bin/biome" check --error-on-warnings --config-path tools/js $$(tools/sources js)

check: need-gcc ## gofmt, vet and the race detector on PKG, without Jupyter
	@test -z "$$(gofmt -l engine internal tutorials)" || { gofmt -l engine internal tutorials; echo "run: gofmt -w engine internal tutorials"; exit 1; }
	$(GO) vet $(PKG)
	$(GO) test -race $(PKG)

# actionlint is not in tools/go.mod, because it and golangci-lint need different versions of a YAML library.
ACTIONLINT_VERSION = v1.7.12
ACTIONLINT = "$(BUILD)/actionlint-$(ACTIONLINT_VERSION)/actionlint"
lint: linter kernel ## golangci-lint, ruff, mypy --strict, shellcheck and actionlint
	@tools/need git shellcheck
	shellcheck $$(tools/sources sh)
	$(ACTIONLINT)
	"$(BUILD)/bin/golangci-lint" run --build-tags exhaustive $(ALL)
	for m in $$(git ls-files 'engine/*/go.mod' ':!*/testdata/*'); do (cd "$${m%/*}" && "$(BUILD)/bin/golangci-lint" run ./...) || exit 1; done
	cd "$(BUILD)/gonb" && GOWORK=off "$(BUILD)/bin/golangci-lint" run --config "$(CURDIR)/.golangci.yml" ./internal/...
	"$(BUILD)/mypy/bin/python" -m ruff check --no-cache .
	"$(BUILD)/mypy/bin/python" -m mypy --strict --cache-dir "$(BUILD)/mypy/cache" $(PYTHON_SOURCE)

vet-darwin: need-go ## go vet for macOS, which also type-checks the tests and lessons
	GOOS=darwin GOARCH=arm64 go vet $(TOOLEXEC) $(ALL)

cross: vet-darwin ## check that the engine compiles for Linux, macOS and Windows
	@for t in linux/amd64 linux/arm64 darwin/arm64 windows/amd64; do echo "$$t"; GOOS=$${t%/*} GOARCH=$${t#*/} go build $(TOOLEXEC) ./engine/... || exit 1; done

VERSION = $(shell sed -n 's/^const Version = "\(.*\)"/\1/p' engine/internal/release/release.go)
TAG = $(shell git describe --tags --exact-match --match 'v[0-9]*' 2> /dev/null)
packages: ## build release archives, Debian packages and Python wheels in .build/packages
	@test -z "$(TAG)" || test "$(TAG)" = "v$(VERSION)" || { \
		echo "the tag is $(TAG), but the source says $(VERSION); set the version as in docs/contributing.md, and tag again"; exit 1; }
	@tools/need go python
	@"$(BUILD)/pip/bin/python" -m pip --version > /dev/null 2>&1 || python3 -m venv --clear "$(BUILD)/pip"
	@for p in . engine/sdk/python; do "$(BUILD)/pip/bin/python" -m pip wheel --quiet --no-deps --no-cache-dir --wheel-dir "$(BUILD)/packages" "./$$p" || exit 1; done
	@$(GO) run ./engine/deploy/packages --out "$(BUILD)/packages" $(SYSTEMS)

need-go:
	@tools/need go

kernel:
	@tools/need python3
	@$(PYTHON3) notebooks/kernel/install.py --headless

need-gcc:
	@tools/need go gcc

tools: ## build the kernel and install Jupyter into .build
	@tools/need python3
	@$(PYTHON3) notebooks/kernel/install.py

install-kernel: export JUPYTER_DATA_DIR := $(USER_JUPYTER_DATA_DIR)
install-kernel: ## register the kernel for your user, for VS Code and your own Jupyter
	@tools/need python3
	@$(PYTHON3) notebooks/kernel/install.py --user

linter:
	@tools/need go python3
	@test "$(BUILD)/bin/golangci-lint" -nt tools/go.mod || { \
		echo "building the linter (a minute, once)"; \
		cd tools && GOBIN="$(BUILD)/bin" go install tool && touch "$(BUILD)/bin/golangci-lint"; }
	@test -x $(ACTIONLINT) || GOBIN="$(BUILD)/actionlint-$(ACTIONLINT_VERSION)" go install github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT_VERSION)
	@tools/venv "$(BUILD)/mypy" tools/requirements.txt --quiet

# Jupyter does not need rfc3987-syntax, which adds a second to every start. The second step checks that Jupyter
# installs without a compiler.
pins: pin-go ## pin the Python dependencies and the Go toolchain, with hashes (needs uv)
	@for d in notebooks tutorials/book tools; do \
		uv pip compile --quiet --universal --python-version 3.15 --generate-hashes --no-header --no-annotate --no-emit-package rfc3987-syntax -o $$d/requirements.txt $$d/requirements.in || exit 1; \
	done
	@for p in x86_64-apple-darwin aarch64-apple-darwin x86_64-manylinux_2_28 aarch64-manylinux_2_28; do \
		uv pip compile --quiet --no-deps --only-binary :all: --python-version 3.15 --python-platform $$p notebooks/requirements.txt > /dev/null || exit 1; \
	done

pin-go: need-go ## pin the newest patch of the Go release in go.mod, with hashes
	$(GO) get toolchain@patch
	@sums=$$(for p in darwin-amd64 darwin-arm64 linux-amd64 linux-arm64; do \
		version=v0.0.1-$$(sed -n 's/^toolchain //p' go.mod).$$p; \
		go -C / mod download -json golang.org/toolchain@$$version | sed -n "s|.*\"Sum\": \"\(.*\)\".*|golang.org/toolchain $$version \1|p" | grep . || exit 1; \
	done) && echo "$$sums" > notebooks/kernel/toolchain.sum

weave: kernel ## generate notebooks and tests from the lesson sources, and execute them; N=04 selects one
	$(GO) run ./tutorials/weave -run $(N)

unweave: ## update the lesson sources from edited or new notebooks; N=04 selects one
	$(GO) run ./tutorials/weave -from-notebook $(N)
	$(GO) run ./tutorials/weave $(N)

book: playground ## build the lessons and the manual as a website and an EPUB, in .build/book
	@tools/need python3
	@tools/venv "$(BUILD)/book/venv" tutorials/book/requirements.txt --quiet
	$(GO) run ./tutorials/book -sphinx "$(BUILD)/book/venv/bin/sphinx-build" -playground playground.html -o "$(BUILD)/book"

bench: tools ## benchmark against Apache Kafka and stock GoNB, and update docs/benchmarks.md and brokerbench's README (two hours)
	@tools/bench docs/benchmarks.md
	@tools/bench engine/internal/devtools/brokerbench/README.md

# For example: make compare BASE=main PKG=./engine/record BENCH=Parse
BASE ?= HEAD
BENCH ?= .
compare: ## compare the benchmarks of PKG that match BENCH with commit BASE
	@tools/compare "$(BASE)" "$(PKG)" "$(BENCH)"

# These tests allocate much and keep little, so a larger heap saves over a third of their CPU time.
crash: ## test the log at every crash point, disk error, bit flip and truncation
	LOGBOOK_CRASH=all go test -exec 'env GOGC=2000 GOMEMLIMIT=2GiB' -tags exhaustive -count=1 -timeout 120m -run 'TestCrashEnumeration|TestEveryFlipAndCut|TestEveryFailingOperation|TestRepairKeepsEveryIntactRecord' -v ./engine/commitlog

mutants: ## mutation testing: inject bugs and check that the tests catch each
	$(GO) run ./engine/internal/devtools/mutate

simulate: ## print the guarantee table, from SEEDS seeds per row (hours for 2000)
	$(GO) run ./engine/cmd/logbook sim table --seeds $(SEEDS)

# Each day has its own range of seeds. To repeat a run: make swarm FIRST=416000000
SWARM = 20000
FIRST = $(shell echo $$(($$(date +%s) / 86400 * $(SWARM))))
swarm: need-go ## simulate SWARM random combinations of features and faults, with new seeds each day
	$(TEST_GC) $(GO) test ./engine/sim -v -timeout 110m -run 'TestSwarm$$' -swarm $(SWARM) -first $(FIRST)

chaos: ## run three cluster layouts under kill -9, pauses and network partitions, each for CHAOS
	$(GO) run ./engine/internal/devtools/chaos --for $(CHAOS)
	$(GO) run ./engine/internal/devtools/chaos --for $(CHAOS) --brokers 5
	$(GO) run ./engine/internal/devtools/chaos --for $(CHAOS) --brokers 6 --deciding 3

# The commits that make upgrade starts from: release 1.7.0.
FROM ?= 5d2eb1ee
upgrade: ## test a rolling upgrade from each earlier release under load, and the rollback
	for from in $(FROM); do $(GO) run ./engine/internal/devtools/chaos upgrade --from $$from || exit 1; done

kafka: ## run the conformance suites against Apache Kafka (needs Java and Maven)
	engine/kafkaclient/apache/with-kafka go test -count=1 -p 1 -timeout 10m ./engine/internal/migrate/kafkadir ./engine/stream ./engine/mirror ./engine/workbench ./engine/internal/migrate/takeover ./tutorials/19-migration

judges: ## run Kafka clients' own test suites against a broker (needs the internet and port 9092)
	engine/internal/devtools/judges/run

fuzz: ## run every fuzz target for 30 seconds
	@grep -rno 'func Fuzz[A-Za-z0-9]*' --include='*_test.go' engine | sed 's|\(.*\)/[^/]*:[0-9]*:func |./\1 |' | \
	{ failed=; while read -r pkg target; do \
		echo "$$pkg $$target"; \
		go test -run - -fuzz "^$$target\$$" -fuzztime 30s -fuzzminimizetime 10x "$$pkg" < /dev/null || failed="$$failed $$target"; \
	done; test -z "$$failed" || { echo "failed:$$failed"; exit 1; }; }

# PATH on the command line is the module path, so the recipe restores the search path first.
module: ## rename the module everywhere, as in: make module PATH=example.org/logbook
	@case '$(origin PATH)' in "command line") ;; *) echo 'usage: make module PATH=example.org/logbook'; exit 2;; esac; \
	new='$(PATH)'; PATH="$$(/usr/bin/getconf PATH)"; export PATH; \
	if [ -r /proc/$$PPID/environ ]; then PATH="$$(tr '\0' '\n' < /proc/$$PPID/environ | sed -n 's/^PATH=//p')"; fi; \
	tools/module "$$new"

clean: ## remove everything that was built or installed
	rm -rf -- "$(BUILD)" playground.html

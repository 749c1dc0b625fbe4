package docs

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// documentedLimits maps the start of a row of the limits to the constants behind its figures, in the row's order. A
// constant without a folder is in the folder of the one before it.
var documentedLimits = map[string]string{
	"`config.toml`, `run.toml`":    "config.maxFileSize",
	"a job file":                   "jobs/spec.MaxText",
	"the file with a webhook's":    "config.maxWebhookFileSize",
	"a line on stdin":              "internal/textfile.MaxLine",
	"a join string":                "internal/security.maxJoin",
	"the overlay":                  "fsm.MaxOverlay",
	"any other text file":          "internal/textfile.MaxSize",
	"the files of a `home export`": "manager/transfer.maxContent",
	"the path of a socket":         "config.maxSocketPath",
	"nesting in a TOML":            "internal/tomlfile.MaxNesting",
	"a bootstrap archive":          "backup/runner.maxArchiveEntries",
	"`run.toml`":                   "node/versions.maxSidecars maxArgs",
	"`[last_resort]`":              "config.maxLastResortAPIs maxMissedRounds",
	"a member's certificate":       "internal/security.maxHosts maxChain maxCertificate",
	"a release's description":      "internal/download.maxDocumentSize",
	"a snapshot file":              "chain/snapshotfile.maxLayers maxMemory",
	"a backup |":                   "backup.maxFiles maxPath",
	"an answer of nodeos":          "node/nodeapi.maxResponseSize maxRemoteResponseSize",
	"a line of a reader's input":   "node/reader/internal/deepmind.MaxLine maxOtherLine",

	"a script that members": "config.maxComparedScript",
	"one ABI":               "node/reader/internal/deepmind.maxABISize",
	"nesting in a value":    "chain/abi.maxDepth",
	"the JSON of a value":   "chain/abi.baseOutput outputPerByte maxOutput",
	"the JSON of a block":   "node/reader/internal/deepmind.blockJSON valueJSON jsonPerByte maxBlockJSON",

	"members":                "fsm.maxMembers",
	"tokens":                 "fsm.maxTokens",
	"open invitations":       "fsm.maxInvites maxInvites",
	"plans":                  "fsm.maxPlans api.maxTries",
	"planned handoffs":       "fsm.maxHandoffs",
	"queued restarts":        "fsm.maxQueued",
	"running or queued":      "fsm.maxTasks",
	"backups in the":         "fsm.MaxBackups",
	"slots of a lease":       "fsm.MaxSlots",
	"the name of a plan":     "fsm.maxBackupID",
	"the tag of a version":   "fsm.maxTag",
	"a plan's cron":          "api.maxCron",
	"an upgrade's condition": "api.maxTrigger",
	"the reason for a yield": "api.maxReason",
	"any one change":         "fsm.MaxEntry",

	"jobs":                       "fsm.MaxJobs MaxJobID",
	"a definition":               "fsm.MaxJobSpec maxTotalSpecSize",
	"runs of all schedules":      "fsm.MaxHourlyFirings",
	"waiting runs":               "fsm.maxJobQueue",
	"retries of a run":           "fsm.MaxJobRetries",
	"attempts at a time":         "fsm.MaxAttempts MaxTransactions",
	"pieces of a range":          "fsm.MaxParallel",
	"actions of one transaction": "fsm.MaxJobActions maxSigners",
	"processes of a command":     "jobs/command.maxProcesses",
	"a line that a command":      "jobs/command.maxLineBytes",
	"a report":                   "jobs/runner.maxReportItems fsm.MaxJobState",
	"an item's place":            "jobs/runner.maxPlace",
	"items of all jobs":          "fsm.MaxItems MaxItemsSize",
	"workers":                    "fsm.MaxWorkers MaxAbilities",

	"a request to the API":     "api.maxBody maxHeader",
	"an `Idempotency-Key`":     "api.maxKeyLength",
	"requests to the API":      "api.readRate changeRate workRate failureRate handshakeRate",
	"connections to the API":   "api.maxConnections maxConnectionsPerClient",
	"event streams":            "api.maxStreams maxStreamsPerClient",
	"a response":               "api/client.maxResponse api.maxMemberResponse",
	"a request to the [public": "api/public.defaultMaxBody maxHeader",
	"large requests":           "api/public.maxLargeBodies smallBody",

	"events |":                  "fsm.maxHistory",
	"older incidents":           "fsm.maxFailovers maxOutages maxCritical maxWarnings maxMissed",
	"finished operations":       "fsm.maxOperations",
	"earlier leases":            "fsm.maxPast",
	"our windows":               "fsm.maxWindows",
	"totals of slots":           "fsm.maxHours",
	"daily totals":              "fsm.maxDays",
	"outage records":            "fsm.maxOutageRecords newestOutageRecords",
	"periods in which":          "fsm.maxGaps",
	"a job's results":           "fsm.maxJobResults",
	"a job's dropped runs":      "fsm.maxDisplaced",
	"a job's output":            "jobs/runner.maxLogSize maxKeptLogs",
	"a member's log":            "manager/support.maxClassBytes",
	"idempotency keys":          "fsm.maxRequests",
	"removed members":           "fsm.maxBanned",
	"removed backups":           "fsm.maxDropped",
	"events for a notification": "manager/announce.maxPending",

	"an event, or":        "fsm.maxText",
	"a member's progress": "fsm.maxPartText",
	"a job's result |":    "fsm.maxJobText maxShortText",
	"a line of nodeos'":   "node/nodelog.maxLineSize",
	"a message in":        "manager/support.maxTextBytes",
	"a notification":      "manager/announce.maxLine maxEventText maxText",
	"a member's refused":  "fsm.maxFileFaults",
	"a member's own":      "cluster.maxSharedAlerts",
	"notifications":       "manager/announce.maxAlerts maxCriticalAlerts",
	"a damaged backup":    "backup.maxDamage",
	"`round` |":           "cmd/roundtable/view.maxShownWindows",
	"`lease`":             "cmd/roundtable/view.maxPastLeases",
	"`status`":            "cmd/roundtable/view.maxCauses",
}

func TestTheLimitsPageHasTheProgramsFigures(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	packages := map[string]constants{}
	for start, names := range documentedLimits {
		var want []string
		dir := ""
		for name := range strings.FieldsSeq(names) {
			if before, after, ok := strings.Cut(name, "."); ok {
				dir = before
				name = after
			}
			if packages[dir] == nil {
				packages[dir] = readConstants(t, dir)
			}
			want = append(want, packages[dir].value(t, name))
		}
		_, row, _ := strings.Cut(string(page), "\n| "+start)
		row, _, _ = strings.Cut(row, "\n")
		if got := figuresIn(row); len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Errorf("the row %q has the figures %v, but %s are %v", start, got, names, want)
		}
	}
}

var figurePattern = regexp.MustCompile(`\b(\d[\d,]*)(?: ([KMG])iB)?`)

// figuresIn returns the numbers in a text, with sizes in bytes.
func figuresIn(text string) (figures []string) {
	shifts := map[string]int{"K": 10, "M": 20, "G": 30}
	for _, m := range figurePattern.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.ParseInt(strings.ReplaceAll(m[1], ",", ""), 10, 64) // only digits are left
		figures = append(figures, fmt.Sprint(n<<shifts[m[2]]))
	}
	return figures
}

// constants has the expressions of a package's constants. They are read from the source, since most are not exported.
type constants map[string]string

func readConstants(t *testing.T, dir string) constants {
	found := constants{}
	files, _ := filepath.Glob(filepath.Join("../..", dir, "*.go")) // the pattern is valid
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.CONST {
				found.add(group)
			}
		}
	}
	return found
}

func (c constants) add(group *ast.GenDecl) {
	for _, s := range group.Specs {
		spec := s.(*ast.ValueSpec)
		for i, value := range spec.Values {
			c[spec.Names[i].Name] = types.ExprString(value)
		}
	}
}

var identifierPattern = regexp.MustCompile(`\b[A-Za-z]\w*`)

// value evaluates a constant that refers only to others of its package.
func (c constants) value(t *testing.T, name string) string {
	expression := identifierPattern.ReplaceAllStringFunc(c[name], func(other string) string { return c.value(t, other) })
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, expression)
	if err != nil {
		t.Fatalf("the constant %s = %q: %v", name, c[name], err)
	}
	return result.Value.ExactString()
}

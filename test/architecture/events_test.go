package architecture

import (
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// withoutEvent has the methods that only procedures call, and for which the router publishes no event.
var withoutEvent = []string{
	// These only read.
	"Backlog", "Convo", "FindLink", "LinkAdmins", "ListDevices", "PendingUploads", "RemovedDevices", "ReportTag",
	// No connected client must react to these writes.
	"AddReport", "ConfirmUploads", "ConfirmWelcome", "ConfirmWelcomes", "CreateUpload", "DeleteBackup", "DeleteDeviceKeys",
	"DeletePushSubscription", "DeleteUpload", "PutBackup", "RequestErasure", "SaveDeviceKey",
	// The other components: these change nothing that a connected client shows.
	"AccountStatus.Check", "Files.CheckRoom", "Files.Deleted", "Files.Ready", "Files.Store.SignPut", "Gate.Admit", "Gate.AdmitVisitor",
	"Gate.CheckVisitor", "Quotas.CheckBytes", "Quotas.CheckConvos", "Quotas.Deleted", "Quotas.Wrote", "Verifier.CreateAccessToken",
	"Verifier.Forget", "Verifier.Origin", "WebPush.Subscribe", "WebPush.Test",
	// These publish through the store that they were given.
	"Dispatcher.Execute", "Verifier.DeleteAccessTokens", "Verifier.Revoke",
}

// events.Store embeds the store, so a new write compiles even if events.Store does not publish it.
func TestWritesOfProceduresPublishEvents(t *testing.T) {
	published, functions := map[string]bool{}, map[string]*ast.FuncDecl{}
	for _, f := range sourceFiles(t) {
		for _, decl := range f.ast.Decls {
			switch fn, ok := decl.(*ast.FuncDecl); {
			case !ok || f.test:
			case f.dir == "events" && receiver(fn) == "Store.":
				published[fn.Name.Name] = true
			case f.dir == "router" && (receiver(fn) == "Router." || fn.Name.Name == "endpoints"):
				functions[fn.Name.Name] = fn
			}
		}
	}
	ofProcedures, ofQueries := map[string]bool{}, map[string]bool{}
	for n := range ast.Preorder(functions["endpoints"]) {
		if row, ok := n.(*ast.CallExpr); ok {
			switch types.ExprString(row.Fun) {
			case "procedure":
				addReachable(ofProcedures, row, functions)
			case "query", "postQuery":
				addReachable(ofQueries, row, functions)
			}
		}
	}
	var silent []string
	for _, name := range slices.Sorted(maps.Keys(ofProcedures)) {
		call, ok := strings.CutPrefix(name, "rt.config.")
		component, _, isCall := strings.Cut(call, ".")
		mayWrite := ok && isCall && component != "Policy" && component != "Traffic"
		if method := strings.TrimPrefix(call, "Store."); mayWrite && !ofQueries[name] && !published[method] {
			silent = append(silent, method)
			if !slices.Contains(withoutEvent, method) {
				t.Errorf("%s publishes no event: declare it on events.Store, or add it to withoutEvent", method)
			}
		}
	}
	for _, method := range withoutEvent {
		if !slices.Contains(silent, method) {
			t.Errorf("remove %s from withoutEvent", method)
		}
	}
}

// addReachable adds the selector expressions in a node to found, and those in the router's methods that they name.
func addReachable(found map[string]bool, node ast.Node, methods map[string]*ast.FuncDecl) {
	for n := range ast.Preorder(node) {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok || found[types.ExprString(selector)] {
			continue
		}
		found[types.ExprString(selector)] = true
		if x := types.ExprString(selector.X); (x == "rt" || x == "(*Router)") && methods[selector.Sel.Name] != nil {
			addReachable(found, methods[selector.Sel.Name], methods)
		}
	}
}

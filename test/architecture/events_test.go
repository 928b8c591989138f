package architecture

import (
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// withoutEvent has the methods of the store that only procedures call, and that publish no event.
var withoutEvent = []string{
	// These only read.
	"Backlog", "Convo", "FindLink", "LinkAdmins", "ListDevices", "PendingUploads", "RemovedDevices", "ReportTag",
	// No connected client must react to these writes.
	"AddReport", "ConfirmUploads", "ConfirmWelcome", "ConfirmWelcomes", "CreateUpload", "DeleteBackup", "DeleteDeviceKeys",
	"DeletePushSubscription", "DeleteUpload", "PutBackup", "RequestErasure", "SaveDeviceKey",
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
		if method, ok := strings.CutPrefix(name, "rt.config.Store."); ok && !ofQueries[name] && !published[method] {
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

package postgres

import (
	"fmt"
	"strings"
	"sync/atomic"

	"catbird/persistence/sqlstore"
)

// statements are the SQL statements that depend on the schema of this database.
type statements struct {
	dialect            *sqlstore.Dialect
	legacy             bool   // whether the legacy server uses the database, too
	keyPackages        string // the name of the table
	lockKeyPackages    string
	consumeKeyPackages string
	appendChanges      appendStatement
	appendMessages     appendStatement
	upsertMembers      string
	changeCreator      string
	settleCreator      string
	insertWelcomes     string
	retireWelcomes     string
	confirmWelcomes    string
	deviceDetails      string
	insertConversation string
	convo              string
	usualConvo         string
	updatedConvos      string
	convosByID         convosTexts
	firstConvos        convosTexts
	convoOrder         string
	fetchWelcome       string
	confirmWelcome     string
	insertKeyPackage   string
	dropKeyPackages    string
	countKeyPackages   string
	listKeyPackages    string
	listDevices        string
	presentDevices     string
	findKeyPackages    string
	deleteKeyPackages  string
}

func newStatements(sch schema, legacy bool) *statements {
	return &statements{
		dialect:            sch.newDialect(),
		legacy:             legacy,
		keyPackages:        sch.keyPackages,
		lockKeyPackages:    sch.lockKeyPackagesSQL(),
		consumeKeyPackages: sch.consumeKeyPackagesSQL(),
		appendChanges:      sch.newAppendStatement(true),
		appendMessages:     sch.newAppendStatement(false),
		upsertMembers:      sch.upsertMembersSQL(),
		changeCreator:      sch.changeCreatorSQL(),
		settleCreator:      sch.settleCreatorSQL(),
		insertWelcomes:     sch.insertWelcomesSQL(legacy),
		insertConversation: sch.insertConversationSQL(legacy),
		convo:              sch.convoSQL(),
		usualConvo:         sch.usualConvoSQL(),
		updatedConvos:      sch.updatedConvosSQL(),
		convosByID:         newConvosTexts(sch.convosByIDSQL),
		retireWelcomes:     sch.retireWelcomesSQL(),
		confirmWelcomes:    sch.confirmWelcomesSQL(),
		deviceDetails:      sch.deviceDetailsSQL(),
		firstConvos:        newConvosTexts(sch.firstConvosSQL),
		convoOrder:         convoOrderSQL(),
		fetchWelcome:       sch.fetchWelcomeSQL(),
		confirmWelcome:     sch.confirmWelcomeSQL(),
		insertKeyPackage:   sch.insertKeyPackageSQL(),
		dropKeyPackages:    sch.dropKeyPackagesSQL(),
		countKeyPackages:   sch.countKeyPackagesSQL(),
		listKeyPackages:    sch.listKeyPackagesSQL(),
		listDevices:        sch.listDevicesSQL(),
		presentDevices:     sch.presentDevicesSQL(),
		findKeyPackages:    sch.findKeyPackagesSQL(),
		deleteKeyPackages:  sch.deleteKeyPackagesSQL(),
	}
}

// fill replaces each {name} in text with the value that follows name in pairs.
func fill(text string, pairs ...string) string {
	if len(pairs)%2 != 0 {
		panic("postgres: a name has no value")
	}
	for i := 0; i < len(pairs); i += 2 {
		text = strings.ReplaceAll(text, "{"+pairs[i]+"}", pairs[i+1])
	}
	if strings.ContainsRune(text, '{') {
		panic(fmt.Sprintf("postgres: a name was not replaced: %s", text))
	}
	return text
}

// textsByLimit caches the variants of a statement that has its LIMIT in the text.
type textsByLimit struct {
	cache []atomic.Pointer[string]
	text  func(n int) string
}

// newTextsByLimit returns a cache for the limits 0 to n.
func newTextsByLimit(n int, text func(n int) string) *textsByLimit {
	return &textsByLimit{cache: make([]atomic.Pointer[string], n+1), text: text}
}

func (t *textsByLimit) of(n int) string {
	if text := t.cache[n].Load(); text != nil {
		return *text
	}
	text := t.text(n)
	t.cache[n].Store(&text)
	return text
}

// lockSQL is the first statement of every transaction that changes conversations.
const lockSQL = `SELECT 1 FROM conversations WHERE id = ANY($1::text[]) ORDER BY id FOR UPDATE`

// convoWritten is true if an earlier statement of this transaction has changed c.
const convoWritten = `c.xmin = pg_current_xact_id()::xid`

// SQL expressions over c, a row of conversations. Each reads one row of an index.
const (
	maxSeq         = `(SELECT max(m.seq) FROM messages m WHERE m.convo_id = c.id AND m.catbird_v IS NOT NULL)`
	maxLegacySeq   = `(SELECT max(coalesce(m.seq, 0)) FROM messages m WHERE m.convo_id = c.id AND m.catbird_v IS NULL)`
	maxEpoch       = `(SELECT max(m.epoch) FROM messages m WHERE m.convo_id = c.id AND m.catbird_v IS NOT NULL AND m.message_type = 'commit')`
	maxLegacyEpoch = `(SELECT max(m.epoch) FROM messages m WHERE m.convo_id = c.id AND m.catbird_v IS NULL AND m.message_type = 'commit')`

	// currentEpoch and currentSeq are the values in the row, unless the legacy server may write. It
	// writes a commit before the epoch, and never updates catbird_seq, so the log may be ahead of
	// the row.
	currentEpoch = `CASE WHEN ` + legacyMayWrite + ` THEN greatest(coalesce(c.current_epoch, 0), ` + maxEpoch + `, ` + maxLegacyEpoch + `)
		ELSE c.current_epoch END::bigint`
	currentSeq = `CASE WHEN ` + legacyMayWrite + ` THEN greatest(coalesce(c.catbird_seq, 0), ` + maxSeq + `, ` + maxLegacySeq + `)
		ELSE c.catbird_seq END::bigint`

	// legacyMayWrite is true if the log may be ahead of the row.
	legacyMayWrite = `(c.catbird_messages IS NULL)`
	// legacyRows is true if the log may contain rows of the legacy server.
	legacyRows = `c.catbird_legacy_rows IS NOT FALSE`

	newestLegacyMessage = `(SELECT g.created_at FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NULL AND g.message_type = 'app'
		ORDER BY coalesce(g.seq, 0) DESC, g.created_at DESC, g.id DESC LIMIT 1)`
	newestLegacyRow = `(SELECT g.created_at FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NULL
		ORDER BY coalesce(g.seq, 0) DESC, g.created_at DESC, g.id DESC LIMIT 1)`
	newestLegacyCommit = `(SELECT g.created_at FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NULL AND g.message_type = 'commit'
		ORDER BY g.epoch DESC, g.created_at DESC, g.id DESC LIMIT 1)`
)

package main

import (
	"fmt"

	"catbird/conversation"
	"catbird/router"
)

// Lists of errors. The router's tests fail if a method returns an error that it does not list.
const (
	commonErrors = "InvalidRequest AuthenticationRequired InvalidToken ExpiredToken ReplayDetected " +
		"RateLimitExceeded AccountInactive InternalServerError Overloaded Unavailable Draining"
	procedureErrors = "MessageTooLarge OutcomeUnknown"

	memberErrors  = "ConvoNotFound NotMember"
	actorErrors   = memberErrors + " MailboxFull"
	changeErrors  = actorErrors + " NotAccepted ConvoReplaced IdempotencyConflict"
	commitErrors  = changeErrors + " EpochMismatch InvalidCommit NotAuthorized"
	addErrors     = "TooManyMembers KeyPackageNotFound KeyPackageLimit InvitationLimit"
	publishErrors = "InvalidCipherSuite InvalidKeyPackage ExpirationTooFar TooManyKeyPackages TooManyDevices IdempotencyConflict"
)

var methods = map[string]struct{ text, errors string }{
	"createSession": {"Exchanges a service token for an access token. An account keeps its newest 100 sessions.", ""},
	"deleteSession": {"Ends this session, on all nodes within a minute. With a service token, ends all sessions of the account, and revokes its earlier tokens.", ""},
	"createConvo": {
		"Creates a conversation. If its MLS group is already at epoch 1, send `commit` or `currentEpoch`.",
		addErrors + " ConvoAlreadyExists DirectConvoExists InvalidCipherSuite InvalidCommit IdempotencyConflict",
	},
	"addMembers":  {"Adds accounts.", commitErrors + " AlreadyMember DirectConvoExists " + addErrors},
	"leaveConvo":  {"Removes `targetDid`, or the caller.", commitErrors + " TargetNotMember"},
	"commit":      {"Stores a commit that adds or removes no account.", commitErrors},
	"sendMessage": {"Appends an application message or a proposal.", commitErrors + " UploadNotFound"},
	"getMessages": {
		"Returns the log, oldest first: after `sinceSeq`, or the newest page. Marks the conversation as read unless `markRead` is false.",
		memberErrors + " NotAccepted InvalidCursor",
	},
	"deleteMessages":     {"Deletes the content of your messages, or as an admin that of others: all or none. Unknown seqs are ignored.", memberErrors + " NotAuthorized"},
	"reportMessage":      {"Reveals a typed message to the operator. The server verifies `content` against the message's report tag. A repeat returns the same `reportId`.", memberErrors + " NotAccepted InvalidReport QuotaExceeded"},
	"updateRead":         {"Marks messages up to `seq` as read.", memberErrors},
	"getEpoch":           {"Returns the current epoch.", actorErrors},
	"getCommits":         {fmt.Sprintf("Returns the commits that started these epochs, at most %d.", conversation.MaxCommits), memberErrors + " NotAccepted InvalidEpochRange"},
	"getConvos":          {"Lists your conversations, most recently active first. `members=false` is several times faster.", "InvalidCursor"},
	"getDirect":          {"Returns your live direct conversation with an account, if there is one.", ""},
	"getReachable":       {"Returns those of the accounts that have a key package for you.", "TooManyDids InvalidCipherSuite"},
	"getWelcome":         {"Returns a device's newest unconfirmed welcome, or with `afterSeq` the oldest one after it.", memberErrors + " WelcomeNotFound"},
	"getWelcomes":        {"Lists a device's unconfirmed welcomes.", "InvalidCursor"},
	"confirmWelcome":     {"Reports whether joining succeeded. If not, the welcome stays available.", memberErrors + " WelcomeNotFound"},
	"publishKeyPackage":  {"Stores one key package of the device `\"\"`.", publishErrors},
	"publishKeyPackages": {"Registers a device and stores key packages.", publishErrors},
	"getKeyPackages":     {"Returns one random key package per device and cipher suite.", "InvalidCipherSuite TooManyDids"},
	"listKeyPackages":    {"Lists a device's unused key packages.", ""},
	"getDevices":         {"Lists your devices. With `deviceId`, also returns that device's `status`.", ""},
	"removeDevice":       {"Deletes a device with its key packages, welcomes and sessions, and revokes the account's earlier tokens.", ""},
	"getMembers":         {"Lists members with their devices.", memberErrors},
	"getGroupInfo":       {"Returns the current epoch's GroupInfo.", memberErrors + " NotAccepted GroupInfoNotFound"},
	"acceptConvo":        {"Accepts an invitation.", memberErrors},
	"replaceConvo":       {"Makes a conversation read-only and names its successor.", changeErrors + " NotAuthorized"},
	"blockAccount":       {"Blocks an account: it gets none of your key packages, and its invitations are hidden.", "TooManyBlocks"},
	"unblockAccount":     {"Ends a block. The account's pending invitations appear again.", ""},
	"getBlocks":          {"Lists the accounts that you have blocked.", "InvalidCursor"},
	"createUpload":       {"Reserves quota for an encrypted file, and returns where to PUT it.", memberErrors + " UploadsDisabled UploadTooLarge QuotaExceeded IdempotencyConflict"},
	"getDownload":        {"Returns where to GET a file that you have uploaded, or whose message you can read.", "UploadNotFound UploadsDisabled"},
	"deleteUpload":       {"Deletes an upload of yours, unless a message has it. An unknown id is ignored.", ""},
	"sendEphemeral":      {"Sends an encrypted payload to connected members without storing it. An account can send 5 per second, in bursts of 20.", actorErrors + " NotAccepted"},
	"subscribeEvents":    {"Streams the events of your conversations over a WebSocket with the subprotocol xrpc.v1.json.", ""},

	"createHistoryRequest": {"Asks your other devices for their history, in place of this device's earlier request. It lasts for a day.", "NotAuthorized"},
	"getHistoryRequests":   {"Lists the open history requests of your devices.", ""},
	"updateHistoryRequest": {"Stores the next step of a history request: the responder's `key`, the requester's `key`, or the responder's `archive`. Out of turn, it has no effect.", "NotAuthorized"},
	"deleteHistoryRequest": {"Rejects, cancels or completes a history request.", ""},
}

const frameText = "Each text frame is a JSON object with the `$type` message and the event in `payload`."

var events = map[string]string{
	"#ready":     "The subscription is active.",
	"#message":   "A new message or commit, without `ciphertext` above 64 KiB.",
	"#changed":   "Messages up to `lastSeq` were not sent.",
	"#convo":     "Members, devices or other properties changed, or you were removed. Call getConvos and getMembers.",
	"#welcome":   "You were added. Call getWelcome.",
	"#read":      "One of your devices read up to `seq`.",
	"#ephemeral": "From sendEphemeral, such as a typing indicator.",
	"#reconnect": "The connection closes after `afterMs` milliseconds.",
	"#devices":   "Your account has a new device, one has replaced its key packages, or a history request has changed. Call getDevices or getHistoryRequests. Sent with `devices=true`.",
	"#heartbeat": "The connection is alive. Sent every `heartbeatMs` milliseconds with `heartbeat=true`.",
}

var errorTexts = map[string]string{
	"InvalidRequest":         "The message names a missing or invalid field.",
	"InvalidCursor":          "Unknown `cursor` or `sinceMessage`.",
	"InvalidEpochRange":      "`fromEpoch` exceeds `toEpoch`.",
	"InvalidCipherSuite":     "Unknown cipher suite.",
	"InvalidKeyPackage":      "Empty or oversized key package.",
	"InvalidCommit":          "Not an MLS commit of this group.",
	"InvalidReport":          "You cannot read this message, or it does not prove this content.",
	"ExpirationTooFar":       fmt.Sprintf("More than %.0f days from now.", conversation.MaxKeyPackageLife.Hours()/24),
	"TooManyMembers":         fmt.Sprintf("More than %d members, by default.", conversation.DefaultPolicy().MaxMembers),
	"TooManyDids":            "Too many DIDs in one request.",
	"TooManyKeyPackages":     fmt.Sprintf("More than %d per device and cipher suite.", conversation.MaxKeyPackages),
	"TooManyBlocks":          fmt.Sprintf("More than %d per account.", conversation.MaxBlocks),
	"TooManyDevices":         fmt.Sprintf("More than %d per account.", conversation.MaxDevices),
	"AuthenticationRequired": "The token is missing.",
	"InvalidToken":           "Wrong format, signature or claims.",
	"ExpiredToken":           "The token or session has ended.",
	"AccountInactive":        "Your account is deactivated, taken down, suspended or deleted.",
	"ReplayDetected":         "The service token was used before.",
	"NotMember":              "You are not a member.",
	"NotAuthorized":          "Your role does not permit this.",
	"NotAccepted":            "You have not accepted this protected conversation.",
	"ConvoNotFound":          "Unknown conversation.",
	"WelcomeNotFound":        "The device has no welcome.",
	"KeyPackageNotFound":     "A key package is used or expired, or an invited account is inactive.",
	"GroupInfoNotFound":      "The last commit had no `groupInfo`.",
	"MethodNotFound":         "Unknown method.",
	"EpochMismatch":          "Another commit came first.",
	"AlreadyMember":          "An account is already a member.",
	"TargetNotMember":        "`targetDid` is not a member.",
	"ConvoAlreadyExists":     "The group id is taken.",
	"DirectConvoExists":      "The two accounts already have a live direct conversation. Call getDirect.",
	"ConvoReplaced":          "The conversation is read-only.",
	"IdempotencyConflict":    "The key was used with another body.",
	"MessageTooLarge":        "Oversized field or body.",
	"UploadsDisabled":        "The service has no store for files.",
	"UploadTooLarge":         "The file exceeds `MAX_UPLOAD_BYTES`.",
	"UploadNotFound":         "The upload is unknown, incomplete or deleted, or you may not use it.",
	"QuotaExceeded":          fmt.Sprintf("Your files would exceed `UPLOAD_QUOTA_BYTES`, or be more than %d.", conversation.MaxUploads),
	"RateLimitExceeded":      "Too many requests.",
	"KeyPackageLimit":        "You reached the daily limit for an account.",
	"InvitationLimit":        "Too many recent invitations were not accepted.",
	"InternalServerError":    "A bug in the service.",
	"MailboxFull":            "The conversation is overloaded.",
	"Overloaded":             "Too many requests in progress.",
	"Unavailable":            "A temporary failure; retry.",
	"Draining":               "The node is shutting down.",
	"OutcomeUnknown":         "The change may have been stored.",
}

// DIDs are plain strings, because the Lexicon format "did" rejects members such as
// did:plc:abc#phone.
const didPattern = "^did:[!-~]+$"

// fields describes fields by "owner.name", where the owner is a method, an event or a Go type, or
// by ".name" for all other owners.
var fields = map[string]field{
	".accepted":               {text: "False if another account added you, until you call acceptConvo or send a message."},
	".protected":              {text: "True if the members and roles are part of the MLS state."},
	".admin":                  {text: "True for an admin of a protected conversation, and for the creator of a plain one."},
	".ratchetTree":            {text: "The ratchet tree of a protected conversation, if the GroupInfo does not contain it."},
	".features":               {text: "Optional behaviors of this service: protectedConversations, deletions, directConversations, anyMemberRemoves, attachments, historyTransfer."},
	".accessToken":            {text: "A bearer token for all methods."},
	".addedBy":                {text: "The DID that added this member, if known."},
	".afterSeq":               {text: "Returns the oldest unconfirmed welcome with a higher seq, from any period of membership, also to former members. -1 includes a welcome at seq 0."},
	".former":                 {text: "Includes periods of membership that have ended, and returns the oldest unconfirmed welcome of each conversation."},
	"subscribeEvents.devices": {text: "Requests #devices events."},
	".heartbeat":              {text: "Requests #heartbeat events, for clients that cannot see pings."},
	".heartbeatMs":            {text: "With heartbeat=true: the time between #heartbeat events, in milliseconds."},
	".lastEntryAt":            {text: "The createdAt of the entry lastSeq, even if it has expired. Missing if unknown."},
	".lastSeenAt":             {text: "When the device last called createSession or publishKeyPackages. Missing if unknown."},
	".periods":                {text: "Your periods of membership, oldest first. Periods that end before the page may be missing."},
	".registeredAt":           {text: "Changes only if the device is removed and registers again. Missing if unknown."},
	".serverTime":             {text: "The current time on the node."},
	".available":              {text: "Unused key packages, excluding the last-resort one."},
	".cipherSuite":            {values: sortedKeys(conversation.CipherSuites)},
	".ciphertext":             {text: "An MLS message.", max: conversation.MaxMessage},
	".commit":                 {text: "An MLS commit, created at the current epoch.", max: conversation.MaxCommit},
	".convoId":                {text: "The MLS group id in lower-case hexadecimal.", max: 2 * conversation.MaxGroupID, pattern: "^[!-~]+$"},
	".cursor":                 {text: "Continues after a page. The last page has none."},
	".description":            {text: "Not encrypted.", max: conversation.MaxDescription},
	".deviceId":               {text: "Chosen by the client: letters, digits and -._~. The default device has the empty id.", max: conversation.MaxDeviceID, pattern: "^[A-Za-z0-9._~-]*$"},
	".did":                    {max: conversation.MaxDID, pattern: didPattern},
	".didList":                {text: "The DIDs to add.", min: 1, max: conversation.MaxAddMembers},
	".direct":                 {text: "True for a direct conversation, which has exactly one other member."},
	".directWith":             {text: "The other account of a direct conversation, even if it is not a member now.", max: conversation.MaxDID, pattern: didPattern},
	".dids":                   {min: 1, max: conversation.MaxKeyPackageDIDs},
	".embedType":              {text: "Not encrypted.", max: conversation.MaxEmbedType},
	".embedUri":               {text: "Not encrypted.", max: conversation.MaxEmbedURI},
	".errorDetails":           {text: "Why joining failed. Not stored."},
	".expectedEpoch":          {text: "The epoch at which the change was created. By default, the epoch in the commit's MLS header."},
	".expires":                {text: "At most 90 days after publication, which is also the default."},
	".groupId":                {text: "The MLS group id in hexadecimal. In lower case, it is the conversation's id.", max: conversation.MaxGroupID, pattern: "^([0-9a-fA-F]{2})+$"},
	".groupInfo":              {text: "The MLS GroupInfo after the commit, with the extensions ratchet_tree and external_pub.", max: conversation.MaxGroupInfo},
	".hash":                   {text: "SHA-256 of the key package, in hexadecimal.", pattern: "^[0-9a-fA-F]{64}$"},
	".idempotencyKey":         {text: "For 24 hours, a retry with this key does not repeat the change.", max: conversation.MaxIdempotencyKey},
	".initialMembers":         {text: "The DIDs of the members besides the caller.", max: conversation.MaxInitialMembers},
	".keyPackage":             {text: "An MLS key package.", max: conversation.MaxKeyPackage},
	".keyPackageHash":         {text: "SHA-256 of the key package, in hexadecimal."},
	".keyPackageHashes":       {text: "The key packages that the commit uses, of added accounts and of the caller. Their devices receive the welcome.", max: conversation.MaxKeyPackageHashes},
	".lastResort":             {text: "A last-resort key package is offered when no other is left, and is never used up."},
	".lastSeq":                {text: "The seq of the newest entry that you can read."},
	".limit":                  {min: 1, max: conversation.MaxPage, fallback: conversation.DefaultPage},
	".markRead":               {text: "False leaves the unread count as it is; see updateRead.", fallback: true},
	".messageType":            {values: []string{string(conversation.KindApp), string(conversation.KindCommit)}},
	".missing":                {text: "The DIDs without key packages."},
	".msgId":                  {text: "The client's id of the message, and the default idempotencyKey.", max: conversation.MaxClientID},
	".name":                   {text: "Not encrypted.", max: conversation.MaxName},
	".newConvoId":             {text: "A conversation that the caller created, that was not replaced, and that replaces no other. It must be protected if convoId is."},
	".payload":                {text: "Encrypted by the client.", max: router.MaxEphemeral},
	".replace":                {text: "Deletes the device's other key packages."},
	".replacedBy":             {text: "The id of the successor. This conversation is read-only."},
	".replaces":               {text: "The id of the predecessor."},
	".sender":                 {text: "A DID. Empty if the sender is unknown."},
	".senderDid":              {text: "Must be the caller."},
	".seq":                    {text: "A position in the log, which numbers messages and commits together from 1."},
	".seqs":                   {text: "The seqs of application messages.", min: 1, max: conversation.MaxDeletions},
	".silent":                 {text: "The message causes no unread count and no push notification, and does not move the conversation up in getConvos."},
	".expiresIn":              {text: "Seconds until the message is deleted. At most the retention applies.", min: 1},
	".deleted":                {text: "With deleted=true, the page includes the tombstones of deleted and disappeared messages. They count towards limit."},
	".sinceMessage":           {text: "Starts after the message with this id."},
	".sinceSeq":               {text: "Starts after this seq. Use at most one of sinceSeq, sinceMessage and cursor."},
	".targetDid":              {text: "By default, the caller.", max: conversation.MaxDID, pattern: didPattern},
	".toEpoch":                {text: "By default, the current epoch."},
	".unreadCount":            {text: "Unread messages from other members, counted even before you accept the conversation."},
	".welcomeMessage":         {text: "The MLS Welcome for the added devices.", max: conversation.MaxWelcome},
	".welcomePending":         {text: "Whether any of your devices has an unconfirmed welcome."},

	".requestId":                   {text: "The requester's commitment to its key: a SHA-256 hash in lower-case hexadecimal.", pattern: "^[0-9a-f]{64}$"},
	".responderId":                 {text: "The device that has answered."},
	"updateHistoryRequest.key":     {text: "The device's one-time public key.", max: router.MaxHistoryKey},
	"updateHistoryRequest.archive": {text: "The encrypted list of the archive's uploads.", max: router.MaxHistoryArchive},

	"commitView.epoch":           {text: "The epoch that the commit started."},
	"confirmWelcome.seq":         {text: "Confirms all of the device's welcomes up to this seq, if any, also for former members. With success false, nothing changes."},
	"getConvos.convoId":          {text: "Returns only this conversation, or an empty list if you are not a member.", max: 2 * conversation.MaxGroupID, pattern: "^[!-~]+$"},
	"getDevices.status":          {text: "With deviceId. A device is unknown if the service has no record of it, for example after a restore from a backup.", values: []string{"registered", "removed", "unknown"}},
	"periodView.fromSeq":         {text: "The first seq that you can read."},
	"periodView.toSeq":           {text: "The last seq that you can read. Missing while you are a member."},
	"getReachable.dids":          {max: conversation.MaxKeyPackageDIDs},
	"convoView.members":          {text: "Missing if getConvos was called with members=false."},
	"createConvo.currentEpoch":   {text: "1 if the creator has already committed the initial members.", max: 1},
	"createUpload.convoId":       {text: "Without it, the upload is private: only your account can download it, for a day.", max: 2 * conversation.MaxGroupID, pattern: "^[!-~]+$"},
	"createUpload.expiresAt":     {text: "The PUT must start before this time. Call again with the same idempotencyKey for a new URL."},
	"createUpload.headers":       {text: "Send these with the PUT, and no Authorization header."},
	"createUpload.sha256":        {text: "SHA-256 of the encrypted file, in hexadecimal.", pattern: "^[0-9a-fA-F]{64}$"},
	"createUpload.size":          {text: "The size of the encrypted file in bytes.", min: 1},
	"createUpload.url":           {text: "Relative to the service if it starts with a slash. Status 412 means that an earlier PUT has arrived."},
	"getDownload.expiresAt":      {text: "The GET must start before this time."},
	"getDownload.url":            {text: "Relative to the service if it starts with a slash. Send no Authorization header."},
	"headerView.name":            {text: "The name of an HTTP header."},
	"getConvos.accepted":         {text: "Returns only accepted conversations, or only invitations. By default, both."},
	"getConvos.members":          {text: "False leaves out the lists of members.", fallback: true},
	"messageView.epoch":          {text: "For a commit, the epoch that it started."},
	"missedCommits.commits":      {text: fmt.Sprintf("With EpochMismatch: the missed commits, at most %d and %d MiB.", conversation.MaxMissedCommits, conversation.MaxMissedBytes>>20)},
	"missedCommits.more":         {text: "With EpochMismatch: getCommits returns further commits."},
	"sendMessage.epoch":          {text: "The epoch in which the message was encrypted. It must be the current one."},
	"sendMessage.attachments":    {text: "Ids of your completed uploads for this conversation. Each file lasts as long as any message that has it.", max: conversation.MaxAttachments},
	"supplyView.lastResort":      {text: "Whether the device has a last-resort key package."},
	"updateRead.seq":             {text: "A lower value than before has no effect. A value beyond the log means its end."},
	"welcomeView.accepted":       {text: "Whether you accepted your latest membership, even if it has ended."},
	"memberDevicesView.accepted": {text: "False while the member is only invited."},
	"welcomeView.epoch":          {text: "The epoch at which the device joins."},
	"welcomeView.seq":            {text: "The seq of the commit that added the device."},
}

// deviceRecord is stored in the account's repository, not in Catbird.
var deviceRecord = lexicon{
	Type:        "record",
	Description: "Declares an MLS device of this account, so that other clients can verify its leaves. The record key is the deviceId.",
	Key:         "any",
	Record: &lexicon{
		Type:     "object",
		Required: []string{"signatureKey", "createdAt"},
		Properties: map[string]*lexicon{
			"signatureKey": {Type: "bytes", Description: "The public signature key in the device's MLS leaf nodes."},
			"createdAt":    {Type: "string", Format: "datetime"},
		},
	},
}

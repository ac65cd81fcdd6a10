package lease

// rule names one rule of the protocol. Builds for mutation tests can disable
// it, see mutants.go.
type rule string

const (
	ruleSendTime   rule = "send time"
	rulePromise    rule = "promise"
	ruleOwnLease   rule = "own lease is a promise"
	ruleSerial     rule = "serial"
	ruleQuarantine rule = "quarantine"
	ruleAbdication rule = "abdication"
	ruleTakeOver   rule = "take-over call"
	ruleDetect     rule = "detect"
	ruleRestart    rule = "restart"
	ruleFresh      rule = "configuration of the term"

	ruleStoredSendTime rule = "stored promise: send time"
	ruleOnlyWrites     rule = "stored promise: only writes"
	ruleCut            rule = "cut"
	ruleStale          rule = "cut: earlier writes"
)

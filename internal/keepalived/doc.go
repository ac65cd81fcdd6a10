// Package keepalived converts the keepalived.conf(5) files of all hosts of a service into vipd's
// configuration.
//
// The result behaves as the source does under keepalived 2, or the report says what differs. Every
// statement gets a [Fate]. A difference that can change who holds a VIP, or which scripts run, is also
// listed in [Result.Todo]. What keepalived ignores is not imported. docs/keepalived.md lists the
// differences that apply to every configuration, and test/oracle compares the rest with keepalived.
//
// testdata/keywords.txt says for each keyword of keepalived whether it is converted, marked, or makes no difference.
//
// The package writes no files and starts nothing. All functions may be called from any goroutine.
package keepalived

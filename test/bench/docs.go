package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/versus"
)

const (
	pagePath  = "docs/benchmarks.md"
	chartPath = "docs/failover-times.svg"
)

// readme is the wording of the headline figures in one language.
type readme struct {
	path       string
	heads      []string
	events     [4]string // the titles of [headlineRows]
	cell       string    // median and number of runs
	splitBrain string    // in how many runs
	commit     string
	and        string // joins two commits
}

func readmes() []readme {
	return []readme{
		{
			"README.md",
			[]string{"event", "vipd, `detect: 500ms`", "keepalived, defaults", "keepalived, equal detection time"},
			[4]string{crashed, "holder of a pair crashes (two hosts)", stopped, partitioned},
			"%s ms (%d runs)", ", split brain in %[1]d of %[2]d runs", "Measured at commit %s.", " and commit ",
		},
		{
			"README.zh-CN.md",
			[]string{"事件", "vipd，`detect: 500ms`", "keepalived，默认配置", "keepalived，相同检测时间"},
			[4]string{"持有者崩溃", "双机对的持有者崩溃（两台主机）", "守护进程正常停止", "持有者与其他主机发生网络分区"},
			"%s ms（%d 次）", "，%[2]d 次中有 %[1]d 次脑裂", "对应提交 %s。", "、",
		},
	}
}

// headlineRow is a row of the READMEs' table.
type headlineRow struct {
	event   string
	systems []string // one for each column
}

func headlineRows() [4]headlineRow {
	threeHosts := []string{plain, keepDefault, keepTuned}
	twoHosts := []string{pairName(pair.Available), keepPairDefault, keepPairTuned}
	return [4]headlineRow{{crashed, threeHosts}, {crashed, twoHosts}, {stopped, threeHosts}, {partitioned, threeHosts}}
}

func (m readme) headline(r *results) block {
	t := versus.NewMarkdown(m.heads...)
	for i, row := range headlineRows() {
		cells := []string{m.events[i]}
		for _, name := range row.systems {
			s := r.of(name, row.event, outage)
			text := fmt.Sprintf(m.cell, whole(s.median()), len(s))
			if n := r.of(name, row.event, overlap).positive(); n > 0 {
				text += fmt.Sprintf(m.splitBrain, n, len(s))
			}
			cells = append(cells, text)
		}
		t.Row(cells...)
	}
	commits := strings.Join(headlineCommits(r), m.and)
	return block{"headline", t.String() + "\n" + fmt.Sprintf(m.commit, commits) + "\n", headlineSections()}
}

// headlineSections provide the samples of [headlineRows].
func headlineSections() []string { return []string{"crash", "pair-crash", "pair", "stop", "partition"} }

// headlineCommits returns the commits at which [headlineSections] were measured.
func headlineCommits(r *results) (commits []string) {
	for _, name := range headlineSections() {
		if s := r.Sections[name]; s != nil && !slices.Contains(commits, s.Commit) {
			commits = append(commits, s.Commit)
		}
	}
	return commits
}

// writeDocs writes those generated parts of the docs that a section provides samples for, if r has all their other samples too.
func writeDocs(r *results, section string) (err error) {
	isDue := func(sections []string) bool { return slices.Contains(sections, section) && r.has(sections) }
	if !r.Sections[section].Alone {
		err = update(pagePath, block{name: "origin", text: origin(r)})
	}
	if isDue(failoverSections()) {
		err = errors.Join(err, os.WriteFile(chartPath, chart(r), 0o644))
	}
	for _, b := range blocks(r) {
		if isDue(b.sections) {
			err = errors.Join(err, update(pagePath, b))
		}
	}
	for _, m := range readmes() {
		if isDue(headlineSections()) {
			err = errors.Join(err, update(m.path, m.headline(r)))
		}
	}
	return err
}

// update replaces a block in a file.
func update(path string, b block) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	start := "<!-- " + b.name + " -->\n"
	end := "<!-- end of " + b.name + " -->"
	before, rest, _ := strings.Cut(string(content), start)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return fmt.Errorf("%s has no block that ends with %s", path, end)
	}
	return os.WriteFile(path, []byte(before+start+b.text+end+after), 0o644)
}

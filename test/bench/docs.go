package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/vipd/vipd/election/pair"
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
	t := newTable(m.heads...)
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
		t.row(cells...)
	}
	commits := strings.Join(headlineCommits(r), m.and)
	return block{"headline", t.String() + "\n" + fmt.Sprintf(m.commit, commits) + "\n"}
}

// headlineCommits returns the commit of the run, and any other at which a section behind [headlineRows] was repeated.
func headlineCommits(r *results) []string {
	commits := []string{r.Commit}
	for _, name := range []string{"crash", "pair-crash", "pair", "stop", "partition"} {
		if s := r.Sections[name]; s != nil && !slices.Contains(commits, s.Commit) {
			commits = append(commits, s.Commit)
		}
	}
	return commits
}

// writeDocs writes the chart, and the generated parts of the page and the READMEs.
func writeDocs(r *results) error {
	problems := []error{os.WriteFile(chartPath, chart(r), 0o644), update(pagePath, blocks(r)...)}
	for _, m := range readmes() {
		problems = append(problems, update(m.path, m.headline(r)))
	}
	return errors.Join(problems...)
}

// update replaces blocks in a file.
func update(path string, blocks ...block) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text := string(content)
	for _, b := range blocks {
		start, end := "<!-- "+b.name+" -->\n", "<!-- end of "+b.name+" -->"
		before, rest, _ := strings.Cut(text, start)
		_, after, found := strings.Cut(rest, end)
		if !found {
			return fmt.Errorf("%s has no block that ends with %s", path, end)
		}
		text = before + start + b.text + end + after
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

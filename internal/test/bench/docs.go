package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

const (
	pagePath  = "docs/benchmarks.md"
	chartPath = "docs/failover.svg"
)

// readme is the wording of the headline figures in one language.
type readme struct {
	path       string
	heads      []string
	events     [3]string // crash, stop and partition
	cell       string    // median and number of runs
	splitBrain string    // in how many runs
	commit     string
}

func readmes() []readme {
	return []readme{
		{
			"README.md",
			[]string{"event", "vipd, `detect: 500ms`", "keepalived, defaults", "keepalived, equal detection time"},
			[3]string{crashed, stopped, partitioned},
			"%s ms (%d runs)", ", split brain in %[1]d of %[2]d runs", "Commit %s.",
		},
		{
			"README.zh-CN.md",
			[]string{"事件", "vipd，`detect: 500ms`", "keepalived，默认配置", "keepalived，相同检测时间"},
			[3]string{"持有者崩溃", "守护进程正常停止", "持有者与其他主机发生网络分区"},
			"%s ms（%d 次）", "，%[2]d 次中有 %[1]d 次脑裂", "对应提交 %s。",
		},
	}
}

func (m readme) headline(r *results) block {
	t := newTable(m.heads...)
	for i, event := range []string{crashed, stopped, partitioned} {
		cells := []string{m.events[i]}
		for _, name := range []string{plain, keepDefault, keepTuned} {
			s := r.of(name, event, outage)
			text := fmt.Sprintf(m.cell, whole(s.median()), len(s))
			if n := r.of(name, event, overlap).positive(); n > 0 {
				text += fmt.Sprintf(m.splitBrain, n, len(s))
			}
			cells = append(cells, text)
		}
		t.row(cells...)
	}
	return block{"headline", t.String() + "\n" + fmt.Sprintf(m.commit, r.Commit) + "\n"}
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

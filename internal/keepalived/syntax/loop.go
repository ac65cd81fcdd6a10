package syntax

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	loopHead = regexp.MustCompile(`^~(SEQx?|LST)[ \t]*\(([^)]*)\)`)
	listItem = regexp.MustCompile(`\{([^}]*)\}|[^\s,{}]+`)
)

// loop reads the rest of a line once for each value of a ~SEQ or ~LST.
func (p *parser) loop(at Place, text string, depth int) error {
	m := loopHead.FindStringSubmatch(text)
	var names []string
	var rows [][]string
	switch {
	case m == nil:
	case m[1] == "LST":
		names, rows = list(m[2])
	default:
		names, rows = p.sequence(at, m[2], m[1] == "SEQx")
	}
	if len(rows) == 0 {
		return at.Errorf("write ~SEQ(name, first, step, last) or ~LST(name, a, b), with at most "+strconv.Itoa(MaxStatements)+" values", "the loop is not valid")
	}
	if err := p.note(Directive{At: at, Kind: Loop, Text: m[0]}); err != nil {
		return err
	}
	for _, row := range rows {
		for i, name := range names {
			p.variables[name] = ""
			if i < len(row) {
				p.variables[name] = row[i]
			}
		}
		p.work += 16 * len(names)
		if err := p.line(at, text[len(m[0]):], depth+1); err != nil {
			return err
		}
	}
	if p.work > maxWork {
		return at.Errorf("write the values out", "variables and loops make the configuration too large")
	}
	return nil
}

// list reads "name, a, b" or "{x, y}, {1, 2}, {3, 4}".
func list(arguments string) (names []string, rows [][]string) {
	for _, item := range listItem.FindAllString(arguments, -1) {
		rows = append(rows, fields(strings.Trim(item, "{}")))
	}
	if len(rows) == 0 {
		return nil, nil
	}
	return rows[0], rows[1:]
}

// sequence reads "name, last", "name, first, last" or "name, first, step, last". It returns no rows if
// the arguments are not valid.
func (p *parser) sequence(at Place, arguments string, hex bool) (names []string, rows [][]string) {
	parts := fields(arguments)
	var numbers []int64
	for _, part := range parts[1:] {
		for range MaxDepth {
			part, _, _ = p.substitute(at, part) // what is left over is no number
		}
		n, err := strconv.ParseInt(part, 0, 32)
		if err != nil {
			return nil, nil
		}
		numbers = append(numbers, n)
	}
	if len(numbers) == 0 || len(numbers) > 3 {
		return nil, nil
	}
	first := numbers[0]
	step := int64(1)
	last := numbers[len(numbers)-1]
	if len(numbers) == 1 {
		first = 1
		if last < 0 {
			first = -1
		}
	}
	if len(numbers) == 3 {
		step = numbers[1]
	} else if first > last {
		step = -1
	}
	if step == 0 || (last-first)*step < 0 || (last-first)/step >= MaxStatements {
		return nil, nil
	}
	base := 10
	if hex {
		base = 16
	}
	for i := range (last-first)/step + 1 {
		rows = append(rows, []string{strconv.FormatInt(first+i*step, base)})
	}
	return parts[:1], rows
}

// fields splits text at commas and trims the parts. It returns at least one.
func fields(text string) []string {
	parts := strings.Split(text, ",")
	for i := range parts {
		parts[i] = strings.Trim(parts[i], blanks)
	}
	return parts
}

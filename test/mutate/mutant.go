package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
)

// mutant is one change of the source. Its name does not change when lines above it do.
type mutant struct {
	name     string // file, function and change
	file     string
	function string
	line     int
}

// rewriter builds the switches of the mutants into one file.
type rewriter struct {
	target
	file     string
	source   []byte
	set      *token.FileSet
	function string
	mutants  []mutant // of the whole package; a switch has the number of its mutant, from 1
	edits    []edit
	seen     map[ast.Node]bool // the conditions that have their mutants, and what must get none
}

// edit is text that comes in at an offset.
type edit struct {
	at     int
	closes bool
	number int // of its mutant
	text   string
}

// rewrite returns the file with the switches, and the mutants with those of this file.
func (t target) rewrite(file string, source []byte, mutants []mutant) ([]byte, []mutant, error) {
	r := &rewriter{target: t, file: file, source: source, set: token.NewFileSet(), mutants: mutants, seen: make(map[ast.Node]bool)}
	parsed, err := parser.ParseFile(r.set, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, nil, err
	}
	for _, d := range parsed.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil && t.changes(f.Name.Name) {
			if r.function = f.Name.Name; t.wiring {
				r.visitFunction(f.Type, f.Body)
			} else {
				ast.Inspect(f.Body, r.visit)
			}
		}
	}
	return r.result(), r.mutants, nil
}

func (r *rewriter) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BlockStmt:
		r.statements(n.List)
	case *ast.CommClause:
		r.statements(n.Body)
	case *ast.CaseClause:
		if len(n.List) == 1 && strings.HasPrefix(r.text(n.List[0]), "leftOut(") {
			return false
		}
		r.statements(n.Body)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			r.cases(n.Body.List)
		}
	case *ast.IfStmt:
		if strings.HasPrefix(r.text(n.Cond), "leftOut(") {
			return false
		}
		r.condition(n.Cond, token.LOR)
	case *ast.ReturnStmt:
		for _, result := range n.Results {
			if b, ok := result.(*ast.BinaryExpr); ok && isBool(b.Op) {
				r.condition(b, token.ILLEGAL)
			}
		}
	}
	return true
}

func (r *rewriter) cases(clauses []ast.Stmt) {
	for _, clause := range clauses {
		for _, cond := range clause.(*ast.CaseClause).List {
			r.condition(cond, token.LOR)
		}
	}
}

// condition leaves out each part of a condition: what stands in an "and" is true, what stands in an "or" false. An if or a
// case is as good as part of an "or". A value that stands alone is turned round.
func (r *rewriter) condition(e ast.Expr, within token.Token) {
	if p, ok := e.(*ast.ParenExpr); ok {
		r.condition(p.X, within)
		return
	}
	r.seen[e] = true
	b, binary := e.(*ast.BinaryExpr)
	if binary && (b.Op == token.LAND || b.Op == token.LOR) {
		r.condition(b.X, b.Op)
		r.condition(b.Y, b.Op)
		return
	}
	switch within {
	case token.LAND:
		r.wrap(e, "without "+r.text(e), "(", " || %s)")
	case token.LOR:
		r.wrap(e, "never "+r.text(e), "(", " && !%s)")
	default:
		r.wrap(e, "the opposite of "+r.text(e), "((", ") != %s)")
	}
	if !binary || r.wiring {
		return
	}
	equal := fmt.Sprintf("(%s) == (%s)", r.text(b.X), r.text(b.Y))
	switch b.Op {
	case token.LSS, token.GTR:
		r.wrap(e, "also if equal "+r.text(e), "(", " || %s && "+equal+")")
	case token.LEQ, token.GEQ:
		r.wrap(e, "not if equal "+r.text(e), "(", " && !(%s && "+equal+"))")
	default: // has no bound
	}
}

// statements drops each statement that does something and declares nothing. Locks and logs are left alone.
func (r *rewriter) statements(list []ast.Stmt) {
	for _, s := range list {
		switch s := s.(type) {
		case *ast.AssignStmt:
			if s.Tok == token.DEFINE {
				continue
			}
		case *ast.ExprStmt, *ast.IncDecStmt, *ast.SendStmt:
		default:
			continue
		}
		if text := r.text(s); !strings.Contains(text, "ock()") && !strings.Contains(text, "og.") && !strings.HasPrefix(text, "panic(") {
			r.wrap(s, "dropped "+text, "if !%s { ", " }")
		}
	}
}

// wrap puts text around a node; %s is the mutant's switch, and %d its number.
func (r *rewriter) wrap(n ast.Node, change, before, after string) {
	text := r.text(n)
	if strings.Contains(text, "leftOut(") || strings.Contains(text, "stallPoint(") {
		return // is there to be broken
	}
	if (text == "err != nil" || text == "err == nil") && (!r.wiring || r.system) {
		return // few of the system's errors can be had in a test
	}
	name := r.file + " " + r.function + ": " + change
	if !r.makes(name) {
		return
	}
	r.mutants = append(r.mutants, mutant{name, r.file, r.function, r.set.Position(n.Pos()).Line})
	number := strconv.Itoa(len(r.mutants))
	fill := strings.NewReplacer("%s", "mutant_("+number+")", "%d", number).Replace
	r.edits = append(r.edits,
		edit{r.offset(n.Pos()), false, len(r.mutants), fill(before)},
		edit{r.offset(n.End()), true, len(r.mutants), fill(after)})
}

// result applies the edits. Of several at one offset, those that close come first, the innermost of them first; nodes were
// visited from the outside in.
func (r *rewriter) result() []byte {
	slices.SortFunc(r.edits, func(a, b edit) int {
		switch {
		case a.at != b.at:
			return a.at - b.at
		case a.closes && !b.closes:
			return -1
		case b.closes && !a.closes:
			return 1
		case a.closes:
			return b.number - a.number
		}
		return a.number - b.number
	})
	var out bytes.Buffer
	from := 0
	for _, e := range r.edits {
		out.Write(r.source[from:e.at])
		out.WriteString(e.text)
		from = e.at
	}
	out.Write(r.source[from:])
	return out.Bytes()
}

func (r *rewriter) offset(p token.Pos) int { return r.set.Position(p).Offset }

// text is a node's source in one line.
func (r *rewriter) text(n ast.Node) string {
	return strings.Join(strings.Fields(string(r.source[r.offset(n.Pos()):r.offset(n.End())])), " ")
}

func isBool(op token.Token) bool {
	return slices.Contains([]token.Token{token.LAND, token.LOR, token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ}, op)
}

package main

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// The operators in this file make the mistakes of code that connects parts: a guard that always or never applies, a
// condition that is computed outside an if, an ignored error, and a field or variable that does not get its value.

// harmless matches the statements that only log, lock or release a context.
var harmless = regexp.MustCompile(`^(defer )?([\w.]*\.(Lock|Unlock)\(\)|(cancel|done)\(\)|([\w.]*\b[lL]og|` +
	`events\.\w+)\.(Debug|Info|Warn|Error)\(|\w+\.log[A-Z]\w*\()`)

// visitFunction changes the body of a function.
func (r *rewriter) visitFunction(signature *ast.FuncType, body *ast.BlockStmt) {
	var last string
	if results := signature.Results; results.NumFields() > 0 {
		last = r.text(results.List[len(results.List)-1].Type)
	}
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			r.visitFunction(n.Type, n.Body)
			return false
		case *ast.ReturnStmt:
			if len(n.Results) > 0 && len(n.Results) == signature.Results.NumFields() {
				r.returned(n, last)
			}
		case *ast.ExprStmt, *ast.DeferStmt:
			return !r.isHarmless(n.(ast.Stmt))
		default:
			r.visitWiring(n)
		}
		return true
	})
}

func (r *rewriter) visitWiring(n ast.Node) {
	switch n := n.(type) {
	case *ast.BlockStmt:
		r.effects(n.List)
	case *ast.CommClause:
		r.effects(n.Body)
	case *ast.CaseClause:
		r.effects(n.Body)
	case *ast.SwitchStmt:
		r.assignment(n.Init)
		for _, clause := range n.Body.List {
			for _, cond := range clause.(*ast.CaseClause).List {
				if n.Tag == nil {
					r.guard(cond, clause.(*ast.CaseClause).Body)
				}
			}
		}
	case *ast.IfStmt:
		r.assignment(n.Init)
		if n.Else == nil && !slices.ContainsFunc(n.Body.List, func(s ast.Stmt) bool { return !r.isHarmless(s) }) {
			ast.Inspect(n.Cond, func(part ast.Node) bool { r.seen[part] = true; return true })
		} else {
			r.guard(n.Cond, n.Body.List)
		}
	case *ast.BinaryExpr:
		if !r.seen[n] && (n.Op == token.LAND || n.Op == token.LOR) {
			r.condition(n, token.ILLEGAL)
		}
	case *ast.KeyValueExpr:
		r.field(n)
	}
}

func (r *rewriter) isHarmless(s ast.Stmt) bool { return harmless.MatchString(r.text(s)) }

// guard changes the condition of an if or a case.
func (r *rewriter) guard(cond ast.Expr, body []ast.Stmt) {
	if len(body) == 1 {
		r.seen[body[0]] = true // to skip it is to skip the guard
	}
	r.decision(cond)
}

// decision makes a condition always true and always false, and leaves out each of its parts.
func (r *rewriter) decision(e ast.Expr) {
	op, text := token.ILLEGAL, r.text(e)
	if b, ok := e.(*ast.BinaryExpr); ok {
		op = b.Op
	}
	if op != token.LAND && !strings.HasSuffix(text, "err != nil") {
		r.wrap(e, "always "+text, "(", " || %s)")
	}
	if op == token.LAND {
		r.wrap(e, "never "+text, "(", " && !%s)")
	}
	r.condition(e, token.LOR)
}

// returned changes the last result, if it is a decision or an error.
func (r *rewriter) returned(s *ast.ReturnStmt, kind string) {
	e := s.Results[len(s.Results)-1]
	switch text := r.text(e); {
	case kind == "bool" && text != "true" && text != "false":
		r.decision(e)
	case kind == "error" && text != "nil" && !r.seen[s] && !r.system:
		r.wrap(e, "ignored "+text, "zero_[error](%d, ", ")")
	}
}

// effects drops each statement that does something and declares nothing.
func (r *rewriter) effects(list []ast.Stmt) {
	for _, s := range list {
		switch a := s.(type) {
		case *ast.AssignStmt:
			if len(a.Rhs) > 1 || a.Tok == token.DEFINE {
				r.assignment(a)
				continue
			}
		case *ast.ExprStmt, *ast.IncDecStmt, *ast.SendStmt, *ast.DeferStmt:
		default:
			continue
		}
		if !r.isHarmless(s) && !r.seen[s] {
			r.wrap(s, "dropped "+r.text(s), "if !%s { ", " }")
		}
	}
}

// assignment lets each variable of an assignment keep its value. s may be nil, or another statement.
func (r *rewriter) assignment(s ast.Stmt) {
	a, ok := s.(*ast.AssignStmt)
	if !ok || a.Tok != token.ASSIGN || len(a.Lhs) != len(a.Rhs) {
		return
	}
	for i, value := range a.Rhs {
		if name := r.text(a.Lhs[i]); name != "_" {
			r.wrap(value, "dropped "+name+" = "+r.text(value), "keep_(%d, "+name+", ", ")")
		}
	}
}

// field leaves a field of a struct empty, unless its value is a literal, whose type may be that of the field.
func (r *rewriter) field(kv *ast.KeyValueExpr) {
	switch kv.Value.(type) {
	case *ast.BasicLit, *ast.CompositeLit, *ast.FuncLit:
		return
	}
	if key, ok := kv.Key.(*ast.Ident); ok && r.text(kv.Value) != "nil" {
		r.wrap(kv.Value, "no "+key.Name+": "+r.text(kv.Value), "zero_(%d, ", ")")
	}
}

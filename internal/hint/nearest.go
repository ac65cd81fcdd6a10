package hint

import "strings"

// Nearest returns the candidate that a word most likely misspells, with at most one wrong letter in
// three.
func Nearest(word string, candidates []string) (string, bool) {
	best := len(word)/3 + 1
	found := ""
	for _, candidate := range candidates {
		if d := distance(strings.ToLower(word), candidate); d < best && d <= max(1, len(candidate)/3) {
			best = d
			found = candidate
		}
	}
	return found, found != ""
}

// distance returns the Levenshtein distance between a and b. If a is much
// longer than b, it just returns a large number.
func distance(a, b string) int {
	if len(a) > 2*len(b)+2 {
		return len(a)
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

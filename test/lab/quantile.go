package lab

import "time"

// Quantile returns the smallest of the sorted values that is at least as large as the given share
// of the values, 0 … 1 (nearest rank). Without values it returns 0.
func Quantile(sorted []time.Duration, share float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	rank := int(share*float64(len(sorted)) + 0.999999)
	return sorted[min(max(rank, 1), len(sorted))-1]
}

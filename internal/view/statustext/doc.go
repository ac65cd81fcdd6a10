// Package statustext writes the output of `vipd status` and `vipd history`.
package statustext

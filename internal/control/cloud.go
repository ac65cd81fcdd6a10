package control

import "github.com/vipd/vipd/internal/cloud"

// The values of [Holder.Cloud] that need attention.
const (
	CloudPending = cloud.Pending // the provider has not confirmed that its address points at the holder
	CloudUnknown = cloud.Unknown // it has, and no longer answers
)

// ofCloud returns a metric that exists only with the key cloud.
func ofCloud(value func(cloud.Counts) int) func(Scrape) []sample {
	return func(s Scrape) []sample {
		if s.Figures.Cloud == nil {
			return nil
		}
		return one(float64(value(*s.Figures.Cloud)))
	}
}

func cloudConfirmed(s Scrape) []sample {
	if h := s.Holder; h != nil && h.Name == s.Node.Name && h.Cloud != "" {
		return is(h.Cloud != CloudPending)
	}
	return nil
}

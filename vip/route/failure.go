package route

// Failure is why routes or rules could not be added although the VIPs are bound.
type Failure struct{ Err error }

// Error returns the text of Err.
func (f Failure) Error() string { return f.Err.Error() }

// Unwrap returns Err.
func (f Failure) Unwrap() error { return f.Err }

// AddressesBound tells the agent that clients may reach the VIPs nonetheless.
func (Failure) AddressesBound() {}

// Command mutate changes lines on which safety rests, one at a time, and fails if the tests do not notice.
//
// A condition is left out of an "and" or an "or", an if or a case is never entered, a comparison takes or leaves its bound, a
// statement is dropped. In the code that wires the features together, a guard also always applies, an error is ignored, and
// a field or a variable does not get its value.
//
// All changes of a package are built into one test binary, each behind a switch that the environment turns on, so that a
// change costs no build. Only the tests that reach a change run for it. What survives must stand in accepted.txt with the
// reason why no test can or need tell the difference: who adds a line there has to give one.
package main

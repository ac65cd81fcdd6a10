// Command mutate changes lines on which safety rests, one at a time, and fails if the tests of their package do not notice.
//
// A condition is left out of an "and" or an "or", an if or a case is never entered, a comparison takes or leaves its bound, a
// statement is dropped. All changes of a package are built into one test binary, each behind a switch that the environment
// turns on, so that a change costs one run of the tests and no build. What survives must stand in accepted.txt with the
// reason why no test can or need tell the difference: who adds a line there has to give one.
package main

package kit

import (
	"fmt"
	"math/rand/v2"
	"os"
)

// An exhaustive test can take too long for every run, so it may run a sample of its cases. Samples with consecutive
// numbers cover all cases.

// SampleVariable selects a sample: with 7/5, a test runs sample 7 of one case in 5. If it is empty, all cases run.
const SampleVariable = "ROUNDTABLE_TEST_SAMPLE"

// SampleLogPrefix starts the line in which a test says what it has sampled.
const SampleLogPrefix = "sampled: "

// Sample returns the cases that SampleVariable selects, and logs how many they are. what names the cases, in the
// plural.
func Sample[C any](t TB, what string, cases []C) []C {
	t.Helper()
	text := os.Getenv(SampleVariable)
	if text == "" {
		return cases
	}
	var number, oneIn int
	if _, err := fmt.Sscanf(text, "%d/%d\n", &number, &oneIn); err != nil || number < 0 || oneIn < 1 {
		t.Fatalf("got %s=%q, want two numbers such as 7/5", SampleVariable, text)
	}
	picked := PickSample(cases, number, oneIn)
	t.Logf("%s%d of %d %s (%s=%s)", SampleLogPrefix, len(picked), len(cases), what, SampleVariable, text)
	return picked
}

// SampleRange is Sample for the numbers from 0 to n-1.
func SampleRange(t TB, what string, n int) []int {
	t.Helper()
	numbers := make([]int, n)
	for i := range numbers {
		numbers[i] = i
	}
	return Sample(t, what, numbers)
}

// PickSample returns one case in oneIn, and at least one, in their order.
func PickSample[C any](cases []C, number, oneIn int) (picked []C) {
	parts := min(oneIn, len(cases))
	// A fixed shuffle, because every fifth cell of a matrix may be a single column.
	for i, place := range rand.New(rand.NewPCG(1, 1)).Perm(len(cases)) {
		if place%parts == number%parts {
			picked = append(picked, cases[i])
		}
	}
	return picked
}

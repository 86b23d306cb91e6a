package nbtest

import (
	"context"
	"fmt"
	"slices"

	"logbook/internal/notebook/nbtest/sandbox"
)

// The files that every test has.
const (
	testFile   = "notebook_test.go"
	runnerFile = "runner_test.go"
)

// generate returns the files of a notebook's test, without their first line, and notes for the user.
func generate(
	ctx context.Context, n *notebook, accepted acceptedCode,
) (files map[string][]byte, notes []string, err error) {
	m, err := openModule(ctx, n)
	if err != nil {
		return nil, nil, err
	}
	defer m.close()
	m.accepted = accepted

	k := newKernel(ctx, n, m.environment)
	k.module = m
	var steps []*step
	for _, c := range n.cells {
		s, err := k.execute(c)
		if err != nil {
			return nil, nil, err
		}
		s.seesPath, err = s.seesPackagePath(m, n)
		if err != nil {
			return nil, nil, err
		}
		steps = append(steps, s)
	}

	failUnrunTests(steps)
	if !k.paths.inPlace {
		k.refuseOutsideCommits(steps)
	}

	notes, err = sandbox.Notes(n.dir, k.paths.patterns())
	if err != nil {
		return nil, nil, err
	}

	// The kernel does not vet, and go test does. Each round moves the cells that it rejects to programs of their own.
	for vetoed := map[int]bool{}; ; {
		g := &generator{kernel: k, steps: steps, shared: share(m, steps, vetoed), files: map[string][]byte{}, names: map[string]bool{}}
		if err := g.writeFiles(); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", n.path, err)
		}
		cells, err := g.vet()
		if err == nil {
			g.files[testFile] = g.literals.expand(g.files[testFile])
			return g.files, append(g.notes(m), notes...), nil
		}
		before := len(vetoed)
		for _, s := range steps {
			if slices.Contains(cells, s.number) || !slices.ContainsFunc(cells, g.sharesCodeOf) {
				vetoed[s.number] = true
			}
		}
		if len(vetoed) == before {
			return nil, nil, fmt.Errorf("%s: checking the test: %w", n.path, err)
		}
	}
}

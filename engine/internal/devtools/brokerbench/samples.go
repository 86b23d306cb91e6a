package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// samples has the values of one start of the brokers, by row and target, in the order of their rounds.
type samples map[string]map[string][]float64

func (s samples) add(row, target string, value float64) {
	if s[row] == nil {
		s[row] = map[string][]float64{}
	}
	s[row][target] = append(s[row][target], value)
}

// readSamples returns the starts in a file, or none if the file does not exist.
func readSamples(path string) (starts []samples, err error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &starts)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the earlier samples in %s: %w", path, err)
	}
	return starts, nil
}

func writeSamples(path string, starts []samples) error {
	data, err := json.Marshal(starts)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}

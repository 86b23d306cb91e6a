package main

import (
	"fmt"
	"slices"
)

// emptyCells is the number of cells that only print, which printTimes runs before each lesson.
const emptyCells = 5

// printTimes executes a lesson in the kernel, and prints a line for each cell: the lesson's name, the cell's number and
// its time in seconds. It first runs some cells that only print, whose lines have "empty" in place of a number.
func (o *options) printTimes(name string) error {
	l, err := readLesson(o.root, name)
	if err != nil {
		return err
	}
	timed := *l
	for i := range emptyCells { // they differ, so that each is compiled
		timed.blocks = slices.Concat([]block{{kind: code, text: fmt.Sprintf("%%%%\nfmt.Println(%d)", i)}}, timed.blocks)
	}
	ran, err := o.runNBClient(&timed)
	if err != nil {
		return err
	}
	cells := l.cells()
	for i, c := range slices.DeleteFunc(ran.Cells, func(c nbCell) bool { return c.Type != "code" }) {
		if i < emptyCells {
			if textOf(c.Outputs) != fmt.Sprint(emptyCells-1-i) {
				return fmt.Errorf("%s: an empty cell failed in the kernel:\n%s", name, textOf(c.Outputs))
			}
			fmt.Printf("%s empty %.3f\n", name, c.Metadata["seconds"])
			continue
		}
		c.Outputs = normalize(c.Outputs)
		if err := o.checkCell(l, cells[i-emptyCells], c, &notebook{}); err != nil {
			return err
		}
		fmt.Printf("%s %d %.3f\n", name, cells[i-emptyCells].number, c.Metadata["seconds"])
	}
	return nil
}

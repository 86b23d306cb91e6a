package schedule

// Gather starts an asynchronous operation for each item, in order. When the last of them has
// answered, it calls done with their values and errors, in the order of the items. Without items,
// it calls done at once.
func Gather[I, V any](items []I, start func(item I, answer func(V, error)), done func([]V, []error)) {
	if len(items) == 0 {
		done(nil, nil)
		return
	}

	values, errs := make([]V, len(items)), make([]error, len(items))
	latch := NewLatch(len(items))
	for i, item := range items {
		start(item, func(v V, err error) {
			values[i], errs[i] = v, err
			latch.CountDown(func() { done(values, errs) })
		})
	}
}

package kernel

import "context"

// CallInterruptSubscribers interrupts the current cell, including its steps that have not started.
func (k *Kernel) CallInterruptSubscribers() {
	k.Interrupted.Store(true)
	k.stockCallInterruptSubscribers()
}

// UntilInterrupt returns a context that ends once the current cell has been interrupted.
func (k *Kernel) UntilInterrupt() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	subscription := k.SubscribeInterrupt(func(SubscriptionId) { cancel() })
	if k.Interrupted.Load() {
		cancel()
	}

	return ctx, func() {
		k.UnsubscribeInterrupt(subscription)
		cancel()
	}
}

package stream

import "context"

// Each transaction runs in its own producer epoch (KIP-890). This lets the coordinator reject a delayed duplicate of
// an earlier commit request, which would commit part of the current transaction.

// endTransaction commits or aborts the open transaction. The next transaction must use a new producer epoch.
func (p *TransactionalProducer) endTransaction(ctx context.Context, commit bool) error {
	p.used = p.self
	next, err := p.c.t.EndTransaction(ctx, p.self, commit)
	if err == nil && next != p.self {
		p.self = next
		clear(p.sequences)
	}
	return err
}

// renewEpoch requests a new epoch if ending the previous transaction did not provide one.
func (p *TransactionalProducer) renewEpoch(ctx context.Context) error {
	if p.self != p.used {
		return nil
	}
	next, err := p.c.t.BeginProducer(ctx, p.self, p.opt.Timeout)
	if err == nil {
		p.self = next
		clear(p.sequences)
	}
	return err
}

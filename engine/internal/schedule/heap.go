package schedule

// Heap implements heap.Interface for items that track their own index, as heap.Fix and heap.Remove need.
type Heap[T HeapItem[T]] []T

// HeapItem is an element of a Heap.
type HeapItem[T any] interface {
	Before(other T) bool
	SetHeapIndex(i int)
}

// NotInHeap is the index of an item that has left its Heap.
const NotInHeap = -1

func (h Heap[T]) Len() int           { return len(h) }
func (h Heap[T]) Less(i, j int) bool { return h[i].Before(h[j]) }

func (h Heap[T]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].SetHeapIndex(i)
	h[j].SetHeapIndex(j)
}

func (h *Heap[T]) Push(x any) {
	x.(T).SetHeapIndex(len(*h))
	*h = append(*h, x.(T))
}

func (h *Heap[T]) Pop() any {
	last := len(*h) - 1
	item := (*h)[last]
	item.SetHeapIndex(NotInHeap)
	clear((*h)[last:])
	*h = (*h)[:last]
	return item
}

package stream_test

import (
	"fmt"

	"logbook/engine/stream"
)

func ExampleGroup_String() {
	p0, p1 := stream.Partition{Topic: "orders"}, stream.Partition{Topic: "orders", ID: 1}
	fmt.Println(stream.Group{
		Name: "billing", State: "Stable", Generation: 2, Members: map[string][]stream.Partition{"a": {p0, p1}},
		Offsets: []stream.GroupOffset{{Partition: p0, Offset: 10, HighWatermark: 50, Lag: 40}, {Partition: p1, Offset: 3, HighWatermark: -1, Lag: -1}},
	})
	// Output:
	// group "billing" state=Stable generation=2 members=1
	//   member "a" [orders/0 orders/1]
	//   orders/0 committed=10 end=50 lag=40
	//   orders/1 committed=3 end=unknown lag=unknown
}

func ExampleDelivered_String() {
	fmt.Println(stream.Appended{Topic: "orders", Partition: 1, Offset: 7})
	fmt.Println(stream.Delivered{Topic: "orders", Partition: 1, Offset: 7, Value: []byte("paid")})
	// Output:
	// orders/1 offset=7
	// orders/1 offset=7 key=null value="paid"
}

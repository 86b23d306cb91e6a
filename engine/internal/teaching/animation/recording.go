package animation

// Recording is the history of one partition, which the web page plays as an animation. Its slices are append-only and
// ordered by simulated time, in milliseconds. Keep it in sync with the TypeScript declarations in types.d.ts.
type Recording struct {
	Frames   []Frame   `json:"frames"`
	Messages []Message `json:"messages"`
	Events   []Event   `json:"events"`
	End      float64   `json:"end"`

	ClientMessages []ClientMessage `json:"clientMessages"`
}

// Frame is one frame of the animation: a snapshot of the cluster that is valid until the next frame's timestamp.
type Frame struct {
	At       float64           `json:"at"`
	Leader   int               `json:"leader"` // broker ID of the leader in the newest leader epoch, or 0 if it is down or no longer leads
	Brokers  []Broker          `json:"brokers"`
	Writes   []Write           `json:"writes,omitempty"`
	Consumed []string          `json:"consumed,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`

	Controller *Controller `json:"controller,omitempty"`
	Stall      *Stall      `json:"stall,omitempty"`
	Verdict    *Verdict    `json:"verdict,omitempty"`
	App        *App        `json:"app,omitempty"`
}

// Verdict is the judgment on a run that is true at a frame's time.
type Verdict struct {
	Kind string `json:"kind"` // as for an Event, or "past" for a violation that has ended
	Text string `json:"text"`
}

// App is the state of an application's topic and consumer group. A frame that has one shows no replicas.
type App struct {
	Coordinator int         `json:"coordinator"` // broker ID of the group coordinator, or 0
	LosingAck   bool        `json:"losingAck"`   // the next acknowledgment will be dropped
	Partitions  []Partition `json:"partitions"`
	Consumers   []Consumer  `json:"consumers"`
}

// Partition is a partition as a consumer group sees it.
type Partition struct {
	Leader    int     `json:"leader"`
	Owner     int     `json:"owner"` // the number of the consumer that it is assigned to, or 0
	Committed int     `json:"committed"`
	Lag       int     `json:"lag"`
	Log       []Entry `json:"log"` // the records below the high watermark
}

// Entry is a record in a Partition.
type Entry struct {
	Value     string `json:"value"`
	Processed int    `json:"processed"`         // how many times
	Problem   string `json:"problem,omitempty"` // "duplicate", "skipped" or "repeated"
}

// Consumer is a member of the application's consumer group.
type Consumer struct {
	State      string   `json:"state"` // such as "working" or "crashed"
	Partitions []int    `json:"partitions"`
	Batch      []string `json:"batch"` // polled and not yet processed
	Processed  []Work   `json:"processed"`
}

// Work is a value that a Consumer has processed.
type Work struct {
	Value string `json:"value"`
	Again bool   `json:"again,omitempty"` // some consumer had processed the value before
}

// Controller is the state of the controller quorum.
type Controller struct {
	State     string `json:"state"`     // "active", "electing" or "no quorum"
	Active    int    `json:"active"`    // broker ID of the active controller, or 0
	Reachable int    `json:"reachable"` // how many voters are running, connected and able to vote
	Voters    int    `json:"voters"`
}

// Stall explains why writes cannot succeed at the moment.
type Stall struct {
	Text  string `json:"text"`
	Error string `json:"error,omitempty"` // the Kafka error that Text names; empty if requests only wait
}

// Broker is one broker's state in an animation frame: its log, and its own view of the partition's leader and ISR.
type Broker struct {
	Down          string   `json:"down,omitempty"`   // how the broker was stopped; empty while it is running
	Wiped         bool     `json:"wiped,omitempty"`  // its disk was wiped, and it has not run since
	Faults        []string `json:"faults,omitempty"` // such as "isolated" and "slow"
	Controller    bool     `json:"controller,omitempty"`
	Replica       bool     `json:"replica"`
	Role          string   `json:"role"`
	Leader        int      `json:"leader"`
	Epoch         int32    `json:"epoch"`
	ISR           []int    `json:"isr,omitempty"`
	Eligible      []int    `json:"eligible,omitempty"`
	HighWatermark int      `json:"hw"`
	Log           []Record `json:"log,omitempty"`
	Unsynced      int      `json:"unsynced,omitempty"` // how many records at the end of Log are not fsynced
	Problem       string   `json:"problem,omitempty"`  // why the replica does not work
	Removed       []Record `json:"removed,omitempty"`  // records that were truncated or lost from Log, and not fetched again
}

// Record is a record in a replica's log.
type Record struct {
	Value string `json:"value"`
	Epoch int32  `json:"epoch"`
	Cause string `json:"cause,omitempty"` // for a removed record, the reason, such as "truncated"
}

// Write is a produce request and its current state, such as pending, committed or lost.
type Write struct {
	Value        string `json:"value"`
	Acks         string `json:"acks"`
	State        string `json:"state"`
	Acknowledged bool   `json:"acknowledged"`
	Error        string `json:"error,omitempty"`    // the name of the Kafka error that the producer got
	Attempts     int    `json:"attempts,omitempty"` // how many times a producer that retries has sent it
}

// Message is a message between brokers, with its send and arrival times. When its state changes, the recording gets a
// new entry with the same ID, which supersedes this one.
type Message struct {
	ID     int     `json:"id"`
	At     float64 `json:"at"`
	Until  float64 `json:"until"`
	From   int     `json:"from"`
	To     int     `json:"to"`
	Class  string  `json:"class"` // the category, which selects how the message is drawn: "records", "fetch", "controller" or "idle"
	Text   string  `json:"text"`
	Fields string  `json:"fields"`         // the message's contents, as a JSON object
	Fate   string  `json:"fate,omitempty"` // "held" or "dropped" if the simulated network held back or dropped the message
}

// ClientMessage is a request from a client to a broker, or a response.
type ClientMessage struct {
	At        float64 `json:"at"`
	Until     float64 `json:"until"`
	Client    string  `json:"client"` // "producer", "consumer", or a member of a group such as "consumer-1"
	Partition *int    `json:"partition,omitempty"`
	Broker    int     `json:"broker"`
	Request   bool    `json:"request"`
	Class     string  `json:"class"` // "produce", "ack", "error", "read", "commit" or "group"
	Text      string  `json:"text"`
	Fate      string  `json:"fate,omitempty"` // "dropped" if the message was lost
}

// Event is a line of the event log.
type Event struct {
	At float64 `json:"at"`
	// Kind is the event type, which determines its color on the page. Three types are verdicts: "violation" (a guarantee
	// was broken), "solved" (the guarantee held, or the user solved a challenge) and "missed" (the user failed a challenge).
	Kind string `json:"kind"`
	Text string `json:"text"`
}

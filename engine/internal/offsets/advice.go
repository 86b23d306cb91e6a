package offsets

// ShareGroupAdvice says how to position a share group whose offsets were not carried over. It names
// each topic, because --all-topics sets nothing for a group without offsets, and still succeeds.
const ShareGroupAdvice = "before you start any clients, run for each of the group's topics: " +
	"kafka-share-groups.sh --bootstrap-server HOST:PORT --reset-offsets " +
	"--group GROUP --topic TOPIC --to-latest --execute; " +
	"if the group has not finished its records, use --to-earliest, which repeats the finished ones"

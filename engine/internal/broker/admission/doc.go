// Package admission limits the memory and the connections that clients can use on a broker.
//
// [Memory] is a budget shared by all in-flight requests. It covers their raw bytes, their decoded form, and their
// unwritten responses.
//
// [ConnLimiter] is a limited pool of connection slots. When all are taken, it evicts an idle connection from the client
// address with the most connections.
package admission

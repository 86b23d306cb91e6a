// Package clienttest sweeps services that use sarama and kafka-go. It is a module of its own, so
// that Logbook does not require sarama. Its go.work supplies Logbook and Logbook's requirements.
package clienttest

package envfile

// kafkaClientProperties maps Kafka client properties to the equivalent LOGBOOK_* variables, for use in error messages.
var kafkaClientProperties = map[string]string{
	"bootstrap.servers":        "LOGBOOK_BROKERS=kafka://host:port",
	"security.protocol":        "LOGBOOK_TLS_CA for TLS, and LOGBOOK_USER and LOGBOOK_TOKEN for SASL",
	"sasl.mechanism":           "LOGBOOK_BROKERS=kafka://host:port?sasl=MECHANISM",
	"sasl.mechanisms":          "LOGBOOK_BROKERS=kafka://host:port?sasl=MECHANISM",
	"sasl.jaas.config":         "LOGBOOK_USER and LOGBOOK_TOKEN",
	"sasl.username":            "LOGBOOK_USER",
	"sasl.password":            "LOGBOOK_TOKEN",
	"ssl.ca.location":          "LOGBOOK_TLS_CA",
	"ssl.truststore.location":  "LOGBOOK_TLS_CA, with a PEM file",
	"ssl.keystore.location":    "LOGBOOK_TLS_CERT and LOGBOOK_TLS_KEY, with PEM files",
	"ssl.certificate.location": "LOGBOOK_TLS_CERT",
	"ssl.key.location":         "LOGBOOK_TLS_KEY",
}

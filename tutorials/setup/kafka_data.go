package setup

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"

	"logbook/engine/lab"
)

// KafkaData unpacks a data directory written by Apache Kafka 4.3.1 into a lesson's scratch directory, and returns its path.
func KafkaData(lesson string) string {
	f := lab.Must(os.Open(lab.Source("engine/internal/migrate/kafkadir/testdata/kafka-4.3.1.tar.gz")))
	defer f.Close()
	archive := tar.NewReader(lab.Must(gzip.NewReader(f)))
	files := map[string][]byte{}
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return Files(lesson, files)
		}
		lab.Check(err)
		if header.Typeflag == tar.TypeReg {
			files[header.Name] = lab.Must(io.ReadAll(archive))
		}
	}
}

package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/md5" // a Debian package lists the MD5 checksums of its files
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"logbook/engine/internal/release"
)

func byName(a, b file) int { return strings.Compare(a.name, b.name) }

// buildTarball returns a .tar.gz with the files and their parent directories under folder, owned by root.
func buildTarball(folder string, files []file, when time.Time) ([]byte, error) {
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	w := tar.NewWriter(zipped)
	sorted := slices.Clone(files)
	slices.SortFunc(sorted, byName)
	made := map[string]bool{".": true}
	var folders func(dir string) error
	folders = func(dir string) error {
		if made[dir] {
			return nil
		}
		made[dir] = true
		if err := folders(path.Dir(dir)); err != nil {
			return err
		}
		return w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: entryName(folder, dir) + "/", Mode: 0o755, ModTime: when, Uname: "root", Gname: "root"})
	}
	for _, f := range sorted {
		name := path.Join(folder, f.name)
		if err := folders(path.Dir(name)); err != nil {
			return nil, err
		}
		if err := w.WriteHeader(&tar.Header{
			Name: entryName(folder, name), Mode: int64(f.mode), Size: int64(len(f.data)), ModTime: when, Uname: "root", Gname: "root",
		}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := errors.Join(w.Close(), zipped.Close())
	return out.Bytes(), err
}

// entryName returns a file's path in a tar archive: "./" + name if the archive has no top-level folder, as in a Debian
// package. Otherwise it returns name, which must already start with the folder.
func entryName(folder, name string) string {
	if folder == "" {
		return "./" + name
	}
	return name
}

// buildDeb returns a Debian package with the files under /usr, the systemd unit and its settings file.
func buildDeb(architecture string, files []file, when time.Time) ([]byte, error) {
	var data []file
	for _, f := range files {
		name := "usr/" + f.name
		if strings.HasPrefix(f.name, "share/man/") { // Debian policy requires compressed man pages
			packed, err := gzipBytes(f.data)
			if err != nil {
				return nil, err
			}
			f.data, name = packed, name+".gz"
		}
		name = strings.Replace(name, "usr/share/zsh/site-functions/", "usr/share/zsh/vendor-completions/", 1)
		data = append(data, file{name, f.mode, f.data})
	}
	for to, from := range map[string]string{
		"usr/lib/systemd/system/logbook.service": "engine/deploy/logbook.service",
		"usr/share/doc/logbook/copyright":        "engine/deploy/debian/copyright",
	} {
		text, err := os.ReadFile(from)
		if err != nil {
			return nil, err
		}
		data = append(data, file{to, 0o644, text})
	}
	settings, err := os.ReadFile(".env.example")
	if err != nil {
		return nil, err
	}
	head, err := os.ReadFile("engine/deploy/debian/settings")
	if err != nil {
		return nil, err
	}
	_, defaults, _ := strings.Cut(string(settings), "\n\n") // drop the example file's usage header
	data = append(data, file{"etc/logbook/logbook.env", 0o640, append(head, defaults...)})

	slices.SortFunc(data, byName)
	size := 0
	var sums strings.Builder
	for _, f := range data {
		size += len(f.data)
		if !strings.HasPrefix(f.name, "etc/") {
			fmt.Fprintf(&sums, "%x  %s\n", md5.Sum(f.data), f.name)
		}
	}
	control, err := os.ReadFile("engine/deploy/debian/control")
	if err != nil {
		return nil, err
	}
	fields := strings.NewReplacer("VERSION", debianVersion(release.Version), "ARCHITECTURE", architecture, "SIZE", fmt.Sprint((size+1023)/1024))
	described := fields.Replace(string(control))
	about := []file{
		{"control", 0o644, []byte(described)},
		{"md5sums", 0o644, []byte(sums.String())},
		{"conffiles", 0o644, []byte("/etc/logbook/logbook.env\n")},
	}
	for _, script := range []string{"postinst", "prerm", "postrm"} {
		text, err := os.ReadFile(path.Join("engine/deploy/debian", script))
		if err != nil {
			return nil, err
		}
		about = append(about, file{script, 0o755, text})
	}
	packedAbout, err := buildTarball("", about, when)
	if err != nil {
		return nil, err
	}
	packedData, err := buildTarball("", data, when)
	if err != nil {
		return nil, err
	}
	return buildAr([]file{{"debian-binary", 0o644, []byte("2.0\n")}, {"control.tar.gz", 0o644, packedAbout}, {"data.tar.gz", 0o644, packedData}}, when), nil
}

// debianVersion marks a pre-release with a tilde, so that dpkg orders it before the release.
func debianVersion(version string) string { return strings.Replace(version, "-", "~", 1) }

// buildAr returns an ar archive, the container format of Debian packages. Each file has a 60-byte header.
func buildAr(files []file, when time.Time) []byte {
	var out bytes.Buffer
	out.WriteString("!<arch>\n")
	for _, f := range files {
		fmt.Fprintf(&out, "%-16s%-12d%-6d%-6d%-8o%-10d`\n", f.name, when.Unix(), 0, 0, 0o100000|f.mode, len(f.data))
		out.Write(f.data)
		if len(f.data)%2 == 1 {
			out.WriteByte('\n')
		}
	}
	return out.Bytes()
}

func gzipBytes(data []byte) ([]byte, error) {
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(data)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

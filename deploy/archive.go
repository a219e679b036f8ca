package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
)

// archive packs the files into one directory of a tar.gz file, or of a zip file for Windows.
func (r *release) archive(t target, files []file) (name string, content []byte, err error) {
	dir := fmt.Sprintf("weensydb_%s_%s_%s", r.version, t.os, t.arch)
	extension, pack := ".tar.gz", r.packTar
	if t.os == "windows" {
		extension, pack = ".zip", r.packZip
	}
	var out bytes.Buffer
	err = pack(&out, dir, files)
	return dir + extension, out.Bytes(), err
}

func (r *release) packTar(out io.Writer, dir string, files []file) error {
	compressed := gzip.NewWriter(out)
	w := tar.NewWriter(compressed)
	for _, f := range files {
		content, err := os.ReadFile(f.source)
		if err != nil {
			return err
		}
		header := tar.Header{Name: path.Join(dir, f.name), Mode: int64(f.mode), Size: int64(len(content)), ModTime: r.time}
		if err := w.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := w.Write(content); err != nil {
			return err
		}
	}
	return errors.Join(w.Close(), compressed.Close())
}

func (r *release) packZip(out io.Writer, dir string, files []file) error {
	w := zip.NewWriter(out)
	for _, f := range files {
		content, err := os.ReadFile(f.source)
		if err != nil {
			return err
		}
		header := zip.FileHeader{Name: path.Join(dir, f.name), Method: zip.Deflate, Modified: r.time}
		header.SetMode(f.mode)
		entry, err := w.CreateHeader(&header)
		if err != nil {
			return err
		}
		if _, err := entry.Write(content); err != nil {
			return err
		}
	}
	return w.Close()
}

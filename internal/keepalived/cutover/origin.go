package cutover

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Origin says how keepalived ran before the cutover, so that a rollback can restore that.
type Origin struct {
	File string `json:"file"` // its configuration
	// Unit starts it at boot, and now too unless there is a Command. It may then be "".
	Unit string `json:"unit,omitempty"`
	// Command is set if something else has started it, such as rc.local. It runs in Dir.
	Command []string `json:"command,omitempty"`
	Dir     string   `json:"dir,omitempty"`
	// Unmanaged says that no enabled unit starts it, so whatever does cannot be disabled.
	Unmanaged bool `json:"unmanaged,omitempty"`
	// OtherVRRP says that another program on this host speaks VRRP too.
	OtherVRRP bool `json:"other_vrrp,omitempty"`
}

// Packaged is the origin of a distribution's keepalived. It is assumed if none was saved.
func Packaged() Origin { return Origin{File: defaultFile, Unit: "keepalived.service"} }

// SavedFile is where the configuration with VRRP is kept while keepalived must not find it.
func (o Origin) SavedFile() string { return o.File + ".vrrp" }

// Conf returns the configuration with VRRP, wherever it is now; "" if there is none.
func (o Origin) Conf() Conf {
	conf, _ := ReadConf("/", o.File)
	if saved, err := ReadConf("/", o.SavedFile()); err == nil && !conf.HasVRRP() {
		return saved
	}
	return conf
}

// OriginFile is the path of a saved [Origin]. It is beside vipd's configuration, where only root can write.
type OriginFile string

const originExtension = ".cutover"

// OriginFileOf returns that of the instance with a configuration.
func OriginFileOf(config string) OriginFile {
	return OriginFile(strings.TrimSuffix(config, filepath.Ext(config)) + originExtension)
}

// Others returns the files of all instances in the same directory.
func (f OriginFile) Others() (files []OriginFile) {
	names, _ := filepath.Glob(filepath.Join(filepath.Dir(string(f)), "*"+originExtension)) // the pattern is valid
	for _, name := range names {
		files = append(files, OriginFile(name))
	}
	return files
}

// Read returns the zero Origin if the file does not exist.
func (f OriginFile) Read() (o Origin, _ error) {
	text, err := os.ReadFile(string(f))
	if errors.Is(err, os.ErrNotExist) {
		return o, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil {
		return o, fmt.Errorf("read how keepalived was started from %s: %w", f, err)
	}
	return o, nil
}

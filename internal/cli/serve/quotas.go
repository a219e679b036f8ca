package serve

import (
	"log/slog"

	"weensydb"
)

// LoadQuotas reads the quota file, unless name is "", into the configuration. Run reloads it.
func (o *Options) LoadQuotas(name string) (err error) {
	if name == "" {
		return nil
	}
	s := newFileSet(name)
	s.lines, s.kind, s.kept = name, "quota file", "quotas stay"
	s.load = func() error { return o.Config.Quotas.Reload() }
	s.tell = func(log *slog.Logger) {
		log.Info("reloaded the quotas")
		for _, warning := range o.Config.QuotaWarnings() {
			log.Warn(warning)
		}
	}
	o.files = append(o.files, s)
	o.Config.Quotas, err = weensydb.LoadQuotas(name)
	return err
}

package cli

import (
	"log/slog"
	"time"

	"github.com/sirupsen/logrus"
	logrusslog "github.com/sirupsen/logrus/hooks/slog"
	"github.com/urfave/cli/v2"
	"k8s.io/klog/v2"
)

func logFormatFlag() cli.Flag {
	return &cli.StringFlag{Name: "log-format", EnvVars: []string{"FLEET_LOG_FORMAT"}, Value: "text", Usage: "log format: text or json", Action: setLogFormat}
}

func setLogFormat(_ *cli.Context, format string) error {
	switch format {
	case "", "text":
	case "json":
		logrus.SetFormatter(&logrus.JSONFormatter{TimestampFormat: time.RFC3339Nano})
		// client-go logs through klog; Helm and lasso through the standard library.
		logger := slog.New(logrusslog.NewHandler(logrus.StandardLogger(), nil))
		slog.SetDefault(logger)
		klog.SetSlogLogger(logger)
		// Keep klog's verbosity filter in front, or --debug-level would log API responses, including Secrets.
		klog.SetLogger(klog.Background())
	default:
		return usagef("--log-format (FLEET_LOG_FORMAT) must be text or json, not %q", format)
	}
	return nil
}

func logsJSON() bool {
	_, ok := logrus.StandardLogger().Formatter.(*logrus.JSONFormatter)
	return ok
}

package safetext

import "regexp"

// urlCredentials also matches a password with an unescaped slash, but not the port in HOST:5000/chart@sha256:DIGEST.
var urlCredentials = regexp.MustCompile(`://(?:[^/\s":]*:\d*[^\d/\s"][^\s"]*|[^/\s"]+)@`)

// ReplaceURLCredentials replaces USER:PASSWORD@ in every URL of a text, valid or not.
func ReplaceURLCredentials(text, with string) string {
	return urlCredentials.ReplaceAllLiteralString(text, "://"+with)
}

package registration

import (
	"crypto/x509"
	"time"

	"github.com/rancher/fleet/pkg/expiry"
	"github.com/rancher/fleet/pkg/safetext"
)

// Printable has moved.
//
// Deprecated: Use [safetext.Printable].
func Printable(text string, limit int) string {
	return safetext.Printable(text, limit)
}

// Shown has moved.
//
// Deprecated: Use [safetext.ForTerminal].
func Shown(text string, limit int) string {
	return safetext.ForTerminal(text, limit)
}

// Steady has moved.
//
// Deprecated: Use [safetext.StableError].
func Steady(text string, limit int) string {
	return safetext.StableError(text, limit)
}

// Life has moved.
//
// Deprecated: Use [expiry.Lifetime].
type Life = expiry.Lifetime

// Lives has moved.
//
// Deprecated: Use [expiry.ClusterLifetimes].
type Lives = expiry.ClusterLifetimes

// LifeOfCA has moved.
//
// Deprecated: Use [expiry.OfCA].
func LifeOfCA(bundle []byte, now time.Time) Life {
	return expiry.OfCA(bundle, now)
}

// LifeOfChain has moved.
//
// Deprecated: Use [expiry.OfChain].
func LifeOfChain(chain []byte) Life {
	return expiry.OfChain(chain)
}

// Sooner has moved.
//
// Deprecated: Use [expiry.Earliest].
func Sooner(a, b Life) Life {
	return expiry.Earliest(a, b)
}

// CertificatesIn has moved.
//
// Deprecated: Use [expiry.ParseCertificates].
func CertificatesIn(bundle []byte) []*x509.Certificate {
	return expiry.ParseCertificates(bundle)
}

// DescribeCertificate has moved.
//
// Deprecated: Use [expiry.DescribeCertificate].
func DescribeCertificate(c *x509.Certificate) string {
	return expiry.DescribeCertificate(c)
}

// CertificateFingerprint has moved.
//
// Deprecated: Use [expiry.CertificateFingerprint].
func CertificateFingerprint(c *x509.Certificate) string {
	return expiry.CertificateFingerprint(c)
}

// CertificateSHA256 has moved.
//
// Deprecated: Use [expiry.CertificateSHA256].
func CertificateSHA256(c *x509.Certificate) string {
	return expiry.CertificateSHA256(c)
}

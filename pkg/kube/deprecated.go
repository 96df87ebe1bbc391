package kube

import (
	"context"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rancher/wrangler/v3/pkg/apply"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/record"
	"k8s.io/utils/clock"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/expiry"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/kube/clientfactory"
	"github.com/rancher/fleet/pkg/kube/process"
	"github.com/rancher/fleet/pkg/kube/satoken"
)

// ClientsNamed has moved.
//
// Deprecated: Use [clientconfig.NewClientset].
func ClientsNamed(cfg *rest.Config, userAgent string) (kubernetes.Interface, error) {
	return clientconfig.NewClientset(cfg, userAgent)
}

// AsBearer has moved.
//
// Deprecated: Use [clientconfig.AsBearer].
func AsBearer(cfg *rest.Config, token, userAgent string) (dynamic.Interface, error) {
	return clientconfig.AsBearer(cfg, token, userAgent)
}

// MaxAnswer has moved.
//
// Deprecated: Use [clientconfig.MaxResponseBytes].
const MaxAnswer = clientconfig.MaxResponseBytes

// CallTimeout has moved.
//
// Deprecated: Use [clientconfig.CallTimeout].
const CallTimeout = clientconfig.CallTimeout

// RESTConfig has moved.
//
// Deprecated: Use [clientconfig.ForProcess].
func RESTConfig(kubeconfig, context, userAgent string) (*rest.Config, error) {
	return clientconfig.ForProcess(kubeconfig, context, userAgent)
}

// WithCallTimeout has moved.
//
// Deprecated: Use [clientconfig.WithCallTimeout].
func WithCallTimeout(cfg *rest.Config, d time.Duration) {
	clientconfig.WithCallTimeout(cfg, d)
}

// Surroundings has moved.
//
// Deprecated: Use [clientconfig.ProxyEnv].
type Surroundings = clientconfig.ProxyEnv

// ElsewhereConfig has moved.
//
// Deprecated: Use [clientconfig.ForPreflight].
func ElsewhereConfig(server string, ca []byte, token, tlsMode string, around Surroundings, timeout time.Duration) (*rest.Config, error) {
	return clientconfig.ForPreflight(server, ca, token, tlsMode, around, timeout)
}

// MaxKubeconfig has moved.
//
// Deprecated: Use [clientconfig.MaxKubeconfig].
const MaxKubeconfig = clientconfig.MaxKubeconfig

// DownstreamConfig has moved.
//
// Deprecated: Use [clientconfig.ForDownstream].
func DownstreamConfig(data []byte, tlsMode string, timeout time.Duration) (*rest.Config, error) {
	return clientconfig.ForDownstream(data, tlsMode, timeout)
}

// UpstreamConfig has moved.
//
// Deprecated: Use [clientconfig.ForAgent].
func UpstreamConfig(data []byte, tlsMode string, timeout time.Duration) (*rest.Config, error) {
	return clientconfig.ForAgent(data, tlsMode, timeout)
}

// ParseKubeconfig has moved.
//
// Deprecated: Use [clientconfig.ParseKubeconfig].
func ParseKubeconfig(data []byte) (*rest.Config, error) {
	return clientconfig.ParseKubeconfig(data)
}

// BuildKubeconfig has moved.
//
// Deprecated: Use [clientconfig.BuildKubeconfig].
func BuildKubeconfig(server string, ca []byte, token, namespace string) ([]byte, error) {
	return clientconfig.BuildKubeconfig(server, ca, token, namespace)
}

// LivesOf has moved.
//
// Deprecated: Use [clientconfig.ClusterLifetimes].
func LivesOf(c *fleet.Cluster, secret *corev1.Secret, hubCA []byte, now time.Time) expiry.ClusterLifetimes {
	return clientconfig.ClusterLifetimes(c, secret, hubCA, now)
}

// KubeconfigLives has moved.
//
// Deprecated: Use [clientconfig.KubeconfigLifetimes].
func KubeconfigLives(data []byte, now time.Time) (credential, ca expiry.Lifetime) {
	return clientconfig.KubeconfigLifetimes(data, now)
}

// ErrLinkLocal has moved.
//
// Deprecated: Use [clientconfig.ErrLinkLocal].
var ErrLinkLocal = clientconfig.ErrLinkLocal

// EnvProxyCA has moved.
//
// Deprecated: Use [clientconfig.EnvProxyCA].
const EnvProxyCA = clientconfig.EnvProxyCA

// ProxyTLSError has moved.
//
// Deprecated: Use [clientconfig.ProxyTLSError].
type ProxyTLSError = clientconfig.ProxyTLSError

// RedirectError has moved.
//
// Deprecated: Use [clientconfig.RedirectError].
type RedirectError = clientconfig.RedirectError

// TLSStrict has moved.
//
// Deprecated: Use [clientconfig.TLSStrict].
const TLSStrict = clientconfig.TLSStrict

// TLSSystemStore has moved.
//
// Deprecated: Use [clientconfig.TLSSystemStore].
const TLSSystemStore = clientconfig.TLSSystemStore

// WithTrust has moved.
//
// Deprecated: Use [clientconfig.WithTrust].
func WithTrust(cfg *rest.Config, mode string, ca []byte) error {
	return clientconfig.WithTrust(cfg, mode, ca)
}

// UserConfig has moved.
//
// Deprecated: Use [clientconfig.ForUser].
func UserConfig(kubeconfig, context, userAgent string) (*rest.Config, error) {
	return clientconfig.ForUser(kubeconfig, context, userAgent)
}

// UserNamespace has moved.
//
// Deprecated: Use [clientconfig.UserNamespace].
func UserNamespace(kubeconfig, context string) string {
	return clientconfig.UserNamespace(kubeconfig, context)
}

// UserContexts has moved.
//
// Deprecated: Use [clientconfig.UserContexts].
func UserContexts(kubeconfig string) []string {
	return clientconfig.UserContexts(kubeconfig)
}

// Election has moved.
//
// Deprecated: Use [process.Election].
type Election = process.Election

// EnvLeaseDuration has moved.
//
// Deprecated: Use [process.EnvLeaseDuration].
const EnvLeaseDuration = process.EnvLeaseDuration

// EnvRenewDeadline has moved.
//
// Deprecated: Use [process.EnvRenewDeadline].
const EnvRenewDeadline = process.EnvRenewDeadline

// EnvRetryPeriod has moved.
//
// Deprecated: Use [process.EnvRetryPeriod].
const EnvRetryPeriod = process.EnvRetryPeriod

// ElectionFromEnv has moved.
//
// Deprecated: Use [process.ElectionFromEnv].
func ElectionFromEnv(getenv func(string) string) (Election, error) {
	return process.ElectionFromEnv(getenv)
}

// Identity has moved.
//
// Deprecated: Use [process.Identity].
func Identity(podName string) string {
	return process.Identity(podName)
}

// Endpoints has moved.
//
// Deprecated: Use [process.Endpoints].
type Endpoints = process.Endpoints

// EventOptions has moved.
//
// Deprecated: Use [process.EventOptions].
type EventOptions = process.EventOptions

// NewRecorder has moved.
//
// Deprecated: Use [process.NewRecorder].
func NewRecorder(ctx context.Context, clients kubernetes.Interface, o EventOptions) record.EventRecorder {
	return process.NewRecorder(ctx, clients, o)
}

// Checks has moved.
//
// Deprecated: Use [process.Checks].
type Checks = process.Checks

// HealthHandler has moved.
//
// Deprecated: Use [process.HealthHandler].
func HealthHandler(live, ready Checks) http.Handler {
	return process.HealthHandler(live, ready)
}

// ErrLeadershipLost has moved.
//
// Deprecated: Use [process.ErrLeadershipLost].
var ErrLeadershipLost = process.ErrLeadershipLost

// Lead has moved.
//
// Deprecated: Use [process.Lead].
func Lead(ctx context.Context, clients kubernetes.Interface, e Election, run func(ctx context.Context) error) error {
	return process.Lead(ctx, clients, e, run)
}

// NewRegistry has moved.
//
// Deprecated: Use [process.NewRegistry].
func NewRegistry() *prometheus.Registry {
	return process.NewRegistry()
}

// MetricsHandler has moved.
//
// Deprecated: Use [process.MetricsHandler].
func MetricsHandler(registry prometheus.Gatherer) http.Handler {
	return process.MetricsHandler(registry)
}

// Touch has moved.
//
// Deprecated: Use [process.Connectivity].
type Touch = process.Connectivity

// Presence has moved.
//
// Deprecated: Use [process.APIMonitor].
type Presence = process.APIMonitor

// NewPresence has moved.
//
// Deprecated: Use [process.NewAPIMonitor].
func NewPresence(clock clock.WithTicker, pace func() time.Duration, probe func(context.Context) error) *Presence {
	return process.NewAPIMonitor(clock, pace, probe)
}

// ProbeLease has moved.
//
// Deprecated: Use [process.ProbeLease].
func ProbeLease(clients kubernetes.Interface, namespace, name string) func(context.Context) error {
	return process.ProbeLease(clients, namespace, name)
}

// Serve has moved.
//
// Deprecated: Use [process.Serve].
func Serve(ctx context.Context, addr string, handler http.Handler) {
	process.Serve(ctx, addr, handler)
}

// Downstream has moved.
//
// Deprecated: Use [clientfactory.Downstream].
type Downstream = clientfactory.Downstream

// NewDownstream has moved.
//
// Deprecated: Use [clientfactory.NewDownstream].
func NewDownstream(cfg *rest.Config) (*Downstream, error) {
	return clientfactory.NewDownstream(cfg)
}

// IgnoreGone has moved.
//
// Deprecated: Use [clientfactory.IgnoreGone].
func IgnoreGone(err error) error {
	return clientfactory.IgnoreGone(err)
}

// DefaultWorkers has moved.
//
// Deprecated: Use [clientfactory.DefaultWorkers].
const DefaultWorkers = clientfactory.DefaultWorkers

// ApplyRate has moved.
//
// Deprecated: Use [clientfactory.ApplyRate].
const ApplyRate = clientfactory.ApplyRate

// HubOptions has moved.
//
// Deprecated: Use [clientfactory.HubOptions].
type HubOptions = clientfactory.HubOptions

// Hub has moved.
//
// Deprecated: Use [clientfactory.Hub].
type Hub = clientfactory.Hub

// NewHub has moved.
//
// Deprecated: Use [clientfactory.NewHub].
func NewHub(ctx context.Context, cfg *rest.Config, opts HubOptions) (*Hub, error) {
	return clientfactory.NewHub(ctx, cfg, opts)
}

// NewApply has moved.
//
// Deprecated: Use [clientfactory.NewApply].
func NewApply(disco discovery.DiscoveryInterface, dyn dynamic.Interface) apply.Apply {
	return clientfactory.NewApply(disco, dyn)
}

// NeedsManagedLabel has moved.
//
// Deprecated: Use [clientfactory.NeedsManagedLabel].
func NeedsManagedLabel(gvk schema.GroupVersionKind) bool {
	return clientfactory.NeedsManagedLabel(gvk)
}

// ErrSecret has moved.
//
// Deprecated: Use [clientfactory.ErrSecret].
var ErrSecret = clientfactory.ErrSecret

// RefuseSecret has moved.
//
// Deprecated: Use [clientfactory.RefuseSecret].
func RefuseSecret(obj runtime.Object) error {
	return clientfactory.RefuseSecret(obj)
}

// DropObjectSet has moved.
//
// Deprecated: Use [clientfactory.DropObjectSet].
func DropObjectSet(obj metav1.Object) {
	clientfactory.DropObjectSet(obj)
}

// ErrTokenPending has moved.
//
// Deprecated: Use [satoken.ErrTokenPending].
var ErrTokenPending = satoken.ErrTokenPending

// Issuer has moved.
//
// Deprecated: Use [satoken.Issuer].
type Issuer = satoken.Issuer

// CredentialOrder has moved.
//
// Deprecated: Use [satoken.Request].
type CredentialOrder = satoken.Request

// MinLifetime has moved.
//
// Deprecated: Use [satoken.MinLifetime].
const MinLifetime = satoken.MinLifetime

// Minted has moved.
//
// Deprecated: Use [satoken.Minted].
type Minted = satoken.Minted

// Mint has moved.
//
// Deprecated: Use [satoken.Mint].
func Mint(ctx context.Context, clients kubernetes.Interface, namespace, account string, life time.Duration) (Minted, error) {
	return satoken.Mint(ctx, clients, namespace, account, life)
}

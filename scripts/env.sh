# Sourced by the scripts, and by you before you run go directly: the same settings share one build cache.
# With -trimpath that cache also serves other checkouts and release builds. Without DWARF debug information, which tests and
# releases strip anyway, compiling and linking are faster.
case " ${GOFLAGS-} " in
*" -trimpath "*) ;;
*) GOFLAGS="$(go env GOFLAGS) -trimpath -buildvcs=false -gcflags=all=-dwarf=false" ;;
esac
export CGO_ENABLED=0 GOWORK=off GOFLAGS

# What keeps attacks out, each with the text that does. The tests have to notice when it is gone; see main.go.
# The numbers of the attacks are those of pkg/common/doctest/testdata/attacks.md.

- name: an import account reads the credentials that were made for it, and no other Secret
  attacks: [1]
  file: pkg/controllers/registration/credentialaccess/decide.go
  find: 'Resources: []string{"secrets"}, ResourceNames: listed, Verbs: []string{"get"},'
  replace: 'Resources: []string{"secrets"}, Verbs: []string{"get"},'

- name: an import account without a credential has no rule at all
  attacks: [1]
  file: pkg/controllers/registration/credentialaccess/decide.go
  find: 'if len(listed) > 0 {'
  replace: 'if len(listed) >= 0 {'

- name: an import account creates and gets requests, and does nothing else
  attacks: [2]
  file: pkg/controllers/registration/clusterregistrationtoken/token.go
  find: 'Verbs:     []string{"create", "get"},'
  replace: 'Verbs:     []string{"create", "get", "list", "watch", "delete"},'

- name: an import account names its own token only
  attacks: [3, 17]
  file: pkg/controllers/registration/clusterregistrationtoken/token.go
  find: '				ResourceNames: []string{in.token.Name},'
  replace: ''

- name: 'issuer: only Kubernetes'' algorithms count'
  page: docs/design/issuers.md
  file: pkg/registration/proof/verify.go
  find: ' || !slices.Contains(algorithms, parsed.Method.Alg())'
  replace: ''
  run: '^TestOtherAlgorithmsAreRefused$'

- name: 'issuer: a proof is from the Cluster''s issuer'
  page: docs/design/issuers.md
  file: pkg/registration/proof/verify.go
  find: 'case p.claims.Issuer != issuer.URL:'
  replace: 'case false:'
  run: '^TestEachClaimIsChecked$'

- name: 'issuer: a proof is for one registration'
  page: docs/design/issuers.md
  file: pkg/registration/proof/verify.go
  find: 'case !slices.Equal(p.claims.Audience, []string{Audience(r)}):'
  replace: 'case false:'
  run: '^TestProofIsValidForOneRegistration$'

- name: 'issuer: a proof covers the agent''s options'
  page: docs/design/issuers.md
  file: pkg/registration/proof/audience.go
  find: ', canonical(r.Spec.Agent)}'
  replace: '}'
  run: '^TestProofIsValidForOneRegistration$'

- name: 'issuer: a proof is of the agent''s ServiceAccount'
  page: docs/design/issuers.md
  file: pkg/registration/proof/verify.go
  find: 'case p.claims.Subject != Subject(issuer):'
  replace: 'case false:'
  run: '^TestEachClaimIsChecked$'

- name: 'issuer: a proof lasts at most an hour'
  page: docs/design/issuers.md
  file: pkg/registration/proof/verify.go
  find: ' || expires.Sub(issued.Time) > maxLifetime'
  replace: ''
  run: '^TestEachClaimIsChecked$'

- name: 'issuer: an expired proof does not count'
  page: docs/design/issuers.md
  file: pkg/registration/proof/verify.go
  find: ' && !created.Add(-tolerance).After(expires.Time)'
  replace: ''
  run: '^TestEachClaimIsChecked$'

- name: 'issuer: a proof has a trusted signature'
  page: docs/design/issuers.md
  file: pkg/registration/proof/verify.go
  find: 'p.signature, key.public) == nil {'
  replace: 'p.signature, key.public) == nil || true {'
  run: '^TestNoDamagedProofIsValid$'

- name: 'issuer: the hub''s own API server is no issuer'
  page: docs/design/issuers.md
  file: pkg/registration/proof/issuer.go
  find: 'if isInternal {'
  replace: 'if isInternal && false {'
  run: '^TestValidateNamesTheField$'

- name: 'issuer: keys are read only over HTTPS'
  page: docs/design/issuers.md
  file: pkg/registration/issuers/discover.go
  find: 'err != nil || !proof.IsHTTPS(u) {'
  replace: 'err != nil || u == nil {'
  run: '^TestDiscoveryTreatsAnswersAsUntrusted$'

- name: 'issuer: unknown keys cause one read a minute'
  page: docs/design/issuers.md
  file: pkg/registration/issuers/cache.go
  find: 'return e.refetched.Add(refetchInterval)'
  replace: 'return e.refetched'
  run: '^TestUnknownKeysCauseOneReadAMinute$'

- name: 'issuer: slow issuers delay no join'
  page: docs/design/issuers.md
  file: pkg/registration/issuers/cache.go
  find: 'case need != Background:'
  replace: 'case false:'
  run: '^TestSlowIssuersDelayNoJoin$'

- name: 'issuer: a new key needs a proof whatever its token'
  page: docs/design/issuers.md
  file: pkg/controllers/registration/clusterregistration/proof.go
  find: 'hasPinnedKey(r, cluster) && !in.token'
  replace: '!in.token'
  run: '^TestNewKeyWithoutAValidProofWaitsWhateverItsToken$'

- name: 'issuer: no proof counts for twins'
  page: docs/design/issuers.md
  file: pkg/controllers/registration/clusterregistration/proof.go
  find: 'case state.Shared != nil:'
  replace: 'case false:'
  run: '^TestNoProofCountsForTwins$'

- name: 'issuer: no proof overrules a denial'
  page: docs/design/issuers.md
  file: pkg/controllers/registration/clusterregistration/proof.go
  find: 'case state.Denied:'
  replace: 'case false:'
  run: '^TestDenialBlocksProofsUntilAUserApproves$'

- name: 'issuer: deleting a denial admits nobody'
  page: docs/design/issuers.md
  file: pkg/registration/issuers/registrations.go
  find: 'ready.Reason == ReasonDenied &&'
  replace: 'false &&'
  run: '^TestDenialIsRememberedUntilAnApproval$'

- name: 'issuer: another workspace cannot stop proofs with a public key'
  page: docs/design/issuers.md
  file: pkg/registration/issuers/store.go
  find: 'counts := other.Namespace == c.Namespace'
  replace: 'counts := true'
  run: '^TestTwinInAnotherWorkspaceCountsOnceItHasSigned$'

- name: 'issuer: a denial that blocks proofs does not expire'
  page: docs/design/issuers.md
  file: pkg/controllers/registration/clusterregistration/expire.go
  find: ' || couldProve(in)'
  replace: ''
  run: '^TestDenialBlocksProofsUntilAUserApproves$'

- name: 'issuer: a proof creates no Cluster'
  page: docs/design/issuers.md
  file: pkg/controllers/registration/clusterregistration/proof.go
  find: 'if !hasProof(r) || approved(r) {'
  replace: 'if true {'
  run: '^TestProofCreatesNoCluster$'

- name: 'issuer: a proof replaces no other cluster''s key'
  page: docs/design/issuers.md
  file: pkg/controllers/registration/clusterregistration/pin.go
  find: ' && isSameCluster(pinned, offered)'
  replace: ''
  run: '^TestProofStandsInForAFirstApprovalOnly$'

- name: 'issuer: a revocation keeps only a token that admits nobody'
  page: docs/design/issuers.md
  file: pkg/controllers/registration/clusterregistration/revoke.go
  find: 'if token.Spec.RequireApproval && issuers'
  replace: 'if issuers'
  run: '^TestRevocationKeepsOnlyATokenThatAdmitsNobody$'

- name: 'tests: a Secret is sent only to the origins that it lists'
  page: docs/reference/tests.md
  file: pkg/agent/testrunner/prometheus/query.go
  find: 'case !listsOrigin(value(keyOrigins), server):'
  replace: 'case false && !listsOrigin(value(keyOrigins), server):'
  run: '^TestSecretIsSentOnlyToItsOrigins$'

- name: an agent with full access is not replaced or removed as a limited one
  page: docs/reference/limited-agent.md
  file: pkg/cli/setup/join/target/limited.go
  find: 'if !s.IsLimited() || !s.Agent.Exists() || s.Agent.IsLimited {'
  replace: 'if true {'
  package: ./pkg/cli/setup/join
  run: '^TestAgentWithFullAccessIsNotTakenForALimitedOne$'

- name: 'tests: another server''s error is not quoted'
  page: docs/reference/tests.md
  file: pkg/agent/testrunner/prometheus/response.go
  find: 'case "execution", "timeout",'
  replace: 'case r.ErrorType, "execution", "timeout",'
  run: '^TestQueryReadsEachKindOfResponse$'

- name: 'tests: a series without data makes no sample good'
  page: docs/reference/tests.md
  file: pkg/agent/testrunner/sampler.go
  find: 'case len(numbers) < len(values):'
  replace: 'case false:'
  run: '^TestSampleIsGoodOnlyIfEverySeriesIs$'

- name: 'tests: the hooks of an unverified release do not run'
  page: docs/reference/tests.md
  file: pkg/helmdeployer/tests.go
  find: 'errors.Join(d.checkOwner(owner, revision), d.verify(ctx, owner, revision))'
  replace: 'errors.Join(d.checkOwner(owner, revision))'
  package: ./pkg/agent/bundledeployment
  run: '^TestTestHooksOfAnUnsignedReleaseDoNotRun$'

- name: 'tests: a deleted Pod is no failure of the version'
  page: docs/reference/tests.md
  file: pkg/helmdeployer/cluster/tests.go
  find: 'c.ctx.Err() != nil || errors.As(err, new(interruptedError)) {'
  replace: 'c.ctx.Err() != nil {'
  package: ./pkg/agent/bundledeployment
  run: '^TestAttemptWithoutAResultDoesNotCount$'

- name: 'tests: only a hook is deleted for having a test''s name'
  page: docs/reference/tests.md
  file: pkg/helmdeployer/cluster/tests.go
  find: 'return true, !others && hasHookAnnotation(live), nil'
  replace: 'return true, !others, nil'
  package: ./pkg/agent/bundledeployment
  run: '^TestTestHookReplacesNoOtherObject$'

- name: 'tests: a hook replaces no object that its release declares'
  page: docs/reference/tests.md
  file: pkg/helmdeployer/cluster/tests.go
  find: 'return true, !declared, err'
  replace: 'return true, !declared || true, err'
  package: ./pkg/agent/bundledeployment
  run: '^TestTestHookReplacesNoOtherObject$'

- name: 'tests: a helm rollback cancels a run'
  page: docs/reference/tests.md
  file: pkg/agent/bundledeployment/tests.go
  find: 'if o.manual.Superseded {'
  replace: 'if false {'
  package: ./pkg/agent/bundledeployment
  run: '^TestHelmRollbackCancelsTheTests$'

- name: 'sources: an unknown key in a selector fails its folder'
  page: docs/reference/bundle.md
  file: pkg/source/bundlereader/selectorkeys.go
  find: 'entry != nil && len(mistakes) < maxWarnings {'
  replace: 'entry != nil && len(mistakes) < 0 {'
  run: '^TestUnknownSelectorKeyFailsItsFolder$'

- name: 'sources: a key whose setting is lost fails its folder'
  page: docs/reference/bundle.md
  file: pkg/source/bundlereader/unknownkeys.go
  find: 'if isLost && !hasAnchor(unknown.value) {'
  replace: 'if false && isLost && !hasAnchor(unknown.value) {'
  run: '^TestAKeyFailsItsFolderOnlyIfASettingIsLost$'

- name: 'sources: a mistyped overlay fails its folder'
  page: docs/reference/rendering.md
  file: pkg/source/bundlereader/missingfolders.go
  find: 'if !isUsed {'
  replace: 'if false && !isUsed {'
  run: '^TestAMissingFolderFailsOnlyIfAnotherIsUnused$'

- name: 'sources: a selector that loses its criteria fails its folder'
  page: docs/reference/bundle.md
  file: pkg/source/bundlereader/selectorblank.go
  find: 'if isUnused || key.isTypedNull'
  replace: 'if true || isUnused || key.isTypedNull'
  run: '^TestABlankSelectorFailsItsFolder$'

- name: 'sources: targets that do not restrict a bundle fail its folder'
  page: docs/reference/bundle.md
  file: pkg/source/bundlereader/targetskey.go
  find: 'if !selectsClusters ||'
  replace: 'if true || !selectsClusters ||'
  run: '^TestTargetsThatOnlyRestrictFailTheirFolder$'

- name: 'sources: objects that no cluster gets fail their folder'
  page: docs/reference/rendering.md
  file: pkg/source/bundlereader/skippedobjects.go
  find: 'if whySkipped == nil ||'
  replace: 'if true || whySkipped == nil ||'
  run: '^TestSkippedObjectsFailTheirFolderUnlessSomethingMayUseThem$'

- name: 'sources: no site gets the key of another''s values file'
  page: docs/reference/rendering.md
  file: pkg/source/bundlereader/valuesremoval.go
  package: ./pkg/bundle/sops
  find: '!isEncrypted && charts.name(dest, folder)'
  replace: 'charts.name(dest, folder)'
  run: '^TestNoSiteGetsTheValuesFileOfAnother'

- name: 'sources: no site gets the key of a values file that its bundle does not list'
  page: docs/reference/sops.md
  file: pkg/source/bundlereader/valuesremoval.go
  package: ./pkg/bundle/sops
  find: 'if len(isKustomized) == 0 {'
  replace: 'if len(isKustomized) >= 0 {'
  run: '^TestNoSiteGetsTheKeyOfAnUnlistedValuesFile$'

- name: 'sources: a denied download uses no stored chart'
  page: docs/reference/sources.md
  file: pkg/source/bundlereader/fallback.go
  find: '!httptransport.IsUnavailable(cause)'
  replace: 'false && !httptransport.IsUnavailable(cause)'
  run: '^TestOnlyAnUnavailableChartIsTakenFromTheBundle$'

- name: 'sources: a range never moves down'
  page: docs/reference/helmop.md
  file: pkg/source/chartpin/resolve.go
  find: 'if c.followsRange() && c.hasResult() &&'
  replace: 'if false &&'
  run: '^TestARangeNeverMovesDown$'

- name: 'sources: an agent deploys only the pinned archive'
  page: docs/reference/helmop.md
  file: pkg/helmdeployer/fetch/digest.go
  find: 's.Digest != "" && served != s.Digest'
  replace: 'false && served != s.Digest'
  run: '^TestAnUnchangedIndexCausesNoDownload$'

- name: 'sources: an edited Bundle supplies no chart'
  page: docs/reference/sources.md
  file: pkg/controllers/source/gitrepo/storedcharts.go
  find: 'case bundlerevision.IsEdited(bundle):'
  replace: 'case false && bundlerevision.IsEdited(bundle):'
  run: '^TestOnlySyncedFilesAreReused$'

- name: 'sources: a Bundle of an untrusted commit supplies no chart'
  page: docs/reference/sources.md
  file: pkg/controllers/source/gitrepo/storedcharts.go
  find: 'case len(trustedKeys) > 0 &&'
  replace: 'case false &&'
  run: '^TestOnlySyncedFilesAreReused$'

- name: 'sources: a range of tags never moves down'
  page: docs/reference/gitrepo.md
  file: pkg/controllers/source/gitrepo/tags.go
  find: 'return isRange && tags.MovesDown('
  replace: 'return false && isRange && tags.MovesDown('
  run: '^TestAHigherTagEndsAMissingOne$'

- name: 'sources: a tag that changes no Bundle is recorded on one'
  page: docs/reference/gitrepo.md
  file: pkg/controllers/source/gitrepo/tags.go
  find: 'if len(remaining) == 0 ||'
  replace: 'if len(remaining) >= 0 ||'
  run: '^TestATagThatChangesNoBundleIsRecordedOnOne$'

- name: 'sources: a waiting version stays paused without a sync'
  page: docs/reference/gitrepo.md
  file: pkg/controllers/source/gitrepo/pause.go
  find: 'case in.hasWaitingVersion(bundle):'
  replace: 'case false:'
  run: '^TestWhichBundlesResumeWithoutASync$'

- name: the gateway forwards only the listed headers
  attacks: [2]
  file: pkg/registration/gateway/forward.go
  find: 'for _, name := range forwardedHeaders {'
  replace: 'for name := range in.Header {'

- name: the gateway closes a watch whose token has lost its permissions
  attacks: [10]
  file: pkg/registration/gateway/watch.go
  find: 'case code == http.StatusUnauthorized, code == http.StatusForbidden:'
  replace: 'case code == http.StatusUnauthorized:'

- name: a Cluster is revoked again after a restore in place
  attacks: [10]
  file: pkg/controllers/registration/cluster/revoke.go
  find: 'if mayInherit || h.Revocations.IsUndone(cluster) {'
  replace: 'if mayInherit {'
  run: '^TestRestoreInPlaceDoesNotReadmit$'

- name: a leader whose Lease may have expired writes nothing
  page: docs/design/hub.md
  file: pkg/kube/leaseguard/guard.go
  find: 'req.Method == http.MethodGet || t.guard.isHeld()'
  replace: 'true || t.guard.isHeld()'
  package: ./pkg/kube/process
  run: '^TestWritesAreRefusedWhileTheRenewalIsOverdue$'

- name: a restore postpones no revocation
  page: docs/design/restores.md
  file: pkg/kube/restoreguard/guard.go
  find: 'if delay == 0 || g.IsUrgent(obj) {'
  replace: 'if delay == 0 {'
  package: ./pkg/kube/clientfactory
  run: '^TestWritesDuringARestorePause$'

- name: a Cluster whose revocation a restore overwrote gets no grant
  attacks: [10]
  file: pkg/controllers/registration/clusterregistration/grant.go
  find: 'if d.action == grant && h.Revocations.IsUndone(d.cluster) {'
  replace: 'if false {'
  run: '^TestClusterWhoseRevocationWasOverwrittenIsNotGranted$'

- name: a revocation deletes the enrollment token of a stolen machine
  attacks: [10]
  file: pkg/controllers/registration/cluster/tokens.go
  find: 'if !completesRevocation && !startsReadmission {'
  replace: 'if completesRevocation || !startsReadmission {'
  run: '^TestRevocationDeletesOnlyUsedEnrollmentTokens$'

- name: the installer refuses another Cluster's enrollment file
  attacks: [20]
  file: pkg/cli/setup/join/installer/installer.go
  package: ./pkg/cli/setup/join
  find: 'case i.isSameCluster():'
  replace: 'case true:'
  run: '^TestAnotherClustersFileFailsAndChangesNothing$'

- name: the installer offers each token once
  attacks: [9]
  file: pkg/cli/setup/join/installer/installer.go
  package: ./pkg/cli/setup/join
  find: 'case wasOffered:'
  replace: 'case false && wasOffered:'
  run: '^TestUsedFilesChangeNothingEvenAfterARejoin$'

- name: a bound cluster is granted to its own key only
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/pin.go
  find: 'case pinned == nil || provenByImport(in, cluster):'
  replace: 'case true:'

- name: what a request says of its token counts where the API server checks it
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/pin.go
  find: 'case in.provenance.Enforced():'
  replace: 'case true:'

- name: only the policy's own refusal proves that it is in force
  attacks: [4]
  file: pkg/controllers/registration/provenance/decide.go
  find: "strings.Contains(answer.Error(), fmt.Sprintf(\"ValidatingAdmissionPolicy '%s'\", names.RegistrationPolicy))"
  replace: 'strings.Contains(answer.Error(), "")'

- name: requests of one token that lead to nothing are bounded
  attacks: [2]
  file: pkg/controllers/registration/clusterregistration/limits.go
  find: ' || in.ungranted < maxUngranted(in.config) {'
  replace: ' || in.ungranted >= 0 {'

- name: an import of another cluster proves nothing
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/pin.go
  find: ' || in.tokenOwner != string(cluster.UID)'
  replace: ''

- name: an import account proves one grant only
  attacks: [4, 9]
  file: pkg/controllers/registration/clusterregistration/pin.go
  find: '!ok || in.tokenSpent || '
  replace: '!ok || '

- name: a first key comes from the cluster that the hub imported
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/pin.go
  find: 'case pinned == nil && fromElsewhere(offered, cluster):'
  replace: 'case false:'

- name: an import token leads to the cluster that it was made for
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'if cluster == nil || string(cluster.UID) != in.tokenOwner {'
  replace: 'if false {'

- name: the client IDs of a token are its limit
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'if len(limits.ClientIDs) > 0 && !slices.Contains(limits.ClientIDs, in.request.Spec.ClientID) {'
  replace: 'if false && !slices.Contains(limits.ClientIDs, in.request.Spec.ClientID) {'

- name: the cluster name of a token is its limit
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'if limits.ClusterName != "" && cluster != nil && cluster.Name != limits.ClusterName {'
  replace: 'if false {'

- name: a request comes from whom it says
  attacks: [4, 17]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'if id.Requester == user || in.upstreamAccount {'
  replace: 'if true {'

- name: a request that was denied does not come back under another name
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'in.deniedTwin != nil && !approved(in.request) {'
  replace: 'in.deniedTwin != nil && false {'

- name: what a token wants approved waits
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'if in.token.Spec.RequireApproval && !approved(in.request) && !in.proof.isAccepted() {'
  replace: 'if false {'

- name: a hub that requires keys takes no request without one
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'if in.config.Registration.RequireIdentity && offeredPin(in.request) == nil {'
  replace: 'if false {'

- name: a token grants as often as it may
  attacks: [12]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'return registration.IsUsedUp(token, c) && !registration.IsUsedBy(token, r)'
  replace: 'return false && registration.IsUsedUp(token, c) && !registration.IsUsedBy(token, r)'

- name: an empty client ID is refused
  attacks: [5]
  file: pkg/registration/request.go
  find: 'if strings.TrimSpace(id) == "" {'
  replace: 'if false {'

- name: a client ID is bounded and plain
  attacks: [5]
  file: pkg/registration/request.go
  find: 'if !isPlain(value) || strings.ContainsAny(value, `/\`) {'
  replace: 'if false {'

- name: requests carry no finalizers
  attacks: [7]
  file: pkg/registration/request.go
  find: 'if len(meta.Finalizers) > 0 {'
  replace: 'if false {'

- name: requests belong to nobody but their Cluster
  attacks: [7]
  file: pkg/registration/request.go
  find: 'gv.Group != fleet.SchemeGroupVersion.Group || ref.Kind != "Cluster" {'
  replace: 'gv.Group == "" {'

- name: labels of the hub are never an agent's to set
  attacks: [7]
  file: pkg/registration/request.go
  find: 'if strings.HasPrefix(key, prefix) {'
  replace: 'if false && strings.HasPrefix(key, prefix) {'

- name: an agent sets the labels that its token allows
  attacks: [7]
  file: pkg/controllers/registration/clusterregistration/cluster.go
  find: 'return slices.Contains(*in.token.Spec.AllowedLabels, key)'
  replace: 'return true || slices.Contains(*in.token.Spec.AllowedLabels, key)'

- name: a label that the token does not allow waits for approval
  attacks: [7]
  file: pkg/controllers/registration/clusterregistration/cluster.go
  find: 'if len(others) == 0 {'
  replace: 'if true {'
  run: '^TestOtherLabelsWaitForApproval$'

- name: a single-use token admits one agent
  attacks: [9]
  file: pkg/controllers/registration/clusterregistration/singleuse.go
  find: 'if isSameAgent && isSameCluster {'
  replace: 'if isSameAgent || isSameCluster {'
  run: '^TestSingleUseTokenAdmitsOneAgent$'

- name: a generated client ID needs a token that names it
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/admit.go
  find: 'if cluster != nil && needsNamedToken(in, cluster) {'
  replace: 'if false && needsNamedToken(in, cluster) {'
  run: '^TestGeneratedClientIDNeedsATokenThatNamesIt$'

- name: a revocation deletes the token of the grant
  attacks: [10]
  file: pkg/controllers/registration/clusterregistration/revoke.go
  find: 'case d.reason == reasonRevoked && r.Status.Granted:'
  replace: 'case false:'
  run: '^TestRevocationDeletesTheTokenOfTheGrant$'

- name: a strict hub takes no label that no token lists
  attacks: [7]
  file: pkg/controllers/registration/clusterregistration/cluster.go
  find: 'return !in.config.Registration.StrictLabels'
  replace: 'return true'

- name: a token that was made anew does not honour the JWT of the old one
  attacks: [8]
  file: pkg/controllers/registration/clusterregistrationtoken/secrets.go
  find: 'if in.account != nil && claims.AccountUID != string(in.account.UID) {'
  replace: 'if false {'

- name: the credential of another request is never shared or overwritten
  attacks: [9]
  file: pkg/controllers/registration/clusterregistration/credential.go
  find: 'if !ours && !isFromPredecessor(existing, r) {'
  replace: 'if false && !ours {'

- name: a recreated Cluster does not inherit a grant
  attacks: [9]
  file: pkg/controllers/registration/clusterregistration/decide.go
  find: 'case in.clusterReplaced:'
  replace: 'case false:'

- name: no credential is issued again for a replaced key
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/credential.go
  find: 'keyReplaced := r.Status.Granted && hasReplacedKey(r, cluster)'
  replace: 'keyReplaced := false'

- name: a credential opens with all that it was sealed for
  attacks: [9, 12]
  file: pkg/registration/identity.go
  find: 'protocol, b.HubUID, b.Workspace, b.Request, b.ClientID, b.ClientRandom, b.ClusterUID, b.PublicKey, b.ImportAccountUID,'
  replace: 'protocol, b.HubUID, b.Workspace, b.Request, b.ClientID, b.ClientRandom, b.ClusterUID, b.PublicKey,'

- name: no two bindings have the same bytes
  attacks: [9]
  file: pkg/registration/identity.go
  find: '		out.Write(length[:])'
  replace: '		_ = length'

- name: a revoked cluster is granted nothing
  attacks: [10]
  file: pkg/controllers/registration/clusterregistration/decide.go
  find: "if retained.Revoked(cluster) {\n\t\treturn revoked(cluster)\n\t}\n\treturn decideGrant(in, cluster)"
  replace: 'return decideGrant(in, cluster)'

- name: revoking takes a grant back
  attacks: [10]
  file: pkg/controllers/registration/clusterregistration/decide.go
  find: "case retained.Revoked(cluster):\n\t\treturn revoked(cluster)\n\tcase !in.hasNamespace"
  replace: 'case !in.hasNamespace'

- name: a cluster's namespace proves itself
  attacks: [13, 14, 20]
  file: pkg/registration/namespace.go
  find: 'return owner.UID == string(c.UID)'
  replace: 'return owner.UID != ""'

- name: the link-local addresses of a cloud are not dialled
  attacks: [18]
  file: pkg/kube/clientconfig/linklocal.go
  find: 'err != nil || isLinkLocal(host) {'
  replace: 'err != nil || host == "" {'
  run: '^TestALinkLocalAddressBehindANameIsRefusedWhenItIsDialled$'

- name: redirects are not followed
  attacks: [18]
  file: pkg/kube/clientconfig/transport.go
  find: 'case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:'
  replace: 'case http.StatusTeapot:'
  run: '^TestARedirectIsNotFollowed$'

- name: strict trusts the given CA alone
  attacks: [18]
  file: pkg/kube/clientconfig/trust.go
  find: 'roots = x509.NewCertPool()'
  replace: 'roots, _ = x509.SystemCertPool()'
  run: '^TestAProxyIsTrustedOnItsOwn$'

- name: kubeconfigs run no programs
  attacks: [19]
  file: pkg/kube/clientconfig/kubeconfig.go
  find: 'case user.Exec != nil:'
  replace: 'case false:'
  run: '^TestKubeconfigIsRefusedByField$'

- name: kubeconfigs read no files
  attacks: [19]
  file: pkg/kube/clientconfig/kubeconfig.go
  find: 'case user.TokenFile != "":'
  replace: 'case false:'
  run: '^TestKubeconfigIsRefusedByField$'

- name: a Cluster names kubeconfigs of its own workspace and the hub's only
  attacks: [19]
  file: pkg/registration/import.go
  find: 'return namespace == "" || namespace == workspace ||'
  replace: 'return true || namespace == workspace ||'

- name: a Cluster that waits for its first import admits only its own token
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/binding.go
  find: 'if !isBound && cluster.Spec.KubeConfigSecret != "" {'
  replace: 'if false && !isBound {'
  run: '^TestAClusterThatWaitsForItsFirstImportAdmitsOnlyItsOwnToken$'

- name: a replaced ClusterRegistration is not granted
  attacks: [7]
  file: pkg/controllers/registration/clusterregistration/decide.go
  find: 'case in.isReplaced:'
  replace: 'case false:'
  run: '^TestAnApprovalDoesNotCarryOverToTheNewRegistration$'

- name: a new Cluster needs the label on the kubeconfig of another namespace
  attacks: [19]
  file: pkg/registration/sharedkubeconfig.go
  find: ' && needsNoLabel(c)'
  replace: ' && (true || needsNoLabel(c))'
  run: '^TestWhichClustersNeedTheLabelOnAnotherNamespacesKubeconfig$'

- name: no metadata of a Cluster lifts the refusal of its kubeconfig
  attacks: [19]
  file: pkg/registration/sharedkubeconfig.go
  find: 'return !isRefused && ('
  replace: 'return (true || !isRefused) && ('
  run: '^TestWhichClustersNeedTheLabelOnAnotherNamespacesKubeconfig$'

- name: a revocation does not lift the refusal of a kubeconfig
  attacks: [19]
  file: pkg/controllers/registration/clusterimport/decide.go
  find: 'case retained.Revoked(c) && !refusesSecret(in):'
  replace: 'case retained.Revoked(c):'
  run: '^TestAFirstImportNeedsTheLabelEvenInTheDefaultWorkspace$'

- name: requireServiceAccount without a list allows no copies
  attacks: [19]
  file: pkg/bundle/policy/copies.go
  find: 'if len(r.copies) == 0 && !r.requireServiceAccount {'
  replace: 'if len(r.copies) == 0 {'
  run: '^TestAllowedDownstreamResources$'

- name: a copy must be in allowedDownstreamResources
  attacks: [19]
  file: pkg/bundle/policy/copies.go
  find: 'return a.Name == resource.Name, nil'
  replace: 'return true, nil'
  run: '^TestAllowedDownstreamResources$'

- name: an address that is in use keeps its CA
  attacks: [18]
  file: pkg/cli/setup/join/add/route.go
  find: 'case c.isRejected && c.isFailedImport:'
  replace: 'case c.isRejected:'
  run: '^TestTheTrustForAnotherAddressThanTheContexts$'

- name: Secrets that give access are never copied to a cluster
  attacks: [19]
  file: pkg/bundle/deployment/copies.go
  find: 'case isReserved(secret.Type):'
  replace: 'case false:'

- name: a bundle changes the Pod Security of its namespace only with its own identity
  attacks: [19]
  file: pkg/helmdeployer/namespacelabels.go
  find: 'namespaces := op.identity.Kube.CoreV1().Namespaces()'
  replace: 'namespaces := op.d.self.Kube.CoreV1().Namespaces()'
  run: '^TestPodSecurityLabelsNeedTheBundlesPermission$'

- name: what is done for a bundle is done as its account
  attacks: [19]
  file: pkg/helmdeployer/cluster/cluster.go
  find: 'cfg.Impersonate = rest.ImpersonationConfig{UserName: user}'
  replace: 'cfg.Impersonate = rest.ImpersonationConfig{}'
  package: ./pkg/helmdeployer
  run: '^TestEverythingIsDoneOnTheAccountsBehalf$'

- name: a deleted namespace of a cluster is one that was marked as its own
  attacks: [20]
  file: pkg/controllers/registration/cluster/delete.go
  find: 'ns.DeletionTimestamp == nil && marked(ns, in.cluster)'
  replace: 'ns.DeletionTimestamp == nil'

- name: cleanup takes away what is in the hub's own namespaces
  attacks: [20]
  file: pkg/controllers/hub/cleanup/decide.go
  find: 'if secret.Namespace != hub.Registration && secret.Namespace != hub.Agents || !isManaged(secret) {'
  replace: 'if !isManaged(secret) {'

- name: a namespace that an agent was revoked from is not used again
  attacks: [10, 21]
  file: pkg/registration/namespace.go
  find: 'place.Next(c.Spec.Revoked).Round != round ||'
  replace: 'place.Round+round < 0 ||'

- name: an account that a finalizer holds is let go
  attacks: [10]
  file: pkg/controllers/registration/clusterregistration/revoke.go
  find: 'if len(live.Finalizers) > 0 {'
  replace: 'if false {'

- name: what was granted before a readmission does not come back
  attacks: [9, 10]
  file: pkg/controllers/registration/clusterregistration/decide.go
  find: 'if cluster != nil && wasRevoked(r) {'
  replace: 'if wasRevoked(r) && false {'

- name: a copied agent is noticed
  attacks: [12]
  file: pkg/controllers/registration/heartbeat/clone.go
  find: 'if returns < suspicious {'
  replace: 'if returns < 100 {'

- name: a copied agent is given nothing new
  attacks: [12]
  file: pkg/rollout/bundleplan/place.go
  find: 'suspected := registration.CloneOf(c.Annotations); suspected {'
  replace: 'suspected := registration.CloneOf(c.Annotations); suspected && false {'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestAClusterWithTwoAgentsIsGivenNothingNewUntilThatIsApproved$'

- name: the namespace of a cluster is that of its whole name
  attacks: [6]
  file: pkg/common/names/derived.go
  find: 'SafeConcat("cluster", workspace, cluster, KeyHash(workspace+"::"+cluster))'
  replace: 'SafeConcat("cluster", workspace, cluster)'

- name: an answer that repeats a token is not shown with it
  attacks: [11]
  file: pkg/common/safetext/safetext.go
  find: 'text = credentials.ReplaceAllString(text, "(a credential)")'
  replace: ''

- name: what an agent writes as the time of its heartbeat is not believed
  attacks: [14]
  file: pkg/controllers/registration/heartbeat/tracker.go
  find: '} else if !renewed.Equal(e.renewed) &&'
  replace: '} else if renewed.After(e.renewed) &&'

- name: the name of an agent in its Lease is bounded
  attacks: [15]
  file: pkg/registration/heartbeat.go
  find: ' || len(parts[0]) > maxInstance ||'
  replace: ' ||'

- name: text of others has no control characters
  attacks: [15]
  file: pkg/common/safetext/safetext.go
  find: '!unicode.IsGraphic(r) || r == unicode.ReplacementChar'
  replace: 'r == unicode.ReplacementChar'

- name: a credential of one hub is none of another
  attacks: [9, 16]
  file: pkg/registration/identity.go
  find: 'protocol, b.HubUID, b.Workspace,'
  replace: 'protocol, "", b.Workspace,'

- name: of an agent's bundle that somebody else changed nothing is made
  attacks: [19]
  file: pkg/controllers/rollout/bundle/observe/agent.go
  find: 'switch o.Agents.Ask(cluster, agentbundle.Digest(bundle.Spec)) {'
  replace: 'switch agentbundle.Written {'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestNothingIsMadeOfAnAgentsBundleThatSomebodyElseWrote$'

- name: of an agent's bundle that the hub does not know nothing new is made
  attacks: [19]
  file: pkg/rollout/bundleplan/change.go
  find: 'case needed && p.Unverified:'
  replace: 'case needed && p.Unverified && false:'
  package: ./pkg/controllers/rollout/bundle
  run: '^Test.*AnAgentsBundle.*$'

- name: an agent's bundle is put back whole
  attacks: [19]
  file: pkg/controllers/registration/manageagent/revert.go
  find: 'bundle.Spec = *want.Spec.DeepCopy()'
  replace: 'bundle.Spec.Resources = want.DeepCopy().Spec.Resources'

- name: what opens the hub's own cluster is for its workspace alone
  attacks: [19]
  file: pkg/registration/import.go
  find: 'names.DefaultWorkspace,'
  replace: 'names.DefaultWorkspace, names.DefaultLocalWorkspace,'

- name: a namespace that somebody else made is no Cluster's
  attacks: [20]
  file: pkg/registration/namespace.go
  find: 'round == 0 && c.Status.Namespace == ns.Name && ('
  replace: '('

- name: a namespace is a Cluster's under the name that the hub gave it
  attacks: [14, 20]
  file: pkg/registration/namespace.go
  find: ' || ns.Name != names.ClusterPlace(c.Namespace, c.Name, round)'
  replace: ''

- name: where bundles are limited, none of them names an account of Fleet's own
  attacks: [19]
  file: pkg/helmdeployer/serviceaccount.go
  find: 'if !names.IsFleetsAccount(named) {'
  replace: 'if true {'
  run: '^TestNoBundleStepsOverTheDefaultAccountByFleetsOwn$'

- name: no bundle lays its values where an agent's renewed credential is to be
  attacks: [19]
  file: pkg/bundle/target/find.go
  find: 'case bundle.Name == names.RenewedCredentialSecret:'
  replace: 'case false:'

- name: an agent that is told no mode of trust trusts the CA that it was given alone
  attacks: [18]
  file: pkg/kube/clientconfig/trust.go
  find: 'case mode == "" && len(ca) > 0:'
  replace: 'case false:'
  run: '^TestAMissingModeWidensNoTrust$'

- name: an import does not widen a restricted agent
  page: docs/security.md
  file: pkg/cli/setup/join/add/observe.go
  find: 'in.hasRestrictedAgent = running.IsRestricted()'
  replace: 'in.hasRestrictedAgent = false'
  package: ./pkg/cli/setup/join
  run: '^TestAnImportDoesNotWidenARestrictedAgent$'

- name: a revoked machine does not replace itself
  attacks: [10]
  file: pkg/cli/setup/join/add/readmit.go
  find: 'case isSameMachine:'
  replace: 'case isSameMachine && false:'
  run: '^TestImportPlans$'

- name: an agent whose configuration goes keeps its mode of trust
  attacks: [18]
  file: pkg/agent/register/observe.go
  find: 'if cm == nil && s.settings != nil {'
  replace: 'if false {'
  run: '^TestAMissingConfigurationChangesNoTrust$'

- name: a token without a limit of its own has that of the configuration
  attacks: [2]
  file: pkg/registration/token.go
  find: 'return c.Registration.MaxUses'
  replace: 'return 0'

- name: a refusal does not tell to whose key a cluster is bound
  attacks: [4]
  file: pkg/controllers/registration/clusterregistration/pin.go
  find: 'is bound to another identity (annotation fleet.cattle.io/identity of the Cluster), but the ClusterRegistration has %s; if it is the same cluster with a new agent, run %s, otherwise %s",'
  replace: 'is bound to another identity (" + pinned.Fingerprint + "), but the ClusterRegistration has %s; if it is the same cluster with a new agent, run %s, otherwise %s",'

- name: the credentials of a chart follow no redirect to another server
  attacks: [18]
  file: pkg/helmdeployer/fetch/client.go
  find: 'req.Header.Del("Authorization")'
  replace: ''

- name: the credentials of a chart go to no other registry
  attacks: [18]
  file: pkg/common/ociregistry/client.go
  package: ./pkg/helmdeployer/fetch
  find: 'if host != o.Host {'
  replace: 'if false {'

- name: what pulls no images is copied to no cluster
  attacks: [11]
  file: pkg/controllers/registration/clusterimport/pullsecrets.go
  find: 'case !isPullSecret(source):'
  replace: 'case false:'
  run: '^TestASecretThatPullsNoImagesIsCopiedToNoCluster$'

- name: an agent that says for ever that it removes bundles keeps its access no longer than that is waited for
  attacks: [10]
  file: pkg/controllers/registration/cluster/uninstall.go
  find: 'case begun && !in.now.Before(ends):'
  replace: 'case false:'

- name: a leaving cluster keeps its access only where its bundles are to be removed first
  attacks: [10]
  file: pkg/registration/cluster.go
  find: 'retained.OnDelete(c, configured) == config.OnDeleteRemove'
  replace: 'retained.OnDelete(c, configured) != config.OnDeleteRemove+"d"'

- name: the access of a leaving cluster ends before anything else is tried
  attacks: [10]
  file: pkg/controllers/registration/cluster/delete.go
  find: '!apierrors.IsInvalid(err) {'
  replace: 'true {'

- name: nothing is removed from the clusters of a kind that is deleted
  attacks: [20]
  file: pkg/controllers/registration/cluster/uninstall.go
  find: 'if definition == nil || definition.DeletionTimestamp != nil {'
  replace: 'if definition == nil {'

- name: what is removed from a cluster is asked for live
  attacks: [20]
  file: pkg/controllers/registration/cluster/uninstall.go
  find: 'err != nil || !still {'
  replace: 'err != nil || (false && !still) {'

- name: the schema of a chart's values leads to no file
  attacks: [19]
  file: pkg/helmdeployer/schema.go
  find: 'compiler.UseLoader(r)'
  replace: ''
  run: '^TestASchemaReadsNoFile$'

- name: Helm follows no reference of a schema by itself
  attacks: [18, 19]
  file: pkg/helmdeployer/render/render.go
  find: 'const skipSchemaValidation = true'
  replace: 'const skipSchemaValidation = false'
  package: ./pkg/helmdeployer
  run: '^TestHelmItselfFollowsNoReference$'

- name: no password can be tried against the digest of a pull secret
  attacks: [11]
  file: pkg/controllers/registration/clusterimport/pullsecrets.go
  find: 's.UID, s.Name'
  replace: 's.Name'
  run: '^TestTheDigestOfAPullSecretDoesNotFollowFromItsPassword$'

# What stands in the charts: scripts/mutate -charts.

- name: a request names its sender's token
  attacks: [3, 4]
  file: charts/fleet/templates/policies.yaml
  find: "variables.token == '' ||"
  replace: "request.dryRun != true ||"
  suite: registration
  run: '^TestARequestThatNamesAnothersTokenIsRefused$'
  says: Should be true

- name: an agent writes status.agent alone
  attacks: [14]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-agent-status'
  replace: 'policyName: none'
  suite: registration
  run: '^TestAnAgentWritesItsReportAndItsHeartbeatAlone$'
  says: Should be true

- name: an agent renews its Lease and does no more to it
  attacks: [14, 15]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-agent-lease'
  replace: 'policyName: none'
  suite: registration
  run: '^TestAnAgentWritesItsReportAndItsHeartbeatAlone$'
  says: Should be true

- name: the hub has no tokens of others' accounts made
  attacks: [17]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-controller-tokens'
  replace: 'policyName: none'
  suite: registration
  run: '^TestTheHubMakesNoTokensOfOthersAccounts$'
  says: Should be true

- name: nobody borrows a kubeconfig by a Cluster
  attacks: [19]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-cluster-kubeconfig'
  replace: 'policyName: none'
  suite: registration
  run: '^TestNobodyBorrowsAKubeconfigThatHeMayNotRead$'
  says: Should be true

- name: what binds a Cluster to a key is written by those who decide
  attacks: [4]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-cluster-annotations'
  replace: 'policyName: none'
  suite: registration
  run: '^TestNobodyWritesWhatTheHubKeepsOnAClusterWhoMayNotDecide$'
  says: Should be true

- name: nobody opens other workspaces by a mapping
  attacks: [19]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-bundle-mapping'
  replace: 'policyName: none'
  suite: registration
  run: '^TestNobodyOpensTheClustersOfOtherWorkspaces$'
  says: Should be true

- name: the mark of a cluster's namespace is the hub's
  attacks: [20]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-cluster-namespace'
  replace: 'policyName: none'
  suite: registration
  run: '^TestNobodyWaitsInTheNamespaceOfACluster$'
  says: Should be true

- name: nobody has Secrets copied that he may not read
  attacks: [19]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-bundle-copies'
  replace: 'policyName: none'
  suite: registration
  run: '^TestNobodyHasSecretsCopiedThatHeMayNotRead$'
  says: Should be true

- name: decryption needs permission to use the key
  attacks: [19]
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-decryption'
  replace: 'policyName: none'
  suite: gitrepo
  run: '^TestDecryptionNeedsPermissionToUseTheKey$'
  says: An error is expected

- name: an issuer needs the permission to approve
  page: docs/design/issuers.md
  file: charts/fleet/templates/policies.yaml
  find: 'policyName: fleet-cluster-issuer'
  replace: 'policyName: none'
  suite: issuer
  run: '^TestSettingAnIssuerNeedsThePermissionToApprove$'
  says: An error is expected

- name: a recovery file must be signed with the pinned hub key
  attacks: [18]
  file: pkg/registration/recovery/file.go
  find: ' || !ed25519.Verify(v.HubKey, append([]byte(protocol), e.Payload...), e.Signature)'
  replace: ''

- name: a recovery file is used only once
  attacks: [9]
  file: pkg/registration/recovery/file.go
  find: 'case !p.Issued.After(v.LastUsed):'
  replace: 'case false:'

- name: a denial does not expire while recovery could undo it
  attacks: [10]
  file: pkg/controllers/registration/clusterregistration/expire.go
  find: ' || couldRecover(in)'
  replace: ''

# The rollout rules. The model test alone must notice these, and name the rule.

- name: 'model: a newcomer gets a version that its partition has admitted'
  rule: 1
  file: pkg/rollout/stages/record.go
  find: 'return entry.Admitted'
  replace: 'return true'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel$'
  says: 'rule 1:'

- name: 'tests: only a success opens the gate'
  page: docs/reference/rollouts.md
  file: pkg/rollout/stages/tests.go
  find: 's.tests.hasPassed = s.hasPassedTests(i < len(e.stages)-1)'
  replace: 's.tests.hasPassed = s.hasPassedTests(i < len(e.stages)-1) || slices.ContainsFunc(s.members, (*cluster).isTesting) && s.firstWithTestResult(fleet.TestPassed) != nil'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestVersionLeavesAPartitionOnlyAfterItsTests$'

- name: 'tests: the answer to an earlier request does not count'
  page: docs/reference/rollouts.md
  file: pkg/rollout/stages/tests.go
  find: 'if request == c.Deployment.Spec.Tests {'
  replace: 'if request == nil || c.Deployment.Spec.Tests != nil {'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestSuccessOfOtherTestsDoesNotCount$'

- name: 'tests: a failure cannot be waived'
  page: docs/reference/rollouts.md
  file: pkg/rollout/stages/tests.go
  find: ' && s.firstWithTestResult(fleet.TestFailed) == nil {'
  replace: ' {'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestWaiverDoesNotCoverAFailureThatItsUserHadNotSeen$'

- name: 'tests: a rollout finishes only after its tests'
  page: docs/reference/rollouts.md
  file: pkg/rollout/stages/evaluate.go
  find: '!e.isUntested() && '
  replace: ''
  package: ./pkg/controllers/rollout/bundle
  run: '^TestClustersThatATestedPartitionWaitsFor$'

- name: 'tests: an automatic rollback does not make an untested version good'
  page: docs/reference/rollouts.md
  file: pkg/rollout/bundleplan/outcomes.go
  find: 'isStaged := number == progress.Deployed && !p.History.Rollback.PerCluster'
  replace: 'isStaged := number == progress.Deployed'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRollbackDoesNotMakeAnUntestedVersionGood$'

- name: 'tests: a Job does not make an untested version good'
  page: docs/reference/rollouts.md
  file: pkg/rollout/bundleplan/replaced.go
  find: '!hist.isUntested(replaced.Spec.Revision) && '
  replace: ''
  package: ./pkg/controllers/rollout/bundle
  run: '^TestJobDoesNotMakeAnUntestedVersionGood$'

- name: 'tests: a success is stored before the next partition opens'
  page: docs/reference/rollouts.md
  file: pkg/controllers/rollout/bundle/round.go
  find: 'err != nil && opensGate &&'
  replace: 'false && opensGate &&'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestSuccessIsRecordedBeforeTheNextPartitionOpens$'

- name: 'model: an automatic rollback changes only the clusters with the failed version'
  rule: 1
  file: pkg/rollout/bundleplan/rollback.go
  find: 'case number == 0 || number == p.History.Current() || p.wasTestingRejectedVersion(c):'
  replace: 'case true:'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel$'
  says: 'rule 1:'

- name: 'rollouts: a lost revision is not taken for the one that has its number'
  page: docs/design/restores.md
  file: pkg/rollout/bundleplan/held.go
  find: 'if number <= 0 || isLost(number) {'
  replace: 'if number <= 0 {'
  package: ./pkg/rollout/bundleplan
  run: '^TestDeniedVersionIsWithheldFromAClusterThatHadItsNumber$'

- name: 'model: a soak needs a canary that is watched ready'
  rule: 2
  file: pkg/rollout/stages/soak.go
  find: 'if s.pending > 0 || lacksEvidence {'
  replace: 'if s.pending > 0 || lacksEvidence && false {'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModelRegressions$/^the_only_canary_is_paused$'
  says: 'rule 2:'

- name: 'model: a soak needs answers'
  rule: 2
  file: pkg/rollout/stages/soak.go
  find: 's.lacksAnswers = !e.checkSoak(s, end)'
  replace: 's.lacksAnswers = !e.checkSoak(s, end) && false'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModelWithOutdatedReports$'
  says: 'rule 2:'

- name: a Pod that loses its readiness is a failure
  rule: 2
  file: pkg/agent/drift/failure.go
  find: 'return hasLostReadiness(pod)'
  replace: 'return hasLostReadiness(pod) && false'
  package: ./pkg/agent/drift
  run: '^TestWhichPodsAreFailures$'

- name: a workload without a ready Pod is no progress
  rule: 2
  file: pkg/agent/drift/failure.go
  find: 'if workload.WantsPods(observed.Object) {'
  replace: 'if workload.WantsPods(observed.Object) && false {'
  package: ./pkg/agent/drift
  run: '^TestWorkloadWithoutAReadyPodIsUnexplained$'

- name: a Job or StatefulSet that does not run is not ready
  rule: 2
  file: pkg/agent/drift/readiness.go
  find: 'return !hasHealthCheck && workload.NeedsPodCheck(live)'
  replace: 'return !hasHealthCheck && workload.NeedsPodCheck(live) && false'
  package: ./pkg/agent/drift
  run: '^TestRecordedWorkloads$'

- name: 'model: a canary that is down does not pass'
  rule: 2
  file: pkg/rollout/stages/evaluate.go
  find: 'left == 0 && s.unexplained == nil'
  replace: 'left == 0'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModelRegressions$/^a_canary_is_down_when_its_soak_ends$'
  says: 'rule 2:'

- name: 'model: an unconfirmed canary does not pass'
  rule: 2
  file: pkg/status/bdstatus/state.go
  find: ' && s.Unconfirmed == "" && '
  replace: ' && '
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModelRegressions$/^a_canary_crashes_once_during_its_soak$'
  says: 'rule 2:'

- name: 'model: a paused canary keeps its failure'
  rule: 2
  file: pkg/rollout/stages/stage.go
  find: 'isAwaited && neededLater:'
  replace: 'isAwaited && neededLater && false:'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModelWithABrokenCanary$/^beside_a_soaking_one$'
  says: 'rule 2:'

- name: 'model: a canary that was never ready is not skipped'
  rule: 2
  file: pkg/rollout/stages/evaluate.go
  find: 's.isAway() && e.unproven(s) == nil'
  replace: 's.isAway()'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModelWithABrokenCanary$/^the_only_canary$'
  says: 'rule 2:'

- name: a reconnecting canary passes no soak
  rule: 2
  file: pkg/rollout/stages/stage.go
  find: 'p.Offline || registration.IsReconnecting(p.Cluster)'
  replace: 'p.Offline || registration.IsReconnecting(p.Cluster) && false'
  package: ./pkg/rollout/stages
  run: '^TestReconnectingCanaryDoesNotPassItsSoak$'

- name: 'model: a key rotation is no new version'
  rule: 3
  file: pkg/controllers/rollout/bundle/observe/reencryption.go
  find: 'if bundle.Spec.Decryption == nil {'
  replace: 'if true {'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel$'
  says: 'rule 3:'

- name: 'model: a cluster behind a gate has a BundleDeployment'
  rule: 4
  file: pkg/rollout/bundleplan/choose.go
  find: 'step.Promote = step.Promote && c.outcome.hasRevision()'
  replace: 'step.Promote, step.Create = step.Promote && c.outcome.hasRevision(), step.Create && c.outcome.hasRevision()'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel$'
  says: 'rule 4:'

- name: 'model: a failed version is withdrawn'
  rule: 5
  file: pkg/rollout/stages/plan.go
  find: 'case failed && !c.attempted()'
  replace: 'case false && !c.attempted()'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModelRegressions$/^a_canary_has_not_applied_the_version_that_fails$'
  says: 'rule 5:'

- name: 'model: an agent reads the hub before it applies a new version'
  rule: 5
  file: pkg/agent/bundledeployment/deploy.go
  find: 'err = confirmWanted(ctx, o)'
  replace: '_ = confirmWanted(ctx, o)'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel$'
  says: 'rule 5:'

- name: 'model: after a restore, an agent acts only on a decision that continues its own'
  rule: 1
  file: pkg/agent/bundledeployment/adopt.go
  find: 'wanted.Lost = !o.agent &&'
  replace: 'wanted.Lost = false && !o.agent &&'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel(Regressions)?$'
  says: 'restore rule:'

- name: 'model: after a restore, only a confirmation ends a hold'
  rule: 1
  file: pkg/rollout/bundleplan/review.go
  find: 'isConfirmed := isAgent ||'
  replace: 'isConfirmed := true || isAgent ||'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel(Regressions)?$'
  says: 'restore rule:'

- name: 'model: a checkpoint that went backwards pauses the hub'
  rule: 1
  file: pkg/rollout/checkpoint/store.go
  find: 'if o.showRestore() {'
  replace: 'if false && o.showRestore() {'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel(Regressions)?$'
  says: 'restore rule:'

- name: 'model: a review outlasts the pause'
  rule: 1
  file: pkg/rollout/restorepause/review.go
  find: 'predatesResume := s.ResumeID != "" &&'
  replace: 'predatesResume := false && s.ResumeID != "" &&'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel(Regressions)?$'
  says: 'restore rule:'

- name: 'model: a cluster that rejoins is not held'
  rule: 1
  file: pkg/rollout/restorepause/review.go
  find: 'return decision.Of(bd).Lacks(lost)'
  replace: 'return true || decision.Of(bd).Lacks(lost)'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel(Regressions)?$'
  says: 'ordinary use:'

- name: 'model: after a restore, old labels uninstall nothing'
  rule: 1
  file: pkg/rollout/removal/store.go
  find: 'if isUnderReview &&'
  replace: 'if false && isUnderReview &&'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestRolloutModel(Regressions)?$'
  says: 'restore rule:'

- name: a running agent gets a token before it is repaired
  page: docs/reference/cluster.md
  file: pkg/cli/setup/join/add/planrepair.go
  package: ./pkg/cli/setup/join
  find: 'a.triesTokenFirst = canUseToken && !flagsChangeSetting'
  replace: 'a.triesTokenFirst = canUseToken && flagsChangeSetting'
  run: '^TestARunningAgentThatUsesItsTokenIsNotRepaired$'

- name: a failed reinstallation restores the running agent
  page: docs/reference/cluster.md
  file: pkg/cli/setup/join/add/rollback.go
  package: ./pkg/cli/setup/join
  find: '(isWorking || mayStillStart) && r.appliedChart:'
  replace: '(isWorking || mayStillStart) || r.appliedChart:'
  run: '^TestAFailedReinstallationRestoresTheAgent$'

- name: only a rejected review replaces the hub's token
  page: docs/guides/rotate.md
  file: pkg/cli/setup/join/add/hubtoken.go
  package: ./pkg/cli/setup/join
  find: 'return tokenReview{failure: err}'
  replace: 'return tokenReview{failure: err, isRejected: true}'
  run: '^TestOnlyATokenReviewReplacesTheHubsToken$'

- name: only an unused kubeconfig of cluster add is deleted
  page: docs/reference/enrollment.md
  file: pkg/registration/addedcluster/addedcluster.go
  package: ./pkg/cli/setup/join
  find: 'hubtoken.CheckOwner(c, secret) == nil)'
  replace: 'hubtoken.CheckOwner(c, secret) == nil || true)'
  run: '^TestOnlyAnUnusedKubeconfigOfTheCommandIsDeleted$'

- name: 'sources: no site can read the values files of the others'
  page: docs/reference/rendering.md
  file: pkg/source/bundlereader/valuesremoval.go
  package: ./pkg/source/bundlereader/store
  find: '+len(b.removedValues) == 0 {'
  replace: '+len(b.removedValues) >= 0 {'
  run: '^TestChangeOfOneSiteChangesOneDeploymentID$'

- name: 'sources: a template in valuesFiles cannot leave its folder'
  page: docs/reference/rendering.md
  file: pkg/bundle/target/valuesfiles.go
  package: ./pkg/source/bundlereader/store
  find: 'case hasParentElement(result):'
  replace: 'case false:'
  run: '^TestEachClusterGetsItsValuesFile$'

- name: a moved agent signs only the revisions that its previous key has signed
  page: docs/reference/applying.md
  file: pkg/helmdeployer/moved.go
  find: 'if !previous.verifies(ctx, listed.Namespace, listed.Name, revision) {'
  replace: 'if previous == nil {'
  run: '^TestMovedAgentSignsOnlyWhatThePreviousKeyHasSigned$'

- name: the values of a Secret are hidden in a deployment's errors
  page: docs/reference/sops.md
  file: pkg/helmdeployer/secretvalues.go
  find: 'op.redactor.Add(redact.Of(secrets))'
  replace: 'op.redactor.Add(redact.Of(nil))'
  run: '^TestDeployErrorNamesTheKeyAndHidesTheValueOfASecret$'

- name: 'sources: a default Secret reaches only its origins'
  page: docs/reference/gitrepo.md
  file: pkg/source/git/binding.go
  find: 'if r.Binding == nil ||'
  replace: 'if true || r.Binding == nil ||'
  run: '^TestBoundCredentialsReachOnlyTheirServer$'

- name: 'sources: the targets of a GitRepo bound overrideTargets'
  page: docs/reference/bundle.md
  file: pkg/bundle/target/decide.go
  package: ./pkg/controllers/rollout/bundle
  find: 'd.outside = len(c.bounds) > 0 &&'
  replace: 'd.outside = false &&'
  run: '^TestGitRepoTargetsBoundThoseOfABundle$'

- name: 'sources: an edit that matches no cluster needs confirmation'
  page: docs/reference/bundle.md
  file: pkg/rollout/bundleplan/removals.go
  package: ./pkg/controllers/rollout/bundle
  find: '; mayBeMistyped &&'
  replace: '; mayBeMistyped && false &&'
  run: '^TestEditThatMatchesNoClusterNeedsConfirmation$'

- name: 'removals: a mistake in one target needs confirmation'
  page: docs/reference/bundle.md
  file: pkg/bundle/target/selection.go
  package: ./pkg/controllers/rollout/bundle
  find: 'return e.MatchesNone || e.Unmatched() != ""'
  replace: 'return e.MatchesNone'
  run: '^TestMistakeInOneTargetNeedsConfirmation$'

- name: 'removals: a paused cluster keeps a deleted bundle'
  page: docs/reference/cluster.md
  file: pkg/rollout/bundleplan/removalwait.go
  package: ./pkg/controllers/rollout/bundle
  find: 'case cluster.Spec.Paused:'
  replace: 'case false:'
  run: '^TestDeploymentOutlivesItsBundleUntilTheClusterMayChange$'

- name: 'removals: older agents keep a release that has not applied keepResources'
  page: docs/design/deletion.md
  file: pkg/rollout/removal/store.go
  package: ./pkg/controllers/rollout/bundle
  find: 'if removal.KeepResources &&'
  replace: 'if false && removal.KeepResources &&'
  run: '^TestRemovalCarriesKeepResources$'

- name: 'drift: a patch hides the values of a chart'
  page: docs/reference/applying.md
  file: pkg/agent/drift/patchtext.go
  find: 'p.hiding.apply(value)'
  replace: 'value'
  run: '^TestStatusHidesTheValuesOfAPatch$'

- name: 'sources: a path that matches nothing prunes no existing folder'
  page: docs/reference/gitrepo.md
  file: pkg/source/bundlereader/unlisted.go
  find: 'if i < 0 ||'
  replace: 'if true || i < 0 ||'
  run: '^TestUnmatchedPathKeepsTheBundlesOfExistingFolders$'

- name: 'deletion: a search for dependents comes first'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/plan.go
  find: 'planErr = errors.Join(planErr, c.observeDependents(steps...))'
  replace: ''
  package: ./pkg/helmdeployer
  run: '^TestProtectedObjectsOutliveTheirOwner$'

- name: 'deletion: a search is not shared once it has begun'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/sharedread.go
  find: 'previous == nil || previous.isClosed'
  replace: 'previous == nil'
  package: ./pkg/helmdeployer
  run: '^TestConcurrentUninstallsShareASearchThatBeginsAfterTheirPlan$'

- name: 'deletion: a kind that cannot be listed in the cluster is not taken for unused'
  page: docs/design/requests.md
  file: pkg/helmdeployer/cluster/searchbatch.go
  find: 'err != nil || len(page.Items) > 0 || page.Continue != ""'
  replace: 'err == nil && len(page.Items) > 0'
  package: ./pkg/helmdeployer
  run: '^TestSearchesInManyNamespacesListAnUnusedKindOnce$'

- name: 'hooks: a resumed revision that is interrupted again stays resumable'
  page: docs/reference/applying.md
  file: pkg/helmdeployer/deploy.go
  find: 's.keepHooksResumable()'
  replace: ''
  run: '^TestHookIsNotRepeatedWhereverTheAgentIsKilled$'

- name: 'hooks: an interrupted revision stays until the next one is stored'
  page: docs/reference/applying.md
  file: pkg/helmdeployer/failedrevisions.go
  find: 'isBeingResumed := revision == k.op.reused'
  replace: 'isBeingResumed := false'
  run: '^TestHookIsNotRepeatedWhereverTheAgentIsKilled$'

- name: 'hooks: a finished deployment is not repeated for a lost report'
  page: docs/reference/applying.md
  file: pkg/agent/bundledeployment/deploy.go
  find: 'job.SkipUnchanged = o.mayBeUnreported(d)'
  replace: ''
  run: '^TestHooksAreNotRepeatedIfTheAgentIsKilledBeforeItsReport$'

- name: 'hooks: a failed uninstall is not resumed'
  page: docs/reference/applying.md
  file: pkg/helmdeployer/uninstall.go
  find: 'u.repeatDeleteHooks()'
  replace: ''
  run: '^TestRetryOfAFailedUninstallRepeatsItsHooks$'

- name: 'deletion: a list that times out is not skipped'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/search.go
  find: 'isStatus && !gotNoAnswer(err)'
  replace: 'isStatus || err != nil'
  package: ./pkg/helmdeployer
  run: '^TestListThatTimesOutIsRetriedAndNeverSkipped$'

- name: 'deletion: a spared object gets its Namespace as an owner'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/detach.go
  find: 'metadata["ownerReferences"] = anchor'
  replace: 'metadata["ownerReferences"] = anchor[:0]'
  package: ./pkg/helmdeployer
  run: '^TestProtectedObjectOfAnyKindOutlivesABuiltInOwner$'

- name: 'deletion: an owner that another uninstall deletes protects nothing'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/dependents.go
  find: 'graph.followsAnnounced = true'
  replace: 'graph.followsAnnounced = false'
  package: ./pkg/helmdeployer
  run: '^TestClaimSurvivesTheConcurrentUninstallsOfItsTwoOwners$'

- name: 'deletion: any object keeps a dropped Namespace'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/contents.go
  find: 'return classOther, "", nil'
  replace: 'return classNone, "", nil'
  package: ./pkg/helmdeployer
  run: '^TestNoSequenceDeletesTheNamespaceOfAStrangersObject$'

- name: 'deletion: a succeeded hook stays with a protected object'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/succeededhooks.go
  find: 'found.class > classOther'
  replace: 'found.class > classProtected'
  package: ./pkg/helmdeployer
  run: '^TestWhatKeepsAHookInADroppedNamespace$'

- name: 'deletion: an uninstall is marked as begun before it deletes'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/history/records.go
  find: 'secret := r.secret(key, rel, data, modifiedLabel)'
  replace: 'if rel.Info.Status == release.StatusUninstalling { return nil }; secret := r.secret(key, rel, data, modifiedLabel)'
  package: ./pkg/helmdeployer
  run: '^TestUninstallIsMarkedAsBegunBeforeItDeletes$'

- name: a connected Cluster that a bundle drops stays
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/plan.go
  find: 's.facts.hasAgent = hasAgent(live)'
  replace: 's.facts.hasAgent = false'
  package: ./pkg/helmdeployer
  run: '^TestDroppedClusterStaysUntilABundleDeclaresItAgain$'

- name: a commit status sends the repository's credentials only to its own host
  page: docs/reference/gitrepo.md
  file: pkg/source/githost/api.go
  find: 'if !isOwnHost || losesEncryption {'
  replace: 'if !isOwnHost && losesEncryption {'
  package: ./pkg/controllers/status/commitstatus
  run: '^TestDefaultSecretIsCheckedAgainstTheOriginOfTheAPI$'

- name: 'sources: a layer is not used unless it matches its digest'
  page: docs/reference/artifacts.md
  file: pkg/common/ociregistry/repository.go
  find: 'hash.Sum(nil)) != blob.Digest.String() {'
  replace: 'hash.Sum(nil)) == "" {'
  package: ./pkg/source/artifact
  run: '^TestContentMustMatchItsDigest$'

- name: 'sources: an artifact has the size limit of a repository'
  page: docs/reference/artifacts.md
  file: pkg/source/artifact/tree.go
  find: 'if size > w.limits.bytes-w.written {'
  replace: 'if false {'
  run: '^TestLimitsAreThoseOfARepository$'

- name: 'sources: an artifact from another folder replaces no Bundle'
  page: docs/reference/artifacts.md
  file: pkg/controllers/source/gitrepo/build.go
  find: 'if err == nil && isNewArtifact {'
  replace: 'if false && isNewArtifact {'
  run: '^TestAnArtifactFromAnotherFolderChangesNothing$'

- name: 'sources: a registry gets no default Secret of a Git server'
  page: docs/reference/artifacts.md
  file: pkg/controllers/source/gitrepo/artifact.go
  find: 'if !namesSecret && !pullsecret.Is(data) {'
  replace: 'if false {'
  run: '^TestARegistryGetsOnlyCredentialsThatAreForIt$'

- name: 'sources: an entry of a pull Secret goes only to its host'
  page: docs/reference/sources.md
  file: pkg/common/pullsecret/pullsecret.go
  find: ' && s.host == address.host'
  replace: ''
  run: '^TestForReturnsOnlyAnEntryOfTheHost$'

- name: 'sources: a cluster keeps the entry of a pull Secret that its own version needs'
  page: docs/reference/sources.md
  file: pkg/rollout/bundleplan/change.go
  find: 'if c.Copies.PresentAccess != nil && '
  replace: 'if false && '
  package: ./pkg/controllers/rollout/bundle
  run: '^TestAClusterKeepsTheEntryOfItsOwnVersion$'

- name: 'signatures: an attestation is no signature'
  page: docs/reference/signatures.md
  file: pkg/bundle/signature/cosign.go
  find: 'case statement.PredicateType != SignPredicate:'
  replace: 'case false:'
  run: '^TestCosignSignaturesInBothLayouts$'

- name: 'signatures: a bundle must name the manifest'
  page: docs/reference/signatures.md
  file: pkg/bundle/signature/cosign.go
  find: '"sha256:"+subject.Digest.SHA256 == digest'
  replace: 'subject.Digest.SHA256 != ""'
  run: '^TestASignatureOfAnotherManifestIsRefused$'

- name: 'signatures: a legacy signature must name the manifest'
  page: docs/reference/signatures.md
  file: pkg/bundle/signature/cosign.go
  find: 'case payload.Critical.Image.Digest != digest:'
  replace: 'case false:'
  run: '^TestASignatureOfAnotherManifestIsRefused$'

- name: 'signatures: a provenance file must name the archive'
  page: docs/reference/signatures.md
  file: pkg/bundle/signature/provenance.go
  find: 'case !slices.Contains(digests, e.Archive):'
  replace: 'case len(digests) == 0:'
  run: '^TestProvenance$'

- name: 'signatures: a chart must be signed under its name and version'
  page: docs/reference/signatures.md
  file: pkg/bundle/signature/evidence.go
  find: 'err = e.Requested.check(e.Described)'
  replace: 'err = nil'
  package: ./pkg/controllers/source/helmop
  run: '^TestChartsInARegistryAreVerified$'

- name: 'signatures: the signed manifest must have the pinned archive'
  page: docs/reference/signatures.md
  file: pkg/helmdeployer/fetch/evidence.go
  find: 'if archiveOf(manifest) != archive {'
  replace: 'if false {'
  package: ./pkg/controllers/source/helmop
  run: '^TestASignatureMustBeOfThePinnedArchive$'

- name: 'signatures: an artifact in a range must name its tag'
  page: docs/reference/signatures.md
  file: pkg/bundle/signature/keys.go
  find: ' || mode == "" && isRange'
  replace: ''
  package: ./pkg/controllers/source/gitrepo
  run: '^TestAnArtifactMustNameItsTagInARange$'

- name: 'signatures: a revision needs a trusted signature of its chart'
  page: docs/reference/signatures.md
  file: pkg/bundle/revision/signedcharts.go
  find: 'return keys.Accepts(key, g.Now)'
  replace: 'return keys != nil'
  run: '^TestAChartNeedsATrustedSignature$'

- name: the default deadline of an earlier chart deletes no volume
  page: docs/reference/restore.md
  file: pkg/common/config/sanitize.go
  find: 'delete(raw, "dataRetention")'
  replace: ''
  run: '^TestRestoredConfigurationGivesVolumesNoDeadline$'

- name: 'signatures: an approval does not cover a build that was pinned later'
  page: docs/reference/rollouts.md
  file: pkg/controllers/rollout/bundle/write/replacenewest.go
  find: 'closeGates(&rev.Spec)'
  replace: ''
  package: ./pkg/controllers/rollout/bundle
  run: '^TestAnApprovalDoesNotCoverABuildThatWasPinnedLater$'

- name: 'limited agent: a bundle with objects outside the list is not applied'
  page: docs/design/limited-agent.md
  file: pkg/helmdeployer/deploy.go
  find: 'op.checkLimit(op.d.cfg.Access.Limit(), op.rendered, op.d.cluster); err != nil'
  replace: 'op.checkLimit(op.d.cfg.Access.Limit(), nil, nil); err != nil'
  run: '^TestLimitedAgentRefusesABundleBeforeItWrites$'

- name: 'limited agent: templates cannot read the agent''s key'
  page: docs/design/limited-agent.md
  file: pkg/helmdeployer/render.go
  find: 'op.d.cfg.Access.ForTemplates(cfg)'
  replace: 'cfg'
  run: '^TestLimitedAgentDeploysItselfButHidesItsKeyFromTemplates$'

- name: 'limited agent: a release in an unreadable namespace is not installed again'
  page: docs/design/limited-agent.md
  file: pkg/helmdeployer/limit.go
  find: 'case op.d.IsUnreadable(id.Namespace):'
  replace: 'case false:'
  run: '^TestUnreadableNamespaceIsNotEmpty$'

- name: 'limited agent: a hidden owner protects its claim'
  page: docs/design/limited-agent.md
  file: pkg/helmdeployer/cluster/limited.go
  find: 'case spared != nil:'
  replace: 'case spared != nil && false:'
  package: ./pkg/helmdeployer
  run: '^TestLimitedAgentKeepsWhatMayOwnAClaimThroughAHiddenKind$'

- name: 'limited agent: a forbidden check prunes nothing'
  page: docs/design/limited-agent.md
  file: pkg/helmdeployer/cluster/limited.go
  find: 'apierrors.IsForbidden(err) && !c.access().IsLimited()'
  replace: 'apierrors.IsForbidden(err)'
  package: ./pkg/helmdeployer
  run: '^TestLimitedAgentPrunesNothingWithoutItsChecks$'

- name: 'limited agent: reordering the list moves no release'
  page: docs/design/limited-agent.md
  file: pkg/agent/limit.go
  find: 'if limit.Has(last.DefaultNamespace) {'
  replace: 'if false {'
  run: '^TestDefaultNamespaceOutlivesTheAgentsKey$'

- name: 'limited agent: nothing is copied into its own namespace'
  page: docs/design/limited-agent.md
  file: pkg/agent/bundledeployment/limited.go
  find: 'if !r.Access.IsLimited() || o.deployReason() == "" {'
  replace: 'if true {'
  run: '^TestBundleCannotUseTheAgentsNamespaceUnlessItIsListed$'

- name: 'limited agent: a refusal cannot quote its credential'
  page: docs/design/limited-agent.md
  file: pkg/helmdeployer/values.go
  find: 'if !op.mayUse(s.Namespace) {'
  replace: 'if false {'
  run: '^TestRefusalQuotesNoSecretValue$'

- name: 'removals: a deletion that keeps resources does not wait for a paused cluster'
  page: docs/reference/conditions.md
  file: pkg/rollout/bundleplan/removalwait.go
  find: 'case keeps && !wouldUninstall(bd, cluster.Status.Agent):'
  replace: 'case keeps && !wouldUninstall(bd, cluster.Status.Agent) && !cluster.Spec.Paused:'
  package: ./pkg/controllers/rollout/bundle
  run: '^TestDeletionThatKeepsResourcesDoesNotWaitForTheCluster$'

- name: 'deletion: a retained Secret that another client wrote stays'
  page: docs/reference/pruning.md
  file: pkg/helmdeployer/cluster/claimsleft.go
  find: 'if mark < 0 || len(retainedFor(secret)) == 0 {'
  replace: 'if mark < 0 || len(retainedFor(secret)) >= 0 {'
  package: ./pkg/helmdeployer
  run: '^TestARetainedSecretThatAnotherClientHasWrittenOutlivesItsClaims$'

- name: 'deletion: a recreated bundle leaves what keepResources has kept'
  page: docs/reference/bundle.md
  file: pkg/agent/bundledeployment/deploy.go
  find: 'job.KeepDropped = wasKept(o.record.Running)'
  replace: 'job.KeepDropped = false'
  run: '^TestRecreatedBundleLeavesWhatItsDeletionKept$'

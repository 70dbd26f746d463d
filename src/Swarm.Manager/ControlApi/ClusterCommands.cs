// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>Applies requested changes to the cluster object.</summary>
internal static class ClusterCommands
{
    // The signing key is redacted from responses, so restore it when a client sends the spec back. A different certificate with no key
    // indicates an external CA.
    public static ClusterSpec KeepSigningKey(Cluster stored, ClusterSpec desired) =>
        desired.CaConfig is { SigningCaKey.IsEmpty: true } caConfig
        && stored.Spec?.CaConfig is { SigningCaKey.IsEmpty: false } kept
        && PemCertificates.Normalize(kept.SigningCaCert).Equals(PemCertificates.Normalize(caConfig.SigningCaCert))
            ? desired.WithCaConfig(caConfig.WithSigningCaKey(kept.SigningCaKey))
            : desired;

    /// <summary>Applies a validated spec and any root CA change, and generates a new join token for each non-null secret.</summary>
    public static Cluster Change(
        Cluster stored,
        ClusterSpec desired,
        RootCA? changedRoot,
        byte[]? worker,
        byte[]? manager,
        DateTimeOffset now
    )
    {
        ControlRules.ClusterRename.Require((desired.Annotations?.Name ?? "") == (stored.Spec?.Annotations?.Name ?? ""));
        Cluster updated = CertificateBlacklist.ChangeSpec(stored, KeepSigningKey(stored, desired), now);
        RootCA root = changedRoot ?? stored.RootCa ?? new RootCA();
        if (worker is not null || manager is not null)
        {
            JoinTokens tokens = (root.JoinTokens ?? new JoinTokens()).ShallowCopy();
            tokens.Worker = worker is null ? tokens.Worker : JoinToken.Create(root.CaCert, worker).Text;
            tokens.Manager = manager is null ? tokens.Manager : JoinToken.Create(root.CaCert, manager).Text;
            root = root.WithJoinTokens(tokens);
        }

        return Equals(root, stored.RootCa) ? updated : updated.WithRootCa(root);
    }
}

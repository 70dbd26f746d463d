// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>Changes the cluster object on request.</summary>
internal static class ClusterCommands
{
    // Responses do not contain the signing key. So a client that changes the received spec sends it back without the key. A different
    // certificate without a key belongs to an external authority.
    public static ClusterSpec KeepSigningKey(Cluster stored, ClusterSpec desired) =>
        desired.CaConfig is { SigningCaKey.IsEmpty: true } authority
        && stored.Spec?.CaConfig is { SigningCaKey.IsEmpty: false } kept
        && PemCertificates.Normalize(kept.SigningCaCert).Equals(PemCertificates.Normalize(authority.SigningCaCert))
            ? desired.WithCaConfig(authority.WithSigningCaKey(kept.SigningCaKey))
            : desired;

    /// <summary>Applies a valid spec and a changed root. Creates a new join token for each secret that is not null.</summary>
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

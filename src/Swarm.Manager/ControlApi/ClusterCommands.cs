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
    public static ClusterSpec KeepSigningKey(Cluster stored, ClusterSpec desired)
    {
        CAConfig? caConfig = desired.CaConfig;
        CAConfig? kept = stored.Spec?.CaConfig;
        if (caConfig is null || !caConfig.SigningCaKey.IsEmpty || kept is null || kept.SigningCaKey.IsEmpty)
        {
            return desired;
        }

        bool isSameCertificate = PemCertificates.Normalize(kept.SigningCaCert).Equals(PemCertificates.Normalize(caConfig.SigningCaCert));
        return isSameCertificate ? desired.WithCaConfig(caConfig.WithSigningCaKey(kept.SigningCaKey)) : desired;
    }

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

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Removes secret data from objects before they are sent in responses.</summary>
internal static class Redaction
{
    /// <summary>Removes all keys from a cluster. Its spec, root certificate, join tokens and network settings remain.</summary>
    /// <returns>A redacted copy.</returns>
    public static Cluster Cluster(Cluster cluster)
    {
        Cluster copy = cluster.WithNetworkBootstrapKeys([]).WithUnlockKeys([]).WithEncryptionKeyLamportClock(0);
        if (cluster.RootCa is { } root)
        {
            RootRotation? rotation = root.RootRotation?.WithCaKey(ByteString.Empty);
            copy.RootCa = root.WithCaKey(ByteString.Empty).WithRootRotation(rotation);
        }

        if (cluster.Spec?.CaConfig is { } caConfig)
        {
            copy.Spec = cluster.Spec.WithCaConfig(caConfig.WithSigningCaKey(ByteString.Empty));
        }

        return copy;
    }

    /// <summary>Removes the data from a secret.</summary>
    /// <returns>A redacted copy.</returns>
    public static Secret Secret(Secret secret) => secret.WithSpec(secret.Spec?.WithData(ByteString.Empty));
}

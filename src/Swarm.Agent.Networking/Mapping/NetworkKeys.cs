// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Networking.Ipsec;

namespace Swarm.Agent.Networking;

/// <summary>Selects the keys for traffic between nodes from the keys of the cluster.</summary>
internal static class NetworkKeys
{
    /// <summary>Converts the keys of the cluster.</summary>
    /// <remarks>
    /// Docker Engines encrypt with the second oldest key. So each node already knows the key with which others encrypt, also while the
    /// managers replace the oldest key.
    /// </remarks>
    /// <returns>The keys for traffic between tasks. The first key encrypts.</returns>
    public static IReadOnlyList<VxlanKey> Select(IEnumerable<EncryptionKey> keys)
    {
        VxlanKey[] found =
        [
            .. keys.Where(static k => k.Subsystem == NetworkKeySubsystems.Ipsec && k.Key.Length is 16 or 24 or 32)
                .OrderBy(static k => k.LamportTime)
                .Select(static k => new VxlanKey(unchecked((uint)k.LamportTime), k.Key.Memory))
                .DistinctBy(static k => k.Tag),
        ];
        return found.Length < 2 ? found : [found[1], found[0], .. found[2..]];
    }
}

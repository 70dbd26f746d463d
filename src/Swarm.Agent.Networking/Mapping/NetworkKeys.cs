// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Networking.Ipsec;

namespace Swarm.Agent.Networking;

/// <summary>Selects the cluster keys that encrypt overlay traffic.</summary>
internal static class NetworkKeys
{
    /// <summary>Converts the cluster's IPsec keys to VXLAN keys.</summary>
    /// <remarks>
    /// Like Docker, we encrypt with the second-oldest key, which every node has even while the oldest is being rotated out.
    /// </remarks>
    /// <returns>The overlay keys, with the active encryption key first.</returns>
    public static IReadOnlyList<VxlanKey> Select(IEnumerable<EncryptionKey> keys)
    {
        VxlanKey[] found =
        [
            .. keys.Where(static k => k.Subsystem == NetworkObjects.IpsecKeySubsystem && k.Key.Length is 16 or 24 or 32)
                .OrderBy(static k => k.LamportTime)
                .Select(static k => new VxlanKey(unchecked((uint)k.LamportTime), k.Key.Memory))
                .DistinctBy(static k => k.Tag),
        ];
        return found.Length < 2 ? found : [found[1], found[0], .. found[2..]];
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Calculates the network keys of a cluster. Nodes encrypt their gossip and the traffic of encrypted networks with them. Docker Engines
/// accept exactly three keys for each purpose, and identify a key by its Lamport time. So all times are different, as in SwarmKit.
/// </summary>
internal static class NetworkKeyRing
{
    /// <summary>The number of keys for each subsystem.</summary>
    public const int KeysPerSubsystem = 3;

    private static readonly string[] _subsystems = [NetworkKeySubsystems.Gossip, NetworkKeySubsystems.Ipsec];

    /// <summary>Gets whether a cluster has all keys.</summary>
    /// <returns>True if no key is missing.</returns>
    public static bool IsComplete(Cluster cluster) =>
        Array.TrueForAll(_subsystems, s => cluster.NetworkBootstrapKeys.Count(k => k.Subsystem == s) == KeysPerSubsystem);

    /// <summary>Creates the secrets for one change of the keys. A transaction can run twice, so it must not create them itself.</summary>
    /// <param name="create">Creates 16 random bytes: the length of a key, and also of the secret of a join token.</param>
    public static IReadOnlyList<ByteString> CreateSecrets(Func<byte[]> create) =>
        [.. Enumerable.Range(0, (_subsystems.Length * KeysPerSubsystem) + 1).Select(_ => ByteString.CopyFrom(create()))];

    /// <summary>Adds the missing keys to a cluster.</summary>
    /// <param name="secrets">New secrets.</param>
    /// <param name="replaceOldest">
    /// True to replace the oldest key of each subsystem. Nodes encrypt with the second oldest key, so each node has a key before its use.
    /// </param>
    /// <returns>The changed cluster.</returns>
    public static Cluster Renew(Cluster cluster, IReadOnlyList<ByteString> secrets, bool replaceOldest)
    {
        // The first time is random, so that nodes do not confuse the keys of a new cluster with the keys of their former cluster.
        ulong clock = cluster.NetworkBootstrapKeys.Select(static k => k.LamportTime).Append(cluster.EncryptionKeyLamportClock).Max();
        clock = clock == 0 ? BinaryPrimitives.ReadUInt16BigEndian(secrets[^1].Span) : clock;
        var keys = new List<EncryptionKey>();
        int next = 0;
        foreach (string subsystem in _subsystems)
        {
            EncryptionKey[] kept =
            [
                .. cluster
                    .NetworkBootstrapKeys.Where(k => k.Subsystem == subsystem)
                    .OrderBy(static k => k.LamportTime)
                    .TakeLast(replaceOldest ? KeysPerSubsystem - 1 : KeysPerSubsystem),
            ];
            keys.AddRange(kept);
            for (int i = kept.Length; i < KeysPerSubsystem; i++)
            {
                keys.Add(
                    new EncryptionKey
                    {
                        Subsystem = subsystem,
                        Key = secrets[next++],
                        LamportTime = ++clock,
                    }
                );
            }
        }

        return cluster.WithNetworkBootstrapKeys(keys).WithEncryptionKeyLamportClock(clock);
    }
}

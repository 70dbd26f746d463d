// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Maintains the keys that nodes use for gossip and encrypted networks. Docker Engines require exactly three keys per subsystem and
/// identify them by Lamport time, so each key gets a unique time, as in SwarmKit.
/// </summary>
internal static class NetworkKeyRing
{
    /// <summary>The number of keys for each subsystem.</summary>
    public const int KeysPerSubsystem = 3;

    private static readonly string[] _subsystems = [NetworkObjects.GossipKeySubsystem, NetworkObjects.IpsecKeySubsystem];

    /// <summary>Checks whether a cluster has a full set of keys.</summary>
    /// <returns>True if no key is missing.</returns>
    public static bool IsComplete(Cluster cluster) =>
        Array.TrueForAll(_subsystems, s => cluster.NetworkBootstrapKeys.Count(k => k.Subsystem == s) == KeysPerSubsystem);

    /// <summary>Generates the key material for one rotation. Call it outside the transaction, which may run twice.</summary>
    /// <param name="create">Generates 16 random bytes, the size of both a key and a join token secret.</param>
    public static IReadOnlyList<ByteString> CreateSecrets(Func<byte[]> create) =>
        [.. Enumerable.Range(0, (_subsystems.Length * KeysPerSubsystem) + 1).Select(_ => ByteString.CopyFrom(create()))];

    /// <summary>Adds the missing keys to a cluster.</summary>
    /// <param name="secrets">Fresh key material.</param>
    /// <param name="replaceOldest">
    /// True to replace each subsystem's oldest key. Nodes encrypt with the second oldest, so a new key reaches every node before it is
    /// used.
    /// </param>
    /// <returns>The updated cluster.</returns>
    public static Cluster Renew(Cluster cluster, IReadOnlyList<ByteString> secrets, bool replaceOldest)
    {
        // Start the clock at a random value so that nodes don't confuse these keys with those of a previous cluster.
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

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.Keys;

/// <summary>Tests the keys that nodes use for gossip and for encrypted networks.</summary>
public sealed class NetworkKeyRingTests
{
    private byte _secrets;

    [Fact]
    public void Renew_NewCluster_HasThreeKeysForEachSubsystem()
    {
        Cluster cluster = Renew(TestObjects.Cluster());

        EncryptionKey[] keys = [.. cluster.NetworkBootstrapKeys];
        Assert.True(NetworkKeyRing.IsComplete(cluster));
        Assert.Equal((3, 3), (KeysOf(cluster, "networking:gossip").Length, KeysOf(cluster, "networking:ipsec").Length));
        Assert.All(keys, static k => Assert.Equal((16, EncryptionKey.Types.Algorithm.Aes128Gcm), (k.Key.Length, k.Algorithm)));
        Assert.Equal(6, keys.Select(static k => k.Key).Distinct().Count());

        // Docker Engines identify a key by its Lamport time, even across subsystems.
        Assert.Equal(6, keys.Select(static k => k.LamportTime).Distinct().Count());
        Assert.Equal(keys.Max(static k => k.LamportTime), cluster.EncryptionKeyLamportClock);
    }

    [Fact]
    public void Renew_CompleteCluster_ReplacesOnlyTheOldestKeys()
    {
        Cluster cluster = Renew(TestObjects.Cluster());
        for (int i = 0; i < 5; i++)
        {
            Cluster next = Renew(cluster, replaceOldest: true);

            foreach (string subsystem in (string[])[NetworkObjects.GossipKeySubsystem, NetworkObjects.IpsecKeySubsystem])
            {
                EncryptionKey[] before = KeysOf(cluster, subsystem);
                EncryptionKey[] after = KeysOf(next, subsystem);
                Assert.Equal(before[1..], after[..2]);
                Assert.True(after[2].LamportTime > cluster.EncryptionKeyLamportClock);
                Assert.DoesNotContain(after[2].Key, before.Select(static k => k.Key));
            }

            cluster = next;
        }
    }

    [Fact]
    public void Renew_MissingKeys_KeepsTheExistingKey()
    {
        var existing = new EncryptionKey
        {
            Subsystem = NetworkObjects.IpsecKeySubsystem,
            Key = ByteString.CopyFromUtf8("0123456789abcdef"),
            LamportTime = 41,
        };
        Cluster before = TestObjects.Cluster().WithNetworkBootstrapKeys([existing]);
        Assert.False(NetworkKeyRing.IsComplete(before));

        Cluster after = Renew(before);

        Assert.True(NetworkKeyRing.IsComplete(after));
        Assert.Equal(existing, KeysOf(after, NetworkObjects.IpsecKeySubsystem)[0]);
        Assert.Equal<ulong>([41, 42, 43, 44, 45, 46], [.. after.NetworkBootstrapKeys.Select(static k => k.LamportTime).Order()]);
    }

    private static EncryptionKey[] KeysOf(Cluster cluster, string subsystem) =>
        [.. cluster.NetworkBootstrapKeys.Where(k => k.Subsystem == subsystem)];

    private Cluster Renew(Cluster cluster, bool replaceOldest = false) =>
        NetworkKeyRing.Renew(cluster, NetworkKeyRing.CreateSecrets(CreateSecret), replaceOldest);

    private byte[] CreateSecret() => [.. Enumerable.Repeat(++_secrets, 16)];
}

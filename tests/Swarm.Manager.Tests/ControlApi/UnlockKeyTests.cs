// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the unlock key in the cluster object.</summary>
public sealed class UnlockKeyTests
{
    [Fact]
    public async Task SwitchedOn_MakesAKey_SwitchedOff_TakesItAway()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        Assert.Null(Key(harness));

        await UpdateAsync(harness, isLocked: true);
        UnlockKey first = Key(harness)!;
        await UpdateAsync(harness, isLocked: true);
        Assert.Equal(first, Key(harness));
        Assert.Equal(first.ToByteString(), (await Ca(harness)).UnlockKey);
        Assert.Equal(Stored(harness).Meta.Version, (await Ca(harness)).Version);

        await UpdateAsync(harness, isLocked: false);
        Assert.Null(Key(harness));
        Assert.DoesNotContain(Stored(harness).UnlockKeys, static k => k.Subsystem == ClusterKeys.ManagerSubsystem);
        Assert.True((await Ca(harness)).UnlockKey.IsEmpty);

        await UpdateAsync(harness, isLocked: true);
        Assert.NotEqual(first, Key(harness));
    }

    [Fact]
    public async Task Rotation_MakesAnotherKey_AndNoneWhileNotLocked()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        await UpdateAsync(harness, isLocked: false, rotate: true);
        Assert.Null(Key(harness));
        await UpdateAsync(harness, isLocked: true, rotate: true);
        UnlockKey first = Key(harness)!;
        await UpdateAsync(harness, isLocked: true, rotate: true);
        Assert.NotEqual(first, Key(harness));
        Assert.Single(Stored(harness).UnlockKeys, static k => k.Subsystem == ClusterKeys.ManagerSubsystem);
    }

    [Fact]
    public async Task KeysOfOtherSubsystems_DoNotChange_AndResponsesHaveNoKeys()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        EncryptionKey other = Assert.Single(Stored(harness).UnlockKeys);
        foreach (bool isLocked in (bool[])[true, false, true])
        {
            Assert.Empty((await UpdateAsync(harness, isLocked)).UnlockKeys);
            Assert.Contains(other, Stored(harness).UnlockKeys);
        }
    }

    [Fact]
    public void ClusterKeys_OfABrokenKey_SaysSo()
    {
        var cluster = new Cluster
        {
            Spec = new ClusterSpec { EncryptionConfig = new EncryptionConfig { AutoLockManagers = true } },
            UnlockKeys =
            {
                new EncryptionKey { Subsystem = ClusterKeys.ManagerSubsystem, Key = ByteString.CopyFromUtf8("short") },
            },
        };
        Assert.Contains("32 bytes", Assert.Throws<Core.SwarmException>(() => ClusterKeys.Find(cluster)).Message, StringComparison.Ordinal);
    }

    private static Cluster Stored(ControlHarness harness) => harness.State.Get<Cluster>("cluster")!;

    private static UnlockKey? Key(ControlHarness harness) => ClusterKeys.Find(Stored(harness));

    private static Task<GetUnlockKeyResponse> Ca(ControlHarness harness) =>
        new CaService(harness.Writer).GetUnlockKey(new GetUnlockKeyRequest(), harness.Context);

    private static async Task<Cluster> UpdateAsync(ControlHarness harness, bool isLocked, bool rotate = false)
    {
        Cluster cluster = Stored(harness);
        ClusterSpec spec = cluster.Spec.Clone();
        spec.EncryptionConfig = new EncryptionConfig { AutoLockManagers = isLocked };
        var request = new UpdateClusterRequest
        {
            ClusterId = cluster.Id,
            ClusterVersion = cluster.Meta.Version,
            Spec = spec,
            Rotation = new KeyRotation { ManagerUnlockKey = rotate },
        };
        return (await harness.Control.UpdateCluster(request, harness.Context)).Cluster;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.ControlApi;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager.Tests.Keys;

/// <summary>Tests that the cluster's unlock key is applied to a manager's keys.</summary>
public sealed class UnlockKeyWatchTests : IDisposable
{
    private readonly SimulatedDisk _disk = new(1);
    private readonly ManagerKeys _keys;
    private readonly List<UnlockKeyChange> _changes = [];
    private readonly ListLogger _log = new();
    private readonly FakeTimeProvider _time = new();
    private readonly Mailbox _mailbox;
    private readonly SemaphoreSlim _changed = new(0);
    private bool _reject;

    public UnlockKeyWatchTests()
    {
        _keys = ManagerKeys.Open("/state", null, _disk);
        _mailbox = new ThreadPoolMailboxFactory(_time).Create("keys");
    }

    public void Dispose()
    {
        _keys.Dispose();
        _changed.Dispose();
    }

    [Fact]
    public async Task Locked_Changed_Unlocked_TheFileFollows()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        await using UnlockKeyWatch watch = Watch(harness);
        watch.Start();

        await LockAsync(harness, true);
        await ChangedAsync();
        UnlockKey first = ClusterKeys.Find(Stored(harness))!;
        Assert.Equal((true, first, Stored(harness).Meta.Version.Index), (_keys.IsLocked, _keys.UnlockKey, _keys.Version));
        await LockAsync(harness, true, rotate: true);
        await ChangedAsync();
        Assert.NotEqual(first, _keys.UnlockKey);
        Assert.Throws<ManagerLockedException>(() => ManagerKeys.Open("/state", first, _disk));
        await LockAsync(harness, false);
        await ChangedAsync();

        ManagerKeys.Open("/state", null, _disk).Dispose();
        Assert.Equal([new(false, true), new(true, true), new(true, false)], _changes);
        Assert.Throws<InvalidOperationException>(watch.Start);
    }

    [Fact]
    public async Task AStart_WithWhatIsThereAlready_ChangesNothingTwice()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        await LockAsync(harness, true);
        await using (UnlockKeyWatch watch = Watch(harness))
        {
            watch.Start();
            await ChangedAsync();
        }

        IReadOnlyList<uint> ids = _keys.KeyIds;
        await using (UnlockKeyWatch watch = Watch(harness))
        {
            watch.Start();
            await LockAsync(harness, true, rotate: true);
            await ChangedAsync();
        }

        Assert.Equal(ids.Count + 1, _keys.KeyIds.Count);
        Assert.Equal(2, _changes.Count);
    }

    [Fact]
    public async Task DiskRejects_IsSaid_AndTriedAgainLater()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        await using UnlockKeyWatch watch = Watch(harness);
        var rejected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _disk.Fault = (operation, _, _) =>
        {
            if (operation != DiskOperation.Rename)
            {
                return 0;
            }

            rejected.TrySetResult();
            return 28;
        };
        watch.Start();
        await LockAsync(harness, true);
        await rejected.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        await _mailbox.InvokeAsync(static () => true);
        Assert.False(_keys.IsLocked);
        string said = _log.Lines.First();
        Assert.Contains("Failed to write the cluster unlock key", said, StringComparison.Ordinal);
        Assert.Contains("No space left", said, StringComparison.Ordinal);

        _disk.Fault = null;
        _time.Advance(TimeSpan.FromSeconds(10));
        await ChangedAsync();
        Assert.True(_keys.IsLocked);
    }

    [Fact]
    public async Task Callback_Fails_IsCalledAgainLater()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        await using UnlockKeyWatch watch = Watch(harness);
        _reject = true;
        watch.Start();
        await LockAsync(harness, true);
        await ChangedAsync();
        await _mailbox.InvokeAsync(() => _reject = false);
        _time.Advance(TimeSpan.FromSeconds(10));
        await ChangedAsync();

        Assert.Equal([new(false, true), new(false, true)], _changes);
        Assert.Single(_log.Lines);
    }

    private UnlockKeyWatch Watch(ControlHarness harness) =>
        new(
            harness.Writer.Feed,
            _keys,
            _mailbox,
            change =>
            {
                _changes.Add(change);
                _changed.Release();
                if (_reject)
                {
                    throw new IOException("The private key cannot be written.");
                }
            },
            _log
        );

    private async Task ChangedAsync() =>
        Assert.True(await _changed.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken), "The keys did not change.");

    private static Cluster Stored(ControlHarness harness) => harness.State.Get<Cluster>("cluster")!;

    private static async Task LockAsync(ControlHarness harness, bool isLocked, bool rotate = false)
    {
        Cluster cluster = Stored(harness);
        ClusterSpec spec = cluster.Spec.Clone();
        spec.EncryptionConfig = new EncryptionConfig { AutoLockManagers = isLocked };
        await harness.Control.UpdateCluster(
            new UpdateClusterRequest
            {
                ClusterId = cluster.Id,
                ClusterVersion = cluster.Meta.Version,
                Spec = spec,
                Rotation = new KeyRotation { ManagerUnlockKey = rotate },
            },
            harness.Context
        );
    }
}

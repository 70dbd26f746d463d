// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Keys;

/// <summary>Tests when the leader creates and rotates the network keys.</summary>
public sealed class NetworkKeyMachineTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(12);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly TestState _state = new();
    private readonly NetworkKeyMachine _machine = new(Interval, RetryDelay);
    private byte _secrets;

    private Cluster Cluster => _state.Get<Cluster>("cluster")!;

    [Fact]
    public void StartLeading_ClusterWithoutKeys_CreatesThem()
    {
        _state.Put(TestObjects.Cluster());

        Start();
        Write();

        Assert.True(NetworkKeyRing.IsComplete(Cluster));
        Assert.Null(TakeOutput());
        Assert.Equal(_state.Now + Interval, _machine.NextTimer);
    }

    [Fact]
    public void OnChanges_ClusterIsCreatedLater_CreatesItsKeys()
    {
        Start();
        Assert.Null(TakeOutput());

        _state.Put(TestObjects.Cluster());
        _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);
        Write();

        Assert.True(NetworkKeyRing.IsComplete(Cluster));
    }

    [Fact]
    public void OnTimer_After12Hours_ReplacesTheOldestKeys()
    {
        _state.Put(TestObjects.Cluster());
        Start();
        Write();
        Cluster before = Cluster;

        _state.Now += Interval - TimeSpan.FromSeconds(1);
        _machine.OnTimer(_state.Now);
        Assert.Null(TakeOutput());
        _state.Now += TimeSpan.FromSeconds(1);
        _machine.OnTimer(_state.Now);
        Write();

        Assert.Equal(4, before.NetworkBootstrapKeys.Intersect(Cluster.NetworkBootstrapKeys).Count());
        Assert.True(NetworkKeyRing.IsComplete(Cluster));
        Assert.Equal(_state.Now + Interval, _machine.NextTimer);
    }

    [Fact]
    public void OnWritten_Failed_TriesAgain()
    {
        _state.Put(TestObjects.Cluster());
        Start();
        Assert.NotNull(TakeOutput());

        _machine.OnWritten(isWritten: false, _state.Now);

        Assert.Equal(_state.Now + RetryDelay, _machine.NextTimer);
        _state.Now += RetryDelay;
        _machine.OnTimer(_state.Now);
        Write();
        Assert.True(NetworkKeyRing.IsComplete(Cluster));
    }

    [Fact]
    public void StopLeading_WithAWaitingWrite_ForgetsIt()
    {
        _state.Put(TestObjects.Cluster());
        Start();

        _machine.StopLeading();

        Assert.Null(TakeOutput());
        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void Apply_Twice_ChangesTheKeysOnce()
    {
        _state.Put(TestObjects.Cluster());
        Start();
        NetworkKeyChange change = TakeOutput()!;
        Apply(change);
        Cluster first = Cluster;

        // A leader that does not know the outcome of its write may retry it.
        Apply(change);

        Assert.Same(first, Cluster);
    }

    private void Start() => _machine.StartLeading(_state.View, _state.Now);

    private void Write()
    {
        Apply(TakeOutput()!);
        _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);
        _machine.OnWritten(isWritten: true, _state.Now);
    }

    private void Apply(NetworkKeyChange change)
    {
        IReadOnlyList<ByteString> secrets = NetworkKeyRing.CreateSecrets(() => [.. Enumerable.Repeat(++_secrets, 16)]);
        _state.Apply(tx => change.Apply(tx, secrets));
    }

    private NetworkKeyChange? TakeOutput() => (NetworkKeyChange?)_machine.Outputs.Take().SingleOrDefault();
}

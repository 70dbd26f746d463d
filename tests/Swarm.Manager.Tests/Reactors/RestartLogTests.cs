// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Manager.Tests.Orchestration.Support;
using static Swarm.Manager.Tests.Orchestration.Support.TestSpecs;

namespace Swarm.Manager.Tests.Reactors;

public sealed class RestartLogTests : IAsyncDisposable
{
    private readonly World _world = new();
    private readonly ListLogger _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task DockerWorkers_AreReportedOnce(bool joinedBeforeTheElection)
    {
        var reactor = new RestartLog(_log);
        _world.AddNode("n1");
        await reactor.OnStateAsync(_world.View, Cancel);
        Assert.Empty(_log.Lines);

        var engine = new EngineDescription { Plugins = { NetworkObjects.DescribeDriver(NetworkObjects.Overlay) } };
        foreach (string id in (string[])["docker1", "docker2"])
        {
            _world.AddNode(id);
            _world.ChangeNode(id, node => node.WithDescription(node.Description.WithEngine(engine)));
        }

        await (
            joinedBeforeTheElection
                ? reactor.OnStateAsync(_world.View, Cancel)
                : reactor.OnChangesAsync(_world.Changes, _world.View, Cancel)
        );

        MessageAssert.Mentions(Assert.Single(_log.Lines), "Docker Engine workers", "docker1", "4789", "internal networks");
    }

    [Fact]
    public async Task Node_FailsBeforeReportingTheFirstStart_ItsVolumeIsReported()
    {
        _world.AddNode("n1");
        string id = _world.CreateService(Replicated("db", 1, static s => s.MountVolume("rows")));
        string first = _world.MustRunIn(id, 1).Id;
        _world.AddNode("n2");

        _world.TakeDown("n1");
        _world.Advance(20);

        Assert.Equal("n2", Assert.Single(_world.Running(id)).NodeId);
        MessageAssert.Mentions(Assert.Single(await GetVolumeWarningsAsync()), "n1", first, "volume rows");
    }

    [Fact]
    public async Task Node_FailsAfterAnUpdateStoppedTheUnreportedTask_ItsVolumeIsReported()
    {
        _world.AddNode("n1");
        string id = _world.CreateService(Replicated("db", 1, static s => s.MountVolume("rows")));
        string first = _world.MustRunIn(id, 1).Id;
        _world.Edit(id, static spec => spec.Task.ForceUpdate++);
        Assert.Equal(TaskState.Shutdown, _world.Get(first).DesiredState);
        Assert.Empty(await GetVolumeWarningsAsync());

        _world.TakeDown("n1");

        Assert.Contains(await GetVolumeWarningsAsync(), line => line.Contains(first, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Node_IsRemovedByForce_ItsVolumeIsReportedUnlessItsStartWas(bool hasReportedStart)
    {
        _world.AddNode("n1");
        _world.CreateService(Replicated("db", 1, static s => s.MountVolume("rows")));
        if (hasReportedStart)
        {
            _world.RunAgents();
        }

        _world.RemoveNode("n1");

        Assert.Equal(hasReportedStart ? 0 : 1, (await GetVolumeWarningsAsync()).Count);
    }

    [Fact]
    public async Task Node_FailsBeforeReportingALaterStart_NoVolumeIsReported()
    {
        _world.AddNode("n1");
        string id = _world.CreateService(Replicated("db", 1, static s => s.MountVolume("rows")));
        _world.RunAgents();
        _world.Scale(id, 0);
        _world.Advance(5);
        _world.Scale(id, 1);
        Assert.Equal(TaskState.Assigned, _world.MustRunIn(id, 1).Status.State);

        _world.TakeDown("n1");

        Assert.Empty(await GetVolumeWarningsAsync());
    }

    [Fact]
    public async Task Node_FailsWithReplicasThatAreNotPinned_NoVolumeIsReported()
    {
        _world.AddNode("n1");
        _world.CreateService(Replicated("cache", 2, static s => s.MountVolume("rows")));

        _world.TakeDown("n1");

        Assert.Empty(await GetVolumeWarningsAsync());
    }

    private async Task<List<string>> GetVolumeWarningsAsync()
    {
        await new RestartLog(_log).OnChangesAsync(_world.Changes, _world.View, Cancel);
        return _log.Lines.FindAll(static line => line.Contains("volume", StringComparison.Ordinal));
    }
}

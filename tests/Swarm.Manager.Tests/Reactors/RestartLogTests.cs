// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Manager.Tests.Orchestration.Support;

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
}

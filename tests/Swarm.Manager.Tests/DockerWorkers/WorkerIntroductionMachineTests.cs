// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager.Tests.Introductions;

/// <summary>Tests which Docker Engines a manager introduces to each other.</summary>
public sealed class WorkerIntroductionMachineTests
{
    private static readonly IPAddress Own = IPAddress.Parse("10.0.0.1");
    private readonly WorkerIntroductionOptions _options = new();

    [Fact]
    public void Open_KnownWorker_GetsTheOtherWorkers_ThenItself()
    {
        WorkerIntroduction core = Create(Worker(2), Worker(3), Worker(4));

        Assert.Equal(IntroductionResult.Accepted, core.Open(Address(2), out IReadOnlyList<IPAddress> candidates));

        Assert.Equal([Address(3), Address(4)], candidates.SkipLast(1).OrderBy(static a => a.ToString(), StringComparer.Ordinal));
        Assert.Equal(Address(2), candidates[^1]);
    }

    [Fact]
    public void Open_OnlyWorker_GetsItself()
    {
        WorkerIntroduction core = Create(Worker(2));

        Assert.Equal(IntroductionResult.Accepted, core.Open(Address(2), out IReadOnlyList<IPAddress> candidates));

        Assert.Equal([Address(2)], candidates);
    }

    [Fact]
    public void Open_ManyWorkers_GetsThreeOthers_AndNotAlwaysTheSame()
    {
        WorkerIntroduction core = Create([.. Enumerable.Range(2, 50).Select(static i => Worker(i))]);
        var seen = new HashSet<IPAddress>();
        for (int i = 0; i < 100; i++)
        {
            core.Open(Address(2), out IReadOnlyList<IPAddress> candidates);
            core.Close(Address(2));
            Assert.Equal(4, candidates.Distinct().Count());
            seen.UnionWith(candidates);
        }

        Assert.InRange(seen.Count, 30, 50);
    }

    [Fact]
    public void Open_UnknownAddressOrOtherKindOfNode_IsUnknown()
    {
        WorkerIntroduction core = Create(
            Worker(2),
            WorkerNodes.Node("native", "10.0.0.3", WorkerNodes.Native),
            WorkerNodes.Node("down", "10.0.0.4", state: NodeStatus.Types.State.Down),
            new Node
            {
                Id = "new",
                Status = new NodeStatus { State = NodeStatus.Types.State.Ready, Addr = "10.0.0.5" },
            }
        );

        int[] others = [3, 4, 5, 6];
        Assert.All(others, i => Assert.Equal(IntroductionResult.Unknown, core.Open(Address(i), out _)));

        // Nor are any of them offered as candidates.
        core.Open(Address(2), out IReadOnlyList<IPAddress> candidates);
        Assert.Equal([Address(2)], candidates);
    }

    [Fact]
    public void Open_TooManyConnections_IsRejectedUntilOneEnds()
    {
        _options.MaxConnections = 3;
        _options.MaxConnectionsPerWorker = 2;
        WorkerIntroduction core = Create(Worker(2), Worker(3));
        IntroductionResult Open(int worker) => core.Open(Address(worker), out _);

        Assert.Equal(
            [IntroductionResult.Accepted, IntroductionResult.Accepted, IntroductionResult.TooManyConnections],
            [Open(2), Open(2), Open(2)]
        );
        Assert.Equal([IntroductionResult.Accepted, IntroductionResult.TooManyConnections], [Open(3), Open(3)]);

        core.Close(Address(2));
        Assert.Equal(IntroductionResult.Accepted, Open(3));
        Assert.Equal(IntroductionResult.TooManyConnections, Open(2));
    }

    [Fact]
    public void MustListen_OnlyForWorkersOnOtherMachines()
    {
        WorkerIntroduction core = Create();
        Assert.False(core.MustListen);

        core.OnChanged(Created(Worker(2)));
        Assert.True(core.MustListen);

        // A Docker Engine starts on the manager's machine and needs the port.
        Node own = WorkerNodes.Node("own", Own.ToString());
        core.OnChanged(Created(own));
        Assert.False(core.MustListen);

        Node stopped = WorkerNodes.Node("own", Own.ToString(), state: NodeStatus.Types.State.Down);
        core.OnChanged(new StoreChange(ChangeAction.Update, own, stopped));
        Assert.True(core.MustListen);
        core.OnChanged(new StoreChange(ChangeAction.Update, stopped, own));
        Assert.False(core.MustListen);
        core.OnChanged(new StoreChange(ChangeAction.Remove, own, null));
        Assert.True(core.MustListen);

        core.OnChanged(Created(WorkerNodes.Node("loopback", "127.0.0.1")));
        Assert.False(core.MustListen);
    }

    [Fact]
    public void Reset_ReplacesAllWorkers()
    {
        WorkerIntroduction core = Create(Worker(2), Worker(3));

        core.Reset([Worker(4)]);

        Assert.Equal(IntroductionResult.Unknown, core.Open(Address(2), out _));
        Assert.Equal(IntroductionResult.Accepted, core.Open(Address(4), out _));
    }

    [Fact]
    public void GossipMember_OfThisProject_IsIntroducedToo()
    {
        // A manager connects to itself, so it advertises its address for other nodes in its description.
        Node node = WorkerNodes.Node("native", "127.0.0.1", WorkerNodes.Native.Clone());
        node.Description.Engine.Labels[DockerWorkers.GossipLabel] = "true";
        node.Description.Engine.Labels[ReportedAddress.DataPathLabel] = "10.0.0.3";

        WorkerIntroduction core = Create(WorkerNodes.Node("worker2", "::ffff:10.0.0.2"), node);
        Assert.True(core.MustListen);

        core.Open(Address(2), out IReadOnlyList<IPAddress> candidates);
        Assert.Equal([Address(3), Address(2)], candidates);
    }

    private static IPAddress Address(int worker) => IPAddress.Parse($"10.0.0.{worker}");

    private static Node Worker(int worker) => WorkerNodes.Node($"worker{worker}", $"10.0.0.{worker}");

    private static StoreChange Created(Node node) => new(ChangeAction.Create, null, node);

    private WorkerIntroduction Create(params Node[] nodes)
    {
        var core = new WorkerIntroduction(_options, seed: 1);
        core.SetLocalAddresses([Own]);
        core.Reset(nodes);
        return core;
    }
}

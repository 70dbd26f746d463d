// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler.Tests;

/// <summary>The tasks on an overlay network run either on Docker Engines or on native nodes, never both.</summary>
public sealed class NetworkReachTests
{
    private readonly PlacementQueue _queue = new();

    public NetworkReachTests()
    {
        _queue.NodeChanged(Engine("docker1"));
        _queue.NodeChanged(Engine("docker2"));
        _queue.NodeChanged(Ours("ours1"));
        _queue.NodeChanged(Ours("ours2"));
    }

    [Theory]
    [InlineData("docker1", "docker")]
    [InlineData("ours1", "ours")]
    public void NetworkInUse_NewTasksFollow(string first, string kind)
    {
        _queue.TaskChanged(Make.On(first, "old", "db", with: In("back")), Make.Now);

        string[] placed = Run(Tasks(6, In("back")));

        Assert.Equal(6, placed.Length);
        Assert.All(placed, p => Assert.Contains($" -> {kind}", p, StringComparison.Ordinal));
    }

    [Fact]
    public void NewNetwork_TheFirstTaskDecides()
    {
        string[] placed = Run(Tasks(8, In("back")));

        Assert.Single(placed.Select(static p => p.Split(" -> ")[1].TrimEnd('1', '2')).Distinct());
        Assert.Equal(8, placed.Length);
    }

    [Fact]
    public void NewNetwork_WithScores_TheFirstTaskDecides()
    {
        var queue = new PlacementQueue(new PlacementOptions().WithPlugins([new EqualScores()]));
        Array.ForEach([Engine("docker1"), Ours("ours1"), Engine("docker2"), Ours("ours2")], queue.NodeChanged);

        string[] placed = Run(Tasks(8, In("back")), queue);

        Assert.Single(placed.Select(static p => p.Split(" -> ")[1].TrimEnd('1', '2')).Distinct());
        Assert.Equal(8, placed.Length);
    }

    [Fact]
    public void OnlyTheOtherKindIsFree_TheReasonNamesTheNetwork_AndTheTaskRunsAfterTheNetworkIsFree()
    {
        _queue.TaskChanged(Make.On("docker1", "old", "db", with: In("back")), Make.Now);
        Action<ClusterTask> onOurs = task =>
        {
            In("back")(task);
            Make.Constrained("node.hostname==host-ours1")(task);
        };

        string reason = Assert.Single(Run(Tasks(1, onOurs)));
        Assert.Contains("tasks on network back run on Docker workers: 1 node cannot reach them", reason, StringComparison.Ordinal);
        Assert.Contains("network-not-reachable=1", _queue.ReasonFor("t1")!.Code, StringComparison.Ordinal);

        _queue.TaskRemoved("old");
        Assert.Equal(["t1 -> ours1"], Run([]));
    }

    [Fact]
    public void NodeWithGossip_ReachesBoth_AndDecidesNothing()
    {
        Node both = Ours("both", isMember: true);
        _queue.NodeChanged(both);
        _queue.TaskChanged(Make.On("docker1", "old", "db", with: In("back")), Make.Now);
        _queue.TaskChanged(Make.On("ours1", "other", "db", with: In("front")), Make.Now);

        Action<ClusterTask> onBoth = task =>
        {
            In("back")(task);
            In("front")(task);
        };
        Assert.Equal(["t1 -> both"], Run(Tasks(1, onBoth)));

        // The tasks that determined the choice go away. The remaining task does not affect later placements.
        _queue.TaskRemoved("old");
        _queue.TaskRemoved("other");
        _queue.TaskChanged(Make.Pending("t2", with: Also(In("back"), "host-ours2")), Make.Now);
        Assert.Equal(["t2 -> ours2"], Run([]));
    }

    [Fact]
    public void NodeStartsGossip_TasksWaitNoLonger()
    {
        _queue.TaskChanged(Make.On("docker1", "old", "db", with: In("back")), Make.Now);
        Assert.Contains("cannot reach them", Assert.Single(Run(Tasks(1, Also(In("back"), "host-ours1")))), StringComparison.Ordinal);

        _queue.NodeChanged(Ours("ours1", isMember: true));

        Assert.Equal(["t1 -> ours1"], Run([]));
    }

    [Theory]
    [InlineData("ingress", true, NetworkObjects.Overlay)]
    [InlineData("host", false, NetworkObjects.Host)]
    public void PublishedPortsAndNodeLocalNetworks_DoNotDecide(string name, bool isIngress, string driver)
    {
        _queue.TaskChanged(Make.On("docker1", "old", "db", with: In(name, isIngress, driver)), Make.Now);

        string[] placed = Run(Tasks(3, In(name, isIngress, driver)));

        Assert.Equal(["docker2", "ours1", "ours2"], placed.Select(static p => p.Split(" -> ")[1]).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void TaskOfANodeThatIsDescribedLater_Counts()
    {
        _queue.TaskChanged(Make.On("docker3", "old", "db", with: In("back")), Make.Now);
        _queue.NodeChanged(Engine("docker3"));

        Assert.All(Run(Tasks(4, In("back"))), static p => Assert.Contains(" -> docker", p, StringComparison.Ordinal));
    }

    private static Node Engine(string id) => Create(id, "Log/json-file");

    private static Node Ours(string id, bool isMember = false)
    {
        Node node = Create(id, "Runtime/docker");
        if (isMember)
        {
            node.Description.Engine.Labels[DockerWorkers.GossipLabel] = "true";
        }

        return node;
    }

    private static Node Create(string id, string plugin) =>
        Make.Node(id, with: node =>
            node.Description.Engine.Plugins.AddRange(
                new[] { plugin, "Network/overlay", "Network/host" }.Select(static p => new PluginDescription
                {
                    Type = p.Split('/')[0],
                    Name = p.Split('/')[1],
                })
            )
        );

    private static Action<ClusterTask> In(string network, bool isIngress = false, string driver = NetworkObjects.Overlay) =>
        task =>
            task.Networks.Add(
                new NetworkAttachment
                {
                    Network = new Network
                    {
                        Id = "id-" + network,
                        Spec = new NetworkSpec
                        {
                            Annotations = new Annotations { Name = network },
                            Ingress = isIngress,
                        },
                        DriverState = new Driver { Name = driver },
                    },
                }
            );

    private static Action<ClusterTask> Also(Action<ClusterTask> change, string hostname) =>
        task =>
        {
            change(task);
            Make.Constrained($"node.hostname=={hostname}")(task);
        };

    private static ClusterTask[] Tasks(int count, Action<ClusterTask> with) =>
        [.. Enumerable.Range(1, count).Select(i => Make.Pending($"t{i}", slot: (ulong)i, with: with))];

    private string[] Run(ClusterTask[] tasks, PlacementQueue? queue = null)
    {
        queue ??= _queue;
        var log = new List<string>();
        Array.ForEach(tasks, task => queue.TaskChanged(task, Make.Now));
        while (queue.Run(Make.Now, decision =>
            {
                log.Add(decision.Failure is { } why ? $"{decision.Task.Id}: {why.Text}" : $"{decision.Task.Id} -> {decision.NodeId}");
                queue.TaskChanged(decision.Apply(new Google.Protobuf.WellKnownTypes.Timestamp()), Make.Now);
                return PlacementResult.Applied;
            }))
        {
            // Continue until the queue is idle.
        }

        return [.. log];
    }

    private sealed class EqualScores : IScorePlugin
    {
        public string Name => "equal";

        public int Score(PlacementContext context, NodeInfo node) => 50;
    }
}

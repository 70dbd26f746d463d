// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Compose;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Tests that client operations survive a leader change, and that each change is applied exactly once.</summary>
public sealed class CommandsDuringElectionTests
{
    private const int Writes = 12;

    private const string File = """
        services:
          a: { image: a, secrets: [pw], deploy: { replicas: 0 } }
          b: { image: b, deploy: { replicas: 0 } }
        secrets: { pw: { file: pw.txt } }
        """;

    public enum Fault
    {
        Kill,
        Isolate,
        StepDown,
    }

    public static MatrixTheoryData<Fault, bool> Faults => new(Enum.GetValues<Fault>(), [false, true]);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(Faults))]
    public void Writes_LeaderIsLostAtEachOfThem_AreAppliedOnce(Fault fault, bool callsLeader)
    {
        for (int step = 1; step <= Writes; step++)
        {
            using var world = new FailoverWorld((ulong)step);
            SwarmClient client = Connect(world, callsLeader);
            StoreWriter leader = world.Leader.Node.Manager!.Writer;
            int before = CountWrites(leader.Committed);
            Task commands = world.Begin(() => WriteAsync(client));

            // The write is either in flight, or committed with its response not yet sent.
            world.Until(() => CountWrites(leader.Committed) == before + step - 1);
            bool isCommitted = fault != Fault.StepDown && (step % 2 == 0) == callsLeader;
            world.Until(() => isCommitted ? CountWrites(leader.Committed) == before + step : !leader.Counters.IsIdle);
            Inject(world, fault);
            world.Await(commands);

            world.Loop.RunFor(TimeSpan.FromSeconds(3));
            StoreView state = world.Leader.Node.Manager!.Writer.Committed;
            Assert.Equal(before + Writes, CountWrites(state));
            Assert.Equal(["st_a", "web"], state.All<Service>().Select(static s => s.Spec.Annotations.Name).Order());
            Assert.Equal(1UL, state.GetByName<Service>("st_a")!.Spec.Task.ForceUpdate);
            Assert.Single(state.All<Secret>());
        }
    }

    [Theory]
    [Level(TestLevel.Long)]
    [MemberData(nameof(Faults))]
    public void Logs_LeaderIsLostAtAnyTime_HaveEachLineOnce(Fault fault, bool callsLeader)
    {
        foreach ((int tail, int milliseconds) in new[] { (0, 10), (0, 2000), (2, 21), (2, 30), (2, 2000), (-1, 100) })
        {
            using var world = new FailoverWorld((ulong)milliseconds, workers: 2);
            world.Create(ServiceBuilder.Replicated("count", 4).Work("count").Constraint("node.role==worker"));
            SwarmClient client = Connect(world, callsLeader);
            var selector = new LogSelector { ServiceIds = { world.State.GetByName<Service>("count")!.Id } };

            // With connections already open, the old leader confirms the request within 20 ms. Otherwise the tail would start after the
            // election.
            world.Await(world.Begin(() => client.Nodes.ListAsync(cancellationToken: Cancellation)));
            DateTimeOffset start = world.Loop.Now;
            var lines = new List<LogMessage>();
            Task reading = world.Begin(() =>
                CollectAsync(client.Logs.ReadAsync(selector, new() { Follow = true, Tail = tail }, Cancellation), lines)
            );
            world.Loop.RunFor(TimeSpan.FromMilliseconds(milliseconds));

            Inject(world, fault);
            world.Loop.RunFor(TimeSpan.FromSeconds(40));

            Assert.False(reading.IsCompleted, $"{reading.Exception}");
            var tasks = lines.Where(static l => l.Context.TaskId.Length > 0).GroupBy(static l => l.Context.TaskId).ToList();
            Assert.Equal(4, tasks.Count);
            foreach (IGrouping<string, LogMessage> task in tasks)
            {
                int first = tail == 0 ? 0 : FailoverWorld.CountedLines - task.Count();
                Assert.Equal(
                    Enumerable.Range(first, FailoverWorld.CountedLines - first).Select(static i => $"{i}\n"),
                    task.Select(static l => l.Data.ToStringUtf8())
                );
                Assert.True(tail == 0 || task.Count(l => l.Timestamp.ToDateTimeOffset() < start) <= Math.Max(tail, 0));
                Assert.True(task.First().Timestamp.ToDateTimeOffset() <= start.AddSeconds(0.6), $"tail {tail}, {milliseconds} ms");
            }
        }
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(Faults))]
    public void EventsUsageAndWait_LeaderIsLost_Continue(Fault fault, bool callsLeader)
    {
        using var world = new FailoverWorld(1, workers: 1);
        SwarmClient client = Connect(world, callsLeader);
        var events = new List<ClusterEvent>();
        Task watching = world.Begin(() => CollectAsync(client.Events.WatchAsync(cancellationToken: Cancellation), events));
        Task usage = world.Begin(() => CollectAsync(client.Tasks.ReadUsageAsync(cancellationToken: Cancellation), []));
        world.Loop.RunFor(TimeSpan.FromSeconds(1));
        string[] names = ["a", "b", "c", "d"];
        Task commands = world.Begin(async () =>
        {
            foreach (string name in names)
            {
                await client.Services.CreateAsync(
                    ServiceBuilder.From(TestWorkload.Service(name, 1)).Constraint("node.role==worker"),
                    Cancellation
                );
                await client.Services.WaitAsync(name, cancellationToken: Cancellation);
            }
        });
        world.Until(() => events.Exists(static e => e.Name == "b.1"));

        Inject(world, fault);
        world.Await(commands);
        world.Network.Heal();
        world.Loop.RunFor(TimeSpan.FromSeconds(20));

        Assert.False(watching.IsCompleted || usage.IsCompleted, $"{watching.Exception} {usage.Exception}");
        Assert.Equal(names, events.Where(static e => e is { Kind: ObjectKind.Service, Action: "create" }).Select(static e => e.Name));
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(Faults))]
    public void Promote_LeaderIsLostBeforeTheResponse_CompletesTheUpdate(Fault fault, bool callsLeader)
    {
        using var world = new FailoverWorld(1, workers: 1);
        world.Create(ServiceBuilder.From(TestWorkload.Service("a", 3)).Constraint("node.role==worker").Canary(1));
        SwarmClient client = Connect(world, callsLeader);
        world.Await(world.Begin(() => client.Services.EditAsync("a", static s => s.Task.ForceUpdate++, Cancellation)));
        world.Loop.RunFor(TimeSpan.FromSeconds(30));
        Assert.Equal([0UL, 0UL, 1UL], GetRunning(world, "a").Select(static t => t.Spec.ForceUpdate).Order());
        StoreWriter leader = world.Leader.Node.Manager!.Writer;
        int before = CountWrites(leader.Committed);

        Task promote = world.Begin(() => client.Services.PromoteAsync("a", Cancellation));
        world.Until(() => CountWrites(leader.Committed) > before);
        Inject(world, fault);
        world.Await(promote);
        world.Loop.RunFor(TimeSpan.FromSeconds(60));

        Assert.Equal([1UL, 1UL, 1UL], GetRunning(world, "a").Select(static t => t.Spec.ForceUpdate));
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(Faults))]
    public void Drain_LeaderIsLost_EndsWithAnEmptyNode(Fault fault, bool callsLeader)
    {
        using var world = new FailoverWorld(1, workers: 2);
        world.Create(ServiceBuilder.From(TestWorkload.Service("a", 4)).Constraint("node.role==worker"));
        SwarmClient client = Connect(world, callsLeader);
        string node = GetRunning(world, "a").First().NodeId;
        world.Await(world.Begin(() => client.Drains.StartAsync(node, cancellationToken: Cancellation)));

        Task wait = world.Begin(() => client.Drains.WaitAsync(node, cancellationToken: Cancellation));
        Inject(world, fault);
        world.Await(wait);

        Assert.Equal(4, GetRunning(world, "a").Count());
        Assert.DoesNotContain(GetRunning(world, "a"), t => t.NodeId == node);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(Faults))]
    public void Wait_LeaderIsLostWhileIdle_SeesLaterChanges(Fault fault, bool callsLeader)
    {
        using var world = new FailoverWorld(1, workers: 1);
        world.Create(ServiceBuilder.From(TestWorkload.Service("a", 1)).Constraint("node.labels.missing==true"));
        SwarmClient client = Connect(world, callsLeader);
        SwarmClient other = Connect(world, callsLeader: false);
        Task wait = world.Begin(() => client.Services.WaitAsync("a", cancellationToken: Cancellation));
        world.Loop.RunFor(TimeSpan.FromSeconds(10));

        Inject(world, fault);
        world.Loop.RunFor(TimeSpan.FromSeconds(10));
        Assert.False(wait.IsCompleted, $"{wait.Exception}");
        world.Await(world.Begin(() => other.Services.EditAsync("a", static s => s.Replicated.Replicas = 0, Cancellation)));

        world.Await(wait);
    }

    [Fact]
    public void Write_QuorumIsLostDuringIt_EndsWithAnUnknownOutcome()
    {
        using var world = new FailoverWorld(1);
        SwarmClient client = Connect(world, callsLeader: true);
        Task create = world.Begin(() => client.Services.CreateAsync(TestWorkload.Service("a", 0), Cancellation));
        world.Until(() => world.State.GetByName<Service>("a") is not null);

        world.Kill(world.Machines[0]);
        world.Kill(world.Machines[1]);

        Assert.Equal(SwarmErrorCode.OutcomeUnknown, Assert.Throws<SwarmException>(() => world.Await(create)).Code);
    }

    private static async Task WriteAsync(SwarmClient client)
    {
        await client.DeployStackAsync(
            ComposeFile.Parse("st", File, new ComposeOptions { ReadFile = static _ => [1] }),
            cancellationToken: Cancellation
        );
        await client.Services.EditAsync("st_a", static s => s.Task.ForceUpdate++, Cancellation);
        await client.Services.EditAsync("st_a", static s => s.Task.ForceUpdate++, Cancellation);
        await client.Services.RollBackAsync("st_a", Cancellation);
        await client.Services.EditAsync("st_b", static _ => { }, Cancellation);
        await client.Services.RemoveAsync("st_b", Cancellation);
        Node node = await client.Nodes.ResolveAsync("node-1", Cancellation);
        await client.Nodes.UpdateAsync(node.Id, static s => (s.Annotations ??= new()).Labels.Add("once", ""), Cancellation);
        Network network = await client.Networks.CreateAsync(new NetworkSpec { Annotations = new() { Name = "n" } }, Cancellation);
        await client.Networks.RemoveAsync(network.Id, Cancellation);
    }

    private static async Task CollectAsync<T>(IAsyncEnumerable<T> stream, List<T> items)
    {
        await foreach (T item in stream)
        {
            items.Add(item);
        }
    }

    private static IEnumerable<ClusterTask> GetRunning(FailoverWorld world, string service) =>
        world.State.All<ClusterTask>().Where(t => t.ServiceAnnotations.Name == service && t.Status.State == TaskState.Running);

    private static int CountWrites(StoreView state) =>
        state.ResourcesByKind(Receipts.Kind).Sum(static receipt => (int)Receipts.GetNumber(receipt));

    private static SwarmClient Connect(FailoverWorld world, bool callsLeader) =>
        world.Connect(world.Machines.First(n => (n == world.Leader) == callsLeader));

    private static void Inject(FailoverWorld world, Fault fault)
    {
        SimulatedMachine leader = world.Leader;
        switch (fault)
        {
            case Fault.Kill:
                world.Kill(leader);
                break;
            case Fault.Isolate:
                // Clients and workers can still reach it.
                foreach (SimulatedMachine other in world.Machines.Where(n => n != leader && n.Node.Manager is not null))
                {
                    world.Network.Cut(leader.Name, other.Name);
                }

                break;
            default:
                leader.Node.Manager!.Consensus.StepDown();
                break;
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing.Tests.Histories;

/// <summary>Tests user-facing output about data, drains and canaries on full simulated nodes. All services start on node-1.</summary>
public sealed class PlannedWorkTests : IDisposable, IProgress<string>
{
    private readonly HistoryCluster _history = new(seed: 1, workers: 0);
    private readonly List<string> _lines = [];
    private readonly string _node;

    public PlannedWorkTests()
    {
        _node = _history.State.All<Node>().Single().Id;
        _history.Rules.Deadlines[_node] = DateTimeOffset.MaxValue;
        Call(() => Client.Services.CreateAsync(Database()));
        Call(() => Client.Services.CreateAsync(Spec("web", 2)));
        _history.RunFor(TimeSpan.FromSeconds(30));
        _history.Cluster.AddWorker();
        _history.RunFor(TimeSpan.FromSeconds(30));
    }

    private SwarmClient Client => _history.Client;

    public void Dispose() => _history.Dispose();

    void IProgress<string>.Report(string value) => _lines.Add(value);

    // nomad#14293: the drain was reported complete while its tasks were still stopping.
    [Fact]
    public void Drain_SaysWhatHappens_AndEndsWhenNothingRuns()
    {
        DrainPlan plan = Call(() => Client.Drains.PlanAsync([_node]));
        MessageAssert.Mentions(Assert.Single(plan.Effects), "web.1, web.2", "node-2", "starts first");
        MessageAssert.Mentions(Assert.Single(plan.Warnings), "db.1", "stop last", "activate node-1", "rows");

        Drain();

        Assert.Empty(_history.Disks["node-1"].Running);
        Assert.Contains("web.1 is running while another node prepares its replacement.", _lines);
        MessageAssert.EachMentions(_lines[^3..], ["db.1", "stopping"], ["db.1", "stopped", "node-1"], ["node-1", "drained"]);
    }

    [Fact]
    public void Drain_OfAllNodes_SaysWhyTheTasksStillRun()
    {
        string[] all = [.. _history.State.All<Node>().Select(static n => n.Id)];
        _history.TryCall(() => Client.Drains.StartAllAsync(all));
        _history.RunFor(TimeSpan.FromMinutes(1));

        Assert.Equal(3, _history.Disks["node-1"].Running.Count);
        string warning = Call(() => Client.Drains.PlanAsync(all)).Warnings[^1];
        MessageAssert.Mentions(warning, "No other node", "web.1, web.2 cannot move");
        string summary = Call(() => Client.Services.ExplainAsync("web")).Slots[0].Summary;
        Assert.Contains("The previous task is still running on node-1", summary, StringComparison.Ordinal);
    }

    [Fact]
    public void Drain_OfSeveralNodes_OneIsUnknown_ChangesNone()
    {
        Assert.False(_history.TryCall(() => Client.Drains.StartAllAsync([_node, "unknown"]), SwarmErrorCode.NotFound));
        Assert.Equal(NodeSpec.Types.Availability.Active, _history.State.Get<Node>(_node)!.Spec.Availability);
    }

    [Fact]
    public void Node_GetsAVolume_ReportsItAndStaysReady()
    {
        using Store.FeedReader feed = _history.Rules.Follow();
        _history.Disks["node-1"].Volumes.Add("new");
        _history.RunFor(TimeSpan.FromMinutes(1));

        Assert.True(EngineVolumes.Has(_history.State.Get<Node>(_node)!, "new"));
        while (feed.TryRead(out Store.FeedItem? entry))
        {
            Assert.Equal(NodeStatus.Types.State.Ready, entry.View.Get<Node>(_node)!.Status.State);
        }
    }

    [Fact]
    public void Drain_ReachesItsDeadline_SaysSoOnce()
    {
        Call(() => Client.Drains.StartAsync(_history.State.All<Node>().Single(n => n.Id != _node).Id));
        Call(() => Client.Drains.StartAsync(_node, TimeSpan.FromSeconds(10)));
        _history.Rules.Deadlines[_node] = DateTimeOffset.MinValue;

        _history.Cluster.Call(() => Client.Drains.WaitAsync(_node, this));

        Assert.Single(_lines, "The drain deadline for node-1 has expired. Stopping the remaining tasks.");
    }

    [Fact]
    public void Canary_TheServiceGrows_TheWaitEndsWhenTheNewTasksRun()
    {
        Call(() => ReleaseAsync(canaries: 1));
        Call(() => Client.Services.WaitAsync("web"));
        Call(() => Client.Services.EditAsync("web", static s => s.Replicated.Replicas = 4));
        Assert.True(Call(() => Client.Services.WaitAsync("web")) is { Phase: ServicePhase.Canary, Updated: 1, Running: 4 });
    }

    [Fact]
    public void Data_IsGivenUp_BothVolumesAreListed()
    {
        Drain();
        ServiceExplanation story = Call(() => Client.Services.ExplainAsync("db"));
        MessageAssert.Mentions(Assert.Single(story.Data), "volume rows", "node-1");
        MessageAssert.Mentions(story.Slots[0].Summary, "waiting", "node-1", "volume rows", "drained");
        Assert.Contains("swarmctl service forget-data db", story.Slots[0].Advice, StringComparison.Ordinal);

        _history.Rules.GiveUp(_history.State.Get<ClusterTask>(story.Slots[0].TaskId)!);
        Call(() => Client.Services.ForgetDataAsync("db"));
        Call(() => Client.Services.WaitAsync("db"));

        IReadOnlyList<LocalVolume> volumes = Call(() => Client.Volumes.ListLocalAsync());
        Assert.Equal(["rows node-1 ", "rows node-2 db.1"], volumes.Select(static v => $"{v.Name} {v.Node} {string.Concat(v.Slots)}"));
        Assert.EndsWith(
            "An unused volume with the same name exists on node-1",
            Assert.Single(Call(() => Client.Services.ExplainAsync("db")).Data),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Image_HasAVolumeWithoutAName_EachChangeThatStopsItsTaskWarns()
    {
        const string Warning = "db has written /cache to an anonymous volume. Later tasks will not get these files";
        Call(() => Client.Services.EditAsync("db", static s => s.Task.Container.Image = SimulatedEngine.ImageWithVolume));
        Call(() => Client.Services.WaitAsync("db"));
        ServiceSpec stored = _history.State.GetByName<Service>("db")!.Spec;

        Assert.StartsWith(Warning, Assert.Single(Call(() => Client.Services.FindAnonymousVolumesAsync("db"))), StringComparison.Ordinal);
        Assert.StartsWith(Warning, Call(() => Client.Services.ExplainAsync("db")).Data[^1], StringComparison.Ordinal);
        Assert.Single(Call(() => Client.Services.FindDataRisksAsync(ServiceBuilder.From(stored).Replicas(0), stored)));
        Assert.Single(Call(() => Client.Services.FindDataRisksAsync(ServiceBuilder.From(stored).Image("next"), stored)));
        Assert.Empty(Call(() => Client.Services.FindDataRisksAsync(ServiceBuilder.From(stored).Label("team", "a"), stored)));
    }

    [Fact]
    public void Drain_OfAWriterAndItsReader_StopsBoth_AndTheListNamesFormerSlots()
    {
        ServiceSpec reader = Database();
        reader.Annotations.Name = "backup";
        reader.Task.Container.Mounts[0].Readonly = true;
        Call(() => Client.Services.CreateAsync(reader));
        Call(() => Client.Services.WaitAsync("backup"));

        Assert.Contains(Call(() => Client.Drains.PlanAsync([_node])).Warnings, static w =>
            w.StartsWith(
                "backup.1 will stop last and wait until you activate node-1, which holds its data in rows.",
                StringComparison.Ordinal
            )
        );
        Drain();
        _history.Cluster.Call(() => Client.Services.RemoveAsync("db"));

        Assert.Equal(["db.1"], Assert.Single(Call(() => Client.Volumes.ListLocalAsync())).FormerSlots);
    }

    [Fact]
    public void Drain_NoOtherNodeFits_NamesThem()
    {
        Call(() => Client.Services.EditAsync("web", static s => s.Task.Placement = new() { Constraints = { "node.role==manager" } }));

        Assert.Contains(Call(() => Client.Drains.PlanAsync([_node])).Warnings, static w =>
            w.StartsWith("web.1, web.2 cannot move to node-2: ", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void NewSpec_SeparatesATaskFromItsData_HasOneWarning()
    {
        Assert.Empty(FindRisks(static s => s.Task.Container.Image = "next"));
        AssertRisk("db will no longer write to the volume rows on node-1", static s => s.Task.Container.Mounts[0].Source = "other");
        AssertRisk("db will have the volume rows on node-1 at /dta instead of ", static s => s.Task.Container.Mounts[0].Target = "/dta");
        AssertRisk("db will have the volume rows on node-1 at ", static s =>
            s.Task.Container.Mounts[0].VolumeOptions = new() { Subpath = "x" }
        );
        AssertRisk("db will no longer be pinned to the volume rows on node-1", static s => s.Replicated.Replicas = 2);
        AssertRisk("db is pinned to the volume rows on node-1, but", static s =>
            s.Task.Placement = new() { Constraints = { "node.role==worker" } }
        );
        AssertRisk("replicas of db on the same node will write to the same volume", static s =>
        {
            s.Replicated.Replicas = 2;
            s.Annotations.Labels[LocalVolumes.StayLabel.Name] = "true";
        });
        AssertRisk("db uses start-first order", static s => s.Update = new() { Order = UpdateConfig.Types.UpdateOrder.StartFirst });

        void AssertRisk(string start, Action<ServiceSpec> change) =>
            Assert.StartsWith(start, Assert.Single(FindRisks(change)), StringComparison.Ordinal);
    }

    [Fact]
    public void NewService_GetsAnotherVolumeThanTheOneWithTheData_HasOneWarning()
    {
        const string Warning = "will write to other instead of the volume rows on node-1, which holds the data of db.";
        ServiceSpec renamed = Database();
        renamed.Annotations.Name = "pg";
        renamed.Task.Container.Mounts[0].Source = "other";
        ServiceSpec reader = renamed.Clone();
        reader.Task.Container.Mounts[0].Readonly = true;

        Assert.Empty(Call(() => Client.Services.FindDataRisksAsync(renamed, null)));
        Assert.Contains(Warning, FindRisk(renamed, "db"), StringComparison.Ordinal);
        Assert.StartsWith("pg reads the volume other, which no node has", FindRisk(reader), StringComparison.Ordinal);

        _history.Cluster.Call(() => Client.Services.RemoveAsync("db"));
        renamed.Annotations.Name = "db";
        Assert.Contains(Warning, FindRisk(renamed), StringComparison.Ordinal);

        string FindRisk(ServiceSpec spec, params string[] removed) =>
            Assert.Single(Call(() => Client.Services.FindDataRisksAsync(spec, null, removed)));
    }

    [Fact]
    public void Volume_IsDeleted_ANewSpecHasAWarning()
    {
        Call(() => Client.Services.EditAsync("db", static s => s.Replicated.Replicas = 0));
        _history.RunFor(TimeSpan.FromSeconds(30));
        _history.Disks["node-1"].Volumes.Clear();
        _history.RunFor(TimeSpan.FromMinutes(1));

        MessageAssert.Mentions(Assert.Single(FindRisks(static _ => { })), "db", "volume rows", "node-1", "deleted");
    }

    [Fact]
    public void Reader_InAStack_HasAWarning_UnlessItsWriterIsPlanned()
    {
        ServiceSpec writer = Database();
        writer.Annotations.Labels[ObjectNaming.StackLabel] = "shop";
        writer.Task.Container.Mounts[0].Source = "other";
        ServiceSpec reader = writer.Clone();
        reader.Annotations.Name = "backup";
        reader.Task.Container.Mounts[0].Readonly = true;

        Assert.Empty(Call(() => Client.Services.FindDataRisksAsync(reader, null, planned: [reader, writer])));
        Assert.Single(Call(() => Client.Services.FindDataRisksAsync(reader, null, planned: [reader])));
    }

    [Fact]
    public void Canary_EndsTheWait_AndAcceptsOnlyItsPromotion()
    {
        AssertRejected("service web has no canaries to promote", () => Client.Services.PromoteAsync("web"));
        AssertRejected("service web cannot have more canaries (3) than replicas (2)", () => ReleaseAsync(canaries: 3));

        Call(() => ReleaseAsync(canaries: 1));
        Assert.True(Call(() => Client.Services.WaitAsync("web")) is { Phase: ServicePhase.Canary, Updated: 1, Running: 2 });
        Assert.Matches(
            @"^Check the canary web\.\d\. View the output of web\.\d with ""swarmctl task logs \w+"" \(in C#: \S+\)\. Then",
            Call(() => Client.Services.ExplainAsync("web")).Advice
        );
        AssertRejected("service web cannot be updated while its canaries are awaiting promotion", () => ReleaseAsync(canaries: 1));

        Call(() => Client.Services.PromoteAsync("web"));
        Assert.True(Call(() => Client.Services.WaitAsync("web")) is { Phase: ServicePhase.Converged, Updated: 2 });
    }

    [Fact]
    public void Canary_TheServiceIsScaledToZero_TheWaitEnds()
    {
        Call(() => ReleaseAsync(canaries: 1));
        Call(() => Client.Services.WaitAsync("web"));
        Call(() => Client.Services.EditAsync("web", static s => s.Replicated.Replicas = 0));
        Assert.Contains("has replicas again", Call(() => Client.Services.WaitAsync("web")).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Canary_IsPromotedAfterMoreThanTheTimeout_TheWaitContinues()
    {
        Call(() => ReleaseAsync(canaries: 1, TimeSpan.FromSeconds(30)));
        Assert.Equal(
            ServicePhase.Converged,
            Call(() => Client.Services.WaitAsync("web", new() { Timeout = TimeSpan.FromSeconds(28) })).Phase
        );
    }

    private static ServiceSpec Spec(string name, ulong replicas) =>
        new()
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec { Container = new ContainerSpec { Image = "first" } },
            Replicated = new ReplicatedService { Replicas = replicas },
        };

    private static ServiceSpec Database()
    {
        ServiceSpec spec = Spec("db", 1);
        spec.Task.Container.Mounts.Add(
            new Mount
            {
                Type = Mount.Types.Type.Volume,
                Source = "rows",
                Target = "/data",
            }
        );
        return spec;
    }

    private T Call<T>(Func<Task<T>> call) => _history.Cluster.Call(call);

    private void Drain()
    {
        Call(() => Client.Drains.StartAsync(_node));
        _history.Cluster.Call(() => Client.Drains.WaitAsync(_node, this));
        _history.Check();
    }

    private IReadOnlyList<string> FindRisks(Action<ServiceSpec> change)
    {
        ServiceSpec spec = Database();
        change(spec);
        return Call(() => Client.Services.FindDataRisksAsync(spec, Database()));
    }

    private Task<ServiceHandle> ReleaseAsync(int canaries, TimeSpan? promoteAfter = null) => Client.Services.UpdateAsync("web", spec =>
        {
            spec.Task.ForceUpdate++;
            return ServiceBuilder.From(spec).Canary(canaries, promoteAfter);
        });

    private void AssertRejected(string start, Func<Task<ServiceHandle>> call) =>
        Assert.StartsWith(start, Assert.Throws<SwarmException>(() => Call(call)).Message, StringComparison.Ordinal);
}

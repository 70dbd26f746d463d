// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using static Swarm.Hosting.Tests.Reconcilers.ReconcilerWorld;

namespace Swarm.Hosting.Tests.Reconcilers;

/// <summary>Tests when reconcilers run, and how their failures are contained.</summary>
public sealed class ReconcilerTests : IDisposable
{
    private readonly ReconcilerWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void StatusWrite_NeitherTriggersACall_NorCancelsTheRequeueOrResync()
    {
        _world.OnCall = call =>
        {
            call.Note = $"{_world.Calls.Count}";
            call.RequeueAfter = _world.Calls.Count == 1 ? TimeSpan.FromSeconds(3) : null;
            return Task.CompletedTask;
        };
        _world.Start().Create("a");

        _world.RunFor(40);

        Assert.Equal([3, 30], _world.Gaps("a"));
        Assert.All(_world.Calls, static call => Assert.True(call.IsScopeDisposed));
        Assert.Equal([null, "1", "2"], _world.Calls.Select(static call => call.Widget.Status?.Note));
    }

    [Fact]
    public void SpecUpdate_DuringACall_IsKept_AndConflictsOnlyWithOtherUpdates()
    {
        _world.OnCall = static call => call.WorkAsync(2);
        var first = _world.Start().Create("a");
        _world.RunFor(1);

        var second = _world.Update(first, 2);
        _world.Until(() => _world.Find("a")!.Status is not null);

        Assert.True(_world.Find("a") is { Spec.Size: 2, Generation: 2, Status.Size: 1, ObservedGeneration: 1 });
        Assert.InRange(_world.UntilReconciled("a"), 1, 3);
        Assert.Equal(SwarmErrorCode.OutOfSequence, Assert.Throws<SwarmException>(() => _world.Update(first, 3)).Code);
        Assert.Equal(2, _world.Update(second, 2).Generation);
        Assert.Equal(3, _world.Update(second, 3).Generation);
    }

    [Fact]
    public void Exception_BacksOffForThatResourceOnly_AndSuccessResetsTheBackoff()
    {
        int attempts = 0;
        _world.OnCall = call =>
            call.Widget.Name == "bad" && ++attempts is not (4 or 6) ? throw new IOException("boom") : Task.CompletedTask;
        _world.Start().Create("bad");
        _world.Create("good");
        _world.RunFor(2);

        Assert.NotNull(_world.Find("good")!.Status);
        Assert.Equal("IOException: boom", _world.Find("bad")!.Error);
        Assert.Equal("Degraded: reconciler 'widget' is failing: widget bad: IOException: boom", _world.Health);
        Assert.Equal(1, _world.Logged("reconciler 'widget' failed and will be retried in 1s: widget bad"));

        _world.RunFor(40);
        Assert.Equal([1, 2, 4, 30, 1], _world.Gaps("bad"));
        Assert.Null(_world.Find("bad")!.Error);
        Assert.StartsWith("Healthy", _world.Health, StringComparison.Ordinal);
    }

    [Fact]
    public void Timeouts_OfManyResources_LeaveCapacityForHealthyOnes()
    {
        _world.OnCall = static call => call.WorkAsync(call.Widget.Name == "good" ? 0 : 1000);
        _world.Start();
        for (int i = 0; i < 8; i++)
        {
            _world.Create($"slow-{i}");
        }

        _world.RunFor(1);
        Assert.Equal(4, _world.Calls.Count);
        _world.RunFor(22);
        _world.Create("good");

        Assert.InRange(_world.UntilReconciled("good"), 0, 1);
        Assert.Matches("slow-0: TimeoutException.*and 5 more", _world.Health);
    }

    [Fact]
    public void Hang_ThatIgnoresCancellation_NeverOverlaps_EvenInTheNextTerm()
    {
        _world.OnCall = call => call.HangAsync(_world.Calls.Count == 1 ? 30 : 0);
        _world.Start().Create("hung");
        _world.RunFor(1);

        _world.Leader.Node.Manager!.Consensus.StepDown();
        _world.RunFor(20);

        Assert.True(Assert.Single(_world.Calls).Stop.IsCancellationRequested);
        Assert.Contains("widget hung: TimeoutException: An earlier call", _world.Health, StringComparison.Ordinal);
        _world.Create("good");
        Assert.InRange(_world.UntilReconciled("good"), 0, 1);
        _world.UntilReconciled("hung");
        Assert.InRange(Assert.Single(_world.Gaps("hung")), 30, 60);
    }

    [Fact]
    public void UnreadableSpecOrOversizedStatus_FailsOnlyThatResource_WhichCanBeFixedOrRemoved()
    {
        _world.OnCall = static call =>
        {
            call.Note = new string('x', call.Widget.Name == "large" ? 70_000 : 0);
            return Task.CompletedTask;
        };
        var untyped = new ResourceKind<JsonNode, JsonNode>("widget");
        _world.Start().Call(c => c.Resources.CreateAsync(untyped, "bad", JsonNode.Parse("""{"Sise":1}""")!));
        _world.Create("good");
        _world.Create("large");
        _world.RunFor(20);

        var all = _world.Call(static c => c.Resources.ListAsync(Widgets));
        Assert.Contains("the spec of widget bad is not a valid WidgetSpec", all[0].Error, StringComparison.Ordinal);
        Assert.NotNull(all[1].Status);
        Assert.Contains("the limit is 65536", all[2].Error, StringComparison.Ordinal);

        _world.Update(all[0], 2);
        _world.Remove("large");
        _world.RunFor(1);
        Assert.Equal(2, _world.Find("bad")!.Status!.Size);
        Assert.Null(_world.Find("large"));
        Assert.StartsWith("Healthy", _world.Health, StringComparison.Ordinal);
    }

    [Fact]
    public void Spec_WithAValueThatTheTypeWouldDrop_IsNotReconciled()
    {
        var untyped = new ResourceKind<JsonNode, JsonNode>("widget");
        _world.Start().Call(c => c.Resources.CreateAsync(untyped, "renamed", JsonNode.Parse("""{"Size":1,"Copies":3}""")!));
        _world.Call(c => c.Resources.CreateAsync(untyped, "whole", JsonNode.Parse("""{"Size":1,"Copies":0}""")!));
        _world.RunFor(1);

        MessageAssert.Mentions(_world.Find("renamed")!.Error!, "'Copies'");
        Assert.Equal(1, _world.Find("whole")!.Status!.Size);
    }

    [Fact]
    public void ForcedRemoval_ThenTheSameName_GetsNothingFromTheOldResource()
    {
        _world.OnCall = static call =>
        {
            call.Note = call.Widget.Id;
            return call.WorkAsync(3);
        };
        var old = _world.Start().Create("a");
        _world.RunFor(1);
        _world.Remove("a");
        Assert.Contains("still being deleted", Assert.Throws<SwarmException>(() => _world.Create("a")).Message, StringComparison.Ordinal);

        _world.Remove("a", force: true);
        string id = _world.Create("a").Id;
        _world.UntilReconciled("a");

        Assert.Equal(id, _world.Find("a")!.Status!.Note);
        Assert.Equal([3], _world.Gaps("a"));
        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => _world.Update(old, 2)).Code);
    }

    [Fact]
    public void LeaderWithoutTheReconciler_IsDegraded_AndDeletionWaits()
    {
        _world.Start().Create("a");
        _world.UntilReconciled("a");
        _world.Redeploy(static node => node.UseInProcessExecutor(static _ => { }));

        _world.Remove("a");
        _world.Create("unseen");
        _world.Remove("unseen");
        _world.RunFor(15);

        Assert.StartsWith("Degraded: the leader has no reconciler for widget", _world.Health, StringComparison.Ordinal);
        Assert.Equal(1, _world.Logged("no reconciler for widget"));
        Assert.True(_world.Find("a")!.IsDeleting);
        Assert.Null(_world.Find("unseen"));

        _world.Redeploy(AddWidgets);

        // A manager that is replaying its log doesn't have the resource yet.
        _world.Until(() => _world.Calls[^1].Widget.IsDeleting);
        _world.Until(() => _world.Find("a") is null);
    }

    [Fact]
    public void SameName_InAnotherKind_IsInvisibleToTheWatchAndTheReconciler()
    {
        var others = new ResourceKind<WidgetSpec, WidgetStatus>("widget-2");
        List<string> seen = [];
        _world.Start().Call(c => c.Resources.CreateAsync(others, "a", new WidgetSpec(9)));
        _world
            .Leader.Host.Create("watch")
            .Post(async () =>
            {
                await foreach (var change in _world.Leader.Node.Client.Resources.WatchAsync(Widgets))
                {
                    seen.Add($"{change.Kind} {change.Value.Generation}/{change.Value.ObservedGeneration}");
                }
            });
        _world.RunFor(1);

        _world.Create("a");
        _world.UntilReconciled("a");
        _world.Remove("a");
        _world.RunFor(1);

        Assert.Equal(["Created 1/0", "Updated 1/0", "Updated 1/1", "Updated 2/1", "Removed 2/1"], seen);
        Assert.True(_world.Call(c => c.Resources.FindAsync(others, "a")) is { Spec.Size: 9, Status: null });
        Assert.Contains("no reconciler for widget-2", _world.Health, StringComparison.Ordinal);
    }

    [Fact]
    public void ReadOnlyClient_CanReadButNotWrite()
    {
        _world.Start().Create("a");
        string cluster = _world.State.All<Api.Objects.Cluster>().Single().Id;
        _world.Call(c =>
            c.Clusters.UpdateAsync(cluster, static spec => spec.Annotations.Labels[WorkerClients.Label] = WorkerClients.ReadOnly)
        );
        var worker = new SimulatedMachine("worker", 9);
        _world.Start(worker, ReconcilerWorld.Join(_world.Leader.Node, _world.Leader.Endpoint, NodeRole.Worker));
        _world.Machines.Add(worker);
        _world.Await(worker.Started);

        _world.Await(
            worker
                .Host.Create("caller")
                .RunAsync(async () =>
                {
                    var resources = worker.Node.Client.Resources;
                    var widget = Assert.Single(await resources.ListAsync(Widgets));
                    Assert.Equal(1, widget.Spec.Size);
                    var update = await Assert.ThrowsAsync<SwarmException>(() => resources.UpdateAsync(Widgets, widget, new WidgetSpec(2)));
                    var remove = await Assert.ThrowsAsync<SwarmException>(() => resources.RemoveAsync(Widgets, "a"));
                    Assert.All([update, remove], static e => Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code));
                })
        );
    }

    [Fact]
    public void InvalidInput_IsRejected()
    {
        string id = _world.Start().Create("a").Id;
        var notes = new ResourceKind<string, string>("note");
        var lossy = new ResourceKind<LossySpec, string>("lossy");

        Assert.All(["", "A", "a/b"], name =>
            Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => _world.Create(name)).Code)
        );
        Assert.Throws<SwarmException>(() => _world.Call(c => c.Resources.CreateAsync(notes, "a", new string('x', 65_535))));
        Assert.Throws<ArgumentException>(() => _world.Call(c => c.Resources.CreateAsync(lossy, "a", new LossySpec { Items = { 1 } })));
        Assert.Throws<ArgumentException>(() => _world.Call(c => c.Resources.CreateAsync(notes, "a", "a\uD83D")));
        Assert.Throws<Grpc.Core.RpcException>(() =>
            _world.Call(c => new Control.ControlClient(c.Invoker).RemoveResourceAsync(new() { ResourceId = id }).ResponseAsync)
        );

        var node = new ServiceCollection().AddSwarmNode();
        AddWidgets(node);
        Assert.Throws<InvalidOperationException>(() => AddWidgets(node));
    }

    [Fact]
    public void Reconciler_ThatHangs_DoesNotBlockShutdown()
    {
        _world.OnCall = static call => call.HangAsync(10_000);
        _world.Start();

        _world.Create("a");
        _world.Until(() => _world.Calls.Count == 1);
        _world.Await(_world.BeginStop(_world.Leader));
    }

    [Theory]
    [InlineData(CustomResourceUsage.MaxCount, 1, 2000)]
    [InlineData(CustomResourceUsage.MaxMebibytes * 2, 512 * 1024, 1)]
    public void FullCluster_RejectsNewResources_UntilOneIsRemoved(int count, int bytes, int perEntry)
    {
        _world.Start();
        Fill(count, bytes, perEntry);

        Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(() => _world.Create("a")).Code);
        _world.Call(static c => c.Resources.RemoveAsync(new ResourceKind<string, string>("filler"), "0"));
        _world.Create("a");
        _world.UntilReconciled("a");
    }

    [Fact]
    public void ConcurrentCreates_AfterARestart_StopExactlyAtTheLimit()
    {
        _world.Start();
        Fill(CustomResourceUsage.MaxCount - 2, bytes: 1, perEntry: 2000);
        _world.Redeploy(AddWidgets);
        _world.Create("first");

        Mailbox caller = _world.Leader.Host.Create("callers");
        List<Task> creates = [];
        for (int i = 0; i < 10; i++)
        {
            string name = $"w{i}";
            creates.Add(caller.RunAsync(() => _world.Leader.Node.Client.Resources.CreateAsync(Widgets, name, new WidgetSpec(1))));
        }

        _world.Until(() => creates.TrueForAll(static create => create.IsCompleted));

        Assert.Equal(9, creates.Count(c => c.Exception?.InnerException is SwarmException { Code: SwarmErrorCode.ResourceExhausted }));
        Assert.Equal(CustomResourceUsage.MaxCount, _world.State.ResourcesByKind(CustomResourceData.StoredKind).Count());
    }

    [Fact]
    public void FullCluster_RejectsALargerStatus_AndStoresTheError()
    {
        _world.Start().Create("a");
        _world.UntilReconciled("a");
        Fill(CustomResourceUsage.MaxMebibytes * 2, bytes: 512 * 1024, perEntry: 1);
        _world.OnCall = static call =>
        {
            call.Note = "larger";
            return Task.CompletedTask;
        };

        _world.Until(() => _world.Find("a")!.Error is not null);

        Assert.Equal("", _world.Find("a")!.Status!.Note);
    }

    private void Fill(int count, int bytes, int perEntry)
    {
        var data = new CustomResourceData { Spec = new string('1', bytes) };
        foreach (int[] chunk in Enumerable.Range(0, count).Chunk(perEntry))
        {
            _world.Await(
                _world.Leader.Node.Manager!.Writer.SubmitAsync("fill", tx =>
                    Array.ForEach(chunk, i =>
                        ManagedKinds.Write(tx, CustomResourceData.StoredKind, "", CustomResourceData.GetStoredName("filler", $"{i}"), data)
                    )
                )
            );
        }
    }

    private sealed class LossySpec
    {
        public List<int> Items { get; } = [];
    }
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Tests;

/// <summary>Tests plugins that reserve node resources.</summary>
public sealed class ReservationTests
{
    private readonly PlacementQueue _queue = new(new PlacementOptions().WithPlugins([new SeatPlugin()]));

    [Fact]
    public void Run_PluginReserves_EachTaskHasItsOwnReservationUntilItEnds()
    {
        _queue.NodeChanged(Make.Node("a"));
        for (int i = 1; i <= 3; i++)
        {
            _queue.TaskChanged(Make.Pending("t" + i, slot: (ulong)i), Make.Now);
        }

        Dictionary<string, ClusterTask> tasks = Run();
        Assert.Equal([PlacementReservation.Named("seat", "1")], tasks["t1"].AssignedGenericResources);
        Assert.Equal([PlacementReservation.Named("seat", "2")], tasks["t2"].AssignedGenericResources);
        Assert.Equal("no suitable node (all seats are taken on 1 node)", tasks["t3"].Status.Err);
        Assert.Equal("seats=1", PendingReason.Of(tasks["t3"]));

        // The task holds its reservation until it has stopped.
        ClusterTask stopping = tasks["t1"].Clone();
        stopping.DesiredState = TaskState.Shutdown;
        _queue.TaskChanged(stopping, Make.Now);
        Assert.Empty(Run());

        ClusterTask stopped = stopping.Clone();
        stopped.Status.State = TaskState.Shutdown;
        _queue.TaskChanged(stopped, Make.Now);
        Assert.Equal([PlacementReservation.Named("seat", "1")], Run()["t3"].AssignedGenericResources);
    }

    [Fact]
    public void Run_PreassignedTask_HasAReservationToo()
    {
        _queue.NodeChanged(Make.Node("a"));
        _queue.TaskChanged(Make.On("a", "g", "global", TaskState.Pending), Make.Now);

        Assert.Equal([PlacementReservation.Named("seat", "1")], Run()["g"].AssignedGenericResources);
    }

    [Fact]
    public void Place_GenericResourcesAndAPlugin_ReserveBoth()
    {
        Node node = Make.Node("a", with: static n => n.Description.Resources.Generic.Add(Make.Named("gpu", "u1")));
        _queue.NodeChanged(node);
        _queue.TaskChanged(Make.Pending("t", with: Make.Reserving(0, 0, ("gpu", 1))), Make.Now);

        Assert.Equal([Make.Named("gpu", "u1"), PlacementReservation.Named("seat", "1")], Run()["t"].AssignedGenericResources);
        Assert.True(Assert.Single(_queue.Nodes.Nodes).IsReserved("gpu", "u1"));
        Assert.False(Assert.Single(_queue.Nodes.Nodes).IsReserved("gpu", "u2"));
    }

    [Fact]
    public void PlacementReservation_WithoutAKindOrAName_IsRejected()
    {
        Assert.Throws<ArgumentException>(static () => PlacementReservation.Named("", "1"));
        Assert.Throws<ArgumentException>(static () => PlacementReservation.Named("seat", ""));
        Assert.Throws<ArgumentOutOfRangeException>(static () => PlacementReservation.Counted("ssd", 0));
        Assert.Equal(Make.Discrete("ssd", 2), PlacementReservation.Counted("ssd", 2));
    }

    private Dictionary<string, ClusterTask> Run()
    {
        var written = new Dictionary<string, ClusterTask>();
        _queue.Run(Make.Now, decision =>
        {
            written[decision.Task.Id] = decision.Apply(new Timestamp());
            _queue.TaskChanged(written[decision.Task.Id], Make.Now);
            return PlacementResult.Applied;
        });
        return written;
    }

    /// <summary>Each node has two seats, and each task needs one.</summary>
    private sealed class SeatPlugin : IFilterPlugin, IReservePlugin
    {
        private static readonly string[] Seats = ["1", "2"];

        public string Name => "seats";

        public string? Filter(PlacementContext context, NodeInfo node) => Free(node) is null ? "all seats are taken" : null;

        public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node) =>
            [PlacementReservation.Named("seat", Free(node)!)];

        private static string? Free(NodeInfo node) => Array.Find(Seats, s => !node.IsReserved("seat", s));
    }
}

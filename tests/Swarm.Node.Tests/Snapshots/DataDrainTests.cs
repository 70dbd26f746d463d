// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>Emptying a machine of its volumes, workspaces and snapshots.</summary>
public sealed class DataDrainTests : IDisposable, IProgress<string>
{
    private readonly SnapshotWorld _world = Create();
    private readonly List<string> _lines = [];

    public void Dispose() => _world.Dispose();

    void IProgress<string>.Report(string value) => _lines.Add(value);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void MoveData_EmptiesTheMachine_EvenAfterAPlainDrain(bool isDrained)
    {
        SandboxMachine source = _world.StartDatabase("rows", static s => s.Container(static c => c.Volume("log", "/log")));
        if (isDrained)
        {
            Assert.Contains("log, rows", Assert.Single(Drain(moveData: false, source).Warnings));
        }

        DrainPlan plan = Plan(source);
        DrainResult result = Drain(moveData: true, source);

        Assert.Equal(4, plan.BytesToMove);
        Assert.Equal(isDrained ? 0 : 1, plan.Warnings.Count);
        Assert.All(plan.Warnings, static w => Assert.StartsWith("db.1 will stop for the move of log, rows. Estimated downtime: 10s", w));
        Assert.Empty(result.Warnings);
        Assert.Single(_lines, static line => line.StartsWith("Moving", StringComparison.Ordinal));
        _world.AssertDatabase(_world.Machines.Single(m => m != source && m.Engine.Volumes.Has("rows", "")), "rows");
        _world.RunFor(30);
        Assert.True(Drain(moveData: true, source).IsEmpty);
    }

    [Fact]
    public void MoveData_ThatFails_LeavesTheNodeActive_AndTheServiceOnIt()
    {
        SandboxMachine source = _world.StartDatabase("rows");
        _world.Machines.ForEach(machine => machine.Engine.IsDiskFull = machine != source);

        Assert.Contains("No drain was started", Assert.Throws<SwarmException>(() => Drain(moveData: true, source)).Message);

        Assert.Equal(NodeSpec.Types.Availability.Active, _world.State.Get<Node>(_world.IdOf(source))!.Spec.Availability);
        _world.AssertDatabase(source, "rows");
    }

    [Fact]
    public void MoveData_OfAVolumeThatCannotMove_IsForecast_AndStopsNothing()
    {
        SandboxMachine source = _world.StartDatabase("rows");
        _world.Open(SandboxWorld.Anywhere.Constraint($"node.hostname=={source.Name}").Container(static c => c.Volume("scratch", "/data")));
        _world.RunFor(2);

        Assert.Contains(Plan(source).Warnings, static w =>
            w.Contains("cannot move, because volume scratch is in use by sandbox", StringComparison.Ordinal)
        );
        Assert.StartsWith("volume scratch did not move", Assert.Throws<SwarmException>(() => Drain(moveData: true, source)).Message);

        Assert.All(_world.Started, static process => Assert.Null(process.Exit));
    }

    [Fact]
    public void MoveData_OfSeveralNodes_NeverMovesFromOneToAnother()
    {
        SandboxMachine source = _world.StartDatabase("rows");

        Assert.Throws<SwarmException>(() => Drain(moveData: true, [.. _world.Machines.Skip(1)]));
        _world.AssertDatabase(source, "rows");
        Assert.True(Drain(moveData: true, [.. _world.Machines.Skip(1).Except([_world.OtherThan(source)])]).IsEmpty);
        _world.AssertDatabase(_world.OtherThan(source), "rows");
    }

    [Fact]
    public void MoveData_LeavesTheVolumesThatNothingWaitsFor_AndSaysSo()
    {
        SandboxMachine source = _world.StartDatabase("rows", static s => s.Label("swarm.data.stay", "false"));
        ServiceSpec agent = ServiceBuilder.Global("agent").Container(static c => c.Image("box").Volume("state", "/state")).Build();
        _world.Call(c => c.Services.CreateAsync(agent));
        source.Engine.Volumes.Create("foreign", "someone", []);
        _world.RunFor(30);

        DrainPlan plan = Plan(source);
        DrainResult result = Drain(moveData: true, source);

        Assert.Contains($"Volume rows on {source.Name} needn't move: db has the label swarm.data.stay=false.", plan.Effects);
        Assert.Contains(plan.Warnings, static w => w.Contains("will stay: agent is global", StringComparison.Ordinal));
        Assert.Contains(plan.Warnings, static w => w.Contains("'swarmctl volume move foreign'", StringComparison.Ordinal));
        Assert.Equal([$"These volumes are still on {source.Name}: foreign, state."], result.Warnings);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Drain_EndsOnlyWhenTheWorkspaceSurvivesItsMachine(bool moveData)
    {
        _world.Machines.ForEach(static machine => machine.Engine.Latency = TimeSpan.FromMilliseconds(300));
        Sandbox box = _world.Open(moveData ? Workspace.Container(static c => c.Volume("home", "/home")) : Workspace);
        _world.Write(box, "kept");
        _world.Write(box, "also kept", "/home/note");
        SandboxMachine source = _world.MachineOf(box.NodeId);

        Assert.Empty(Drain(moveData, source).Warnings);
        _world.RemoveNode(_world.Destroy(source), force: false);

        Assert.Equal(["kept", "also kept"], [_world.Read(box), _world.Read(box, "/home/note")]);
    }

    [Fact]
    public void Drain_OfEveryHolder_WarnsOrFails()
    {
        Sandbox box = _world.Suspend("kept");
        DataSnapshot snapshot = _world.Call(_ => box.SnapshotAsync());
        string nodeId = box.NodeId;

        string warning = Drain(moveData: false, [.. _world.Machines]).Warnings.First(w => w.Contains(_world.MachineOf(nodeId).Name));
        _world.Call(() => _world.Client.Drains.WaitAsync(nodeId, this));

        Assert.Contains($"workspace 'alice', snapshot {snapshot.Id}", warning);
        Assert.Equal("Warning: " + warning, _lines[^1]);
        Assert.Equal(
            SwarmErrorCode.FailedPrecondition,
            Assert.Throws<SwarmException>(() => Drain(moveData: true, [.. _world.Machines])).Code
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Preview_WhileTheLeaderIsLost_StillMeasures(bool isGraceful)
    {
        SandboxMachine leader = _world.FindLeader()!;
        SandboxMachine source = _world.StartDatabase("rows", s => s.Constraint($"node.hostname!={leader.Name}"));
        SandboxMachine caller = _world.Machines.First(m => m != leader);
        string id = _world.IdOf(source);
        source.Engine.Latency = TimeSpan.FromSeconds(5);
        Task<DrainPlan> plan = _world.Begin(c => c.Drains.PlanAsync([id], new DrainOptions { MoveData = true }), caller);
        _world.RunFor(1);
        Assert.False(plan.IsCompleted);

        _world.Stop(leader, isGraceful);

        Assert.Equal(4, _world.Await(plan).BytesToMove);
    }

    [Fact]
    public void Preview_PromisesToResumeOnlyTheWorkspacesThatAnotherNodeCanRun()
    {
        SandboxMachine source = _world.MachineOf(_world.Suspend("free").NodeId);
        _world.Suspend("tied", Workspace.Constraint($"node.hostname=={source.Name}"), "bob");

        Assert.Collection(
            Plan(source).Warnings,
            static w => MessageAssert.Mentions(w, "so 1 will resume"),
            static w => MessageAssert.Mentions(w, "so 1 will be suspended and unusable")
        );
    }

    [Fact]
    public void Drain_UnderALeaderWithoutTheInventory_StillMovesAndWaitsForEverything()
    {
        SandboxMachine source = _world.StartDatabase("rows");
        Sandbox box = _world.Open(Workspace.Constraint($"node.hostname=={source.Name}"));
        _world.Call(_ => box.SnapshotAsync());
        string id = _world.IdOf(source);
        var client = new SwarmClient(_world.Client.Invoker.Intercept(new OlderLeader()), _world.Machines[0].Host.Time);
        Assert.Equal(["volume rows", "workspace alice"], _world.Call(_ => client.Nodes.ListLastCopiesAsync(id)).Select(static c => $"{c}"));

        Assert.True(_world.Call(_ => client.Drains.RunAsync([id], new DrainOptions { MoveData = true })).IsEmpty);

        _world.RemoveNode(_world.Destroy(source), force: false);
    }

    private DrainPlan Plan(SandboxMachine machine) =>
        _world.Call(c => c.Drains.PlanAsync([_world.IdOf(machine)], new DrainOptions { MoveData = true }));

    private DrainResult Drain(bool moveData, params SandboxMachine[] machines) =>
        _world.Call(c => c.Drains.RunAsync([.. machines.Select(_world.IdOf)], new DrainOptions { MoveData = moveData, Progress = this }));

    private sealed class OlderLeader : Interceptor
    {
        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            var unknown = new Status(StatusCode.Unimplemented, "unknown service");
            return request is Api.Ext.ListDataRequest
                ? new(
                    Task.FromException<TResponse>(new RpcException(unknown)),
                    Task.FromResult(Metadata.Empty),
                    () => unknown,
                    () => [],
                    () => { }
                )
                : continuation(request, context);
        }
    }
}

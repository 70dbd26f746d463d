// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using State = Swarm.Api.Ext.RequestedRun.Types.State;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests the runs that programs request, and the numbers of their tasks.</summary>
public sealed class JobRequestsTests : IAsyncDisposable
{
    private const string Id = "svc-report";

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Requests_AtTheSameTimeAndRepeated_RunOnceEachInTheirOrder()
    {
        Create();
        _world.Do(static tx => Array.ForEach(["z", "a", "z", "m"], id => JobRequests.Add(tx, Request(id))));
        var arguments = new List<string>();
        for (int i = 0; i < 3; i++)
        {
            _world.StartNewTerm();
            _world.RunAgents();
            arguments.Add(Active(_world).Annotations.Labels[JobRuns.ArgumentLabel]);
            _world.Report(Active(_world).Id, TaskState.Complete);
        }

        Add("z");
        Assert.Equal(["for z", "for a", "for m"], arguments);
        Assert.Equal((2UL, State.Succeeded, 0UL), (_world.Service(Id).GetRun(), Get("z").State, Get("z").Run));
    }

    [Fact]
    public void Request_DuringAPlannedRun_Waits_AndThePlannedTimeDuringItsRunIsSkipped()
    {
        Create(static s => JobSchedule.Write(s.Annotations, "* * * * *"));
        _world.Advance(61);
        Add("a");
        Assert.Equal(State.Waiting, Get("a").State);

        _world.Report(Active(_world).Id, TaskState.Complete);
        _world.Advance(70);
        Assert.Equal((State.Started, 1UL), (Get("a").State, _world.Service(Id).GetRun()));
    }

    [Fact]
    public void Request_AnOperatorForcesARun_Fails_AndTheForcedRunHasNoArgument()
    {
        Create();
        Add("a");
        _world.StartRun(Id);
        _world.RunAgents();

        Assert.Equal((State.Failed, "a later run has stopped it"), (Get("a").State, Get("a").Error));
        Assert.DoesNotContain(JobRuns.ArgumentLabel, Active(_world).Annotations.Labels.Keys);
    }

    [Fact]
    public void Requests_Many_AreLimited_AndEndWithTheirJob()
    {
        Create();
        _world.Do(static tx =>
        {
            for (int i = 0; i < JobRequests.MaxOpen; i++)
            {
                JobRequests.Add(tx, Request($"r{i}"));
            }

            Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(() => JobRequests.Add(tx, Request("more"))).Code);
        });

        // Runs without tasks end at once.
        _world.UpdateService(Id, static s => s.WithReplicatedJob(new ReplicatedJob()));
        _world.Report(Active(_world).Id, TaskState.Complete);
        for (int i = JobRequests.MaxOpen; i <= JobRequests.MaxStored; i++)
        {
            Add($"r{i}");
        }

        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => Get("r0")).Code);
        Assert.Equal(State.Failed, Get("r1").State);
        _world.RemoveService(Id);
        Assert.Empty(_world.View.ResourcesByKind(JobRequests.Kind));
    }

    [Theory]
    [InlineData("other", "a", 0, SwarmErrorCode.NotFound)]
    [InlineData("plain", "a", 0, SwarmErrorCode.NotFound)]
    [InlineData("undeclared", "a", 0, SwarmErrorCode.Unavailable)]
    [InlineData("report", "last-number", 0, SwarmErrorCode.InvalidArgument)]
    [InlineData("report", "a", 4097, SwarmErrorCode.InvalidArgument)]
    public void Request_NotValid_IsRejected(string job, string id, int bytes, SwarmErrorCode expected)
    {
        Create();
        _world.CreateService(TestSpecs.ReplicatedJob("plain", 1, 1));
        _world.AddNode("worker", static n =>
            n.Description.Engine = new() { Labels = { [ApplicationLabels.ServicePrefix + "undeclared"] = "1.0.0" } }
        );
        var request = new StartJobRequest
        {
            Job = job,
            Id = id,
            Argument = new string('x', bytes),
        };

        _world.Do(tx => Assert.Equal(expected, Assert.Throws<SwarmException>(() => JobRequests.Add(tx, request)).Code));
    }

    [Fact]
    public async Task Number_TheClockOfTheNextLeaderIsBehind_StillGrows()
    {
        Create();
        Add("a");
        ClusterTask first = Active(_world);
        await using World next = World.Continue(_world.View, _world.Time.GetUtcNow().AddHours(-1));
        next.Report(first.Id, TaskState.Failed);

        Assert.Equal(_world.Time.GetUtcNow().ToUnixTimeMilliseconds(), Number(first));
        Assert.Equal(Number(first) + 1, Number(Active(next)));
    }

    [Fact]
    public void Task_WaitsForANodeWithTheOldProgram_GetsTheNewSpec()
    {
        Create(static s => s.Constrain("node.labels.version == 1"));
        Add("a");
        _world.UpdateService(Id, static s => s.WithTask(s.Task.WithPlacement(null)));
        _world.RunAgents();

        ClusterTask task = Assert.Single(_world.Tasks(Id));
        Assert.Equal((TaskState.Running, "for a"), (task.ObservedState(), task.Annotations.Labels[JobRuns.ArgumentLabel]));
    }

    [Fact]
    public void Run_ThatAnOlderLeaderStartedByItself_GetsNoNumber()
    {
        _world.AddNodes(1);
        _world.CreateService(TestSpecs.ReplicatedJob("report", 1, 1));
        _world.UpdateService(Id, static s => s.WithAnnotations(s.Annotations.WithLabels([new(JobRuns.OnRequestLabel, "true")])));
        _world.RunAgents();
        _world.Report(Active(_world).Id, TaskState.Failed);

        Assert.Equal(2, _world.Tasks(Id).Count);
        Assert.DoesNotContain(JobRuns.NumberLabel, Active(_world).Annotations.Labels.Keys);
    }

    private static StartJobRequest Request(string id) =>
        new()
        {
            Job = "report",
            Id = id,
            Argument = $"for {id}",
        };

    private static long Number(ClusterTask task) => long.Parse(task.Annotations.Labels[JobRuns.NumberLabel], CultureInfo.InvariantCulture);

    private static ClusterTask Active(World world) =>
        Assert.Single(world.Tasks(Id), static t => t.DesiredState <= TaskState.Complete && !t.ObservedState().IsTerminal());

    private void Create(Action<ServiceSpec>? change = null)
    {
        ServiceSpec spec = TestSpecs.ReplicatedJob("report", 1, 1, change);
        spec.Annotations.Labels[JobRuns.OnRequestLabel] = "true";
        _world.AddNodes(1);
        _world.Do(tx =>
            tx.Create(
                new Service
                {
                    Id = Id,
                    Spec = spec,
                    SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                    JobStatus = JobRuns.CreateWaiting(0),
                }
            )
        );
    }

    private void Add(string id)
    {
        _world.Do(tx => JobRequests.Add(tx, Request(id)));
        _world.RunAgents();
    }

    private RequestedRun Get(string id) => JobRequests.Get(_world.View, new GetJobRunRequest { Job = "report", Id = id });
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Manager.Tests.Sandboxing.SandboxWorld;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager.Tests.Sandboxing;

public sealed class SandboxFeatureTests
{
    private const string KeyHeader = "swarm-idempotency-key";

    private readonly SandboxWorld _world = new(maxRecords: 2);

    [Fact]
    public void Create_SameSpecInAnotherOrder_AttachesWithoutAWrite()
    {
        SandboxInfo first = _world.Create("alice", WithSettings("A", "B"));
        ulong index = _world.World.State.Index;

        Assert.Equal((State.Starting, _world.Worker.Id), (first.State, first.NodeId));
        Assert.Equal(first, _world.Create("alice", WithSettings("B", "A").WithLifetime(Seconds(7))));
        Assert.Equal(index, _world.World.State.Index);
        SandboxSpec withPort = WithSettings("A", "B");
        withPort.Labels[TaskSettings.ReadyPortLabel.Name] = "80";
        AssertFails(StatusCode.AlreadyExists, () => _world.Create("alice", withPort));
        Assert.NotEqual(first.TaskId, _world.Create("Alice", Spec()).TaskId);
        AssertFails(StatusCode.ResourceExhausted, () => _world.Create("bob", Spec()));

        static SandboxSpec WithSettings(params string[] names) =>
            Spec(spec =>
            {
                spec.Task.Container.Env.AddRange(names.Select(static name => name + "=1"));
                spec.Task.Container.Labels.Add(names.ToDictionary(static name => name));
                spec.Labels["owner"] = names[0];
            });
    }

    [Fact]
    public void CreateAndRemove_Resent_ApplyOnce()
    {
        Assert.Equal(Run().Id, Run().Id);
        Assert.Single(_world.Tasks);

        _world.Create("alice", Spec());
        Assert.True(Remove());
        SandboxInfo second = _world.Create("alice", Spec());
        Assert.True(Remove());
        Assert.Equal(second, _world.Get("alice"));

        SandboxInfo Run() => _world.Call(c => c.CreateSandboxAsync(new() { Spec = RunSpec() }, new Metadata { { KeyHeader, "1" } }));
        bool Remove() => _world.Call(c => c.RemoveSandboxAsync(new() { Id = "alice" }, new Metadata { { KeyHeader, "2" } })).Existed;
    }

    [Fact]
    public void Secret_MustExistAndCannotBeRemovedWhileInUse()
    {
        SandboxSpec spec = Spec(static s =>
            s.Task.ResourceReferences.Add(new ResourceReference { ResourceId = "s1", ResourceType = ResourceType.Secret })
        );
        AssertFails(StatusCode.InvalidArgument, () => _world.Create("alice", spec));
        _world.Write(static tx => tx.Create(TestObjects.Secret("s1")));
        _world.Start("alice", spec);

        AssertFails(StatusCode.InvalidArgument, RemoveSecret);
        _world.Report(TaskState.Complete);
        RemoveSecret();

        void RemoveSecret() => _world.World.Ask(async () => await _world.World.Control.RemoveSecretAsync(new() { SecretId = "s1" }));
    }

    [Fact]
    public void Get_WhilePending_WakesWithTheSchedulersReasonAtThePlacementTimeout()
    {
        _world.ChangeNode(static node => node.WithDescription(node.Description.WithEngine(new EngineDescription())));
        SandboxInfo pending = _world.Create("run", RunSpec());
        DateTimeOffset start = _world.World.Loop.Now;

        SandboxInfo failed = _world.Call(c =>
            c.GetSandboxAsync(
                new()
                {
                    Sandbox = new() { Id = "run" },
                    AfterVersion = pending.Version,
                }
            )
        );

        Assert.InRange((_world.World.Loop.Now - start).TotalSeconds, 4.5, 5.5);
        Assert.Equal((State.Stopped, Outcome.FailedToStart), (failed.State, failed.Exit.Outcome));
        Assert.Contains("no suitable node", failed.Message, StringComparison.Ordinal);
        _world.Wait(1);
        Assert.Empty(_world.Tasks);
    }

    [Fact]
    public void StartTimeout_OfASandbox_NamesTheReadyPort()
    {
        _world.Create("alice", Spec(static s => s.Labels[TaskSettings.ReadyPortLabel.Name] = "8000"));
        _world.Report(TaskState.Starting);
        _world.Wait(21);

        Assert.Equal(Outcome.FailedToStart, _world.Get("alice").Exit.Outcome);
        Assert.Contains("port 8000", _world.Get("alice").Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TaskState.Complete, false, Outcome.Exited)]
    [InlineData(TaskState.Shutdown, false, Outcome.Canceled)]
    [InlineData(TaskState.Shutdown, true, Outcome.FailedToStart)]
    public void StartTimeout_OfARun_LetsTheNodeDecide(TaskState reported, bool neverStarted, Outcome expected)
    {
        _world.Create("run", RunSpec());
        _world.Wait(21);
        Assert.Null(_world.Get("run").Exit);
        Assert.Equal(TaskState.Shutdown, Assert.Single(_world.Tasks).DesiredState);

        _world.Report(reported, message: neverStarted ? "shutdown" + TaskExits.NotStartedTag : "");

        Assert.Equal(expected, _world.Get("run").Exit.Outcome);
    }

    [Fact]
    public void Node_Restarts_KeepsTheSandboxUntilItIsDrained()
    {
        _world.Start("alice", Spec(static s => s.IdleTimeout = Seconds(8)));
        _world.SetNodeState(NodeState.Disconnected, StatusText.Create(StatusReason.NodeStopping));
        _world.SetNodeState(NodeState.Down);
        _world.Wait(12);
        Assert.Equal(State.Unreachable, _world.Get("alice").State);

        _world.SetNodeState(NodeState.Ready);
        _world.ChangeNode(static node => node.WithDescription(node.Description.WithEngine(new EngineDescription())));
        _world.Wait(2);
        Assert.True(Assert.Single(_world.Tasks).MustRun());

        _world.ChangeNode(static node => node.WithSpec(node.Spec.WithAvailability(NodeSpec.Types.Availability.Drain)));
        Assert.Equal(TaskState.Shutdown, Assert.Single(_world.Tasks).DesiredState);
        _world.Report(TaskState.Shutdown);
        Assert.Equal("its node was drained", _world.Get("alice").Message);
    }

    [Theory]
    [InlineData("node down")]
    [InlineData("node removed")]
    [InlineData("task deleted")]
    public void LostSandbox_IsNotReplacedUntilItsLifetimeExpires(string cause)
    {
        SandboxInfo info = _world.Start("alice", Spec(static s => s.IdleTimeout = Seconds(8)));
        switch (cause)
        {
            case "node down":
                _world.SetNodeState(NodeState.Down);
                _world.Wait(16);
                _world.SetNodeState(NodeState.Ready);
                break;
            case "node removed":
                _world.Write(tx => tx.Remove<Node>(info.NodeId));
                break;
            default:
                _world.Write(tx => tx.Remove<ClusterTask>(info.TaskId));
                break;
        }

        _world.Wait(70);
        Assert.Equal(State.Lost, _world.Create("alice", Spec()).State);
        Assert.DoesNotContain(_world.Tasks, static task => task.MustRun());
        _world.Wait(31);
        AssertFails(StatusCode.NotFound, () => _world.Get("alice"));
    }

    [Fact]
    public void Idle_DropsEarlyRenewals_AndExpiresAQuarterLate()
    {
        _world.Start("alice", Spec(static s => s.IdleTimeout = Seconds(16)));
        _world.Wait(3);
        _world.Create("alice", Spec());
        _world.Wait(1.5);
        _world.Call(c => c.RenewSandboxAsync(new() { Sandbox = new() { Id = "alice" } }));

        _world.Wait(18);
        Assert.Equal(State.Running, _world.Get("alice").State);
        _world.Wait(1);
        AssertFails(StatusCode.NotFound, () => _world.Get("alice"));
    }

    [Fact]
    public void Idle_AfterAnElection_GivesClientsTimeToRenew()
    {
        _world.Start("alice", Spec(static s => s.IdleTimeout = Seconds(8)));
        _world.StartNewTerm();

        _world.Wait(25);
        Assert.Equal(State.Running, _world.Get("alice").State);
        _world.Wait(20);
        AssertFails(StatusCode.NotFound, () => _world.Get("alice"));
    }

    [Theory]
    [InlineData(20)]
    [InlineData(-20)]
    public void Lifetime_ClockStepsBeforeAnElection_KeepsItsLength(int minutes)
    {
        _world.Start("alice", Spec());
        _world.World.StepClock(TimeSpan.FromMinutes(minutes));
        _world.Write(static _ => { });
        _world.Wait(1);
        _world.StartNewTerm();

        _world.Wait(80);
        Assert.Equal(State.Running, _world.Get("alice").State);
        _world.Wait(25);
        AssertFails(StatusCode.NotFound, () => _world.Get("alice"));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Workspace_StoredWithoutSayingWhoChoseItsLifetime_ExpiresUnlessThatIsAnHour(int hours, bool expires)
    {
        _world.Start("alice", Spec(static s => s.SuspendAfter = Seconds(600)));
        _world.Write(tx =>
        {
            string key = SandboxRecords.GetKey("alice");
            SandboxRecord old = SandboxRecords.Find(tx, key)!;
            old.Limits.Lifetime = Seconds(hours * 3600);
            old.LifetimeSince = tx.Now - Seconds(3 * 3600);
            tx.Update(tx.Get<Resource>(key)!.WithPayload(Api.Internal.Payloads.Pack(old)));
        });
        _world.StartNewTerm();
        _world.Wait(40);

        IList<SandboxInfo> left = _world.Call(c => c.ListSandboxesAsync(new())).Sandboxes;
        Assert.Equal(expires ? 0 : 1, left.Count);
        Assert.All(left, static info => Assert.Null(info.ExpiresAt));
    }

    [Fact]
    public void Workspace_KeepsItsNodeAndTaskFromBeingRemoved_UntilItIsRemoved()
    {
        SandboxInfo info = _world.Start("alice", Spec(static s => s.SuspendAfter = Seconds(600)));
        _world.SetNodeState(NodeState.Down);

        Assert.Equal(WorkspaceRules.TaskRemoval.Rejection(info.TaskId).Message, AssertFails(StatusCode.FailedPrecondition, RemoveTask));
        MessageAssert.Mentions(AssertFails(StatusCode.FailedPrecondition, RemoveNode), "workspace 'alice'", "--force");
        _world.Call(c => c.RemoveSandboxAsync(new() { Id = "alice" }));
        RemoveNode();

        void RemoveTask() => _world.World.Ask(async () => await _world.World.Control.RemoveTaskAsync(new() { TaskId = info.TaskId }));
        void RemoveNode() => _world.World.Ask(async () => await _world.World.Control.RemoveNodeAsync(new() { NodeId = info.NodeId }));
    }

    [Fact]
    public void FinishedRun_StaysOnItsNodeUntilItsResultExpires()
    {
        _world.Start("run", RunSpec());
        _world.Report(TaskState.Complete);
        _world.Call(c =>
            c.RenewSandboxAsync(
                new()
                {
                    Sandbox = new() { Id = "run" },
                    Lifetime = Seconds(20),
                }
            )
        );
        _world.SetNodeState(NodeState.Down);
        Assert.Equal(State.Unreachable, _world.Get("run").State);
        _world.SetNodeState(NodeState.Ready);

        _world.Wait(19);
        Assert.Equal(Outcome.Exited, _world.Get("run").Exit.Outcome);
        Assert.Single(_world.Worker.Tasks);
        _world.Wait(2);
        Assert.Empty(_world.Worker.Tasks);
    }

    [Fact]
    public void ExpiredRun_ReservesItsIdUntilRemovedOrEvicted()
    {
        foreach (string id in new[] { "a", "b", "c" })
        {
            _world.Start(id, RunSpec());
            _world.Report(TaskState.Complete);
            _world.Wait(11);
        }

        AssertFails(StatusCode.NotFound, () => _world.Get("b"));
        AssertFails(StatusCode.FailedPrecondition, () => _world.Create("b", RunSpec()));
        Assert.Empty(_world.Call(c => c.ListSandboxesAsync(new() { IncludeRuns = true })).Sandboxes);
        _world.Call(c => c.RemoveSandboxAsync(new() { Id = "b" }));
        Assert.Equal(State.Starting, _world.Create("b", RunSpec()).State);
        Assert.Equal(State.Starting, _world.Create("a", RunSpec()).State);
    }

    [Fact]
    public void ExpiredRun_OfAStoredJob_IsNeitherEvictedNorExpired()
    {
        _world.Write(static tx =>
            tx.Create(
                new Extension
                {
                    Id = "jobs",
                    Annotations = new() { Name = "jobs" },
                }
            )
        );
        _world.Write(static tx =>
            tx.Create(
                new Resource
                {
                    Id = "job",
                    Kind = "jobs",
                    Annotations = new() { Name = "job" },
                }
            )
        );
        Finish("kept", "job");
        _world.Write(static tx =>
        {
            string key = SandboxRecords.GetKey("kept");
            SandboxRecord old = SandboxRecords.Find(tx, key)!;
            old.LifetimeSince -= Seconds(30 * 24 * 3600);
            SandboxRecords.Save(tx, key, old);
        });
        _world.StartNewTerm();
        FinishOthers("a", "b", "c", "d");
        AssertFails(StatusCode.FailedPrecondition, () => _world.Create("kept", RunSpec()));

        _world.Write(static tx => tx.Remove<Resource>("job"));
        FinishOthers("e", "f");
        Assert.Equal(State.Starting, _world.Create("kept", RunSpec()).State);

        void FinishOthers(params string[] ids) => Array.ForEach(ids, id => Finish(id, "finished-job"));

        void Finish(string id, string job)
        {
            _world.Call(c =>
                c.CreateSandboxAsync(
                    new()
                    {
                        Id = id,
                        Spec = RunSpec(),
                        JobResourceId = job,
                    }
                )
            );
            _world.Report(TaskState.Complete);
            _world.Wait(11);
        }
    }

    [Fact]
    public void UsedRunIds_AtTheirByteLimit_RefuseNewRunsUntilOneIsReleased()
    {
        var ids = new UsedRunIds(maxEvictable: 1, static _ => 100);
        var tombstone = new SandboxRecord { IsTombstone = true, JobResourceId = "job" };

        ids.Add("key", tombstone);
        Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(() => ids.RequireRoom(_world.World.State)).Code);
        ids.Remove("key", tombstone);
        ids.RequireRoom(_world.World.State);
    }

    [Fact]
    public void Backup_ContainsOnlyThePool()
    {
        _world.SetPool(Spec(), size: 1);
        _world.Claim("alice");

        IEnumerable<Resource> saved = BackupContent.GetObjects(_world.World.State, _world.World.Manager.Kinds).OfType<Resource>();

        Assert.Equal(SandboxRecords.PoolKind, Assert.Single(saved).Kind);
    }

    [Theory]
    [InlineData(NodeState.Ready, true)]
    [InlineData(NodeState.Unknown, false)]
    [InlineData(NodeState.Down, false)]
    public void Run_NeedsWhatNoNodeSupports_FailsLongBeforeThePlacementTimeout(NodeState state, bool fails)
    {
        DescribeManagerWithoutDocker();
        _world.SetNodeState(state);
        SandboxSpec spec = RunSpec().WithPlacementTimeout(Seconds(60));
        NodeCapabilities.Require(spec.Task, "teleportation");
        _world.Create("run", spec);

        _world.Wait(4);
        Assert.Null(_world.Get("run").Exit);
        _world.Wait(2);

        Assert.Equal(fails ? Outcome.FailedToStart : null, _world.Get("run").Exit?.Outcome);
    }

    [Fact]
    public void Sandbox_ItsNodeLosesAccessToTheEngine_FailsBeforeTheStartTimeout()
    {
        DescribeManagerWithoutDocker();
        Assert.Equal(State.Starting, _world.Create("alice", Spec()).State);

        _world.ChangeNode(static node =>
        {
            Node changed = node.Clone();
            changed.Description.Engine.Labels[NodeProblems.GetSetupLabel(RuntimeNames.Docker)] = "denied";
            return changed;
        });
        _world.Wait(6);

        Assert.Equal(Outcome.FailedToStart, _world.Get("alice").Exit?.Outcome);
        Assert.EndsWith("denied", _world.Get("alice").Message, StringComparison.Ordinal);
    }

    // A node that has never described itself might be able to run anything.
    private void DescribeManagerWithoutDocker() =>
        _world.Write(tx =>
        {
            var engine = new EngineDescription
            {
                Plugins =
                {
                    new PluginDescription { Type = RuntimeNames.PluginType, Name = "process" },
                },
            };
            Node manager = tx.All<Node>().Single(n => n.Id != _world.Worker.Id);
            tx.Update(
                manager.WithDescription(new NodeDescription { Engine = engine }).WithStatus(new NodeStatus { State = NodeState.Down })
            );
        });
}

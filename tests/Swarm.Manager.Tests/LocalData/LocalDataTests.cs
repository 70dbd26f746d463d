// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.ControlApi;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Scheduler;
using Swarm.Store;
using static Swarm.Manager.Tests.Orchestration.Support.TestSpecs;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Manager.Tests.LocalData;

/// <summary>The database starts on n1, which then becomes the most loaded node, so only its data can keep it there.</summary>
public sealed partial class LocalDataTests : IAsyncDisposable
{
    private const string Db = "svc-db";

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    // swarmkit#2373, moby#33080
    [Theory]
    [InlineData("crashes")]
    [InlineData("update")]
    [InlineData("zero")]
    [InlineData("removal")]
    public void Task_IsReplaced_StartsWithItsData(string cause)
    {
        Start();
        string old = _world.MustRunIn(Db, 1).Id;
        switch (cause)
        {
            case "crashes":
                _world.OnRun = static _ => TaskState.Failed;
                _world.Report(old, TaskState.Failed);
                _world.Advance(60);
                _world.OnRun = static _ => TaskState.Running;
                break;
            case "update":
                _world.Edit(Db, static s => s.Task.ForceUpdate++);
                break;
            case "zero":
                _world.Scale(Db, 0);
                _world.Advance(5);
                _world.StartNewTerm();
                _world.Scale(Db, 1);
                break;
            default:
                _world.RemoveService(Db);
                _world.Advance(5);
                _world.CreateService(Database());
                break;
        }

        Assert.NotEqual(old, AssertRunsOn("n1").Id);
    }

    [Fact]
    public void Node_IsDrained_TheTaskWaitsAndReturns()
    {
        Start();
        _world.Drain("n1");
        AssertWaits("its data is on n1 (volume rows), which is drained");
        _world.SetAvailability("n1", Availability.Active);
        AssertRunsOn("n1");
    }

    // local-path-provisioner#31 and #215: nothing releases the volume of a node that is gone.
    [Fact]
    public void Node_NeverReturns_OnlyTheCommandStartsTheTask()
    {
        Start();
        _world.TakeDown("n1");
        AssertWaits("its data is on n1 (volume rows), which is DOWN");
        _world.RemoveNode("n1");
        _world.StartNewTerm();
        AssertWaits("its data is on n1 (volume rows), which is not in the cluster");
        Forget();
        AssertRunsOn("n2");
    }

    [Fact]
    public void Forget_TheFormerNodeReturns_TheNewDataCounts()
    {
        Start();
        _world.TakeDown("n1");
        Forget();
        AssertRunsOn("n2");
        _world.StartNewTerm();
        _world.BringBack("n1");
        _world.Drain("n2");
        AssertWaits("its data is on n2 (volume rows), which is drained");
    }

    [Fact]
    public void Forget_TheFormerNodeReturnsWhileTheTaskWaits_ItsOldTaskDoesNotContinue()
    {
        Start();
        _world.TakeDown("n1");
        Forget();
        AssertRunsOn("n2");
        _world.Drain("n2");
        _world.Advance(20);
        _world.BringBack("n1");
        AssertWaits("its data is on n2 (volume rows), which is drained");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Machine_JoinsAgainWithANewDisk_TheReasonSaysSo(bool wasRemoved)
    {
        ReplaceMachine(wasRemoved, volumes: "");
        AssertWaits("its data was on n1, which has rejoined without the volume rows");
    }

    [Theory]
    [InlineData(false, "is DOWN")]
    [InlineData(true, "was removed")]
    public void Machine_IsReplacedByOneWithTheSameNames_TheReasonTellsThemApart(bool wasRemoved, string state)
    {
        ReplaceMachine(wasRemoved, volumes: "rows");
        AssertWaits(
            $"its data is on an earlier n1 (volume rows), which {state}. The current n1 has not reported the same Docker Engine and volume"
        );
    }

    [Fact]
    public void Forget_TheUserHasCopiedTheVolume_TheTaskStartsAtTheCopy()
    {
        Start();
        AddNode("n3", "e3", "rows");
        _world.TakeDown("n1");
        Forget();
        AssertRunsOn("n3");
    }

    [Fact]
    public void Forget_TheSelectedCopyIsOnADrainedNode_TheTaskWaitsForIt()
    {
        Start();
        Report("n2", "e2", "rows");
        AddNode("n3", "e3", "rows");
        _world.Drain("n3");
        _world.TakeDown("n1");
        _world.Advance(10);

        _world.Do(static tx => DataLocationService.Forget(tx, new() { ServiceId = Db, Copies = { ["rows"] = "n3" } }));

        _world.Advance(20);
        Assert.Matches("^its data is on .*n3 .* which is drained", _world.MustRunIn(Db, 1).Status.Err);
        _world.ChangeNode("n3", static n => n.WithSpec(n.Spec.WithAvailability(Availability.Active)));
        AssertRunsOn("n3");
    }

    [Theory]
    [InlineData("rows", "n2")]
    [InlineData("rows", "removed")]
    [InlineData("other", "n3")]
    public void Forget_TheCopyIsMissingOrNotNeeded_IsRejected(string volume, string node)
    {
        Start();
        AddNode("n3", "e3", "other");
        _world.TakeDown("n1");
        var request = new Api.Ext.ForgetDataRequest { ServiceId = Db, Copies = { [volume] = node } };
        SpecRule rule = DataLocationService.CopyIsUsable;
        _world.Do(tx => rule.Rejects(() => DataLocationService.Forget(tx, request)));
    }

    [Fact]
    public void Forget_TheCopyIsTheVolumeOfAnotherSlot_OnlyOneSlotEverGetsIt()
    {
        Start();
        _world.Edit(Db, static s => s.Annotations.Labels[LocalVolumes.StayLabel.Name] = "true");
        _world.Scale(Db, 2);
        _world.Advance(5);
        Report("n2", "e2", "rows");
        Assert.Equal("n2", _world.MustRunIn(Db, 2).NodeId);
        _world.Drain("n1");
        _world.Advance(20);
        var request = new Api.Ext.ForgetDataRequest { ServiceId = Db, Copies = { ["rows"] = "n2" } };
        SpecRule rule = DataLocationService.CopyIsFree;
        _world.Do(tx => rule.Rejects(() => DataLocationService.Forget(tx, request)));

        _world.Scale(Db, 0);
        _world.Advance(20);
        _world.Scale(Db, 1);
        _world.Advance(20);
        _world.Do(tx => DataLocationService.Forget(tx, request));
        AssertRunsOn("n2");
        AddNode("n3", "e3", "");
        _world.Scale(Db, 2);
        _world.Advance(20);
        Assert.Equal("n3", _world.MustRunIn(Db, 2).NodeId);
    }

    [Fact]
    public void Volume_OfARemovedSlotIsDeleted_ANewVolumeThereDoesNotBelongToIt()
    {
        Start();
        _world.Edit(Db, static s => s.Annotations.Labels[LocalVolumes.StayLabel.Name] = "true");
        _world.Scale(Db, 2);
        _world.Advance(5);
        Report("n2", "e2", "rows");
        _world.Scale(Db, 1);
        _world.Advance(20);

        Report("n2", "e2", "");

        _world.Do(static tx =>
            Assert.Equal(1UL, DataLocationRecords.Read(Assert.Single(tx.ResourcesByKind(DataLocationRecords.Kind)))!.Slot)
        );
    }

    [Fact]
    public void Forget_TheTaskRuns_IsRejected()
    {
        Start();
        SpecRule rule = DataLocationService.TaskWaits;
        _world.Do(tx => rule.Rejects(() => DataLocationService.Forget(tx, new() { ServiceId = Db })));
    }

    // local-path-provisioner#356: a cache should start elsewhere.
    [Fact]
    public void Label_IsSetWhileTheTaskWaits_ItStartsElsewhere()
    {
        Start();
        _world.TakeDown("n1");
        _world.Advance(10);
        _world.Edit(Db, static s => s.Annotations.Labels[LocalVolumes.StayLabel.Name] = "false");
        AssertRunsOn("n2");
    }

    [Theory]
    [InlineData("e1", "rows", true)]
    [InlineData("e1", "", false)]
    [InlineData("e3", "rows", false)]
    public void NewNode_HasTheEngineAndTheVolume_OnlyThenGetsTheTask(string engine, string volumes, bool starts)
    {
        Start();
        _world.TakeDown("n1");
        AddNode("n3", engine, volumes);
        _world.Advance(10);
        Assert.Equal(starts ? "n3" : "", _world.MustRunIn(Db, 1).NodeId);
    }

    [Fact]
    public void DockerWorker_JoinsAgainWithOurAgent_IsFoundByItsNameAndVolume()
    {
        _world.AddNode("n1");
        _world.CreateService(Database());
        AssertRunsOn("n1");
        _world.RemoveNode("n1");
        AddNode("n2", "e2", "rows");
        _world.AddNode("n3", static n => n.Description = n.Description.WithHostname("n1").WithEngine(Describe("e1", "rows")));
        AssertRunsOn("n3");
    }

    [Fact]
    public void MachinesFromOneImage_HaveTheSameEngineId_TheOtherOneGetsNoTask()
    {
        AddNode("twin", "e1", "rows");
        _world.SetAvailability("twin", Availability.Pause);
        Start();
        _world.SetAvailability("twin", Availability.Active);
        _world.TakeDown("n1");
        AssertWaits("its data is on n1 (volume rows), which is DOWN");
    }

    [Fact]
    public void Engine_StartsWithoutItsDisk_TheNodeChecksAndTheLocationStays()
    {
        Start();
        _world.Report(_world.MustRunIn(Db, 1).Id, TaskState.Failed);
        Assert.Equal(["rows"], DataLocationRecords.GetExpectedVolumes(_world.MustRunIn(Db, 1)));
        _world.RemoveService(Db);
        Report("n1", "empty", "");
        _world.CreateService(Database());
        AssertWaits("its data was on n1, but the volume rows no longer exists there");
        Report("n1", "e1", "rows");
        AssertRunsOn("n1");
    }

    [Fact]
    public void Volume_IsDeleted_TheTaskWaitsButANewServiceStarts()
    {
        Start();
        _world.Scale(Db, 0);
        Report("n1", "e1", "");
        _world.Scale(Db, 1);
        AssertWaits("its data was on n1, but the volume rows no longer exists there");
        _world.RemoveService(Db);
        _world.CreateService(Database());
        AssertRunsOn("n2");
    }

    [Theory]
    [InlineData("nfs")]
    [InlineData("cifs")]
    [InlineData("read-only")]
    [InlineData("other driver")]
    [InlineData("NFS outside the spec")]
    public void Volume_HasNoLocalData_TheTaskMoves(string kind)
    {
        Start(s =>
        {
            Mount mount = s.Task.Container.Mounts[0];
            mount.Readonly = kind == "read-only";
            mount.VolumeOptions = new()
            {
                DriverConfig = new() { Name = kind == "other driver" ? "ceph" : "", Options = { ["type"] = kind } },
            };
        });
        Report("n1", "e1", EngineVolumes.Format([("rows", kind != "NFS outside the spec")]));
        _world.TakeDown("n1");
        AssertRunsOn("n2");
    }

    [Theory]
    [InlineData("rows", "n2")]
    [InlineData("rows-{{.Task.Slot}}", "")]
    public void Replicas_PreferTheirNode_AndWaitOnlyWithATemplate(string source, string afterLoss)
    {
        Start(s =>
        {
            s.Replicated.Replicas = 2;
            s.Task.Container.Mounts[0].Source = source;
        });
        _world.Report(_world.MustRunIn(Db, 2).Id, TaskState.Failed);
        _world.Advance(10);
        Assert.Equal("n1", _world.MustRunIn(Db, 2).NodeId);
        _world.TakeDown("n1");
        Assert.Equal(afterLoss, _world.MustRunIn(Db, 2).NodeId);
    }

    [Fact]
    public void ScaleDown_WhileTheFirstSlotRestarts_KeepsThisSlot()
    {
        Start();
        _world.Scale(Db, 2);
        _world.Advance(5);
        _world.Report(_world.MustRunIn(Db, 1).Id, TaskState.Failed);
        _world.Scale(Db, 1);
        AssertRunsOn("n1");
    }

    [Fact]
    public void TwoServices_UseOneNameOnDifferentNodes_BothRun()
    {
        Start();
        string other = _world.CreateService(Replicated("second", 1, static s =>
            {
                s.MountVolume("rows");
                s.Constrain("node.id==n2");
            }));
        _world.Advance(5);
        Assert.Equal("n2", Assert.Single(_world.Running(other)).NodeId);
    }

    [Fact]
    public void Update_ExcludesTheNodeWithTheData_PausesAndTheTaskRuns()
    {
        Start();
        _world.Edit(Db, static s => s.Constrain("node.id==n2"));
        AssertRunsOn("n1");
        Assert.StartsWith("update paused due to its data is on n1", _world.Service(Db).UpdateStatus.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OldTask_StopsSlowly_TheNewOneWaitsForIt(bool isUpdate)
    {
        Start();
        _world.Stops = static _ => false;
        if (isUpdate)
        {
            _world.Edit(Db, static s => s.Task.ForceUpdate++);
        }
        else
        {
            _world.Scale(Db, 0);
            _world.Scale(Db, 1);
        }

        _world.Advance(300);
        Assert.Empty(_world.Running(Db));
        _world.Stops = static _ => true;
        AssertRunsOn("n1");
    }

    [Fact]
    public async Task Restore_TheMachineJoinsLast_TheTaskWaitsForIt()
    {
        Start();
        await using var restored = new World();
        restored.AddNode("new-2");
        ReservedKinds kinds = World.Admission.Kinds;
        foreach (IStoreObject o in BackupContent.GetObjects(_world.View, kinds).Where(static o => o is Extension or Resource))
        {
            restored.Do(tx => RestoreObjects.Create(tx, o));
        }

        restored.CreateService(Database());
        restored.Advance(10);
        Assert.Empty(restored.Running(Db));
        restored.AddNode("new-1", n => n.Description = _world.View.Get<Node>("n1")!.Description);
        restored.Advance(10);
        Assert.Equal("new-1", Assert.Single(restored.Running(Db)).NodeId);
    }

    [Fact]
    public async Task Leader_FindsARunningTaskWithoutALocation_StoresIt()
    {
        Start();
        _world.Do(static tx => tx.Remove<Resource>(tx.ResourcesByKind(DataLocationRecords.Kind).Single().Id));
        await using World next = World.Continue(_world.View, _world.Time.GetUtcNow());
        Assert.Equal("n1", DataLocationRecords.Read(Assert.Single(next.View.ResourcesByKind(DataLocationRecords.Kind)))!.NodeId);
    }

    [Fact]
    public async Task Locations_OfRemovedServices_AreLimited()
    {
        await using var world = new World(writer: new StoreWriterOptions()) { ReportsPerCommand = 200 };
        world.AddNode("n1");
        string id = world.CreateService(Replicated("many", DataLocationController.MaxUnused + 5, static s => s.MountVolume("rows")));
        world.RunAgents();
        Assert.Equal(DataLocationController.MaxUnused + 5, world.View.ResourcesByKind(DataLocationRecords.Kind).Count());
        world.RemoveService(id);
        Assert.Equal(DataLocationController.MaxUnused, world.View.ResourcesByKind(DataLocationRecords.Kind).Count());
    }

    [Fact]
    public void Volume_IsDeletedAndCreatedAgain_TheTaskWaitsUntilAUserAcceptsIt()
    {
        Start();
        ReportIdentity("l1");
        _world.Scale(Db, 0);
        _world.Advance(5);
        ReportIdentity("l2");
        _world.Scale(Db, 1);

        AssertWaits(
            "its data was on n1, but the volume rows no longer exists there: it was deleted, and a different volume now has its name"
        );
        _world.Do(static tx => DataLocationService.Forget(tx, new() { ServiceId = Db, Copies = { ["rows"] = "n1" } }));

        Assert.Equal("l2", DataLocationRecords.GetExpectedIdentity(AssertRunsOn("n1"), "rows"));
    }

    [Fact]
    public void Volume_IsReplacedBeforeTheFirstReport_TheNodeChecksItsIdentity_AndTheTaskWaits()
    {
        AddNode("n1", "e1", "");
        _world.CreateService(Database());
        _world.RunAgents();
        SetStatus(TaskState.Running, "started" + EngineVolumes.FormatMounted([("rows", "l1")], []), "");
        ReportIdentity("l2");
        _world.OnRun = static _ => TaskState.Assigned;
        _world.Scale(Db, 0);
        _world.Advance(5);
        _world.Do(static tx => tx.Update(tx.Get<Service>(Db)!.WithSpec(Database())));

        Assert.Equal("l1", DataLocationRecords.GetExpectedIdentity(_world.MustRunIn(Db, 1), "rows"));
        SetStatus(TaskState.Rejected, StatusText.Create("rejected", StatusReason.DataGone), "any words");
        AssertWaits(
            "its data was on n1, but the volume rows no longer exists there: it was deleted, and a different volume now has its name"
        );
        Assert.Equal(PendingReason.DeletedVolume, PendingReason.GetSubject(_world.MustRunIn(Db, 1)));

        void SetStatus(TaskState state, string message, string error)
        {
            ClusterTask task = _world.MustRunIn(Db, 1);
            _world.Do(tx => tx.Update(task.WithStatus(task.Status.WithState(state).WithMessage(message).WithErr(error))));
        }
    }

    [Fact]
    public void Engine_IsFull_GetsNoContainer_UntilItHasSpace()
    {
        _world.AddNode("n1", static n =>
        {
            n.Description.Engine = Describe("e1", "");
            n.Description.Engine.Labels.Add(
                new Dictionary<string, string> { [NodeProblems.Label] = "full", [NodeProblems.EngineFullLabel] = "" }
            );
        });
        _world.CreateService(Database());
        AssertWaits("no suitable node (1 node with no space left on device in the Docker Engine)");

        Report("n1", "e1", "");

        AssertRunsOn("n1");
    }

    [Fact]
    public void LockedVolume_WhoseOperationFails_ShowsItsError_UntilItIsUnlocked()
    {
        Start();
        var spec = new Api.Ext.DataOperationSpec
        {
            Id = "op",
            RestoreVolume = new() { Name = "rows" },
        };
        var operation = new Api.Ext.DataOperationRecord { Status = new() { Spec = spec } };
        var locks = new Api.Ext.VolumeLocks { Operations = { ["rows"] = spec.Id } };
        string key = VolumeLockRecords.GetId("n1");
        _world.Do(tx =>
        {
            DataOperationRecords.Save(tx, operation);
            ManagedKinds.Write(tx, VolumeLockRecords.Kind, "", key, locks, key);
        });
        _world.Scale(Db, 0);
        _world.Advance(5);
        _world.Scale(Db, 1);
        AssertWaits("volume rows is being restored");

        operation.Status.Error = "the disk is full. Restore it again";
        _world.Do(tx => DataOperationRecords.Save(tx, operation));
        AssertWaits("volume rows is locked after a failed restore: the disk is full. Restore it again");

        _world.Do(tx => tx.Remove<Resource>(key));
        AssertRunsOn("n1");
    }

    private void ReportIdentity(string identity)
    {
        EngineDescription engine = Describe("e1", "rows");
        engine.Labels[EngineVolumes.IdentitiesLabel] = EngineVolumes.FormatIdentities([("rows", identity)]);
        _world.ChangeNode("n1", n => n.WithDescription(n.Description.WithEngine(engine)));
    }

    private static ServiceSpec Database() => Replicated("db", 1, static s => s.MountVolume("rows"));

    private void Start(Action<ServiceSpec>? change = null)
    {
        AddNode("n1", "e1", "");
        ServiceSpec spec = Database();
        change?.Invoke(spec);
        _world.CreateService(spec);
        _world.CreateService(Replicated("other", 2));
        _world.RunAgents();
        Assert.NotEmpty(_world.Running(Db));
        Report("n1", "e1", "rows");
        AddNode("n2", "e2", "");
    }

    private void ReplaceMachine(bool removesNode, string volumes)
    {
        Start();
        _world.TakeDown("n1");
        if (removesNode)
        {
            _world.RemoveNode("n1");
            _world.Advance(20);
        }

        _world.AddNode("n3", n => n.Description = n.Description.WithHostname("n1").WithEngine(Describe("e3", volumes)));
    }

    private void AddNode(string id, string engine, string volumes) =>
        _world.AddNode(id, n => n.Description.Engine = Describe(engine, volumes));

    private void Report(string id, string engine, string volumes) =>
        _world.ChangeNode(id, n => n.WithDescription(n.Description.WithEngine(Describe(engine, volumes))));

    private static EngineDescription Describe(string engine, string volumes) =>
        new()
        {
            EngineVersion = "1",
            Labels = { [EngineVolumes.EngineIdLabel] = engine, [EngineVolumes.Label] = volumes },
            Plugins =
            {
                new PluginDescription { Type = "Volume", Name = "ceph" },
            },
        };

    private void Forget() => _world.Do(static tx => DataLocationService.Forget(tx, new() { ServiceId = Db }));

    private ClusterTask AssertRunsOn(string node)
    {
        _world.Advance(20);
        ClusterTask task = Assert.Single(_world.Running(Db));
        Assert.Equal(node, task.NodeId);
        return task;
    }

    private void AssertWaits(string reason)
    {
        _world.Advance(20);
        Assert.Equal(reason, _world.MustRunIn(Db, 1).Status.Err);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>If a controller cannot process an object, it logs the error and carries on with the others.</summary>
public sealed class SkippedObjectsTests : IAsyncDisposable
{
    private readonly Defects _defects = new();
    private readonly World _world;

    public SkippedObjectsTests() => _world = new World(more: () => new OrchestratorForTests(_defects));

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Slot_ThatCannotBePlanned_IsLeftAsItIsAndOthersAreServed()
    {
        _defects.Plan = "a";
        _world.AddNodes(1);
        string bad = Create("a");
        string good = Create("b");
        _world.Advance(10);

        Assert.Single(_world.Running(good));
        Assert.InRange(_world.Tasks(bad).Count, 0, 1); // A failure must not create another task.
        Assert.Equal(1, _world.Writer.Counters.Errors);
        Assert.True(_world.Writer.IsLeading);
        Assert.True(_world.Writer.Counters.IsIdle);
    }

    [Fact]
    public void Service_ThatCannotBeBalanced_IsTriedAgainWhenItChanges()
    {
        _defects.Balance = "a";
        _world.AddNodes(1);
        string bad = Create("a");
        string good = Create("b");
        _world.Advance(10);
        Assert.Empty(_world.Tasks(bad));
        Assert.Single(_world.Running(good));

        _defects.Balance = "";
        _world.UpdateService(bad, static s => s.WithImage("web:2"));
        _world.Advance(1);

        Assert.Single(_world.Running(bad));
        Assert.Equal(1, _world.Writer.Counters.Errors);
        Assert.True(_world.Writer.IsLeading);
    }

    [Fact]
    public void Service_ThatCannotBeLoaded_DoesNotPreventATerm()
    {
        _world.AddNodes(1);
        string good = Create("b");
        Create("a");
        _world.RunAgents();
        _defects.TakeIn = "a";

        _world.StartNewTerm();
        _world.Report(_world.MustRunIn(good, 1).Id, TaskState.Failed);
        _world.Advance(10);

        Assert.Single(_world.Running(good));
        Assert.True(_world.Writer.Counters.Errors > 0);
        Assert.True(_world.Writer.IsLeading);
    }

    private string Create(string name)
    {
        ServiceSpec spec = TestSpecs.Replicated(name, 1);
        spec.ClearMode();
        return _world.CreateService(spec);
    }

    private sealed class Defects
    {
        public string Plan { get; set; } = "";

        public string Balance { get; set; } = "";

        public string TakeIn { get; set; } = "";
    }

    // Keeps one task for each service that has no mode, which no other controller handles. Fails on demand.
    private sealed class OrchestratorForTests(Defects defects) : ServiceOrchestrator(null)
    {
        public override string Name => "orchestrator-for-tests";

        private protected override bool Handles(Service service) =>
            Sound(service, defects.TakeIn) && service.Spec.ModeCase == ServiceSpec.ModeOneofCase.None;

        private protected override IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key) =>
            head.TasksBySlot(serviceId, key.Slot);

        private protected override SlotDecision Plan(
            ServiceEntry entry,
            SlotKey key,
            SlotTasks slot,
            IStoreReader head,
            ControllerTime time
        ) =>
            Sound(entry.Service, defects.Plan)
                ? SlotPlanner.Plan(entry.Service, key, slot, true, head, time, Options)
                : SlotDecision.Nothing;

        private protected override IEnumerable<Action<IStoreTransaction>> Balance(ServiceEntry entry, IStoreReader head)
        {
            if (Sound(entry.Service, defects.Balance) && entry.SlotsInUse.Count == 0)
            {
                yield return tx => tx.CreateTask(entry.Service.Id, SlotKey.Numbered(1), TaskState.Running);
            }
        }

        private protected override void EnqueueNode(string nodeId, IStoreReader head) { }

        private static bool Sound(Service service, string defect) =>
            service.Spec.Annotations.Name != defect ? true : throw new InvalidOperationException("a defect");
    }
}

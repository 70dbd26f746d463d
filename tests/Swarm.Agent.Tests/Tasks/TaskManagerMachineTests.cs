// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Agent.Tasks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Tasks;

public sealed class TaskManagerMachineTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private DateTimeOffset _now = Samples.Start;

    [Fact]
    public void Next_NewTask_SavesOnceBeforeEachThingItDoes()
    {
        TaskManagerMachine machine = Make(Samples.Task("t1"));
        Assert.Equal(TaskState.Preparing, Save(machine));
        End(machine, TaskOperation.Prepare);
        Assert.Equal(TaskState.Starting, Save(machine));
        End(machine, TaskOperation.Start);
        Assert.Equal(TaskState.Running, Save(machine));
        End(machine, TaskOperation.Wait);
        Assert.Equal(TaskState.Complete, Save(machine));
        Waits(machine);
        Assert.True(machine.IsTerminalStateSaved);
    }

    [Fact]
    public void Next_DesiredReady_StopsAtReadyUntilDesiredRunning()
    {
        TaskManagerMachine machine = Make(Samples.Task("t1", TaskState.Ready));
        RunTo(machine, TaskOperation.Prepare);
        End(machine, TaskOperation.Prepare);
        Assert.Equal(TaskState.Ready, Save(machine));
        Waits(machine);

        machine.Assign(Samples.Task("t1"));

        Assert.Equal(TaskState.Starting, Save(machine));
        Operates(machine, TaskOperation.Start);
    }

    [Fact]
    public void Assign_OlderAllowedDomains_KeepsTheNewerList()
    {
        ClusterTask task = Samples.Task("t1");
        task.ServiceAnnotations ??= new Annotations();
        ClusterTask open = AllowedDomains.Create(["*"]).ApplyTo(task);
        TaskManagerMachine machine = Make(AllowedDomains.Create([]).ApplyTo(open));

        machine.Assign(open.WithDesiredState(TaskState.Shutdown));

        Assert.Empty(AllowedDomains.Of(machine.Task).Entries);
        Assert.True(machine.MustStop);
    }

    [Fact]
    public void Assign_DesiredShutdown_InterruptsTheWaitAndShutsDown()
    {
        TaskManagerMachine machine = Running();
        Assert.False(machine.ShouldCancel(TaskOperation.Wait));

        machine.Assign(Samples.Task("t1", TaskState.Shutdown));

        Assert.True(machine.ShouldCancel(TaskOperation.Wait));
        EndAs(machine, TaskOperation.Wait, TaskOutcomeKind.Canceled, interrupted: true);
        Save(machine);
        Assert.False(machine.ShouldCancel(TaskOperation.Shutdown));
        End(machine, TaskOperation.Shutdown);
        Assert.Equal(TaskState.Shutdown, Save(machine));
        Waits(machine);
    }

    [Fact]
    public void Assign_ChangedDefinitionWhileRunning_SavesUpdatesAndWaitsOnWithoutDelay()
    {
        TaskManagerMachine machine = Running();
        ClusterTask changed = Samples.Task("t1");
        changed.Annotations = new Annotations { Labels = { ["a"] = "b" } };

        machine.Assign(changed);

        Assert.True(machine.ShouldCancel(TaskOperation.Wait));
        EndAs(machine, TaskOperation.Wait, TaskOutcomeKind.Canceled, interrupted: true);
        Save(machine);
        TaskStep update = machine.Next(_now);
        Assert.Equal(TaskStepKind.Update, update.Kind);
        Assert.Same(changed, update.Value!.Task);
        machine.Updated();
        Operates(machine, TaskOperation.Wait);
    }

    [Fact]
    public void Assign_NothingNew_ChangesNothing()
    {
        TaskManagerMachine machine = Running();
        machine.Assign(Samples.Task("t1", TaskState.Ready));
        machine.Assign(Samples.Task("t1"));
        Assert.False(machine.ShouldCancel(TaskOperation.Wait));
        Assert.Equal(TaskState.Running, machine.Task.DesiredState);
    }

    [Fact]
    public void OperationCompleted_TemporaryError_TriesAgainAfterASecond()
    {
        TaskManagerMachine machine = Make(Samples.Task("t1"));
        RunTo(machine, TaskOperation.Prepare);
        machine.OperationCompleted(
            new TaskOutcome(TaskOperation.Prepare, TaskOutcomeKind.Temporary, "registry busy"),
            false,
            default,
            _now
        );
        Assert.Equal(TaskState.Preparing, Save(machine));
        Assert.Equal("registry busy", machine.Status.Err);
        Assert.Equal(_now + Second, machine.Next(_now).Until);
        _now += Second;
        Operates(machine, TaskOperation.Prepare);
    }

    [Fact]
    public void Assign_ShutdownDuringTheDelay_DoesNotWaitForIt()
    {
        TaskManagerMachine machine = Make(Samples.Task("t1"));
        RunTo(machine, TaskOperation.Prepare);
        machine.OperationCompleted(new TaskOutcome(TaskOperation.Prepare, TaskOutcomeKind.Temporary, "busy"), false, default, _now);
        machine.Assign(Samples.Task("t1", TaskState.Shutdown));
        Save(machine);
        Operates(machine, TaskOperation.Shutdown);
    }

    [Theory]
    [InlineData(TaskOperation.Prepare, TaskState.Rejected)]
    [InlineData(TaskOperation.Start, TaskState.Failed)]
    [InlineData(TaskOperation.Wait, TaskState.Failed)]
    internal void OperationCompleted_Failure_EndsTheTaskWithTheReason(TaskOperation operation, TaskState expected)
    {
        TaskManagerMachine machine = Make(Samples.Task("t1"));
        RunTo(machine, operation);
        machine.OperationCompleted(new TaskOutcome(operation, TaskOutcomeKind.Failed, "broken"), false, default, _now);
        Assert.Equal(expected, Save(machine));
        Assert.Equal("broken", machine.Status.Err);
        Waits(machine);
    }

    [Fact]
    public void Reject_NewTask_IsRejectedWithTheReason()
    {
        TaskManagerMachine machine = Make(Samples.Task("t1"), controller: false);
        machine.Reject("no executor", _now);
        Assert.Equal(TaskState.Rejected, Save(machine));
        Assert.Equal("no executor", machine.Status.Err);
        machine.Unassign();
        Save(machine);
        Assert.Equal(TaskStepKind.Delete, machine.Next(_now).Kind);
    }

    [Fact]
    public void Reject_TaskThatRanBefore_HasFailed()
    {
        var machine = new TaskManagerMachine(Stored(TaskState.Running), true, Second);
        machine.Reject("executor switched off", _now);
        Assert.Equal(TaskState.Failed, Save(machine));
    }

    [Fact]
    public void Unassign_Running_ShutsDownRemovesDeletes()
    {
        TaskManagerMachine machine = Running();
        machine.Unassign();
        Assert.True(machine.ShouldCancel(TaskOperation.Wait));
        EndAs(machine, TaskOperation.Wait, TaskOutcomeKind.Canceled, interrupted: true);
        TaskStep save = machine.Next(_now);
        Assert.False(save.Value!.IsAssigned);
        machine.Saved(save.Value);
        End(machine, TaskOperation.Shutdown);
        Assert.Equal(TaskState.Shutdown, Save(machine));
        Assert.Equal(TaskStepKind.Remove, machine.Next(_now).Kind);
        machine.RemoveCompleted(false, _now);
        Assert.Equal(_now + Second, machine.Next(_now).Until);
        _now += Second;
        Assert.Equal(TaskStepKind.Remove, machine.Next(_now).Kind);
        machine.RemoveCompleted(true, _now);
        Assert.Equal(TaskStepKind.Delete, machine.Next(_now).Kind);
        machine.Deleted();
        Assert.Equal(TaskStepKind.Done, machine.Next(_now).Kind);
    }

    [Fact]
    public void RemoveCompleted_KeepsFailing_IsGivenUpAfterFiveTries()
    {
        var machine = new TaskManagerMachine(Stored(TaskState.Shutdown) with { IsAssigned = false }, true, Second);
        machine.ControllerCreated();
        for (int i = 0; i < 5; i++)
        {
            Assert.Equal(TaskStepKind.Remove, machine.Next(_now).Kind);
            machine.RemoveCompleted(false, _now);
            _now += Second;
        }

        Assert.Equal(TaskStepKind.Delete, machine.Next(_now).Kind);
    }

    [Fact]
    public void Assign_DuringCleanup_StartsAfterCleanup()
    {
        TaskManagerMachine machine = Running();
        machine.Unassign();
        ClusterTask again = Samples.Task("t1");
        machine.Assign(again);
        Assert.Same(again, machine.Reassignment);
        Assert.True(machine.IsUnassigned);
    }

    [Fact]
    public void Drain_Running_EndsAsShutdownAndTerminateForcesIt()
    {
        TaskManagerMachine machine = Running();
        machine.Drain();
        EndAs(machine, TaskOperation.Wait, TaskOutcomeKind.Canceled, interrupted: true);
        Operates(machine, TaskOperation.Shutdown);
        machine.Terminate();
        Assert.True(machine.ShouldCancel(TaskOperation.Shutdown));
        machine.OperationCompleted(new TaskOutcome(TaskOperation.Shutdown, TaskOutcomeKind.Canceled), true, default, _now);
        Operates(machine, TaskOperation.Terminate);
        machine.OperationCompleted(TaskOutcome.Success(TaskOperation.Terminate), false, default, _now);
        Assert.Equal(TaskState.Shutdown, Save(machine));
    }

    [Fact]
    public void Next_TaskWithSecretBeforeTheFirstAssignments_WaitsForThem()
    {
        ClusterTask task = Samples.Task("t1");
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "x", ResourceType = ResourceType.Secret });
        TaskManagerMachine machine = Make(task);
        Assert.Equal(TaskState.Preparing, Save(machine));

        Waits(machine);
        machine.DependenciesReceived();
        Operates(machine, TaskOperation.Prepare);
    }

    [Fact]
    public void Observe_NewPort_InterruptsTheWaitToReportIt()
    {
        TaskManagerMachine machine = Running();
        var facts = new TaskRuntimeStatus(null, new PortStatus { Ports = { new PortConfig { PublishedPort = 8080 } } });
        machine.Observe(facts);
        Assert.True(machine.ShouldCancel(TaskOperation.Wait));
        EndAs(machine, TaskOperation.Wait, TaskOutcomeKind.Canceled, interrupted: true);
        Save(machine);
        Assert.Equal(8080u, machine.SavedStatus.PortStatus.Ports[0].PublishedPort);
        Operates(machine, TaskOperation.Wait);
        machine.Observe(facts);
        Assert.False(machine.ShouldCancel(TaskOperation.Wait));
    }

    [Fact]
    public void Observe_ContainerRenamed_SavesTheNewNamesWithALaterTimestamp()
    {
        TaskManagerMachine machine = Running();
        foreach (string name in (string[])["old", "new"])
        {
            ClusterTaskStatus before = machine.SavedStatus;
            machine.Observe(new TaskRuntimeStatus(null, null, Names: ContainerNames.Format([name])));
            EndAs(machine, TaskOperation.Wait, TaskOutcomeKind.Canceled, interrupted: true);
            Save(machine);
            Operates(machine, TaskOperation.Wait);

            Assert.Equal($"started [swarm.names={name}]", machine.SavedStatus.Message);
            Assert.True(machine.SavedStatus.Timestamp > before.Timestamp);
        }

        // After a restart, the names are unknown until the engine responds.
        machine.Observe(new TaskRuntimeStatus(null, null));
        machine.Observe(new TaskRuntimeStatus(null, null, Names: ContainerNames.Format(["new"])));
        Assert.False(machine.ShouldCancel(TaskOperation.Wait));
    }

    [Fact]
    public void Next_AnyCrashes_StartsOnceAndNeverGoesBack()
    {
        // Each number is how many steps run before the agent crashes. The store keeps the saved tasks, and started work keeps running.
        Gen.Int[0, 12]
            .Array[1, 8]
            .Seeded()
            .Sample(lives =>
            {
                StoredTask? disk = null;
                int starts = 0;
                bool works = false;
                TaskState highest = TaskState.New;
                foreach (int steps in lives.Append(40))
                {
                    var machine = new TaskManagerMachine(disk ?? new StoredTask(Samples.Task("t1"), null, true), disk is not null, Second);
                    machine.ControllerCreated();
                    for (int i = 0; i < steps; i++)
                    {
                        TaskStep step = machine.Next(_now);
                        if (step.Kind == TaskStepKind.Save)
                        {
                            disk = step.Value;
                            Assert.True(disk!.Status!.State >= highest);
                            highest = disk.Status.State;
                            machine.Saved(disk);
                        }
                        else if (step is { Kind: TaskStepKind.Operate, Operation: TaskOperation.Wait })
                        {
                            break;
                        }
                        else if (step.Kind == TaskStepKind.Operate)
                        {
                            if (step.Operation == TaskOperation.Start && !works)
                            {
                                starts++;
                                works = true;
                            }

                            TaskState onDisk = disk!.Status!.State;
                            Assert.True(step.Operation != TaskOperation.Start || onDisk == TaskState.Starting);
                            machine.OperationCompleted(TaskOutcome.Success(step.Operation), false, default, _now);
                        }
                    }
                }

                Assert.Equal((1, TaskState.Running), (starts, highest));
            });
    }

    [Theory]
    [InlineData("", TaskOperation.Prepare, TaskState.Shutdown)]
    [InlineData("", TaskOperation.Start, TaskState.Starting)]
    [InlineData("service-1", TaskOperation.Prepare, TaskState.Preparing)]
    internal void Stop_ExecutorUnreachable_CompletesOnlyForARunThatNeverStarted(string serviceId, TaskOperation stuck, TaskState expected)
    {
        ClusterTask task = Samples.Task("t1", serviceId: serviceId);
        task.ServiceAnnotations = new Annotations();
        TaskManagerMachine machine = Make(task);
        RunTo(machine, stuck);
        EndAs(machine, stuck, TaskOutcomeKind.Temporary, interrupted: false);
        machine.Assign(task.WithDesiredState(TaskState.Shutdown));
        RunTo(machine, TaskOperation.Shutdown);

        EndAs(machine, TaskOperation.Shutdown, TaskOutcomeKind.Temporary, interrupted: false);

        Assert.Equal(expected, machine.Status.State);
    }

    private static StoredTask Stored(TaskState state) => new(Samples.Task("t1"), new ClusterTaskStatus { State = state }, true);

    private static TaskManagerMachine Make(ClusterTask task, bool controller = true)
    {
        var machine = new TaskManagerMachine(new StoredTask(task, null, true), false, Second);
        if (controller)
        {
            machine.ControllerCreated();
        }

        return machine;
    }

    private TaskManagerMachine Running()
    {
        TaskManagerMachine machine = Make(Samples.Task("t1"));
        RunTo(machine, TaskOperation.Wait);
        return machine;
    }

    private void RunTo(TaskManagerMachine machine, TaskOperation operation)
    {
        for (int i = 0; i < 20; i++)
        {
            TaskStep step = machine.Next(_now);
            if (step.Kind == TaskStepKind.Save)
            {
                machine.Saved(step.Value!);
            }
            else if (step.Operation == operation)
            {
                return;
            }
            else
            {
                machine.OperationCompleted(TaskOutcome.Success(step.Operation), false, default, _now);
            }
        }

        Assert.Fail($"{operation} was never requested");
    }

    private TaskState Save(TaskManagerMachine machine)
    {
        TaskStep step = machine.Next(_now);
        Assert.Equal(TaskStepKind.Save, step.Kind);
        machine.Saved(step.Value!);
        return step.Value!.Status!.State;
    }

    private void End(TaskManagerMachine machine, TaskOperation operation) =>
        EndAs(machine, operation, TaskOutcomeKind.Succeeded, false, check: true);

    private void EndAs(TaskManagerMachine machine, TaskOperation operation, TaskOutcomeKind kind, bool interrupted, bool check = false)
    {
        if (check)
        {
            Operates(machine, operation);
        }

        machine.OperationCompleted(new TaskOutcome(operation, kind), interrupted, default, _now);
    }

    private void Operates(TaskManagerMachine machine, TaskOperation operation)
    {
        TaskStep step = machine.Next(_now);
        Assert.Equal((TaskStepKind.Operate, operation), (step.Kind, step.Operation));
    }

    private void Waits(TaskManagerMachine machine) => Assert.Equal(new TaskStep(TaskStepKind.Wait), machine.Next(_now));
}

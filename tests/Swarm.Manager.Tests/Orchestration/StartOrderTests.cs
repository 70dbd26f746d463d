// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>The "web" service starts after the "database" service.</summary>
public sealed class StartOrderTests : IAsyncDisposable
{
    private const string Web = "svc-web";
    private const string Database = "svc-database";

    private readonly World _world = new();
    private bool _isHealthy;

    public StartOrderTests()
    {
        _world.AddNodes(2);

        // A container with a health check is STARTING until it is healthy.
        _world.OnRun = task => task.ServiceId != Database || _isHealthy ? TaskState.Running : TaskState.Starting;
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Create_DatabaseIsNotHealthy_PreparesTheTasksAndStartsThemLater()
    {
        CreateWeb();
        _world.Advance(20);
        Assert.All(_world.MustRun(Web), static t => Assert.Equal((TaskState.Ready, TaskState.Ready), (t.DesiredState, t.ObservedState())));
        _world.CreateService(TestSpecs.Replicated("database", 2));
        _world.Advance(20);
        Assert.Empty(_world.Running(Web));
        Assert.Equal(3, _world.MustRun(Web).Count);

        _isHealthy = true;
        _world.RunAgents();
        Assert.Equal(3, _world.Running(Web).Count);
        Assert.Equal(3, _world.Tasks(Web).Count);
    }

    [Fact]
    public void Create_DatabaseIsHealthy_StartsAtOnce()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.Replicated("database", 1));
        _world.RunAgents();
        CreateWeb();
        _world.RunAgents();
        Assert.Equal(3, _world.Running(Web).Count);
        Assert.All(_world.Tasks(Web), static t => Assert.Null(t.Annotations));
    }

    [Fact]
    public void Task_FailsWhileTheDatabaseIsDown_IsRestartedWhenItIsBack()
    {
        StartBoth();
        _isHealthy = false;
        _world.Report(_world.MustRunIn(Database, 1).Id, TaskState.Failed);
        _world.Report(_world.MustRunIn(Web, 1).Id, TaskState.Failed);
        _world.Advance(30);
        Assert.Equal(2, _world.Running(Web).Count); // The other tasks keep running.
        Assert.Equal(TaskState.Ready, _world.MustRunIn(Web, 1).DesiredState);

        _isHealthy = true;
        _world.RunAgents();
        Assert.Equal(3, _world.Running(Web).Count);
    }

    [Fact]
    public void Update_WhileTheDatabaseIsDown_DoesNotInterruptTheService()
    {
        StartBoth();
        _isHealthy = false;
        _world.Report(_world.MustRunIn(Database, 1).Id, TaskState.Failed);
        _world.UpdateService(Web, static s => s.WithImage("web:2"));
        _world.Advance(60);
        Assert.Equal(3, _world.Running(Web).Count(static t => t.Spec.Container.Image == "web:2"));
    }

    [Fact]
    public void Update_RemovesTheOrder_StartsTheTasks()
    {
        CreateWeb();
        _world.Advance(10);
        _world.UpdateService(Web, static s => s.WithAnnotations(new Annotations { Name = "web" }));
        _world.Advance(10);
        Assert.Equal(3, _world.Running(Web).Count);
    }

    [Fact]
    public void Job_MustCompleteFirst_StartsTheServiceAfterItsLastTask()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.ReplicatedBatchJob("database", completions: 2, concurrent: 1));
        CreateWeb();
        _world.Advance(10);
        for (int done = 0; done < 2; done++)
        {
            Assert.Empty(_world.Running(Web));
            _world.Report(Assert.Single(_world.Tasks(Database), static t => t.IsActive()).Id, TaskState.Complete);
            _world.RunAgents();
        }

        Assert.Equal(3, _world.Running(Web).Count);
    }

    // Here the database service runs to completion, like a migration.
    [Theory]
    [InlineData("database:completed", RestartPolicy.Types.RestartCondition.None, false)]
    [InlineData("database:completed", RestartPolicy.Types.RestartCondition.Any, false)]
    [InlineData("database", RestartPolicy.Types.RestartCondition.None, true)]
    public void Service_MustComplete_StartsTheOtherAfterIt(string order, RestartPolicy.Types.RestartCondition condition, bool startsBefore)
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.Replicated("database", 2, s => s.Task.Restart = new RestartPolicy { Condition = condition }));
        CreateWeb(_world, order);
        _world.Advance(10);
        Assert.Equal(startsBefore ? 3 : 0, _world.Running(Web).Count);

        Complete();
        Assert.Equal(startsBefore ? 3 : 0, _world.Running(Web).Count);
        Complete();
        Assert.Equal(3, _world.Running(Web).Count);
    }

    [Fact]
    public void GlobalJob_LastNodeIsDrained_StartsTheService()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.GlobalBatchJob("database"));
        CreateWeb();
        _world.Advance(10);
        ClusterTask[] tasks = [.. _world.Tasks(Database).Where(static t => t.IsActive())];
        _world.Report(tasks[0].Id, TaskState.Complete);
        _world.RunAgents();
        Assert.Empty(_world.Running(Web));

        _world.SetAvailability(tasks[1].NodeId, NodeSpec.Types.Availability.Drain);
        _world.Advance(30);
        Assert.Equal(3, _world.Running(Web).Count);
    }

    [Fact]
    public void GlobalService_MustComplete_MustEndOnEachNode()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.Global("database", static s => s.Task.Restart = new RestartPolicy()));
        CreateWeb(_world, "database:completed");
        _world.Advance(10);
        Complete();
        Assert.Empty(_world.Running(Web));

        // The other node no longer needs a task.
        _world.SetAvailability(Assert.Single(_world.Running(Database)).NodeId, NodeSpec.Types.Availability.Drain);
        _world.Advance(30);
        Assert.Equal(3, _world.Running(Web).Count);
    }

    [Fact]
    public void Service_HasCompletedBeforeTheOtherExists_StartsIt()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.Replicated("database", 1, static s => s.Task.Restart = new RestartPolicy()));
        _world.RunAgents();
        Complete();
        CreateWeb();
        _world.Advance(10);

        Assert.Equal(3, _world.Running(Web).Count);
    }

    [Fact]
    public void Update_NewMigration_StartsAfterItAndKeepsTheOldTasks()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.Replicated("database", 1, static s => s.Task.Restart = new RestartPolicy()));
        _world.RunAgents();
        Complete();
        CreateWeb(_world, "database:completed");
        _world.Advance(10);
        Assert.Equal(3, _world.Running(Web).Count);

        _world.UpdateService(Database, static s => s.WithImage("database:2"));
        _world.UpdateService(Web, static s => s.WithImage("web:2"));
        _world.Advance(60);
        Assert.Equal(3, _world.Running(Web).Count(static t => t.Spec.Container.Image != "web:2"));

        Complete();
        _world.Advance(60);
        Assert.Equal(3, _world.Running(Web).Count(static t => t.Spec.Container.Image == "web:2"));
    }

    [Fact]
    public void Update_OnlyNewPullOptions_DoesNotRepeatAMigration()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.Replicated("database", 1, static s => s.Task.Restart = new RestartPolicy()));
        _world.RunAgents();
        Complete();

        _world.UpdateService(Database, static s =>
            s.WithTask(
                s.Task.WithContainer(s.Task.Container.WithPullOptions(new ContainerSpec.Types.PullOptions { RegistryAuth = "token" }))
            )
        );
        _world.Advance(60);

        Assert.Single(_world.Tasks(Database));
    }

    [Theory]
    [InlineData(0UL, 0)] // The job was not complete.
    [InlineData(1UL, 3)]
    public void Job_FromABackup_CountsAsCompleteIfItWasComplete(ulong nextRun, int running)
    {
        _world.Do(tx =>
            tx.Create(
                new Service
                {
                    Id = Database,
                    Spec = TestSpecs.ReplicatedBatchJob("database", completions: 1, concurrent: 1),
                    SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                    JobStatus = BatchJobRuns.CreateWaiting(nextRun),
                }
            )
        );
        CreateWeb();
        _world.Advance(20);

        Assert.Equal(running, _world.Running(Web).Count);
        Assert.Empty(_world.Tasks(Database));
    }

    [Fact]
    public Task Leader_IsKilledWhileTasksWait_NextLeaderStartsThem() =>
        new LeaderKills
        {
            Before = static world =>
            {
                world.AddNodes(2);
                CreateWeb(world);
                world.Advance(10);
            },
            Command = static world => world.CreateService(TestSpecs.Replicated("database", 1)),
        }.RunAsync(
            static (world, where) =>
            {
                Assert.True(world.Running(Web).Count == 3, $"{where}: {world.Running(Web).Count} of 3 tasks run");
                Assert.True(world.Tasks(Web).Count == 3, $"{where}: a task was replaced");
            }
        );

    private static void CreateWeb(World world, string order = "database") =>
        world.CreateService(TestSpecs.Replicated("web", 3, s => s.Annotations.Labels[TaskSettings.StartAfterLabel] = order));

    private void Complete()
    {
        _world.Report(_world.Running(Database)[0].Id, TaskState.Complete);
        _world.RunAgents();
    }

    private void CreateWeb() => CreateWeb(_world);

    private void StartBoth()
    {
        _isHealthy = true;
        _world.CreateService(TestSpecs.Replicated("database", 1));
        _world.RunAgents();
        CreateWeb();
        _world.RunAgents();
        Assert.Equal(3, _world.Running(Web).Count);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

public sealed class ExecutorFaultTests
{
    [Theory]
    [InlineData("Describe")]
    [InlineData("null Describe")]
    [InlineData("Configure")]
    [InlineData("Reconcile")]
    [InlineData("CanRun")]
    [InlineData("Create")]
    [InlineData("null Create")]
    [InlineData("Prepare")]
    [InlineData("Start")]
    [InlineData("null Start")]
    [InlineData("Wait")]
    [InlineData("Shutdown")]
    [InlineData("Remove")]
    [InlineData("Dispose")]
    [InlineData("subscribe")]
    [InlineData("unsubscribe")]
    [InlineData("cancel")]
    public void Executor_WithABug_IsNamedAndLeavesOtherExecutorsAlone(string bug)
    {
        var executor = new BuggyExecutor { Bug = bug };
        var world = new ExtendedCluster(new() { CreateExecutors = (_, _) => [executor], PrefersCreatedExecutors = true });

        world.Create("odd", 1, static spec => spec.Task.Generic.Kind = "buggy");
        world.Create("other");
        world.RunFor(10);
        world.Remove("odd");

        world.UntilDegraded("executor buggy");
        Assert.Equal(TaskState.Running, Assert.Single(world.Tasks("other")).Status.State);
        executor.Bug = "";
        world.UntilHealthy();
    }

    [Fact]
    public void Executor_Recovers_TheRestartedTaskClearsTheProblem()
    {
        var executor = new BuggyExecutor { Bug = "Start" };
        var world = new ExtendedCluster(new() { CreateExecutors = (_, _) => [executor] });
        world.Create("odd", 1, static spec => spec.Task.Generic.Kind = "buggy");
        world.UntilDegraded("bug in Start");

        executor.Bug = "";
        world.Until(() => world.Running("odd").Length == 1);

        Assert.Equal("", world.Node.Status.Executors["buggy"]);
    }

    /// <summary>Throws synchronously or returns null. Doubles as the controller of all its tasks.</summary>
    private sealed class BuggyExecutor : IExecutor, ITaskController, ITaskStatusNotifier
    {
        public event EventHandler? StatusChanged
        {
            add => Return("subscribe", value);
            remove => Return("unsubscribe", value);
        }

        public string Bug { get; set; } = "";

        public string RuntimeName => "buggy";

        public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken) =>
            Task.FromResult(Return("Describe", new NodeDescription()));

        public Task ConfigureAsync(Node node, CancellationToken cancellationToken) => Return("Configure", Task.CompletedTask);

        public bool CanRun(ClusterTask task) => Return("CanRun", RuntimePlugins.NameOf(task) == RuntimeName);

        public ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies) => Return("Create", this);

        public Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken) =>
            Return("Reconcile", Task.CompletedTask);

        public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken) => Task.CompletedTask;

        public Task PrepareAsync(CancellationToken cancellationToken) => Return("Prepare", Task.CompletedTask);

        public Task StartAsync(CancellationToken cancellationToken) => Return("Start", Task.CompletedTask);

        public Task ShutdownAsync(CancellationToken cancellationToken) => Return("Shutdown", Task.CompletedTask);

        public Task TerminateAsync(CancellationToken cancellationToken) => Return("Terminate", Task.CompletedTask);

        public Task RemoveAsync(CancellationToken cancellationToken) => Return("Remove", Task.CompletedTask);

        public Task WaitAsync(CancellationToken cancellationToken)
        {
            cancellationToken.Register(() => Return("cancel", 0));
            return Return("Wait", new TaskCompletionSource().Task.WaitAsync(cancellationToken));
        }

        public ValueTask DisposeAsync() => new(Return("Dispose", Task.CompletedTask));

        private T Return<T>(string call, T value)
        {
            if (Bug == call)
            {
                throw new InvalidOperationException($"bug in {call}");
            }

            return Bug == $"null {call}" ? default! : value;
        }
    }
}

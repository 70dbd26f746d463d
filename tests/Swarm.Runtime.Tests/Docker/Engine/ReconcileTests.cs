// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Runtime.Versioning;
using System.Text.Json;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class ReconcileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-").FullName;
    private readonly ConcurrentDictionary<string, int?> _containers = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Reconcile_UnknownContainers_GetTheirGracePeriod()
    {
        _containers["own"] = 33;
        _containers["none"] = null;
        await using var fake = new FakeEngine(AnswerAsync);
        DockerExecutorOptions options = fake.Options();
        options.StopGracePeriod = TimeSpan.FromSeconds(3);
        await using var executor = new DockerExecutor(options);

        await executor.ReconcileAsync([], Cancel);

        Assert.Equal("t=33", Assert.Single(fake.Calls, static call => call.Path == "/containers/own/stop").Query);
        Assert.Equal("t=3", Assert.Single(fake.Calls, static call => call.Path == "/containers/none/stop").Query);
        Assert.Empty(_containers);
    }

    [Fact]
    public async Task Reconcile_UnknownContainerCannotBeRead_IsStoppedAndRemoved()
    {
        _containers["old"] = null;
        await using var fake = new FakeEngine(call =>
            call.Path == "/containers/old/json" ? call.RejectAsync(500, "the layer is damaged") : AnswerAsync(call)
        );
        await using var executor = new DockerExecutor(fake.Options());

        await executor.ReconcileAsync([], Cancel);

        Assert.Contains(fake.Calls, static call => call.Path == "/containers/old/stop");
        Assert.Empty(_containers);
    }

    [Fact]
    public async Task Reconcile_EngineUnreachable_IsRepeatedLater()
    {
        _containers["old"] = null;
        _containers["known"] = null;
        await using var fake = new FakeEngine(AnswerAsync);
        await fake.CloseAsync();
        await using var executor = new DockerExecutor(fake.Options());

        await executor.ReconcileAsync(["known"], Cancel);
        await executor.ConfigureAsync(new Node { Id = "node" }, Cancel);
        Assert.Equal(2, _containers.Count);
        fake.Open();
        await Gone("old").WaitAsync(TestLimits.Hang, Cancel);

        Assert.Equal(["known"], _containers.Keys);
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    [Needs(TestMachine.Linux)]
    public async Task Reconcile_FilesOfOldTasks_AreDeletedOthersStay()
    {
        string own = Path.Combine(_directory, "node"),
            other = Path.Combine(_directory, "node2");
        foreach (
            string path in new[]
            {
                Path.Combine(own, "old"),
                Path.Combine(own, "known"),
                Path.Combine(other, "old"),
                Path.Combine(own, "not.ours"),
            }
        )
        {
            Directory.CreateDirectory(path);
            await File.WriteAllTextAsync(Path.Combine(path, "0"), "secret", Cancel);
        }

        await using var fake = new FakeEngine(AnswerAsync);
        DockerExecutorOptions options = fake.Options();
        options.SecretsDirectory = _directory;
        await using var executor = new DockerExecutor(options);
        await executor.ReconcileAsync(["known"], Cancel);

        Assert.Equal([Path.Combine(own, "known"), Path.Combine(own, "not.ours")], Directory.GetDirectories(own).Order());
        Assert.True(File.Exists(Path.Combine(other, "old", "0")));
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    [Needs(TestMachine.Linux)]
    public async Task Reconcile_FilesOfATaskThatIsBeingRun_Stay()
    {
        string file = Path.Combine(_directory, "node", "task1", "0");
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllTextAsync(file, "secret", Cancel);
        await using var fake = new FakeEngine(AnswerAsync);
        DockerExecutorOptions options = fake.Options();
        options.SecretsDirectory = _directory;
        await using var executor = new DockerExecutor(options);
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        await executor.ReconcileAsync([], Cancel);

        Assert.True(File.Exists(file));
    }

    [Fact]
    public async Task Reconcile_ControllerWasClosed_RemovesItsContainer()
    {
        _containers["task1"] = null;
        await using var fake = new FakeEngine(AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        await executor.ReconcileAsync([], Cancel);
        Assert.Single(_containers);

        await controller.DisposeAsync();
        await executor.ReconcileAsync([], Cancel);

        Assert.Empty(_containers);
    }

    [Fact]
    public async Task Reconcile_NodeGotAnotherId_RemovesTheContainersOfBothIds()
    {
        _containers["old"] = null;
        await using var fake = new FakeEngine(AnswerAsync);
        DockerExecutorOptions options = fake.Options();
        options.NodeId = null;
        await using var executor = new DockerExecutor(options);
        await executor.ConfigureAsync(new Node { Id = "another" }, Cancel);
        await executor.ConfigureAsync(new Node { Id = "node" }, Cancel);

        await executor.ReconcileAsync([], Cancel);

        Assert.Empty(_containers);
    }

    [Fact]
    public async Task Reconcile_EngineListsAContainerWithoutLabels_RemovesOnlyItsOwn()
    {
        _containers["old"] = null;
        await using var fake = new FakeEngine(call =>
            call.Path == "/containers/json" ? ListAfterUnlabeledAsync(call, OneContainer.Labels("old")) : AnswerAsync(call)
        );
        await using var executor = new DockerExecutor(fake.Options());

        await executor.ReconcileAsync([], Cancel);

        Assert.Equal("/containers/old", Assert.Single(fake.Calls, static call => call.Method == "DELETE").Path);
    }

    [Fact]
    public async Task Sweep_EngineListsAContainerWithoutLabels_StillRemovesAnExpiredOne()
    {
        var labels = new Dictionary<string, string> { [ContainerLabels.Owner] = "gone", [ContainerLabels.Lease] = "10" };
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync("""{"Name":"machine","Architecture":"x86_64","SystemTime":"2030-01-02T00:00:00Z"}"""),
                "/containers/json" => ListAfterUnlabeledAsync(call, labels),
                "/containers/old/json" => call.JsonAsync("""{"Id":"old","State":{"Running":false,"FinishedAt":"2030-01-01T00:00:00Z"}}"""),
                "/containers/old" or "/events" => AnswerAsync(call),
                _ => call.RejectAsync(404, "page not found"),
            }
        );
        await using var executor = new DockerExecutor(fake.Options());

        await executor.DescribeAsync(Cancel);
        await Gone("old").WaitAsync(TestLimits.Hang, Cancel);

        Assert.Equal("/containers/old", Assert.Single(fake.Calls, static call => call.Method == "DELETE").Path);
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private static Task ListAfterUnlabeledAsync(FakeCall call, object labels) =>
        call.JsonAsync($$"""[{"Id":"unlabeled","Labels":null},{"Id":"old","Labels":{{JsonSerializer.Serialize(labels)}} }]""");

    // Completes when the container is removed.
    private Task Gone(string id)
    {
        lock (_removed)
        {
            return _removed.TryGetValue(id, out TaskCompletionSource? done) ? done.Task : (_removed[id] = New()).Task;
        }
    }

    private readonly Dictionary<string, TaskCompletionSource> _removed = [];

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task AnswerAsync(FakeCall call)
    {
        string[] path = call.Path.Split('/');
        switch (call.Method, path[^1])
        {
            case ("GET", "events"):
                await call.BeginAsync();
                await call.HangAsync();
                break;
            case ("GET", "json") when path.Length == 3:
                await call.JsonAsync(
                    JsonSerializer.Serialize(_containers.Keys.Select(static id => new { Id = id, Labels = OneContainer.Labels(id) }))
                );
                break;
            case ("GET", "json"):
                await call.JsonAsync(
                    OneContainer.Inspection(OneContainer.Running, stopTimeout: _containers[path[2]], id: path[2], taskId: path[2])
                );
                break;
            case ("DELETE", var id):
                _containers.TryRemove(id, out _);
                await call.NoContentAsync();
                lock (_removed)
                {
                    (_removed.TryGetValue(id, out TaskCompletionSource? done) ? done : _removed[id] = New()).TrySetResult();
                }

                break;
            default:
                await call.NoContentAsync();
                break;
        }
    }
}

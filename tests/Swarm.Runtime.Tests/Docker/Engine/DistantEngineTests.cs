// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Tests.Engine;

/// <summary>An engine that has a Unix socket here, but runs elsewhere.</summary>
[Needs(TestMachine.Linux)]
[SupportedOSPlatform("linux")]
public sealed class DistantEngineTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    // Docker rejects a missing mount source. Podman creates it.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Prepare_EngineDoesNotSeeTheConfiguredSecretsDirectory_NeitherMountsNorCopies(bool rejectsTheMount)
    {
        string secrets = _directory.At("secrets");
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync("{}"),
                "/containers/create" when rejectsTheMount => call.RejectAsync(
                    400,
                    $"bind source path does not exist: {secrets}/node/task1"
                ),
                "/containers/create" => call.JsonAsync("""{"Id":"c1"}""", 201),
                "/containers/swarm-files-check-node/json" => call.JsonAsync("""{"Id":"c1","State":{"Status":"created"}}"""),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync("""{"Os":"linux"}"""),
                _ => call.RejectAsync(404, "not found"),
            }
        );
        DockerExecutorOptions options = fake.Options();
        options.SecretsDirectory = secrets;
        await using var executor = new DockerExecutor(options);
        ClusterTask task = OneContainer.Task(static spec => new ContainerBuilder(spec).Secret("key"));
        await using ITaskController controller = executor.CreateController(task, new OneSecret());

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync(Cancel));

        Assert.Contains(nameof(options.SecretsDirectory), error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(
            task.Id,
            Assert.Single(fake.Calls, static c => c.Path == "/containers/create").Query,
            StringComparison.Ordinal
        );
        Assert.Equal(("DELETE", "/containers/swarm-files-check-node"), (fake.Calls.Last().Method, fake.Calls.Last().Path));
        Assert.Empty(Directory.GetFiles(secrets, "*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Wait_ContainerOutlivedThisMachinesReboot_ReportsItsExit()
    {
        var seenRunning = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var fake = new FakeEngine(async call =>
        {
            if (call.Path == "/events")
            {
                // Opening the stream triggers the second inspection. Closing it would look like an engine restart.
                await seenRunning.Task.WaitAsync(call.Stop);
                await call.BeginAsync();
                await call.HangAsync();
            }

            bool isFirst = call.Path.EndsWith("/json", StringComparison.Ordinal) && seenRunning.TrySetResult();
            string inspection = OneContainer.Inspection(isFirst ? OneContainer.Running : OneContainer.Ended());
            await call.JsonAsync(
                inspection.Replace("\"Labels\":{", "\"Labels\":{\"swarm.owner.boot\":\"before\",", StringComparison.Ordinal)
            );
        });
        DockerExecutorOptions options = fake.Options();
        options.BootId = "after";
        await using var executor = new DockerExecutor(options);
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        Assert.Null(await Record.ExceptionAsync(() => controller.WaitAsync(Cancel)));
    }

    [Theory]
    [InlineData("local", true)]
    [InlineData("distant", false)]
    public void DiskSpace_IsReadOnlyFromTheEnginesOwnDirectory(string engineId, bool isKnown)
    {
        File.WriteAllText(_directory.At("engine-id"), "local");
        using var access = new EngineAccess(
            new DockerExecutorOptions { Endpoint = new Uri("unix:///forwarded.sock") },
            TimeProvider.System
        );

        var space = EngineDisk.GetSpace(access, new SystemInfoResponse { ID = engineId, DockerRootDir = _directory.Root });

        Assert.Equal(isKnown, space.HasValue);
    }
}

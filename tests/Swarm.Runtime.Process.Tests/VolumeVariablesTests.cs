// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Process.Tests;

/// <summary>Tests how processes find their cluster volumes.</summary>
[Level(TestLevel.Long)]
public sealed class VolumeVariablesTests : IAsyncDisposable
{
    private readonly ExecutorFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Start_TaskWithVolumes_GetsTheirPaths()
    {
        ITaskController controller = Create(("v1", "my-data"), ("v2", "group:notes"));
        await controller.PrepareAsync(TestContext.Current.CancellationToken);
        await controller.StartAsync(TestContext.Current.CancellationToken);
        await ExecutorFixture.WaitAsync(controller);

        Assert.Equal(["/volumes/v1 /volumes/v2"], await ExecutorFixture.LogsAsync(controller));
    }

    [Fact]
    public async Task Start_VolumeNotAvailableYet_CanBeRepeated()
    {
        ITaskController controller = Create(("none", "my-data"));
        await controller.PrepareAsync(TestContext.Current.CancellationToken);

        Assert.Equal(
            TaskControllerErrorKind.Temporary,
            await ExecutorFixture.KindAsync(controller.StartAsync(TestContext.Current.CancellationToken))
        );
    }

    private ITaskController Create(params (string Id, string Source)[] volumes)
    {
        ClusterTask task = _fixture
            .Task(ExecutorFixture.Shell("echo $SWARM_VOLUME_MY_DATA $SWARM_VOLUME_NOTES"))
            .WithSelectedVolumes([.. volumes.Select(static v => new VolumeAttachment { Id = v.Id, Source = v.Source })]);
        return _fixture.Executor.CreateController(task, new Volumes());
    }

    private sealed class Volumes : ITaskDependencies
    {
        public Secret? GetSecret(string id) => null;

        public Config? GetConfig(string id) => null;

        public string? GetVolumePath(string id) => id == "none" ? null : "/volumes/" + id;
    }
}

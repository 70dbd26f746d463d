// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Snapshots.SnapshotEngine;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Copies real volumes through the helper container.</summary>
public sealed class VolumeFilesTests
{
    private static readonly Dictionary<string, string> Labels = new() { ["team"] = "data" };

    [Theory]
    [InlineData("current")]
    [InlineData("installed")]
    [InlineData("podman")]
    public async Task Volume_IsCapturedRemovedAndRestored_WithItsRoot(string kind)
    {
        await using EngineUnderTest on = await StartAsync(kind);
        INodeData data = on.Executor.Data;
        int changes = 0;
        data.WatchVolumes(() => changes++);
        ITaskController writer = await RunWriterAsync(on, "writer");
        await writer.ShellAsync("echo 1 >/rows/file; chown 70:71 /rows; chmod 2750 /rows");
        IFileSet rows = data.GetVolume("rows", (await data.GetVolume("rows", "").DescribeAsync(Cancel)).Identity);

        Assert.Contains(
            "task writer can write",
            (await Assert.ThrowsAsync<SwarmException>(() => rows.CaptureAsync())).Message,
            StringComparison.Ordinal
        );
        Assert.Empty((await rows.DescribeAsync(Cancel)).Blocker);
        Assert.InRange(await rows.MeasureFilesAsync(Cancel), 1, 100_000);
        await writer.TerminateAsync(Cancel);
        await on.Others.Images.DeleteImageAsync("localhost/swarm-helper", new(), Cancel);
        await on.Others.Volumes.RemoveAsync(
            (await on.Others.Volumes.ListAsync(Cancel))
                .Volumes!.Single(static v => v.Name.StartsWith("swarm-guest", StringComparison.Ordinal))
                .Name,
            null,
            Cancel
        );
        var captured = await rows.CaptureAsync();
        Assert.Equal(CaptureKind.Unchanged, (await rows.CaptureAsync(captured.Index)).Kind);

        await on.Executor.Images.RemoveVolumeAsync("rows", "", Cancel);
        Assert.Empty(await on.ContainersAsync());
        string identity = await data.CreateVolumeAsync("rows", "move1", Labels, Cancel);
        Assert.Equal((EngineVolumes.IdentityFromLabel("move1"), 2), (identity, changes));
        Assert.Equal(identity, await data.CreateVolumeAsync("rows", "move1", Labels, Cancel));
        Assert.Equal(
            SwarmErrorCode.AlreadyExists,
            (await Assert.ThrowsAsync<SwarmException>(() => data.CreateVolumeAsync("rows", "move2", Labels, Cancel))).Code
        );
        Assert.Equal(SwarmErrorCode.NotFound, (await Assert.ThrowsAsync<SwarmException>(() => rows.RestoreAsync(captured.Archive))).Code);
        await data.GetVolume("rows", identity).RestoreAsync(captured.Archive);

        Assert.Equal(Labels, (await data.GetVolume("rows", identity).DescribeAsync(Cancel)).Labels.ToDictionary());
        Assert.Equal("1\n70:71 2750\n", await (await RunWriterAsync(on, "reader")).ShellAsync("cat /rows/file; stat -c '%u:%g %a' /rows"));
        await writer.RemoveAsync(Cancel);
    }

    [Fact]
    public async Task Volumes_ThatAreNotOnlyOurs_AreRefused_AndAWorkspaceIsNeverRemoved()
    {
        await using EngineUnderTest on = await StartAsync();
        INodeData data = on.Executor.Data;
        await on.Others.Volumes.CreateAsync(
            new()
            {
                Name = "memory",
                DriverOpts = new Dictionary<string, string> { ["type"] = "tmpfs", ["device"] = "tmpfs" },
            },
            Cancel
        );
        await on.Others.Containers.CreateContainerAsync(
            new()
            {
                Image = PrivateEngine.Image,
                Cmd = ["true"],
                HostConfig = new HostConfig { Binds = ["shared:/shared"] },
            },
            Cancel
        );
        foreach ((string name, string reason) in new[] { ("memory", "driver options"), ("shared", "not one of this node's tasks") })
        {
            IFileSet volume = data.GetVolume(name, "");
            Assert.Contains(reason, (await volume.DescribeAsync(Cancel)).Blocker, StringComparison.Ordinal);
            Assert.Contains(
                reason,
                (await Assert.ThrowsAsync<SwarmException>(() => volume.CaptureAsync())).Message,
                StringComparison.Ordinal
            );
        }

        Assert.Equal(
            SwarmErrorCode.NotFound,
            (await Assert.ThrowsAsync<SwarmException>(() => data.GetVolume("none", "").MeasureFilesAsync(Cancel))).Code
        );
        ITaskController workspace = await on.StartWorkspaceAsync(WorkspaceTask("first"));
        IFileSet named = data.GetVolume("named", "");
        await Assert.ThrowsAsync<SwarmException>(() => named.CaptureAsync());
        await workspace.ShutdownAsync(Cancel);
        Assert.Equal(CaptureKind.Full, (await named.CaptureAsync()).Kind);
        await ((IFileSet)workspace).CaptureAsync();
        await Assert.ThrowsAsync<SwarmException>(() => on.Executor.Images.RemoveVolumeAsync("named", "", Cancel));
        Assert.Equal(["created", "exited"], (await on.StatesAsync()).Order());
    }

    [Fact]
    public async Task Capture_WriterStartsMeanwhile_Fails()
    {
        await using EngineUnderTest on = await StartAsync();
        string identity = await on.Executor.Data.CreateVolumeAsync("rows", "creator", Labels, Cancel);
        using var archive = new HeldArchive();
        Task capture = on.Executor.Data.GetVolume("rows", identity).CaptureAsync(null, archive, Stream.Null, Cancel);
        await await Task.WhenAny(archive.Reached.Task, capture);

        await RunWriterAsync(on, "writer");
        archive.Released.SetResult();

        Assert.Contains(
            "task writer can write",
            (await Assert.ThrowsAsync<SwarmException>(() => capture)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Node_ReportsANewOrRemovedVolume_BeforeItsNextDescriptionIsDue()
    {
        await using EngineUnderTest on = await StartAsync();
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, Executors = _ => [on.Executor] }
        );
        await WaitAsync(false);
        long started = Stopwatch.GetTimestamp();

        await on.Executor.Data.CreateVolumeAsync("rows", "creator", Labels, Cancel);
        await WaitAsync(true);
        await on.Executor.Images.RemoveVolumeAsync("rows", "", Cancel);
        await WaitAsync(false);

        Assert.InRange(Stopwatch.GetElapsedTime(started).TotalSeconds, 0, 19);

        Task WaitAsync(bool isListed) =>
            Eventually.TrueAsync("the node's list is current", async () =>
                EngineVolumes.Has((await cluster.Client.Nodes.ListAsync())[0], "rows") == isListed
            );
    }

    [Fact]
    public async Task Helper_NodeCrashes_RemovesItself()
    {
        await using EngineUnderTest on = await StartAsync();
        await on.Executor.Data.CreateVolumeAsync("rows", "creator", Labels, Cancel);
        using var archive = new HeldArchive();
        Task capture = on.Executor.Data.GetVolume("rows", "").CaptureAsync(null, archive, Stream.Null, Cancel);
        await await Task.WhenAny(archive.Reached.Task, capture);

        await on.RestartExecutorAsync();

        await on.Others.Containers.WaitContainerAsync(Assert.Single(await on.ContainersAsync()), Cancel);
        await Eventually.TrueAsync("the helper is gone", async () => await on.ContainersAsync() is []);
        archive.Released.SetResult();
        await capture.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Equal(CaptureKind.Full, (await on.Executor.Data.GetVolume("rows", "").CaptureAsync()).Kind);
    }

    private static Task<ITaskController> RunWriterAsync(EngineUnderTest on, string id) => on.RunAsync(EngineUnderTest.TaskOf(id, static c =>
            {
                c.Command.Add(["sleep", "999"]);
                c.Mounts.Add(VolumeMount("rows"));
            }));
}

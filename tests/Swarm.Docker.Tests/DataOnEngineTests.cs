// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Tests how a node manages a real engine's volumes and disk, and how it handles a reboot.</summary>
public sealed class DataOnEngineTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    // moby#37517, moby#33080
    [Fact]
    public async Task AnonymousVolume_IsReported_AndStaysOnlyIfItCanHaveData()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync();

        Assert.Equal((" [swarm.volumes=/data,/empty]", 0), await RunAsync("nothing", "true"));
        Assert.Equal(("", 0), await RunAsync("cache", "echo 1 >/data/rows", isCache: true));
        foreach (int crash in new[] { 1, 2, 3, 4 })
        {
            Assert.Equal(Math.Min(crash, 3), (await RunAsync($"crash{crash}", "echo 1 >/data/rows", crashes: true)).Left);
        }

        Assert.Equal((" [swarm.volumes=/data,/empty]", 4), await RunAsync("rows", "echo 1 >/data/rows"));
        var discarded = Assert.Single(on.Log.Collector.GetSnapshot(), static line => line.Id.Id == 628);
        Assert.Equal("crash4", discarded.GetStructuredStateValue("TaskId"));
        Assert.Equal("/data", discarded.GetStructuredStateValue("Path"));

        async Task<(string? Status, int Left)> RunAsync(string id, string script, bool isCache = false, bool crashes = false)
        {
            ClusterTask task = EngineUnderTest.TaskOf(id, spec =>
                new ContainerBuilder(spec).Command("sh", "-c", script).Mount("type=volume,target=/data").Mount("type=volume,target=/empty")
            );
            if (isCache)
            {
                task.ServiceAnnotations.Labels[LocalVolumes.StayLabel.Name] = "false";
            }

            ITaskController controller = await on.RunAsync(task);
            await (crashes ? controller.WaitAsync(Cancel) : on.Others.Containers.WaitContainerAsync($"web.1.{id}", Cancel));
            string? status = await ReadVolumesAsync(controller);
            await controller.RemoveAsync(Cancel);
            return (status, (await on.Others.Volumes.ListAsync(Cancel)).Volumes!.Count);
        }
    }

    [Fact]
    public async Task NamedVolume_IsDeletedAndCreatedAgain_NoTaskStartsWithIt()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync();
        ClusterTask first = Database("first");
        ITaskController controller = await on.RunAsync(first);
        first.Status = new() { Message = "started" + await ReadVolumesAsync(controller) };
        Api.Ext.DataLocation[] expected = [new() { Volume = "rows", Identity = EngineVolumes.GetIdentity(first, "rows") }];
        await controller.RemoveAsync(Cancel);
        Assert.StartsWith("l", expected[0].Identity, StringComparison.Ordinal);
        Assert.Equal(
            expected[0].Identity,
            EngineVolumes.GetIdentity(new Node { Description = await on.Executor.DescribeAsync(Cancel) }, "rows")
        );
        await (await on.RunAsync(DataLocationRecords.WithExpectedVolumes(Database("second"), expected))).RemoveAsync(Cancel);

        await on.Others.Volumes.RemoveAsync("rows", force: false, Cancel);
        await on.Others.Volumes.CreateAsync(new VolumesCreateParameters { Name = "rows" }, Cancel);

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            on.RunAsync(DataLocationRecords.WithExpectedVolumes(Database("third"), expected))
        );
        MessageAssert.Mentions(error.Message, "deleted", "different volume");
        Assert.Empty(await on.ContainersAsync());

        static ClusterTask Database(string id) =>
            EngineUnderTest.TaskOf(id, static spec => new ContainerBuilder(spec).Volume("rows", "/data"));
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData("another boot", StatusReason.TaskExitedWithMachine)]
    public async Task Container_EndsWithZeroWhileTheNodeIsOff_CompletesOnlyInTheSameBoot(string? boot, StatusReason? reason)
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync();
        ClusterTask task = EngineUnderTest.TaskOf("task1", static spec => new ContainerBuilder(spec).Command("true"));
        await (await on.RunAsync(task)).WaitAsync(Cancel);

        on.BootId = boot;
        await on.RestartExecutorAsync();

        Exception? error = await Record.ExceptionAsync(() => on.Controller(task).WaitAsync(Cancel));
        Assert.Equal(reason, ((TaskControllerException?)error)?.Reason);
    }

    [Fact]
    public async Task Disk_IsFull_TheDescriptionSaysSo_UntilThereIsSpace()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync(new PrivateEngineOptions { DataSize = "64m" });
        Assert.Equal("", await GetProblemAsync());
        await on.Engine.FillDiskAsync(Cancel);

        await Assert.ThrowsAsync<TaskControllerException>(() => on.RunAsync(EngineUnderTest.TaskOf("task1")));

        Assert.StartsWith("the Docker Engine's disk is full", await GetProblemAsync(), StringComparison.Ordinal);
        Assert.Contains(NodeProblems.EngineFullLabel, (await on.Executor.DescribeAsync(Cancel)).Engine.Labels.Keys);
        await on.Engine.FreeDiskAsync(Cancel);
        Assert.Equal("", await GetProblemAsync());

        async Task<string> GetProblemAsync() => (await on.Executor.DescribeAsync(Cancel)).GetProblem();
    }

    private static async Task<string?> ReadVolumesAsync(ITaskController controller)
    {
        await ((IContainerStatusSource)controller).GetContainerStatusAsync(Cancel);
        return ((IContainerStatusSource)controller).Volumes;
    }
}

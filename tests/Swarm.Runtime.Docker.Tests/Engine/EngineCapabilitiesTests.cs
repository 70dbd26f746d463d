// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class EngineCapabilitiesTests
{
    private const string Btrfs = """{"Driver":"btrfs","MemoryLimit":true,"SwapLimit":true,"Runtimes":{"runsc":{}}}""";
    private const string Xfs = """{"Driver":"overlay2","DriverStatus":[["Backing Filesystem","xfs"]]}""";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    // moby#46823: XFS alone does not mean that quotas work.
    [Theory]
    [InlineData(Btrfs, false, true)]
    [InlineData(Xfs, true, true)]
    [InlineData(Xfs, false, false)]
    [InlineData("""{"Driver":"btrfs","DriverStatus":[["driver-type","io.containerd.snapshotter.v1"]]}""", true, false)]
    public async Task DiskLimit_IsAdvertisedOnlyIfEnforced(string info, bool hasVolumeQuotas, bool expected)
    {
        await using FakeEngine fake = CreateEngine(info, hasVolumeQuotas);
        await using var executor = new DockerExecutor(fake.Options());

        Api.NodeDescription node = await executor.DescribeAsync(Cancel);

        Assert.Equal(expected, node.Engine.Labels.ContainsKey(NodeCapabilities.Label(NodeCapabilities.DiskLimit)));
    }

    [Fact]
    public async Task Prepare_NotAllowedOrNotEnforceable_CreatesNothing()
    {
        await using FakeEngine fake = CreateEngine(Btrfs);

        await AssertRejectedAsync("AllowPrivileged", static c => c.Privileged());
        await AssertRejectedAsync("AllowedRuntimes", static c => c.Runtime("runsc"));
        await AssertRejectedAsync("AllowedDevices", static c => c.Device("/dev/kvm"));
        await AssertRejectedAsync("pid limits", static c => c.Configure(static spec => spec.PidsLimit = 9));

        // moby#41328: image volumes bypass the limit.
        await AssertRejectedAsync("volume /data", static c => c.DiskLimit("1g"));
        Assert.DoesNotContain(fake.Calls, static call => call.Path == "/containers/create");

        async Task AssertRejectedAsync(string reason, Action<ContainerBuilder> configure)
        {
            TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => PrepareAsync(fake, configure));
            Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Prepare_Standalone_GetsNoSwapAndADefaultDiskLimit()
    {
        await using FakeEngine fake = CreateEngine(Btrfs);

        await PrepareAsync(fake, static _ => { });

        string body = Assert.Single(fake.Calls, static call => call.Path == "/containers/create").Body;
        Assert.Contains("\"MemorySwap\":8000000", body, StringComparison.Ordinal);
        Assert.Contains("\"size\":\"10737418241\"", body, StringComparison.Ordinal);
    }

    private static async Task PrepareAsync(FakeEngine fake, Action<ContainerBuilder> configure)
    {
        ClusterTask task = OneContainer.Task(spec => configure(new ContainerBuilder(spec)));
        task.ServiceId = "";
        task.Spec.Resources = new() { Limits = new() { MemoryBytes = 8_000_000 } };
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, task);
        await controller.PrepareAsync(Cancel);
    }

    private static FakeEngine CreateEngine(string info, bool hasVolumeQuotas = false) =>
        new(call =>
            call.Path switch
            {
                "/info" => call.JsonAsync(info),
                "/containers/create" => call.JsonAsync("""{"Id":"c1"}""", 201),
                "/volumes/create" when hasVolumeQuotas => call.JsonAsync("{}", 201),
                "/volumes/create" => call.RejectAsync(400, "quota size requested but no quota support"),
                "/volumes/swarm-quota-check" => call.NoContentAsync(),
                "/images/create" => call.JsonAsync("{}"),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync(
                    """{"Size":1,"Config":{"Volumes":{"/data":{}}}}"""
                ),
                _ => call.RejectAsync(404, "No such container"),
            }
        );
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Ctl.Tests;

public sealed class VolumeCommandTests
{
    [Fact]
    public async Task Create_AllFlags_ReachTheSpec()
    {
        await using TestManager manager = await TestManager.StartAsync();
        manager.Input = "key";
        string secret = (await manager.CtlAsync("secret", "create", "storage-key", "-")).Succeeded().Output.Trim();
        const string Flags =
            "--driver nfs --opt speed=high --label team=a --group fast --type block --scope multi --sharing onewriter "
            + "--required-bytes 1m --limit-bytes 2m --topology-required zone=a,rack=1 --topology-preferred zone=a,rack=1 "
            + "--secret password=storage-key --availability pause";

        (await manager.CtlAsync(["volume", "create", .. Flags.Split(' '), "data"])).Succeeded();

        var zone = new Topology { Segments = { ["zone"] = "a", ["rack"] = "1" } };
        var expected = new VolumeSpec
        {
            Annotations = new Annotations { Name = "data", Labels = { ["team"] = "a" } },
            Driver = new Driver { Name = "nfs", Options = { ["speed"] = "high" } },
            Group = "fast",
            AccessMode = new VolumeAccessMode
            {
                Scope = Scope.MultiNode,
                Sharing = Sharing.OneWriter,
                Block = new(),
            },
            CapacityRange = new CapacityRange { RequiredBytes = 1 << 20, LimitBytes = 2 << 20 },
            AccessibilityRequirements = new TopologyRequirement { Requisite = { zone }, Preferred = { zone } },
            Secrets =
            {
                new VolumeSecret { Key = "password", Secret = secret },
            },
            Availability = VolumeSpec.Types.VolumeAvailability.Pause,
        };
        Assert.Equal(expected, manager.Writer.Committed.All<Volume>().Single().Spec);
    }

    [Fact]
    public async Task Create_OnlyADriver_GivesAFileSystemForOneTask()
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync("volume", "create", "data")).FailedWith("add --driver NAME");
        (await manager.CtlAsync("volume", "create", "--driver", "nfs", "data")).Succeeded();

        var expected = new VolumeAccessMode
        {
            Scope = Scope.SingleNode,
            Sharing = Sharing.None,
            Mount = new(),
        };
        Assert.Equal(expected, manager.Writer.Committed.All<Volume>().Single().Spec.AccessMode);
    }

    [Fact]
    public async Task Inspect_VolumeInUse_ShowsItsSizeItsZoneAndItsNode()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(
            new Volume
            {
                Id = "v1",
                Spec = VolumeBuilder.Create("data", "nfs").Group("fast"),
                VolumeInfo = new VolumeInfo
                {
                    VolumeId = "disk-7",
                    CapacityBytes = 1 << 30,
                    AccessibleTopology = { new Topology { Segments = { ["zone"] = "b" } } },
                },
                PublishStatus =
                {
                    new VolumePublishStatus { NodeId = "n1", Message = "the disk is busy" },
                },
            }
        );

        string output = (await manager.CtlAsync("volume", "inspect", "data")).Succeeded().Output;

        Assert.Matches(@"Status +: IN USE\n", output);
        Assert.Matches(@"Group +: fast\n", output);
        Assert.Matches(@"Size +: 1(\.0)? GiB\n", output);
        Assert.Matches(@"Available in.*\n +zone +: b\n", output);
        Assert.Matches(@"Node node-1 *: PENDING_PUBLISH \(the disk is busy\)\n", output);
    }
}

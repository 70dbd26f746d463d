// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Details;

namespace Swarm.Dashboard.Tests.Rows;

public sealed class ObjectRowsTests
{
    [Fact]
    public void Volume_InUseAndPaused_ShowsItsNodesAndItsSize()
    {
        var volume = new Volume
        {
            Id = "v1",
            Spec = VolumeBuilder.Create("data", "nfs").Configure(static s => s.Availability = VolumeSpec.Types.VolumeAvailability.Pause),
            VolumeInfo = new VolumeInfo { VolumeId = "disk-7", CapacityBytes = 3L << 29 },
            PublishStatus = { new VolumePublishStatus { NodeId = "n1" } },
        };

        ObjectRow row = RowOf(volume);

        Assert.Equal(("data", "nfs"), (row.Name, row.Driver));
        Assert.Equal(["n1"], row.Nodes!);
        Assert.Equal(["paused", "1.5 GiB"], row.Remarks);
    }

    [Theory]
    [InlineData(false, "not created yet")]
    [InlineData(true, "being removed")]
    public void Volume_WithoutItsDisk_SaysWhy(bool isRemoved, string remark) =>
        Assert.Equal(
            [remark],
            RowOf(
                new Volume
                {
                    Id = "v1",
                    Spec = VolumeBuilder.Create("data", "nfs"),
                    PendingDelete = isRemoved,
                }
            ).Remarks
        );

    [Fact]
    public void LocalVolume_WithoutATask_HasEachOfItsNodes()
    {
        LocalVolume[] copies = [new("rows", "n1", "node-1", ["db.1"]), new("rows", "n2", "node-2", [])];

        ObjectRow row = Assert.Single(new ObjectRows([], []).Create([], [], [], [], copies).Volumes);

        Assert.Equal(["node-1: db.1", "node-2: "], row.Copies!.Select(static c => $"{c.Node}: {string.Join(' ', c.Slots)}"));
    }

    private static ObjectRow RowOf(Volume volume) => Assert.Single(new ObjectRows([], []).Create([], [], [], [volume], []).Volumes);
}

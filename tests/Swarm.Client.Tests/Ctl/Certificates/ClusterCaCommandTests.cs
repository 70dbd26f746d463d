// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Ctl.Tests;

/// <summary>Tests <c>swarmctl cluster ca</c>.</summary>
public sealed class ClusterCaCommandTests
{
    [Fact]
    public async Task Ca_WithoutFlags_PrintsTheRootAndChangesNothing()
    {
        await using TestManager manager = await StartAsync();
        Cluster before = ClusterOf(manager);

        CtlResult result = (await manager.CtlAsync("cluster", "ca", "default")).Succeeded();

        Assert.Equal(manager.RootPem.ToStringUtf8(), result.Output);
        Assert.Same(before, ClusterOf(manager));
    }

    [Fact]
    public async Task Ca_WithAnExpiry_ChangesItAndKeepsTheRoot()
    {
        await using TestManager manager = await StartAsync();

        (await manager.CtlAsync("cluster", "ca", "default", "--cert-expiry", "720h")).Succeeded();

        CAConfig config = ClusterOf(manager).Spec.CaConfig;
        Assert.Equal(TimeSpan.FromDays(30), config.NodeCertExpiry.ToTimeSpan());
        Assert.Equal(0UL, config.ForceRotate);
    }

    [Fact]
    public async Task Ca_RotateAndDetach_StartsTheRotationAndDoesNotPrintTheOldRoot()
    {
        await using TestManager manager = await StartAsync();

        CtlResult result = (await manager.CtlAsync("cluster", "ca", "default", "--rotate", "--detach", "--quiet")).Succeeded();

        Assert.Equal("", result.Output);
        Assert.NotNull(ClusterOf(manager).RootCa.RootRotation);
    }

    [Theory]
    [InlineData("--ca-cert root.pem", "require --rotate")]
    [InlineData("--rotate --ca-key root.key", "add --ca-cert FILE")]
    public async Task Ca_IncompleteFlags_NameTheMissingFlag(string flags, string advice)
    {
        await using TestManager manager = await StartAsync();

        (await manager.CtlAsync(["cluster", "ca", "default", .. flags.Split(' ')])).FailedWith(advice);
    }

    private static Cluster ClusterOf(TestManager manager) => manager.Writer.Committed.All<Cluster>().Single();

    private static async Task<TestManager> StartAsync()
    {
        TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(
            new Cluster
            {
                Id = "cluster",
                Spec = new ClusterSpec { Annotations = new Annotations { Name = "default" } },
                RootCa = new RootCA
                {
                    CaCert = manager.RootPem,
                    CaKey = manager.RootKey,
                    JoinTokens = new JoinTokens { Worker = "w", Manager = "m" },
                },
            }
        );
        return manager;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class SwarmObjectExtensionsTests
{
    [Theory]
    [InlineData(-1, 0, null)]
    [InlineData(0, -1, 0)]
    [InlineData(100, -101, 100)]
    public void WithLastLines_UsesSwarmKitsEncoding(long lines, long tail, int? read)
    {
        LogSubscriptionOptions options = new LogSubscriptionOptions { Follow = true }.WithLastLines(lines);

        Assert.Equal((true, tail, read), (options.Follow, options.Tail, options.GetLastLines()));
    }

    [Theory]
    [InlineData("id1", true)]
    [InlineData("DATA", true)]
    [InlineData("group:fast", true)]
    [InlineData("fast", false)]
    public void IsRequestedBy_MatchesIdNameAndGroup(string source, bool expected)
    {
        var volume = new Volume { Id = "id1", Spec = VolumeBuilder.Create("data", "plugin").Group("fast") };
        ServiceSpec service = ServiceBuilder.Replicated("db").Image("postgres").Container(c => c.ClusterVolume(source, "/data"));

        Assert.Equal(expected, volume.IsRequestedBy(service.Task));
    }

    [Fact]
    public void GetUserLabels_OmitsTheProblem()
    {
        Volume volume = new Volume { Spec = VolumeBuilder.Create("data", "plugin").Label("team", "a") }.WithProblem("full");

        Assert.Equal(("team", "full"), (Assert.Single(volume.GetUserLabels()).Key, volume.GetProblem()));
    }

    [Fact]
    public void GetCanaryPromotionDelay_IsKeptByChangeCanary_AndResetByCanary()
    {
        ServiceBuilder web = ServiceBuilder.Replicated("web", 3).Image("nginx").Canary(1, TimeSpan.FromMinutes(5));

        Assert.Equal(TimeSpan.FromMinutes(5), web.ConfigureCanary(count: 2).Build().GetCanaryPromotionDelay());
        Assert.Null(web.Canary(2).Build().GetCanaryPromotionDelay());
    }
}

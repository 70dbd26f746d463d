// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager;

namespace Swarm.Hosting.Tests;

public sealed class NodeConfigurationTests
{
    [Theory]
    [InlineData("Peers=app.internal", "app.internal")]
    [InlineData("peers=a,b,c", "a b c")]
    [InlineData("Peers:0=a Peers:1=b", "a b")]
    [InlineData("Peers:0=a Peers:1=b Peers=c,d", "c d")]
    public void Read_ListAsTextOrArray_SetsThePeers(string keys, string peers) => Assert.Equal(peers.Split(' '), Read(keys).Peers);

    [Theory]
    [InlineData("Peer=a", "'Swarm:Peer' is unknown")]
    [InlineData("Listen=a", "'Swarm:Listen' is unknown. Use Addresses:Listen.")]
    [InlineData("Addresses.Listen=a", "'Swarm:Addresses.Listen' is unknown. Use Addresses:Listen.")]
    [InlineData("Leases:Duration=6s", "'Swarm:Leases' is unknown")]
    [InlineData("Cluster=a", "'Swarm:Cluster' must be a section")]
    [InlineData("Peers=", "'Swarm:Peers' is empty")]
    [InlineData("Addresses:Listen:0=a", "'Swarm:Addresses:Listen' must be a single value")]
    [InlineData("Cluster:Managers=three", "'Swarm:Cluster:Managers' must be an integer")]
    [InlineData("Cluster:MinPeers=", "'Swarm:Cluster:MinPeers' must be an integer")]
    [InlineData("Tasks:AllowExec=", "'Swarm:Tasks:AllowExec' must be true or false")]
    [InlineData("StartTimeout=24:00:00", "'Swarm:StartTimeout' must be a duration such as 90s, 24h")]
    [InlineData("StartTimeout=30", "'Swarm:StartTimeout' must be a duration")]
    [InlineData("Placement:Rebalance=7", "'Swarm:Placement:Rebalance' must be one of")]
    [InlineData("Placement:EngineLabels=zone", "'Swarm:Placement:EngineLabels' must be a section")]
    [InlineData("Secret=" + PeersTests.Secret, "Secret is set but Peers is empty")]
    public void Read_WrongKeyOrValue_NamesTheKey(string keys, string words) =>
        Assert.Contains(words, Assert.Throws<SwarmException>(() => Read(keys).Validate()).Message, StringComparison.Ordinal);

    [Fact]
    public void Read_EachOption_HasAKey()
    {
        IEnumerable<string> paths = typeof(SwarmNodeOptions)
            .GetProperties()
            .SelectMany(static option =>
                option.PropertyType.Name.EndsWith("Options", StringComparison.Ordinal)
                    ? option.PropertyType.GetProperties().Select(inner => $"{option.Name}:{inner.Name}")
                    : [option.Name]
            );

        Assert.Equal(paths.Order(StringComparer.Ordinal), NodeConfiguration.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Copy_OfTheOptions_SharesNoGroupAndNoList()
    {
        SwarmNodeOptions options = Read("Peers=a,b Cluster:BootstrapHosts=a Placement:GenericResources=a=1");

        SwarmNodeOptions copy = options.Copy();

        Assert.NotSame(options.Peers, copy.Peers);
        Assert.NotSame(options.Cluster.BootstrapHosts, copy.Cluster.BootstrapHosts);
        Assert.NotSame(options.Placement.EngineLabels, copy.Placement.EngineLabels);
        Assert.All(
            typeof(SwarmNodeOptions).GetProperties().Where(static p => p.PropertyType.Name.EndsWith("Options", StringComparison.Ordinal)),
            group => Assert.NotSame(group.GetValue(options), group.GetValue(copy))
        );
    }

    [Fact]
    public void AddSwarmNode_LeasesSection_SetsTheLeaseOptions()
    {
        Assert.Equal(FailoverBudget.LeaseDuration, new LeaseOptions().Duration);
        Assert.Equal(TimeSpan.FromSeconds(9), ReadLeases("Leases:Duration=9s").Duration);
        Assert.Equal(TimeSpan.FromMinutes(2), ReadLeases("leases:LongJobDuration=2m").LongJobDuration);
        Assert.Equal(500_000_000, ReadLeases("Leases:MaxStorageBytes=500000000").MaxStorageBytes);
        Assert.Equal(5_000_000_000, ReadLeases("Leases:MinFencingToken=5000000000").MinFencingToken);
    }

    [Theory]
    [InlineData("Lease:Duration=6s", "'Swarm:Lease' is unknown")]
    [InlineData("Leases=6s", "'Swarm:Leases' must be a section")]
    [InlineData("Leases:Time=6s", "'Swarm:Leases:Time' is unknown. Use Duration, LongJobDuration, MaxStorageBytes, MinFencingToken.")]
    [InlineData("Leases:Duration=5s", "LeaseOptions.Duration must be")]
    [InlineData("Leases:LongJobDuration=5s", "LeaseOptions.LongJobDuration must be")]
    [InlineData("Leases:MaxStorageBytes=512", "LeaseOptions.MaxStorageBytes must be")]
    [InlineData("Leases:MinFencingToken=-1", "LeaseOptions.MinFencingToken must be")]
    public void AddSwarmNode_WrongLeaseOption_NamesIt(string key, string words) =>
        Assert.Contains(words, Assert.ThrowsAny<Exception>(() => ReadLeases(key)).Message, StringComparison.Ordinal);

    [Fact]
    public void AddSwarmNodeCore_FeatureSectionThatTheNodeUses_Throws() =>
        Assert.Throws<ArgumentException>(static () =>
            new ServiceCollection().AddSwarmNodeCore(new ConfigurationBuilder().Build(), "cluster")
        );

    private static LeaseOptions ReadLeases(string key)
    {
        var services = new ServiceCollection();
        services.AddSwarmNode(new ConfigurationBuilder().AddCommandLine(["Swarm:" + key]).Build().GetSection("Swarm"));
        services.Configure<SwarmNodeOptions>(static node => node.StateDirectory = "state");
        using ServiceProvider provider = services.BuildServiceProvider();
        provider.GetRequiredService<IAsyncStartupValidator>().ValidateAsync().GetAwaiter().GetResult();
        return provider.GetRequiredService<IOptions<LeaseOptions>>().Value;
    }

    private static SwarmNodeOptions Read(string keys)
    {
        var options = new SwarmNodeOptions();
        string[] arguments = keys.StartsWith("Secret", StringComparison.Ordinal) ? [keys] : keys.Split(' ');
        NodeConfiguration.Bind(
            new ConfigurationBuilder().AddCommandLine([.. arguments.Select(static key => "Swarm:" + key)]).Build().GetSection("Swarm"),
            options
        );
        return options;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Swarm.Core;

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
    [InlineData("Peers=", "'Swarm:Peers' is empty")]
    [InlineData("Listen:0=a", "'Swarm:Listen' must have one value")]
    [InlineData("Managers=three", "'Swarm:Managers' must be a whole number")]
    [InlineData("StartTimeout=30", "'Swarm:StartTimeout' must be a time")]
    [InlineData("Rebalance=7", "'Swarm:Rebalance' must be one of")]
    [InlineData("EngineLabels=zone", "'Swarm:EngineLabels' must be a section")]
    [InlineData("Secret=" + PeersTests.Secret, "Secret is set, but Peers is empty")]
    public void Read_WrongKeyOrValue_NamesTheKey(string keys, string words) =>
        Assert.Contains(words, Assert.Throws<SwarmException>(() => Read(keys).Validate()).Message, StringComparison.Ordinal);

    [Fact]
    public void Read_EachOption_HasAKey()
    {
        string known = Assert.Throws<SwarmException>(() => Read("Other=1")).Message.Split("Use ")[1].TrimEnd('.');

        Assert.Equal(typeof(SwarmNodeOptions).GetProperties().Select(static p => p.Name).Order(StringComparer.Ordinal), known.Split(", "));
    }

    private static SwarmNodeOptions Read(string keys)
    {
        var options = new SwarmNodeOptions();
        string[] arguments = keys.StartsWith("Secret", StringComparison.Ordinal) ? [keys] : keys.Split(' ');
        NodeConfiguration.Read(
            new ConfigurationBuilder().AddCommandLine([.. arguments.Select(static key => "Swarm:" + key)]).Build().GetSection("Swarm"),
            options
        );
        return options;
    }
}

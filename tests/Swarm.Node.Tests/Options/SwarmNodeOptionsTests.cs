// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests that invalid options are rejected with an actionable message.</summary>
public sealed class SwarmNodeOptionsTests
{
    private static readonly string Token = ClusterCa.Create(TestIssuer.Instance, DateTimeOffset.UnixEpoch).CreateToken().Text;

    public static TheoryData<string, string> Rejected =>
        new()
        {
            { "state", "the state directory is missing" },
            { "no token", "the join token for 127.0.0.1:4242 is missing. Run 'swarmctl cluster inspect default'" },
            { "no address", "a join token is set, but the address of the manager to join is missing" },
            { "bad token", "join token" },
            {
                "join address",
                "'manager' is not an address of the form HOST:PORT (--join-addr, in C#: SwarmNodeOptions.Cluster.JoinAddress)"
            },
            {
                "join port",
                "'manager:65536' is not an address of the form HOST:PORT (--join-addr, in C#: SwarmNodeOptions.Cluster.JoinAddress)"
            },
            {
                "listen",
                "'0.0.0.0' is not an address of the form HOST:PORT (--listen-remote-api, in C#: SwarmNodeOptions.Addresses.Listen)"
            },
            {
                "advertise",
                "':4242' is not an address of the form HOST:PORT (--advertise-remote-api, in C#: SwarmNodeOptions.Addresses.Advertise)"
            },
            { "socket", "the control socket path is 108 bytes, but the limit is 107" },
            { "timeout", "StartTimeout must be greater than zero" },
            { "even managers", "SwarmNodeOptions.Cluster.Managers is 2. Set it to 0, 1, 3, 5 or 7" },
            { "many managers", "SwarmNodeOptions.Cluster.Managers is 9. Set it to 0, 1, 3, 5 or 7" },
            { "pools", "the address pools 10.0.0.0/8 and 10.20.0.0/16 overlap: use separate ranges" },
            { "subnet size", "subnet size is out of range: 31" },
            { "data path port", "the data path port must be from 1024 to 49151, but is 80" },
        };

    [Fact]
    public void Validate_Defaults_AreAccepted() => new SwarmNodeOptions().Validate();

    [Fact]
    public void Validate_EverythingGiven_IsAccepted() =>
        new SwarmNodeOptions
        {
            StateDirectory = "/tmp/x",
            Cluster = { JoinAddress = "manager:4242", JoinToken = Token },
            Addresses =
            {
                Listen = "[::]:4242",
                ControlSocket = new string('s', SwarmNodeOptions.MaxSocketPath),
                Advertise = "example.org:1",
                DataPath = "eth1",
            },
            NewCluster =
            {
                AddressPools = ["10.20.0.0/16", "10.30.0.0/16"],
                SubnetSize = 26,
                DataPathPort = 7789,
            },
        }.Validate();

    [Theory]
    [MemberData(nameof(Rejected))]
    public void Validate_WrongValue_IsRejectedWithOneClearLine(string what, string message)
    {
        SwarmException e = Assert.Throws<SwarmException>(Wrong(what).Validate);

        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.Contains(message, e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', e.Message);
    }

    [Fact]
    public void Copy_ItsCollections_AreNotThoseOfTheOriginal()
    {
        List<string> pools = ["10.20.0.0/16"],
            resources = ["license=3"];
        List<ExternalCA> authorities = [new()];
        var options = new SwarmNodeOptions
        {
            NewCluster = { AddressPools = pools, ExternalCas = authorities },
            Placement = { GenericResources = resources, EngineLabels = { ["disk"] = "ssd" } },
        };

        SwarmNodeOptions copy = options.Copy();
        copy.Placement.EngineLabels["zone"] = "a";
        pools.Clear();
        resources.Clear();
        authorities.Clear();

        Assert.Equal("disk", string.Join(' ', options.Placement.EngineLabels.Keys));
        Assert.Equal("disk zone", string.Join(' ', copy.Placement.EngineLabels.Keys));
        Assert.Equal("10.20.0.0/16", Assert.Single(copy.NewCluster.AddressPools));
        Assert.Equal("license=3", Assert.Single(copy.Placement.GenericResources));
        Assert.Single(copy.NewCluster.ExternalCas);
    }

    [Fact]
    public void Bind_VariablesInTheReadmeOfTheTemplate_SetThePeersAndKeepTheDefaults()
    {
        Dictionary<string, string?> variables = RepositoryFile
            .Read("templates/swarm-app/README.md")
            .Split('\n')
            .Where(static line => line.StartsWith("export ", StringComparison.Ordinal))
            .Select(static line =>
                line["export ".Length..].Trim().Replace("SECRET", PeersTests.Secret, StringComparison.Ordinal).Split('=')
            )
            .ToDictionary(static pair => pair[0].Replace("__", ":", StringComparison.Ordinal), static string? (pair) => pair[1]);
        var options = new SwarmNodeOptions();

        NodeConfiguration.Bind(new ConfigurationBuilder().AddInMemoryCollection(variables).Build().GetSection("Swarm"), options);

        options.Validate();
        Assert.Equal(["app-1", "app-2", "app-3"], options.Peers);
        Assert.Equal(
            (PeersTests.Secret, 3, false),
            (options.Secret, options.DesiredManagers, EffectiveAddresses.Of(options).HasListenPort)
        );
        Assert.Equal(Timeout.InfiniteTimeSpan, options.Cluster.Timeout);
    }

    private static SwarmNodeOptions Wrong(string what) =>
        what switch
        {
            "state" => new() { StateDirectory = "" },
            "no token" => new() { Cluster = { JoinAddress = "127.0.0.1:4242" } },
            "no address" => new() { Cluster = { JoinToken = Token } },
            "bad token" => new() { Cluster = { JoinAddress = "127.0.0.1:4242", JoinToken = Token[..^3] } },
            "join address" => new() { Cluster = { JoinAddress = "manager", JoinToken = Token } },
            "join port" => new() { Cluster = { JoinAddress = "manager:65536", JoinToken = Token } },
            "listen" => new() { Addresses = { Listen = "0.0.0.0" } },
            "advertise" => new() { Addresses = { Advertise = ":4242" } },
            "socket" => new() { Addresses = { ControlSocket = new string('s', SwarmNodeOptions.MaxSocketPath + 1) } },
            "timeout" => new() { StartTimeout = TimeSpan.Zero },
            "even managers" => new() { Cluster = { Managers = 2 } },
            "many managers" => new() { Cluster = { Managers = 9 } },
            "pools" => new() { NewCluster = { AddressPools = ["10.0.0.0/8", "10.20.0.0/16"] } },
            "subnet size" => new() { NewCluster = { SubnetSize = 31 } },
            "data path port" => new() { NewCluster = { DataPathPort = 80 } },
            _ => throw new ArgumentOutOfRangeException(nameof(what), what, null),
        };

    [Theory]
    [InlineData("10.0.0.1", "0.0.0.0:7000", "", "10.0.0.1:7000")]
    [InlineData("fd00::1", "[::]:7000", "", "[fd00::1]:7000")]
    [InlineData("b", "127.0.0.1:0", "a,b", "b:4242")]
    [InlineData("b", "127.0.0.1:0", "a:7000,b:7001", "b:7001")]
    [InlineData("10.0.0.1", "127.0.0.1:0", "app:7000", "10.0.0.1:7000")]
    [InlineData("[fd00::1]:7001", "[::]:7000", "", "[fd00::1]:7001")]
    [InlineData("b:7001", "0.0.0.0:7000", "", "b:7001")]
    public void Advertise_WithoutAPort_UsesTheListeningPort(string advertise, string listen, string peers, string expected)
    {
        var options = new SwarmNodeOptions
        {
            Addresses = { Advertise = advertise, Listen = listen },
            Peers = [.. peers.Split(',', StringSplitOptions.RemoveEmptyEntries)],
            Secret = peers.Length > 0 ? "b7a1c9e04f3d48e2a6c5d1f08e9b2c47" : null,
        };

        options.Validate();

        Assert.Equal(expected, options.Copy().Addresses.Advertise);
    }

    [Theory]
    [InlineData("10.0.0.1", "127.0.0.1:0", "10.0.0.1:4242", "0.0.0.0:4242")]
    [InlineData("app:7000", "127.0.0.1:0", "app:7000", "0.0.0.0:7000")]
    [InlineData("fd00::1", "127.0.0.1:0", "[fd00::1]:4242", "[::]:4242")]
    [InlineData("127.0.0.2", "127.0.0.1:0", "127.0.0.2:4242", "127.0.0.2:4242")]
    [InlineData("localhost", "127.0.0.1:0", "localhost:4242", "127.0.0.1:4242")]
    [InlineData("app", "10.0.0.1:0", "app:4242", "10.0.0.1:4242")]
    [InlineData("app:7000", "127.0.0.1:7001", "app:7000", "127.0.0.1:7001")]
    [InlineData("", "127.0.0.1:0", "", "127.0.0.1:0")]
    public void Advertise_WithoutPeers_IsWhereTheNodeListens(string advertise, string listen, string advertised, string listening)
    {
        var options = new SwarmNodeOptions { Addresses = { Advertise = advertise, Listen = listen } };

        options.Validate();

        NodeAddressOptions used = options.Copy().Addresses;
        Assert.Equal((advertised, listening), (used.Advertise, used.Listen));
    }
}

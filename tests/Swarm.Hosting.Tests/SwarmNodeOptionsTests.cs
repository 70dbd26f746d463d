// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests that wrong options are rejected with a message that says what to do.</summary>
public sealed class SwarmNodeOptionsTests
{
    private static readonly string Token = ClusterCa.Create(TestIssuer.Instance, DateTimeOffset.UnixEpoch).CreateToken().Text;

    public static TheoryData<string, string> Rejected =>
        new()
        {
            { "state", "the state directory is missing" },
            { "no token", "the join token for 127.0.0.1:4242 is missing. Run 'swarmctl cluster inspect default'" },
            { "no address", "there is a join token, but no address of a manager to join" },
            { "bad token", "join token" },
            { "join address", "'manager' is not an address of the form HOST:PORT (--join-addr, in C#: SwarmNodeOptions.JoinAddress)" },
            { "join port", "'manager:65536' is not an address of the form HOST:PORT (--join-addr, in C#: SwarmNodeOptions.JoinAddress)" },
            { "listen", "'0.0.0.0' is not an address of the form HOST:PORT (--listen-remote-api, in C#: SwarmNodeOptions.Listen)" },
            { "advertise", "':4242' is not an address of the form HOST:PORT (--advertise-remote-api, in C#: SwarmNodeOptions.Advertise)" },
            { "socket", "the path of the control socket has 108 bytes, but the limit is 107" },
            { "timeout", "StartTimeout must be greater than zero" },
            { "even managers", "SwarmNodeOptions.Managers is 2. Set it to 1, 3, 5 or 7" },
            { "many managers", "SwarmNodeOptions.Managers is 9. Set it to 1, 3, 5 or 7" },
            { "pools", "the address pools 10.0.0.0/8 and 10.20.0.0/16 overlap: use separate ranges" },
            { "subnet size", "subnet size is out of range: 31" },
            { "data path port", "the port for traffic between tasks must be from 1024 to 49151, but it is 80" },
        };

    [Fact]
    public void Validate_Defaults_AreAccepted() => new SwarmNodeOptions().Validate();

    [Fact]
    public void Validate_EverythingGiven_IsAccepted() =>
        new SwarmNodeOptions
        {
            StateDirectory = "/tmp/x",
            JoinAddress = "manager:4242",
            JoinToken = Token,
            Listen = "[::]:4242",
            ListenControlApi = new string('s', SwarmNodeOptions.MaxSocketPath),
            Advertise = "example.org:1",
            AddressPools = ["10.20.0.0/16", "10.30.0.0/16"],
            SubnetSize = 26,
            DataPathPort = 7789,
            DataPathAddress = "eth1",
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
            AddressPools = pools,
            GenericResources = resources,
            ExternalAuthorities = authorities,
            EngineLabels = { ["disk"] = "ssd" },
        };

        SwarmNodeOptions copy = options.Copy();
        copy.EngineLabels["zone"] = "a";
        pools.Clear();
        resources.Clear();
        authorities.Clear();

        Assert.Equal("disk", string.Join(' ', options.EngineLabels.Keys));
        Assert.Equal("disk zone", string.Join(' ', copy.EngineLabels.Keys));
        Assert.Equal("10.20.0.0/16", Assert.Single(copy.AddressPools));
        Assert.Equal("license=3", Assert.Single(copy.GenericResources));
        Assert.Single(copy.ExternalAuthorities);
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

        NodeConfiguration.Read(new ConfigurationBuilder().AddInMemoryCollection(variables).Build().GetSection("Swarm"), options);

        options.Validate();
        Assert.Equal(["app-1", "app-2", "app-3"], options.Peers);
        Assert.Equal((PeersTests.Secret, 3, false), (options.Secret, options.Managers, options.HasListenPort));
        Assert.Equal(Timeout.InfiniteTimeSpan, options.ClusterTimeout);
    }

    private static SwarmNodeOptions Wrong(string what) =>
        what switch
        {
            "state" => new() { StateDirectory = "" },
            "no token" => new() { JoinAddress = "127.0.0.1:4242" },
            "no address" => new() { JoinToken = Token },
            "bad token" => new() { JoinAddress = "127.0.0.1:4242", JoinToken = Token[..^3] },
            "join address" => new() { JoinAddress = "manager", JoinToken = Token },
            "join port" => new() { JoinAddress = "manager:65536", JoinToken = Token },
            "listen" => new() { Listen = "0.0.0.0" },
            "advertise" => new() { Advertise = ":4242" },
            "socket" => new() { ListenControlApi = new string('s', SwarmNodeOptions.MaxSocketPath + 1) },
            "timeout" => new() { StartTimeout = TimeSpan.Zero },
            "even managers" => new() { Managers = 2 },
            "many managers" => new() { Managers = 9 },
            "pools" => new() { AddressPools = ["10.0.0.0/8", "10.20.0.0/16"] },
            "subnet size" => new() { SubnetSize = 31 },
            "data path port" => new() { DataPathPort = 80 },
            _ => throw new ArgumentOutOfRangeException(nameof(what), what, null),
        };
}

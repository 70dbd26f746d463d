// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>Tests the peer options, and how a node finds its own entry. No machine has an address in 192.0.2.0/24 (RFC 5737).</summary>
public sealed class PeerListTests
{
    private static readonly EffectiveAddresses Defaults = EffectiveAddresses.Of(new SwarmNodeOptions());

    [Theory]
    [InlineData("10.0.0.1", PeersTests.Secret, "", "contains only 10.0.0.1:4242. List all machines")]
    [InlineData("a A:4242", PeersTests.Secret, "", "contains a:4242 twice")]
    [InlineData("a,b", PeersTests.Secret, "", "'a,b' in SwarmNodeOptions.Peers is not valid")]
    [InlineData("a b:port", PeersTests.Secret, "", "'b:port' is not an address of the form HOST:PORT (SwarmNodeOptions.Peers)")]
    [InlineData("a b", null, "", "openssl rand -hex 32")]
    [InlineData("a b", "only 31 characters, one missing", "", "at least 32 characters")]
    [InlineData("a b", PeersTests.Secret, "a:4242", "Peers cannot be combined with JoinAddress")]
    public void Options_NotValid_SayWhatToDo(string peers, string? secret, string joinAddress, string words)
    {
        var options = new SwarmNodeOptions
        {
            Peers = peers.Split(' '),
            Secret = secret,
            Cluster = { JoinAddress = joinAddress },
        };

        Assert.Contains(words, Assert.Throws<SwarmException>(options.Validate).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("192.0.2.201 127.0.0.1:5000", "x", "", "", "127.0.0.1:5000 127.0.0.1:5000 ")]
    [InlineData("localhost:5000 localhost:5001", "x", "127.0.0.1:5001", "", "localhost:5001 127.0.0.1:5001 ")]
    [InlineData("Unknown:5000 nowhere", "unknown", "", "", "unknown:5000 0.0.0.0:5000 ")]
    [InlineData("self nowhere", "x", "", "", "self:4242 0.0.0.0:4242 ")]
    [InlineData("far nowhere", "x", "", "192.0.2.201:4242", "far:4242 0.0.0.0:4242 192.0.2.201:4242")]
    [InlineData("all:5000", "x", "", "", "127.0.0.1:5000 127.0.0.1:5000 ")]
    [InlineData("far nowhere", "x", "", "", null)]
    public async Task FindLocalPeer_ByNameOrAddress_SelectsTheAddresses(
        string peers,
        string host,
        string listen,
        string advertise,
        string? expected
    )
    {
        EffectiveAddresses addresses = Defaults with { Advertise = advertise, Listen = listen.Length > 0 ? listen : Defaults.Listen };

        LocalPeer? own = await Create(peers).FindLocalPeerAsync(addresses, host, TestContext.Current.CancellationToken);

        Assert.Equal(expected, own is null ? null : $"{own.Entry} {own.Listen} {own.Advertise}");
    }

    [Fact]
    public async Task FindLocalPeer_PeersHaveOnlyIPv6_ListensOnIPv6() =>
        Assert.Equal(
            "[::]:4242",
            (await Create("self six").FindLocalPeerAsync(Defaults, "this-host", TestContext.Current.CancellationToken))?.Listen
        );

    [Fact]
    public async Task FindLocalPeer_SeveralEntriesOfThisMachine_SaysHowToSelectOne()
    {
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            Create("127.0.0.1:5000 127.0.0.1:5001").FindLocalPeerAsync(Defaults, "this-host", TestContext.Current.CancellationToken)
        );

        MessageAssert.Mentions(e.Message, "Addresses.Listen", "its entry");
    }

    [Fact]
    public async Task GetAll_NameWithBothKindsOfAddresses_CountsEachMachineOnce() =>
        Assert.Equal(["127.0.0.1:4242", "192.0.2.201:4242"], await Create("all").GetAllAsync(TestContext.Current.CancellationToken));

    private static PeerList Create(string peers) => new(peers.Split(' '), new MachineNetwork { Resolve = Resolve }, TimeProvider.System);

    private static Task<IPAddress[]> Resolve(string name, CancellationToken cancellationToken) =>
        Task.FromResult(
            Array.ConvertAll(
                name switch
                {
                    "self" => new[] { "127.0.1.1" },
                    "far" => ["192.0.2.201"],
                    "six" => ["2001:db8::2"],
                    "all" => ["192.0.2.201", "2001:db8::1", "127.0.0.1"],
                    _ => throw new SocketException((int)SocketError.HostNotFound),
                },
                IPAddress.Parse
            )
        );
}

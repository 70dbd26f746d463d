// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests which address and port a manager selects.</summary>
public sealed class ManagerAddressSelectionTests
{
    private readonly InMemoryNodeIdentityStore _identity = new();

    [Theory]
    [InlineData("10.0.0.7:2377", "0.0.0.0:2377", "10.0.0.7")]
    [InlineData("manager.example.com:2377", "0.0.0.0:2377", "manager.example.com")]
    [InlineData("", "10.0.0.1:2377", "10.0.0.1")]
    [InlineData("", "0.0.0.0:2377", "")]
    [InlineData("", "127.0.0.1:0", "")]
    public void FindHost_ConfiguredAddresses_HasOnlyAHostForOtherMachines(string advertise, string listen, string host) =>
        Assert.Equal(host, NodeAddresses.FindHost(advertise, listen));

    [Theory]
    [InlineData("", "127.0.0.1:2377")]
    [InlineData("127.0.0.1:2377", "0.0.0.0:2377")]
    [InlineData("", "192.0.2.1:2377")]
    public void LacksAddress_OptionsSelectAnAddress_IsFalse(string advertise, string listen) =>
        Assert.False(NodeAddresses.LacksAddress(advertise, listen));

    [Fact]
    public void PortZero_SelectsAPort_AndPrefersItAfterARestart()
    {
        ManagerAddress first = Select(new SwarmNodeOptions(), new Ports(5000));
        first.SavePort();

        ManagerAddress second = Select(new SwarmNodeOptions(), new Ports(6000));
        ManagerAddress third = Select(new SwarmNodeOptions(), new Ports(6000, taken: 5000));

        Assert.Equal("127.0.0.1:5000", first.Advertised);
        Assert.Equal("127.0.0.1:5000", second.Advertised);
        Assert.Equal("127.0.0.1:6000", third.Advertised);
        Assert.True(third.IsLocalManager("127.0.0.1:6000"));
    }

    [Fact]
    public void FixedPort_IsUsed_AndNotSaved()
    {
        ManagerAddress address = Select(new SwarmNodeOptions { Addresses = { Listen = "127.0.0.1:4242" } }, new Ports(5000));
        address.SavePort();

        Assert.Equal(("127.0.0.1:4242", 0), (address.Advertised, _identity.LoadPort()));
    }

    [Fact]
    public void PortZero_ButTheTransportCannotSelectOne_NamesTheOption()
    {
        ManagerAddress address = Select(new SwarmNodeOptions(), new Ports(0));

        SwarmException e = Assert.Throws<SwarmException>(() => address.Advertised);

        Assert.Contains("Set a port in --listen-remote-api", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void SelectPort_PreferredPortInUse_SelectsAnother()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        int port = ((IPEndPoint)taken.LocalEndpoint).Port;

        int selected = NodeAddresses.SelectPort(IPAddress.Loopback, port);

        Assert.NotEqual(port, selected);
        Assert.InRange(selected, 1, ushort.MaxValue);
    }

    [Fact]
    public void SelectPort_AddressOfAnotherMachine_NamesTheOption()
    {
        SwarmException e = Assert.Throws<SwarmException>(() => NodeAddresses.SelectPort(IPAddress.Parse("192.0.2.1"), 0));

        Assert.StartsWith("cannot listen on 192.0.2.1: ", e.Message, StringComparison.Ordinal);
        Assert.Contains("SwarmNodeOptions.Addresses.Listen", e.Message, StringComparison.Ordinal);
    }

    private ManagerAddress Select(SwarmNodeOptions options, Ports transport)
    {
        var address = new ManagerAddress(() => EffectiveAddresses.Of(options), transport, _identity);
        address.Select();
        return address;
    }

    /// <summary>A transport on which one port is free, and another can be in use.</summary>
    private sealed class Ports(int free, int taken = 0) : INodeTransport
    {
        public int SelectPort(IPAddress address, int preferred) => preferred == 0 || preferred == taken ? free : preferred;

        public IRpcConnector CreateConnector(RpcTrust trust) => throw new InvalidOperationException("nothing connects in this test");

        public Task<IAsyncDisposable> ServeAsync(
            RpcServerOptions options,
            NodeCredentialsSource credentials,
            CancellationToken cancellationToken
        ) => throw new InvalidOperationException("nothing listens in this test");
    }
}

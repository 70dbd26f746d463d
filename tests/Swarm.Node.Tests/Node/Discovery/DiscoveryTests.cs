// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Hosting.Tests;

public sealed class DiscoveryTests
{
    [Fact]
    public async Task Static_GivesWhatItWasGiven() =>
        Assert.Equal(
            ["a:1", "[::1]:2"],
            await new StaticManagerDiscovery("a:1", "[::1]:2").GetManagersAsync(TestContext.Current.CancellationToken)
        );

    [Theory]
    [InlineData("a")]
    [InlineData(":4242")]
    [InlineData("a:99999")]
    [InlineData("a:-1")]
    public void Static_NoAddress_IsRejectedWithItsText(string text)
    {
        SwarmException e = Assert.Throws<SwarmException>(() => new StaticManagerDiscovery("fine:1", text));

        Assert.Contains($"'{text}'", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dns_EachAddressIsAManager_InOneOrder()
    {
        IPAddress[] answer =
        [
            IPAddress.Parse("10.0.0.2"),
            IPAddress.Parse("fd00::1"),
            IPAddress.Parse("10.0.0.1"),
            IPAddress.Parse("10.0.0.1"),
        ];
        var discovery = new DnsManagerDiscovery("managers", 4242, (name, _) => Task.FromResult(name == "managers" ? answer : []));

        Assert.Equal(
            ["10.0.0.1:4242", "10.0.0.2:4242", "[fd00::1]:4242"],
            await discovery.GetManagersAsync(TestContext.Current.CancellationToken)
        );
    }

    [Theory]
    [InlineData(SocketError.HostNotFound)]
    [InlineData(SocketError.NoData)]
    public async Task Dns_NameWithoutAddresses_HasNoManagers(SocketError error)
    {
        var discovery = new DnsManagerDiscovery("managers", 4242, (_, _) =>
            Task.FromException<IPAddress[]>(new SocketException((int)error))
        );

        Assert.Empty(await discovery.GetManagersAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Dns_ResolverThatFails_IsUnavailable()
    {
        var discovery = new DnsManagerDiscovery("managers", 4242, (_, _) =>
            Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain))
        );

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            discovery.GetManagersAsync(TestContext.Current.CancellationToken).AsTask()
        );

        Assert.Equal(SwarmErrorCode.Unavailable, e.Code);
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests;

/// <summary>Tests the kernel entries for encrypted networks, on a kernel with IPsec.</summary>
public sealed class EncryptedOverlayTests : IAsyncDisposable
{
    private readonly OverlayHosts _hosts = new(2);

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task EachNetworkIsEncrypted_AndNothingIsLeftOfThem()
    {
        _hosts.Keys = [new VxlanKey(1, RandomNumberGenerator.GetBytes(16))];
        OverlayHosts.Host host = _hosts.Hosts[0];
        HostNetworks plain = _hosts.Desired(host);
        OverlayNetwork first = plain.Networks[0] with { IsEncrypted = true };
        OverlayNetwork second = new("more", 70000, [IPNetwork.Parse("10.0.2.0/24")], [IPAddress.Parse("10.0.2.201")])
        {
            IsEncrypted = true,
        };

        Assert.Empty(host.Networking.Apply(plain with { Networks = [first] }).Failures);
        Assert.Empty(host.Networking.Apply(plain with { Networks = [first, second] }).Failures);
        string rules = Told(host, "iptables-save");
        Assert.All((uint[])[first.Id, second.Id], id => Assert.Equal(1, rules.Split($"=0x{id:x}\" -m policy").Length - 1));
        Assert.Empty(host.Networking.Repair().Changes);

        // The next instance must find the previous instance's entries.
        await host.Networking.DisposeAsync();
        host.Networking = host.Namespace.Run(static () => new HostNetworking());
        Assert.Empty(host.Networking.Apply(plain).Failures);
        Assert.DoesNotContain("-m policy", Told(host, "iptables-save"), StringComparison.Ordinal);
        Assert.Equal("", Told(host, "ip", "xfrm", "policy") + Told(host, "ip", "xfrm", "state"));
    }

    private static string Told(OverlayHosts.Host host, string program, params string[] arguments) =>
        string.Join('\n', host.Namespace.Run(() => Programs.Output(program, arguments)));
}

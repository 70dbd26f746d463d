// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Netlink;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>
/// Tests an overlay network with encrypted tunnels. Unencrypted packets are dropped by iptables under eng/checks/kernel-tests.sh, and by
/// nftables on other kernels.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class EncryptionTests : IAsyncDisposable
{
    private const int ProtocolNotSupported = 93;
    private readonly OverlayHosts _hosts = new(2);

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task Service_IsReached_WhileKeysChange_AndNotWithOtherKeys()
    {
        HostTask client = _hosts.Start(1);
        _hosts.Start(2);
        _hosts.Change = static n => n with { IsEncrypted = true };
        VxlanKey[] keys = [.. Enumerable.Range(1, 3).Select(static tag => new VxlanKey((uint)tag, RandomNumberGenerator.GetBytes(16)))];
        _hosts.Keys = [keys[0]];
        OverlayHosts.Host first = _hosts.Hosts[0];
        if (first.Networking.Apply(_hosts.Desired(first)).Failures is [NetlinkException { Errno: ProtocolNotSupported }])
        {
            // This kernel has no ESP support, so the network has no tunnel and no packet leaves the host unencrypted.
            IReadOnlyList<string> entries = first.Networking.GetEntries(_hosts.Desired(first).Owner);
            Assert.Contains(entries, static e => e.Contains("link br0 (bridge", StringComparison.Ordinal));
            Assert.DoesNotContain(entries, static e => e.Contains("(vxlan", StringComparison.Ordinal));
            return;
        }

        foreach (
            VxlanKey[] step in (VxlanKey[][])
                [
                    [keys[0]],
                    [keys[0], keys[1]],
                    [keys[1], keys[0]],
                    [keys[1]],
                ]
        )
        {
            _hosts.Keys = step;
            _hosts.Apply();
            Assert.Equal([2, 2], (await OverlayHosts.CountAsync(client.Namespace, OverlayHosts.VirtualAddress, 4)).Values);
        }

        OverlayHosts.Host other = _hosts.Hosts[1];
        _hosts.Keys = [keys[2]];
        Assert.Empty(other.Networking.Apply(_hosts.Desired(other)).Failures);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            OverlayHosts.AskAsync(client.Namespace, _hosts.Tasks[1].Addresses[0], timeout: OverlayHosts.Lost)
        );
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Tests;

/// <summary>Tests a process without root. Capabilities belong to a thread, and the threads that it starts inherit them.</summary>
[Level(TestLevel.Smoke)]
[Needs(TestMachine.Root)]
public sealed class MissingCapabilityTests
{
    private const int CapabilityVersion3 = 0x20080522;

    [Fact]
    public void Probe_DoesNotThrow()
    {
        using NetworkNamespace scratch = NetworkNamespace.Create();

        scratch.Run(static () =>
        {
            DropCapabilities();
            Assert.NotNull(NetworkingCapabilities.Probe());
        });
    }

    [Fact]
    public void Run_InAnotherNamespace_NamesTheCapability()
    {
        using NetworkNamespace scratch = NetworkNamespace.Create();
        using NetworkNamespace other = NetworkNamespace.Create();

        scratch.Run(() =>
        {
            DropCapabilities();
            NetlinkException error = Assert.Throws<NetlinkException>(() => other.Run(static () => { }));
            Assert.Equal(Linux.EPERM, error.Errno);
            MessageAssert.Mentions(error.Message, "CAP_SYS_ADMIN");
        });
    }

    private static void DropCapabilities() => Assert.Equal(0, SetCapabilities([CapabilityVersion3, 0], new int[6]));

    [DllImport("libc", EntryPoint = "capset")]
    private static extern int SetCapabilities(int[] header, int[] sets);
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Tests;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class NetworkNamespaceTests
{
    private const int Exists = 17;
    private const int NoFile = 2;

    [Fact]
    public void Create_HasOnlyALoopback_AndTheCallerStaysWhereItWas()
    {
        string[] before = Links();
        using var ns = NetworkNamespace.Create();
        Assert.Equal(["lo"], ns.Run(Links));
        Assert.Equal(before, Links());
    }

    // Such threads start thread pool threads, which would then open all their sockets in the wrong namespace.
    [Fact]
    public void Run_FirstSocketAndProcess_LeaveNoThreadOfDotNetInTheNamespace()
    {
        using var ns = NetworkNamespace.Create();
        ns.Run(static () =>
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            using var process = System.Diagnostics.Process.Start("true");
            process.WaitForExit();
        });

        string[] threads =
        [
            .. Directory.GetDirectories("/proc/self/task").Where(static t => GetName(t) is ".NET Sockets" or ".NET SigHandler"),
        ];
        Assert.Contains(threads, static t => GetName(t) == ".NET Sockets");
        Assert.All(threads, static t => Assert.Equal(new FileInfo("/proc/self/ns/net").LinkTarget, new FileInfo(t + "/ns/net").LinkTarget));

        static string GetName(string thread)
        {
            try
            {
                return File.ReadAllText(thread + "/comm").Trim();
            }
            catch (IOException)
            {
                return "ended";
            }
        }
    }

    [Fact]
    public void Named_IsFoundUntilItIsDeleted_AndItsNameIsTaken()
    {
        string name = $"swarm-test-{Environment.ProcessId}";
        using (NetworkNamespace.Create(name))
        {
            Assert.Equal(Exists, Assert.Throws<NetlinkException>(() => NetworkNamespace.Create(name)).Errno);
        }

        using (NetworkNamespace found = NetworkNamespace.OpenNamed(name))
        {
            Assert.Equal(["lo"], found.Run(Links));
        }

        NetworkNamespace.Delete(name);
        NetworkNamespace.Delete(name);
        NetlinkException gone = Assert.Throws<NetlinkException>(() => NetworkNamespace.OpenNamed(name));
        Assert.Equal(NoFile, gone.Errno);
        Assert.Contains(name, gone.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Name_CanBeRemoved_AfterTheFirstOneOfAnotherProgram()
    {
        // The first time another program runs ip netns, it may mount the directory over itself, which would hide existing names.
        string name = $"swarm-test-{Environment.ProcessId}";
        NetworkNamespace.Create(name).Dispose();
        string folder = Assert.Single(File.ReadAllLines("/proc/self/mountinfo"), static l =>
            l.Contains(" /run/netns ", StringComparison.Ordinal)
        );
        Assert.Contains(" shared:", folder, StringComparison.Ordinal);
        NetworkNamespace.Delete(name);
        Assert.DoesNotContain(name, NetworkNamespace.GetNames());
    }

    [Fact]
    public async Task Socket_MadeInside_IsUsedOutside()
    {
        using var ns = NetworkNamespace.Create();
        using Socket inside = ns.Run(static () =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(IPAddress.Any, 0));
            return socket;
        });
        int port = ((IPEndPoint)inside.LocalEndPoint!).Port;

        // The loopback link in the namespace is down, so the socket cannot send. A socket outside could.
        await Assert.ThrowsAsync<SocketException>(async () =>
            await inside.SendToAsync(new byte[1], new IPEndPoint(IPAddress.Loopback, port))
        );
    }

    [Fact]
    public void Run_ThrowsWhatTheWorkThrows()
    {
        using var ns = NetworkNamespace.Create();
        Assert.Equal("mine", Assert.Throws<FormatException>(() => ns.Run(static () => throw new FormatException("mine"))).Message);
    }

    [Fact]
    public void Run_WithinItsWork_StaysOnTheThread_AndAnotherNamespaceGetsItsOwn()
    {
        using var ns = NetworkNamespace.Create();
        using var other = NetworkNamespace.Create();
        ns.Run(() =>
        {
            int thread = Environment.CurrentManagedThreadId;
            string here = Identity();
            Assert.Equal((thread, here), ns.Run(static () => (Environment.CurrentManagedThreadId, Identity())));
            Assert.NotEqual(here, other.Run(Identity));
            Assert.Equal(here, other.Run(() => ns.Run(Identity)));
            Assert.Equal(here, Identity());
        });
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    [InlineData("a/b")]
    public void Names_AreFileNames(string name) => Assert.Throws<ArgumentException>(() => NetworkNamespace.OpenNamed(name));

    private static string Identity() => File.ResolveLinkTarget("/proc/thread-self/ns/net", returnFinalTarget: false)!.Name;

    // This file lists the calling thread's links, whereas the .NET API returns the process's links.
    private static string[] Links() =>
        [.. File.ReadLines("/proc/thread-self/net/dev").Skip(2).Select(static l => l.Split(':')[0].Trim()).Order(StringComparer.Ordinal)];
}

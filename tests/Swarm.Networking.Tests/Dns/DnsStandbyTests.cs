// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Swarm.Agent.Networking;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Tests.Overlays;
using Process = System.Diagnostics.Process;

namespace Swarm.Networking.Tests.Dns;

/// <summary>Runs the real standby for a server in a private network namespace.</summary>
[Level(TestLevel.Smoke)]
[Needs(TestMachine.Root)]
public sealed class DnsStandbyTests : IAsyncDisposable
{
    private static readonly IPAddress Database = IPAddress.Parse("10.0.1.2");
    private readonly TemporaryDirectory _directory = new();
    private readonly NetworkNamespace _network = NetworkNamespace.Create();
    private readonly List<string> _problems = [];
    private readonly DnsServer _server;
    private readonly DnsStandby _standby;
    private bool _isProgramCorrupt;

    public DnsStandbyTests()
    {
        (Socket udp, Socket tcp) = _network.Run(static () =>
        {
            using var links = new LinkClient();
            links.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
            return DnsServer.Listen(IPEndPoint.Parse("127.0.0.11:53"));
        });
        var zone = new DnsZone([new DnsNetwork("back", [], [new DnsTask("db", [Database])])]) { IsClosed = true };
        _server = new DnsServer(udp, tcp, zone, new DnsServerOptions { Random = RandomNumberGenerator.Fill });
        _standby = new DnsStandby(_directory.Root, OpenProgram, _problems.Add);
        File.WriteAllText(_directory.At("task"), "");
    }

    public async ValueTask DisposeAsync()
    {
        _standby.Update([], []);
        await _server.DisposeAsync();
        _network.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task Killed_IsReplaced_AnswersAfterTheHandover_AndExitsWithTheLastTask()
    {
        Update();
        int first = Assert.Single(FindProcesses());
        Signal(first, PosixSignal.SIGKILL);
        await Eventually.TrueAsync("it is replaced", () =>
        {
            Update();
            return Task.FromResult(FindProcesses().Any(pid => pid != first));
        });

        Assert.True(_standby.HandOver());
        await _server.DisposeAsync();

        Assert.Equal([Database], await TaskDnsClient.ResolveAsync(_network, "db.back"));
        Assert.Empty(await TaskDnsClient.ResolveAsync(_network, "other"));
        File.Delete(_directory.At("task"));
        await Eventually.TrueAsync("it exits", () => Task.FromResult(FindProcesses().Length == 0));
    }

    [Fact]
    public async Task TerminatedByAServiceManager_IsNotReplaced_AndNamesTheSetting()
    {
        Update();
        Signal(Assert.Single(FindProcesses()), PosixSignal.SIGTERM);
        await Eventually.TrueAsync("it is missed", () =>
        {
            Update();
            return Task.FromResult(_problems.Count > 0);
        });

        MessageAssert.Mentions(Assert.Single(_problems), "KillMode=process");
        Assert.Empty(FindProcesses());
        Assert.False(_standby.HandOver());
    }

    [Fact]
    public async Task ProgramThatCannotRun_IsReportedOnce_AndTheServerKeepsAnswering()
    {
        _isProgramCorrupt = true;

        Update();
        Update();

        MessageAssert.Mentions(Assert.Single(_problems), _directory.Root);
        Assert.False(_standby.HandOver());
        Assert.Equal([Database], await TaskDnsClient.ResolveAsync(_network, "db"));
    }

    private static void Signal(int pid, PosixSignal signal)
    {
        using Process process = Process.GetProcessById(pid);
        Assert.True(process.SafeHandle.Signal(signal));
    }

    private void Update() => _standby.Update([(_server, null)], [_directory.At("task")]);

    private Stream? OpenProgram() =>
        _isProgramCorrupt
            ? new MemoryStream([0, 1, 2])
            : typeof(NodeNetworks).Assembly.GetManifestResourceStream(
                $"swarm-guest-{RuntimeInformation.OSArchitecture}".ToLowerInvariant()
            );

    private int[] FindProcesses() => [.. Directory.GetDirectories("/proc").Select(FindOwnPid).OfType<int>()];

    private int? FindOwnPid(string directory)
    {
        try
        {
            return
                int.TryParse(Path.GetFileName(directory), out int pid)
                && File.ReadAllText($"{directory}/cmdline").StartsWith(_directory.Root + "/", StringComparison.Ordinal)
                ? pid
                : null;
        }
        catch (IOException)
        {
            // The process has exited.
            return null;
        }
    }
}

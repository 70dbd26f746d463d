// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Raft.Storage;
using Swarm.Testing;
using static Swarm.Manager.Tests.Consensus.ManagerOnDisk;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>
/// Tests when a leaderless manager reports that too few managers are reachable. No other manager responds in these tests.
/// </summary>
public sealed class QuorumMonitorTests
{
    private readonly ListLogger _log = new();
    private readonly Running _manager;
    private readonly QuorumMonitor _monitor;

    public QuorumMonitorTests()
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(1));
        using (ManagerKeys keys = manager.OpenKeys())
        {
            manager
                .Directory.CreateJoined(
                    keys,
                    ClusterId,
                    new JoinResponse { RaftId = 1, Members = { MemberOf(1), MemberOf(2), MemberOf(3) } }
                )
                .Dispose();
        }

        _manager = manager.Start(new SimulationLoop(1));
        _monitor = new QuorumMonitor(_manager.Consensus, _manager.Writer, _manager.Host.Create("quorum"), _log);
    }

    [Fact]
    public void NoLeader_NoOtherManagerIsReachable_ReportsThemOnce()
    {
        Check();
        Check();

        string line = Assert.Single(_log.Lines);
        MessageAssert.Mentions(line, "1 of 3 managers", "at least 2");
        Assert.Contains("node2 (10.0.0.2:4242), node3 (10.0.0.3:4242)", line, StringComparison.Ordinal);
    }

    [Fact]
    public void NoLeader_OneManagerHasRejectedThisOne_SoItIsReachableAtFirst()
    {
        _manager.Consensus.Members.ReportRemoved(2, withNode: true);

        Check(seconds: 8);
        Assert.Empty(_log.Lines);

        // A quorum would have removed this manager by now.
        Check();
        Assert.Contains("1 of 3 managers are reachable", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public void Stop_DuringACheck_ReportsNothing()
    {
        _monitor.Check(hasLeader: false);
        _manager.Host.Loop.RunFor(TimeSpan.FromMinutes(1));
        _manager
            .Host.Create("test")
            .Post(() =>
            {
                _monitor.Check(hasLeader: false);
                _monitor.Stop();
            });

        _manager.Host.Loop.RunFor(TimeSpan.FromMinutes(1));

        Assert.Empty(_log.Lines);
    }

    // The first check only records the time. The second queries the other managers.
    private void Check(int seconds = 60)
    {
        Mailbox mailbox = _manager.Host.Create("test");
        for (int i = 0; i < 2; i++)
        {
            mailbox.Post(() => _monitor.Check(hasLeader: false));
            _manager.Host.Loop.RunFor(TimeSpan.FromSeconds(seconds));
        }
    }
}

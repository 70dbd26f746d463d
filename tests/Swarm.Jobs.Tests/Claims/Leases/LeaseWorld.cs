// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>
/// Three managers with a replicated log, and four nodes that all have the same leader-only work. Managers and nodes crash and lose their
/// network. Node clocks drift by up to 10%, and one node has longer leases than the others. The world records every time that work runs on
/// two nodes at once.
/// </summary>
internal sealed class LeaseWorld
{
    public static readonly string[] Work = ["invoices", "reports"];

    private const ulong FirstNode = 11;
    private const ulong LastNode = 14;
    private static readonly ConfChange[] Managers = [.. Enumerable.Range(1, 3).Select(static id => ReplicatedStores.Adding((ulong)id))];
    private readonly ReplicatedStores _managers;
    private readonly SeededRandom _random;
    private readonly TimeSpan _maxStopTime;
    private readonly SortedDictionary<ulong, SimulatedHost> _nodes = [];
    private readonly SortedDictionary<string, SimulatedHost> _running = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _terms = new(StringComparer.Ordinal);
    private int _programs;

    /// <param name="seed">The seed for all faults.</param>
    /// <param name="maxStopTime">The longest that work takes to stop after a stop request, measured by its node's clock.</param>
    public LeaseWorld(ulong seed, TimeSpan maxStopTime)
    {
        _maxStopTime = maxStopTime;
        _managers = new ReplicatedStores(seed, 3);
        _random = _managers.Loop.ForkRandom();
        _managers.Elect();
        for (ulong node = FirstNode; node <= LastNode; node++)
        {
            Start(node);
        }
    }

    public List<string> Violations { get; } = [];

    /// <summary>Gets how many times work has started.</summary>
    public int Starts { get; private set; }

    /// <summary>Gets whether all work is running.</summary>
    public bool IsAllRunning => Array.TrueForAll(Work, IsRunning);

    public bool RunUntilAllRuns(TimeSpan limit) => _managers.Loop.RunUntil(() => IsAllRunning, limit);

    /// <summary>Injects faults one at a time. All of them are cleared before the method returns.</summary>
    public void RunWithFaults(int faults)
    {
        for (int i = 0; i < faults; i++)
        {
            Wait(20);
            ulong manager = 1 + (ulong)_random.Next(3);
            ulong node = FirstNode + (ulong)_random.Next((int)(LastNode - FirstNode + 1));
            switch (_random.Next(5))
            {
                case 0:
                    _managers.Crash(manager);
                    Wait(10);
                    _managers.Start(manager, Managers);
                    break;
                case 1:
                    _managers.Crash(_nodes[node]);
                    Wait(10);
                    Start(node);
                    break;
                case 2:
                    _managers.Network.Isolate(_nodes[node].Name);
                    break;
                case 3:
                    _managers.Network.Isolate($"host{manager}");
                    break;
                default:
                    DisconnectLeaderFromManagers();
                    break;
            }

            Wait(30);
            _managers.Network.Heal();
        }
    }

    // The leader can still receive requests from nodes, but can no longer confirm its leadership.
    private void DisconnectLeaderFromManagers()
    {
        if (_managers.LeaderOrNone?.Host.Name is { } leader)
        {
            foreach (string other in Enumerable.Range(1, 3).Select(static id => $"host{id}").Where(host => host != leader))
            {
                _managers.Network.Cut(leader, other);
            }
        }
    }

    private void Wait(int maxSeconds) => _managers.Loop.RunFor(_random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(maxSeconds)));

    private bool IsRunning(string work) => _running.TryGetValue(work, out SimulatedHost? host) && !host.Crashed;

    private void Start(ulong node)
    {
        SimulatedHost host = _managers.Loop.AddHost($"node{node}");
        _nodes[node] = host;
        var mailboxes = new DriftingMailboxes(host, 0.9 + (0.2 * _random.NextDouble()));
        IRpcConnector connector = _managers.Connector(host.Name, node, mailboxes.Create("rpc"));
        LeaderOnlyRunner.Start(
            Work,
            attempt => connector.Connect($"host{1 + ((node + (ulong)attempt) % 3)}:4242", SwarmRoleNames.Manager),
            (term, stop) => RunAsync(host, mailboxes.Time, term, stop),
            mailboxes,
            $"program {_programs++}",
            NullLogger.Instance,
            node == LastNode ? new LeaseTimes(ClaimLimits.MaxLeaseDuration) : LeaseTimes.Default
        );
    }

    private async Task RunAsync(SimulatedHost host, TimeProvider time, LeaderContext term, CancellationToken stop)
    {
        Starts++;
        if (IsRunning(term.Name))
        {
            Violations.Add($"{term.Name} started on {host.Name}, but it still runs on {_running[term.Name].Name}");
        }

        if (term.FencingToken <= _terms.GetValueOrDefault(term.Name))
        {
            Violations.Add($"{term.Name} started with term {term.FencingToken} after term {_terms[term.Name]}");
        }

        _running[term.Name] = host;
        _terms[term.Name] = term.FencingToken;
        var stopRequested = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using (stop.Register(stopRequested.SetResult))
        {
            await stopRequested.Task;
        }

        await Task.Delay(_random.NextTimeSpan(TimeSpan.Zero, _maxStopTime), time, CancellationToken.None);
        if (_running[term.Name] == host)
        {
            _running.Remove(term.Name);
        }
    }
}

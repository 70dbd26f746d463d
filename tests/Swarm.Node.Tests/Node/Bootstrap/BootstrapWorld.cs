// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting.Tests;

/// <summary>A bug that a <see cref="BootstrapWorld"/> introduces deliberately.</summary>
public enum BootstrapBug
{
    None,
    MajorityIsEnough,
    ListIsNotStored,
}

/// <summary>
/// Bootstraps several peers from a seed. Every request, write and decision is a separate step, so a fault can occur between any two.
/// </summary>
internal sealed class BootstrapWorld
{
    private const int MaxCalmSteps = 150;

    private readonly SeededRandom _random;
    private readonly BootstrapBug _bug;
    private readonly Scenario _scenario;
    private readonly Machine[] _machines;
    private readonly string[] _all;
    private int _ids;
    private string? _violation;

    public BootstrapWorld(ulong seed, BootstrapBug bug)
    {
        _random = new SeededRandom(seed);
        _bug = bug;
        _scenario = (Scenario)Math.Max(0, _random.Next(4) - 1);
        _all =
        [
            .. "abcde"[..(_scenario == Scenario.LostDirectories ? 2 + _random.Next(3) : 3 + _random.Next(3))].Select(static c => $"{c}"),
        ];
        _machines = [.. _all.Select(static address => new Machine(address))];
        foreach (Machine machine in _machines)
        {
            if (_scenario == Scenario.LostDirectories)
            {
                machine.Found = _all;
            }
            else if (_scenario == Scenario.GrowingName)
            {
                machine.Found = _all[^2..];
            }
            else
            {
                machine.Found = PickMajority(machine);
            }
        }
    }

    private enum Scenario
    {
        LostDirectories,

        // Each machine sees a DNS name's new addresses at a different time.
        GrowingName,

        // Each machine sees an arbitrary majority. Differing lists may block startup, but must never produce two clusters.
        ChangingLists,
    }

    /// <summary>Gets whether all machines are in the same cluster.</summary>
    public bool IsFormed => _machines.All(m => m.Cluster is not null && m.Cluster == _machines[0].Cluster);

    /// <summary>Runs steps with faults, then without.</summary>
    /// <returns>The violated invariant, or null if there is none.</returns>
    public string? Run()
    {
        for (int bursts = _random.Next(120); bursts > 0 && _violation is null; bursts--)
        {
            Machine machine = _machines[_random.Next(_machines.Length)];
            if (_random.Next(8) == 0)
            {
                Disturb(machine);
                continue;
            }

            for (int steps = 1 + _random.Next(8); steps > 0; steps--)
            {
                Step(machine);
            }
        }

        Array.ForEach(_machines, m =>
        {
            m.Side = 0;
            m.Found = _all;
        });
        for (int step = 0; step < MaxCalmSteps && !IsFormed; step++)
        {
            Array.ForEach(_machines, Step);
        }

        // If only workers remain, the cluster is lost and they must wait for an operator.
        bool isLost = _machines.Any(static m => m.Cluster is not null) && !_machines.Any(static m => m.IsManager);
        return _violation ?? (IsFormed || isLost || _scenario == Scenario.ChangingLists ? null : "no cluster although all peers respond");
    }

    private void Disturb(Machine machine)
    {
        switch (_random.Next(6), _scenario)
        {
            case (0, _):
                machine.Crash();
                machine.Stored = _bug == BootstrapBug.ListIsNotStored ? [] : machine.Stored;
                break;
            case (1, _):
                machine.Side = _random.Next(3) / 2;
                break;
            case (_, Scenario.LostDirectories):
                machine.Crash();
                machine.Stored = [];
                machine.Cluster = null;
                machine.IsManager = false;
                break;
            case (_, Scenario.GrowingName):
                machine.Found = _all[^Math.Min(_all.Length, machine.Found.Length + 1)..];
                break;
            default:
                machine.Found = PickMajority(machine);
                break;
        }
    }

    private string[] PickMajority(Machine machine) =>
        [.. _all.OrderBy(a => a == machine.Address ? -1 : _random.Next(100)).Take((_all.Length / 2) + 1).Order(StringComparer.Ordinal)];

    private void Step(Machine machine)
    {
        if (!machine.IsUp)
        {
            machine.IsUp = true;
        }
        else if (machine.Next is { } next)
        {
            machine.Next = null;
            next();
        }
        else if (machine.Cluster is { } cluster)
        {
            machine.IsManager |= HasManager(machine, cluster);
        }
        else if (machine.Start is not null || machine.Found.Contains(machine.Address))
        {
            machine.Start ??= new BootstrapMachine($"{++_ids}", machine.Address, machine.Stored);
            IReadOnlyList<string> peers = machine.Start.BeginRound(machine.Found);
            machine.Served ??= machine.Start.State;
            machine.Next = () => Ask(machine, peers, new PeerReply[peers.Count], _random.Next(_all.Length), peers.Count);
        }
    }

    private void Ask(Machine machine, IReadOnlyList<string> peers, PeerReply[] replies, int first, int left)
    {
        if (left == 0)
        {
            Decide(machine, replies);
            return;
        }

        int index = (first + left) % peers.Count;
        Machine peer = _machines[Array.IndexOf(_all, peers[index])];
        PeerStateResponse? state = peer.IsManager ? new PeerStateResponse { ClusterId = peer.Cluster, JoinToken = "token" } : peer.Served;
        replies[index] = new PeerReply(peer.Address, Reaches(machine, peer) ? state : null);
        machine.Next = () => Ask(machine, peers, replies, first, left - 1);
    }

    private void Decide(Machine machine, PeerReply[] replies)
    {
        if (_bug == BootstrapBug.MajorityIsEnough && 2 * replies.Count(static r => r.State is null) <= replies.Length)
        {
            PeerStateResponse own = machine.Start!.State;
            replies =
            [
                .. replies.Select(r =>
                    r.State is not null
                        ? r
                        : r with
                        {
                            State = new PeerStateResponse
                            {
                                Address = r.Address,
                                Peers = { own.Peers },
                                CreatorId = own.Id,
                            },
                        }
                ),
            ];
        }

        switch (machine.Start!.EndRound(replies))
        {
            case BootstrapStep.Agree agree:
                machine.Next = () =>
                {
                    machine.Stored = agree.Peers;
                    machine.Served = machine.Start.State;
                };
                break;
            case BootstrapStep.Create:
                StopServing(machine, () => Enter(machine, $"cluster {++_ids}", isManager: true));
                break;
            case BootstrapStep.Join join:
                string cluster = join.Managers[0].State!.ClusterId;
                StopServing(machine, () =>
                    machine.Next = HasManager(machine, cluster) ? () => Enter(machine, cluster, isManager: false) : null
                );
                break;
            default:
                machine.Served = machine.Start.State;
                break;
        }
    }

    private static void StopServing(Machine machine, Action then) =>
        machine.Next = () =>
        {
            machine.Start = null;
            machine.Served = null;
            machine.Next = then;
        };

    private static bool Reaches(Machine machine, Machine peer) => peer.IsUp && peer.Side == machine.Side;

    private bool HasManager(Machine machine, string cluster) =>
        _machines.Any(m => m.IsManager && m.Cluster == cluster && Reaches(machine, m));

    private void Enter(Machine machine, string cluster, bool isManager)
    {
        machine.Cluster = cluster;
        machine.IsManager = isManager;
        _violation ??= _machines.Any(m => m.Cluster is not null && m.Cluster != cluster) ? "two clusters" : null;
    }

    private sealed class Machine(string address)
    {
        public string Address => address;

        public string[] Found { get; set; } = [];

        /// <summary>Gets or sets which side of a network partition the machine is on.</summary>
        public int Side { get; set; }

        public IReadOnlyList<string> Stored { get; set; } = [];

        public string? Cluster { get; set; }

        public bool IsManager { get; set; }

        public bool IsUp { get; set; }

        public BootstrapMachine? Start { get; set; }

        public PeerStateResponse? Served { get; set; }

        public Action? Next { get; set; }

        public void Crash()
        {
            IsUp = false;
            Start = null;
            Served = null;
            Next = null;
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using Reachability = Swarm.Api.RaftMemberStatus.Types.Reachability;

namespace Swarm.Manager.Tests.Roles;

/// <summary>
/// A cluster model around <see cref="ManagerCountMachine"/>. The Raft group converges on the desired roles at one step per second, and
/// every change is checked against the safety rules.
/// </summary>
internal sealed class ManagerCountWorld(int wanted)
{
    private readonly CertificateIssuer _issuer = new SimulatedCertificateIssuer(new SeededRandom(1));

    // Node → whether it is a voter.
    private readonly SortedDictionary<string, bool> _group = new(StringComparer.Ordinal);
    private readonly Dictionary<string, DateTimeOffset> _offSince = [];
    private readonly Dictionary<string, string> _addresses = [];
    private ManagerMember[] _members = [];
    private DateTimeOffset _observedSince;

    public TestState State { get; } = new();

    public ManagerCountMachine Machine { get; private set; } = new(wanted, "");

    public string Leader { get; private set; } = "";

    /// <summary>The nodes that never become members after a promotion.</summary>
    public HashSet<string> CannotJoin { get; } = [];

    /// <summary>The applied changes, for example "Promote b".</summary>
    public List<string> Changes { get; } = [];

    public List<TooFewManagers> Reports { get; } = [];

    /// <summary>Runs between a decision and its write.</summary>
    public Action BeforeWrite { get; set; } = static () => { };

    /// <summary>The voter IDs, sorted and separated by spaces.</summary>
    public string Voters => string.Join(' ', _group.Where(static m => m.Value).Select(static m => m.Key));

    public IEnumerable<Node> Nodes => State.View.All<Node>();

    private bool HasQuorum => 2 * _group.Count(m => m.Value && IsOn(m.Key)) > _group.Count(static m => m.Value);

    /// <summary>Creates a cluster with a machine for each letter. The first node is the leader.</summary>
    public static ManagerCountWorld Create(int wanted, string managers, string workers = "")
    {
        var world = new ManagerCountWorld(wanted);
        foreach (char id in managers + workers)
        {
            world.Add($"{id}", isManager: managers.Contains(id, StringComparison.Ordinal));
        }

        world.Elect($"{managers[0]}");
        return world;
    }

    public bool IsOn(string id) => !_offSince.ContainsKey(id);

    public void Add(string id, string? address = null, string? hostname = null, string zone = "", bool isManager = false)
    {
        Node node = TestObjects.Node(id, NodeState.Ready);
        _addresses[id] = address ?? $"host-{id}:4242";
        node.Description = new NodeDescription
        {
            Hostname = hostname ?? id,
            Engine = new EngineDescription { Labels = { [NodeProcesses.ManagerAddressLabel] = _addresses[id], ["zone"] = zone } },
        };
        if (isManager)
        {
            node.Role = node.Spec.DesiredRole = NodeRole.Manager;
            _group[id] = true;
        }

        State.Put(node);
    }

    public void Change(string id, Action<Node> change)
    {
        Node old = State.Get<Node>(id)!;
        Node node = old.Clone();
        change(node);
        State.Put(node).Meta.CreatedAt = old.Meta.CreatedAt;
    }

    public void SetRole(string id, NodeRole role) => Change(id, n => n.Spec.DesiredRole = role);

    public void TurnOff(string id)
    {
        _offSince.TryAdd(id, State.Now);
        Change(id, static n => n.Status.State = NodeState.Down);
    }

    public void TurnOn(string id)
    {
        _offSince.Remove(id);
        Change(id, static n => n.Status.State = NodeState.Ready);
    }

    /// <summary>Starts a leadership term. A different manager gets its own state machine.</summary>
    public void Elect(string id)
    {
        Machine.StopLeading();
        Machine = id == Leader ? Machine : new ManagerCountMachine(wanted, id);
        Leader = id;
        _members = [];
        _observedSince = State.Now;
        Machine.OnChanges(State.View, State.TakeChanges(), State.Now);
        Machine.OnMembers(_members, State.Now);
        Machine.StartLeading(State.View, State.Now);
    }

    /// <summary>Advances time while the leader is paused.</summary>
    public void Pause(int seconds) => _observedSince = State.Now += TimeSpan.FromSeconds(seconds);

    public void Run(int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            State.Now += TimeSpan.FromSeconds(1);
            if (HasQuorum)
            {
                ChangeGroup();
            }

            if (HasQuorum && !(IsOn(Leader) && _group.GetValueOrDefault(Leader)))
            {
                Elect(_group.First(m => m.Value && IsOn(m.Key)).Key);
            }

            Machine.OnChanges(State.View, State.TakeChanges(), State.Now);
            ManagerMember[] members =
            [
                .. _group.Select(m => new ManagerMember(
                    m.Key,
                    _addresses[m.Key],
                    m.Key == Leader,
                    IsOn(m.Key) switch
                    {
                        false => Reachability.Unreachable,
                        true when m.Value => Reachability.Reachable,
                        true => Reachability.Unknown,
                    }
                )
                {
                    IsLearner = !m.Value,
                }),
            ];
            if (!members.SequenceEqual(_members))
            {
                Machine.OnMembers(_members = members, State.Now);
            }

            if (Machine.NextTimer <= State.Now)
            {
                Machine.OnTimer(State.Now);
            }

            Execute(Machine.Outputs.Take());
        }
    }

    private static bool IsManager(Node node) => node.Spec.DesiredRole == NodeRole.Manager;

    // How many more manager failures the group can tolerate.
    private int GetTolerance(string without = "") =>
        _group.Count(m => m.Value && m.Key != without && IsOn(m.Key)) - (_group.Count(m => m.Value && m.Key != without) / 2) - 1;

    private void ChangeGroup()
    {
        foreach (Node node in Nodes)
        {
            bool isMember = _group.TryGetValue(node.Id, out bool isVoter);
            if (!IsManager(node) && isMember)
            {
                if (GetTolerance(without: node.Id) >= 0)
                {
                    _group.Remove(node.Id);
                }
            }
            else if (node.Role != node.Spec.DesiredRole)
            {
                Change(node.Id, static n => n.Role = n.Spec.DesiredRole);
            }
            else if (IsManager(node) && !isVoter && IsOn(node.Id) && !CannotJoin.Contains(node.Id))
            {
                _group[node.Id] = isMember;
            }
        }
    }

    private void Execute(IReadOnlyList<MachineOutput> outputs)
    {
        Reports.AddRange(outputs.OfType<TooFewManagers>());
        if (outputs.OfType<ManagerChange>().SingleOrDefault() is not { } change)
        {
            return;
        }

        CheckSafety(change);
        BeforeWrite();
        bool isApplied = change.TryApply(new TestTransaction(State), _issuer, _members);
        if (isApplied)
        {
            Changes.Add($"{change.Kind} {change.Node.Id}");
            if (State.Get<Node>(change.Node.Id) is { } written)
            {
                written.Meta.CreatedAt = change.Node.Meta.CreatedAt;
            }
        }

        Machine.OnChanges(State.View, State.TakeChanges(), State.Now);
        Machine.OnWritten(change, isApplied, State.Now);
    }

    private void CheckSafety(ManagerChange change)
    {
        string id = change.Node.Id;
        int voters = _group.Count(static m => m.Value);
        Assert.True(HasQuorum, "a change without a majority");
        if (change.Kind == ManagerChangeKind.CancelDemotion)
        {
            Assert.True(IsOn(id) && GetTolerance(without: id) < 0, "the demotion can complete");
            return;
        }

        Assert.True(_group.Keys.All(member => IsManager(State.Get<Node>(member)!)), "a change during a demotion");
        if (change.Kind == ManagerChangeKind.CancelPromotion)
        {
            Assert.False(_group.GetValueOrDefault(id), "the promotion is complete");
            return;
        }

        Assert.True(Nodes.Count(IsManager) == voters, "a change during a promotion");
        bool isReplaced = !IsOn(id) && Nodes.Any(n => n.Id != id && _addresses[n.Id] == _addresses[id] && IsOn(n.Id));
        bool allAreOn = _group.Keys.All(IsOn);
        TimeSpan observed = State.Now - _observedSince;
        Assert.True(
            change.Kind switch
            {
                ManagerChangeKind.Remove => isReplaced && !_group.ContainsKey(id),
                ManagerChangeKind.Promote => IsOn(id)
                    && change.Node.Spec.Availability != NodeSpec.Types.Availability.Drain
                    && (voters < wanted || (voters == wanted && allAreOn)),
                _ when IsOn(id) => allAreOn && (voters > wanted || voters % 2 == 0) && observed >= ManagerCountMachine.ChangeDelay,
                _ => isReplaced
                    || (State.Now - _offSince[id] >= ManagerCountMachine.ChangeDelay && observed >= ManagerCountMachine.ChangeDelay),
            },
            $"{change.Kind} {id} with the voters {Voters}: {change.Reason}"
        );
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using NodeState = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Indexes nodes for <see cref="ManagerCountMachine"/> during one leadership term, so that a full scan is needed only to choose a manager
/// or after the managers or their sites change. This type is not thread-safe.
/// </summary>
internal sealed class ManagerCandidates
{
    private readonly Func<string, bool> _isPaused;

    // IDs of the nodes eligible for promotion, and the subset that is better placed than a current manager.
    private readonly SortedSet<string> _usable = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _better = new(StringComparer.Ordinal);

    // Node IDs grouped by ManagerSite.GetMachine, and the machines still to be checked for a replaced worker.
    private readonly Dictionary<string, List<string>> _machines = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _unchecked = new(StringComparer.Ordinal);

    private string[]? _managerIds;
    private ManagerSite[] _sites = [];

    /// <summary>Builds the index from all nodes.</summary>
    /// <param name="view">The current state.</param>
    /// <param name="isPaused">Returns whether promotion is temporarily blocked for a node ID.</param>
    public ManagerCandidates(IStoreReader view, Func<string, bool> isPaused)
    {
        View = view;
        _isPaused = isPaused;
        foreach (Node node in view.All<Node>())
        {
            UpdateMachine(null, node);
        }
    }

    /// <summary>Gets or sets the current state. After setting it, call <see cref="OnNodeChanged"/> for each changed node.</summary>
    public IStoreReader View { get; set; }

    /// <summary>Gets whether any candidate is better placed than a current manager.</summary>
    public bool HasBetterCandidate => _better.Any(id => !_isPaused(id));

    public static bool IsManager(Node? node) => node?.Spec?.DesiredRole == NodeRole.Manager;

    /// <summary>Determines whether a node is a ready worker that has opted in to promotion.</summary>
    public static bool IsCandidate(Node? node) =>
        node is { Role: NodeRole.Worker, Status.State: NodeState.Ready, Spec.DesiredRole: NodeRole.Worker }
        && node.Spec.Availability != NodeSpec.Types.Availability.Drain
        && ManagerSite.GetOfferedAddress(node).Length > 0;

    /// <summary>
    /// Updates the index after a node changes. The old value is null for an addition, and the new value is null for a removal.
    /// </summary>
    public void OnNodeChanged(Node? old, Node? node)
    {
        _managerIds = IsManager(old) == IsManager(node) ? _managerIds : null;
        UpdateMachine(old, node);
        UpdateCandidate((node ?? old)!.Id, node);
    }

    /// <summary>Gets the nodes whose desired role is manager, in store order.</summary>
    public Node[] GetManagers()
    {
        _managerIds ??= [.. View.All<Node>().Where(IsManager).Select(static n => n.Id)];
        return Array.ConvertAll(_managerIds, id => View.Get<Node>(id)!);
    }

    /// <summary>Sets the current managers' sites. Call this before querying candidates.</summary>
    public void SetSites(ManagerSite[] sites)
    {
        if (sites.Length == _sites.Length && sites.Zip(_sites).All(static pair => pair.First.IsSameAs(pair.Second)))
        {
            return;
        }

        _sites = sites;
        foreach (Node node in View.All<Node>())
        {
            UpdateCandidate(node.Id, node);
        }
    }

    /// <summary>Counts the candidates, up to a maximum.</summary>
    public int Count(int max) => _usable.Where(id => !_isPaused(id)).Take(max).Count();

    /// <summary>Returns the candidates in store order, optionally only those better placed than a current manager.</summary>
    public ManagerSite[] Read(bool onlyBetter) =>
        [
            .. View.All<Node>()
                .Where(n => (onlyBetter ? _better : _usable).Contains(n.Id) && !_isPaused(n.Id))
                .Select(static n => new ManagerSite(n, ManagerSite.GetOfferedAddress(n))),
        ];

    /// <summary>Finds the node that replaced a DOWN node when its machine rejoined.</summary>
    public Node? FindSuccessor(Node node) =>
        node.Status?.State != NodeState.Down
            ? null
            : ReadMachine(ManagerSite.GetMachine(node))
                .FirstOrDefault(next =>
                    next.Status?.State == NodeState.Ready && ManagerSite.IsSuccessor(node, next, ManagerCountMachine.ChangeDelay)
                );

    /// <summary>Finds a worker whose machine has rejoined as a different node.</summary>
    public Node? FindReplacedWorker()
    {
        while (_unchecked.Min is { } machine)
        {
            if (ReadMachine(machine).FirstOrDefault(n => !IsManager(n) && FindSuccessor(n) is not null) is { } former)
            {
                return former;
            }

            _unchecked.Remove(machine);
        }

        return null;
    }

    private static void Set(SortedSet<string> set, string item, bool isMember) => _ = isMember ? set.Add(item) : set.Remove(item);

    private IEnumerable<Node> ReadMachine(string machine) => (_machines.GetValueOrDefault(machine) ?? []).Select(id => View.Get<Node>(id)!);

    private void UpdateCandidate(string id, Node? node)
    {
        ManagerSite? site = IsCandidate(node) ? new ManagerSite(node!, ManagerSite.GetOfferedAddress(node!)) : null;
        bool isUsable = site is not null && (!site.IsLoopback || _sites.All(static s => s.IsLoopback));
        Set(_usable, id, isUsable);
        Set(_better, id, isUsable && _sites.Any(m => site!.Overlap(_sites.Where(other => other != m)) < m.Overlap(_sites)));
    }

    private void UpdateMachine(Node? old, Node? node)
    {
        string former = ManagerSite.GetMachine(old);
        string machine = ManagerSite.GetMachine(node);
        if (former != machine && _machines.TryGetValue(former, out List<string>? left) && left.Remove(old!.Id) && left.Count == 0)
        {
            _machines.Remove(former);
            _unchecked.Remove(former);
        }

        if (machine.Length == 0)
        {
            return;
        }

        List<string> ids = _machines[machine] = _machines.GetValueOrDefault(machine) ?? [];
        if (former != machine)
        {
            ids.Add(node!.Id);
        }

        Set(_unchecked, machine, ids.Count > 1);
    }
}

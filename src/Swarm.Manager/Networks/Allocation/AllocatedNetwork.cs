// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>A network, its addresses, and the tasks and nodes that use it. Not thread-safe.</summary>
internal sealed class AllocatedNetwork(string id)
{
    // Task counts by node ID. Unassigned tasks are counted under the empty string.
    private readonly Dictionary<string, int> _tasks = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _attached = new(StringComparer.Ordinal);
    private int _taskCount;

    // The number of tasks on attached nodes.
    private int _tasksOnAttached;
    private bool _isUsageHigh;
    private string? _warning;

    public string Id { get; } = id;

    /// <summary>The stored network, or null if it was removed while tasks were still using it.</summary>
    public Network? Network { get; set; }

    public string Name => Network?.Spec?.Annotations?.Name is { Length: > 0 } name ? name : Id;

    /// <summary>The subnets, IPv4 first. Empty if the network is unallocated or node-local.</summary>
    public IReadOnlyList<Subnet> Subnets { get; set; } = [];

    /// <summary>The VXLAN IDs.</summary>
    public IReadOnlyList<uint> VxlanIds { get; set; } = [];

    /// <summary>Whether allocation for the network is complete.</summary>
    public bool IsAllocated => Network?.DriverState is not null && Network.Ipam is not null;

    /// <summary>Whether the VXLAN ID or addresses collide with another network's. Only preexisting state can cause this.</summary>
    public bool HasConflict { get; private set; }

    /// <summary>Whether tasks or nodes use the network.</summary>
    public bool IsUsed => _taskCount > 0 || _attached.Count > 0;

    /// <summary>The nodes that have a load balancer address on this network.</summary>
    public IReadOnlyCollection<string> AttachedNodes => _attached;

    /// <summary>Adds a task, and returns true if it is the first on its node.</summary>
    public bool AddTask(string nodeId)
    {
        int tasks = _tasks.GetValueOrDefault(nodeId) + 1;
        _tasks[nodeId] = tasks;
        _taskCount++;
        _tasksOnAttached += _attached.Contains(nodeId) ? 1 : 0;
        return tasks == 1;
    }

    /// <summary>Removes a task, and returns true if it was the last on its node.</summary>
    public bool RemoveTask(string nodeId)
    {
        int tasks = _tasks[nodeId] - 1;
        _taskCount--;
        _tasksOnAttached -= _attached.Contains(nodeId) ? 1 : 0;
        if (tasks > 0)
        {
            _tasks[nodeId] = tasks;
            return false;
        }

        _tasks.Remove(nodeId);
        return true;
    }

    public bool IsAttached(string nodeId) => _attached.Contains(nodeId);

    public void Attach(string nodeId)
    {
        if (_attached.Add(nodeId))
        {
            _tasksOnAttached += _tasks.GetValueOrDefault(nodeId);
        }
    }

    public void Detach(string nodeId)
    {
        if (_attached.Remove(nodeId))
        {
            _tasksOnAttached -= _tasks.GetValueOrDefault(nodeId);
        }
    }

    /// <summary>
    /// Gets how many addresses to reserve for node load balancers. Any task may land on a node that is not yet attached, and that node
    /// needs a load balancer address to connect the task to services.
    /// </summary>
    /// <param name="nodes">The number of nodes in the cluster.</param>
    /// <param name="newTasks">The number of tasks that will be added.</param>
    public int GetReserve(int nodes, int newTasks) =>
        Math.Max(0, Math.Min(nodes - _attached.Count, _taskCount - _tasksOnAttached + newTasks));

    public bool HasFamily(bool isIPv6) => Subnets.Any(s => s.Range.IsIPv6 == isIPv6);

    /// <summary>Checks whether each address family has more free addresses than the reserve.</summary>
    public bool HasCapacity(int reserve) => HasCapacity(false, reserve) && HasCapacity(true, reserve);

    /// <summary>Gets the owner of an address on this network, or null if it has none.</summary>
    public NumberOwner? FindOwner(string address) =>
        Subnet.TryFind(Subnets, address, out Subnet? subnet, out UInt128 number) ? subnet.Numbers.FindOwner(number) : null;

    public bool IsOwner(string address, NumberOwner owner) => FindOwner(address) == owner;

    /// <summary>
    /// Raises a warning when IPv4 usage reaches 80%, and not again until it has dropped below 70%. Returns true if a warning is pending.
    /// </summary>
    public bool CheckUsage()
    {
        UInt128 used = UInt128.Zero,
            total = UInt128.Zero;
        for (int i = 0; i < Subnets.Count; i++)
        {
            used += Subnets[i].Range.IsIPv6 ? UInt128.Zero : Subnets[i].Numbers.Used;
            total += Subnets[i].Range.IsIPv6 ? UInt128.Zero : Subnets[i].Numbers.Total;
        }

        bool isHigh = total > UInt128.Zero && used * 5u >= total * 4u;
        if (isHigh && !_isUsageHigh)
        {
            // Omit the total, which would disagree with 'network inspect' because that includes the gateway.
            UInt128 free = total - used;
            _warning =
                $"network {Name} has only {free} free {(free == UInt128.One ? "address" : "addresses")}. "
                + "Use another network for new services, or remove tasks";
        }

        _isUsageHigh = isHigh || (_isUsageHigh && used * 10u >= total * 7u);
        return _warning is not null;
    }

    /// <summary>Sets <see cref="HasConflict"/>, raising a warning if there is a conflict.</summary>
    public void SetConflict(bool hasConflict)
    {
        HasConflict = hasConflict;
        _warning = hasConflict
            ? $"network {Name} has the same addresses or VXLAN ID as another network. Create a new network and move the services to it"
            : null;
    }

    /// <summary>Returns and clears the pending warning, if any.</summary>
    public string? TakeWarning()
    {
        string? warning = _warning;
        _warning = null;
        return warning;
    }

    private bool HasCapacity(bool isIPv6, int reserve)
    {
        bool hasRange = false;
        UInt128 free = UInt128.Zero;
        for (int i = 0; i < Subnets.Count; i++)
        {
            if (Subnets[i].Range.IsIPv6 == isIPv6)
            {
                hasRange = true;
                free += Subnets[i].Numbers.Free;
            }
        }

        return !hasRange || free > (uint)reserve;
    }
}

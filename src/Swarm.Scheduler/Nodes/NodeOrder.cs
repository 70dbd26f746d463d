// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Nodes in the common order: by number of active tasks, then by id.</summary>
/// <remarks>
/// The order is divided into short sorted lists. So a node that moves shifts only a few others, also in a cluster with many nodes.
/// </remarks>
internal sealed class NodeOrder
{
    private const int MaxPart = 512;

    private readonly List<List<NodeInfo>> _parts =
    [
        [],
    ];

    public int Count { get; private set; }

    /// <summary>Increases with each change. A place is valid until the version changes.</summary>
    public long Version { get; private set; }

    public IEnumerable<NodeInfo> Nodes => _parts.SelectMany(static p => p);

    public void Add(NodeInfo node)
    {
        (int part, int index) = PlaceOf(node.ActiveTasks, node.Id);
        List<NodeInfo> nodes = _parts[part];
        nodes.Insert(index, node);
        if (nodes.Count > MaxPart)
        {
            const int Half = MaxPart / 2;
            _parts.Insert(part + 1, nodes.GetRange(Half, nodes.Count - Half));
            nodes.RemoveRange(Half, nodes.Count - Half);
        }

        Count++;
        Version++;
    }

    public void Remove(NodeInfo node)
    {
        (int part, int index) = PlaceOf(node.ActiveTasks, node.Id);
        List<NodeInfo> nodes = _parts[part];
        nodes.RemoveAt(index);
        if (part + 1 < _parts.Count && nodes.Count + _parts[part + 1].Count <= MaxPart / 2)
        {
            nodes.AddRange(_parts[part + 1]);
            _parts.RemoveAt(part + 1);
        }
        else if (nodes.Count == 0 && _parts.Count > 1)
        {
            _parts.RemoveAt(part);
        }

        Count--;
        Version++;
    }

    public bool Contains(NodeInfo node)
    {
        (int Part, int Index) place = PlaceOf(node.ActiveTasks, node.Id);
        return ReferenceEquals(At(ref place), node);
    }

    /// <summary>Gets the place of the first node that is not before a position in the order.</summary>
    public (int Part, int Index) PlaceOf(int activeTasks, string id)
    {
        int part = 0;
        int last = _parts.Count - 1;
        while (part < last)
        {
            int middle = (part + last) / 2;
            if (IsBefore(_parts[middle][^1], activeTasks, id))
            {
                part = middle + 1;
            }
            else
            {
                last = middle;
            }
        }

        List<NodeInfo> nodes = _parts[part];
        int index = 0;
        int end = nodes.Count;
        while (index < end)
        {
            int middle = (index + end) / 2;
            if (IsBefore(nodes[middle], activeTasks, id))
            {
                index = middle + 1;
            }
            else
            {
                end = middle;
            }
        }

        return (part, index);
    }

    /// <summary>Gets the node at a place. Null at the end of the order.</summary>
    /// <param name="place">The place. If it is at the end of a part, it moves to the next part.</param>
    public NodeInfo? At(ref (int Part, int Index) place)
    {
        while (place.Index >= _parts[place.Part].Count)
        {
            if (place.Part + 1 >= _parts.Count)
            {
                return null;
            }

            place = (place.Part + 1, 0);
        }

        return _parts[place.Part][place.Index];
    }

    /// <summary>Gets the last node before a position in the order. Null if there is none.</summary>
    public NodeInfo? Before(int activeTasks, string id)
    {
        (int part, int index) = PlaceOf(activeTasks, id);
        if (index > 0)
        {
            return _parts[part][index - 1];
        }

        return part > 0 ? _parts[part - 1][^1] : null;
    }

    private static bool IsBefore(NodeInfo node, int activeTasks, string id) =>
        node.ActiveTasks < activeTasks || (node.ActiveTasks == activeTasks && string.CompareOrdinal(node.Id, id) < 0);
}

/// <summary>Reads a <see cref="NodeOrder"/> from the start, also while nodes move to other places in the order.</summary>
internal sealed class NodeCursor(NodeOrder order)
{
    private (int Part, int Index) _next;
    private long _version = order.Version;
    private int _activeTasks = -1;
    private string _id = "";

    /// <summary>Gets the next node. Null at the end.</summary>
    public NodeInfo? Next()
    {
        if (_version != order.Version)
        {
            // Placed tasks moved some nodes. Continue after the position of the last node.
            _version = order.Version;
            _next = order.PlaceOf(_activeTasks, _id);
            if (order.At(ref _next) is { } same && same.ActiveTasks == _activeTasks && same.Id == _id)
            {
                _next.Index++;
            }
        }

        if (order.At(ref _next) is not { } node)
        {
            return null;
        }

        _next.Index++;
        _activeTasks = node.ActiveTasks;
        _id = node.Id;
        return node;
    }
}

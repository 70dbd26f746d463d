// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Keeps nodes in load order: by active task count, then by ID.</summary>
/// <remarks>Nodes are stored in short sorted segments, so moving one shifts only a few others, even in a large cluster.</remarks>
internal sealed class NodeOrder
{
    private const int MaxChunkSize = 512;

    private readonly List<List<NodeInfo>> _chunks =
    [
        [],
    ];

    public int Count { get; private set; }

    /// <summary>Gets a counter that increments on every change. Positions are valid only until it changes.</summary>
    public long Version { get; private set; }

    public IEnumerable<NodeInfo> Nodes => _chunks.SelectMany(static p => p);

    public void Add(NodeInfo node)
    {
        (int part, int index) = PlaceOf(node.ActiveTasks, node.Id);
        List<NodeInfo> nodes = _chunks[part];
        nodes.Insert(index, node);
        if (nodes.Count > MaxChunkSize)
        {
            const int Half = MaxChunkSize / 2;
            _chunks.Insert(part + 1, nodes.GetRange(Half, nodes.Count - Half));
            nodes.RemoveRange(Half, nodes.Count - Half);
        }

        Count++;
        Version++;
    }

    public void Remove(NodeInfo node)
    {
        (int part, int index) = PlaceOf(node.ActiveTasks, node.Id);
        List<NodeInfo> nodes = _chunks[part];
        nodes.RemoveAt(index);
        if (part + 1 < _chunks.Count && nodes.Count + _chunks[part + 1].Count <= MaxChunkSize / 2)
        {
            nodes.AddRange(_chunks[part + 1]);
            _chunks.RemoveAt(part + 1);
        }
        else if (nodes.Count == 0 && _chunks.Count > 1)
        {
            _chunks.RemoveAt(part);
        }

        Count--;
        Version++;
    }

    public bool Contains(NodeInfo node)
    {
        (int Part, int Index) place = PlaceOf(node.ActiveTasks, node.Id);
        return ReferenceEquals(At(ref place), node);
    }

    /// <summary>Gets the position of the first node that sorts at or after the given key.</summary>
    public (int Part, int Index) PlaceOf(int activeTasks, string id)
    {
        int part = 0;
        int last = _chunks.Count - 1;
        while (part < last)
        {
            int middle = (part + last) / 2;
            if (IsBefore(_chunks[middle][^1], activeTasks, id))
            {
                part = middle + 1;
            }
            else
            {
                last = middle;
            }
        }

        List<NodeInfo> nodes = _chunks[part];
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

    /// <summary>Gets the node at a position, or null if past the end.</summary>
    /// <param name="place">The position, which is advanced to the next segment if it is at the end of one.</param>
    public NodeInfo? At(ref (int Part, int Index) place)
    {
        while (place.Index >= _chunks[place.Part].Count)
        {
            if (place.Part + 1 >= _chunks.Count)
            {
                return null;
            }

            place = (place.Part + 1, 0);
        }

        return _chunks[place.Part][place.Index];
    }

    /// <summary>Gets the last node that sorts before the given key, or null if there is none.</summary>
    public NodeInfo? Before(int activeTasks, string id)
    {
        (int part, int index) = PlaceOf(activeTasks, id);
        if (index > 0)
        {
            return _chunks[part][index - 1];
        }

        return part > 0 ? _chunks[part - 1][^1] : null;
    }

    private static bool IsBefore(NodeInfo node, int activeTasks, string id) =>
        node.ActiveTasks < activeTasks || (node.ActiveTasks == activeTasks && string.CompareOrdinal(node.Id, id) < 0);
}

/// <summary>Iterates over a <see cref="NodeOrder"/>, tolerating reordering between calls.</summary>
internal sealed class NodeCursor(NodeOrder order)
{
    private (int Part, int Index) _next;
    private long _version = order.Version;
    private int _activeTasks = -1;
    private string _id = "";

    /// <summary>Gets the next node, or null at the end.</summary>
    public NodeInfo? Next()
    {
        if (_version != order.Version)
        {
            // Placements have reordered the nodes. Resume after the last returned sort key.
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

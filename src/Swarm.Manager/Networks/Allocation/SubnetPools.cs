// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Tracks the subnets in use and the pools that new ones are allocated from. Not thread-safe.</summary>
internal sealed class SubnetPools
{
    private const int DefaultLength = 24;

    private static readonly AddressRange DefaultPool = new(false, 10u << 24, 8);

    private readonly RangeTree _ipv4 = new(32);
    private readonly RangeTree _ipv6 = new(128);
    private readonly Dictionary<AddressRange, int> _ranges = [];
    private IReadOnlyList<AddressRange> _pools = [DefaultPool];
    private AddressRange? _lastAllocated;
    private DateTimeOffset _lastAllocatedAt = DateTimeOffset.MinValue;
    private UInt128 _total = Size(DefaultPool);
    private UInt128 _used;

    /// <summary>The prefix length of new ranges.</summary>
    public int Length { get; private set; } = DefaultLength;

    /// <summary>The pools, formatted for messages.</summary>
    public string Text => string.Join(", ", _pools);

    /// <summary>Whether at least 80% of the pools' addresses are allocated to networks.</summary>
    public bool IsNearlyFull => _used * 5u >= _total * 4u;

    /// <summary>Loads the cluster's pool settings. Returns false if they are unchanged.</summary>
    public bool Configure(Cluster? cluster)
    {
        var pools = new List<AddressRange>();
        foreach (string text in cluster?.DefaultAddressPool ?? [])
        {
            if (AddressRange.TryParse(text) is { IsIPv6: false } pool)
            {
                pools.Add(pool);
            }
        }

        uint size = cluster?.SubnetSize ?? 0;
        int length = size is > 0 and <= 32 ? (int)size : DefaultLength;
        IReadOnlyList<AddressRange> sorted = pools.Count == 0 ? [DefaultPool] : [.. pools.OrderBy(static p => p.First)];
        if (length == Length && sorted.SequenceEqual(_pools))
        {
            return false;
        }

        Length = length;
        _pools = sorted;
        _total = UInt128.Zero;
        _used = UInt128.Zero;
        foreach (AddressRange pool in _pools)
        {
            _total += Size(pool);
        }

        foreach ((AddressRange range, int networks) in _ranges)
        {
            _used += SizeInPools(range) * (uint)networks;
        }

        return true;
    }

    /// <summary>Marks a network's range as allocated.</summary>
    /// <param name="createdAt">The network's creation time when loading at the start of a term, or null for a new allocation.</param>
    public void Add(AddressRange range, DateTimeOffset? createdAt)
    {
        Reserve(range);
        _ranges[range] = _ranges.GetValueOrDefault(range) + 1;
        _used += SizeInPools(range);
        if (!range.IsIPv6 && !(createdAt < _lastAllocatedAt) && _pools.Any(p => p.Contains(false, range.First)))
        {
            _lastAllocated = range;
            _lastAllocatedAt = createdAt ?? _lastAllocatedAt;
        }
    }

    /// <summary>Releases a network's range.</summary>
    public void Remove(AddressRange range)
    {
        Unreserve(range);
        _used -= SizeInPools(range);
        if (--_ranges[range] == 0)
        {
            _ranges.Remove(range);
        }
    }

    /// <summary>Excludes a range until <see cref="Unreserve"/> is called.</summary>
    public void Reserve(AddressRange range) => Tree(range).Add(range.First, range.PrefixLength);

    public void Unreserve(AddressRange range) => Tree(range).Remove(range.First, range.PrefixLength);

    public bool Overlaps(AddressRange range) => Tree(range).Overlaps(range.First, range.PrefixLength);

    /// <summary>Gets the next free range after the one most recently allocated, which delays reuse of a removed network's range.</summary>
    /// <returns>The range, or null if none is free with this prefix length.</returns>
    public AddressRange? Next(int length) =>
        (_lastAllocated is { } given ? Find(length, given.Last + UInt128.One) : null) ?? Find(length, UInt128.Zero);

    private static UInt128 Size(AddressRange range) => UInt128.One << range.HostBits;

    // CIDR ranges are either disjoint or nested.
    private static UInt128 Overlap(AddressRange pool, AddressRange range)
    {
        if (range.IsIPv6)
        {
            return UInt128.Zero;
        }

        if (pool.Contains(false, range.First))
        {
            return UInt128.Min(Size(range), Size(pool));
        }

        return range.Contains(false, pool.First) ? Size(pool) : UInt128.Zero;
    }

    private UInt128 SizeInPools(AddressRange range)
    {
        UInt128 size = UInt128.Zero;
        foreach (AddressRange pool in _pools)
        {
            size += Overlap(pool, range);
        }

        return size;
    }

    private RangeTree Tree(AddressRange range) => range.IsIPv6 ? _ipv6 : _ipv4;

    private AddressRange? Find(int length, UInt128 from)
    {
        foreach (AddressRange pool in _pools)
        {
            if (pool.PrefixLength <= length && _ipv4.FindFree(length, UInt128.Max(from, pool.First)) is { } free && free <= pool.Last)
            {
                return new AddressRange(false, free, length);
            }
        }

        return null;
    }
}

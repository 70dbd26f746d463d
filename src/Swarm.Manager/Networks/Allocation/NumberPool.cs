// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <summary>A pool of exclusively owned numbers, such as subnet addresses, ports or VXLAN IDs. Not thread-safe.</summary>
/// <remarks>Numbers are allocated sequentially with wraparound, which delays reuse as long as possible.</remarks>
/// <param name="bits">The bit width of the numbers.</param>
/// <param name="first">The lowest number to allocate automatically. Users can explicitly request numbers outside this range.</param>
/// <param name="last">The highest number to allocate automatically.</param>
internal sealed class NumberPool(int bits, UInt128 first, UInt128 last)
{
    private readonly RangeTree _used = new(bits);
    private readonly Dictionary<UInt128, NumberOwner> _owners = [];

    // Competing claims on numbers that already have an owner. Caused only by a faulty manager or conflicting user requests.
    private readonly Dictionary<UInt128, List<NumberOwner>> _competingOwners = [];
    private readonly HashSet<UInt128> _blocked = [];
    private UInt128? _lastAllocated;
    private DateTimeOffset _lastAllocatedAt = DateTimeOffset.MinValue;
    private UInt128 _blockedInRange;

    /// <summary>The pool's capacity, excluding blocked numbers.</summary>
    public UInt128 Total => last - first + UInt128.One - _blockedInRange;

    /// <summary>How much of <see cref="Total"/> is allocated.</summary>
    public UInt128 Used { get; private set; }

    public UInt128 Free => Total - Used;

    /// <summary>Permanently excludes a number, such as a gateway address. Must be called before the number is claimed.</summary>
    public void Block(UInt128 number)
    {
        if (_blocked.Add(number))
        {
            _used.Add(number, bits);
            _blockedInRange += IsInRange(number) ? UInt128.One : UInt128.Zero;
        }
    }

    public bool IsBlocked(UInt128 number) => _blocked.Contains(number);

    /// <summary>Gets the owner of a number, or null if it has none.</summary>
    public NumberOwner? FindOwner(UInt128 number) => _owners.TryGetValue(number, out NumberOwner found) ? found : null;

    public bool IsOwner(UInt128 number, NumberOwner owner) => _owners.TryGetValue(number, out NumberOwner found) && found == owner;

    /// <summary>Records an object's claim on a number.</summary>
    /// <param name="owner">The claiming object.</param>
    /// <param name="createdAt">The object's creation time when loading at the start of a term, or null for a new allocation.</param>
    /// <returns>False if another object already owns the number.</returns>
    public bool Claim(UInt128 number, NumberOwner owner, DateTimeOffset? createdAt)
    {
        if (_owners.TryGetValue(number, out NumberOwner current))
        {
            if (current == owner)
            {
                return true;
            }

            if (!_competingOwners.TryGetValue(number, out List<NumberOwner>? competitors))
            {
                competitors = [];
                _competingOwners.Add(number, competitors);
            }

            if (!competitors.Contains(owner))
            {
                competitors.Add(owner);
            }

            return false;
        }

        _owners.Add(number, owner);
        _used.Add(number, bits);
        Used += IsCounted(number) ? UInt128.One : UInt128.Zero;
        Remember(number, createdAt);
        return true;
    }

    /// <summary>Releases an object's claim on a number, if it has one.</summary>
    /// <returns>True if the number was freed.</returns>
    public bool Release(UInt128 number, NumberOwner owner)
    {
        if (_competingOwners.TryGetValue(number, out List<NumberOwner>? competitors))
        {
            if (IsOwner(number, owner))
            {
                _owners[number] = competitors[0];
                competitors.RemoveAt(0);
            }
            else
            {
                competitors.Remove(owner);
            }

            if (competitors.Count == 0)
            {
                _competingOwners.Remove(number);
            }

            return false;
        }

        if (!IsOwner(number, owner))
        {
            return false;
        }

        _owners.Remove(number);
        _used.Remove(number, bits);
        Used -= IsCounted(number) ? UInt128.One : UInt128.Zero;
        return true;
    }

    /// <summary>
    /// Moves the allocation cursor to this number unless a newer object has been seen, so that a new leader resumes where the last one left
    /// off. Call it for objects that have released their numbers too.
    /// </summary>
    public void Remember(UInt128 number, DateTimeOffset? createdAt)
    {
        // If an object has several numbers, the highest was allocated last, barring wraparound.
        bool isOlder = createdAt < _lastAllocatedAt || (createdAt == _lastAllocatedAt && number < _lastAllocated);
        if (IsInRange(number) && !isOlder)
        {
            _lastAllocated = number;
            _lastAllocatedAt = createdAt ?? _lastAllocatedAt;
        }
    }

    /// <summary>Gets the next free number, or null if the pool is exhausted.</summary>
    public UInt128? Next()
    {
        UInt128? next = _lastAllocated is { } given ? Find(given + UInt128.One) : null;
        return next ?? Find(first);
    }

    /// <summary>Excludes a number until <see cref="Unreserve"/> is called.</summary>
    public void Reserve(UInt128 number) => _used.Add(number, bits);

    public void Unreserve(UInt128 number) => _used.Remove(number, bits);

    private UInt128? Find(UInt128 from) => _used.FindFree(bits, from) is { } free && free <= last ? free : null;

    private bool IsInRange(UInt128 number) => number >= first && number <= last;

    private bool IsCounted(UInt128 number) => IsInRange(number) && !_blocked.Contains(number);
}

/// <summary>Identifies a stored object that owns addresses, ports or other numbers.</summary>
internal readonly record struct NumberOwner(ObjectKind Kind, string Id)
{
    /// <summary>Formats the owner for use in messages.</summary>
    public override string ToString() => $"{Kind.ToString().ToLowerInvariant()} {Id}";
}

/// <summary>Temporarily reserves the numbers chosen during one allocation step, so that none is picked twice. Not thread-safe.</summary>
internal sealed class ChosenNumbers
{
    private readonly List<(NumberPool Pool, UInt128 Number)> _numbers = [];

    /// <summary>Reserves a pool's next free number, or returns null if the pool is exhausted.</summary>
    public UInt128? Next(NumberPool pool)
    {
        if (pool.Next() is not { } number)
        {
            return null;
        }

        Add(pool, number);
        return number;
    }

    /// <summary>Reserves an explicitly requested number.</summary>
    public void Add(NumberPool pool, UInt128 number)
    {
        pool.Reserve(number);
        _numbers.Add((pool, number));
    }

    /// <summary>Releases the reservations. The numbers are claimed by their owners when the step is written to the store.</summary>
    public void Clear()
    {
        foreach ((NumberPool pool, UInt128 number) in _numbers)
        {
            pool.Unreserve(number);
        }

        _numbers.Clear();
    }
}

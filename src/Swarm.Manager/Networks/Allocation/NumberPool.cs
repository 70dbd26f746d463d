// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <summary>Numbers that each have one owner: the addresses of a range, ports or VXLAN numbers. Not thread-safe.</summary>
/// <remarks>
/// The pool gives the next free number after the last one, and starts again at the end. So a released number is used again as late as
/// possible.
/// </remarks>
/// <param name="bits">The number of bits of the largest number.</param>
/// <param name="first">The first number that the pool gives. Objects can also own other numbers, if a user requested them.</param>
/// <param name="last">The last number that the pool gives.</param>
internal sealed class NumberPool(int bits, UInt128 first, UInt128 last)
{
    private readonly RangeTree _used = new(bits);
    private readonly Dictionary<UInt128, NumberOwner> _owners = [];

    // More objects with the same number. Only a fault of another manager, or a conflict between users, can cause them.
    private readonly Dictionary<UInt128, List<NumberOwner>> _rivals = [];
    private readonly HashSet<UInt128> _blocked = [];
    private UInt128? _lastGiven;
    private DateTimeOffset _lastGivenAt = DateTimeOffset.MinValue;
    private UInt128 _blockedInRange;

    /// <summary>The number of numbers that objects can get.</summary>
    public UInt128 Total => last - first + UInt128.One - _blockedInRange;

    /// <summary>The number of numbers from <see cref="Total"/> that objects have.</summary>
    public UInt128 Used { get; private set; }

    public UInt128 Free => Total - Used;

    /// <summary>Excludes a number forever, for example the address of a gateway. Call it before an object has the number.</summary>
    public void Block(UInt128 number)
    {
        if (_blocked.Add(number))
        {
            _used.Add(number, bits);
            _blockedInRange += IsInRange(number) ? UInt128.One : UInt128.Zero;
        }
    }

    public bool IsBlocked(UInt128 number) => _blocked.Contains(number);

    /// <summary>Gets the owner of a number. Null if there is none.</summary>
    public NumberOwner? FindOwner(UInt128 number) => _owners.TryGetValue(number, out NumberOwner found) ? found : null;

    public bool IsOwner(UInt128 number, NumberOwner owner) => _owners.TryGetValue(number, out NumberOwner found) && found == owner;

    /// <summary>Adds an object that has a number.</summary>
    /// <param name="owner">The object.</param>
    /// <param name="createdAt">The creation time, if the object is read at the start of a term. Null for a new number.</param>
    /// <returns>False if another object already owns the number.</returns>
    public bool Claim(UInt128 number, NumberOwner owner, DateTimeOffset? createdAt)
    {
        if (_owners.TryGetValue(number, out NumberOwner current))
        {
            if (current == owner)
            {
                return true;
            }

            if (!_rivals.TryGetValue(number, out List<NumberOwner>? rivals))
            {
                rivals = [];
                _rivals.Add(number, rivals);
            }

            if (!rivals.Contains(owner))
            {
                rivals.Add(owner);
            }

            return false;
        }

        _owners.Add(number, owner);
        _used.Add(number, bits);
        Used += IsCounted(number) ? UInt128.One : UInt128.Zero;
        Remember(number, createdAt);
        return true;
    }

    /// <summary>Removes an object that had a number. Does nothing if the object did not have it.</summary>
    /// <returns>True if the number is free now.</returns>
    public bool Release(UInt128 number, NumberOwner owner)
    {
        if (_rivals.TryGetValue(number, out List<NumberOwner>? rivals))
        {
            if (IsOwner(number, owner))
            {
                _owners[number] = rivals[0];
                rivals.RemoveAt(0);
            }
            else
            {
                rivals.Remove(owner);
            }

            if (rivals.Count == 0)
            {
                _rivals.Remove(number);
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
    /// Continues after this number, if no newer object is known. A new leader thus continues where the last leader stopped. Also call it
    /// for objects that no longer own their number.
    /// </summary>
    public void Remember(UInt128 number, DateTimeOffset? createdAt)
    {
        // An object can have several numbers. It got the highest number last, except at the end of the range.
        bool isOlder = createdAt < _lastGivenAt || (createdAt == _lastGivenAt && number < _lastGiven);
        if (IsInRange(number) && !isOlder)
        {
            _lastGiven = number;
            _lastGivenAt = createdAt ?? _lastGivenAt;
        }
    }

    /// <summary>Gets the next free number. Null if there is none.</summary>
    public UInt128? Next()
    {
        UInt128? next = _lastGiven is { } given ? Find(given + UInt128.One) : null;
        return next ?? Find(first);
    }

    /// <summary>Excludes a number until <see cref="Unreserve"/> is called.</summary>
    public void Reserve(UInt128 number) => _used.Add(number, bits);

    public void Unreserve(UInt128 number) => _used.Remove(number, bits);

    private UInt128? Find(UInt128 from) => _used.FindFree(bits, from) is { } free && free <= last ? free : null;

    private bool IsInRange(UInt128 number) => number >= first && number <= last;

    private bool IsCounted(UInt128 number) => IsInRange(number) && !_blocked.Contains(number);
}

/// <summary>A stored object that has addresses, ports or other numbers.</summary>
internal readonly record struct NumberOwner(ObjectKind Kind, string Id)
{
    /// <summary>Names the object in messages.</summary>
    public override string ToString() => $"{Kind.ToString().ToLowerInvariant()} {Id}";
}

/// <summary>The numbers that one decision has chosen so far, so that it does not choose a number twice. Not thread-safe.</summary>
internal sealed class ChosenNumbers
{
    private readonly List<(NumberPool Pool, UInt128 Number)> _numbers = [];

    /// <summary>Chooses the next free number of a pool. Null if there is none.</summary>
    public UInt128? Next(NumberPool pool)
    {
        if (pool.Next() is not { } number)
        {
            return null;
        }

        Add(pool, number);
        return number;
    }

    /// <summary>Adds a number that a user requested.</summary>
    public void Add(NumberPool pool, UInt128 number)
    {
        pool.Reserve(number);
        _numbers.Add((pool, number));
    }

    /// <summary>Ends the decision. If it is stored, the objects become the owners of their numbers.</summary>
    public void Clear()
    {
        foreach ((NumberPool pool, UInt128 number) in _numbers)
        {
            pool.Unreserve(number);
        }

        _numbers.Clear();
    }
}
